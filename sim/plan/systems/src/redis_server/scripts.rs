//! Generates the shell scripts that real sentinels run, from a scenario's description of the operator's scripts.

use super::super::sentinel::Script;
use firedrill_simulator::world::MEANS;

/// The script. It finds its number by the first folder that it can make: a sentinel runs several at a time. Its own file is gone when
/// the run is over, and then it ends too.
pub(crate) fn shell(script: &Script) -> String {
    let codes = match &script.exits[..] {
        [] => "0".to_owned(),
        exits => exits.iter().map(u8::to_string).collect::<Vec<_>>().join(" "),
    };
    let seconds = script.takes.0.as_secs();
    let micros = script.takes.0.subsec_micros();
    // Of its arguments the first is the group, and the sixth the new address.
    let rename = if script.moves_name { format!("echo \"{MEANS}$1 $6\"") } else { ":".to_owned() };
    format!(
        r#"#!/bin/sh
run=0
while [ -e "$0" ] && ! mkdir "$0.$run" 2>/dev/null; do run=$((run + 1)); done
for code in {codes}; do
  [ "$run" = 0 ] && break
  run=$((run - 1))
done
left={seconds}
while [ -e "$0" ] && [ "$left" -gt 0 ]; do sleep 1; left=$((left - 1)); done
sleep 0.{micros:06}
[ "$code" = 0 ] && {rename}
exit "$code"
"#
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn codes_are_taken_run_by_run_and_only_success_moves_the_name() {
        let temporary = tempfile::tempdir().expect("a temporary folder");
        let folder = temporary.path().to_owned();
        let script = Script { exits: vec![1, 3, 0], moves_name: true, ..Script::default() };
        let path = folder.join("script");
        std::fs::write(&path, shell(&script)).unwrap();
        let arguments = ["mymaster", "leader", "start", "127.0.0.1", "1", "127.0.0.2", "2"];
        let runs = [(); 4].map(|()| {
            let output = Command::new("sh").arg(&path).args(arguments).output().unwrap();
            (output.status.code(), String::from_utf8(output.stdout).unwrap())
        });
        let moved = format!("{MEANS}mymaster 127.0.0.2\n");
        let expected = [(1, ""), (3, ""), (0, &*moved), (0, &*moved)];
        assert_eq!(runs, expected.map(|(code, said)| (Some(code), said.to_owned())));
    }
}
