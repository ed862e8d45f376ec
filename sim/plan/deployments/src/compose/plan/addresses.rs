//! Gives each container one address: its fixed one, or the next free one of its first network.

use super::Plan;
use firedrill_containers::compose::{Network, NetworkMode, Service, Subnet};
use firedrill_contract::Ipv4Addr;
use std::collections::{BTreeMap, BTreeSet};

/// Docker's default bridge, and the host's address on it.
pub(super) const BRIDGE: Subnet = Subnet { address: Ipv4Addr::new(172, 17, 0, 0), prefix: 16 };
pub(super) const HOST_GATEWAY: Ipv4Addr = Ipv4Addr::new(172, 17, 0, 1);

fn fixed_addresses(service: &Service) -> impl Iterator<Item = (&String, Ipv4Addr)> {
    service.networks.iter().filter_map(|attachment| Some((&attachment.network, attachment.address?)))
}

impl Plan {
    /// The node whose network namespace a node uses.
    pub(super) fn namespace_of(&self, node: usize) -> Result<usize, String> {
        let service = &self.instances[node].service;
        match &service.network_mode {
            NetworkMode::Service(other) => self.namespace_of(self.needed(other, service)?),
            _ => Ok(node),
        }
    }

    /// Returns the subnet of each network: the declared one, else the /16 around a fixed address, else the next free
    /// one of Docker's pool.
    pub(super) fn subnets(&self) -> BTreeMap<String, Subnet> {
        let declared = |(key, network): (&String, &Network)| {
            let fixed = self.project.services.iter().flat_map(fixed_addresses).find(|(own, _)| *own == key);
            Some((key.clone(), network.subnet.or(fixed.map(|(_, address)| Subnet::around(address, 16)))?))
        };
        let mut subnets: BTreeMap<String, Subnet> =
            self.project.networks.iter().filter_map(declared).collect();
        for key in self.project.networks.keys() {
            let is_free = |new: &Subnet| {
                !subnets.values().any(|it| it.contains(new.address) || new.contains(it.address))
            };
            let free =
                (18..=u8::MAX).map(|second| Subnet::around([172, second, 0, 0].into(), 16)).find(is_free);
            subnets.entry(key.clone()).or_insert(free.unwrap_or(BRIDGE));
        }
        subnets
    }

    /// Gives each container its first fixed address, or else the next free one of its first network, and fails if there
    /// is none. A container that shares the network of the host or of another container gets that one's address.
    pub(super) fn assign_addresses(&mut self) -> Result<(), String> {
        let subnets = self.subnets();
        let mut taken: BTreeSet<Ipv4Addr> =
            self.project.services.iter().flat_map(fixed_addresses).map(|(_, address)| address).collect();
        for instance in &mut self.instances {
            let service = &instance.service;
            let fixed = fixed_addresses(&instance.service).next();
            let key = fixed.map(|(key, _)| key).or(service.networks.first().map(|first| &first.network));
            let subnet = key.map_or(BRIDGE, |key| subnets[key]);
            let network = key.map(|key| &self.project.networks[key]);
            instance.prefix_length = subnet.prefix;
            instance.gateway =
                (service.network_mode != NetworkMode::Host).then(|| gateway_of(subnet, network));
            instance.address = match (&service.network_mode, fixed) {
                (NetworkMode::Service(_), _) => continue,
                (NetworkMode::Host, _) => HOST_GATEWAY,
                (_, Some((_, address))) => address,
                (_, None) => {
                    assignable(subnet, network).find(|address| taken.insert(*address)).ok_or_else(|| {
                        format!(
                            "{}: the network has no free address for {}: enlarge its subnet",
                            service.place, instance.name
                        )
                    })?
                }
            };
        }
        for node in 0..self.instances.len() {
            let owner = self.namespace_of(node)?;
            self.instances[node].address = self.instances[owner].address;
            self.instances[node].prefix_length = self.instances[owner].prefix_length;
        }
        Ok(())
    }
}

fn next(address: Ipv4Addr) -> Ipv4Addr {
    Ipv4Addr::from_bits(address.to_bits().wrapping_add(1))
}

fn gateway_of(subnet: Subnet, network: Option<&Network>) -> Ipv4Addr {
    network.and_then(|network| network.gateway).unwrap_or(next(subnet.address))
}

/// The addresses of a network without its first, its last and its gateway.
fn assignable(subnet: Subnet, network: Option<&Network>) -> impl Iterator<Item = Ipv4Addr> {
    let range = network.and_then(|network| network.ip_range).unwrap_or(subnet);
    let gateway = gateway_of(subnet, network);
    (range.address..=Ipv4Addr::BROADCAST)
        .take_while(move |address| range.contains(*address) && subnet.contains(next(*address)))
        .filter(move |address| ![subnet.address, gateway].contains(address))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn containers_get_neither_the_gateway_nor_the_ends_of_a_subnet() {
        let subnet = Subnet::around([10, 5, 0, 8].into(), 29);
        let last_bytes = |network| assignable(subnet, network).map(|it| it.octets()[3]).collect::<Vec<_>>();
        assert_eq!(last_bytes(None), [10, 11, 12, 13, 14]);
        let network = Network {
            ip_range: Some(Subnet::around([10, 5, 0, 12].into(), 30)),
            gateway: Some([10, 5, 0, 13].into()),
            ..Network::default()
        };
        assert_eq!(last_bytes(Some(&network)), [12, 14]);
    }
}
