//! Runs real Redis or Valkey cluster nodes instead of the modelled ones. Their `nodes.conf` is written in advance, so
//! that they form a cluster from the start.

use super::{Config, PORT_BUS};
use crate::RealTimeServers;
use crate::redis_server::{self as real, accepts_writes, ask, common, data_log, is_linked, parse, time_of};
use firedrill_contract::{Mark, Observation, Role, Shard, SocketAddrV4};
use firedrill_engine::run::migrations::follows;
use firedrill_protocols::cluster::bus::NodeId;
use firedrill_protocols::cluster::quirks::Quirks;
use firedrill_protocols::cluster::settings::{EndpointType, HandOver, NodeSpec, Options, RulesPatch};
use firedrill_protocols::redis::config::access::Access;
use firedrill_simulator::world::{Log, Server};
use std::fmt::Write;
use std::sync::Arc;

impl Config {
    /// The real node at this place of the cluster.
    pub(super) fn server(&self, at: usize, specs: &[NodeSpec], members: &Members) -> Option<Server> {
        let run = self.run.as_deref()?;
        let mut command = real::program(run);
        command.push("{config}".to_owned());
        let spec = &specs[at];
        let look = accepts_writes(self.replication.required_replicas(), &self.accounts.requirepass);
        let shard = spec.shard;
        let asked = look.is_some();
        let password = self.accounts.requirepass.clone();
        let replicas = specs.iter().filter(|other| other.replica_of == Some(NodeId(at as u16))).count();
        let replicas = spec.replica_of.is_none().then_some(replicas as u16);
        let members = members.clone();
        Some(Server {
            command,
            config: format!(
                "{}cluster-announce-ip {}\n{}",
                common(spec.client),
                spec.client.ip(),
                self.configuration(spec)
            ),
            files: vec![("nodes.conf", nodes_conf(at, specs))],
            log: Box::new(move || cluster_log(asked, at, members.clone())),
            is_ready: Box::new(move |server| {
                let is_ok = |info: String| info.contains("cluster_state:ok");
                ask(server, &password, "CLUSTER INFO").is_ok_and(is_ok)
                    && is_linked(server, &password, replicas)
            }),
            look: look.map(|look| (shard, look)),
            relayed: false,
        })
    }

    /// The lines of `redis.conf` that do not depend on the backend.
    pub(super) fn configuration(&self, spec: &NodeSpec) -> String {
        let Options { node_timeout, replica_validity_factor, migration_barrier, .. } = &self.options;
        let word = |on: bool| if on { "yes" } else { "no" };
        let config = real::replication(&self.replication, &self.durability, *self.version)
            + &real::limits(&self.accounts, &self.memory)
            + &real::busy_reply_threshold(self.busy_reply_threshold);
        let mut lines = vec![
            "cluster-enabled yes".to_owned(),
            "cluster-config-file nodes.conf".to_owned(),
            format!("cluster-port {PORT_BUS}"),
            format!("cluster-node-timeout {}", node_timeout.0.as_millis()),
            format!("cluster-replica-validity-factor {replica_validity_factor}"),
            format!("cluster-migration-barrier {migration_barrier}"),
            format!("cluster-allow-replica-migration {}", word(self.options.allow_replica_migration)),
            format!("cluster-require-full-coverage {}", word(self.options.require_full_coverage)),
            format!("cluster-allow-reads-when-down {}", word(self.options.allow_reads_when_down)),
            format!("cluster-replica-no-failover {}", word(spec.no_failover)),
            format!("shutdown-timeout {}", self.options.shutdown_timeout.0.as_secs()),
        ];
        lines.extend(self.of_some_releases().into_iter().filter(|(_, set, _)| *set).map(|(.., line)| line));
        // Redis 6.2 has neither.
        lines.extend(spec.hostname.as_ref().map(|name| format!("cluster-announce-hostname {name}")));
        let preferred = self.options.preferred_endpoint_type;
        if preferred != EndpointType::Ip {
            lines.push(format!("cluster-preferred-endpoint-type {}", preferred.word()));
        }
        config + &lines.join("\n") + "\n"
    }

