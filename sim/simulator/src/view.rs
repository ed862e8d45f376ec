//! Tracks the current role of each node, as far as the nodes have announced it. Faults use this view to
//! choose their targets.

use crate::world::{HostIndex, Layout, Zones};
use firedrill_checkers::record::{Life, NodeClass, NodeIndex, SimTime};
use firedrill_contract::flat::FlatSet;
use firedrill_contract::terms::CompactSort;
use firedrill_contract::units::Span;
use firedrill_contract::{Ipv4Addr, Observation, Random, Role, Shard, SocketAddrV4, System};
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The words that name targets, with their meaning. Those in `OF_A_SHARD` may name another shard than the first, as
/// `primary:1`.
pub const WORDS: [(&str, &str); 16] = [
    ("primary", "the primary of shard 0"),
    ("primaries", "the primaries of all shards"),
    ("replica", "one replica of shard 0, chosen by the seed"),
    ("replicas", "all replicas of shard 0"),
    ("old_primary", "the node that was primary of shard 0 when the first fault began"),
    ("leader", "the leader of the arbiters"),
    ("arbiter", "one arbiter that does not lead, chosen by the seed"),
    ("arbiters", "all arbiters"),
    ("data", "all data nodes"),
    ("minority", "the largest minority of the servers that contains the primary"),
    ("majority", "all servers but that minority"),
    ("client", "the first client"),
    ("clients", "all clients and probes"),
    ("anybody", "one process that is not a client, chosen by the seed among those that are up"),
    ("everybody", "all processes of the system, its clients too"),
    ("same", "the targets of the previous fault"),
];

/// The target of a fault that waits for a log line or a system call, with its meaning. A node of that name takes precedence.
pub const CAUSE: (&str, &str) = ("cause", "the node whose log line or system call the fault has waited for");

/// The words that take the number of a shard.
const OF_A_SHARD: [&str; 5] = ["primary", "replica", "replicas", "minority", "majority"];
/// Places that take a name (`zone:a`), or the node that stands there (`rack:primary`).
#[derive(Clone, Copy, PartialEq, Eq)]
enum PlaceKind {
    Rack,
    Zone,
    Region,
}

/// The reason why a target can never name a node of a system.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TargetError {
    #[error("`{0}` matches no target of this system")]
    Unknown(String),
    #[error("`{0}` names no rack: say in `racks` which nodes share one")]
    NoRacks(String),
    #[error("`{0}` names no node: this system has no arbiters, such as sentinels")]
    NoArbiters(String),
    #[error("`{0}` takes no shard number")]
    UnexpectedShard(String),
    #[error("`{target}` names no node: the system has {shards} shards, counted from 0")]
    NoSuchShard { target: String, shards: u16 },
}
/// `pod:db-0` means all containers of that pod, and spares the node on which it runs.
const POD: &str = "pod:";
/// The words that need a system with arbiters.
const OF_ARBITERS: [&str; 3] = ["leader", "arbiter", "arbiters"];

/// Third bytes of addresses that machines have at the start: there are at most 2000.
const ADDRESSES_OF_A_NETWORK: u8 = 16;

#[derive(Clone, Serialize, Deserialize)]
struct Member {
    name: String,
    class: NodeClass,
    host: HostIndex,
    address: SocketAddrV4,
    /// The addresses that it had before.
    former: Vec<SocketAddrV4>,
    up: bool,
    /// How often it has started.
    starts: u32,
    /// The shard of the role it announced last.
    shard: Option<Shard>,
    /// Role and epoch by shard, as last announced.
    roles: Vec<(Shard, Role, u64)>,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct View {
    members: Vec<Member>,
    zones: Vec<(HostIndex, String, String)>,
    hosts: u16,
    shards: u16,
    /// Those that own no key.
    keyless: FlatSet<u16>,
    old_primary: Option<NodeIndex>,
    last_targets: Vec<NodeIndex>,
    upgraded: Vec<NodeIndex>,
    cause: Option<NodeIndex>,
    now: SimTime,
    heal_at: SimTime,
    probes: usize,
    /// Host names, and the zones that resolve them.
    host_names: Vec<String>,
    resolvers: FlatSet<String>,
    /// Hosts that are one machine.
    machines: Vec<Vec<HostIndex>>,
    racks: BTreeMap<String, Vec<HostIndex>>,
}

impl View {
    /// The shard that a node serves now: a replica may have moved to another one.
    pub fn shard_of(&self, node: NodeIndex) -> Option<Shard> {
        self.members[usize::from(node.0)].shard
    }

