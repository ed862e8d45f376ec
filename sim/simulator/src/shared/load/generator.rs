//! Generates the workload, which decides what each client requests and when. Clients receive only requests
//! and never see the internal state of a node.

use super::pace::Pace;
use super::recorder::{Recorder, Request};
use super::settings::{Load, Probe, Workload};
use firedrill_checkers::record::{Action, KeyIndex, NodeIndex, Outcome, Purpose, Returned, SimTime, Value};
use firedrill_contract::flat::FlatMap;
use firedrill_contract::{Key, Random, Shard, stream};
use rand_chacha::ChaCha8Rng;

/// Purpose number of the random streams that decide what each client asks, and when.
const PURPOSE_LOAD: u16 = 17;

/// A list retires after so many appends, drawn for each key, so that reads stay short and keys do not age together.
const RETIRE_AFTER_MIN: u64 = 32;
const RETIRE_AFTER_MAX: u64 = 128;

/// In a burst, a client waits at most this many microseconds before its next operation.
const PAUSE_IN_BURST_MAX: u64 = 100;

/// One client of the workload.
#[derive(Clone)]
struct Worker {
    node: NodeIndex,
    process: u32,
    random: ChaCha8Rng,
    /// The operation it waits for.
    open: Option<usize>,
    /// The value each register held when it last looked, for compare-and-set.
    seen: Vec<(KeyIndex, Option<Value>)>,
    /// The microseconds of its last wait after a failure, and the end of that wait. A success resets both.
    backoff: (u64, SimTime),
}

/// A key in use, and how many appends it still takes.
#[derive(Clone)]
struct Slot {
    key: KeyIndex,
    appends_left: u64,
}

#[derive(Clone)]
pub(super) struct Generator {
    kind: Workload,
    workers: Vec<Worker>,
    slots: Vec<Slot>,
    /// One of them takes no more appends.
    retires: bool,
    /// The only key of the workload `queue`.
    pub(super) queue: Option<KeyIndex>,
    random: ChaCha8Rng,
    next_value: Value,
    /// The number of operations that must still succeed before the present burst ends.
    burst_left: u32,
}

impl Generator {
    pub(super) fn new(kind: &Workload, processes: &[NodeIndex], seed: u64) -> Self {
        let load = kind.load();
        let nodes = processes.iter().flat_map(|node| std::iter::repeat_n(*node, load.threads.max(1)));
        let workers = nodes.take(load.clients).enumerate().map(|(at, node)| Worker {
            node,
            process: at as u32,
            random: stream(seed, PURPOSE_LOAD, at as u32 + 1, 0),
            open: None,
            seen: Vec::new(),
            backoff: (0, SimTime(0)),
        });
        Generator {
            kind: kind.clone(),
            workers: workers.collect(),
            slots: Vec::new(),
            retires: true,
            queue: None,
            random: stream(seed, PURPOSE_LOAD, 0, 0),
            next_value: 1,
            burst_left: 0,
        }
    }

    /// What clients ask from now on is drawn from this seed.
    pub(super) fn reseed(&mut self, seed: u64) {
        self.random = stream(seed, PURPOSE_LOAD, 0, 0);
        for (at, worker) in self.workers.iter_mut().enumerate() {
            worker.random = stream(seed, PURPOSE_LOAD, at as u32 + 1, 0);
        }
    }

    pub(super) fn load(&self) -> &Load {
        self.kind.load()
    }

    /// The first turn of each client after `start`: evenly spread.
    pub(super) fn first_turns(&self, start: SimTime) -> Vec<SimTime> {
        let n = self.workers.len() as u64;
        let (interval, _) = self.interval(start);
        (0..n).map(|i| SimTime(start.0 + interval * i / n)).collect()
    }

    /// From one operation of a client to its next at this moment, and when another phase begins.
    fn interval(&self, now: SimTime) -> (u64, Option<u64>) {
        let load = self.load();
        let (rate, next_phase) = load.rate_at(now.0);
        (rate.interval().as_micros() as u64 * load.clients as u64, next_phase)
    }

    /// The next turn of a client: about one interval later, so that clients do not keep step. A client that would sleep into
    /// another phase wakes soon after that begins.
    pub(super) fn next_turn(&mut self, worker: usize, now: SimTime) -> SimTime {
        let (interval, next_phase) = self.interval(now);
        let at = now.0 + self.workers[worker].random.between(interval / 2, interval * 3 / 2).max(1);
        match next_phase {
            Some(begins) if begins < at => {
                let (interval, _) = self.interval(SimTime(begins));
                SimTime(begins + self.workers[worker].random.between(0, interval))
            }
            _ => SimTime(at),
        }
    }

