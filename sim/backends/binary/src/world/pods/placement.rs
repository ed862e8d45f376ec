//! Lets each pod share the power, the links and the translations of the machine on which it runs now.

use super::Pods;
use crate::orchestration::{Filter, Translations};
use crate::world::{BinaryWorld, Shared, owner};
use firedrill_checkers::record::{NodeClass, NodeIndex};
use firedrill_simulator::world::{Action, FaultId, Happening, HostIndex, Pair};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4};

impl Pods {
    /// A host that is no occupied slot is its own machine.
    pub(super) fn machine_of(&self, host: HostIndex) -> HostIndex {
        self.slots.get(&host).copied().flatten().unwrap_or(host)
    }

    /// Returns a machine and the slots on it. A slot gives nothing, because faults name its machine too.
    fn with_slots(&self, machine: HostIndex) -> Vec<HostIndex> {
        let slots = self.slots.iter().filter(|(_, on)| **on == Some(machine)).map(|(slot, _)| *slot);
        slots.chain((!self.slots.contains_key(&machine)).then_some(machine)).collect()
    }

    fn links_between(&self, fault: FaultId, hosts: &[Pair]) -> Vec<Pair> {
        let is_alone = |host: &HostIndex| self.isolated_alone.contains(&(*host, fault));
        let affected = |host| {
            self.with_slots(host)
                .into_iter()
                .filter(move |it| !is_alone(it))
                .chain(Some(host).filter(is_alone))
        };
        hosts
            .iter()
            .flat_map(|(a, b)| affected(*a).flat_map(move |a| affected(*b).map(move |b| (a, b))))
            .collect()
    }

    /// Remembers the pods that have a link among these which their machine has not.
    fn note_lone_pods(&mut self, fault: FaultId, links: &[Pair]) {
        for &(a, b) in links {
            for (pod, of_machine) in [(a, (self.machine_of(a), b)), (b, (a, self.machine_of(b)))] {
                if !links.contains(&of_machine) {
                    self.isolated_alone.insert((pod, fault));
                }
            }
        }
    }

    pub(super) fn has_own_dns_fault(&self, host: HostIndex) -> bool {
        let is_of_links = |fault: &FaultId| self.link_faults.iter().any(|(own, _)| own == fault);
        self.isolated_alone.iter().any(|(pod, fault)| *pod == host && !is_of_links(fault))
    }

    fn hold(&mut self, node: NodeIndex, is_held: bool) -> bool {
        self.containers.get_mut(&usize::from(node.0)).map(|container| container.is_held = is_held).is_some()
    }
}

impl Shared {
    /// The address by which the harness knows a node. That of a pod's container stays the same when the pod is replaced.
    pub(in crate::world) fn identity_of(&self, node: usize) -> Ipv4Addr {
        let of_slot = self.pods.as_ref().and_then(|pods| pods.identities.get(&self.members[node].host));
        let of_container = || self.containers.get(&node)?.identity;
        of_slot.copied().or_else(of_container).unwrap_or_else(|| self.ip_of(node))
    }

    /// Translates an address that a server has logged for the harness.
    pub(in crate::world) fn identity_at(&self, address: SocketAddrV4) -> SocketAddrV4 {
        let address = match self.pods.as_ref().and_then(|pods| pods.node_ports.get(&address.into())) {
            Some(SocketAddr::V4(backend)) => *backend,
            _ => address,
        };
        let of_slot =
            self.pods.as_ref().and_then(|pods| pods.identities.get(pods.holders.get(address.ip())?));
        of_slot
            .map(|ip| SocketAddrV4::new(*ip, address.port()))
            .or(self.behind_port(address))
            .unwrap_or(address)
    }

    fn renew_link_faults(&mut self) {
        let Some(pods) = &self.pods else { return };
        let net = &mut self.linux.net;
        pods.link_faults.iter().for_each(|(fault, _)| net.heal(*fault));
        for (fault, action) in &pods.link_faults {
            match action {
                Action::Degrade(pairs, worse) => {
                    net.degrade(*fault, pods.links_between(*fault, pairs), *worse)
                }
                Action::Block(pairs) => net.cut(*fault, pods.links_between(*fault, pairs)),
                _ => unreachable!("only the faults of links are kept"),
            }
        }
    }

    pub(in crate::world) fn forget_link_faults(&mut self, healed: FaultId) {
        let Some(pods) = &mut self.pods else { return };
        pods.link_faults.retain(|(fault, _)| *fault != healed);
        pods.isolated_alone.retain(|(_, fault)| *fault != healed);
    }

    /// Gives machines that have just been added the translations of the DNS server's machine.
    pub(in crate::world) fn share_translations(&mut self) {
        let Some(pods) = &self.pods else { return };
        let from = self.members[pods.name_server].host;
        self.distribute(from, &pods.translations.get(&from).cloned().unwrap_or_default());
        self.keep_clients_outside();
    }

