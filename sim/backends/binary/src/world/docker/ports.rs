//! Publishes the ports of containers on the Docker host.
//!
//! A connection from a container to its host goes through `docker-proxy`, so the server sees the gateway of its network as the
//! peer. That proxy runs only while its container does.

use crate::world::Shared;
use firedrill_simulator::shared::net::Translations;
use firedrill_simulator::world::HostIndex;
use std::collections::BTreeMap;
use std::net::{SocketAddr, SocketAddrV4};

impl Shared {
    /// Lists each published address with its container and the port there.
    fn published(&self) -> impl Iterator<Item = (SocketAddrV4, usize, u16)> {
        self.containers
            .iter()
            .flat_map(|(node, it)| it.spec.published.iter().map(|(at, port)| (*at, *node, *port)))
    }

    /// Makes new connections follow the present addresses and states of the containers.
    pub(in crate::world) fn publish_ports(&mut self) {
        let mut all = BTreeMap::<SocketAddr, Vec<SocketAddr>>::new();
        for (at, node, port) in self.published() {
            let backend =
                self.containers[&node].has_proxy.then(|| SocketAddr::from((self.ip_of(node), port)));
            all.entry(at.into()).or_insert_with(|| Vec::from_iter(backend));
        }
        if all.is_empty() {
            return;
        }
        let on_host = Translations::new(all.clone());
        all.retain(|at, _| !at.ip().is_loopback());
        let in_containers = Translations::new(all);
        for host in (0..self.hosts.len() as u16).map(HostIndex) {
            // The clients stand for applications on the host, and so share its loopback address.
            let gateway = self.containers_on(host).find_map(|(_, managed)| managed.spec.gateway);
            self.linux.net.set_translations(host, gateway.map_or(&on_host, |_| &in_containers).clone());
            self.linux.net.set_proxy_address(host, gateway);
        }
    }

    /// Returns the address of the container behind a published port.
    pub(in crate::world) fn behind_port(&self, address: SocketAddrV4) -> Option<SocketAddrV4> {
        let (_, node, port) = self.published().find(|(at, ..)| *at == address)?;
        Some(SocketAddrV4::new(self.identity_of(node), port))
    }
}
