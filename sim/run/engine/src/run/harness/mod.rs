//! Drives a world through a scenario: it runs the workload and the probes, injects the faults, and makes the final
//! reads. The harness uses only the [`World`] trait, so the same code drives every backend.

mod digests;
mod faults;
mod impacts;
mod injected;
mod restarts;
mod runbooks;
mod shared_prefix;
mod triggers;
mod whole;

pub(crate) use self::injected::drive_with_plans;
pub use self::injected::{Injected, injected};
pub use super::harness::shared_prefix::{Way, beginning, run_alike};

use self::faults::InjectedFault;
use super::agenda::Alarm;
use super::backups;
use super::purpose;
use crate::kernel;
use crate::scenario::{At, Scenario, layout_of};
use crate::systems::{SIMULATED, SystemUnderTest, Visit};
use crate::trace::TraceHash;
use crate::view::View;
use crate::world::{Action as WorldAction, Happening, HostIndex, Layout, World};
use firedrill_checkers::backup::Evidence;
use firedrill_checkers::linear::online::Watch;
use firedrill_checkers::record::{
    Choice, GroundTruth, KeyIndex, NodeClass, NodeIndex, NodeInfo, NodeTruth, Records, Shard, SimTime,
    Topology, Unfinished,
};
use firedrill_protocols::contract::{self as node, Random, System, stream};
use firedrill_worlds::load::{ClientSetup, Clients, FINAL_READS, event_name};
use rand_chacha::ChaCha8Rng;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

/// Options for how a run is executed and how much of it is recorded.
#[derive(Clone, Debug, Default)]
pub struct Detail {
    /// Whether to record the nodes' notes for the timeline.
    pub notes: bool,
    /// Whether to record every message with its text.
    pub messages: bool,
    /// The range of events whose text is kept, in order to compare two runs.
    pub events: std::ops::Range<u64>,
    /// Whether to end the run as soon as its history is certainly not linearizable.
    pub watch: bool,
    /// Whether the kernel skips the run's digest, because the caller does not read it.
    pub no_digest: bool,
    /// Makes the run diverge from the seed's normal run at some moment. Only the kernel and the backend `binary`
    /// support this.
    pub branch: Option<Branch>,
}

/// Describes when and how a run diverges from the run that it replays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Branch {
    pub at: SimTime,
    /// The seed for all random choices after the branch.
    pub seed: u64,
    /// Whether all faults heal at the branch, and no further fault starts.
    pub heals: bool,
}

/// The records and the digest that a run produced.
pub struct Outcome {
    pub records: Records,
    pub trace: TraceHash,
    /// The text of the events that `Detail::events` requested.
    pub events: Vec<String>,
    /// How long the host stalled a real process, if the stall was so long that the run's times are not valid.
    pub starved: Option<Duration>,
}

/// Runs one seed of a scenario on the kernel.
pub fn run(scenario: &Scenario, seed: u64, detail: &Detail) -> Outcome {
    struct Go<'a>(&'a Scenario, u64, &'a Detail);
    impl Visit for Go<'_> {
        type Out = Outcome;
        fn visit<T: SystemUnderTest>(self, system: &T) -> Outcome {
            run_system(self.0, system, self.1, self.2)
        }
    }
    scenario.system.accept(Go(scenario, seed, detail)).expect("backends refuse the system `own`")
}

fn run_system<T: SystemUnderTest>(scenario: &Scenario, system: &T, seed: u64, detail: &Detail) -> Outcome {
    let layout = layout_of(scenario, system, SIMULATED);
    let setup = Setup::new(scenario, system, &layout).watched(detail.watch).branching(detail.branch);
    let settings = kernel_settings(scenario, &layout, seed, detail);
    let mut kernel = (T::worlds().kernel)(layout, settings);
    if detail.no_digest {
        kernel.skip_digest();
    }
    if !detail.events.is_empty() {
        kernel.keep_events(detail.events.clone());
    }
    let records = drive(scenario, setup, &mut *kernel, seed);
    let trace = kernel.trace().expect("the kernel traces");
    Outcome { records, trace, events: kernel.kept_events(), starved: None }
}

