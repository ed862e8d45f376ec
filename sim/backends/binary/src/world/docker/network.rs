//! Connects containers as Docker's bridge networks and its embedded DNS server do. A container has one address on all its
//! networks. The clients are no containers, and are on every network.

use super::{Chore, Managed};
use crate::world::dns::address_in;
use crate::world::{BinaryWorld, Shared};
use firedrill_simulator::world::{FaultId, HostIndex};
use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

/// Configuration files name this address, as the `resolvers` of HAProxy do.
pub(in crate::world) const NAME_SERVER: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(127, 0, 0, 11), 53);

/// The cut between containers without a common network. No fault of a scenario has this id.
const ISOLATION: FaultId = FaultId(u32::MAX);

/// Docker removes the interface after the processes have ended, so their connections are closed first.
const UNPLUG_AFTER: Duration = Duration::from_millis(50);

const LOCAL_HOSTS: &str = "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\nfe00::\tip6-localnet\n\
    ff00::\tip6-mcastprefix\nff02::1\tip6-allnodes\nff02::2\tip6-allrouters\n";

impl Shared {
    pub(super) fn containers_on(&self, host: HostIndex) -> impl Iterator<Item = (usize, &Managed)> {
        let all = self.containers.iter().map(|(node, managed)| (*node, managed));
        all.filter(move |(node, _)| self.members[*node].host == host)
    }

    fn is_client_machine(&self, host: HostIndex) -> bool {
        self.containers_on(host).next().is_none()
    }

    /// The networks that a container shares with a machine, each with the container's names.
    fn shared_networks(&self, node: usize, host: HostIndex) -> impl Iterator<Item = (&String, &Vec<String>)> {
        self.containers[&node].spec.networks.iter().filter(move |(network, _)| {
            self.is_client_machine(host)
                || self.containers_on(host).any(|(_, it)| it.spec.networks.contains_key(*network))
        })
    }

    fn attached(&self) -> impl Iterator<Item = usize> {
        self.containers.iter().filter(|(_, it)| it.is_attached || it.spec.is_endpoint).map(|(node, _)| *node)
    }

    pub(in crate::world) fn is_called(&self, node: usize, name: &str, asker: HostIndex) -> bool {
        let on_network = |(network, names): (&String, &Vec<String>)| {
            let short = name.strip_suffix(network.as_str()).and_then(|rest| rest.strip_suffix('.'));
            // The DNS of a site knows its hosts in a domain that no file states.
            let short = if self.units.contains_key(&node) { name.split('.').next() } else { short };
            names.iter().any(|own| own == name || Some(own.as_str()) == short)
        };
        let mut links = self.containers_on(asker).flat_map(|(_, managed)| &managed.spec.links);
        self.shared_networks(node, asker).any(on_network)
            || links.any(|(alias, to)| alias == name && *to == node)
            || self.is_client_machine(asker) && self.members[node].name.eq_ignore_ascii_case(name)
    }

    /// The addresses of the running containers with this name, and the delay that faults add to the lookup.
    pub(in crate::world) fn container_addresses(
        &self,
        asker: HostIndex,
        name: &str,
    ) -> (Vec<Ipv4Addr>, Duration) {
        let name = name.to_ascii_lowercase();
        let zone = &self.hosts[usize::from(asker.0)].zone;
        // Faults know a container by the name of its node.
        let address = |node: usize| address_in(self.names.look_up(asker, zone, &self.members[node].name).0);
        let named = self.attached().filter(|node| self.is_called(*node, &name, asker));
        let addresses: Vec<Ipv4Addr> = named.filter_map(address).map(|ip| self.moved(ip)).collect();
        let (_, delay) = self.names.look_up(asker, zone, "");
        (addresses, delay)
    }

    /// The answer to a reverse lookup.
    pub(in crate::world) fn container_name(&self, asker: HostIndex, ip: Ipv4Addr) -> Option<String> {
        let holders = self.attached().filter(|node| self.ip_of(*node) == ip);
        let mut networks = holders.flat_map(|node| self.shared_networks(node, asker));
        networks.find_map(|(network, names)| Some(format!("{}.{network}", names.first()?)))
    }

    pub(in crate::world) fn create_networks(&mut self) {
        let mut apart = Vec::new();
        for (node, managed) in &self.containers {
            let host = self.members[*node].host;
            self.linux.set_prefix_length(host, managed.spec.prefix_length);
            if let Some(gateway) = managed.spec.gateway {
                self.linux.net.join_bridge(host, managed.spec.prefix_length, gateway);
            }
            for other in (0..self.hosts.len() as u16).map(HostIndex).filter(|other| *other != host) {
                if self
                    .containers_on(host)
                    .all(|(node, _)| self.shared_networks(node, other).next().is_none())
                {
                    apart.extend([(host, other), (other, host)]);
                }
            }
        }
        if !apart.is_empty() {
            self.linux.net.cut(ISOLATION, apart);
        }
        self.publish_ports();
    }

