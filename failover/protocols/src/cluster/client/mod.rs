//! The cluster client keeps a slot map, follows MOVED and ASK, and refreshes the map when it appears to be outdated
//! (Redis cluster specification, "Redirection and resharding", "Client connections and redirection handling").
//!
//! It has one connection or a pool for each node, and matches replies to requests by their order. After a refused
//! connection, a reset or a timeout, it fetches the map from another node. An operation that certainly had no effect is
//! retried until its deadline. By default, a write that was sent and not answered is not resent. Client libraries
//! differ in all of these points; see [`Retries`].

mod libraries;
mod pool;
pub mod retries;
mod stale_map;
mod topology_refresh;

use super::node::Ctx;
use super::operator::commands::operator_command;
use super::slots::{Slot, slot_of_number};
use super::{Cluster, Kind, Message, Timer};
use crate::contract::{
    Closed, DiskImage, Duration, Endpoint, Failure, Key, LocalTime, Node, Observation, Op, Opened, Outcome,
    Random, RequestId, SessionId, SocketAddrV4,
};
use crate::flat::FlatSet;
use crate::redis::auth::login::Login;
use crate::redis::client::lasting_errors::Complaints;
use crate::redis::config::hosts::{Hosts, Place};
use crate::redis::wire::message::{Command, Error, Reply};
use crate::redis::wire::request::admin::ClusterCommand;
use crate::redis::wire::request::data::{Data, SetOptions, Test};
use crate::redis::wire::values::Datum;
use crate::requests::Requests;
use crate::sentinel::client::pool::Rules;
use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use firedrill_contract::terms::CompactSort;
use pool::{Borrower, Pools};
use retries::{AttemptTimes, NewMap, Problem, Redials, Retries, Tries};
use stale_map::FailingWrites;

/// Redirections that one operation follows before it gives up its present attempt.
const REDIRECTIONS_MAX: u8 = 5;

/// For [`ClientSettings::refresh_every`]: nothing leads to a new map. Longer than any run.
pub const NEVER: Duration = Duration::from_secs(100 * 365 * 86_400);

/// What a client is given to begin with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientSettings {
    /// Nodes to ask for the map first.
    pub seeds: Vec<SocketAddrV4>,
    /// Their host names, if the application has those in its configuration. What the map names are addresses.
    pub hosts: Hosts,
    /// The nodes of a map take the place of the seeds: if all of them move, no other map is found.
    pub dynamic_startup_nodes: bool,
    /// Wait before an operation that was refused is tried again.
    pub retry_after: Duration,
    /// How long to wait for a map, connecting included.
    pub refresh_timeout: Duration,
    /// Before it asks for a new map, it connects to every node, and waits so long for one that accepts the connection but is silent.
    pub waits_for_all_nodes: Option<Duration>,
    /// How long it waits for a connection to a node that it knows by name: the name may mean another address by then.
    pub connect_timeout: Duration,
    /// What it says to each node first.
    pub login: Login,
    /// After a new map, errors lead to another one only when so much time has passed.
    pub refresh_every: Duration,
    /// A late answer makes it close the connection and ask for a new map; else it stays with a node that is frozen.
    pub closes_on_timeout: bool,
    /// It asks for a new map when a node says that the cluster is down, or that it is loading.
    pub asks_when_down: bool,
    /// If writes fail for longer and it asks for no map, it says so: by then the cluster has another primary.
    pub failover_takes: Duration,
    /// How it goes on after errors.
    pub retries: Retries,
    /// Reads go to a replica of the slot, if it has one.
    pub read_from_replicas: bool,
    /// If not empty, the client keeps no map and follows no redirection: each error ends the operation, and the next operation asks
    /// the next node of the shard. So do measuring loops.
    pub rounds: Vec<Round>,
}

/// A run of slots and the nodes that may serve it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Round {
    /// The first slot and the last.
    pub slots: (u16, u16),
    /// In the order in which they are asked; not empty.
    pub nodes: Vec<SocketAddrV4>,
}

impl Default for ClientSettings {
    fn default() -> Self {
        ClientSettings {
            seeds: Vec::new(),
            hosts: Hosts::default(),
            dynamic_startup_nodes: false,
            retry_after: Duration::from_millis(20),
            refresh_timeout: Duration::from_millis(250),
            refresh_every: Duration::ZERO,
            waits_for_all_nodes: None,
            closes_on_timeout: true,
            asks_when_down: true,
            failover_takes: Duration::from_secs(10),
            connect_timeout: Duration::from_secs(1),
            login: Login::default(),
            retries: Retries::default(),
            read_from_replicas: false,
            rounds: Vec::new(),
        }
    }
}

/// A run of slots and who serves it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Route {
    first: u16,
    last: u16,
    primary: Place,
    replicas: Vec<Place>,
}

/// What an answer of a connection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PendingReply {
    Request(RequestId),
    Map,
    /// PING, before a pool gives the connection to this operation, or keeps it.
    Test(Option<Borrower>),
    /// Nothing that matters: READONLY, ASKING, or an operation that was answered meanwhile.
    Nothing,
}

/// One of the connections to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Line {
    node: Place,
    /// 0 is the one that operations share; those of a pool count from 1.
    number: u32,
}

impl Line {
    fn shared(node: Place) -> Line {
        Line { node, number: 0 }
    }

    fn is_pooled(self) -> bool {
        self.number > 0
    }
}

#[derive(Clone, Debug)]
struct Connection {
    session: SessionId,
    open: bool,
    /// READONLY was sent.
    read_only: bool,
    /// Commands that wait for it to open.
    unsent: Vec<Command>,
    awaited: VecDeque<PendingReply>,
    dialled_at: LocalTime,
    used_at: LocalTime,
    /// The server has closed it, which some pools notice only at its next use.
    is_closed: bool,
}

