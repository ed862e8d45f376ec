//! Defines the system `compose`, which runs the containers of a Compose project as they are, on the backend `binary`.
//!
//! Every run reads the user's files again, and `plan` turns them into containers. At their `start`, the module
//! `discovery` finds the servers and their logins. A scenario therefore holds no password. Its `description`
//! only lists the containers with their roles, which the first start has `discovered`.

mod description;
mod discover;
mod discovered;
mod inputs;
mod own_check;
mod plan;
mod real_time;
mod start;

pub use super::discovery::application::{application_of_options, names_file};
pub use super::discovery::hints::validate_hints;
pub use super::discovery::nodes::Node;
pub use description::{Config, HostFacts};
pub use discovered::DiscoveredProject;
use firedrill_engine::topology::{NodeRole, OwnCheck};
pub(crate) use plan::hosts::{HostSettings, settings_of_hosts};
pub use plan::successor::{ContainerChange, ProjectChange, UnitChange};

use crate::error::{ContainersError, InputError};
use crate::runtime::{ContainerRuntime, Simulation};
use crate::{RealPrograms, RealSystem};
use firedrill_binary::Container;
use firedrill_checkers::measure::Voters;
use firedrill_checkers::record::NodeIndex;
use firedrill_contract::units::Span;
use firedrill_contract::{Ipv4Addr, Key, Shard};
use firedrill_simulator::layout::{Builder, Client, Network, NoModel, no_model};
use firedrill_simulator::world::{Layout, Resolution};
use plan::Plan;
use std::collections::BTreeMap;

/// Each is at least one real process of this machine.
const CONTAINERS_MAX: usize = 100;

impl Config {
    /// Returns the programs of a layout's processes.
    pub fn programs(&self, layout: &Layout<NoModel>) -> Result<RealPrograms, ContainersError> {
        self.programs_on(&Simulation, layout)
    }

    fn programs_on(
        &self,
        runtime: &dyn ContainerRuntime,
        layout: &Layout<NoModel>,
    ) -> Result<RealPrograms, ContainersError> {
        let plan = Plan::read_on(runtime, self)?;
        plan.check_against(self)?;
        self.programs_of(plan, layout)
    }

    fn programs_of(&self, plan: Plan, layout: &Layout<NoModel>) -> Result<RealPrograms, ContainersError> {
        let mut real = RealPrograms::new(String::new(), &[], BTreeMap::new());
        plan.add_containers(&mut real.deployment).map_err(ContainersError::Containers)?;
        plan.add_upgrade(self, &mut real.deployment).map_err(ContainersError::Containers)?;
        start::prepare(plan, self, self.containers.len()..layout.processes.len(), &mut real)
            .map_err(ContainersError::Clients)?;
        Ok(real)
    }

    /// Returns the files for `docker compose`, which cannot read `firedrill.yaml`.
    pub fn compose_files(&self) -> Vec<String> {
        let is_settings = |file: &str| {
            firedrill_containers::compose::settings::is_settings_file(std::path::Path::new(file))
        };
        self.files.iter().filter(|file| !is_settings(file)).cloned().collect()
    }

    fn own_check(&self) -> Option<&OwnCheck> {
        self.tested_application.as_ref()?.own_check.as_ref()
    }

    /// Whether a discovery has given the containers their roles, as it has in written drills.
    fn has_stored_roles(&self) -> bool {
        self.containers.iter().any(|node| node.role == NodeRole::Data)
    }

    /// The digests that the project's files and images have now, with the same keys as `digests`.
    ///
    /// # Errors
    /// A file or an image is missing or invalid.
    pub(crate) fn digests_of_files(&self) -> Result<BTreeMap<String, String>, InputError> {
        Ok(Plan::read(self)?.digests())
    }

    /// The variables that the project takes from the shell now, in the form of `shell`.
    pub fn current_shell(&self) -> BTreeMap<String, String> {
        Plan::read(self).map(|plan| plan.shell()).unwrap_or_default()
    }

    /// Each variable that the files use, with the value that a file of variables gives it. Secrets are not masked.
    pub fn used_variables(&self) -> BTreeMap<String, Option<String>> {
        Plan::read(self).map(Plan::used_variables).unwrap_or_default()
    }

    /// The files and folders of the host that the project reads or mounts. There are none if it cannot be read.
    pub fn host_paths(&self) -> Vec<std::path::PathBuf> {
        Plan::read(self).map(|plan| plan.host_paths()).unwrap_or_default()
    }

