//! A data instance holds the graph, and acts as MAIN or as a replica as the coordinators direct.
//!
//! ```text
//!                      PromoteToMain(uuid): new epoch, replicas registered, then writing enabled
//!   REPLICA(uuid) ────────────────────────────────────────────────────────────────────▶ MAIN(uuid)
//!        ▲  SwapMainUuid: follow another                                                    │
//!        └──────────────── DemoteMainToReplica(uuid): waits for running writes ─────────────┘
//! ```
//!
//! A restarted MAIN is still MAIN, but accepts no writes until the coordinators have confirmed it. A restarted replica
//! follows no MAIN until a coordinator names one.
//!
//! This file contains the lifecycle and the code that both roles share. The rest is in submodules:
//!
//! - `bolt` serves clients, and `management` serves coordinators.
//! - `commit` commits transactions on MAIN.
//! - `databases` creates and drops databases.
//! - `main_side` is MAIN's side of replication, and `replica_side` is the replica's side.
//! - `analytical_mode` handles bulk imports.
//! - `memory` enforces the memory limit.
//! - `snapshots` creates and restores snapshots.
//! - `standalone` handles deployments without coordinators.

mod analytical_mode;
mod bolt;
mod commit;
mod databases;
mod main_side;
mod management;
mod memory;
mod replica_side;
mod snapshots;
mod standalone;

pub(super) use standalone::DIVERGED;

use super::catalog::Catalog;
use super::message::{Bolt, Call, Message, ReplicaConfig, Return};
use super::metrics::{Metrics, Readiness};
use super::quirks::Quirks;
use super::settings::InstanceSettings;
use super::state::{InstanceId, Uuid};
use super::storage::{Committed, DATABASES_MAX, EpochId, Identity, Storage, StorageConfig};
use super::version::Version;
use super::{Channel, Kind, Memgraph, Timer};
use crate::contract::*;
use crate::graph::{Change, Vertex};
use crate::units::Bytes;
use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;
use commit::Commits;
use databases::SystemChange;
use firedrill_contract::terms::CompactSort;
use main_side::{ReplicaClient, ReplicaState};
use management::Promotion;
use snapshots::Restoration;

/// The result of a SYNC commit that a replica did not confirm. The transaction is committed in either case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SyncFailure {
    /// The client gets an error that reports the missing confirmation (up to 3.12).
    Error,
    /// The client gets success with a notification (since 3.13).
    Warning,
}

/// The error for a write to an instance that is not a writeable MAIN.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ErrorCode {
    /// Memgraph's own client error. Drivers neither retry nor remove the server from their routing table.
    Memgraph,
    /// Neo4j's `NotALeader`. Drivers retry and remove the server from their routing table.
    Neo4j,
}

/// Settings of a data instance.
#[derive(Clone, Debug)]
pub struct InstanceConfig {
    /// The release of Memgraph.
    pub version: Version,
    /// The release that it runs once it was restarted, if another.
    pub upgrade_to: Option<Version>,
    pub options: InstanceSettings,
    /// `--memory-limit`.
    pub memory_limit: Option<Bytes>,
    /// Work to replay one transaction in a recovery.
    pub replay_cost: Duration,
    pub quirks: Quirks,
    /// Without coordinators: this instance, and all instances as they are registered. The first one begins as MAIN.
    pub standalone: Option<(InstanceId, Vec<ReplicaConfig>)>,
}

impl Default for InstanceConfig {
    fn default() -> Self {
        InstanceConfig {
            version: Version::default(),
            upgrade_to: None,
            options: InstanceSettings::default(),
            memory_limit: None,
            replay_cost: Duration::from_micros(10),
            quirks: Quirks::default(),
            standalone: None,
        }
    }
}

/// MAIN's own state.
#[derive(Clone, Debug)]
struct Main {
    writing: bool,
    /// The coordinators have confirmed it since the process began.
    confirmed: bool,
    replicas: Vec<ReplicaClient>,
    /// One for each database.
    tenants: Vec<Tenant>,
    promotion: Option<Promotion>,
    /// A transaction that will never end holds on to its access.
    access_held: bool,
    /// A demotion that waits for running writes.
    demotion: Option<(SessionId, Uuid)>,
    /// A snapshot that is to be restored when no transaction runs.
    restoration: Option<Restoration>,
    change: Option<SystemChange>,
}