    /// How many shards there are.
    pub fn shards(&self) -> u16 {
        self.shards
    }

    /// Whether a shard owns keys.
    pub fn owns_keys(&self, shard: u16) -> bool {
        shard < self.shards && !self.keyless.contains(&shard)
    }

    /// The view before anything was announced.
    pub fn new<S: System>(layout: &Layout<S>, heal_at: SimTime) -> Self {
        let members = (0..layout.processes.len() as u16).map(|at| {
            let process = &layout.processes[usize::from(at)];
            Member {
                name: process.name.clone(),
                class: process.class,
                host: process.host,
                address: layout.address(NodeIndex(at)),
                former: Vec::new(),
                up: false,
                starts: 0,
                shard: None,
                roles: Vec::new(),
            }
        });
        let zone = |(at, host): (usize, &crate::world::Host)| {
            (HostIndex(at as u16), host.zone.clone(), host.region.clone())
        };
        let members: Vec<Member> = members.collect();
        let (host_names, resolvers) = layout.names.known();
        View {
            host_names: host_names.into_iter().collect(),
            resolvers,
            machines: Vec::new(),
            racks: BTreeMap::new(),
            probes: members.iter().filter(|member| member.class == NodeClass::Probe).count(),
            members,
            zones: layout.hosts.iter().enumerate().map(zone).collect(),
            hosts: layout.hosts.len() as u16,
            shards: layout.shards,
            keyless: layout.keyless.iter().copied().collect(),
            old_primary: None,
            last_targets: Vec::new(),
            upgraded: Vec::new(),
            cause: None,
            now: SimTime(0),
            heal_at,
        }
    }

    /// The same where these nodes share machines.
    pub fn with_machines(mut self, machines: &[Vec<String>]) -> Self {
        let host =
            |name: &String| self.members.iter().find(|member| member.name == *name).map(|member| member.host);
        self.machines = machines.iter().map(|names| names.iter().filter_map(host).collect()).collect();
        self
    }

    /// The same where these nodes share racks. Machines come before, with [`View::with_machines`].
    pub fn with_racks(mut self, racks: &Zones) -> Self {
        let hosts = |names: &Vec<String>| {
            self.hosts_of(&names.iter().filter_map(|name| self.named(name)).collect::<Vec<_>>())
        };
        self.racks = racks.iter().map(|(rack, names)| (rack.clone(), hosts(names))).collect();
        self
    }

    /// Moves the host of a pod onto a machine, and into that machine's zone.
    pub fn place(&mut self, host: HostIndex, machine: HostIndex) {
        self.machines.iter_mut().for_each(|hosts| hosts.retain(|other| *other != host));
        match self.machines.iter_mut().find(|hosts| hosts.contains(&machine)) {
            Some(hosts) => hosts.push(host),
            None => self.machines.push(vec![machine, host]),
        }
        self.zones[usize::from(host.0)].1 = self.zones[usize::from(machine.0)].1.clone();
    }

    /// A node announced something.
    pub fn observed(&mut self, node: NodeIndex, shard: Shard, fact: &Observation) {
        let member = &mut self.members[usize::from(node.0)];
        let roles = &mut member.roles;
        let at = match roles.iter().position(|(other, ..)| *other == shard) {
            Some(at) => at,
            None => {
                roles.push((shard, Role::Joining, 0));
                roles.len() - 1
            }
        };
        match fact {
            Observation::Role(role) => {
                roles[at].1 = *role;
                member.shard = Some(shard);
            }
            Observation::Epoch(epoch) => roles[at].2 = *epoch,
            _ => {}
        }
    }

    /// A process started or ended.
    pub fn lived(&mut self, node: NodeIndex, life: Life) {
        let member = &mut self.members[usize::from(node.0)];
        match life {
            Life::Up => {
                member.up = true;
                member.starts += 1;
            }
            Life::Exited | Life::Killed | Life::HostLost => {
                member.up = false;
                member.roles.clear();
            }
            Life::Paused | Life::Resumed | Life::Isolated | Life::Rejoined => {}
        }
    }

