//! Follows Services and their EndpointSlices, and routes connections to cluster addresses as kube-proxy does.

use crate::api::{Client, Mirror};
use crate::control_plane::API_SERVER;
use crate::object::Object;
use crate::{KubeletSettings, SECOND, is_due, node_place};
use firedrill_binary::orchestration::{Runtime, Translations};
use serde_json::{Value, json};
use std::collections::{BTreeSet, VecDeque};
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::time::Duration;

/// One TCP port of a Service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ServicePort {
    /// The full name of the Service in the DNS.
    pub host: String,
    pub port: u16,
    /// A headless Service has none.
    pub address: Option<Ipv4Addr>,
    /// The selector names one pod, so the Service cannot follow a failover.
    pub is_for_one_pod: bool,
    pub backends: BTreeSet<SocketAddrV4>,
    /// The address of its load balancer.
    pub balancer: Option<Ipv4Addr>,
    pub node_port: Option<u16>,
}

impl ServicePort {
    /// The addresses that lead to it from outside a cluster with this many nodes. That of a load balancer comes first.
    pub fn entrances(&self, nodes: u8) -> impl Iterator<Item = SocketAddrV4> {
        let of_nodes =
            (1..=nodes).filter_map(|at| Some(SocketAddrV4::new(node_place(at, 1).2, self.node_port?)));
        self.balancer.map(|ip| SocketAddrV4::new(ip, self.port)).into_iter().chain(of_nodes)
    }
}

#[derive(Clone)]
pub(crate) struct Services {
    pub(crate) services: Mirror,
    pub(crate) slices: Mirror,
    /// The routes that are in effect, and the later ones with their times.
    pub(crate) routes: BTreeSet<ServicePort>,
    coming: VecDeque<(Duration, BTreeSet<ServicePort>)>,
    /// The time of the next attempt to reach the machines that lack the routes.
    distributes_at: Option<Duration>,
    /// It reports the addresses of load balancers, as the controller of a cloud does.
    client: Client,
}

pub(crate) fn host_of(service: &Value) -> String {
    format!("{}.{}.svc.cluster.local", service.name(), service.namespace())
}

pub(crate) fn address_of(service: &Value) -> Option<Ipv4Addr> {
    service["spec"]["clusterIP"].text().parse().ok()
}

/// A load balancer has the address that its Service asks for, or else one in the range for tests of networks (RFC 2544).
fn balancer_of(service: &Value) -> Option<Ipv4Addr> {
    if service["spec"]["type"] != "LoadBalancer" {
        return None;
    }
    let [.., high, low] = address_of(service)?.octets();
    Some(service["spec"]["loadBalancerIP"].text().parse().unwrap_or(Ipv4Addr::new(198, 18, high, low)))
}

pub(crate) fn number_of(port: &Value) -> Option<u16> {
    port["port"].as_u64()?.try_into().ok()
}

impl Services {
    pub(crate) fn new(from: usize) -> Services {
        Services {
            services: Mirror::new(from, "/api/v1/services", ""),
            slices: Mirror::new(from, "/apis/discovery.k8s.io/v1/endpointslices", ""),
            routes: BTreeSet::new(),
            coming: VecDeque::new(),
            distributes_at: None,
            client: Client::new(from),
        }
    }