/// MAIN's own state of a database. Each has its own lock, so that its commits wait for no others.
#[derive(Clone, Debug)]
struct Tenant {
    next_timestamp: u64,
    commits: Commits,
}

impl Tenant {
    fn new(storage: &Storage, advance: u64) -> Self {
        let next_timestamp = (storage.timestamp() + advance).max(1);
        Tenant { next_timestamp, commits: Commits::default() }
    }
}

/// What the instance is.
#[derive(Clone, Debug)]
enum State {
    Main(Box<Main>),
    Replica {
        /// Prepared and not decided: one at a time, whatever its database.
        prepared: Option<Arc<Committed>>,
    },
}

/// A transaction that a client has begun: its changes so far.
type Open = Vec<Change>;

#[derive(Clone, Debug)]
pub struct Instance {
    config: InstanceConfig,
    /// By their places in the catalog; those of dropped ones are empty.
    databases: Vec<Storage>,
    catalog: Arc<Catalog>,
    /// As replica: the MAIN that told us of them.
    catalog_of: Uuid,
    /// Where the keys of workloads are, unless that database was dropped.
    homes: Vec<Option<usize>>,
    uuid: Uuid,
    state: State,
    open: BTreeMap<SessionId, Open>,
    /// Clients whose transaction was aborted, and who have not heard of it.
    aborted: BTreeSet<SessionId>,
    /// The database of each connection that chose one.
    using: BTreeMap<SessionId, usize>,
    /// The database that a connection last worked in, if not the default one.
    visits: BTreeMap<SessionId, usize>,
    /// As the coordinators told it.
    deltas_batch_progress_size: u64,
    /// As replica: when our MAIN was last heard, and how far it was then; unknown until it has said so.
    heard_main: Option<LocalTime>,
    main_timestamps: Vec<u64>,
    /// As MAIN: replicas that had diverged and were copied in full.
    resets: u64,
    /// It has reported that it refuses what its MAIN sends, for lack of memory.
    is_full: bool,
    /// Data are being loaded: no port is open.
    loading: bool,
    /// A commit and a demotion wait for each other ([`Quirks::demotion_deadlocks`]).
    deadlocked: bool,
    announced: (Option<Role>, Option<bool>, Option<u64>),
}

impl Instance {
    /// An instance that has not started.
    pub fn new(config: InstanceConfig) -> Self {
        let catalog = Catalog::new(&config.options.databases);
        Instance {
            main_timestamps: alloc::vec![u64::MAX; catalog.len()],
            databases: (0..catalog.len()).map(|_| Storage::default()).collect(),
            catalog: Arc::new(catalog),
            catalog_of: Uuid::default(),
            homes: Vec::new(),
            config,
            uuid: Uuid::default(),
            state: State::Replica { prepared: None },
            open: BTreeMap::new(),
            aborted: BTreeSet::new(),
            using: BTreeMap::new(),
            visits: BTreeMap::new(),
            deltas_batch_progress_size: 100_000,
            heard_main: None,
            resets: 0,
            is_full: false,
            loading: false,
            deadlocked: false,
            announced: (None, None, None),
        }
    }

    /// The storage of its first database, for tests and tools.
    pub fn storage(&self) -> &Storage {
        &self.databases[0]
    }

    /// The place of a vertex's database: workloads spread their keys over all of them. None: it was dropped.
    fn home_of(&self, vertex: Vertex) -> Option<usize> {
        self.homes[(vertex.0 % self.homes() as u64) as usize]
    }

    fn main(&mut self) -> Option<&mut Main> {
        match &mut self.state {
            State::Main(main) => Some(main),
            State::Replica { .. } => None,
        }
    }

    fn is_main(&self) -> bool {
        matches!(self.state, State::Main(_))
    }

    fn is_writable(&self) -> bool {
        matches!(&self.state, State::Main(main)
            if main.writing && main.demotion.is_none() && !self.deadlocked && !self.loading)
    }

    fn save(&self, cx: &mut Cx<'_, Memgraph>) {
        let is_replica = !self.is_main();
        self.catalog.places().for_each(|db| self.databases[db].save_identity(cx, is_replica, self.uuid));
    }

