//! Describes a deployment in one type, whether it comes from a Compose project, from manifests or from a description.
//!
//! The settings of each system give a [`Topology`]. The first start of containers shows more, and gives a [`FirstStart`].

mod compose;
mod kubernetes;
mod programs;

pub use crate::discovery::path::Dependency;

use crate::compose::{ManagedDatabase, NodeRole, TestedApplication};
use crate::kubernetes::PodFacts;
use firedrill_contract::units::Span;

/// The members of a deployment, their places, and the way of the clients to them.
#[derive(Clone, Debug, Default)]
pub struct Topology {
    pub platform: PlatformKind,
    pub members: Vec<Member>,
    /// The number of shards. It is 0 if the keys are not divided.
    pub shards: usize,
    pub route: Route,
    /// The application whose checks run beside the clients.
    pub application: Option<TestedApplication>,
    pub managed: Option<ManagedDatabase>,
    /// In Kubernetes, the system of the drills that fail a single database over. Only a first start shows it.
    pub with_standby: Option<Box<crate::kubernetes::Config>>,
    pub size: crate::size::Size,
    /// Whether a run can tell which data node is the primary.
    pub has_primary: bool,
    /// The time from the start of a run to its first operation.
    pub warmup: Span,
    /// The names of members, in groups that differ in nothing else. For containers, only a first start shows them.
    pub alike: Vec<Vec<String>>,
    /// The data node that was the primary at the first start.
    pub first_primary: Option<String>,
    /// Whether runs measure `sentinels.primaries`. Only a first start shows that.
    pub asks_sentinels: bool,
    /// Whether the clients of the workload are built in, and speak the protocol of a database. For containers, only a first start
    /// shows that.
    pub has_built_in_client: bool,
    /// The containers on the path of the clients and the application.
    pub dependencies: Vec<Dependency>,
}

/// The software that starts and stops the members.
#[derive(Clone, Debug, Default)]
#[allow(clippy::large_enum_variant, reason = "the variant is released, and a deployment has only one")]
pub enum PlatformKind {
    Compose,
    /// Only a first start fills in the facts.
    Kubernetes(PodFacts),
    /// A supervisor such as systemd runs the programs of a description.
    #[default]
    Programs,
}

/// A container, or a process of a description.
#[derive(Clone, Debug)]
pub struct Member {
    /// The name by which faults and results know it.
    pub name: String,
    pub role: NodeRole,
    pub place: Place,
    /// The image of a container, and the server in it if that is a known one.
    pub image: String,
    pub product: String,
    /// The time for which Docker waits for it to stop, and whether it has a restart policy. Only a first start shows them.
    pub stop_grace: Span,
    pub has_restart_policy: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    OwnMachine,
    /// A machine that it may share with other members.
    Machine(String),
    /// A pod, which the scheduler may put on any machine.
    Pod(String),
}

/// The first station on the way of the clients.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Route {
    /// The clients find the data nodes themselves.
    #[default]
    Direct,
    Proxy,
    /// The clients use the user's application at these addresses.
    Application(String),
}

/// The facts from the first start of containers. They hold no password.
#[derive(Clone, Debug)]
pub struct FirstStart {
    pub topology: Topology,
    /// The value of `system` in a scenario.
    pub system: serde_json::Value,
    /// The servers and the number of containers or pods, in a few words.
    pub summary: String,
    /// The chosen roles, route and login, in phrases for the user.
    pub choices: Vec<String>,
    /// The parts that no drill tests and that the user has not excluded.
    pub gaps: Vec<String>,
    pub warnings: Vec<String>,
    pub assumed: Vec<String>,
    /// The parts that are not simulated, but keep no drill from passing.
    pub left_out: Vec<String>,
    /// The parts without which no drill may pass.
    pub not_simulated: Vec<String>,
    /// The fields of a `server.yaml` that fit the standard drills to the servers.
    pub profile: serde_json::Value,
    pub derived_times: crate::derived_times::DerivedTimes,
    /// The name of each group with a quorum, with the number of its members and the number that it needs.
    pub quorums: Vec<(String, usize, usize)>,
}

impl Topology {
    pub fn member(&self, name: &str) -> Option<&Member> {
        self.members.iter().find(|member| member.name == name)
    }

    /// Returns the names of the members with a role.
    pub fn names(&self, role: NodeRole) -> Vec<&str> {
        self.members.iter().filter(|member| member.role == role).map(|member| &*member.name).collect()
    }

    /// Returns the number of replicas that a primary has. With unequal shards, it is their mean, rounded down.
    pub fn replicas(&self) -> usize {
        (self.names(NodeRole::Data).len() / self.shards.max(1)).saturating_sub(1)
    }

    pub fn runs_containers(&self) -> bool {
        !matches!(self.platform, PlatformKind::Programs)
    }

    pub fn pods(&self) -> Option<&PodFacts> {
        if let PlatformKind::Kubernetes(pods) = &self.platform { Some(pods) } else { None }
    }

    /// Whether every drill limits the loss. A managed database has its own drills for that, because its standby is Firedrill's.
    pub fn measures_loss(&self) -> bool {
        self.managed.is_none() || matches!(self.route, Route::Application(_))
    }

    /// Whether the final reads reach each data node.
    pub fn compares_copies(&self) -> bool {
        self.managed.is_none() && !matches!(self.route, Route::Application(_))
    }

    /// Whether the loss of a member's machine may take a data node along.
    pub fn may_be_beside_data(&self, name: &str) -> bool {
        self.member(name).is_some_and(|member| match member.place {
            Place::OwnMachine => false,
            Place::Machine(_) => self.has_data_in(&member.place),
            Place::Pod(_) => true,
        })
    }

    /// Whether a member runs in the pod of a data node.
    pub fn is_in_data_pod(&self, name: &str) -> bool {
        self.member(name)
            .is_some_and(|member| matches!(member.place, Place::Pod(_)) && self.has_data_in(&member.place))
    }

    fn has_data_in(&self, place: &Place) -> bool {
        self.members.iter().any(|member| member.role == NodeRole::Data && member.place == *place)
    }
}

impl Member {
    fn new(name: &str, role: NodeRole, place: Place) -> Member {
        Member {
            name: name.to_owned(),
            role,
            place,
            image: String::new(),
            product: String::new(),
            stop_grace: Span::default(),
            has_restart_policy: false,
        }
    }
}

impl Route {
    fn of_containers(members: &[Member], application: Option<&str>) -> Route {
        match application {
            Some(addresses) => Route::Application(addresses.to_owned()),
            None if members.iter().any(|member| member.role == NodeRole::Proxy) => Route::Proxy,
            None => Route::Direct,
        }
    }
}
