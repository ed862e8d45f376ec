//! Runs the clients of `firedrill-clients` inside the supervisor, so that they cost no process.
//!
//! `sockets` connects one client with the simulated network, `load` lets clients carry out the workload, and `roles` lets
//! them answer the queries of monitors. `scouts` spares the workload's clients repeated logins, and `sessions` decides how long
//! a session may observe a server. `transactions` has the further clients of the bursts.

mod journaled;
mod load;
mod new_connections;
mod roles;
mod scouts;
mod sessions;
mod sockets;
mod staying;
mod transactions;

use super::{BinaryWorld, Task, monitors, owner};
use crate::real_time::Ticket;
use firedrill_clients::tls::Tls;
use firedrill_clients::{Cause, Failure, Reply, Request, SessionSettings};
use firedrill_contract::{Random, stream};
use firedrill_simulator::shared::net::SocketId;
use sockets::{Driver, Inquiry, Socket};
use std::collections::BTreeMap;
use std::time::Duration;

const PURPOSE_NONCES: u16 = 71;
/// A client that is paused looks this often whether it may go on.
const PAUSE_STEP: u64 = 10_000_000;

const SINGLE_REQUEST_WITHIN: u64 = 2 * crate::linux::SECOND;
/// A check may consist of several requests, and some applications delay a login on purpose.
const VISIT_WITHIN: u64 = 10 * crate::linux::SECOND;

/// The purpose for which a client works.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum User {
    /// The client is this node of the layout.
    Load(usize),
    /// The client was this node until a new one took its place. It only finishes the request with this id.
    Replaced(usize, u64),
    /// The client is a copy of this node's, and carries out only the request with this id.
    NewConnection(usize, u64),
    /// The client answers this inquiry for the clients of this node.
    Scout(usize, Inquiry),
    /// The client asks for a monitor. The key stands for all its rounds.
    Monitor(monitors::Key),
    /// The client carries out the exchange of this query inside TLS.
    Secured(monitors::Key),
    /// The client carries out one request, for which its caller waits.
    Single,
    /// The client writes once, for the question of a recovery check with this ticket.
    RecoveryCheck(u64),
    /// The client asks the questions of a recovery check that share the connection of the one with this ticket.
    Questions(u64),
    /// The client makes the attempt of a check with this number.
    Check(u64),
    /// The client is the one for transactions with this number.
    Transactions(u16),
    /// No client is left, but a socket awaits the answer to a farewell.
    Leaving,
}

impl User {
    /// The node whose operations the client carries out, if it does.
    fn node_of_load(self) -> Option<usize> {
        match self {
            User::Load(node) | User::Replaced(node, _) => Some(node),
            _ => None,
        }
    }
}

#[derive(Clone)]
pub(super) struct BuiltIn {
    drivers: BTreeMap<User, Driver>,
    leaving: Vec<SocketId>,
    rounds: BTreeMap<User, roles::Round>,
    scouts: BTreeMap<(usize, Inquiry), scouts::Scout>,
    sessions: sessions::Sessions,
    denials: load::Denials,
    /// The servers that have kept a probe on a new connection waiting, the latest one last.
    slow_servers: Vec<firedrill_clients::Address>,
    transactions: BTreeMap<u16, transactions::Client>,
    single_answer: Option<Result<Reply, Failure>>,
    /// The final reads go to the data nodes, and not to an application in front of them.
    pub(super) reads_copies: bool,
    /// The settings that a watcher has chosen for all clients, and whether each begins with the next server.
    pub(super) chosen: Option<(SessionSettings, bool)>,
    /// The variables that a watcher has chosen for client programs.
    pub(super) variables: BTreeMap<String, String>,
    seed: u64,
    started: u32,
    user_timeout: Option<Duration>,
}

