//! Names the ways in which a run can go wrong, and holds what a deployment tells about them. Drills and systems fill these types
//! without depending on the reports, which explain a failure with them.

use serde::{Deserialize, Serialize};

/// The figure that a metric belongs to. The name of the metric begins with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricFamily {
    Rto,
    Rpo,
    Other,
}

impl MetricFamily {
    /// Takes the name of a metric, or an expectation that begins with it.
    pub fn of(expectation: &str) -> MetricFamily {
        match expectation.trim_start().get(..3) {
            Some("rto") => MetricFamily::Rto,
            Some("rpo") => MetricFamily::Rpo,
            _ => MetricFamily::Other,
        }
    }
}

/// The ways in which a run can go wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Symptom {
    /// Acknowledged writes are gone.
    Loss,
    /// Clients could not write.
    Outage,
    /// The deployment was not whole at the end.
    Redundancy,
    /// The checks of the user's application failed.
    Application,
    /// Two primaries were writable at once.
    SplitBrain,
    /// Reads were stale, or the history has no linearization.
    Inconsistency,
    /// The primary was replaced although that was not allowed.
    Failover,
}

impl Symptom {
    /// Returns its name in a sentence, after "the".
    #[doc(hidden)]
    pub fn noun(self) -> &'static str {
        match self {
            Symptom::Loss => "loss",
            Symptom::Outage => "outage",
            Symptom::Redundancy => "lack of redundancy",
            Symptom::Application => "failure of the application",
            Symptom::SplitBrain => "split-brain",
            Symptom::Inconsistency => "inconsistency",
            Symptom::Failover => "failover",
        }
    }

    /// Returns the symptom of a run that breaks this expectation, if it is one of these.
    pub fn of(expectation: &str) -> Option<Symptom> {
        const METRICS: [(Symptom, &[&str]); 7] = [
            (
                Symptom::Loss,
                &[
                    "rpo",
                    "clients.lost_later",
                    "split_brain.divergent_writes",
                    "split_brain.lost_writes",
                    "restore.loss",
                    "restore.holes",
                    "runbook.",
                ],
            ),
            (
                Symptom::Outage,
                &[
                    "rto",
                    "write_gap",
                    "unavail",
                    "clients.",
                    "phases.",
                    "stuck",
                    "missed_failovers",
                    "restore.rto",
                    "restore.least_time",
                ],
            ),
            (Symptom::Redundancy, &["whole", "converged", "sentinels.", "crashes", "size."]),
            (Symptom::SplitBrain, &["split_brain"]),
            (
                Symptom::Inconsistency,
                &[
                    "linearizable",
                    "reads.",
                    "stale_reads",
                    "dirty_reads",
                    "sessions.",
                    "application.violations",
                ],
            ),
            (Symptom::Application, &["application."]),
            (
                Symptom::Failover,
                &["failover", "false_failovers", "needless_failovers", "unwanted_failovers", "flaps"],
            ),
        ];
        let is_about =
            |metrics: &[&str]| metrics.iter().any(|name| expectation.trim_start().starts_with(name));
        METRICS.into_iter().find(|(_, metrics)| is_about(metrics)).map(|(symptom, _)| symptom)
    }
}

/// The facts about a deployment that its records do not show.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Knowledge {
    /// Whether the data nodes take writes only while most of them are connected.
    pub needs_majority: bool,
    /// Whether each power loss was aimed at one machine, so that all members which it took down had shared that machine.
    pub strikes_single_machines: bool,
    /// The log lines whose meaning is known, with the most telling ones first.
    pub signs: Vec<Sign>,
    /// The known bugs that show in a clue.
    #[doc(hidden)]
    pub bugs: Vec<KnownBug>,
}

#[derive(Clone, Debug, Default)]
#[doc(hidden)]
#[non_exhaustive]
pub struct KnownBug {
    /// The name of its scenario.
    pub name: String,
    /// The kind of the clue in which it shows.
    pub clue: String,
    /// The releases that have it, such as `Patroni 3.0.2`.
    pub software: Vec<String>,
}

/// A log line whose meaning is known.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Sign {
    /// The kind of the clue.
    pub kind: String,
    /// The line contains one of these texts.
    pub texts: Vec<String>,
    /// The meaning, in words that follow the name of the member.
    pub means: String,
    /// The symptoms that it can explain.
    pub explains: Vec<Symptom>,
}

/// The groups in which a report lists failures.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Topic {
    Crashes,
    Network,
    Clocks,
    Disks,
    Operations,
}
