//! Runs scenarios on real programs in virtual time. The crate `firedrill-binary` provides the world, and each system
//! decides which programs run in it.

pub use super::snapshot_threads::{
    drop_snapshots, keeping_discovery, lack_of_memory, reserve_discovery, with_few_starts,
};
use crate::SystemConfig;

use super::masking;
use super::snapshot_threads::{self, StartCache};
use crate::layout_of;
use crate::{SystemSettings, Visit};
use firedrill_binary::examination::{Examination, Examined};
use firedrill_binary::roll_call::Question;
use firedrill_binary::{Branching, Command, Deployment, KnownLoop, ProgramWorld, Report, Values};
use firedrill_checkers::record::NodeIndex;
use firedrill_checkers::record::programs::{Crash, Programs};
use firedrill_contract::System;
use firedrill_deployments::RealPrograms;
use firedrill_deployments::recovery_check;
use firedrill_engine::backends::starts::{self, Start};
use firedrill_engine::backends::{Cost, FinishedRun, RunOptions};
use firedrill_engine::run::properties::are_faults_over;
use firedrill_engine::run::steady_state::confirmation_of;
use firedrill_engine::run::time::{Moment, START, moment};
use firedrill_engine::run::{
    Detail, Outcome, Setup, drive_to_first_fault, drive_with_plans, kernel_settings,
};
use firedrill_engine::scenario::faults::Fault;
use firedrill_engine::scenario::{Scenario, Span, Workload, load_begins};
use firedrill_files::secrets::run::mask;
use firedrill_simulator::layout::SIMULATED;
use firedrill_simulator::world::Layout;
use firedrill_simulator::world::programs::Exit;
use tracing::subscriber::NoSubscriber;

/// What a command that ran inside a world has printed.
#[derive(Clone, Debug)]
pub struct Inspected {
    /// Its standard output and standard error.
    pub output: String,
    /// Why it did not succeed, as `it ended with exit code 1`.
    pub failure: Option<String>,
}

/// The additions that a tool makes to a run.
#[derive(Clone, Default)]
pub struct Instruments {
    /// A shell command, its moment and its node.
    pub inspection: Option<(String, Span, String)>,
    pub examination: Examination,
    pub measures_memory: bool,
    pub without_fast_path: bool,
}

/// All that decides how an attempt runs.
#[derive(Clone, Default)]
struct AttemptOptions {
    run: RunOptions,
    instruments: Instruments,
    busy_loops: Vec<KnownLoop>,
}

/// A run with the report of its world.
pub struct ProgramRun {
    pub run: FinishedRun,
    pub report: Report,
}

/// Finds the programs of a scenario on this machine.
pub(super) fn programs_of(scenario: &Scenario) -> Result<RealPrograms, String> {
    struct Find<'a>(&'a Scenario);
    impl Visit for Find<'_> {
        type Out = Result<RealPrograms, String>;
        fn visit<T: SystemSettings>(self, system: &T) -> Self::Out {
            system.programs(&layout_of(self.0, system, SIMULATED)).map_err(|error| error.to_string())
        }
    }
    let _masking = masking::begin(scenario);
    SystemConfig::of(scenario).with_usual_program().visit(Find(scenario)).map_err(|why| mask(&why))
}

/// Fails with the reason if real programs cannot run a scenario here: the host is unfit, a program is not found, or the
/// scenario uses something that only models have.
pub fn can_run(scenario: &Scenario) -> Result<(), String> {
    firedrill_deployments::host::check_host().map_err(|error| error.to_string())?;
    snapshot_threads::budget()?;
    if scenario.network.tls.is_some() {
        return Err(
            "real programs get no certificates from `network.tls`: leave it out, or run the model".to_owned()
        );
    }
    if !scenario.system.needs_real_programs() && scenario.faults.iter().any(|it| matches!(it, Fault::Hang(_)))
    {
        return Err("the fault `hang` needs containers or a description: use `pause`".to_owned());
    }
    let modelled = programs_of(scenario)?.modelled_commands;
    for fault in &scenario.faults {
        let Fault::Command(command) = fault else { continue };
        let words = &command.words;
        let Some(name) = words.split_whitespace().next() else { continue };
        if modelled.contains(&name.to_ascii_lowercase().as_str()) {
            return Err(format!(
                "`{words}` says how long a server computes, which takes no virtual time: use `pause`"
            ));
        }
    }
    Ok(())
}

