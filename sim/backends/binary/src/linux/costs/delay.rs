//! Accumulates the time that the I/O of one thread would take, and decides when the thread must wait for it.

use crate::linux::true_time::TrueTime;
use std::ops::Range;
use std::time::Duration;

/// A thread keeps running while its delay is at most this long, as buffers and caches would let it on a real machine. Small
/// writes therefore keep their speed.
pub(super) const THRESHOLD: Duration = Duration::from_millis(10);

/// The time by which a thread is ahead of its I/O. It shrinks as time passes, whether the thread runs or not.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Delay {
    /// The time at which all I/O so far is complete.
    ends_at: TrueTime,
}

impl Delay {
    /// Queues I/O that takes `span` behind the earlier I/O, and returns the period in which it happens.
    pub(super) fn add(&mut self, now: TrueTime, span: Duration) -> Range<TrueTime> {
        let start = now.max(self.ends_at);
        self.ends_at = start + span;
        start..self.ends_at
    }

    /// Makes the delay last at least until `end`. This suits I/O that overlaps with the earlier I/O.
    pub(super) fn extend_to(&mut self, end: TrueTime) {
        self.ends_at = self.ends_at.max(end);
    }

    /// Returns the whole remaining delay if it exceeds the threshold, and `None` if the thread may run.
    pub(super) fn wait(&self, now: TrueTime) -> Option<Duration> {
        let remaining = self.ends_at.saturating_since(now);
        (remaining > THRESHOLD).then_some(remaining)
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

    #[test]
    fn a_thread_runs_up_to_the_threshold_and_then_waits_for_the_whole_delay() {
        let mut delay = Delay::default();
        delay.add(at(0), THRESHOLD);
        assert_eq!(delay.wait(at(0)), None);
        delay.add(at(0), Duration::from_nanos(1));
        assert_eq!(delay.wait(at(0)), Some(THRESHOLD + Duration::from_nanos(1)));
    }

    #[test]
    fn the_delay_shrinks_as_time_passes() {
        let mut delay = Delay::default();
        delay.add(at(0), ms(100));
        assert_eq!(delay.wait(at(60)), Some(ms(40)));
        assert_eq!(delay.wait(at(95)), None);
        assert_eq!(delay.wait(at(500)), None);
    }

    #[test]
    fn io_queues_behind_earlier_io_and_idle_time_earns_no_credit() {
        let mut delay = Delay::default();
        assert_eq!(delay.add(at(0), ms(30)), at(0)..at(30));
        assert_eq!(delay.add(at(10), ms(30)), at(30)..at(60));
        assert_eq!(delay.add(at(900), ms(30)), at(900)..at(930));
    }

    #[test]
    fn overlapping_io_never_shortens_the_delay() {
        let mut delay = Delay::default();
        delay.extend_to(at(50));
        delay.extend_to(at(20));
        assert_eq!(delay.wait(at(0)), Some(ms(50)));
    }
}