    /// Monitors and recovery checks may use the machine of a client too, so only the sockets of the load are outside.
    pub(super) fn keep_clients_outside(&mut self) {
        let Some(watcher) = self.pods.as_ref().and_then(|pods| pods.outside) else { return };
        for (node, member) in self.members.iter().enumerate() {
            if matches!(member.class, NodeClass::Client | NodeClass::Probe) {
                let address = self.linux.net.address_of(member.host);
                let net = &mut self.linux.net;
                net.keep_outside(member.host, node as u16, address);
                net.keep_outside(member.host, owner::MODEL | node as u16, address);
                net.keep_outside(self.members[watcher].host, owner::MONITOR, address);
            }
        }
    }

    pub(super) fn distribute(&mut self, from: HostIndex, translations: &Translations) -> bool {
        let Some(pods) = &mut self.pods else { return true };
        let net = &mut self.linux.net;
        let mut is_complete = true;
        for host in (0..self.hosts.len() as u16).map(HostIndex) {
            if net.is_cut((pods.machine_of(host), from)) {
                is_complete = false;
            } else {
                net.set_translations(host, translations.clone());
                pods.translations.insert(host, translations.clone());
            }
        }
        for (address, backends) in translations.iter() {
            if let IpAddr::V4(ip) = address.ip()
                && let [backend] = &backends[..]
            {
                // The ports of a machine lead to different pods.
                match net.host_at(address.ip()) {
                    Some(_) => _ = pods.node_ports.insert(*address, *backend),
                    None => pods.holders.extend(net.host_at(backend.ip()).map(|slot| (ip, slot))),
                }
            }
        }
        is_complete
    }
}

impl BinaryWorld {
    pub(super) fn place_slot(&mut self, host: HostIndex, machine: HostIndex, ip: Ipv4Addr) {
        let pods = self.shared.pods();
        pods.slots.insert(host, Some(machine));
        pods.holders.insert(ip, host);
        pods.isolated_alone.retain(|(pod, _)| *pod != host);
        let translations = pods.translations.get(&machine).cloned();
        let is_known = pods.identities.contains_key(&host);
        self.shared.linux.boot(host);
        self.shared.linux.begin_pod(host, machine);
        let net = &mut self.shared.linux.net;
        net.lose_power(host);
        net.readdress(host, ip);
        net.place_on(host, machine);
        net.power_on(host);
        net.set_translations(host, translations.unwrap_or_default());
        net.set_filter(host, Filter::default());
        self.dns_servers.open(net, host);
        self.shared.hosts[usize::from(host.0)].ip = ip;
        self.shared.renew_link_faults();
        self.shared.happenings.extend(is_known.then_some(Happening::Placed { host, machine }));
    }

    /// Returns the actions that carry out one of the harness among pods. The orchestrator restarts the containers itself.
    pub(in crate::world) fn among_pods(&mut self, fault: FaultId, action: &Action) -> Vec<Action> {
        self.wake_orchestrator();
        self.shared.actions_for(action).iter().flat_map(|action| self.on_slots(fault, action)).collect()
    }

    fn on_slots(&mut self, fault: FaultId, action: &Action) -> Vec<Action> {
        let Some(pods) = &mut self.shared.pods else { return vec![action.clone()] };
        match *action {
            Action::Kill(node) | Action::Terminate(node) => _ = pods.hold(node, true),
            Action::Start { node, .. } if pods.hold(node, false) => return Vec::new(),
            Action::LoseHost(host) => {
                *pods.power_losses.entry(host).or_default() += 1;
                return pods.with_slots(host).into_iter().map(Action::LoseHost).collect();
            }
            Action::Suspend(host) => return pods.with_slots(host).into_iter().map(Action::Suspend).collect(),
            Action::LookUps(host, _) if pods.slots.contains_key(&host) => {
                _ = pods.isolated_alone.insert((host, fault))
            }
            // A fault names a machine after its slots.
            Action::LookUps(host, _) => {
                pods.with_slots(host).iter().for_each(|slot| _ = pods.isolated_alone.remove(&(*slot, fault)))
            }
            Action::Reset(ref links) | Action::DropIdle(ref links, _) => {
                pods.note_lone_pods(fault, links);
                let links = pods.links_between(fault, links);
                pods.isolated_alone.retain(|(_, by)| *by != fault);
                return vec![match *action {
                    Action::DropIdle(_, after) => Action::DropIdle(links, after),
                    _ => Action::Reset(links),
                }];
            }
            Action::Block(ref links) | Action::Degrade(ref links, _) => {
                pods.note_lone_pods(fault, links);
                pods.link_faults.push((fault, action.clone()));
                self.shared.renew_link_faults();
                return Vec::new();
            }
            _ => {}
        }
        vec![action.clone()]
    }
}
