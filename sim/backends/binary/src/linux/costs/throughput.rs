//! Converts sizes to times.

use firedrill_contract::units::Bytes;
use std::time::Duration;

/// No transfer takes longer than these 146 years, so the end of one can be added to any clock.
const NANOS_MAX: u64 = u64::MAX / 4;

/// A rate in bytes per second. The minimum of two is the throughput of a pipeline through both.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Throughput(pub(super) u64);

impl Throughput {
    /// Returns the time in which `size` passes, rounded down to a nanosecond. A throughput of zero counts as one byte per second.
    pub(super) fn time_for(self, size: Bytes) -> Duration {
        let nanos = u128::from(size.0) * Duration::from_secs(1).as_nanos() / u128::from(self.0.max(1));
        Duration::from_nanos(nanos.min(NANOS_MAX.into()) as u64)
    }

    /// Returns the throughput with a further stage in the pipeline, if there is one.
    pub(super) fn limited_by(self, stage: Option<Throughput>) -> Throughput {
        stage.map_or(self, |stage| self.min(stage))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_is_the_size_divided_by_the_throughput() {
        assert_eq!(Throughput(1 << 20).time_for(Bytes(1 << 40)), Duration::from_secs(1 << 20));
        assert_eq!(Throughput(3).time_for(Bytes(1)), Duration::from_nanos(333_333_333));
    }

    #[test]
    fn extreme_figures_neither_divide_by_zero_nor_overflow() {
        assert_eq!(Throughput(0).time_for(Bytes(5)), Duration::from_secs(5));
        assert_eq!(Throughput(1).time_for(Bytes(u64::MAX)), Duration::from_nanos(NANOS_MAX));
    }

    #[test]
    fn the_slowest_stage_sets_the_pace() {
        assert_eq!(Throughput(5).limited_by(Some(Throughput(3))), Throughput(3));
        assert_eq!(Throughput(5).limited_by(Some(Throughput(8))), Throughput(5));
        assert_eq!(Throughput(5).limited_by(None), Throughput(5));
    }
}
