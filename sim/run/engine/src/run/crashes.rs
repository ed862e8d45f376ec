//! Tells the exits that a fault asks for from the crashes that it does not explain.

use super::time::Moment;
use crate::system::SystemUnderTest;
use firedrill_checkers::record::programs::Crash;
use firedrill_checkers::record::{FaultKind, FaultRecord, Records, Sentence, StorageHarm};
use firedrill_simulator::world::programs::Exit;
use std::time::Duration;

const SIGABRT: u8 = 6;
/// A slow disk explains an exit until this long after the disk has recovered.
const AFTER_SLOW_DISK: Duration = Duration::from_secs(10);

/// SIGILL, SIGBUS, SIGFPE and SIGSEGV. A shell reports such an end of its child as the exit code 128 plus the signal.
const FAULTS_OF_THE_CODE: [u8; 4] = [4, 7, 8, 11];

/// Returns the earlier fault that explains why a program has exited, or `None` for an unexplained crash. A container
/// that exits with an error code is explained by the last fault that had an effect, on any node. Otherwise only a disk
/// fault, damage or a command on the same node can explain it.
pub fn cause<'a>(
    crash: &Crash,
    system: &dyn SystemUnderTest,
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
