//! Models TCP sessions: opening connections (dialling), ordered streams, and how faults affect them.
//!
//! A stream never loses or reorders data. While its link is cut, its pieces wait. After the heal they are
//! sent with the next retransmission, whose intervals double as in TCP.
//!
//! A dial is retried after 1, 2, 4, ... seconds. If the settings ask for it, the first few retries are all
//! 1 s apart, as in Linux since 6.5 ([`Retries`]). The port of a dead process refuses connections. A dead
//! host does not answer until it is up again, and then it knows none of the old streams.

use super::*;
use crate::world::Resolution;
use firedrill_checkers::record::NodeClass;
use firedrill_contract::Endpoint;
use firedrill_driver::driver::{DELAYED_ACK_MICROS, Retries};

/// Index into the world's streams.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ConnId(pub(super) u32);

/// The two ends of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Side {
    Dialler,
    Listener,
}

impl Side {
    fn other(self) -> Side {
        match self {
            Side::Dialler => Side::Listener,
            Side::Listener => Side::Dialler,
        }
    }
}

/// A connection, or an attempt to open one.
#[derive(Clone)]
pub(super) struct Conn<S: System> {
    dialler: End<S>,
    listener: Option<End<S>>,
    /// The destination host, and the process that listens on the port, if there is one.
    target: Target,
    /// Whether the dialler has received the answer to its connection request.
    answered: bool,
    /// Whether one of the hosts has changed its address, so that nothing arrives any more.
    stranded: bool,
    /// The hosts of the dialler and of the other end.
    hosts: Option<Pair>,
    /// Whether the connection is between two data nodes.
    replicates: bool,
    kind: S::Kind,
}

#[derive(Clone, Copy, Debug)]
enum Target {
    /// A host, and the process that listens there, if any.
    Host(HostIndex, Option<u16>),
    /// An address that no machine has.
    Nowhere,
}

/// One end of a connection, with the pieces that it has sent but that are stalled.
#[derive(Clone)]
struct End<S: System> {
    node: u16,
    incarnation: u32,
    host: HostIndex,
    session: SessionId,
    open: bool,
    /// The arrival time of the latest piece sent from this end. Later pieces must not arrive before it.
    last_arrival: u64,
    /// When a piece from the other end last arrived.
    heard: u64,
    /// Pieces are numbered from 1.
    next_piece: u32,
    stalled: VecDeque<Stalled<S>>,
    stalled_since: u64,
}

use std::collections::VecDeque;

#[derive(Clone)]
struct Stalled<S: System> {
    number: u32,
    piece: Piece<S>,
    sent: u64,
}

/// The number of attempts after which a dial times out. As on Linux, they take 1 + 2 + ... + 64 s.
const DIAL_ATTEMPTS_MAX: u8 = 7;
/// The time after which a stalled stream times out. Linux gives up after 15 retransmissions, which take
/// 924.6 s.
const STREAM_GIVE_UP_MICROS: u64 = 924_600_000;
const EPHEMERAL_PORT_FIRST: u16 = 49_152;

impl<S: System> End<S> {
    fn new(node: u16, process: &Process<S>, session: SessionId) -> Self {
        End {
            node,
            incarnation: process.incarnation,
            host: process.host,
            session,
            open: true,
            last_arrival: 0,
            heard: 0,
            next_piece: 1,
            stalled: VecDeque::new(),
            stalled_since: 0,
        }
    }
}

impl<S: System> Conn<S> {
    fn end(&mut self, side: Side) -> Option<&mut End<S>> {
        match side {
            Side::Dialler => Some(&mut self.dialler),
            Side::Listener => self.listener.as_mut(),
        }
    }

    /// Returns the source and destination hosts for data sent from this side, or `None` if there is no
    /// destination.
    fn pair(&self, side: Side) -> Option<Pair> {
        let (dialler, listener) = self.hosts?;
        Some(match side {
            Side::Dialler => (dialler, listener),
            Side::Listener => (listener, dialler),
        })
    }
}

impl<S: System> Kernel<S> {
    fn conn(&mut self, id: ConnId) -> &mut Conn<S> {
        &mut self.conns[id.0 as usize]
    }

    // --------------------------------------------------------------------------------------------------- dialling

