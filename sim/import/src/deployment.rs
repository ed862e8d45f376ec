//! A deployment as its configuration files describe it, in the words of a scenario's `system`.

pub(crate) mod access;
pub(crate) mod each;
pub(crate) mod known_bugs;
pub(crate) mod passwords;
pub(crate) mod peers;
pub(crate) mod pods;
pub(crate) mod release;
pub(crate) mod renamed;
pub(crate) mod tls;
pub(crate) mod topology;
pub(crate) mod users;

use crate::deployment::passwords::Passwords;
use crate::deployment::peers::Peers;
use crate::deployment::pods::Pods;
use crate::deployment::release::Release;
use crate::deployment::renamed::Renamed;
use crate::deployment::users::Users;
use crate::error::Error;
use crate::redis::foreign;
use crate::redis::options::{
    BUFFER_LIMIT, CLUSTER, DATA, Fate, Form, MEMORY, OF_PIKA, SECRETS, SENTINEL, STANDALONE, fate, present,
};
use crate::redis::printed::{CONNECTED, LISTED, PRINTED, USED_MEMORY};
use crate::redis::secrecy::{self, NOT_SHOWN};
use crate::redis::sides::{self, ALL_OF_SENTINELS, ALL_OF_SERVERS, OWN};
use crate::redis::source::Line;
use firedrill_engine::scenario::Bytes;
use firedrill_protocols::redis::access::is_loopback;
use firedrill_protocols::redis::settings::{Memory, size};
use firedrill_protocols::redis::version::Version;
use firedrill_reports::text::{ms, plural};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// `replica-priority` as the servers have it by default.
pub(crate) const PRIORITY: u32 = 100;
/// Machines are spread over so many zones.
const ZONES: u32 = 3;
/// Without a failover, an owner expects that a process is back as soon as this.
const RESTART_MS: u64 = 5_000;
/// Writes of the drills' load.
const WRITES_PER_S: u64 = 100;

/// What the files say, and what was made of it.
#[derive(Debug, Default)]
pub(crate) struct Deployment {
    pub kind: Kind,
    /// The value of `system` in a scenario.
    pub system: Value,
    /// How many data nodes, for the drills that restart each.
    pub nodes: u32,
    /// Replicas of each primary.
    pub replicas: u32,
    /// Nobody replaces a primary.
    pub is_unwatched: bool,
    /// A killed process is not started again.
    pub stays_down: bool,
    /// The chart that made it, with the release that was looked at.
    pub chart: String,
    /// What Kubernetes does with its pods; none where processes run on machines.
    pub pods: Option<Pods>,
    /// An upgrade of the chart replaces all pods at the same time.
    pub pods_together: bool,
    /// Its servers run in containers of Docker, whose names resolve only while they run.
    pub in_docker: bool,
    /// Its pods keep their data in an `emptyDir`: that survives a container, not the pod.
    pub loses_volumes: bool,
    /// Silence after which a node is suspected, in ms.
    pub detection_ms: u64,
    /// Whether there is an append-only file: only then does a reply wait for the disk.
    pub has_log: bool,
    /// When a snapshot is due under the load of the drills, in s; none without snapshots.
    pub snapshot_after_s: Option<u64>,
    /// How long a node needs to load its data and then get a full copy, in s.
    pub return_s: u64,
    /// How long a proxy needs to notice a new primary, in ms.
    pub proxy_ms: u64,
    /// The deployment in a few words.
    pub summary: String,
    /// Options that the simulation uses, with their values.
    pub used: Vec<String>,
    /// Options on which failover does not depend.
    pub ignored: Vec<String>,
    /// Options on which it can depend, and that are not simulated.
    pub cannot: Vec<String>,
    /// What the files do not say.
    pub assumed: Vec<String>,
    /// Options that decide whether anything fails over at all, with what comes of them.
    pub warnings: Vec<String>,
    /// What breaks failovers, and no drill shows: none of them passes.
    pub not_simulated: Vec<String>,
    /// Nodes that share a machine, as scenarios have them.
    pub machines: Vec<Vec<String>>,
    /// `resolve-hostnames` and `announce-hostnames` of the sentinels, where they are on.
    pub by_name: BTreeSet<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Kind {
    #[default]
    Sentinel,
    Cluster,
    Memgraph,
}

/// How many nodes there are, where the files say it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Nodes {
    /// Of a cluster.
    pub primaries: u32,
    /// Of each primary.
    pub replicas: u32,
    pub sentinels: u32,
    /// Sentinels run on the machines of the data nodes.
    pub together: bool,
}

