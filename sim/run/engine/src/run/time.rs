//! Calculates with moments ([`SimTime`]) and lengths of time ([`Duration`]), so that the harness needs no bare microseconds.

use crate::scenario::Span;
use firedrill_checkers::record::SimTime;
use std::time::Duration;

/// The beginning of a run.
pub const START: SimTime = SimTime(0);
/// A moment that no run reaches.
pub(crate) const NEVER: SimTime = SimTime(u64::MAX);

/// Returns the moment that a scenario names by its distance from the beginning of the run, as in `"at": "20s"`.
pub fn moment(since_start: Span) -> SimTime {
    START.later_by(since_start.0)
}

/// Arithmetic on moments. Simulated time counts whole microseconds, so a length is rounded down to those.
pub trait Moment {
    fn later_by(self, length: Duration) -> SimTime;
    /// The result is never before [`START`].
    fn earlier_by(self, length: Duration) -> SimTime;
    /// Returns zero if `earlier` is the later moment.
    fn time_since(self, earlier: SimTime) -> Duration;
}

impl Moment for SimTime {
    fn later_by(self, length: Duration) -> SimTime {
        SimTime(self.0 + length.as_micros() as u64)
    }

    fn earlier_by(self, length: Duration) -> SimTime {
        SimTime(self.0.saturating_sub(length.as_micros() as u64))
    }

    fn time_since(self, earlier: SimTime) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lengths_are_rounded_down_and_no_moment_lies_before_the_start() {
        let second = moment(Span::secs(1));
        assert_eq!(second.later_by(Duration::from_nanos(1_999)), SimTime(1_000_001));
        assert_eq!(second.earlier_by(Duration::from_secs(2)), START);
        assert_eq!(START.time_since(second), Duration::ZERO);
    }
}
