//! Finds the Pareto front of a sweep, which consists of the settings that no other setting beats, and
//! recommends one of them. A setting beats another if it is better in one figure and worse in none, over the
//! same seeds of the same scenarios.
//!
//! Four figures count: the recovery time, lost writes, unwanted failovers and, with several shards, their
//! average time without answers. During a disturbance that the system should ride out, every failover counts
//! as unwanted.

use super::target::TargetStatus;
use crate::experiments::compare::{
    Change, NOISE_COUNT, NOISE_MS, NOISE_RATIO, judged_figure, sign_test, tally,
};
use crate::result::{RunLine, Seed};
use std::collections::BTreeMap;

/// Figures of a run that settings are chosen by; less is better.
pub const CHOSEN_BY: [&str; 4] = ["rto", "rpo.writes", "failovers.unwanted", "clients.unserved"];
const UNWANTED: usize = 2;
const UNSERVED: usize = 3;

/// A shift of this many runs in a hundred is no reason to prefer a slower setting.
const UNWANTED_MARGIN: f64 = 0.01;

/// A fault that heals by itself is ridden out if clients wait at most so many times as long as with a failover.
const RIDDEN_OUT: f64 = 2.0;

/// Losses above so many times the least, and so many writes a run, outweigh unwanted failovers.
const CLEARLY_MORE: f64 = 1.5;
const A_FEW_WRITES: f64 = 10.0;

/// Above this probability of the sign test a few worse pairs are chance.
const CHANCE: f64 = 0.3;

/// The figures of the runs of one scenario with one setting.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Runs {
    /// In the order of [`CHOSEN_BY`].
    by_seed: BTreeMap<Seed, [Option<f64>; 4]>,
    failovers: BTreeMap<Seed, f64>,
}

impl Runs {
    /// Of the lines of runs; those with a fault that had no effect are left out.
    pub fn of(lines: &[RunLine]) -> Runs {
        let counted = || lines.iter().filter(|line| !line.inert);
        let figures = |line: &RunLine| CHOSEN_BY.map(|metric| judged_figure(metric, line));
        Runs {
            by_seed: counted().map(|line| (line.seed, figures(line))).collect(),
            failovers: counted()
                .map(|line| (line.seed, f64::from(line.measurement.failover.count)))
                .collect(),
        }
    }

    /// How many runs there are.
    pub fn len(&self) -> usize {
        self.by_seed.len()
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.by_seed.is_empty()
    }

    fn values(&self, metric: usize) -> impl Iterator<Item = f64> {
        self.by_seed.values().filter_map(move |figures| figures[metric])
    }

    fn mean(&self, metric: usize) -> f64 {
        let count = self.values(metric).count().max(1) as f64;
        self.values(metric).sum::<f64>() / count
    }

    /// Runs with an unwanted failover.
    pub fn unwanted(&self) -> u64 {
        self.values(UNWANTED).filter(|failovers| *failovers > 0.0).count() as u64
    }

    /// The share of runs with an unwanted failover.
    pub fn unwanted_share(&self) -> f64 {
        self.unwanted() as f64 / self.len().max(1) as f64
    }

    /// Lost writes in a run, on average.
    pub fn lost(&self) -> f64 {
        self.mean(1)
    }

    /// The median recovery time.
    pub fn recovery(&self) -> Option<f64> {
        self.median(0)
    }

    /// The median time without answers, the mean of several shards.
    pub fn unserved(&self) -> Option<f64> {
        self.median(UNSERVED)
    }

    fn median(&self, metric: usize) -> Option<f64> {
        firedrill_checkers::stats::median(self.values(metric))
    }

    fn without_failover(&self) -> bool {
        !self.is_empty() && self.failovers.values().all(|count| *count == 0.0)
    }

    fn with_every_failover_unwanted(&mut self) {
        for (seed, figures) in &mut self.by_seed {
            figures[UNWANTED] = self.failovers.get(seed).copied();
        }
    }
}

/// Settings in rows, scenarios in columns.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Grid {
    rows: Vec<Vec<Runs>>,
    /// Scenarios that should cause no failover.
    disturbances: Vec<bool>,
    /// How each setting stands to the target; empty: there is none.
    standings: Vec<TargetStatus>,
}

impl Grid {
    /// Of conditions, such as lengths of a fault: which failovers are wanted depends on each of them alone.
    pub fn of_conditions(rows: Vec<Vec<Runs>>) -> Grid {
        Grid { disturbances: vec![false; rows.first().map_or(0, Vec::len)], rows, standings: Vec::new() }
    }

