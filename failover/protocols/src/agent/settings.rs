//! This module holds all settings of the graph agent system, with one struct per concern.
//!
//! Each default is the corrected design. Variants that reproduce a published sample or an incident say so.

use super::backup::logic::schedule::{Overlap, Schedule};
use super::backup::{Costs, Finding, Snapshot};
use super::coordination::LinkTimeouts;
use super::quirks::Quirks;
use crate::contract::*;
use crate::units::{Bytes, Chance, Span};
use alloc::vec::Vec;

pub use super::lease::semantics::LeaseSemantics;

/// Number of a data node, from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
pub struct NodeId(pub u8);

/// Who is where: the same on all nodes of a run.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct Cluster {
    /// Client and peer address of each data node; [`NodeId`] 1 comes first.
    pub data: Vec<SocketAddrV4>,
    /// The coordination service's members.
    pub coordination: Vec<SocketAddrV4>,
    /// The health monitor, if there is one.
    pub monitor: Option<SocketAddrV4>,
    /// The routers that clients ask.
    pub routers: Vec<SocketAddrV4>,
    /// The power switch, if there is one.
    pub fencer: Option<SocketAddrV4>,
    /// The shared disk, if there is one.
    pub disk: Option<SocketAddrV4>,
    /// The object store of the backups, if there are any.
    pub store: Option<SocketAddrV4>,
}

impl Cluster {
    /// The address of a data node.
    pub fn address(&self, node: NodeId) -> SocketAddrV4 {
        self.data[usize::from(node.0) - 1]
    }

    /// The data node at an address.
    pub fn node_at(&self, address: SocketAddrV4) -> Option<NodeId> {
        self.nodes().find(|node| self.address(*node) == address)
    }

    /// The object store, for those that are only built with backups.
    pub fn store(&self) -> SocketAddrV4 {
        self.store.expect("backups have a store")
    }

    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.data.len() as u8).map(NodeId)
    }
}

/// What a write waits for before it is acknowledged.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Replication {
    /// The write waits only for the primary's own disk. A crash of the primary loses the writes that no replica has
    /// pulled yet.
    Async,
    /// The write waits for all members of the synchronous set, which is stored in the coordination service (Patroni's
    /// `synchronous_mode`).
    Sync,
    /// The write waits for a majority of the data nodes.
    Quorum,
}

/// The moment from which the holder measures its lease.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Anchor {
    /// The lease counts from just before the renewal was sent. This is safe, because the grantor cannot have started to
    /// count earlier.
    Send,
    /// The lease counts from the arrival of the reply, as in several client libraries. The holder then overestimates
    /// its lease by the reply's travel time and any pause during it.
    Receive,
    /// The lease counts from the moment when the holder notices that renewals fail (Curator before its issue 460). This
    /// is too late by up to one renewal interval plus the duration of a request.
    Suspend,
}

/// When the holder checks its lease.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum LeaseCheck {
    /// The holder checks the lease when it acknowledges an operation.
    Ack,
    /// The holder checks the lease when an operation begins, so later delays go unnoticed.
    Start,
    /// The holder does not check the lease for each operation. A timer ends its role, and that timer may fire late.
    Timer,
    /// There is no lease: the role alone decides.
    Off,
}

/// Which clock measures the lease.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum LeaseClock {
    /// The monotonic clock, which drifts but never jumps.
    Monotonic,
    /// The wall clock. A jump backwards lengthens the lease.
    Wall,
}

