//! Sends the transactions of the bursts, and records them.
//!
//! The clients send one transaction after another until the burst has had its number. The last client only reads, right after the
//! commits of the others. A client that fails waits until the workload succeeds on its machine, so an outage costs no logins.

mod draw;
#[cfg(test)]
mod tests;

use super::bursts::Bursts;
use super::recorder::Recorder;
use crate::world::{TransactionAnswer, TransactionClient, TransactionRequest, World};
use draw::{Draft, Drawer};
use firedrill_checkers::record::transactions::{Ending, Place, Step, Style, Transaction, Transactions};
use firedrill_checkers::record::{NodeIndex, SimTime};
use firedrill_contract::{Random, stream};
use std::collections::BTreeSet;

/// Purpose number of the random stream that decides the transactions.
const PURPOSE_TRANSACTIONS: u16 = 18;

/// A client waits at most this many microseconds before its next transaction, so that the clients do not keep step.
const PAUSE_MAX: u64 = 500;
/// The rivals of a stalled holder try for its lock at this interval.
const RIVALS_APART: u64 = 400_000;
const RIVALS: usize = 2;
/// The lists of a burst are read after this time, in which a commit reaches every server that may answer.
const SETTLING: u64 = 200_000;
/// A run gives up the preparation, or one round of final reads, after this many failures.
const FAILURES_MAX: u32 = 4;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Phase {
    Idle,
    /// The burst has this many transactions left.
    Contending(u32),
    /// The first client stalls while it holds the lock of this list.
    Stalling(u32),
    /// The first client reads the lists of a burst that has ended before any fault.
    Closing,
    /// The first client reads all lists that are left, because the load has ended.
    Ending,
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    /// The client has no open request. It may have an alarm.
    Ready,
    Preparing,
    /// The client waits for the answer to the transaction with this index.
    Running(usize),
    /// The client has failed, and waits for a success of the workload.
    Waiting,
}

#[derive(Clone)]
struct Client {
    id: TransactionClient,
    process: u32,
    state: State,
    /// A list to which its last transaction has appended.
    appended: Option<u32>,
    has_connections: bool,
}

#[derive(Clone)]
pub(super) struct Transactor {
    settings: Bursts,
    /// The alarm of a client has this tag plus its number.
    first_tag: u64,
    clients: Vec<Client>,
    drawer: Drawer,
    phase: Phase,
    bursts_begun: u32,
    has_had_fault: bool,
    has_appended: bool,
    /// The lists whose final state has not been read.
    unread: BTreeSet<u32>,
    /// The failures of the preparation, or of the present round of final reads.
    failures: u32,
    record: Transactions,
}

impl Transactor {
    /// The clients are spread over the machines of `nodes`.
    pub(super) fn new(settings: &Bursts, nodes: &[NodeIndex], first_tag: u64, seed: u64) -> Transactor {
        let client = |(number, node): (u16, &NodeIndex)| Client {
            id: TransactionClient { number, node: *node },
            process: number.into(),
            state: State::Ready,
            appended: None,
            has_connections: false,
        };
        Transactor {
            settings: settings.clone(),
            first_tag,
            clients: (0..settings.transaction_clients).zip(nodes.iter().cycle()).map(client).collect(),
            drawer: Drawer::new(stream(seed, PURPOSE_TRANSACTIONS, 0, 0)),
            phase: Phase::Idle,
            bursts_begun: 0,
            has_had_fault: false,
            has_appended: false,
            unread: BTreeSet::new(),
            failures: 0,
            record: Transactions::default(),
        }
    }

    pub(super) fn reseed(&mut self, seed: u64) {
        self.drawer.random = stream(seed, PURPOSE_TRANSACTIONS, 0, 0);
    }

    pub(super) fn into_record(self) -> Transactions {
        self.record
    }

    pub(super) fn see_fault(&mut self) {
        self.has_had_fault = true;
    }

