//! Keeps the interfaces of each machine, `lo` and `eth0`, and the addresses that programs have added to them.

use super::table::cases;
use super::{Event, Linux};
use firedrill_contract::terms::CompactSort;
use firedrill_simulator::shared::net::{PREFIX, host_bits};
use firedrill_simulator::world::HostIndex;
use linux_raw_sys::netlink::{IFA_F_NOPREFIXROUTE, IFA_F_PERMANENT, IFA_F_SECONDARY};
use nix::libc::{
    ARPHRD_ETHER, ARPHRD_LOOPBACK, IFF_BROADCAST, IFF_LOOPBACK, IFF_LOWER_UP, IFF_MULTICAST, IFF_RUNNING,
    IFF_UP, RT_SCOPE_HOST,
};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

/// The indexes of the interfaces.
pub const LOOPBACK: u32 = 1;
pub const ETHERNET: u32 = 2;
const LOOPBACK_MTU: u32 = 65_536;

pub struct Interface {
    pub index: u32,
    pub name: String,
    pub mtu: u32,
    pub flags: i32,
    pub hardware_type: u16,
    pub hardware: [u8; 6],
    pub broadcast: [u8; 6],
}

/// An IPv4 address of an interface.
#[derive(Clone)]
pub struct InterfaceAddress {
    pub interface: u32,
    pub ip: Ipv4Addr,
    pub prefix: u8,
    pub broadcast: Option<Ipv4Addr>,
    pub label: Vec<u8>,
    pub scope: u8,
    pub flags: u32,
    /// The node that has added it, unless the machine has it from the start.
    pub added_by: Option<usize>,
}

/// The one IPv6 address of an interface.
pub struct Ipv6Address {
    pub interface: u32,
    pub ip: Ipv6Addr,
    pub prefix: u8,
}

impl InterfaceAddress {
    pub fn network(&self) -> Ipv4Addr {
        Ipv4Addr::from_bits(self.ip.to_bits() & !host_bits(self.prefix))
    }

    fn shares_network_with(&self, other: &InterfaceAddress) -> bool {
        (self.interface, self.prefix, self.network()) == (other.interface, other.prefix, other.network())
    }

    /// Whether Linux takes both for one address. The same IP can be added again with another prefix.
    pub fn is_same_as(&self, other: &InterfaceAddress) -> bool {
        self.ip == other.ip && self.shares_network_with(other)
    }

    /// Whether the routing table has an entry for its network.
    pub fn has_route(&self) -> bool {
        self.interface == ETHERNET
            && self.prefix < 32
            && self.flags & (IFA_F_SECONDARY | IFA_F_NOPREFIXROUTE) == 0
    }
}

impl Linux {
    /// Returns the gateway of the default route. A container without a bridge gets the one that Calico gives to pods. Plain nodes share
    /// one link, and have none.
    pub(super) fn gateway(&self, node: usize) -> Option<Ipv4Addr> {
        let of_pods = self.is_container(node).then_some(Ipv4Addr::new(169, 254, 1, 1));
        self.net.gateway_of(self.nodes[node].host).or(of_pods)
    }

    pub(super) fn interfaces(&self, host: HostIndex) -> [Interface; 2] {
        let up = IFF_UP | IFF_RUNNING | IFF_LOWER_UP;
        [
            Interface {
                index: LOOPBACK,
                name: "lo".to_owned(),
                mtu: LOOPBACK_MTU,
                flags: up | IFF_LOOPBACK,
                hardware_type: ARPHRD_LOOPBACK,
                hardware: [0; 6],
                broadcast: [0; 6],
            },
            Interface {
                index: ETHERNET,
                name: self.machines[usize::from(host.0)].link.clone(),
                mtu: self.net.mtu().into(),
                flags: up | IFF_BROADCAST | IFF_MULTICAST,
                hardware_type: ARPHRD_ETHER,
                hardware: self.net.hardware_address_of(host),
                broadcast: [0xff; 6],
            },
        ]
    }

    pub fn set_prefix_length(&mut self, host: HostIndex, bits: u8) {
        self.machines[usize::from(host.0)].prefix = bits.min(32);
    }

    /// By default, Docker gives containers IPv6 only on loopback.
    fn has_ipv6_link(&self, host: HostIndex) -> bool {
        !self.nodes.iter().any(|node| node.host == host && node.container.is_some())
    }