/// What kind of value a key holds, as far as the client knows: a read must name it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum ValueType {
    #[default]
    List,
    Register,
}

impl ValueType {
    fn other(self) -> ValueType {
        match self {
            ValueType::List => ValueType::Register,
            ValueType::Register => ValueType::List,
        }
    }
}

/// An operation that is not answered yet.
#[derive(Clone, Debug)]
struct Pending {
    op: Op,
    /// Where its present attempt went, if it has one.
    at: Option<Line>,
    /// Where its last attempt went.
    tried: Option<Place>,
    /// A command that may have taken effect is on its way.
    sent: bool,
    redirections: u8,
    /// A read found that the key holds the other kind of value.
    /// What kind of value was asked for last.
    shape: ValueType,
    reshaped: bool,
    /// Why the last attempt failed.
    last: Failure,
    /// When it was asked for, and how long the application waits.
    asked: LocalTime,
    patience: Duration,
    /// Attempts that ended without an answer, or with one that says: not now.
    failed: u32,
    /// When the last attempt began, or its command was sent.
    tried_at: LocalTime,
    /// An earlier attempt was sent and not answered: it may have taken effect.
    may_have_happened: bool,
    /// The next attempt waits for a new map.
    wants_map: bool,
}

impl Pending {
    fn new(op: Op, asked: LocalTime, patience: Duration) -> Pending {
        Pending {
            op,
            at: None,
            tried: None,
            sent: false,
            redirections: 0,
            shape: ValueType::default(),
            reshaped: false,
            last: Failure::NoRoute,
            asked,
            patience,
            failed: 0,
            tried_at: asked,
            may_have_happened: false,
            wants_map: false,
        }
    }

    /// Whether it names its node.
    fn is_fixed(&self) -> bool {
        matches!(self.op, Op::ReadAt { .. } | Op::Command { .. })
    }

    /// There is no attempt under way.
    fn rest(&mut self, why: Failure) {
        (self.at, self.sent, self.last) = (None, false, why);
    }

    /// The key whose slot decides where it goes.
    fn op_key(&self) -> Option<Key> {
        match self.op {
            Op::Read { key }
            | Op::Append { key, .. }
            | Op::Write { key, .. }
            | Op::Cas { key, .. }
            | Op::Remove { key } => Some(key),
            Op::ReadAt { .. } | Op::Command { .. } => None,
        }
    }
}

#[derive(Clone, Debug)]
pub struct ClusterClient {
    settings: Arc<ClientSettings>,
    routes: Vec<Route>,
    /// Corrections by MOVED since the last map.
    moved: BTreeMap<Slot, Place>,
    connections: BTreeMap<Line, Connection>,
    lines: BTreeMap<SessionId, Line>,
    pools: Option<Pools>,
    pending: Requests<Pending>,
    deadlines: VecDeque<(LocalTime, RequestId)>,
    /// Operations that wait to be tried again, with the time for it.
    waiting: VecDeque<(LocalTime, RequestId)>,
    /// The node we asked for the map, and since when.
    refreshing: Option<(Place, LocalTime)>,
    /// When a map was asked for last, and whether the next question only waits for its time.
    asked_at: Option<LocalTime>,
    refresh_due: bool,
    /// When a map arrived last, but for the first one.
    refreshed_at: Option<LocalTime>,
    /// When the map is too old.
    map_expires: Option<LocalTime>,
    /// Operations that wait for a new map.
    wanting_map: Vec<RequestId>,
    /// When the library does not wait for an answer any longer.
    answers_due: VecDeque<(LocalTime, RequestId)>,
    redials: Redials,
    survey: topology_refresh::Survey,
    /// The next seed to ask.
    next_seed: usize,
    /// Questions for a map since it got one, or gave up.
    unanswered: usize,
    /// It has given up since its last map.
    is_lost: bool,
    /// Whose turn it is in each round.
    turns: Vec<usize>,
    complaints: Complaints,
    failing: Option<FailingWrites>,
    /// Kinds of value by key, and the kind written last: the guess for other keys.
    shapes: BTreeMap<Key, ValueType>,
    usual_shape: ValueType,
}

impl ClusterClient {
    /// A client with these settings.
    pub fn new(settings: Arc<ClientSettings>) -> ClusterClient {
        assert!(!settings.seeds.is_empty(), "a client needs a node to ask");
        ClusterClient {
            turns: vec![0; settings.rounds.len()],
            settings,
            routes: Vec::new(),
            moved: BTreeMap::new(),
            connections: BTreeMap::new(),
            lines: BTreeMap::new(),
            pools: None,
            pending: Requests::new(),
            deadlines: VecDeque::new(),
            waiting: VecDeque::new(),
            refreshing: None,
            asked_at: None,
            refresh_due: false,
            refreshed_at: None,
            map_expires: None,
            wanting_map: Vec::new(),
            answers_due: VecDeque::new(),
            redials: Redials::default(),
            next_seed: 0,
            unanswered: 0,
            is_lost: false,
            survey: topology_refresh::Survey::default(),
            complaints: Complaints::default(),
            failing: None,
            shapes: BTreeMap::new(),
            usual_shape: ValueType::List,
        }
    }

    /// The same with a pool of connections to each node.
    pub fn with_pools(self, rules: Rules) -> ClusterClient {
        ClusterClient { pools: Some(Pools::new(rules)), ..self }
    }

    // ------------------------------------------------------------------------------------------------- the slot map