impl BuiltIn {
    pub(super) fn new(settings: &firedrill_simulator::kernel::WorldSettings) -> BuiltIn {
        BuiltIn {
            drivers: BTreeMap::new(),
            leaving: Vec::new(),
            rounds: BTreeMap::new(),
            scouts: BTreeMap::new(),
            sessions: sessions::Sessions::default(),
            denials: load::Denials::default(),
            slow_servers: Vec::new(),
            transactions: BTreeMap::new(),
            single_answer: None,
            reads_copies: true,
            chosen: None,
            variables: BTreeMap::new(),
            seed: settings.seed,
            started: 0,
            user_timeout: settings.tcp_user_timeout,
        }
    }

    pub(super) fn can_be_cloned(&self) -> bool {
        self.drivers.values().all(|driver| driver.client.can_be_cloned())
    }

    pub(super) fn user_of(&self, socket: SocketId) -> Option<User> {
        let found = self.drivers.iter().find(|(_, driver)| driver.has(Socket::Simulated(socket)));
        found.map(|(user, _)| *user).or(self.leaving.contains(&socket).then_some(User::Leaving))
    }

    pub(super) fn user_of_ticket(&self, ticket: Ticket) -> Option<User> {
        self.drivers.iter().find(|(_, driver)| driver.has(Socket::Real(ticket))).map(|(user, _)| *user)
    }
}

impl BinaryWorld {
    /// Starts a client on the machine of a node. Its sockets get this owner.
    fn start_built_in(&mut self, user: User, settings: SessionSettings, (node, owner): (usize, u16)) {
        let all = &mut self.built_in;
        all.started += 1;
        let seed = stream(all.seed, PURPOSE_NONCES, node as u32, all.started).between(0, u64::MAX);
        all.drivers.insert(
            user,
            Driver::new(
                journaled::JournaledClient::new(settings, seed, self.shared.linux.date()),
                (node, owner),
                all.user_timeout,
            ),
        );
    }

    pub(super) fn stop_built_in(&mut self, user: User) {
        self.built_in.rounds.remove(&user);
        if let Some(driver) = self.built_in.drivers.remove(&user) {
            self.built_in.leaving.extend(driver.close(&mut self.shared));
        }
    }

    fn begin_request(&mut self, user: User, request: Request, deadline: u64) {
        if let Some(driver) = self.built_in.drivers.get_mut(&user) {
            driver.client.begin(request, Duration::from_nanos(deadline), self.values.bytes);
            // The answer must not come before the caller has recorded the request.
            self.plan(self.shared.linux.now(), Task::Drive(user));
        }
    }

    /// Runs the world until a new client on a node's machine has carried out a request.
    pub(super) fn request_once(
        &mut self,
        node: usize,
        settings: SessionSettings,
        request: Request,
    ) -> Result<Reply, Failure> {
        self.start_built_in(
            User::Single,
            SessionSettings { keeps_sessions: false, ..settings },
            (node, owner::MONITOR),
        );
        let within = if matches!(request, Request::Visit(..)) { VISIT_WITHIN } else { SINGLE_REQUEST_WITHIN };
        self.begin_request(User::Single, request, self.shared.linux.now() + within);
        let answer = self.run_until(|world| world.built_in.single_answer.take());
        self.stop_built_in(User::Single);
        answer
            .unwrap_or_else(|| Err(Failure { cause: Cause::Outage, reason: "the run has ended".to_owned() }))
    }

    /// Lets a new client on a node's machine carry out a request for a recovery check.
    pub(super) fn request_in_recovery_check(
        &mut self,
        node: usize,
        settings: SessionSettings,
        request: Request,
        ticket: u64,
    ) {
        let user = User::RecoveryCheck(ticket);
        self.start_built_in(
            user,
            SessionSettings { keeps_sessions: false, ..settings },
            (node, owner::MONITOR),
        );
        self.begin_request(user, request, self.shared.linux.now() + SINGLE_REQUEST_WITHIN);
    }

    /// Sends a question of a recovery check from a node's own machine, on the connection that began with the ticket `first`.
    pub(super) fn poll_in_recovery_check(
        &mut self,
        node: usize,
        tls: Option<Tls>,
        request: Request,
        first: u64,
    ) {
        let user = User::Questions(first);
        if !self.built_in.drivers.contains_key(&user) {
            self.start_built_in(user, roles::settings_of_exchange(tls), (node, owner::MONITOR));
        }
        self.begin_request(user, request, self.shared.linux.now() + monitors::PATIENCE.as_nanos() as u64);
    }

