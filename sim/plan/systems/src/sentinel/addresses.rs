//! Decides how servers identify each other: by host name, or by the address that each announces.

use super::{Config, PORT_DATA, PORT_SENTINEL};
use firedrill_contract::{Ipv4Addr, SocketAddrV4};
use firedrill_protocols::redis::config::hosts::Hosts;
use firedrill_protocols::sentinel::SentinelSystem;
use firedrill_simulator::layout::Builder;
use firedrill_simulator::world::{HostIndex, Resolution};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The kind of address that a server announces to the others. The simulation chooses the actual addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Announced {
    /// The server announces the current address of its machine.
    Own,
    /// The server announces an address that still reaches it after `new_address`, like that of a per-pod Service.
    /// Configuration files use this address too.
    Stable,
    /// The server announces an unreachable address: either a wrong one, or a container's own address behind NAT when
    /// the option is missing.
    Unreachable,
}

impl Announced {
    pub(super) fn is_own(&self) -> bool {
        *self == Announced::Own
    }

    /// What a server announces if that is not its first address.
    pub(super) fn in_place_of(self, me: SocketAddrV4) -> Option<SocketAddrV4> {
        let [.., high, low] = me.ip().octets();
        (self == Announced::Unreachable).then(|| match me.ip().is_loopback() {
            // Real processes must not dial other machines, so there it is the port that is wrong.
            true => SocketAddrV4::new(*me.ip(), 1),
            false => SocketAddrV4::new(Ipv4Addr::new(172, 17, high, low), me.port()),
        })
    }
}

impl Config {
    /// Whether all servers know each other by host names.
    pub(super) fn knows_names(&self) -> bool {
        self.resolve_hostnames && self.announce_hostnames
    }

    /// The host name of a group's first primary, if it is the only name in use.
    pub(super) fn monitored_host(&self, group: u16) -> Option<Arc<str>> {
        let is_named = self.resolve_hostnames && !self.announce_hostnames && !self.monitors_loopback;
        is_named.then(|| format!("data-{}", group * self.nodes_of_a_group() + 1).into())
    }

    /// Why these ways to know each other do not go together.
    pub(super) fn unfit_addresses(&self) -> Option<String> {
        let why = "a `stable` address together with `resolve-hostnames` is not modelled: choose addresses or host names";
        let is_stable = [self.announce_ip, self.data.announce_ip].contains(&Announced::Stable);
        (self.resolve_hostnames && is_stable).then(|| why.to_owned())
    }

    /// What leads to the machines wherever they are. A stable address is a name that is written as the machine's first address.
    pub(super) fn hosts(
        &self,
        build: &mut Builder<SentinelSystem>,
        data: &[HostIndex],
        sentinels: &[HostIndex],
    ) -> Hosts {
        for group in 0..self.groups() {
            let ip = *build.address(data[usize::from(group * self.nodes_of_a_group())], 0).ip();
            self.monitored_host(group).inspect(|host| build.names().everywhere(host, Resolution::Ip(ip)));
        }
        let ips =
            |hosts: &[HostIndex]| hosts.iter().map(|host| *build.address(*host, 0).ip()).collect::<Vec<_>>();
        let data = ips(data);
        let sentinels = ips(sentinels);
        for (ip, name) in self.names_of(&data, &sentinels) {
            build.names().everywhere(&name, Resolution::Ip(ip));
        }
        self.hosts_of(&data, &sentinels)
    }

    fn names_of(&self, data: &[Ipv4Addr], sentinels: &[Ipv4Addr]) -> BTreeMap<Ipv4Addr, String> {
        let mut names = BTreeMap::new();
        for (ips, kind, announced) in
            [(sentinels, "sentinel", self.announce_ip), (data, "data", self.data.announce_ip)]
        {
            for (ip, number) in ips.iter().zip(1..) {
                if self.knows_names() {
                    names.insert(*ip, format!("{kind}-{number}"));
                } else if announced == Announced::Stable {
                    names.insert(*ip, ip.to_string());
                }
            }
        }
        names
    }

    /// How the servers at these first addresses know each other.
    pub(super) fn hosts_of(&self, data: &[Ipv4Addr], sentinels: &[Ipv4Addr]) -> Hosts {
        // A sentinel and a data node may share a machine.
        let only =
            match [self.announce_ip, self.data.announce_ip].map(|announced| announced == Announced::Stable) {
                [true, false] => Some(PORT_SENTINEL),
                [false, true] => Some(PORT_DATA),
                _ => None,
            };
        Hosts::new(self.names_of(data, sentinels).into_iter().map(|(ip, name)| (ip, name.into()))).only(only)
    }
}
