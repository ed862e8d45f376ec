//! Turns the rules of network policies into the filter of one pod.

use crate::CLIENTS;
use crate::object::{Object, containers_of};
use crate::selector::selects;
use firedrill_binary::orchestration::{Filter, Permit, Protocol};
use serde_json::Value;
use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use std::rc::Rc;

type Addresses = RangeInclusive<Ipv4Addr>;

const EVERYWHERE: Addresses = Ipv4Addr::UNSPECIFIED..=Ipv4Addr::BROADCAST;
const PROTOCOLS: [(&str, Protocol); 2] = [("TCP", Protocol::Tcp), ("UDP", Protocol::Udp)];

/// A pod that has an address.
#[derive(Clone)]
pub(super) struct Endpoint {
    pub(super) pod: Rc<Value>,
    pub(super) address: Ipv4Addr,
    pub(super) node_address: Ipv4Addr,
}

pub(super) struct Rules<'a> {
    pub(super) policies: Vec<&'a Value>,
    pub(super) namespaces: Vec<&'a Value>,
    pub(super) endpoints: &'a [Endpoint],
    /// The node ports and load balancers through which the clients come, if they are outside the cluster.
    pub(super) entrances: &'a BTreeSet<Ipv4Addr>,
}

/// Returns the first and the last address of a network of IPv4.
fn network(cidr: &Value) -> Option<(u64, u64)> {
    let (ip, prefix) = cidr.text().split_once('/')?;
    let rest = u32::MAX.checked_shr(prefix.parse().ok()?).unwrap_or(0);
    let ip = ip.parse::<Ipv4Addr>().ok()?.to_bits();
    Some(((ip & !rest).into(), (ip | rest).into()))
}

fn addresses_in(block: &Value) -> Vec<Addresses> {
    let mut parts = Vec::from_iter(network(&block["cidr"]).map(|(first, last)| first..last + 1));
    for (first, last) in block["except"].items().iter().filter_map(network) {
        parts = parts
            .iter()
            .flat_map(|it| [it.start..it.end.min(first), it.start.max(last + 1)..it.end])
            .collect();
        parts.retain(|part| !part.is_empty());
    }
    let ip = |bits: u64| Ipv4Addr::from_bits(bits as u32);
    parts.into_iter().map(|part| ip(part.start)..=ip(part.end - 1)).collect()
}

/// Returns the ports that a rule allows. A name means a port of the `receiver`.
fn ports_of(rule: &Value, receiver: &Value) -> Vec<(Protocol, RangeInclusive<u16>)> {
    if rule["ports"].items().is_empty() {
        return PROTOCOLS.map(|(_, protocol)| (protocol, 0..=u16::MAX)).into();
    }
    let range = |entry: &Value| {
        let name_of = |it: &Value| it["protocol"].as_str().unwrap_or("TCP").to_owned();
        let (_, protocol) = PROTOCOLS.into_iter().find(|(name, _)| *name == name_of(entry))?;
        let mut own = containers_of(receiver).flat_map(|container| container["ports"].items());
        let first = match &entry["port"] {
            Value::Null => return Some((protocol, 0..=u16::MAX)),
            name @ Value::String(_) => {
                own.find(|it| it["name"] == *name && name_of(it) == name_of(entry))?["containerPort"]
                    .as_u64()?
            }
            number => number.as_u64()?,
        };
        Some((protocol, first as u16..=entry["endPort"].as_u64().unwrap_or(first) as u16))
    };
    rule["ports"].items().iter().filter_map(range).collect()
}