settings! {
    /// The lease of the primary.
    #[derive(Copy)]
    #[schemars(rename = "Lease")]
    pub struct LeaseSettings {
        /// The time to live of the lease (Patroni `ttl`).
        ttl: Span = Span::secs(30),
        /// The time between two renewals.
        renew_every: Span = Span::secs(10),
        /// The allowed rate error of the holder's and the grantor's clocks together, in parts per million.
        rate_bound_ppm: u32 = 1_000,
        /// An additional safety margin by which the holder shortens its lease, because its actions take time.
        margin: Span = Span::millis(100),
        /// The moment from which the holder measures its lease.
        anchor: Anchor = Anchor::Send,
        /// When the holder checks its lease.
        check: LeaseCheck = LeaseCheck::Ack,
        /// The clock that measures the lease.
        clock: LeaseClock = LeaseClock::Monotonic,
        /// A separate process beside each data process (`keeper-1`, ...) measures the lease and notifies the data
        /// process, as Patroni does for PostgreSQL. If the keeper dies or is late, the data process keeps serving.
        /// Faults can target the keeper.
        keeper_beside: bool = false,
        /// How often the keeper checks the lease.
        keeper_period: Span = Span::secs(1),
        /// How long other nodes wait after a lease has ended before they try to become primary (booth `acquire-after`).
        acquire_after: Span = Span::default(),
    }
}

/// How the old primary is fenced before the new one starts.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Fence {
    /// The old primary is not fenced.
    None,
    /// The new primary waits until the old primary's lease has expired.
    Wait,
    /// The old primary is powered off, and the power switch must confirm it.
    Power,
    /// Each vote raises the lowest term from which the voter accepts entries, so the old primary's entries are refused.
    Token,
    /// The new primary raises the epoch of the lock on the shared disk, which then refuses the old primary's writes.
    DiskLock,
    /// The new primary removes the old primary's key from the shared disk's reservation (SCSI-3 persistent
    /// reservations, preempt).
    Preempt,
    /// The new primary writes a reset request into the old primary's slot on the shared disk, and waits until it must
    /// have been read (sbd, `msgwait`).
    PoisonPill,
}

/// Where the log is kept.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Storage {
    /// Each data node keeps the log on its own disk.
    Own,
    /// The log is on one network disk that all data nodes share, so the node that may write to it has all the data.
    Shared,
}

/// What the shared disk checks before it accepts a write.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum DiskCheck {
    /// The disk refuses a writer whose lock epoch is lower than the highest that it has seen.
    Epoch,
    /// The disk refuses a writer that is not registered (write exclusive, registrants only).
    Registration,
    /// The disk accepts every write.
    Nothing,
}

settings! {
    /// The slots on the shared disk through which nodes are told to reset themselves. A process beside each data node
    /// watches that node's slot. The defaults are those of sbd.
    #[derive(Copy)]
    #[schemars(rename = "Slots")]
    pub struct SlotSettings {
        /// How often the slot is read.
        every: Span = Span::secs(1),
        /// The host is reset when no read has succeeded for this long.
        watchdog: Span = Span::secs(5),
        /// How long the writer of a reset request waits before it assumes that the reset has happened (`msgwait`).
        message_wait: Span = Span::secs(10),
    }
}

/// The failure detector that may remove a primary's leader key before its lease has expired.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Detector {
    /// The health monitor detects the failure. Without its verdict, the key stays until the lease expires.
    Monitor,
    /// The data nodes' heartbeats detect the failure. A majority that misses them has the primary powered off.
    Heartbeat,
}

/// How a replica is chosen for promotion.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum ElectionRule {
    /// The peers vote. A candidate wins if no peer that answers has a longer log; in quorum mode, it also needs a
    /// majority.
    Votes,
    /// The monitor orders a replica to become primary: the one with the longest log, or with the quirk `first_alive`
    /// the first that answers.
    MonitorOrder,
}

settings! {
    /// The monitor's health checks. The defaults suit a single region. Between regions, the profile is an interval of 3
    /// s, a timeout of 1 s and 3 retries.
    #[derive(Copy)]
    #[schemars(rename = "Health")]
    pub struct HealthSettings {
        /// The time from the start of one probe to the start of the next.
        interval: Span = Span::secs(5),
        /// How long a node may take to answer a probe.
        timeout: Span = Span::secs(2),
        /// The number of consecutive failed probes that make a node unhealthy.
        retries: u32 = 3,
        /// The number of consecutive successful probes that make a node healthy again.
        #[serde(skip)]
        recoveries: u32 = 1,
        /// Whether a probe also fails when the node's disk hangs or has failed. Otherwise, any HTTP reply counts as
        /// healthy.
        write_probe: bool = true,
        /// Whether the replicas must also have lost contact with a node before it is declared dead.
        second_opinion: bool = true,
    }
}

