//! Decides whether one series of events has changed for good. The measure is the variation that the series itself has without a fault,
//! so the same rules serve periodic jobs, random requests and bursts.

use crate::record::behaviour::Tick;
use std::collections::BTreeMap;
use std::ops::Range;

/// A rate has changed if it is beyond its usual range by this factor.
const RATE_FACTOR: f64 = 1.5;
/// The sizes of messages and files vary more than their number does.
const SIZE_FACTOR: f64 = 3.0;
/// The pauses of a periodic job differ by at most this factor, plus one tick.
const PERIOD_TOLERANCE: f64 = 1.2;
/// A new event must occur in this many ticks, so that a rare one does not count.
const NEW_TICKS_MIN: usize = 3;
/// An irregular event has stopped only if it would usually have occurred in this many ticks of its silence.
const MISSING_TICKS_MIN: usize = 6;

/// The periods of a comparison, in ticks.
#[derive(Clone, Debug)]
pub(super) struct Periods {
    pub before: Range<u32>,
    pub after: Range<u32>,
    /// The time that shows the usual behaviour. It begins as `before` does, and in a run without faults it lasts to the end.
    pub usual: Range<u32>,
}

impl Periods {
    /// Whether a run without faults shows the usual behaviour.
    pub fn has_twin(&self) -> bool {
        self.usual.end >= self.after.end
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Trend {
    New,
    Stopped,
    Fewer,
    More,
    Smaller,
    Larger,
}

impl Trend {
    pub fn is_rise(self) -> bool {
        matches!(self, Trend::New | Trend::More | Trend::Larger)
    }

    pub fn is_of_rate(self) -> bool {
        !matches!(self, Trend::New | Trend::Stopped)
    }

    pub fn is_of_size(self) -> bool {
        matches!(self, Trend::Smaller | Trend::Larger)
    }
}

/// The number of events and of their bytes in each tick that has any.
#[derive(Clone, Debug, Default)]
pub(super) struct Counts(BTreeMap<u32, (u64, u64)>);

impl Counts {
    pub fn add(&mut self, ticks: &[Tick]) {
        for tick in ticks {
            let (events, bytes) = self.0.entry(tick.at).or_default();
            *events += u64::from(tick.events);
            *bytes += tick.bytes;
        }
    }

    pub fn events(&self, period: &Range<u32>) -> u64 {
        self.0.range(period.clone()).map(|(_, (events, _))| events).sum()
    }

    pub fn bytes(&self, period: &Range<u32>) -> u64 {
        self.0.range(period.clone()).map(|(_, (_, bytes))| bytes).sum()
    }

    /// Returns the ticks with events. Many events in one tick say no more about recurrence than one does.
    pub fn ticks(&self, period: &Range<u32>) -> Vec<u32> {
        self.0.range(period.clone()).map(|(at, _)| *at).collect()
    }

    /// Whether a period has more than one burst of events, or one that lasts for half of it.
    pub fn recurs_in(&self, period: &Range<u32>) -> bool {
        let ticks = self.ticks(period);
        bursts(&ticks).len() > 1 || ticks.len() >= period.len() / 2
    }
}

/// One series in the run, and in the time that shows its usual behaviour.
pub(super) struct Comparison<'a> {
    pub usual: &'a Counts,
    pub run: &'a Counts,
    pub periods: &'a Periods,
    /// Events of the same signal that come and go without a fault occur in up to this many ticks.
    pub noise: usize,
}

fn halves(period: &Range<u32>) -> [Range<u32>; 2] {
    let half = period.len() as u32 / 2;
    [period.end - 2 * half..period.end - half, period.end - half..period.end]
}

impl Comparison<'_> {
    pub fn trend(&self) -> Option<Trend> {
        if self.is_new() {
            Some(Trend::New)
        } else if self.has_stopped() {
            Some(Trend::Stopped)
        } else {
            let of_rate = self.leaves_range(Counts::events, RATE_FACTOR, [Trend::Fewer, Trend::More]);
            let trend = of_rate.or_else(|| self.change_of_size())?;
            let is_steady_size =
                trend.is_of_size() && self.usual.ticks(&self.periods.before).len() >= MISSING_TICKS_MIN;
            (is_steady_size || self.is_periodic() || self.is_beyond_chance()).then_some(trend)
        }
    }

