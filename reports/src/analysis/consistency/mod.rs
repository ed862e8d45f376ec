//! Counts the anomalies of the data that are neither a loss nor split-brain, and puts them into words. Every summary states them,
//! whether or not an expectation forbids them.

use crate::result::ScenarioSummary;
use crate::text::{count, ms, plural};
use firedrill_checkers::measure::transactions::CONCURRENT_MIN;
use firedrill_checkers::measure::{Linearizability, Measurement};
use std::collections::BTreeMap;

struct Anomaly {
    /// Its key in [`ScenarioSummary::anomalies`].
    key: &'static str,
    /// Counts it in one run, for the workload and the probes together.
    count: fn(&Measurement) -> u64,
    /// The words for one, and for several.
    words: [&'static str; 2],
}

pub(crate) const NOT_TESTED: &str = "not tested";

const STALE_READS: &str = "stale_reads";

const ANOMALIES: [Anomaly; 12] = [
    Anomaly {
        key: STALE_READS,
        count: |m| m.reads.stale + m.reads.probe_stale,
        words: ["stale read", "stale reads"],
    },
    Anomaly {
        key: "dirty_reads",
        count: |m| m.reads.dirty + m.reads.probe_dirty,
        words: ["read of data that was later lost", "reads of data that was later lost"],
    },
    Anomaly {
        key: "session_violations",
        // One read can break several guarantees.
        count: |m| m.sessions.map_or(0, |it| it.causal.max(it.read_your_writes).max(it.monotonic_reads)),
        words: ["read that broke a session guarantee", "reads that broke a session guarantee"],
    },
    // The other anomalies of transactions occur in every drill, so only the summary of the transactions states them.
    Anomaly {
        key: "lost_commits",
        count: |m| m.transactions.as_ref().map_or(0, |it| it.lost),
        words: ["lost commit", "lost commits"],
    },
    Anomaly {
        key: "duplicates",
        count: |m| m.rpo.duplicates + m.rpo.probe_duplicates,
        words: ["duplicated write", "duplicated writes"],
    },
    Anomaly {
        key: "phantom_writes",
        count: |m| m.rpo.phantom_writes + m.rpo.probe_phantom_writes,
        words: ["refused write that took effect", "refused writes that took effect"],
    },
    Anomaly {
        key: "unexpected_values",
        count: |m| m.rpo.unexpected.unwrap_or(0),
        words: ["value that no client sent", "values that no client sent"],
    },
    Anomaly {
        key: "unwritten_reads",
        count: |m| m.reads.unwritten,
        words: ["read of a value that was never written", "reads of values that were never written"],
    },
    Anomaly {
        key: "runs_with_unequal_copies",
        count: |m| u64::from(m.disagreement.is_some() || m.extra.get("digests").is_some_and(|it| *it > 1.0)),
        words: ["run whose nodes disagree at the end", "runs whose nodes disagree at the end"],
    },
    Anomaly {
        key: "restore_holes",
        count: |m| m.restore.as_ref().and_then(|it| it.holes).unwrap_or(0),
        words: ["hole in the restored data", "holes in the restored data"],
    },
    Anomaly {
        key: "broken_backups",
        count: |m| m.backup.as_ref().map_or(0, |it| it.broken_total),
        words: ["broken backup rule", "broken backup rules"],
    },
    Anomaly {
        key: "broken_invariants",
        count: |m| m.application.as_ref().and_then(|it| it.violations).unwrap_or(0),
        words: ["answer that broke an invariant", "answers that broke an invariant"],
    },
];

/// Adds the anomalies of a run to those of its scenario.
pub(crate) fn add(all: &mut BTreeMap<String, u64>, run: &Measurement) {
    for anomaly in &ANOMALIES {
        if let found @ 1.. = (anomaly.count)(run) {
            *all.entry(anomaly.key.to_owned()).or_default() += found;
        }
    }
}

/// Returns the checker's proof that a run is not linearizable.
pub(crate) fn violation(run: &Measurement) -> Option<String> {
    let Linearizability::Violated { key, why, .. } = &run.linearizable else { return None };
    Some(format!("The history of the key {key} is not linearizable ({why})"))
}

/// Returns words such as ` (312 concurrent operations)`, or nothing if no run has a count.
pub(crate) fn concurrency<'a>(all: impl IntoIterator<Item = &'a ScenarioSummary>) -> String {
    let sum = all.into_iter().filter_map(ScenarioSummary::all_concurrent).reduce(|sum, more| sum + more);
    sum.map(|sum| format!(" ({})", plural(sum, "concurrent operation"))).unwrap_or_default()
}

