//! Runs pods for an orchestrator. `runtime` carries out its requests, `transfers` its connections and commands, `placement` lets
//! pods share the faults of their machines, `spares` lets a pod run beside its predecessor, and `names` passes lookups on to it.
//! `lookups` counts those that fail.

mod lookups;
mod names;
mod placement;
mod runtime;
mod spares;
mod transfers;

use super::{BinaryWorld, Shared, Task};
use crate::orchestration::{Handle, Orchestration, Orchestrator, Output, Translations};
use crate::{Command, Exit};
use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::cluster::Cluster;
use firedrill_contract::{ChaCha8Rng, Observation, Shard, stream};
use firedrill_simulator::kernel::WorldSettings;
use firedrill_simulator::world::{Action, FaultId, Happening, HostIndex};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};

const PURPOSE_JITTER: u16 = 73;

#[derive(Clone)]
pub(super) struct Pods {
    /// It is taken out during its own step.
    pub(super) orchestrator: Option<Box<dyn Orchestrator>>,
    containers: BTreeMap<usize, PodContainer>,
    agents: BTreeSet<usize>,
    /// The spare of each node that has one, as the harness knows both.
    spares: BTreeMap<usize, usize>,
    exchanges: spares::Exchanges,
    name_server: usize,
    lookups: lookups::Lookups,
    outside: Option<usize>,
    /// The machine of each slot, unless the slot is empty.
    slots: BTreeMap<HostIndex, Option<HostIndex>>,
    /// The address by which the harness knows each slot of the layout.
    identities: BTreeMap<HostIndex, Ipv4Addr>,
    /// The slot that last had each address, or that last was the only backend of it.
    holders: BTreeMap<Ipv4Addr, HostIndex>,
    /// The backend that last was the only one of each node port.
    node_ports: BTreeMap<SocketAddr, SocketAddr>,
    /// The faults of links between machines, which must follow the pods.
    link_faults: Vec<(FaultId, Action)>,
    /// The pods that a fault of links or lookups affects without their machines. Their successors are spared.
    isolated_alone: BTreeSet<(HostIndex, FaultId)>,
    translations: BTreeMap<HostIndex, Translations>,
    power_losses: BTreeMap<HostIndex, u32>,
    /// The Services that a failover has moved, each with the name whose records it has now.
    pub(super) moved_names: Vec<(String, String)>,
    transfers: BTreeMap<Handle, transfers::Open>,
    last_handle: u64,
    /// The first node that the layout lacks.
    first_added: usize,
    /// The time of the next step, in nanoseconds.
    wakes_at: Option<u64>,
    random: ChaCha8Rng,
    /// The seed of `random`. It also decides where the DNS server's pods run.
    seed: u64,
    settings: WorldSettings,
}

#[derive(Clone, Default)]
struct PodContainer {
    command: Command,
    stop_signal: Option<u8>,
    exit: Option<Exit>,
    is_held: bool,
    output: Output,
    /// The output of the container that this one has replaced, which `kubectl logs --previous` shows.
    previous_output: Output,
    /// The role and the other states that it has announced last.
    facts: Vec<(Shard, Observation)>,
}

impl Clone for Box<dyn Orchestrator> {
    fn clone(&self) -> Self {
        self.copy()
    }
}

impl Pods {
    pub(super) fn reseed(&mut self, seed: u64) {
        self.random = stream(seed, PURPOSE_JITTER, 0, 0);
        self.seed = seed;
    }
}

impl Shared {
    fn pods(&mut self) -> &mut Pods {
        self.pods.as_mut().expect("callers know that the world has an orchestrator")
    }

    fn pod_container(&self, node: usize) -> Option<&PodContainer> {
        self.pods.as_ref()?.containers.get(&node)
    }

    pub(super) fn is_in_pod(&self, node: usize) -> bool {
        self.pod_container(node).is_some()
    }

    /// Whether the harness knows a node. It does not know the slots that were added for further pods.
    pub(super) fn is_in_layout(&self, node: usize) -> bool {
        self.pods.as_ref().is_none_or(|pods| node < pods.first_added)
    }

    /// Returns the machine of a pod's host. Any other host is a machine itself.
    pub(super) fn machine_below(&self, host: HostIndex) -> HostIndex {
        self.pods.as_ref().and_then(|pods| *pods.slots.get(&host)?).unwrap_or(host)
    }

    fn is_cut_from_control_plane(&self, host: HostIndex) -> bool {
        self.pods
            .as_ref()
            .is_some_and(|pods| self.linux.net.is_cut((host, self.members[pods.name_server].host)))
    }

