//! Tests that long runs of real programs report their progress, and that a signal ends them. The runs here would take
//! minutes or days, and a run that reaches its end fails its test.

use crate::user::Folder;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader};
use std::process::Stdio;

/// Makes simulated time pass much more slowly than real time.
const CRAWL: &str = "while :; do /bin/true; done";

/// Writes `NAME.json`, whose server sleeps, and whose client acknowledges writes and forgets them.
pub(super) fn scenario(folder: &Folder, name: &str, process: &Value, patch: &Value) {
    let mut server =
        json!({"port": 7000, "command": "echo ready; exec sleep 9999", "ready": {"matches": "ready"}});
    firedrill_engine::scenario::merge(&mut server, process);
    let client = r#"while read -r line; do case $line in *value*) echo ok;; *) echo 'ok []';; esac; done"#;
    let mut scenario = json!({
        "name": name, "duration": "20s", "seeds": "1", "expect": ["rpo.writes_max == 0"],
        "system": {"programs": {"machines": {"db": {"processes": {"db": server}}}, "client": {"command": client}}},
        "workload": {"append": {"clients": 1, "rate": "5/s"}}, "probe": {"every": "500ms", "deadline": "1s"},
        "faults": [{"crash": {"target": "db-1", "at": "3s", "restart_after": "1s"}}],
    });
    firedrill_engine::scenario::merge(&mut scenario, patch);
    folder.write(&format!("{name}.json"), &scenario.to_string());
}

/// Writes a scenario whose workload takes days.
fn endless(folder: &Folder, name: &str) {
    scenario(
        folder,
        name,
        &json!({"command": format!("echo ready; sleep 2; {CRAWL}")}),
        &json!({"faults": [], "duration": "10h"}),
    );
}

struct Ended {
    stdout: String,
    stderr: String,
}

fn descendants(process: u32) -> Vec<u32> {
    let threads = std::fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten().flatten();
    let lists: Vec<String> =
        threads.filter_map(|thread| std::fs::read_to_string(thread.path().join("children")).ok()).collect();
    let children = lists.iter().flat_map(|list| list.split_whitespace()).filter_map(|id| id.parse().ok());
    children.flat_map(|child| descendants(child).into_iter().chain([child])).collect()
}

/// Sends SIGTERM when a line of progress has these words. No process and no temporary file may stay behind.
#[track_caller]
fn interrupted(folder: &Folder, line: &str, words: &str) -> Ended {
    let temporary = folder.0.join("tmp");
    std::fs::create_dir_all(&temporary).unwrap();
    let jobs = if line.starts_with("replay") { "" } else { " --jobs 1" };
    let real = if line.contains("--backend") { "" } else { " --real" };
    let mut command = folder.command(&format!("{line}{real}{jobs} --progress-every 0s"));
    let stdout = std::fs::File::create(folder.0.join("stdout")).unwrap();
    let mut child = command.env("TMPDIR", &temporary).stdout(stdout).stderr(Stdio::piped()).spawn().unwrap();
    let mut stderr = String::new();
    let mut programs = None;
    for said in BufReader::new(child.stderr.take().unwrap()).lines().map_while(Result::ok) {
        if programs.is_none() && said.starts_with("progress: ") && said.contains(words) {
            programs = Some(descendants(child.id()));
            kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
        }
        stderr += &(said + "\n");
    }
    assert_eq!(child.wait().unwrap().code(), Some(143), "{line}:\n{stderr}");
    for program in programs.unwrap() {
        assert!(!std::path::Path::new(&format!("/proc/{program}")).exists(), "{line} has left {program}");
    }
    assert_eq!(std::fs::read_dir(temporary).unwrap().count(), 0, "{line} has left files");
    assert!(!stderr.contains("panicked") && !stderr.contains("internal error"), "{line}:\n{stderr}");
    Ended { stdout: folder.read("stdout"), stderr }
}

