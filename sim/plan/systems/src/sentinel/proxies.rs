//! Adds proxies between clients and data nodes.

use super::{Config, PORT_DATA};
use firedrill_checkers::record::NodeClass;
use firedrill_contract::SocketAddrV4;
use firedrill_protocols::proxy::settings::{Checked, Proxy};
use firedrill_protocols::proxy::{Check, HaProxy, KubeProxy, Kubelet};
use firedrill_protocols::redis::auth::login::Login;
use firedrill_protocols::sentinel::client::Discovery;
use firedrill_protocols::sentinel::{Kind, SentinelSystem, check, check_ping};
use firedrill_simulator::layout::Builder;
use firedrill_simulator::world::{HostIndex, Resolution};
use std::sync::Arc;

/// HAProxy's port for reads.
const PORT_READS: u16 = 6380;
/// Where a kube-proxy hears of pods.
const PORT_PODS: u16 = 10256;

impl Config {
    /// Why the proxy cannot be built with the other settings.
    pub(super) fn unfit_for_proxy(&self) -> Option<String> {
        let proxy = self.proxy.as_ref()?;
        let client = &self.client;
        if self.groups > 1 {
            return Some("a `proxy` in front of several `groups` is not modelled".to_owned());
        }
        if client.finds_primary_by.is_some() || client.without_sentinel > 0 {
            let text =
                "all clients connect to the `proxy`: leave out `finds_primary_by` and `without_sentinel`";
            return Some(text.to_owned());
        }
        let reads = matches!(proxy, Proxy::Service(_)) && client.read_from_replicas;
        reads.then(|| {
            "`read_from_replicas` needs a second Service, and a pod has one readiness probe for both"
                .to_owned()
        })
    }

    /// What proxies say to data nodes: they have the clients' password.
    fn proxy_login(&self) -> Login {
        Login::new(&self.client.user, &self.client.password)
    }

    /// HAProxy on a machine of its own, with a port for writes and one for reads.
    pub(super) fn add_haproxy(
        &self,
        build: &mut Builder<SentinelSystem>,
        nodes: &[SocketAddrV4],
    ) -> Option<HostIndex> {
        let Some(Proxy::Haproxy(settings)) = self.proxy else { return None };
        let host = build.host("haproxy-1", "clients", "here");

        let mut names: Vec<Arc<str>> = Vec::new();
        if settings.resolvers {
            for (node, number) in nodes.iter().zip(1..) {
                let name = format!("data-{number}");
                build.names().everywhere(&name, Resolution::Ip(*node.ip()));
                names.push(name.into());
            }
        }
        let mut ports = vec![("haproxy-1", PORT_DATA, true)];
        if self.client.read_from_replicas {
            ports.push(("haproxy-reads", PORT_READS, false));
        }
        for (name, port, of_primary) in ports {
            let login = self.proxy_login();
            let check = match settings.check {
                Checked::Role => check(&login, of_primary),
                Checked::Ping => check_ping(&login),
                Checked::Connect | Checked::Nothing => Check::new(Vec::new()),
            };
            let nodes = nodes.to_vec();
            let names = names.clone();
            build.process(name, NodeClass::Service, host, &[(port, Kind::Data)], None, move || {
                Box::new(HaProxy::new(settings, check.clone(), nodes.clone()).by_names(&names))
            });
        }
        Some(host)
    }

    /// What a client on this machine dials in place of the data nodes. Kube-proxy is on each machine.
    pub(super) fn dials(
        &self,
        build: &Builder<SentinelSystem>,
        haproxy: Option<HostIndex>,
        own: HostIndex,
    ) -> Option<SocketAddrV4> {
        self.proxy.as_ref().map(|_| build.address(haproxy.unwrap_or(own), PORT_DATA))
    }

    /// How clients find what they read from, if that is not the primary.
    pub(super) fn reads_from(&self, proxy: Option<SocketAddrV4>) -> Option<Discovery> {
        let reads = || {
            proxy.map_or(Discovery::Replica, |proxy| {
                Discovery::Fixed(SocketAddrV4::new(*proxy.ip(), PORT_READS))
            })
        };
        self.reads_from_replicas().then(reads)
    }

    /// Whether clients read from replicas. A library does so by default only if sentinels name them.
    pub(super) fn reads_from_replicas(&self) -> bool {
        let client = &self.client;
        let asks_sentinels =
            self.proxy.is_none() && client.finds_primary_by.is_none() && client.without_sentinel == 0;
        let by_default =
            asks_sentinels && client.library.is_some_and(|library| library.reads_from_replicas());
        client.read_from_replicas || by_default && !client.read_from_primary
    }

    /// A kube-proxy on each client's machine, and a kubelet on each data node's.
    pub(super) fn add_service(
        &self,
        build: &mut Builder<SentinelSystem>,
        data: &[HostIndex],
        clients: &[HostIndex],
    ) {
        let Some(Proxy::Service(settings)) = self.proxy else { return };
        for (host, number) in clients.iter().zip(1..) {
            let ports = [(PORT_DATA, Kind::Data), (PORT_PODS, Kind::Sentinel)];
            build.process(
                &format!("kube-proxy-{number}"),
                NodeClass::Service,
                *host,
                &ports,
                None,
                move || Box::new(KubeProxy::new(settings, PORT_DATA)),
            );
        }
        let proxies: Vec<SocketAddrV4> = clients.iter().map(|host| build.address(*host, PORT_PODS)).collect();
        for (host, number) in data.iter().zip(1..) {
            let check = check(&self.proxy_login(), true);
            let proxies = proxies.clone();
            let pod = build.address(*host, PORT_DATA);
            build.process(&format!("kubelet-{number}"), NodeClass::Service, *host, &[], None, move || {
                Box::new(Kubelet::new(settings, check.clone(), pod, proxies.clone()))
            });
        }
    }
}
