//! Finds the processes that share a machine, by the addresses and names that the files give them.

use firedrill_files::input::unknown;
use firedrill_protocols::redis::config::access::is_loopback;
use std::net::IpAddr;

/// The addresses and names of one machine. The list is empty if the files have none.
pub(crate) type Hosts = Vec<String>;

/// The machines that are known so far. Each is identified by its position.
#[derive(Debug, Default)]
pub(crate) struct Machines(Vec<Hosts>);

/// Splits `host`, `host:port` or a URL into its host and its port.
pub(crate) fn host_and_port(address: &str) -> (&str, Option<u16>) {
    let address = address.trim().rsplit("//").next().unwrap_or_default();
    let address = address.split('/').next().unwrap_or_default().rsplit('@').next().unwrap_or_default();
    let (host, port) = match address.rsplit_once(':') {
        Some((host, port)) if address.parse::<IpAddr>().is_err() && !address.ends_with(']') => {
            (host, port.parse().ok())
        }
        _ => (address, None),
    };
    (host.trim_matches(['[', ']']), port)
}

/// Returns the hosts that identify a machine. Loopback addresses, wildcards and variables are the same on every machine.
pub(crate) fn identifying<'a>(hosts: impl IntoIterator<Item = &'a str>) -> Hosts {
    let identifies = |host: &&str| {
        let is_open = host.is_empty() || host.contains(['*', '$', '{']) || unknown::is_in(host);
        !is_open && !is_loopback(host) && !host.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified())
    };
    hosts
        .into_iter()
        .map(|host| host.trim_start_matches('-'))
        .filter(identifies)
        .map(str::to_lowercase)
        .collect()
}

/// Returns the host of an address, if it identifies a machine.
pub(crate) fn hosts_of(address: &str) -> Hosts {
    identifying([host_and_port(address).0])
}

/// Whether two hosts are equal, or one is the other with its domain.
fn is_same(one: &str, other: &str) -> bool {
    let is_short_for = |short: &str, long: &str| {
        long.split_once('.').is_some_and(|(first, _)| first == short) && long.parse::<IpAddr>().is_err()
    };
    one == other || is_short_for(one, other) || is_short_for(other, one)
}

/// Whether two lists can show that their machines differ. A name cannot be compared with an address.
fn are_comparable(one: &[String], other: &[String]) -> bool {
    let is_address = |host: &String| host.parse::<IpAddr>().is_ok();
    one.iter().any(|one| other.iter().any(|other| is_address(one) == is_address(other)))
}

impl Machines {
    /// Returns the known machine that has one of these hosts.
    pub fn find(&self, hosts: &[String]) -> Option<usize> {
        self.0.iter().position(|known| known.iter().any(|one| hosts.iter().any(|other| is_same(one, other))))
    }

    /// Adds a machine, even if another one has the same hosts.
    pub fn add(&mut self, hosts: &[String]) -> usize {
        self.0.push(hosts.to_vec());
        self.0.len() - 1
    }

    /// Returns the machine that has one of these hosts, or a new one.
    pub fn of(&mut self, hosts: &[String]) -> usize {
        self.find(hosts).unwrap_or_else(|| self.add(hosts))
    }

    /// Returns the machine of each member of a group, and whether one was assumed. If a member runs beside one of the data `nodes`, the
    /// other members are taken to do so too, as far as no address contradicts that.
    pub fn beside(&mut self, nodes: &[usize], members: &[Hosts]) -> (Vec<usize>, bool) {
        let taken: Vec<usize> = members.iter().filter_map(|hosts| self.find(hosts)).collect();
        let shares = nodes.iter().any(|node| taken.contains(node));
        let mut free: Vec<usize> =
            nodes.iter().copied().filter(|node| shares && !taken.contains(node)).collect();
        let (mut placed, mut is_assumed) = (Vec::new(), false);
        for hosts in members {
            let fitting = free.iter().copied().find(|node| !are_comparable(hosts, &self.0[*node]));
            placed.push(match (self.find(hosts), fitting) {
                (Some(machine), _) => machine,
                (None, Some(node)) => {
                    free.retain(|other| *other != node);
                    self.0[node].extend_from_slice(hosts);
                    is_assumed = true;
                    node
                }
                (None, None) => self.add(hosts),
            });
        }
        (placed, is_assumed)
    }
}

/// Returns the names on each machine that has several, from the name and the machine of each process.
pub(crate) fn shared(processes: impl IntoIterator<Item = (String, usize)>) -> Vec<Vec<String>> {
    let mut machines: Vec<(usize, Vec<String>)> = Vec::new();
    for (name, machine) in processes {
        match machines.iter_mut().find(|(known, _)| *known == machine) {
            Some((_, names)) => names.push(name),
            None => machines.push((machine, vec![name])),
        }
    }
    machines.into_iter().map(|(_, names)| names).filter(|names| names.len() > 1).collect()
}

/// Names the processes of a kind `kind-1`, `kind-2` and so on, each with its machine.
pub(crate) fn numbered(kind: &str, machines: &[usize]) -> Vec<(String, usize)> {
    machines.iter().zip(1..).map(|(machine, number)| (format!("{kind}-{number}"), *machine)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_form_of_an_address_leads_to_its_machine() {
        let mut machines = Machines::default();
        let known = ["10.0.0.1", "fd00::1", "pg1"].map(|host| machines.of(&identifying([host])));
        for (address, machine) in [
            ("https://10.0.0.1:2379/v3", Some(known[0])),
            ("[fd00::1]:2379", Some(known[1])),
            ("PG1.example.org:2379", Some(known[2])),
            ("10.0.0.11:2379", None),
        ] {
            assert_eq!(machines.find(&hosts_of(address)), machine, "{address}");
        }
        for address in ["0.0.0.0:1", "*:1", ":1", "127.0.0.1:1", "[::]:1", "${HOST}:1"] {
            assert!(hosts_of(address).is_empty(), "{address}");
        }
    }
}
