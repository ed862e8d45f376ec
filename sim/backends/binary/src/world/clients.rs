//! Gives clients one operation at a time. A program gets it as a JSON line on its input, and answers with one line.
//! A built-in client that hangs can be replaced, so that the next probe need not wait for it.

use super::built_in::User;
use super::{BinaryWorld, Purpose, Task};
use crate::linux::{JobId, SECOND};
use crate::{Command, Exit, Values};
use firedrill_checkers::record::{GARBLED, NodeClass, NodeIndex};
use firedrill_contract::{
    Failure, Key, Observation, Op, Outcome, RequestId, Role, Shard, SocketAddrV4, Value,
};
use firedrill_simulator::world::Happening;
use serde_json::{Value as Json, json};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// A client hangs if it has not answered for this long when the run ends.
const HANGS_AFTER: u64 = 10 * SECOND;

type Received = BTreeMap<u16, u64>;

#[derive(Clone, Default)]
pub(super) struct Client {
    waiting: VecDeque<Request>,
    /// What the program is working on. It stays here after its deadline, until the program has answered.
    sent: Option<Request>,
    /// How many bytes each node had sent to it before that.
    received: Received,
    /// The open operations of the built-in clients that were replaced, by their ids.
    replaced: BTreeMap<u64, (Request, Received)>,
    /// The present client has replaced another, and has not succeeded yet.
    is_untried: bool,
    /// The last reason for a failure that was noted, so that a timeline does not repeat it.
    last_reason: String,
    /// Whether an operation has failed before the first fault, and whether a write has ever succeeded.
    has_failed_early: bool,
    has_written: bool,
}

#[derive(Clone)]
struct Request {
    id: RequestId,
    op: Op,
    asked: u64,
    deadline: u64,
    is_completed: bool,
}

/// An operator's command that runs on a node.
#[derive(Clone)]
pub(super) struct Order {
    operator: usize,
    id: RequestId,
    /// The beginning and the end of its output.
    output: String,
    end: String,
}

impl Values {
    /// A value as clients store it: its number, padded with dots to the size that the workload asks for.
    pub(super) fn text(self, value: Value) -> String {
        format!("{value:.<width$}", width = self.bytes.min(u16::MAX.into()))
            + &".".repeat(self.bytes.saturating_sub(u16::MAX.into()))
    }

    fn line(self, op: &Op, node: Option<&str>, seconds: f64) -> Json {
        let read = if self.are_lists { "read_list" } else { "read" };
        let (name, Key(key), mut fields) = match *op {
            Op::Read { key } => (read, key, json!({})),
            Op::ReadAt { key, node: address } => (read, key, json!({ "node": node, "port": address.port() })),
            Op::Append { key, value, .. } => ("append", key, json!({ "value": self.text(value) })),
            Op::Write { key, value, .. } => ("write", key, json!({ "value": self.text(value) })),
            Op::Cas { key, from, to } => {
                ("cas", key, json!({ "expected": from.map(|from| self.text(from)), "value": self.text(to) }))
            }
            Op::Remove { key } => ("remove", key, json!({})),
            Op::Command { .. } => unreachable!("commands run on their node"),
        };
        fields["op"] = name.into();
        fields["key"] = format!("k{key}").into();
        fields["timeout"] = seconds.into();
        fields
    }

