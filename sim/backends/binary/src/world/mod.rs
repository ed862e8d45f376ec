//! The world that the harness drives. Real programs (`programs`) and models such as the load's clients (`models`) share the
//! simulated Linux's network and clocks. `faults` maps the harness's actions onto them, and `docker` manages the programs that
//! run in containers. `pods` lets an orchestrator manage them instead, and `real_time` a real engine. `application` repeats the
//! checks of the user's application.

mod application;
mod assembly;
mod behaviour;
mod built_in;
mod clients;
mod connections;
mod consoles;
mod data;
mod discovery;
mod dns;
mod docker;
mod examination;
mod faults;
mod images;
mod journal;
mod last_lines;
mod models;
mod monitors;
mod pods;
mod programs;
mod real_time;
mod recovery_check;
mod snapshot;
mod start;
mod startup;
mod systemd;
mod test_commands;
mod upgrades;
mod watchdog;
mod witness;
mod writers;

pub(crate) use assembly::{Clients, Servers, divide};
pub(crate) use discovery::Discovered;
pub(crate) use images::{digest_of_probe, output_of, run_alone, run_container};
pub(crate) use snapshot::Snapshot;

use crate::linux::{Event, JobId, Linux};
use crate::{DurableStep, ProgramWorld, Report};
use firedrill_checkers::record::Sentence;
use firedrill_checkers::record::{Life, NodeClass, NodeIndex, SimTime};
use firedrill_contract::{Inspection, Observation, Op, RequestId, Shard, SocketAddrV4};
use firedrill_simulator::activity;
use firedrill_simulator::shared::net::Change;
use firedrill_simulator::simulation::Simulation;
use firedrill_simulator::trace::{StableHasher, TraceHash};
use firedrill_simulator::world::{
    Action, Data, FaultId, Happening, Host, HostIndex, Names, Point, Traffic, TransactionClient,
    TransactionRequest, World,
};
use models::Models;
use programs::RealNode;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

/// The owners of sockets. A guest's socket has the index of its node, and the world's own have one of these bits too.
mod owner {
    pub(super) const MODEL: u16 = 1 << 13;
    pub(super) const MONITOR: u16 = 1 << 14;
    pub(super) const NAME_SERVER: u16 = 1 << 15;
    pub(super) const ORCHESTRATOR: u16 = MONITOR | NAME_SERVER;
    pub(super) const INDEX: u16 = MODEL - 1;
}

/// A process of the layout, whether a program or a model runs it.
#[derive(Clone, Debug)]
struct Member {
    name: String,
    class: NodeClass,
    host: HostIndex,
    ports: Vec<u16>,
    starts_at: SimTime,
    is_up: bool,
}

/// The parts of the world that both programs and models use.
struct Shared {
    linux: Linux,
    hosts: Vec<Host>,
    members: Vec<Member>,
    names: Names,
    containers: docker::Containers,
    units: systemd::Units,
    pods: Option<Box<pods::Pods>>,
    real_time: Option<Box<real_time::RealTime>>,
    happenings: Vec<Happening>,
    /// Whether anyone reads notes.
    notes: bool,
}

/// Something that the world has planned for a moment of true time.
#[derive(Clone)]
enum Task {
    Alarm(u64),
    Start(usize),
    StartWith(usize, Data),
    StartDueContainers,
    /// Starts a program again, unless something else has started it since it ended for this time.
    Restart {
        node: usize,
        starts: u32,
    },
    /// Repeats a command of `once` that has failed on this node.
    Once(usize),
    Ask(monitors::Key),
    GiveUp(monitors::Key),
    Answer(dns::Answer),
    Inspect(usize),
    /// An operation of this client program may have run out of time.
    Deadline(usize),
    /// The request of the client for transactions with this number may have run out of time.
    TransactionDeadline(u16),
    GiveUpOrder(JobId),
    Drive(built_in::User),
    Chore {
        node: usize,
        starts: u32,
        chore: docker::Chore,
    },
    /// A timer of a unit may have expired.
    Supervise(usize),
    Orchestrate,
    Check(application::CheckTask),
    /// The recovery check with this number waits no longer for answers.
    EndRecoveryCheck(u64),
    /// The next test commands start.
    TestCommands {
        is_regular: bool,
    },
    /// Keeps time from jumping past a moment for which a caller waits.
    Wake,
}