impl ScenarioSummary {
    pub(crate) fn is_inconsistent(&self) -> bool {
        self.linearizable.violated > 0 || !self.anomalies.is_empty()
    }

    /// Whether the checker has found a linearization of every run, and that shows something.
    pub(crate) fn is_linearizable(&self) -> bool {
        self.has_linearizations() && !self.lacks_concurrency()
    }

    fn has_linearizations(&self) -> bool {
        self.runs > 0 && self.linearizable.holds == self.runs
    }

    /// Returns the concurrent operations and transactions of all runs, if they were counted.
    pub(crate) fn all_concurrent(&self) -> Option<u64> {
        Some(self.concurrent? + self.transactions.as_ref().map_or(0, |it| it.concurrent))
    }

    /// Whether every run has a linearization, but too few operations were concurrent to give an anomaly a chance.
    pub(crate) fn lacks_concurrency(&self) -> bool {
        self.has_linearizations() && self.all_concurrent().is_some_and(|all| all < CONCURRENT_MIN)
    }

    /// Returns words such as `not linearizable in 1 of 3 runs; 5 stale reads, up to 30.4 s old`.
    pub(crate) fn consistency(&self) -> String {
        let [verdict, anomalies] = self.consistency_in_parts();
        let is_counted = self.has_linearizations() || self.linearizable.violated > 0;
        let concurrency = if is_counted { concurrency([self]) } else { String::new() };
        verdict + &concurrency + &anomalies
    }

    /// Returns the words about linearizability, and those about the anomalies that follow them.
    pub(crate) fn consistency_in_parts(&self) -> [String; 2] {
        let of_all = |some: u64| match some == self.runs {
            true => String::new(),
            false => format!(" in {} of {}", count(some), plural(self.runs, "run")),
        };
        let verdict = match self.linearizable.violated {
            0 if self.is_linearizable() => "linearizable".to_owned(),
            0 if self.lacks_concurrency() && self.anomalies.is_empty() => NOT_TESTED.to_owned(),
            0 if self.lacks_concurrency() => format!("linearizability {NOT_TESTED}"),
            0 => format!(
                "linearizability not checked{}",
                of_all(self.runs.saturating_sub(self.linearizable.holds))
            ),
            runs => format!("not linearizable{}", of_all(runs)),
        };
        let found = ANOMALIES.iter().filter_map(|anomaly| {
            let found = *self.anomalies.get(anomaly.key)?;
            let age = match self.reads.staleness_ms_max {
                Some(age) if anomaly.key == STALE_READS => format!(", up to {} old", ms(age)),
                _ => String::new(),
            };
            let [one, several] = anomaly.words;
            let noun = if found > 1 { several } else { one };
            Some(format!("; {} {noun}{age}", count(found)))
        });
        [verdict, found.collect()]
    }

    /// Returns the answer for a narrow column with the heading `anomaly`.
    pub(crate) fn anomaly_in_a_cell(&self) -> &'static str {
        let has_broken_promise =
            self.transactions.as_ref().is_some_and(|it| it.is_broken(false) || it.is_broken(true));
        if self.is_inconsistent() || has_broken_promise {
            "yes"
        } else if self.is_linearizable() {
            "-"
        } else {
            "?"
        }
    }
}

#[cfg(test)]
mod tests;