    /// Asks the next node for the map, unless one is asked already. Not more often than operations are tried again: a
    /// cluster that is down gives the same map each time.
    fn refresh(&mut self, cx: &mut Ctx<'_>) {
        if self.refreshing.is_some() || self.survey.is_running() || self.refresh_due || self.keeps_no_map() {
            return;
        }
        let has_expired = self.map_expires.is_some_and(|at| at <= cx.now());
        if self.settings.refresh_every == NEVER && !self.routes.is_empty() && !has_expired {
            return;
        }
        let spaced = self.asked_at.map(|at| at + self.settings.retry_after);
        let again = self.refreshed_at.filter(|_| !has_expired).map(|at| at + self.settings.refresh_every);
        if let Some(due) = spaced.max(again).filter(|&due| due > cx.now()) {
            if self.settings.retries.redials.is_some() {
                // Too early: ignored, not put off.
                return;
            }
            self.refresh_due = true;
            return cx.set_timer(Timer::Refresh, due.since(cx.now()));
        }
        if !self.begin_survey(cx) {
            self.ask_for_map(cx);
        }
    }

    fn ask_for_map(&mut self, cx: &mut Ctx<'_>) {
        let known = self.startup_nodes();
        if !known.is_empty() && self.unanswered >= known.len() {
            return self.give_up_map(cx);
        }
        self.asked_at = Some(cx.now());
        let Some(addr) = self.next_to_ask(cx, &known) else { return self.refresh_failed(cx) };
        self.refreshing = Some((addr, cx.now()));
        cx.set_timer(Timer::Refresh, self.settings.refresh_timeout);
        self.send(cx, Line::shared(addr), Command::Cluster(ClusterCommand::Slots), PendingReply::Map);
    }

    /// The nodes that have taken the place of the seeds.
    fn startup_nodes(&self) -> Vec<Place> {
        let routes = self.routes.iter().filter(|_| self.settings.dynamic_startup_nodes);
        let nodes = routes.flat_map(|route| route.replicas.iter().chain([&route.primary]));
        nodes.copied().collect::<FlatSet<Place>>().into_iter().collect()
    }

    /// Whose turn it is to be asked for the map: one of these, or else a seed. None if its name does not resolve.
    fn next_to_ask(&mut self, cx: &mut Ctx<'_>, known: &[Place]) -> Option<Place> {
        let turn = self.next_seed;
        self.next_seed += 1;
        self.unanswered += 1;
        if !known.is_empty() {
            return Some(known[turn % known.len()]);
        }
        let seed = self.settings.seeds[turn % self.settings.seeds.len()];
        let ip = self.settings.hosts.look_up(cx, seed)?;
        Some(SocketAddrV4::new(ip, seed.port()).into())
    }

    /// The node that was asked for the map did not give it.
    fn refresh_failed(&mut self, cx: &mut Ctx<'_>) {
        self.refreshing = None;
        self.refresh_due = true;
        cx.set_timer(Timer::Refresh, self.settings.retry_after);
    }

    fn on_map(&mut self, cx: &mut Ctx<'_>, asked: Place, reply: &Reply) {
        cx.cancel_timer(Timer::Refresh);
        self.refreshing = None;
        let Some(routes) = read_map(reply, &self.settings.hosts, asked) else {
            return self.refresh_failed(cx);
        };
        let is_first = self.routes.is_empty();
        self.refreshed_at = (!is_first).then(|| cx.now());
        self.map_expires = self.settings.retries.map_age_max.map(|age_max| {
            // Applications run for long before something happens: the first map may have any age by then.
            let least = if is_first { Duration::ZERO } else { age_max };
            cx.now() + cx.random().duration(least, age_max)
        });
        self.routes = routes;
        self.survey = topology_refresh::Survey::default();
        (self.unanswered, self.is_lost) = (0, false);
        self.moved.clear();
        self.retry_rerouted(cx);
        for request in core::mem::take(&mut self.wanting_map) {
            self.attempt(cx, request);
        }
    }

    fn keeps_no_map(&self) -> bool {
        !self.settings.rounds.is_empty()
    }

    /// A client without a map had an error of this node: the next one's turn.
    fn turn_away(&mut self, from: Place) {
        for (round, turn) in self.settings.rounds.iter().zip(&mut self.turns) {
            if round.nodes[*turn] == from.addr {
                *turn = (*turn + 1) % round.nodes.len();
            }
        }
    }

    fn route(&self, cx: &mut Ctx<'_>, slot: Slot, read: bool) -> Option<Place> {
        let rounds = self.settings.rounds.iter().zip(&self.turns);
        for (round, &turn) in rounds {
            if (round.slots.0..=round.slots.1).contains(&slot.0) {
                return Some(round.nodes[turn].into());
            }
        }
        let at = self.routes.partition_point(|route| route.last < slot.0);
        let route = self.routes.get(at).filter(|route| route.first <= slot.0);
        if let Some(route) = route
            && read
            && self.settings.read_from_replicas
            && !route.replicas.is_empty()
        {
            let pick = cx.random().between(0, route.replicas.len() as u64 - 1) as usize;
            return Some(route.replicas[pick]);
        }
        self.moved.get(&slot).copied().or_else(|| route.map(|route| route.primary))
    }

    // -------------------------------------------------------------------------------------------------- connections

    /// The connection to a node, dialled if there is none.
    fn connection(&mut self, cx: &mut Ctx<'_>, line: Line) -> &mut Connection {
        self.connections.entry(line).or_insert_with(|| {
            let addr = line.node;
            let session = cx.open(self.settings.hosts.endpoint_of(addr), Kind::Client);
            self.lines.insert(session, line);
            if addr.by_name || self.settings.retries.limits_dials() {
                cx.set_timer(Timer::Connect(session), self.settings.connect_timeout);
            }
            let unsent = Vec::from_iter(self.settings.login.command());
            let awaited = unsent.iter().map(|_| PendingReply::Nothing).collect();
            let (dialled_at, used_at) = (cx.now(), cx.now());
            Connection {
                session,
                open: false,
                read_only: false,
                unsent,
                awaited,
                dialled_at,
                used_at,
                is_closed: false,
            }
        })
    }

