//! Chooses the Service through which the clients reach the servers that the discovery has chosen for them.

use super::Config;
use super::readiness::ROUND;
use super::start::cluster_of;
use crate::discovery::HOW_TO_UPDATE;
use crate::discovery::watch::{Formation, Route, Server, Service, Services, Watch};
use firedrill_clients::{Action, Address, Failure, Operation, Request, SessionSettings};
use firedrill_engine::topology::NodeRole;
use firedrill_kubelet::control_plane::KUBECTL;
use firedrill_kubelet::object::Object;
use firedrill_kubelet::{Cluster, ServicePort};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddrV4};
use std::time::Duration;

/// An operator or a sidecar may take this long to give the primary the label that a Service selects.
const PATIENCE: Duration = Duration::from_secs(30);
/// Each connection to a Service reaches a random pod. After so many for each pod, one search in 3,000 has missed the primary.
const ROUNDS_FOR_PRIMARY: usize = 8;

/// The names by which a server may call a pod: those in its subdomain and those of Services for it alone, in every length.
pub(super) fn names_of(cluster: &Cluster, pod: &Value) -> Vec<String> {
    let is_own = |route: &&ServicePort| {
        route.is_for_one_pod && route.backends.iter().any(|to| pod["status"]["podIP"] == to.ip().to_string())
    };
    let in_subdomain =
        format!("{}.{}.{}.svc.cluster.local", pod.name(), pod["spec"]["subdomain"].text(), pod.namespace());
    let all: BTreeSet<&String> =
        cluster.routes().iter().filter(is_own).map(|route| &route.host).chain([&in_subdomain]).collect();
    all.into_iter()
        .flat_map(|name| {
            name.match_indices('.').map(|(at, _)| at).chain([name.len()]).map(|end| name[..end].to_owned())
        })
        .collect()
}

fn is_exposed(route: &ServicePort) -> bool {
    route.balancer.is_some() || route.node_port.is_some()
}

fn pod_address(cluster: &Cluster, server: &Server) -> Option<SocketAddrV4> {
    let slot = cluster.slots().iter().rfind(|slot| slot.first_node <= server.node)?;
    Some(SocketAddrV4::new(slot.pod["status"]["podIP"].text().parse().ok()?, server.port))
}

/// Returns the Services of the routers, if each has its own and none leads to all. Memgraph's chart has no other.
fn of_each_router(cluster: &Cluster, formation: &Formation) -> Option<Vec<Address>> {
    let routers = formation.with_role(NodeRole::Arbiter);
    let own = |router: &Server| {
        let backends = BTreeSet::from([pod_address(cluster, router)?]);
        let route = cluster.routes().iter().find(|route| route.backends == backends)?;
        Some(Address { host: route.host.clone(), port: route.port })
    };
    let applies = formation.route == Route::Routers
        && !cluster.settings().has_outside_clients
        && leading_to(cluster, &routers).is_none();
    applies.then(|| routers.iter().map(own).collect())?
}

/// Returns a port that leads to exactly these servers, if possible at a cluster address.
fn leading_to(cluster: &Cluster, servers: &[Server]) -> Option<ServicePort> {
    if servers.is_empty() {
        return None;
    }
    let address = |server: &Server| pod_address(cluster, server);
    let wanted: BTreeSet<SocketAddrV4> = servers.iter().map(address).collect::<Option<_>>()?;
    // A chart without failovers pins its Service to the primary's pod. Where each pod has such a Service, they only give addresses.
    let mut pinned =
        cluster.routes().iter().filter(|route| route.is_for_one_pod).flat_map(|route| &route.backends);
    let is_only_pinned = pinned.all(|to| wanted.iter().any(|own| own.ip() == to.ip()));
    cluster
        .routes()
        .iter()
        .filter(|route| route.backends == wanted && (is_only_pinned || !route.is_for_one_pod))
        .filter(|route| !cluster.settings().has_outside_clients || is_exposed(route))
        .min_by_key(|route| (route.is_for_one_pod, route.address.is_none()))
        .cloned()
}

/// Returns the port that an application would use.
fn usual_port(cluster: &Cluster, formation: &Formation) -> Option<ServicePort> {
    let data = formation.with_role(NodeRole::Data);
    let candidates = match formation.route {
        Route::Proxies => vec![formation.with_role(NodeRole::Proxy)],
        Route::Sentinels | Route::Routers => vec![formation.with_role(NodeRole::Arbiter)],
        _ => {
            vec![data.iter().filter(|server| Some(server.node) == formation.primary).cloned().collect(), data]
        }
    };
    candidates.iter().find_map(|servers| leading_to(cluster, servers))
}

fn short_host(route: &ServicePort) -> &str {
    route.host.trim_end_matches(".svc.cluster.local").trim_end_matches(".default")
}

fn name_of(route: &ServicePort) -> String {
    format!("{}:{}", short_host(route), route.port)
}

/// Returns the name of each Service that has a cluster address.
pub(super) fn by_address(cluster: &Cluster) -> BTreeMap<IpAddr, String> {
    cluster.routes().iter().filter_map(|it| Some((it.address?.into(), short_host(it).to_owned()))).collect()
}

