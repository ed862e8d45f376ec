//! Parses and evaluates expectations. An expectation is a one-line condition that the runs of a scenario must
//! meet.
//!
//! ```text
//! metric[.aggregation] operator value          rto.p99 <= 12s
//! flag                                         linearizable
//! not flag                                     not linearizable
//! ... in at least|most N% of runs              rto <= 10s in at least 95% of runs
//! ```
//!
//! [`registry`] lists the metrics. The aggregations are `min`, `max`, `mean`, `sum`, `p50`, `p75`, `p90`,
//! `p95`, `p99` and `p999`. A metric may also be written as reports name it (`rpo.writes_max`). Durations and
//! byte counts need units.
//!
//! **An expectation without an aggregation applies to each run.** So `<=` and `<` are decided by the largest
//! value, `>=` and `>` by the smallest, and `==` and `!=` by all values.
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
mod facts;
mod judge;
mod open_ended;
mod parse;
mod probes;
pub mod registry;
mod share;
mod transactions;

#[cfg(test)]
mod tests;

pub use facts::Need;
pub use judge::{AS_LONG_AS_THE_FAULT, Judged, Judging, Verdict};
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
    /// The expectation as the scenario wrote it.
    pub text: String,
    /// The metric that is compared.
    pub subject: Subject,
    /// How the values of the runs are combined.
    pub aggregation: Aggregation,
    /// The comparison operator.
    pub operator: Operator,
    /// The threshold, in the metric's unit: milliseconds, bytes or a count. A flag is 0 or 1.
    pub bound: f64,
}

/// A reference to a metric of the registry. Two references are equal if the names are equal.
#[derive(Clone, Copy, Debug)]
pub struct KnownMetric(pub &'static Metric);

impl PartialEq for KnownMetric {
    fn eq(&self, other: &Self) -> bool {
        self.0.name == other.0.name
    }
}

/// The metric that an expectation refers to.
#[derive(Clone, Debug, PartialEq)]
pub enum Subject {
    /// A metric of the registry.
    Known(KnownMetric),
    /// A system-specific metric, identified by its name in [`Measurement::extra`].
    Extra(String),
}

impl Subject {
    /// Returns the name of the metric. The name of a system-specific metric is returned without `extra.`.
    pub fn name(&self) -> &str {
        match self {
            Subject::Known(metric) => metric.0.name,
            Subject::Extra(name) => name,
        }
    }

    /// Returns whether the metric counts only the workload, but includes the probes in stored runs without
    /// [`Measurement::probes_apart`].
    pub fn once_counted_probes(&self) -> bool {
        self.facts().of_probes.is_some()
    }

    /// Returns the metric's value in one run, or `None` if the run did not measure it.
    pub fn read(&self, measurement: &Measurement) -> Option<Sample> {
        match self {
            Subject::Known(metric) => (metric.0.read)(measurement),
            Subject::Extra(name) => measurement.extra.get(name).map(|value| Sample::exact(*value)),
        }
    }
}

/// How the values of many runs are combined into one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aggregation {
    /// The comparison must be true in each run.
    EachRun,
    /// The smallest value of any run.
    Min,
    /// The largest value of any run.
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

/// A comparison operator.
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

/// The kind of failure that a broken expectation indicates. It determines the program's exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExitClass {
    /// Data was lost, diverged or was wrong, although the scenario forbids that.
    Safety,
    /// A target was missed, but the data is safe.
    Target,
    /// The system did not recover after all faults had healed.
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
    /// Returns the name of its metric in the registry, whichever alias the text uses.
    pub fn metric(&self) -> &str {
        self.subject.name()
    }

    /// Returns the exit class that applies if the expectation is broken.
    pub fn class(&self) -> ExitClass {
        use registry::Severity;
        match &self.subject {
            Subject::Extra(_) => ExitClass::Target,
            Subject::Known(metric) => match metric.0.gravity {
                Severity::Safety => ExitClass::Safety,
                Severity::Target => ExitClass::Target,
                Severity::NoProgress => ExitClass::NoProgress,
                Severity::SafetyIfForbidden if self.forbids_any() && self.share().is_none() => {
                    ExitClass::Safety
                }
                Severity::SafetyIfForbidden => ExitClass::Target,
            },
        }
    }

    /// Returns the share of runs, if the expectation states one.
    pub fn share(&self) -> Option<Share> {
        match self.aggregation {
            Aggregation::Share(share) => Some(share),
            _ => None,
        }
    }

    /// Returns the operator and the bound that [`Judged::measured`] is compared with. If the expectation
    /// states a share of runs, they are those of the share.
    pub fn overall(&self) -> (Operator, f64) {
        self.share().map_or((self.operator, self.bound), |share| (share.operator(), share.ratio()))
    }

    /// Returns whether the expectation is an upper limit, which a better system meets more easily. Examples
    /// are `rto.max <= 10s`, `rpo.writes == 0` and `linearizable`.
    pub fn is_limit(&self) -> bool {
        self.demands() == Some(Demand::Less)
    }

    /// Returns whether the expectation requires something to occur, so that a better system may fail it.
    /// Examples are `rpo.writes_min >= 400` and `not linearizable`.
    pub fn is_lower_bound(&self) -> bool {
        self.demands() == Some(Demand::Some)
    }

    /// Returns whether the expectation limits the harm that its metric measures, or requires some of it. A limit on the
    /// share of runs reverses that. Returns `None` if it does neither, as with `>= 0` or `!= 3`.
    fn demands(&self) -> Option<Demand> {
        let is_flag = matches!(&self.subject, Subject::Known(metric) if metric.0.unit == Unit::Flag);
        let less = match self.operator {
            _ if is_flag => {
                let wanted = (self.bound != 0.0) == (self.operator == Operator::Equal);
                wanted != self.subject.facts().is_harmful_if_true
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

    /// Returns whether the expectation forbids every occurrence, as `== 0` and `< 1` do.
    pub fn forbids_any(&self) -> bool {
        match self.operator {
            Operator::Equal | Operator::AtMost => self.bound == 0.0,
            Operator::Below => self.bound <= 1.0 && !self.subject.facts().is_fraction,
            Operator::AtLeast | Operator::Above | Operator::Unequal => false,
        }
    }
}

/// Whether an expectation limits something (`Less`) or requires it to occur (`Some`).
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