    /// Settings that only some releases have: our name of each, whether it is set, and its line.
    fn of_some_releases(&self) -> [(&'static str, bool, String); 3] {
        let options = &self.options;
        let defaults = Options::default();
        let timeout = options.manual_failover_timeout;
        [
            (
                "cluster-manual-failover-timeout (since Valkey 8.1)",
                timeout != defaults.manual_failover_timeout,
                format!("cluster-manual-failover-timeout {}", timeout.0.as_millis()),
            ),
            (
                "save_best_effort (since Valkey 9.1)",
                options.save_best_effort,
                "cluster-config-save-behavior best-effort".to_owned(),
            ),
            (
                "hand_over (since Valkey 9.0)",
                options.hand_over == HandOver::Force,
                "shutdown-on-sigterm failover".to_owned(),
            ),
        ]
    }

    /// The real servers that are wanted, if any.
    pub(super) fn real_servers(&self) -> Option<RealTimeServers> {
        let program = self.run.clone()?;
        let only_modelled = self.only_modelled(&real::lacks(&program));
        let persistence = self.durability.persistence_of(*self.version);
        Some(RealTimeServers { program, only_modelled, persistence, named: false })
    }

    /// The settings with which real servers are not started in real time. `lacks` tells the options that their release does not have.
    pub(super) fn only_modelled(&self, lacks: &dyn Fn(&str) -> bool) -> Vec<&'static str> {
        let options = &self.options;
        let moves_at_once = self.reshard.as_ref().is_some_and(|reshard| reshard.atomic);
        let own = [
            ("reshard.atomic (since Valkey 9.0)", moves_at_once && lacks("cluster migrateslots")),
            ("seeded_shard_ids", self.seeded_shard_ids),
            ("version: pika", self.version.is_pika()),
            ("rules", self.rules != RulesPatch::default()),
            ("quirks", self.quirks != Quirks::default()),
            ("old_replicas", !self.old_replicas.is_empty()),
            ("hand_over", !matches!(options.hand_over, HandOver::None | HandOver::Force)),
            ("shutdown_blocks_ping", options.shutdown_blocks_ping),
            ("bind and protected-mode", self.access != Access::default()),
        ];
        let newer = self.of_some_releases().map(|(name, set, line)| (name, set && lacks(&line)));
        let own = own.into_iter().chain(newer).filter(|(_, set)| *set).map(|(name, _)| name);
        own.chain(real::only_modelled(&self.replication, &self.durability))
            .chain(real::only_modelled_limits(&self.accounts, &self.memory))
            .collect()
    }
}

fn id(node: usize) -> String {
    NodeId(node as u16).run_id().0.to_string()
}

/// What the node at this place would have written if an operator had made the cluster.
pub(super) fn nodes_conf(me: usize, specs: &[NodeSpec]) -> String {
    let mut text = String::new();
    for (at, spec) in specs.iter().enumerate() {
        let myself = if at == me { "myself," } else { "" };
        let role = match spec.replica_of {
            Some(primary) => format!("slave {}", id(primary.index())),
            None => "master -".to_owned(),
        };
        let epoch = spec.replica_of.map_or(spec.config_epoch, |primary| specs[primary.index()].config_epoch);
        let _ = write!(text, "{} {}@{PORT_BUS} {myself}{role} 0 0 {epoch} connected", id(at), spec.client);
        for (first, last) in spec.slots.ranges() {
            let _ = write!(text, " {first}-{last}");
        }
        text.push('\n');
    }
    let epoch = specs.iter().map(|spec| spec.config_epoch).max().unwrap_or_default();
    text + &format!("vars currentEpoch {epoch} lastVoteEpoch 0\n")
}

/// All nodes: their addresses, and the shards in which they were created.
pub(super) type Members = Arc<[(SocketAddrV4, Shard)]>;

/// The nodes as the cluster was created.
pub(super) fn members(specs: &[NodeSpec]) -> Members {
    specs.iter().map(|spec| (spec.client, spec.shard)).collect()
}

/// What the log of a cluster's node has said of its place.
struct Place {
    me: usize,
    members: Members,
    is_primary: bool,
    in_service: bool,
    /// It lets no write through because it hands over or ends.
    holds_back: bool,
    /// When it could first be asked, in milliseconds of the day.
    ready_at: Option<u32>,
}

