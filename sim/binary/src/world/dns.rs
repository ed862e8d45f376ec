//! Simulates name servers, which answer real DNS queries (RFC 1035) from the scenario's zones. Every machine has its
//! own server at a loopback address, so that a network partition does not also break name resolution.

use super::{BinaryWorld, Task, images, owner};
use crate::linux::NAME_SERVER;
use firedrill_worlds::shared::net::{Net, SocketId};
use firedrill_worlds::world::{HostIndex, Resolution};
use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

const HOSTS: &str = "/etc/hosts";
const HEADER: usize = 12;
const TYPE_A: u16 = 1;
const NO_ERROR: u8 = 0;
const SERVER_FAILURE: u8 = 2;
const NO_SUCH_NAME: u8 = 3;
/// An address that no machine has (RFC 5737).
pub(super) const BLACK_HOLE: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);

pub(super) struct NameServers {
    /// The socket of each machine's server.
    sockets: Vec<SocketId>,
    /// The nodes whose `/etc/hosts` lacks the name of their machine.
    unnamed: BTreeSet<usize>,
}

pub(super) struct Answer {
    host: HostIndex,
    to: SocketAddr,
    bytes: Vec<u8>,
}

impl NameServers {
    pub(super) fn new(net: &mut Net, hosts: usize) -> NameServers {
        let mut servers = NameServers { sockets: vec![SocketId::default(); hosts], unnamed: BTreeSet::new() };
        (0..hosts as u16).for_each(|host| servers.open(net, HostIndex(host)));
        servers
    }

    /// Starts the server of a machine that has just booted.
    pub(super) fn open(&mut self, net: &mut Net, host: HostIndex) {
        let socket = net.udp_socket(host, owner::NAME_SERVER | host.0);
        net.bind(socket, NAME_SERVER.into()).expect("nothing runs on the machine yet");
        self.sockets[usize::from(host.0)] = socket;
    }

    pub(super) fn send(&self, net: &mut Net, Answer { host, to, bytes }: Answer) {
        // The machine may have lost power since it asked.
        let _ = net.send_datagram(self.sockets[usize::from(host.0)], to, &bytes, false);
    }
}

/// The name and the type of a query's first question, and the length of the query up to its end.
fn question(query: &[u8]) -> Option<(String, u16, usize)> {
    let (mut labels, mut at) = (Vec::new(), HEADER);
    while let length @ 1..64 = usize::from(*query.get(at)?) {
        labels.push(String::from_utf8_lossy(query.get(at + 1..=at + length)?).to_ascii_lowercase());
        at += 1 + length;
    }
    let &[0, high, low, _, _] = query.get(at..at + 5)? else { return None };
    Some((labels.join("."), u16::from_be_bytes([high, low]), at + 5))
}

/// An authoritative reply to the question. An address is valid for five seconds, as in Kubernetes' CoreDNS.
fn reply(question: &[u8], code: u8, address: Option<Ipv4Addr>) -> Vec<u8> {
    let mut bytes = question.to_vec();
    bytes[2..HEADER].copy_from_slice(&[0x85, 0x80 | code, 0, 1, 0, address.is_some().into(), 0, 0, 0, 0]);
    if let Some(ip) = address {
        bytes.extend([0xc0, HEADER as u8, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4].into_iter().chain(ip.octets()));
    }
    bytes
}

impl BinaryWorld {
    pub(super) fn answer_look_ups(&mut self, host: HostIndex) {
        while let Ok((query, to)) =
            self.shared.linux.net.receive_datagram(self.name_servers.sockets[usize::from(host.0)], false)
        {
            let Some((name, kind, end)) = question(&query) else { continue };
            let (mut meaning, took) = self.look_up(host, &name);
            if self.shared.names.misses_own_name(host) && self.is_own_name(host, &name, meaning) {
                self.shared.names.count_missed_own_name(host);
                meaning = Resolution::Unknown;
            }
            let (is_silent, fails) = self.shared.names.outage_of(host);
            let (code, address) = match meaning {
                _ if is_silent => continue,
                _ if fails => (SERVER_FAILURE, None),
                Resolution::Ip(ip) => (NO_ERROR, Some(ip)),
                Resolution::BlackHole => (NO_ERROR, Some(BLACK_HOLE)),
                Resolution::Unknown => (NO_SUCH_NAME, None),
            };
            let bytes = reply(&query[..end], code, address.filter(|_| kind == TYPE_A));
            self.plan_after(took, Task::Answer(Answer { host, to, bytes }));
        }
    }

    /// Whether a name belongs to the machine or to one of its processes, or leads to it.
    fn is_own_name(&self, host: HostIndex, name: &str, meaning: Resolution) -> bool {
        let machine = &self.shared.hosts[usize::from(host.0)];
        meaning == Resolution::Ip(machine.ip)
            || machine.name == name
            || self.shared.members.iter().any(|member| member.host == host && member.name == name)
    }

    /// Removes a machine's own name from `/etc/hosts` while a fault hides it, and puts it back afterwards. A program's start
    /// writes that file anew, so this must follow each start too.
    pub(super) fn update_hosts_files(&mut self) {
        for &node in self.programs.keys() {
            let host = self.shared.members[node].host;
            let (is_missing, unnamed) =
                (self.shared.names.misses_own_name(host), &mut self.name_servers.unnamed);
            if !is_missing && !unnamed.remove(&node) {
                continue;
            }
            let (machine, tree) = (&self.shared.hosts[usize::from(host.0)], self.shared.linux.tree(node));
            images::name_machine(tree, machine);
            if is_missing {
                unnamed.insert(node);
                let all = String::from_utf8_lossy(&tree.read_file(HOSTS).unwrap_or_default()).into_owned();
                let is_other = |line: &&str| line.split_whitespace().all(|word| word != machine.name);
                tree.put_file(
                    HOSTS,
                    all.split_inclusive('\n').filter(is_other).collect::<String>().as_bytes(),
                );
            }
        }
    }

    /// The name of a process also leads to its machine, unless the scenario gives that name a meaning.
    fn look_up(&self, host: HostIndex, name: &str) -> (Resolution, Duration) {
        let shared = &self.shared;
        match shared.names.look_up(host, &shared.hosts[usize::from(host.0)].zone, name) {
            (Resolution::Unknown, took) if !shared.names.known().0.contains(name) => {
                let named = shared.members.iter().position(|member| member.name == name);
                (named.map_or(Resolution::Unknown, |node| Resolution::Ip(shared.ip_of(node))), took)
            }
            found => found,
        }
    }
}
