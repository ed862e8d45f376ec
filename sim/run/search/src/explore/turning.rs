//! Finds the moment at which a failure was decided. The run is replayed up to some moment and then continued in many
//! different ways.
//!
//! At first the continuations differ only in their random choices. If they all fail regardless, their faults are healed
//! at that moment instead, which shows until when the failure could have been averted.

use super::{Promise, ScenarioLab};
use firedrill_checkers::record::SimTime;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::run::{Branch, Continuation};
use firedrill_engine::scenario::Scenario;
use firedrill_reports::timeline::{Line, Weight};
use std::ops::Range;

/// Moments of the first look at the whole run.
const COARSE: u64 = 6;
/// From the first look to the first fault, and from the last heal to the last look, in microseconds.
const MARGIN: u64 = 100_000;
/// Further moments between the two where the share jumps.
const FINE: usize = 12;
/// Moments are told apart down to this, in microseconds.
const EXACT: u64 = 50_000;
/// A share that changes by less than this over the run shows no turning point.
const JUMP_MIN: f64 = 0.3;
/// The steepest of many rises may be chance: both its ends are repeated with at least so many new continuations.
const REPEATED: u64 = 20;
/// A moment gets only this many continuations if they all agree. The ends of a rise get twice as many.
const UNANIMOUS: u64 = 4;
/// How often closer looks and repetitions take turns.
const ROUNDS: usize = 3;
/// Rises that are repeated before none counts.
const REPEATS: usize = 4;

/// How continuations differ from the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Differs {
    /// Latencies, timers, load and draws of later faults are new.
    Chance,
    /// All faults end as well.
    FaultsEnd,
}

/// How many continuations from a moment fail.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Point {
    pub at: SimTime,
    pub fails: u64,
    pub runs: u64,
}

impl Point {
    pub fn share(&self) -> f64 {
        self.fails as f64 / self.runs.max(1) as f64
    }
}

/// The curve of a run, and the event at which it jumps.
pub struct Turning {
    pub differs: Differs,
    pub curve: Vec<Point>,
    pub event: Option<Line>,
}

/// A failing run that is looked into.
pub struct Question<'a> {
    pub scenario: &'a Scenario,
    pub seed: u64,
    pub promise: &'a Promise,
    /// Its events in order.
    pub events: &'a [Line],
    /// When the first fault begins.
    pub first_fault: SimTime,
    /// When the last fault is over.
    pub last_heal: SimTime,
    /// Continuations from each moment.
    pub runs: u64,
    /// Is told how many runs are still to come, at most but for rare repetitions.
    pub ahead: &'a (dyn Fn(u64) + Sync),
}

