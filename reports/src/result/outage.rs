//! Summarises the outages of a scenario by the verdict rule, and chooses the figures that results show.

use super::{RpoSummary, RtoSummary, ScenarioSummary};
use firedrill_checkers::measure::{LongestOutage, Span};
use serde::{Deserialize, Serialize};

/// The longest outage of each run, over the runs whose faults all had an effect.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct OutageSummary {
    /// The percentiles of `rto.longest`.
    pub longest_ms: RtoSummary,
    /// The longest outage of all runs, with its full length and the reason for any time that was left out.
    pub worst: LongestOutage,
    /// The longest outage of a single client that could reach the deployment.
    pub client: Option<Span>,
    /// Whether the scenario is judged by these figures, as the standard drills are, and not by [`ScenarioSummary::rto_ms`].
    pub is_judged: bool,
}

impl ScenarioSummary {
    /// Returns the recovery times by which the scenario is judged. Every result shows these.
    pub fn recovery(&self) -> &RtoSummary {
        self.judged_outage().map_or(&self.rto_ms, |outage| &outage.longest_ms)
    }

    pub(crate) fn judged_outage(&self) -> Option<&OutageSummary> {
        self.outage.as_ref().filter(|outage| outage.is_judged)
    }

    /// Sets the target for the slowest recoveries.
    pub fn set_recovery_target(&mut self, target: Option<f64>) {
        self.rto_ms.target = target;
        if let Some(outage) = &mut self.outage {
            outage.longest_ms.target = target;
        }
    }
}

impl RpoSummary {
    /// Returns the count of lost writes that results show, or `None` if no run has a final state.
    pub fn most_lost_writes(&self) -> Option<u64> {
        self.lost_writes_max.or(self.writes_max)
    }

    /// Returns the time of the largest loss by which the scenario is judged, or `None` if no write is known to be lost.
    pub fn judged_ms_max(&self) -> Option<f64> {
        match self.judges_longest {
            true => self.longest_ms_max.filter(|ms| *ms > 0.0),
            false => self.span_ms_max,
        }
    }
}