    /// Sends a command to a node, dialling it if need be.
    fn send(&mut self, cx: &mut Ctx<'_>, line: Line, command: Command, awaited: PendingReply) {
        let connection = self.connection(cx, line);
        connection.awaited.push_back(awaited);
        if connection.open {
            cx.send(connection.session, Message::Redis(command.into()));
        } else {
            connection.unsent.push(command);
        }
    }

    fn drop_connection(&mut self, line: Line) -> Option<Connection> {
        let connection = self.connections.remove(&line)?;
        self.lines.remove(&connection.session);
        Some(connection)
    }

    /// A connection is gone: what was not sent is tried again, what was sent is unknown, or sent again.
    fn on_lost(&mut self, cx: &mut Ctx<'_>, line: Line, why: Failure) {
        let Some(connection) = self.drop_connection(line) else { return };
        let addr = line.node;
        let never_open = !connection.open;
        if let Some(how) = self.settings.retries.redials
            && (connection.open || self.redials.is_dialling(addr))
        {
            self.redials.lost(addr, cx.now(), how);
            self.arm_redials(cx);
        }
        self.turn_away(addr);
        for awaited in connection.awaited {
            match awaited {
                PendingReply::Nothing | PendingReply::Test(_) => {}
                PendingReply::Map => self.refresh_failed(cx),
                PendingReply::Request(request) if never_open => {
                    self.postpone(cx, request, why, Problem::Connection);
                }
                PendingReply::Request(request) => self.on_unanswered(cx, request, why, addr),
            }
        }
        self.moved.retain(|_, to| *to != addr);
        if self.settings.retries.new_map == NewMap::AtOnce {
            self.refresh(cx);
        }
    }

    fn arm_redials(&self, cx: &mut Ctx<'_>) {
        if let Some(next) = self.redials.next() {
            cx.set_timer(Timer::Redial, next.since(cx.now()));
        }
    }

    /// Lost connections are dialled again, whether something waits for them or not.
    fn redial(&mut self, cx: &mut Ctx<'_>) {
        let Some(how) = self.settings.retries.redials else { return };
        let (due, asks_for_map) = self.redials.take_due(cx.now(), how);
        if asks_for_map {
            self.refresh(cx);
        }
        for addr in due {
            self.connection(cx, Line::shared(addr));
        }
        self.arm_redials(cx);
    }

    fn on_late_connection(&mut self, cx: &mut Ctx<'_>, session: SessionId) {
        let Some(&line) = self.lines.get(&session) else { return self.end_survey_of(cx, session) };
        let Some(connection) = self.connections.get(&line) else { return };
        if !connection.open {
            cx.close(session);
            self.on_lost(cx, line, Failure::Unreachable);
        } else if let Some(&PendingReply::Test(borrower)) = connection.awaited.front() {
            self.on_tested(cx, line, borrower, false);
        }
    }

    /// The answer to a command that was sent to this node will not come.
    fn on_unanswered(&mut self, cx: &mut Ctx<'_>, request: RequestId, why: Failure, by: Place) {
        let Some(pending) = self.pending.get_mut(&request) else { return };
        let is_read = matches!(pending.op, Op::Read { .. } | Op::ReadAt { .. });
        let Retries { resends, spares_appends, .. } = self.settings.retries;
        let is_resent = resends && !(spares_appends && pending.op.differs_if_repeated());
        if !is_read && (pending.is_fixed() || !is_resent) {
            return self.complete(cx, request, Outcome::Unknown(why), None);
        }
        pending.may_have_happened |= !is_read;
        if pending.is_fixed() || !self.redials.hold(by, request) {
            return self.postpone(cx, request, why, Problem::Connection);
        }
        pending.rest(why);
    }

    // --------------------------------------------------------------------------------------------------- operations

    fn attempt(&mut self, cx: &mut Ctx<'_>, request: RequestId) {
        let Some(pending) = self.pending.get_mut(&request) else { return };
        pending.redirections = 0;
        let (key, read) = match &pending.op {
            Op::Read { key } => (*key, true),
            Op::Append { key, .. } | Op::Write { key, .. } | Op::Cas { key, .. } | Op::Remove { key } => {
                (*key, false)
            }
            Op::ReadAt { node, .. } | Op::Command { node, .. } => {
                let node = *node;
                return self.attempt_at(cx, request, node.into(), false);
            }
        };
        if self.map_expires.is_some_and(|at| at <= cx.now()) {
            self.refresh(cx);
        }
        match self.route(cx, slot_of_number(key.0), read) {
            Some(addr) => self.attempt_at(cx, request, addr, false),
            None => {
                self.refresh(cx);
                self.postpone(cx, request, Failure::NoRoute, Problem::Route);
            }
        }
    }

    fn attempt_at(&mut self, cx: &mut Ctx<'_>, request: RequestId, addr: Place, asking: bool) {
        let Some(pending) = self.pending.get_mut(&request) else { return };
        if !pending.is_fixed() && self.redials.hold(addr, request) {
            return pending.rest(Failure::Unreachable);
        }
        if self.pools.is_some() && !pending.is_fixed() {
            return self.borrow(cx, Borrower { request, node: addr, asking });
        }
        self.attempt_on(cx, request, Line::shared(addr), asking);
    }