    pub(super) fn dial(&mut self, node: u16, session: SessionId, to: Endpoint, kind: S::Kind, delay: u64) {
        let process = &self.processes[usize::from(node)];
        let incarnation = process.incarnation;
        let (meaning, took) = self.resolve(process.host, &to);
        let delay = delay + took.as_micros() as u64;
        let target = match meaning {
            Resolution::Ip(ip) => self.target(ip, &to),
            Resolution::BlackHole => Target::Nowhere,
            Resolution::Unknown => {
                self.processes[usize::from(node)].sessions.register(session, None);
                let input = Input::Closed(session, Closed::Unresolved);
                self.queue.push(self.now + delay, Event::Input { node, incarnation, input });
                return;
            }
        };
        let id = ConnId(self.conns.len() as u32);
        let dialler = End::new(node, &self.processes[usize::from(node)], session);
        let (hosts, listener) = match target {
            Target::Host(host, listener) => (Some((dialler.host, host)), listener),
            Target::Nowhere => (None, None),
        };
        let replicates = self.replicates(node, listener);
        let conn = Conn {
            dialler,
            listener: None,
            target,
            answered: false,
            stranded: false,
            hosts,
            replicates,
            kind,
        };
        self.conns.push(conn);
        self.processes[usize::from(node)].sessions.register(session, Some((id, Side::Dialler)));
        if delay == 0 {
            self.attempt_dial(id, 0);
        } else {
            let again = Event::Dial { conn: id, attempt: 0, step: DialStep::Again };
            self.queue.push(self.now + delay, again);
        }
    }

    fn resolve(&self, host: HostIndex, to: &Endpoint) -> (Resolution, Duration) {
        match to {
            Endpoint::Addr(addr) if addr.ip().is_loopback() => {
                (Resolution::Ip(self.hosts[usize::from(host.0)].ip), Duration::ZERO)
            }
            Endpoint::Addr(addr) => (Resolution::Ip(*addr.ip()), Duration::ZERO),
            Endpoint::Name(name, _) => self.names.look_up(host, &self.hosts[usize::from(host.0)].zone, name),
        }
    }

    fn target(&self, ip: firedrill_contract::Ipv4Addr, to: &Endpoint) -> Target {
        let port = match to {
            Endpoint::Addr(addr) => addr.port(),
            Endpoint::Name(name, port) => self.names.port(name, *port),
        };
        match self.hosts.iter().position(|host| host.ip == ip) {
            Some(host) => {
                let listener = self.ports.get(&SocketAddrV4::new(ip, port)).copied();
                Target::Host(HostIndex(host as u16), listener)
            }
            None => Target::Nowhere,
        }
    }

    fn attempt_dial(&mut self, id: ConnId, attempt: u8) {
        let conn = &self.conns[id.0 as usize];
        let again = Event::Dial { conn: id, attempt: attempt + 1, step: DialStep::Again };
        let from = conn.dialler.host;
        if let Target::Host(host, _) = conn.target
            && let Some(span) = self.travel((from, host), 64)
        {
            self.queue.push(self.now + span, Event::Dial { conn: id, attempt, step: DialStep::Reaches });
        }
        let retries = Retries::of_dials(self.syn_linear_timeouts);
        self.queue.push(retries.after(attempt, self.now), again);
    }

    /// Returns the hosts and the listening process of a dial that is still open and unanswered. Returns
    /// `None` if the listening host or process is not running.
    pub(super) fn dialled(&self, id: ConnId) -> Option<(Pair, u16)> {
        let conn = &self.conns[id.0 as usize];
        let Target::Host(host, Some(node)) = conn.target else { return None };
        let wanted = !conn.answered && conn.dialler.open && self.hosts[usize::from(host.0)].running;
        (wanted && self.processes[usize::from(node)].is_up()).then_some(((conn.dialler.host, host), node))
    }

    /// The process that dials.
    pub(super) fn dialler(&self, id: ConnId) -> u16 {
        self.conns[id.0 as usize].dialler.node
    }

    /// Draws the one-way time over a link, or returns `None` if the link is cut. Also counts the effects of
    /// the link's faults.
    pub(super) fn travel(&mut self, pair: Pair, bytes: usize) -> Option<u64> {
        if pair.0 == pair.1 {
            return Some(self.loopback.draw(self.network.random(pair.0)));
        }
        let cut_by = self.network.cut_by(pair);
        if !cut_by.is_empty() {
            for fault in cut_by {
                self.effects[fault.0 as usize] += 1;
            }
            return None;
        }
        for fault in self.network.worse_by(pair) {
            self.effects[fault.0 as usize] += 1;
        }
        Some(self.network.pass(pair, self.now, bytes))
    }

