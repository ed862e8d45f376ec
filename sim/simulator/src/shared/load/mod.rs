//! Drives the clients of a run. They send the workload and the probes and read the final state, and all their
//! operations are recorded.

mod bursts;
mod generator;
mod new_connections;
mod pace;
mod queue;
mod recorder;
mod settings;
mod transactions;

pub use bursts::{Bursts, ConsistencyModel, Promise};
pub use recorder::{Acknowledged, Recorder, event_name};
pub use settings::{Evidence, Load, Phase, Probe, SteadyState, UntilWhole, Workload};

use crate::view::View;
use crate::world::{Happening, TransactionAnswer, World};
use firedrill_checkers::linear::online::Watch;
use firedrill_checkers::record::transactions::Transactions;
use firedrill_checkers::record::{Action, KeyIndex, NodeIndex, Purpose, Shard, SimTime, Topology};
use firedrill_contract::{self as node, Key, Op, RequestId};
use generator::{Generator, Prober};
use new_connections::NewConnections;
use recorder::Request;
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;
use std::time::Duration;
use transactions::Transactor;

/// After the load, final reads have this long.
pub const FINAL_READS: Duration = Duration::from_secs(10);

/// Tags of alarms below this are the turns of clients and probes.
pub const OTHER_ALARMS: u64 = 2 * PROBES;
const PROBES: u64 = 1 << 32;
const TURNS_IN_BURSTS: u64 = PROBES + (1 << 30);
const TRANSACTIONS: u64 = PROBES + (2 << 30);
const FIRST_BURST: u64 = PROBES + (3 << 30);

/// The first burst begins this many microseconds after the load, when the clients have logged in. That time does not depend on
/// the faults, so that drills can share their beginning.
const FIRST_BURST_AFTER: u64 = 300_000;

/// The process of the probes on new connections. The other probes have lower numbers.
const NEW_CONNECTIONS_PROCESS: u32 = 1_500_000;

/// The moments at which a burst begins, in their order.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Occasion {
    None,
    Start,
    Fault,
    Promotion,
}

/// The processes that send operations, and the shards that own the keys.
pub struct ClientSetup<'a> {
    pub topology: Topology,
    pub clients: Vec<NodeIndex>,
    pub probes: Vec<NodeIndex>,
    /// It makes the final reads.
    pub operator: NodeIndex,
    /// Those that own keys.
    pub shards: Vec<u16>,
    pub shard_of: Rc<dyn Fn(Key) -> Shard + 'a>,
    /// Ends the run at the first certain violation of linearizability.
    pub watch: Option<Watch>,
}

#[derive(Clone)]
pub struct Clients<'a> {
    pub recorder: Recorder,
    generator: Generator,
    transactor: Option<Box<Transactor>>,
    last_burst: Occasion,
    probe: Probe,
    probers: Vec<Prober>,
    /// The probe that connects anew, from the first fault on. It runs beside the first of `probers`.
    newcomer: Option<Box<(Prober, NewConnections)>>,
    has_seen_fault: bool,
    /// The shards that probes ask.
    probed: Vec<u16>,
    operator: NodeIndex,
    shard_of: Rc<dyn Fn(Key) -> Shard + 'a>,
    watch: Option<Watch>,
    /// What has happened and is not handled yet, the next one last.
    pending: Vec<Happening>,
    open_reads: usize,
    /// Final reads that were asked a second time.
    read_again: BTreeSet<usize>,
    /// Final reads that are asked a third time, one after the other. The first one is under way.
    read_singly: VecDeque<(NodeIndex, usize)>,
    /// How often the final read of a queue may still be repeated.
    drains_left: usize,
    loading: bool,
    ended: bool,
}