/// What a job is for.
#[derive(Clone, Copy)]
enum Purpose {
    Program(usize),
    Once(usize),
    PreStop(usize),
    Health(usize),
    Query(monitors::Key),
    Inspection(usize),
    Order,
    TestCommand,
    Transfer(crate::orchestration::Handle),
    /// The attempt of a check with this number.
    Check(u64),
    /// A command that changes the role of a managed database's server.
    Role {
        fault: FaultId,
        node: usize,
        promotes: bool,
    },
}

pub(crate) struct BinaryWorld {
    shared: Shared,
    programs: BTreeMap<usize, RealNode>,
    models: Box<dyn Models>,
    built_in: built_in::BuiltIn,
    dns_servers: dns::DnsServers,
    queries: BTreeMap<monitors::Key, monitors::Asked>,
    single_query: monitors::SingleQuery,
    recovery: recovery_check::RecoveryCheck,
    consoles: consoles::Consoles,
    witness: witness::Witness,
    behaviour: behaviour::Recorder,
    application: application::Tested,
    test_commands: test_commands::TestCommands,
    jobs: BTreeMap<JobId, Purpose>,
    /// By time in nanoseconds, and then in the order of planning.
    tasks: BTreeMap<(u64, u64), Task>,
    planned: u64,
    inspections: Vec<(usize, crate::Command)>,
    /// The operator's commands that are running, and the variables that they get.
    orders: BTreeMap<JobId, clients::Order>,
    environment: BTreeMap<String, String>,
    values: crate::Values,
    report: Report,
    has_begun: bool,
    has_had_fault: bool,
    /// Why a fault could have no effect.
    refused: BTreeMap<FaultId, &'static str>,
    is_over: bool,
    /// The watcher has given up, although the simulation itself is sound.
    has_not_formed: bool,
    /// It is over for a reason that another run with the same inputs need not meet.
    is_abandoned: bool,
}

/// The reason why a world has stopped running.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    Happened,
    ReachedAlarm,
    Ended,
}

/// Keeps the output of a command up to a limit, so that one that prints without end cannot fill the host's memory.
fn append_output(output: &mut String, bytes: &[u8]) {
    const BYTES_MAX: usize = 64 << 20;
    if output.len() < BYTES_MAX {
        *output += &String::from_utf8_lossy(bytes);
        if output.len() >= BYTES_MAX {
            *output += "\n[Firedrill has dropped the output beyond 64 MiB]\n";
        }
    }
}

impl Shared {
    /// Microseconds since the run began.
    fn now(&self) -> SimTime {
        SimTime(self.linux.now().saturating_sub(self.linux.origin) / 1_000)
    }

    /// Adds something that the world has done to the run's digest.
    fn trace(&mut self, what: &str, who: usize, content: &(impl std::hash::Hash + std::fmt::Debug)) {
        let at = self.linux.now() / 1_000;
        let digest = StableHasher::digest(&(what, content));
        self.linux.tracer.event(at, 0, who as u32, digest, || format!("{what} {who}: {content:?}"));
    }

    fn announce_life(&mut self, node: usize, life: Life) {
        match life {
            Life::Up => self.members[node].is_up = true,
            Life::Exited | Life::Killed | Life::HostLost => self.members[node].is_up = false,
            _ => {}
        }
        self.trace("life", node, &(life as u8));
        self.happenings.push(Happening::Life { node: NodeIndex(node as u16), life });
    }

    /// The steps of a pod that has replaced another one belong to the member that both stand for.
    fn durable_steps(&self) -> Vec<DurableStep> {
        let member = |node| self.counterpart(self.main_of(node).unwrap_or(node));
        let steps = self.linux.disk_history.iter().flat_map(|history| &history.steps);
        steps.map(|step| DurableStep { node: member(step.node), ..step.clone() }).collect()
    }

    fn ip_of(&self, node: usize) -> std::net::Ipv4Addr {
        self.hosts[usize::from(self.members[node].host.0)].ip
    }

    fn member_at(&self, address: SocketAddrV4) -> Option<usize> {
        (0..self.members.len()).find(|node| {
            self.identity_of(*node) == *address.ip() && self.members[*node].ports.contains(&address.port())
        })
    }
}

impl BinaryWorld {
    pub(crate) fn is_over(&self) -> bool {
        self.is_over
    }

    pub(crate) fn has_not_formed(&self) -> bool {
        self.has_not_formed && !self.is_abandoned
    }

    pub(crate) fn is_abandoned(&self) -> bool {
        self.is_abandoned
    }