    pub(super) fn dial_step(&mut self, id: ConnId, attempt: u8, step: DialStep) {
        let conn = &self.conns[id.0 as usize];
        if conn.answered || !conn.dialler.open {
            return;
        }
        match step {
            DialStep::Again if attempt >= DIAL_ATTEMPTS_MAX + self.syn_linear_timeouts => {
                self.notify_closed(id, Side::Dialler, Closed::Timeout);
            }
            DialStep::Again => self.attempt_dial(id, attempt),
            DialStep::Reaches => self.dial_reaches(id, attempt),
            DialStep::Answered { accepted: true } if self.trust.is_some() => self.greet(id),
            DialStep::Answered { accepted: true } | DialStep::Secured { trusted: true } => {
                self.dial_answered(id, Ok(()));
            }
            DialStep::Answered { accepted: false } => self.dial_answered(id, Err(Closed::Refused)),
            DialStep::Secured { trusted: false } => self.dial_answered(id, Err(Closed::Reset)),
        }
    }

    fn dial_reaches(&mut self, id: ConnId, attempt: u8) {
        let conn = &self.conns[id.0 as usize];
        let Target::Host(host, listener) = conn.target else { return };
        if !self.hosts[usize::from(host.0)].running {
            return;
        }
        let back = (host, conn.dialler.host);
        let accepted = listener.is_some_and(|node| self.processes[usize::from(node)].is_up());
        if accepted && self.trust.is_none() {
            self.accept(id, listener.expect("accepted by a listener"));
        }
        if let Some(span) = self.travel(back, 64) {
            let step = DialStep::Answered { accepted };
            self.queue.push(self.now + span, Event::Dial { conn: id, attempt, step });
        }
    }

    /// Accepts a connection. The listening host does this by itself, and the process learns of it when it
    /// next runs.
    pub(super) fn accept(&mut self, id: ConnId, node: u16) {
        if self.conns[id.0 as usize].listener.is_some() {
            return;
        }
        let process = &mut self.processes[usize::from(node)];
        let session = SessionId(process.surroundings.next_session);
        process.surroundings.next_session += 1;
        process.sessions.register(session, Some((id, Side::Listener)));
        let end = End::new(node, process, session);
        let incarnation = process.incarnation;
        let conn = &mut self.conns[id.0 as usize];
        conn.listener = Some(end);
        let kind = conn.kind;
        let ip = self.hosts[usize::from(conn.dialler.host.0)].ip;
        let from = SocketAddrV4::new(ip, EPHEMERAL_PORT_FIRST + (id.0 % 16_384) as u16);
        self.input(node, incarnation, Input::Open(session, Opened::Accepted { kind, from }));
    }

    fn dial_answered(&mut self, id: ConnId, answer: Result<(), Closed>) {
        let conn = self.conn(id);
        let node = conn.dialler.node;
        let incarnation = conn.dialler.incarnation;
        let session = conn.dialler.session;
        conn.answered = true;
        if let Err(why) = answer {
            self.notify_closed(id, Side::Dialler, why);
            return;
        }
        self.input(node, incarnation, Input::Open(session, Opened::Dialled));
        self.flush(id, Side::Dialler);
    }

    // ---------------------------------------------------------------------------------------------------- streams

    pub(super) fn send(&mut self, node: u16, session: SessionId, message: S::Message) {
        if let Some((id, side)) = self.processes[usize::from(node)].sessions.find(session) {
            self.messages += 1;
            self.transmit(id, side, Piece::Message(message));
        }
    }

