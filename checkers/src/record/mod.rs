//! Defines the records of a run. All checks and drawings are computed from these types alone, so the same
//! code handles stored runs, simulated runs and runs over real sockets.
//!
//! There are three records, and each event in them has an [`Instant`]:
//!
//! - The **history** holds the requests of clients and their results, but no internal state of nodes.
//! - The **observations** hold what nodes announced about themselves.
//! - The **journal** holds the faults, the starts and stops of processes, and optionally the messages.
//!
//! A simulator can add a fourth record, the **ground truth**. It confirms the results but is never required.

pub mod application;
pub mod backups;
pub mod behaviour;
pub mod cluster;
pub mod code;
pub mod connections;
pub mod data;
pub mod holds;
pub mod impacts;
mod kinds;
mod parsed;
pub mod programs;
pub mod properties;
pub mod roll_calls;
pub mod runbooks;
mod sentence;
pub mod setup;
pub mod stacks;
pub mod state;
pub mod transactions;
pub mod witnessed;

pub use firedrill_contract::terms::{Failure, Mark, Role, SENT_AGAIN, Shard};
pub use kinds::{ClueGroup, ClueKind, FaultKind, Naming};
pub use parsed::{KubernetesEvent, Note, PodChange, Reason, StorageHarm, SummaryNote};
pub use sentence::Sentence;

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// The true time in microseconds since the start of the run. Clock faults do not affect it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SimTime(pub u64);

impl SimTime {
    /// The time in milliseconds, as reports print it.
    pub fn as_ms(self) -> f64 {
        self.0 as f64 / 1_000.0
    }
}

/// A position in the run: its time, and the sequence number that orders events of the same microsecond.
/// Sequence numbers are shared by all three records, unique and increasing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Instant {
    /// The time of the event.
    pub at: SimTime,
    /// The number of the event, counted over the whole run.
    pub seq: u64,
}

/// Index into [`Topology::nodes`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct NodeIndex(pub u16);

/// The nodes of a run and their locations.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Topology {
    /// Every node of the run, clients included; [`NodeIndex`] points here.
    pub nodes: Vec<NodeInfo>,
    /// Number of shards (1 where the system has none).
    pub shards: u16,
}

/// One process of the run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeInfo {
    /// Name that scenarios and reports use, such as `data-1`.
    pub name: String,
    /// The kind of node, which determines its lane in drawings and whether it can hold data.
    pub class: NodeClass,
    /// The host it runs on; several processes may share one.
    pub host: String,
    /// Zone of the host.
    pub zone: String,
    /// Region of the zone.
    pub region: String,
    /// Shard whose data it holds at the start, if it holds data.
    pub shard: Option<Shard>,
}

/// The kinds of process that drawings distinguish.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NodeClass {
    /// Holds data as a primary or a replica.
    Data,
    /// Decides on failovers without holding data, as a sentinel, coordinator, monitor or witness does.
    Arbiter,
    /// Provides any other service, such as a router, store, disk, fencer or orchestrator.
    Service,
    /// Issues the workload.
    Client,
    /// Issues the probes that measure availability. They follow a fixed schedule and do not wait for answers.
    Probe,
}

impl NodeClass {
    /// Returns whether the node sends requests instead of serving them.
    pub fn is_client(self) -> bool {
        matches!(self, NodeClass::Client | NodeClass::Probe)
    }
}

// ---------------------------------------------------------------------------------------------------------- history

/// Index into [`History::keys`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct KeyIndex(pub u32);

/// A value or a list element. Workloads write unique ones; imported histories may repeat them.
pub type Value = u64;

/// Stands in a read for a value that has not even the form of the workload's values.
pub const GARBLED: Value = Value::MAX;

/// The operations of all clients, with their results.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct History {
    /// The keys that the operations refer to.
    pub keys: Vec<KeyInfo>,
    /// The operations in order of invocation.
    pub operations: Vec<Operation>,
}

/// One key of the history.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct KeyInfo {
    /// The key as the clients wrote it.
    pub name: String,
    /// Shard that owns it.
    pub shard: Shard,
    /// The longest list that any read has returned so far. To save space, a read stores only the length of
    /// the prefix that it shares with this list. It is empty for keys that hold a single value.
    pub spine: Vec<Value>,
}

