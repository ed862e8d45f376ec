//! Generates the transactions of a run from small reference stores, each of which keeps one model by its construction.

use super::rng::Rng;
use firedrill_checkers::record::transactions::{
    Abilities, Ending, Place, Step, Style, Transaction, Transactions,
};
use firedrill_checkers::record::{FaultRecord, Instant, NodeIndex, Records, SimTime, Value};
use std::collections::BTreeMap;

const CLIENTS: usize = 6;
const KEYS_PER_BURST: u32 = 4;

/// The way in which a store isolates its transactions. An append always takes the lock of its list, or aborts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// A commit fails if a list that the transaction has read has changed.
    Strict,
    /// Reads come from a snapshot, and an append fails if its list has changed since.
    Snapshot,
    /// Reads come from a snapshot, but after an append from the present list, as in MySQL's repeatable read.
    SnapshotUntilAppend,
    /// Each read returns the present list.
    ReadCommitted,
    /// Each read also returns the appends that are not committed.
    ReadUncommitted,
}

/// A fault after which another server takes the writes.
#[derive(Clone, Copy, Debug)]
pub struct Failover {
    /// The number of transactions that begin before it.
    pub after: usize,
    /// The new primary lacks this many of the latest commits. With all of them, it starts empty.
    pub loses: usize,
    /// Half of the clients stay with the old primary until this many further transactions have begun.
    pub split_brain: usize,
}

/// The store and its load.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    /// The isolation of every server.
    pub isolation: Isolation,
    /// The number of all transactions, without the final reads.
    pub transactions: usize,
    /// The number of transactions after which the clients turn to new keys.
    pub per_burst: usize,
    /// With a lag, some transactions read from a replica that lacks up to this many commits.
    pub replica_lag: Option<u64>,
    /// The only fault.
    pub failover: Option<Failover>,
    /// The records follow from the seed.
    pub seed: u64,
}

/// Each element has the number of its commit, from 1.
#[derive(Clone, Default)]
struct Server {
    lists: BTreeMap<u32, Vec<(Value, usize)>>,
    commits: usize,
    /// The appends of the open transactions, with the transaction that holds the lock.
    locks: BTreeMap<u32, (usize, Vec<Value>)>,
}

impl Server {
    fn read(&self, key: u32, snapshot: usize) -> Vec<Value> {
        self.lists.get(&key).into_iter().flatten().take_while(|it| it.1 <= snapshot).map(|it| it.0).collect()
    }

    fn has_changed(&self, key: u32, snapshot: usize) -> bool {
        self.lists.get(&key).and_then(|list| list.last()).is_some_and(|last| last.1 > snapshot)
    }
}

/// A transaction that a server is working on.
struct Open {
    at: usize,
    server: usize,
    snapshot: usize,
    /// The steps that are done, with their results.
    done: Vec<Step>,
}

struct World {
    setup: Setup,
    rng: Rng,
    now: u64,
    servers: Vec<Server>,
    all: Vec<Transaction>,
    values: Value,
}

/// Runs the load against the store.
pub fn records(setup: Setup) -> Records {
    let mut world = World {
        setup,
        rng: Rng::new(setup.seed),
        now: 0,
        servers: vec![Server::default()],
        all: Vec::new(),
        values: 0,
    };
    let mut records = Records::default();
    let mut clients: [Option<Open>; CLIENTS] = Default::default();
    let mut processes: [u32; CLIENTS] = std::array::from_fn(|client| client as u32);
    let mut abandoned: Vec<Open> = Vec::new();
    let mut read_at_end = Vec::new();
    let mut begun = 0;
    for burst in 0..setup.transactions.div_ceil(setup.per_burst) as u32 {
        let end = setup.transactions.min(begun + setup.per_burst);
        while begun < end || clients.iter().any(Option::is_some) {
            let client = world.rng.below(CLIENTS as u64) as usize;
            match clients[client].take() {
                None if begun < end => {
                    if let Some(failover) = setup.failover.filter(|it| it.after == begun) {
                        records.journal.faults.push(world.fail_over(failover));
                    }
                    let stays = client.is_multiple_of(2)
                        && setup.failover.is_some_and(|it| begun < it.after + it.split_brain);
                    let server = if stays { 0 } else { world.servers.len() - 1 };
                    clients[client] = Some(world.begin(burst, processes[client], server));
                    begun += 1;
                }
                None => {}
                // The client gives up, and the server goes on with the transaction much later.
                Some(open) if world.rng.below(200) == 0 => {
                    world.all[open.at].completed = Some(world.tick());
                    processes[client] += CLIENTS as u32;
                    abandoned.push(open);
                }
                Some(open) => clients[client] = world.advance(open),
            }
            if world.rng.percent(5) && !abandoned.is_empty() {
                let open = abandoned.remove(0);
                abandoned.extend(world.advance(open));
            }
        }
        let keys = burst * KEYS_PER_BURST..(burst + 1) * KEYS_PER_BURST;
        for key in keys {
            // Some final reads fail, so one burst can have keys that are read before the fault and keys that are read after it.
            if records.journal.faults.is_empty() && world.rng.percent(80) {
                world.read_finally(key);
            } else {
                read_at_end.push(key);
            }
        }
    }
    for key in read_at_end {
        world.read_finally(key);
        abandoned = abandoned.into_iter().filter_map(|open| world.advance(open)).collect();
    }
    let abilities = Abilities { reads_replicas: setup.replica_lag.is_some(), ..Abilities::default() };
    records.transactions =
        Some(Transactions { abilities: Some(abilities), all: world.all, ..Transactions::default() });
    records
}

