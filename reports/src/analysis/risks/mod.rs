//! Gives the figures with which an accepted risk is compared, and describes the outcome.

mod harms;
mod names;

use crate::result::{Judgement, ScenarioResult, ScenarioSummary};

impl ScenarioSummary {
    /// Returns each expectation that is not known to hold. A run that does not recover fails without one.
    #[doc(hidden)]
    pub fn unmet(&self) -> impl Iterator<Item = &str> {
        let unmet =
            self.expectations.iter().filter(|it| it.verdict != Judgement::Ok).map(|it| it.expect.as_str());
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
    #[doc(hidden)]
    pub const RECOVERY_METRICS: [&str; 5] =
        ["rto", "rto.write_gap", "application.rto", "application.delay", "restore.rto"];

    /// The recovery times of the verdict rule.
    const OUTAGE_METRICS: [&str; 3] = ["rto.longest", "application.outage", "restore.least_time"];

    /// Whether an accepted recovery time bounds this metric.
    #[doc(hidden)]
    pub fn is_recovery_metric(metric: &str) -> bool {
        Self::RECOVERY_METRICS.contains(&metric) || Self::OUTAGE_METRICS.contains(&metric)
    }

    /// Returns the largest value of the metrics that were measured, or `None` if it is only a lower bound.
    fn worst(&self, metrics: &[&str]) -> Option<f64> {
        let gathered = self.gathered();
        let own = gathered.figures.iter().filter(|(metric, _)| metrics.contains(&metric.0.name));
        let all: Option<Vec<f64>> =
            own.map(|(_, figure)| (figure.censored == 0).then_some(figure.max)).collect();
        all?.into_iter().reduce(f64::max)
    }

    /// Returns the longest recovery, by the metrics that the scenario limits if it limits any.
    #[doc(hidden)]
    pub fn worst_recovery_ms(&self) -> Option<f64> {
        if self.summary.stuck > 0 {
            return None;
        }
        let all = Self::RECOVERY_METRICS.into_iter().chain(Self::OUTAGE_METRICS);
        let limited = Vec::from_iter(all.filter(|metric| self.summary.limits(metric)));
        self.worst(if limited.is_empty() { &Self::RECOVERY_METRICS } else { &limited })
    }

    #[doc(hidden)]
    pub fn worst_loss_ms(&self) -> Option<f64> {
        let s = &self.summary;
        let span = match s.restore {
            Some(_) => self.worst(&["restore.loss"])?,
            None if s.rpo.runs_with_nothing_left > 0 => return None,
            // A run in which a fault had no effect is not among the figures, but its loss counts.
            None => {
                let metric = if s.rpo.judges_longest { "rpo.longest" } else { "rpo.span" };
                self.worst(&[metric])?.max(s.rpo.judged_ms_max().unwrap_or(0.0))
            }
        };
        // A single lost write spans no time, but exceeds a bound of 0.
        (s.rpo.runs_unknown == 0).then_some(if s.rpo.runs_with_loss > 0 { span.max(0.001) } else { span })
    }
}