/// Builds the kernel's settings for a scenario.
pub fn kernel_settings<S: System>(
    scenario: &Scenario,
    layout: &Layout<S>,
    seed: u64,
    detail: &Detail,
) -> kernel::Settings {
    let latency = |latency: &crate::scenario::Latency| kernel::Latency::new(latency.p50.0, latency.p99.0);
    let mut latencies = vec![latency(&scenario.network.latency)];
    let mut links = Vec::new();
    for link in &scenario.network.links {
        // Each direction is a line of its own.
        let line = latency(&link.latency).with_bandwidth(scenario.network.link_bandwidth.map(|it| it.0));
        let number = latencies.len() as u16;
        latencies.extend([line.clone(), line]);
        let side = |name: &str| -> Vec<HostIndex> {
            let within = |host: &crate::world::Host| host.zone == name || host.region == name;
            (0..layout.hosts.len())
                .filter(|at| within(&layout.hosts[*at]))
                .map(|at| HostIndex(at as u16))
                .collect()
        };
        for a in side(&link.between[0]) {
            for b in side(&link.between[1]) {
                links.push(((a, b), number));
                links.push(((b, a), number + 1));
            }
        }
    }
    kernel::Settings {
        seed,
        latencies,
        links,
        loopback: latency(&scenario.network.loopback),
        sync: latency(&scenario.disk.sync),
        syn_linear_timeouts: scenario.network.syn_linear_timeouts,
        tcp_user_timeout: scenario.network.tcp_user_timeout.map(|span| span.0),
        certificates: scenario.network.tls.map(|tls| tls.valid.0),
        timer_lateness: scenario
            .timer_lateness
            .map(|late| kernel::Lateness::new(late.p50.0, late.p99.0, late.p99_p95.0, late.max.0)),
        record_messages: detail.messages,
        notes: detail.notes || crate::scenario::logs::are_read(scenario),
    }
}

/// The information that the harness needs about a system. It is collected before the layout moves into a world.
pub struct Setup<'a> {
    clients: ClientSetup<'a>,
    view: View,
    data: Vec<(NodeIndex, Option<Shard>)>,
    warmup: SimTime,
    quiesce: Duration,
    branch: Option<Branch>,
}

impl<'a> Setup<'a> {
    /// Collects the setup of a scenario's system.
    pub fn new<T: SystemUnderTest>(scenario: &Scenario, system: &'a T, layout: &Layout<T::System>) -> Self {
        let of = |class: NodeClass| -> Vec<NodeIndex> {
            let is = |at: &usize| layout.processes[*at].class == class;
            (0..layout.processes.len()).filter(is).map(|at| NodeIndex(at as u16)).collect()
        };
        let named = |name: &str| layout.processes.iter().position(|process| process.name == name);
        let data =
            of(NodeClass::Data).into_iter().map(|node| (node, layout.processes[usize::from(node.0)].shard));
        Setup {
            clients: ClientSetup {
                topology: topology(layout),
                clients: of(NodeClass::Client),
                probes: of(NodeClass::Probe),
                operator: NodeIndex(named("operator").expect("every layout has an operator") as u16),
                shards: (0..layout.shards).filter(|shard| !layout.keyless.contains(shard)).collect(),
                shard_of: Rc::new(|key| system.shard_of(key)),
                watch: None,
            },
            view: crate::scenario::placed(View::new(layout, SimTime(scenario.heal_at().micros())), scenario),
            data: data.collect(),
            warmup: SimTime(scenario.workload.load().start.unwrap_or(system.warmup()).micros()),
            quiesce: system.quiesce().0,
            branch: None,
        }
    }

    /// If `wanted` is true, makes the run end at the first certain violation of linearizability.
    pub fn watched(mut self, wanted: bool) -> Self {
        self.clients.watch = wanted.then(Watch::default);
        self
    }

    pub(crate) fn branching(self, branch: Option<Branch>) -> Self {
        Setup { branch, ..self }
    }
}

fn topology<S: System>(layout: &Layout<S>) -> Topology {
    let nodes = layout.processes.iter().map(|process| {
        let host = &layout.hosts[usize::from(process.host.0)];
        NodeInfo {
            name: process.name.clone(),
            class: process.class,
            host: host.name.clone(),
            zone: host.zone.clone(),
            region: host.region.clone(),
            shard: process.shard,
        }
    });
    Topology { nodes: nodes.collect(), shards: layout.shards }
}

/// Drives a world through a scenario and returns the records of the run.
pub fn drive(scenario: &Scenario, setup: Setup<'_>, world: &mut dyn World, seed: u64) -> Records {
    let mut harness = Harness::new(scenario, setup, seed);
    harness.prepare(world);
    harness.complete(world)
}

