//! This module is MAIN's side of replication. It tracks each replica, sends heartbeats, and recovers replicas that lag
//! or have diverged.

use super::super::message::ReplicaConfig;
use super::super::rows::{Cell, Rows};
use super::super::rpc::Rpc;
use super::super::state::Mode;
use super::super::storage::StoredGraph;
use super::*;
use alloc::collections::VecDeque;

/// MAIN pings its replicas so often.
const HEARTBEAT: Duration = Duration::from_secs(1);
/// So many failures in a row make a replica's state unknown.
const MISSES_MAX: u8 = 3;

/// What MAIN knows of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReplicaState {
    Ready,
    /// A transaction is on its way.
    Replicating,
    /// Unknown: the next heartbeat or commit has a look.
    MaybeBehind,
    /// It is being sent what it lacks.
    Recovery,
    /// It has transactions that MAIN lacks, and without coordinators nothing resets it.
    Diverged,
}

impl ReplicaState {
    fn name(self) -> &'static str {
        match self {
            ReplicaState::Ready => "ready",
            ReplicaState::Replicating => "replicating",
            ReplicaState::MaybeBehind => "invalid",
            ReplicaState::Recovery => "recovery",
            ReplicaState::Diverged => "diverged",
        }
    }
}

/// What a request to a replica is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    Beat,
    /// How far is it with this database?
    Check(usize),
    /// Without coordinators: MAIN itself tells the replica to follow it.
    Accept,
    /// First step of registering it: databases and users.
    Introduce,
    /// Which databases there are, after one was created.
    System,
    /// Then, for each database: how far is it?
    Register(usize),
    /// The transaction of a database with this timestamp.
    Prepare(usize, u64),
    /// The decision on it.
    Finalize(usize, u64),
    Recover(usize),
}

/// What a replica said of a database.
#[derive(Clone, Copy, Debug)]
struct Told {
    ok: bool,
    timestamp: u64,
    epoch: EpochId,
    committed: u64,
}

/// How far a replica is with a database.
#[derive(Clone, Debug)]
pub(super) struct Progress {
    pub(super) state: ReplicaState,
    /// Transactions that it is known to have.
    pub(super) known_committed: u64,
    /// It was in sync up to here while a transaction was being committed: what that means is seen when it has ended.
    settling: Option<u64>,
    /// What is left of its recovery.
    steps: VecDeque<Call>,
}

impl Progress {
    fn unknown() -> Self {
        Progress {
            state: ReplicaState::MaybeBehind,
            known_committed: 0,
            settling: None,
            steps: VecDeque::new(),
        }
    }
}

/// A replica, as MAIN sees it.
#[derive(Clone, Debug)]
pub(super) struct ReplicaClient {
    pub(super) config: ReplicaConfig,
    pub(super) rpc: Rpc<Purpose>,
    /// Database by database: they share the connection, and nothing else.
    pub(super) progress: Vec<Progress>,
    misses: u8,
    /// Who asked for its registration, if that was not a promotion.
    pub(super) registrar: Option<SessionId>,
    /// It was told which databases there are.
    pub(super) knows_databases: bool,
}

impl ReplicaClient {
    pub(super) fn new(config: ReplicaConfig, databases: usize) -> Self {
        let (channel, endpoint) = (Channel::Replica(config.id), config.address.endpoint());
        ReplicaClient {
            rpc: Rpc::new(channel, endpoint, Kind::Replication),
            config,
            progress: (0..databases).map(|_| Progress::unknown()).collect(),
            misses: 0,
            registrar: None,
            knows_databases: true,
        }
    }

    pub(super) fn has_diverged(&self) -> bool {
        self.progress.iter().any(|progress| progress.state == ReplicaState::Diverged)
    }

    pub(super) fn add_database(&mut self) {
        self.progress.push(Progress::unknown());
    }
}

