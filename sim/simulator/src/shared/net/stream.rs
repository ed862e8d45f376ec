//! Holds one end of a TCP connection, and implements what programs do with it while it is open.

use super::congestion::INITIAL_WINDOW;
use super::receiver::Receiver;
use super::segments::Content;
use super::sender::{Sender, Tail};
use super::sockets::{Readiness, Socket, State};
use super::timers::Alarm;
use super::{EventKey, Net, Result, SocketId};
use crate::world::Pair;
use std::io::ErrorKind;
use std::net::Ipv4Addr;

/// The bytes of a stream in one packet on loopback.
const LOOPBACK_PACKET_SIZE: usize = 65_483;
/// The header of IPv6 is this much longer than that of IPv4.
const IPV6_EXTRA: usize = 20;
/// The limits of Linux's automatic tuning in `tcp_wmem` and `tcp_rmem`.
const SEND_BUFFER_MAX: usize = 4 << 20;
const RECEIVE_BUFFER_MAX: usize = 6 << 20;

/// The machines of a connection, and how often each had changed its address when the connection was opened.
#[derive(Clone, Copy)]
pub(super) struct Path {
    pub(super) hosts: Pair,
    pub(super) addressing: (u32, u32),
    /// The addresses of both ends, which matter if one of them floats. They are unspecified for IPv6.
    pub(super) ips: (Ipv4Addr, Ipv4Addr),
    /// The machine whose node port the connection uses.
    pub(super) relay: Option<crate::world::HostIndex>,
}

impl Path {
    pub(super) fn reversed(self) -> Path {
        Path {
            hosts: (self.hosts.1, self.hosts.0),
            addressing: (self.addressing.1, self.addressing.0),
            ips: (self.ips.1, self.ips.0),
            ..self
        }
    }

    fn is_local(self) -> bool {
        self.hosts.0 == self.hosts.1
    }
}

#[derive(Clone, Default)]
pub(super) struct Stream {
    pub(super) peer: Option<SocketId>,
    pub(super) path: Option<Path>,
    /// The address to which the dialled one was translated.
    pub(super) backend: Option<std::net::SocketAddr>,
    pub(super) sender: Sender,
    pub(super) receiver: Receiver,
    pub(super) connecting: bool,
    pub(super) was_accepted: bool,
    /// It stands for a Unix socket, which holds back neither bytes nor acknowledgements.
    pub(super) is_unix: bool,
    /// The connection was reset or has timed out.
    pub(super) broken: bool,
    /// The program has closed the socket, which remains to deliver its last bytes and to answer the peer's end.
    pub(super) closed: bool,
    pub(super) read_shut: bool,
    /// A gateway drops all its packets.
    pub(super) is_forgotten: bool,
    /// This end has ended its stream before the peer's end arrived.
    pub(super) ended_first: bool,
    /// When the last packet from the peer arrived.
    pub(super) heard: u64,
    /// When the last bytes of this end arrive. No later ones overtake them.
    pub(super) last_arrival: u64,
    /// The last write left too little room, so the writer wants to hear when there is enough again.
    is_full: bool,
    pub(super) alarm: Option<(u64, Alarm)>,
    pub(super) keepalive_at: Option<u64>,
    /// The event of the earliest timer.
    pub(super) timer: Option<EventKey>,
}

impl Stream {
    pub(super) fn connecting(now: u64) -> Stream {
        Stream { connecting: true, heard: now, ..Stream::default() }
    }

    pub(super) fn between(peer: SocketId, path: Path) -> Stream {
        Stream { peer: Some(peer), path: Some(path), ..Stream::default() }
    }

    pub(super) fn is_open(&self) -> bool {
        !self.connecting && !self.broken
    }

    /// Both directions have ended in order.
    pub(super) fn is_finished(&self) -> bool {
        self.sender.is_done() && self.receiver.has_ended
    }

    pub(super) fn refuses_bytes(&self) -> bool {
        self.read_shut && self.sender.has_ended && !self.is_unix
    }

    fn has_read_closed(&self) -> bool {
        self.read_shut || self.receiver.has_ended
    }

    /// Drops what was not delivered, and all timers. The unread bytes remain.
    pub(super) fn break_off(&mut self) {
        self.broken = true;
        self.sender = Sender::default();
        self.alarm = None;
        self.keepalive_at = None;
        self.receiver.acknowledge_at = None;
    }

