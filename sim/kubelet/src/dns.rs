//! Answers look-ups as the plug-ins `kubernetes` and `cache` of CoreDNS do. No name outside the cluster exists.

use crate::object::Object;
use crate::services::{Services, address_of, host_of, number_of};
use firedrill_binary::orchestration::{NAME_SERVER, Record};
use serde_json::Value;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Duration;

#[derive(Clone, Default)]
pub(crate) struct Dns {
    /// The answers with the times at which they expire. A name without records does not exist, which is cached too.
    cache: BTreeMap<String, (Duration, Vec<Record>)>,
}

impl Dns {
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
    let (host, mut zone) = (host_of(service), Vec::new());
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
        let (address, server) = (
            Record::Address([10, 244, 1, 0].into()),
            Record::Service { target: FIRST.to_owned(), port: 8080 },
        );
        assert_eq!(records_of(&headless, "db.default.svc.cluster.local"), [address.clone(), server.clone()]);
        assert_eq!(records_of(&headless, FIRST), [address]);
        assert_eq!(records_of(&headless, "_web._tcp.db.default.svc.cluster.local"), [server]);
        assert_eq!(records_of(&headless, "0.1.244.10.in-addr.arpa"), [Record::Pointer(FIRST.to_owned())]);
        assert_eq!(records_of(&headless, "db-1.db.default.svc.cluster.local"), []);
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