    /// The outcome that an answer means, and the reason that it gives. `None`: it is no answer to this operation.
    fn outcome<'a>(self, op: &Op, line: &'a str) -> Option<(Outcome, &'a str)> {
        let (word, rest) = line.split_once(' ').map_or((line, ""), |(word, rest)| (word, rest.trim()));
        let of_text = |text: &str| text.trim_end_matches('.').parse().unwrap_or(GARBLED);
        let number = |value: &Json| value.as_u64().or_else(|| value.as_str().map(of_text));
        let result =
            if rest.is_empty() { Some(None) } else { serde_json::from_str::<Json>(rest).ok().map(Some) };
        let outcome = match (word, op, result) {
            ("fail", ..) => return Some((Outcome::Fail(Failure::Other), rest)),
            ("unknown", ..) => return Some((Outcome::Unknown(Failure::Other), rest)),
            ("ok", Op::Cas { .. }, Some(Some(Json::Bool(true)))) => Outcome::Done,
            ("ok", Op::Cas { .. }, Some(Some(Json::Bool(false)))) => Outcome::Fail(Failure::Rejected),
            ("ok", Op::Cas { .. }, _) => return None,
            ("ok", _, Some(None | Some(Json::Null))) if op.is_write() => Outcome::Done,
            ("ok", _, Some(Some(read))) if !op.is_write() => match read {
                Json::Array(list) if self.are_lists => {
                    Outcome::List(list.iter().map(number).collect::<Option<_>>()?)
                }
                _ if self.are_lists => return None,
                Json::Null => Outcome::Value(None),
                value => Outcome::Value(Some(number(&value)?)),
            },
            _ => return None,
        };
        Some((outcome, ""))
    }
}

impl BinaryWorld {
    fn client(&mut self, node: usize) -> &mut Client {
        self.real(node).client.as_mut().expect("callers know that it is a client")
    }

    /// The name of a node for the start of a sentence. A scenario does not name its clients, so they are described.
    pub(super) fn name_in_messages(&self, node: usize) -> String {
        let member = &self.shared.members[node];
        let client = if self.runs_built_in(node) { "the built-in client" } else { "the client program" };
        match (self.programs.get(&node).is_some_and(|real| real.client.is_some()), member.class) {
            (false, _) => member.name.clone(),
            (true, NodeClass::Service) => format!("{client} for the final reads"),
            (true, _) => format!("{client} of {}", member.name),
        }
    }

    pub(super) fn ask_client(&mut self, node: usize, id: RequestId, op: Op, patience: Duration) {
        if let Op::Command { node: address, words } = &op {
            return self.give_order(
                Order { operator: node, id, output: String::new(), end: String::new() },
                self.shared.member_at(*address),
                words,
                patience,
            );
        }
        let asked = self.shared.linux.now();
        let deadline = asked + patience.as_nanos() as u64;
        self.client(node).waiting.push_back(Request { id, op, asked, deadline, is_completed: false });
        self.plan(deadline, Task::Deadline(node));
        self.send_next(node);
    }

    /// Gives a node new built-in clients until it has one that neither works on an operation nor has one waiting.
    pub(super) fn free_client(&mut self, node: usize) {
        while self.can_be_replaced(node)
            && let Some(id) = self.set_aside(node)
        {
            self.start_successor(node, id);
            self.client(node).is_untried = true;
            self.give_up_replaced(node, self.shared.linux.now(), Failure::Timeout);
            self.send_next(node);
        }
    }

    /// Moves the open operation with its client to the background, and returns its id.
    fn set_aside(&mut self, node: usize) -> Option<u64> {
        let client = self.client(node);
        let sent = client.sent.take()?;
        let id = sent.id.0;
        client.replaced.insert(id, (sent, std::mem::take(&mut client.received)));
        self.set_built_in_aside(node, id);
        Some(id)
    }

    pub(super) fn replaced_operation(&mut self, node: usize, id: u64) -> Option<Op> {
        self.client(node).replaced.get(&id).map(|(sent, _)| sent.op.clone())
    }

    pub(super) fn mark_received_by_replaced(&mut self, node: usize, id: u64) {
        let received = self.received_from_data_nodes(node).collect();
        self.client(node).replaced.entry(id).and_modify(|(_, before)| *before = received);
    }

    /// Completes the operation of a replaced client, unless the deadline has done so, and ends that client or takes it back.
    pub(super) fn finish_replaced(
        &mut self,
        node: usize,
        id: u64,
        outcome: Outcome,
        reason: &str,
        is_ok: bool,
    ) {
        let open = self.client(node).replaced.remove(&id).filter(|(sent, _)| !sent.is_completed);
        if let Some((sent, before)) = open {
            self.note_reason(node, reason);
            let answerer = if is_ok { self.answerer(node, &sent.op, &before) } else { None };
            self.complete_by(node, sent.id, outcome, answerer);
        }
        // A session that works is kept, because a new one may be impossible, as while the sentinels are down.
        if is_ok && std::mem::take(&mut self.client(node).is_untried) {
            self.set_aside(node);
            self.reinstate_built_in(node, id);
            self.send_next(node);
        } else {
            self.stop_built_in(User::Replaced(node, id));
        }
    }

