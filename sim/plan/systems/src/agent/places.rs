//! Assigns the processes of the system `agent` to machines, zones and regions.

use super::{Config, Place, backup};
use firedrill_protocols::agent::Agent;
use firedrill_protocols::agent::settings::{
    CLIENT_PORT, COORDINATION_PORT, Cluster, DISK_PORT, FENCE_PORT, Fence, MONITOR_PORT, ROUTE_PORT,
    STORE_PORT, Storage,
};
use firedrill_simulator::layout::Builder;
use firedrill_simulator::world::HostIndex;

/// The machines of a layout.
pub(super) struct Machines {
    pub agents: Vec<HostIndex>,
    pub coordinators: Vec<HostIndex>,
    pub monitor: HostIndex,
    pub routers: Vec<HostIndex>,
    pub fencer: Option<HostIndex>,
    pub disk: Option<HostIndex>,
    pub backup: Option<backup::Machines>,
}

impl Place {
    /// Zone and region of the `at`-th of `count` data nodes.
    fn of_agent(self, at: usize, count: usize) -> (String, &'static str) {
        match self {
            Place::OneRegion => (format!("zone-{}", at + 1), "here"),
            Place::TwoRegions if at + 1 < count.max(2) => (format!("one-{}", at + 1), "one"),
            Place::TwoRegions => ("two-1".to_owned(), "two"),
            Place::ThreeRegions => one_each(at),
        }
    }

    /// Zone and region of the `at`-th member of the coordination service.
    fn of_coordinator(self, at: usize) -> (String, &'static str) {
        match self {
            Place::OneRegion => (format!("zone-{}", at + 1), "here"),
            Place::TwoRegions | Place::ThreeRegions => one_each(at),
        }
    }

    /// Zone and region of what looks at the data nodes from outside.
    fn of_monitor(self) -> (&'static str, &'static str) {
        match self {
            Place::OneRegion => ("zone-1", "here"),
            Place::TwoRegions | Place::ThreeRegions => ("three-1", "three"),
        }
    }

    /// The region where clients are, and what serves them.
    pub(super) fn of_clients(self) -> &'static str {
        match self {
            Place::OneRegion => "here",
            Place::TwoRegions | Place::ThreeRegions => "users",
        }
    }
}

/// Zone and region of the `at`-th node where each region has one.
fn one_each(at: usize) -> (String, &'static str) {
    let region = ["one", "two", "three"][at % 3];
    (format!("{region}-1"), region)
}

impl Config {
    pub(super) fn agent_hosts(&self, build: &mut Builder<Agent>) -> Vec<HostIndex> {
        let count = usize::from(self.agents);
        let host = |at| {
            let (zone, region) = self.place.of_agent(at, count);
            build.host(&format!("agent-{}", at + 1), &zone, region)
        };
        (0..count).map(host).collect()
    }

    pub(super) fn machines(&self, build: &mut Builder<Agent>) -> Machines {
        let agents = self.agent_hosts(build);
        let coordinator = |at| {
            let (zone, region) = self.place.of_coordinator(at);
            build.host(&self.coordinator_name(at), &zone, region)
        };
        let coordinators = (0..usize::from(self.coordinators)).map(coordinator).collect();
        let (zone, outside) = self.place.of_monitor();
        let monitor = build.host("monitor", zone, outside);
        let region = self.place.of_clients();
        let routers =
            (1..=self.routers).map(|at| build.host(&format!("router-{at}"), zone, region)).collect();
        let fencer = (self.options.fence == Fence::Power).then(|| build.host("fencer", zone, region));
        let disk = (self.options.storage == Storage::Shared || self.options.slots.is_some())
            .then(|| build.host("shared-disk", "storage", region));
        let backup = self.backup.as_ref().map(|backup| backup::Machines::new(backup, build, zone, region));
        Machines { agents, coordinators, monitor, routers, fencer, disk, backup }
    }

    pub(super) fn coordinator_name(&self, at: usize) -> String {
        match (self.place, at) {
            (Place::TwoRegions, 2) => "witness".to_owned(),
            (Place::TwoRegions | Place::ThreeRegions | Place::OneRegion, at) => format!("coord-{}", at + 1),
        }
    }

    /// Who is where, as the processes are told.
    pub(super) fn cluster(&self, build: &Builder<Agent>, machines: &Machines) -> Cluster {
        let on = |hosts: &[HostIndex], port| hosts.iter().map(|host| build.address(*host, port)).collect();
        Cluster {
            data: on(&machines.agents, CLIENT_PORT),
            coordination: on(&machines.coordinators, COORDINATION_PORT),
            monitor: Some(build.address(machines.monitor, MONITOR_PORT)),
            routers: on(&machines.routers, ROUTE_PORT),
            fencer: machines.fencer.map(|host| build.address(host, FENCE_PORT)),
            disk: machines.disk.map(|host| build.address(host, DISK_PORT)),
            store: machines.backup.as_ref().map(|hosts| build.address(hosts.store, STORE_PORT)),
        }
    }
}