    pub(crate) fn abandon(&mut self, problem: String) {
        if !self.is_abandoned {
            self.shared.linux.report_problem(problem);
            self.handle(Event::Abandoned);
        }
    }

    /// Runs until something happens, or until an alarm that the caller keeps.
    pub(crate) fn advance_until(
        &mut self,
        alarm: Option<SimTime>,
        happenings: &mut Vec<Happening>,
    ) -> Progress {
        let alarm = alarm.map(|at| self.shared.linux.origin + at.0 * 1_000);
        while !self.shared.has_happenings() {
            let is_due = |alarm: u64| {
                alarm <= self.shared.linux.now() && self.next_task().is_none_or(|at| alarm <= at)
            };
            if !self.is_over && alarm.is_some_and(is_due) {
                return Progress::ReachedAlarm;
            } else if self.is_over || !self.step_until(alarm) {
                return Progress::Ended;
            }
        }
        self.shared.take_happenings(happenings);
        Progress::Happened
    }

    fn next_task(&self) -> Option<u64> {
        self.tasks.first_key_value().map(|((at, _), _)| *at)
    }

    fn plan(&mut self, at: u64, task: Task) {
        self.planned += 1;
        self.tasks.insert((at, self.planned), task);
    }

    fn plan_after(&mut self, span: Duration, task: Task) {
        self.plan(self.shared.linux.now() + span.as_nanos() as u64, task);
    }

    /// Does the next thing: a task that is due, a thread's slice, or a jump in time. Returns false if nothing is left.
    fn step(&mut self) -> bool {
        self.step_until(None)
    }

    /// As [`BinaryWorld::step`], but neither a jump in time nor a thread's naps pass `alarm`.
    fn step_until(&mut self, alarm: Option<u64>) -> bool {
        let next_task = self.next_task();
        let linux = &mut self.shared.linux;
        if self.shared.real_time.is_some() {
            self.step_in_real_time(alarm);
        } else if next_task.is_some_and(|at| at <= linux.now()) {
            let (_, task) = self.tasks.pop_first().expect("one is due");
            self.perform(task);
        } else if linux.run_slice(next_task.into_iter().chain(alarm).min()) {
            // The slice has taken time, in which timers and packets may have become due.
            self.advance_clock(self.shared.linux.now());
        } else {
            // No thread can run, so time jumps to whatever happens next.
            let Some(next) = linux.next_event().into_iter().chain(next_task).chain(alarm).min() else {
                return false;
            };
            self.advance_clock(next);
        }
        activity::reach(Duration::from_micros(self.shared.now().0));
        self.handle_events();
        true
    }

    fn perform(&mut self, task: Task) {
        match task {
            Task::Alarm(tag) => self.shared.happenings.push(Happening::Alarm(tag)),
            Task::Start(node) => self.start(node, Data::Kept),
            Task::StartWith(node, data) => self.start(node, data),
            Task::StartDueContainers => self.start_due_containers(),
            Task::Restart { node, starts } => {
                if self.programs[&node].starts == starts
                    && self.shared.linux.has_power(self.shared.members[node].host)
                {
                    self.start(node, Data::Kept);
                }
            }
            Task::Once(node) => self.run_once(node),
            Task::Ask(key) => self.ask(key),
            Task::GiveUp(key) => self.give_up(key),
            Task::Answer(answer) => self.dns_servers.send(&mut self.shared.linux.net, answer),
            Task::Inspect(number) => self.inspect_world(number),
            Task::Deadline(node) => self.meet_deadlines(node),
            Task::GiveUpOrder(job) => self.finish_order(job, None),
            Task::TransactionDeadline(number) => self.meet_deadline_of_transaction(number),
            Task::Drive(user) => self.drive(user),
            Task::Chore { node, starts, chore } => self.do_chore(node, starts, chore),
            Task::Supervise(node) => self.supervise(node),
            Task::Orchestrate => self.step_orchestrator(),
            Task::Check(step) => self.take_step(step),
            Task::EndRecoveryCheck(number) => self.end_recovery_check(number),
            Task::TestCommands { is_regular } => self.take_turn_of_commands(is_regular),
            Task::Wake => {}
        }
    }