    pub(super) fn readiness(&self, has_room: bool) -> Readiness {
        let read_closed = self.has_read_closed() || self.broken;
        Readiness {
            readable: read_closed || !self.receiver.unread.is_empty(),
            writable: self.broken || !self.connecting && (self.sender.has_ended || has_room),
            read_closed,
            hung_up: self.broken || read_closed && self.sender.has_ended,
            error: false,
        }
    }
}

/// The answers of [`Net::unread`], [`Net::room`] and [`Net::has_read_closed`], from one lookup of the socket.
pub struct Outlook<'a> {
    pub unread: &'a [u8],
    pub room: usize,
    pub has_read_closed: bool,
}

impl Net {
    pub(super) fn stream(&self, id: SocketId) -> Option<&Stream> {
        if let State::Stream(stream) = &self.sockets.get(id)?.state { Some(stream) } else { None }
    }

    pub(super) fn stream_mut(&mut self, id: SocketId) -> Option<&mut Stream> {
        if let State::Stream(stream) = &mut self.sockets.get_mut(id)?.state { Some(stream) } else { None }
    }

    /// Opens one end of a connection with what the handshake has shown: the peer's window and the round trip.
    pub(super) fn establish(&mut self, id: SocketId, window: usize, round_trip: u64) {
        let is_ipv6 = self.sockets[id].remote.is_some_and(|peer| peer.is_ipv6());
        let between_machines = self.packet_size() - if is_ipv6 { IPV6_EXTRA } else { 0 };
        let Socket { options, state: State::Stream(stream), .. } = &mut self.sockets[id] else { return };
        let packet_size =
            if stream.path.is_some_and(Path::is_local) { LOOPBACK_PACKET_SIZE } else { between_machines };
        stream.sender = Sender::new(packet_size, window.max(1), round_trip);
        stream.receiver = Receiver::new(packet_size, options.receive_buffer.max(1), self.now);
        stream.connecting = false;
        stream.heard = self.now;
        stream.alarm = None;
        self.grow_send_buffer(id);
        self.arm_keepalive(id);
    }

    /// Makes room for two congestion windows, with the memory that Linux charges for a packet (`tcp_sndbuf_expand`).
    fn grow_send_buffer(&mut self, id: SocketId) {
        let Socket { options, state: State::Stream(stream), .. } = &mut self.sockets[id] else { return };
        let per_packet = (stream.sender.packet_size + 576).next_power_of_two() + 256;
        let wanted = 2 * per_packet * stream.sender.congestion.window.max(INITIAL_WINDOW);
        if !options.fixed_send_buffer {
            options.send_buffer = options.send_buffer.max(wanted.min(SEND_BUFFER_MAX));
        }
    }

    /// The bytes that have arrived and were not consumed. Looking at them changes nothing.
    pub fn unread(&self, id: SocketId) -> &[u8] {
        self.stream(id).map_or(&[], |stream| &stream.receiver.unread)
    }

    /// Whether the stream ends behind the bytes that are unread.
    pub fn has_read_closed(&self, id: SocketId) -> bool {
        self.stream(id).is_none_or(|stream| stream.has_read_closed() || stream.broken)
    }

    /// Whether both directions of a connection have ended in order. Linux then treats the socket as not connected.
    pub fn has_finished(&self, id: SocketId) -> bool {
        self.stream(id).is_some_and(Stream::is_finished)
    }

    /// The bytes that a read returns now, which are none at the end of the stream. [`Net::consume`] removes them.
    ///
    /// # Errors
    /// Nothing has arrived yet, or the connection broke.
    pub fn receive(&mut self, id: SocketId) -> Result<&[u8]> {
        let socket = self.socket(id)?;
        let State::Stream(stream) = &socket.state else { return Err(ErrorKind::NotConnected) };
        if !stream.receiver.unread.is_empty() || stream.receiver.has_ended {
            return Ok(&stream.receiver.unread);
        }
        match socket.error.take() {
            Some(error) => Err(error),
            None if stream.broken || stream.read_shut => Ok(&[]),
            None => Err(ErrorKind::WouldBlock),
        }
    }

    /// Removes bytes that were read, which opens the peer's window. Consuming no bytes changes nothing.
    pub fn consume(&mut self, id: SocketId, bytes: usize) {
        let Some(Socket { options, state: State::Stream(stream), .. }) = self.sockets.get_mut(id) else {
            return;
        };
        let bytes = bytes.min(stream.receiver.unread.len());
        if bytes == 0 {
            return;
        }
        let wanted = stream.receiver.consume(bytes, self.now);
        if !options.fixed_receive_buffer {
            options.receive_buffer = options.receive_buffer.max(wanted.min(RECEIVE_BUFFER_MAX));
        }
        self.acknowledge_reading(id);
    }