/// One operation of one client.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Operation {
    /// The logical client that issued the operation. Except for probes, a process has at most one operation
    /// open at a time.
    pub process: u32,
    /// The node that issued the operation.
    pub client: NodeIndex,
    /// Why the operation was issued.
    pub purpose: Purpose,
    /// The key that the operation reads or writes.
    pub key: KeyIndex,
    /// The requested action.
    pub action: Action,
    /// Payload bytes of a write; 0 for reads.
    pub bytes: u32,
    /// When the operation was invoked.
    pub invoked: Instant,
    /// When the client got an answer or gave up, or `None` if neither happened before the run ended.
    pub completed: Option<Instant>,
    /// The outcome as the client knows it.
    pub outcome: Outcome,
    /// The node that answered, if the client knows it.
    pub answered_by: Option<NodeIndex>,
}

impl Operation {
    /// Returns whether the operation tries to change the key's value.
    #[inline]
    pub fn is_write(&self) -> bool {
        !matches!(self.action, Action::Read)
    }
}

/// Why an operation was issued.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Purpose {
    /// The operation is part of the workload.
    Workload,
    /// The operation is a probe, which measures availability on a fixed schedule and on separate keys.
    Probe,
    /// The operation is a probe on a connection of its own, which shows whether a new client can write.
    NewConnection,
    /// The operation reads one specific node at the end of the run, to show which writes survived. The
    /// linearizability check includes the reads of the node whose final state is authoritative.
    FinalRead {
        /// The node that was read, whatever its role. For a queue it is the reading client, which chooses the node.
        node: NodeIndex,
    },
}

impl Purpose {
    /// Whether the operation only measures availability.
    #[inline]
    pub fn is_probe(self) -> bool {
        matches!(self, Purpose::Probe | Purpose::NewConnection)
    }
}

/// What an operation does to its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// Read the whole value.
    Read,
    /// Add one element to the key's list.
    Append(Value),
    /// Set the register.
    Write(Value),
    /// Set the register to `to` if it holds `from`.
    Cas {
        /// The expected value, or `None` if the key must not exist.
        from: Option<Value>,
        /// New value.
        to: Value,
    },
    /// Delete the key and its whole value.
    Remove,
}

impl Action {
    /// Returns the value or list element that the action writes. Reads and removals have none.
    #[inline]
    pub fn value(self) -> Option<Value> {
        match self {
            Action::Read | Action::Remove => None,
            Action::Append(value) | Action::Write(value) | Action::Cas { to: value, .. } => Some(value),
        }
    }
}

/// What a client knows about its operation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The operation took effect and returned this result.
    Ok(Returned),
    /// The operation certainly did not take effect.
    Fail(Failure),
    /// The outcome is unknown. The operation may take effect at any time after its invocation, or never.
    Info(Failure),
}

impl Outcome {
    /// Returns whether the operation was acknowledged.
    #[inline]
    pub fn is_ok(&self) -> bool {
        matches!(self, Outcome::Ok(_))
    }
}

/// What an acknowledged operation returned.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Returned {
    /// A write was acknowledged.
    Done,
    /// A write was acknowledged, and the store reported its version, which is its position among the key's
    /// writes.
    Version(u64),
    /// The value of a register, or `None` if the key does not exist.
    Value(Option<Value>),
    /// A list that consists of the first `shared` elements of the key's spine, followed by `tail`. A
    /// non-empty tail means that the read diverges from the longest earlier read.
    List {
        /// Elements in common with [`KeyInfo::spine`].
        shared: u32,
        /// The elements that follow the shared prefix.
        tail: Vec<Value>,
    },
    /// A compare-and-set found this value instead of the expected one, and changed nothing.
    Mismatch(Option<Value>),
}

// ------------------------------------------------------------------------------------------------------ observations

/// A fact that a node announced about itself or others.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Observation {
    /// When it was announced.
    pub instant: Instant,
    /// The node that announced the fact.
    pub node: NodeIndex,
    /// The shard it is about.
    pub shard: Shard,
    /// The announced fact.
    pub fact: Fact,
}

/// The beginning of a note that quotes a server's reason for not failing over. Such a note is recorded even if no others are.
pub const FAILOVER_BLOCKED: &str = "failover blocked: ";

/// The beginning of a note about a decision of the control plane, such as an eviction. Such a note is always recorded,
/// because it shows that a fault is still unfolding.
pub const KUBERNETES_STEP: &str = "Kubernetes: ";

