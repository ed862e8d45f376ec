//! Counts the members of Patroni's store, and finds their machines.

use crate::Error;
use crate::translation::deployment::Deployment;
use crate::translation::deployment::machines::{Hosts, Machines, host_and_port, hosts_of};
use firedrill_contract::terms::CompactSort;
use firedrill_files::input::yaml::Cursor;
use firedrill_protocols::redis::config::access::is_loopback;

const ASSUMED_MEMBERS: usize = 3;

/// Every member costs a real program.
const MEMBERS_MAX: usize = 9;

/// Returns the addresses in the section of a store. The addresses of proxies tell nothing about the members.
fn addresses(section: Cursor<'_>) -> Vec<&str> {
    fn list(value: Cursor<'_>) -> Vec<&str> {
        let texts = value.peek().into_iter().chain(value.items().filter_map(Cursor::peek));
        texts.flat_map(|text| text.split(',')).map(str::trim).filter(|text| !text.is_empty()).collect()
    }
    if section.get("proxy").exists() || section.get("use_proxies").peek_bool() == Some(true) {
        return Vec::new();
    }
    let of_raft = [list(section.get("self_addr")), list(section.get("partner_addrs"))].concat();
    let given = ["url", "hosts", "host"].map(|key| list(section.get(key)));
    let addresses = given.into_iter().find(|addresses| !addresses.is_empty()).unwrap_or(of_raft);
    // A variable may stand for any number of members.
    if matches!(addresses[..], [only] if only.starts_with(['$', '{'])) { Vec::new() } else { addresses }
}

/// The members that the files name, each with its port.
#[derive(Default)]
struct Named {
    /// The members that a node reaches on its own machine.
    local: Vec<(usize, Option<u16>)>,
    remote: Vec<(Hosts, Option<u16>)>,
}

impl Named {
    fn of(name: &str, files: &[Cursor<'_>], nodes: &[usize]) -> Named {
        let mut named = Named::default();
        for (file, node) in files.iter().zip(nodes) {
            let addresses = addresses(file.get(name));
            let is_local = |address: &&str| is_loopback(host_and_port(address).0);
            // A test setup on one computer uses only loopback addresses, so they do not show which members share a machine.
            let is_trial = addresses.iter().copied().filter(is_local).count() > 1
                || file.at("restapi/connect_address").peek().iter().any(is_local);
            for address in &addresses {
                let (hosts, port) = (hosts_of(address), host_and_port(address).1.or(Some(2379)));
                match is_local(address) && !is_trial {
                    true if files.len() == 1 && addresses.len() == 1 => {
                        named.local.extend(nodes.iter().map(|node| (*node, port)))
                    }
                    true => named.local.push((*node, port)),
                    // The address then only tells this member from the others. Without dots, it is not taken for a name with a domain.
                    false if hosts.is_empty() => named.remote.push((vec![address.replace('.', " ")], port)),
                    false => named.remote.push((hosts, port)),
                }
            }
        }
        named
    }
}

/// Returns the machine of each member of the store in the section `name`. `nodes` has the machines of Patroni, in the order of the files.
pub(super) fn of_listed(
    name: &str,
    files: &[Cursor<'_>],
    (machines, nodes): (&mut Machines, &[usize]),
    found: &mut Deployment,
) -> Result<Vec<usize>, Error> {
    let Named { local: mut members, remote } = Named::of(name, files, nodes);
    let too_many = || {
        let what = format!("more than {MEMBERS_MAX} members of the store are not simulated");
        files[0].place().error(&what, "list fewer of them")
    };
    if remote.len() > MEMBERS_MAX * files.len() {
        return Err(too_many());
    }
    let (hosts, ports): (Vec<Hosts>, Vec<Option<u16>>) = remote.into_iter().unzip();
    let (placed, is_assumed) = machines.beside(nodes, &hosts);
    members.extend(placed.into_iter().zip(ports));
    members.compact_sort();
    members.dedup();
    if is_assumed {
        let assumed = "further members of the store run beside the nodes whose files are missing";
        found.assumed.push(format!("{assumed} (give the file of each node)"));
    }
    match members.len() {
        0 => return Ok(assumed(None, machines, found)),
        1 => found
            .assumed
            .push(format!("the store has 1 member: the files name no other (list all in {name}.hosts)")),
        count if count > MEMBERS_MAX => return Err(too_many()),
        count => found.used.push(format!("{count} members of the store")),
    }
    if members.iter().all(|(machine, _)| !nodes.contains(machine)) {
        found.assumed.push("the store shares no machine with Patroni: their addresses differ".to_owned());
    }
    Ok(members.into_iter().map(|(machine, _)| machine).collect())
}

/// Returns the machines of a store whose size the files do not state. They may tell the machine of its `first` member.
pub(super) fn assumed(first: Option<usize>, machines: &mut Machines, found: &mut Deployment) -> Vec<usize> {
    let which = if first.is_some() { "two of them " } else { "" };
    found.assumed.push(format!("the store has {ASSUMED_MEMBERS} members, {which}on machines of their own"));
    first.into_iter().chain(std::iter::repeat_with(|| machines.add(&[]))).take(ASSUMED_MEMBERS).collect()
}
