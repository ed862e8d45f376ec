//! This module computes when TCP retries, following Linux. The link gate and the simulated networks share it.
//!
//! Times are in microseconds on any monotonic clock.

/// From a lost segment to its first retransmission: the least that Linux waits.
pub const RETRANSMIT_MICROS: u64 = 200_000;

/// What is not answered before is acknowledged by itself after so long (`TCP_DELACK_MIN` of Linux).
pub const DELAYED_ACK_MICROS: u64 = 40_000;

/// How often and how long an attempt is repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retries {
    /// From the first attempt to the second.
    first: u64,
    /// So many further intervals are as long as the first; then they double.
    linear: u8,
    longest: u64,
}

impl Retries {
    /// Of a dial: after one second; `linear` is `tcp_syn_linear_timeouts`.
    pub const fn of_dials(linear: u8) -> Retries {
        Retries { first: 1_000_000, linear, longest: 64_000_000 }
    }

    /// Of data on a stream.
    pub const fn of_streams() -> Retries {
        Retries { first: RETRANSMIT_MICROS, linear: 0, longest: 120_000_000 }
    }

    /// When the attempt after this one is made; the first attempt is 0.
    pub fn after(self, attempt: u8, at: u64) -> u64 {
        let doublings = attempt.saturating_sub(self.linear).min(30);
        timer_fires(at, (self.first << doublings).min(self.longest))
    }

    /// The first attempt that is not before `now`, of those that began at `since`.
    pub fn next(self, since: u64, now: u64) -> u64 {
        let mut at = since;
        let mut attempt = 0_u8;
        while at < now {
            at = self.after(attempt, at);
            attempt = attempt.saturating_add(1);
        }
        at
    }
}

/// A tick of Linux at 250 a second, as most distributions build it.
pub const JIFFY_MICROS: u64 = 4_000;

/// When a timer of the TCP stack fires that is set for `span` from `now` on. Linux keeps far timers in coarser steps (of 32 ms
/// from a quarter of a second on, of 256 ms from two seconds on) and rounds up: `kernel/time/timer.c`. So a dial is repeated a
/// little later than after one second, when a server that looks ten times a second has just given it up.
pub fn timer_fires(now: u64, span: u64) -> u64 {
    let mut step = JIFFY_MICROS;
    while span >= 63 * step {
        step *= 8;
    }
    (now + span) / step * step + step
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The attempts that begin at 0 until half a minute is over, in milliseconds.
    fn attempts(retries: Retries) -> Vec<u64> {
        let next = |at: &u64| Some(retries.next(0, at * 1_000 + 1) / 1_000);
        std::iter::successors(Some(0), next).take_while(|at| *at < 30_000).collect()
    }

    #[test]
    fn dials_are_repeated_each_second_first_where_linux_does_so() {
        assert_eq!(attempts(Retries::of_dials(0)), [0, 1_024, 3_040, 7_168, 15_360]);
        assert_eq!(attempts(Retries::of_dials(4))[..7], [0, 1_024, 2_048, 3_072, 4_096, 5_120, 7_136]);
    }

    #[test]
    fn data_are_repeated_at_doubling_intervals_up_to_two_minutes() {
        assert_eq!(attempts(Retries::of_streams())[..4], [0, 204, 608, 1_440]);
        let last = Retries::of_streams().after(u8::MAX, 0);
        assert!((120_000_000..125_000_000).contains(&last), "{last}");
    }
}