    /// Whether the event never occurs without a fault, and recurs until the end.
    fn is_new(&self) -> bool {
        let Periods { after, usual, .. } = self.periods;
        let ticks = self.run.ticks(after);
        let [_, second_half] = halves(after);
        let late = self.run.ticks(&second_half);
        if self.usual.events(usual) > 0 || late.is_empty() {
            return false;
        }
        let longest_pause = ticks.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or(0);
        let goes_on = after.end - ticks[ticks.len() - 1] <= 2 * longest_pause;
        let is_spread = bursts(&ticks).len() >= NEW_TICKS_MIN || ticks.len() >= second_half.len() / 2;
        goes_on && is_spread && ticks.len() > 2 * self.noise
    }

    /// Returns the longest time without the event, from its first usual occurrence on.
    fn longest_usual_pause(&self) -> u32 {
        let usual = &self.periods.usual;
        let ticks = [self.usual.ticks(usual), vec![usual.end]].concat();
        ticks.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or(0)
    }

    /// Whether the event usually comes at equal intervals, so that chance explains no deviation.
    fn is_periodic(&self) -> bool {
        let starts = bursts(&self.usual.ticks(&self.periods.usual));
        let mut periods = Vec::from_iter(starts.windows(2).map(|pair| pair[1] - pair[0]));
        let Some(&shortest) = periods.iter().min() else { return false };
        periods.push(self.longest_usual_pause());
        periods.iter().all(|period| f64::from(*period) <= f64::from(shortest) * PERIOD_TOLERANCE + 1.0)
    }

    /// Whether the event recurs without a fault, and has been silent for longer than chance explains.
    fn has_stopped(&self) -> bool {
        let Periods { before, after, usual } = self.periods;
        let ticks = self.usual.ticks(usual);
        let silence = after.end - self.run.ticks(after).last().map_or(after.start, |last| last + 1);
        if ticks.len() < 2 || !before.contains(&ticks[0]) || (silence as usize) < after.len() / 2 {
            return false;
        } else if self.is_periodic() {
            return silence >= self.longest_usual_pause();
        }
        // The period before the fault is too short to estimate a rate, so it only gives the reason for a run without faults.
        let is_frequent =
            !self.periods.has_twin() || ticks.len() * silence as usize >= MISSING_TICKS_MIN * usual.len();
        is_frequent && silence >= 2 * self.longest_usual_pause() && ticks.len() > 2 * self.noise
    }

    /// Whether the number of events differs from the usual one by more than three standard deviations of random arrivals.
    fn is_beyond_chance(&self) -> bool {
        let Periods { after, usual, .. } = self.periods;
        let expected = self.usual.events(usual) as f64 * after.len() as f64 / usual.len() as f64;
        let seen = self.run.events(after) as f64;
        (seen - expected).powi(2) > 9.0 * seen.max(expected)
    }

    fn change_of_size(&self) -> Option<Trend> {
        let is_active = halves(&self.periods.after).iter().all(|half| self.run.events(half) > 0);
        let [first_half, second_half] = halves(&self.periods.before);
        let was_active = self.usual.bytes(&first_half) > 0 && self.usual.bytes(&second_half) > 0;
        if !is_active || !was_active {
            return None;
        }
        self.leaves_range(Counts::bytes, SIZE_FACTOR, [Trend::Smaller, Trend::Larger])
    }

    /// Returns the first trend if both halves of the last period lie below all usual times of that length, and the second if above.
    fn leaves_range(
        &self,
        figure: fn(&Counts, &Range<u32>) -> u64,
        factor: f64,
        [fall, rise]: [Trend; 2],
    ) -> Option<Trend> {
        let Periods { after, usual, .. } = self.periods;
        let length = after.len() as u32 / 2;
        let starts = (usual.start..=usual.end - length).step_by((length as usize / 2).max(1));
        let usual = Vec::from_iter(starts.map(|start| figure(self.usual, &(start..start + length))));
        let least = *usual.iter().min()? as f64;
        let most = *usual.iter().max()? as f64;
        let now = halves(after).map(|half| figure(self.run, &half) as f64);
        // The margin of one allows for an event that lies just beside the end of a half.
        if now.iter().all(|now| now * factor + 1.0 <= least) {
            Some(fall)
        } else if most > 0.0 && now.iter().all(|now| *now >= most * factor + 1.0) {
            Some(rise)
        } else {
            None
        }
    }
}

