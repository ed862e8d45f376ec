//! Tests drills of real processes on loopback, which use the same scenario files, records and checkers as the
//! simulators.
//!
//! These scenarios run in real time, so each test runs several at once. The tests check order and safety. Times are
//! checked only against the bounds that the systems' timers set.

#[path = "../../sim/tests/live/probes.rs"]
mod probes;

use firedrill_checkers::measure::{Linearizability, Measurement};
use firedrill_engine::campaign::{read_results, unpack};
use firedrill_engine::run::{Detail, measure};
use firedrill_engine::scenario::load_text;
use firedrill_reports::result::StoredRun;
use rustix::process::{Pid, Signal, kill_process};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;
use xtask::tcp;

fn program() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_xtask"))
}

const SENTINEL: &str = r#"{ "sentinel": { "replicas": 2, "sentinels": 3, "quorum": 2, "down_after": "1s",
    "failover_timeout": "6s", "data": { "sync_delay": "0s" } } }"#;
const CLUSTER: &str =
    r#"{ "cluster": { "shards": 3, "replicas": 1, "node_timeout": "1s", "require_full_coverage": false } }"#;
const RAFT: &str = r#"{ "raft": { "servers": 3 } }"#;
const MEMGRAPH: &str = r#"{ "memgraph": {} }"#;
const AGENT: &str = r#"{ "agent": {} }"#;
const AGENT_BACKUPS: &str = r#"{ "agent": { "backup": { "every": "6s", "base_every": 3 } } }"#;
/// With certificates on both sides of every stream.
const AGENT_TLS: &str = r#"{ "agent": {} }, "network": { "tls": {} }"#;

fn scenario(system: &str, fault: &str, seconds: u32) -> String {
    format!(
        r#"{{ "version": 1, "name": "drill/of-real-processes", "story": "A drill.", "system": {system},
        "workload": {{ "append": {{ "clients": 2, "rate": "50/s", "op_timeout": "500ms" }} }},
        "probe": {{ "every": "50ms" }}, "duration": "{seconds}s", "faults": [ {fault} ],
        "expect": [ "failovers >= 0" ], "seeds": "1" }}"#
    )
}

/// A drill and what it must show.
struct Drill {
    what: &'static str,
    system: &'static str,
    fault: &'static str,
    seconds: u32,
    shows: fn(&Measurement) -> bool,
}

fn play(drill: &Drill) -> Result<(), String> {
    let json = scenario(drill.system, drill.fault, drill.seconds);
    let loaded = load_text(&json, "drill.json").map_err(|error| error.to_string())?;
    let outcome = tcp::run(&loaded.scenario, 1, &Detail::default(), program())
        .map_err(|error| error.to_string())?
        .ok_or("the system has no wire form")?;
    let measurement = measure(&loaded.scenario, &outcome.records);
    let first = measurement.rto.first.map(|rto| rto.ms);
    let lost = measurement.rpo.writes;
    println!("{}: recovery {first:?} ms, lost {lost:?} writes", drill.what);
    let acted = measurement.faults > 0 && measurement.faults_effective == measurement.faults;
    let fine = acted && (drill.shows)(&measurement);
    if fine { Ok(()) } else { Err(format!("{}: effective {acted}, {measurement:#?}", drill.what)) }
}