    /// Gives up the operations of replaced clients whose deadline is not after `until`.
    fn give_up_replaced(&mut self, node: usize, until: u64, why: Failure) {
        let all = self.real(node).client.iter().flat_map(|client| &client.replaced);
        let late: Vec<u64> = all.filter(|(_, (sent, _))| sent.deadline <= until).map(|(id, _)| *id).collect();
        for id in late {
            let driver = User::Replaced(node, id);
            let outcome =
                if self.is_without_effect(driver) { Outcome::Fail(why) } else { Outcome::Unknown(why) };
            let reason = if why == Failure::Timeout {
                self.why_late(driver).unwrap_or_default()
            } else {
                String::new()
            };
            self.finish_replaced(node, id, outcome, &reason, false);
        }
    }

    fn send_next(&mut self, node: usize) {
        let now = self.shared.linux.now();
        let job = self.real(node).job;
        if job.is_none() && !self.runs_built_in(node) {
            return;
        }
        let client = self.client(node);
        if client.sent.is_some() {
            return;
        }
        // An operation that has used up half its time would mostly run into its deadline, and so would all behind it.
        let is_fresh = |request: &Request| 2 * now <= request.asked + request.deadline;
        let next = client.waiting.iter().position(is_fresh);
        let Some(request) = next.and_then(|at| client.waiting.remove(at)) else { return };
        match job {
            Some(job) => self.write_operation(job, &request),
            None => self.begin_operation(node, &request.op, request.deadline),
        }
        self.mark_received(node);
        self.client(node).sent = Some(request);
    }

    fn write_operation(&mut self, job: JobId, request: &Request) {
        let now = self.shared.linux.now();
        let target =
            if let Op::ReadAt { node, .. } = request.op { self.shared.member_at(node) } else { None };
        let seconds = ((request.deadline - now) / 1_000_000).max(1) as f64 / 1e3;
        let line =
            self.values.line(&request.op, target.map(|at| self.shared.members[at].name.as_str()), seconds);
        self.shared.linux.write_input(job, format!("{line}\n").as_bytes());
    }

    /// Whether a client neither works on an operation nor has one waiting.
    pub(super) fn is_idle(&self, node: usize) -> bool {
        self.programs[&node].client.as_ref().is_some_and(|it| it.sent.is_none() && it.waiting.is_empty())
    }

    pub(super) fn open_operation(&mut self, node: usize) -> Option<Op> {
        self.client(node).sent.as_ref().map(|sent| sent.op.clone())
    }

    /// Notes what a client has received so far, so that the sender of the next bytes can be told.
    pub(super) fn mark_received(&mut self, node: usize) {
        self.client(node).received = self.received_from_data_nodes(node).collect();
    }

    fn received_from_data_nodes(&self, client: usize) -> impl Iterator<Item = (u16, u64)> {
        let is_data = |from: u16| {
            self.shared.members.get(usize::from(from)).is_some_and(|it| it.class == NodeClass::Data)
        };
        let carried = self.shared.linux.net.carried();
        let in_real_time = self.shared.real_time.iter().flat_map(|real| &real.carried);
        let in_real_time = in_real_time
            .filter(move |((_, to), _)| *to == client)
            .map(|((from, _), bytes)| (*from as u16, *bytes));
        carried
            .filter(move |((from, to), _)| {
                Self::node_of(*to) == Some(NodeIndex(client as u16)) && is_data(*from)
            })
            .map(|((from, _), bytes)| (from, bytes))
            .chain(in_real_time.filter(move |(from, _)| is_data(*from)))
    }