/// Returns the first tick of each series of neighbouring ticks.
fn bursts(ticks: &[u32]) -> Vec<u32> {
    ticks.chunk_by(|earlier, later| later - earlier <= 1).map(|burst| burst[0]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::Rng;
    use proptest::test_runner::{RngAlgorithm, TestRng};

    fn counts(ticks: impl IntoIterator<Item = u32>, bytes: u64) -> Counts {
        let mut counts = Counts::default();
        counts.add(&Vec::from_iter(ticks.into_iter().map(|at| Tick { at, events: 1, bytes })));
        counts
    }

    fn every(period: usize, time: Range<u32>) -> Counts {
        counts(time.step_by(period), 100)
    }

    fn trend(usual: &Counts, run: &Counts) -> Option<Trend> {
        let periods = Periods { before: 0..60, after: 120..180, usual: 0..180 };
        Comparison { usual, run, periods: &periods, noise: 0 }.trend()
    }

    #[test]
    fn a_periodic_event_may_change_its_phase_but_not_stop() {
        for period in 1..=59 {
            let usual = every(period, 0..180);
            for phase in 0..period as u32 {
                assert_eq!(trend(&usual, &every(period, 100 + phase..180)), None, "{period} {phase}");
            }
            assert_eq!(trend(&usual, &every(period, 0..60)), Some(Trend::Stopped), "{period}");
        }
    }

    #[test]
    fn an_event_that_stops_late_counts_and_one_that_resumes_late_does_not() {
        let usual = every(2, 0..180);
        assert_eq!(trend(&usual, &every(2, 0..145)), Some(Trend::Stopped));
        assert_eq!(trend(&usual, &every(2, 158..180)), None);
    }

    #[test]
    fn an_event_that_also_ends_without_a_fault_has_not_stopped() {
        assert_eq!(trend(&every(2, 0..70), &every(2, 0..60)), None);
    }

    #[test]
    fn a_new_event_must_recur_until_the_end() {
        let never = Counts::default();
        assert_eq!(trend(&never, &every(20, 120..180)), Some(Trend::New));
        assert_eq!(trend(&never, &every(1, 120..180)), Some(Trend::New));
        assert_eq!(trend(&never, &every(1, 120..160)), None);
        assert_eq!(trend(&never, &counts([177, 178, 179], 1)), None);
        assert_eq!(trend(&every(5, 110..180), &every(5, 110..180)), None);
    }

    #[test]
    fn a_doubled_or_halved_rate_and_an_emptied_message_are_changes() {
        let usual = every(4, 0..180);
        assert_eq!(trend(&usual, &every(2, 0..180)), Some(Trend::More));
        assert_eq!(trend(&usual, &every(8, 0..180)), Some(Trend::Fewer));
        assert_eq!(trend(&usual, &counts((0..180).step_by(4), 5)), Some(Trend::Smaller));
    }

    #[test]
    fn random_events_of_any_rate_seldom_seem_to_change() {
        let mut rng = TestRng::deterministic_rng(RngAlgorithm::ChaCha);
        for mean_pause in [1.0, 2.0, 4.0, 8.0, 15.0, 30.0, 60.0, 120.0] {
            let mut draw = || {
                let mut pause = || -mean_pause * (f64::from(rng.next_u32()) / f64::from(u32::MAX)).ln();
                let times = std::iter::successors(Some(pause()), |time| Some(time + pause()));
                counts(times.take_while(|time| *time < 180.0).map(|time| time as u32), 100)
            };
            let alarms = Vec::from_iter((0..1_000).filter_map(|_| trend(&draw(), &draw())));
            assert!(alarms.len() <= 5, "{alarms:?} in 1,000 with a mean pause of {mean_pause} ticks");
        }
    }
}
