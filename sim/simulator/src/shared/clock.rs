//! Models the clocks of one host. The monotonic clock can drift and stop, and the wall clock can also jump.

use firedrill_contract::{LocalTime, WallTime};

/// The time at which every wall clock starts, which is 2026-01-01T00:00:00Z.
pub const EPOCH_MICROS: i64 = 1_767_225_600_000_000;
const PPM: i128 = 1_000_000;

/// A clock whose local time is a linear function of true time. The base point moves whenever the rate
/// changes, so that the time stays continuous.
#[derive(Clone, Debug)]
pub struct Clock {
    base_true: u64,
    base_local: u64,
    drift_ppm: i64,
    wall_offset: i64,
    stopped: bool,
}

impl Default for Clock {
    fn default() -> Self {
        Clock::new()
    }
}

impl Clock {
    pub fn new() -> Self {
        Clock { base_true: 0, base_local: 0, drift_ppm: 0, wall_offset: 0, stopped: false }
    }

    /// The monotonic clock at a true time.
    pub fn local(&self, now: u64) -> LocalTime {
        if self.stopped {
            return LocalTime(self.base_local);
        }
        let passed = now - self.base_true;
        // Most clocks do not drift. Skip the 128-bit division, which would be the most expensive part of many
        // steps.
        if self.drift_ppm == 0 {
            return LocalTime(self.base_local + passed);
        }
        let rate = PPM + i128::from(self.drift_ppm);
        LocalTime(self.base_local + (i128::from(passed) * rate / PPM) as u64)
    }

    /// The wall clock at a true time.
    pub fn wall(&self, now: u64) -> WallTime {
        self.both(now).1
    }

    /// The monotonic clock and the wall clock at a true time.
    pub fn both(&self, now: u64) -> (LocalTime, WallTime) {
        let local = self.local(now);
        (local, WallTime(EPOCH_MICROS + local.0 as i64 + self.wall_offset))
    }

    /// Returns the first true time, at or after `now`, at which the monotonic clock shows at least `local`.
    /// Returns `None` if the clock is stopped.
    pub fn when(&self, local: LocalTime, now: u64) -> Option<u64> {
        if self.stopped {
            return None;
        }
        let ahead = local.0.saturating_sub(self.base_local);
        let rate = PPM + i128::from(self.drift_ppm);
        let passed = match self.drift_ppm {
            0 => ahead,
            _ => ((i128::from(ahead) * PPM + rate - 1) / rate) as u64,
        };
        Some(now.max(self.base_true.saturating_add(passed)))
    }

    /// Sets the drift from now on, in parts per million.
    pub fn set_drift(&mut self, now: u64, ppm: i64) {
        assert!(ppm > -1_000_000, "a clock cannot run backwards");
        self.rebase(now);
        self.drift_ppm = ppm;
    }

    pub fn drift(&self) -> i64 {
        self.drift_ppm
    }

    /// Moves the wall clock without affecting the monotonic clock.
    pub fn jump_wall(&mut self, micros: i64) {
        self.wall_offset += micros;
    }

    /// Stops or resumes both clocks.
    pub fn set_stopped(&mut self, now: u64, stopped: bool) {
        self.rebase(now);
        self.stopped = stopped;
    }

    fn rebase(&mut self, now: u64) {
        self.base_local = self.local(now).0;
        self.base_true = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fast_clock_reaches_its_deadline_early() {
        let mut clock = Clock::new();
        clock.set_drift(0, 10_000);
        assert_eq!(clock.local(10_000_000), LocalTime(10_100_000));
        assert_eq!(clock.when(LocalTime(10_100_000), 0), Some(10_000_000));
    }

    #[test]
    fn a_change_of_rate_keeps_time_continuous() {
        let mut clock = Clock::new();
        clock.set_drift(4_000_000, 50_000);
        assert_eq!(clock.local(4_000_000), LocalTime(4_000_000));
        assert_eq!(clock.local(5_000_000), LocalTime(5_050_000));
    }

    #[test]
    fn a_stopped_clock_stands_and_goes_on_from_there() {
        let mut clock = Clock::new();
        clock.set_stopped(2_000_000, true);
        assert_eq!(clock.local(9_000_000), LocalTime(2_000_000));
        assert_eq!(clock.when(LocalTime(3_000_000), 9_000_000), None);
        clock.set_stopped(9_000_000, false);
        assert_eq!(clock.when(LocalTime(3_000_000), 9_000_000), Some(10_000_000));
    }

    #[test]
    fn a_jump_moves_the_wall_clock_only() {
        let mut clock = Clock::new();
        let before = clock.wall(1_000);
        clock.jump_wall(-3_000_000);
        assert_eq!(clock.wall(1_000).micros_since(before), -3_000_000);
        assert_eq!(clock.local(1_000), LocalTime(1_000));
    }
}