/// All at once; a machine that is too busy for real processes may have spoilt one, so a failure is one that repeats.
fn play_all(drills: &[Drill]) {
    let failed: Vec<String> = std::thread::scope(|scope| {
        let playing: Vec<_> =
            drills.iter().map(|drill| scope.spawn(|| play(drill).or_else(|_| play(drill)))).collect();
        playing.into_iter().filter_map(|player| player.join().expect("no panic").err()).collect()
    });
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

fn recovered(measurement: &Measurement) -> bool {
    measurement.rto.first.is_some_and(|rto| !rto.censored)
}

/// Recovered after at least so many milliseconds: a replica took over, not the old primary.
fn recovered_after(measurement: &Measurement, ms: f64) -> bool {
    measurement.rto.first.is_some_and(|rto| !rto.censored && rto.ms >= ms)
}

fn linearizable(measurement: &Measurement) -> bool {
    matches!(measurement.linearizable, Linearizability::Holds)
}

/// Faults strike after 13 s: a sentinel whose first INFO came before the replicas had attached learns of them from its
/// next one, 10 s later, and could promote none before.
const SENTINEL_DRILLS: &[Drill] = &[
    Drill {
        what: "a killed primary is replaced, comes back with its data as a replica, and nothing is lost",
        system: SENTINEL,
        fault: r#"{ "crash": { "target": "primary", "at": "13s", "restart_after": "6s" } }"#,
        seconds: 43,
        shows: |m| recovered_after(m, 1_000.0) && m.rpo.writes == Some(0) && m.converged == Some(true),
    },
    Drill {
        what: "a primary that is stopped (SIGSTOP) is replaced; what it acknowledges when it goes on (SIGCONT) is lost",
        system: SENTINEL,
        fault: r#"{ "pause": { "target": "primary", "at": "13s", "for": "8s" } }"#,
        seconds: 48,
        shows: |m| recovered_after(m, 1_000.0) && m.converged == Some(true),
    },
    Drill {
        what: "a primary that is cut off with a client goes on acknowledging, and all of it is lost",
        system: SENTINEL,
        fault: r#"{ "cut": { "target": "primary", "at": "13s", "for": "10s", "with_clients": 1 } }"#,
        seconds: 53,
        shows: |m| recovered_after(m, 1_000.0) && m.rpo.writes.is_some_and(|lost| lost >= 25),
    },
    Drill {
        what: "a primary that can hear but not speak is replaced",
        system: SENTINEL,
        fault: r#"{ "cut": { "target": "primary", "at": "13s", "for": "8s", "direction": "outbound" } }"#,
        seconds: 48,
        shows: |m| recovered_after(m, 1_000.0),
    },
    Drill {
        what: "a primary that only its sentinels cannot reach is replaced while its clients reach it",
        system: SENTINEL,
        fault: r#"{ "cut": { "target": "primary", "at": "13s", "for": "8s", "from": "arbiters" } }"#,
        seconds: 48,
        shows: |m| m.split_brain.grade >= 2,
    },
    Drill {
        what: "a slow link delays every write and fails none over",
        system: SENTINEL,
        fault: r#"{ "slow": { "target": "primary", "at": "13s", "for": "5s", "delay": "100ms" } }"#,
        seconds: 33,
        shows: |m| m.failover.count == 0 && m.rpo.writes == Some(0),
    },
    Drill {
        what: "a primary that restarts empty before anyone suspects it takes its replicas' data along",
        system: r#"{ "sentinel": { "replicas": 2, "sentinels": 3, "quorum": 2, "down_after": "5s",
            "failover_timeout": "6s", "data": { "sync_delay": "0s", "persistence": "nothing" } } }"#,
        fault: r#"{ "crash": { "target": "primary", "at": "13s", "restart_after": "200ms" } }"#,
        seconds: 33,
        shows: |m| m.failover.count == 0 && m.rpo.writes.is_some_and(|lost| lost >= 25),
    },
];

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn sentinel_over_real_sockets() {
    play_all(SENTINEL_DRILLS);
}