/// Repeats a run until a moment, and then runs a shell command on one of its nodes while the run goes on.
pub fn inspect(scenario: &Scenario, seed: u64, at: Span, node: &str, command: &str) -> Inspected {
    let options = RunOptions { from_beginning: true, ..RunOptions::default() };
    let instruments =
        Instruments { inspection: Some((command.to_owned(), at, node.to_owned())), ..Instruments::default() };
    let ProgramRun { run: FinishedRun { outcome, .. }, mut report } =
        run(scenario, seed, &Detail::default(), options, instruments);
    let (exit, output) = report.inspections.pop().unwrap_or_default();
    let problem = outcome.records.programs.and_then(|programs| programs.problems.into_iter().next());
    let end = Span(outcome.records.end.time_since(START));
    let failure = problem.or_else(|| match exit {
        Some(Exit::Code(0)) => None,
        Some(exit) => Some(format!("it exited with {exit:#}")),
        None if end < at => Some(format!("the run ends earlier, at {end}")),
        None => Some("it was still running when the run ended".to_owned()),
    });
    Inspected { output, failure }
}

/// Makes the same run as [`run`], and looks into it.
pub fn examine(
    scenario: &Scenario,
    seed: u64,
    detail: &Detail,
    examination: Examination,
) -> (Outcome, Examined) {
    let options = RunOptions { from_beginning: true, ..RunOptions::default() };
    let ProgramRun { run, report } =
        run(scenario, seed, detail, options, Instruments { examination, ..Instruments::default() });
    (run.outcome, report.examined)
}

/// Makes one run. If the programs cannot be started, the records say why. If a watched container or the user's own data seems to have changed, it adds what the same seed shows without the faults.
pub fn run(
    scenario: &Scenario,
    seed: u64,
    detail: &Detail,
    options: RunOptions,
    instruments: Instruments,
) -> ProgramRun {
    let from_beginning = options.from_beginning || tracing::enabled!(tracing::Level::TRACE);
    let mut finished = run_once(
        scenario,
        seed,
        detail,
        AttemptOptions { run: options, instruments, busy_loops: Vec::new() },
    );
    let records = &mut finished.run.outcome.records;
    let Some(without_faults) = confirmation_of(scenario, records) else { return finished };
    let detail = Detail { notes: detail.notes, messages: detail.messages, ..Detail::default() };
    let options = AttemptOptions {
        run: RunOptions { from_beginning, ..RunOptions::default() },
        ..AttemptOptions::default()
    };
    // The log of a replay must show only the run that the user has asked for.
    let twin = tracing::subscriber::with_default(NoSubscriber::new(), || {
        run_once(&without_faults, seed, &detail, options)
    });
    finished.run.cost.programs_cpu += twin.run.cost.programs_cpu;
    finished.run.cost.supervisor_cpu += twin.run.cost.supervisor_cpu;
    let usual = twin.run.outcome.records.programs.filter(|programs| programs.problems.is_empty());
    let Some((programs, usual)) = records.programs.as_mut().zip(usual) else { return finished };
    if let Some(behaviour) = &mut programs.behaviour {
        behaviour.without_faults = usual.behaviour.map(|it| it.series);
    }
    if let Some(witnessed) = &mut programs.witnessed {
        witnessed.state.data_without_faults = usual.witnessed.map(|it| it.state.data);
    }
    finished
}

/// Makes one run, from a snapshot of its start if that is possible and useful, and otherwise from its beginning. If the
/// host fails to copy the snapshot, the run is repeated from its beginning, and its records give the reason.
fn run_once(scenario: &Scenario, seed: u64, detail: &Detail, mut options: AttemptOptions) -> ProgramRun {
    let request = RunRequest { scenario, seed, detail };
    let start = starts::of(scenario, seed, detail);
    let mut why_not_copied = None;
    if should_use_snapshot(request, start, &options) {
        // A deployment that the host has failed to copy is not tried again.
        why_not_copied = snapshot_threads::failed_copy(start);
        if why_not_copied.is_none() {
            let finished = run_on_snapshot_thread(request, start, options.clone());
            let Some(error) = finished.report.failed_copy else { return finished };
            snapshot_threads::remember_failed_copy(start, &error);
            why_not_copied = Some(error);
        }
    }
    options.run.from_beginning = true;
    let mut finished = run_on_this_thread(request, options, &mut StartCache::default());
    finished.run.outcome.records.programs.get_or_insert_default().not_copied = why_not_copied;
    finished
}

/// The run that the caller has asked for.
#[derive(Clone, Copy)]
struct RunRequest<'a> {
    scenario: &'a Scenario,
    seed: u64,
    detail: &'a Detail,
}