impl Instance {
    pub(super) fn on_heartbeat_timer(&mut self, cx: &mut Cx<'_, Memgraph>) {
        let Some(main) = self.main() else { return };
        // A stream that was begun holds the connection, also before its end is sent.
        let free = |replica: &&mut ReplicaClient| {
            let is_replicating = |progress: &Progress| progress.state == ReplicaState::Replicating;
            !replica.rpc.is_busy() && !replica.progress.iter().any(is_replicating)
        };
        for replica in main.replicas.iter_mut().filter(free) {
            replica.rpc.call(cx, Purpose::Beat, Call::FrequentHeartbeat);
        }
        cx.set_timer(Timer::Heartbeat, HEARTBEAT);
    }

    /// Asks a replica of unknown state how far it is, unless its connection is in use.
    pub(super) fn check_replica(&mut self, cx: &mut Cx<'_, Memgraph>, at: usize, db: usize) {
        let call = self.heartbeat_call(db);
        let (exists, is_added) = (self.catalog.has(db), self.catalog.is_added(db));
        let Some(main) = self.main() else { return };
        let replica = &mut main.replicas[at];
        // It may have another database at this place.
        if !exists || is_added && !replica.knows_databases {
            return;
        }
        // Databases are asked about one after the other.
        let is_check =
            |call: &Call| matches!(call, Call::Heartbeat { database, .. } if usize::from(*database) < db);
        let free = !replica.rpc.is_held() && replica.rpc.current().is_none_or(is_check);
        let asks = free && !replica.rpc.has_asked(Purpose::Check(db));
        if replica.progress[db].state == ReplicaState::MaybeBehind && asks {
            replica.rpc.call(cx, Purpose::Check(db), call);
        }
    }

    fn heartbeat_call(&self, db: usize) -> Call {
        let (epoch, timestamp) = (self.databases[db].epoch(), self.databases[db].timestamp());
        Call::Heartbeat { uuid: self.uuid, database: db as u16, epoch, timestamp }
    }

    pub(super) fn introduce(&mut self, cx: &mut Cx<'_, Memgraph>, at: usize) {
        let call = self.system_call();
        let Some(main) = self.main() else { return };
        main.replicas[at].rpc.call(cx, Purpose::Introduce, call);
    }

    pub(super) fn on_replica_answer(
        &mut self,
        cx: &mut Cx<'_, Memgraph>,
        at: usize,
        purpose: Purpose,
        answer: Return,
    ) {
        match (purpose, answer) {
            (Purpose::Prepare(db, timestamp), Return::Success(yes)) => {
                self.on_prepared(cx, at, (db, timestamp), yes);
            }
            (Purpose::Finalize(db, timestamp), Return::Success(yes)) => {
                self.on_finalized(cx, at, (db, timestamp), yes);
            }
            (Purpose::Beat, answer) => {
                if let Some(main) = self.main() {
                    main.replicas[at].misses = 0;
                    main.replicas[at].knows_databases &= answer == Return::Success(true);
                }
                self.catch_up_databases(cx, at);
                (0..self.databases.len()).for_each(|db| self.check_replica(cx, at, db));
            }
            (Purpose::Accept, answer) => self.on_accepted(cx, at, answer == Return::Success(true)),
            (Purpose::Introduce, answer) => {
                self.told_databases(cx, at, answer == Return::Success(true));
                self.ask_for_registration(cx, at, 0);
            }
            (Purpose::System, answer) => self.told_databases(cx, at, answer == Return::Success(true)),
            // Settled meanwhile.
            (Purpose::Check(db), _) if !self.is_doubtful(at, db) => {}
            (Purpose::Check(db), Return::Heartbeat { ok, timestamp, epoch, committed }) => {
                self.judge(cx, at, db, Told { ok, timestamp, epoch, committed });
            }
            (Purpose::Register(db), Return::Heartbeat { ok, timestamp, epoch, committed }) => {
                self.judge(cx, at, db, Told { ok, timestamp, epoch, committed });
                self.registered_database(cx, at, db, true);
            }
            (Purpose::Recover(db), Return::Recovered(Some(timestamp))) => {
                if !self.next_recovery_step(cx, at, db) {
                    self.recovered(cx, at, db, timestamp);
                }
            }
            (Purpose::Recover(db), _) => self.recovery_failed(cx, at, db),
            (Purpose::Prepare(..) | Purpose::Finalize(..) | Purpose::Check(_) | Purpose::Register(_), _) => {}
        }
    }