    fn attempt_on(&mut self, cx: &mut Ctx<'_>, request: RequestId, line: Line, asking: bool) {
        let Some(pending) = self.pending.get_mut(&request) else { return };
        let is_open = self.connections.get(&line).is_some_and(|connection| connection.open);
        if pending.may_have_happened && is_open {
            cx.observe(Observation::sent_again(request));
        }
        pending.at = Some(line);
        pending.tried = Some(line.node);
        pending.sent = true;
        pending.tried_at = cx.now();
        if is_open {
            self.await_answer(cx, request);
        }
        let Some(pending) = self.pending.get_mut(&request) else { return };
        let from_replica = match pending.op {
            Op::ReadAt { .. } => true,
            Op::Read { .. } => self.settings.read_from_replicas,
            _ => false,
        };
        let shape = match pending.op {
            Op::Read { key } | Op::ReadAt { key, .. } => *self.shapes.get(&key).unwrap_or(&self.usual_shape),
            _ => ValueType::List,
        };
        pending.shape = shape;
        let Some(command) = command_of(&pending.op, shape) else {
            return self.complete(cx, request, Outcome::Fail(Failure::Rejected), None);
        };
        if from_replica && !self.connections.get(&line).is_some_and(|connection| connection.read_only) {
            self.send(cx, line, Command::ReadOnly, PendingReply::Nothing);
            if let Some(connection) = self.connections.get_mut(&line) {
                connection.read_only = true;
            }
        }
        if asking {
            self.send(cx, line, Command::Asking, PendingReply::Nothing);
        }
        self.send(cx, line, command, PendingReply::Request(request));
    }

    /// There was no answer that counts: try again a little later, unless the caller does, or the library gives up.
    fn postpone(&mut self, cx: &mut Ctx<'_>, request: RequestId, why: Failure, problem: Problem) {
        if self.keeps_no_map() {
            return self.complete(cx, request, Outcome::Fail(why), None);
        }
        let (now, retries) = (cx.now(), self.settings.retries);
        let Some(pending) = self.pending.get_mut(&request) else { return };
        pending.rest(why);
        let tries = match problem {
            _ if pending.is_fixed() => Tries::ENDLESS,
            Problem::Route => Tries::ENDLESS,
            Problem::Connection => retries.connection,
            Problem::Down => retries.down,
        };
        pending.failed += u32::from(problem != Problem::Route);
        if pending.failed >= tries.most {
            return self.complete(cx, request, Outcome::Fail(why), None);
        }
        let answer = retries.answer_timeout.map_or(pending.patience, |wait| wait.min(pending.patience));
        let asked = AttemptTimes { ago: now.since(pending.asked), answer };
        let pause = tries.pause(pending.failed, self.settings.retry_after, asked, cx.random());
        pending.wants_map = retries.new_map == NewMap::BeforeRetry && tries.asks_after(pending.failed);
        let at = now + pause;
        let position = self.waiting.partition_point(|&(other, _)| other <= at);
        if position == 0 {
            cx.set_timer(Timer::Retry, pause);
        }
        self.waiting.insert(position, (at, request));
    }

    /// Tries again at once what the new map sends elsewhere.
    fn retry_rerouted(&mut self, cx: &mut Ctx<'_>) {
        let waiting: Vec<(LocalTime, RequestId)> = self.waiting.drain(..).collect();
        for (at, request) in waiting {
            let Some(pending) = self.pending.get(&request) else { continue };
            let tried = pending.tried;
            let now_at = pending.op_key().and_then(|key| self.route(cx, slot_of_number(key.0), false));
            if now_at.is_some() && now_at != tried {
                self.attempt(cx, request);
            } else {
                self.waiting.push_back((at, request));
            }
        }
    }

    /// Tries again what has waited long enough.
    fn retry_waiting(&mut self, cx: &mut Ctx<'_>) {
        let mut due = Vec::new();
        while let Some(&(at, request)) = self.waiting.front() {
            if at > cx.now() {
                cx.set_timer(Timer::Retry, at.since(cx.now()));
                break;
            }
            self.waiting.pop_front();
            due.push(request);
        }
        for request in due {
            let wants_map =
                self.pending.get_mut(&request).is_some_and(|it| core::mem::take(&mut it.wants_map));
            if wants_map {
                self.wanting_map.push(request);
                self.refresh(cx);
            } else {
                self.attempt(cx, request);
            }
        }
    }

    fn on_reply(&mut self, cx: &mut Ctx<'_>, addr: Place, request: RequestId, reply: Reply) {
        let Some(pending) = self.pending.get_mut(&request) else { return };
        let fixed = pending.is_fixed();
        if !fixed
            && pending.op.is_write()
            && let Some(complaint) = self.complaints.about(&reply)
        {
            cx.observe(complaint);
        }
        match reply {
            // It ran until then.
            Reply::Error(Error::ScriptKilled) => {
                self.complete(cx, request, Outcome::Text("killed".into()), Some(addr));
            }
            Reply::Error(Error::Moved { slot, to }) if !fixed => {
                pending.redirections += 1;
                let again = pending.redirections <= REDIRECTIONS_MAX;
                let to = self.settings.hosts.place(&to, addr);
                self.moved.extend(to.map(|to| (Slot(slot), to)));
                if self.keeps_no_map() {
                    self.turn_away(addr);
                    return self.postpone(cx, request, Failure::NotPrimary, Problem::Route);
                }
                self.refresh(cx);
                let Some(to) = to else {
                    return self.postpone(cx, request, Failure::Unreachable, Problem::Route);
                };
                if again {
                    self.attempt_at(cx, request, to, false);
                } else {
                    self.postpone(cx, request, Failure::NotPrimary, Problem::Route);
                }
            }
            Reply::Error(Error::Ask { to, .. }) if !fixed => match self.settings.hosts.place(&to, addr) {
                Some(to) => self.attempt_at(cx, request, to, true),
                None => self.postpone(cx, request, Failure::Unreachable, Problem::Route),
            },
            Reply::Error(Error::WrongType) if !pending.reshaped && !pending.op.is_write() => {
                pending.reshaped = true;
                // Not what is known by now: the answer to another read of this key may have said it meanwhile.
                let shape = pending.shape.other();
                if let Op::Read { key } | Op::ReadAt { key, .. } = pending.op {
                    self.shapes.insert(key, shape);
                }
                self.attempt_at(cx, request, addr, false);
            }
            Reply::Error(error) if matches!(pending.op, Op::Command { .. }) => {
                cx.observe(Op::refused(&error));
                let (Refusal::Later(why) | Refusal::Never(why)) = refusal(&error);
                self.complete(cx, request, Outcome::Fail(why), Some(addr));
            }
            Reply::Error(error) => self.on_refusal(cx, addr, request, &error),
            reply => {
                let outcome = outcome_of(&pending.op, reply);
                self.complete(cx, request, outcome, Some(addr));
            }
        }
    }

