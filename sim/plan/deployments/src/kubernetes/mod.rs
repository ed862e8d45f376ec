//! Defines the system `kubernetes`, which applies manifests as they are to a real control plane, on the backend `binary`.
//!
//! Every run reads the `manifests` again. `programs` joins the `control_plane` and the images, and `firedrill-kubelet` runs the pods.
//! At their `start`, the module `discovery` finds the servers, and `services` the way of the clients. The `description` lists the
//! containers that the first start has `discovered`. A single database can get a `standby`, and `placement` judges the rules of the pods.

mod cert_manager;
mod control_plane;
mod description;
mod discovered;
mod foresight;
mod helm;
mod hints;
mod inputs;
mod kind;
mod manifests;
mod namespace;
mod node_labels;
mod operators;
mod placement;
mod programs;
mod readiness;
mod release;
mod secrets;
mod services;
mod standby;
mod start;
mod stored;
mod successor;

pub use description::{Config, Container};
pub use discovered::DiscoveredCluster;
pub use firedrill_kubelet::release::{Direction, HOOK_TIMEOUT, OPERATOR_QUIET};
pub use manifests::{reason_to_skip, split_off_secrets};
pub use namespace::check_namespace;
pub use successor::ChangedObject;

use crate::error::{ContainersError, DiscoveryError, InputError};
use crate::first_start;
use crate::runtime::Simulation;
use crate::slots::shard_of_key;
use crate::{RealPrograms, RealSystem};
use firedrill_checkers::measure::Voters;
use firedrill_checkers::record::{NodeClass, NodeIndex};
use firedrill_contract::units::Span;
use firedrill_contract::{Ipv4Addr, Key, Shard};
use firedrill_engine::topology::NodeRole;
use firedrill_kubelet::control_plane::{ADDRESS, API_SERVER, PROCESSES};
use firedrill_kubelet::{CLIENTS, Slot, node_place};
use firedrill_simulator::layout::{Builder, Client, Network, NoModel, no_model};
use firedrill_simulator::world::{Layout, Resolution};
use manifests::Manifests;
use std::collections::BTreeMap;

const NODES_MAX: u8 = 30;
const CONTAINERS_MAX: usize = 100;

/// The address by which the checks know the pods of a slot. No packet goes there.
fn identity_of(slot: &Slot) -> Ipv4Addr {
    Ipv4Addr::new(10, 245, 0, slot.first_node as u8)
}

impl Config {
    /// Applies the manifests once, and finds their pods, their servers and the way to them.
    ///
    /// # Errors
    /// A program, a file or an image is missing or invalid, or the pods form no cluster that takes writes.
    pub fn discover(&self) -> Result<DiscoveredCluster, DiscoveryError> {
        let config = self.before_discovery()?;
        let (report, findings) = first_start::start(&Simulation, &config, &|layout| config.programs(layout))?;
        first_start::unless_failed(report, findings.discovered_pods)
    }

    /// Finds the roles and the route of a further store, in a copy of the first start if that is shared.
    ///
    /// # Errors
    /// That store takes no writes.
    pub fn discover_store(
        &self,
        store: &firedrill_engine::topology::FurtherStore,
    ) -> Result<DiscoveredCluster, DiscoveryError> {
        let config = Config { store: Some(store.clone()), size: Some(Default::default()), ..self.clone() };
        crate::runtime::beside_kept_discovery(|| config.discover())
    }

    /// Returns the programs of a layout's processes.
    pub fn programs(&self, layout: &Layout<NoModel>) -> Result<RealPrograms, ContainersError> {
        let mut manifests = Manifests::read(self)?;
        programs::check_images(self, &manifests).map_err(|why| InputError::Images(vec![why]))?;
        manifests.services_of_pair =
            standby::add(self, &mut manifests).map_err(ContainersError::Containers)?;
        let mut real = programs::of(self, &manifests).map_err(ContainersError::Containers)?;
        let clients = real.deployment.programs.len()..layout.processes.len();
        start::prepare(manifests, self, clients, &mut real).map_err(ContainersError::Clients)?;
        Ok(real)
    }

    /// Returns the system with the containers that can be foreseen, and with the size of the cluster that the hints ask for.
    fn before_discovery(&self) -> Result<Config, InputError> {
        let manifests = Manifests::read(self)?;
        manifests.check_upgrade()?;
        let mut config = manifests.hints.applied_to(self).map_err(InputError::Hints)?;
        config.check_size().map_err(InputError::Hints)?;
        config.node_labels = node_labels::chosen(&config, manifests.objects()).map_err(InputError::Files)?;
        let containers = foresight::containers(&manifests, &config);
        Ok(Config { containers, managed: None, continues_survey: true, ..config }.without_roles())
    }

    fn namespace(&self) -> &str {
        self.namespace.as_deref().unwrap_or("default")
    }

    fn has_stored_roles(&self) -> bool {
        self.containers.iter().any(|container| container.role == NodeRole::Data)
    }

    fn check_size(&self) -> Result<(), String> {
        match (1..=NODES_MAX).contains(&self.nodes) && self.zones > 0 {
            true => Ok(()),
            false => Err(format!("a cluster needs from 1 to {NODES_MAX} `nodes`, and at least one zone")),
        }
    }