    fn acknowledge_reading(&mut self, id: SocketId) {
        let Socket { options, state: State::Stream(stream), .. } = &mut self.sockets[id] else { return };
        if stream.is_open() && stream.receiver.acknowledges_reading(options.receive_buffer.max(1)) {
            self.send_segment(id, Content::Nothing);
            self.set_timer(id);
        }
    }

    /// `TCP_QUICKACK`: whether acknowledgements leave without waiting for the program's answer.
    pub fn acknowledges_quickly(&self, id: SocketId) -> bool {
        self.stream(id).is_none_or(|stream| !stream.receiver.is_interactive)
    }

    /// Sets `TCP_QUICKACK`. As on Linux, the connection changes it again when its traffic changes.
    pub fn acknowledge_quickly(&mut self, id: SocketId, quickly: bool) {
        if let Some(stream) = self.stream_mut(id) {
            stream.receiver.is_interactive = !quickly;
            self.acknowledge_reading(id);
        }
    }

    /// How many bytes a write would accept now. It is zero if the write would fail or wait. Until the next packet arrives, each
    /// write takes exactly its length from the room.
    pub fn room(&self, id: SocketId) -> usize {
        self.outlook(id).map_or(0, |outlook| outlook.room)
    }

    /// What reads and writes would find on a connection that is open for writing.
    pub fn outlook(&self, id: SocketId) -> Option<Outlook<'_>> {
        let Socket { options, state: State::Stream(stream), .. } = self.sockets.get(id)? else { return None };
        if !stream.is_open() || stream.sender.has_ended {
            return None;
        }
        // Within one machine Linux delivers during the write, so that a write fills both buffers at once.
        let window = if stream.path.is_some_and(Path::is_local) { stream.sender.peer_window() } else { 0 };
        Some(Outlook {
            unread: &stream.receiver.unread,
            room: (options.send_buffer + window).saturating_sub(stream.sender.unacknowledged()),
            has_read_closed: stream.has_read_closed() || stream.broken,
        })
    }

    /// Linux reports a socket as writable once a third of its buffer is free.
    pub(super) fn has_room(&self, id: SocketId) -> bool {
        self.room(id) > self.options(id).send_buffer / 3
    }

    /// The buffer grows only when the peer answers a writer that has filled it.
    pub(super) fn announce_room(&mut self, id: SocketId) {
        if self.stream(id).is_some_and(|stream| stream.is_full) {
            self.grow_send_buffer(id);
            if self.has_room(id) {
                self.stream_mut(id).expect("it is full").is_full = false;
                self.changed(id);
            }
        }
    }

    /// The bytes that were written and that the peer has not acknowledged.
    pub fn undelivered(&self, id: SocketId) -> usize {
        self.stream(id).map_or(0, |stream| stream.sender.unacknowledged())
    }

    /// Writes as many of the bytes as the buffer takes, and returns their number.
    ///
    /// # Errors
    /// The buffer is full, or the connection is not open.
    pub fn send(&mut self, id: SocketId, bytes: &[u8]) -> Result<usize> {
        self.write(id, bytes, None)
    }

    /// As [`Net::send`] with `MSG_MORE`: bytes that do not fill a packet wait for the next write.
    ///
    /// # Errors
    /// The buffer is full, or the connection is not open.
    pub fn send_more(&mut self, id: SocketId, bytes: &[u8]) -> Result<usize> {
        self.write(id, bytes, Some(Tail::Cork))
    }

    fn write(&mut self, id: SocketId, bytes: &[u8], tail: Option<Tail>) -> Result<usize> {
        let room = self.room(id);
        let socket = self.socket(id)?;
        let length = room.min(bytes.len());
        if let Some(error) = socket.error.take() {
            return Err(error);
        }
        let State::Stream(stream) = &mut socket.state else { return Err(ErrorKind::BrokenPipe) };
        if stream.broken || stream.sender.has_ended {
            return Err(ErrorKind::BrokenPipe);
        }
        stream.is_full |= room - length <= socket.options.send_buffer / 3;
        if length == 0 {
            return if bytes.is_empty() { Ok(0) } else { Err(ErrorKind::WouldBlock) };
        }
        stream.sender.write(&bytes[..length]);
        self.transmit_with(id, tail);
        Ok(length)
    }
}