settings! {
    /// The heartbeats between data nodes.
    #[derive(Copy)]
    #[schemars(rename = "Heartbeat")]
    pub struct HeartbeatSettings {
        /// How often a node sends a heartbeat to every peer.
        interval: Span = Span::secs(2),
        /// The number of missed heartbeats after which a node counts as dead.
        missed: u32 = 5,
        /// Uses a published configuration, `heartbeat_interval: 2000, fail_recv_const: 5`, as corosync interprets it.
        /// It means five rotations of an idle token at 180 ms each, not five missed heartbeats of 2 s. `interval` and
        /// `missed` are then ignored.
        as_printed: bool = false,
    }
}

impl HeartbeatSettings {
    /// How often one is sent to every peer, and how many may be missed.
    fn in_force(&self) -> (Duration, u32) {
        // Corosync has no option `heartbeat_interval`, and `fail_recv_const` counts rotations of the token without a message that
        // was due (`corosync.conf(5)`, default 2500). An idle token rotates every `hold` = 180 ms: a node is given up after 0.9 s.
        if self.as_printed { (Duration::from_millis(180), 5) } else { (self.interval.0, self.missed) }
    }

    pub fn interval(&self) -> Duration {
        self.in_force().0
    }

    /// Silence after which a node counts as dead.
    pub fn limit(&self) -> Duration {
        let (interval, missed) = self.in_force();
        interval * missed
    }
}

/// How a replica handles the log entries that it receives.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum LogRules {
    /// The replica refuses lower terms, adopts higher ones, and truncates only a suffix that differs from the primary's
    /// log.
    Corrected,
    /// The replica follows a published sample. It accepts lower terms and does not compare the preceding entry. It
    /// never updates its own term, so every entry of a later term truncates the log.
    AsPrinted,
}

/// The version information that is stored with a value to decide which value is newer.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Versions {
    /// A version vector has one counter per node. Concurrent writes are detected and kept as a conflict.
    Vector,
    /// A single integer is used, as in a published sample. The larger version wins, and the other write is lost.
    Scalar,
}

/// Which nodes accept writes.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Writers {
    /// Only the primary accepts writes.
    Primary,
    /// Every data node accepts writes. Both sides of a partition stay available, and their data is merged afterwards.
    Anywhere,
}

/// Which nodes answer reads.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Consistency {
    /// The primary answers while it holds its lease.
    Strong,
    /// Any node answers from its local data.
    Eventual,
    /// Any node answers, provided that it has seen everything that the client has seen.
    Causal,
}