/// Makes the run that [`drive`] is about to make end early.
pub(crate) fn end_at(world: &mut dyn World, at: SimTime) {
    world.alarm(at, Alarm::End.tag());
}

#[derive(Clone)]
struct Harness<'a> {
    scenario: &'a Scenario,
    view: View,
    clients: Clients<'a>,
    operator: NodeIndex,
    data: Vec<(NodeIndex, Option<Shard>)>,
    warmup: SimTime,
    quiesce: Duration,
    random: ChaCha8Rng,
    /// The faults that wait for an event, each as its index, the event and the delay after the event.
    waiting: Vec<(usize, String, Duration)>,
    migrations: crate::systems::cluster::migrations::Migrations,
    triggers: triggers::Triggers,
    /// The faults that have been injected so far, in order.
    struck: Vec<InjectedFault>,
    /// The delayed actions, such as restarts, each with the index of its injected fault.
    later: Vec<(usize, WorldAction)>,
    /// The indices of those that were carried out before their time.
    done_early: Vec<usize>,
    /// The actions that wait for processes to exit, each with the index of its injected fault.
    held: Vec<(usize, WorldAction)>,
    /// The injected faults whose healing waits for their actions in `held`.
    heals_late: Vec<usize>,
    /// How many times each fault of the scenario has been injected.
    strikes: Vec<u32>,
    /// The first plan of each fault that lets a link flap.
    links: std::collections::BTreeMap<usize, crate::faults::Plan>,
    /// The injected fault of each pending operator command, by request id.
    commands: BTreeMap<u64, usize>,
    /// The server's reply to the most recently refused command.
    refusal: Option<String>,
    runbooks: Vec<runbooks::Progress>,
    digests: digests::Digests,
    backups: Evidence,
    choices: Vec<Choice>,
    branch: Option<Branch>,
    /// Whether a branch has healed all faults, so that no further fault starts.
    calm: bool,
    /// Collects the plan of each injected fault, if the caller asked for the plans.
    plans: Option<&'a injected::Plans>,
    whole: Option<Box<whole::Wholeness>>,
    /// The beginning of the quiet tail. It is earlier than `heal_at` if the load ends early.
    healed_at: SimTime,
    load_ended: Option<SimTime>,
    has_read_finally: bool,
}

impl<'a> Harness<'a> {
    fn new(scenario: &'a Scenario, setup: Setup<'a>, seed: u64) -> Self {
        Harness {
            scenario,
            view: setup.view,
            operator: setup.clients.operator,
            clients: Clients::new(
                setup.clients,
                &scenario.workload,
                &scenario.probe,
                scenario.duration.0,
                seed,
            ),
            data: setup.data,
            warmup: setup.warmup,
            quiesce: setup.quiesce,
            branch: setup.branch,
            calm: false,
            plans: None,
            whole: whole::Wholeness::of(scenario),
            healed_at: SimTime(scenario.heal_at().micros()),
            load_ended: None,
            has_read_finally: false,
            random: stream(seed, purpose::FAULTS, 0, 0),
            waiting: Vec::new(),
            migrations: Default::default(),
            triggers: Default::default(),
            struck: Vec::new(),
            later: Vec::new(),
            done_early: Vec::new(),
            held: Vec::new(),
            heals_late: Vec::new(),
            links: Default::default(),
            strikes: vec![0; scenario.faults.len()],
            commands: BTreeMap::new(),
            refusal: None,
            runbooks: Vec::new(),
            digests: Default::default(),
            backups: Evidence::default(),
            choices: Vec::new(),
        }
    }

    fn prepare(&mut self, world: &mut dyn World) {
        self.clients.begin(self.warmup, world);
        for at in 0..self.scenario.faults.len() {
            match self.scenario.faults[at].at() {
                At::Time(time) => world.alarm(SimTime(time.micros()), Alarm::Strike(at).tag()),
                At::Range(from, to) => {
                    let time = self.random.between(from.micros(), to.micros());
                    world.alarm(SimTime(time), Alarm::Strike(at).tag());
                }
                At::Event { on, plus } => self.waiting.push((at, on.clone(), plus.0)),
                At::Trigger(trigger) => self.await_trigger(at, trigger, world),
            }
        }
        if let Some(branch) = self.branch {
            world.alarm(branch.at, Alarm::Branch.tag());
        }
        let duration = SimTime(self.scenario.duration.micros());
        world.alarm(SimTime(self.scenario.heal_at().micros()), Alarm::HealAll.tag());
        world.alarm(duration, Alarm::LoadEnds.tag());
        self.plan_end(duration, world);
        self.plan_roll_calls(world);
    }