    /// The next turn of a client that was just answered, if it waits for its answers.
    pub(super) fn turn_after_answer(&self, worker: usize, now: SimTime) -> Option<SimTime> {
        let (_, resumes) = self.workers[worker].backoff;
        self.load().pause.map(|pause| SimTime(now.0 + pause.micros().max(1)).max(resumes))
    }

    /// Lets a client wait after a failure, if the load has a `backoff`.
    pub(super) fn back_off(&mut self, worker: usize, outcome: &Outcome, now: SimTime) {
        let Some(longest) = self.load().backoff.map(|time| time.micros()) else { return };
        let (last, _) = self.workers[worker].backoff;
        let wait = if outcome.is_ok() { 0 } else { last.saturating_mul(2).clamp(longest / 8, longest) };
        self.workers[worker].backoff = (wait, SimTime(now.0.saturating_add(wait)));
    }

    /// Begins a burst, and returns whether the load has bursts.
    pub(super) fn begin_burst(&mut self) -> bool {
        let operations = self.load().bursts.as_ref().map(|bursts| bursts.operations);
        self.burst_left = operations.unwrap_or(0);
        operations.is_some()
    }

    pub(super) fn is_in_burst(&self) -> bool {
        self.burst_left > 0
    }

    pub(super) fn count_success_in_burst(&mut self) {
        self.burst_left = self.burst_left.saturating_sub(1);
    }

    /// Returns a turn for each client that waits for no answer, if a burst is under way.
    pub(super) fn turns_in_burst(&mut self, now: SimTime) -> Vec<(usize, SimTime)> {
        if !self.is_in_burst() {
            return Vec::new();
        }
        let idle = self.workers.iter_mut().enumerate().filter(|(_, worker)| worker.open.is_none());
        idle.map(|(at, worker)| (at, SimTime(now.0 + worker.random.between(1, PAUSE_IN_BURST_MAX)))).collect()
    }

    /// A value that was not written yet.
    pub(super) fn fresh_value(&mut self) -> Value {
        self.next_value += 1;
        self.next_value - 1
    }

    /// It is a client's turn: what it asks, unless it still waits for an answer or after a failure.
    pub(super) fn turn(
        &mut self,
        (worker, now): (usize, SimTime),
        recorder: &mut Recorder,
        shard_of: &dyn Fn(Key) -> Shard,
    ) -> Option<Request> {
        if self.workers[worker].open.is_some() || now < self.workers[worker].backoff.1 {
            return None;
        }
        if let Some(key) = self.queue {
            let Worker { process, node, .. } = self.workers[worker];
            return Some(self.message(key, process, node, Purpose::Workload));
        }
        if std::mem::take(&mut self.retires) {
            self.fill_slots(recorder, shard_of);
        }
        let reads = self.load().reads.ppm;
        let cas = self.load().cas.ppm;
        let bytes = self.load().value.0 as u32;
        let (is_read, is_cas, slot) = {
            let slots = self.slots.len() as u64;
            let random = &mut self.workers[worker].random;
            (
                random.chance(reads.into(), 1_000_000),
                random.chance(cas.into(), 1_000_000),
                random.between(0, slots - 1) as usize,
            )
        };
        let slot = if self.is_in_burst() { 0 } else { slot };
        let key = self.slots[slot].key;
        let removes = self.load().removes.ppm;
        // Drawn only where it can come true: a load without removals is the same with and without this line.
        let is_removal = removes > 0 && self.workers[worker].random.chance(removes.into(), 1_000_000);
        let action = match (&self.kind, is_read) {
            (_, true) => Action::Read,
            (Workload::Register(_), false) if is_removal => Action::Remove,
            (Workload::Append(_) | Workload::Queue(_), false) => {
                self.slots[slot].appends_left -= 1;
                self.retires |= self.slots[slot].appends_left == 0;
                Action::Append(self.fresh_value())
            }
            (Workload::Register(_), false) if is_cas => {
                let from = self.workers[worker].seen.iter().find(|(k, _)| *k == key).and_then(|(_, v)| *v);
                Action::Cas { from, to: self.fresh_value() }
            }
            (Workload::Register(_), false) => Action::Write(self.fresh_value()),
        };
        let client = &self.workers[worker];
        Some(Request {
            process: client.process,
            client: client.node,
            purpose: Purpose::Workload,
            key,
            bytes: if matches!(action, Action::Read | Action::Remove) { 0 } else { bytes },
            action,
        })
    }

