//! Defines the settings of the workload and the probes in a scenario file.

use super::bursts::Bursts;
use firedrill_contract::units::{Bytes, Chance, Rate, Span};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The load, named by its kind.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Workload {
    /// Clients append unique elements to lists, and read whole lists. This shows every lost write.
    Append(Load),
    /// Clients write unique values to registers, and read, compare-and-set or remove them. This shows stale reads. The fields are
    /// those of `append`.
    Register(Load),
    /// Clients and probes append unique messages to one queue, and no client reads it until one final read, which may drain it.
    /// This shows every lost message.
    Queue(
        #[serde(with = "super::queue")]
        #[schemars(with = "super::queue::Producers")]
        Load,
    ),
}

impl Workload {
    /// Its kind, as scenarios name it.
    pub fn kind(&self) -> &'static str {
        match self {
            Workload::Append(_) => "append",
            Workload::Register(_) => "register",
            Workload::Queue(_) => "queue",
        }
    }

    /// The load, whatever its kind.
    pub fn load(&self) -> &Load {
        match self {
            Workload::Append(load) | Workload::Register(load) | Workload::Queue(load) => load,
        }
    }
}

impl Default for Workload {
    fn default() -> Self {
        Workload::Append(Load::default())
    }
}

/// The number of clients, and the rate and kind of their operations.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Load {
    /// The number of clients. Each has one open operation at a time.
    pub clients: usize,
    /// The rate of operations of all clients together. A client that still waits for an answer skips its turn.
    pub rate: Rate,
    /// Other rates for times of the day, in order, such as `[{"from": "6h", "rate": "50/s"}, {"from": "22h", "rate": "1/s"}]`. A run
    /// begins at midnight, with `rate`, and each day is like the first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub phases: Vec<Phase>,
    /// The time that a client waits after an answer before its next operation. The rate then only spreads the first operations.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pause: Option<Span>,
    /// The longest time for which a client waits after an operation without success. It first waits an eighth of this time, and twice as
    /// long after each further failure. Probes never wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backoff: Option<Span>,
    /// The time after which a client gives up an operation. Its outcome is then unknown, or failed if it was never sent.
    pub op_timeout: Span,
    /// The shard whose keys the clients use. By default they use all shards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shard: Option<u16>,
    /// The number of keys that are in use at a time.
    pub keys: u32,
    /// The share of reads among the operations.
    pub reads: Chance,
    /// The share of compare-and-set among the writes. It applies only to registers.
    pub cas: Chance,
    /// The share of removals among the writes. It applies only to registers. The next write creates the key again.
    pub removes: Chance,
    /// The size of the payload of a write.
    pub value: Bytes,
    /// When the load begins. The default leaves the system enough time to form.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start: Option<Span>,
    /// The number of clients that are threads of one process and share its connections.
    #[serde(skip_serializing_if = "is_one")]
    pub threads: usize,
    /// The number of client processes that stay with one server each, also when it fails. They take the servers in turn, and still
    /// follow redirects. It needs a built-in client.
    #[serde(skip_serializing_if = "is_zero")]
    pub staying: usize,
    /// Lets the state of the deployment decide when the load ends. `duration` is then only the upper limit, and the first fault
    /// waits up to 30 s for a deployment that is not healthy yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until_whole: Option<UntilWhole>,
    /// Adds short periods in which the clients contend for a few keys, with transactions if they are built in.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bursts: Option<Bursts>,
}

/// The times for which a run waits until its deployment is whole.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct UntilWhole {
    /// The load ends if the deployment has not fully recovered this long after a fault has ended.
    pub within: Span,
    /// The load ends when the deployment has stayed healthy for this long after the last fault.
    pub stays: Span,
    /// The load goes on until a recovery check has passed that began this long after the last fault did, so that a late reaction can show.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_least: Option<Span>,
    /// The time by which a copy may be behind the primary.
    pub lag: Span,
    /// The time that takes the place of `within` while only the checks of an application fail.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub application: Option<Span>,
    /// The last fault ends early when a new primary has taken writes for this long, and still does. If that fault lasts forever, the load ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after_failover: Option<Span>,
}

