//! Finds out what runs in a set of containers, so that no description has to say it. Compose projects and Kubernetes share this.
//!
//! While the containers start, `watch` sees which of the known `products` they run, finds the logins, and waits for the cluster.
//! `hints` override its choices. `summary` puts them into words, and into the `nodes` that a scenario stores. `application`
//! reads the checks that make the user's application the workload.
//!
//! A hint is a setting that the user writes under `x-firedrill` in a Compose file, or its counterpart in manifests.

pub(crate) mod application;
mod audit;
pub(crate) mod certificates;
pub(crate) mod hints;
pub(crate) mod nodes;
pub(crate) mod path;
pub(super) mod products;
pub(crate) mod resources;
pub(crate) mod stores;
pub(crate) mod summary;
pub(crate) mod watch;
mod wording;

pub(crate) use wording::Wording;

use crate::slots::Shards;
use firedrill_binary::{Command, Startup};
use firedrill_contract::Ipv4Addr;
use firedrill_engine::topology::NodeRole;
use firedrill_engine::topology::TestedApplication;
use firedrill_gallery::profiles::{Catalog, Product, Purpose};
use hints::{ProjectHints, ServiceHints};
use nodes::Node;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub(crate) const HOW_TO_UPDATE: &str =
    "run `firedrill new --update --real --out FOLDER` for the folder of the drills";

/// The containers that are watched, and what an earlier discovery has found about them.
#[derive(Clone, Default)]
pub(crate) struct Subject {
    /// Both lists are in the order of the world's nodes. The nodes have no roles in the discovery itself.
    pub(crate) instances: Vec<Instance>,
    pub(crate) nodes: Vec<Node>,
    pub(crate) hints: ProjectHints,
    pub(super) catalog: Catalog,
    pub(crate) hints_place: String,
    pub(crate) shards: Shards,
    pub(crate) starts_degraded: bool,
    pub(crate) follows_application: bool,
    /// The addresses for reads that the drills have stored.
    pub(crate) read_endpoints: Vec<String>,
    /// The services that do not run. Their variables still show how the application connects.
    pub(crate) ignored: Vec<Instance>,
    pub(crate) size: Option<firedrill_engine::topology::Size>,
    /// The bytes of the largest volume that a workload claims.
    pub(crate) largest_volume: Option<u64>,
    /// A StatefulSet starts all its pods at once.
    pub(crate) has_parallel_pods: bool,
    /// The small text files of the deployment, and the certificates in them.
    pub(crate) texts: certificates::Texts,
    pub(crate) certificates: certificates::Certificates,
    /// The time since 1970 at which the clocks begin, unless it is the usual one.
    pub(crate) date: Option<Duration>,
    /// The containers are pods, and so were not known before they started.
    pub(crate) is_in_pods: bool,
    /// They are units of systemd.
    pub(crate) is_on_hosts: bool,
    pub(crate) application: Option<TestedApplication>,
    pub(crate) managed: Option<firedrill_engine::topology::ManagedDatabase>,
    /// The database to test, if that is not the one which the discovery would choose.
    pub(crate) store: Option<firedrill_engine::topology::FurtherStore>,
    pub(crate) age: Option<firedrill_engine::topology::Age>,
    /// The full name of each Service of a managed database, with that of its copy for the standby.
    pub(crate) services_of_pair: Vec<(String, String)>,
    /// The address of each container's pod.
    pub(crate) pod_addresses: BTreeMap<usize, Ipv4Addr>,
    /// The name of each Service, by its cluster address.
    pub(crate) service_names: BTreeMap<std::net::IpAddr, String>,
    pub(crate) read_secrets: Option<ReadSecrets>,
    /// The custom resource from which an operator has made the pod of each node.
    pub(crate) resources: BTreeMap<usize, resources::CustomResource>,
}

/// Returns the Secrets that a cluster has at this moment.
pub(crate) type ReadSecrets = fn(&mut dyn Startup) -> Vec<ClusterSecret>;

#[derive(PartialEq)]
pub(crate) struct ClusterSecret {
    pub(crate) name: String,
    pub(crate) values: BTreeMap<String, String>,
}

#[derive(Clone)]
pub(crate) struct Instance {
    pub(crate) name: String,
    pub(crate) image: String,
    /// The address by which the checks know it, and the names by which servers may.
    pub(crate) address: Ipv4Addr,
    pub(crate) host_names: Vec<String>,
    pub(crate) hints: ServiceHints,
    pub(crate) hints_place: String,
    /// The variables that the user's files give it, and all variables of a command in it.
    pub(crate) environment: BTreeMap<String, String>,
    pub(crate) command_environment: BTreeMap<String, String>,
    pub(crate) presence: Presence,
    /// No policy would restart it after it has done its work.
    pub(crate) may_end: bool,
    /// The folders that the user's files put on a tmpfs.
    pub(crate) in_memory: Vec<String>,
}