    /// Tells the observers what changed.
    fn announce(&mut self, cx: &mut Cx<'_, Memgraph>) {
        let role = self.role();
        if self.announced.0.replace(role) != Some(role) {
            cx.observe(Observation::Role(role));
        }
        if self.announced.2.replace(self.uuid.number) != Some(self.uuid.number) {
            cx.observe(Observation::Epoch(self.uuid.number));
        }
        let writable = self.is_writable();
        if self.announced.1.replace(writable) != Some(writable) {
            cx.observe(Observation::Writable(writable));
        }
    }

    fn role(&self) -> Role {
        match &self.state {
            _ if self.loading => Role::Joining,
            State::Main(main) if main.confirmed => Role::Primary,
            State::Main(_) => Role::Joining,
            State::Replica { .. } => Role::Replica,
        }
    }

    /// Becomes a replica of this MAIN, whatever it was. Writes that wait are aborted.
    fn become_replica(&mut self, cx: &mut Cx<'_, Memgraph>, uuid: Uuid) {
        let starting = self.abort_commits(cx);
        if let State::Main(main) = &mut self.state {
            main.replicas.iter_mut().for_each(|replica| replica.rpc.shut(cx));
            cx.cancel_timer(Timer::Heartbeat);
            cx.cancel_timer(Timer::Access);
            if main.restoration.is_some() {
                cx.cancel_timer(Timer::Restore);
            }
        }
        self.state = State::Replica { prepared: None };
        self.follow(uuid);
        self.save(cx);
        self.announce(cx);
        for (session, bolt) in starting {
            self.serve(cx, session, bolt);
        }
    }

    fn random_uuid(cx: &mut Cx<'_, Memgraph>) -> Uuid {
        Uuid { number: 0, random: cx.random().between(1, u64::MAX) }
    }
}

impl Main {
    /// Each database goes on from its last timestamp, a step further if `advance` says so.
    fn new(databases: &[Storage], advance: u64) -> Self {
        Main {
            writing: false,
            confirmed: false,
            replicas: Vec::new(),
            tenants: databases.iter().map(|storage| Tenant::new(storage, advance)).collect(),
            promotion: None,
            access_held: false,
            demotion: None,
            restoration: None,
            change: None,
        }
    }

    /// A new database, of which no replica has anything.
    fn add_database(&mut self, storage: &Storage) {
        self.tenants.push(Tenant::new(storage, 0));
        self.replicas.iter_mut().for_each(ReplicaClient::add_database);
    }

    /// Something is being committed in any database.
    fn is_committing(&self) -> bool {
        self.tenants.iter().any(|tenant| tenant.commits.is_busy())
    }

    fn replica(&mut self, session: SessionId) -> Option<usize> {
        self.replicas.iter().position(|replica| replica.rpc.has(session))
    }
}

impl Node<Memgraph> for Instance {
    fn start(&mut self, cx: &mut Cx<'_, Memgraph>, disk: &DiskImage<Memgraph>) {
        cx.observe(Observation::Gauge { name: "replica_resets", value: 0 });
        let identity = self.recover_storage(disk);
        if identity.is_some() {
            self.config.version = self.config.upgrade_to.unwrap_or(self.config.version);
            if !self.config.options.recovers_data {
                self.forget_data(cx);
            } else if let Some(load) = self.config.options.load {
                self.loading = true;
                let written = self.databases.iter().map(|storage| storage.graph().size()).sum();
                cx.set_timer(Timer::Loaded, load.takes(written));
            }
        }
        match identity {
            identity if self.is_standalone() => self.start_standalone(cx, identity, disk),
            // Follows no MAIN until a coordinator names one.
            Some(identity) if identity.is_replica => {
                self.uuid = Self::random_uuid(cx);
                self.state = State::Replica { prepared: None };
            }
            Some(identity) => {
                self.uuid = identity.uuid;
                self.state = State::Main(Box::new(Main::new(&self.databases, 1)));
            }
            // A new instance is a MAIN of its own that takes no writes.
            None => {
                self.uuid = Self::random_uuid(cx);
                let epoch = EpochId(cx.random().between(1, u64::MAX));
                self.databases.iter_mut().for_each(|storage| storage.begin_epoch(epoch));
                self.state = State::Main(Box::new(Main::new(&self.databases, 0)));
                self.save(cx);
            }
        }
        self.announce(cx);
    }