    /// Begins a burst on new lists, in the place of one that has not ended.
    pub(super) fn begin_burst(&mut self, world: &mut dyn World) {
        let is_hopeless = match self.record.abilities {
            Some(_) => !self.drawer.can_append(),
            None => self.failures >= FAILURES_MAX,
        };
        if is_hopeless {
            return;
        }
        self.bursts_begun += 1;
        self.drawer.retire_lists();
        self.phase = Phase::Contending(self.settings.transactions);
        for number in 0..self.clients.len() {
            self.clients[number].appended = None;
            self.wake(number, world);
        }
    }

    /// Lets the clients on this node's machine go on, because the workload has succeeded there.
    pub(super) fn see_success(&mut self, node: NodeIndex, world: &mut dyn World) {
        for number in 0..self.clients.len() {
            let client = &self.clients[number];
            if client.state == State::Waiting && client.id.node == node {
                self.wake(number, world);
            }
        }
    }

    fn wake(&mut self, number: usize, world: &mut dyn World) {
        if matches!(self.clients[number].state, State::Ready | State::Waiting) {
            self.clients[number].state = State::Ready;
            let pause = self.drawer.random.between(1, PAUSE_MAX);
            self.set_alarm(number, pause, world);
        }
    }

    fn set_alarm(&self, number: usize, after: u64, world: &mut dyn World) {
        world.alarm(SimTime(world.now().0 + after), self.first_tag + number as u64);
    }

    fn follower(&self) -> usize {
        self.clients.len() - 1
    }

    /// Lets a client whose alarm is due take its next step.
    pub(super) fn turn(&mut self, number: usize, recorder: &mut Recorder, world: &mut dyn World) {
        if self.clients[number].state != State::Ready {
            return;
        }
        let is_prepared = self.record.abilities.is_some();
        match self.phase {
            Phase::Contending(_) if number == 0 && !is_prepared => self.prepare(world),
            Phase::Contending(_) if number == 0 && self.is_stall_due() => self.stall(recorder, world),
            Phase::Contending(1..) if is_prepared && !self.is_stall_due() && number != self.follower() => {
                let draft = self.drawer.draw(self.clients[number].appended.take());
                self.send(number, draft, recorder, world);
            }
            Phase::Stalling(key) if (1..=RIVALS).contains(&number) => {
                let draft = self.drawer.update(Style::Lock, key);
                self.send(number, draft, recorder, world);
            }
            Phase::Closing | Phase::Ending if number == 0 => self.read_next_lists(recorder, world),
            _ => {}
        }
    }

    /// The stall comes first, so that a burst which outlasts the load cannot keep it from happening.
    fn is_stall_due(&self) -> bool {
        self.settings.stalls && self.drawer.has(Style::Lock) && self.record.all.is_empty()
    }

    fn stall(&mut self, recorder: &mut Recorder, world: &mut dyn World) {
        let key = self.drawer.new_key();
        self.phase = Phase::Stalling(key);
        let draft = Draft { stalls: true, ..self.drawer.update(Style::Lock, key) };
        self.send(0, draft, recorder, world);
        for rival in 1..=RIVALS {
            self.set_alarm(rival, rival as u64 * RIVALS_APART, world);
        }
    }

    fn prepare(&mut self, world: &mut dyn World) {
        let names = BTreeSet::from_iter(self.settings.promises.iter().flat_map(|it| it.when.keys().cloned()));
        let client = &mut self.clients[0];
        if world.transact(client.id, TransactionRequest::Prepare(names.into_iter().collect())) {
            client.state = State::Preparing;
            client.has_connections = true;
        } else {
            self.record.why_untested = Some("transactions need real programs".to_owned());
            self.failures = FAILURES_MAX;
            self.phase = Phase::Idle;
        }
    }