impl Default for UntilWhole {
    fn default() -> Self {
        UntilWhole {
            within: Span::secs(120),
            stays: Span::secs(20),
            at_least: None,
            lag: Span::secs(1),
            application: None,
            after_failover: None,
        }
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks for a reference")]
pub(super) fn is_one(number: &usize) -> bool {
    *number == 1
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks for a reference")]
fn is_zero(number: &usize) -> bool {
    *number == 0
}

impl Default for Load {
    fn default() -> Self {
        Load {
            clients: 4,
            rate: Rate { per_1000s: 200_000 },
            phases: Vec::new(),
            pause: None,
            backoff: None,
            op_timeout: Span::millis(500),
            shard: None,
            keys: 8,
            reads: Chance { ppm: 500_000 },
            cas: Chance::default(),
            removes: Chance::default(),
            value: Bytes(64),
            start: None,
            threads: 1,
            staying: 0,
            until_whole: None,
            bursts: None,
        }
    }
}

/// A rate that holds from some time of the day on.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Phase {
    /// The time after midnight from which the rate applies.
    pub from: Span,
    /// The rate of operations of all clients together.
    pub rate: Rate,
}

const DAY_MICROS: u64 = 86_400_000_000;

impl Load {
    /// About how many operations there are in a run of this length.
    pub fn operations(&self, duration: Span) -> u64 {
        let mut now = 0;
        let mut operations = 0_u64;
        while now < duration.micros() {
            let (rate, next) = self.rate_at(now);
            let until = next.unwrap_or(u64::MAX).min(duration.micros());
            let of_phase = u128::from(rate.per_1000s) * u128::from(until - now) / 1_000_000_000;
            operations = operations.saturating_add(u64::try_from(of_phase).unwrap_or(u64::MAX));
            now = until;
        }
        operations
    }

    /// The rate at a moment of the run, in microseconds, and when the next phase begins.
    pub fn rate_at(&self, micros: u64) -> (Rate, Option<u64>) {
        if self.phases.is_empty() {
            return (self.rate, None);
        }
        let day = micros / DAY_MICROS;
        let time = micros % DAY_MICROS;
        let rate = self
            .phases
            .iter()
            .rfind(|phase| phase.from.micros() <= time)
            .map_or(self.rate, |phase| phase.rate);
        let next = self.phases.iter().map(|phase| phase.from.micros()).find(|from| *from > time);
        (rate, Some(day * DAY_MICROS + next.unwrap_or(DAY_MICROS)))
    }
}

/// The probes: one write and one read on keys of their own, open-loop, from a client of their own on each side of a
/// cut that takes clients along.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Probe {
    /// The time between two probes. Without `resolution`, a recovery time is no more exact than this.
    pub every: Span,
    /// The time after which a probe without an answer counts as failed.
    pub deadline: Span,
    /// How exact a recovery time must be. While a probe waits or has failed, further probes follow at half of this interval, and
    /// a built-in client sends them on new connections. A wait for more than half of this time then counts as an outage.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resolution: Option<Span>,
    /// The only shard to probe. Probes are load too, so the servers of other shards may act later without them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shard: Option<u16>,
    /// A command that prints a digest of all data of the node on which it runs. Each data node gets it before the final reads, and the
    /// metric `digests` counts the different answers. It needs real programs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub digest: Option<String>,
    /// The facts that a run must show beyond an effect of each fault. A run that lacks one cannot pass.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub evidence: Vec<Evidence>,
    /// Compares some containers after the recovery with their behaviour before the first fault. It needs real programs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub steady_state: Option<SteadyState>,
}

/// The containers that must behave after the recovery as they did before the first fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct SteadyState {
    /// The names of the containers.
    pub containers: Vec<String>,
    /// The length of both periods. The first fault must begin later, and the deployment must stay healthy for this long at the end.
    pub watch: Span,
    /// The reasons for intended changes. A key is a container, or a container and a part of an event, as in `cache: GET price`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub accept: BTreeMap<String, String>,
}

impl SteadyState {
    /// A shorter watch has too few events, and a longer one too many operations.
    pub const WATCHES: std::ops::RangeInclusive<Span> = Span::secs(30)..=Span::secs(6 * 3_600);

    /// Returns the container that a key of `accept` names.
    pub fn container_of(key: &str) -> &str {
        key.split_once(':').map_or(key, |(container, _)| container).trim()
    }
}

impl Default for SteadyState {
    fn default() -> Self {
        SteadyState { containers: Vec::new(), watch: Span::secs(60), accept: BTreeMap::new() }
    }
}

/// A fact which shows that the story of a scenario has really happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Evidence {
    /// Another node has become the primary.
    Failover,
    /// A writer has reached the primary during each cut.
    Writer,
    /// The primary has got a write during the first cut and before the next fault, so its replicas have lagged.
    Lag,
    /// The members that should lose their data have not kept it on any volume.
    DataGone,
    /// The upgraded members have run another program.
    OtherRelease,
    /// The roll calls compare your own data with its first state, and a loss breaks `whole`. If that data cannot be listed, the result says so.
    Inventory,
    /// Enough operations were concurrent, and enough transactions if the load has any.
    Contention,
}

impl Default for Probe {
    fn default() -> Self {
        Probe {
            every: Span::millis(50),
            deadline: Span::millis(500),
            resolution: None,
            shard: None,
            digest: None,
            evidence: Vec::new(),
            steady_state: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_follows_the_time_of_day_on_every_day() {
        let each_second = |times: u64| Rate { per_1000s: times * 1_000 };
        let phase = |hour: u64, times| Phase { from: Span::secs(hour * 3_600), rate: each_second(times) };
        let load = Load { rate: each_second(1), phases: vec![phase(6, 50), phase(22, 2)], ..Load::default() };
        let at = |hour: u64| {
            let (rate, next) = load.rate_at(hour * 3_600_000_000);
            (rate.per_1000s / 1_000, next.map(|next| next / 3_600_000_000))
        };
        assert_eq!((at(0), at(6), at(23)), ((1, Some(6)), (50, Some(22)), (2, Some(24))));
        assert_eq!((at(24), at(30)), ((1, Some(30)), (50, Some(46))));
        assert_eq!(load.operations(Span::secs(7 * 3_600)), 6 * 3_600 + 3_600 * 50);
    }
}
