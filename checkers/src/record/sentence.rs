//! Writes and recognises the stored sentences on which a decision depends.
//!
//! Records, summaries and scenarios keep these facts only as text, and notes are a part of a run's digest. So their wording is a
//! file format, which only this module knows. A fact that is never stored needs an ordinary type instead.

use std::fmt::Display;

/// The place of a value in a wording.
const GAP: &str = "{}";

/// The kind of a stored sentence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sentence {
    /// The note of an application, with the error.
    CheckFails,
    /// The note of an application that has recovered.
    CheckPasses,
    /// The note of a program, with its exit.
    ProgramEnds,
    /// The problem of a program, with its exit.
    EarlyExit,
    /// A part of the flaw of a member, with its exit.
    HasEnded,
    /// The reason why a run of the search proves nothing, with the flaw.
    NotWholeAtStart,
    /// An exit by the signal with this number.
    Signal,
    /// A failure, and the end of the program's log.
    LastLines,
    /// A failure, and the stack of its thread.
    Stack,
    /// The note of a container, with the error.
    PreStopFailed,
    /// The note of a container that is killed.
    GraceOver,
    /// The note of a container, with the error.
    StoppedForPostStart,
    /// The note of a container, with the probe and its error.
    StoppedForProbe,
    /// A step of Kubernetes, with the pod and its node.
    PodScheduled,
    /// All containers of this pod run.
    PodStarted,
    /// This pod passes its probes.
    PodReady,
    /// This pod runs, but gets no traffic.
    PodNotReady,
    /// The deletion of this pod has begun.
    PodDeleted,
    /// The eviction of this pod has begun.
    PodEvicted,
    /// The API server no longer has this pod.
    PodGone,
    /// A step of Kubernetes, with the Service and the list of its pods.
    Route,
    /// A part of the label of a fault.
    VolumeLost,
    /// A part of the label of a fault.
    DataWiped,
    /// The label of a fault, with its targets.
    DiskHangs,
    /// The label of a fault, with its targets and the delay.
    DiskSlow,
    /// The label of a fault, with its targets and the command.
    Command,
    /// A command has timed out.
    NoAnswer,
    /// A command was not sent.
    Unreachable,
    /// A command has lost its connection.
    Disconnected,
    /// A fault has found no target.
    NoSuchNode,
    /// The copies cannot be compared because of this member.
    SilentMember,
    /// The note of a scenario, with the affected runs, all runs and the reason.
    NoFinalState,
    /// An entry of `not_simulated`, with the release and the next step.
    UntestedRelease,
    /// The name of a child process that has crashed, with its program and its node.
    ChildProcess,
    /// The reason why a command had no effect, if SIGKILL has ended it, with any words that follow.
    CommandKilled,
    /// The note of a scenario, with the runs that lack evidence, all runs and the reason.
    StoryUnproven,
    /// A part of the flaw of a member whose inventory lacks something.
    LacksOwnData,
    /// The note of a container whose pod names another image now.
    StoppedForImage,
    /// The note of a container that is asked to exit.
    StopSignal,
    /// The note of a container that has exited, with the seconds until its restart.
    BackOff,
    /// The note of a container that passes Docker's health check.
    Healthy,
    /// The note of a container that fails Docker's health check, with the failure.
    Unhealthy,
    /// The note of a program that has not fed its watchdog.
    WatchdogReset,
    /// The note of a program, with the damaged place in its files.
    Damaged,
    /// The note of a managed database that was demoted.
    MadeReadOnly,
    /// The note of the standby of a managed database, with the name and the address.
    Promoted,
    /// The note of a container, with the name of the command.
    TestCommandStarts,
}

