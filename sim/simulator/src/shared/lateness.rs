//! Models the scheduling delay on a busy machine, which is how late a process runs after a timer or a message
//! wakes it.
//!
//! A machine is described by how much sleeps overshoot, with percentiles taken for each second. The delay has
//! two parts. The scheduler and the coarse timer explain all but one delay in a hundred, and this part is
//! log-normal. The rest comes from stalls, in which the CPU runs another process or another machine. A
//! process that is woken during a stall waits until the stall ends. In recorded seconds whose 99th percentile
//! was 23 ms, the 95th percentile was 1.5 ms and the maximum was 35 ms.
//!
//! The length of the stalls differs between the busy periods of a machine, and a busy period lasts longer
//! than a run: identical writers got between 141 and 181 answers per second in different runs. So the length
//! is drawn once per run.
//!
//! A process that a message wakes is delayed only by the amount above the median, because the median is
//! caused by the timer. The machine was sampled with sleeps of 5 ms, so a process that is woken more often is
//! still delayed at most once per 5 ms.

use super::network::inverse_normal;
use firedrill_contract::{Random, stream};
use rand_chacha::ChaCha8Rng;
use rand_core::Rng;
use std::time::Duration;

/// The purpose numbers of the random streams for the machine and for the processes. No protocol uses these
/// numbers.
const PURPOSE_MACHINE: u16 = 33;
const PURPOSE_TIMER: u16 = 34;
/// The interval at which the real machine was sampled.
const SAMPLE_MICROS: u64 = 5_000;
/// Quantiles of the standard normal distribution.
const Z95: f64 = 1.644_853_626_951_472_7;
const Z99: f64 = 2.326_347_874_040_841;
/// The number of equally likely quantiles from which a value is drawn.
const QUANTILES: u32 = 4_096;
/// One wake-up in `AWAY_ONE_IN` falls into a stall, and a stall lasts `AWAY_LENGTH` times the 99th
/// percentile. So a third of the stalled wake-ups, or one in a hundred of all, wait longer than that
/// percentile.
const AWAY_ONE_IN: u64 = 33;
const AWAY_LENGTH: f64 = 1.5;

/// The distribution of scheduling delays, in microseconds.
#[derive(Clone, Copy, Debug)]
pub struct Lateness {
    median: f64,
    /// The median of the per-second 99th percentiles.
    p99: f64,
    /// The standard deviation of the logarithm of the per-second 99th percentiles.
    spread: f64,
    max: u64,
}

impl Lateness {
    /// Builds the distribution from measured overshoots of sleeps. `p50` and `max` are the median and the
    /// maximum of all overshoots. `p99` and `p99_p95` are the median and the 95th percentile of the
    /// per-second 99th percentiles.
    pub fn new(p50: Duration, p99: Duration, p99_p95: Duration, max: Duration) -> Self {
        let micros = |span: Duration| span.as_micros().max(1) as f64;
        let spread = libm::log(micros(p99_p95) / micros(p99)).max(0.0) / Z95;
        Lateness { median: micros(p50), p99: micros(p99), spread, max: max.as_micros() as u64 }
    }
}

/// What wakes a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wake {
    /// A sleep ended.
    Timer,
    /// An external input arrived, such as a message.
    Arrival,
}

/// Draws the scheduling delays of one run.
#[derive(Clone)]
pub struct LateWakes {
    median: f64,
    /// The standard deviation of the logarithm of the delay that the scheduler and the timer add.
    spread: f64,
    /// The length of a stall, or `None` if stalls are no longer than the scheduler's delays in this run.
    away: Option<u64>,
    max: u64,
    streams: Vec<ChaCha8Rng>,
    /// For each process, the earliest time at which a new delay is drawn.
    next_sample: Vec<u64>,
}