    /// Like `send`, for the effect at index `at` in `scratch`. Almost all messages take its fast path, which
    /// is `transmit` and `forward` without the handling of faults.
    #[inline(always)]
    pub(super) fn send_effect(&mut self, node: u16, session: SessionId, at: usize) {
        let effect = &mut self.scratch[at];
        if self.undisturbed
            && let Effect::Send { message, .. } = effect
            && let bytes = S::wire_size(message)
            && let Some((id, side)) = self.processes[usize::from(node)].sessions.find(session)
            && let conn @ &mut Conn { answered: true, replicates, .. } = &mut self.conns[id.0 as usize]
            && let Some(pair) = conn.pair(side).filter(|(from, to)| from != to)
            && let Some(end) = conn.end(side).filter(|end| end.stalled.is_empty())
        {
            self.messages += 1;
            self.traffic.count(bytes, replicates);
            end.next_piece += 1;
            end.last_arrival = end.last_arrival.max(self.now + self.network.pass_unharmed(pair));
            let to = side.other();
            let sent = self.now;
            let flight =
                || Flight { conn: id, to, boot: 0, sent, piece: Piece::Message(take_message(effect)) };
            return self.queue.fly(end.last_arrival, flight);
        }
        let message = take_message(effect);
        self.send(node, session, message);
    }

    fn transmit(&mut self, id: ConnId, side: Side, piece: Piece<S>) {
        let now = self.now;
        let conn = &mut self.conns[id.0 as usize];
        let ready = side == Side::Listener || conn.answered;
        let Some(end) = conn.end(side) else { return };
        let number = end.next_piece;
        end.next_piece += 1;
        // A piece that has arrived and only awaits its acknowledgement does not block later pieces.
        if ready && end.stalled.iter().all(|other| matches!(other.piece, Piece::Again)) {
            return self.forward(id, side, number, piece, now);
        }
        let empty = end.stalled.is_empty();
        end.stalled.push_back(Stalled { number, piece, sent: now });
        if ready {
            self.count_cut(id, side);
        } else if empty {
            self.conn(id).dialler.stalled_since = now;
        }
    }

    /// Sends a piece, or queues it as stalled if the link is cut.
    fn forward(&mut self, id: ConnId, side: Side, number: u32, piece: Piece<S>, sent: u64) {
        let conn = &self.conns[id.0 as usize];
        if conn.stranded {
            return self.stall(id, side, Stalled { number, piece, sent });
        }
        let Some(pair) = conn.pair(side) else { return };
        let bytes = match &piece {
            Piece::Message(message) => {
                let bytes = S::wire_size(message);
                self.traffic.count(bytes, conn.replicates);
                bytes
            }
            Piece::Again | Piece::Fin | Piece::Rst => 64,
        };
        match self.travel(pair, bytes) {
            Some(span) => {
                let at = self.now + span;
                let boot = self.hosts[usize::from(pair.0.0)].boot;
                let end = self.conn(id).end(side).expect("it has sent");
                let at = at.max(end.last_arrival);
                end.last_arrival = at;
                self.queue.fly(at, || Flight { conn: id, to: side.other(), boot, sent, piece });
            }
            None => self.stall(id, side, Stalled { number, piece, sent }),
        }
    }

    /// Returns whether traffic between these processes counts as replication.
    fn replicates(&self, one: u16, other: Option<u16>) -> bool {
        let is_data = |node: u16| self.processes[usize::from(node)].class == NodeClass::Data;
        is_data(one) && other.is_some_and(is_data)
    }

    fn pair(&self, id: ConnId, side: Side) -> Option<Pair> {
        self.conns[id.0 as usize].pair(side)
    }

    fn count_cut(&mut self, id: ConnId, side: Side) {
        if let Some(pair) = self.pair(id, side) {
            for fault in self.network.cut_by(pair) {
                self.effects[fault.0 as usize] += 1;
            }
        }
    }

    /// Returns how long this end retransmits without an answer before it gives up.
    fn patience(&mut self, id: ConnId, side: Side) -> u64 {
        self.user_timeout(id, side).unwrap_or(STREAM_GIVE_UP_MICROS)
    }

    /// Returns the `TCP_USER_TIMEOUT` of this end, if it has one. The scenario sets it for clients, and
    /// servers set it in their own code.
    fn user_timeout(&mut self, id: ConnId, side: Side) -> Option<u64> {
        let kind = self.conn(id).kind;
        let node = usize::from(self.conn(id).end(side)?.node);
        if self.processes[node].class.is_client() {
            return self.tcp_user_timeout;
        }
        if side != Side::Dialler {
            return None;
        }
        S::user_timeout(kind).map(|span| span.as_micros() as u64)
    }