    /// The address of the node that has answered the open operation, if only one has sent the client anything meanwhile.
    fn answerer(&self, client: usize, op: &Op, before: &Received) -> Option<SocketAddrV4> {
        let mut senders =
            self.received_from_data_nodes(client).filter(|(from, bytes)| before.get(from) != Some(bytes));
        let (sender, _) = senders.next()?;
        if senders.next().is_some() {
            return None;
        }
        self.address_of_answerer(usize::from(sender), op.is_write())
    }

    /// Returns the address of a data node that has sent an answer, if that answer is its own.
    pub(super) fn address_of_answerer(&self, node: usize, is_write: bool) -> Option<SocketAddrV4> {
        // A follower of etcd or ZooKeeper passes a write on, so the acknowledgement is not its own.
        let forwards = is_write && self.programs.get(&node)?.role.is_some_and(|role| role != Role::Primary);
        if forwards {
            return None;
        }
        let port = self.shared.members[node].ports.first()?;
        Some(SocketAddrV4::new(self.shared.identity_of(node), *port))
    }

    pub(super) fn complete(&mut self, node: usize, request: RequestId, outcome: Outcome) {
        self.complete_by(node, request, outcome, None);
    }

    pub(super) fn complete_by(
        &mut self,
        node: usize,
        request: RequestId,
        outcome: Outcome,
        by: Option<SocketAddrV4>,
    ) {
        self.shared.trace("completed", node, &(request, &outcome));
        let is_early = !self.has_had_fault;
        if let Some(client) = self.programs.get_mut(&node).and_then(|real| real.client.as_mut()) {
            client.has_failed_early |= is_early && matches!(outcome, Outcome::Fail(_) | Outcome::Unknown(_));
            client.has_written |= outcome == Outcome::Done;
        }
        self.shared.happenings.push(Happening::Completed {
            node: NodeIndex(node as u16),
            request,
            outcome,
            by,
        });
    }

    /// Gives up the operations whose time is over. One that was never sent has certainly failed.
    pub(super) fn meet_deadlines(&mut self, node: usize) {
        self.give_up_replaced(node, self.shared.linux.now(), Failure::Timeout);
        let outcome = if self.is_without_effect(User::Load(node)) { Outcome::Fail } else { Outcome::Unknown };
        let now = self.shared.linux.now();
        let client = self.client(node);
        let mut late = Vec::new();
        if let Some(sent) = client.sent.as_mut().filter(|sent| sent.deadline <= now && !sent.is_completed) {
            sent.is_completed = true;
            late.push((sent.id, outcome(Failure::Timeout)));
        }
        client.waiting.retain(|request| {
            late.extend((request.deadline <= now).then_some((request.id, Outcome::Fail(Failure::Timeout))));
            request.deadline > now
        });
        late.into_iter().for_each(|(id, outcome)| self.complete(node, id, outcome));
    }

    pub(super) fn read_answer(&mut self, node: usize, line: &str) {
        let values = self.values;
        let op = self.open_operation(node);
        let Some((outcome, reason)) = op.as_ref().and_then(|op| values.outcome(op, line)) else {
            self.client(node).sent = None;
            let shown = line.chars().take(200).collect::<String>();
            let expected = match &op {
                None => "it was not asked anything, and its log belongs on its standard error",
                Some(Op::Cas { .. }) => "a `cas` is answered with `ok true`, `ok false`, `fail` or `unknown`",
                Some(op) if op.is_write() => "a write is answered with `ok`, `fail` or `unknown`",
                Some(_) if values.are_lists => {
                    "a `read_list` is answered with `ok` and a JSON list of values that were written, `fail` or `unknown`"
                }
                Some(_) => {
                    "a `read` is answered with `ok` and a value that was written or `null` in JSON, `fail` or `unknown`"
                }
            };
            return self.fail(node, &format!("printed `{shown}`, which is not a valid answer: {expected}"));
        };
        self.accept_answer(node, outcome, reason, line.starts_with("ok"));
    }

