//! Carries out one roll call. It ends at the first step that finds a flaw, because the later steps would only show its consequences.
//! Its requests are no part of the history.

use super::Harness;
use crate::scenario::{UntilWhole, Workload};
use crate::systems::SystemConfig;
use crate::world::World;
use firedrill_checkers::record::roll_calls::Flaw;
use firedrill_checkers::record::{
    Action, History, KeyIndex, NodeClass, NodeIndex, Operation, Shard, SimTime, Value,
};
use firedrill_protocols::contract::{Failure, Key, Op, Outcome, RequestId};
use std::time::Duration;

/// The request ids of roll calls lie above those of operations and commands. Each roll call has its own range.
const REQUEST_BASE: u64 = 1 << 48;
const REQUESTS_APART: u64 = 1 << 16;
/// The key to which a new client writes. No workload gets that far.
const NEW_CLIENTS_KEY: Key = Key(1 << 30);
const PATIENCE: Duration = Duration::from_secs(5);
/// A client that is down ignores a request, so each step also has this limit.
const STEP_WITHIN: u64 = 10_000_000;

#[derive(Clone)]
pub(super) struct Call {
    pub(super) began: SimTime,
    number: u64,
    /// The requests that are still unanswered, the current one last.
    checks: Vec<Check>,
    asked_at: SimTime,
    flaws: Vec<Flaw>,
}

#[derive(Clone)]
enum Check {
    /// The node must hold this write, which is given by its index in the history.
    Copy(NodeIndex, usize),
    NewClient,
}

impl Call {
    pub(super) fn is_overdue(&self, now: SimTime) -> bool {
        now.0 > self.asked_at.0 + STEP_WITHIN
    }

    fn request(&self) -> RequestId {
        RequestId(REQUEST_BASE + self.number * REQUESTS_APART + self.checks.len() as u64)
    }
}

/// Returns the index of the last write to a shard that was acknowledged by this time.
pub(super) fn last_write(history: &History, shard: Shard, until: SimTime) -> Option<usize> {
    history.operations.iter().rposition(|it| {
        matches!(it.action, Action::Append(_) | Action::Write(_))
            && it.outcome.is_ok()
            && it.completed.is_some_and(|completed| completed.at <= until)
            && history.keys[it.key.0 as usize].shard == shard
    })
}

/// Whether a register with this value has got a write. A write that may have come later has replaced it.
fn shows(history: &History, write: &Operation, value: Option<Value>) -> bool {
    let may_be_later = |other: &&Operation| !other.outcome.is_ok() || other.completed >= Some(write.invoked);
    let mut writes = history.operations.iter().rev().filter(|it| it.key == write.key && it.is_write());
    writes.any(|other| other.action.value() == value && may_be_later(&other))
}