    /// Lets a new client carry out a request for a check. It runs on the machine of the operator, which no fault cuts off.
    pub(super) fn request_for_check(
        &mut self,
        number: u64,
        settings: SessionSettings,
        request: Request,
        deadline: u64,
    ) {
        let node = self
            .shared
            .members
            .iter()
            .position(|it| it.name == "operator")
            .expect("every layout has an operator");
        self.start_built_in(
            User::Check(number),
            SessionSettings { keeps_sessions: false, ..settings },
            (node, owner::MONITOR),
        );
        self.begin_request(User::Check(number), request, deadline);
    }

    /// Lets a client go on after a change of its sockets, or when its time has come.
    pub(super) fn drive(&mut self, user: User) {
        if user == User::Leaving {
            return sockets::close_answered(&mut self.shared.linux.net, &mut self.built_in.leaving);
        }
        let Some(driver) = self.built_in.drivers.get_mut(&user) else { return };
        if let Some(node) = user.node_of_load()
            && self.shared.linux.is_paused(node)
        {
            self.shared.linux.count_pause_effect(node);
            return self.plan(self.shared.linux.now() + PAUSE_STEP, Task::Drive(user));
        }
        let progress = driver.advance(&mut self.shared);
        if progress.has_sent && matches!(user, User::NewConnection(..)) {
            driver.note_peer(&self.shared);
        }
        self.built_in.leaving.append(&mut driver.leaving);
        if let Some(at) = progress.wake_at {
            self.plan(at, Task::Drive(user));
        }
        if let Some(node) = user.node_of_load() {
            progress.suggestions.into_iter().for_each(|(inquiry, took)| self.post_scout(node, inquiry, took));
        }
        if let Some((inquiry, server)) = progress.inquiry {
            self.inquire(user, inquiry, server);
        }
        self.pass_on(user, progress.answer, progress.has_sent);
    }

    /// Gives a client's answer to the part of the world that has asked for it.
    fn pass_on(&mut self, user: User, answer: Option<Result<Reply, Failure>>, has_sent: bool) {
        match (user, answer) {
            (User::Load(node) | User::Replaced(node, _), Some(answer)) => {
                self.take_answer(user, node, answer)
            }
            // The node that answers is the one that sends something after the last request.
            (User::Load(node), None) if has_sent => self.mark_received(node),
            (User::Replaced(node, id), None) if has_sent => self.mark_received_by_replaced(node, id),
            (User::NewConnection(node, id), Some(answer)) => self.finish_on_new_connection(node, id, answer),
            (User::Scout(node, inquiry), Some(answer)) => self.take_scouts_answer(node, inquiry, answer),
            (User::Monitor(_), Some(answer)) => self.take_monitors_answer(user, answer),
            (User::Secured(key), Some(answer)) => self.take_exchange(key, answer),
            (User::Single, Some(answer)) => self.built_in.single_answer = Some(answer),
            (User::RecoveryCheck(ticket), Some(answer)) => {
                self.stop_built_in(user);
                if let Ok(Reply::Inventory(counts, checksums)) = &answer {
                    self.see_inventory(ticket, counts, checksums);
                }
                let rows =
                    |reply| if let Reply::List(rows) = reply { rows.join("\n") } else { String::new() };
                self.take_recovery_answer(ticket, answer.map(rows).map_err(|failure| failure.reason));
            }
            (User::Questions(first), Some(answer)) => {
                if !self.take_reply_on_connection(first, answer) {
                    self.stop_built_in(user);
                }
            }
            (User::Check(number), Some(answer)) => self.check_answered(number, answer),
            (User::Transactions(number), Some(answer)) => self.take_answer_of_transaction(number, answer),
            (User::Leaving, _) | (_, None) => {}
        }
    }
}