settings! {
    /// The settings of the data nodes.
    pub struct AgentSettings {
        /// What a write waits for before it is acknowledged.
        replication: Replication = Replication::Async,
        /// In sync mode, whether writes block while the synchronous set is empty (Patroni `synchronous_mode_strict`).
        sync_strict: bool = false,
        /// In sync mode, how long the primary waits for a silent replica before it removes it from the synchronous set.
        sync_timeout: Span = Span::secs(5),
        /// In sync mode, the desired number of replicas in the synchronous set.
        #[serde(skip)]
        sync_members: usize = 1,
        /// In async mode, how many bytes a candidate may be behind the primary's last published position (Patroni
        /// `maximum_lag_on_failover`).
        lag_max: Bytes = Bytes(1 << 20),
        /// Whether nodes keep a write-ahead log on disk. Without one, the state is kept in memory and saved every
        /// `snapshot_every`.
        wal: bool = true,
        /// How often a node without a write-ahead log saves its whole state.
        snapshot_every: Span = Span::secs(60),
        /// The lease of the primary.
        lease: LeaseSettings = LeaseSettings::default(),
        /// How the old primary is fenced before the new one starts.
        fence: Fence = Fence::Wait,
        /// How long fencing may take before the promotion is abandoned.
        fence_timeout: Span = Span::secs(60),
        /// Where the log is kept. A shared disk is a separate machine named `shared-disk`.
        storage: Storage = Storage::Own,
        /// What the shared disk checks before it accepts a write.
        disk_check: DiskCheck = DiskCheck::Epoch,
        /// The slots on the shared disk through which nodes are told to reset themselves. With `null`, they are not
        /// used.
        slots: Option<SlotSettings> = None,
        /// A watchdog beside each data node resets the host when the primary's process has not petted it for this long.
        /// With `null`, there is no watchdog.
        watchdog: Option<Span> = None,
        /// How a replica is chosen for promotion.
        election: ElectionRule = ElectionRule::Votes,
        /// Whether every promotion after the first needs an operator's `promote` command. Patroni never promotes a
        /// standby cluster automatically, because one site cannot know the state of the other.
        manual: bool = false,
        /// The range of the random wait before a candidate requests votes.
        #[serde(skip)]
        stand_wait: (Duration, Duration) = (Duration::from_millis(150), Duration::from_millis(300)),
        /// The node that should become the first primary. The other nodes give it a head start of a few seconds.
        #[serde(skip)]
        first_primary: Option<NodeId> = Some(NodeId(1)),
        /// How long a candidate waits for votes.
        #[serde(skip)]
        vote_window: Duration = Duration::from_secs(1),
        /// After its promotion, a node does not become a candidate again for this long.
        #[serde(skip)]
        cool_down: Duration = Duration::from_secs(2),
        /// A primary refuses writes after it has had no contact with a majority of the data nodes for this long. With
        /// `null`, only the lease decides.
        isolate_after: Option<Span> = None,
        /// The heartbeats between data nodes.
        heartbeat: HeartbeatSettings = HeartbeatSettings::default(),
        /// The failure detector that may depose a primary before its lease has expired. `heartbeat` requires
        /// `"fence": "power"`.
        detector: Detector = Detector::Monitor,
        /// If set, data nodes poll the coordination service at this interval. By default, the service notifies them of
        /// changes.
        keys_pull_every: Option<Span> = None,
        /// How a replica handles the log entries that it receives.
        log_rules: LogRules = LogRules::Corrected,
        /// Which nodes answer reads.
        consistency: Consistency = Consistency::Strong,
        /// Which nodes accept writes. With `anywhere`, there is no primary, coordination service, monitor or router.
        /// Only lists are then supported, and `strong` reads are served as `eventual`.
        writers: Writers = Writers::Primary,
        /// How nodes decide which value is newer when `writers` is `anywhere`.
        versions: Versions = Versions::Vector,
        /// The number of log entries that a new primary replays per second.
        replay_per_second: u64 = 1_000_000,
    }
}

/// How a client of the coordination service waits for its proposals.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Proposals {
    /// Each proposal has an id, which its reply repeats. Without a reply, the result is unknown, and the proposal is
    /// retried with the same id.
    Corrected,
    /// All proposals share one acknowledgement channel, as in a published sample. The oldest pending proposal takes the
    /// next acknowledgement, even if it belongs to another. A late reply counts as a failure, although the proposal may
    /// still commit.
    AsPrinted,
}

settings! {
    /// The settings of the coordination service.
    #[derive(Copy)]
    pub struct CoordinationSettings {
        /// How often the leader looks for expired leases (500 ms in etcd).
        #[serde(skip)]
        expiry_scan: Duration = Duration::from_millis(500),
        /// Whether leases keep their remaining time when the leader changes. If not, they restart with their full time
        /// to live, as in etcd without checkpoints.
        lease_checkpoint: bool = false,
        /// The service whose lease behaviour is modelled.
        "lease_semantics" => semantics: LeaseSemantics = LeaseSemantics::Etcd,
        /// How clients of the coordination service wait for their proposals.
        proposals: Proposals = Proposals::Corrected,
        /// How long a client of the coordination service waits for a reply before it asks another member.
        "proposal_timeout" => request_timeout: Span = Span::secs(2),
    }
}

