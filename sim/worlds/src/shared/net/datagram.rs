//! Simulates UDP. A cut link drops datagrams, and a degraded link may also lose, duplicate and reorder them.

use super::sockets::{Protocol, State};
use super::{Event, HEADER_BYTES, Net, Result, SocketId};
use crate::world::HostIndex;
use bytes::Bytes;
use std::collections::VecDeque;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// A socket keeps this many datagrams for its program, and drops later ones.
const QUEUE_MAX: usize = 4_096;

#[derive(Default)]
pub(super) struct Inbox {
    waiting: VecDeque<(Bytes, SocketAddr)>,
    /// The multicast groups that the socket has joined.
    groups: Vec<IpAddr>,
}

impl Inbox {
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }
}

fn is_for_many(address: SocketAddr) -> bool {
    address.ip().is_multicast() || address.ip() == Ipv4Addr::BROADCAST
}

impl Net {
    fn inbox(&mut self, id: SocketId) -> Result<&mut Inbox> {
        if let State::Datagram(inbox) = &mut self.socket(id)?.state {
            Ok(inbox)
        } else {
            Err(ErrorKind::InvalidInput)
        }
    }

    /// Joins or leaves a multicast group.
    pub fn set_membership(&mut self, id: SocketId, group: IpAddr, member: bool) {
        if let Ok(inbox) = self.inbox(id) {
            inbox.groups.retain(|joined| *joined != group);
            inbox.groups.extend(member.then_some(group));
        }
    }

    /// Sends a datagram to one address, to a multicast group or to every machine. In the last two cases, `loops_back` says
    /// whether the sender's own machine receives it too.
    ///
    /// # Errors
    /// No port is free, or the socket is bound to loopback and the receiver is not there.
    pub fn send_datagram(
        &mut self,
        id: SocketId,
        to: SocketAddr,
        bytes: &[u8],
        loops_back: bool,
    ) -> Result<()> {
        let to = if to.ip().is_unspecified() { (Ipv4Addr::LOCALHOST, to.port()).into() } else { to };
        let from = self.source_address(id, to)?;
        let own = self.sockets[id].host;
        let hosts: Vec<HostIndex> = if is_for_many(to) {
            let all = (0..self.hosts.len() as u16).map(HostIndex);
            all.filter(|host| (loops_back || *host != own) && self.receiver_of(*host, from, to).is_some())
                .collect()
        } else {
            self.route(own, to).into_iter().collect()
        };
        let bytes = Bytes::copy_from_slice(bytes);
        for host in hosts {
            for at in self.datagram_arrivals(own, host, bytes.len()) {
                self.schedule(at, Event::Datagram { socket: id, from, to, host, bytes: bytes.clone() });
            }
        }
        Ok(())
    }

    /// When the copies of a datagram arrive: never if it is lost, twice if it is duplicated.
    fn datagram_arrivals(&mut self, from: HostIndex, to: HostIndex, bytes: usize) -> Vec<u64> {
        if from == to {
            return self.arrival((from, to), bytes).into_iter().collect();
        }
        if !self.passes((from, to)) {
            return Vec::new();
        }
        self.packets += 1;
        self.count_degradations((from, to));
        let spans = self.links.pass_datagram((from, to), self.now, bytes);
        spans.into_iter().map(|span| self.now + span.max(1)).collect()
    }

    fn receiver_of(&self, host: HostIndex, from: SocketAddr, to: SocketAddr) -> Option<SocketId> {
        self.receiver((host, Protocol::Udp), (from, to), |socket| {
            let is_member =
                matches!(&socket.state, State::Datagram(inbox) if inbox.groups.contains(&to.ip()));
            socket.remote.is_none_or(|peer| peer == from) && (is_member || !to.ip().is_multicast())
        })
    }

    pub(super) fn datagram_arrives(
        &mut self,
        sender: SocketId,
        from: SocketAddr,
        to: SocketAddr,
        host: HostIndex,
        bytes: Bytes,
    ) {
        if !self.is_running(host) {
            return;
        }
        let Some(id) = self.receiver_of(host, from, to) else { return self.refuse(sender, to, host) };
        if let Some(inbox) = self.inbox(id).ok().filter(|inbox| inbox.waiting.len() < QUEUE_MAX) {
            inbox.waiting.push_back((bytes, from));
            self.changed(id);
        }
    }

    /// Answers a datagram for a closed port. Linux reports that answer only to a socket that is connected to the port.
    fn refuse(&mut self, sender: SocketId, address: SocketAddr, host: HostIndex) {
        if self.peer_address(sender) == Some(address)
            && !is_for_many(address)
            && let Some(at) = self.uncounted_arrival((host, self.sockets[sender].host), HEADER_BYTES)
        {
            self.schedule(at, Event::PortUnreachable { socket: sender, address });
        }
    }

    pub(super) fn port_unreachable(&mut self, id: SocketId, address: SocketAddr) {
        if self.peer_address(id) == Some(address) && self.is_running(self.sockets[id].host) {
            self.sockets[id].error = Some(ErrorKind::ConnectionRefused);
            self.changed(id);
        }
    }

    /// The oldest datagram and its sender. With `peek` it stays in the queue.
    ///
    /// # Errors
    /// No datagram waits.
    pub fn receive_datagram(&mut self, id: SocketId, peek: bool) -> Result<(Bytes, SocketAddr)> {
        let waiting = &mut self.inbox(id)?.waiting;
        if peek { waiting.front().cloned() } else { waiting.pop_front() }.ok_or(ErrorKind::WouldBlock)
    }
}