    /// Completes the open operation, unless its deadline has done so, and sends the next.
    pub(super) fn accept_answer(&mut self, node: usize, outcome: Outcome, reason: &str, is_ok: bool) {
        let sent = self.client(node).sent.take();
        self.client(node).is_untried &= !is_ok;
        self.note_reason(node, reason);
        if let Some(sent) = sent.filter(|sent| !sent.is_completed) {
            // An error that a client reports may be a refusal, so it does not show that the node took the operation.
            let before = std::mem::take(&mut self.client(node).received);
            let answerer = if is_ok { self.answerer(node, &sent.op, &before) } else { None };
            self.complete_by(node, sent.id, outcome, answerer);
        }
        self.send_next(node);
    }

    pub(super) fn note_reason(&mut self, node: usize, reason: &str) {
        if reason != std::mem::replace(&mut self.client(node).last_reason, reason.to_owned())
            && !reason.is_empty()
        {
            let fact = Observation::Note(reason.chars().take(200).collect());
            // A result gives the reason why a final read failed, so that note is kept even if no others are.
            if self.shared.notes || self.shared.members[node].class == NodeClass::Service {
                let node = NodeIndex(node as u16);
                self.shared.happenings.push(Happening::Observed { node, shard: Shard(0), fact });
            }
        }
    }

    /// The program has ended, so that its open operation will never be answered.
    pub(super) fn forget_sent(&mut self, node: usize) {
        self.give_up_replaced(node, u64::MAX, Failure::Disconnected);
        let sent = self.real(node).client.as_mut().and_then(|client| client.sent.take());
        let open = sent.filter(|sent| !sent.is_completed);
        open.into_iter()
            .for_each(|sent| self.complete(node, sent.id, Outcome::Unknown(Failure::Disconnected)));
    }

    /// Says why the run is no evidence if no client has ever written, and quotes one that failed before any fault.
    pub(super) fn client_never_worked(&self) -> Option<String> {
        let clients = || self.programs.iter().filter_map(|(node, real)| Some((*node, real.client.as_ref()?)));
        let (node, client) = clients().find(|(_, client)| client.has_failed_early)?;
        let error = match client.last_reason.as_str() {
            "" => "got no answer, or gave no reason".to_owned(),
            reason => format!("failed with this error:\n  {}", reason.chars().take(200).collect::<String>()),
        };
        // A command that looks into the world needs no client.
        let is_only_cause = self.shared.linux.problems().is_empty() && self.inspections.is_empty();
        (is_only_cause && clients().all(|(_, client)| !client.has_written)).then(|| {
            format!(
                "no write ever succeeded, not even before the first fault: {} {error}",
                self.name_in_messages(node)
            )
        })
    }

    /// A sentence for each client that has not answered for a long time.
    pub(super) fn hanging_clients(&self) -> Vec<String> {
        let sent = self
            .programs
            .iter()
            .filter_map(|(node, real)| Some((*node, real.client.as_ref()?.sent.as_ref()?)));
        let late = sent
            .map(|(node, sent)| (node, self.shared.linux.now() - sent.asked))
            .filter(|(_, late)| *late >= HANGS_AFTER);
        late.map(|(node, late)| {
            format!(
                "{} had not answered for {} s when the run ended",
                self.name_in_messages(node),
                late / SECOND
            )
        })
        .collect()
    }

    /// Runs an operator's words as a shell command on the node that they are for.
    fn give_order(&mut self, order: Order, target: Option<usize>, words: &str, patience: Duration) {
        let mut command =
            Command { environment: self.environment.clone(), ..Command::new(["/bin/sh", "-c", words]) };
        command.environment.extend(self.login_for(target, words));
        let redirected =
            self.shared.pods.as_ref().and_then(|pods| pods.orchestrator.as_ref()?.redirect(target?, words));
        let (target, command) = redirected.map_or((target, command), |(node, command)| (Some(node), command));
        let target = target.filter(|node| self.shared.linux.has_power(self.shared.members[*node].host));
        let started = target.and_then(|node| {
            let command = self.on_node(node, command);
            match self.takes_commands(node) {
                true => self.shared.start_command(node, &command).ok(),
                false => self.programs[&node].is_wiped.then(|| self.run_in_place(node, &command).ok())?,
            }
        });
        match started {
            Some(job) => {
                self.jobs.insert(job, Purpose::Order);
                self.orders.insert(job, order);
                self.plan_after(patience, Task::GiveUpOrder(job));
            }
            None => self.complete(order.operator, order.id, Outcome::Fail(Failure::Unreachable)),
        }
    }

