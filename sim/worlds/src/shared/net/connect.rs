//! Opens TCP connections. An unanswered request is retried at Linux's intervals, a port without a listener
//! refuses the connection, and a listener whose backlog is full does not answer.

use super::sockets::{Protocol, Socket, State};
use super::stream::{Path, Stream};
use super::timers::Alarm;
use super::{Event, HEADER_BYTES, Net, Result, SocketId};
use crate::world::HostIndex;
use firedrill_node::driver::Retries;
use std::collections::VecDeque;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};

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
        let to = if to.ip().is_unspecified() { (Ipv4Addr::LOCALHOST, to.port()).into() } else { to };
        if matches!(self.socket(id)?.state, State::Stream(_) | State::Listening { .. }) {
            return Err(ErrorKind::InvalidInput);
        }
        let from = self.source_address(id, to)?;
        let socket = &mut self.sockets[id];
        (socket.local, socket.remote) = (Some(from), Some(to));
        if matches!(socket.state, State::Unconnected) {
            socket.error = None;
            socket.state = State::Stream(Box::new(Stream::connecting(self.now)));
            self.send_syn(id, 0);
        }
        Ok(())
    }

    /// The address from which a socket sends to `to`.
    pub(super) fn source_address(&mut self, id: SocketId, to: SocketAddr) -> Result<SocketAddr> {
        let local = self.bind_any(id)?;
        let own = self.host(self.sockets[id].host).ip;
        match local.ip() {
            ip if ip.is_loopback() && !to.ip().is_loopback() && to.ip() != own => {
                Err(ErrorKind::InvalidInput)
            }
            ip if !ip.is_unspecified() => Ok(local),
            _ if to.ip().is_loopback() => Ok((Ipv4Addr::LOCALHOST, local.port()).into()),
            _ => Ok(SocketAddr::new(own, local.port())),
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
                socket.remote = None;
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
        let path = self.path(host, host);
        for (end, peer) in [(ends[0], ends[1]), (ends[1], ends[0])] {
            let mut stream = Stream::between(peer, path);
            stream.is_unix = true;
            self.sockets[end].state = State::Stream(Box::new(stream));
            self.establish(end, self.options(peer).receive_buffer, 0);
        }
        ends
    }

    fn path(&self, from: HostIndex, to: HostIndex) -> Path {
        Path { hosts: (from, to), addressing: (self.host(from).addressing, self.host(to).addressing) }
    }

    /// The socket's machine and the address that it dials, while it waits for an answer.
    fn dialling(&self, id: SocketId) -> Option<(HostIndex, SocketAddr)> {
        let socket = self.sockets.get(id)?;
        let waits = matches!(&socket.state, State::Stream(stream) if stream.connecting && !stream.broken);
        Some((socket.host, socket.remote.filter(|_| waits)?))
    }

    pub(super) fn send_syn(&mut self, id: SocketId, attempt: u8) {
        let Some((own, to)) = self.dialling(id) else { return };
        let deadline = self.user_timeout(id).zip(self.stream(id)).map(|(limit, stream)| stream.heard + limit);
        if attempt >= SYN_ATTEMPTS + self.syn_linear_timeouts || deadline.is_some_and(|at| at <= self.now) {
            return self.fail(id, ErrorKind::TimedOut);
        }
        if let Some(host) = self.route(own, to)
            && let Some(at) = self.arrival((own, host), HEADER_BYTES)
        {
            self.schedule(at, Event::Syn { from: id, host, sent: self.now });
        }
        let again = Retries::of_dials(self.syn_linear_timeouts).after(attempt, self.now);
        self.set_alarm(
            id,
            again.min(deadline.unwrap_or(u64::MAX)),
            Alarm::RepeatSyn { attempt: attempt + 1 },
        );
    }

    pub(super) fn syn_arrives(&mut self, from: SocketId, host: HostIndex, sent: u64) {
        let Some((origin, to)) = self.dialling(from) else { return };
        if !self.is_running(host) || self.route(origin, to) != Some(host) {
            return;
        }
        let Some(answered) = self.arrival((host, origin), HEADER_BYTES) else { return };
        let round_trip = answered - sent;
        let mut accepted =
            self.stream(from).and_then(|stream| stream.peer).filter(|it| self.sockets.contains_key(*it));
        if accepted.is_none() {
            let listens = |socket: &Socket| matches!(socket.state, State::Listening { .. });
            let source = self.sockets[from].local.expect("a socket that dials has an address");
            let Some(listener) = self.receiver((host, Protocol::Tcp), (source, to), listens) else {
                self.schedule(answered, Event::Reset { from: None, to: from });
                return;
            };
            accepted = self.enqueue(listener, from, answered, round_trip);
        }
        if let Some(accepted) = accepted {
            let (path, window) = (self.path(origin, host), self.options(accepted).receive_buffer);
            let stream = self.stream_mut(from).expect("the socket is dialling");
            (stream.peer, stream.path) = (Some(accepted), Some(path));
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
        let Socket { host, owner, options, state: State::Listening { backlog, ref waiting }, .. } =
            self.sockets[listener]
        else {
            return None;
        };
        if waiting.len() >= backlog {
            return None;
        }
        let Socket { host: origin, local: remote, remote: dialled, .. } = self.sockets[from];
        let own = |to: SocketAddr| SocketAddr::new(self.host(host).ip, to.port());
        let local = dialled.map(|to| if to.ip().is_loopback() { to } else { own(to) });
        let mut stream = Stream::between(from, self.path(host, origin));
        (stream.last_arrival, stream.was_accepted) = (answered, true);
        let state = State::Stream(Box::new(stream));
        let accepted =
            self.sockets.insert(Socket { host, owner, local, remote, options, error: None, state });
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
            self.changed(to);
        }
    }
}
