//! Records packets as their senders send them, for Wireshark. `headers` builds the packets, and `pcapng` writes the file.
//!
//! The simulation has no sequence numbers and no last packet of a handshake, so this module adds them.

mod headers;
mod pcapng;

use super::datagram::Datagram;
use super::receiver::Acknowledgement;
use super::segments::Content;
use super::sockets::Protocol;
use super::{Net, SocketId};
use crate::world::HostIndex;
use headers::{ACK, FIN, PSH, RST, SYN, Tcp};
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

/// The packets stay in memory until the run ends, so a capture ends at this size.
const BYTES_MAX: usize = 1 << 30;
/// The longest segments of the simulation do not fit into one IP packet.
const PAYLOAD_MAX: usize = 60 << 10;

/// The packets of a run.
#[derive(Clone)]
pub struct Capture {
    recorded: Arc<Recorder>,
    /// The time at which the run begins.
    origin: u64,
    machines: Vec<String>,
}

/// The reason why a packet never arrives.
#[derive(Clone, Copy)]
enum Loss {
    Partition,
    Link,
    Down,
    NoRoute,
}

/// The way that a packet takes.
#[derive(Clone, Copy)]
pub(super) struct Way {
    pub(super) from: HostIndex,
    pub(super) to: Option<HostIndex>,
    pub(super) is_carried: bool,
}

#[derive(Clone)]
struct Packet {
    at: u64,
    loss: Option<Loss>,
    bytes: Vec<u8>,
}

/// One end of a connection. It remains after its socket, in whose name a reset may be sent.
#[derive(Clone, Copy)]
struct End {
    from: SocketAddr,
    to: SocketAddr,
    /// The sequence number of the first byte. Both directions have the same.
    first: u32,
    /// The offsets behind all that this end has sent and acknowledged.
    sent: u64,
    acknowledged: u64,
}

#[derive(Clone, Default)]
pub(super) struct Recorder {
    packets: Vec<Packet>,
    bytes: usize,
    ends: BTreeMap<SocketId, End>,
    connections: u32,
    /// The machine of each address, and whether the address stands for its loopback.
    addresses: BTreeMap<IpAddr, (HostIndex, bool)>,
}

impl End {
    fn header(&self, offset: u64, flags: u8, window: u64) -> Tcp {
        let acknowledged = if flags & ACK == 0 { 0 } else { self.number(self.acknowledged) };
        Tcp {
            from: self.from,
            to: self.to,
            sequence: self.number(offset),
            acknowledged,
            flags,
            window,
            options: Vec::new(),
        }
    }

    fn number(&self, offset: u64) -> u32 {
        self.first.wrapping_add(offset as u32)
    }

    fn reversed(&self) -> End {
        End { from: self.to, to: self.from, sent: 0, acknowledged: 0, ..*self }
    }
}

/// The offset of a SYN, which counts as the byte before the first.
const BEFORE_FIRST: u64 = u64::MAX;

impl Net {
    /// Records all packets from now on.
    pub fn begin_capture(&mut self) {
        self.capture = Some(Arc::default());
    }

    /// The packets so far, if they are recorded. `machines` has the name of each machine.
    pub fn captured(&self, origin: u64, machines: &mut dyn Iterator<Item = &str>) -> Option<Capture> {
        Some(Capture {
            recorded: self.capture.clone()?,
            origin,
            machines: machines.map(str::to_owned).collect(),
        })
    }

    fn recorder(&mut self) -> Option<&mut Recorder> {
        self.capture.as_mut().filter(|it| it.bytes < BYTES_MAX).map(Arc::make_mut)
    }

    fn end(&self, id: SocketId) -> Option<End> {
        self.capture.as_ref()?.ends.get(&id).copied()
    }

    fn record(&mut self, way: Way, bytes: Vec<u8>) {
        let loss = match way.to {
            None => Some(Loss::NoRoute),
            Some(to) if to != way.from && !self.links.cut_by((way.from, to)).is_empty() => {
                Some(Loss::Partition)
            }
            Some(_) if !way.is_carried => Some(Loss::Link),
            Some(to) => (!self.is_running(to)).then_some(Loss::Down),
        };
        let at = self.now;
        if let Some(recorder) = self.recorder() {
            recorder.bytes += bytes.len();
            recorder.packets.push(Packet { at, loss, bytes });
        }
    }

    /// Gives each machine loopback addresses of its own, because Wireshark tells connections apart only by addresses and ports.
    fn shown(&mut self, host: HostIndex, address: SocketAddr) -> SocketAddr {
        let number = host.0 + 1;
        let [high, low] = number.to_be_bytes();
        let ip = match address.ip() {
            IpAddr::V4(ip) if ip.is_loopback() => Ipv4Addr::new(127, high, low, ip.octets()[3]).into(),
            IpAddr::V6(ip) if ip.is_loopback() => Ipv6Addr::new(0xfd7f, 0, 0, 0, 0, 0, number, 1).into(),
            ip => ip,
        };
        let is_loopback = address.ip().is_loopback();
        let owner = if is_loopback {
            Some(usize::from(host.0))
        } else {
            self.hosts.iter().position(|it| it.ip == ip)
        };
        if let Some((owner, recorder)) = owner.zip(self.recorder()) {
            recorder.addresses.insert(ip, (HostIndex(owner as u16), is_loopback));
        }
        SocketAddr::new(ip, address.port())
    }