    pub(super) fn on_replica_failed(
        &mut self,
        cx: &mut Cx<'_, Memgraph>,
        at: usize,
        purpose: Option<Purpose>,
        unresolved: bool,
    ) {
        match purpose {
            None => {}
            Some(Purpose::Prepare(db, timestamp)) => self.on_prepared(cx, at, (db, timestamp), false),
            Some(Purpose::Finalize(db, timestamp)) => self.on_finalized(cx, at, (db, timestamp), false),
            Some(Purpose::Beat) => self.miss(at),
            Some(Purpose::Accept) => self.on_accepted(cx, at, false),
            Some(Purpose::Check(db)) => self.doubt(at, db),
            Some(Purpose::Recover(db)) => self.recovery_failed(cx, at, db),
            // Each step of a registration connects again: a black hole costs the connection timeout twice, and once more for each
            // further database (`ReplicationHandler::RegisterReplica_`).
            Some(Purpose::Introduce) => {
                self.told_databases(cx, at, false);
                self.ask_for_registration(cx, at, 0);
            }
            Some(Purpose::System) => self.told_databases(cx, at, false),
            Some(Purpose::Register(db)) => {
                self.doubt(at, db);
                self.registered_database(cx, at, db, !unresolved);
            }
        }
    }

    fn ask_for_registration(&mut self, cx: &mut Cx<'_, Memgraph>, at: usize, db: usize) {
        let call = self.heartbeat_call(db);
        if let Some(main) = self.main() {
            main.replicas[at].rpc.call(cx, Purpose::Register(db), call);
        }
    }

    /// The next database is asked about, or the replica is registered.
    fn registered_database(&mut self, cx: &mut Cx<'_, Memgraph>, at: usize, db: usize, resolved: bool) {
        let next = self.catalog.places().find(|next| *next > db);
        match next {
            Some(next) => self.ask_for_registration(cx, at, next),
            None if self.is_standalone() => self.answer_registration(cx, at),
            None => self.registered(cx, at, resolved),
        }
    }

    fn miss(&mut self, at: usize) {
        let Some(main) = self.main() else { return };
        let replica = &mut main.replicas[at];
        replica.misses = replica.misses.saturating_add(1);
        let in_sync = replica.progress.iter_mut().filter(|progress| progress.state == ReplicaState::Ready);
        if replica.misses >= MISSES_MAX {
            in_sync.for_each(|progress| progress.state = ReplicaState::MaybeBehind);
        }
    }

    fn doubt(&mut self, at: usize, db: usize) {
        if let Some(main) = self.main() {
            main.replicas[at].progress[db].state = ReplicaState::MaybeBehind;
        }
    }

    /// A replica told how far it is. It is on a branch if it has transactions of an epoch that is not ours, beyond
    /// where that epoch ended for us: then it starts from nothing, if there are coordinators.
    fn judge(&mut self, cx: &mut Cx<'_, Memgraph>, at: usize, db: usize, told: Told) {
        let Told { ok, timestamp, epoch, committed } = told;
        if !ok {
            return self.doubt(at, db);
        }
        if let Some(main) = self.main() {
            main.replicas[at].progress[db].known_committed = committed;
        }
        let storage = &self.databases[db];
        let foreign = epoch != storage.epoch() && timestamp != 0;
        if foreign && storage.end_of(epoch).is_none_or(|end| end < timestamp) {
            if self.is_standalone() {
                return self
                    .main()
                    .into_iter()
                    .for_each(|main| main.replicas[at].progress[db].state = ReplicaState::Diverged);
            }
            cx.note(|| {
                alloc::format!(
                    "replica {at} has transactions that this MAIN lacks: it drops its data and copies MAIN's"
                )
            });
            self.resets += 1;
            cx.observe(Observation::Gauge { name: "replica_resets", value: self.resets });
            return self.recover(cx, at, db, None);
        }
        if timestamp >= storage.timestamp() {
            return self.settle(at, db, timestamp);
        }
        self.recover(cx, at, db, Some(timestamp));
    }

