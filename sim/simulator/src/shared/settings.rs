//! Defines the settings of the simulated environment, which every world reads.

use super::lateness::Lateness;
use super::network::Latency;
use crate::world::Pair;
use firedrill_contract::Duration;

/// The settings of the simulated environment, apart from the system under test.
#[derive(Clone)]
pub struct WorldSettings {
    /// The run's seed.
    pub seed: u64,
    /// One-way latencies; the first is the default of all links between hosts.
    pub latencies: Vec<Latency>,
    /// The links that do not use the default latency, each with an index into `latencies`.
    pub links: Vec<(Pair, u16)>,
    /// One-way latency between processes of one host.
    pub loopback: Latency,
    /// Time a sync takes on a healthy disk.
    pub sync: Latency,
    /// The number of connection retries before the retry interval starts to double, as in Linux's
    /// `tcp_syn_linear_timeouts`.
    pub syn_linear_timeouts: u8,
    /// The `TCP_USER_TIMEOUT` of clients. If it is `None`, they behave as on Linux without that option.
    pub tcp_user_timeout: Option<Duration>,
    /// If set, streams are encrypted and certificates are valid for this long from the start of the run.
    /// Otherwise streams are unencrypted.
    pub certificates: Option<Duration>,
    /// The scheduling delay of woken processes. If it is `None`, they run immediately.
    pub timer_lateness: Option<Lateness>,
    /// Whether to record every message with its text, for timelines. This is slow.
    pub record_messages: bool,
    /// Whether nodes format the text of their notes, for timelines.
    pub notes: bool,
}

/// The usual medians and 99th percentiles of the latency between hosts, of that inside a host, and of a sync.
pub const USUAL_LATENCY: [Duration; 2] = [Duration::from_millis(1), Duration::from_millis(4)];
pub const USUAL_LOOPBACK: [Duration; 2] = [Duration::from_micros(30), Duration::from_micros(90)];
pub const USUAL_SYNC: [Duration; 2] = [Duration::from_millis(1), Duration::from_millis(5)];
/// Linux's default for `tcp_syn_linear_timeouts`.
pub const USUAL_SYN_LINEAR_TIMEOUTS: u8 = 4;

impl WorldSettings {
    /// Returns the environment of a scenario that sets none of this.
    pub fn usual(seed: u64) -> WorldSettings {
        let latency = |[p50, p99]: [Duration; 2]| Latency::new(p50, p99);
        WorldSettings {
            seed,
            latencies: vec![latency(USUAL_LATENCY)],
            links: Vec::new(),
            loopback: latency(USUAL_LOOPBACK),
            sync: latency(USUAL_SYNC),
            syn_linear_timeouts: USUAL_SYN_LINEAR_TIMEOUTS,
            tcp_user_timeout: None,
            certificates: None,
            timer_lateness: None,
            record_messages: false,
            notes: false,
        }
    }
}