    /// The digests that the manifests and images have now, with the same keys as `digests`.
    ///
    /// # Errors
    /// A file or an image is missing or invalid.
    pub(crate) fn digests_of_files(&self) -> Result<BTreeMap<String, String>, InputError> {
        programs::digests(self, &Manifests::read(self)?).map_err(|why| InputError::Images(vec![why]))
    }

    /// The time after which a fault leaves a killed container to the kubelet, which needs longer than that to restart it.
    pub(crate) fn release_time(&self, node: NodeIndex) -> Option<Span> {
        self.containers.get(usize::from(node.0)).map(|_| Span::millis(200))
    }

    fn slots(&self) -> Vec<Slot> {
        let mut next_node = 0;
        let slot = |containers: &[Container]| {
            let mut slot = Slot::default();
            slot.group = containers[0].group.clone();
            slot.names = containers.iter().map(|it| it.name.clone()).collect();
            slot.first_node = next_node;
            slot.is_checked = containers.iter().any(|it| it.role == NodeRole::Data);
            next_node += containers.len();
            slot
        };
        let mut slots: Vec<Slot> = self.containers.chunk_by(|a, b| a.pod == b.pod).map(slot).collect();
        // The spares follow the control plane and the kubelets. A pod with a generated name has none.
        next_node += PROCESSES.len() + usize::from(self.nodes);
        // The discovery does not know the data nodes yet, so it sets a spare aside for each pod that could be one.
        let may_need = |it: &&mut Slot| it.is_checked || self.continues_survey;
        for slot in
            slots.iter_mut().filter(may_need).filter(|it| it.group.ends_with(&format!("/{}", it.names[0])))
        {
            slot.spare = Some(next_node);
            next_node += slot.names.len();
        }
        slots
    }

    /// Returns the spare of each container that has one.
    fn spares(&self) -> BTreeMap<usize, usize> {
        let pairs = |slot: &Slot| Some((slot.first_node..).zip(slot.spare?..).take(slot.names.len()));
        self.slots().iter().filter_map(pairs).flatten().collect()
    }

    /// Adds a slot or its spare to a layout, and returns its address. No target and no check expects a spare to run, so it is a service.
    fn add_slot(&self, build: &mut Builder<NoModel>, slot: &Slot, is_spare: bool) -> Ipv4Addr {
        let pod = format!("{}{}", slot.names[0], if is_spare { "-next" } else { "" });
        let host = build.host(&pod, "pods", "here");
        for (container, at) in self.containers[slot.first_node..][..slot.names.len()].iter().zip(1..) {
            let (class, shard) = container.as_node().class_and_shard();
            let class = if is_spare { NodeClass::Service } else { class };
            // Processes that share an address are told apart by their ports.
            let ports = [(container.port.unwrap_or(at), ())];
            build.process(
                &container.name.replacen(&slot.names[0], &pod, 1),
                class,
                host,
                &ports,
                shard,
                no_model,
            );
        }
        Ipv4Addr::from_bits(identity_of(slot).to_bits() + if is_spare { 1 << 8 } else { 0 })
    }
}

impl RealSystem for Config {
    fn layout(&self, network: Network, clients: &[Client]) -> Layout<NoModel> {
        let mut build = Builder::new(network);
        let slots = self.slots();
        let mut addresses = Vec::from_iter(slots.iter().map(|slot| self.add_slot(&mut build, slot, false)));
        let host = build.host("control-plane", "control-plane", "here");
        addresses.push(ADDRESS);
        for (name, at) in PROCESSES.iter().zip(1..) {
            build.process(name, NodeClass::Service, host, &[(at, ())], None, no_model);
        }
        build.names().everywhere(API_SERVER, Resolution::Ip(ADDRESS));
        for (name, zone, address) in (1..=self.nodes).map(|number| node_place(number, self.zones)) {
            let host = build.host(&name, &zone, "here");
            addresses.push(address);
            build.process(&name, NodeClass::Service, host, &[(1, ())], None, no_model);
        }
        addresses.extend(
            slots.iter().filter(|it| it.spare.is_some()).map(|it| self.add_slot(&mut build, it, true)),
        );
        clients.iter().for_each(|client| build.client(client, "clients", "here", no_model));
        build.shards(self.shards.len().max(1) as u16);
        let mut layout = build.build();
        layout
            .hosts
            .iter_mut()
            .zip(addresses.into_iter().chain(CLIENTS))
            .for_each(|(host, address)| host.ip = address);
        layout
    }

    fn shard_of(&self, key: Key) -> Shard {
        shard_of_key(&self.shards, key)
    }

    fn mistakes(&self) -> Vec<String> {
        let lacks_shard = |it: &Container| usize::from(it.shard.unwrap_or(0)) >= self.shards.len().max(1);
        let is_wrong = self.files.is_empty()
            || !self.has_stored_roles()
            || self.containers.len().max(self.shards.len()) > CONTAINERS_MAX
            || self.containers.iter().any(lacks_shard);
        let what = "the system `kubernetes` needs its `files` and `containers` as `firedrill new --from FILE --real` writes them";
        let of_namespace = self.namespace.as_deref().and_then(|name| check_namespace(name).err());
        is_wrong
            .then(|| what.to_owned())
            .into_iter()
            .chain(self.check_size().err())
            .chain(of_namespace.map(|error| error.to_string()))
            .collect()
    }

    fn voters(&self) -> Option<Voters> {
        self.logs_votes.then_some(Voters::Sentinels)
    }

    fn quiesce(&self) -> Span {
        self.quiesce
    }
}