impl Sentence {
    /// Returns its text, with `{}` for each value.
    pub const fn wording(self) -> &'static str {
        match self {
            Sentence::CheckFails => "its check fails: {}",
            Sentence::CheckPasses => "its check passes again",
            Sentence::ProgramEnds => "ends with {}",
            Sentence::EarlyExit => "ended with {} before any fault",
            Sentence::HasEnded => ": it has ended with {}",
            Sentence::NotWholeAtStart => "the system was not whole before any fault: {}",
            Sentence::StoryUnproven => "in {} of {} the drill did not do what its story says: {}",
            Sentence::LacksOwnData => "does not show all your own data",
            Sentence::Signal => "signal {}",
            Sentence::LastLines => "{}. Its last lines:{}",
            Sentence::Stack => "{}\n  The stack of thread {}",
            Sentence::PreStopFailed => "its preStop hook has failed: {}",
            Sentence::GraceOver => "its grace period is over",
            Sentence::StoppedForPostStart => {
                "the kubelet stops it, because its postStart hook has failed: {}"
            }
            Sentence::StoppedForProbe => "the kubelet stops it, because it fails its {} ({})",
            Sentence::StoppedForImage => "the kubelet stops it, because its image has changed",
            Sentence::StopSignal => "the kubelet sends its stop signal",
            Sentence::BackOff => "a restart must wait {} s (CrashLoopBackOff)",
            Sentence::Healthy => "is healthy",
            Sentence::Unhealthy => "is unhealthy (its check {})",
            Sentence::WatchdogReset => "the watchdog resets its machine",
            Sentence::Damaged => "the fault has damaged {}",
            Sentence::MadeReadOnly => "refuses writes from now on",
            Sentence::Promoted => "is promoted, and the name {} leads to {}",
            Sentence::TestCommandStarts => "starts the test command {}",
            Sentence::PodScheduled => "pod {} is scheduled on {}",
            Sentence::PodStarted => "pod {} has started",
            Sentence::PodReady => "pod {} is ready",
            Sentence::PodNotReady => "pod {} is not ready",
            Sentence::PodDeleted => "pod {} is being deleted",
            Sentence::PodEvicted => "pod {} is evicted",
            Sentence::PodGone => "pod {} is gone",
            Sentence::Route => "Service {} leads to {}",
            Sentence::VolumeLost => ", its volume lost",
            Sentence::DataWiped => ", its data wiped",
            Sentence::DiskHangs => "disk of {} hangs",
            Sentence::DiskSlow => "disk of {} takes {} longer for each sync",
            Sentence::Command => "operator to {}: {}",
            Sentence::NoAnswer => "no answer in time",
            Sentence::Unreachable => "the node could not be reached",
            Sentence::Disconnected => "the connection broke before an answer came",
            Sentence::NoSuchNode => "there was no such node at that moment",
            Sentence::SilentMember => "{} did not say what it holds",
            Sentence::NoFinalState => "in {} of {} there is no final state: {}",
            Sentence::UntestedRelease => "{} (to test {})",
            Sentence::ChildProcess => "{} on {}",
            Sentence::CommandKilled => "refused: signal 9{}",
        }
    }

    /// Writes it with one value for each gap.
    pub fn with(self, values: &[&dyn Display]) -> String {
        debug_assert_eq!(self.wording().matches(GAP).count(), values.len(), "{self:?}");
        let mut parts = self.wording().split(GAP);
        let start = parts.next().unwrap_or_default().to_owned();
        values.iter().zip(parts).fold(start, |text, (value, part)| format!("{text}{value}{part}"))
    }

    /// Returns its values if the whole text is such a sentence. Each value but the last is as short as possible.
    pub fn read(self, text: &str) -> Option<Vec<&str>> {
        let Some((start, others)) = self.wording().split_once(GAP) else {
            return (text == self.wording()).then(Vec::new);
        };
        let mut rest = text.strip_prefix(start)?;
        let mut values = Vec::new();
        let mut parts = others.split(GAP).peekable();
        while let Some(part) = parts.next() {
            let (value, after) =
                if parts.peek().is_some() { rest.split_once(part)? } else { (rest.strip_suffix(part)?, "") };
            values.push(value);
            rest = after;
        }
        Some(values)
    }

    /// Whether the whole text is such a sentence.
    pub fn matches(self, text: &str) -> bool {
        // Nearly all lines of a long log differ in their first byte, which is much quicker to compare.
        let first = self.wording().as_bytes().first();
        (self.wording().starts_with(GAP) || text.as_bytes().first() == first) && self.read(text).is_some()
    }

    /// Whether a longer text has such a sentence.
    pub fn occurs_in(self, text: &str) -> bool {
        occurs(self.wording(), text)
    }

    /// Whether a longer text has such a sentence, with the other one as its value.
    pub fn occurs_around(self, inner: Sentence, text: &str) -> bool {
        occurs(&self.with(&[&inner.wording()]), text)
    }

    /// Returns the pod that a step of Kubernetes is about, whatever its kind.
    pub fn pod_of(step: &str) -> Option<&str> {
        Some(step.strip_prefix("pod ")?.split_once(' ')?.0)
    }

    /// Returns the node of a process that has crashed. The name of its program may have any words.
    pub fn node_of(process: &str) -> &str {
        let between = Sentence::ChildProcess.with(&[&"", &""]);
        process.rsplit_once(&between).map_or(process, |(_, node)| node)
    }

    /// Returns a failure without the log and the stack that follow it.
    pub fn without_last_lines(text: &str) -> &str {
        let text = Sentence::Stack.read(text).map_or(text, |values| values[0]);
        Sentence::LastLines.read(text).map_or(text, |values| values[0])
    }
}

