//! Opens TCP connections. An unanswered request is retried at Linux's intervals, a port without a listener
//! refuses the connection, and a listener whose backlog is full does not answer.

use super::addresses::{Hop, destination};
use super::capture::Way;
use super::neighbours::Parcel;
use super::sockets::{Protocol, Socket, State};
use super::stream::{Path, Stream};
use super::timers::Alarm;
use super::{Event, HEADER_BYTES, Net, Result, SocketId};
use crate::world::HostIndex;
use firedrill_driver::driver::Retries;
use std::collections::VecDeque;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// Linux's default `somaxconn`.
const BACKLOG_MAX: usize = 4_096;
/// A request is sent this often: once, and `tcp_syn_retries` times more.
const SYN_ATTEMPTS: u8 = 7;

impl Net {
    /// Starts to accept connections. As on Linux, one more than `backlog` may wait to be accepted.
    ///
    /// # Errors
    /// The socket is connected, or another one listens at its address.
    pub fn listen(&mut self, id: SocketId, backlog: usize) -> Result<()> {
        let local = self.bind_any(id)?;
        let limit = backlog.min(BACKLOG_MAX) + 1;
        let is_taken = self.is_taken(id, local);
        match &mut self.sockets[id].state {
            State::Unconnected if is_taken => return Err(ErrorKind::AddrInUse),
            state @ State::Unconnected => {
                *state = State::Listening { backlog: limit, waiting: VecDeque::new() }
            }
            State::Listening { backlog, .. } => *backlog = limit,
            State::Stream(_) | State::Datagram(_) => return Err(ErrorKind::InvalidInput),
        }
        Ok(())
    }

    /// Takes the oldest connection that waits at a listener.
    ///
    /// # Errors
    /// No connection waits, or the socket does not listen.
    pub fn accept(&mut self, id: SocketId) -> Result<SocketId> {
        let State::Listening { waiting, .. } = &mut self.socket(id)?.state else {
            return Err(ErrorKind::InvalidInput);
        };
        waiting.pop_front().ok_or(ErrorKind::WouldBlock)
    }

    /// Starts to connect a TCP socket, or fixes the peer of a UDP socket. [`Net::connected`] has the result.
    ///
    /// # Errors
    /// The socket is in use, no port is free, or it is bound to loopback and the peer is not there.
    pub fn connect(&mut self, id: SocketId, to: SocketAddr) -> Result<()> {
        let to = destination(to);
        if matches!(self.socket(id)?.state, State::Stream(_) | State::Listening { .. }) {
            return Err(ErrorKind::InvalidInput);
        }
        let from = self.source_address(id, to)?;
        let socket = &mut self.sockets[id];
        socket.local = Some(from);
        socket.remote = Some(to);
        if matches!(socket.state, State::Unconnected) {
            socket.error = None;
            socket.state = State::Stream(Box::new(Stream::connecting(self.now)));
            self.note_dial(id);
            if self.translate(id, to) {
                self.capture_dial(id);
                self.send_syn(id, 0);
            }
        }
        Ok(())
    }

    /// The address from which a socket sends to `to`. The socket gets a port if it has none.
    ///
    /// # Errors
    /// No port is free, or the socket's address cannot reach `to`.
    pub fn source_address(&mut self, id: SocketId, to: SocketAddr) -> Result<SocketAddr> {
        let local = self.bind_any(id)?;
        let to = destination(to).ip();
        let socket = &self.sockets[id];
        let ip = local.ip();
        let host = socket.host;
        let binds_freely = socket.ip.binds_freely || self.allows_nonlocal_binds(socket.host);
        let is_open = ip.is_unspecified() || self.is_for_many(host, ip);
        if socket.ip.is_ipv6 && ip.is_ipv4() != to.is_ipv4() && !socket.covers(to) {
            Err(ErrorKind::NetworkUnreachable)
        } else if is_open {
            Ok(SocketAddr::new(self.source_towards(host, to), local.port()))
        } else if ip.is_loopback() && !self.holds(host, to) && !to.is_multicast() {
            Err(ErrorKind::InvalidInput)
        } else if self.lacks(host, ip) || binds_freely && !self.holds(host, ip) {
            Err(ErrorKind::NetworkUnreachable)
        } else {
            Ok(local)
        }
    }

