//! Defines `Deployment`, which holds what the input files describe, expressed as the `system` of a scenario.

mod access;
pub(crate) mod cluster;
pub(crate) mod copies;
mod data_nodes;
mod facts;
pub(crate) mod known_bugs;
mod lines;
pub(crate) mod machines;
pub(crate) mod node_config;
mod passwords;
mod peers;
pub(crate) mod per_node;
pub(crate) mod placement;
pub(crate) mod redundancy;
pub(crate) mod releases;
mod renamed_commands;
mod sentinels;
mod size;
pub(crate) mod tls;
pub(crate) mod topics;
pub(crate) mod topology;
mod users;

use crate::Error;
use crate::translation::redis::line::Line;
use crate::translation::redis::release::Release;
use crate::translation::redis::stated::Stated;
use access::Access;
pub(crate) use firedrill_engine::drills::experiment::Experiment;
use firedrill_engine::drills::profile::Profile;
use firedrill_engine::topology::SeenPod;
use firedrill_protocols::redis::version::Version;
use per_node::PerNode;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use tls::Tls;

/// `replica-priority` as the servers have it by default.
pub(crate) const PRIORITY: u32 = 100;
/// Machines are spread over so many zones.
const ZONES: u32 = 3;

/// The deployment that the files describe, with an account of their import.
#[derive(Debug, Default)]
pub(crate) struct Deployment {
    pub kind: Kind,
    /// The value of `system` in a scenario.
    pub system: Value,
    /// How many data nodes, for the drills that restart each.
    pub nodes: u32,
    /// The replicas of the primary that the drills strike.
    pub replicas: u32,
    /// The number of replicas of each shard of a cluster.
    pub shards: Vec<u32>,
    /// Nobody replaces a primary.
    pub is_unwatched: bool,
    /// The sentences that a later step may withdraw.
    pub topics: Vec<(topics::Topic, String)>,
    /// The chart that made it, with the release that was looked at.
    pub chart: String,
    /// An upgrade of the chart replaces all pods at the same time.
    pub pods_together: bool,
    /// Its servers run in pods.
    pub in_kubernetes: bool,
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
    /// The assumptions that fill the gaps in the files.
    pub assumed: Vec<String>,
    /// Options that decide whether anything fails over at all, with what comes of them.
    pub warnings: Vec<String>,
    /// The parts that may break a failover and are not simulated. With any of them, no drill passes.
    pub not_simulated: Vec<String>,
    /// The entries of `not_simulated` that do not apply to real servers, because these get the copies.
    pub covered: Vec<String>,
    /// The release of the servers, if the model does not describe it.
    pub real_release: Option<Stated>,
    /// The name and the text of each file for real servers.
    pub copies: Vec<(String, String)>,
    /// Nodes that share a machine, as scenarios have them.
    pub machines: Vec<Vec<String>>,
    /// `resolve-hostnames` and `announce-hostnames` of the sentinels, where they are on.
    pub by_name: BTreeSet<String>,
    /// The options of each process, as far as the input has them.
    pub files: Vec<Vec<Line>>,
    /// The profile that fits the drills to real programs. Only the kind `Programs` has it.
    pub profile: Option<Profile>,
    /// The pods of manifests that run as they are. Only their experiments of Chaos Mesh are translated.
    pub running: Option<Vec<SeenPod>>,
    /// Whether no run of those pods can tell which of them is the primary.
    pub hides_primary: bool,
    /// The user's experiments of Chaos Mesh.
    pub experiments: Vec<Experiment>,
    /// The input has nothing but experiments, so only these become scenarios.
    pub is_assumed: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Kind {
    #[default]
    Sentinel,
    Cluster,
    Memgraph,
    /// A system without a model.
    Programs,
}

/// How many nodes there are, where the files say it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Nodes {
    /// The number of replicas of each shard of a cluster, sorted by [`cluster::drill_order`].
    pub shards: Vec<u32>,
    /// The replicas of a primary outside of a cluster.
    pub replicas: u32,
    pub sentinels: u32,
    /// Sentinels run on the machines of the data nodes.
    pub together: bool,
}