    pub(super) fn read_order_output(&mut self, job: JobId, bytes: &[u8]) {
        const OUTPUT_MAX: usize = 4_096;
        let Some(order) = self.orders.get_mut(&job) else { return };
        let text = String::from_utf8_lossy(bytes);
        if order.output.len() < OUTPUT_MAX {
            order.output += &text;
        }
        order.end += &text;
        let start = (order.end.len().saturating_sub(OUTPUT_MAX)..).find(|at| order.end.is_char_boundary(*at));
        order.end.drain(..start.unwrap_or(0));
    }

    /// The command has ended, or the operator waits no longer.
    pub(super) fn finish_order(&mut self, job: JobId, exit: Option<Exit>) {
        let Some(Order { operator, id, output, end }) = self.orders.remove(&job) else { return };
        self.jobs.remove(&job);
        self.distrust_sessions();
        let outcome = match exit {
            Some(Exit::Code(0)) => Outcome::Text(output),
            Some(exit) => {
                // Tools often follow their error with a hint or a summary.
                let error = end
                    .lines()
                    .find(|line| ["ERROR", "error:", "FATAL"].iter().any(|word| line.contains(word)));
                let words =
                    format!("{exit}: {}", error.or(end.trim_end().lines().last()).unwrap_or_default());
                let fact = Op::refused(&words);
                self.shared.happenings.push(Happening::Observed {
                    node: NodeIndex(operator as u16),
                    shard: Shard(0),
                    fact,
                });
                Outcome::Fail(Failure::Other)
            }
            None => Outcome::Unknown(Failure::Timeout),
        };
        self.complete(operator, id, outcome);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LISTS: Values = Values { are_lists: true, bytes: 4, staying_clients: 0 };
    const REGISTERS: Values = Values { are_lists: false, bytes: 4, staying_clients: 0 };

    #[test]
    fn an_operation_is_one_line_with_padded_values() {
        let cas = Op::Cas { key: Key(3), from: None, to: 17 };
        assert_eq!(
            REGISTERS.line(&cas, None, 0.5),
            json!({"op": "cas", "key": "k3", "expected": null, "value": "17..", "timeout": 0.5})
        );
        assert_eq!(Values { bytes: 100_000, ..LISTS }.text(7).len(), 100_000);
    }

    #[test]
    fn only_an_answer_that_fits_its_operation_counts() {
        let read = Op::Read { key: Key(1) };
        let write = Op::Write { key: Key(1), value: 1, bytes: 4 };
        let cas = Op::Cas { key: Key(1), from: Some(1), to: 2 };
        let outcome =
            |values: Values, op: &Op, line: &str| values.outcome(op, line).map(|(outcome, _)| outcome);
        assert_eq!(outcome(LISTS, &read, r#"ok ["1...", 2]"#), Some(Outcome::List([1, 2].into())));
        assert_eq!(outcome(LISTS, &read, r#"ok ["x"]"#), Some(Outcome::List([GARBLED].into())));
        assert_eq!(outcome(REGISTERS, &read, "ok null"), Some(Outcome::Value(None)));
        assert_eq!(outcome(REGISTERS, &write, "ok"), Some(Outcome::Done));
        assert_eq!(outcome(REGISTERS, &cas, "ok false"), Some(Outcome::Fail(Failure::Rejected)));
        assert_eq!(
            REGISTERS.outcome(&write, "unknown timed out"),
            Some((Outcome::Unknown(Failure::Other), "timed out"))
        );
        let wrong = [
            (LISTS, &read, "ok null"),
            (LISTS, &read, "ok [true]"),
            (REGISTERS, &read, "ok"),
            (REGISTERS, &cas, "ok"),
        ];
        for (values, op, line) in wrong.into_iter().chain([
            (LISTS, &write, "ok 5"),
            (LISTS, &write, "connecting"),
            (LISTS, &write, ""),
        ]) {
            assert_eq!(outcome(values, op, line), None, "{line}");
        }
    }
}