    fn on_open(&mut self, cx: &mut Cx<'_, Memgraph>, session: SessionId, opened: Opened<Kind>) {
        match opened {
            Opened::Dialled => {
                if let Some(main) = self.main()
                    && let Some(at) = main.replica(session)
                {
                    main.replicas[at].rpc.opened(cx);
                }
            }
            Opened::Accepted { .. } if self.loading => cx.close(session),
            // The replication server listens only while we are a replica.
            Opened::Accepted { kind: Kind::Replication, .. } if self.is_main() => cx.close(session),
            Opened::Accepted { .. } => {}
        }
    }

    fn on_message(&mut self, cx: &mut Cx<'_, Memgraph>, session: SessionId, message: Message) {
        if self.deadlocked {
            return;
        }
        match message {
            Message::Bolt(bolt) => self.on_bolt(cx, session, bolt),
            Message::Call(call) => self.on_call(cx, session, call),
            Message::Return(answer) => self.on_return(cx, session, answer),
            Message::Get(path) => self.on_get(cx, session, &path),
            Message::Answer(_) | Message::Raft(_) | Message::Page { .. } => {}
        }
    }

    fn on_close(&mut self, cx: &mut Cx<'_, Memgraph>, session: SessionId, closed: Closed) {
        self.open.remove(&session);
        self.aborted.remove(&session);
        self.using.remove(&session);
        self.visits.remove(&session);
        if let Some(main) = self.main() {
            main.tenants.iter_mut().for_each(|tenant| tenant.commits.forget(session));
        }
        if let Some(main) = self.main()
            && let Some(at) = main.replica(session)
        {
            let failed = main.replicas[at].rpc.failed(cx);
            self.on_replica_failed(cx, at, failed, closed == Closed::Unresolved);
        }
        self.transaction_ended(cx);
    }

    fn on_timer(&mut self, cx: &mut Cx<'_, Memgraph>, timer: Timer) {
        if self.deadlocked {
            return;
        }
        match timer {
            Timer::Loaded => {
                self.loading = false;
                self.announce(cx);
            }
            Timer::Heartbeat => self.on_heartbeat_timer(cx),
            Timer::Access => self.on_access_timeout(cx),
            Timer::Restore => self.on_restore_timeout(cx),
            Timer::Rpc(Channel::Replica(id)) => {
                if let Some(main) = self.main()
                    && let Some(at) = main.replicas.iter().position(|replica| replica.config.id == id)
                    && main.replicas[at].rpc.is_overdue(cx)
                {
                    let failed = main.replicas[at].rpc.failed(cx);
                    self.on_replica_failed(cx, at, failed, false);
                }
            }
            _ => {}
        }
    }

    fn inspect(&self) -> Vec<Inspection> {
        let (role, epoch) = (self.role(), self.uuid.number);
        let mut state: Vec<_> =
            self.catalog.places().flat_map(|db| self.databases[db].graph().elements()).collect();
        state.compact_sort_by_key(|(key, _)| *key);
        alloc::vec![Inspection { shard: Shard(0), role, epoch, state }]
    }

    fn unfinished(&self) -> Vec<Unfinished> {
        let State::Main(main) = &self.state else { return Vec::new() };
        let recovers = |replica: &&ReplicaClient| {
            replica.progress.iter().any(|progress| progress.state == ReplicaState::Recovery)
        };
        let behind = main.replicas.iter().filter(recovers).count();
        let behind =
            (behind > 0).then(|| Unfinished::UnderWay(alloc::format!("replicas in recovery: {behind}")));
        let diverged = main.replicas.iter().filter(|replica| replica.has_diverged()).map(|replica| {
            Unfinished::GivenUp(alloc::format!(
                "instance_{} is not replicated to: {DIVERGED}",
                replica.config.id.0
            ))
        });
        behind.into_iter().chain(diverged).collect()
    }
}