fn should_use_snapshot(request: RunRequest<'_>, start: Start, options: &AttemptOptions) -> bool {
    // A copy would show none of the events and system calls before its snapshot.
    let must_show_start = !request.detail.events.is_empty() || tracing::enabled!(tracing::Level::TRACE);
    if options.run.from_beginning || must_show_start || snapshot_threads::budget() == Ok(0) {
        return false;
    }
    options.run.keeps_any_start || starts::note_use_and_decide_to_keep(&request.scenario.system, start)
}

fn run_on_snapshot_thread(request: RunRequest<'_>, start: Start, options: AttemptOptions) -> ProgramRun {
    // That thread outlives this call, so it needs copies.
    let scenario = request.scenario.clone();
    let detail = request.detail.clone();
    let seed = request.seed;
    snapshot_threads::with_start(start, move |cache| {
        let thread_cpu = cpu_time::ThreadTime::now();
        let request = RunRequest { scenario: &scenario, seed, detail: &detail };
        let mut finished = run_on_this_thread(request, options, cache);
        finished.run.cost.supervisor_cpu = thread_cpu.elapsed();
        finished.run.cost.snapshots_memory = cache.snapshots.bytes();
        finished
    })
}

/// Makes the run, and masks the passwords in its result. It begins again whenever it finds a new busy loop that counts
/// its turns, so that the next attempt knows that loop from the start. If all runs have been stopped, it unwinds
/// instead of returning.
fn run_on_this_thread(
    request: RunRequest<'_>,
    mut options: AttemptOptions,
    cache: &mut StartCache,
) -> ProgramRun {
    let _listed = super::list_run(request.scenario, request.seed);
    let _masking = masking::begin(request.scenario);
    loop {
        let mut finished = attempt(request, &options, cache);
        // A run in which the host had trouble has stopped all runs, and must not become a result itself.
        firedrill_simulator::activity::leave_if_stopped();
        if let Some(busy_loop) = finished.report.known_loop.take()
            && busy_loop.is_new_among(&options.busy_loops)
        {
            options.busy_loops.push(busy_loop);
            continue;
        }
        finished.complete_records(request.scenario);
        finished.mask_passwords(request.scenario);
        return finished;
    }
}

impl ProgramRun {
    fn not_started(problem: String) -> ProgramRun {
        ProgramRun { run: FinishedRun::of(super::not_started(problem)), report: Report::default() }
    }

    /// Adds the facts about the programs that only the last attempt needs.
    fn complete_records(&mut self, scenario: &Scenario) {
        let programs = self.run.outcome.records.programs.get_or_insert_default();
        programs.busy_loops = self.report.slept_in.iter().map(KnownLoop::to_string).collect();
        programs.starts = scenario.system.starts();
        programs.not_copied = self.report.not_copied.take();
        crate::servers::add_releases(SystemConfig::of(scenario), programs);
    }

    fn mask_passwords(&mut self, scenario: &Scenario) {
        masking::apply(scenario, &mut self.run.outcome);
        for (_, output) in &mut self.report.inspections {
            *output = mask(output);
        }
        for failure in &mut self.report.examined.failures {
            failure.event = mask(&failure.event);
        }
    }
}

/// Makes one attempt at a run. If the programs cannot be started, the records say why.
fn attempt(request: RunRequest<'_>, options: &AttemptOptions, cache: &mut StartCache) -> ProgramRun {
    // The visitor gives the attempt the concrete type of the scenario's system.
    struct Attempt<'a> {
        request: RunRequest<'a>,
        options: &'a AttemptOptions,
        cache: &'a mut StartCache,
    }
    impl Visit for Attempt<'_> {
        type Out = Result<ProgramRun, String>;
        fn visit<T: SystemSettings>(self, system: &T) -> Self::Out {
            start_and_drive(system, self.request, self.options, self.cache)
        }
    }
    let system = SystemConfig::of(request.scenario).with_usual_program();
    system.visit(Attempt { request, options, cache }).unwrap_or_else(ProgramRun::not_started)
}

