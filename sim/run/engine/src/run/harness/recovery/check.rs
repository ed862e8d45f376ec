//! Carries out one recovery check, in these stages:
//!
//! 1. All members run, and have the roles that they should have.
//! 2. The clients have written lately.
//! 3. Every copy holds a recent write.
//! 4. A new client can write.
//!
//! A check ends at the first stage that finds a problem, because the later stages would only show its consequences.
//! Its requests are no part of the history.

use super::Harness;
use super::restart_loops::Looping;
use crate::run::harness::request_ids;
use crate::run::time::Moment;
use crate::scenario::{UntilWhole, Workload};
use firedrill_checkers::record::roll_calls::Flaw as Problem;
use firedrill_checkers::record::{
    Action, History, KeyIndex, NodeClass, NodeIndex, Operation, Shard, SimTime, Value,
};
use firedrill_contract::{Failure, Key, Op, Outcome, RequestId};
use firedrill_simulator::world::World;
use std::time::Duration;

/// Each check has its own range of request ids, so that it ignores a late answer to an earlier check.
const REQUEST_IDS_PER_CHECK: u64 = 1 << 16;
/// The key to which a new client writes. No workload gets that far.
const NEW_CLIENTS_KEY: Key = Key(1 << 30);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// A client that is down ignores a request and its timeout, so the harness itself waits no longer than this.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// A recovery check that is in progress.
#[derive(Clone)]
pub(super) struct Check {
    pub(super) began: SimTime,
    number: u64,
    /// The requests that are still unanswered. They are sent one at a time, from the end of the list.
    requests: Vec<Request>,
    /// When the check last asked the world or a server.
    asked_at: SimTime,
    problems: Vec<Problem>,
    pub(super) looping: Looping,
    /// Whether the members that are not looping have shown no problem so far. It matters only beside a looping one.
    pub(super) are_peers_ready: bool,
}

#[derive(Clone, Copy)]
enum Request {
    /// Reads from one node, which must hold the write with this index in the history.
    ReadCopy {
        node: NodeIndex,
        write: usize,
    },
    WriteAsNewClient,
}

/// The requests that a world can carry out for a check.
#[derive(Clone, Copy)]
struct Abilities {
    reads_copies: bool,
    has_new_clients: bool,
}

impl Check {
    pub(super) fn is_overdue(&self, now: SimTime) -> bool {
        now.time_since(self.asked_at) > ANSWER_TIMEOUT
    }

    fn current_request_id(&self) -> RequestId {
        RequestId(
            request_ids::RECOVERY_CHECKS + self.number * REQUEST_IDS_PER_CHECK + self.requests.len() as u64,
        )
    }
}

/// Returns the index of the last write to a shard that was acknowledged by the time `until`.
pub(super) fn last_acknowledged_write(history: &History, shard: Shard, until: SimTime) -> Option<usize> {
    history.operations.iter().rposition(|operation| {
        matches!(operation.action, Action::Append(_) | Action::Write(_))
            && operation.outcome.is_ok()
            && operation.completed.is_some_and(|completed| completed.at <= until)
            && history.keys[operation.key.0 as usize].shard == shard
    })
}

/// Whether a register that holds `value` has received `write`. The value must be that of this write, or of another write
/// that may have replaced it.
fn register_has_received(history: &History, write: &Operation, value: Option<Value>) -> bool {
    history.operations.iter().rev().any(|other| {
        let wrote_value = other.key == write.key && other.is_write() && other.action.value() == value;
        let may_be_later = !other.outcome.is_ok() || other.completed >= Some(write.invoked);
        wrote_value && may_be_later
    })
}