const OTHER_DRILLS: &[Drill] = &[
    Drill {
        what: "the primary of a shard is killed, and its replica is elected",
        system: CLUSTER,
        fault: r#"{ "crash": { "target": "primary", "at": "8s", "restart_after": "6s" } }"#,
        seconds: 33,
        shows: |m| recovered_after(m, 1_000.0) && m.rpo.writes == Some(0),
    },
    Drill {
        what: "the leader is killed, and another is elected; all is linearizable",
        system: RAFT,
        fault: r#"{ "crash": { "target": "primary", "at": "12s", "restart_after": "6s" } }"#,
        seconds: 43,
        shows: |m| recovered(m) && m.rpo.writes == Some(0) && linearizable(m),
    },
    Drill {
        what: "the leader is cut off with a client, and nothing it says is believed",
        system: RAFT,
        fault: r#"{ "cut": { "target": "primary", "at": "12s", "for": "8s", "with_clients": 1 } }"#,
        seconds: 43,
        shows: |m| recovered(m) && m.rpo.writes == Some(0) && linearizable(m),
    },
    Drill {
        what: "MAIN is killed, and the coordinators' leader appoints a replica",
        system: MEMGRAPH,
        fault: r#"{ "crash": { "target": "primary", "at": "14s", "restart_after": "12s" } }"#,
        seconds: 53,
        shows: |m| recovered_after(m, 3_000.0) && m.rpo.writes == Some(0) && linearizable(m),
    },
    Drill {
        what: "the agent's primary is killed, and a replica takes the lease",
        system: AGENT,
        fault: r#"{ "crash": { "target": "primary", "at": "12s", "restart_after": "10s" } }"#,
        seconds: 53,
        shows: |m| recovered(m) && m.rpo.writes == Some(0),
    },
    Drill {
        what: "a killed agent primary is back with TLS on every stream, and nobody was refused",
        system: AGENT_TLS,
        fault: r#"{ "crash": { "target": "primary", "at": "12s", "restart_after": "10s" } }"#,
        seconds: 53,
        shows: |m| recovered(m) && m.rpo.writes == Some(0) && m.extra.get("tls_refused") == Some(&0.0),
    },
    Drill {
        what: "a restarted primary whose certificate has expired is refused until it has a good one",
        system: AGENT_TLS,
        fault: r#"{ "certificates": { "target": "primary", "at": "10s", "for": "15s", "become": "expired" } },
                  { "crash": { "target": "old_primary", "at": "12s", "restart_after": "2s" } }"#,
        seconds: 53,
        shows: |m| {
            recovered(m) && m.rpo.writes == Some(0) && m.extra.get("tls_refused").is_some_and(|n| *n > 0.0)
        },
    },
    Drill {
        what: "a restore gives the state of eight seconds ago, and every restorable point is proved by restore",
        system: AGENT_BACKUPS,
        fault: r#"{ "command": { "target": "restorer", "at": "25s", "words": "restore back 8s" } }"#,
        seconds: 53,
        shows: |m| {
            m.backup.as_ref().is_some_and(|b| b.broken.is_empty() && b.restored == 1 && b.restorable > 3)
        },
    },
];

#[test]
#[ignore = "slow, so the nightly runs it"]
fn the_other_systems_over_real_sockets() {
    play_all(OTHER_DRILLS);
}

/// Processes whose parent is `parent`.
fn children_of(parent: u32) -> Vec<u32> {
    let entries = std::fs::read_dir("/proc").expect("Linux").filter_map(Result::ok);
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    pids.filter(|pid| field_of(*pid, "PPid:").is_some_and(|found| found == parent.to_string())).collect()
}

fn field_of(pid: u32, name: &str) -> Option<String> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    status.lines().find_map(|line| Some(line.strip_prefix(name)?.trim().to_owned()))
}

/// Whether it runs; a dead process that nobody has asked about yet does not.
fn runs(pid: u32) -> bool {
    field_of(pid, "State:").is_some_and(|state| !state.starts_with('Z'))
}

/// Try until it holds, for a minute at most.
fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    for _ in 0..1200 {
        if holds() {
            return;
        }
        std::thread::park_timeout(Duration::from_millis(50));
    }
    panic!("within a minute {what} did not happen");
}

/// A folder of this test alone, empty.
fn folder(name: &str) -> PathBuf {
    tempfile::TempDir::with_prefix(name).expect("a temporary folder").keep()
}

/// `firedrill run` of one drill on real processes, with its results in this folder.
fn campaign(folder: &Path, fault: &str, seconds: u32) -> Command {
    let file = folder.join("drill.json");
    std::fs::write(&file, scenario(SENTINEL, fault, seconds)).expect("a temporary file");
    let mut command = Command::new(program());
    command
        .args(["run", "--backend", "tcp", "--seeds", "1", "--format", "json", "--out"])
        .arg(folder.join("out"));
    command.arg(file).stdout(Stdio::null()).stderr(Stdio::piped());
    command
}