    /// Of the runs of each setting in each scenario; all rows are equally long.
    pub fn new(mut rows: Vec<Vec<Runs>>) -> Grid {
        let columns = rows.first().map_or(0, Vec::len);
        let disturbances: Vec<bool> = (0..columns)
            .map(|at| is_disturbance(&rows.iter().map(|row| &row[at]).collect::<Vec<_>>()))
            .collect();
        for row in &mut rows {
            let unwanted = row.iter_mut().zip(&disturbances).filter(|(_, is_disturbance)| **is_disturbance);
            unwanted.for_each(|(runs, _)| runs.with_every_failover_unwanted());
        }
        Grid { rows, disturbances, standings: Vec::new() }
    }

    /// The same with a target, of which each setting has its standing.
    #[must_use]
    pub fn with_target(self, standings: Vec<TargetStatus>) -> Grid {
        Grid { standings, ..self }
    }

    fn meets(&self, at: usize) -> Option<bool> {
        self.standings.get(at)?.met
    }

    /// The runs of a setting in each scenario.
    pub fn row(&self, at: usize) -> &[Runs] {
        &self.rows[at]
    }

    /// Whether a scenario should cause no failover.
    pub fn is_disturbance(&self, scenario: usize) -> bool {
        self.disturbances[scenario]
    }

    /// For each setting the first one that beats it.
    pub fn beaten_by(&self) -> Vec<Option<usize>> {
        let all = 0..self.rows.len();
        all.clone().map(|a| all.clone().find(|b| *b != a && self.beats(*b, a))).collect()
    }

    /// Whether setting `b` beats setting `a`.
    fn beats(&self, b: usize, a: usize) -> bool {
        if self.meets(a) == Some(true) && self.meets(b) == Some(false) {
            return false;
        }
        let mut is_better = false;
        for (a, b) in self.rows[a].iter().zip(&self.rows[b]).filter(|(a, b)| a != b) {
            for (metric, name) in CHOSEN_BY.into_iter().enumerate() {
                let pairs = a.by_seed.iter().filter_map(|(seed, old)| {
                    Some((old[metric]?, b.by_seed.get(seed).and_then(|new| new[metric])?))
                });
                let tally = tally(name, pairs);
                let by_chance = metric != UNWANTED && sign_test(tally.worse, tally.better) >= CHANCE;
                // The winner goes on alone: what its later runs show must not be worse than what the other one had.
                let margin = if metric == UNWANTED { 0.0 } else { a.mean(metric) * 0.05 + 0.5 };
                if (tally.worse > tally.better && !by_chance) || b.mean(metric) > a.mean(metric) + margin {
                    return false;
                }
                is_better |= tally.verdict() == Change::Improved;
            }
        }
        is_better
    }

    /// Recovery from failures: the mean of the medians of all scenarios but disturbances, if there are others.
    pub fn recovery(&self, at: usize) -> Option<f64> {
        let only_disturbances = self.disturbances.iter().all(|is| *is);
        let counted =
            self.rows[at].iter().zip(&self.disturbances).filter(|(_, is)| only_disturbances || !**is);
        let medians: Vec<f64> = counted.filter_map(|(runs, _)| runs.recovery()).collect();
        (!medians.is_empty()).then(|| medians.iter().sum::<f64>() / medians.len() as f64)
    }

    /// Lost writes in a run, the mean over all scenarios.
    pub fn lost(&self, at: usize) -> f64 {
        let row = &self.rows[at];
        row.iter().map(Runs::lost).sum::<f64>() / row.len().max(1) as f64
    }

    /// The time without answers, the mean over all scenarios.
    pub fn unserved(&self, at: usize) -> f64 {
        let row = &self.rows[at];
        row.iter().filter_map(Runs::unserved).sum::<f64>() / row.len().max(1) as f64
    }

    /// The scenario in which a setting has the most unwanted failovers.
    pub fn most_unwanted(&self, at: usize) -> Option<&Runs> {
        let share = |runs: &&Runs| runs.unwanted_share();
        self.rows[at].iter().rev().max_by(|a, b| share(a).total_cmp(&share(b)))
    }

    /// The share of runs with an unwanted failover, in the scenario that has the most.
    pub fn unwanted_share(&self, at: usize) -> f64 {
        self.most_unwanted(at).map_or(0.0, Runs::unwanted_share)
    }

