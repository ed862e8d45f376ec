//! Tells the exits that a fault asks for from the crashes that it does not explain.

use super::time::Moment;
use firedrill_binary::Exit;
use firedrill_checkers::record::programs::Crash;
use firedrill_checkers::record::{FaultKind, FaultRecord, Records, Sentence, StorageHarm};
use firedrill_systems::SystemConfig;
use std::time::Duration;

const SIGABRT: u8 = 6;
/// A slow disk explains an exit until this long after the disk has recovered.
const AFTER_SLOW_DISK: Duration = Duration::from_secs(10);

/// SIGILL, SIGBUS, SIGFPE and SIGSEGV. A shell reports such an end of its child as the exit code 128 plus the signal.
const FAULTS_OF_THE_CODE: [u8; 4] = [4, 7, 8, 11];

/// Returns the earlier fault that explains why a program has exited, or `None` for an unexplained crash. A container
/// that exits with an error code is explained by the last fault that had an effect, on any node. Otherwise only a disk
/// fault, damage or a command on the same node can explain it.
pub(super) fn cause<'a>(
    crash: &Crash,
    system: &SystemConfig,
    records: &'a Records,
) -> Option<&'a FaultRecord> {
    // Entry points exit when a peer is missing. That is a part of the deployment's behaviour, which the expectations judge.
    let is_abort =
        [Exit::Signal(SIGABRT), Exit::Code(128 + SIGABRT)].iter().any(|it| crash.how == it.to_string());
    if system.runs_containers() && is_deliberate(crash) && !is_abort {
        return records.journal.faults.iter().rfind(|fault| fault.began.at <= crash.at && fault.effects > 0);
    }
    let node = Sentence::node_of(&crash.node);
    let reaches = |fault: &&FaultRecord| {
        let mut targets = fault.targets.iter().filter_map(|it| records.topology.nodes.get(usize::from(it.0)));
        fault.began.at <= crash.at && targets.any(|target| target.name == node)
    };
    records.journal.faults.iter().filter(reaches).find(|fault| match fault.fault_kind() {
        // A watchdog ends a server whose disk is slow, but a delay leaves no damage that explains a later end.
        FaultKind::Disk
            if matches!(fault.storage_harm(), Some(StorageHarm::DiskHangs | StorageHarm::DiskSlow)) =>
        {
            let is_recent = fault.healed.is_none_or(|end| crash.at <= end.at.later_by(AFTER_SLOW_DISK));
            fault.effects > 0 && is_deliberate(crash) && is_recent && may_follow_from_delay(crash, is_abort)
        }
        // Servers stop on purpose when they cannot trust their disk.
        FaultKind::Disk | FaultKind::Damage => fault.effects > 0 && is_deliberate(crash),
        FaultKind::Command => {
            let code = fault.command().and_then(|words| system.exit_code_on_command(words));
            code.is_some_and(|code| crash.how == Exit::Code(code).to_string())
        }
        _ => false,
    })
}

/// An abort, a panic or a failed assertion follows from a slow disk only if the server says that it has waited too long.
fn may_follow_from_delay(crash: &Crash, is_abort: bool) -> bool {
    let lines = Vec::from_iter(crash.last_lines.iter().map(|line| line.to_lowercase()));
    let has_any = |line: &str, words: &[&str]| words.iter().any(|word| line.contains(word));
    let failure = lines.iter().find(|line| has_any(line, &["panic", "assert", "fatal"]));
    lines.iter().any(|line| has_any(line, &["watchdog", "semaphore wait", "disk stall"]))
        || failure.map_or(!is_abort, |line| has_any(line, &["timeout", "timed out", "deadline", "too long"]))
}

/// Whether the program has exited with an error code or has aborted, without any sign of a segmentation fault or the
/// like.
pub(crate) fn is_deliberate(crash: &Crash) -> bool {
    let is = |exit: Exit| crash.how == exit.to_string();
    let exited = (1..=u8::MAX).any(|code| is(Exit::Code(code)))
        && !FAULTS_OF_THE_CODE.iter().any(|signal| is(Exit::Code(128 + signal)));
    // The runtimes of Go and Java catch a segmentation fault, report it, and then exit or abort.
    let reports_fault = |line: &String| line.contains("SIGSEGV") || line.contains("Segmentation fault");
    (exited || is(Exit::Signal(SIGABRT))) && !crash.last_lines.iter().any(reports_fault)
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::record::{Instant, NodeClass, NodeIndex, NodeInfo, SimTime};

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
        let mut crash = Crash::default();
        crash.node = node.to_owned();
        crash.at = SimTime(seconds * 1_000_000);
        crash.how = how.to_owned();
        crash.last_lines = vec![log.to_owned()];
        cause(&crash, &SystemConfig::Sentinel(Box::default()), &records).is_some()
    }

    #[test]
    fn a_disk_fault_explains_only_a_later_exit_or_abort_of_its_node() {
        let disk = ("disk", "disk of db-1 is full");
        for crash in
            [("db-1", 11, "exit code 1"), ("db-1", 10, "signal 6"), ("postgres on db-1", 11, "signal 6")]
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
        assert!(!explains(
            ("command", "operator to db-1: sentinel reset *"),
            ("db-1", 11, "exit code 99"),
            ""
        ));
    }
}
