//! Decides a comparison whose baseline has too few seeds for the sign test, as the drills of real programs do.
//!
//! The baseline cannot get more runs, because its configuration is gone. So each new run is compared with the whole range of the
//! baseline, and a scenario in which most runs lie outside it gets more seeds. If nothing has changed, twelve runs are all worse than
//! three others once in 455 times, and the margin around the range makes that rarer still.

use super::gate::MAIN;
use super::{Change, Comparison, Gate, Metric, MetricComparison, NEVER_MS, NOISE_MS, PAIRS_MIN};
use crate::result::comparison::Outside;

/// Fewer runs of the baseline show too little of its range.
const BASELINE_MIN: usize = 3;
const RUNS_TO_DECIDE: u64 = 12;
/// The margin is the width of the range, but at least this part of its end, and for times at least `MARGIN_MS`.
const MARGIN_RATIO: f64 = 0.1;
const MARGIN_MS: f64 = 500.0;

impl Outside {
    pub(super) fn of(
        metric: &Metric,
        pairs: &[(f64, f64)],
        more: impl Iterator<Item = f64>,
    ) -> Option<Outside> {
        let old = || pairs.iter().map(|(old, _)| *old);
        let (best, worst) = (old().reduce(f64::min)?, old().reduce(f64::max)?);
        let floor = if metric.floor >= NOISE_MS { metric.floor.max(MARGIN_MS) } else { metric.floor };
        let margin = |end: f64| (worst - best).max(end * MARGIN_RATIO).max(floor);
        // No figure is negative, so a wide range would leave no room for an improvement.
        let below = best - margin(best).min((best / 2.0).max(floor));
        let mut outside = Outside::default();
        for value in pairs.iter().map(|(_, new)| *new).chain(more) {
            outside.runs += 1;
            outside.worse += u64::from(worst < NEVER_MS && value > worst + margin(worst));
            outside.better += u64::from(value < below);
        }
        (BASELINE_MIN..PAIRS_MIN).contains(&pairs.len()).then_some(outside)
    }

    pub(super) fn verdict(self) -> Change {
        match self.runs {
            RUNS_TO_DECIDE.. if self.worse == self.runs => Change::Regressed,
            RUNS_TO_DECIDE.. if self.better == self.runs => Change::Improved,
            _ => Change::WithinNoise,
        }
    }
}

impl MetricComparison {
    /// All runs are better, but they are too few to be sure.
    pub(crate) fn leans_to_better(&self) -> bool {
        self.verdict == Change::WithinNoise && self.outside.is_some_and(|it| it.better == it.runs)
    }
}

impl Comparison {
    /// Whether a figure looks worse, although no regression is certain.
    pub(crate) fn is_unsure(&self) -> bool {
        let counts =
            |m: &&MetricComparison| self.verdict != Change::TradeOff || MAIN.contains(&m.metric.as_str());
        let mut all = self.scenarios.iter().flat_map(|s| &s.metrics).filter(counts);
        !matches!(self.verdict, Change::Regressed | Change::Unpaired)
            && (all.any(MetricComparison::leans_to_worse)
                || self.scenarios.iter().any(|s| !s.further_failing.is_empty()))
    }

    /// Returns the scenarios in which more seeds can change the verdict, the most promising one first.
    #[doc(hidden)]
    pub fn undecided(&self, gate: &Gate) -> Vec<&str> {
        let all = || self.scenarios.iter().flat_map(|s| s.metrics.iter().map(move |m| (s.name.as_str(), m)));
        let is_main = |m: &MetricComparison| MAIN.contains(&m.metric.as_str());
        let is_final = *gate != Gate::Auto
            || self.scenarios.iter().any(|s| s.failures_count)
            || all().any(|(_, m)| is_main(m) && m.verdict == Change::Regressed);
        let matters = |m: &MetricComparison| match self.verdict {
            Change::Regressed if is_final => false,
            // A gain would make the costs a trade-off.
            Change::Regressed => is_main(m) && (m.leans_to_better() || m.leans_to_worse()),
            Change::TradeOff if *gate == Gate::Auto => is_main(m) && m.leans_to_worse(),
            _ => m.leans_to_worse() && gate.counts(m),
        };
        let mut open = Vec::from_iter(all().filter(|(_, m)| matters(m)).filter_map(|(name, m)| {
            let it = m.outside.filter(|it| it.runs < RUNS_TO_DECIDE)?;
            Some((it.worse.max(it.better) < it.runs, !is_main(m), RUNS_TO_DECIDE - it.runs, name))
        }));
        open.sort_unstable();
        open.into_iter().map(|(.., name)| name).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::compare_with_more;
    use super::*;
    use crate::result::{RunLine, Seed};
    use firedrill_checkers::measure::Span;

    /// Compares runs with these recovery times in seconds and failed requests with a baseline of three seeds.
    fn compared(times: &[f64], failed: u64) -> Comparison {
        let runs = |times: &[f64], failed| {
            Vec::from_iter(times.iter().zip(1..).map(|(seconds, seed)| {
                let mut line = RunLine { scenario: "s".into(), seed: Seed(seed), ..RunLine::default() };
                line.measurement.rto.first = Some(Span { ms: seconds * 1e3, censored: false });
                line.measurement.load.failed = failed;
                line
            }))
        };
        let now = runs(times, failed);
        compare_with_more(&runs(&[6.0, 6.3, 7.0], 0), &now[..3], &now[3..], &Gate::Auto)
    }

    fn state(times: &[f64], failed: u64) -> (Change, bool, bool) {
        let comparison = compared(times, failed);
        (comparison.verdict, comparison.is_unsure(), comparison.undecided(&Gate::Auto).is_empty())
    }

    #[test]
    fn more_seeds_confirm_a_regression_or_clear_it_or_leave_it_unsure() {
        assert_eq!(state(&[7.2, 7.5, 7.9], 0), (Change::WithinNoise, false, true));
        assert_eq!(state(&[21.0; 3], 0), (Change::WithinNoise, true, false));
        assert_eq!(state(&[21.0; 12], 0), (Change::Regressed, false, true));
        assert_eq!(state(&[21.0, 21.0, 6.0, 6.0, 6.0, 6.0], 0), (Change::WithinNoise, false, true));
        assert_eq!(state(&[&[21.0; 11][..], &[6.0]].concat(), 0), (Change::WithinNoise, true, true));
    }

    #[test]
    fn a_gain_pays_for_a_cost() {
        assert_eq!(state(&[2.0; 12], 500), (Change::TradeOff, false, true));
        assert_eq!(state(&[6.0; 12], 500), (Change::Regressed, false, true));
        assert!(compared(&[2.0; 3], 0).lines()[0].contains("6.30 s -> 2.00 s, better in 3 of 3 runs"));
    }
}
