//! Finds out what runs in a set of containers, so that no description has to say it. Compose projects and Kubernetes share this.
//!
//! While the containers start, `watch` sees which of the `known` servers they run, finds the logins, and waits for the cluster.
//! `hints` override its choices. `summary` puts them into words, and into the `nodes` that a scenario stores.

pub(super) mod hints;
mod known;
pub(super) mod nodes;
pub(super) mod summary;
pub(super) mod watch;

use firedrill_binary::Command;
use firedrill_protocols::contract::Ipv4Addr;
use hints::{ProjectHints, ServiceHints};
use nodes::{Node, NodeRole, Shards};
use std::collections::BTreeMap;

pub(super) const HOW_TO_IGNORE: &str =
    "If the service has no part in a failover, give it `x-firedrill: {ignore: true}`";
pub(super) const HOW_TO_NAME_HOST: &str = ". If that is a published port of the Docker host, give the project `x-firedrill: {host_address: ADDRESS}`";
pub(super) const HOW_TO_UPDATE: &str =
    "run `firedrill new --update --real --out FOLDER` for the folder of the drills";

/// The containers that are watched, and what an earlier survey has found about them.
#[derive(Clone, Default)]
pub(super) struct Subject {
    /// Both lists are in the order of the world's nodes. The nodes have no roles in the survey itself.
    pub(super) instances: Vec<Instance>,
    pub(super) nodes: Vec<Node>,
    pub(super) hints: ProjectHints,
    pub(super) hints_place: String,
    pub(super) shards: Shards,
    pub(super) starts_degraded: bool,
    /// A StatefulSet starts all its pods at once.
    pub(super) has_parallel_pods: bool,
}

#[derive(Clone)]
pub(super) struct Instance {
    pub(super) name: String,
    pub(super) image: String,
    /// The address by which the checks know it, and the names by which servers may.
    pub(super) address: Ipv4Addr,
    pub(super) host_names: Vec<String>,
    pub(super) hints: ServiceHints,
    pub(super) hints_place: String,
    /// The variables that the user's files give it, and all variables of a command in it.
    pub(super) environment: BTreeMap<String, String>,
    pub(super) command_environment: BTreeMap<String, String>,
    pub(super) presence: Presence,
}

/// The expectations that the watch has of a node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Presence {
    /// It must run or finish its work, and gets some time to start a server.
    Required,
    /// It may listen on no port, as most sidecars do.
    Sidecar,
    /// It is not looked at.
    Absent,
}

impl Subject {
    pub(super) fn is_surveyed(&self) -> bool {
        self.nodes.iter().any(|node| node.role == NodeRole::Data)
    }

    /// A sentence to append, if the manifests suggest a cause.
    fn cause_of_several_primaries(&self) -> &'static str {
        match self.has_parallel_pods {
            true => {
                ". With `podManagementPolicy: Parallel`, pods start together, so each may have found no primary and have made itself one"
            }
            false => "",
        }
    }

    fn watched(&self) -> impl Iterator<Item = usize> + Clone {
        (0..self.instances.len()).filter(|node| self.instances[*node].presence != Presence::Absent)
    }
}

impl Instance {
    /// An instance that is not looked at.
    pub(super) fn absent() -> Instance {
        let (name, image, host_names, hints, hints_place, environment, command_environment) =
            Default::default();
        Instance {
            name,
            image,
            address: Ipv4Addr::UNSPECIFIED,
            host_names,
            hints,
            hints_place,
            environment,
            command_environment,
            presence: Presence::Absent,
        }
    }

    fn command(&self, words: Vec<String>) -> Command {
        Command { environment: self.command_environment.clone(), ..Command::new(words) }
    }
}