impl<'a> Clients<'a> {
    /// The clients of a load that lasts so long.
    pub fn new(
        setup: ClientSetup<'a>,
        workload: &Workload,
        probe: &Probe,
        duration: Duration,
        seed: u64,
    ) -> Self {
        let is_probed = |shard: &u16| probe.shard.is_none_or(|only| only == *shard);
        let probed: Vec<u16> = setup.shards.into_iter().filter(is_probed).collect();
        let times = |every: Duration| (duration.as_micros() / every.as_micros().max(1)) as usize;
        // Each tick of a probe writes to every shard, and every other one reads too.
        let asked = times(workload.load().rate.interval()) + times(probe.every.0) * probed.len() * 3 / 2;
        // At the end every node is read, and room that stays empty costs nothing.
        let mut recorder = Recorder::new(setup.topology, asked + asked / 4);
        let mut generator = Generator::new(workload, &setup.clients, seed);
        if let Workload::Queue(_) = workload {
            generator.queue = Some(recorder.new_queue(&*setup.shard_of));
        }
        let with_transactions = workload.load().bursts.as_ref().filter(|bursts| bursts.transactions > 0);
        Clients {
            recorder,
            generator,
            transactor: with_transactions
                .map(|bursts| Box::new(Transactor::new(bursts, &setup.clients, TRANSACTIONS, seed))),
            last_burst: Occasion::None,
            probe: probe.clone(),
            probers: setup.probes.into_iter().map(|node| Prober::new(node, probe)).collect(),
            newcomer: None,
            has_seen_fault: false,
            probed,
            operator: setup.operator,
            shard_of: setup.shard_of,
            watch: setup.watch,
            pending: Vec::new(),
            open_reads: 0,
            read_again: BTreeSet::new(),
            read_singly: VecDeque::new(),
            drains_left: 0,
            loading: true,
            ended: false,
        }
    }

    /// Load and probes are to begin then.
    pub fn begin(&self, at: SimTime, world: &mut dyn World) {
        for (worker, turn) in self.generator.first_turns(at).into_iter().enumerate() {
            world.alarm(turn, worker as u64);
        }
        for prober in 0..self.probers.len() as u64 {
            world.alarm(at, PROBES + prober);
        }
        if self.generator.load().bursts.is_some() {
            world.alarm(SimTime(at.0 + FIRST_BURST_AFTER), FIRST_BURST);
        }
    }

    /// Begins a burst and the probes on new connections if this is the first fault.
    pub fn see_fault(&mut self, world: &mut dyn World) {
        if let Some(transactor) = &mut self.transactor {
            transactor.see_fault();
        }
        self.begin_burst(Occasion::Fault, world);
        if !std::mem::replace(&mut self.has_seen_fault, true)
            && let Some((first, resolution)) = self.probers.first().zip(self.probe.resolution)
            && world.can_connect_anew(first.node)
        {
            // A login that hangs must be followed by another one well before its deadline.
            let pace = NewConnections::new(resolution.micros().min(self.probe.deadline.micros() / 8));
            self.newcomer = Some(Box::new((Prober::new(first.node, &self.probe), pace)));
        }
    }

    /// Begins a burst if this is the first promotion after a fault.
    pub fn see_promotion(&mut self, world: &mut dyn World) {
        if self.last_burst == Occasion::Fault {
            self.begin_burst(Occasion::Promotion, world);
        }
    }

    fn begin_burst(&mut self, occasion: Occasion, world: &mut dyn World) {
        if occasion <= self.last_burst || !self.loading || !self.generator.begin_burst() {
            return;
        }
        self.last_burst = occasion;
        self.continue_burst(world);
        if let Some(transactor) = &mut self.transactor {
            transactor.begin_burst(world);
        }
    }

    /// Gives each idle client of the workload a further turn. A client that fails thus waits for its usual turn, or for another's success.
    fn continue_burst(&mut self, world: &mut dyn World) {
        for (worker, at) in self.generator.turns_in_burst(world.now()) {
            world.alarm(at, TURNS_IN_BURSTS + worker as u64);
        }
    }

    /// Takes the record of the transactions, if the load has any.
    pub fn take_transactions(&mut self) -> Option<Transactions> {
        self.transactor.take().map(|transactor| transactor.into_record())
    }

    /// What clients ask from now on is drawn from this seed.
    pub fn reseed(&mut self, seed: u64) {
        self.generator.reseed(seed);
        if let Some(transactor) = &mut self.transactor {
            transactor.reseed(seed);
        }
    }

    pub fn end_load(&mut self) {
        self.loading = false;
        if let Some(transactor) = &mut self.transactor {
            transactor.end_load();
        }
    }

    /// Time passes no more; what has happened already is still handled.
    pub fn end_run(&mut self) {
        self.ended = true;
    }