/// The name of the gauge by which the user's own server shows that it has returned an error. A note with that error follows it.
pub const RETURNED_ERROR: &str = "returned_error";

/// What a node can announce.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Fact {
    /// The node has this role from now on.
    Role(Role),
    /// The node now acts under this epoch (also called term, view or generation).
    Epoch(u64),
    /// Whether the node accepts writes from now on.
    Writable(bool),
    /// A step of a failover, and the node that it concerns, such as the suspected, elected or promoted one.
    Mark {
        /// The step of the failover.
        mark: Mark,
        /// The node it concerns.
        about: Option<NodeIndex>,
    },
    /// A measured quantity of the node, such as replication lag.
    Gauge {
        /// Metric name, for example `replication_lag_bytes`.
        name: String,
        /// Its value.
        value: f64,
    },
    /// Free text for the timeline. Only the steps of Kubernetes affect a verdict.
    Note(String),
}

// ----------------------------------------------------------------------------------------------------------- journal

/// The external events of a run: faults, starts and stops of processes, and messages.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Journal {
    /// The injected faults, in order of injection.
    pub faults: Vec<FaultRecord>,
    /// The reasons why faults had no effect, where known, keyed by the index in `faults`. For example, a
    /// server may have refused a command.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub without_effect: BTreeMap<u32, String>,
    /// How faults were cut short by `heal_at` or the end of the run, keyed by their index in the scenario.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub shortened: BTreeMap<u32, String>,
    /// What the faults took away, in the order of their injection. Faults such as a clock jump have no entry.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub impacts: Vec<impacts::Impact>,
    /// Starts, stops, pauses of processes, in order.
    pub life: Vec<LifeEvent>,
    /// The floating addresses that machines gained and lost, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub addresses: Vec<AddressEvent>,
    /// The messages. They are kept only when the run is recorded for a drawing or a replay.
    pub messages: Vec<MessageRecord>,
    /// Messages sent in the whole run, recorded or not.
    pub messages_sent: u64,
    /// The total size of the messages sent, or `None` if the backend does not count bytes.
    #[serde(default)]
    pub bytes_sent: Option<u64>,
    /// The bytes sent between data nodes, which is the cost of replication, or `None` if they were not
    /// counted.
    #[serde(default)]
    pub bytes_replicated: Option<u64>,
}

/// One injected fault and what it did.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FaultRecord {
    /// Kind as the scenario names it: `crash`, `cut`, `pause`, ...
    pub kind: String,
    /// A one-line description of the fault and its targets.
    pub label: String,
    /// The nodes it acted on, as resolved at injection.
    pub targets: Vec<NodeIndex>,
    /// When it was injected.
    pub began: Instant,
    /// When the fault was healed, or `None` if it was still active at the end.
    pub healed: Option<Instant>,
    /// The number of proven effects, each of which a node or a client saw. Examples are a blocked message, a
    /// delayed input, a changed clock reading, a stopped process and an executed command.
    pub effects: u64,
    /// Whether it is a planned action of an operator (switchover, graceful restart) and not a failure.
    pub planned: bool,
}

/// A change in the state of a process, such as a start, a crash or a pause.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct LifeEvent {
    /// When the state changed.
    pub instant: Instant,
    /// The process whose state changed.
    pub node: NodeIndex,
    /// The new state.
    pub life: Life,
}

/// A machine gains or loses a floating address.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct AddressEvent {
    /// When it happened. An address that was added before the run has the time 0.
    pub instant: Instant,
    /// A process on that machine. The address belongs to the machine, and outlives the process.
    pub node: NodeIndex,
    /// The floating address.
    pub address: IpAddr,
    /// Whether the machine holds the address from now on.
    pub is_held: bool,
}

impl AddressEvent {
    /// Creates the event.
    pub fn new(instant: Instant, node: NodeIndex, address: IpAddr, is_held: bool) -> Self {
        AddressEvent { instant, node, address, is_held }
    }
}

/// The states of a process as the world sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Life {
    /// The process started.
    Up,
    /// The process exited by itself.
    Exited,
    /// The process was killed.
    Killed,
    /// The host of the process lost power.
    HostLost,
    /// The process stopped running but keeps its memory.
    Paused,
    /// The process runs again after a pause.
    Resumed,
    /// The process is cut off from all other hosts, except possibly from clients on its side of the
    /// partition.
    Isolated,
    /// The process is no longer cut off.
    Rejoined,
}