    /// Writes the files that Docker renews at each start of a container.
    pub(in crate::world) fn write_network_files(&mut self, node: usize) {
        let spec = &self.containers[&node].spec;
        if spec.service.is_some() {
            return;
        }
        let lines = |lines: &[String]| lines.iter().flat_map(|line| [line, "\n"]).collect::<String>();
        let name = &spec.sandbox.host_name;
        let full = if spec.domain.is_empty() { name.clone() } else { format!("{name}.{}", spec.domain) };
        let short = full.split_once('.').map(|(short, _)| format!(" {short}")).unwrap_or_default();
        let own = match self.names.misses_own_name(self.members[node].host) {
            true => String::new(),
            false => format!("{}\t{full}{short}\n", self.ip_of(node)),
        };
        let resolver =
            format!("nameserver {}\noptions ndots:0\n{}", NAME_SERVER.ip(), lines(&spec.resolver_lines));
        for (path, text) in [
            ("/etc/hostname", format!("{name}\n")),
            ("/etc/hosts", format!("{LOCAL_HOSTS}{}{own}", lines(&spec.hosts_lines))),
            ("/etc/resolv.conf", resolver),
        ] {
            self.linux.put_file(node, path, text.as_bytes());
        }
    }
}

impl BinaryWorld {
    pub(in crate::world) fn attach(&mut self, node: usize) {
        let host = self.shared.members[node].host;
        let unplugged =
            self.shared.containers_on(host).filter(|(_, it)| it.is_unplugged).map(|(node, _)| node);
        for node in unplugged.collect::<Vec<_>>() {
            self.managed(node).is_unplugged = false;
            // A boot of the machine may have opened the DNS server already.
            self.shared.linux.net.lose_power(host);
            self.shared.linux.net.power_on(host);
            self.dns_servers.open(&mut self.shared.linux.net, host);
        }
        self.shared.linux.net.return_to_link(host);
        self.managed(node).is_attached = true;
        self.managed(node).has_proxy = true;
        self.shared.publish_ports();
        self.shared.write_network_files(node);
    }

    pub(in crate::world) fn detach(&mut self, node: usize) {
        self.managed(node).is_attached = false;
        self.plan_chore(node, UNPLUG_AFTER, Chore::Unplug);
        let sharers = self.shared.containers.values_mut().filter(|it| it.spec.network_owner == Some(node));
        sharers.for_each(|managed| managed.has_lost_network = true);
    }

    /// Docker gives a restarted container a new network, and leaves those that shared the old one without any. Here they keep it.
    pub(super) fn check_shared_network(&mut self, node: usize) {
        self.managed(node).has_lost_network = false;
        let is_stranded =
            |it: &Managed| it.spec.network_owner == Some(node) && it.has_lost_network && it.is_attached;
        if let Some((other, _)) = self.shared.containers.iter().find(|(_, it)| is_stranded(it)) {
            let [owner, other] = [node, *other].map(|it| &self.shared.members[it].name);
            let problem = format!(
                "{owner} has restarted while {other} shared its network. Docker leaves {other} without a network then, which is not simulated: confirm this drill with --backend docker"
            );
            self.shared.linux.report_problem(problem);
        }
    }

    /// Removes the network namespace of a stopped container, so that connections to it are not refused. They wait until their
    /// machine has given up asking for it.
    pub(super) fn unplug(&mut self, node: usize) {
        let host = self.shared.members[node].host;
        self.managed(node).has_proxy = !self.shared.linux.net.is_running(host);
        self.shared.publish_ports();
        if self.shared.containers_on(host).all(|(_, managed)| !managed.is_attached) {
            self.managed(node).is_unplugged = true;
            self.shared.linux.remove_added_addresses(host);
            self.shared.linux.net.lose_power(host);
            let peers = self.peers_of(host);
            self.shared.linux.net.leave_link(host, &peers);
        }
    }

    /// The machines that have sent anything to this one.
    fn peers_of(&self, host: HostIndex) -> BTreeSet<HostIndex> {
        let host_of = |owner| Some(self.shared.members.get(usize::from(Self::node_of(owner)?.0))?.host);
        let received = self.shared.linux.net.carried().filter(|((_, to), _)| host_of(*to) == Some(host));
        received.filter_map(|((from, _), _)| host_of(from)).collect()
    }
}