    /// Before a fault strikes: what time it is.
    pub fn at(&mut self, now: SimTime) {
        self.now = now;
        if self.old_primary.is_none() {
            self.old_primary = self.primary(Shard(0));
        }
    }

    /// Sets the node for which the target [`CAUSE`] stands.
    pub fn set_cause(&mut self, node: Option<NodeIndex>) {
        self.cause = node;
    }

    /// After a fault struck.
    pub fn struck(&mut self, targets: &[NodeIndex]) {
        self.last_targets = targets.to_vec();
    }

    /// Notes the release that an action has chosen for a node.
    pub fn note_release(&mut self, action: &crate::world::Action) {
        if let crate::world::Action::Release { node, is_new } = action {
            self.upgraded.retain(|it| it != node);
            self.upgraded.extend(is_new.then_some(node));
        }
    }

    /// Whether a node starts with the release of an upgrade.
    pub fn is_upgraded(&self, node: NodeIndex) -> bool {
        self.upgraded.contains(&node)
    }

    /// The living primary with the highest epoch.
    pub fn primary(&self, shard: Shard) -> Option<NodeIndex> {
        self.with_role(shard, Role::Primary)
            .into_iter()
            .max_by_key(|(epoch, node)| (*epoch, node.0))
            .map(|(_, node)| node)
    }

    fn with_role(&self, shard: Shard, wanted: Role) -> Vec<(u64, NodeIndex)> {
        let mut found = Vec::new();
        for (at, member) in self.members.iter().enumerate() {
            for (other, role, epoch) in &member.roles {
                if member.up && *other == shard && *role == wanted && member.class == NodeClass::Data {
                    found.push((*epoch, NodeIndex(at as u16)));
                }
            }
        }
        found
    }

    /// Some servers log only that they lead. Beside the primary of the only shard, data nodes that never named a role count then.
    fn replicas(&self, shard: Shard) -> Vec<NodeIndex> {
        let announced = self.with_role(shard, Role::Replica);
        if announced.is_empty() && self.shards == 1 && self.primary(shard).is_some() {
            let is_silent = |member: &Member| member.up && member.shard.is_none();
            let data = self.of_class(NodeClass::Data).into_iter();
            return data.filter(|node| is_silent(&self.members[usize::from(node.0)])).collect();
        }
        announced.into_iter().map(|(_, node)| node).collect()
    }

    fn leader(&self) -> Option<NodeIndex> {
        let leads = |member: &Member| {
            member.roles.iter().filter(|(_, role, _)| *role == Role::Leader).map(|(.., epoch)| *epoch).max()
        };
        (0..self.members.len())
            .filter(|at| self.members[*at].up && self.members[*at].class == NodeClass::Arbiter)
            .filter_map(|at| Some((leads(&self.members[at])?, at)))
            .max()
            .map(|(_, at)| NodeIndex(at as u16))
    }

    /// The nodes that a target names now: a word or a name, or several joined by `+`, each node once. Unknown ones name
    /// no node; they are refused when a scenario is loaded.
    pub fn resolve(&self, target: &str, random: &mut ChaCha8Rng) -> Vec<NodeIndex> {
        let mut nodes = Vec::new();
        for part in target.split('+') {
            for node in self.resolve_part(part, random) {
                if !nodes.contains(&node) {
                    nodes.push(node);
                }
            }
        }
        nodes
    }

