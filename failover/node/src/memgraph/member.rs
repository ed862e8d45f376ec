//! Forms a group from coordinators that know only their own addresses.
//!
//! The coordinator that gets the first change becomes the founder, and the others wait until it adds them. The model's Raft replicates
//! no addresses, so the members send each other those that `ADD COORDINATOR` has named, and keep them in a file.

use firedrill_contract::{Closed, Cx, DiskError, DiskImage, Node, Opened, SessionId, Token};
use firedrill_protocols::memgraph::coordinator::{Choice, Coordinator, CoordinatorConfig, Status, nuraft};
use firedrill_protocols::memgraph::message::{Bolt, Call, Forwarded, Message, Query};
use firedrill_protocols::memgraph::state::{
    self, Address, CoordinatorInstance, DataInstance, InstanceId, Mode,
};
use firedrill_protocols::memgraph::version::Version;
use firedrill_protocols::memgraph::{Kind, Memgraph, Timer};
use firedrill_protocols::raft;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};

/// The highest number of a coordinator or an instance.
const NUMBER_MAX: u16 = 64;
/// The first line of the text with the addresses.
const HEADING: &str = "coordinators";

/// A coordinator with the addresses of its group.
pub(super) struct Member {
    version: Version,
    id: u16,
    coordinator: Coordinator,
    /// The Raft server and the management server of each coordinator.
    servers: BTreeMap<u16, [Address; 2]>,
    file: PathBuf,
    /// It has founded a group, or has heard from one.
    has_group: bool,
    is_founder: bool,
    /// The sessions with other coordinators, which have been told the addresses.
    peers: BTreeSet<SessionId>,
    /// The query that has made it the founder, until it leads.
    first_query: Option<(SessionId, Message)>,
}

/// Returns the value of a key in `WITH CONFIG {"key": "value"}`.
fn value_of<'a>(query: &'a str, key: &str) -> Option<&'a str> {
    query.split_once(&format!("\"{key}\""))?.1.split('"').nth(1)
}

fn address(text: &str) -> Option<Address> {
    let (host, port) = text.rsplit_once(':')?;
    Some(Address::new(host, port.parse().ok()?))
}

/// An instance of the model cannot open the port that the query names, so it takes replication at its management port.
fn with_one_port(query: &str) -> String {
    match value_of(query, "replication_server").zip(value_of(query, "management_server")) {
        Some((replication, management)) => {
            query.replace(&format!("\"{replication}\""), &format!("\"{management}\""))
        }
        None => query.to_owned(),
    }
}

/// The model wants a list of all that may ever join. Their addresses come with the queries.
fn unstarted(version: Version, id: u16, is_founder: bool) -> Coordinator {
    let instance = |number| DataInstance {
        id: InstanceId(number),
        management: Address::default(),
        replication: Address::default(),
        bolt: Address::default(),
        mode: Mode::Sync,
        status: state::Status::Replica,
        uuid: state::Uuid::default(),
    };
    Coordinator::new(CoordinatorConfig {
        me: raft::Member(id),
        version,
        upgrade_to: None,
        raft: nuraft(),
        founders: Vec::from_iter(is_founder.then_some(raft::Member(id))),
        raft_servers: BTreeMap::new(),
        management_servers: BTreeMap::new(),
        initial: state::ClusterState::default(),
        directory: (0..=NUMBER_MAX).map(instance).collect(),
        coordinators: (0..=NUMBER_MAX)
            .map(|id| CoordinatorInstance { id, bolt: Address::default() })
            .collect(),
        choice: Choice::Commits,
        locked: false,
        inside_names: BTreeMap::new(),
        observed_as: BTreeMap::new(),
        quirks: Default::default(),
    })
}

impl Member {
    pub(super) fn new(version: Version, id: u16, own: [Address; 2], folder: &Path) -> Member {
        let file = folder.join("coordinators.txt");
        let stored = std::fs::read_to_string(&file).unwrap_or_default();
        let is_founder = stored.lines().any(|line| line == "founder");
        let mut member = Member {
            version,
            id,
            coordinator: unstarted(version, id, is_founder),
            servers: BTreeMap::from([(id, own)]),
            file,
            has_group: !stored.is_empty(),
            is_founder,
            peers: BTreeSet::new(),
            first_query: None,
        };
        member.read(&stored);
        member
    }

    fn text(&self) -> String {
        let line = |(id, [a, b]): (&u16, &[Address; 2])| {
            format!("\n{id} {}:{} {}:{}", a.host, a.port, b.host, b.port)
        };
        [HEADING.to_owned()].into_iter().chain(self.servers.iter().map(line)).collect()
    }

    /// Adds the coordinators in a text that are new, and returns whether there were any.
    fn read(&mut self, text: &str) -> bool {
        let entry = |line: &str| match line.split(' ').collect::<Vec<_>>()[..] {
            [id, raft, management] => Some((id.parse().ok()?, [address(raft)?, address(management)?])),
            _ => None,
        };
        let count = self.servers.len();
        text.lines()
            .filter_map(entry)
            .for_each(|(id, servers)| _ = self.servers.entry(id).or_insert(servers));
        self.inform_model();
        self.servers.len() > count
    }