    fn handle_events(&mut self) {
        // The end of a job forgets its purpose, which the recording needs.
        self.record_behaviour();
        let mut events = Vec::new();
        // Handling an event can cause further ones.
        loop {
            self.shared.linux.take_events(&mut events);
            if events.is_empty() {
                break;
            }
            events.drain(..).for_each(|event| self.handle(event));
        }
        for (target, action) in self.models.take_orders() {
            self.orchestrate(target, action);
        }
        self.record_deliveries();
        let inspections = &self.report.inspections;
        self.is_over |= !inspections.is_empty() && inspections.iter().all(|(exit, _)| exit.is_some());
    }

    fn take_output(&mut self, job: JobId, is_error: bool, bytes: &[u8]) {
        match self.jobs.get(&job) {
            Some(Purpose::Program(node) | Purpose::PreStop(node)) => self.read_output(*node, is_error, bytes),
            Some(Purpose::Query(key)) if !is_error => self.read_reply(*key, bytes),
            Some(Purpose::Inspection(number)) => {
                append_output(&mut self.report.inspections[*number].1, bytes)
            }
            Some(Purpose::Once(node)) => self.read_once_output(*node, bytes),
            Some(Purpose::Health(node)) => self.read_health_output(*node, bytes),
            Some(Purpose::Transfer(handle)) => self.read_transfer_output(*handle, is_error, bytes),
            Some(Purpose::Order) => self.read_order_output(job, bytes),
            Some(Purpose::TestCommand) => self.read_test_command_output(job, bytes),
            Some(Purpose::Query(key)) => self.read_complaint(*key, bytes),
            Some(Purpose::Check(number)) => self.read_check_output(*number, bytes),
            Some(Purpose::Role { .. }) => self.read_role_output(job, bytes),
            None => {}
        }
    }

    fn job_ended(&mut self, job: JobId, exit: crate::Exit) {
        match self.jobs.get(&job) {
            Some(Purpose::Program(node)) => self.program_ended(*node, job, exit),
            Some(Purpose::Once(node)) => self.once_ended(*node, job, exit),
            Some(Purpose::PreStop(node)) => self.pre_stop_ended(*node, job),
            Some(Purpose::Query(key)) => self.finish_query(*key, Some(exit == crate::Exit::Code(0))),
            Some(Purpose::Inspection(number)) => self.report.inspections[*number].0 = Some(exit),
            Some(Purpose::Health(node)) => self.finish_health_check(*node, job, Some(exit)),
            Some(Purpose::Transfer(handle)) => self.command_ended(*handle, exit),
            Some(Purpose::Order) => self.finish_order(job, Some(exit)),
            Some(Purpose::TestCommand) => self.test_command_ended(job, exit),
            Some(Purpose::Check(number)) => self.check_ended(*number, job, exit),
            Some(Purpose::Role { .. }) => self.role_changed(job, exit),
            None => {}
        }
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Output { job, is_error, bytes } => self.take_output(job, is_error, &bytes),
            Event::Ended { job, exit } => self.job_ended(job, exit),
            Event::ChildCrashed { job, name, exit } => {
                if let Some(&Purpose::Program(node)) = self.jobs.get(&job) {
                    self.record_crash(
                        node,
                        Sentence::ChildProcess.with(&[&name, &self.shared.members[node].name]),
                        exit,
                    );
                }
            }
            Event::Note { node, text } => self.announce(node, Shard(0), Observation::Note(text)),
            Event::Socket(change) => self.socket_changed(change),
            Event::OutOfMemory { node, program, used, limit } => {
                self.ran_out_of_memory(node, &program, used, limit)
            }
            Event::Timer(number) => self.models.timer_fired(&mut self.shared, number),
            Event::Reached { node, point, subject } => self.shared.happenings.push(Happening::Reached {
                node: NodeIndex(node as u16),
                point,
                subject,
            }),
            Event::WatchdogExpired { node } => self.reset_by_watchdog(node),
            Event::AskedToExit { node, pid } => self.see_shutdown(node, Some(pid)),
            Event::Held { node } => self.shared.announce_life(node, Life::Paused),
            Event::Address { node, address, is_held } => self.shared.happenings.push(Happening::Address {
                node: NodeIndex(node as u16),
                address,
                is_held,
            }),
            Event::Service { node, pid, event } => self.see_service_event(node, pid, event),
            Event::Abandoned => {
                self.is_over = true;
                self.is_abandoned = true;
            }
        }
    }

    /// Passes a change of one of the world's own sockets on to the part that uses it.
    fn socket_changed(&mut self, Change { socket, owner }: Change) {
        let index = owner & owner::INDEX;
        let class = owner & !owner::INDEX;
        // A built-in client works either as a client of the load or for a monitor, and its sockets have that owner.
        if matches!(class, owner::MODEL | owner::MONITOR)
            && let Some(user) = self.built_in.user_of(socket)
        {
            return self.drive(user);
        }
        match class {
            owner::MODEL => self.models.socket_changed(&mut self.shared, usize::from(index), socket),
            owner::ORCHESTRATOR => self.connection_changed(socket),
            owner::MONITOR => self.exchange_changed(socket),
            _ => self.answer_lookups(HostIndex(index)),
        }
    }

    /// The node of a socket's owner, unless the socket belongs to a monitor or a DNS server.
    fn node_of(owner: u16) -> Option<NodeIndex> {
        (owner < owner::MONITOR).then_some(NodeIndex(owner & owner::INDEX))
    }

    fn record_deliveries(&mut self) {
        for delivery in self.shared.linux.net.take_deliveries() {
            let Some((from, to)) = Self::node_of(delivery.from).zip(Self::node_of(delivery.to)) else {
                continue;
            };
            let sent = SimTime(delivery.sent.saturating_sub(self.shared.linux.origin / 1_000));
            let label =
                format!("{} bytes: {}", delivery.bytes.len(), crate::linux::shown_bytes(&delivery.bytes));
            self.shared.happenings.push(Happening::Message { sent, from, to, label });
        }
    }
}