    fn resolve_part(&self, word: &str, random: &mut ChaCha8Rng) -> Vec<NodeIndex> {
        if let Some(inside) = word.strip_prefix(POD) {
            return self.on(&self.hosts_meant(word, &self.resolve_part(inside, random)));
        }
        let (word, shard) = match word.split_once(':') {
            Some((first, shard)) if OF_A_SHARD.contains(&first) => {
                shard.parse().map_or((word, Shard(0)), |shard| (first, Shard(shard)))
            }
            _ => (word, Shard(0)),
        };
        let primary = self.primary(shard);
        let replicas = || self.replicas(shard);
        match word {
            "primary" => primary.into_iter().collect(),
            "primaries" => (0..self.shards).filter_map(|shard| self.primary(Shard(shard))).collect(),
            "replica" => pick(&replicas(), random),
            "replicas" => replicas(),
            "old_primary" => self.old_primary.into_iter().collect(),
            "leader" => self.leader().into_iter().collect(),
            "arbiter" => {
                let leader = self.leader();
                let others: Vec<_> = self
                    .of_class(NodeClass::Arbiter)
                    .into_iter()
                    .filter(|node| Some(*node) != leader)
                    .collect();
                pick(&others, random)
            }
            "arbiters" => self.of_class(NodeClass::Arbiter),
            "data" => self.of_class(NodeClass::Data),
            "minority" => self.minority(primary),
            "majority" => {
                let minority = self.minority(primary);
                self.servers().into_iter().filter(|node| !minority.contains(node)).collect()
            }
            "client" => self.of_class(NodeClass::Client).into_iter().take(1).collect(),
            "clients" => [self.of_class(NodeClass::Client), self.of_class(NodeClass::Probe)].concat(),
            "anybody" => {
                let living = |member: &Member| {
                    let asks = member.class.is_client();
                    member.up && !asks && member.name != "operator"
                };
                let at = (0..self.members.len()).filter(|at| living(&self.members[*at]));
                pick(&at.map(|at| NodeIndex(at as u16)).collect::<Vec<_>>(), random)
            }
            "everybody" => (0..self.members.len() as u16).map(NodeIndex).collect(),
            "same" => self.last_targets.clone(),
            _ if word == CAUSE.0 => self.named(word).or(self.cause).into_iter().collect(),
            _ => {
                let named = self.by_name(word);
                match place(word) {
                    Some((kind, inside)) if named.is_empty() => {
                        let hosts = self.hosts_of(&self.resolve_part(inside, random));
                        self.on(&hosts.iter().flat_map(|host| self.around(kind, *host)).collect::<Vec<_>>())
                    }
                    _ => named,
                }
            }
        }
    }

    /// A node, rack (`rack:1`), zone (`zone:a`) or region (`region:eu`) by name.
    fn by_name(&self, word: &str) -> Vec<NodeIndex> {
        match place(word) {
            Some((kind, name)) => self.on(&self.hosts_in(kind, name)),
            None => self.named(word).into_iter().collect(),
        }
    }

    /// All processes of these machines.
    fn on(&self, hosts: &[HostIndex]) -> Vec<NodeIndex> {
        (0..self.members.len())
            .filter(|at| hosts.contains(&self.members[*at].host))
            .map(|at| NodeIndex(at as u16))
            .collect()
    }

    /// The machines of a place.
    fn hosts_in(&self, kind: PlaceKind, name: &str) -> Vec<HostIndex> {
        if kind == PlaceKind::Rack {
            return self.racks.get(name).cloned().unwrap_or_default();
        }
        let is_there = |zone: &str, region: &str| name == if kind == PlaceKind::Zone { zone } else { region };
        let there = self.zones.iter().filter(|(_, zone, region)| is_there(zone, region));
        there.map(|(host, ..)| *host).collect()
    }

    /// The machines of the place in which this one stands. One that no rack names has its own.
    fn around(&self, kind: PlaceKind, host: HostIndex) -> Vec<HostIndex> {
        if kind == PlaceKind::Rack {
            let rack = self.racks.values().find(|hosts| hosts.contains(&host));
            return rack.cloned().unwrap_or_else(|| vec![host]);
        }
        let (_, zone, region) = &self.zones[usize::from(host.0)];
        self.hosts_in(kind, if kind == PlaceKind::Zone { zone } else { region })
    }

    /// As [`View::check_target`], with a typed error.
    pub fn check_target(&self, part: &str) -> Result<(), TargetError> {
        if let Some(inside) = part.strip_prefix(POD).filter(|inside| !inside.starts_with(POD)) {
            return self.check_target(inside);
        }
        let (word, shard) = part.split_once(':').map_or((part, None), |(word, shard)| (word, Some(shard)));
        if !WORDS.iter().any(|(known, _)| *known == word) {
            if !self.by_name(part).is_empty() {
                return Ok(());
            }
            return match place(part) {
                Some((PlaceKind::Rack, _)) if self.racks.is_empty() => {
                    Err(TargetError::NoRacks(part.to_owned()))
                }
                // Not the place of a place.
                Some((_, inside)) if place(inside).is_none() && self.check_target(inside).is_ok() => Ok(()),
                _ => Err(TargetError::Unknown(part.to_owned())),
            };
        }
        if OF_ARBITERS.contains(&word) && self.of_class(NodeClass::Arbiter).is_empty() {
            return Err(TargetError::NoArbiters(part.to_owned()));
        }
        match shard.map(str::parse::<u16>) {
            None => Ok(()),
            Some(_) if !OF_A_SHARD.contains(&word) => Err(TargetError::UnexpectedShard(word.to_owned())),
            Some(Ok(shard)) if shard < self.shards => Ok(()),
            Some(_) => Err(TargetError::NoSuchShard { target: part.to_owned(), shards: self.shards }),
        }
    }