    /// Starts retransmitting data that has arrived but whose acknowledgement cannot return. This is modelled
    /// only for an end with a user timeout, because only such an end gives up soon enough to matter.
    fn doubt(&mut self, id: ConnId, side: Side) {
        let sent = self.now;
        let repeats = self.conn(id).end(side).is_none_or(|end| !end.open || !end.stalled.is_empty());
        if !repeats && self.user_timeout(id, side).is_some() {
            self.stall_arrived(id, side, Stalled { number: 0, piece: Piece::Again, sent });
        }
    }

    /// Handles hosts or links that have just gone silent. The acknowledgements of data that arrived a moment
    /// ago are lost with them.
    pub(super) fn doubt_unanswered(&mut self) {
        for id in (0..self.conns.len() as u32).map(ConnId) {
            for side in [Side::Dialler, Side::Listener] {
                if self.is_unanswered(id, side) {
                    self.doubt(id, side);
                }
            }
        }
    }

    fn is_unanswered(&mut self, id: ConnId, side: Side) -> bool {
        let Some((own, peer)) = self.pair(id, side) else { return false };
        let silent = !self.hosts[usize::from(peer.0)].running || !self.network.cut_by((peer, own)).is_empty();
        let arrival = |end: Option<&mut End<S>>| end.map_or(0, |end| end.last_arrival);
        let answered = arrival(self.conn(id).end(side.other()));
        let arrived = arrival(self.conn(id).end(side));
        silent && answered < arrived && (arrived..arrived + DELAYED_ACK_MICROS).contains(&self.now)
    }

    /// Returns whether the last data from this end arrived only a moment ago, and nothing has come back
    /// since.
    fn waits_for_answer(&mut self, id: ConnId, side: Side) -> bool {
        let now = self.now;
        let is_recent = |end: &mut End<S>| now < end.last_arrival + DELAYED_ACK_MICROS;
        self.conn(id).end(side).is_some_and(|end| end.heard < end.last_arrival && is_recent(end))
    }

    fn stall(&mut self, id: ConnId, side: Side, stalled: Stalled<S>) {
        let now = self.now;
        let end = self.conn(id).end(side).expect("it has sent");
        if end.stalled.is_empty() {
            end.stalled_since = now;
            let give_up = Event::GiveUp { conn: id, from: side, since: now };
            let patience = self.patience(id, side);
            self.queue.push(now + patience, give_up);
        }
        let end = self.conn(id).end(side).expect("it has sent");
        let at = end.stalled.partition_point(|other| other.number < stalled.number);
        end.stalled.insert(at, stalled);
    }

    /// Delivers a piece to the other side. Almost all pieces take the fast path, which is `arrive` and
    /// `hand_over` without the handling of faults and busy processes.
    #[inline(always)]
    pub(super) fn land(&mut self, flight: FlightId) {
        let Flight { conn: id, to, boot, sent, piece } = self.queue.land(flight);
        let conn = &mut self.conns[id.0 as usize];
        if let Piece::Message(message) = piece
            && self.undisturbed
            && conn.hosts.is_some()
            && let Some(end) = conn.end(*to).filter(|end| end.open)
            && let process = &mut self.processes[usize::from(end.node)]
            && process.runs(end.incarnation)
            && process.is_free(self.now)
        {
            end.heard = self.now;
            let node = end.node;
            let session = end.session;
            match self.tracer.is_read() {
                true => {
                    self.tracer.count(self.now, code::MESSAGE, node.into(), digest_of(&(session, &*message)))
                }
                false => self.tracer.pass(),
            }
            let host = &self.hosts[usize::from(process.host.0)];
            process.step(host, &self.names, self.now, &mut self.scratch, |machine, cx| {
                if let Piece::Message(message) = std::mem::replace(piece, Piece::Again) {
                    machine.on_message(cx, session, message);
                }
            });
            return self.end_step(node);
        }
        let id = *id;
        let to = *to;
        let boot = *boot;
        let sent = *sent;
        let piece = std::mem::replace(piece, Piece::Again);
        self.arrive(id, to, boot, piece, sent);
    }

