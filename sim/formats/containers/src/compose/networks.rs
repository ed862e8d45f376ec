//! Reads the networks of a project, and the names, addresses and ports of its services.

use crate::compose::project::{Attachment, Network, NetworkMode, Port, Service, Subnet};
use crate::compose::values::{distinct, distinct_texts, flag, invalid, parsed, text};
use firedrill_contract::terms::CompactSort;
use firedrill_files::input::Error;
use firedrill_files::input::yaml::Cursor;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};
use std::ops::RangeInclusive;

const DEFAULT: &str = "default";

/// Reads a service's host names, DNS options, ports, and either its networks or its `network_mode`. Having both is an
/// error.
pub(crate) fn add(node: Cursor<'_>, service: &mut Service) -> Result<(), Error> {
    service.hostname = text(node.get("hostname"));
    service.domainname = text(node.get("domainname"));
    service.dns_search = distinct_texts(node.get("dns_search"));
    service.dns_opt = distinct_texts(node.get("dns_opt"));
    service.extra_hosts = extra_hosts(node.get("extra_hosts"))?;
    service.ports = ports(node.get("ports"))?;
    service.expose = ports(node.get("expose"))?;
    let mode = node.get("network_mode");
    let joined = node.get("networks");
    match text(mode).as_deref() {
        None => service.networks = attachments(joined)?,
        Some(_) if joined.fields().next().is_some() => {
            return Err(mode.error("it cannot be combined with `networks`", "remove one of them"));
        }
        Some("host") => service.network_mode = NetworkMode::Host,
        Some("none") => service.network_mode = NetworkMode::None,
        Some("bridge" | DEFAULT) => service.network_mode = NetworkMode::Bridge,
        // A reference to another container is resolved with the dependencies.
        Some(other) if other.contains(':') => {}
        Some(_) => return Err(mode.error("this mode is not supported", "join a network with `networks`")),
    }
    Ok(())
}

fn attachments(joined: Cursor<'_>) -> Result<Vec<Attachment>, Error> {
    let mut all = Vec::new();
    for (key, at) in joined.fields() {
        let priority = parsed(at.get("priority"), "a whole number", |text| text.parse::<i64>().ok())?;
        let aliases = distinct_texts(at.get("aliases"));
        let address = address(at.get("ipv4_address"))?;
        all.push((priority.unwrap_or(0), Attachment { network: key.to_owned(), aliases, address }));
    }
    if all.is_empty() {
        return Ok(vec![Attachment { network: DEFAULT.to_owned(), ..Attachment::default() }]);
    }
    all.compact_sort_by(|a, b| b.0.cmp(&a.0));
    Ok(all.into_iter().map(|(_, attachment)| attachment).collect())
}

fn address(at: Cursor<'_>) -> Result<Option<Ipv4Addr>, Error> {
    parsed(at, "an address such as 172.20.0.5", |text| text.parse().ok())
}

fn extra_hosts(hosts: Cursor<'_>) -> Result<Vec<(String, String)>, Error> {
    let mut all = Vec::new();
    for at in hosts.items() {
        let entry = at.text().unwrap_or_default();
        let (name, addresses) = entry.split_once('=').or(entry.split_once(':')).unwrap_or_default();
        for address in addresses.split(',').map(|address| address.trim_matches(['[', ']'])) {
            if address != "host-gateway" && address.parse::<IpAddr>().is_err() {
                return Err(invalid(at, "a name and an address, such as `db=172.20.0.5`"));
            }
            all.push((name.to_owned(), address.to_owned()));
        }
    }
    Ok(distinct(all, Clone::clone))
}

/// Reads `ports` or `expose` in the short or the long syntax. A range gives one entry for each port, and duplicates are
/// dropped.
fn ports(list: Cursor<'_>) -> Result<Vec<Port>, Error> {
    let mut all = Vec::new();
    for item in list.items() {
        let [host_ip, published, target, protocol] = match item.text() {
            Some(text) => {
                let (numbers, protocol) = text.split_once('/').unwrap_or((text, ""));
                let (before, target) = numbers.rsplit_once(':').unwrap_or(("", numbers));
                let (host_ip, published) = before.rsplit_once(':').unwrap_or(("", before));
                [host_ip, published, target, protocol]
            }
            None => ["host_ip", "published", "target", "protocol"]
                .map(|key| item.get(key).text().unwrap_or_default()),
        };
        let read = |text| {
            range(text).ok_or_else(|| invalid(item, "ports such as 6379, \"6380:6379\" or \"7000-7005\""))
        };
        let targets = read(target)?;
        let mut published =
            (!published.is_empty()).then(|| read(published)).transpose()?.into_iter().flatten();
        item.entry()
            .iter()
            .try_for_each(|entry| entry.ledger().charge_text(8 * targets.len(), &item.place()))?;
        let host_ip = (!host_ip.is_empty())
            .then(|| host_ip.trim_matches(['[', ']']).parse())
            .transpose()
            .map_err(|_| invalid(item, "an address before the ports, such as \"127.0.0.1:6380:6379\""))?;
        let is_udp = protocol.eq_ignore_ascii_case("udp");
        all.extend(targets.map(|target| Port {
            target,
            published: published.next().filter(|port| *port > 0),
            host_ip,
            is_udp,
        }));
    }
    Ok(distinct(all, |port| (port.host_ip, port.published, port.target, port.is_udp)))
}

