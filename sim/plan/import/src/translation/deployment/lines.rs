//! Builds a deployment from configuration lines. Each line either becomes a setting or is listed in the
//! report.

use super::passwords::Passwords;
use super::peers::Peers;
use super::renamed_commands::Renamed;
use super::sentinels::Group;
use super::users::Users;
use super::{Deployment, Kind, Nodes, PRIORITY, known_bugs};
use crate::Error;
use crate::translation::redis::line::Line;
use crate::translation::redis::options::{
    BUFFER_LIMIT, Fate, SECRETS, SENTINEL, STANDALONE, fate, is_bookkeeping, is_option, present,
};
use crate::translation::redis::printed::{CONNECTED, LISTED, PRINTED};
use crate::translation::redis::release::Release;
use crate::translation::redis::sides::{ALL_OF_SENTINELS, ALL_OF_SERVERS, OF_SERVER, OWN};
use crate::translation::redis::{directives, foreign, pika};
use firedrill_protocols::redis::config::access::is_loopback;
use firedrill_protocols::redis::version::Version;
use serde_json::json;
use std::collections::BTreeMap;

/// Options that mean the same to a sentinel as to a data node, and on which a failover can depend.
const OF_PROCESS: [&str; 5] = ["bind-source-addr", "include", "loadmodule", "tls-port", "tls-replication"];

/// The options of all files, by what they are about.
#[derive(Default)]
struct Given {
    data: BTreeMap<String, String>,
    groups: BTreeMap<String, Group>,
    snapshots: Option<Vec<String>>,
    /// Of all replicas, as a sentinel lists them.
    priorities: Vec<u32>,
    passwords: Passwords,
    users: Users,
    renamed: Renamed,
    peers: Peers,
    /// What sentinels set for their own process.
    own: Vec<(String, String)>,
}

impl Deployment {
    /// The deployment that these lines describe. Of options that are given twice the last one counts, as in the servers.
    pub fn of(mut lines: Vec<Line>, release: Release, nodes: Option<Nodes>) -> Result<Deployment, Error> {
        foreign::check_lines(&lines, "")?;
        let mut found = Deployment::default();
        let is_pika = lines.iter().any(|words| pika::is_own_option(&words[0]));
        let release = Release { is_pika: is_pika || release.is_pika, ..release }.or_info(&mut lines);
        let version = release.version();
        found.say_version(release);
        let lines = directives::accepted(lines, release)?;
        found.files = by_side(&lines);
        let Given { mut data, groups, snapshots, priorities, passwords, mut users, renamed, peers, own } =
            found.sort(lines);
        let has_sentinel = !groups.is_empty();
        let is_cluster = data.get("cluster-enabled").is_some_and(|value| value.eq_ignore_ascii_case("yes"));
        if is_cluster && !groups.is_empty() {
            let why = "one file enables the cluster mode, another is a sentinel's: these are two deployments";
            return Err(Error::BadInput(format!("{why}\n  help: give the files of one of them")));
        }
        let mut settings = found.replication(&mut data)?;
        if version.is_pika() {
            // Its log of writes is always there.
            found.has_log = true;
            // The ids of the nodes are compared where their files are.
            data.remove("replication-id");
        } else {
            found.persistence(&mut settings, &mut data, snapshots);
        }
        if is_cluster {
            // Only sentinels look at it.
            found.ignored.extend(data.remove_entry("replica-priority").map(|(name, _)| name));
            found.cluster(settings, &mut data, version, nodes)?;
        } else {
            found.take(&mut settings, &mut data, STANDALONE)?;
            let priority = data.remove("replica-priority");
            found.watched(settings, groups, priority.as_deref(), nodes)?;
            found.system["sentinel"]["version"] = json!(version);
            if priorities.iter().any(|priority| *priority != PRIORITY) {
                // The primary is not among them.
                let all: Vec<u32> = [PRIORITY].into_iter().chain(priorities).collect();
                found.used.push(format!("slave-priority {all:?} of the primary and its replicas"));
                found.system["sentinel"]["data"]["priorities"] = json!(all);
            }
        }
        found.logins(&mut users, &passwords, &mut data);
        renamed.apply(&mut found, has_sentinel);
        peers.apply(&mut found, passwords.shows_sentinels);
        found.rest(data);
        let own = own_options(own, &mut found);
        found.rest(own);
        if let Some(number) = release.number() {
            known_bugs::apply(&mut found, version.product().name(), number);
            known_bugs::needs_right_to_abort(&mut found, version.product(), number, &users);
        }
        Ok(found)
    }