    fn send(&mut self, number: usize, draft: Draft, recorder: &mut Recorder, world: &mut dyn World) {
        let Draft { style, place, steps, stalls, pause, rolls_back } = draft;
        if let Phase::Contending(left) = &mut self.phase {
            *left -= 1;
        }
        // A list that is only read needs a final state too, without which the judge leaves its readers out.
        self.unread.extend(steps.iter().map(Step::key));
        let client = &mut self.clients[number];
        client.state = State::Running(self.record.all.len());
        client.has_connections = true;
        self.record.all.push(Transaction {
            burst: self.bursts_begun.saturating_sub(1),
            process: client.process,
            client: client.id.node,
            style,
            place,
            steps: steps.clone(),
            stalls,
            invoked: recorder.stamp(world.now()),
            completed: None,
            ending: Ending::Unknown,
            server: None,
        });
        world.transact(client.id, TransactionRequest::Run { style, place, steps, stalls, pause, rolls_back });
    }

    pub(super) fn answered(
        &mut self,
        id: u16,
        answer: TransactionAnswer,
        recorder: &mut Recorder,
        world: &mut dyn World,
    ) {
        let Some(number) = self.clients.iter().position(|client| client.id.number == id) else { return };
        match std::mem::replace(&mut self.clients[number].state, State::Ready) {
            State::Preparing => self.prepared(answer, world),
            State::Running(index) => {
                let has_failed = matches!(answer, TransactionAnswer::Failed { .. });
                self.complete(number, index, answer, recorder, world.now());
                self.go_on(number, index, has_failed, recorder, world);
            }
            // The client was closed while its answer was on its way.
            State::Ready | State::Waiting => {}
        }
    }

    fn prepared(&mut self, answer: TransactionAnswer, world: &mut dyn World) {
        if let TransactionAnswer::Prepared(abilities) = answer {
            self.drawer.learn(&abilities);
            self.record.abilities = Some(abilities);
            self.record.why_untested = None;
            if self.is_stall_due() {
                // An earlier alarm would let a rival take the lock first.
                self.wake(0, world);
            } else if self.drawer.can_append() {
                (0..self.clients.len()).for_each(|number| self.wake(number, world));
            } else {
                self.end_burst(world);
            }
            return;
        }
        self.record.why_untested = Some(match answer {
            TransactionAnswer::Failed { reason, .. } => reason,
            _ => "the server has reported a conflict while the table was created".to_owned(),
        });
        self.failures += 1;
        self.clients[0].state = State::Waiting;
        if self.failures >= FAILURES_MAX {
            self.end_burst(world);
        }
    }

    fn complete(
        &mut self,
        number: usize,
        index: usize,
        answer: TransactionAnswer,
        recorder: &mut Recorder,
        now: SimTime,
    ) {
        let transaction = &mut self.record.all[index];
        transaction.completed = Some(recorder.stamp(now));
        if let TransactionAnswer::Failed { reason, .. } = &answer
            && !self.has_appended
        {
            self.record.why_untested = Some(reason.clone());
        }
        match answer {
            TransactionAnswer::Committed { server, lists } => {
                transaction.ending = Ending::Committed;
                transaction.server = Some(server);
                let mut lists = lists.into_iter();
                for step in &mut transaction.steps {
                    match step {
                        Step::Read { found, .. } => *found = lists.next(),
                        Step::Append { key, .. } => {
                            self.clients[number].appended = Some(*key);
                            self.has_appended = true;
                            self.record.why_untested = None;
                        }
                    }
                }
            }
            TransactionAnswer::Conflict | TransactionAnswer::Failed { may_have_written: false, .. } => {
                transaction.ending = Ending::Aborted;
            }
            // The transaction may still commit after the client's next one.
            TransactionAnswer::Failed { .. } | TransactionAnswer::Prepared(_) => {
                self.clients[number].process += 1_000;
            }
        }
    }