impl Deployment {
    /// Builds the deployment from the options of each process, and checks whether the processes fit together.
    pub fn of_files(
        files: Vec<Vec<Line>>,
        release: Release,
        nodes: Option<Nodes>,
    ) -> Result<Deployment, Error> {
        let mut found = Deployment::of(crate::translation::redis::sides::lines(&files), release, nodes)?;
        Access::of(&files).apply(&mut found, release);
        PerNode::of(&files).apply(&mut found);
        Tls::of(&files).apply(&mut found);
        found.files = files;
        Ok(found)
    }

    /// The nodes of each zone, where nodes of a cluster share machines: each machine is in one.
    pub fn zones(&self) -> Option<BTreeMap<String, Vec<String>>> {
        let is_needed = self.kind == Kind::Cluster && !self.machines.is_empty();
        let mut zones: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (machine, number) in self.machines.iter().zip((1..=ZONES).cycle()) {
            zones.entry(format!("zone-{number}")).or_default().extend_from_slice(machine);
        }
        is_needed.then_some(zones)
    }

    /// Notes something that is known to break failovers and cannot be simulated.
    pub(crate) fn breaks_unseen(&mut self, what: String) {
        self.cannot.push(what.clone());
        self.not_simulated.push(what);
    }

    /// Reports an `aclfile` that is not among the inputs.
    fn lacks_users(&mut self, file: &str) {
        self.warnings.push(format!(
            "aclfile {file} is not here, and its users can prevent every failover: give this file too"
        ));
        self.not_simulated.push(format!("the users of aclfile {file}"));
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
        let release = serde_json::from_value::<firedrill_systems::release::Release<Version>>(named.clone());
        release.ok().map(|release| release.simulated)
    }

    /// Whether sentinels watch the primary.
    pub fn has_sentinels(&self) -> bool {
        self.kind == Kind::Sentinel && !self.is_unwatched
    }

    /// How many coordinators of Memgraph there are.
    pub fn coordinators(&self) -> u64 {
        self.system["memgraph"]["coordinators"].as_u64().unwrap_or_default()
    }

    /// Whether sentinels look host names up.
    pub fn uses_names(&self) -> bool {
        self.system["sentinel"]["resolve-hostnames"] == true
    }

    /// Says what is taken for granted of DNS and of the clients.
    pub(crate) fn assume_surroundings(&mut self) {
        if self.uses_names() {
            let otherwise = "where a DNS lookup takes 2 s, sentinels go into TILT and promote no replica (the fault `dns`)";
            self.assumed.push(format!("DNS answers at once, also that a name is gone: {otherwise}"));
        }
        if self.kind == Kind::Memgraph {
            let router = if self.coordinators() > 0 { " and 60 s for a routing table" } else { "" };
            self.assumed.push(format!(
                "clients use the Python driver 6.4, which waits 30 s for a connection{router} (`client` in deployment.json sets yours)"
            ));
        }
    }

    /// How many sentinels there are.
    pub fn sentinels(&self) -> u64 {
        self.system["sentinel"]["sentinels"].as_u64().unwrap_or_default()
    }

    /// Says that no replica may be promoted, if that is so.
    pub(crate) fn warn_of_priorities(&mut self) {
        let priorities = self.system["sentinel"]["data"]["priorities"].as_array();
        let replicas = priorities.and_then(|all| all.get(1..)).unwrap_or_default();
        let is_barred = replicas.len() == self.replicas as usize && replicas.iter().all(|one| *one == 0);
        if is_barred && self.replicas > 0 && !self.is_unwatched {
            self.warnings.push("replica-priority 0 of all replicas: none is ever promoted".to_owned());
        }
    }

    /// Says what comes of servers with different releases, if they have them.
    pub(crate) fn warn_of_releases(&mut self, mixed: Option<String>) {
        self.not_simulated.extend(mixed.iter().map(|_| "servers of different releases".to_owned()));
        self.warnings.extend(mixed);
    }

    /// The same, where pods may have no persistent volume.
    pub(crate) fn on_volumes(mut self, persistent: bool) -> Deployment {
        if !persistent {
            self.loses_volumes = true;
            self.used.push("no persistent volume: a pod that is replaced has no data".to_owned());
        }
        self
    }
}

pub(crate) fn millis(value: Option<&Value>) -> Option<u64> {
    value?.as_str()?.strip_suffix("ms")?.parse().ok()
}

#[cfg(test)]
pub(crate) mod tests;