settings! {
    /// The settings of routers and clients.
    #[derive(Copy)]
    pub struct RoutingSettings {
        /// If set, routers poll for the primary at this interval. By default, they are notified of a new primary at
        /// once.
        "route_pull_every" => pull_every: Option<Span> = None,
        /// A client's first delay before a retry. The delay doubles up to `back_off_max`.
        #[serde(skip)]
        back_off: Duration = Duration::from_millis(50),
        /// A client's longest delay before a retry.
        #[serde(skip)]
        back_off_max: Duration = Duration::from_secs(1),
        /// The maximum number of clients that a data node serves at a time. Further clients are refused until one
        /// leaves. `0` means no limit.
        max_connections: u32 = 0,
        /// The number of consecutive errors that open a client's circuit breaker. `0` disables the breaker.
        breaker_errors: u32 = 0,
        /// How long the circuit breaker stays open.
        breaker_open: Span = Span::secs(30),
        /// How long a client waits for the first answer of a node before it asks the router again.
        "client_silence" => silence: Span = Span::secs(1),
    }
}

/// Which data node backups are read from.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum SourceChoice {
    /// Backups are read from the primary.
    Primary,
    /// Backups are read from the data node after the primary. The primary's clients are not disturbed, but the data is
    /// slightly older.
    Replica,
}

/// How change data capture (CDC) readers learn of changes.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum CaptureBy {
    /// Readers follow the log, and see every change in order.
    Log,
    /// Readers use a table that triggers fill in each write's transaction. They see every change, but each write takes
    /// longer.
    Trigger,
    /// Readers poll for timestamps later than the newest that they have seen. They miss removals, and changes within
    /// the same millisecond.
    Time,
}

settings! {
    /// The change data capture (CDC) readers, which are named `cdc`, `cdc-2`, ...
    #[derive(Copy)]
    #[schemars(rename = "Capture")]
    pub struct CaptureSettings {
        /// How the readers learn of changes.
        by: CaptureBy = CaptureBy::Log,
        /// The number of readers.
        readers: u8 = 1,
        /// Whether all readers present the same id to the source, which serves only the newest session of each id (like
        /// MySQL's `server_id`).
        same_id: bool = false,
        /// The time that a trigger adds to each write.
        trigger_cost: Span = Span::millis(1),
    }
}

