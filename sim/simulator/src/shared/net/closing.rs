//! Ends connections in order, by a reset or by a timeout, and keeps closed sockets for as long as Linux does.

use super::addresses::Hop;
use super::capture::Way;
use super::neighbours::Parcel;
use super::sockets::State;
use super::stream::Path;
use super::timers::Alarm;
use super::{Event, HEADER_BYTES, Net, Result, SocketId};
use firedrill_checkers::record::connections::End;
use std::io::ErrorKind;
use std::time::Duration;

const TIME_WAIT_MICROS: u64 = 60_000_000;

impl Net {
    /// Ends one direction of a connection, or both. A listener that reads no more stops listening.
    ///
    /// # Errors
    /// The socket is not connected.
    pub fn shutdown(&mut self, id: SocketId, read: bool, write: bool) -> Result<()> {
        if self.is_listening(id) {
            if read {
                self.disconnect(id);
            }
            return Ok(());
        }
        let stream = self.stream_mut(id).filter(|stream| !stream.broken).ok_or(ErrorKind::NotConnected)?;
        if stream.connecting {
            self.note_end(id, End::Closed);
            self.fail(id, ErrorKind::ConnectionReset);
            return Ok(());
        }
        stream.read_shut |= read;
        if write {
            self.end_stream(id);
        }
        self.changed(id);
        Ok(())
    }

    fn end_stream(&mut self, id: SocketId) {
        if let Some(stream) = self.stream_mut(id).filter(|stream| !stream.sender.has_ended) {
            stream.sender.has_ended = true;
            stream.ended_first = !stream.receiver.has_ended;
            self.transmit(id);
        }
    }

    /// `connect` with `AF_UNSPEC`. A connection is reset, a listener stops listening, and a UDP socket receives from every
    /// peer again.
    pub fn disconnect(&mut self, id: SocketId) {
        if self.stream(id).is_some_and(|stream| !stream.is_finished()) {
            self.note_end(id, End::Aborted);
            self.reset_peer(id);
            self.fail(id, ErrorKind::ConnectionReset);
        }
        let Ok(socket) = self.socket(id) else { return };
        socket.forget_peer();
        if matches!(socket.state, State::Datagram(_)) {
            return;
        }
        if let State::Listening { waiting, .. } = std::mem::replace(&mut socket.state, State::Unconnected) {
            waiting.into_iter().for_each(|id| self.abort(id));
        }
        self.changed(id);
    }

    /// Ends the stream of a socket with `SO_LINGER`, and returns how long `close` may wait for the peer to acknowledge all of
    /// it. The result is `None` if there is nothing to wait for, and the socket changes when that becomes so.
    pub fn linger(&mut self, id: SocketId) -> Option<Duration> {
        let limit = self.options(id).linger?;
        self.stream(id).filter(|it| it.is_open() && it.receiver.unread.is_empty() && !it.sender.is_done())?;
        self.end_stream(id);
        Some(limit)
    }

    /// A socket that is closed with unread bytes resets its connection, as on Linux.
    pub(super) fn close_stream(&mut self, id: SocketId) {
        let socket = &mut self.sockets[id];
        let State::Stream(stream) = &mut socket.state else { return };
        if !stream.is_open() {
            return self.release(id);
        }
        if !stream.is_finished() && (socket.options.abort_on_close || !stream.receiver.unread.is_empty()) {
            return self.abort(id);
        }
        stream.closed = true;
        if let Some(local) = socket.local
            && stream.was_accepted
        {
            let host = socket.host;
            self.host_mut(host).closed_ports.entry(local.port()).or_default().insert(id);
        }
        self.note_end(id, End::Closed);
        self.end_stream(id);
        self.wind_down(id);
    }