    /// Sends what the replica lacks after a timestamp, or everything.
    pub(super) fn recover(&mut self, cx: &mut Cx<'_, Memgraph>, at: usize, db: usize, from: Option<u64>) {
        let separate = from.is_none() && self.config.quirks.separate_reset_rpc;
        let steps = match from.and_then(|from| self.databases[db].log_after(from)) {
            Some(log) => self.recovery_steps(db, false, None, log),
            // Emptied now; what follows needs another round.
            None if separate => self.recovery_steps(db, true, None, Vec::new()),
            None => {
                let (snapshot, log) = self.databases[db].everything();
                self.recovery_steps(db, true, snapshot, log)
            }
        };
        let Some(main) = self.main() else { return };
        let progress = &mut main.replicas[at].progress[db];
        progress.state = ReplicaState::Recovery;
        progress.steps = steps;
        self.next_recovery_step(cx, at, db);
    }

    /// The requests of a recovery: the snapshot, the WAL files of earlier epochs, the current WAL. The first one says
    /// whether the replica drops what it has. (The real MAIN closes a WAL file when it is large, too.)
    fn recovery_steps(
        &self,
        db: usize,
        reset: bool,
        snapshot: Option<Arc<StoredGraph>>,
        mut log: Vec<Arc<Committed>>,
    ) -> VecDeque<Call> {
        let (uuid, database, epoch) = (self.uuid, db as u16, self.databases[db].epoch());
        let current = log.split_off(log.partition_point(|committed| committed.epoch != epoch));
        let parts =
            [(snapshot.is_some(), Vec::new()), (!log.is_empty(), log), (!current.is_empty(), current)];
        let wanted = parts.into_iter().filter(|(wanted, _)| *wanted).map(|(_, log)| log);
        let (mut reset, mut snapshot) = (reset, snapshot);
        let mut step = |log| {
            let (reset, snapshot) = (core::mem::take(&mut reset), snapshot.take());
            Call::Recover { uuid, database, reset, snapshot, log }
        };
        let steps: VecDeque<Call> = wanted.map(&mut step).collect();
        if steps.is_empty() { VecDeque::from([step(Vec::new())]) } else { steps }
    }

    /// Sends the next request of the replica's recovery, if there is one.
    fn next_recovery_step(&mut self, cx: &mut Cx<'_, Memgraph>, at: usize, db: usize) -> bool {
        let Some(main) = self.main() else { return false };
        let replica = &mut main.replicas[at];
        let Some(step) = replica.progress[db].steps.pop_front() else { return false };
        replica.rpc.call(cx, Purpose::Recover(db), step);
        true
    }

    /// A step failed: the rest would leave a hole.
    fn recovery_failed(&mut self, cx: &mut Cx<'_, Memgraph>, at: usize, db: usize) {
        if self.config.quirks.recovery_goes_on && self.next_recovery_step(cx, at, db) {
            return;
        }
        if let Some(main) = self.main() {
            main.replicas[at].progress[db].steps.clear();
        }
        self.doubt(at, db);
    }

    /// The replica took what we sent: is that all by now?
    fn recovered(&mut self, cx: &mut Cx<'_, Memgraph>, at: usize, db: usize, timestamp: u64) {
        if timestamp >= self.databases[db].timestamp() {
            self.settle(at, db, timestamp);
        } else {
            self.doubt(at, db);
        }
        let committed = self.databases[db].committed();
        if let Some(main) = self.main() {
            main.replicas[at].progress[db].known_committed = committed;
        }
        self.check_replica(cx, at, db);
    }