impl LateWakes {
    pub fn new(lateness: Lateness, seed: u64, processes: u32) -> Self {
        let busy = normal(&mut stream(seed, PURPOSE_MACHINE, 0, 0));
        let p99 = lateness.p99 * libm::exp(lateness.spread * busy);
        LateWakes {
            median: lateness.median,
            spread: libm::log(p99.min(lateness.p99) / lateness.median).max(0.0) / Z99,
            away: (p99 > lateness.p99).then_some((AWAY_LENGTH * p99) as u64),
            max: lateness.max,
            streams: (0..processes).map(|node| stream(seed, PURPOSE_TIMER, node, 0)).collect(),
            next_sample: vec![0; processes as usize],
        }
    }

    pub fn reseed(&mut self, seed: u64) {
        for (node, random) in self.streams.iter_mut().enumerate() {
            *random = stream(seed, PURPOSE_TIMER, node as u32, 0);
        }
    }

    /// Returns the delay in microseconds for a process that was woken at `at`.
    pub fn draw(&mut self, node: u16, at: u64, wake: Wake) -> u64 {
        let late = self.sample(usize::from(node), at);
        match wake {
            Wake::Timer => late,
            Wake::Arrival => late.saturating_sub(self.median as u64),
        }
    }

    fn sample(&mut self, node: usize, at: u64) -> u64 {
        if at < self.next_sample[node] {
            return self.median as u64;
        }
        let random = &mut self.streams[node];
        let scheduled = (self.median * libm::exp(self.spread * normal(random))) as u64;
        let rest = match self.away {
            Some(away) if random.chance(1, AWAY_ONE_IN) => random.between(0, away),
            _ => 0,
        };
        let late = scheduled.max(rest).min(self.max);
        self.next_sample[node] = at + late + SAMPLE_MICROS;
        late
    }
}

fn normal(random: &mut ChaCha8Rng) -> f64 {
    inverse_normal((f64::from(random.next_u32() % QUANTILES) + 0.5) / f64::from(QUANTILES))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sorted(mut values: Vec<u64>) -> Vec<u64> {
        values.sort_unstable();
        values
    }

    #[test]
    fn machines_have_the_percentiles_that_were_asked_for() {
        let span = Duration::from_micros;
        let lateness = Lateness::new(span(80), span(1_810), span(29_000), span(324_000));
        let mut medians = Vec::new();
        let mut tails = Vec::new();
        for seed in 0..400 {
            let mut wakes = LateWakes::new(lateness, seed, 1);
            // Sample as the real machine was sampled, with one process that repeatedly sleeps for 5 ms.
            let draw = |sample: u64| wakes.draw(0, sample * 400_000, Wake::Timer);
            let draws = sorted((1..=1_000).map(draw).collect());
            assert!(draws[999] <= 324_000, "later than ever measured");
            medians.push(draws[500]);
            tails.push(draws[990]);
        }
        let medians = sorted(medians);
        let tails = sorted(tails);
        assert!((70..90).contains(&medians[200]), "median {}", medians[200]);
        assert!((1_200..2_600).contains(&tails[200]), "median of the 99th percentiles {}", tails[200]);
        assert!((15_000..60_000).contains(&tails[380]), "their 95th percentile {}", tails[380]);
    }

    #[test]
    fn who_is_woken_all_the_time_is_held_up_no_more_often_than_the_machine_was_sampled() {
        let span = Duration::from_micros;
        let mut wakes =
            LateWakes::new(Lateness::new(span(80), span(90_000), span(90_000), span(324_000)), 1, 1);
        let held_up = (0..1_000_000).step_by(10).filter(|at| wakes.draw(0, *at, Wake::Arrival) > 0).count();
        assert!((1..=200).contains(&held_up), "{held_up} times in a second");
    }

    #[test]
    fn without_a_spread_every_timer_is_late_by_the_median() {
        let span = Duration::from_micros(50);
        let mut wakes = LateWakes::new(Lateness::new(span, span, span, span), 1, 2);
        assert!((0..100).all(|at| wakes.draw(1, at * 1_000_000, Wake::Timer) == 50));
        assert!((0..100).all(|at| wakes.draw(1, at * 1_000_000, Wake::Arrival) == 0));
    }
}
