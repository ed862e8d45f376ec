//! Expectations: what a scenario promises, in one line each, judged over its runs.
//!
//! ```text
//! metric[.aggregation] operator value          rto.p99 <= 12s
//! flag                                         linearizable
//! not flag                                     not linearizable
//! ... in at least|most N% of runs              rto <= 10s in at least 95% of runs
//! ```
//!
//! The metrics are the explicit list in [`registry`]. Aggregations are `min`, `max`, `mean`, `sum` and `p50`, `p90`, `p95`,
//! `p99`, `p999`; a metric may also be written as reports name it (`rpo.writes_max`). **Without an aggregation an
//! expectation is about each run**: `<=` and `<` are thus judged on the largest run, `>=` and `>` on the smallest, `==` and
//! `!=` on all of them. Durations and byte counts have units.
//!
//! ```
//! use firedrill_checkers::expect::{Expectation, Verdict};
//! use firedrill_checkers::measure::{Measurement, Span};
//!
//! let expectation: Expectation = "rto.max <= 12s".parse().unwrap();
//! let mut run = Measurement::default();
//! run.rto.first = Some(Span { ms: 13_250.0, censored: false });
//! let judged = expectation.judge(&[run]);
//! assert_eq!(judged.verdict, Verdict::Broken);
//! assert_eq!(judged.measured, Some(13_250.0));
//! ```

pub mod aggregate;
mod judge;
mod parse;
mod probes;
pub mod registry;
mod share;

#[cfg(test)]
mod tests;

pub use judge::{Judged, Judging, Verdict};
pub use parse::{ParseError, parse};
pub use share::Share;

use crate::measure::Measurement;
use crate::stats::Sample;
use registry::{Metric, Unit};
use serde::{Deserialize, Serialize};

/// One expectation of a scenario.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Expectation {
    /// As it was written.
    pub text: String,
    /// What is measured.
    pub subject: Subject,
    /// Over the runs.
    pub aggregation: Aggregation,
    /// How it compares.
    pub operator: Operator,
    /// With what, in the metric's unit (milliseconds, bytes, number; a flag is 0 or 1).
    pub bound: f64,
}

/// What an expectation is about.
#[derive(Clone, Copy, Debug)]
pub struct KnownMetric(pub &'static Metric);

impl PartialEq for KnownMetric {
    fn eq(&self, other: &Self) -> bool {
        self.0.name == other.0.name
    }
}

/// What an expectation is about.
#[derive(Clone, Debug, PartialEq)]
pub enum Subject {
    /// A metric of the registry.
    Known(KnownMetric),
    /// A measure that belongs to one system, by its name in [`Measurement::extra`].
    Extra(String),
}

impl Subject {
    /// The name of the metric, or that of a system's own measure without `extra.`.
    pub fn name(&self) -> &str {
        match self {
            Subject::Known(metric) => metric.0.name,
            Subject::Extra(name) => name,
        }
    }

    /// Whether it counts the workload alone, and counted the probes too in runs without [`Measurement::probes_apart`].
    pub fn once_counted_probes(&self) -> bool {
        probes::counterpart(self).is_some()
    }

    /// The figure of one run; `None`: not measured there.
    pub fn read(&self, measurement: &Measurement) -> Option<Sample> {
        match self {
            Subject::Known(metric) => (metric.0.read)(measurement),
            Subject::Extra(name) => measurement.extra.get(name).map(|value| Sample::exact(*value)),
        }
    }
}

/// How the figures of many runs become one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aggregation {
    /// It must hold in each run.
    EachRun,
    /// The smallest run.
    Min,
    /// The largest run.
    Max,
    /// The mean of the runs.
    Mean,
    /// The sum of the runs.
    Sum,
    /// The percentile, in thousandths.
    Percentile(u32),
    /// The comparison must be true in this share of the runs.
    Share(Share),
}

/// A comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operator {
    /// `<=`
    AtMost,
    /// `<`
    Below,
    /// `>=`
    AtLeast,
    /// `>`
    Above,
    /// `==`
    Equal,
    /// `!=`
    Unequal,
}