    /// In sync; but while a transaction is being committed that the replica was not sent, that is seen at its end: the
    /// real MAIN takes the lock that commits hold.
    fn settle(&mut self, at: usize, db: usize, timestamp: u64) {
        let unlocked = self.config.quirks.recovery_ends_unlocked;
        let Some(main) = self.main() else { return };
        let busy = main.tenants[db].commits.is_busy() && !unlocked;
        main.replicas[at].misses = 0;
        let progress = &mut main.replicas[at].progress[db];
        progress.settling = busy.then_some(timestamp);
        progress.state = if busy { ReplicaState::MaybeBehind } else { ReplicaState::Ready };
    }

    /// A commit has ended: replicas that waited for that are in sync, if they lack nothing now.
    pub(super) fn settle_waiting(&mut self, db: usize) {
        let own = self.databases[db].timestamp();
        let Some(main) = self.main() else { return };
        for progress in main.replicas.iter_mut().map(|replica| &mut replica.progress[db]) {
            let settled = progress.settling.take().is_some_and(|timestamp| timestamp >= own);
            if settled && progress.state == ReplicaState::MaybeBehind {
                progress.state = ReplicaState::Ready;
            }
        }
    }

    fn is_doubtful(&self, at: usize, db: usize) -> bool {
        let State::Main(main) = &self.state else { return false };
        main.replicas[at].progress[db].state == ReplicaState::MaybeBehind
    }

    /// How many transactions of each database each replica lacks, as far as we know.
    pub(super) fn lags(&self) -> Vec<(super::super::state::InstanceId, Vec<i64>)> {
        let State::Main(main) = &self.state else { return Vec::new() };
        let own = |(storage, tenant): (&Storage, &Tenant)| {
            storage.committed() as i64 + i64::from(tenant.commits.is_certain())
        };
        let own: Vec<i64> = self.databases.iter().zip(&main.tenants).map(own).collect();
        let lags = |replica: &ReplicaClient| {
            let lag = |(db, (own, it)): (usize, (&i64, &Progress))| match self.catalog.has(db) {
                true => own - it.known_committed as i64,
                false => 0,
            };
            own.iter().zip(&replica.progress).enumerate().map(lag).collect()
        };
        main.replicas.iter().map(|replica| (replica.config.id, lags(replica))).collect()
    }

    /// SHOW REPLICAS. `behind` is not positive: what a replica has, less what MAIN has.
    pub(super) fn show_replicas(&self) -> Rows {
        let columns = ["name", "socket_address", "sync_mode", "system_info", "data_info"];
        let State::Main(main) = &self.state else { return Rows::new(&columns, Vec::new()) };
        let row = |(replica, (_, lags)): (&ReplicaClient, (_, Vec<i64>))| {
            let ReplicaConfig { id, address, mode } = &replica.config;
            let mode = match mode {
                Mode::Sync => "sync",
                Mode::Async => "async",
                Mode::StrictSync => "strict_sync",
            };
            let system = [("ts", Cell::Int(0)), ("behind", Cell::Null), ("status", "ready".into())];
            let database = |(db, lag): (usize, i64)| {
                let known = Cell::Int(self.databases[db].timestamp() as i64 - lag);
                let status = replica.progress[db].state.name().into();
                let name = self.catalog.name(db).into();
                (name, Cell::map([("ts", known), ("behind", Cell::Int(-lag)), ("status", status)]))
            };
            let exists = |(db, _): &(usize, i64)| self.catalog.has(*db);
            alloc::vec![
                alloc::format!("instance_{}", id.0).into(),
                alloc::format!("{}:{}", address.host, address.port).into(),
                mode.into(),
                Cell::map(system),
                Cell::Map(lags.into_iter().enumerate().filter(exists).map(database).collect()),
            ]
        };
        Rows::new(&columns, main.replicas.iter().zip(self.lags()).map(row).collect())
    }
}
