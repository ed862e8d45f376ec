//! Tests `--real` and `exec`.

use super::interrupts::scenario;
use crate::user::Folder;
use serde_json::json;
use std::os::unix::fs::PermissionsExt;
use std::process::Output;

fn script(folder: &Folder, name: &str, text: &str) {
    folder.write(name, &format!("#!/bin/sh\n{text}\n"));
    std::fs::set_permissions(folder.0.join(name), std::fs::Permissions::from_mode(0o755)).unwrap();
}

fn printed(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned()
}

#[test]
fn real_selects_the_backend_binary_and_appears_in_hints() {
    let folder = Folder::new("real-flag");
    scenario(&folder, "a", &json!({}), &json!({}));
    folder.says("run a.json", 9, &["add --real"]);
    folder.says("run a.json --backend binary", 1, &["firedrill replay a.json --seed 1 --real"]);
    let digest = |flags| folder.json(&format!("run a.json {flags} --format jsonl"))["trace_hash"].clone();
    assert_eq!(digest("--real --progress-every 0s"), digest("--backend binary"));
    folder.says("run a.json --real --backend turmoil", 2, &["--real"]);
    folder.says("run sentinel/primary-crash --with redis-py", 2, &["add --real"]);
}

#[test]
fn real_finds_the_server_of_the_scenario_and_names_another_release() {
    let folder = Folder::new("real-release");
    script(&folder, "bin/valkey-server", "echo 'Valkey server v=8.1.3 sha=0'");
    let run = |version: &str| {
        folder.scenario("a", &json!({"system": {"sentinel": {"version": version}}, "seeds": "1"}));
        printed(&folder.command("run a.json --real").env("PATH", folder.0.join("bin")).output().unwrap())
    };
    let other = run("valkey-9");
    let same = run("valkey-8");
    let missing = run("pika-4");
    assert!(
        other.contains("warning: the scenario describes valkey-9, but Valkey 8.1.3 is installed"),
        "{other}"
    );
    assert!(same.contains("Valkey 8.1.3") && !same.contains("is installed"), "{same}");
    assert!(missing.contains("there is no program `pika`"), "{missing}");
}

#[test]
fn exec_passes_on_the_output_and_the_exit_code_of_a_simulated_command() {
    let folder = Folder::new("exec");
    script(
        &folder,
        "slow",
        "a=$(date +%s); sleep 86400; echo $(($(date +%s) - a)) $1; echo wrong >&2; touch made; exit 42",
    );
    let output = folder.command("exec -- ./slow --seed").output().unwrap();
    assert_eq!((&output.stdout[..], &output.stderr[..]), (&b"86400 --seed\n"[..], &b"wrong\n"[..]));
    assert_eq!((output.status.code(), folder.0.join("made").exists()), (Some(42), false));
    let random = |seed| folder.run(&format!("exec --seed {seed} -- od -N16 -x /dev/urandom"), 0);
    assert_eq!(random(1), random(1));
    assert_ne!(random(1), random(2));
    folder.run("exec -- sh -c kill__-9__$$", 137);
    folder.says("exec -- no-such-program", 127, &["no-such-program"]);
    folder.says("exec -- sh -c mkfifo__f;cat__f", 125, &["can never happen"]);
}
