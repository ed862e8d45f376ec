//! Follows the network policies and enforces them, as a network plug-in does. `rules` computes the filter of each pod.

mod rules;

use crate::api::Mirror;
use crate::cluster::Common;
use crate::control_plane::{ADDRESS, API_SERVER};
use crate::object::Object;
use crate::{CLIENTS, Slot};
use firedrill_binary::orchestration::{Dropped, KUBERNETES_STEP, NAME_SERVER_POD, Runtime};
use rules::{Endpoint, Rules};
use serde_json::json;
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};
use std::rc::Rc;

/// A scan of ports must not fill the timeline.
const BLOCKS_MAX: usize = 50;

#[derive(Clone)]
pub(crate) struct Policies {
    pub(crate) policies: Mirror,
    pub(crate) namespaces: Mirror,
    /// The pods from which the present filters were computed. The DNS server is the last one.
    endpoints: Vec<Endpoint>,
    entrances: BTreeSet<Ipv4Addr>,
    /// A sentence for each kind of traffic that was dropped, after whether the clients had sent it.
    pub(crate) blocks: BTreeSet<(bool, String)>,
}

/// A pod of CoreDNS as kubeadm creates it, so that rules can select it.
fn name_server() -> Endpoint {
    let port = |name, protocol| json!({ "name": name, "containerPort": 53, "protocol": protocol });
    let pod = json!({
        "metadata": { "name": "the DNS", "namespace": "kube-system", "labels": { "k8s-app": "kube-dns" } },
        "spec": { "containers": [{ "ports": [port("dns", "UDP"), port("dns-tcp", "TCP")] }] },
    });
    Endpoint { pod: pod.into(), address: NAME_SERVER_POD, node_address: ADDRESS }
}

impl Policies {
    pub(crate) fn new(from: usize) -> Policies {
        Policies {
            policies: Mirror::new(from, "/apis/networking.k8s.io/v1/networkpolicies", ""),
            namespaces: Mirror::new(from, "/api/v1/namespaces", ""),
            endpoints: vec![name_server()],
            entrances: BTreeSet::new(),
            blocks: BTreeSet::new(),
        }
    }

    fn rules(&self) -> Rules<'_> {
        let policies = self.policies.all().collect();
        let namespaces = self.namespaces.all().collect();
        Rules { policies, namespaces, endpoints: &self.endpoints, entrances: &self.entrances }
    }

    /// Must follow the steps of the kubelets, so that a new pod has its filter before its first container starts.
    pub(crate) fn step(&mut self, runtime: &mut dyn Runtime, common: &Common) {
        let Common { settings, slots, services, .. } = common;
        for dropped in runtime.take_dropped() {
            if let Some(block) = self.explain(dropped)
                && self.blocks.len() < BLOCKS_MAX
                && self.blocks.insert(block.clone())
            {
                runtime.note(settings.process(API_SERVER), format!("{KUBERNETES_STEP}{}", block.1));
            }
        }
        let placed = || slots.iter().filter_map(|slot| Some((slot, slot.addresses?)));
        let count = self.endpoints.len() - 1;
        let has_same_pods = placed().count() == count
            && placed().zip(&self.endpoints).all(|((slot, (address, _)), known)| {
                Rc::ptr_eq(&slot.pod, &known.pod) && address == known.address
            });
        let mut entrances: BTreeSet<Ipv4Addr> = BTreeSet::new();
        if settings.has_outside_clients {
            entrances.extend(
                services.routes.iter().flat_map(|it| it.entrances(settings.nodes)).map(|it| *it.ip()),
            );
        }
        let is_same = has_same_pods && self.entrances == entrances;
        if self.policies.step(runtime) | self.namespaces.step(runtime) || !is_same {
            self.entrances = entrances;
            let endpoint = |(slot, (address, node_address)): (&Slot, _)| Endpoint {
                pod: slot.pod.clone(),
                address,
                node_address,
            };
            self.endpoints.splice(..count, placed().map(endpoint));
            let rules = self.rules();
            for ((slot, _), endpoint) in placed().zip(&self.endpoints) {
                runtime.set_filter(slot.first_node, rules.filter_of(endpoint));
            }
        }
    }

    /// Names the policies that have dropped some traffic. It returns `None` if the pod or its policies are gone.
    fn explain(&self, Dropped { from, to, is_inbound, .. }: Dropped) -> Option<(bool, String)> {
        let pod_at = |ip: IpAddr| self.endpoints.iter().find(|it| it.address == ip).map(|it| &*it.pod);
        let is_client = |ip: IpAddr| matches!(ip, IpAddr::V4(ip) if CLIENTS.contains(&ip));
        let name = |ip: IpAddr| match pod_at(ip) {
            Some(pod) => pod.name().to_owned(),
            None if is_client(ip) => "the clients".to_owned(),
            None if ip == ADDRESS => format!("the API server ({ip})"),
            None => ip.to_string(),
        };
        let policies = self.rules().isolating(pod_at(if is_inbound { to.ip() } else { from })?, is_inbound);
        let names = Vec::from_iter(BTreeSet::from_iter(policies.iter().map(|it| it.name())));
        let subject = match names[..] {
            [] => return None,
            [one] => format!("the NetworkPolicy {one} blocks"),
            _ => format!("the NetworkPolicies {} block", names.join(", ")),
        };
        let direction = if is_inbound { "ingress" } else { "egress" };
        let text =
            format!("{subject} {direction} from {} to port {} of {}", name(from), to.port(), name(to.ip()));
        Some((is_client(from), text))
    }

    /// The DNS server has no filter of its own.
    pub(crate) fn omissions(&self) -> Vec<String> {
        let server = &self.endpoints.last().expect("the name server is always there").pod;
        let policies = self.rules().isolating(server, true);
        policies.iter().map(|it| format!("the NetworkPolicy {} for the pods of CoreDNS", it.name())).collect()
    }
}