    #[inline(never)]
    fn arrive(&mut self, id: ConnId, to: Side, boot: u32, piece: Piece<S>, sent: u64) {
        let from = to.other();
        let Some((sender_host, receiver_host)) = self.pair(id, from) else { return };
        if self.hosts[usize::from(sender_host.0)].boot != boot {
            if self.waits_for_answer(id, to) {
                self.doubt(id, to);
            }
            return;
        }
        if !self.hosts[usize::from(receiver_host.0)].running || self.has_gap(id, from) {
            // The host does not answer or lacks earlier bytes, so the sender will retransmit.
            self.stall_arrived(id, from, Stalled { number: 0, piece, sent });
            return;
        }
        if !self.network.cut_by((receiver_host, sender_host)).is_empty() {
            self.doubt(id, from);
        }
        self.hand_over(id, to, piece, sent);
    }

    /// Whether the other end still reads, but has missed pieces from this one while its host was suspended.
    fn has_gap(&mut self, id: ConnId, from: Side) -> bool {
        let conn = &mut self.conns[id.0 as usize];
        let has_returned = |end: &mut End<S>| {
            end.stalled.iter().take_while(|it| it.number == 0).any(|it| !matches!(it.piece, Piece::Again))
        };
        let reads =
            |end: &mut End<S>| end.open && self.processes[usize::from(end.node)].runs(end.incarnation);
        conn.end(from).is_some_and(has_returned) && conn.end(from.other()).is_some_and(reads)
    }

    /// Returns a piece that reached a silent host to its sender's queue. Returned pieces keep the order in
    /// which they arrived.
    fn stall_arrived(&mut self, id: ConnId, side: Side, stalled: Stalled<S>) {
        let now = self.now;
        let end = self.conn(id).end(side).expect("it has sent");
        let first = end.stalled.is_empty();
        // Returned pieces have the number 0, so they come before all pieces that were never sent.
        let at = end.stalled.partition_point(|other| other.number == 0);
        end.stalled.insert(at, stalled);
        if first {
            end.stalled_since = now;
            let give_up = Event::GiveUp { conn: id, from: side, since: now };
            let patience = self.patience(id, side);
            self.queue.push(now + patience, give_up);
        }
    }

    fn hand_over(&mut self, id: ConnId, to: Side, piece: Piece<S>, sent: u64) {
        let now = self.now;
        let conn = self.conn(id);
        let Some(end) = conn.end(to) else { return };
        end.heard = now;
        let node = end.node;
        let incarnation = end.incarnation;
        let session = end.session;
        let open = end.open;
        let known = open && self.processes[usize::from(node)].runs(incarnation);
        match piece {
            Piece::Message(message) if known => {
                if self.record_messages {
                    self.record_message(id, to, sent, &message);
                }
                if self.is_at_hand(node) {
                    self.take_message(node, session, message);
                } else {
                    self.input(node, incarnation, Input::Message(session, Box::new(message)));
                }
            }
            Piece::Again if known => {}
            Piece::Message(_) | Piece::Again => self.transmit(id, to, Piece::Rst),
            Piece::Fin if known => self.notify_closed(id, to, Closed::Eof),
            Piece::Rst if known => self.notify_closed(id, to, Closed::Reset),
            Piece::Fin | Piece::Rst => {}
        }
    }

    fn record_message(&mut self, id: ConnId, to: Side, sent: u64, message: &S::Message) {
        let label = format!("{message:?}");
        let conn = self.conn(id);
        let receiver = conn.end(to).map(|end| end.node);
        let sender = conn.end(to.other()).map(|end| end.node);
        if let Some(from) = sender
            && let Some(to) = receiver
        {
            let from = NodeIndex(from);
            let to = NodeIndex(to);
            self.happenings.push(Happening::Message { sent: SimTime(sent), from, to, label });
        }
    }

    /// Returns the number of ends that were reset. A suspended host learns of it only from the answer to its next piece.
    pub(super) fn reset_streams(&mut self, pairs: &[Pair]) -> u64 {
        let mut count = 0;
        for id in (0..self.conns.len() as u32).map(ConnId) {
            for side in [Side::Dialler, Side::Listener] {
                let conn = &mut self.conns[id.0 as usize];
                let is_affected =
                    |pair: Pair| pairs.contains(&pair) && self.hosts[usize::from(pair.0.0)].running;
                if conn.answered
                    && conn.pair(side).is_some_and(is_affected)
                    && let Some(end) = conn.end(side).filter(|end| end.open)
                    && self.processes[usize::from(end.node)].runs(end.incarnation)
                {
                    end.stalled.clear();
                    self.notify_closed(id, side, Closed::Reset);
                    count += 1;
                }
            }
        }
        count
    }

