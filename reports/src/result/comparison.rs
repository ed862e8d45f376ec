//! Defines the result of a comparison with a baseline. [`crate::experiments::compare`] computes it.

use super::Seed;
use serde::{Deserialize, Serialize};

/// The word for a change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// Better than the baseline.
    Improved,
    /// No difference that the noise rule lets pass.
    #[default]
    WithinNoise,
    /// Worse than the baseline.
    Regressed,
    /// Too few seeds of a scenario were run on both sides.
    Unpaired,
    /// Worse in a figure that does not fail the comparison: the cost of an improvement, or a figure that is not gated.
    TradeOff,
    /// Most runs are worse in a gated figure, but they are too few to rule out chance.
    Undecided,
}

/// A campaign against its baseline.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Comparison {
    /// The worst verdict of a scenario: regressed, unpaired, undecided, trade-off, improved or within noise.
    pub verdict: Change,
    /// Scenarios that have runs on both sides, by name and backend.
    pub scenarios: Vec<ScenarioComparison>,
    /// Scenarios with runs on one side only, by name: they are not compared.
    pub unpaired: Vec<String>,
    /// What the user can do to get a decision, if the verdict is unpaired or undecided.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_step: Option<String>,
}

/// One scenario against its baseline.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ScenarioComparison {
    /// Name of the scenario.
    pub name: String,
    /// Backend of both sides.
    pub backend: String,
    /// Worst of the metrics; regressed if a seed newly breaks a limit.
    pub verdict: Change,
    /// Seeds on both sides.
    pub pairs: u64,
    /// Runs whose seed the baseline lacks.
    #[serde(default)]
    pub without_partner: u64,
    /// Seeds of the baseline that have not run now.
    #[serde(default)]
    pub baseline_only: u64,
    /// Pairs whose trace hashes are equal: nothing at all changed in them.
    pub identical: u64,
    /// Seeds that passed and now fail.
    pub newly_failing: Vec<Seed>,
    /// Seeds that failed and now pass.
    pub newly_passing: Vec<Seed>,
    /// Seeds that ran only for the comparison, and fail. Those that passed in the baseline are in `newly_failing` instead.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub further_failing: Vec<Seed>,
    /// Expectations that some seed met in the baseline and breaks now, in alphabetical order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub newly_broken: Vec<String>,
    /// Whether the newly failing seeds count as a regression. They do not if they only break a lower bound such as
    /// `rto.min >= 19s`, which a better system breaks.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failures_count: bool,
    /// One side counted the probes as part of the workload, as earlier releases did, so counts of writes and reads are not compared.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub counted_differently: bool,
    /// The metrics, in a fixed order; metrics without any pair are left out.
    pub metrics: Vec<MetricComparison>,
}

/// One metric over all pairs of a scenario.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct MetricComparison {
    /// Name of the metric; less is better for all of them.
    pub metric: String,
    /// Verdict by the noise rule.
    pub verdict: Change,
    /// Pairs with a figure on both sides.
    pub pairs: u64,
    /// Pairs that changed for the worse.
    pub worse: u64,
    /// Pairs that changed for the better.
    pub better: u64,
    /// Median of the baseline.
    pub baseline_p50: f64,
    /// Median now.
    pub now_p50: f64,
    /// Median of the paired differences, now less baseline.
    pub difference_p50: f64,
    /// Interval of that median at 95 % by order statistics; `None` with fewer than six pairs.
    pub interval: Option<(f64, f64)>,
    /// Medians of both sides over the changed pairs alone: where most runs are as before, these show what the others cost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changed_p50: Option<(f64, f64)>,
    /// The paired differences in rising order, thinned to at most 200 for drawing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub differences: Vec<f64>,
    /// The comparison with all runs of the baseline, if the sign test has too few pairs or misses that most runs are worse.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outside: Option<Outside>,
}

/// Counts the runs that lie clearly outside the range of a baseline's runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outside {
    /// All runs with this figure, including those that were made only for the comparison.
    pub runs: u64,
    /// The runs above the range.
    pub worse: u64,
    /// The runs below the range.
    pub better: u64,
}