#[test]
fn an_interrupted_campaign_keeps_its_finished_runs_and_replays_none() {
    let folder = Folder::new("interrupted-campaign");
    scenario(&folder, "a", &json!({}), &json!({}));
    endless(&folder, "b");
    let Ended { stdout, stderr } = interrupted(&folder, "run a.json b.json --out out", "b seed 1: workload");
    assert!(stderr.contains("progress: ") && stderr.contains("1 of 2 runs"), "{stderr}");
    assert!(stderr.contains("stopped: b seed 1: workload") && !stderr.contains("replaying"), "{stderr}");
    assert!(stdout.lines().last().unwrap().starts_with("STOPPED"), "{stdout}");
    let runs = folder.read("out/runs.jsonl");
    assert!(runs.lines().count() == 1 && runs.contains(r#""scenario":"a""#), "{runs}");
    assert!(folder.0.join("out/report.html").exists() && folder.0.join("out/records").exists());
}

#[test]
fn every_phase_is_reported_and_can_be_interrupted() {
    let folder = Folder::new("interrupted-phases");
    let phases = [
        (json!({"set_up": [CRAWL]}), "set-up of db-1"),
        (json!({"command": CRAWL}), "not ready yet: db-1"),
        (json!({"command": "while :; do i=$((i + 1)); done"}), "computing without a system call"),
        (json!({"command": format!("echo ready; sleep 21; {CRAWL}")}), "final reads, 21."),
    ];
    for (process, words) in phases {
        scenario(&folder, "a", &process, &json!({"faults": []}));
        let Ended { stdout, stderr } = interrupted(&folder, "run a.json --format json", words);
        assert!(
            stderr.lines().any(|line| line.starts_with("stopped: a seed 1") && line.contains(words)),
            "{stderr}"
        );
        assert_eq!(serde_json::from_str::<Value>(&stdout).unwrap()["exit"], 143);
    }
}

#[test]
fn every_command_can_be_interrupted_in_its_first_run() {
    let folder = Folder::new("interrupted-commands");
    scenario(&folder, "a", &json!({"command": CRAWL}), &json!({"caught_by": ["rpo.writes_max > 0"]}));
    for line in ["replay a.json --seed 1", "doctor a.json", "known-bugs a.json"] {
        let Ended { stderr, .. } = interrupted(&folder, line, "not ready yet");
        assert!(stderr.contains("stopped: a seed 1: start-up"), "{line}:\n{stderr}");
    }
    let other_build = format!("compare {0} {0} a.json", env!("CARGO_BIN_EXE_firedrill"));
    let searches = [
        ("hunt a.json", "not ready yet"),
        ("shrink a.json", "not ready yet"),
        ("why a.json", "not ready yet"),
        ("sweep a.json --vary duration=20s,30s", "not ready yet"),
        ("compare a.json --a duration=20s --b duration=30s", "not ready yet"),
        (&other_build, "both sides"),
    ];
    for (line, words) in searches {
        let Ended { stdout, .. } = interrupted(&folder, &format!("{line} --format json"), words);
        assert_eq!(serde_json::from_str::<Value>(&stdout).unwrap()["partial"], true, "{line}");
    }
}

#[test]
fn an_interrupted_hunt_writes_the_capsule_of_its_worst_run() {
    let folder = Folder::new("interrupted-hunt");
    scenario(&folder, "a", &json!({}), &json!({}));
    let line = "hunt a.json --worst rpo --only-timing --for 10h --format json";
    let Ended { stdout, .. } = interrupted(&folder, line, " runs");
    let report: Value = serde_json::from_str(&stdout).unwrap();
    assert!(report["partial"] == true && report["worst"]["value"].as_f64() > Some(0.0), "{report}");
    folder.says("replay worst.capsule --real", 1, &["same build, same run", "still there"]);
}

#[test]
fn an_interrupted_shrink_writes_the_capsule_of_its_smallest_run() {
    let folder = Folder::new("interrupted-shrink");
    // Only a scenario with fewer clients lets the server crawl, so the search stays in that run.
    let command = format!("echo ready; sleep 1; getent hosts client-2 || {CRAWL}; exec sleep 9999");
    let patch = json!({"faults": [], "workload": {"append": {"clients": 2}}});
    scenario(&folder, "a", &json!({"command": command}), &patch);
    let Ended { stdout, .. } = interrupted(&folder, "shrink a.json --format json", " of about ");
    assert_eq!(serde_json::from_str::<Value>(&stdout).unwrap()["partial"], true);
    folder.says("replay a-1.min.capsule --real", 1, &["same build, same run", "still there"]);
}

#[test]
fn the_verdict_is_the_last_line_and_pictures_need_no_replay() {
    let folder = Folder::new("verdict-last");
    scenario(&folder, "a", &json!({}), &json!({}));
    let log = std::fs::File::create(folder.0.join("log")).unwrap();
    folder
        .command("run a.json --real --out out")
        .stdout(log.try_clone().unwrap())
        .stderr(log)
        .status()
        .unwrap();
    let log = folder.read("log");
    assert!(!log.contains("replaying") && folder.0.join("out/records").exists(), "{log}");
    assert!(log.lines().last().unwrap().starts_with("FAIL") && log.contains("report   out"), "{log}");
}