fn range(text: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    Some(first.parse().ok()?..=last.parse().ok()?).filter(|range| !range.is_empty())
}

/// Returns the networks that the services join, and checks their fixed addresses.
pub(crate) fn definitions(
    root: Cursor<'_>,
    project: &str,
    services: &[Service],
) -> Result<BTreeMap<String, Network>, Error> {
    let mut networks = BTreeMap::new();
    let mut taken = BTreeSet::new();
    let node = |service: &Service| root.get("services").get(&service.name);
    for service in services {
        for Attachment { network: key, address, .. } in &service.networks {
            let at = node(service).get("networks").get(key);
            let defined = root.get("networks").get(key);
            if !defined.exists() && key != DEFAULT {
                return Err(at.error("this network is not defined", "add it to the project's `networks`"));
            }
            let network = match networks.entry(key.clone()) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(definition(root, project, key)?),
            };
            let (Some(address), at) = (address, at.get("ipv4_address")) else { continue };
            if !network.subnet.map_or(network.is_external, |subnet| subnet.contains(*address)) {
                let help = format!("give `{key}` a `subnet` under `ipam.config` that contains it");
                return Err(at.error("this address is not in the subnet of its network", &help));
            }
            if !taken.insert((*address, key)) || service.replicas > 1 {
                return Err(at.error("two containers would have this address", "give each its own"));
            }
        }
    }
    let fixed: BTreeSet<String> = taken.iter().map(|(address, _)| address.to_string()).collect();
    let servers = services.iter().flat_map(|service| node(service).get("dns").items());
    for server in servers.filter(|server| server.peek().is_some_and(|address| fixed.contains(address))) {
        server.reject("names are not forwarded to a DNS server in a container");
    }
    for (_, unused) in root.get("networks").fields().filter(|(key, _)| !networks.contains_key(*key)) {
        unused.ignore("no service joins this network");
    }
    Ok(networks)
}

/// Reads a network's definition, which may be absent for the default network. IPv6 pools are ignored, and a second IPv4
/// subnet is reported as not honoured.
fn definition(root: Cursor<'_>, project: &str, key: &str) -> Result<Network, Error> {
    let at = root.get("networks").get(key);
    let is_external = at.get("external").is_map() || flag(at.get("external"), false)?;
    let usual = if is_external { key.to_owned() } else { format!("{project}_{key}") };
    let mut network = Network {
        name: text(at.get("name")).or(text(at.at("external/name"))).unwrap_or(usual),
        place: if at.exists() { at.place() } else { root.place().at(0) }.into(),
        is_external,
        ..Network::default()
    };
    for pool in at.at("ipam/config").items() {
        if pool.get("subnet").peek().is_some_and(|subnet| subnet.contains(':')) {
            pool.ignore("the containers also reach each other by IPv4");
            continue;
        }
        let own = subnet(pool.get("subnet"))?;
        if network.subnet.is_some() && own.is_some() && network.subnet != own {
            pool.reject("only the first subnet of a network is used");
            continue;
        }
        network.subnet = own.or(network.subnet);
        network.ip_range = subnet(pool.get("ip_range"))?.or(network.ip_range);
        network.gateway = address(pool.get("gateway"))?.or(network.gateway);
    }
    Ok(network)
}

fn subnet(at: Cursor<'_>) -> Result<Option<Subnet>, Error> {
    parsed(at, "a subnet such as 172.20.0.0/24", |text| {
        let (address, prefix) = text.split_once('/')?;
        Some(Subnet::around(address.parse().ok()?, prefix.parse().ok().filter(|prefix| *prefix <= 32)?))
    })
}
