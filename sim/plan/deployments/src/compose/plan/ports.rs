//! Finds the addresses of the Docker host, at which the containers publish their ports.

use super::Plan;
use super::addresses::{BRIDGE, HOST_GATEWAY};
use firedrill_containers::compose::{NetworkMode, Port};
use firedrill_contract::{Ipv4Addr, SocketAddrV4};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// A larger file is no configuration.
const FILE_MAX: u64 = 1 << 20;

/// Returns the private addresses of single machines in a text, apart from those in comments.
fn addresses_in(text: &str) -> Vec<Ipv4Addr> {
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let words = lines.flat_map(|line| line.split(|it: char| !it.is_ascii_digit() && it != '.'));
    words.flat_map(str::parse::<Ipv4Addr>).filter(|it| it.is_private() && it.octets()[3] != 0).collect()
}

impl Plan {
    /// Returns the host's address in its LAN if the project publishes a port, and names exactly one private address
    /// outside its own networks.
    pub(super) fn guess_host_address(&self) -> Option<Ipv4Addr> {
        let services = || self.instances.iter().map(|instance| &instance.service);
        services().flat_map(|service| &service.ports).find_map(|port| port.published)?;
        let mut found = BTreeSet::new();
        for service in services() {
            let words = service.command.iter().chain(&service.entrypoint).flatten();
            let hosts = service.extra_hosts.iter().map(|(_, address)| address);
            found.extend(
                words.chain(service.environment.values()).chain(hosts).flat_map(|it| addresses_in(it)),
            );
        }
        let files =
            self.mounted_files().into_iter().filter(|it| it.metadata().is_ok_and(|it| it.len() <= FILE_MAX));
        found
            .extend(files.flat_map(std::fs::read).flat_map(|it| addresses_in(&String::from_utf8_lossy(&it))));
        let subnets = self.subnets();
        found.retain(|address| subnets.values().chain([&BRIDGE]).all(|subnet| !subnet.contains(*address)));
        if found.len() == 1 { found.pop_first() } else { None }
    }

    /// Returns a warning for each service that publishes a port of an earlier one.
    pub(in crate::compose) fn port_conflicts(&self) -> Vec<String> {
        let mut taken = BTreeSet::new();
        let mut warnings = Vec::new();
        for (node, instance) in self.instances.iter().enumerate() {
            let shared = self.published_by(node).into_keys().filter(|at| !taken.insert(*at)).min();
            warnings.extend(shared.map(|at| format!("{}: port {} leads to an earlier service, and Docker refuses this one unless its range has a free port", instance.service.place_of("ports"), at.port())));
        }
        warnings
    }

    /// Maps each address of the host at which a container is published to the container's port. Only TCP over IPv4
    /// counts, and only a service's first replica.
    pub(super) fn published_by(&self, node: usize) -> BTreeMap<SocketAddrV4, u16> {
        let service = &self.instances[node].service;
        // Docker discards the ports of a container on the host's network, and only one replica can have a given port.
        if service.network_mode == NetworkMode::Host || self.nodes_of(&service.name).next() != Some(node) {
            return BTreeMap::new();
        }
        let gateways = self.instances.iter().filter_map(|instance| instance.gateway);
        let of_host: BTreeSet<_> =
            gateways.chain([HOST_GATEWAY, Ipv4Addr::LOCALHOST]).chain(self.host_address).collect();
        let addresses = |port: &Port| match port.host_ip.filter(|ip| !ip.is_unspecified()) {
            None => of_host.clone(),
            Some(IpAddr::V4(ip)) => [ip].into(),
            Some(IpAddr::V6(_)) => BTreeSet::new(),
        };
        let mut all = BTreeMap::new();
        for port in service.ports.iter().filter(|port| !port.is_udp) {
            let Some(published) = port.published else { continue };
            all.extend(addresses(port).into_iter().map(|ip| (SocketAddrV4::new(ip, published), port.target)));
        }
        all
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn comments_networks_and_public_addresses_are_not_taken_for_the_host() {
        let text =
            " # bind 192.168.1.100\nallow 10.0.0.0/8 8.8.8.8 127.0.0.1\nurl redis://192.168.1.9:6380\n";
        assert_eq!(super::addresses_in(text), [std::net::Ipv4Addr::new(192, 168, 1, 9)]);
    }
}