    /// Begins a connection of a socket that dials. Both ends appear with the addresses that this one uses after any translation.
    pub(super) fn capture_dial(&mut self, id: SocketId) {
        if self.capture.is_some()
            && let Some(((host, to), from)) = self.dialling(id).zip(self.sockets[id].local)
        {
            let [from, to] = [from, to].map(|address| self.shown(host, address));
            let Some(recorder) = self.recorder() else { return };
            recorder.connections += 1;
            // A new connection between the same ports must not look like a repetition of the old one.
            let first = recorder.connections.wrapping_mul(0x9e37_79b9);
            recorder.ends.insert(id, End { from, to, first, sent: 0, acknowledged: 0 });
        }
    }

    fn record_syn(&mut self, id: SocketId, end: End, flags: u8, way: Way) {
        let mut header = end.header(BEFORE_FIRST, flags, self.options(id).receive_buffer as u64);
        header.options = headers::options_of_syn(self.mtu);
        self.record(way, header.packet(&[]));
    }

    pub(super) fn capture_syn(&mut self, id: SocketId, way: Way) {
        if let Some(end) = self.end(id) {
            self.record_syn(id, end, SYN, way);
        }
    }

    /// Records the answer to a request: that of an accepted socket, or else a refusal.
    pub(super) fn capture_answer(&mut self, dialler: SocketId, accepted: Option<SocketId>, host: HostIndex) {
        let Some(end) = self.end(dialler).map(|end| end.reversed()) else { return };
        let way = Way { from: host, to: Some(self.sockets[dialler].host), is_carried: true };
        let Some(accepted) = accepted else {
            return self.record(way, end.header(0, RST | ACK, 0).packet(&[]));
        };
        if let Some(recorder) = self.recorder() {
            recorder.ends.entry(accepted).or_insert(end);
        }
        self.record_syn(accepted, end, SYN | ACK, way);
    }

    pub(super) fn capture_end_of_handshake(&mut self, id: SocketId) {
        if let Some(end) = self.end(id) {
            let host = self.sockets[id].host;
            let packet = end.header(0, ACK, self.options(id).receive_buffer as u64).packet(&[]);
            self.record(Way { from: host, to: Some(host), is_carried: true }, packet);
        }
    }

    pub(super) fn capture_segment(
        &mut self,
        id: SocketId,
        told: &Acknowledgement,
        content: &Content,
        way: Way,
    ) {
        let Some(mut end) = self.end(id) else { return };
        end.acknowledged = told.next;
        let (mut offset, mut rest, ends) = match content {
            Content::Nothing => (end.sent, &[][..], false),
            Content::Probe => (end.sent.wrapping_sub(1), &[][..], false),
            Content::Bytes(payload) => {
                end.sent =
                    end.sent.max(payload.offset + payload.bytes.len() as u64 + u64::from(payload.ends));
                (payload.offset, &payload.bytes[..], payload.ends)
            }
        };
        let held =
            Vec::from_iter(told.held.iter().map(|range| [range.start, range.end].map(|it| end.number(it))));
        loop {
            let (bytes, later) = rest.split_at(rest.len().min(PAYLOAD_MAX));
            let flags =
                ACK | if bytes.is_empty() { 0 } else { PSH } | if ends && later.is_empty() { FIN } else { 0 };
            let mut header = end.header(offset, flags, told.window_end.saturating_sub(told.next));
            header.options = headers::selective_acknowledgement(&held);
            self.record(way, header.packet(bytes));
            if later.is_empty() {
                break;
            }
            offset += bytes.len() as u64;
            rest = later;
        }
        if let Some(recorder) = self.recorder() {
            recorder.ends.insert(id, end);
        }
    }

    pub(super) fn capture_reset(&mut self, id: SocketId, way: Way) {
        if let Some(end) = self.end(id) {
            self.record(way, end.header(end.sent, RST | ACK, 0).packet(&[]));
        }
    }

    pub(super) fn capture_datagram(&mut self, datagram: &Datagram, way: Way) {
        if self.capture.is_none() {
            return;
        }
        let [from, to] = [datagram.from, datagram.to].map(|address| self.shown(way.from, address));
        match datagram.protocol {
            Protocol::Udp => self.record(way, headers::udp(from, to, &datagram.bytes)),
            Protocol::Raw(_) if from.is_ipv4() => self.record(way, datagram.bytes.to_vec()),
            Protocol::Raw(number) => {
                self.record(way, headers::ip(from.ip(), to.ip(), number, &datagram.bytes))
            }
            Protocol::Tcp | Protocol::Frames => {}
        }
    }
}