    /// Decides what follows the transaction with this index.
    fn go_on(
        &mut self,
        number: usize,
        index: usize,
        has_failed: bool,
        recorder: &mut Recorder,
        world: &mut dyn World,
    ) {
        let Transaction { place, ending, stalls, .. } = self.record.all[index];
        match self.phase {
            Phase::Closing | Phase::Ending if place == Place::Final => {
                self.see_final_read(index, recorder, world)
            }
            Phase::Contending(0) => self.end_contention_if_quiet(world),
            Phase::Contending(_) if has_failed && place != Place::Replica => {
                self.clients[number].state = State::Waiting;
            }
            Phase::Contending(_) => {
                self.wake(number, world);
                let follower = self.follower();
                if let Some(key) = self.clients[number].appended
                    && self.clients[follower].state == State::Ready
                    && self.drawer.random.chance(1, 2)
                {
                    let draft = self.drawer.follow(key);
                    self.send(follower, draft, recorder, world);
                }
            }
            Phase::Stalling(_) if stalls => {
                self.phase = Phase::Contending(self.settings.transactions);
                (0..self.clients.len()).for_each(|number| self.wake(number, world));
            }
            Phase::Stalling(_) if ending != Ending::Committed => self.set_alarm(number, RIVALS_APART, world),
            _ => {}
        }
    }

    /// Takes the step that follows the last transaction of a burst, as soon as all are answered.
    fn end_contention_if_quiet(&mut self, world: &mut dyn World) {
        if self.clients.iter().any(|client| matches!(client.state, State::Running(_))) {
            return;
        }
        self.clients.iter_mut().for_each(|client| client.state = State::Ready);
        if self.has_had_fault {
            self.end_burst(world);
        } else {
            self.phase = Phase::Closing;
            self.failures = 0;
            self.set_alarm(0, SETTLING, world);
        }
    }

    fn read_next_lists(&mut self, recorder: &mut Recorder, world: &mut dyn World) {
        let keys = Vec::from_iter(self.unread.iter().copied().take(self.drawer.keys_per_final_read()));
        if !keys.is_empty() && self.failures < FAILURES_MAX {
            self.send(0, Draft::reading(&keys, Place::Final), recorder, world);
        } else if self.phase == Phase::Closing {
            // The fault meets open connections, as it does those of an application's pool.
            self.phase = Phase::Idle;
        } else {
            self.end_burst(world);
        }
    }

    fn see_final_read(&mut self, index: usize, recorder: &mut Recorder, world: &mut dyn World) {
        let transaction = &self.record.all[index];
        if transaction.ending != Ending::Committed {
            self.failures += 1;
            return self.set_alarm(0, SETTLING, world);
        }
        for step in &transaction.steps {
            self.unread.remove(&step.key());
        }
        self.read_next_lists(recorder, world);
    }

    /// Closes all connections, because a server may wait for its sessions before it exits.
    fn end_burst(&mut self, world: &mut dyn World) {
        self.phase = Phase::Idle;
        for client in &mut self.clients {
            client.state = State::Ready;
            if std::mem::take(&mut client.has_connections) {
                world.transact(client.id, TransactionRequest::Close);
            }
        }
    }

    /// Begins no further transactions.
    pub(super) fn end_load(&mut self) {
        if let Phase::Contending(left) = self.phase {
            self.record.not_sent = left;
        }
        if self.phase != Phase::Ending {
            self.phase = Phase::Idle;
        }
    }

    /// Gives up the open transactions, whose outcomes stay unknown, and reads the lists that are left from this node's machine.
    pub(super) fn read_finally(&mut self, node: NodeIndex, recorder: &mut Recorder, world: &mut dyn World) {
        self.end_burst(world);
        self.phase = Phase::Ending;
        self.failures = 0;
        // With a new number, the client cannot get an answer that was on its way to its predecessor.
        self.clients[0].id = TransactionClient { number: self.settings.transaction_clients, node };
        self.clients[0].process += 1_000;
        self.read_next_lists(recorder, world);
    }

    pub(super) fn is_reading_finally(&self) -> bool {
        self.phase == Phase::Ending
    }
}