    fn plan_end(&self, load_ends: SimTime, world: &mut dyn World) {
        let load = self.scenario.workload.load();
        let lag = load.until_whole.map_or(Duration::ZERO, |it| it.lag.0);
        let settle = if self.is_at_rest() { lag } else { self.quiesce.max(lag) + load.op_timeout.0 };
        let reads = SimTime(load_ends.0 + settle.as_micros() as u64);
        world.alarm(reads, Alarm::FinalReads.tag());
        let of_digests = self.scenario.probe.digest.as_ref().map_or(Duration::ZERO, |_| digests::WITHIN);
        world.alarm(SimTime(reads.0 + (FINAL_READS + of_digests).as_micros() as u64), Alarm::End.tag());
    }

    /// Runs the world to the end and returns the records.
    fn complete(mut self, world: &mut dyn World) -> Records {
        while let Some(happening) = self.clients.serve(world, &self.view) {
            self.happened(happening, world);
        }
        self.finish(world)
    }

    fn happened(&mut self, happening: Happening, world: &mut dyn World) {
        let now = world.now();
        match happening {
            Happening::Alarm(tag) => self.alarm(Alarm::from_tag(tag), world),
            Happening::Completed { request, outcome, .. } => {
                if let Some(struck) = self.commands.remove(&request.0) {
                    self.answered(struck, &outcome);
                } else if !self.take_digest(request, &outcome, world)
                    && !self.take_runbook_answer(request, &outcome, world)
                    && self.load_ended.is_none()
                {
                    self.take_roll_answer(request, &outcome, world);
                }
            }
            Happening::RollCalled { .. } if self.load_ended.is_some() => {}
            Happening::RollCalled { number, flaws, reads_copies } => {
                self.take_world_flaws(number, flaws, reads_copies, world)
            }
            Happening::Observed { node, shard, fact } => self.observed(node, shard, fact, world),
            Happening::Life { node, life } => {
                self.view.lived(node, life);
                self.see_life_in_roll_calls(node, life);
                self.clients.recorder.life(now, node, life);
                if !self.held.is_empty() && !self.view.is_up(node) {
                    self.see_end(world);
                }
                self.see_return(world);
            }
            Happening::Address { node, address, is_held } => {
                self.clients.recorder.address(now, node, address.into(), is_held);
            }
            Happening::Reached { node, point, subject } => {
                let due = self.count_event(node, point, &subject);
                self.fire(&due, world);
            }
            Happening::Checked { passed_at } => self.see_checks(passed_at),
            Happening::Placed { host, machine } => self.view.place(host, machine),
            Happening::Message { sent, from, to, label } => {
                self.clients.recorder.message(now, sent, from, to, label);
            }
        }
    }

    fn observed(&mut self, node: NodeIndex, shard: Shard, fact: node::Observation, world: &mut dyn World) {
        let now = world.now();
        let Some((shard, fact)) = self.migrations.place(node, (shard, fact), &self.data) else {
            return;
        };
        self.see_refusal(node, &fact);
        self.view.observed(node, shard, &fact);
        if let Some(event) = event_name(&fact) {
            self.event(event, world);
        }
        if fact == node::Observation::Role(node::Role::Primary) && now >= self.warmup {
            self.see_choice(node, shard, world);
        }
        let due = match &fact {
            node::Observation::Role(role) => {
                self.see_role_in_roll_calls(node, shard, *role, now);
                Vec::new()
            }
            node::Observation::Note(line) => {
                self.see_reason(node, line);
                self.count_event(node, crate::world::Point::Logged, line)
            }
            _ => Vec::new(),
        };
        self.clients.recorder.observe(now, node, shard, fact, &self.view);
        self.fire(&due, world);
        self.see_return(world);
    }