    /// The node did not carry the command out.
    fn on_refusal(&mut self, cx: &mut Ctx<'_>, addr: Place, request: RequestId, error: &Error) {
        let fixed = self.pending.get(&request).is_some_and(Pending::is_fixed);
        match refusal(error) {
            Refusal::Later(why) if !fixed => {
                self.turn_away(addr);
                if self.settings.asks_when_down {
                    self.refresh(cx);
                }
                self.postpone(cx, request, why, Problem::Down);
            }
            Refusal::Later(why) | Refusal::Never(why) => {
                self.complete(cx, request, Outcome::Fail(why), Some(addr));
            }
        }
    }

    /// A write says what kind of value its key holds.
    fn learn_shape(&mut self, op: &Op) {
        let (key, shape) = match op {
            Op::Append { key, .. } => (*key, ValueType::List),
            Op::Write { key, .. } | Op::Cas { key, .. } => (*key, ValueType::Register),
            Op::Read { .. } | Op::Remove { .. } | Op::ReadAt { .. } | Op::Command { .. } => return,
        };
        self.usual_shape = shape;
        self.shapes.entry(key).or_insert(shape);
    }

    fn complete(&mut self, cx: &mut Ctx<'_>, request: RequestId, outcome: Outcome, by: Option<Place>) {
        let Some(pending) = self.pending.remove(&request) else { return };
        let outcome = match outcome {
            // The last attempt had no effect; an earlier one may have had it.
            Outcome::Fail(why) if pending.may_have_happened => Outcome::Unknown(why),
            outcome => outcome,
        };
        self.watch_map(cx, &pending, &outcome);
        cx.complete(request, outcome, by.map(|by| by.addr));
    }

    /// Answers what has no more time, and looks at the next deadline then.
    fn expire(&mut self, cx: &mut Ctx<'_>) {
        while let Some(&(deadline, request)) = self.deadlines.front() {
            if self.pending.get(&request).is_none() {
                self.deadlines.pop_front();
                continue;
            }
            if deadline > cx.now() {
                return cx.set_timer(Timer::Deadline, deadline.since(cx.now()));
            }
            self.deadlines.pop_front();
            self.on_timeout(cx, request);
        }
    }

    fn on_timeout(&mut self, cx: &mut Ctx<'_>, request: RequestId) {
        let Some(pending) = self.pending.get(&request) else { return };
        let outcome = match (pending.sent, &pending.op) {
            (true, Op::Read { .. } | Op::ReadAt { .. }) => Outcome::Fail(Failure::Timeout),
            (true, _) => Outcome::Unknown(Failure::Timeout),
            (false, _) => Outcome::Fail(pending.last),
        };
        // A command that still waits for its connection was not sent at all.
        let unsent = pending.at.and_then(|line| self.connections.get(&line)).is_some_and(|link| !link.open);
        let outcome = if unsent { Outcome::Fail(Failure::Unreachable) } else { outcome };
        let at = pending.at;
        self.waiting.retain(|&(_, waiting)| waiting != request);
        self.complete(cx, request, outcome, None);
        let Some(line) = at else { return };
        self.stop_awaiting(line, PendingReply::Request(request));
        if self.settings.closes_on_timeout || unsent || self.keeps_no_map() || line.is_pooled() {
            self.turn_away(line.node);
            self.abandon(cx, line);
            if self.settings.retries.new_map != NewMap::Never {
                self.refresh(cx);
            }
        }
    }

    /// A command has been sent: its answer may take so long.
    fn await_answer(&mut self, cx: &mut Ctx<'_>, request: RequestId) {
        let Some(pending) = self.pending.get_mut(&request) else { return };
        pending.tried_at = cx.now();
        if let Some(wait) = self.settings.retries.answer_timeout
            && wait < pending.patience
            && !pending.is_fixed()
        {
            if self.answers_due.is_empty() {
                cx.set_timer(Timer::Answer, wait);
            }
            self.answers_due.push_back((cx.now() + wait, request));
        }
    }

    /// Connections on which an answer is late are closed.
    fn on_late_answers(&mut self, cx: &mut Ctx<'_>) {
        while let Some(&(due, request)) = self.answers_due.front() {
            if due > cx.now() {
                return cx.set_timer(Timer::Answer, due.since(cx.now()));
            }
            self.answers_due.pop_front();
            let wait = self.settings.retries.answer_timeout.unwrap_or_default();
            let late = self.pending.get(&request).filter(|pending| pending.tried_at + wait <= due);
            let at = late.and_then(|pending| pending.at);
            if let Some((line, connection)) = at.and_then(|at| Some((at, self.connections.get(&at)?))) {
                cx.close(connection.session);
                self.on_lost(cx, line, Failure::Timeout);
            }
        }
    }