impl World {
    fn tick(&mut self) -> Instant {
        self.now += 1;
        Instant { at: SimTime(self.now * 100), seq: self.now }
    }

    fn fail_over(&mut self, failover: Failover) -> FaultRecord {
        let mut server = Server { locks: BTreeMap::new(), ..self.servers[0].clone() };
        server.commits = server.commits.saturating_sub(failover.loses);
        for list in server.lists.values_mut() {
            list.retain(|it| it.1 <= server.commits);
        }
        self.servers.push(server);
        let kind = "cut".to_owned();
        FaultRecord {
            label: kind.clone(),
            kind,
            targets: Vec::new(),
            began: self.tick(),
            healed: None,
            effects: 1,
            planned: false,
        }
    }

    fn invoke(&mut self, burst: u32, process: u32, place: Place, steps: Vec<Step>) -> usize {
        let invoked = self.tick();
        self.all.push(Transaction {
            burst,
            process,
            client: NodeIndex(0),
            style: Style::Transaction,
            place,
            steps,
            stalls: false,
            invoked,
            completed: None,
            ending: Ending::Unknown,
            server: None,
        });
        self.all.len() - 1
    }

    fn begin(&mut self, burst: u32, process: u32, server: usize) -> Open {
        let lag = match self.setup.replica_lag {
            Some(lag) if self.rng.percent(25) => Some(self.rng.below(lag + 1) as usize),
            _ => None,
        };
        let mut steps = Vec::new();
        for _ in 0..=self.rng.below(4) {
            let key = burst * KEYS_PER_BURST + self.rng.below(KEYS_PER_BURST.into()) as u32;
            self.values += 1;
            let appends = lag.is_none() && self.rng.percent(40);
            steps.push(if appends {
                Step::Append { key, value: self.values }
            } else {
                Step::Read { key, found: None }
            });
        }
        let at =
            self.invoke(burst, process, if lag.is_some() { Place::Replica } else { Place::Primary }, steps);
        Open {
            at,
            server,
            snapshot: self.servers[server].commits.saturating_sub(lag.unwrap_or(0)),
            done: Vec::new(),
        }
    }

    fn read_finally(&mut self, key: u32) {
        let at = self.invoke(key / KEYS_PER_BURST, u32::MAX, Place::Final, Vec::new());
        let server = self.servers.len() - 1;
        let done = vec![Step::Read { key, found: Some(self.servers[server].read(key, usize::MAX)) }];
        self.end(Open { at, server, snapshot: 0, done }, Ending::Committed);
    }

    /// Carries out the next step or the commit. Returns the transaction if it is still open.
    fn advance(&mut self, mut open: Open) -> Option<Open> {
        let transaction = &self.all[open.at];
        let isolation =
            if transaction.place == Place::Replica { Isolation::Snapshot } else { self.setup.isolation };
        let server = &mut self.servers[open.server];
        match transaction.steps.get(open.done.len()) {
            Some(&Step::Read { key, .. }) => {
                let pending = server
                    .locks
                    .get(&key)
                    .filter(|it| it.0 == open.at || isolation == Isolation::ReadUncommitted);
                let snapshot = match isolation {
                    Isolation::Strict | Isolation::Snapshot => open.snapshot,
                    Isolation::SnapshotUntilAppend if pending.is_none() => open.snapshot,
                    _ => usize::MAX,
                };
                let mut found = server.read(key, snapshot);
                found.extend(pending.into_iter().flat_map(|it| &it.1));
                open.done.push(Step::Read { key, found: Some(found) });
            }
            Some(&Step::Append { key, value }) => {
                let is_outdated = matches!(isolation, Isolation::Strict | Isolation::Snapshot)
                    && server.has_changed(key, open.snapshot);
                let (holder, pending) = server.locks.entry(key).or_insert((open.at, Vec::new()));
                if is_outdated || *holder != open.at {
                    self.end(open, Ending::Aborted);
                    return None;
                }
                pending.push(value);
                open.done.push(Step::Append { key, value });
            }
            None => {
                let fails = isolation == Isolation::Strict
                    && open.done.iter().any(|step| server.has_changed(step.key(), open.snapshot));
                self.end(open, if fails { Ending::Aborted } else { Ending::Committed });
                return None;
            }
        }
        Some(open)
    }

    fn end(&mut self, open: Open, ending: Ending) {
        let now = self.tick();
        let server = &mut self.servers[open.server];
        server.locks.retain(|_, lock| lock.0 != open.at);
        let appends = Vec::from_iter(open.done.iter().filter_map(|step| match step {
            Step::Append { key, value } if ending == Ending::Committed => Some((*key, *value)),
            _ => None,
        }));
        server.commits += usize::from(!appends.is_empty());
        for (key, value) in appends {
            server.lists.entry(key).or_default().push((value, server.commits));
        }
        let transaction = &mut self.all[open.at];
        if transaction.completed.is_none() {
            transaction.completed = Some(now);
            transaction.ending = ending;
            if ending == Ending::Committed {
                transaction.steps = open.done;
            }
        }
    }
}