    /// The request to append a new message to a queue.
    fn message(&mut self, key: KeyIndex, process: u32, client: NodeIndex, purpose: Purpose) -> Request {
        let action = Action::Append(self.fresh_value());
        let bytes = self.load().value.0 as u32;
        Request { process, client, purpose, key, action, bytes }
    }

    fn fill_slots(&mut self, recorder: &mut Recorder, shard_of: &dyn Fn(Key) -> Shard) {
        let keys = self.load().keys.max(1) as usize;
        self.slots.retain(|slot| slot.appends_left > 0);
        while self.slots.len() < keys {
            let appends_left = self.random.between(RETIRE_AFTER_MIN, RETIRE_AFTER_MAX);
            let wanted = self.load().shard;
            let key = loop {
                let key = recorder.new_key('k', shard_of);
                if wanted.is_none_or(|shard| recorder.shard(key).0 == shard) {
                    break key;
                }
            };
            self.slots.push(Slot { key, appends_left });
        }
    }

    /// The client's operation is on its way.
    pub(super) fn opened(&mut self, worker: usize, operation: usize) {
        self.workers[worker].open = Some(operation);
    }

    /// The client has its answer.
    pub(super) fn closed(&mut self, worker: usize, key: KeyIndex, action: Action, outcome: &Outcome) {
        let client = &mut self.workers[worker];
        client.open = None;
        if let Outcome::Info(_) = outcome {
            // A process whose operation is unknown does not come back: the client goes on under a fresh number.
            client.process += 1_000;
        }
        let value = match (outcome, action) {
            (Outcome::Ok(Returned::Value(value) | Returned::Mismatch(value)), _) => *value,
            (Outcome::Ok(_), Action::Write(value) | Action::Cas { to: value, .. }) => Some(value),
            (Outcome::Ok(_), Action::Remove) => None,
            _ => return,
        };
        client.seen.retain(|(other, _)| *other != key);
        client.seen.push((key, value));
    }

    /// The client that waits for a workload operation.
    pub(super) fn worker_of(&self, operation: usize) -> Option<usize> {
        self.workers.iter().position(|worker| worker.open == Some(operation))
    }

    pub(super) fn is_register(&self) -> bool {
        matches!(self.kind, Workload::Register(_))
    }
}

/// The open-loop probes of one probe node.
#[derive(Clone)]
pub(super) struct Prober {
    pub(super) node: NodeIndex,
    /// The present key of each shard.
    slots: FlatMap<u16, Slot>,
    ticks: u64,
    pub(super) pace: Option<Pace>,
}

impl Prober {
    pub(super) fn new(node: NodeIndex, probe: &Probe) -> Self {
        Prober { node, slots: FlatMap::new(), ticks: 0, pace: Pace::of(probe) }
    }

    /// Returns the requests of this tick: one write to each shard, and at every second regular tick one read of it. A queue
    /// gets one message and no read, because a read may take the messages away.
    pub(super) fn tick(
        &mut self,
        process: u32,
        (shards, is_regular): (&[u16], bool),
        recorder: &mut Recorder,
        generator: &mut Generator,
        shard_of: &dyn Fn(Key) -> Shard,
    ) -> Vec<Request> {
        if let Some(key) = generator.queue {
            return vec![generator.message(key, process, self.node, Purpose::Probe)];
        }
        self.ticks += u64::from(is_regular);
        let bytes = generator.load().value.0 as u32;
        let mut asked = Vec::new();
        for &shard in shards {
            let key = self.key(shard, recorder, shard_of);
            let value = generator.fresh_value();
            let write = if generator.is_register() { Action::Write(value) } else { Action::Append(value) };
            let base = |action, bytes| Request {
                process: process + u32::from(shard),
                client: self.node,
                purpose: Purpose::Probe,
                key,
                action,
                bytes,
            };
            asked.push(base(write, bytes));
            if is_regular && self.ticks.is_multiple_of(2) {
                asked.push(base(Action::Read, 0));
            }
        }
        asked
    }

    /// The present key of a shard; a new one when the old has taken enough.
    fn key(&mut self, shard: u16, recorder: &mut Recorder, shard_of: &dyn Fn(Key) -> Shard) -> KeyIndex {
        if let Some(slot) = self.slots.get_mut(&shard)
            && slot.appends_left > 0
        {
            slot.appends_left -= 1;
            return slot.key;
        }
        let key = loop {
            let key = recorder.new_key('p', shard_of);
            if recorder.shard(key).0 == shard {
                break key;
            }
        };
        self.slots.insert(shard, Slot { key, appends_left: RETIRE_AFTER_MAX });
        key
    }
}
