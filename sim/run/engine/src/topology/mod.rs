//! Describes a deployment by the facts that the standard drills need, whatever files it comes from.

mod application;
mod pods;
mod size;
mod stores;

pub use application::{ManagedDatabase, OwnCheck, TestedApplication};
pub use pods::{Crowding, Placement, PodFacts, SeenPod};
pub use size::{ByteRate, LogAdvance, Rates, Size};
pub use stores::{Age, FurtherStore};

use firedrill_contract::units::Span;
use serde::{Deserialize, Serialize};

/// The members of a deployment, their places, and the way of the clients to them.
#[derive(Clone, Debug, Default)]
pub struct Topology {
    pub platform: PlatformKind,
    /// The members are units of systemd. Their system is `compose`, because they are planned and stored as its containers are.
    pub is_on_hosts: bool,
    pub members: Vec<Member>,
    /// The number of shards. It is 0 if the keys are not divided.
    pub shards: usize,
    pub route: Route,
    /// The application whose checks run beside the clients.
    pub application: Option<TestedApplication>,
    pub managed: Option<ManagedDatabase>,
    /// In Kubernetes, the system of the drills that fail a single database over. Only a first start shows it.
    pub with_standby: Option<WithStandby>,
    pub size: Size,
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
    /// The databases beside the tested one, which get drills of their own. Only a first start shows them.
    pub further_stores: Vec<FurtherStore>,
}

/// The variant of a deployment in which a single database has a standby.
#[derive(Clone, Debug)]
pub struct WithStandby {
    pub managed: Option<ManagedDatabase>,
    /// The change that it makes to the `system` of a scenario.
    pub system: serde_json::Value,
}

/// The software that starts and stops the members.
#[derive(Clone, Debug, Default)]
#[allow(clippy::large_enum_variant, reason = "a deployment has only one")]
pub enum PlatformKind {
    Compose,
    /// Only a first start fills in the facts.
    Kubernetes(PodFacts),
    /// A supervisor such as systemd runs the programs of a description.
    #[default]
    Programs,
}

/// How faults and checks treat a container.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum NodeRole {
    /// The container holds the clients' data, and is read at the end of a run.
    Data,
    /// The container decides on failovers, as a sentinel does.
    Arbiter,
    /// The clients connect through the container.
    Proxy,
    /// The container runs, and has any other purpose.
    Service,
    /// The container does its work and ends before the run begins.
    Job,
    /// The container makes and changes the pods of the database, and may decide on its failovers.
    Operator,
}

/// A container on the path of the clients or the application, or the replicas of such a service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dependency {
    /// The name of the container, or that of its workload or of a service with replicas.
    pub name: String,
    /// The containers that were in use come first.
    pub containers: Vec<String>,
    /// Whether the deployment should work while one of them is down. That holds between the clients and the database, and
    /// wherever another container could take over.
    pub needs_failover: bool,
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
    pub fn new(name: &str, role: NodeRole, place: Place) -> Member {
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
    pub fn of_containers(members: &[Member], application: Option<&str>) -> Route {
        match application {
            Some(addresses) => Route::Application(addresses.to_owned()),
            None if members.iter().any(|member| member.role == NodeRole::Proxy) => Route::Proxy,
            None => Route::Direct,
        }
    }
}