    fn stop_awaiting(&mut self, line: Line, what: PendingReply) {
        let Some(connection) = self.connections.get_mut(&line) else { return };
        match connection.awaited.iter().position(|&awaited| awaited == what) {
            // Its caller was told that it failed: it must not be sent any more.
            Some(at) if !connection.open => {
                connection.awaited.remove(at);
                connection.unsent.remove(at);
            }
            Some(at) => connection.awaited[at] = PendingReply::Nothing,
            None => {}
        }
    }

    /// A connection of which nothing is awaited any more is closed: who knows whether it works.
    fn abandon(&mut self, cx: &mut Ctx<'_>, line: Line) {
        let Some(connection) = self.connections.get_mut(&line) else { return };
        if connection.awaited.iter().all(|&awaited| awaited == PendingReply::Nothing) {
            cx.close(connection.session);
            self.drop_connection(line);
        }
    }
}

impl Node<Cluster> for ClusterClient {
    fn start(&mut self, cx: &mut Ctx<'_>, _disk: &DiskImage<Cluster>) {
        let last = self.settings.seeds.len() as u64 - 1;
        self.next_seed = cx.random().between(0, last) as usize;
        self.refresh(cx);
        self.maintain_pools(cx);
    }

    fn on_open(&mut self, cx: &mut Ctx<'_>, session: SessionId, _opened: Opened<Kind>) {
        let Some(&line) = self.lines.get(&session) else { return self.greet_surveyed(cx, session) };
        let Some(connection) = self.connections.get_mut(&line) else { return };
        connection.open = true;
        for awaited in &connection.awaited {
            if let PendingReply::Request(request) = awaited
                && self.pending.get(request).is_some_and(|pending| pending.may_have_happened)
            {
                cx.observe(Observation::sent_again(*request));
            }
        }
        for command in core::mem::take(&mut connection.unsent) {
            cx.send(session, Message::Redis(command.into()));
        }
        let asked = |awaited: &PendingReply| match awaited {
            PendingReply::Request(request) => Some(*request),
            PendingReply::Map | PendingReply::Test(_) | PendingReply::Nothing => None,
        };
        let sent: Vec<RequestId> = connection.awaited.iter().filter_map(asked).collect();
        sent.into_iter().for_each(|request| self.await_answer(cx, request));
        for request in self.redials.opened(line.node) {
            self.attempt_at(cx, request, line.node, false);
        }
    }

    fn on_message(&mut self, cx: &mut Ctx<'_>, session: SessionId, message: Message) {
        let Some(&line) = self.lines.get(&session) else { return self.end_survey_of(cx, session) };
        let Message::Redis(crate::redis::wire::message::Message::Reply(reply)) = message else { return };
        let Some(connection) = self.connections.get_mut(&line) else { return };
        let (addr, awaited) = (line.node, connection.awaited.pop_front());
        if !matches!(awaited, Some(PendingReply::Test(None))) {
            connection.used_at = cx.now();
        }
        match awaited {
            Some(PendingReply::Request(request)) => self.on_reply(cx, addr, request, reply),
            Some(PendingReply::Map) if self.refreshing.is_some_and(|(asked, _)| asked == addr) => {
                self.on_map(cx, addr, &reply);
            }
            Some(PendingReply::Test(borrower)) => self.on_tested(cx, line, borrower, reply == Reply::Pong),
            Some(PendingReply::Map | PendingReply::Nothing) | None => {}
        }
        self.serve_waiting(cx);
    }

    fn on_close(&mut self, cx: &mut Ctx<'_>, session: SessionId, why: Closed) {
        let Some(&line) = self.lines.get(&session) else { return self.end_survey_of(cx, session) };
        let why = match why {
            Closed::Refused | Closed::Unresolved => Failure::Unreachable,
            Closed::Reset | Closed::Eof => Failure::Disconnected,
            Closed::Timeout => Failure::Timeout,
        };
        if !self.on_unused_closed(cx, line) {
            self.on_lost(cx, line, why);
        }
        self.serve_waiting(cx);
    }

    fn on_timer(&mut self, cx: &mut Ctx<'_>, timer: Timer) {
        match timer {
            Timer::Deadline => self.expire(cx),
            Timer::Retry => self.retry_waiting(cx),
            Timer::Refresh if self.refresh_due => {
                self.refresh_due = false;
                self.asked_at = None;
                self.refresh(cx);
            }
            Timer::Refresh => match self.refreshing.take() {
                // The node that we asked is silent: its connection is of no use either.
                Some((addr, _)) => {
                    let line = Line::shared(addr);
                    if self.settings.retries.redials.is_some() {
                        // It is asked on a connection of its own: the other one stays.
                        self.stop_awaiting(line, PendingReply::Map);
                    } else if let Some(connection) = self.connections.get(&line) {
                        cx.close(connection.session);
                        self.on_lost(cx, line, Failure::Timeout);
                    }
                    self.refresh(cx);
                }
                None => self.refresh(cx),
            },
            Timer::Connect(session) => self.on_late_connection(cx, session),
            Timer::Redial => self.redial(cx),
            Timer::Answer => self.on_late_answers(cx),
            Timer::Cron => self.maintain_pools(cx),
            Timer::Data(_) | Timer::Nagle(_) | Timer::Reshard | Timer::Orchestrate(_) => {}
        }
        self.serve_waiting(cx);
    }