impl Harness<'_> {
    fn open_check(&mut self) -> &mut Check {
        self.recovery_mut().check.as_mut().expect("a recovery check is open")
    }

    /// Asks the world about the members. A world of real programs answers later, through [`Self::on_members_checked`].
    pub(super) fn begin_check(&mut self, world: &mut dyn World) {
        let now = world.now();
        let recovery = self.recovery_mut();
        debug_assert!(recovery.check.is_none(), "only one recovery check is open at a time");
        recovery.checks_begun += 1;
        let number = recovery.checks_begun;
        recovery.check = Some(Check {
            began: now,
            number,
            requests: Vec::new(),
            asked_at: now,
            problems: Vec::new(),
            looping: Looping::new(),
            are_peers_ready: false,
        });

        let will_world_answer = world.call_roll(number, self.operator);
        if !will_world_answer {
            let problems =
                self.problems_of_stopped_members(&[NodeClass::Data, NodeClass::Arbiter, NodeClass::Service]);
            self.check_data(problems, Abilities { reads_copies: true, has_new_clients: false }, world);
        }
    }

    /// Continues the check with this number from the problems that the world has found, unless that check was dropped.
    pub(in crate::run::harness) fn on_members_checked(
        &mut self,
        number: u64,
        found: Vec<(Option<NodeIndex>, String)>,
        reads_copies: bool,
        world: &mut dyn World,
    ) {
        let is_open = self.recovery().check.as_ref().is_some_and(|check| check.number == number);
        if !is_open {
            return;
        }
        let mut problems = Vec::new();
        for (member, what) in found {
            problems.push(Problem::new(member.map_or("", |node| self.view.name(node)), what));
        }
        self.check_data(problems, Abilities { reads_copies, has_new_clients: true }, world);
    }

    /// Adds the problems that the roles and the history show to those of the members. With any problem, or with a queue
    /// as the workload, it completes the check. Otherwise it sends the first request.
    fn check_data(&mut self, mut problems: Vec<Problem>, abilities: Abilities, world: &mut dyn World) {
        let now = world.now();
        // A queue gets no requests: a read would take messages from it, and a write would add one that no client has sent.
        let is_queue = matches!(self.scenario.workload, Workload::Queue(_));
        let compares_copies = abilities.reads_copies && !is_queue;
        self.recovery_mut().health.record.compares_copies = compares_copies;

        let looping = self.looping_members(&problems, world);
        if !looping.is_empty() {
            return self.check_peers(problems, looping, compares_copies, world);
        }
        problems.extend(self.check_roles());
        if problems.is_empty() {
            problems.extend(self.problem_of_recent_writes(now));
        }
        if problems.is_empty() && compares_copies {
            problems.extend(self.problem_of_short_history(now));
        }
        if !problems.is_empty() || is_queue {
            self.complete_check(problems, world);
            return;
        }
        self.open_check().requests = self.plan_requests(abilities, now);
        self.send_next_request(world);
    }

    /// Continues a check that has found looping members, to learn whether the others are ready. If the copies cannot be
    /// read, only the clients' writes show that.
    fn check_peers(
        &mut self,
        mut problems: Vec<Problem>,
        looping: Looping,
        reads_copies: bool,
        world: &mut dyn World,
    ) {
        let now = world.now();
        let are_peers_ready = self.are_only_looping(&problems, &looping)
            && (reads_copies || self.problem_of_recent_writes(now).is_none());
        let abilities = Abilities { reads_copies: reads_copies && are_peers_ready, has_new_clients: false };
        let mut requests = self.plan_requests(abilities, now);
        requests.retain(
            |request| !matches!(request, Request::ReadCopy { node, .. } if looping.contains_key(node)),
        );
        problems.extend(self.check_roles());

        let check = self.open_check();
        check.problems = problems;
        check.requests = requests;
        check.looping = looping;
        check.are_peers_ready = are_peers_ready;
        self.send_next_request(world);
    }

    /// Returns the requests of a check, with the one to send first at the end. Each running data node is read if its
    /// shard has a write that is older than the allowed lag. After the first fault, a new client then writes.
    fn plan_requests(&self, abilities: Abilities, now: SimTime) -> Vec<Request> {
        let mut requests = Vec::new();
        // Before the first fault, the clients of the load are new themselves.
        if abilities.has_new_clients && !self.injections.is_empty() {
            requests.push(Request::WriteAsNewClient);
        }
        if abilities.reads_copies {
            // A copy may lack the writes that are younger than the allowed lag.
            let replicated_until = now.earlier_by(self.recovery().limits.lag.0);
            let history = self.clients.recorder.history();
            for &(node, first_shard) in self.data_nodes.iter().rev() {
                let shard = self.view.shard_of(node).or(first_shard).unwrap_or_default();
                if self.view.is_up(node)
                    && let Some(write) = last_acknowledged_write(history, shard, replicated_until)
                {
                    requests.push(Request::ReadCopy { node, write });
                }
            }
        }
        requests
    }

    /// Returns a problem if a probed shard has acknowledged no write in the time that two probes take.
    fn problem_of_recent_writes(&self, now: SimTime) -> Option<Problem> {
        let probe = &self.scenario.probe;
        let history = self.clients.recorder.history();
        let lately = now.earlier_by(2 * probe.every.0 + probe.deadline.0);
        let has_written_lately = |shard: Shard| {
            let Some(last) = last_acknowledged_write(history, shard, now) else { return false };
            history.operations[last].completed.is_some_and(|completed| completed.at >= lately)
        };
        let Shard(silent) = self.probed_shards().find(|shard| !has_written_lately(*shard))?;
        let to_shard = if self.view.shards() > 1 { format!(" to shard {silent}") } else { String::new() };
        Some(Problem::new("", format!("the clients cannot write{to_shard}")))
    }

    /// Returns a problem until some write is older than the allowed lag, because replication cannot be checked before that.
    fn problem_of_short_history(&self, now: SimTime) -> Option<Problem> {
        // A lag that was configured may be hours, and the start does not wait for that.
        let lag = self.recovery().limits.lag.min(UntilWhole::default().lag).0;
        let is_old_write = |operation: &Operation| {
            operation.is_write()
                && operation.outcome.is_ok()
                && operation.completed.is_some_and(|completed| completed.at.later_by(lag) <= now)
        };
        if self.clients.recorder.history().operations.iter().any(is_old_write) {
            return None;
        }
        Some(Problem::new("", "no write is old enough yet to compare the copies".to_owned()))
    }

    /// Sends the next request of the open check, or completes that check if it needs no more.
    fn send_next_request(&mut self, world: &mut dyn World) {
        let check = self.open_check().clone();
        let op = match check.requests.last() {
            Some(&Request::ReadCopy { node, write }) => {
                let KeyIndex(key) = self.clients.recorder.history().operations[write].key;
                Op::ReadAt { node: self.view.address(node), key: Key(key) }
            }
            Some(Request::WriteAsNewClient) if check.problems.is_empty() => {
                world.renew_client(self.operator);
                self.write_of_new_client(check.number)
            }
            // The new client is not tried once a copy has shown a problem.
            Some(Request::WriteAsNewClient) | None => return self.complete_check(check.problems, world),
        };
        self.open_check().asked_at = world.now();
        world.request(self.operator, check.current_request_id(), op, REQUEST_TIMEOUT);
    }

    fn write_of_new_client(&self, value: u64) -> Op {
        let bytes = self.scenario.workload.load().value.0 as u32;
        match self.scenario.workload {
            Workload::Register(_) => Op::Write { key: NEW_CLIENTS_KEY, value, bytes },
            _ => Op::Append { key: NEW_CLIENTS_KEY, value, bytes },
        }
    }

    /// Keeps a note that the operator's client writes during a check, because it says why a request is about to fail. A real
    /// client states that reason only when it changes. The notes of a model are ignored, because they exist only in a replay.
    pub(in crate::run::harness) fn remember_failure_reason(&mut self, node: NodeIndex, note: &str) {
        let system = &self.scenario.system;
        let is_real = system.needs_real_programs();
        if let Some(recovery) = self.recovery.as_mut()
            && recovery.check.is_some()
            && node == self.operator
            && is_real
        {
            note.clone_into(&mut recovery.last_failure_reason);
        }
    }

    /// Takes the answer to the current request of the open check, and sends the next request. Other answers are ignored.
    pub(in crate::run::harness) fn on_check_answer(
        &mut self,
        id: RequestId,
        outcome: &Outcome,
        world: &mut dyn World,
    ) {
        let Some(recovery) = self.recovery.as_mut() else { return };
        let Some(check) = recovery.check.as_mut() else { return };
        if check.current_request_id() != id {
            return;
        }
        let Some(request) = check.requests.pop() else { return };
        let problem = self.problem_in_answer(request, outcome);
        let check = self.open_check();
        check.are_peers_ready &= problem.is_none();
        check.problems.extend(problem);
        self.send_next_request(world);
    }

    /// Returns a problem if a request of the check has failed, or if a copy lacks the write that it must hold by now.
    fn problem_in_answer(&self, request: Request, outcome: &Outcome) -> Option<Problem> {
        let failure = self.reason_of_failure(outcome);
        match request {
            Request::WriteAsNewClient => {
                failure.map(|why| Problem::new("", format!("a new client cannot write ({why})")))
            }
            Request::ReadCopy { node, write } => {
                let name = self.view.name(node);
                if let Some(why) = failure {
                    return Some(Problem::new(name, format!("{name} cannot be read ({why})")));
                }
                if self.read_shows_write(outcome, write) {
                    return None;
                }
                let lag = self.recovery().limits.lag;
                Some(Problem::new(name, format!("{name} does not get the latest writes within {lag}")))
            }
        }
    }

    /// Returns `None` if the request has succeeded.
    fn reason_of_failure(&self, outcome: &Outcome) -> Option<&str> {
        let (Outcome::Fail(failure) | Outcome::Unknown(failure)) = outcome else { return None };
        let stated = &self.recovery().last_failure_reason;
        if matches!(failure, Failure::Other) && !stated.is_empty() {
            return Some(stated);
        }
        Some(firedrill_reports::lanes::failure_word(*failure))
    }

    /// Whether a successful read shows the write with this index in the history.
    fn read_shows_write(&self, read: &Outcome, write: usize) -> bool {
        let history = self.clients.recorder.history();
        let write = &history.operations[write];
        match read {
            Outcome::List(values) => write.action.value().is_some_and(|value| values.contains(&value)),
            Outcome::Value(value) => register_has_received(history, write, *value),
            _ => true,
        }
    }

    /// Stops waiting for an answer. A request counts as failed, and a check that the world has not answered is dropped.
    pub(super) fn time_out_check(&mut self, world: &mut dyn World) {
        let check = self.open_check();
        if check.requests.is_empty() {
            self.recovery_mut().check = None;
        } else {
            let id = check.current_request_id();
            self.on_check_answer(id, &Outcome::Unknown(Failure::Timeout), world);
        }
    }
}
