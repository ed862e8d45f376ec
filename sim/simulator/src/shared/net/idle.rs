//! Drops idle connections without telling either end, as a NAT gateway or a load balancer does, and describes connections for a diagnosis.

use super::sockets::State;
use super::{Net, SocketId};
use crate::world::{FaultId, HostIndex, Pair};
use std::net::SocketAddr;
use std::time::Duration;

/// A gateway between some machines, which forgets a connection after this many microseconds without a packet.
#[derive(Clone)]
pub(super) struct Gateway {
    fault: FaultId,
    pairs: Vec<Pair>,
    timeout: u64,
}

/// The state of a connection that a program has opened. It includes facts that the program cannot see.
#[derive(Clone, Copy, Debug)]
pub struct Connection {
    /// The address that the program has dialled.
    pub remote: SocketAddr,
    /// The machine at the other end, once that has answered.
    pub peer: Option<HostIndex>,
    pub health: Health,
    /// Whether it has sent bytes that the peer has not acknowledged.
    pub retransmits: bool,
    /// The silence after which TCP probes the peer, if keepalive is on.
    pub keepalive: Option<Duration>,
    pub user_timeout: Option<Duration>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    Connecting,
    Working,
    /// The other end is gone, and no packet has said so.
    Dead,
    /// A gateway has forgotten it.
    Dropped,
    /// The peer has closed it, or it has broken, and the program could know that.
    Closed,
}

impl Net {
    /// Puts a gateway between these machines until the fault heals. A connection that it has forgotten stays silent for good.
    pub fn drop_idle(&mut self, fault: FaultId, pairs: Vec<Pair>, after: Duration) {
        self.gateways.push(Gateway { fault, pairs, timeout: after.as_micros() as u64 });
    }

    pub(super) fn remove_gateways(&mut self, fault: FaultId) {
        if self.gateways.iter().any(|gateway| gateway.fault == fault) {
            Vec::from_iter(self.sockets.keys()).into_iter().for_each(|id| _ = self.is_forgotten(id));
            self.gateways.retain(|gateway| gateway.fault != fault);
        }
    }

    /// Whether a gateway has forgotten the connection by now.
    pub(super) fn is_forgotten(&mut self, id: SocketId) -> bool {
        let Some(stream) = self.stream(id) else { return false };
        if stream.is_forgotten || self.gateways.is_empty() {
            return stream.is_forgotten;
        }
        if !stream.is_open() {
            return false;
        }
        let Some((peer, path)) = stream.peer.zip(stream.path) else { return false };
        let heard = stream.heard.max(self.stream(peer).map_or(0, |other| other.heard));
        let has_expired = |it: &&Gateway| it.pairs.contains(&path.hosts) && heard + it.timeout < self.now;
        let Some(fault) = self.gateways.iter().find(has_expired).map(|gateway| gateway.fault) else {
            return false;
        };
        *self.effects.entry(fault).or_default() += 1;
        for end in [id, peer] {
            if let Some(stream) = self.stream_mut(end) {
                stream.is_forgotten = true;
            }
        }
        true
    }

    /// Returns `None` for any socket but the dialling end of a TCP connection.
    pub fn connection(&self, id: SocketId) -> Option<Connection> {
        let socket = self.sockets.get(id)?;
        let State::Stream(stream) = &socket.state else { return None };
        let has_peer = stream.peer.and_then(|peer| self.stream(peer)).is_some_and(|other| !other.broken);
        let health = match stream {
            _ if stream.was_accepted || stream.is_unix => return None,
            _ if stream.broken || stream.receiver.has_ended => Health::Closed,
            _ if stream.connecting => Health::Connecting,
            _ if stream.is_forgotten => Health::Dropped,
            _ if has_peer => Health::Working,
            _ => Health::Dead,
        };
        let keepalive = socket.options.keepalive;
        Some(Connection {
            remote: socket.remote?,
            peer: stream.path.map(|path| path.hosts.1),
            health,
            retransmits: stream.sender.unacknowledged() > 0,
            keepalive: keepalive.enabled.then_some(keepalive.idle),
            user_timeout: socket.options.user_timeout,
        })
    }
}
