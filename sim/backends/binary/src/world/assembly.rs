//! Builds a world in two steps. First the servers start, and then the clients join them. Scenarios that differ only in their
//! clients can therefore share the first step.

use super::models::{Models, ModelsOf};
use super::programs::RealNode;
use super::real_time::RealTime;
use super::{BinaryWorld, Discovered, Member, Shared, Task, built_in, dns, docker, images};
use crate::guest::Cpu;
use crate::linux::{Linux, NodeSpec};
use crate::{Command, Deployment, Error, Report, Upgrade, Values};
use firedrill_contract::System;
use firedrill_driver::driver::Wire;
use firedrill_simulator::kernel::WorldSettings;
use firedrill_simulator::trace::StableHasher;
use firedrill_simulator::world::{Host, Layout, Names, Process, World};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

/// The part of a deployment that starts before the run.
pub(crate) struct Servers {
    hosts: Vec<Host>,
    pub(super) members: Vec<Member>,
    names: Names,
    models: Box<dyn Models>,
    pub(super) settings: WorldSettings,
    pub(super) deployment: Deployment,
}

/// The part of a deployment that is added when the run begins.
pub(crate) struct Clients {
    hosts: Vec<Host>,
    members: Vec<(Member, RealNode)>,
    settings: WorldSettings,
    values: Values,
    splits_segments: bool,
    inspections: Vec<(Duration, usize, Command)>,
    upgrades: Vec<(usize, Rc<Upgrade>)>,
}

/// Divides a deployment. The first client stays with the servers, because a watcher asks its questions from there.
pub(crate) fn divide<S: System>(
    Layout { mut hosts, processes, names, .. }: Layout<S>,
    settings: &WorldSettings,
    wire: Option<Rc<dyn Wire<S>>>,
    mut deployment: Deployment,
) -> (Servers, Clients) {
    let mut members: Vec<Member> = processes.iter().map(Member::of).collect();
    let is_alone_on = |node: usize, host: usize| {
        members.iter().enumerate().all(|(other, it)| (usize::from(it.host.0) == host) == (other == node))
    };
    let can_join = |(node, host): &(usize, usize)| {
        deployment.programs.get(node).is_some_and(|it| it.is_client && it.set_up.is_empty())
            && is_alone_on(*node, *host)
    };
    let count =
        (0..members.len()).rev().zip((0..hosts.len()).rev()).take_while(can_join).count().saturating_sub(1);
    let first = members.len() - count;
    let additions = deployment.additions.iter_mut();
    let upgrades = additions.filter_map(|(node, it)| Some((*node, Rc::new(it.upgrade.take()?)))).collect();
    let programs = deployment.programs.split_off(&first).into_iter().map(|(node, program)| {
        let disk = images::files_of(&program).into();
        RealNode::new(program, deployment.additions.remove(&node).unwrap_or_default(), Some(disk))
    });
    let clients = Clients {
        hosts: hosts.split_off(hosts.len() - count),
        members: members.split_off(first).into_iter().zip(programs).collect(),
        settings: settings.clone(),
        values: deployment.values,
        splits_segments: deployment.splits_segments,
        inspections: std::mem::take(&mut deployment.inspections),
        upgrades,
    };
    let models = Box::new(ModelsOf::new(processes, wire, settings));
    let mut settings = settings.clone();
    settings.links.retain(|((from, to), _)| usize::from(from.0.max(to.0)) < hosts.len());
    (Servers { hosts, members, names, models, settings, deployment }, clients)
}

fn is_slot(orchestration: &Option<crate::orchestration::Orchestration>, node: usize) -> bool {
    orchestration.as_ref().is_some_and(|it| it.containers.contains(&node))
}

impl Member {
    fn of<S: System>(process: &Process<S>) -> Member {
        let Process { class, host, starts_at, .. } = *process;
        let ports = process.listens.iter().map(|(port, _)| *port).collect();
        Member { name: process.name.clone(), class, host, ports, starts_at, is_up: false }
    }

    pub(super) fn spec(&self) -> NodeSpec {
        NodeSpec {
            name: self.name.clone(),
            host: self.host,
            blocks_writes_after: None,
            capabilities: Vec::new(),
            sandbox: None,
        }
    }
}