impl Place {
    fn accepts_writes(&self) -> bool {
        self.is_primary && self.in_service && !self.holds_back
    }

    fn shard(&self) -> Shard {
        self.members[self.me].1
    }

    /// Reads a line whose `letter` names the role, and returns the change of role or primary that only this line shows.
    fn hear(&mut self, line: &str, letter: char) -> Option<Observation> {
        let (_, words) = parse(line)?;
        match words[..] {
            ["Ready", "to", "accept", ..] => self.ready_at = time_of(line),
            ["Cluster", "state", "changed:", state] => {
                self.in_service = state == "ok";
                if self.in_service && letter == 'M' && !self.is_primary && is_settled(self.ready_at, line) {
                    self.is_primary = true;
                    return Some(Observation::Role(Role::Primary));
                }
            }
            ["Manual", "failover", "requested", ..] | ["Waiting", "for", "replicas", "before", ..] => {
                self.holds_back = true;
            }
            ["Manual", "failover", "timed", ..] => self.holds_back = false,
            // Replicas move to primaries without any.
            ["Connecting", "to", _, primary] => {
                let address = primary.parse().ok();
                return self.members.iter().position(|(node, _)| Some(*node) == address).map(follows);
            }
            _ => {}
        }
        None
    }
}

/// Reads the log of a cluster's node: its role, the failures that it declares, and the elections that it wins. A primary accepts
/// writes while the cluster is in service for it, unless it holds them back to hand over or to end; with `asked`, the answers of
/// [`accepts_writes`] count instead.
pub(super) fn cluster_log(asked: bool, me: usize, members: Members) -> Log {
    // Whose shard it is, is known here.
    let mut role = data_log(Shard(0), true, true);
    let mut place =
        Place { me, members, is_primary: false, in_service: false, holds_back: false, ready_at: None };
    Box::new(move |line| {
        let mut facts: Vec<Observation> = role(line).into_iter().map(|(_, fact)| fact).collect();
        let Some((letter, words)) = parse(line) else { return Vec::new() };
        let before = place.accepts_writes();
        for fact in &facts {
            if let Observation::Role(role) = fact {
                place.is_primary = *role == Role::Primary;
                place.holds_back = false;
            }
        }
        facts.extend(place.hear(line, letter));
        if !asked && before != place.accepts_writes() {
            facts.push(Observation::Writable(!before));
        }
        let mark = |mark, node: usize| Observation::Mark {
            mark,
            about: place.members.get(node).map(|(node, _)| *node),
        };
        let steps = match words[..] {
            ["Marking", "node", failed, ..] if words.contains(&"failing") => {
                let failed = (0..place.members.len()).find(|node| id(*node) == failed);
                failed.map(|failed| mark(Mark::Declared, failed)).into_iter().collect()
            }
            ["Failover", "election", "won:", ..] => {
                [Mark::Elected, Mark::Promoting, Mark::Promoted].map(|step| mark(step, me)).to_vec()
            }
            _ => Vec::new(),
        };
        if !steps.is_empty() {
            facts.extend(steps);
            facts.push(Observation::Note(words.join(" ")));
        }
        facts.into_iter().map(|fact| (place.shard(), fact)).collect()
    })
}

