//! Drops new connections and datagrams that a machine's filter does not permit, as a network plug-in of Kubernetes does.
//!
//! The filters see the destination after its translation. They let replies and established connections pass.

use super::{Net, Protocol};
use crate::world::{HostIndex, Pair};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::ops::RangeInclusive;

/// Allows the traffic between a machine and some peers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Permit {
    pub peers: RangeInclusive<Ipv4Addr>,
    pub protocol: Protocol,
    /// The ports of the destination.
    pub ports: RangeInclusive<u16>,
}

impl Permit {
    pub fn new(peers: RangeInclusive<Ipv4Addr>, protocol: Protocol, ports: RangeInclusive<u16>) -> Permit {
        Permit { peers, protocol, ports }
    }
}

/// The traffic that a machine allows. A direction without a list allows all traffic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filter {
    pub inbound: Option<Vec<Permit>>,
    pub outbound: Option<Vec<Permit>>,
}

impl Filter {
    pub fn allows(&self, is_inbound: bool, peer: IpAddr, protocol: Protocol, port: u16) -> bool {
        let fits = |it: &Permit| {
            matches!(peer, IpAddr::V4(ip) if it.peers.contains(&ip))
                && it.protocol == protocol
                && it.ports.contains(&port)
        };
        let permits = if is_inbound { &self.inbound } else { &self.outbound };
        permits.as_ref().is_none_or(|permits| permits.iter().any(fits))
    }
}

/// Traffic that a filter has dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Dropped {
    pub from: IpAddr,
    pub to: SocketAddr,
    /// The filter of the receiver has dropped it, and not that of the sender.
    pub is_inbound: bool,
}

impl Net {
    /// Replaces the filter of a machine.
    pub fn set_filter(&mut self, host: HostIndex, filter: Filter) {
        self.host_mut(host).filter = filter;
    }

    /// Returns the traffic that filters have dropped since the last call, without repetitions.
    pub fn take_dropped(&mut self) -> Vec<Dropped> {
        std::mem::take(&mut self.dropped).into_iter().collect()
    }

    /// Whether a machine's filter lets it send to this address. If not, the traffic counts as dropped.
    pub fn lets_out(&mut self, host: HostIndex, protocol: Protocol, to: SocketAddr) -> bool {
        let is_allowed = self.host(host).filter.allows(false, to.ip(), protocol, to.port());
        if !is_allowed {
            self.dropped.insert(Dropped { from: self.address_of(host), to, is_inbound: false });
        }
        is_allowed
    }

    /// Whether both filters let one machine begin to talk to the other.
    pub(super) fn passes_filters(
        &mut self,
        (own, other): Pair,
        protocol: Protocol,
        from: IpAddr,
        to: SocketAddr,
    ) -> bool {
        if own == other {
            return true;
        } else if !self.lets_out(own, protocol, to) {
            return false;
        }
        let is_allowed = self.host(other).filter.allows(true, from, protocol, to.port());
        if !is_allowed {
            self.dropped.insert(Dropped { from, to, is_inbound: true });
        }
        is_allowed
    }

    /// Whether a datagram of UDP passes the filters. If it does, its replies pass too.
    pub(super) fn admits_datagram(&mut self, (own, other): Pair, from: SocketAddr, to: SocketAddr) -> bool {
        let is_open = |host| self.host(host).filter == Filter::default();
        if is_open(own) && is_open(other) || self.host(other).flows.contains(&(to, from)) {
            return true;
        }
        let passes = self.passes_filters((own, other), Protocol::Udp, self.address_of(own), to);
        self.host_mut(own).flows.extend(passes.then_some((from, to)));
        passes
    }
}