    /// Of the settings that none beats, the one to take: one that meets the target, with which clients recover, that loses not clearly
    /// more writes than others, then has as few unwanted failovers as any, then as few lost writes, then the greatest margin to the target, then the shortest recovery, then the least
    /// time in which shards gave no answers. Of equals the one that is set today, else the fastest.
    pub fn best(&self, today: Option<usize>) -> Option<usize> {
        let beaten = self.beaten_by();
        let mut left: Vec<usize> = (0..self.rows.len()).filter(|at| beaten[*at].is_none()).collect();
        left.retain(|at| !self.rows[*at].iter().any(Runs::is_empty));
        for standing in [Some(true), None] {
            if left.iter().any(|at| self.meets(*at) == standing) {
                left.retain(|at| self.meets(*at) == standing);
                break;
            }
        }
        // A detection that never fires has no unwanted failover either.
        let never = |at| f64::from(u8::from(self.recovery(at).is_some_and(super::is_never)));
        keep_least(&mut left, never, |least| least);
        // What two primaries accept is gone for good; an unwanted failover is over soon.
        keep_least(&mut left, |at| self.lost(at), |least| least * CLEARLY_MORE + A_FEW_WRITES);
        keep_least(&mut left, |at| self.unwanted_share(at), |least| least + UNWANTED_MARGIN);
        keep_least(&mut left, |at| self.lost(at), |least| least * 1.05 + 0.5);
        // The part of a limit that is used up.
        let used = |at: usize| self.standings.get(at).map_or(0.0, |standing| 1.0 - standing.margin.min(1.0));
        keep_least(&mut left, used, |least| least + NOISE_RATIO);
        let recovery = |at| self.recovery(at).unwrap_or(0.0);
        keep_least(&mut left, recovery, |least| least * (1.0 + NOISE_RATIO) + NOISE_MS);
        keep_least(&mut left, |at| self.unserved(at), |least| least * (1.0 + NOISE_RATIO) + NOISE_MS);
        let today = today.filter(|today| left.contains(today));
        today.or_else(|| left.into_iter().min_by(|a, b| recovery(*a).total_cmp(&recovery(*b))))
    }

    /// Whether every run had a failover, each of them wanted: then nothing shows which setting is too hasty.
    pub fn only_failures(&self) -> bool {
        let fails_over = |runs: &Runs| {
            !runs.is_empty() && runs.unwanted() == 0 && runs.failovers.values().all(|count| *count > 0.0)
        };
        !self.rows.is_empty() && self.rows.iter().flatten().all(fails_over)
    }

    /// Whether no setting differs from another one in any figure, but for noise.
    pub fn makes_no_difference(&self) -> bool {
        let is_same = |a: f64, b: f64, floor: f64| (a - b).abs() <= a.abs() * NOISE_RATIO + floor;
        let same_runs = |(a, b): (&Runs, &Runs)| {
            let recovery = |runs: &Runs| runs.recovery().unwrap_or(0.0);
            let unserved = |runs: &Runs| runs.unserved().unwrap_or(0.0);
            is_same(recovery(a), recovery(b), NOISE_MS)
                && is_same(unserved(a), unserved(b), NOISE_MS)
                && is_same(a.lost(), b.lost(), NOISE_COUNT)
                && a.unwanted() == b.unwanted()
        };
        let rows = || self.rows.iter();
        rows().len() > 1 && rows().skip(1).all(|row| self.rows[0].iter().zip(row).all(same_runs))
    }
}

/// Whether a scenario should cause no failover: some setting rides it out, clients then wait hardly longer than with the quickest
/// failover, and other failovers do harm.
fn is_disturbance(settings: &[&Runs]) -> bool {
    let quickest = |calm: bool| {
        let runs = settings.iter().filter(|runs| runs.without_failover() == calm);
        runs.filter_map(|runs| runs.recovery()).fold(f64::INFINITY, f64::min)
    };
    settings.iter().any(|runs| runs.unwanted_share() > UNWANTED_MARGIN)
        && quickest(true).is_finite()
        && quickest(true) <= quickest(false) * RIDDEN_OUT
}