impl World for BinaryWorld {
    fn now(&self) -> SimTime {
        self.shared.now()
    }

    fn alarm(&mut self, at: SimTime, tag: u64) {
        self.plan(self.shared.linux.origin + at.0 * 1_000, Task::Alarm(tag));
    }

    fn request(&mut self, client: NodeIndex, request: RequestId, op: Op, deadline: Duration) {
        let node = usize::from(client.0);
        self.shared.trace("request", node, &(request, &op));
        if matches!(op, Op::Command { .. }) {
            self.witness_first_state();
            self.has_had_fault = true;
            self.recovery.see_fault(self.shared.linux.now());
            self.distrust_sessions();
        }
        if let Op::Command { node: to, words } = &op
            && let Some(words) = words.strip_prefix(firedrill_simulator::world::REDIS_WORDS)
        {
            return self.send_to_console((node, request), *to, words, deadline);
        }
        match self.programs.get(&node).is_some_and(|real| real.client.is_some()) {
            true => self.ask_client(node, request, op, deadline),
            false => self.models.request(&mut self.shared, node, (request, op, deadline)),
        }
    }

    fn request_at_once(&mut self, client: NodeIndex, request: RequestId, op: Op, deadline: Duration) {
        self.free_client(usize::from(client.0));
        self.request(client, request, op, deadline);
    }

    fn can_connect_anew(&self, client: NodeIndex) -> bool {
        self.settings_of_new_connection(client.0.into()).is_some()
    }

    fn request_on_new_connection(
        &mut self,
        client: NodeIndex,
        request: RequestId,
        op: Op,
        deadline: Duration,
    ) {
        self.shared.trace("new connection", client.0.into(), &(request, &op));
        self.begin_on_new_connection(client.0.into(), request, &op, deadline);
    }

    fn transact(&mut self, client: TransactionClient, request: TransactionRequest) -> bool {
        self.shared.trace("transaction", client.node.0.into(), &(client.number, &request));
        self.begin_transaction(client, request);
        true
    }

    fn act(&mut self, fault: FaultId, action: &Action) {
        self.shared.trace("fault", fault.0 as usize, &format!("{action:?}"));
        self.witness_fault(fault, action);
        self.add_turn_for_fault();
        self.has_had_fault = true;
        self.see_change_of_faults();
        if self.shared.real_time.is_none() || !self.inject_in_real_time(fault, action) {
            self.among_pods(fault, action).iter().for_each(|action| self.inject(fault, action));
        }
        self.handle_events();
    }

    fn undo(&mut self, fault: FaultId) {
        self.shared.trace("heal", fault.0 as usize, &());
        self.see_change_of_faults();
        self.witness_heal(fault);
        self.heal(fault);
        self.handle_events();
    }

    fn effects(&self, fault: FaultId) -> u64 {
        self.shared.linux.effects(fault) + self.shared.names.effects(fault)
    }

    fn why_without_effect(&self, fault: FaultId) -> Option<String> {
        self.refused.get(&fault).map(|reason| (*reason).to_owned())
    }

    fn advance(&mut self, happenings: &mut Vec<Happening>) -> bool {
        self.advance_until(None, happenings) == Progress::Happened
    }