settings! {
    /// The settings of backups: chains of base, delta and checkpoint backups in an object store, log archiving, and
    /// restores.
    #[schemars(rename = "Backup")]
    pub struct BackupSettings {
        /// The number of backup agents. If there are two, both follow the schedule.
        agents: u8 = 1,
        /// The time between two backups.
        every: Span = Span::secs(20),
        /// If set, a backup is taken once a day at this time after midnight (`2h` is 02:00), and `every` is ignored. A
        /// simulation starts at midnight.
        #[serde(skip_serializing_if = "Option::is_none")]
        daily_at: Option<Span> = None,
        /// What happens when a backup is due before the previous one has finished.
        overlap: Overlap = Overlap::Skip,
        /// The data node that backups are read from.
        source: SourceChoice = SourceChoice::Primary,
        /// How a backup deals with writes that happen during the copy.
        snapshot: Snapshot = Snapshot::Consistent,
        /// How a delta backup finds the blocks that have changed.
        finding: Finding = Finding::Position,
        /// One in this many backups is a base backup. With `0`, only the first one is.
        base_every: u32 = 7,
        /// One in this many backups is a checkpoint. With `0`, none is.
        checkpoint_every: u32 = 0,
        /// The number of blocks that are copied between two saves of the backup's progress.
        group: u32 = 4,
        /// After this many consecutive deltas, the chain is merged into a new base in the store, without reading the
        /// source. `0` means never.
        #[serde(skip_serializing_if = "is_zero")]
        merge_after: u32 = 0,
        /// The number of backup chains to keep.
        keep_chains: u32 = 4,
        /// How often the log is archived. `null` disables archiving.
        archive_every: Option<Span> = Some(Span::secs(1)),
        /// If more log than this waits to be archived, it is dropped and reported as archived (pgBackRest
        /// `archive-push-queue-max`). With `null`, nothing is dropped.
        #[serde(skip_serializing_if = "Option::is_none")]
        archive_queue_max: Option<Bytes> = None,
        /// The maximum number of bytes per second that a backup copies. `null` means no limit.
        #[serde(skip_serializing_if = "Option::is_none")]
        bandwidth: Option<Bytes> = None,
        /// How long the source's process is busy reading one block.
        read_cost: Span = Span(Duration::from_micros(200)),
        /// Whether a change data capture (CDC) reader also follows the log.
        cdc: bool = false,
        /// The method and number of change data capture readers.
        #[serde(skip_serializing_if = "Option::is_none")]
        capture: Option<CaptureSettings> = None,
        /// How much of every 100 ms the source may spend on reading for backups. `null` means no limit.
        #[serde(skip_serializing_if = "Option::is_none")]
        cpu_quota: Option<Span> = None,
        /// The CPU time in every 100 ms that reading for backups requests while clients also need the processor
        /// (Kubernetes `requests.cpu`). The data process requests one whole processor.
        #[serde(skip_serializing_if = "Option::is_none")]
        cpu_request: Option<Span> = None,
        /// The memory limit of a backup agent. An agent that exceeds it is killed and restarted after 10 s. `null`
        /// means no limit.
        #[serde(skip_serializing_if = "Option::is_none")]
        memory_limit: Option<Bytes> = None,
        /// The maximum number of log bytes that are archived at a time. `null` means no limit.
        #[serde(skip_serializing_if = "Option::is_none")]
        archive_piece: Option<Bytes> = None,
        /// Whether an agent writes only while it holds the repository's lease.
        writer_lease: bool = true,
        /// Whether the source reports a digest of its state at the end of a backup. A restore that produces a different
        /// state is then refused.
        state_digest: bool = true,
        /// How often a test restore runs. With `null`, restores run only on request.
        #[serde(skip_serializing_if = "Option::is_none")]
        drill_every: Option<Span> = None,
        #[serde(flatten)]
        costs: Costs = Costs::default(),
    }
}

impl AgentSettings {
    /// Times of the slots of the shared disk. A reset can be written there even if no process watches them.
    pub fn slots(&self) -> SlotSettings {
        self.slots.unwrap_or_default()
    }
}

impl BackupSettings {
    /// When backups are due.
    pub fn schedule(&self) -> Schedule {
        self.daily_at.map_or(Schedule::Every(self.every.0), |at| Schedule::Daily(at.0))
    }
}

fn is_zero(count: &u32) -> bool {
    *count == 0
}

settings! {
    /// A change that is rolled out while the service runs. It is monitored, and rolled back if it harms the service.
    #[derive(Copy)]
    #[schemars(rename = "Rollout")]
    pub struct RolloutSettings {
        /// When the change is rolled out.
        at: Span = Span::secs(30),
        /// How long the new version keeps the primary's process busy for each write.
        write_cost: Span = Span::millis(60),
        /// The share of writes that fail with the new version.
        #[serde(skip_serializing_if = "is_never")]
        write_errors: Chance = Chance { ppm: 0 },
        /// The 99th percentile of latency that the service must not exceed.
        p99_limit: Span = Span::secs(1),
        /// The share of failed operations that the service must not exceed.
        errors_limit: Chance = Chance { ppm: 10_000 },
        /// The time window over which latency and errors are measured.
        #[serde(skip)]
        window: Duration = Duration::from_secs(10),
        /// For how long after the rollout a problem is attributed to the change.
        recent: Span = Span::secs(120),
    }
}

