//! Tests what the commands say about their host, and about a replay that differs.

use super::interrupts::scenario;
use crate::user::Folder;
use serde_json::{Value, json};
use std::process::Command;

/// Runs a line of a shell, in which `$0` is the program.
#[track_caller]
fn says(folder: &Folder, line: &str, code: i32, words: &[&str]) {
    let mut shell = Command::new("sh");
    let output =
        shell.args(["-c", line, env!("CARGO_BIN_EXE_firedrill")]).current_dir(&folder.0).output().unwrap();
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(code), "{line}:\n{said}");
    assert!(words.iter().all(|it| said.contains(it)), "{line} does not say {words:?}:\n{said}");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn doctor_needs_nothing_installed_and_names_a_filter_that_forbids_ptrace() {
    let folder = Folder::new("hosts-doctor");
    says(&folder, r#"PATH= "$0" doctor --real"#, 0, &["can run real programs", "No server is installed"]);
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/backends/binary/tests/programs/filter.c");
    says(&folder, &format!("cc -w -o filter '{source}'"), 0, &[]);
    says(&folder, r#"./filter docker-20,wsl "$0" doctor"#, 0, &["can run real programs", "caught"]);
    says(
        &folder,
        r#"./filter no-ptrace "$0" doctor"#,
        74,
        &["`ptrace`", "seccomp", "can still run the models", "caught"],
    );
    says(&folder, r#"./filter no-ptrace "$0" exec true"#, 74, &["`ptrace`", "seccomp"]);
}

#[test]
fn a_trouble_of_the_host_gets_exit_74_and_its_cause() {
    let folder = Folder::new("hosts-trouble");
    scenario(&folder, "a", &json!({}), &json!({}));
    for command in
        ["doctor --real", "run a.json --real --out results", "replay a.json --seed 1 --real", "exec true"]
    {
        says(
            &folder,
            &format!(r#"TMPDIR=/nowhere "$0" {command}"#),
            74,
            &["/nowhere does not exist", "TMPDIR"],
        );
    }
    assert!(folder.read("results/summary.json").contains("/nowhere does not exist"));
    says(&folder, r#"ulimit -f 4000; "$0" exec truncate -s 9M file"#, 74, &["`ulimit -f`"]);
    says(&folder, r#"ulimit -v 16000000; "$0" exec true"#, 0, &[]);
    says(&folder, r#"ulimit -v 16000000; "$0" exec dd bs=20G count=1"#, 74, &["`ulimit -v` is 16000000"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_printed_replay_checks_its_digest_and_names_what_differs() {
    let folder = Folder::new("hosts-digest");
    scenario(&folder, "a", &json!({}), &json!({}));
    let printed = folder.run("run a.json --real --out results", 1);
    let digest = printed.split_once("--digest ").unwrap().1.split_whitespace().next().unwrap();
    assert!(
        ["report.html", "report.md", "junit.xml"]
            .iter()
            .all(|it| folder.read(&format!("results/{it}")).contains(digest))
    );
    let replay = |digest: &str| format!("replay a.json --seed 1 --real --digest {digest}");
    folder.says(&replay(digest), 1, &["same run"]);
    let changed = |places: &[usize]| {
        let other = |(at, digit)| {
            if !places.contains(&at) {
                digit
            } else if digit == '0' {
                '1'
            } else {
                '0'
            }
        };
        replay(&String::from_iter(digest.char_indices().map(other)))
    };
    folder.says(&changed(&[17, 40]), 1, &["same run"]);
    folder.says(&changed(&[0, 17]), 1, &["ANOTHER RUN", "the build of Firedrill differs"]);
    folder.says(&changed(&[0, 37]), 1, &["ANOTHER RUN", "the host's CPU differs"]);
    folder.says(&changed(&[0, 40]), 5, &["NOT DETERMINISTIC", "the host's kernel differs"]);
    folder.says(&format!("{} --logs", changed(&[0])), 0, &["this run differs from the original"]);
    folder.says(&replay(&digest[..21]), 2, &["the whole value"]);

    let mut capsule: Value = serde_json::from_str(&folder.read("results/capsules/a-1.json")).unwrap();
    capsule["trace_hash"] = json!("0".repeat(16));
    capsule["fingerprints"]["kernel"] = json!("Linux 2.6");
    folder.write("a.capsule", &capsule.to_string());
    folder.says("replay a.capsule --real", 5, &["the host's kernel was Linux 2.6"]);
}

#[test]
fn the_pass_of_another_run_of_a_model_is_inconclusive() {
    let folder = Folder::new("hosts-model");
    folder.scenario("a", &json!({"expect": ["rpo.writes == 0"], "seeds": "1"}));
    let printed = folder.run("run a.json --out results", 1);
    let replay = printed.split_once("next  firedrill ").unwrap().1.split(['#', '\n']).next().unwrap().trim();
    folder.says(replay, 1, &["same run"]);
    folder.scenario("a", &json!({"duration": "35s", "seeds": "1"}));
    folder.says(replay, 6, &["ANOTHER RUN", "the scenario", "leave out --digest"]);
}