/// One message between two nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MessageRecord {
    /// When it was sent.
    pub sent: Instant,
    /// When the message was delivered, or `None` if it never was.
    pub delivered: Option<Instant>,
    /// Sender.
    pub from: NodeIndex,
    /// Receiver.
    pub to: NodeIndex,
    /// A readable description of the message.
    pub label: String,
}

// ------------------------------------------------------------------------------------------------------ ground truth

/// The internal state of the nodes, which only a simulator can see. It must agree with the measurements that
/// are computed from the history and the final reads.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct GroundTruth {
    /// State of each data node that was up at the end.
    pub nodes: Vec<NodeTruth>,
    /// The available candidates at each moment when a node became primary.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub choices: Vec<Choice>,
    /// The work that nodes had started and not finished.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unfinished: Vec<Unfinished>,
}

/// Work of a node that was not done when the run ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Unfinished {
    /// The node that started the work.
    pub node: NodeIndex,
    /// A description of what remains to be done.
    pub what: String,
    /// Whether the node has abandoned the work.
    pub given_up: bool,
}

/// The data nodes of a shard at the moment when one of them became primary.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Choice {
    /// When the new primary announced its role.
    pub instant: Instant,
    /// The shard that got a new primary.
    pub shard: Shard,
    /// The new primary.
    pub promoted: NodeIndex,
    /// For each node that was up, the number of acknowledged writes that it held at that moment.
    pub held: Vec<(NodeIndex, u64)>,
}

/// The final state of one data node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeTruth {
    /// The data node.
    pub node: NodeIndex,
    /// The shard that this state belongs to.
    pub shard: Shard,
    /// Its role at the end.
    pub role: Role,
    /// The node's epoch at the end. The primary with the highest epoch in a shard is the authoritative one.
    pub epoch: u64,
    /// Final value of each key it holds, as elements in order (a register is a list of one).
    pub state: Vec<(KeyIndex, Vec<Value>)>,
}

/// All records of one run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Records {
    /// The nodes of the run.
    pub topology: Topology,
    /// What clients saw.
    pub history: History,
    /// Whether the history is that of a queue, which has only appends and one final read through any node.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_queue: bool,
    /// What nodes announced.
    pub observations: Vec<Observation>,
    /// The faults and other external events.
    pub journal: Journal,
    /// The ground truth, which only simulated runs have.
    pub truth: Option<GroundTruth>,
    /// The evidence about backups that the simulator collected, if the system has backups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backups: Option<backups::BackupRecords>,
    /// The account balances that reads returned, if the workload transfers money in addition to appending to
    /// lists.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub audits: Vec<Audit>,
    /// What is known of the real programs; present only for runs on the backend `binary`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub programs: Option<programs::Programs>,
    /// Whether the deployment was whole, if the scenario asks for that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roll_calls: Option<roll_calls::RollCalls>,
    /// The runbooks and restores, in the order in which they began.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub runbooks: Vec<runbooks::Runbook>,
    /// The answer of each running data node to the command `probe.digest`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub digests: Vec<programs::Digest>,
    /// The transactions of the bursts, if the scenario asks for them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transactions: Option<transactions::Transactions>,
    /// The clients that faults cut off, and for which periods.
    pub cut_clients: Vec<CutClient>,
    /// When the run ended.
    pub end: SimTime,
    /// When the quiet tail began. In this last part of the run, every fault is healed and the workload still
    /// runs.
    pub healed: SimTime,
}

impl Records {
    /// Operations that a client library sent again because their answer did not come, as indices into [`History::operations`].
    pub fn sent_again(&self) -> BTreeSet<u32> {
        let number = |seen: &Observation| match &seen.fact {
            Fact::Gauge { name, value } if name == SENT_AGAIN => Some(*value as u32),
            _ => None,
        };
        self.observations.iter().filter_map(number).collect()
    }
}

/// The balances of all accounts as one read returned them, from the same snapshot as its list.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Audit {
    /// The read, as an index into [`History::operations`].
    pub operation: u32,
    /// The number and the balance of each account.
    pub accounts: Vec<(u64, u64)>,
}

/// A client that a fault cut off from the majority.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct CutClient {
    /// The client or probe node.
    pub client: NodeIndex,
    /// When the cut began.
    pub from: SimTime,
    /// When the cut ended.
    pub until: SimTime,
}