    /// Every name and word that is known, for suggestions.
    pub fn known_words(&self) -> Vec<String> {
        let words = WORDS.iter().map(|(word, _)| (*word).to_owned());
        let members = self.members.iter().map(|member| member.name.clone());
        let places = self
            .zones
            .iter()
            .flat_map(|(_, zone, region)| [format!("zone:{zone}"), format!("region:{region}")]);
        let racks = self.racks.keys().map(|rack| format!("rack:{rack}"));
        members.chain(words).chain(racks).chain(places.collect::<FlatSet<_>>()).collect()
    }

    /// The names of all processes.
    pub fn node_names(&self) -> Vec<String> {
        self.members.iter().map(|member| member.name.clone()).collect()
    }

    /// The names of all zones.
    pub fn zones(&self) -> Vec<String> {
        let zones = self.zones.iter().map(|(_, zone, _)| zone.clone());
        zones.chain(self.resolvers.iter().cloned()).collect::<FlatSet<_>>().into_iter().collect()
    }

    /// The names of all racks.
    pub fn racks(&self) -> Vec<String> {
        self.racks.keys().cloned().collect()
    }

    /// The names of all zones and regions that machines stand in.
    pub fn zones_and_regions(&self) -> Vec<String> {
        let places = self.zones.iter().flat_map(|(_, zone, region)| [zone.clone(), region.clone()]);
        places.collect::<FlatSet<_>>().into_iter().collect()
    }

    /// The host names that nodes and clients may resolve.
    pub fn host_names(&self) -> &[String] {
        &self.host_names
    }

    fn of_class(&self, class: NodeClass) -> Vec<NodeIndex> {
        (0..self.members.len())
            .filter(|at| self.members[*at].class == class)
            .map(|at| NodeIndex(at as u16))
            .collect()
    }

    pub fn is_data_node(&self, node: NodeIndex) -> bool {
        self.members[usize::from(node.0)].class == NodeClass::Data
    }

    /// Everything that serves and is neither data node nor arbiter.
    pub fn services(&self) -> Vec<NodeIndex> {
        self.of_class(NodeClass::Service)
    }

    pub fn servers(&self) -> Vec<NodeIndex> {
        [self.of_class(NodeClass::Data), self.of_class(NodeClass::Arbiter)].concat()
    }

    /// Fewer than half of the data nodes and of the arbiters, the primary among them.
    fn minority(&self, primary: Option<NodeIndex>) -> Vec<NodeIndex> {
        let part = |class| {
            let mut nodes = self.of_class(class);
            nodes.compact_sort_by_key(|node| (Some(*node) != primary, node.0));
            nodes.truncate(nodes.len().saturating_sub(1) / 2);
            nodes
        };
        [part(NodeClass::Data), part(NodeClass::Arbiter)].concat()
    }

    /// The machines of these nodes, each once.
    pub fn hosts_of(&self, nodes: &[NodeIndex]) -> Vec<HostIndex> {
        let mut hosts: Vec<HostIndex> =
            nodes.iter().map(|node| self.members[usize::from(node.0)].host).collect();
        for machine in &self.machines {
            if machine.iter().any(|host| hosts.contains(host)) {
                hosts.extend(machine);
            }
        }
        hosts.compact_sort();
        hosts.dedup();
        hosts
    }

    /// The hosts that a fault strikes for these nodes of its target: their pods if the target names pods, or else their machines.
    pub fn hosts_meant(&self, target: &str, nodes: &[NodeIndex]) -> Vec<HostIndex> {
        let mut hosts = self.hosts_of(nodes);
        if target.split('+').any(|part| part.starts_with(POD)) {
            hosts.retain(|host| nodes.iter().any(|node| self.members[usize::from(node.0)].host == *host));
        }
        hosts
    }

    /// Whether a machine runs a client of the workload or a probe.
    pub fn has_clients(&self, host: HostIndex) -> bool {
        self.members.iter().any(|member| member.host == host && member.class.is_client())
    }

