//! The time of the world, which no program can see.

use super::Linux;
use firedrill_checkers::record::SimTime;
use std::ops::{Add, Sub};
use std::time::Duration;

/// A point in true time, in nanoseconds since the world began. Unlike the clocks of a machine, it neither drifts nor stops.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TrueTime(pub(super) u64);

impl TrueTime {
    /// Returns the time that has passed since `earlier`, which must not be in the future.
    pub(super) fn since(self, earlier: TrueTime) -> Duration {
        debug_assert!(earlier <= self, "time has gone back from {earlier:?} to {self:?}");
        self.saturating_since(earlier)
    }

    /// Returns the time that has passed since `other`, or zero if `other` is in the future.
    pub(super) fn saturating_since(self, other: TrueTime) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(other.0))
    }

    /// Converts to the time of the records, which count microseconds from `origin`, the beginning of the run.
    pub(super) fn in_run(self, origin: TrueTime) -> SimTime {
        SimTime(self.0.saturating_sub(origin.0) / 1_000)
    }
}

impl Add<Duration> for TrueTime {
    type Output = TrueTime;

    fn add(self, span: Duration) -> TrueTime {
        TrueTime(self.0.saturating_add(nanos_of(span)))
    }
}

impl Sub<Duration> for TrueTime {
    type Output = TrueTime;

    /// Saturates at the beginning of the world.
    fn sub(self, span: Duration) -> TrueTime {
        TrueTime(self.0.saturating_sub(nanos_of(span)))
    }
}

/// Converts a span to the unit of timers and system calls, saturating after 584 years.
pub(super) fn nanos_of(span: Duration) -> u64 {
    u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)
}

impl Linux {
    pub(super) fn true_time(&self) -> TrueTime {
        TrueTime(self.now)
    }
}