    fn inform_model(&mut self) {
        for (id, [raft, management]) in &self.servers {
            self.coordinator.set_servers(raft::Member(*id), raft.endpoint(), management.endpoint());
        }
    }

    fn tell(&self, cx: &mut Cx<'_, Memgraph>, peer: SessionId) {
        cx.send(peer, Message::Call(Call::Forward(Forwarded::Admin(self.text()))));
    }

    fn store(&self) -> std::io::Result<()> {
        let new = self.file.with_extension("new");
        let mut file = std::fs::File::create(&new)?;
        write!(file, "{}\n{}", self.text(), if self.is_founder { "founder\n" } else { "" })?;
        file.sync_all()?;
        std::fs::rename(&new, &self.file)?;
        std::fs::File::open(self.file.with_file_name("."))?.sync_all()
    }

    fn publish(&mut self, cx: &mut Cx<'_, Memgraph>) {
        self.has_group = true;
        self.inform_model();
        self.peers.iter().for_each(|peer| self.tell(cx, *peer));
        if let Err(error) = self.store() {
            cx.note(|| format!("cannot write {}: {error}", self.file.display()));
            cx.exit();
        }
    }

    fn on_query(&mut self, cx: &mut Cx<'_, Memgraph>, session: SessionId, query: &str) {
        let upper = query.to_ascii_uppercase();
        let words = Vec::from_iter(upper.split_whitespace());
        let servers =
            ["coordinator_server", "management_server"].map(|key| value_of(query, key).and_then(address));
        if let (["ADD", "COORDINATOR", id, ..], [Some(raft), Some(management)]) = (&words[..], servers)
            && let Ok(id) = id.parse()
        {
            self.servers.insert(id, [raft, management]);
        }
        let message = Message::Bolt(Bolt::Run(Query::Admin(with_one_port(query))));
        let changes_cluster = matches!(words[..], ["ADD" | "REGISTER", ..] | ["SET", "COORDINATOR", ..]);
        let founds = changes_cluster && !self.has_group;
        if founds {
            (self.coordinator, self.is_founder) = (unstarted(self.version, self.id, true), true);
            self.coordinator.start(cx, &DiskImage::default());
        }
        if changes_cluster {
            self.publish(cx);
        }
        if founds {
            self.first_query = Some((session, message));
            self.coordinator.on_timer(cx, Timer::Raft(raft::Timer::Election));
        } else {
            self.coordinator.on_message(cx, session, message);
        }
    }

    fn run_first_query(&mut self, cx: &mut Cx<'_, Memgraph>) {
        let leads = self.coordinator.status() == Status::LeaderReady;
        if let Some((session, query)) = self.first_query.take_if(|_| leads) {
            self.coordinator.on_message(cx, session, query);
        }
    }
}

impl Node<Memgraph> for Member {
    fn start(&mut self, cx: &mut Cx<'_, Memgraph>, disk: &DiskImage<Memgraph>) {
        self.coordinator.start(cx, disk);
    }

    fn on_open(&mut self, cx: &mut Cx<'_, Memgraph>, session: SessionId, opened: Opened<Kind>) {
        self.coordinator.on_open(cx, session, opened);
    }

    fn on_message(&mut self, cx: &mut Cx<'_, Memgraph>, session: SessionId, message: Message) {
        if matches!(message, Message::Raft(_)) && self.peers.insert(session) {
            self.tell(cx, session);
        }
        match message {
            Message::Bolt(Bolt::Run(Query::Admin(query))) => self.on_query(cx, session, &query),
            Message::Call(Call::Forward(Forwarded::Admin(text))) if text.starts_with(HEADING) => {
                if self.read(&text) {
                    self.publish(cx);
                }
            }
            other => self.coordinator.on_message(cx, session, other),
        }
    }

    fn on_close(&mut self, cx: &mut Cx<'_, Memgraph>, session: SessionId, why: Closed) {
        self.peers.remove(&session);
        self.coordinator.on_close(cx, session, why);
    }

    fn on_timer(&mut self, cx: &mut Cx<'_, Memgraph>, timer: Timer) {
        self.coordinator.on_timer(cx, timer);
        self.run_first_query(cx);
    }

    fn on_synced(&mut self, cx: &mut Cx<'_, Memgraph>, token: Token, result: Result<(), DiskError>) {
        self.coordinator.on_synced(cx, token, result);
        self.run_first_query(cx);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restarted_coordinator_knows_its_peers_and_its_own_new_address() {
        let folder = tempfile::tempdir().unwrap();
        let start =
            |host| Member::new(Version::V3_12, 1, [1, 2].map(|port| Address::new(host, port)), folder.path());
        let mut first = start("old");
        assert!(!first.has_group && first.read("coordinators\n2 b:3 b:4") && !first.read("2 c:3 c:4"));
        first.is_founder = true;
        first.store().unwrap();
        let second = start("new");
        assert!(second.has_group && second.is_founder);
        assert_eq!(second.text(), "coordinators\n1 new:1 new:2\n2 b:3 b:4");
    }
}