    /// The names of the containers on each machine that hints have defined.
    pub fn machines(&self) -> Vec<Vec<String>> {
        let mut machines = BTreeMap::<&String, Vec<String>>::new();
        for node in &self.containers {
            node.machine
                .iter()
                .for_each(|machine| machines.entry(machine).or_default().push(node.name.clone()));
        }
        machines.into_values().collect()
    }

    /// The time after which Docker begins to restart a container whose process was killed, if its policy asks for that.
    pub(crate) fn restart_time(&self, node: NodeIndex) -> Option<Span> {
        if self.hosts.is_some() {
            let plan = Plan::read(self).ok()?;
            let unit = plan.instances.get(usize::from(node.0))?.unit()?;
            return unit.restarts_after_kill().then_some(Span(unit.restart_after));
        }
        let service = &self.containers.get(usize::from(node.0))?.service;
        let restarts =
            plan::load(self).ok()?.service(service)?.restart != firedrill_containers::compose::Restart::No;
        restarts.then_some(Span(Container::FIRST_BACK_OFF))
    }

    /// The free addresses beside most of the containers, because servers often admit only clients of their own network.
    fn client_addresses(&self) -> impl Iterator<Item = Ipv4Addr> {
        let taken: Vec<u32> = self.containers.iter().map(|node| node.address.to_bits()).collect();
        let neighbours = |address: u32| taken.iter().filter(|other| *other >> 8 == address >> 8).count();
        let last = taken.iter().copied().max_by_key(|address| (neighbours(*address), *address)).unwrap_or(0);
        let named = self.hosts.iter().flat_map(|it| &it.named_addresses).map(|it| it.to_bits());
        let taken = Vec::from_iter(taken.iter().copied().chain(named));
        let all = (1..).map(move |step| last.wrapping_add(step));
        all.filter(move |address| !taken.contains(address) && !matches!(address & 255, 0 | 255))
            .map(Ipv4Addr::from)
    }
}

impl RealSystem for Config {
    /// Gives each address one host and each container one process. The clients get free addresses beside the containers.
    fn layout(&self, network: Network, clients: &[Client]) -> Layout<NoModel> {
        let mut build = Builder::new(network);
        let mut hosts = BTreeMap::new();
        let mut addresses = Vec::new();
        for (node, at) in self.containers.iter().zip(1..) {
            let host = *hosts.entry(node.address).or_insert_with(|| {
                addresses.push(node.address);
                // The address of a host belongs to none of its services.
                let machine = self.hosts.as_ref().and(node.machine.as_ref());
                build.host(machine.unwrap_or(&node.name), "containers", "here")
            });
            let (class, shard) = node.class_and_shard();
            // Containers that share an address are told apart by their ports.
            build.process(&node.name, class, host, &[(node.port.unwrap_or(at), ())], shard, no_model);
            build.names().everywhere(&node.name, Resolution::Ip(node.address));
        }
        clients.iter().for_each(|client| build.client(client, "clients", "here", no_model));
        build.shards(self.shards.len().max(1) as u16);
        let mut layout = build.build();
        let addresses = addresses.into_iter().chain(self.client_addresses());
        layout.hosts.iter_mut().zip(addresses).for_each(|(host, address)| host.ip = address);
        layout
    }

    fn shard_of(&self, key: Key) -> Shard {
        crate::slots::shard_of_key(&self.shards, key)
    }

    fn mistakes(&self) -> Vec<String> {
        let lacks_shard = |node: &Node| usize::from(node.shard.unwrap_or(0)) >= self.shards.len().max(1);
        let is_wrong = self.files.is_empty()
            || !self.has_stored_roles()
            || self.containers.len().max(self.shards.len()) > CONTAINERS_MAX
            || self.containers.iter().any(lacks_shard);
        let what = "the system `compose` needs its `files` and `containers` as `firedrill new --from compose.yaml --real` writes them";
        Vec::from_iter(is_wrong.then(|| what.to_owned()))
    }

    fn voters(&self) -> Option<Voters> {
        self.logs_votes.then_some(Voters::Sentinels)
    }

    fn follows_addresses(&self) -> bool {
        true
    }

    fn warmup(&self) -> Span {
        self.warmup
    }

    fn quiesce(&self) -> Span {
        self.quiesce
    }
}
