//! Tests which faults explain the end of a server.

use firedrill_checkers::record::programs::Crash;
use firedrill_checkers::record::{FaultRecord, Records};
use firedrill_checkers::record::{Instant, NodeClass, NodeIndex, NodeInfo, SimTime};
use firedrill_engine::run::crashes::cause;
use firedrill_systems::SystemConfig;

/// Whether a fault on `db-1` from 10 s to 12 s explains a crash.
fn explains((kind, label): (&str, &str), (node, seconds, how): (&str, u64, &str), log: &str) -> bool {
    let mut records = Records::default();
    let info = |name: &str| NodeInfo {
        name: name.to_owned(),
        class: NodeClass::Data,
        host: name.to_owned(),
        zone: String::new(),
        region: String::new(),
        shard: None,
    };
    records.topology.nodes = vec![info("db-1"), info("db-2")];
    records.journal.faults.push(FaultRecord {
        kind: kind.to_owned(),
        label: label.to_owned(),
        targets: vec![NodeIndex(0)],
        began: Instant { at: SimTime(10_000_000), ..Instant::default() },
        healed: Some(Instant { at: SimTime(12_000_000), ..Instant::default() }),
        effects: 1,
        planned: false,
    });
    let crash = Crash {
        node: node.to_owned(),
        at: SimTime(seconds * 1_000_000),
        how: how.to_owned(),
        last_lines: vec![log.to_owned()],
        ..Crash::default()
    };
    cause(&crash, &SystemConfig::Sentinel(Box::default()), &records).is_some()
}

#[test]
fn a_disk_fault_explains_only_a_later_exit_or_abort_of_its_node() {
    let disk = ("disk", "disk of db-1 is full");
    for crash in [("db-1", 11, "exit code 1"), ("db-1", 10, "signal 6"), ("postgres on db-1", 11, "signal 6")]
    {
        assert!(explains(disk, crash, "no space left"), "{crash:?}");
    }
    for crash in [
        ("db-1", 9, "exit code 1"),
        ("db-2", 11, "exit code 1"),
        ("db-1 on db-2", 11, "signal 6"),
        ("db-1", 11, "signal 11"),
        ("db-1", 11, "signal 7"),
        ("db-1", 11, "exit code 139"),
    ] {
        assert!(!explains(disk, crash, ""), "{crash:?}");
    }
    assert!(!explains(disk, ("db-1", 11, "exit code 2"), "[signal SIGSEGV: segmentation violation]"));
    assert!(!explains(("cut", "cut db-1"), ("db-1", 11, "exit code 1"), ""));
}

#[test]
fn only_a_disk_error_explains_an_end_long_after_it() {
    let soon = ("db-1", 13, "signal 6");
    let late = ("db-1", 30, "signal 6");
    for label in ["disk of db-1 hangs", "disk of db-1 takes 20ms longer for each sync"] {
        assert_eq!(
            [soon, late].map(|crash| explains(("disk", label), crash, "Watchdog fired")),
            [true, false],
            "{label}"
        );
    }
    assert!(explains(("disk", "disk of db-1 is full"), late, ""));
}

#[test]
fn a_slow_disk_explains_no_panic_or_abort_that_names_another_reason() {
    for (how, log, is_explained) in [
        ("exit code 2", "panic: index out of range", false),
        ("signal 6", "", false),
        ("exit code 2", "panic: sync timed out", true),
        ("exit code 1", "lost my lease", true),
    ] {
        assert_eq!(
            explains(("disk", "disk of db-1 hangs"), ("db-1", 11, how), log),
            is_explained,
            "{how} {log}"
        );
    }
}

#[test]
fn a_command_explains_only_the_exit_that_it_asks_for() {
    let asks = ("command", "operator to db-1: SENTINEL SIMULATE-FAILURE crash-after-promotion");
    assert!(explains(asks, ("db-1", 11, "exit code 99"), ""));
    assert!(!explains(asks, ("db-1", 11, "exit code 1"), ""));
    assert!(!explains(asks, ("db-2", 11, "exit code 99"), ""));
    assert!(!explains(("command", "operator to db-1: sentinel reset *"), ("db-1", 11, "exit code 99"), ""));
}