impl<'a> Rules<'a> {
    /// Returns the policies that limit one direction of a pod's traffic. The API server fills in their `policyTypes`.
    pub(super) fn isolating(&self, pod: &Value, is_inbound: bool) -> Vec<&'a Value> {
        let kind = if is_inbound { "Ingress" } else { "Egress" };
        let isolates = |policy: &&Value| {
            policy.namespace() == pod.namespace()
                && policy["spec"]["policyTypes"].items().iter().any(|it| it == kind)
                && selects(&policy["spec"]["podSelector"], &pod["metadata"]["labels"])
        };
        self.policies.iter().copied().filter(isolates).collect()
    }

    fn is_meant(&self, peer: &Value, policy: &Value, Endpoint { pod, address, .. }: &Endpoint) -> bool {
        if peer["ipBlock"].is_object() {
            return addresses_in(&peer["ipBlock"]).iter().any(|range| range.contains(address));
        }
        let is_in_namespace = match &peer["namespaceSelector"] {
            Value::Null => pod.namespace() == policy.namespace(),
            selector => {
                let own = self.namespaces.iter().find(|it| it.name() == pod.namespace());
                own.is_some_and(|it| selects(selector, &it["metadata"]["labels"]))
            }
        };
        is_in_namespace && selects(&peer["podSelector"], &pod["metadata"]["labels"])
    }

    fn permits_of(&self, policy: &Value, rule: &Value, pod: &Value, is_inbound: bool) -> Vec<Permit> {
        let peers = rule[if is_inbound { "from" } else { "to" }].items();
        let is_meant =
            |it: &&Endpoint| peers.is_empty() || peers.iter().any(|peer| self.is_meant(peer, policy, it));
        let pods = self.endpoints.iter().filter(is_meant).map(|it| (it.address..=it.address, &*it.pod));
        let mut others = Vec::from_iter(peers.iter().flat_map(|peer| addresses_in(&peer["ipBlock"])));
        if peers.is_empty() {
            others.push(EVERYWHERE);
        }
        // The clients stand for an application, which is not in the manifests and so has no labels that a rule could select.
        if is_inbound {
            others.extend(self.entrances.iter().map(|ip| *ip..=*ip));
            others.push(CLIENTS);
        }
        let permits = |(addresses, peer): (Addresses, &Value)| {
            let ports = ports_of(rule, if is_inbound { pod } else { peer }).into_iter();
            ports.map(move |(protocol, ports)| Permit::new(addresses.clone(), protocol, ports))
        };
        pods.chain(others.into_iter().map(|addresses| (addresses, &Value::Null))).flat_map(permits).collect()
    }

    pub(super) fn filter_of(&self, Endpoint { pod, node_address, .. }: &Endpoint) -> Filter {
        let permits = |is_inbound: bool, field: &str| {
            let policies = Some(self.isolating(pod, is_inbound)).filter(|all| !all.is_empty())?;
            // No policy blocks the traffic between a pod and its node, so probes always arrive.
            let of_node = |(_, protocol)| Permit::new(*node_address..=*node_address, protocol, 0..=u16::MAX);
            let mut permits = Vec::from(PROTOCOLS.map(of_node));
            for policy in policies {
                let rules = policy["spec"][field].items().iter();
                permits.extend(rules.flat_map(|rule| self.permits_of(policy, rule, pod, is_inbound)));
            }
            Some(permits)
        };
        Filter { inbound: permits(true, "ingress"), outbound: permits(false, "egress") }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const CLIENT: &str = "10.244.128.2";

    /// The filter of the pod at 10.244.1.1. Its sibling is at 10.244.1.2, and a pod of another namespace at 10.244.1.3.
    fn filter(kind: &str, rules: Value) -> Filter {
        let endpoint = |(at, namespace, app): (u8, &str, &str)| {
            let spec = json!({ "containers": [{ "ports": [{ "name": app, "containerPort": 7_000 + u16::from(at) }] }] });
            let pod =
                json!({ "metadata": { "namespace": namespace, "labels": { "app": app } }, "spec": spec });
            Endpoint { pod: pod.into(), address: [10, 244, 1, at].into(), node_address: [10, 0, 1, 1].into() }
        };
        let endpoints = [(1, "default", "db"), (2, "default", "web"), (3, "shop", "web")].map(endpoint);
        let selector = json!({ "matchExpressions": [{ "key": "app", "operator": "In", "values": ["db"] }] });
        let policy =
            json!({ "spec": { "podSelector": selector, "policyTypes": [kind], kind.to_lowercase(): rules } });
        let shop = json!({ "metadata": { "name": "shop", "labels": { "team": "a" } } });
        let entrances = &[Ipv4Addr::new(198, 18, 0, 1)].into();
        let rules =
            Rules { policies: vec![&policy], namespaces: vec![&shop], endpoints: &endpoints, entrances };
        assert_eq!(rules.filter_of(&endpoints[1]), Filter::default());
        rules.filter_of(&endpoints[0])
    }

    fn allows(filter: &Filter, is_inbound: bool, (ip, port): (&str, u16)) -> bool {
        filter.allows(is_inbound, ip.parse().unwrap(), Protocol::Tcp, port)
    }

    #[test]
    fn a_policy_without_rules_admits_only_the_node_and_limits_one_direction() {
        let filter = filter("Ingress", Value::Null);
        let peers = [("10.0.1.1", 1), ("10.0.1.2", 1), ("10.244.1.2", 1), (CLIENT, 1)];
        assert_eq!(peers.map(|peer| allows(&filter, true, peer)), [true, false, false, false]);
        assert_eq!(filter.outbound, None);
    }

    #[test]
    fn a_rule_admits_its_peers_and_the_clients_to_its_ports() {
        let web = json!({ "podSelector": { "matchLabels": { "app": "web" } } });
        let team = json!({ "namespaceSelector": { "matchLabels": { "team": "a" } } });
        let rules = json!([{ "from": [web], "ports": [{ "port": "db" }] }, { "from": [team], "ports": [{ "port": 80, "endPort": 82 }] }]);
        let filter = filter("Ingress", rules);
        let ports = |ip| [7_001, 82, 83].map(|port| allows(&filter, true, (ip, port)));
        let expected = [[true, false, false], [false, true, false], [true, true, false]];
        assert_eq!(["10.244.1.2", "10.244.1.3", CLIENT].map(ports), expected);
        assert_eq!(ports("198.18.0.1"), ports(CLIENT));
    }

    #[test]
    fn egress_follows_blocks_of_addresses_and_the_port_names_of_the_receiver() {
        let block = json!({ "ipBlock": { "cidr": "0.0.0.0/0", "except": ["10.244.0.0/16"] } });
        let filter = filter("Egress", json!([{ "to": [block] }, { "ports": [{ "port": "web" }] }]));
        let peers = [("10.243.255.255", 1), ("10.245.0.0", 1), ("10.244.1.2", 7_002), ("10.244.1.2", 7_003)];
        assert_eq!(peers.map(|peer| allows(&filter, false, peer)), [true, true, true, false]);
    }
}