    fn watch(&mut self, points: &[Point]) {
        self.shared.linux.watched = points.to_vec();
    }

    fn call_roll(&mut self, number: u64, client: NodeIndex) -> bool {
        self.begin_recovery_check(number, client.0.into());
        true
    }

    fn end_load(&mut self) {
        self.stop_starting_test_commands();
    }

    fn take_inventories(&mut self) {
        self.add_inventories_to_recovery_checks();
    }

    fn repeated_failure(&mut self, node: NodeIndex) -> Option<firedrill_simulator::world::RepeatedFailure> {
        self.repeated_failure_of(self.shared.counterpart(node.0.into()))
    }

    fn watch_containers(&mut self, containers: &[NodeIndex], tick: Duration) {
        self.begin_recording_behaviour(containers, tick);
    }

    fn renew_client(&mut self, client: NodeIndex) {
        self.restart_client(client.0.into());
    }

    fn last_lines(&self, node: NodeIndex) -> Vec<String> {
        self.lines_that_explain(self.shared.counterpart(node.0.into()))
    }

    fn reseed(&mut self, seed: u64) {
        self.shared.linux.reseed(seed);
        self.models.reseed(seed);
        if let Some(pods) = &mut self.shared.pods {
            pods.reseed(seed);
        }
    }

    fn inspect(&self, _: NodeIndex) -> Vec<Inspection> {
        Vec::new()
    }

    fn unfinished(&self, node: NodeIndex) -> Vec<firedrill_contract::Unfinished> {
        self.models.unfinished(usize::from(node.0))
    }

    fn messages(&self) -> u64 {
        self.shared.linux.net.packets()
    }

    fn traffic(&self) -> Option<Traffic> {
        let is_data = |node: NodeIndex| self.shared.members[usize::from(node.0)].class == NodeClass::Data;
        let mut traffic = Traffic::default();
        for ((from, to), sent) in self.shared.linux.net.carried() {
            let Some((from, to)) = Self::node_of(from).zip(Self::node_of(to)) else { continue };
            traffic += Traffic {
                sent,
                replicated: if from != to && is_data(from) && is_data(to) { sent } else { 0 },
            };
        }
        Some(traffic)
    }

    fn trace(&self) -> Option<TraceHash> {
        Some(self.shared.linux.tracer.hash())
    }
}

impl Simulation for BinaryWorld {
    fn keep_events(&mut self, range: Range<u64>) {
        self.shared.linux.tracer.keep(range);
    }

    fn kept_events(&self) -> Vec<String> {
        self.shared.linux.tracer.log().map(|log| log.lines.clone()).unwrap_or_default()
    }
}

impl ProgramWorld for BinaryWorld {
    fn report(&self) -> Report {
        let linux = &self.shared.linux;
        Report {
            problems: linux
                .problems()
                .iter()
                .cloned()
                .chain(self.useless_status())
                .chain(self.upgrade_without_effect())
                .chain(self.denied_operation().or_else(|| self.client_never_worked()))
                .collect(),
            loaded: linux.host_files().loaded.into_iter().collect(),
            read: linux.host_files().read.into_iter().collect(),
            seen: linux.seen_in_bind_mounts(),
            deviations: linux.deviations(),
            usage: linux.usage(|node| self.programs.get(&node).is_some_and(|real| real.client.is_some())),
            busy_loop: linux
                .new_busy_loop
                .clone()
                .map(|it| crate::BusyLoop { file: it.file, offset: it.offset }),
            known_loop: linux.new_busy_loop.clone(),
            slept_in: linux.busy_loops.iter().filter(|it| it.is_certain).cloned().collect(),
            witnessed: self.witnessed(),
            behaviour: self.recorded_behaviour(),
            holds: linux.recorded_holds(),
            connections: self.recorded_connections(),
            data: self.data_use(),
            hanging: self.hanging_clients(),
            application: self.recorded_checks(),
            properties: self.properties(),
            code: linux.sdk.edges.modules(linux.origin),
            durable_steps: self.shared.durable_steps(),
            examined: self.examined(),
            ..self.report.clone()
        }
    }

    fn memory(&self) -> u64 {
        self.shared.linux.guest_memory()
    }

    fn finish_test_commands(&mut self, are_faults_over: bool) {
        self.run_last_test_command(are_faults_over);
    }

    fn end_programs(&mut self) {
        self.shared.linux.shut_down();
        self.is_over = true;
    }
}