fn is_never(chance: &Chance) -> bool {
    chance.ppm == 0
}

/// All settings of a run.
#[derive(Clone, Debug, PartialEq)]
pub struct AgentConfig {
    pub cluster: Cluster,
    pub agent: AgentSettings,
    pub coordination: CoordinationSettings,
    pub health: HealthSettings,
    pub routing: RoutingSettings,
    /// A change that is rolled out; `None`: none is.
    pub rollout: Option<RolloutSettings>,
    /// Backups; `None`: there are none.
    pub backup: Option<BackupSettings>,
    /// Sessions carry only what their port is for; off: any message is taken from anybody.
    pub least_privilege: bool,
    /// Historical faults, all off by default.
    pub quirks: Quirks,
}

impl AgentConfig {
    /// The default settings for a cluster.
    pub fn new(cluster: Cluster) -> Self {
        AgentConfig {
            cluster,
            agent: AgentSettings::default(),
            coordination: CoordinationSettings::default(),
            health: HealthSettings::default(),
            routing: RoutingSettings::default(),
            rollout: None,
            backup: None,
            least_privilege: true,
            quirks: Quirks::default(),
        }
    }

    /// How a data node bears with its member of the coordination service, where single requests do not decide: ZooKeeper's
    /// clients have a share of the session for each member, and two thirds of it once they are connected.
    pub fn patience(&self) -> Option<LinkTimeouts> {
        let ttl = self.agent.lease.ttl.0.as_millis() as u64;
        let members = (self.cluster.coordination.len() as u64).max(1);
        let (connect, read) = (Duration::from_millis(ttl / members), Duration::from_millis(ttl * 2 / 3));
        self.coordination.semantics.follower_silence().map(|_| LinkTimeouts { connect, read })
    }

    /// How many data nodes are a majority.
    pub fn majority(&self) -> usize {
        self.cluster.data.len() / 2 + 1
    }
}

pub const HEARTBEAT_PORT: u16 = 5405;
/// Port on which a primary waits for its replicas.
pub const REPLICATION_PORT: u16 = 7688;
/// Port on which votes are asked for.
pub const PEER_PORT: u16 = 7689;
/// Port of a data node for clients.
pub const CLIENT_PORT: u16 = 7687;
/// Port of the health checks.
pub const HEALTH_PORT: u16 = 8008;
/// Port of the coordination service for its clients.
pub const COORDINATION_PORT: u16 = 2379;
/// Port of the coordination service for its members.
pub const RAFT_PORT: u16 = 2380;
pub const ROUTE_PORT: u16 = 7690;
/// Port of the power switch.
pub const FENCE_PORT: u16 = 623;
pub const MONITOR_PORT: u16 = 9115;

/// Port of a data node for backups.
pub const BACKUP_PORT: u16 = 7691;
/// Port of a data node for a restorer that brings a state.
pub const SEED_PORT: u16 = 7692;
/// Port of an object store.
pub const STORE_PORT: u16 = 9000;
/// Port of an object store for those who may only read.
pub const RESTORE_PORT: u16 = 9001;
/// Port of an object store and of a restorer for operators.
pub const OPERATOR_PORT: u16 = 9002;
/// Port of the watchdog beside a data node.
pub const WATCHDOG_PORT: u16 = 7;
/// Port of a data node for the keeper beside it.
pub const KEEPER_PORT: u16 = 7693;

/// Port of the shared disk (iSCSI).
pub const DISK_PORT: u16 = 3260;

/// Another port of the same host.
pub(super) trait AtPort {
    fn at_port(self, port: u16) -> SocketAddrV4;
}

impl AtPort for SocketAddrV4 {
    fn at_port(self, port: u16) -> SocketAddrV4 {
        SocketAddrV4::new(*self.ip(), port)
    }
}