impl Harness<'_> {
    fn call(&mut self) -> &mut Call {
        self.wholeness().call.as_mut().expect("a roll call is open")
    }

    pub(super) fn begin_roll_call(&mut self, world: &mut dyn World) {
        let now = world.now();
        let whole = self.wholeness();
        whole.calls += 1;
        let number = whole.calls;
        whole.call = Some(Call { began: now, number, checks: Vec::new(), asked_at: now, flaws: Vec::new() });
        if !world.call_roll(number, self.operator) {
            let flaws = self.stopped_members(&[NodeClass::Data, NodeClass::Arbiter, NodeClass::Service]);
            self.check_data(flaws, (true, false), world);
        }
    }

    pub(in super::super) fn take_world_flaws(
        &mut self,
        number: u64,
        flaws: Vec<(Option<NodeIndex>, String)>,
        reads_copies: bool,
        world: &mut dyn World,
    ) {
        if self.wholeness().call.as_ref().is_some_and(|call| call.number == number) {
            let named = |(node, what): (Option<NodeIndex>, String)| {
                Flaw::new(node.map_or("", |it| self.view.name(it)), what)
            };
            self.check_data(flaws.into_iter().map(named).collect(), (reads_copies, true), world);
        }
    }

    fn check_data(
        &mut self,
        mut flaws: Vec<Flaw>,
        (reads_copies, has_new_clients): (bool, bool),
        world: &mut dyn World,
    ) {
        // A read would take messages from a queue, and a write would add one that no client has sent.
        let is_queue = matches!(self.scenario.workload, Workload::Queue(_));
        self.wholeness().found.compares_copies = reads_copies && !is_queue;
        let of_roles = self.flaws_of_roles();
        flaws.extend(of_roles);
        if flaws.is_empty() {
            flaws.extend(self.flaw_of_writes(world.now()));
        }
        if flaws.is_empty() && self.wholeness().found.compares_copies {
            flaws.extend(self.lack_of_history(world.now()));
        }
        if !flaws.is_empty() || is_queue {
            return self.conclude_roll_call(flaws, world);
        }
        let lag = self.wholeness().limits.lag.micros();
        let now = world.now();
        let copy = |&(node, created): &(NodeIndex, Option<Shard>)| {
            let shard = self.view.shard_of(node).or(created).unwrap_or_default();
            let write =
                last_write(self.clients.recorder.history(), shard, SimTime(now.0.saturating_sub(lag)))?;
            (reads_copies && self.view.is_up(node)).then_some(Check::Copy(node, write))
        };
        // The clients of the load are new themselves before the first fault.
        let new_client = (has_new_clients && !self.struck.is_empty()).then_some(Check::NewClient);
        self.call().checks = new_client.into_iter().chain(self.data.iter().rev().filter_map(copy)).collect();
        self.ask_next(world);
    }

    /// Checks that every shard that the probes ask has lately acknowledged a write.
    fn flaw_of_writes(&self, now: SimTime) -> Option<Flaw> {
        let probe = &self.scenario.probe;
        let history = self.clients.recorder.history();
        let since = now.0.saturating_sub(2 * probe.every.micros() + probe.deadline.micros());
        let is_probed =
            |shard: &u16| self.view.owns_keys(*shard) && probe.shard.is_none_or(|only| only == *shard);
        let is_served = |shard: u16| {
            let last = last_write(history, Shard(shard), now).and_then(|at| history.operations[at].completed);
            last.is_some_and(|last| last.at.0 >= since)
        };
        let silent = (0..self.view.shards()).filter(is_probed).find(|shard| !is_served(*shard))?;
        let of_shard = if self.view.shards() > 1 { format!(" to shard {silent}") } else { String::new() };
        Some(Flaw::new("", format!("the clients cannot write{of_shard}")))
    }

    /// Replication cannot be checked until a write is older than the lag. The start does not wait for a lag that was configured.
    fn lack_of_history(&mut self, now: SimTime) -> Option<Flaw> {
        let age = self.wholeness().limits.lag.min(UntilWhole::default().lag).micros();
        let is_old = |it: &Operation| {
            it.is_write() && it.outcome.is_ok() && it.completed.is_some_and(|done| done.at.0 + age <= now.0)
        };
        let what = "no write is old enough yet to compare the copies";
        (!self.clients.recorder.history().operations.iter().any(is_old))
            .then(|| Flaw::new("", what.to_owned()))
    }

    fn ask_next(&mut self, world: &mut dyn World) {
        let call = self.call().clone();
        let bytes = self.scenario.workload.load().value.0 as u32;
        let op = match call.checks.last() {
            Some(Check::Copy(node, write)) => {
                let KeyIndex(key) = self.clients.recorder.history().operations[*write].key;
                Op::ReadAt { node: self.view.address(*node), key: Key(key) }
            }
            Some(Check::NewClient) if call.flaws.is_empty() => {
                world.renew_client(self.operator);
                let key = NEW_CLIENTS_KEY;
                let value = call.number;
                match self.scenario.workload {
                    Workload::Register(_) => Op::Write { key, value, bytes },
                    _ => Op::Append { key, value, bytes },
                }
            }
            _ => return self.conclude_roll_call(call.flaws, world),
        };
        self.call().asked_at = world.now();
        world.request(self.operator, call.request(), op, PATIENCE);
    }

    /// Remembers the reason for which a request is about to fail. A real client states it only when it changes, and the notes of a
    /// model exist only in a replay.
    pub(in super::super) fn see_reason(&mut self, node: NodeIndex, note: &str) {
        let is_real = self.scenario.system.runs_containers()
            || matches!(self.scenario.system, SystemConfig::Programs(_));
        if let Some(whole) =
            self.whole.as_mut().filter(|whole| node == self.operator && is_real && whole.call.is_some())
        {
            note.clone_into(&mut whole.last_reason);
        }
    }

    pub(in super::super) fn take_roll_answer(
        &mut self,
        request: RequestId,
        outcome: &Outcome,
        world: &mut dyn World,
    ) {
        let call = self
            .whole
            .as_mut()
            .and_then(|whole| whole.call.as_mut())
            .filter(|call| call.request() == request);
        let Some(check) = call.and_then(|call| call.checks.pop()) else { return };
        let flaw = self.flaw_in(&check, outcome);
        self.call().flaws.extend(flaw);
        self.ask_next(world);
    }

    fn flaw_in(&self, check: &Check, outcome: &Outcome) -> Option<Flaw> {
        let whole = self.whole.as_ref()?;
        let failure = match outcome {
            Outcome::Fail(why) | Outcome::Unknown(why) => Some(match why {
                Failure::Other if !whole.last_reason.is_empty() => whole.last_reason.clone(),
                why => firedrill_reports::lanes::failure_word(*why).to_owned(),
            }),
            _ => None,
        };
        let Check::Copy(node, write) = check else {
            return failure.map(|why| Flaw::new("", format!("a new client cannot write ({why})")));
        };
        let name = self.view.name(*node);
        let history = self.clients.recorder.history();
        let write = &history.operations[*write];
        let holds = match outcome {
            Outcome::List(values) => write.action.value().is_some_and(|value| values.contains(&value)),
            Outcome::Value(value) => shows(history, write, *value),
            _ => failure.is_none(),
        };
        let lag = whole.limits.lag;
        let what = failure.map_or(format!("does not get the latest writes within {lag}"), |why| {
            format!("cannot be read ({why})")
        });
        (!holds).then(|| Flaw::new(name, format!("{name} {what}")))
    }

    pub(super) fn give_up_roll_call(&mut self, world: &mut dyn World) {
        let request = self.call().request();
        match self.call().checks.is_empty() {
            true => self.wholeness().call = None,
            false => self.take_roll_answer(request, &Outcome::Unknown(Failure::Timeout), world),
        }
    }
}