impl Instance {
    /// Reads what is on disk; gives back who the instance was.
    fn recover_storage(&mut self, disk: &DiskImage<Memgraph>) -> Option<Identity> {
        self.recover_catalog(disk);
        let recover = |db| match self.catalog.has(db) {
            true => Storage::recover(self.storage_config(db as u16), disk),
            false => (Storage::new(self.storage_config(db as u16)), None),
        };
        let (databases, identities): (Vec<_>, Vec<_>) = (0..self.catalog.len()).map(recover).unzip();
        self.databases = databases;
        self.main_timestamps.resize(self.databases.len(), u64::MAX);
        identities.into_iter().next().flatten()
    }

    /// `--data-recovery-on-startup=false`: the files are moved aside, and each database begins empty, in a new epoch.
    fn forget_data(&mut self, cx: &mut Cx<'_, Memgraph>) {
        cx.observe(Observation::Note(
            "an instance started without its data (`--data-recovery-on-startup=false`)".into(),
        ));
        let epoch = EpochId(cx.random().between(1, u64::MAX));
        for storage in &mut self.databases {
            storage.begin_epoch(epoch);
            storage.reset(cx);
        }
    }

    fn storage_config(&self, database: u16) -> StorageConfig {
        StorageConfig {
            database,
            wal_flush_every: self.config.options.wal_flush_every,
            snapshot_every: self.config.options.snapshot_every,
            empty_epochs: self.config.quirks.epochs_without_changes,
        }
    }

    /// MAIN must have spoken so lately for a replica to be ready: three of its heartbeats.
    const HEARD_WITHIN: Duration = Duration::from_secs(3);

    /// Ready: a MAIN that takes writes, or a replica that has all that its MAIN had when it last spoke.
    fn readiness(&self, now: LocalTime) -> Readiness {
        let recent = self.heard_main.is_some_and(|heard| now.since(heard) <= Self::HEARD_WITHIN);
        let (role, lacks) = match &self.state {
            State::Main(_) if self.is_writable() => ("main", None),
            State::Main(_) => ("main", Some("takes no writes")),
            State::Replica { .. } if !recent => ("replica", Some("does not hear its main")),
            State::Replica { .. } if self.is_behind_main() => ("replica", Some("is behind its main")),
            State::Replica { .. } => ("replica", None),
        };
        Readiness { role, lacks }
    }

    fn is_behind_main(&self) -> bool {
        self.databases.iter().zip(&self.main_timestamps).any(|(storage, main)| storage.timestamp() < *main)
    }

    fn on_get(&self, cx: &mut Cx<'_, Memgraph>, session: SessionId, path: &str) {
        let lags = self.lags();
        let behind = lags.iter().filter(|(_, lags)| lags.iter().any(|lag| *lag > 0)).count() as u64;
        let sum = |of: fn(&Storage) -> u64| self.databases.iter().map(of).sum::<u64>();
        let gauges = [
            ("is_main", u64::from(self.is_main())),
            ("writable", u64::from(self.is_writable())),
            ("committed_transactions", sum(Storage::committed)),
            ("last_durable_timestamp", self.databases[0].timestamp()),
            ("vertex_count", sum(|storage| storage.graph().vertex_count() as u64)),
            ("edge_count", sum(|storage| storage.graph().edge_count() as u64)),
            ("replicas", lags.len() as u64),
            ("replicas_behind", behind),
            ("replica_resets", self.resets),
        ];
        Metrics::default().serve(cx, session, path, &self.readiness(cx.now()), &gauges);
    }

    /// Follows this MAIN from now on; how far it is, it has not said.
    fn follow(&mut self, uuid: Uuid) {
        if self.uuid != uuid {
            self.heard_main = None;
            self.main_timestamps.fill(u64::MAX);
        }
        self.uuid = uuid;
    }

    /// Our MAIN said how far it is.
    fn hear_main(&mut self, now: LocalTime, database: usize, timestamp: u64) {
        (self.heard_main, self.main_timestamps[database]) = (Some(now), timestamp);
    }

    fn on_return(&mut self, cx: &mut Cx<'_, Memgraph>, session: SessionId, answer: Return) {
        if let Some(main) = self.main()
            && let Some(at) = main.replica(session)
            && let Some(purpose) = main.replicas[at].rpc.answered(cx, &answer)
        {
            self.on_replica_answer(cx, at, purpose, answer);
        }
    }
}