/// Finds the programs of a system, boots them or continues from a snapshot in `cache`, and drives that world through
/// the scenario. It fails only before the scenario begins. Later problems are in the records.
fn start_and_drive<T: SystemSettings>(
    system: &T,
    request: RunRequest<'_>,
    options: &AttemptOptions,
    cache: &mut StartCache,
) -> Result<ProgramRun, String> {
    let RunRequest { scenario, seed, detail } = request;
    let layout = layout_of(scenario, system, SIMULATED);
    let RealPrograms { software, changes, mut deployment, findings, .. } =
        system.programs(&layout).map_err(|error| error.to_string())?;
    fit_to_scenario(&mut deployment, scenario, &layout);
    options.add_to(&mut deployment, &layout)?;

    let setup =
        Setup::new(scenario, &layout).watched(detail.watch).branching(detail.branch).limited(detail.limits);
    // The world begins with the seed of its start, which several runs share. The run's own seed applies from `branching.at`.
    let settings = kernel_settings(scenario, &layout, starts::seed_of(&scenario.system, seed), detail);
    let wire = system.wire_of(&layout);
    let mut branching = branching_of(request, options)?;
    if !options.run.from_beginning {
        // The snapshot thread was chosen by the scenario, but the files that it names may have changed since.
        branching.deployment = Some(format!("{software} {:?}", findings.borrow().digests));
    }

    // The start can find further passwords, and even its error must not show any.
    findings.borrow().mask_passwords();
    let world = cache.snapshots.start(layout, &settings, wire, deployment, &branching);
    findings.borrow().mask_passwords();
    masking::share(&mut cache.passwords);
    let world = world.map_err(|error| error.to_string())?;

    let mut finished = drive_to_end(world, setup, request, options);

    // A run from a snapshot has skipped the discovery, so it reports the findings of the run that made the snapshot.
    if !finished.report.is_from_snapshot {
        cache.findings = findings.take();
    }
    let programs = finished.run.outcome.records.programs.get_or_insert_default();
    programs.software = software + &cache.findings.software;
    programs.changes = changes;
    programs.setup.clone_from(&cache.findings.setup);
    super::fingerprints::add_deployment(&mut programs.fingerprints, &cache.findings);
    programs.disk_mode = scenario.disk.mode.name().to_owned();
    Ok(finished)
}

/// Gives a deployment the scenario's values, disks and network, and its part of the recovery checks.
fn fit_to_scenario<S: System>(deployment: &mut Deployment, scenario: &Scenario, layout: &Layout<S>) {
    let are_lists = matches!(scenario.workload, Workload::Append(_) | Workload::Queue(_));
    let load = scenario.workload.load();
    deployment.values = Values { are_lists, bytes: load.value.0 as usize, staying_clients: load.staying };
    deployment.disk_mode = scenario.disk.mode;
    deployment.mtu = scenario.network.mtu;
    deployment.splits_segments = scenario.network.split_segments == Some(true);
    // Containers get their questions from the discovery.
    if !scenario.system.runs_containers() {
        let port = |node: usize| layout.address(NodeIndex(node as u16)).port();
        deployment.questions = questions_of(scenario, deployment, &port);
        deployment.consoles = recovery_check::consoles_for_programs(deployment, &port);
    }
}

/// Returns the questions that recovery checks ask programs outside containers.
fn questions_of(scenario: &Scenario, deployment: &Deployment, port: &dyn Fn(usize) -> u16) -> Vec<Question> {
    let mut questions = recovery_check::questions_for_programs(deployment, port);
    // No copy of a queue can be read, so a member that hangs in its start would count as healthy.
    if matches!(scenario.workload, Workload::Queue(_)) {
        let servers = deployment.programs.iter().filter(|(_, program)| !program.is_client);
        questions.extend(servers.map(|(node, _)| recovery_check::takes_connections(*node, port(*node))));
    }
    questions
}

/// Says where the run leaves the start that it shares with other seeds, and how much memory the snapshots may take.
fn branching_of(request: RunRequest<'_>, options: &AttemptOptions) -> Result<Branching, String> {
    let branching = Branching {
        seed: request.seed,
        at: load_begins(request.scenario).0,
        bytes_max: snapshot_threads::budget()? / snapshot_threads::IDLE_THREADS_MAX as u64,
        shares_first_fault: starts::shares_first_fault(request.scenario),
        reuse: options.run.reuse,
        ..Branching::default()
    };
    Ok(branching)
}

impl AttemptOptions {
    fn add_to<S: System>(&self, deployment: &mut Deployment, layout: &Layout<S>) -> Result<(), String> {
        deployment.without_fast_path = self.instruments.without_fast_path;
        deployment.examination = self.instruments.examination.clone();
        deployment.known_loops = self.busy_loops.clone();
        let Some((words, at, node)) = &self.instruments.inspection else { return Ok(()) };
        let names: Vec<&str> = layout.processes.iter().map(|process| process.name.as_str()).collect();
        let unknown = || format!("there is no node `{node}`, only {}", names.join(", "));
        let node = names.iter().position(|name| *name == node).ok_or_else(unknown)?;
        let command = Command {
            environment: deployment.environment.clone(),
            ..Command::new(["/bin/sh", "-c", words.as_str()])
        };
        deployment.inspections.push((at.0, node, command));
        Ok(())
    }
}

