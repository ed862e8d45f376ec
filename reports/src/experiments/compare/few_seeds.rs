//! Decides a comparison whose baseline has too few seeds for the sign test, as the drills of real programs do.
//!
//! The baseline cannot get more runs, because its configuration is gone. So each new run is compared with the whole range of the
//! baseline, and a scenario in which most runs lie outside it gets more seeds. The verdict follows from the probability of that
//! result without any change. For example, at least 11 of 12 runs are worse than three others in 4 of 455 comparisons, which is below
//! the level of the sign test. The margin around the range makes that rarer still, which allows for the many figures of a campaign.

use super::gate::MAIN;
use super::{Change, Comparison, Gate, Metric, MetricComparison, NEVER_MS, NOISE_MS, SIGN_TEST_LEVEL};
use crate::result::comparison::Outside;

/// A scenario gets no more seeds once it has this many runs. Further ones would add little, because the remaining doubt lies in
/// the few runs of the baseline.
const RUNS_MAX: u64 = 24;
/// The margin is the width of the range, but at least this part of its end, and for times at least `MARGIN_MS`.
const MARGIN_RATIO: f64 = 0.1;
const MARGIN_MS: f64 = 500.0;

/// Returns the probability that at least `beyond` of `runs` runs exceed all `baseline` runs, if every order is equally likely.
fn chance(baseline: u64, runs: u64, beyond: u64) -> f64 {
    (0..beyond).map(|taken| (runs - taken) as f64 / (runs + baseline - taken) as f64).product()
}

impl Outside {
    pub(super) fn of(
        metric: &Metric,
        pairs: &[(f64, f64)],
        more: impl Iterator<Item = f64>,
    ) -> Option<Outside> {
        let old = || pairs.iter().map(|(old, _)| *old);
        let best = old().reduce(f64::min)?;
        let worst = old().reduce(f64::max)?;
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
        Some(outside)
    }

    pub(super) fn is_mostly_worse(self) -> bool {
        self.worse * 2 > self.runs
    }

    /// Returns the verdict against a baseline of this many runs.
    pub(super) fn verdict(self, baseline: u64) -> Change {
        if chance(baseline, self.runs, self.worse) < SIGN_TEST_LEVEL {
            Change::Regressed
        } else if chance(baseline, self.runs, self.better) < SIGN_TEST_LEVEL {
            Change::Improved
        } else {
            Change::WithinNoise
        }
    }

    /// Whether the remaining seeds can still prove a change that `beyond` runs have shown so far.
    fn can_be_proved(self, baseline: u64, beyond: u64) -> bool {
        self.runs < RUNS_MAX && chance(baseline, RUNS_MAX, beyond + RUNS_MAX - self.runs) < SIGN_TEST_LEVEL
    }

    /// Whether the remaining seeds can still put the worse runs in the minority.
    fn can_be_cleared(self) -> bool {
        self.runs < RUNS_MAX && self.worse * 2 <= RUNS_MAX
    }
}

impl MetricComparison {
    /// All runs are better, but they are too few to be sure.
    pub(crate) fn leans_to_better(&self) -> bool {
        self.verdict == Change::WithinNoise && self.outside.is_some_and(|it| it.better == it.runs)
    }
}

impl Comparison {
    /// Whether a gated figure looks worse, although no regression is certain.
    pub(crate) fn is_unsure(&self) -> bool {
        self.verdict == Change::Undecided
    }