    /// Returns the facts about the pods and their lookups, if the world has an orchestrator.
    pub(super) fn recorded_cluster(&self) -> Option<Cluster> {
        let own = self.pods.as_ref()?;
        let mut pods = own.orchestrator.as_ref()?.history();
        pods.iter_mut().for_each(|pod| pod.count_from(SimTime(self.linux.origin / 1_000)));
        Some(Cluster { pods, failed_lookups: own.lookups.failures() })
    }

    pub(super) fn is_agent(&self, node: usize) -> bool {
        self.pods.as_ref().is_some_and(|pods| pods.agents.contains(&node))
    }

    pub(super) fn command_in_pod(&self, node: usize) -> Option<Command> {
        Some(self.pod_container(node)?.command.clone())
    }

    pub(super) fn stop_signal_in_pod(&self, node: usize) -> Option<u8> {
        self.pod_container(node)?.stop_signal
    }

    pub(super) fn exit_in_pod(&self, node: usize) -> Option<Exit> {
        self.pod_container(node)?.exit
    }

    /// Remembers the first reason that is given for the end of a pod's container.
    pub(super) fn note_exit(&mut self, node: usize, exit: Exit) {
        if let Some(container) = self.pods.as_mut().and_then(|pods| pods.containers.get_mut(&node)) {
            container.exit.get_or_insert(exit);
        }
    }

    pub(super) fn keep_pod_output(&mut self, node: usize, line: &str) {
        if let Some(container) = self.pods.as_mut().and_then(|pods| pods.containers.get_mut(&node)) {
            container.output.push(std::time::Duration::from_nanos(self.linux.now()), line);
        }
    }

    /// Removes the happenings of nodes that the harness does not know, and returns whether others remain.
    pub(super) fn has_happenings(&mut self) -> bool {
        let first = self.pods.as_ref().map_or(usize::MAX, |pods| pods.first_added);
        self.happenings.retain(|happening| match happening {
            Happening::Observed { node, .. }
            | Happening::Life { node, .. }
            | Happening::Address { node, .. } => usize::from(node.0) < first,
            Happening::Message { from, to, .. } => usize::from(from.0.max(to.0)) < first,
            _ => true,
        });
        !self.happenings.is_empty()
    }
}

impl BinaryWorld {
    pub(super) fn hand_over_to(&mut self, orchestration: Orchestration, settings: &WorldSettings) {
        let Orchestration { orchestrator, containers, agents, spares, name_server, outside } = orchestration;
        let shared = &mut self.shared;
        let identities: BTreeMap<_, _> =
            containers.iter().map(|node| (shared.members[*node].host, shared.ip_of(*node))).collect();
        shared.pods = Some(Box::new(Pods {
            orchestrator: Some(orchestrator),
            containers: containers.into_iter().map(|node| (node, PodContainer::default())).collect(),
            agents,
            spares,
            exchanges: spares::Exchanges::default(),
            name_server,
            lookups: lookups::Lookups::default(),
            outside,
            slots: identities.keys().map(|host| (*host, None)).collect(),
            identities,
            holders: BTreeMap::new(),
            node_ports: BTreeMap::new(),
            link_faults: Vec::new(),
            isolated_alone: BTreeSet::new(),
            translations: BTreeMap::new(),
            power_losses: BTreeMap::new(),
            moved_names: Vec::new(),
            transfers: BTreeMap::new(),
            last_handle: 0,
            first_added: usize::MAX,
            wakes_at: None,
            random: stream(settings.seed, PURPOSE_JITTER, 0, 0),
            seed: settings.seed,
            settings: settings.clone(),
        }));
        shared.keep_clients_outside();
        self.wake_orchestrator();
    }

    /// Lets the orchestrator, if there is one, see what has changed.
    pub(super) fn wake_orchestrator(&mut self) {
        self.wake_orchestrator_at(self.shared.linux.now());
    }

    fn wake_orchestrator_at(&mut self, at: u64) {
        let Some(pods) =
            self.shared.pods.as_mut().filter(|pods| pods.wakes_at.is_none_or(|planned| at < planned))
        else {
            return;
        };
        pods.wakes_at = Some(at);
        // A step asks for many times, of which only the earliest needs a task.
        if pods.orchestrator.is_some() {
            self.plan(at, Task::Orchestrate);
        }
    }

    pub(super) fn step_orchestrator(&mut self) {
        let now = self.shared.linux.now();
        let pods = self.shared.pods();
        if pods.wakes_at.take_if(|at| *at <= now).is_none() {
            return;
        }
        let mut orchestrator = pods.orchestrator.take().expect("steps are not nested");
        orchestrator.step(self);
        self.shared.pods().orchestrator = Some(orchestrator);
        if let Some(at) = self.shared.pods().wakes_at {
            self.plan(at, Task::Orchestrate);
        }
    }
}