/// A second run would differ in the number of messages.
#[test]
#[ignore = "slow, so the nightly runs it"]
fn the_records_that_are_kept_are_those_of_the_run_that_was_judged() {
    let folder = folder("kept");
    let crash = r#"{ "crash": { "target": "replica", "at": "6s", "restart_after": "1s" } }"#;
    campaign(&folder, crash, 12).output().expect("the program is built");
    let out = folder.join("out");
    let judged = read_results(&out).expect("a campaign");
    let packed = std::fs::read(out.join("records/drill-of-real-processes-1.json.gz")).expect("kept");
    let kept: StoredRun = unpack(&packed).expect("whole");
    assert!(judged[0].measurement.load.messages > 100, "they were counted");
    assert_eq!(judged[0].measurement.load, kept.measurement.load);
    assert!(!out.join("made").exists(), "what was not worth keeping is gone");
    let _ = std::fs::remove_dir_all(folder);
}

#[test]
#[expect(clippy::disallowed_methods, reason = "real processes stand still in real time")]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_run_in_which_the_machine_let_a_process_stand_still_is_no_evidence() {
    let folder = folder("starved");
    let crash = r#"{ "crash": { "target": "replica", "at": "8s", "restart_after": "1s" } }"#;
    let mut parent = campaign(&folder, crash, 14).spawn().expect("the program is built");
    let mut children = Vec::new();
    eventually("six processes", || {
        children = children_of(parent.id());
        children.len() == 6
    });
    std::thread::sleep(Duration::from_secs(3));
    // Nobody in the drill knows of this.
    let victim = Pid::from_raw(children[0] as i32).expect("a process");
    kill_process(victim, Signal::STOP).expect("it is ours");
    std::thread::sleep(Duration::from_millis(900));
    kill_process(victim, Signal::CONT).expect("it is ours");
    let mut said = String::new();
    parent.stderr.take().expect("piped").read_to_string(&mut said).expect("text");
    assert_eq!(parent.wait().expect("it is ours").code(), Some(6), "{said}");
    assert!(said.contains("run discarded"), "{said}");
    let _ = std::fs::remove_dir_all(folder);
}

#[test]
fn no_process_of_a_drill_survives_its_parent_not_even_sigkill() {
    // The data of its nodes stay behind, too: in here.
    let folder = tempfile::tempdir().expect("a temporary folder").keep();
    let path: PathBuf = folder.join("scenario.json");
    // One node is stopped when the parent dies: it must die all the same.
    let fault = r#"{ "pause": { "target": "primary", "at": "8s", "for": "40s" } }"#;
    std::fs::write(&path, scenario(SENTINEL, fault, 60)).expect("a temporary file");
    let mut parent = Command::new(program())
        .args(["run", "--backend", "tcp", "--seeds", "1"])
        .arg(&path)
        .env("TMPDIR", &folder)
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program is built");
    let mut children = Vec::new();
    eventually("six processes", || {
        children = children_of(parent.id());
        children.len() == 6
    });
    eventually("a stopped process", || {
        children.iter().any(|pid| field_of(*pid, "State:").is_some_and(|state| state.starts_with('T')))
    });
    parent.kill().expect("it runs");
    parent.wait().expect("it is ours");
    eventually("the end of all", || children.iter().all(|pid| !runs(*pid)));
    let _ = std::fs::remove_dir_all(&folder);
    let mut said = String::new();
    parent.stderr.take().expect("piped").read_to_string(&mut said).expect("text");
    assert!(!said.contains("panicked"), "{said}");
}

#[test]
fn servers_that_cannot_start_are_an_error_of_every_command() {
    for command in ["run --seeds 1", "replay --seed 1", "compare --b down_after=2s --seeds 1"] {
        let mut run = Command::new(program());
        run.args(command.split(' ')).args(["sentinel/primary-crash", "--backend", "tcp", "--run", "false"]);
        let output = run.output().expect("the program is built");
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(
            output.status.code() == Some(74) && said.contains("real processes cannot run"),
            "{command}: {said}"
        );
    }
}