    /// Lets time pass and serves the clients, until something happens that is not theirs. `None`: the run is over.
    pub fn serve(&mut self, world: &mut dyn World, view: &View) -> Option<Happening> {
        loop {
            let Some(happening) = self.pending.pop() else {
                if self.ended || !world.advance(&mut self.pending) {
                    return None;
                }
                // Mostly there is one: to take it from the end costs a fraction of what a `drain` does.
                self.pending.reverse();
                continue;
            };
            match happening {
                Happening::Alarm(tag) if tag < PROBES => self.turn(tag as usize, world),
                Happening::Alarm(tag) if tag < TURNS_IN_BURSTS => self.probe((tag - PROBES) as usize, world),
                Happening::Alarm(tag) if tag < OTHER_ALARMS => self.on_alarm_of_burst(tag, world),
                Happening::Transacted { client, answer } => self.transacted(client, *answer, world),
                Happening::Completed { request, outcome, by, .. } if self.is_operation(request) => {
                    let by = by.and_then(|address| view.node_at(address));
                    self.completed(request.0 as usize, outcome, by, world, view);
                }
                other => return Some(other),
            }
        }
    }

    fn is_operation(&self, request: RequestId) -> bool {
        request.0 < self.recorder.history().operations.len() as u64
    }

    fn turn(&mut self, worker: usize, world: &mut dyn World) {
        if !self.loading {
            return;
        }
        let now = world.now();
        self.send_next(worker, now, world);
        if self.generator.load().pause.is_none() {
            world.alarm(self.generator.next_turn(worker, now), worker as u64);
        }
    }

    #[inline]
    fn send_next(&mut self, worker: usize, now: SimTime, world: &mut dyn World) {
        if let Some(asked) = self.generator.turn((worker, now), &mut self.recorder, &*self.shard_of) {
            let operation = self.ask(now, asked, self.generator.load().op_timeout.0, world);
            self.generator.opened(worker, operation);
        }
    }

    #[cold]
    fn on_alarm_of_burst(&mut self, tag: u64, world: &mut dyn World) {
        if tag == FIRST_BURST {
            self.begin_burst(Occasion::Start, world);
        } else if tag < TRANSACTIONS {
            if self.loading && self.generator.is_in_burst() {
                self.send_next((tag - TURNS_IN_BURSTS) as usize, world.now(), world);
            }
        } else if let Some(transactor) = &mut self.transactor {
            let was_reading = transactor.is_reading_finally();
            transactor.turn((tag - TRANSACTIONS) as usize, &mut self.recorder, world);
            self.ended |= was_reading && self.has_all_final_reads();
        }
    }

    #[cold]
    fn transacted(&mut self, client: u16, answer: TransactionAnswer, world: &mut dyn World) {
        let Some(transactor) = &mut self.transactor else { return };
        let was_reading = transactor.is_reading_finally();
        transactor.answered(client, answer, &mut self.recorder, world);
        self.ended |= was_reading && self.has_all_final_reads();
    }

    fn has_all_final_reads(&self) -> bool {
        self.open_reads == 0 && !self.transactor.as_ref().is_some_and(|it| it.is_reading_finally())
    }

    #[cold]
    fn see_success_with_bursts(&mut self, client: NodeIndex, world: &mut dyn World) {
        self.generator.count_success_in_burst();
        self.continue_burst(world);
        if let Some(transactor) = &mut self.transactor {
            transactor.see_success(client, world);
        }
    }

    // Not inlined: it would slow down `serve`.
    #[inline(never)]
    fn probe(&mut self, at: usize, world: &mut dyn World) {
        if !self.loading {
            return;
        }
        let now = world.now();
        let process = 1_000_000 + 1_000 * at as u32;
        let Clients { probers, probed, recorder, generator, shard_of, probe, .. } = self;
        let prober = &mut probers[at];
        let deadline = probe.deadline.0;
        let step = prober.pace.as_ref().map_or(probe.every.micros(), |pace| pace.step);
        let due = prober.pace.as_mut().map(|pace| pace.tick(now, probed, recorder.last_disturbance()));
        let writes = due.as_ref().map_or((&probed[..], true), |due| (&due.shards[..], due.is_regular));
        let is_urgent = due.as_ref().is_some_and(|due| due.is_urgent);
        if due.as_ref().is_none_or(|due| !due.shards.is_empty()) {
            for asked in prober.tick(process, writes, recorder, generator, &**shard_of) {
                let client = asked.client;
                let (operation, op) = self.record(now, asked);
                match is_urgent {
                    true => world.request_at_once(client, RequestId(operation as u64), op, deadline),
                    false => world.request(client, RequestId(operation as u64), op, deadline),
                }
            }
        }
        if at == 0 && self.newcomer.is_some() {
            self.probe_on_new_connections(now, world);
        }
        world.alarm(SimTime(now.0 + step), PROBES + at as u64);
    }