    pub(super) fn ipv6_addresses(&self, host: HostIndex) -> Vec<Ipv6Address> {
        let loopback = Ipv6Address { interface: LOOPBACK, ip: Ipv6Addr::LOCALHOST, prefix: 128 };
        let own = Ipv6Address { interface: ETHERNET, ip: self.net.ipv6_address_of(host), prefix: 64 };
        if self.has_ipv6_link(host) { vec![loopback, own] } else { vec![loopback] }
    }

    /// The address that the network needs for one that a machine uses, unless no interface of the machine can reach it. The network
    /// knows one length of prefixes, so the broadcast addresses for that length and for the machine's own change places.
    pub(super) fn on_link(&mut self, host: HostIndex, mut address: SocketAddr) -> Option<SocketAddr> {
        let ip = address.ip();
        let own = self.net.ipv4_address_of(host).to_bits();
        let [seen, known] = [self.machines[usize::from(host.0)].prefix, PREFIX]
            .map(|prefix| Ipv4Addr::from_bits(own | host_bits(prefix)));
        if seen != known && seen.to_bits() != own && (ip == seen || ip == known) {
            self.meet(cases::SUBNET_BROADCAST);
            address.set_ip(if ip == seen { known } else { seen }.into());
        }
        (ip.is_ipv4() || ip.is_loopback() || ip.is_unspecified() || self.has_ipv6_link(host))
            .then_some(address)
    }

    fn added_addresses(&self, host: HostIndex) -> impl Iterator<Item = &InterfaceAddress> {
        let is_here =
            move |it: &&InterfaceAddress| it.added_by.is_some_and(|node| self.nodes[node].host == host);
        self.added_addresses.iter().filter(is_here)
    }

    pub fn floating_addresses(&self) -> Vec<Ipv4Addr> {
        self.added_addresses.iter().filter(|it| it.interface == ETHERNET).map(|it| it.ip).collect()
    }

    /// A machine's IPv4 addresses in Linux's order. The first one of each network is primary, as with `promote_secondaries`.
    pub(super) fn addresses(&self, host: HostIndex) -> Vec<InterfaceAddress> {
        let ip = self.net.ipv4_address_of(host);
        let prefix = self.machines[usize::from(host.0)].prefix;
        let own = InterfaceAddress {
            interface: ETHERNET,
            ip,
            prefix,
            broadcast: Some(Ipv4Addr::from_bits(ip.to_bits() | host_bits(prefix))),
            label: self.machines[usize::from(host.0)].link.clone().into(),
            scope: 0,
            flags: IFA_F_PERMANENT,
            added_by: None,
        };
        let loopback = InterfaceAddress {
            interface: LOOPBACK,
            ip: Ipv4Addr::LOCALHOST,
            prefix: 8,
            broadcast: None,
            label: b"lo".to_vec(),
            scope: RT_SCOPE_HOST,
            ..own
        };
        let mut all = vec![loopback, own];
        for added in self.added_addresses(host) {
            let is_secondary = all.iter().any(|earlier| earlier.shares_network_with(added));
            let flags = added.flags | if is_secondary { IFA_F_SECONDARY } else { 0 };
            all.push(InterfaceAddress { flags, ..added.clone() });
        }
        all.compact_sort_by_key(|address| (address.interface, address.flags & IFA_F_SECONDARY));
        all
    }

    pub(super) fn add_address(&mut self, node: usize, address: InterfaceAddress) {
        let host = self.nodes[node].host;
        let ip = address.ip;
        if !self.net.holds(host, ip.into()) {
            self.events.push(Event::Address { node, address: ip, is_held: true });
        }
        self.added_addresses.push(InterfaceAddress { added_by: Some(node), ..address });
        self.publish_addresses(host);
    }

    /// Removes an address that was added. The world hears of the loss under the name of the node that had added it.
    pub(super) fn remove_address(&mut self, address: &InterfaceAddress) {
        let Some(node) = address.added_by else { return };
        let host = self.nodes[node].host;
        self.added_addresses.retain(|it| it.added_by != address.added_by || !it.is_same_as(address));
        self.publish_addresses(host);
        if !self.net.holds(host, address.ip.into()) {
            self.events.push(Event::Address { node, address: address.ip, is_held: false });
        }
    }

    pub fn remove_added_addresses(&mut self, host: HostIndex) {
        self.addresses(host).iter().for_each(|address| self.remove_address(address));
    }

    fn publish_addresses(&mut self, host: HostIndex) {
        let has_network =
            |it: &InterfaceAddress| it.interface == ETHERNET && it.flags & IFA_F_NOPREFIXROUTE == 0;
        let added =
            self.added_addresses(host).map(|it| (it.ip, if has_network(it) { it.prefix } else { 32 }));
        self.net.set_added_addresses(host, added.collect());
    }
}