    /// The result of [`Net::connect`]. A socket whose attempt failed can be connected again.
    ///
    /// # Errors
    /// `WouldBlock` while it is under way, `NotConnected` if none was begun, or the reason for which it failed.
    pub fn connected(&mut self, id: SocketId) -> Result<()> {
        let socket = self.socket(id)?;
        match &socket.state {
            State::Stream(stream) if stream.connecting && stream.broken => {
                socket.state = State::Unconnected;
                socket.forget_peer();
                Err(socket.error.take().unwrap_or(ErrorKind::ConnectionAborted))
            }
            State::Stream(stream) if stream.connecting => Err(ErrorKind::WouldBlock),
            State::Stream(_) => Ok(()),
            _ => Err(ErrorKind::NotConnected),
        }
    }

    /// Two sockets of one machine that are connected to each other and use no port, as Unix sockets are.
    pub fn socket_pair(&mut self, host: HostIndex, owner: u16) -> [SocketId; 2] {
        let ends = [(); 2].map(|()| self.tcp_socket(host, owner));
        let path = self.path((host, host), [Ipv4Addr::LOCALHOST.into(); 2]);
        for (end, peer) in [(ends[0], ends[1]), (ends[1], ends[0])] {
            let mut stream = Stream::between(peer, path);
            stream.is_unix = true;
            self.sockets[end].state = State::Stream(Box::new(stream));
            self.establish(end, self.options(peer).receive_buffer, 0);
        }
        ends
    }

    fn path(&self, hosts: (HostIndex, HostIndex), ips: [IpAddr; 2]) -> Path {
        let ips = ips.map(|ip| if let IpAddr::V4(ip) = ip { ip } else { Ipv4Addr::UNSPECIFIED }).into();
        Path {
            hosts,
            addressing: (self.host(hosts.0).addressing, self.host(hosts.1).addressing),
            ips,
            relay: None,
        }
    }

    /// The socket's machine and the address that it dials, while it waits for an answer.
    pub(super) fn dialling(&self, id: SocketId) -> Option<(HostIndex, SocketAddr)> {
        let socket = self.sockets.get(id)?;
        let State::Stream(stream) = &socket.state else { return None };
        if !stream.connecting || stream.broken {
            return None;
        }
        Some((socket.host, stream.backend.or(socket.remote)?))
    }

    pub(super) fn send_syn(&mut self, id: SocketId, attempt: u8) {
        if self.dialling(id).is_none() {
            return;
        }
        let deadline = self.user_timeout(id).zip(self.stream(id)).map(|(limit, stream)| stream.heard + limit);
        if attempt >= SYN_ATTEMPTS + self.syn_linear_timeouts || deadline.is_some_and(|at| at <= self.now) {
            return self.fail(id, ErrorKind::TimedOut);
        }
        self.post_syn(id);
        let again = Retries::of_dials(self.syn_linear_timeouts).after(attempt, self.now);
        self.set_alarm(
            id,
            again.min(deadline.unwrap_or(u64::MAX)),
            Alarm::RepeatSyn { attempt: attempt + 1 },
        );
    }

    pub(super) fn post_syn(&mut self, id: SocketId) {
        let Some((own, to)) = self.dialling(id) else { return };
        if self.sockets[id].local.is_some_and(|from| self.lacks(own, from.ip())) {
            return;
        }
        match self.next_hop(own, to) {
            Hop::Known(host) => {
                self.note_destination(id, host);
                let is_admitted = self
                    .way_in(id, host)
                    .is_some_and(|from| self.passes_filters((own, host), Protocol::Tcp, from, to));
                let arrival = if is_admitted { self.arrival((own, host), HEADER_BYTES) } else { None };
                self.capture_syn(id, Way { from: own, to: Some(host), is_carried: arrival.is_some() });
                if let Some(at) = arrival {
                    self.schedule(at, Event::Syn { from: id, host, sent: self.now });
                }
            }
            Hop::Unresolved(ip) => self.hold(own, ip, Parcel::Syn(id)),
            Hop::Nowhere => self.capture_syn(id, Way { from: own, to: None, is_carried: false }),
        }
    }

    /// Whether an answer to a connection request goes to the machine that has asked. It may not if that uses a floating address.
    fn finds_way_back(&mut self, from: SocketId, host: HostIndex, sent: u64) -> bool {
        let Some(ip) = self.sockets[from].local.and_then(|source| self.as_floating(source.ip())) else {
            return true;
        };
        match self.resolve(host, ip) {
            Hop::Known(holder) => holder == self.sockets[from].host,
            Hop::Unresolved(ip) => {
                self.hold(host, ip, Parcel::SynAck(from, sent));
                false
            }
            Hop::Nowhere => false,
        }
    }