fn occurs(wording: &str, text: &str) -> bool {
    wording.split(GAP).try_fold(text, |rest, part| Some(rest.split_once(part)?.1)).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Released programs have stored these texts, so a new wording must be read in addition to them.
    #[test]
    fn the_sentences_of_stored_files_are_read_and_written_again() {
        let stored = [
            (Sentence::CheckFails, "its check fails: status 500"),
            (Sentence::CheckPasses, "its check passes again"),
            (Sentence::ProgramEnds, "ends with exit code 1"),
            (Sentence::EarlyExit, "ended with signal 11 before any fault"),
            (Sentence::HasEnded, ": it has ended with signal 6"),
            (Sentence::NotWholeAtStart, "the system was not whole before any fault: db is down"),
            (Sentence::Signal, "signal 11"),
            (Sentence::LastLines, "db ended. Its last lines:\n  panic"),
            (Sentence::PreStopFailed, "its preStop hook has failed: exit code 1"),
            (Sentence::GraceOver, "its grace period is over"),
            (Sentence::StoppedForPostStart, "the kubelet stops it, because its postStart hook has failed: a"),
            (Sentence::StoppedForProbe, "the kubelet stops it, because it fails its livenessProbe (a)"),
            (Sentence::StoppedForImage, "the kubelet stops it, because its image has changed"),
            (Sentence::StopSignal, "the kubelet sends its stop signal"),
            (Sentence::BackOff, "a restart must wait 10 s (CrashLoopBackOff)"),
            (Sentence::Healthy, "is healthy"),
            (Sentence::Unhealthy, "is unhealthy (its check has timed out)"),
            (Sentence::WatchdogReset, "the watchdog resets its machine"),
            (Sentence::Damaged, "the fault has damaged a file"),
            (Sentence::MadeReadOnly, "refuses writes from now on"),
            (Sentence::Promoted, "is promoted, and the name db leads to 10.0.0.2"),
            (Sentence::TestCommandStarts, "starts the test command first_fill"),
            (Sentence::PodScheduled, "pod db-0 is scheduled on node-1"),
            (Sentence::PodStarted, "pod db-0 has started"),
            (Sentence::PodReady, "pod db-0 is ready"),
            (Sentence::PodNotReady, "pod db-0 is not ready"),
            (Sentence::PodDeleted, "pod db-0 is being deleted"),
            (Sentence::PodEvicted, "pod db-0 is evicted"),
            (Sentence::PodGone, "pod db-0 is gone"),
            (Sentence::Route, "Service db leads to db-0, db-1"),
            (Sentence::VolumeLost, ", its volume lost"),
            (Sentence::DataWiped, ", its data wiped"),
            (Sentence::DiskHangs, "disk of db-1 hangs"),
            (Sentence::DiskSlow, "disk of db-1 takes 2s longer for each sync"),
            (Sentence::Command, "operator to db-1: SHUTDOWN"),
            (Sentence::NoAnswer, "no answer in time"),
            (Sentence::Unreachable, "the node could not be reached"),
            (Sentence::Disconnected, "the connection broke before an answer came"),
            (Sentence::CommandKilled, "refused: signal 9: a"),
            (Sentence::NoSuchNode, "there was no such node at that moment"),
            (Sentence::SilentMember, "db-2 did not say what it holds"),
            (Sentence::NoFinalState, "in 1 of 3 runs there is no final state: a"),
            (Sentence::UntestedRelease, "Redis 5 (to test it, name its `redis-server` with `--run`)"),
        ];
        for (kind, text) in stored {
            let values = kind.read(text).expect(text);
            assert_eq!(kind.with(&Vec::from_iter(values.iter().map(|value| value as &dyn Display))), text);
            assert_eq!(stored.iter().filter(|(other, _)| other.matches(text)).count(), 1, "{text}");
        }
    }

    #[test]
    fn the_last_value_may_have_the_words_of_the_sentence() {
        assert_eq!(Sentence::Command.read("operator to a: echo b: c").unwrap(), ["a", "echo b: c"]);
    }

    #[test]
    fn a_node_is_found_among_other_words() {
        assert_eq!(["db-1", "sh on db-1", "go on on db-1"].map(Sentence::node_of), ["db-1"; 3]);
    }

    #[test]
    fn a_sentence_is_found_in_a_longer_text() {
        let is_crash = |text| Sentence::EarlyExit.occurs_around(Sentence::Signal, text);
        assert!(is_crash("db ended with signal 6 before any fault. Its last lines:"));
        assert!(!is_crash("db ended with exit code 1 before any fault"));
    }
}