/// Each attempt may reach another pod, so a client makes as many as it would with the addresses of the pods.
fn addresses_of(route: &ServicePort, config: &Config) -> Vec<Address> {
    if !config.outside_clients {
        return vec![Address { host: route.host.clone(), port: route.port }; route.backends.len()];
    }
    let entrances = route.entrances(config.nodes).take(if route.balancer.is_some() { 1 } else { usize::MAX });
    let all = Vec::from_iter(entrances.map(|it| Address { host: it.ip().to_string(), port: it.port() }));
    all.iter().cycle().take(all.len().max(route.backends.len())).cloned().collect()
}

/// Returns the Services through which the clients could read.
pub(super) fn for_reads(cluster: &Cluster, formation: &Formation, config: &Config) -> Services {
    let service = |route: &ServicePort| {
        let inside = Address { host: route.host.clone(), port: route.port };
        let address = match config.outside_clients {
            true => addresses_of(route, config).into_iter().next()?,
            false => Address {
                host: route.host.trim_end_matches(".svc.cluster.local").to_owned(),
                port: route.port,
            },
        };
        Some(Service {
            inside,
            address,
            backends: route.backends.clone(),
            only_names_pods: route.is_for_one_pod || route.address.is_none(),
            takes_writes_of_clients: formation.service == Some(name_of(route)),
        })
    };
    let reachable = cluster.routes().iter().filter(|route| !config.outside_clients || is_exposed(route));
    Services { all: reachable.filter_map(service).collect(), are_clients_outside: config.outside_clients }
}

/// Writes once from where the clients will be.
fn write(watch: &mut Watch<'_>, client: &SessionSettings, config: &Config) -> Result<(), Failure> {
    watch.write(client)?;
    if !config.outside_clients {
        return Ok(());
    }
    let write = Operation { key: "firedrill-outside".to_owned(), action: Action::Write("1".to_owned()) };
    let from = cluster_of(watch.world).settings().process(KUBECTL);
    watch.world.request_exactly(from, client.clone(), Request::Perform(write)).map(drop).map_err(|mut failure| {
        failure.reason += ". The write succeeds from inside the cluster, so a server names an address that only pods can reach. Let it \
            announce a node port or a load balancer, or leave out the setting `outside_clients`";
        failure
    })
}

/// Returns the assumption about the place of the clients, if a Service leaves a choice.
pub(super) fn place_of_clients(cluster: &Cluster, config: &Config) -> Option<String> {
    let is_chosen = |route: &&ServicePort| config.service.as_ref() == Some(&name_of(route));
    match config.outside_clients {
        true => Some("the clients are outside the cluster, and a load balancer sends their connections straight to the pods".to_owned()),
        false => cluster.routes().iter().filter(is_chosen).any(is_exposed).then(|| {
            "the clients are inside the cluster, although their Service is open to the outside (the setting `outside_clients` moves them)".to_owned()
        }),
    }
}

/// Sends the clients through the Service that the discovery has chosen, or chooses one in the discovery itself.
pub(super) fn choose(
    watch: &mut Watch<'_>,
    formation: &mut Formation,
    config: &Config,
) -> Result<(), String> {
    if config.service.is_none()
        && let Some(servers) = of_each_router(cluster_of(watch.world), formation)
        && let Some(client) = &mut formation.client
    {
        client.servers = servers;
        return Ok(());
    }
    if matches!(formation.route, Route::Hinted | Route::Application)
        || config.has_stored_roles() && config.service.is_none()
    {
        return Ok(());
    }
    let deadline = watch.world.now() + config.proxy_delay.0 + PATIENCE;
    let has_one_writable = formation.has_one_writable_node();
    let mut failure = None;
    while watch.world.wait(ROUND) && watch.world.now() < deadline {
        let cluster = cluster_of(watch.world);
        let found = match &config.service {
            Some(name) => cluster
                .routes()
                .iter()
                .find(|route| name_of(route) == *name && !route.backends.is_empty())
                .cloned(),
            None => usual_port(cluster, formation),
        };
        let (Some(route), Some(client)) = (found, &mut formation.client) else { continue };
        client.servers = addresses_of(&route, config);
        if has_one_writable && route.backends.len() > 1 {
            client.servers = vec![client.servers.clone(); ROUNDS_FOR_PRIMARY].concat();
        }
        let name = formation.service.insert(name_of(&route));
        let Err(why) = write(watch, client, config) else { return Ok(()) };
        failure = Some(format!("clients cannot write through the Service {name}: {}", why.reason));
    }
    let missing = config
        .service
        .as_ref()
        .map(|name| format!("the Service {name} leads to no pod. If it has changed, {HOW_TO_UPDATE}"));
    let closed = config.outside_clients.then(|| {
        "no Service of the type NodePort or LoadBalancer leads to the servers that clients need: add one, or leave out the setting `outside_clients`".to_owned()
    });
    formation.bypassed.push(
        "no Service leads to the servers that clients need, so they connect to the pods themselves (the annotation `firedrill/hints: \"{client: {protocol: NAME, servers: [SERVICE:PORT]}}\"` names one)".to_owned(),
    );
    failure.or(missing).or(closed).map_or(Ok(()), Err)
}