    fn probe_on_new_connections(&mut self, now: SimTime, world: &mut dyn World) {
        let Clients { probers, newcomer, probed, recorder, generator, shard_of, .. } = self;
        let Some(((prober, pace), sessions)) = newcomer.as_deref_mut().zip(probers[0].pace.as_ref()) else {
            return;
        };
        let disturbed = recorder.last_disturbance().unwrap_or_default();
        let mut due = probed.clone();
        due.retain(|shard| pace.is_due(now, *shard, sessions.is_served(*shard), disturbed));
        if due.is_empty() {
            return;
        }
        for asked in prober.tick(NEW_CONNECTIONS_PROCESS, (&due, false), recorder, generator, &**shard_of) {
            let client = asked.client;
            let (operation, op) = self.record(now, Request { purpose: Purpose::NewConnection, ..asked });
            world.request_on_new_connection(client, RequestId(operation as u64), op, self.probe.deadline.0);
        }
    }

    /// Records an operation and hands it to its client.
    fn ask(&mut self, now: SimTime, asked: Request, deadline: Duration, world: &mut dyn World) -> usize {
        let client = asked.client;
        let (operation, op) = self.record(now, asked);
        world.request(client, RequestId(operation as u64), op, deadline);
        operation
    }

    /// Records an operation, and returns its number and its form for a client.
    fn record(&mut self, now: SimTime, asked: Request) -> (usize, Op) {
        let Request { key: KeyIndex(key), bytes, .. } = asked;
        let key = Key(key);
        let op = match asked.action {
            Action::Read => Op::Read { key },
            Action::Append(value) => Op::Append { key, value, bytes },
            Action::Write(value) => Op::Write { key, value, bytes },
            Action::Cas { from, to } => Op::Cas { key, from, to },
            Action::Remove => Op::Remove { key },
        };
        (self.invoke(now, asked), op)
    }

    fn invoke(&mut self, now: SimTime, asked: Request) -> usize {
        let operation = self.recorder.invoke(now, asked);
        if let Some(watch) = &mut self.watch {
            watch.invoked(self.recorder.operation(operation));
        }
        operation
    }

    fn completed(
        &mut self,
        operation: usize,
        outcome: node::Outcome,
        by: Option<NodeIndex>,
        world: &mut dyn World,
        view: &View,
    ) {
        let now = world.now();
        let recorded = self.recorder.operation(operation);
        if recorded.completed.is_some() {
            return;
        }
        if let Purpose::FinalRead { node } = recorded.purpose
            && self.retries_final_read(node, operation, &outcome, world, view)
        {
            return;
        }
        self.recorder.complete(now, operation, outcome, by);
        if let Some(watch) = &mut self.watch {
            self.ended |= watch.completed(self.recorder.history(), operation).is_some();
        }
        let recorded = self.recorder.operation(operation);
        match recorded.purpose {
            Purpose::Workload => {
                if let Some(worker) = self.generator.worker_of(operation) {
                    self.generator.closed(worker, recorded.key, recorded.action, &recorded.outcome);
                    self.generator.back_off(worker, &recorded.outcome, now);
                    if let Some(next) = self.generator.turn_after_answer(worker, now) {
                        world.alarm(next, worker as u64);
                    }
                    if self.last_burst != Occasion::None && recorded.outcome.is_ok() {
                        self.see_success_with_bursts(recorded.client, world);
                    }
                }
            }
            Purpose::Probe => {
                let prober = self.probers.iter_mut().find(|prober| prober.node == recorded.client);
                if let Some(pace) = prober.and_then(|prober| prober.pace.as_mut())
                    && recorded.is_write()
                {
                    pace.completed(self.recorder.shard(recorded.key).0, recorded, now);
                }
            }
            Purpose::NewConnection => {
                if let Some((_, pace)) = self.newcomer.as_deref_mut() {
                    pace.completed(self.recorder.shard(recorded.key).0, recorded, now);
                }
            }
            Purpose::FinalRead { .. } => {
                self.open_reads -= 1;
                self.ended |= self.has_all_final_reads();
            }
        }
    }

