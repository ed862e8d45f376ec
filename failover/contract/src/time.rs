//! A node has a monotonic clock and a wall clock.
//!
//! Their times have different types on purpose. Comparing the clocks of two nodes, or a monotonic time with a wall
//! time, is the classic lease bug, and the separate types make mixing the two kinds a compile error.

use core::ops::{Add, Sub};
use core::time::Duration;

/// A time on the node's monotonic clock, in microseconds since its host booted. The clock drifts, and stops while the
/// virtual machine is suspended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LocalTime(pub u64);

impl LocalTime {
    /// Returns the time since `earlier`, or zero if `earlier` is in the future.
    pub fn since(self, earlier: LocalTime) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }
}

impl Add<Duration> for LocalTime {
    type Output = LocalTime;
    fn add(self, span: Duration) -> LocalTime {
        LocalTime(self.0.saturating_add(micros(span)))
    }
}

impl Sub<Duration> for LocalTime {
    type Output = LocalTime;
    fn sub(self, span: Duration) -> LocalTime {
        LocalTime(self.0.saturating_sub(micros(span)))
    }
}

/// A time on the node's wall clock, in microseconds since the Unix epoch. The clock can be wrong, and can jump in
/// either direction.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
)]
pub struct WallTime(pub i64);

impl WallTime {
    /// Returns the microseconds since `earlier`. The result can be negative after the clock has jumped backwards.
    pub fn micros_since(self, earlier: WallTime) -> i64 {
        self.0.saturating_sub(earlier.0)
    }

    /// Returns the whole seconds since the Unix epoch.
    pub fn seconds(self) -> i64 {
        self.0.div_euclid(1_000_000)
    }
}

/// Converts a duration to whole microseconds, saturating at `u64::MAX`.
pub(crate) fn micros(span: Duration) -> u64 {
    u64::try_from(span.as_micros()).unwrap_or(u64::MAX)
}