    fn sort(&mut self, lines: Vec<Line>) -> Given {
        let option = |words: &[String]| {
            if words[0] == "sentinel" && words.len() > 3 { words[1].to_lowercase() } else { String::new() }
        };
        let first = lines.iter().find(|words| option(words) == "monitor").map(|words| words[2].clone());
        // Each group has its own logins and names of commands, and only the first group is simulated.
        let is_of_other = |words: &Line| {
            ["auth-pass", "auth-user", "rename-command"].contains(&&*option(words))
                && first.as_ref().is_some_and(|first| *first != words[2])
        };
        let mut given = Given::default();
        for line in lines {
            match is_of_other(&line) {
                true => line.ignore("it belongs to a group that is not simulated"),
                false => self.line(line, &mut given),
            }
        }
        given
    }

    /// Sorts an option to others of its kind.
    fn line(&mut self, words: Line, given: &mut Given) {
        // Whatever the settings do not take is listed by `rest`.
        words.mark_used();
        if given.renamed.take(&words) {
            return;
        }
        let name = present(&words[0]);
        let value = words[1..].join(" ");
        match name.as_str() {
            OWN if given.peers.take(&words[1..]) => {}
            OWN => given.own.push((present(&words[1]), words[2..].join(" "))),
            // `--sentinel` only turns the mode on.
            "sentinel" if words.len() == 1 => {}
            "sentinel"
                if words[1].to_lowercase().starts_with("sentinel-") && given.peers.take(&words[1..]) => {}
            "sentinel" if words.len() == 4 && given.passwords.take(&words[1].to_lowercase(), &words[3]) => {}
            "sentinel" if words.len() == 4 && given.users.take(&words[1].to_lowercase(), &words[3]) => {}
            "sentinel" => self.sentinel_line(&words[1..], &mut given.groups),
            "user" => given.users.add(&words[1..]),
            PRINTED | CONNECTED | OF_SERVER => {}
            ALL_OF_SERVERS => given.passwords.shows_servers = true,
            ALL_OF_SENTINELS => given.passwords.shows_sentinels = true,
            LISTED => given.priorities = words[1..].iter().filter_map(|word| word.parse().ok()).collect(),
            login if given.users.take(login, &value) => {}
            // Each further `save` adds a rule, an empty one removes all.
            "save" if value.is_empty() => given.snapshots = Some(Vec::new()),
            "save" => {
                // Several files often have the same rules.
                let rules = given.snapshots.get_or_insert_default();
                for rule in
                    words[1..].iter().flat_map(|word| word.split_whitespace()).collect::<Vec<_>>().chunks(2)
                {
                    let rule = rule.join(" ");
                    if !rules.contains(&rule) {
                        rules.push(rule);
                    }
                }
            }
            secret if given.passwords.take(secret, &value) => {}
            secret if SECRETS.contains(&secret) => self.secret(secret, &value),
            BUFFER_LIMIT => {
                let value = value.to_lowercase().replace("slave", "replica");
                if let Some((_, limit)) = value.split_once("replica") {
                    let limit: Vec<&str> = limit.split_whitespace().take(3).collect();
                    given.data.insert(name, limit.join(" "));
                }
            }
            _ => drop(given.data.insert(name, value)),
        }
    }

    fn logins(&mut self, users: &mut Users, passwords: &Passwords, data: &mut BTreeMap<String, String>) {
        let channels = data.get("acl-pubsub-default").map(|value| value.eq_ignore_ascii_case("allchannels"));
        if channels.unwrap_or(self.version().is_some_and(Version::opens_channels_to_users)) {
            users.open_channels();
        }
        // Servers take users from one place: those lines are from the file that this option names.
        if !users.is_empty() && data.remove("aclfile").is_some() {
            self.ignored.push("aclfile".to_owned());
        }
        let follows = |primary: &String| !primary.is_empty() && !primary.eq_ignore_ascii_case("no one");
        passwords.apply(users, data.get("replicaof").is_some_and(follows), self);
    }

    /// Options that the settings have no place for.
    fn rest(&mut self, options: BTreeMap<String, String>) {
        for (name, value) in options {
            // An `include` that is still here was not found, and has been reported.
            if ["replicaof", "cluster-enabled", "include"].contains(&&*name) {
                continue;
            }
            match fate(&name, &value) {
                Fate::Ignored => self.ignored.push(name),
                Fate::Announced => self.announced(&name, &value),
                Fate::NotSimulated if name == "aclfile" => {
                    self.lacks_users(&value);
                }
                // The arguments of a module may be passwords.
                Fate::NotSimulated if name == "loadmodule" => {
                    self.cannot.push(format!("{name} {}", value.split(' ').next().unwrap_or_default()));
                }
                Fate::NotSimulated => self.cannot.push(format!("{name} {value}")),
                Fate::Unknown => self.breaks_unseen(name),
            }
        }
    }