/// Keeps the settings whose value is within the margin of the least.
fn keep_least(left: &mut Vec<usize>, value: impl Fn(usize) -> f64, margin: impl Fn(f64) -> f64) {
    let least = left.iter().map(|at| value(*at)).fold(f64::INFINITY, f64::min);
    left.retain(|at| value(*at) <= margin(least));
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::measure::Span;

    /// Runs that recover after so many milliseconds, with failovers of which some are unwanted.
    fn runs(times: &[f64], failovers: u32, unwanted: u32, lost: u64) -> Runs {
        let line = |(seed, ms): (usize, &f64)| {
            let mut line = RunLine { seed: Seed(seed as u64), ..RunLine::default() };
            line.measurement.rto.first = Some(Span { ms: *ms, censored: false });
            line.measurement.rpo.writes = Some(lost);
            line.measurement.failover.count = failovers;
            line.measurement.failover.unwanted = Some(unwanted);
            line
        };
        Runs::of(&times.iter().enumerate().map(line).collect::<Vec<_>>())
    }

    /// Detection times against a crash and a stall of 2.5 s, in the manner of Sentinel.
    fn sentinel() -> Grid {
        let setting = |crash: f64, stall: f64, failovers, unwanted, lost| {
            vec![runs(&[crash; 20], 1, 0, 0), runs(&[stall; 20], failovers, unwanted, lost)]
        };
        Grid::new(vec![
            setting(1_900.0, 2_000.0, 1, 0, 300),
            setting(2_700.0, 12_800.0, 1, 1, 900),
            setting(4_800.0, 2_500.0, 0, 0, 0),
            setting(6_800.0, 2_500.0, 0, 0, 0),
        ])
    }

    #[test]
    fn a_setting_that_is_slower_and_no_safer_is_beaten() {
        let grid = sentinel();
        assert_eq!(grid.beaten_by(), [None, Some(0), None, Some(2)]);
        assert_eq!(grid.best(None), Some(2));
        assert_eq!((grid.is_disturbance(0), grid.is_disturbance(1)), (false, true));
        assert_eq!(
            grid.unwanted_share(0),
            1.0,
            "a disturbance should cause no failover, though it was quick"
        );
    }

    #[test]
    fn a_split_brain_is_worse_than_unwanted_failovers() {
        let grid = Grid::new(vec![
            vec![runs(&[8_000.0; 20], 1, 0, 1_200)],
            vec![runs(&[9_000.0; 20], 1, 1, 270)],
            vec![runs(&[10_000.0; 20], 1, 0, 275)],
        ]);
        assert_eq!(grid.best(Some(0)), Some(2));
    }

    #[test]
    fn a_winner_whose_later_runs_show_an_unwanted_failover_wins_no_more() {
        let slow = runs(&[6_800.0; 10], 0, 0, 0);
        let fast = runs(&[4_800.0; 10], 0, 0, 0);
        assert_eq!(Grid::new(vec![vec![slow.clone()], vec![fast.clone()]]).beaten_by(), [Some(1), None]);
        let mut longer = runs(&[4_800.0; 20], 0, 0, 0);
        longer.by_seed.get_mut(&Seed(15)).expect("it is there")[UNWANTED] = Some(1.0);
        longer.failovers.insert(Seed(15), 1.0);
        assert_eq!(Grid::new(vec![vec![slow], vec![longer]]).beaten_by(), [None, None]);
    }

    #[test]
    fn a_crash_that_a_slow_setting_waits_for_is_no_disturbance() {
        let grid = Grid::new(vec![
            vec![runs(&[1_900.0; 20], 1, 0, 0)],
            vec![runs(&[15_200.0; 20], 1, 1, 0)],
            vec![runs(&[15_100.0; 20], 0, 0, 0)],
        ]);
        assert!(!grid.is_disturbance(0) && !grid.only_failures());
        assert_eq!(grid.best(None), Some(0));
    }

    #[test]
    fn a_setting_that_meets_the_target_comes_before_one_that_is_better_otherwise() {
        let met = |met, margin| TargetStatus { met: Some(met), margin, ..TargetStatus::default() };
        let of = |standings: [TargetStatus; 4]| sentinel().with_target(standings.into());
        let last = of([met(false, -1.0), met(false, -1.0), met(false, -1.0), met(true, 0.1)]);
        assert_eq!((last.beaten_by()[3], last.best(None)), (None, Some(3)));
        let hasty = of([met(true, 0.5), met(false, -1.0), met(true, 0.1), met(true, 0.1)]);
        assert_eq!(hasty.best(None), Some(2), "an unwanted failover is worse than a small margin");
    }

    #[test]
    fn where_settings_make_no_difference_today_s_is_kept() {
        let grid = Grid::new([4_800.0, 4_810.0, 4_790.0].map(|ms| vec![runs(&[ms; 20], 1, 0, 0)]).into());
        assert!(grid.makes_no_difference() && !sentinel().makes_no_difference());
        assert_eq!((grid.best(Some(1)), grid.best(None)), (Some(1), Some(2)));
    }

    #[test]
    fn too_few_runs_beat_nothing() {
        let row = |ms| vec![runs(&[ms; 4], 1, 0, 0)];
        assert_eq!(Grid::new(vec![row(1_000.0), row(9_000.0)]).beaten_by(), [None, None]);
        assert_eq!(Grid::new(Vec::new()).best(None), None);
    }
}