/// Drives a started world to its end.
pub(super) fn outcome_of(
    world: Box<dyn ProgramWorld>,
    (scenario, setup, seed): (&Scenario, Setup<'_>, u64),
    detail: &Detail,
) -> Outcome {
    drive_to_end(world, setup, RunRequest { scenario, seed, detail }, &AttemptOptions::default()).run.outcome
}

/// Lets the harness drive a started world, ends its programs, and collects the records and the cost.
fn drive_to_end(
    mut world: Box<dyn ProgramWorld + '_>,
    setup: Setup<'_>,
    request: RunRequest<'_>,
    options: &AttemptOptions,
) -> ProgramRun {
    let RunRequest { scenario, seed, detail } = request;
    if !detail.events.is_empty() {
        world.keep_events(detail.events.clone());
    }
    if let Some(until) = options.run.until {
        firedrill_engine::run::end_at(&mut *world, moment(until));
    }
    let (mut records, injected, view) = if options.run.ends_at_first_fault {
        let (records, view) = drive_to_first_fault(scenario, setup, &mut *world, seed);
        (records, Vec::new(), view)
    } else {
        let (records, injected) = drive_with_plans(scenario, setup, &mut *world, seed);
        (records, injected, None)
    };

    let mut report = world.report();
    // A run that was ended early has not come to the time of its last test command.
    let is_complete = options.run.until.is_none() && !options.run.ends_at_first_fault;
    if is_complete && report.properties.as_ref().is_some_and(|it| !it.commands.is_empty()) {
        report = finish_test_commands(&mut *world, report, are_faults_over(&records));
    }
    // The internal state of a real program cannot be read, and an empty state would be taken for a loss of all data.
    records.truth = None;
    let mut programs = programs_in(&report);
    let witnessed = &report.witnessed;
    let has_state = !witnessed.grown.is_empty() || witnessed.state != Default::default();
    if !scenario.probe.evidence.is_empty() || has_state || witnessed.cluster.is_some() {
        programs.witnessed = Some(witnessed.clone());
    }
    records.programs = Some(programs);
    let trace = world.trace().expect("the world of programs traces");
    let outcome = Outcome { records, trace, events: world.kept_events(), starved: None };

    // The memory is known only while the programs run, and their CPU time only after they have exited.
    let programs_memory = if options.instruments.measures_memory { world.memory() } else { 0 };
    world.end_programs();
    let usage = world.report().usage;
    let cost = Cost {
        programs_cpu: usage.guest_cpu,
        programs_memory,
        stops: usage.stops,
        fast_calls: usage.fast_calls,
        servers_user: usage.servers_user,
        clients_user: usage.clients_user,
        is_from_snapshot: report.is_from_snapshot,
        ..Cost::default()
    };
    let durable_steps = std::mem::take(&mut report.durable_steps);
    ProgramRun { run: FinishedRun { outcome, cost, injected, durable_steps, view }, report }
}

/// Runs the last test command. That may destroy the deployment, so the facts about the deployment stay those of the run.
fn finish_test_commands(world: &mut dyn ProgramWorld, of_run: Report, are_faults_over: bool) -> Report {
    world.finish_test_commands(are_faults_over);
    let Report { crashes, hanging, witnessed, data, behaviour, application, durable_steps, .. } = of_run;
    let report = Report { connections: of_run.connections, ..world.report() };
    Report { crashes, hanging, witnessed, data, behaviour, application, durable_steps, ..report }
}

/// Converts the world's report into the form that the records store.
fn programs_in(report: &Report) -> Programs {
    let mut programs = Programs {
        problems: report.problems.clone(),
        hanging_clients: report.hanging.clone(),
        ..Programs::default()
    };
    programs.application.clone_from(&report.application);
    programs.data = Some(report.data.clone());
    programs.behaviour.clone_from(&report.behaviour);
    programs.properties.clone_from(&report.properties);
    programs.holds.clone_from(&report.holds);
    programs.code.clone_from(&report.code);
    programs.connections.clone_from(&report.connections);
    programs.fingerprints = super::fingerprints::of(report);
    for found in &report.deviations {
        let names = if found.is_refusal { &mut programs.refused } else { &mut programs.approximated };
        names.insert(found.name.to_owned());
        if found.can_affect_verdict && !found.how.is_empty() {
            programs.caveats.insert(found.name.to_owned(), found.how.to_owned());
        }
    }
    for (index, found) in report.crashes.iter().enumerate() {
        let crash = Crash {
            node: found.node.clone(),
            at: START.later_by(found.at),
            how: found.exit.to_string(),
            last_lines: found.last_lines.clone(),
            stack: report.stacks.get(&index).cloned(),
            ..Crash::default()
        };
        programs.crashes.push(crash);
    }
    programs
}