    /// Decides how long a closed socket remains, once the peer has acknowledged the end of its stream.
    pub(super) fn wind_down(&mut self, id: SocketId) {
        let now = self.now;
        let options = self.options(id);
        let Some(stream) = self.stream(id).filter(|stream| stream.sender.is_done()) else { return };
        match (stream.receiver.has_ended, options.fin_timeout) {
            _ if !stream.closed && options.linger.is_some() => self.changed(id),
            _ if !stream.closed => {}
            // TIME_WAIT: the peer repeats its end if the acknowledgement is lost.
            (true, _) if stream.ended_first => self.set_alarm(id, now + TIME_WAIT_MICROS, Alarm::Forget),
            (true, _) => self.release(id),
            // FIN_WAIT2: the peer has not closed its socket yet.
            (false, Some(limit)) => self.set_alarm(id, now + limit.as_micros() as u64, Alarm::Forget),
            (false, None) => self.abort(id),
        }
    }

    /// Closes a socket with a reset. It remains until the bytes in flight have arrived, so that no reset overtakes them.
    pub(super) fn abort(&mut self, id: SocketId) {
        self.note_end(id, End::Aborted);
        self.reset_peer(id);
        let now = self.now;
        let Some(stream) = self.stream_mut(id) else { return };
        stream.break_off();
        stream.closed = true;
        let at = stream.last_arrival.max(now);
        self.set_alarm(id, at, Alarm::Forget);
    }

    /// Breaks a connection at this end.
    pub(super) fn fail(&mut self, id: SocketId, error: ErrorKind) {
        self.note_failure(id, error);
        let Some(stream) = self.stream_mut(id).filter(|stream| !stream.broken) else { return };
        if stream.closed || matches!(stream.alarm, Some((_, Alarm::Admit { .. }))) {
            return self.release(id);
        }
        stream.break_off();
        self.sockets[id].error = Some(error);
        self.set_timer(id);
        self.changed(id);
    }

    /// Forgets a socket. Its peer finds out with its next packet.
    pub(super) fn release(&mut self, id: SocketId) {
        let Some(socket) = self.sockets.remove(id) else { return };
        self.note_release(id, socket.host);
        if let State::Stream(stream) = socket.state {
            self.events.cancel_timer(stream.timer);
        }
        let ports = &mut self.host_mut(socket.host).closed_ports;
        if let Some(port) = socket.local.map(|local| local.port())
            && ports.get_mut(&port).is_some_and(|users| users.remove(&id) && users.is_empty())
        {
            ports.remove(&port);
        }
    }

    pub(super) fn reset_peer(&mut self, id: SocketId) {
        let stream = self.stream(id).filter(|stream| stream.is_open());
        if let Some((peer, path)) = stream.and_then(|stream| stream.peer.zip(stream.path)) {
            self.send_reset(id, peer, path);
        }
    }

    /// Sends a reset in the name of a socket that may be gone. Like any packet, it can be lost.
    pub(super) fn send_reset(&mut self, from: SocketId, to: SocketId, path: Path) {
        let stream = self.stream(from).filter(|stream| stream.peer == Some(to));
        let behind = stream.map_or(0, |stream| stream.last_arrival);
        let hosts = match self.follow(path) {
            Hop::Known(taken) => taken.hosts,
            Hop::Unresolved(ip) => return self.hold(path.hosts.0, ip, Parcel::Reset(from, to, path)),
            Hop::Nowhere => return,
        };
        let is_there = hosts == path.hosts && !self.lacks(hosts.1, path.ips.1.into());
        let arrival = self.arrival(hosts, HEADER_BYTES);
        self.capture_reset(from, Way { from: hosts.0, to: Some(hosts.1), is_carried: arrival.is_some() });
        if let Some(at) = arrival
            && is_there
        {
            self.schedule(at.max(behind), Event::Reset { from: Some(from), to });
        }
    }

    pub(super) fn reset_arrives(&mut self, from: Option<SocketId>, to: SocketId) {
        if self.is_forgotten(to) {
            return;
        }
        let Some(stream) = self.stream(to) else { return };
        if !self.is_running(self.sockets[to].host) {
            return;
        }
        // The socket may have begun another connection since, and one that has ended in order cannot break any more.
        let is_meant = if from.is_some() { stream.peer == from } else { stream.connecting };
        let error = match stream {
            _ if !is_meant || stream.is_finished() => return,
            _ if stream.connecting => ErrorKind::ConnectionRefused,
            _ if stream.receiver.has_ended => ErrorKind::BrokenPipe,
            _ => ErrorKind::ConnectionReset,
        };
        self.fail(to, error);
    }
}
