//! Limits the CPU time of one container, as the bandwidth control of Linux's scheduler does, but only while it stays busy.

use crate::linux::true_time::{TrueTime, nanos_of};
use std::time::Duration;

/// The kubelet and Docker both use this period.
const PERIOD: Duration = Duration::from_millis(100);
/// The number of periods that are remembered.
const WINDOW: u32 = 20;
/// A container is busy once it has used up its quota in this many of those periods. Starts, probes and other bursts are shorter.
const BUSY_PERIODS: u32 = 10;
/// Linux accepts no smaller quota.
const ALLOWED_MIN: Duration = Duration::from_millis(1);

#[derive(Clone, Copy, Debug)]
pub(super) struct Quota {
    /// The CPU time for each period.
    allowed: Duration,
    /// The number of the present period, counted from the beginning of the world.
    period: u64,
    /// The CPU time used in that period. While the container is busy, this includes the excess of earlier periods.
    used: Duration,
    /// One bit for each earlier period, which is set if the quota was used up. The latest period has the lowest bit.
    exhausted: u32,
    /// It stays set until the quota has sufficed in all remembered periods.
    is_busy: bool,
}

impl Quota {
    pub(super) fn of_millicores(millicores: u32) -> Quota {
        let allowed = (PERIOD * millicores / 1_000).max(ALLOWED_MIN);
        Quota { allowed, period: 0, used: Duration::ZERO, exhausted: 0, is_busy: false }
    }

    pub(super) fn charge(&mut self, now: TrueTime, time: Duration) {
        self.advance(now);
        self.used += time;
    }

    /// Charges a quota for which no thread waits. An excess is dropped, because it would never be paid back.
    pub(super) fn observe(&mut self, now: TrueTime, time: Duration) {
        self.charge(now, time);
        self.used = self.used.min(self.allowed);
    }

    pub(super) fn is_busy(&mut self, now: TrueTime) -> bool {
        self.advance(now);
        self.is_busy
    }

    /// Returns the time until the container may run again, or `None` if it may run now.
    pub(super) fn wait(&mut self, now: TrueTime) -> Option<Duration> {
        if !self.is_busy(now) || self.used < self.allowed {
            return None;
        }
        let periods = nanos_of(self.used) / nanos_of(self.allowed);
        Some(TrueTime((self.period + periods) * nanos_of(PERIOD)).since(now))
    }

    fn advance(&mut self, now: TrueTime) {
        let present = now.0 / nanos_of(PERIOD);
        while self.period < present && (self.exhausted != 0 || !self.used.is_zero()) {
            self.end_period();
        }
        self.period = present;
    }

    fn end_period(&mut self) {
        self.period += 1;
        self.exhausted = (self.exhausted << 1 | u32::from(self.used >= self.allowed)) % (1 << WINDOW);
        self.used = if self.is_busy { self.used.saturating_sub(self.allowed) } else { Duration::ZERO };
        let least = if self.is_busy { 1 } else { BUSY_PERIODS };
        self.is_busy = self.exhausted.count_ones() >= least;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn at(millis: u64) -> TrueTime {
        TrueTime::default() + ms(millis)
    }

    /// Runs a loop whose turns cost 15 ms and begin 5 ms apart at the earliest. Returns the number of turns.
    fn turns(quota: &mut Quota, from: u64, until: u64) -> u32 {
        let mut now = at(from);
        let mut count = 0;
        while now < at(until) {
            quota.charge(now, ms(15));
            count += 1;
            now = now + quota.wait(now).unwrap_or(ms(5));
        }
        count
    }

    #[test]
    fn a_loop_runs_freely_for_a_second_and_then_gets_its_quota() {
        let mut quota = Quota::of_millicores(100);
        assert_eq!(turns(&mut quota, 0, 1_000), 200);
        assert_eq!(turns(&mut quota, 1_000, 31_000), 200);
    }

    #[test]
    fn a_burst_of_any_size_is_not_throttled() {
        let mut quota = Quota::of_millicores(100);
        for second in 0..60 {
            quota.charge(at(second * 1_000), ms(5_000));
            assert_eq!(quota.wait(at(second * 1_000 + 100)), None);
        }
    }

    #[test]
    fn throttling_ends_after_two_quiet_seconds() {
        let mut quota = Quota::of_millicores(100);
        turns(&mut quota, 0, 5_000);
        assert!(quota.is_busy(at(6_500)));
        assert_eq!(turns(&mut quota, 7_500, 8_000), 100);
    }

    #[test]
    fn an_observed_quota_keeps_no_excess() {
        let mut quota = Quota::of_millicores(100);
        (0..50).for_each(|period| quota.observe(at(period * 100), ms(90)));
        assert!(quota.is_busy(at(5_000)));
        assert!(!quota.is_busy(at(7_000)));
    }
}