    pub fn all_hosts(&self) -> Vec<HostIndex> {
        (0..self.hosts).map(HostIndex).collect()
    }

    /// The machines of data nodes and arbiters.
    pub fn server_hosts(&self) -> Vec<HostIndex> {
        self.hosts_of(&self.servers())
    }

    /// The processes of a machine.
    pub fn processes_on(&self, host: HostIndex) -> Vec<NodeIndex> {
        (0..self.members.len())
            .filter(|at| self.members[*at].host == host)
            .map(|at| NodeIndex(at as u16))
            .collect()
    }

    /// The clients that a cut takes along: the first so many, and the last probe.
    pub fn cut_side_clients(&self, clients: usize) -> Vec<NodeIndex> {
        let mut nodes: Vec<NodeIndex> = self.of_class(NodeClass::Client).into_iter().take(clients).collect();
        if self.probes > 1 {
            nodes.extend(self.of_class(NodeClass::Probe).last());
        }
        nodes
    }

    pub fn name(&self, node: NodeIndex) -> &str {
        &self.members[usize::from(node.0)].name
    }

    /// The address of a node to clients.
    pub fn address(&self, node: NodeIndex) -> SocketAddrV4 {
        self.members[usize::from(node.0)].address
    }

    /// The node that has this address to clients, or had it.
    pub fn node_at(&self, address: SocketAddrV4) -> Option<NodeIndex> {
        let find = |is: &dyn Fn(&Member) -> bool| self.members.iter().position(is);
        let at = find(&|member| member.address == address)
            .or_else(|| find(&|member| member.former.contains(&address)))
            .or_else(|| find(&|member| member.address.ip() == address.ip()));
        at.map(|at| NodeIndex(at as u16))
    }

    /// Where a machine is, if anything runs there.
    pub fn ip_of(&self, host: HostIndex) -> Option<Ipv4Addr> {
        let member = self.members.iter().find(|member| member.host == host)?;
        Some(*member.address.ip())
    }

    /// The address that a machine gets next: in the same network, and nobody else's. The sixteenth is the first again.
    pub fn next_address(&self, host: HostIndex) -> Option<Ipv4Addr> {
        let [a, b, c, d] = self.ip_of(host)?.octets();
        Some(Ipv4Addr::new(a, b, c.wrapping_add(ADDRESSES_OF_A_NETWORK), d))
    }

    /// A machine has another address.
    pub fn readdressed(&mut self, host: HostIndex, to: Ipv4Addr) {
        for member in self.members.iter_mut().filter(|member| member.host == host) {
            member.former.push(member.address);
            member.address.set_ip(to);
        }
    }

    /// The process of this name.
    pub fn named(&self, name: &str) -> Option<NodeIndex> {
        self.members.iter().position(|member| member.name == name).map(|at| NodeIndex(at as u16))
    }

    /// Whether the process runs.
    pub fn is_up(&self, node: NodeIndex) -> bool {
        self.members[usize::from(node.0)].up
    }

    /// How often the process has started.
    pub fn starts(&self, node: NodeIndex) -> u32 {
        self.members[usize::from(node.0)].starts
    }

    /// Whether the process serves: it runs, and a data node has a role and is not loading any more.
    pub fn serves(&self, node: NodeIndex) -> bool {
        let member = &self.members[usize::from(node.0)];
        let has_role = member.roles.iter().any(|(_, role, _)| *role != Role::Joining);
        member.up && (member.class != NodeClass::Data || has_role)
    }

    /// From now to the time when all faults heal.
    pub fn until_heal(&self) -> Span {
        Span(std::time::Duration::from_micros(self.heal_at.0.saturating_sub(self.now.0)))
    }
}

/// The parts of `zone:a`, if a word names a place.
fn place(word: &str) -> Option<(PlaceKind, &str)> {
    match word.split_once(':')? {
        ("rack", name) => Some((PlaceKind::Rack, name)),
        ("zone", name) => Some((PlaceKind::Zone, name)),
        ("region", name) => Some((PlaceKind::Region, name)),
        _ => None,
    }
}

fn pick(nodes: &[NodeIndex], random: &mut ChaCha8Rng) -> Vec<NodeIndex> {
    match nodes.len() {
        0 => Vec::new(),
        n => vec![nodes[random.between(0, n as u64 - 1) as usize]],
    }
}