    /// Asks each of these data nodes for every key of its shard, or of all: what survived. The run ends with the last answer.
    pub fn read_finally(&mut self, nodes: &[(NodeIndex, Option<Shard>)], world: &mut dyn World, view: &View) {
        if let Some(key) = self.generator.queue {
            return self.drain(key, nodes.len(), world);
        }
        let written = self.written_keys();
        for &(node, shard) in nodes {
            for &key in &written {
                if shard.is_some_and(|shard| shard != self.recorder.shard(key)) {
                    continue;
                }
                let asked = Request {
                    process: 2_000_000 + u32::from(node.0),
                    client: self.operator,
                    purpose: Purpose::FinalRead { node },
                    key,
                    action: Action::Read,
                    bytes: 0,
                };
                let operation = self.invoke(world.now(), asked);
                self.open_reads += 1;
                self.read_at(node, operation, world, view);
            }
        }
        if let Some(transactor) = &mut self.transactor {
            transactor.read_finally(self.operator, &mut self.recorder, world);
        }
        self.ended |= self.has_all_final_reads();
    }

    /// Reads a queue once, through whichever node the operator's client chooses.
    fn drain(&mut self, key: KeyIndex, running_nodes: usize, world: &mut dyn World) {
        if running_nodes == 0 {
            return self.end_run();
        }
        let asked = Request {
            process: 2_000_000 + u32::from(self.operator.0),
            client: self.operator,
            purpose: Purpose::FinalRead { node: self.operator },
            key,
            action: Action::Read,
            bytes: 0,
        };
        self.open_reads = 1;
        self.drains_left = running_nodes;
        self.ask(world.now(), asked, FINAL_READS, world);
    }

    /// Repeats the final read of a queue if it has certainly failed, so that the client can try another node, and tells whether
    /// it does. A read with an unknown outcome may have taken messages, which a second read would report as lost.
    fn retries_drain(&mut self, operation: usize, outcome: &node::Outcome, world: &mut dyn World) -> bool {
        let retries = matches!(outcome, node::Outcome::Fail(_)) && self.drains_left > 0;
        if retries {
            self.drains_left -= 1;
            let op = Op::Read { key: Key(self.recorder.operation(operation).key.0) };
            world.request(self.operator, RequestId(operation as u64), op, FINAL_READS);
        }
        retries
    }

    /// Asks again for a final read whose connection broke, and tells whether it does.
    fn retries_final_read(
        &mut self,
        node: NodeIndex,
        operation: usize,
        outcome: &node::Outcome,
        world: &mut dyn World,
        view: &View,
    ) -> bool {
        if self.generator.queue.is_some() {
            return self.retries_drain(operation, outcome, world);
        }
        if self.read_singly.front() == Some(&(node, operation)) {
            self.read_singly.pop_front();
            self.read_singly
                .front()
                .into_iter()
                .for_each(|(node, next)| self.read_at(*node, *next, world, view));
            return false;
        }
        if !matches!(outcome, node::Outcome::Fail(why) | node::Outcome::Unknown(why) if *why == node::Failure::Disconnected)
        {
            return false;
        }
        // At first the operator may have had a connection from before the machine was lost. If a new one breaks too, the answers to
        // all reads together may exceed what a server buffers for one client.
        let is_second = self.read_again.insert(operation);
        if is_second || self.read_singly.is_empty() {
            self.read_at(node, operation, world, view);
        }
        if !is_second {
            self.read_singly.push_back((node, operation));
        }
        true
    }

    fn read_at(&self, node: NodeIndex, operation: usize, world: &mut dyn World, view: &View) {
        let op = Op::ReadAt { node: view.address(node), key: Key(self.recorder.operation(operation).key.0) };
        world.request(self.operator, RequestId(operation as u64), op, FINAL_READS);
    }

    /// Every key that a write was asked of.
    fn written_keys(&self) -> Vec<KeyIndex> {
        let history = self.recorder.history();
        let mut written = vec![false; history.keys.len()];
        for operation in history.operations.iter().filter(|operation| operation.is_write()) {
            written[operation.key.0 as usize] = true;
        }
        (0..written.len()).filter(|at| written[*at]).map(|at| KeyIndex(at as u32)).collect()
    }
}