/// Whether a node that calls itself a primary is one: those that start as replicas call themselves so for a moment, and a primary is
/// in service two seconds after its start at the earliest (`CLUSTER_WRITABLE_DELAY`).
fn is_settled(ready_at: Option<u32>, line: &str) -> bool {
    const DAY: u32 = 86_400_000;
    ready_at.zip(time_of(line)).is_none_or(|(ready, now)| (now + DAY - ready) % DAY > 1_000)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SystemSettings;
    use firedrill_simulator::layout::SIMULATED;

    /// Nodes with these shards; ports from 1.
    fn in_shards(shards: &[u16]) -> Members {
        let address = |port| SocketAddrV4::new([10, 1, 0, 0].into(), port);
        shards.iter().zip(1..).map(|(shard, port)| (address(port), Shard(*shard))).collect()
    }

    #[test]
    fn a_nodes_file_names_all_nodes_with_their_roles_and_slots() {
        let config = Config { run: Some("redis-server".to_owned()), ..Config::default() };
        let layout = config.layout(SIMULATED, &[]);
        let server = layout.processes[3].server.as_ref().expect("it is to run");
        let (_, text) = &server.files[0];
        let lines: Vec<Vec<&str>> = text.lines().map(|line| line.split(' ').collect()).collect();
        assert_eq!(lines.len(), 7);
        assert_eq!((lines[0][1], lines[0][2], lines[0][8]), ("10.1.0.0:7000@17000", "master", "0-5460"));
        assert_eq!((lines[3][2], lines[3][3]), ("myself,slave", lines[0][0]));
        assert_eq!(lines[6], ["vars", "currentEpoch", "3", "lastVoteEpoch", "0"]);
    }

    #[test]
    fn a_won_election_is_a_promotion() {
        let mut log = cluster_log(false, 1, in_shards(&[1, 1]));
        let mut marks = |text: &str| -> Vec<(Mark, u16)> {
            let facts = log(&format!("71:S 22 Dec 2026 10:11:12.131 # {text}"));
            let mark = |(_, fact)| match fact {
                Observation::Mark { mark, about } => Some((mark, about.map_or(0, |about| about.port()))),
                _ => None,
            };
            facts.into_iter().filter_map(mark).collect()
        };
        let failing = format!("Marking node {} as failing (quorum reached).", id(0));
        assert_eq!(marks(&failing), [(Mark::Declared, 1)]);
        let won = [(Mark::Elected, 2), (Mark::Promoting, 2), (Mark::Promoted, 2)];
        assert_eq!(marks("Failover election won: I'm the new master."), won);
        assert_eq!(marks("Cluster state changed: ok"), []);
    }

    #[test]
    fn a_replica_that_moves_names_its_primary_and_changes_no_other_reader() {
        let members = in_shards(&[0, 1]);
        let read = |text: &str| {
            cluster_log(false, 0, members.clone())(&format!("71:S 22 Dec 2026 10:11:12.131 # {text}")).pop()
        };
        assert_eq!(read("Connecting to MASTER 10.1.0.0:2"), Some((Shard(0), follows(1))));
        assert_eq!(read("Ready to accept connections").map(|(shard, _)| shard), Some(Shard(0)));
    }

    #[test]
    fn a_replica_that_starts_is_no_primary_for_a_moment() {
        let mut log = cluster_log(false, 0, in_shards(&[0]));
        let start = [
            "71:M 22 Dec 2026 23:59:59.990 * Ready to accept connections tcp",
            "71:M 23 Dec 2026 00:00:00.001 * Cluster state changed: ok",
            "71:S 23 Dec 2026 00:00:00.002 * Connecting to PRIMARY 127.0.0.1:1",
        ];
        let facts: Vec<Observation> = start.iter().flat_map(|line| log(line)).map(|(_, fact)| fact).collect();
        assert!(!facts.contains(&Observation::Role(Role::Primary)), "{facts:?}");
        assert!(!facts.contains(&Observation::Writable(true)), "{facts:?}");
    }

    #[test]
    fn a_primary_outside_the_majority_or_about_to_hand_over_accepts_no_writes() {
        let mut log = cluster_log(false, 0, in_shards(&[0]));
        let mut seconds = 10;
        let mut writable = |text: &str| {
            seconds += 2;
            let facts = log(&format!("71:M 22 Dec 2026 10:11:{seconds}.131 # {text}"));
            facts.into_iter().find_map(|(_, fact)| match fact {
                Observation::Writable(writable) => Some(writable),
                _ => None,
            })
        };
        assert_eq!(writable("Ready to accept connections"), None);
        assert_eq!(writable("Cluster state changed: ok"), Some(true));
        assert_eq!(writable("Cluster state changed: fail"), Some(false));
        assert_eq!(writable("Cluster state changed: ok"), Some(true));
        assert_eq!(writable("Manual failover requested by replica 0123 ()."), Some(false));
        assert_eq!(writable("Manual failover timed out."), Some(true));
        assert_eq!(writable("Waiting for replicas before shutting down."), Some(false));
    }
}
