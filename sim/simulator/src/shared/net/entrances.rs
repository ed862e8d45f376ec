//! Simulates the ways into a cluster: node ports and load balancers, and sockets outside that can reach nothing else.
//!
//! An *entrance* is a translated address. If it is that of a machine, that machine relays all packets of the connection.

use super::stream::Path;
use super::{Net, SocketId};
use crate::world::HostIndex;
use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

impl Net {
    /// Replaces the entrances. A server sees the address of the entrance as its peer.
    pub fn set_entrances(&mut self, entrances: BTreeSet<SocketAddr>) {
        self.entrances = entrances;
    }

    /// Lets the TCP sockets with this owner on a machine reach only entrances and that machine. Filters see them at the address `seen_as`.
    pub fn keep_outside(&mut self, host: HostIndex, owner: u16, seen_as: IpAddr) {
        self.outsiders.insert((host, owner), seen_as);
    }

    /// The address of the entrance that a socket dials, if it does.
    pub(super) fn entrance_of(&self, id: SocketId) -> Option<IpAddr> {
        self.sockets[id].remote.filter(|to| self.entrances.contains(to)).map(|to| to.ip())
    }

    pub(super) fn relay_of(&self, id: SocketId) -> Option<HostIndex> {
        self.host_at(self.entrance_of(id)?)
    }

    /// Returns the source that the filter of `host` sees in a socket's request for a connection, or `None` if no way leads there.
    pub(super) fn way_in(&self, id: SocketId, host: HostIndex) -> Option<IpAddr> {
        let own = self.sockets[id].host;
        let entrance = self.entrance_of(id);
        let source = match self.outsiders.get(&(own, self.sockets[id].owner)) {
            Some(_) if entrance.is_none() && own != host => return None,
            Some(seen_as) => *seen_as,
            None => entrance.unwrap_or(self.address_of(own)),
        };
        self.relay_of(id).is_none_or(|relay| self.relays(relay, (own, host))).then_some(source)
    }

    pub(super) fn relays(&self, relay: HostIndex, (from, to): (HostIndex, HostIndex)) -> bool {
        let is_open = |(a, b)| a == b || self.links.cut_by((a, b)).is_empty();
        self.is_running(relay) && is_open((from, relay)) && is_open((relay, to))
    }

    /// A machine that has booted has forgotten the connections that it relayed.
    pub(super) fn reset_relayed(&mut self, relay: HostIndex) {
        let is_affected = |path: Path| path.relay == Some(relay) && self.is_running(path.hosts.0);
        let affected = self.sockets.keys().filter_map(|id| {
            let stream = self.stream(id).filter(|it| it.is_open() && !it.is_finished())?;
            is_affected(stream.path?).then_some((stream.peer?, id))
        });
        for (peer, id) in affected.collect::<Vec<_>>() {
            self.reset_arrives(Some(peer), id);
        }
    }
}
