//! Keeps the lines of a program that explain why it has ended.

use firedrill_checkers::record::Sentence;
use std::collections::VecDeque;

const LAST_LINES: usize = 12;
const FIRST_LINES: usize = 8;
const LINE_MAX: usize = 400;
/// A program that prints again after this many nanoseconds has survived what it printed before.
const DUMP_PAUSE: u64 = 1_000_000_000;
/// How the crash dumps of Go, Java, Python, Rust, Erlang, C, MySQL, MongoDB and Redis begin, in small letters.
const DUMP_STARTS: [&str; 14] = [
    "panic: ",
    "fatal error",
    "sigsegv",
    "sigabrt",
    "sigbus",
    "exception in thread",
    "traceback (most recent call last)",
    "panicked at",
    "boot failed",
    "assertion fail",
    "terminate called",
    "got signal",
    "invariant failure",
    "bug report start",
];

/// The last lines, and the first ones of a crash dump. The end of a long dump usually describes a thread that did nothing wrong.
#[derive(Clone, Default)]
pub(super) struct LastLines {
    /// The first error just before the dump. A supervisor's dump often says only that a command has failed.
    error: Option<String>,
    first: Vec<String>,
    skipped: usize,
    last: VecDeque<String>,
    printed_at: u64,
    /// The number of all lines so far.
    pub(super) count: u64,
}

impl LastLines {
    pub(super) fn push(&mut self, line: &str, now: u64) {
        if line.is_empty() {
            return;
        }
        self.count += 1;
        if now - std::mem::replace(&mut self.printed_at, now) > DUMP_PAUSE {
            (self.error, self.first, self.skipped) = Default::default();
        }
        self.last.push_back(line.replace('\t', "    ").chars().take(LINE_MAX).collect());
        let Some(oldest) = (self.last.len() > LAST_LINES).then(|| self.last.pop_front()).flatten() else {
            return;
        };
        match self.first.len() {
            0 if !begins_dump(&oldest) && is_error(&oldest) => _ = self.error.get_or_insert(oldest),
            0 if !begins_dump(&oldest) => {}
            ..FIRST_LINES => self.first.push(oldest),
            _ => self.skipped += 1,
        }
    }

    pub(super) fn lines(&self) -> Vec<String> {
        let gap = (self.skipped > 0).then(|| format!("... {} more lines ...", self.skipped));
        let error = if self.first.is_empty() { None } else { self.error.as_ref() };
        error.into_iter().chain(&self.first).chain(&gap).chain(&self.last).cloned().collect()
    }

    /// The end of a sentence about a program that has failed, with the calls that it was refused.
    pub(super) fn explanation(&self, refused: &[&str]) -> String {
        let lines: String = self.lines().iter().map(|line| format!("\n  {line}")).collect();
        let refusals = refusals(refused).map(|text| format!(". {text}")).unwrap_or_default();
        if lines.is_empty() { refusals } else { Sentence::LastLines.with(&[&refusals, &lines]) }
    }
}

/// A sentence without its full stop.
pub(super) fn refusals(refused: &[&str]) -> Option<String> {
    (!refused.is_empty()).then(|| {
        format!("The simulation had refused it these calls, the latest first: {}", refused.join(", "))
    })
}

fn is_error(line: &str) -> bool {
    let line = line.to_ascii_lowercase();
    ["error: ", "fatal: "].iter().any(|word| line.contains(word))
}

fn begins_dump(line: &str) -> bool {
    let line = line.to_ascii_lowercase();
    DUMP_STARTS.iter().any(|start| line.contains(start))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dump() -> LastLines {
        let mut lines = LastLines::default();
        ["starting", "fatal error: out of locks"].into_iter().for_each(|line| lines.push(line, 0));
        (1..=100).for_each(|frame| lines.push(&format!("frame {frame}"), 0));
        lines
    }

    #[test]
    fn a_long_crash_dump_keeps_its_first_lines() {
        let lines = dump().lines();
        assert_eq!(
            [&lines[0], &lines[8], &lines[20]],
            ["fatal error: out of locks", "... 81 more lines ...", "frame 100"]
        );
    }

    #[test]
    fn the_error_that_has_led_to_a_dump_is_kept() {
        let mut lines = LastLines::default();
        let log = ["initdb: error: Permission denied", "cleaning up", "Traceback (most recent call last):"];
        log.into_iter().chain(["frame"; 50]).for_each(|line| lines.push(line, 0));
        assert_eq!(lines.lines()[..2], [log[0], log[2]]);
    }

    #[test]
    fn a_dump_that_the_program_has_survived_is_forgotten() {
        let mut lines = dump();
        lines.push("stopping", 5 * DUMP_PAUSE);
        assert_eq!(lines.lines()[0], "frame 90");
    }
}
