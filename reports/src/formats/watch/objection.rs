//! The reasons for which a page must not say that its run has passed.

use crate::result::{ExpectationResult, Judgement, ScenarioSummary, StoredRun, Verdict};
use crate::text;
use firedrill_checkers::expect::Expectation;
use firedrill_checkers::measure::Measurement;
use std::fmt;

/// One reason for which a run has not passed.
pub enum Objection {
    /// The run has broken this expectation, with this figure.
    Unmet(Expectation, Option<String>),
    /// No single run breaks a limit on a percentile, but this run is the worst one.
    UnmetOverAllRuns(Expectation),
    /// Writes were still not served when the run ended.
    Stuck,
    /// Evidence is missing for this reason.
    Inconclusive(String),
}

impl Objection {
    /// Returns the objection of an expectation that `run` has broken.
    pub fn unmet(expectation: &Expectation, run: &Measurement) -> Objection {
        let result = ExpectationResult::of(expectation, &expectation.judge(std::slice::from_ref(run)));
        let above = if result.censored { "more than " } else { "" };
        // An expectation of a yes or no has no bound, and needs no figure.
        let figure = result.bound.and(result.measured).map(|value| text::measured(expectation, Some(value)));
        Objection::Unmet(expectation.clone(), figure.map(|figure| format!("{above}{figure}")))
    }

    /// Returns the objections to a run of this scenario, apart from broken expectations.
    pub fn others(summary: &ScenarioSummary, run: &StoredRun) -> Vec<Objection> {
        let mut all = Vec::new();
        let is_judged = summary.expectations.iter().any(|it| it.verdict == Judgement::Broken);
        if summary.verdict == Verdict::Stuck && run.measurement.stuck && !is_judged {
            all.push(Objection::Stuck);
        }
        all.extend(summary.unproven.iter().cloned().map(Objection::Inconclusive));
        let open = summary.expectations.iter().filter(|it| it.verdict == Judgement::Inconclusive);
        all.extend(open.map(|it| Objection::Inconclusive(format!("{} could not be judged", it.expect))));
        all
    }

    pub(super) fn expectation(&self) -> Option<&Expectation> {
        match self {
            Objection::Unmet(expectation, _) | Objection::UnmetOverAllRuns(expectation) => Some(expectation),
            Objection::Stuck | Objection::Inconclusive(_) => None,
        }
    }
}

impl fmt::Display for Objection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Objection::Unmet(expectation, None) => write!(f, "not met: {expectation}"),
            Objection::Unmet(expectation, Some(figure)) => {
                write!(f, "not met: {expectation}; here it is {figure}")
            }
            Objection::UnmetOverAllRuns(expectation) => {
                write!(f, "not met: {expectation}; that is over all runs")
            }
            Objection::Stuck => f.write_str("writes were still not served when the run ended"),
            Objection::Inconclusive(why) => write!(f, "inconclusive: {why}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broken_expectation_is_shown_with_its_figure() {
        let mut run = Measurement::default();
        run.rpo.writes = Some(1_957);
        let shown = |text: &str| Objection::unmet(&text.parse().unwrap(), &run).to_string();
        assert_eq!(shown("rpo.writes_max <= 200"), "not met: rpo.writes_max <= 200; here it is 1957");
        assert_eq!(shown("linearizable"), "not met: linearizable");
    }
}