    pub(super) fn syn_arrives(&mut self, from: SocketId, host: HostIndex, sent: u64) {
        let Some((origin, to)) = self.dialling(from) else { return };
        let is_meant = self.holds(host, to.ip()) || self.route(origin, to) == Some(host);
        if !self.is_running(host) || !is_meant || !self.finds_way_back(from, host, sent) {
            return;
        }
        let Some(answered) = self.arrival((host, origin), HEADER_BYTES) else { return };
        let round_trip = answered - sent;
        let source = self.sockets[from].local.expect("a socket that dials has an address");
        // An earlier request to a floating address may have reached another machine.
        let has_moved = |socket: &Socket| socket.host != host && self.as_floating(to.ip()).is_some();
        let earlier = self.stream(from).and_then(|stream| stream.peer);
        let mut accepted =
            earlier.filter(|it| self.sockets.get(*it).is_some_and(|socket| !has_moved(socket)));
        if accepted.is_none() {
            let listens = |socket: &Socket| matches!(socket.state, State::Listening { .. });
            let Some(listener) = self.receiver((host, Protocol::Tcp), (source, to), listens) else {
                self.capture_answer(from, None, host);
                self.schedule(answered, Event::Reset { from: None, to: from });
                return;
            };
            accepted = self.enqueue(listener, from, answered, round_trip);
        }
        if let Some(accepted) = accepted {
            let path = self.path((origin, host), [source.ip(), to.ip()]);
            let window = self.options(accepted).receive_buffer;
            let path = Path { relay: self.relay_of(from), ..path };
            let stream = self.stream_mut(from).expect("the socket is dialling");
            stream.peer = Some(accepted);
            stream.path = Some(path);
            self.capture_answer(from, Some(accepted), host);
            self.schedule(answered, Event::SynAck { from: accepted, to: from, window, round_trip });
        }
    }

    /// Creates the listener's end of a connection, unless its backlog is full.
    fn enqueue(
        &mut self,
        listener: SocketId,
        from: SocketId,
        answered: u64,
        round_trip: u64,
    ) -> Option<SocketId> {
        let Socket { host, owner, options, ip, state: State::Listening { backlog, ref waiting }, .. } =
            self.sockets[listener]
        else {
            return None;
        };
        if waiting.len() >= backlog {
            return None;
        }
        let (origin, to) = self.dialling(from)?;
        let (source, _) = self.endpoints(from)?;
        // A service's address stands for the machine's own.
        let own = if self.holds(host, to.ip()) { to.ip() } else { self.address_of(host) };
        let local = Some(SocketAddr::new(own, to.port()));
        let remote = Some(self.apparent_source(host, from, source));
        let path = Path { relay: self.relay_of(from), ..self.path((host, origin), [own, source.ip()]) };
        let mut stream = Stream::between(from, path);
        stream.last_arrival = answered;
        stream.was_accepted = true;
        let state = State::Stream(Box::new(stream));
        let accepted = self.sockets.insert(Socket {
            host,
            owner,
            local,
            remote,
            bound: None,
            options,
            ip,
            error: None,
            state,
        });
        self.note_acceptance(from, accepted);
        self.establish(accepted, self.options(from).receive_buffer, round_trip);
        match options.defer_accept {
            Some(limit) => {
                self.set_alarm(accepted, self.now + limit.as_micros() as u64, Alarm::Admit { listener })
            }
            None => self.offer(listener, accepted),
        }
        Some(accepted)
    }

    /// Ends the wait of `TCP_DEFER_ACCEPT`, if this connection has one.
    pub(super) fn admit(&mut self, id: SocketId) {
        if let Some(stream) = self.stream_mut(id)
            && let Some((_, Alarm::Admit { listener })) = stream.alarm
        {
            stream.alarm = None;
            self.offer(listener, id);
        }
    }

    fn offer(&mut self, listener: SocketId, id: SocketId) {
        let Some(Socket { state: State::Listening { waiting, .. }, .. }) = self.sockets.get_mut(listener)
        else {
            return self.abort(id);
        };
        waiting.push_back(id);
        self.changed(listener);
    }

    pub(super) fn syn_ack_arrives(&mut self, from: SocketId, to: SocketId, window: usize, round_trip: u64) {
        if !self.stream(to).is_some_and(|stream| !stream.broken && stream.peer == Some(from)) {
            if let Some(path) = self.stream(from).and_then(|stream| stream.path) {
                self.send_reset(to, from, path.reversed());
            }
        } else if self.dialling(to).is_some_and(|(host, _)| self.is_running(host)) {
            self.establish(to, window, round_trip);
            self.note_opening(to);
            self.capture_end_of_handshake(to);
            if let Some(path) = self.stream(to).and_then(|stream| stream.path) {
                self.confirm(path.hosts.0, path.ips.1);
            }
            self.changed(to);
        }
    }
}
