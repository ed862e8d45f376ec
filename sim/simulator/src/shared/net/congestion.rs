//! Estimates the round trip of a connection and limits its packets in flight, as Linux does with CUBIC.

use firedrill_driver::driver::{JIFFY_MICROS, RETRANSMIT_MICROS};

/// The packets that a new connection may send before the first acknowledgement.
pub(super) const INITIAL_WINDOW: usize = 10;
/// The longest time between two retransmissions.
pub(super) const TIMEOUT_MAX: u64 = 120_000_000;
/// The factor of CUBIC's curve, in packets per cubed second (RFC 9438).
const CURVE: f64 = 0.4;
/// The packets that CUBIC adds in each round trip to keep up with Reno.
const RENO_GROWTH: f64 = 0.53;

#[derive(Clone, Copy, Default)]
pub(super) struct RoundTrip {
    pub(super) smoothed: u64,
    deviation: u64,
}

impl RoundTrip {
    pub(super) fn new(sample: u64) -> RoundTrip {
        RoundTrip { smoothed: sample, deviation: sample / 2 }
    }

    /// Adds a sample, as `tcp_rtt_estimator` does. A link that became faster hardly raises the deviation.
    pub(super) fn measure(&mut self, sample: u64) {
        let error = sample.abs_diff(self.smoothed);
        let weight = if sample < self.smoothed && error > self.deviation { 32 } else { 4 };
        self.deviation = (self.deviation * (weight - 1) + error) / weight;
        self.smoothed = (self.smoothed * 7 + sample) / 8;
    }

    /// The retransmission timeout after it was doubled this often.
    pub(super) fn timeout(&self, doublings: u8) -> u64 {
        let first = self.smoothed + (4 * self.deviation).max(RETRANSMIT_MICROS);
        (first.next_multiple_of(JIFFY_MICROS) << doublings.min(10)).min(TIMEOUT_MAX)
    }
}

/// All sizes are in packets, however few bytes those carry.
#[derive(Clone, Copy)]
pub(super) struct Congestion {
    pub(super) window: usize,
    /// Below this size the window doubles in each round trip.
    threshold: usize,
    /// The window at the last loss.
    peak: usize,
    /// The time and the window at which the present curve began.
    curve: Option<(u64, usize)>,
    /// The part of a packet that the window has grown by.
    fraction: f64,
}

impl Default for Congestion {
    fn default() -> Congestion {
        Congestion { window: INITIAL_WINDOW, threshold: usize::MAX, peak: 0, curve: None, fraction: 0.0 }
    }
}

impl Congestion {
    /// Counts acknowledged packets. The window grows only if the sender has `used` enough of it in the last round trip.
    pub(super) fn grow(&mut self, packets: usize, used: usize, now: u64) {
        if self.window < self.threshold {
            if self.window < 2 * used {
                self.window = (self.window + packets).min(self.threshold);
            }
        } else if used >= self.window {
            let (since, start) = *self.curve.get_or_insert((now, self.window));
            let peak = self.peak.max(start) as f64;
            let window = self.window as f64;
            let past_peak = (now - since) as f64 / 1e6 - libm::cbrt((peak - start as f64) / CURVE);
            let target = peak + CURVE * past_peak * past_peak * past_peak;
            self.fraction += packets as f64 * ((target - window).max(RENO_GROWTH) / window).min(0.5);
            self.window += self.fraction as usize;
            self.fraction = self.fraction.fract();
        }
    }

    /// Reacts to a loss.
    pub(super) fn reduce(&mut self) {
        self.threshold = (self.window * 7 / 10).max(2);
        self.peak = self.window;
        self.window = self.threshold;
        self.curve = None;
    }

    /// Halves the window for each retransmission timeout in which nothing was sent (`tcp_slow_start_after_idle`).
    pub(super) fn rest(&mut self, timeouts: u64) {
        if timeouts > 0 {
            self.threshold = self.threshold.max(self.window * 3 / 4);
            self.window = (self.window >> timeouts.min(31)).max(self.window.min(INITIAL_WINDOW));
            self.curve = None;
        }
    }
}
