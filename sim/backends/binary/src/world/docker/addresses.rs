//! Hands out addresses as Docker does: a stopped container releases its own, and a starting one takes the lowest free one.
//!
//! The harness keeps knowing a container by its first address, its identity. Only the addresses of a network's running and stopped
//! servers take part, so a container that restarts alone keeps its own.

use crate::world::{BinaryWorld, Shared, Task};
use firedrill_checkers::record::NodeClass;
use firedrill_contract::Observation;
use firedrill_simulator::trace::StableHasher;
use firedrill_simulator::world::{Data, HostIndex};
use std::net::{Ipv4Addr, SocketAddrV4};

/// Containers that are started together begin within this many nanoseconds.
const TOGETHER_WITHIN: u64 = 1_000_000;

impl Shared {
    /// The containers whose addresses may change, each with its identity.
    fn movable(&self) -> impl Iterator<Item = (usize, Ipv4Addr)> {
        self.containers.iter().filter_map(|(node, managed)| Some((*node, managed.identity?)))
    }

    /// The present address of the container that the names of the layout know by this one.
    pub(super) fn moved(&self, address: Ipv4Addr) -> Ipv4Addr {
        self.movable()
            .find(|(_, identity)| *identity == address)
            .map_or(address, |(node, _)| self.ip_of(node))
    }

    /// Gives the identity for an address that a container has printed in this text. Readers turn names into identities themselves.
    pub(in crate::world) fn with_identity(
        &self,
        reporter: usize,
        text: &str,
        fact: Observation,
    ) -> Observation {
        match fact {
            Observation::Mark { mark, about: Some(about) } if text.contains(&about.ip().to_string()) => {
                Observation::Mark { mark, about: Some(self.first_address(reporter, about).unwrap_or(about)) }
            }
            other => other,
        }
    }

    /// A data node knows itself by its identity.
    fn first_address(&self, reporter: usize, address: SocketAddrV4) -> Option<SocketAddrV4> {
        let is_own =
            self.members[reporter].class == NodeClass::Data && self.identity_of(reporter) == *address.ip();
        let holder = match &self.real_time {
            _ if is_own && self.containers.contains_key(&reporter) => reporter,
            Some(real) => real.engine.holder_of(*address.ip())?,
            None => self.movable().find(|(node, _)| self.ip_of(*node) == *address.ip())?.0,
        };
        Some(SocketAddrV4::new(self.identity_of(holder), address.port()))
    }

    /// A fault has given this machine an address that the harness knows.
    pub(in crate::world) fn fix_address(&mut self, host: HostIndex) {
        let own = self.containers.iter_mut().filter(|(node, _)| self.members[**node].host == host);
        own.for_each(|(_, managed)| managed.identity = None);
    }

    /// The machines whose addresses are free for this container, including its own. There are none if that stays.
    fn free_for(&self, node: usize) -> Vec<HostIndex> {
        let Some(own) = self.containers.get(&node) else { return Vec::new() };
        let is_free = |other: &usize| {
            let host = self.members[*other].host;
            let managed = &self.containers[other];
            let is_down = self.containers_on(host).all(|(_, it)| !it.is_attached && it.first_start.is_none());
            is_down && !managed.is_job && managed.spec.gateway == own.spec.gateway
        };
        let free = Vec::from_iter(self.movable().map(|(other, _)| other).filter(is_free));
        if !free.contains(&node) {
            return Vec::new();
        }
        free.iter().map(|other| self.members[*other].host).collect()
    }

    /// The container that had the address gets this one's, and chooses again when it starts.
    pub(in crate::world) fn take_lowest_address(&mut self, node: usize) {
        let address = |host: HostIndex| self.hosts[usize::from(host.0)].ip;
        let own = self.members[node].host;
        let lowest = self.free_for(node).into_iter().min_by_key(|host| address(*host));
        let Some(other) = lowest.filter(|other| *other != own) else { return };
        for (host, ip) in [(own, address(other)), (other, address(own))] {
            self.linux.net.readdress(host, ip);
            self.hosts[usize::from(host.0)].ip = ip;
        }
    }
}

impl BinaryWorld {
    /// Docker starts containers side by side, so chance decides which of them gets which address.
    pub(in crate::world) fn start_in_any_order(&mut self, node: usize, data: Data) {
        // The start of another service may boot this one's host first.
        if self.is_unit(node) {
            self.prepare_data_of_unit(node, data);
        }
        let Some(managed) = self.shared.containers.get(&node) else { return self.start(node, data) };
        let now = self.shared.linux.now();
        let has_choice =
            self.shared.free_for(node).iter().any(|host| *host != self.shared.members[node].host);
        let jitter = if has_choice { StableHasher::digest(&(now, node)) % TOGETHER_WITHIN } else { 0 };
        self.plan(now + managed.spec.start_time.as_nanos() as u64 + jitter, Task::StartWith(node, data));
    }
}