    /// Returns the scenarios in which more seeds can change the verdict, the most promising one first.
    pub fn undecided(&self, gate: &Gate) -> Vec<&str> {
        let all = || self.scenarios.iter().flat_map(|s| s.shown().map(move |m| (s, m)));
        let is_main = |m: &MetricComparison| MAIN.contains(&m.metric.as_str());
        let main_is = |verdict| all().any(|(_, m)| is_main(m) && m.verdict == verdict);
        let can_be_traded = *gate == Gate::Auto
            && !self.scenarios.iter().any(|s| s.failures_count)
            && !main_is(Change::Regressed);
        if self.verdict == Change::Regressed && !can_be_traded {
            return Vec::new();
        }
        // A gain would make the costs a trade-off.
        let needs_gain = can_be_traded
            && (self.verdict == Change::Regressed
                || self.verdict == Change::Undecided && !main_is(Change::Undecided));
        // If one main figure stays undecided, only a regression can change the verdict.
        let can_pass = !all().any(|(s, m)| {
            let can_be_cleared = s.baseline_only > 0 || m.outside.is_some_and(Outside::can_be_cleared);
            is_main(m) && m.verdict == Change::Undecided && !can_be_cleared
        });
        let mut open = Vec::new();
        for (scenario, m) in all() {
            let it = m.counts();
            let has_seeds = |beyond| {
                scenario.baseline_only > 0 || m.outside.is_some() && it.can_be_proved(m.pairs, beyond)
            };
            let matters = if m.verdict == Change::Undecided {
                (is_main(m) || self.verdict != Change::Regressed)
                    && (has_seeds(it.worse) || can_pass && m.outside.is_some_and(Outside::can_be_cleared))
            } else {
                needs_gain && is_main(m) && m.leans_to_better() && has_seeds(it.better)
            };
            if matters {
                let is_mixed = it.worse.max(it.better) < it.runs;
                open.push((is_mixed, !is_main(m), RUNS_MAX.saturating_sub(it.runs), scenario.name.as_str()));
            }
        }
        open.sort_unstable();
        // The seeds of the baseline give pairs to a scenario that ran with other seeds.
        let unpaired = self.scenarios.iter().filter(|s| s.lacks_pairs() && s.baseline_only > 0);
        unpaired.map(|s| s.name.as_str()).chain(open.into_iter().map(|(.., name)| name)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::compare_with_more;
    use super::*;
    use crate::result::{RunLine, Seed};
    use firedrill_checkers::measure::Span;

    /// Returns runs with these recovery times in seconds and failed requests, whose seeds count from 1.
    fn runs(times: &[f64], failed: u64) -> Vec<RunLine> {
        Vec::from_iter(times.iter().zip(1..).map(|(seconds, seed)| {
            let mut line = RunLine { scenario: "s".into(), seed: Seed(seed), ..RunLine::default() };
            line.measurement.rto.first = Some(Span { ms: seconds * 1e3, censored: false });
            line.measurement.load.failed = failed;
            line
        }))
    }

    /// Compares such runs with a baseline of three seeds.
    fn compared(times: &[f64], failed: u64, gate: &Gate) -> Comparison {
        let now = runs(times, failed);
        compare_with_more(&runs(&[6.0, 6.3, 7.0], 0), &now[..3], &now[3..], gate)
    }

    /// Returns the verdict, and whether it is final.
    fn state(times: &[f64], failed: u64) -> (Change, bool) {
        let comparison = compared(times, failed, &Gate::Auto);
        (comparison.verdict, comparison.undecided(&Gate::Auto).is_empty())
    }

    fn slow_in(slow: usize, of: usize) -> Vec<f64> {
        [vec![21.0; slow], vec![6.0; of - slow]].concat()
    }

    #[test]
    fn the_chance_agrees_with_a_count_of_all_orders() {
        // Each set bit is the rank of one of the baseline's three runs, among fifteen.
        let orders = Vec::from_iter((0..1_u32 << 15).filter(|ranks| ranks.count_ones() == 3));
        for beyond in 0..=12 {
            let counted = orders.iter().filter(|ranks| ranks.trailing_zeros() >= beyond).count();
            assert!((chance(3, 12, beyond.into()) * 455.0 - counted as f64).abs() < 1e-9, "{beyond}");
        }
    }

    #[test]
    fn more_seeds_confirm_a_regression_or_clear_it_or_leave_it_undecided() {
        assert_eq!(state(&[7.2, 7.5, 7.9], 0), (Change::WithinNoise, true));
        for (slow, of, expected) in [
            (3, 3, (Change::Undecided, false)),
            (6, 6, (Change::Undecided, false)),
            (9, 9, (Change::Regressed, true)),
            (11, 12, (Change::Regressed, true)),
            (10, 12, (Change::Undecided, false)),
            (2, 6, (Change::WithinNoise, true)),
            (12, 24, (Change::WithinNoise, true)),
            (13, 24, (Change::Undecided, true)),
            (20, 24, (Change::Undecided, true)),
            (21, 24, (Change::Regressed, true)),
        ] {
            assert_eq!(state(&slow_in(slow, of), 0), expected, "{slow} of {of}");
        }
    }

    #[test]
    fn one_better_run_does_not_excuse_many_worse_ones() {
        assert_eq!(state(&[21.0, 21.0, 1.0], 0), (Change::Undecided, false));
        let now = runs(&[&[21.0; 7][..], &[5.0]].concat(), 0);
        assert_eq!(compare_with_more(&runs(&[6.0; 8], 0), &now, &[], &Gate::Auto).verdict, Change::Regressed);
    }

    #[test]
    fn a_gain_pays_for_a_cost() {
        assert_eq!(state(&[2.0; 12], 500), (Change::TradeOff, true));
        assert_eq!(state(&[6.0; 12], 500), (Change::Regressed, true));
        let lines = compared(&[2.0; 3], 0, &Gate::Auto).lines();
        assert!(lines[0].contains("6.30 s -> 2.00 s, better in 3 of 3 runs"));
    }

    #[test]
    fn only_a_gated_figure_leaves_a_comparison_undecided() {
        let with = |gate: &str| compared(&[21.0; 3], 0, &gate.parse().unwrap());
        assert!(with("rto").verdict == Change::Undecided && with("rto").next_step.is_some());
        let other = with("load.failed");
        assert_eq!((other.verdict, &other.next_step), (Change::WithinNoise, &None));
        assert!(other.lines()[0].starts_with("LIKELY     recovery"), "{:?}", other.lines());
    }

    #[test]
    fn other_seeds_do_not_count_against_a_baseline_whose_own_seeds_are_unchanged() {
        let all = runs(&[6.0, 6.3, 7.0, 21.0, 21.0, 21.0, 21.0], 0);
        let (baseline, others) = all.split_at(3);
        let alone = compare_with_more(baseline, others, &[], &Gate::Auto);
        assert_eq!((alone.verdict, alone.undecided(&Gate::Auto)), (Change::Unpaired, vec!["s"]));
        assert_eq!(compare_with_more(baseline, others, baseline, &Gate::Auto).verdict, Change::WithinNoise);
    }

    /// These figures vary so much that three runs often show only a part of their range.
    #[test]
    fn other_seeds_stop_at_most_one_in_twenty_campaigns_of_36_unchanged_drills() {
        let mut state = 1_u64;
        let mut uniform = || {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 11) as f64 / (1_u64 << 53) as f64
        };
        let mut draw = |drill: u64, count: u64| {
            Vec::from_iter((1..=count).map(|seed| {
                // Most recoveries spread over a second. In every sixth drill, one in five needs a second election.
                let retry = if drill.is_multiple_of(6) && uniform() < 0.2 { 20.0 } else { 0.0 };
                let seconds = 6.0 + uniform() + retry;
                let mut line = runs(&[seconds], (seconds * 10.0 + uniform() * 20.0) as u64).remove(0);
                line.seed = Seed(seed);
                line.measurement.rpo.writes = Some((uniform() * 3.0) as u64);
                line
            }))
        };
        let mut passes = |drill| {
            let all = draw(drill, RUNS_MAX + 3);
            let (now, more) = all.split_at(3);
            // The extra seeds begin with those of the baseline, which reproduce its runs.
            let compared = |made| compare_with_more(&more[..3], now, &more[..made], &Gate::Auto);
            let mut steps = (0..=more.len()).step_by(3).map(compared);
            let last = steps.find(|it| it.undecided(&Gate::Auto).is_empty()).expect("the seeds are limited");
            last.verdict == Change::WithinNoise
        };
        let mut stopped = 0;
        for _ in 0..20 {
            if !(0..36).all(&mut passes) {
                stopped += 1;
            }
        }
        assert!(stopped <= 1, "{stopped} of 20");
    }
}