impl Clients {
    /// A text that differs between all variants of the clients of one deployment.
    pub(crate) fn identity(&self) -> String {
        let members: Vec<&Member> = self.members.iter().map(|(member, _)| member).collect();
        let upgrades: String = self.upgrades.iter().map(|(_, it)| it.identity.as_str()).collect();
        format!(
            "{:?}{upgrades}",
            (&self.hosts, members, self.values, self.splits_segments, &self.inspections)
        )
    }
}

impl Servers {
    /// A text that tells apart the starts that the caller of this crate cannot tell apart.
    pub(crate) fn identity(&self) -> String {
        // The other known loops have no effect on a run.
        let loops: Vec<_> = self.deployment.known_loops.iter().filter(|it| it.is_certain).collect();
        format!("{:?}", (&self.hosts, &self.members, self.settings.seed, loops))
    }

    /// Creates the machines, on which nothing runs yet.
    fn linux(&self) -> Result<Linux, Error> {
        let deployment = &self.deployment;
        let spec = |(at, member): (usize, &Member)| NodeSpec {
            blocks_writes_after: deployment.programs.get(&at).and_then(|program| program.blocks_writes_after),
            capabilities: deployment.additions.get(&at).map(|it| it.capabilities.clone()).unwrap_or_default(),
            sandbox: deployment
                .containers
                .get(&at)
                .map(|it| it.sandbox.clone())
                .or_else(|| is_slot(&deployment.orchestration, at).then(crate::Sandbox::empty)),
            ..member.spec()
        };
        let nodes = self.members.iter().enumerate().map(spec).collect();
        let mut linux = Linux::new(&self.settings, &self.hosts, nodes, !deployment.without_fast_path)?;
        deployment
            .services
            .iter()
            .for_each(|(address, host)| linux.net.add_service((*address).into(), *host));
        linux.net.mark_segments(super::writers::has_value);
        let given = deployment.busy_loops.iter().cloned().map(Into::into);
        linux.busy_loops = given.chain(deployment.known_loops.clone()).collect();
        linux.cpu = Cpu::with(&deployment.cpu_features).map_err(Error::SetUp)?;
        if let Some(mtu) = deployment.mtu {
            linux.net.set_mtu(mtu);
        }
        // The discovery watches each start of containers. It follows their connections, and needs an unbroken series of good logins.
        if !deployment.containers.is_empty() || deployment.orchestration.is_some() {
            linux.net.record_conversations(firedrill_clients::read_only_error);
        } else if deployment.splits_segments {
            linux.allow_split_segments();
        }
        linux.accepted_refusals.clone_from(&deployment.accepted_refusals);
        if let Some(date) = deployment.date {
            linux.set_date(date);
        }
        linux.disk_mode = deployment.disk_mode;
        linux.examiner.wanted = deployment.examination.clone();
        if deployment.examination.captures_traffic {
            linux.net.begin_capture();
        }
        Ok(linux)
    }

    /// Lets the programs run until they are up, or until they have failed.
    pub(crate) fn start(mut self, kept: Option<&mut Option<Discovered>>) -> Result<BinaryWorld, Error> {
        if let Some(watchers) = self.take_two_watchers() {
            return self.start_with_discovery(watchers, kept);
        }
        drop(kept.and_then(Option::take));
        let watcher = self.deployment.watcher.take();
        let is_late = self.deployment.watches_after_forming;
        let (mut world, first) = self.begin()?;
        world.boot(&first, watcher, is_late);
        Ok(world)
    }

    /// Gives the world of a discovery what it lacks about the later clients and the roles of its pods.
    pub(super) fn take_over(self, world: &mut BinaryWorld) {
        world.shared.names = self.names;
        world.models = self.models;
        let own = world.shared.pods.as_mut().and_then(|pods| pods.orchestrator.as_mut());
        if let Some((own, of_run)) = own.zip(self.deployment.orchestration) {
            own.learn_roles(&*of_run.orchestrator);
        }
    }