    /// Notifies one end that its stream is closed.
    fn notify_closed(&mut self, id: ConnId, side: Side, why: Closed) {
        let Some(end) = self.conn(id).end(side) else { return };
        if !end.open {
            return;
        }
        end.open = false;
        let node = end.node;
        let incarnation = end.incarnation;
        let session = end.session;
        self.input(node, incarnation, Input::Closed(session, why));
    }

    pub(super) fn close(&mut self, node: u16, session: SessionId) {
        if let Some((id, side)) = self.processes[usize::from(node)].sessions.remove(session) {
            self.close_side(id, side);
        }
    }

    /// Closes one end. The other end learns of it after all data that was sent earlier.
    pub(super) fn close_side(&mut self, id: ConnId, side: Side) {
        let conn = self.conn(id);
        let has_peer = conn.listener.is_some();
        if side == Side::Dialler && !conn.answered {
            // A socket that is closed while it connects has sent nothing.
            conn.dialler.stalled.clear();
        }
        let Some(end) = conn.end(side) else { return };
        if std::mem::replace(&mut end.open, false) && has_peer {
            conn.answered = true;
            self.transmit(id, side, Piece::Fin);
        }
    }

    // ---------------------------------------------------------------------------------------------- stalled streams

    /// Schedules retransmissions for the stalled streams on links that are open again.
    pub(super) fn wake_streams(&mut self, pairs: &[Pair]) {
        if pairs.is_empty() {
            return;
        }
        for at in 0..self.conns.len() as u32 {
            for side in [Side::Dialler, Side::Listener] {
                let id = ConnId(at);
                // The reverse direction matters too, because it carries the acknowledgements.
                let concerns = |pair: Pair| pairs.contains(&pair) || pairs.contains(&(pair.1, pair.0));
                if self.conn(id).end(side).is_some_and(|end| !end.stalled.is_empty())
                    && self.pair(id, side).is_some_and(concerns)
                {
                    self.schedule_retransmission(id, side);
                }
            }
        }
    }

    /// Strands the connections of a host whose address has changed. Data sent to or from the old address no
    /// longer arrives.
    pub(super) fn strand_streams_of(&mut self, host: HostIndex) {
        for conn in &mut self.conns {
            let listens = match conn.target {
                Target::Host(target, _) => target == host,
                Target::Nowhere => false,
            };
            if listens && !conn.answered {
                conn.target = Target::Nowhere;
            }
            if listens || conn.dialler.host == host {
                conn.stranded = true;
                conn.hosts = None;
            }
        }
    }

    /// Schedules retransmissions for the stalled streams of a host that is running again.
    pub(super) fn wake_streams_of(&mut self, host: HostIndex) {
        let pairs: Vec<Pair> = (0..self.hosts.len() as u16)
            .map(HostIndex)
            .flat_map(|other| [(other, host), (host, other)])
            .collect();
        self.wake_streams(&pairs);
    }

    fn schedule_retransmission(&mut self, id: ConnId, from: Side) {
        let now = self.now;
        let end = self.conn(id).end(from).expect("the caller saw it");
        let at = Retries::of_streams().next(end.stalled_since, now);
        self.queue.push(at, Event::Retransmit { conn: id, from });
    }

    pub(super) fn retransmit(&mut self, id: ConnId, from: Side) {
        // Data that was queued during a dial is not retransmitted. It is sent when the dial is answered.
        if from == Side::Dialler && !self.conn(id).answered {
            return;
        }
        let Some(pair) = self.pair(id, from) else { return };
        let host_answers = self.hosts[usize::from(pair.1.0)].running;
        let last_arrival = self.conn(id).end(from).map_or(0, |end| end.last_arrival);
        if last_arrival >= self.now && self.has_gap(id, from) {
            // The pieces in flight are younger than the missed ones, and must first queue behind them.
            self.queue.push(last_arrival + 1, Event::Retransmit { conn: id, from });
        } else if host_answers && self.network.cut_by(pair).is_empty() {
            self.flush(id, from);
        }
    }