/// The expectations that the watch has of a node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Presence {
    /// It must run or finish its work, and gets some time to start a server.
    Required,
    /// It may listen on no port, as most sidecars do.
    Sidecar,
    /// It is not looked at.
    Absent,
}

impl Subject {
    /// Whether an earlier discovery has given the nodes their roles. It is false during the discovery, and true in a
    /// run of drills.
    pub(crate) fn has_stored_roles(&self) -> bool {
        self.nodes.iter().any(|node| node.role == NodeRole::Data)
    }

    /// Adds the deployment's files and their certificates, and sets the date at which the clocks begin. A run uses the
    /// `stored` date. The discovery uses the hinted one, or chooses one from the certificates.
    pub(crate) fn with_texts(
        self,
        texts: certificates::Texts,
        stored: Option<&str>,
    ) -> Result<Subject, String> {
        let certificates = certificates::Certificates::of(&texts);
        let given = if self.has_stored_roles() { stored } else { self.hints.date.as_deref() };
        let chosen = if self.has_stored_roles() { None } else { certificates.date() };
        Ok(Subject {
            date: given.map(certificates::read_date).transpose()?.or(chosen),
            texts,
            certificates,
            ..self
        })
    }

    /// Returns the custom resource from which an operator has made this data node.
    fn resource_of(&self, node: usize) -> Option<&resources::CustomResource> {
        self.resources.get(&node)
    }

    /// Returns the server that an image is named after, among those of which only the name is known.
    fn known_by_image(&self, image: &str) -> Option<&Arc<Product>> {
        let name = image.rsplit('/').next()?.split([':', '@']).next()?;
        let is_named = |it: &&Arc<Product>| {
            it.files.iter().flat_map(|it| it.words.split_whitespace()).any(|word| word == name)
        };
        self.catalog.with_purpose(Purpose::Unknown).find(is_named)
    }

    fn operators(&self) -> impl Iterator<Item = usize> {
        self.watched().filter(|node| self.instances[*node].hints.role == Some(NodeRole::Operator))
    }

    fn wording(&self) -> Wording {
        match () {
            () if self.is_in_pods => Wording::Manifests,
            () if self.is_on_hosts => Wording::Hosts,
            () => Wording::Compose,
        }
    }

    fn date(&self) -> Duration {
        self.date.unwrap_or(firedrill_binary::orchestration::EPOCH)
    }

    /// Divides `NAME COMMAND` into the first container of that service or workload, and the command.
    fn target_of<'a>(&self, line: &'a str) -> Result<(usize, &'a str), String> {
        let (name, words) = line
            .trim()
            .split_once(char::is_whitespace)
            .ok_or_else(|| format!("write each entry as `{}`", self.wording().command()))?;
        let own = |node: &usize| &self.instances[*node].name;
        let is_numbered = |node: &usize| {
            let stem = own(node).trim_end_matches(|letter: char| letter.is_ascii_digit());
            ["-", "-pod", "-container-"].iter().any(|ending| stem.strip_suffix(ending) == Some(name))
        };
        let node = self.watched().find(|node| own(node) == name).or_else(|| self.watched().find(is_numbered));
        let names = || Vec::from_iter(self.watched().map(|node| own(&node).as_str())).join(", ");
        node.map(|node| (node, words))
            .ok_or_else(|| format!("there is no container `{name}`: begin with one of {}", names()))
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

    /// Names the place that describes the client, if the client is not one that Firedrill has chosen.
    fn origin_of_client(&self) -> String {
        if self.hints.client.is_some() {
            format!("`{}`", self.wording().key())
        } else {
            "the server profile".to_owned()
        }
    }

    fn watched(&self) -> impl Iterator<Item = usize> + Clone {
        (0..self.instances.len()).filter(|node| self.instances[*node].presence != Presence::Absent)
    }
}

impl Instance {
    /// An instance that is not looked at.
    pub(crate) fn absent() -> Instance {
        Instance {
            name: String::new(),
            image: String::new(),
            address: Ipv4Addr::UNSPECIFIED,
            host_names: Vec::new(),
            hints: ServiceHints::default(),
            hints_place: String::new(),
            environment: BTreeMap::new(),
            command_environment: BTreeMap::new(),
            presence: Presence::Absent,
            may_end: false,
            in_memory: Vec::new(),
        }
    }

    fn command(&self, words: Vec<String>) -> Command {
        Command { environment: self.command_environment.clone(), ..Command::new(words) }
    }
}
