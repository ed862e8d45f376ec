//! Gives the harms with which an accepted risk is compared, and describes the outcome.

mod harms;
mod names;

use crate::result::{Judgement, ScenarioResult, ScenarioSummary};

impl ScenarioSummary {
    /// Returns each expectation that is not known to hold. A run that does not recover fails without one.
    pub fn unmet(&self) -> impl Iterator<Item = &str> {
        let unmet = self
            .expectations
            .iter()
            .filter(|it| it.verdict != Judgement::Ok)
            .map(|it| it.expect.text.as_str());
        unmet.chain((self.stuck > 0).then_some(harms::STUCK))
    }

    /// Returns a sentence about its accepted risk, without its name.
    pub(crate) fn acceptance_in_words(&self) -> Option<String> {
        self.acceptance_shared_by(1)
    }

    /// Returns that sentence for this number of scenarios.
    pub(crate) fn acceptance_shared_by(&self, scenarios: usize) -> Option<String> {
        let it = self.acceptance.as_ref()?;
        let terms = if it.terms.is_empty() { String::new() } else { format!(" ({})", it.terms.join(", ")) };
        let risk = format!("\u{201c}{}\u{201d}{terms}", it.reason.trim());
        Some(match &it.objection {
            Some(why) => format!("the accepted risk {risk} does not apply, because {why}."),
            None if it.applies && scenarios > 1 => format!("they fail, which is accepted: {risk}."),
            None if it.applies => format!("it fails, which is accepted: {risk}."),
            None => format!("the accepted risk {risk} did not occur in these runs."),
        })
    }
}

impl ScenarioResult {
    const RECOVERY_METRICS: [&str; 5] =
        ["rto", "rto.write_gap", "application.rto", "application.delay", "restore.rto"];

    /// The recovery times of the verdict rule.
    const OUTAGE_METRICS: [&str; 3] = ["rto.longest", "application.outage", "restore.least_time"];

    /// Whether an accepted recovery time bounds this metric.
    pub fn is_recovery_metric(metric: &str) -> bool {
        Self::RECOVERY_METRICS.contains(&metric) || Self::OUTAGE_METRICS.contains(&metric)
    }
}