/// What `sentinel.conf` says of one group.
#[derive(Default)]
struct Group {
    /// Its place in the file.
    nth: usize,
    quorum: Option<u64>,
    /// Its primary is given by a host name.
    is_named: bool,
    options: BTreeMap<String, String>,
}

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
    is_pika: bool,
}

impl Deployment {
    /// The deployment that these lines describe. Of options that are given twice the last one counts, as in the servers.
    pub fn of(mut lines: Vec<Line>, release: Release, nodes: Option<Nodes>) -> Result<Deployment, Error> {
        foreign::check_lines(&lines, "")?;
        let mut found = Deployment::default();
        let is_pika = lines.iter().any(|Line(words)| OF_PIKA.contains(&&*words[0]));
        let release = Release { is_pika: is_pika || release.is_pika, ..release }.or_info(&mut lines);
        let version = release.version();
        found.say_version(release);
        let Given {
            mut data, groups, snapshots, priorities, passwords, mut users, renamed, peers, own, ..
        } = found.sort(lines, version.is_pika());
        let has_sentinel = !groups.is_empty();
        let is_cluster = data.get("cluster-enabled").is_some_and(|value| value.eq_ignore_ascii_case("yes"));
        if is_cluster && !groups.is_empty() {
            let why = "one file enables the cluster mode, another is a sentinel's: these are two deployments";
            return Err(Error::BadInput(format!("{why}\n  help: give the files of one of them")));
        }
        if version.is_pika() && data.get("min-replicas-to-write").is_some_and(|least| least != "0") {
            data.retain(|name, _| !name.starts_with("min-replicas"));
            found.warnings.push("min-replicas-to-write: Pika has no such option and ignores it, so a primary without replicas goes on taking writes".to_owned());
        }
        let mut settings = found.replication(&mut data)?;
        if version.is_pika() {
            // Its log of writes is always there.
            found.has_log = true;
            data.remove("appendonly");
        } else {
            found.persistence(&mut settings, &mut data, snapshots);
        }
        if is_cluster {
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
        found.rest(data, version);
        let own = sides::own_options(own, &mut found);
        found.rest(own, version);
        if let Some(number) = release.number {
            known_bugs::apply(&mut found, version.product().name(), number);
            known_bugs::needs_right_to_abort(&mut found, version.product(), number, &users);
        }
        Ok(found)
    }

    fn sort(&mut self, lines: Vec<Line>, is_pika: bool) -> Given {
        let option = |words: &[String]| {
            if words[0] == "sentinel" && words.len() > 3 { words[1].to_lowercase() } else { String::new() }
        };
        let first =
            lines.iter().find(|Line(words)| option(words) == "monitor").map(|Line(words)| words[2].clone());
        // Each group has its own logins and names of commands, and only the first group is simulated.
        let is_of_other = |Line(words): &Line| {
            ["auth-pass", "auth-user", "rename-command"].contains(&&*option(words))
                && first.as_ref().is_some_and(|first| *first != words[2])
        };
        let mut given = Given { is_pika, ..Given::default() };
        lines.into_iter().filter(|line| !is_of_other(line)).for_each(|line| self.line(line, &mut given));
        given
    }

    /// Sorts an option to others of its kind.
    fn line(&mut self, Line(words): Line, given: &mut Given) {
        if given.renamed.take(&words) {
            return;
        }
        let name = present(&words[0]);
        let value = words[1..].join(" ");
        match name.as_str() {
            OWN if !secrecy::is_name(&words[1..]) => self.cannot.push(NOT_SHOWN.to_owned()),
            OWN if given.peers.take(&words[1..]) => {}
            OWN => given.own.push((present(&words[1]), words[2..].join(" "))),
            // `--sentinel` only turns the mode on.
            "sentinel" if words.len() == 1 => {}
            "sentinel" if !secrecy::is_name(&words[1..]) => self.cannot.push(NOT_SHOWN.to_owned()),
            "sentinel"
                if words[1].to_lowercase().starts_with("sentinel-") && given.peers.take(&words[1..]) => {}
            "sentinel" if words.len() == 4 && given.passwords.take(&words[1].to_lowercase(), &words[3]) => {}
            "sentinel" if words.len() == 4 && given.users.take(&words[1].to_lowercase(), &words[3]) => {}
            "sentinel" => self.sentinel_line(&words[1..], &mut given.groups),
            "user" => given.users.add(&words[1..]),
            PRINTED | CONNECTED => {}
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
            // A pika.conf has many options without a value.
            _ if given.is_pika && words.len() == 1 => {}
            _ if !secrecy::is_name(&words) => self.cannot.push(NOT_SHOWN.to_owned()),
            _ => drop(given.data.insert(name, value)),
        }
    }

    /// The nodes of each zone, where nodes of a cluster share machines: each machine is in one.
    pub fn zones(&self) -> Option<BTreeMap<String, Vec<&String>>> {
        let is_needed = self.kind == Kind::Cluster && !self.machines.is_empty();
        let mut zones: BTreeMap<String, Vec<&String>> = BTreeMap::new();
        for (machine, number) in self.machines.iter().zip((1..=ZONES).cycle()) {
            zones.entry(format!("zone-{number}")).or_default().extend(machine);
        }
        is_needed.then_some(zones)
    }

    /// Notes something that is known to break failovers and cannot be simulated.
    pub fn breaks_unseen(&mut self, what: String) {
        self.cannot.push(what.clone());
        self.not_simulated.push(what);
    }

    /// The settings of a cluster, or of sentinels with their data nodes.
    pub fn settings(&mut self) -> &mut Value {
        &mut self.system[if self.kind == Kind::Cluster { "cluster" } else { "sentinel" }]
    }

    /// The part of them that is about data nodes.
    pub fn data_nodes(&mut self) -> &mut Value {
        if self.kind == Kind::Cluster { self.settings() } else { &mut self.settings()["data"] }
    }

    /// The release of Redis, Valkey or Pika that is simulated.
    pub fn version(&self) -> Option<Version> {
        let named = &self.system[if self.kind == Kind::Cluster { "cluster" } else { "sentinel" }]["version"];
        let release =
            serde_json::from_value::<firedrill_engine::systems::release::Release<Version>>(named.clone());
        release.ok().map(|release| release.simulated)
    }

    /// Whether sentinels watch the primary.
    pub fn has_sentinels(&self) -> bool {
        self.kind == Kind::Sentinel && !self.is_unwatched
    }

    /// Whether sentinels look host names up.
    pub fn uses_names(&self) -> bool {
        self.system["sentinel"]["resolve-hostnames"] == true
    }

    /// Says what is taken for granted of DNS and of the clients.
    pub fn assume_surroundings(&mut self) {
        if self.uses_names() {
            let otherwise =
                "where a look-up takes 2 s, sentinels go into TILT and promote no replica (the fault `dns`)";
            self.assumed.push(format!("DNS answers at once, also that a name is gone: {otherwise}"));
        }
        let sentinel = &self.system["sentinel"];
        let asks = sentinel["proxy"].is_null() && sentinel["client"]["finds_primary_by"].is_null();
        if asks && self.has_sentinels() && self.pods.is_some() {
            let otherwise = "the chart's Service leads to replicas too, which refuse writes";
            self.assumed.push(format!("clients ask the sentinels for the primary: {otherwise}"));
        }
    }

    /// How many sentinels there are.
    pub fn sentinels(&self) -> u64 {
        self.system["sentinel"]["sentinels"].as_u64().unwrap_or_default()
    }

    /// Says that no replica may be promoted, if that is so.
    pub fn warn_of_priorities(&mut self) {
        let priorities = self.system["sentinel"]["data"]["priorities"].as_array();
        let replicas = priorities.and_then(|all| all.get(1..)).unwrap_or_default();
        let is_barred = replicas.len() == self.replicas as usize && replicas.iter().all(|one| *one == 0);
        if is_barred && self.replicas > 0 && !self.is_unwatched {
            self.warnings.push("replica-priority 0 of all replicas: none is ever promoted".to_owned());
        }
    }

    /// Says what comes of servers with different releases, if they have them.
    pub fn warn_of_releases(&mut self, mixed: Option<String>) {
        self.not_simulated.extend(mixed.iter().map(|_| "servers of different releases".to_owned()));
        self.warnings.extend(mixed);
    }

    /// The same, where pods may have no persistent volume.
    pub fn on_volumes(mut self, persistent: bool) -> Deployment {
        if !persistent {
            self.loses_volumes = true;
            self.used.push("no persistent volume: a pod that is replaced has no data".to_owned());
        }
        self
    }

    /// The settings that data nodes have in all kinds of deployments.
    fn replication(&mut self, data: &mut BTreeMap<String, String>) -> Result<Map<String, Value>, Error> {
        let mut settings = Map::new();
        if data.get("repl-diskless-sync").is_some_and(|value| value.eq_ignore_ascii_case("no")) {
            data.retain(|name, _| !name.starts_with("repl-diskless-sync"));
            self.used.push("repl-diskless-sync no: full copies begin without a delay".to_owned());
            settings.insert("repl-diskless-sync-delay".to_owned(), json!("0s"));
        }
        self.take(&mut settings, data, DATA)?;
        if data.get("maxmemory").is_some_and(|limit| limit != "0") {
            self.take(&mut settings, data, MEMORY)?;
        }
        self.data_size(&mut settings, data);
        Ok(settings)
    }

    /// What a node holds, and how long it needs to have it all again.
    fn data_size(&mut self, settings: &mut Map<String, Value>, data: &mut BTreeMap<String, String>) {
        let Some(bytes) = data.remove(USED_MEMORY).and_then(|bytes| bytes.parse().ok()) else { return };
        self.used.push(format!("{USED_MEMORY} {bytes}"));
        settings.insert("data_size".to_owned(), json!(Bytes(bytes).to_string()));
        let memory = Memory { data_size: Bytes(bytes), ..Memory::default() };
        self.return_s = (memory.load_time() + memory.copy_time()).as_secs();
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
    fn rest(&mut self, options: BTreeMap<String, String>, version: Version) {
        for (name, value) in options {
            if name == "replicaof" || name == "cluster-enabled" {
                continue;
            }
            match fate(&name, &value) {
                Fate::Ignored => self.ignored.push(name),
                Fate::Announced => self.announced(&name, &value),
                Fate::NotSimulated if name == "aclfile" => {
                    self.cannot.push(format!("{name} {value} (give this file too)"));
                }
                // The arguments of a module may be passwords.
                Fate::NotSimulated if name == "loadmodule" => {
                    self.cannot.push(format!("{name} {}", value.split(' ').next().unwrap_or_default()));
                }
                Fate::NotSimulated => self.cannot.push(format!("{name} {value}")),
                Fate::Unknown if version.is_pika() && name != "write-binlog" => self.ignored.push(name),
                Fate::Unknown if value == "yes" && name == "write-binlog" => self.ignored.push(name),
                Fate::Unknown => self.cannot.push(format!("{name} (an unknown option)")),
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
            Kind::Cluster | Kind::Memgraph => {
                "; if not, replicas cannot follow it, whatever the drills show".to_owned()
            }
        };
        self.assumed
            .push(format!("{option} {address}: all nodes and clients reach this node there{otherwise}"));
    }

    fn say_version(&mut self, release: Release) {
        let version = release.version();
        if version == Version::Pika3_5_4 {
            let comes = "a Pika 3.5.2 to 3.5.4 refuses the transaction by which sentinels promote it, so no replica takes over";
            self.warnings.push(format!("{comes}; 3.5.5 accepts it"));
        } else if version.is_pika() && release.version.is_none() {
            self.warnings.push(
                "the files name no release of Pika, and 3.5.2 to 3.5.4 never become primary under sentinels: say yours with `--version`"
                    .to_owned(),
            );
        }
        match release.version {
            Some(_) => self.used.push(format!("version {version}")),
            None if release.is_newest && !release.is_pika => self
                .assumed
                .push(format!("{version}: the newest, for the files name no release (`--version` does)")),
            None => self.assumed.push(format!("{version}: the files name no release (`--version` does)")),
        }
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
                group.quorum = word(4).parse().ok().or(group.quorum);
                group.is_named |= word(2).parse::<std::net::IpAddr>().is_err();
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

    /// Moves options into the settings, in the form that scenarios have.
    fn take(
        &mut self,
        settings: &mut Map<String, Value>,
        options: &mut BTreeMap<String, String>,
        known: &[(&str, Form)],
    ) -> Result<(), Error> {
        for (name, form) in known {
            let Some(value) = options.remove(*name) else { continue };
            let written = written(&value, *form).ok_or_else(|| {
                Error::BadInput(format!("{name}: `{value}` is not a value that the servers accept"))
            })?;
            self.used.push(format!("{name} {value}"));
            settings.insert((*name).to_owned(), written);
        }
        Ok(())
    }

    fn persistence(
        &mut self,
        settings: &mut Map<String, Value>,
        data: &mut BTreeMap<String, String>,
        snapshots: Option<Vec<String>>,
    ) {
        let told = data.remove("appendonly");
        let is_set = told.is_some();
        let log = told.is_some_and(|value| value.eq_ignore_ascii_case("yes"));
        let sync = data.remove("appendfsync").unwrap_or_else(|| "everysec".to_owned()).to_lowercase();
        self.has_log = log;
        let kept = match (log, sync.as_str(), &snapshots) {
            (true, "always", _) => "log_always",
            (true, _, _) => "log_every_second",
            (false, _, Some(rules)) if rules.is_empty() => "nothing",
            (false, _, _) => "snapshots",
        };
        if log && sync == "no" {
            self.cannot.push("appendfsync no (simulated as everysec)".to_owned());
        }
        match (log, is_set) {
            (true, _) => self.used.push(format!("appendonly yes, appendfsync {sync}")),
            (false, true) => self.used.push("appendonly no".to_owned()),
            (false, false) => {
                let comes = "the default, so a server that is started again has its last snapshot only";
                self.assumed.push(format!("appendonly no: {comes}"));
            }
        }
        if kept == "nothing" {
            let comes = "a primary that is back before a failover is empty, and its replicas copy that";
            self.warnings.push(format!("neither `appendonly` nor `save`: {comes}"));
        }
        settings.insert("persistence".to_owned(), json!(kept));
        if kept == "snapshots" {
            let rules = snapshots.as_ref().map_or_else(|| DEFAULT_SAVE.to_owned(), |rules| rules.join(" "));
            self.snapshot_after_s = snapshot_due(&rules);
        }
        if let Some(rules) = snapshots.filter(|rules| !rules.is_empty()) {
            self.used.push(format!("save {}", rules.join(" ")));
            settings.insert("save".to_owned(), json!(rules.join(" ")));
        }
    }

    fn cluster(
        &mut self,
        mut settings: Map<String, Value>,
        data: &mut BTreeMap<String, String>,
        version: Version,
        nodes: Option<Nodes>,
    ) -> Result<(), Error> {
        self.kind = Kind::Cluster;
        self.take(&mut settings, data, CLUSTER)?;
        self.announcements(&mut settings, data);
        self.detection_ms = millis(settings.get("cluster-node-timeout")).unwrap_or(15_000);
        if data.get("cluster-config-save-behavior").is_some_and(|value| value == "best-effort") {
            data.remove("cluster-config-save-behavior");
            self.used.push("cluster-config-save-behavior best-effort".to_owned());
            settings.insert("save_best_effort".to_owned(), json!(true));
        }
        let at_term = data.get("shutdown-on-sigterm").is_some_and(|value| value.contains("failover"));
        if at_term && version == Version::Valkey9 {
            data.remove("shutdown-on-sigterm");
            self.used.push("shutdown-on-sigterm failover".to_owned());
            settings.insert("hand_over".to_owned(), json!("force"));
        } else if at_term {
            self.warnings.push(format!("shutdown-on-sigterm failover: {version} does not start with it"));
            self.not_simulated.push(format!("shutdown-on-sigterm failover with {version}"));
        }
        let (shards, replicas) = nodes.map_or((3, 1), |nodes| (nodes.primaries, nodes.replicas));
        (self.nodes, self.replicas) = (shards * (replicas + 1), replicas);
        if nodes.is_none() {
            self.assumed
                .push("3 primaries with 1 replica each: the files do not say how many there are".to_owned());
        }
        let stays =
            data.get("cluster-replica-no-failover").is_some_and(|value| value.eq_ignore_ascii_case("yes"));
        if stays && replicas > 0 {
            data.remove("cluster-replica-no-failover");
            let nodes: Vec<String> = (1..=self.nodes).map(|node| format!("node-{node}")).collect();
            settings.insert("no_failover".to_owned(), json!(nodes));
            self.warnings.push("cluster-replica-no-failover yes: no replica takes over by itself, only after `cluster failover`".to_owned());
        }
        settings.insert("shards".to_owned(), json!(shards));
        settings.insert("replicas".to_owned(), json!(replicas));
        settings.insert("version".to_owned(), json!(version));
        self.summary = format!(
            "a cluster of {shards} primaries and {} replicas, cluster-node-timeout {}",
            shards * replicas,
            ms(self.detection_ms as f64)
        );
        self.system = json!({ "cluster": settings });
        Ok(())
    }

    /// How cluster nodes say where they are. The files are those of one node: the others announce theirs alike.
    fn announcements(&mut self, settings: &mut Map<String, Value>, data: &mut BTreeMap<String, String>) {
        // A template names the variable that holds the address of the pod; a plain address stays what it is.
        let follows = data.get("cluster-announce-ip").is_some_and(|value| value.starts_with(['$', '{']));
        let hostname = data.get("cluster-announce-hostname").is_some_and(|value| !value.is_empty());
        for (option, is_set) in [("cluster-announce-ip", follows), ("cluster-announce-hostname", hostname)] {
            let Some(value) = is_set.then(|| data.remove(option)).flatten() else { continue };
            self.used.push(format!("{option} {value}"));
            settings.insert(option.to_owned(), json!(true));
        }
        // `unknown-endpoint` needs one host in front of all nodes, which is not simulated.
        let preferred = data.get("cluster-preferred-endpoint-type").map(|value| value.to_lowercase());
        if let Some(kind) = preferred.filter(|kind| ["ip", "hostname"].contains(&kind.as_str())) {
            data.remove("cluster-preferred-endpoint-type");
            self.used.push(format!("cluster-preferred-endpoint-type {kind}"));
            settings.insert("cluster-preferred-endpoint-type".to_owned(), json!(kind));
        }
    }

    fn watched(
        &mut self,
        mut data: Map<String, Value>,
        groups: BTreeMap<String, Group>,
        priority: Option<&str>,
        nodes: Option<Nodes>,
    ) -> Result<(), Error> {
        self.kind = Kind::Sentinel;
        if groups.is_empty() && nodes.is_none() {
            self.assumed.push("3 sentinels with default settings: no sentinel.conf was given".to_owned());
        }
        let group = self.first_group(groups);
        let mut settings = Map::new();
        let mut options = group.options;
        self.take(&mut settings, &mut options, SENTINEL)?;
        let (replicas, sentinels) = if let Some(nodes) = nodes {
            (nodes.replicas, nodes.sentinels)
        } else {
            // A file that no sentinel has written to yet names no other node.
            self.assumed.push("2 replicas and 3 sentinels: the files name no other nodes".to_owned());
            (2, 3)
        };
        settings.insert("replicas".to_owned(), json!(replicas));
        settings.insert("sentinels".to_owned(), json!(sentinels));
        if nodes.is_some_and(|nodes| nodes.together) {
            settings.insert("placement".to_owned(), json!("with_data"));
        }
        let quorum = group.quorum.unwrap_or(u64::from(sentinels / 2 + 1));
        settings.insert("quorum".to_owned(), json!(quorum));
        self.detection_ms = millis(settings.get("down-after-milliseconds")).unwrap_or(30_000);
        (self.nodes, self.replicas) = (replicas + 1, replicas);
        self.priorities(&mut data, priority, replicas);
        self.host_names(&mut settings, group.is_named);
        settings.insert("data".to_owned(), Value::Object(data));
        if sentinels == 0 {
            self.is_unwatched = true;
            // A Service of Kubernetes, or an address in the application.
            settings.insert("client".to_owned(), json!({ "finds_primary_by": "nothing" }));
            settings.remove("quorum");
            self.detection_ms = RESTART_MS;
            self.summary = format!(
                "1 primary, {} and no sentinels: no replica is promoted",
                plural(replicas.into(), "replica")
            );
            self.system = json!({ "sentinel": settings });
            return Ok(());
        }
        self.summary = format!(
            "1 primary, {replicas} replica{}, {sentinels} sentinel{}, quorum {quorum}, down-after {}",
            if replicas == 1 { "" } else { "s" },
            if sentinels == 1 { "" } else { "s" },
            ms(self.detection_ms as f64)
        );
        self.system = json!({ "sentinel": settings });
        Ok(())
    }

    /// The group that is simulated; the defaults if the files name none.
    fn first_group(&mut self, groups: BTreeMap<String, Group>) -> Group {
        let more = groups.len().saturating_sub(1);
        let Some((name, group)) = groups.into_iter().min_by_key(|(_, group)| group.nth) else {
            return Group::default();
        };
        if more > 0 {
            self.cannot.push(format!(
                "{} of these sentinels (only `{name}`, the first one, is simulated)",
                plural(more as u64, "more group")
            ));
        }
        group
    }

    fn priorities(&mut self, data: &mut Map<String, Value>, priority: Option<&str>, replicas: u32) {
        // The file is that of one node: only 0 makes a difference, and then another node must be there to be promoted.
        match priority {
            Some("0") => {
                let mut priorities = vec![100; replicas as usize];
                priorities.push(0);
                data.insert("priorities".to_owned(), json!(priorities));
                self.used.push("replica-priority 0".to_owned());
                self.assumed
                    .push("only one replica has replica-priority 0: the file is that of one node".to_owned());
            }
            Some("100") => self.ignored.push("replica-priority".to_owned()),
            Some(priority) => self
                .assumed
                .push(format!("replica-priority {priority} of all nodes: give the files of the others, too")),
            None => {}
        }
    }

    /// Sentinels know each other by host names only if both options for it are on. To resolve alone concerns a primary that is named.
    fn host_names(&mut self, settings: &mut Map<String, Value>, is_named: bool) {
        let by_name = std::mem::take(&mut self.by_name);
        let both = by_name.len() == 2;
        for option in by_name {
            let resolves = option.starts_with("resolve");
            if both || resolves && is_named {
                self.used.push(format!("sentinel {option} yes"));
                settings.insert(option, json!(true));
            } else if resolves {
                self.ignored.push(format!("sentinel {option}"));
            } else {
                self.cannot.push(format!("sentinel {option} yes (without `resolve-hostnames`)"));
            }
        }
    }
}

/// `save` of the servers where the files say nothing.
const DEFAULT_SAVE: &str = "3600 1 300 100 60 10000";

/// When the first rule of `save` is met, at the drills' hundred writes a second.
fn snapshot_due(rules: &str) -> Option<u64> {
    let numbers: Vec<u64> = rules.split_whitespace().filter_map(|number| number.parse().ok()).collect();
    numbers.chunks_exact(2).map(|rule| rule[0].max(rule[1] / WRITES_PER_S)).min()
}

pub(crate) fn millis(value: Option<&Value>) -> Option<u64> {
    value?.as_str()?.strip_suffix("ms")?.parse().ok()
}

/// A value of a configuration file as scenarios write it.
fn written(value: &str, form: Form) -> Option<Value> {
    let number = || value.parse::<u64>().ok();
    Some(match form {
        Form::Number => json!(number()?),
        Form::Seconds => json!(format!("{}s", number()?)),
        Form::Milliseconds => json!(format!("{}ms", number()?)),
        Form::Bytes => json!(Bytes(size(value)?).to_string()),
        Form::Text => json!(value),
        Form::YesNo => match value.to_lowercase().as_str() {
            "yes" => json!(true),
            "no" => json!(false),
            _ => return None,
        },
    })
}

#[cfg(test)]
pub(crate) mod tests;