    fn announced(&mut self, option: &str, address: &str) {
        let setting = option.trim_start_matches("sentinel ").replace("-port", "-ip");
        if is_loopback(address) {
            let comes =
                "only nodes and clients on its own machine find it there. Announce an address that all reach";
            self.not_simulated.push(format!("{option} {address}"));
            return self.warnings.push(format!("{option} {address}: {comes}"));
        }
        let otherwise = match self.kind {
            Kind::Sentinel => format!("; if not, write \"{setting}\": \"unreachable\" into the deployment"),
            Kind::Cluster | Kind::Memgraph | Kind::Programs => {
                "; if not, replicas cannot follow it, whatever the drills show".to_owned()
            }
        };
        self.assumed
            .push(format!("{option} {address}: all nodes and clients reach this node there{otherwise}"));
    }

    fn secret(&mut self, name: &str, value: &str) {
        if !value.is_empty() {
            self.cannot.push(format!(
                "{name} (logins of other users are never written: set `users` in the deployment)"
            ));
        }
    }

    /// A line of `sentinel.conf`: an option of a group, or of the sentinel itself.
    fn sentinel_line(&mut self, words: &[String], groups: &mut BTreeMap<String, Group>) {
        let word = |at: usize| words.get(at).cloned().unwrap_or_default();
        let (option, name) = (present(&word(0).to_lowercase()), word(1));
        match option.as_str() {
            "monitor" => {
                let nth = groups.len();
                let group = groups.entry(name).or_insert_with(|| Group { nth, ..Group::default() });
                let quorum = directives::leading_number(&word(4));
                group.quorum = (quorum > 0).then_some(quorum.into()).or(group.quorum);
                group.is_named |= word(2).parse::<std::net::IpAddr>().is_err()
                    && !firedrill_files::input::unknown::is_in(&word(2));
            }
            "known-replica" | "known-sentinel" => {}
            "auth-user" => self.secret(&option, &name),
            "myid" | "config-epoch" | "leader-epoch" | "current-epoch" | "deny-scripts-reconfig" => {
                self.ignored.push(format!("sentinel {option}"));
            }
            "resolve-hostnames" | "announce-hostnames" if name.eq_ignore_ascii_case("no") => {
                self.ignored.push(format!("sentinel {option}"));
            }
            "resolve-hostnames" | "announce-hostnames" => drop(self.by_name.insert(option)),
            "announce-port" if name == "0" => {}
            "announce-port" => self.announced("sentinel announce-port", &name),
            "announce-ip" if fate(&option, &name) == Fate::Announced => {
                self.announced("sentinel announce-ip", &name);
            }
            _ if SENTINEL.iter().any(|(known, _)| *known == option) => {
                groups.entry(name).or_default().options.insert(option, word(2));
            }
            // What follows may be a password or a renamed command.
            _ => self.cannot.push(format!("sentinel {option}")),
        }
    }
}

/// Says what becomes of the sentinels' own options, and returns those that are treated as the data nodes' are.
fn own_options(own: Vec<(String, String)>, found: &mut Deployment) -> BTreeMap<String, String> {
    let mut rest = BTreeMap::new();
    for (name, value) in own {
        match name.as_str() {
            "rename-command" => found.cannot.push(format!("{name} in sentinel.conf")),
            option if OF_PROCESS.contains(&option) || !is_option(option) => drop(rest.insert(name, value)),
            "bind" | "protected-mode" => found.ignored.push(name),
            option if is_bookkeeping(option) => found.ignored.push(name),
            _ => found.ignored.push(format!("{name} in sentinel.conf")),
        }
    }
    rest
}

/// Splits the lines of a chart into those of its data nodes and those of its sentinels.
fn by_side(lines: &[Line]) -> Vec<Vec<Line>> {
    let (mut sentinels, servers): (Vec<Line>, Vec<Line>) =
        lines.iter().cloned().partition(|line| [OWN, "sentinel"].contains(&&*line[0]));
    sentinels.iter_mut().filter(|line| line[0] == OWN).for_each(|line| drop(line.remove(0)));
    vec![servers, sentinels]
}
