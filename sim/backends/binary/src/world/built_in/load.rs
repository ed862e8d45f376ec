//! Lets built-in clients carry out the operations of the workload, the probes and the final reads.

use super::User;
use crate::Values;
use crate::linux::SECOND;
use crate::world::{BinaryWorld, Task, owner};
use firedrill_checkers::record::{GARBLED, NodeClass};
use firedrill_clients::{Action, Address, Failure, Operation, Protocol, Reply, Request, SessionSettings};
use firedrill_contract::terms::CompactSort;
use firedrill_contract::{self as contract, Key, Op, Outcome};
use std::collections::BTreeMap;

/// A run without a fault ends early if an operation has been denied for this long. A new user may take a moment to replicate.
const DENIED_FOR: u64 = 10 * SECOND;

/// For each kind of operation that has never succeeded, when it was first denied and why it was last. `None` is a success.
#[derive(Clone, Default)]
pub(super) struct Denials(BTreeMap<&'static str, Option<(u64, String)>>);

impl Values {
    fn operation(self, op: &Op) -> Operation {
        let (Key(key), action) = match *op {
            Op::Read { key } | Op::ReadAt { key, .. } => {
                (key, if self.are_lists { Action::ReadList } else { Action::Read })
            }
            Op::Append { key, value, .. } => (key, Action::Append(self.text(value))),
            Op::Write { key, value, .. } => (key, Action::Write(self.text(value))),
            Op::Cas { key, from, to } => {
                (key, Action::Cas { expected: from.map(|from| self.text(from)), value: self.text(to) })
            }
            Op::Remove { key } => (key, Action::Remove),
            Op::Command { .. } => unreachable!("commands run on their node"),
        };
        Operation { key: format!("k{key}"), action }
    }
}

/// Returns the outcome for the history, and a note about the first text that is no value of the workload.
fn outcome_of(reply: Reply) -> (Outcome, String) {
    let mut note = String::new();
    let mut number = |text: String| {
        text.trim_end_matches('.').parse().unwrap_or_else(|_| {
            if note.is_empty() {
                note = format!(
                    "has read `{}`, which no client has written",
                    String::from_iter(text.chars().take(100))
                );
            }
            GARBLED
        })
    };
    let outcome = match reply {
        Reply::Done => Outcome::Done,
        Reply::Mismatch => Outcome::Fail(contract::Failure::Rejected),
        Reply::Value(value) => Outcome::Value(value.map(&mut number)),
        Reply::List(values) => Outcome::List(values.into_iter().map(&mut number).collect()),
        Reply::Role(..)
        | Reply::FirstOfGroup
        | Reply::Inventory(..)
        | Reply::Visited(..)
        | Reply::Prepared(_)
        | Reply::Committed(..)
        | Reply::Directions(_) => {
            unreachable!("the load asks only for operations")
        }
    };
    (outcome, note)
}

impl BinaryWorld {
    pub(in crate::world) fn start_load_client(&mut self, node: usize, mut settings: SessionSettings) {
        // One server that hangs must not keep the final reads from the others.
        settings.keeps_sessions &= self.shared.members[node].class != NodeClass::Service;
        if let Some(client) = self.staying_client(node) {
            settings.stay_with_one_server(client);
        }
        self.start_built_in(User::Load(node), settings, (node, owner::MODEL | node as u16));
    }

    /// Replaces a node's client with one that has no connections.
    pub(super) fn restart_load_client(&mut self, node: usize) {
        self.stop_built_in(User::Load(node));
        if let Some(settings) = self.programs[&node].built_in.clone() {
            self.start_load_client(node, settings);
        }
    }

    pub(in crate::world) fn runs_built_in(&self, node: usize) -> bool {
        self.built_in.drivers.contains_key(&User::Load(node))
    }

    /// Whether a client's open operation has certainly had no effect, and never will. That is never known of a program.
    pub(in crate::world) fn is_without_effect(&self, user: User) -> bool {
        self.built_in.drivers.get(&user).is_some_and(|driver| !driver.client.state().may_have_written())
    }

    /// The error that a client would report if it gave up now.
    pub(in crate::world) fn why_late(&self, user: User) -> Option<String> {
        Some(format!("{}: no answer in time", self.built_in.drivers.get(&user)?.awaited()?))
    }

    /// Whether a node has a built-in client whose wait has a limit. A client that keeps its session is meant to hang.
    pub(in crate::world) fn can_be_replaced(&self, node: usize) -> bool {
        let driver = self.built_in.drivers.get(&User::Load(node));
        driver.is_some_and(|it| !it.client.settings().keeps_sessions || it.client.state().wake_at().is_some())
    }

    /// Lets a node's client finish the request `id` in the background.
    pub(in crate::world) fn set_built_in_aside(&mut self, node: usize, id: u64) {
        let Some(mut driver) = self.built_in.drivers.remove(&User::Load(node)) else { return };
        // The planned task would wake the client's successor.
        driver.planned_wake = None;
        self.built_in.drivers.insert(User::Replaced(node, id), driver);
        self.plan(self.shared.linux.now(), Task::Drive(User::Replaced(node, id)));
    }

    /// Starts the successor of the client that was set aside with `id`. It turns last to the servers that keep others waiting.
    pub(in crate::world) fn start_successor(&mut self, node: usize, id: u64) {
        let drivers = &self.built_in.drivers;
        let mut settings = drivers[&User::Replaced(node, id)].client.settings().clone();
        let others = || drivers.range(User::Replaced(node, 0)..=User::Replaced(node, u64::MAX));
        settings
            .servers
            .compact_sort_by_key(|server| others().filter(|(_, it)| it.awaited() == Some(server)).count());
        self.start_load_client(node, settings);
    }

    /// Makes a replaced client that has finished its request the node's client again.
    pub(in crate::world) fn reinstate_built_in(&mut self, node: usize, id: u64) {
        let Some(mut driver) = self.built_in.drivers.remove(&User::Replaced(node, id)) else { return };
        driver.planned_wake = None;
        self.stop_built_in(User::Load(node));
        self.built_in.drivers.insert(User::Load(node), driver);
    }

    pub(super) fn operation_of_client(&self, node: usize, op: &Op) -> Operation {
        let mut operation = self.values.operation(op);
        let protocol = self.built_in.drivers.get(&User::Load(node)).map(|it| &it.client.settings().protocol);
        // Redis has no table that would keep our keys from those of a check. The braces keep a key in its slot.
        if self.has_checks()
            && matches!(
                protocol,
                Some(Protocol::Redis | Protocol::RedisSentinel { .. } | Protocol::RedisCluster)
            )
        {
            operation.key = format!("firedrill-{{{}}}", operation.key);
        }
        operation
    }

    pub(in crate::world) fn begin_operation(&mut self, node: usize, op: &Op, deadline: u64) {
        let operation = self.operation_of_client(node, op);
        let request = match op {
            Op::ReadAt { node: address, .. } if self.built_in.reads_copies => {
                let name = self.shared.member_at(*address).map(|at| self.shared.members[at].name.clone());
                let host = name.unwrap_or_else(|| address.ip().to_string());
                Request::ReadAt(Address { host, port: address.port() }, operation)
            }
            _ => Request::Perform(operation),
        };
        self.see_request_to_application(op);
        self.begin_request(User::Load(node), request, deadline);
    }

    pub(super) fn take_answer(&mut self, user: User, node: usize, answer: Result<Reply, Failure>) {
        let op = match user {
            User::Replaced(_, id) => self.replaced_operation(node, id),
            _ => self.open_operation(node),
        };
        let Some(op) = op else { return };
        self.see_answer_of_application(&op, answer.is_ok());
        let name = self.values.operation(&op).action.name();
        let (outcome, reason, is_ok) = match answer.map(outcome_of) {
            Ok((outcome, note)) => {
                self.built_in.denials.0.insert(name, None);
                (outcome, note, true)
            }
            Err(Failure { cause, reason }) if cause.is_mistake() => {
                return self.fail(node, &format!("cannot work with {reason}"));
            }
            Err(Failure { cause, reason }) => {
                // An application may only answer a check. The run then lacks its final reads, and says so.
                let is_needed =
                    op.is_write() || self.built_in.reads_copies && !matches!(op, Op::ReadAt { .. });
                if cause.is_denial() && is_needed {
                    self.note_denial(name, &reason);
                }
                let outcome = if self.is_without_effect(user) { Outcome::Fail } else { Outcome::Unknown };
                (outcome(contract::Failure::Other), reason, false)
            }
        };
        if is_ok && op.is_write() {
            self.dismiss_scouts(|(client, _), _| client == node);
        }
        match user {
            User::Replaced(_, id) => self.finish_replaced(node, id, outcome, &reason, is_ok),
            _ => self.accept_answer(node, outcome, &reason, is_ok),
        }
        if self.shared.members[node].class == NodeClass::Service {
            self.close_sessions_of_checks();
        }
    }

    fn note_denial(&mut self, name: &'static str, reason: &str) {
        let now = self.shared.linux.now();
        if let Some((since, last)) = self.built_in.denials.0.entry(name).or_insert(Some((now, String::new())))
        {
            reason.clone_into(last);
            self.is_over |= !self.has_had_fault && now - *since >= DENIED_FOR;
        }
    }

    /// Says why the run is no evidence if the servers have denied an operation that never succeeded.
    pub(in crate::world) fn denied_operation(&self) -> Option<String> {
        let (name, (_, reason)) =
            self.built_in.denials.0.iter().find_map(|(name, denial)| Some((name, denial.as_ref()?)))?;
        Some(format!(
            "no `{name}` of the built-in client ever succeeded. Check the fields of `client` against this error: {reason}"
        ))
    }
}
