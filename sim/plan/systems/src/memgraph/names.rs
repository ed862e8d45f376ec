//! Assigns host names and ports to the machines of a Memgraph cluster, and decides in which zones each name resolves.

use super::settings::*;
use super::{Config, Machines, OUTSIDE, coordinator_name, instance_name, zone_name};
use firedrill_contract::SocketAddrV4;
use firedrill_protocols::memgraph::state::Address;
use firedrill_protocols::memgraph::{BOLT_PORT, Memgraph};
use firedrill_simulator::layout::Builder;
use firedrill_simulator::world::Resolution;
use std::collections::BTreeMap;

pub(super) fn internal(name: &str) -> String {
    format!("{name}.internal")
}

pub(super) fn external(name: &str) -> String {
    format!("{name}.example.com")
}

/// The zone of clients in the cluster's own network.
pub(super) const INSIDE: &str = "clients";

impl Config {
    pub(super) fn name_machines(&self, build: &mut Builder<Memgraph>, machines: &Machines) {
        let coordinators =
            machines.coordinators.iter().enumerate().map(|(at, host)| (coordinator_name(at), at, *host));
        let instances =
            machines.instances.iter().enumerate().map(|(at, host)| (instance_name(at), at, *host));
        let firewall = self.firewall(build);
        for (name, at, host) in coordinators.chain(instances).collect::<Vec<_>>() {
            let ip = Resolution::Ip(*build.address(host, BOLT_PORT).ip());
            let hidden = self.names.internal_outside.resolution();
            build.names().everywhere(&internal(&name), ip);
            build.names().everywhere(&external(&name), ip);
            build.names().in_zone(OUTSIDE, &internal(&name), hidden);
            if let Some(hidden) = self.names.external_inside {
                build.names().in_zone(INSIDE, &external(&name), hidden.resolution());
            }
            if self.names.node_port.is_some() {
                build.names().publish(&external(&name), self.external_port(&name), BOLT_PORT);
            }
            for policy in self.policies.iter().filter(|policy| [&zone_name(at), &name].contains(&&policy.to))
            {
                let denied = match policy.how {
                    Denial::Reject => firewall.unwrap_or(Resolution::BlackHole),
                    Denial::BlackHole => Resolution::BlackHole,
                };
                build.names().in_zone(&policy.from, &internal(&name), denied);
                build.names().in_zone(&policy.from, &external(&name), denied);
            }
        }
        if let Some(first) = machines.coordinators.first() {
            let ip = Resolution::Ip(*build.address(*first, BOLT_PORT).ip());
            build.names().everywhere(&external("coordinators"), ip);
        }
    }

    /// A machine where nothing listens: it refuses in the name of those behind it.
    fn firewall(&self, build: &mut Builder<Memgraph>) -> Option<Resolution> {
        let rejects = self.policies.iter().any(|policy| policy.how == Denial::Reject);
        rejects.then(|| {
            let host = build.host("firewall", "firewall", "here");
            Resolution::Ip(*build.address(host, BOLT_PORT).ip())
        })
    }

    /// All servers, coordinators first.
    fn servers(&self) -> impl Iterator<Item = String> {
        let coordinators = (0..usize::from(self.coordinators)).map(coordinator_name);
        coordinators.chain((0..self.instances.len()).map(instance_name))
    }

    /// The port that a server's external name answers at.
    fn external_port(&self, name: &str) -> u16 {
        let at = self.servers().position(|server| server == name).unwrap_or_default() as u16;
        self.names.node_port.map_or(BOLT_PORT, |first| first.saturating_add(at))
    }

    /// The address that clients are told.
    pub(super) fn bolt(&self, name: &str, advertised: Advertised) -> Address {
        match advertised {
            Advertised::Internal => Address::new(&internal(name), BOLT_PORT),
            Advertised::External => Address::new(&external(name), self.external_port(name)),
            Advertised::ExternalBoltPort => Address::new(&external(name), BOLT_PORT),
            Advertised::LoadBalancer => Address::new(&external("coordinators"), BOLT_PORT),
        }
    }

    /// Internal names of servers by their external ones, if coordinators tell clients the names of their own network.
    pub(super) fn inside_names(&self) -> BTreeMap<Address, Address> {
        if !self.names.as_reached {
            return BTreeMap::new();
        }
        let pair =
            |name: String| (self.bolt(&name, Advertised::External), self.bolt(&name, Advertised::Internal));
        self.servers().map(pair).collect()
    }

    /// Whether the `at`-th client is in the cluster's own network.
    pub(super) fn is_inside(&self, at: usize) -> bool {
        !self.names.clients_outside || at < usize::from(self.names.clients_inside)
    }

    /// Every name of every data instance, and the address that observers call it by.
    pub(super) fn known_as(
        &self,
        build: &Builder<Memgraph>,
        machines: &Machines,
    ) -> BTreeMap<Address, SocketAddrV4> {
        let mut known = BTreeMap::new();
        for (at, host) in machines.instances.iter().enumerate() {
            for advertised in [Advertised::Internal, Advertised::External] {
                known.insert(self.bolt(&instance_name(at), advertised), build.address(*host, BOLT_PORT));
            }
        }
        known
    }
}

impl Hidden {
    fn resolution(self) -> Resolution {
        match self {
            Hidden::Unknown => Resolution::Unknown,
            Hidden::BlackHole => Resolution::BlackHole,
        }
    }
}