    fn flush(&mut self, id: ConnId, from: Side) {
        let Some(end) = self.conn(id).end(from) else { return };
        for stalled in std::mem::take(&mut end.stalled) {
            if self.conn(id).end(from).is_some_and(|end| !end.stalled.is_empty()) {
                // An earlier piece has stalled again, so the rest must queue behind it.
                self.stall(id, from, stalled);
            } else {
                let Stalled { number, piece, sent } = stalled;
                self.forward(id, from, number, piece, sent);
            }
        }
    }

    pub(super) fn give_up(&mut self, id: ConnId, from: Side, since: u64) {
        let Some(end) = self.conn(id).end(from) else { return };
        if !end.stalled.is_empty() && end.stalled_since == since {
            end.stalled.clear();
            self.notify_closed(id, from, Closed::Timeout);
        }
    }

    // -------------------------------------------------------------------------------------------------- datagrams

    pub(super) fn cast(&mut self, node: u16, to: SocketAddrV4, message: S::Message) {
        self.messages += 1;
        let Some(receiver) = self.ports.get(&to).copied() else { return };
        let from_host = self.processes[usize::from(node)].host;
        let pair = (from_host, self.processes[usize::from(receiver)].host);
        let bytes = S::wire_size(&message);
        self.traffic.count(bytes, self.replicates(node, Some(receiver)));
        let spans = if pair.0 == pair.1 {
            self.travel(pair, bytes).into_iter().collect()
        } else if self.network.cut_by(pair).is_empty() {
            for fault in self.network.worse_by(pair) {
                self.effects[fault.0 as usize] += 1;
            }
            self.network.pass_datagram(pair, self.now, bytes)
        } else {
            self.travel(pair, bytes).into_iter().collect()
        };
        let from = self.processes[usize::from(node)].address;
        for span in spans {
            let message = Box::new(message.clone());
            let event = Event::Datagram { to: receiver, from, message };
            self.queue.push(self.now + span, event);
        }
    }
}

/// Takes the message out of an effect that sends one.
#[inline(always)]
fn take_message<S: System>(effect: &mut Effect<S>) -> S::Message {
    // The assertion lets the compiler avoid a copy.
    assert!(matches!(effect, Effect::Send { .. }));
    let Effect::Send { message, .. } = std::mem::replace(effect, Effect::Exit) else { unreachable!() };
    message
}

/// The sessions of one incarnation. Session numbers are consecutive, so they index a vector.
#[derive(Clone, Default)]
pub(super) struct Sessions {
    by_number: Vec<Entry>,
}

#[derive(Clone, Copy)]
enum Entry {
    /// The session does not exist, or no longer exists.
    Gone,
    /// The session exists but has no stream, because the host name did not resolve.
    Bare,
    Stream(ConnId, Side),
}

impl Sessions {
    fn register(&mut self, session: SessionId, stream: Option<(ConnId, Side)>) {
        let at = session.0 as usize;
        if self.by_number.len() <= at {
            self.by_number.resize(at + 1, Entry::Gone);
        }
        self.by_number[at] = stream.map_or(Entry::Bare, |(conn, side)| Entry::Stream(conn, side));
    }

    fn find(&self, session: SessionId) -> Option<(ConnId, Side)> {
        match self.by_number.get(session.0 as usize) {
            Some(Entry::Stream(conn, side)) => Some((*conn, *side)),
            _ => None,
        }
    }

    /// Whether the node still knows this session.
    pub(super) fn is_open(&self, session: SessionId) -> bool {
        !matches!(self.by_number.get(session.0 as usize), None | Some(Entry::Gone))
    }

    fn remove(&mut self, session: SessionId) -> Option<(ConnId, Side)> {
        let found = self.find(session);
        self.forget(session);
        found
    }

    /// Removes a session. Returns false if it was already gone.
    pub(super) fn forget(&mut self, session: SessionId) -> bool {
        let known = self.is_open(session);
        if let Some(entry) = self.by_number.get_mut(session.0 as usize) {
            *entry = Entry::Gone;
        }
        known
    }

    /// Removes all sessions and returns the streams that were open.
    pub(super) fn take(&mut self) -> Vec<(ConnId, Side)> {
        std::mem::take(&mut self.by_number)
            .into_iter()
            .filter_map(|entry| match entry {
                Entry::Stream(conn, side) => Some((conn, side)),
                Entry::Gone | Entry::Bare => None,
            })
            .collect()
    }
}