    /// Returns the address, the entry and the ports of each endpoint of a Service.
    pub(crate) fn endpoints<'a>(
        &'a self,
        service: &'a Value,
    ) -> impl Iterator<Item = (Ipv4Addr, &'a Value, &'a [Value])> {
        let is_own = |slice: &&Value| {
            slice.namespace() == service.namespace()
                && slice["metadata"]["labels"]["kubernetes.io/service-name"] == service.name()
        };
        self.slices.all().filter(is_own).flat_map(|slice| {
            slice["endpoints"]
                .items()
                .iter()
                .filter_map(|it| Some((it["addresses"][0].text().parse().ok()?, it, slice["ports"].items())))
        })
    }

    fn route(&self, service: &Value, port: &Value) -> Option<ServicePort> {
        let backends = |is_usable: fn(&Value) -> bool| -> BTreeSet<SocketAddrV4> {
            let usable =
                self.endpoints(service).filter(|(_, endpoint, _)| is_usable(&endpoint["conditions"]));
            let target = |ports: &[Value]| {
                number_of(ports.iter().find(|it| it["name"].text() == port["name"].text())?)
            };
            usable.filter_map(|(ip, _, ports)| Some(SocketAddrV4::new(ip, target(ports)?))).collect()
        };
        let ready = backends(|it| it["ready"] != false);
        let address = address_of(service);
        let selector = &service["spec"]["selector"];
        if port["protocol"] != "TCP" {
            return None;
        }
        Some(ServicePort {
            host: host_of(service),
            port: number_of(port)?,
            address,
            balancer: balancer_of(service),
            node_port: port["nodePort"].as_u64().and_then(|number| number.try_into().ok()),
            is_for_one_pod: ["statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index"]
                .iter()
                .any(|key| selector[key].is_string()),
            // Without a ready endpoint, terminating ones get the traffic while they still serve (`pkg/proxy/topology.go`).
            backends: if ready.is_empty() && address.is_some() {
                backends(|it| it["serving"] != false && it["terminating"] == true)
            } else {
                ready
            },
        })
    }

    fn wanted_routes(&self) -> BTreeSet<ServicePort> {
        let ports = self
            .services
            .all()
            .flat_map(|service| service["spec"]["ports"].items().iter().map(move |port| (service, port)));
        ports.filter_map(|(service, port)| self.route(service, port)).collect()
    }

    /// Returns the routes that have just come into effect.
    pub(crate) fn step(&mut self, runtime: &mut dyn Runtime, settings: &KubeletSettings) -> Vec<ServicePort> {
        if self.services.step(runtime) | self.slices.step(runtime) {
            self.coming.push_back((runtime.now() + settings.proxy_delay, self.wanted_routes()));
        }
        let mut changed = Vec::new();
        while self.coming.front().is_some_and(|(at, _)| is_due(runtime, *at)) {
            let (at, routes) = self.coming.pop_front().expect("one is due");
            changed.extend(routes.difference(&self.routes).cloned());
            self.routes = routes;
            self.distributes_at = Some(at);
        }
        while self.distributes_at.is_some_and(|at| is_due(runtime, at)) {
            let entrances = self.routes.iter().flat_map(|route| route.entrances(settings.nodes));
            runtime.set_entrances(entrances.map(SocketAddr::V4).collect());
            let translations = self.translations(settings.nodes);
            let is_complete = runtime.distribute(settings.process(API_SERVER), &translations);
            self.distributes_at = (!is_complete).then(|| runtime.now() + SECOND);
        }
        self.report_balancers(runtime);
        changed
    }

    fn translations(&self, nodes: u8) -> Translations {
        let all = self.routes.iter().flat_map(|route| {
            let own = route.address.map(|ip| SocketAddrV4::new(ip, route.port));
            let backends = || route.backends.iter().copied().map(SocketAddr::V4).collect();
            own.into_iter().chain(route.entrances(nodes)).map(move |address| (address.into(), backends()))
        });
        Translations::new(all.collect())
    }

    fn report_balancers(&mut self, runtime: &mut dyn Runtime) {
        self.client.take_reply(runtime);
        let mut unreported =
            self.services.all().filter(|it| it["status"]["loadBalancer"]["ingress"].is_null());
        if let Some((service, ip)) = unreported.find_map(|it| Some((it, balancer_of(it)?)))
            && self.client.is_free(runtime)
        {
            let path =
                format!("/api/v1/namespaces/{}/services/{}/status", service.namespace(), service.name());
            let status = json!({ "status": { "loadBalancer": { "ingress": [{ "ip": ip }] } } });
            self.client.send(runtime, "PATCH", &path, &status);
        }
    }

    /// The fields of Services that could affect a failover, and that the routes do not follow.
    pub(crate) fn omissions(&self, has_outside_clients: bool) -> impl Iterator<Item = String> {
        self.services.all().flat_map(move |service| {
            let spec = &service["spec"];
            let has_datagrams = spec["ports"].items().iter().any(|port| port["protocol"] != "TCP");
            let fields = [
                ("`sessionAffinity`", spec["sessionAffinity"] == "ClientIP"),
                ("`internalTrafficPolicy`", spec["internalTrafficPolicy"] == "Local"),
                ("`externalTrafficPolicy`", spec["externalTrafficPolicy"] == "Local" && has_outside_clients),
                ("`trafficDistribution`", spec["trafficDistribution"].is_string()),
                ("`externalIPs`", spec["externalIPs"].is_array()),
                (
                    "`topology-mode`",
                    service["metadata"]["annotations"]["service.kubernetes.io/topology-mode"] == "Auto",
                ),
                ("a port that is not for TCP", has_datagrams),
            ];
            let used = fields.into_iter().filter(|(_, is_used)| *is_used && address_of(service).is_some());
            used.map(|(field, _)| format!("{field} of the Service {}", service.name()))
        })
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// A Service `db` whose port 80 leads to port 8080 of the pods db-0 and so on, which have these conditions.
    pub(crate) fn services(cluster_ip: &str, conditions: &[Value]) -> Services {
        let endpoint = |(at, it)| json!({ "addresses": [format!("10.244.1.{at}")], "hostname": format!("db-{at}"), "conditions": it });
        let ports = |number| json!([{ "name": "web", "port": number, "protocol": "TCP" }]);
        let service =
            json!({ "metadata": { "name": "db" }, "spec": { "clusterIP": cluster_ip, "ports": ports(80) } });
        let endpoints: Vec<Value> = conditions.iter().enumerate().map(endpoint).collect();
        let slice = json!({ "metadata": { "labels": { "kubernetes.io/service-name": "db" } }, "ports": ports(8080), "endpoints": endpoints });
        let mut all = Services::new(0);
        all.services.objects.insert(String::new(), service.into());
        all.slices.objects.insert(String::new(), slice.into());
        all
    }

    #[test]
    fn terminating_pods_get_connections_only_while_no_pod_is_ready() {
        let all = [
            json!({ "ready": false, "serving": false }),
            json!({ "ready": false, "serving": true, "terminating": true }),
            json!({ "ready": true }),
        ];
        let backends = |count| {
            format!("{:?}", services("10.96.0.9", &all[..count]).wanted_routes().first().unwrap().backends)
        };
        assert_eq!([1, 2, 3].map(backends), ["{}", "{10.244.1.1:8080}", "{10.244.1.2:8080}"]);
    }
}