impl Question<'_> {
    /// Find the turning point: by chance, else by the end of the faults.
    pub fn answer(&self, lab: &ScenarioLab<'_>) -> Turning {
        let begin = SimTime(self.first_fault.0.saturating_sub(MARGIN));
        self.plan(1 + COARSE + FINE as u64);
        // A few failures that agree by chance would choose the wrong kind of search.
        let first = self.continued(lab, &[begin], Differs::Chance, 0..self.runs);
        if first.first().is_some_and(|first| 1.0 - first.share() >= JUMP_MIN) {
            let end = SimTime(self.scenario.duration.micros());
            let step = (end.0 - begin.0) / COARSE;
            let moments: Vec<SimTime> = (1..=COARSE).map(|at| SimTime(begin.0 + step * at)).collect();
            let rest = self.points(lab, &moments, Differs::Chance);
            return self.refined(lab, [first, rest].concat(), Differs::Chance);
        }
        self.plan(2 + FINE as u64);
        let healed = SimTime((self.last_heal.0 + MARGIN).min(self.scenario.duration.micros()));
        let ends = self.continued(lab, &[begin, healed], Differs::FaultsEnd, 0..self.runs);
        self.refined(lab, ends, Differs::FaultsEnd)
    }

    /// So many moments are still to be looked at, and then two of them once more.
    fn plan(&self, moments: u64) {
        (self.ahead)(moments * self.runs + 2 * self.runs.max(REPEATED));
    }

    /// Look closer where the share of failures rises, until one event is left and its moment is known.
    fn refined(&self, lab: &ScenarioLab<'_>, mut curve: Vec<Point>, differs: Differs) -> Turning {
        let mut jump = None;
        let mut repeated = Vec::new();
        // Repetitions can move the steepest rise to moments that are far apart, which then need a closer look too.
        for _ in 0..ROUNDS {
            if !self.look_closer(lab, &mut curve, differs) && jump.is_some() {
                break;
            }
            jump = self.repeated(lab, &mut curve, differs, &mut repeated);
            if jump.is_none() {
                break;
            }
        }
        let event = jump.and_then(|(before, after)| self.event(before.at, after.at, differs));
        Turning { differs, curve, event: event.cloned() }
    }

    /// Adds moments inside the steepest rise, and tells whether there was room for any.
    fn look_closer(&self, lab: &ScenarioLab<'_>, curve: &mut Vec<Point>, differs: Differs) -> bool {
        let known = curve.len();
        for looked in 0..FINE {
            self.plan((FINE - looked) as u64);
            let Some((before, after)) = steepest(curve) else { break };
            let halves = middle(&self.between(before.at, after.at)).or_else(|| {
                (after.at.0 - before.at.0 > EXACT).then(|| SimTime((before.at.0 + after.at.0) / 2))
            });
            let Some(middle) = halves else { break };
            let found = self.points(lab, &[middle], differs);
            if found.is_empty() {
                break;
            }
            curve.extend(found);
            curve.compact_sort_by_key(|point| point.at);
        }
        curve.len() > known
    }

    /// The steepest rise that is still there when its ends are repeated. Their new shares take the place of the old ones.
    fn repeated(
        &self,
        lab: &ScenarioLab<'_>,
        curve: &mut [Point],
        differs: Differs,
        done: &mut Vec<SimTime>,
    ) -> Option<(Point, Point)> {
        self.plan(0);
        for _ in 0..=REPEATS {
            let (before, after) = steepest(curve)?;
            let ends = [before.at, after.at].into_iter().filter(|at| !done.contains(at));
            let ends: Vec<SimTime> = ends.collect();
            if ends.is_empty() {
                return is_clear(before, after).then_some((before, after));
            }
            let numbers = self.runs..self.runs + self.runs.max(REPEATED);
            let again = self.until_clear(lab, &ends, differs, numbers, 2 * UNANIMOUS);
            if again.len() < ends.len() {
                return None;
            }
            for point in again {
                curve.iter_mut().filter(|old| old.at == point.at).for_each(|old| *old = point);
            }
            done.extend(ends);
        }
        None
    }

    /// The weightiest event of the system between two moments. Where there is none, the next one shows what was decided before.
    /// What clients noticed decides nothing, but a missed deadline does when the faults end at that moment.
    fn event(&self, from: SimTime, until: SimTime, differs: Differs) -> Option<&Line> {
        let decides = |line: &&Line| {
            !line.is_symptom() || (differs == Differs::FaultsEnd && line.text.starts_with("VIOLATION"))
        };
        let inside = self.between(from, until).into_iter().filter(decides);
        let weightiest = inside.max_by_key(|line| (line.weight, std::cmp::Reverse(line.at)));
        let mut later =
            self.events.iter().filter(|line| line.at >= until && line.weight > Weight::Background);
        weightiest.or_else(|| later.find(decides))
    }

    /// The events that happen after one moment and not after the other.
    fn between(&self, from: SimTime, until: SimTime) -> Vec<&Line> {
        let inside = |line: &&Line| line.at >= from && line.at < until && line.weight > Weight::Background;
        self.events.iter().filter(inside).collect()
    }

    fn points(&self, lab: &ScenarioLab<'_>, moments: &[SimTime], differs: Differs) -> Vec<Point> {
        self.until_clear(lab, moments, differs, 0..self.runs, UNANIMOUS)
    }

    /// Makes the `first` of these continuations, and the others only if those disagree at one of the moments.
    fn until_clear(
        &self,
        lab: &ScenarioLab<'_>,
        moments: &[SimTime],
        differs: Differs,
        numbers: Range<u64>,
        first: u64,
    ) -> Vec<Point> {
        let middle = numbers.end.min(numbers.start + first);
        let mut points = self.continued(lab, moments, differs, numbers.start..middle);
        if points.iter().all(|it| it.fails == 0 || it.fails == it.runs) {
            return points;
        }
        for more in self.continued(lab, moments, differs, middle..numbers.end) {
            for point in points.iter_mut().filter(|it| it.at == more.at) {
                point.fails += more.fails;
                point.runs += more.runs;
            }
        }
        points
    }

    /// Continuations with these numbers from each moment. Moments that an interrupt left incomplete are missing.
    fn continued(
        &self,
        lab: &ScenarioLab<'_>,
        moments: &[SimTime],
        differs: Differs,
        numbers: Range<u64>,
    ) -> Vec<Point> {
        let scenario = self.promise.alone(self.scenario);
        let of_each = numbers.end - numbers.start;
        let heals = differs == Differs::FaultsEnd;
        // The time before a moment is made once, or once on each thread where there are too few moments for all.
        let parts = if moments.len() < lab.threads { lab.threads as u64 } else { 1 };
        let share = of_each.div_ceil(parts).max(1) as usize;
        let numbers: Vec<u64> = numbers.collect();
        let all: Vec<(SimTime, &[u64])> =
            moments.iter().flat_map(|at| numbers.chunks(share).map(move |numbers| (*at, numbers))).collect();
        let fails = lab.each(&all, |(at, numbers)| {
            let branch = |number: &u64| Branch { at: *at, seed: self.seed ^ (number + 1) << 40, heals };
            let way = |number| Continuation { scenario: &scenario, branch: Some(branch(number)) };
            let ways: Vec<Continuation<'_>> = numbers.iter().map(way).collect();
            lab.together(&ways, self.seed, |run| self.promise.is_broken_by(&run.measurement))
        });
        let count = |(at, fails): (&SimTime, &[Vec<bool>])| {
            let fails = fails.concat();
            let failing = fails.iter().filter(|fails| **fails).count();
            Point { at: *at, fails: failing as u64, runs: fails.len() as u64 }
        };
        let points = moments.iter().zip(fails.chunks(numbers.len().div_ceil(share).max(1))).map(count);
        points.filter(|point| point.runs == of_each).collect()
    }
}

