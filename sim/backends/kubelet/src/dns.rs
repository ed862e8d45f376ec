//! Answers lookups as the plug-ins `kubernetes` and `cache` of CoreDNS do. No name outside the cluster exists.

use crate::KubeletSettings;
use crate::object::Object;
use crate::services::{Services, address_of, host_of, number_of};
use firedrill_binary::orchestration::{NAME_SERVER, Record};
use serde_json::Value;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Duration;

/// A pod tolerates a node that is not ready for this long by default. Its replacement then runs on another node.
const EVICTION: Duration = Duration::from_secs(300);

#[derive(Clone, Default)]
pub(crate) struct Dns {
    /// The time since which the control plane knows that a node is not ready, by the node's number.
    unready_since: BTreeMap<u8, Duration>,
    /// The answers with the times at which they expire. A name without records does not exist, which is cached too.
    cache: BTreeMap<String, (Duration, Vec<Record>)>,
}

impl Dns {
    pub(crate) fn note_node(&mut self, number: u8, is_ready: bool, now: Duration) {
        match is_ready {
            true => _ = self.unready_since.remove(&number),
            false => _ = self.unready_since.entry(number).or_insert(now),
        }
    }

    /// Returns the number of the node whose pod of CoreDNS gets a lookup, or `None` for a pod on none of the nodes that can be lost.
    pub(crate) fn node_for(
        &self,
        settings: &KubeletSettings,
        placement: u64,
        choice: u64,
        now: Duration,
    ) -> Option<u8> {
        let count = u64::from(settings.nodes);
        let placed =
            (0..count.min(settings.dns_pods.into())).map(|at| ((placement % count + at) % count) as u8 + 1);
        let endpoint = |node: u8| match self.unready_since.get(&node).map(|since| now - *since) {
            Some(time) if time >= EVICTION => Some(None),
            Some(time) if time >= settings.proxy_delay => None,
            _ => Some(Some(node)),
        };
        match &Vec::from_iter(placed.clone().filter_map(endpoint))[..] {
            [] => placed.min(),
            endpoints => endpoints[(choice % endpoints.len() as u64) as usize],
        }
    }

    pub(crate) fn look_up(
        &mut self,
        services: &Services,
        name: &str,
        now: Duration,
        lifetime: Duration,
    ) -> Option<Vec<Record>> {
        self.cache.retain(|_, (expiry, _)| *expiry > now);
        let (_, records) =
            self.cache.entry(name.to_owned()).or_insert_with(|| (now + lifetime, records_of(services, name)));
        Some(records.clone()).filter(|records| !records.is_empty())
    }
}

fn records_of(services: &Services, name: &str) -> Vec<Record> {
    let alias = services
        .services
        .all()
        .find(|service| service["spec"]["type"] == "ExternalName" && host_of(service) == name);
    let name = alias.map_or(name, |service| service["spec"]["externalName"].text().trim_end_matches('.'));
    match name.split('.').collect::<Vec<_>>()[..] {
        ["kube-dns", "kube-system", "svc", "cluster", "local"] => vec![Record::Address(NAME_SERVER)],
        [ip, _, "pod", "cluster", "local"] => {
            Vec::from_iter(ip.replace('-', ".").parse().map(Record::Address))
        }
        _ => {
            let related = services
                .services
                .all()
                .filter(|service| name.ends_with(".arpa") || name.ends_with(&host_of(service)));
            related
                .flat_map(|service| zone_of(services, service))
                .filter(|(own, _)| own == name)
                .map(|(_, record)| record)
                .collect()
        }
    }
}

/// Returns all records that a Service causes, with their names.
fn zone_of(services: &Services, service: &Value) -> Vec<(String, Record)> {
    let host = host_of(service);
    let mut zone = Vec::new();
    let mut add = |target: String, ip: Ipv4Addr, ports: Option<&[Value]>| {
        zone.push((target.clone(), Record::Address(ip)));
        zone.push((
            format!("{}.in-addr.arpa", Ipv4Addr::from(ip.to_bits().swap_bytes())),
            Record::Pointer(target.clone()),
        ));
        zone.extend((ports.is_some() && target != host).then(|| (host.clone(), Record::Address(ip))));
        for port in ports.into_iter().flatten() {
            let record = Record::Service { target: target.clone(), port: number_of(port).unwrap_or(0) };
            zone.push((
                format!("_{}._{}.{host}", port["name"].text(), port["protocol"].text().to_lowercase()),
                record.clone(),
            ));
            zone.push((host.clone(), record));
        }
    };
    address_of(service)
        .into_iter()
        .for_each(|ip| add(host.clone(), ip, Some(service["spec"]["ports"].items())));
    // With `publishNotReadyAddresses`, the controller marks all endpoints as ready.
    for (ip, endpoint, ports) in
        services.endpoints(service).filter(|(_, it, _)| it["conditions"]["ready"] != false)
    {
        let label =
            endpoint["hostname"].as_str().map_or_else(|| ip.to_string().replace('.', "-"), str::to_owned);
        add(format!("{label}.{host}"), ip, address_of(service).is_none().then_some(ports));
    }
    zone
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SECOND;
    use crate::services::tests::services;
    use serde_json::json;

    const FIRST: &str = "db-0.db.default.svc.cluster.local";

    #[test]
    fn a_headless_service_names_only_its_ready_pods() {
        let headless = services("None", &[json!({ "ready": true }), json!({ "ready": false })]);
        let address = Record::Address([10, 244, 1, 0].into());
        let server = Record::Service { target: FIRST.to_owned(), port: 8080 };
        assert_eq!(records_of(&headless, "db.default.svc.cluster.local"), [address.clone(), server.clone()]);
        assert_eq!(records_of(&headless, FIRST), [address]);
        assert_eq!(records_of(&headless, "_web._tcp.db.default.svc.cluster.local"), [server]);
        assert_eq!(records_of(&headless, "0.1.244.10.in-addr.arpa"), [Record::Pointer(FIRST.to_owned())]);
        assert_eq!(records_of(&headless, "db-1.db.default.svc.cluster.local"), []);
    }

    #[test]
    fn a_node_gets_look_ups_until_it_is_known_to_be_lost() {
        let mut dns = Dns::default();
        let mut settings = KubeletSettings::new(0, (3, 3), Box::new(|_| Err(String::new())));
        assert_eq!(dns.node_for(&settings, 2, 0, SECOND), None);
        settings.dns_pods = 2;
        settings.proxy_delay = SECOND;
        dns.note_node(3, false, SECOND * 50);
        let nodes = |at: u32| [0, 1].map(|choice| dns.node_for(&settings, 2, choice, SECOND * at));
        assert_eq!([50, 51, 350].map(nodes), [[Some(3), Some(1)], [Some(1), Some(1)], [None, Some(1)]]);
    }

    #[test]
    fn a_missing_name_stays_missing_until_its_answer_expires() {
        let mut dns = Dns::default();
        let exists = |(at, is_ready)| {
            dns.look_up(&services("None", &[json!({ "ready": is_ready })]), FIRST, SECOND * at, SECOND * 5)
                .is_some()
        };
        assert_eq!([(0, false), (4, true), (5, true), (9, false)].map(exists), [false, false, true, true]);
    }
}