    fn on_request(&mut self, cx: &mut Ctx<'_>, request: RequestId, op: Op, deadline: Duration) {
        let at = cx.now() + deadline;
        self.learn_shape(&op);
        self.pending.insert(request, Pending::new(op, cx.now(), deadline));
        if self.deadlines.is_empty() {
            cx.set_timer(Timer::Deadline, deadline);
        }
        let position = match self.deadlines.back() {
            Some(&(last, _)) if last > at => self.deadlines.partition_point(|&(other, _)| other <= at),
            _ => self.deadlines.len(),
        };
        if position == 0 && !self.deadlines.is_empty() {
            cx.set_timer(Timer::Deadline, deadline);
        }
        self.deadlines.insert(position, (at, request));
        self.attempt(cx, request);
    }
}

/// Reads `CLUSTER SLOTS`, the answer of `asked`; nothing if it is no such answer, or covers nothing.
fn read_map(reply: &Reply, hosts: &Hosts, asked: Place) -> Option<Vec<Route>> {
    let Reply::Array(entries) = reply else { return None };
    let node = |node: &Reply| hosts.place(&read_node(node)?, asked);
    let mut routes: Vec<Route> = entries.iter().filter_map(|entry| read_route(entry, node)).collect();
    routes.compact_sort_by_key(|route| route.first);
    (!routes.is_empty()).then_some(routes)
}

fn read_route(entry: &Reply, node: impl Fn(&Reply) -> Option<Place>) -> Option<Route> {
    let Reply::Array(parts) = entry else { return None };
    let [Reply::Integer(first), Reply::Integer(last), primary, replicas @ ..] = parts.as_slice() else {
        return None;
    };
    Some(Route {
        first: u16::try_from(*first).ok()?,
        last: u16::try_from(*last).ok()?,
        primary: node(primary)?,
        replicas: replicas.iter().filter_map(node).collect(),
    })
}

fn read_node(node: &Reply) -> Option<Endpoint> {
    let Reply::Array(parts) = node else { return None };
    let [host, Reply::Integer(port), ..] = parts.as_slice() else { return None };
    let host = match host {
        Reply::Text(text) => text.clone(),
        Reply::Bulk(datum) => core::str::from_utf8(&datum.to_bytes()).ok()?.into(),
        Reply::Nil => "".into(),
        _ => return None,
    };
    let port = u16::try_from(*port).ok()?;
    Some(host.parse().map_or_else(|_| Endpoint::Name(host, port), |ip| SocketAddrV4::new(ip, port).into()))
}

/// What an error means for the operation.
enum Refusal {
    /// Not now: it can be tried again.
    Later(Failure),
    Never(Failure),
}

fn refusal(error: &Error) -> Refusal {
    match error {
        Error::Moved { .. } | Error::Ask { .. } | Error::ReadOnly => Refusal::Later(Failure::NotPrimary),
        Error::ClusterDown
        | Error::SlotNotServed
        | Error::Loading
        | Error::Busy
        | Error::PrimaryDown
        | Error::TryAgain => Refusal::Later(Failure::Unavailable),
        Error::Unblocked => Refusal::Later(Failure::NotPrimary),
        Error::NoReplicas | Error::CannotPersist => Refusal::Never(Failure::Unsafe),
        Error::OutOfMemory => Refusal::Never(Failure::Limited),
        Error::CrossSlot | Error::WrongType | Error::NotAnInteger => Refusal::Never(Failure::Rejected),
        _ => Refusal::Never(Failure::Other),
    }
}

/// An operation of the workload as a command; none if the words of an operator's command are unknown.
fn command_of(op: &Op, shape: ValueType) -> Option<Command> {
    let data = match *op {
        Op::Read { key } | Op::ReadAt { key, .. } => match shape {
            ValueType::List => Data::Range { key: key.into(), start: 0, stop: -1 },
            ValueType::Register => Data::Get(key.into()),
        },
        Op::Append { key, value, bytes } => {
            Data::Push { key: key.into(), value: Datum::padded(value, bytes), more: Box::new([]) }
        }
        Op::Write { key, value, bytes } => {
            Data::Set { key: key.into(), value: Datum::padded(value, bytes), options: None }
        }
        Op::Cas { key, from, to } => {
            let test = from.map_or(Test::Absent, |value| Test::Equals(Datum::number(value)));
            let options = Some(Box::new(SetOptions { test, get: true, ..SetOptions::default() }));
            Data::Set { key: key.into(), value: Datum::number(to), options }
        }
        Op::Remove { key } => Data::Del(alloc::vec![key.into()]),
        Op::Command { ref words, .. } => return operator_command(words),
    };
    Some(data.into())
}

/// What a reply means for the operation.
fn outcome_of(op: &Op, reply: Reply) -> Outcome {
    match (op, reply) {
        (Op::Append { .. }, Reply::Integer(length)) => Outcome::Version(length.unsigned_abs()),
        (Op::Write { .. }, Reply::Ok) | (Op::Remove { .. }, Reply::Integer(_)) => Outcome::Done,
        (Op::Cas { from, .. }, Reply::Nil) if from.is_some() => Outcome::Mismatch(None),
        (Op::Cas { .. }, Reply::Nil) => Outcome::Done,
        (Op::Cas { from, .. }, Reply::Bulk(found)) if found.value() == *from => Outcome::Done,
        (Op::Cas { .. }, Reply::Bulk(found)) => Outcome::Mismatch(found.value()),
        (_, Reply::List(elements)) => Outcome::List(elements.values()),
        (_, Reply::Bulk(datum)) => Outcome::Value(datum.value()),
        (_, Reply::Nil) => Outcome::Value(None),
        (_, Reply::Text(text)) => Outcome::Text(text.as_ref().into()),
        (_, Reply::Simple(text)) => Outcome::Text(text.into()),
        (_, Reply::Ok) => Outcome::Text("OK".into()),
        (_, other) => Outcome::Text(format!("{other:?}")),
    }
}