/// Why a broken expectation matters; the program's exit codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExitClass {
    /// Data is lost, split or wrong although that was excluded.
    Safety,
    /// A target is missed; the data is safe.
    Target,
    /// The system did not come back after everything was healed.
    NoProgress,
}

impl ExitClass {
    /// The exit code of the program.
    pub fn code(self) -> u8 {
        match self {
            ExitClass::Safety => 1,
            ExitClass::Target => 3,
            ExitClass::NoProgress => 4,
        }
    }
}

impl Expectation {
    /// The class of exit if it is broken.
    pub fn class(&self) -> ExitClass {
        use registry::Gravity;
        match &self.subject {
            Subject::Extra(_) => ExitClass::Target,
            Subject::Known(metric) => match metric.0.gravity {
                Gravity::Safety => ExitClass::Safety,
                Gravity::Target => ExitClass::Target,
                Gravity::NoProgress => ExitClass::NoProgress,
                Gravity::SafetyIfForbidden if self.forbids_any() && self.share().is_none() => {
                    ExitClass::Safety
                }
                Gravity::SafetyIfForbidden => ExitClass::Target,
            },
        }
    }

    /// The share of runs that it is about, if it states one.
    pub fn share(&self) -> Option<Share> {
        match self.aggregation {
            Aggregation::Share(share) => Some(share),
            _ => None,
        }
    }

    /// The operator and the bound that [`Judged::measured`] is compared with: those of the share, if it states one.
    pub fn overall(&self) -> (Operator, f64) {
        self.share().map_or((self.operator, self.bound), |share| (share.operator(), share.ratio()))
    }

    /// Whether it is an upper limit, which a better system meets more easily: `rto.max <= 10s`, `rpo.writes == 0`, `linearizable`.
    pub fn is_limit(&self) -> bool {
        self.demands() == Some(Demand::Less)
    }

    /// Whether it requires something to show, which a better system may not do: `rpo.writes_min >= 400`, `not linearizable`.
    pub fn is_lower_bound(&self) -> bool {
        self.demands() == Some(Demand::Some)
    }

    fn demands(&self) -> Option<Demand> {
        let is_flag = matches!(&self.subject, Subject::Known(metric) if metric.0.unit == Unit::Flag);
        let less = match self.operator {
            _ if is_flag => {
                let wanted = (self.bound != 0.0) == (self.operator == Operator::Equal);
                wanted != (self.subject.name() == "rto.outage")
            }
            Operator::AtMost | Operator::Below => true,
            Operator::Equal => self.bound == 0.0,
            Operator::Above => false,
            Operator::AtLeast if self.bound > 0.0 => false,
            Operator::Unequal if self.bound == 0.0 => false,
            Operator::AtLeast | Operator::Unequal => return None,
        };
        let reversed = self.share().is_some_and(|share| !share.at_least);
        Some(if less != reversed { Demand::Less } else { Demand::Some })
    }

    /// Whether not a single one is allowed, as by `== 0` or `< 1`.
    pub fn forbids_any(&self) -> bool {
        match self.operator {
            Operator::Equal | Operator::AtMost => self.bound == 0.0,
            // A share of reads is the one count for which 1 is not the least that can occur.
            Operator::Below => self.bound <= 1.0 && self.subject.name() != "reads.stale_share",
            Operator::AtLeast | Operator::Above | Operator::Unequal => false,
        }
    }
}

/// The direction in which an expectation points.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Demand {
    Less,
    Some,
}

impl std::fmt::Display for Expectation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.text)
    }
}

impl std::str::FromStr for Expectation {
    type Err = ParseError;

    fn from_str(text: &str) -> Result<Self, ParseError> {
        parse(text)
    }
}

impl TryFrom<String> for Expectation {
    type Error = ParseError;

    fn try_from(text: String) -> Result<Self, ParseError> {
        parse(&text)
    }
}

impl From<Expectation> for String {
    fn from(expectation: Expectation) -> String {
        expectation.text
    }
}