    /// Builds the world, and returns it with the nodes that it is starting itself.
    pub(super) fn begin(self) -> Result<(BinaryWorld, Vec<usize>), Error> {
        let mut linux = self.linux()?;
        let Servers { hosts, members, names, models, settings, deployment } = self;
        let mut programs = BTreeMap::new();
        let mut additions = deployment.additions;
        for (at, program) in deployment.programs {
            let host = &hosts[usize::from(members[at].host.0)];
            let mut disk = None;
            if !deployment.containers.contains_key(&at) && !is_slot(&deployment.orchestration, at) {
                let (image, loaded) =
                    images::of(&program, &members[at].name, host, (&linux.cpu, &linux.accepted_refusals))?;
                linux.replace_tree(at, disk.insert(image));
                linux.note_host_files(loaded);
            }
            programs.insert(at, RealNode::new(program, additions.remove(&at).unwrap_or_default(), disk));
        }
        let address = |at: usize| hosts[usize::from(members[at].host.0)].ip;
        let managed = |(at, container)| (at, docker::Managed::new(container, at, address(at), settings.seed));
        let containers: docker::Containers = deployment.containers.into_iter().map(managed).collect();
        let docker_hosts = containers.keys().map(|at| members[*at].host).collect();
        let mut world = BinaryWorld {
            dns_servers: dns::DnsServers::new(&mut linux.net, hosts.len(), docker_hosts),
            shared: Shared {
                linux,
                hosts,
                members,
                names,
                units: super::systemd::units_of(&containers),
                containers,
                pods: None,
                real_time: deployment.engine.map(|engine| RealTime::new(engine).into()),
                happenings: Vec::new(),
                notes: settings.notes,
            },
            programs,
            models,
            built_in: built_in::BuiltIn::new(&settings),
            queries: BTreeMap::new(),
            single_query: Default::default(),
            recovery: super::recovery_check::RecoveryCheck::new(deployment.questions),
            witness: Default::default(),
            behaviour: Default::default(),
            consoles: super::consoles::Consoles::new(deployment.consoles),
            application: Default::default(),
            test_commands: Default::default(),
            jobs: BTreeMap::new(),
            tasks: BTreeMap::new(),
            planned: 0,
            inspections: Vec::new(),
            orders: BTreeMap::new(),
            environment: deployment.environment,
            values: Values::default(),
            report: Report::default(),
            has_begun: false,
            has_had_fault: false,
            refused: BTreeMap::new(),
            is_over: false,
            has_not_formed: false,
            is_abandoned: false,
        };
        if let Some(it) = deployment.orchestration {
            world.hand_over_to(it, &settings);
        }
        let first = world.switch_on(settings.seed);
        Ok((world, first))
    }
}

impl BinaryWorld {
    /// Draws all that is random from the seed of the run, and no longer from that of its start.
    pub(crate) fn branch(&mut self, seed: u64, clients: &Clients) {
        // The two seeds may be equal, and no program may get the same random bytes twice.
        let seed_of_run = seed;
        let seed = StableHasher::digest(&("branch", seed));
        self.reseed(seed);
        self.shared.linux.redraw(&clients.settings, seed);
        if clients.splits_segments {
            self.shared.linux.allow_split_segments();
        }
        self.shared.linux.disk_history = self.shared.notes.then(Default::default);
        self.begin_recording_connections();
        self.begin_test_commands(seed_of_run);
    }

    pub(crate) fn join(&mut self, clients: &Clients) {
        let shared = &mut self.shared;
        let seed = clients.settings.seed;
        shared.linux.net.forget_conversations();
        shared.linux.add_machines(
            &clients.settings,
            &clients.hosts,
            clients.members.iter().map(|(it, _)| it.spec()),
        );
        shared.hosts.extend_from_slice(&clients.hosts);
        self.dns_servers.add(&mut shared.linux.net, clients.hosts.len());
        for (member, real) in &clients.members {
            let node = shared.members.len();
            shared.linux.replace_tree(node, real.image.as_ref().expect("a client is no container"));
            shared.members.push(member.clone());
            self.programs.insert(node, real.clone());
        }
        // The new machines must not reach a container without a network.
        shared.create_networks();
        shared.share_translations();
        for (node, upgrade) in &clients.upgrades {
            self.real(*node).release.upgrade = Some(upgrade.clone());
        }
        self.direct_clients();
        self.plan_later_starts(seed);
        self.begin_checks();
        self.values = clients.values;
        for (at, node, command) in &clients.inspections {
            self.plan(self.shared.linux.origin + at.as_nanos() as u64, Task::Inspect(self.inspections.len()));
            self.inspections.push((*node, command.clone()));
            self.report.inspections.push((None, String::new()));
        }
    }
}