    fn alarm(&mut self, alarm: Alarm, world: &mut dyn World) {
        match alarm {
            Alarm::Strike(fault) if self.postpones(fault, world) => {}
            Alarm::Strike(fault) => self.strike(fault, world),
            Alarm::Later(at) if self.done_early.contains(&at) => {}
            Alarm::Later(at) => {
                let (struck, action) = self.later[at].clone();
                self.act_later(struck, &action, world);
            }
            Alarm::Heal(struck) => self.heal(struck, world),
            Alarm::HealAll
                if self.load_ended.is_some_and(|ended| ended.0 < self.scenario.heal_at().micros()) => {}
            Alarm::HealAll => self.heal_all(world),
            Alarm::LoadEnds => {
                self.load_ended.get_or_insert(SimTime(self.scenario.duration.micros()));
                self.clients.end_load();
            }
            Alarm::FinalReads if std::mem::replace(&mut self.has_read_finally, true) => {}
            Alarm::FinalReads | Alarm::Digests => self.ask_for_digests(world),
            Alarm::End => self.clients.end_run(),
            Alarm::Branch => self.part(world),
            Alarm::Watch => self.renew_watch(world),
            Alarm::Runbook(at) => self.continue_runbook(at, world),
            Alarm::RollCall => self.tick(world),
        }
    }

    fn running_copies(&self) -> Vec<(NodeIndex, Option<Shard>)> {
        let with_its_shard = |&(node, created): &(NodeIndex, Option<Shard>)| {
            (node, created.map(|created| self.view.shard_of(node).unwrap_or(created)))
        };
        self.data.iter().filter(|(node, _)| self.view.is_up(*node)).map(with_its_shard).collect()
    }

    fn final_reads(&mut self, world: &mut dyn World) {
        let up = self.running_copies();
        self.clients.read_finally(&up, world, &self.view);
    }

    fn finish(mut self, world: &mut dyn World) -> Records {
        self.record_effects(world);
        let now = world.now();
        self.record_cuts_that_stay(now);
        self.record_shortened_faults(now);
        self.see_backups(world, true);
        self.clients.recorder.set_backups(std::mem::take(&mut self.backups));
        let truth = self.ground_truth(world);
        self.clients.recorder.set_truth(truth);
        if !self.has_given_up() {
            self.record_faults_that_never_struck(now);
        }
        let roll_calls = self.roll_calls(world);
        let impacts = self.impacts(now);
        let runbooks = self.runbooks.into_iter().map(|it| it.record).collect();
        let mut records = self.clients.recorder.finish(now, self.healed_at, world);
        records.journal.impacts = impacts;
        Records { roll_calls, runbooks, digests: self.digests.answers, ..records }
    }

    /// Collects evidence about backups. The logs of data nodes are collected on every call, and catalogs and restores
    /// only at the end.
    fn see_backups(&mut self, world: &mut dyn World, at_the_end: bool) {
        for (node, _) in &self.data {
            backups::see(&mut self.backups, world.exhibits(*node));
        }
        if at_the_end {
            for node in self.view.services() {
                backups::see(&mut self.backups, world.exhibits(node));
            }
        }
    }

    /// Records, when a node becomes primary, how many of the acknowledged writes each data node of the shard holds.
    fn see_choice(&mut self, promoted: NodeIndex, shard: node::Shard, world: &dyn World) {
        let acknowledged = self.clients.recorder.acknowledged_appends();
        let mut held = Vec::new();
        for (node, _) in &self.data {
            let seen = world.inspect(*node).into_iter().find(|seen| seen.shard == shard);
            held.extend(seen.map(|seen| (*node, acknowledged.held_in(&seen))));
        }
        let instant = self.clients.recorder.stamp(world.now());
        self.choices.push(Choice { instant, shard, promoted, held });
    }

    fn ground_truth(&mut self, world: &dyn World) -> GroundTruth {
        let mut nodes = Vec::new();
        for (node, _) in &self.data {
            for seen in world.inspect(*node) {
                nodes.push(NodeTruth {
                    node: *node,
                    shard: seen.shard,
                    role: seen.role,
                    epoch: seen.epoch,
                    state: seen.state.into_iter().map(|(key, values)| (KeyIndex(key.0), values)).collect(),
                });
            }
        }
        let unfinished = self.unfinished(world);
        GroundTruth { nodes, choices: std::mem::take(&mut self.choices), unfinished }
    }

    /// Returns the work that servers and operators began but did not finish. Unfinished client requests already appear
    /// in the history.
    fn unfinished(&self, world: &dyn World) -> Vec<Unfinished> {
        let nodes = self.view.servers().into_iter().chain(self.view.services());
        let of = |node: NodeIndex| world.unfinished(node).into_iter().map(move |left| (node, left));
        let record = |(node, left)| match left {
            node::Unfinished::UnderWay(what) => Unfinished { node, what, given_up: false },
            node::Unfinished::GivenUp(what) => Unfinished { node, what, given_up: true },
        };
        nodes.flat_map(of).map(record).collect()
    }
}
