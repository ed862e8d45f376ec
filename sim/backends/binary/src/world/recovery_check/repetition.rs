//! Tells whether the starts of a member fail in the same way again and again, or get further.

use crate::Exit;
use firedrill_checkers::record::SimTime;
use firedrill_simulator::world::RepeatedFailure;
use std::collections::BTreeSet;

/// Files that have grown by less than this many bytes are taken for logs, and not for data.
const PROGRESS_BYTES: u64 = 1 << 20;

/// The way in which one start has ended.
pub(super) struct Failure {
    /// A clause for the user.
    how: String,
    /// Two failures with the same identity are the same.
    identity: String,
}

impl Failure {
    pub(super) fn by_kubelet(note: String) -> Failure {
        let identity = without_output(&note).to_owned();
        Failure { how: note, identity }
    }

    /// A process that exits by itself usually says why in its last line. A signal may interrupt it at any line.
    pub(super) fn of_exit(exit: Option<Exit>, lines: &[String]) -> Failure {
        // These words are part of the name of a cause, which users have stored in their accepted risks.
        let how = exit.map_or("it is killed".to_owned(), |exit| format!("it ends with {exit}"));
        let identity = match (exit, lines.last()) {
            (Some(Exit::Code(_)), Some(line)) => format!("{how}: {}", lasting_words(line)),
            _ => how.clone(),
        };
        Failure { how, identity }
    }
}

/// The output of a probe or a hook follows in brackets, and may differ each time.
fn without_output(clause: &str) -> &str {
    clause.split(" (").next().unwrap_or_default()
}

/// Drops the times, addresses and ids of a line. Plain numbers stay, because they may show progress, as in "step 3 of 8".
fn lasting_words(line: &str) -> String {
    let is_lasting = |word: &&str| {
        let number = word.trim_end_matches([',', '.', ':', '%']);
        !word.contains(|letter: char| letter.is_ascii_digit())
            || number.splitn(2, '/').all(|part| part.parse::<u32>().is_ok())
    };
    Vec::from_iter(line.split_whitespace().filter(is_lasting)).join(" ")
}

/// The failures of one member since its last progress.
#[derive(Clone, Default)]
pub(super) struct Series {
    /// All failures so far. A member that alternates between known ones makes no progress either.
    known: BTreeSet<String>,
    /// The size of the member's files at its last progress, in bytes.
    stored: u64,
    /// The clauses of the different failures since the last progress.
    clauses: Vec<String>,
    current: RepeatedFailure,
}

impl Series {
    /// Takes the end of a start, after which the member's files have this size. A new failure or more data is progress.
    pub(super) fn add(&mut self, failure: Failure, stored: u64, now: SimTime) {
        let is_new = self.known.insert(failure.identity);
        if is_new || stored >= self.stored + PROGRESS_BYTES {
            self.stored = self.stored.max(stored);
            self.current.since = now;
            self.current.times = 0;
            self.clauses.clear();
        }
        self.current.times += 1;
        if !self.clauses.iter().any(|known| without_output(known) == without_output(&failure.how)) {
            self.clauses.push(failure.how);
        }
        self.current.how = self.clauses.join(", or ");
    }

    pub(super) fn repeated(&self) -> Option<RepeatedFailure> {
        (self.current.times > 1).then(|| self.current.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the length of the series after starts that have each ended with this line and this many MiB of files.
    fn times(ends: &[(&str, u64)]) -> Option<u32> {
        let mut series = Series::default();
        for (line, mebibytes) in ends {
            let failure = Failure::of_exit(Some(Exit::Code(1)), &[(*line).to_owned()]);
            series.add(failure, mebibytes << 20, SimTime(0));
        }
        series.repeated().map(|it| it.times)
    }

    #[test]
    fn times_and_ids_do_not_make_a_failure_another_one() {
        assert_eq!(times(&[("10:00:01 [17] bad file", 5), ("10:00:09 [31] bad file", 5)]), Some(2));
        assert_eq!(times(&[("no lock", 5), ("no port", 5), ("no lock", 5), ("no port", 5)]), Some(3));
    }

    #[test]
    fn a_later_step_or_more_data_is_progress() {
        assert_eq!(times(&[("stopped at 1/8", 5), ("stopped at 1/8", 5), ("stopped at 2/8", 5)]), None);
        assert_eq!(times(&[("copied 10%", 5), ("copied 20%", 5)]), None);
        assert_eq!(times(&[("timeout", 5), ("timeout", 5), ("timeout", 9)]), None);
        assert_eq!(times(&[("timeout", 9), ("timeout", 5), ("timeout", 9)]), Some(3));
    }

    #[test]
    fn a_series_names_each_of_its_failures_once() {
        let probe = |output: &str| Failure::by_kubelet(format!("it fails its probe ({output})"));
        let mut series = Series::default();
        let exit = Failure::of_exit(Some(Exit::Code(2)), &[]);
        for failure in [probe("refused"), exit, probe("timeout"), probe("reset")] {
            series.add(failure, 0, SimTime(0));
        }
        let repeated = series.repeated().unwrap();
        assert_eq!(repeated.times, 3);
        assert_eq!(repeated.how, "it ends with exit code 2, or it fails its probe (timeout)");
    }
}