/// The neighbours between which the share of failures rises most, if it rises enough.
fn steepest(curve: &[Point]) -> Option<(Point, Point)> {
    let rise = |pair: &(Point, Point)| pair.1.share() - pair.0.share();
    let pairs = curve.windows(2).map(|pair| (pair[0], pair[1]));
    pairs.reduce(|a, b| if rise(&b) > rise(&a) { b } else { a }).filter(|pair| rise(pair) >= JUMP_MIN)
}

/// Whether the share rises by more than two standard deviations of the difference, where it varies most.
fn is_clear(before: Point, after: Point) -> bool {
    let variance: f64 = [before, after].map(|it| 0.25 / it.runs.max(1) as f64).iter().sum();
    after.share() - before.share() >= JUMP_MIN.max(2.0 * variance.sqrt())
}

/// A moment that parts these events in two halves; `None` if all happen at the same time.
fn middle(events: &[&Line]) -> Option<SimTime> {
    let first = events.first()?.at;
    let last = events.last()?.at;
    let half = events[events.len() / 2].at;
    let parted =
        if half > first { half } else { events.iter().map(|line| line.at).find(|at| *at > first)? };
    // The later half begins there: a continuation from this moment differs before it happens.
    (parted <= last).then_some(parted)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn curve(shares: &[u64]) -> Vec<Point> {
        let point = |(at, fails): (usize, &u64)| Point { at: SimTime(at as u64), fails: *fails, runs: 10 };
        shares.iter().enumerate().map(point).collect()
    }

    #[test]
    fn the_turning_point_lies_where_the_share_rises_most() {
        let (before, after) = steepest(&curve(&[1, 2, 9, 10])).expect("it jumps");
        assert_eq!((before.at.0, after.at.0), (1, 2));
        assert!(steepest(&curve(&[10, 10, 10])).is_none(), "nothing changes");
        assert!(steepest(&curve(&[0, 2, 4, 6])).is_none(), "no moment decides");
        let clear = |fails: [u64; 2]| {
            let points = curve(&fails);
            is_clear(points[0], points[1])
        };
        assert!(clear([2, 7]) && !clear([3, 7]), "4 of 10 more may be chance");
    }
}
