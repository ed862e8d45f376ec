//! Runs scenarios on real programs in virtual time. The crate `firedrill-binary` provides the world, and each system
//! decides which programs run in it.

pub(crate) use super::keepers::drop_start;
pub use super::keepers::{drop_snapshots, keeping_survey, lack_of_memory};
pub(crate) use super::starts::{expect_runs_of, first_fault, seed_of as seed_of_start};
#[doc(hidden)]
pub use firedrill_binary::{ASSERTIONS, DurableStep, Reuse};

use super::keepers::{self, Kept};
use super::{masking, starts};
use crate::faults::Fault;
use crate::run::{Detail, Injected, Outcome, Setup, drive_with_plans, kernel_settings};
use crate::scenario::{Scenario, Span, Workload, layout_of, load_begins};
use crate::systems::{RealPrograms, SIMULATED, SystemUnderTest, Visit};
use crate::world::Layout;
use firedrill_binary::roll_call::Question;
use firedrill_binary::{Branching, Command, Deployment, Exit, KnownLoop, ProgramWorld, Report, Values};
use firedrill_checkers::record::programs::{Crash, Programs};
use firedrill_checkers::record::{NodeIndex, SimTime};
use firedrill_deployments::roll_call;
use firedrill_protocols::contract::System;
use firedrill_secrets::run::mask;
use std::time::Duration;

/// What a command that ran inside a world has printed.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Inspected {
    /// Its standard output and standard error.
    pub output: String,
    /// Why it did not succeed, as `it ended with exit code 1`.
    pub failure: Option<String>,
}

/// What a run has cost beside the CPU time of the calling thread. It differs between repetitions.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Cost {
    /// The CPU time of the programs.
    pub programs_cpu: Duration,
    /// The memory of the programs when the run ended, in bytes, if it was asked for.
    pub programs_memory: u64,
    /// How often a thread stopped for the supervisor.
    pub stops: u64,
    /// How many system calls took the fast path.
    pub fast_calls: u64,
    /// The CPU time of the supervisor, if that was another thread.
    pub supervisor_cpu: Duration,
    /// The parts of `programs_cpu` in the servers' own code, and in that of client programs.
    pub servers_user: Duration,
    pub clients_user: Duration,
    /// Whether an earlier run had started the servers.
    pub is_from_snapshot: bool,
    /// The memory of the snapshots of the run's start, in bytes.
    pub snapshots_memory: u64,
}

/// How a world is run, beyond what [`Detail`] says.
#[derive(Clone, Default)]
struct Extras {
    /// A shell command, its moment and its node.
    inspection: Option<(String, Span, String)>,
    measures_memory: bool,
    without_fast_path: bool,
    from_beginning: bool,
    keeps_any_start: bool,
    until: Option<Span>,
    reuse: Reuse,
    busy_loops: Vec<KnownLoop>,
}

struct Ran {
    outcome: Outcome,
    report: Report,
    cost: Cost,
    injected: Vec<Injected>,
}

/// Finds the programs of a scenario on this machine.
pub(super) fn programs_of(scenario: &Scenario) -> Result<RealPrograms, String> {
    struct Find<'a>(&'a Scenario);
    impl Visit for Find<'_> {
        type Out = Result<RealPrograms, String>;
        fn visit<T: SystemUnderTest>(self, system: &T) -> Self::Out {
            system.programs(&layout_of(self.0, system, SIMULATED))
        }
    }
    let _masking = masking::begin(scenario);
    scenario.system.with_usual_program().visit(Find(scenario)).map_err(|why| mask(&why))
}

/// Whether real programs can run a scenario here; if not, why.
pub(super) fn can_run(scenario: &Scenario) -> Result<(), String> {
    super::installation::check_host()?;
    keepers::budget()?;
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
        if let Fault::Command(command) = fault
            && command
                .words
                .split_whitespace()
                .next()
                .is_some_and(|first| modelled.contains(&&*first.to_ascii_lowercase()))
        {
            let words = &command.words;
            return Err(format!(
                "`{words}` says how long a server computes, which takes no virtual time: use `pause`"
            ));
        }
    }
    Ok(())
}

/// Runs one seed. If the programs cannot be started, the records say why.
pub fn run(scenario: &Scenario, seed: u64, detail: &Detail) -> Outcome {
    run_with(scenario, seed, detail, Extras::default()).outcome
}

/// Makes the same run as [`run`], and also returns the faults that began.
#[doc(hidden)]
pub fn injected(scenario: &Scenario, seed: u64) -> (Outcome, Vec<Injected>) {
    let Ran { outcome, injected, .. } = run_with(scenario, seed, &Detail::default(), Extras::default());
    (outcome, injected)
}

/// Makes the same run as [`run`] without any snapshot.
pub fn run_from_beginning(scenario: &Scenario, seed: u64, detail: &Detail) -> Outcome {
    run_with(scenario, seed, detail, Extras { from_beginning: true, ..Extras::default() }).outcome
}

/// Makes the same run as [`run`] from a snapshot, even if no other run is likely to use that.
///
/// # Errors
/// Says why there can be no snapshot.
pub fn run_from_snapshot(scenario: &Scenario, seed: u64, detail: &Detail) -> Result<Outcome, String> {
    let Ran { outcome, cost, .. } =
        run_with(scenario, seed, detail, Extras { keeps_any_start: true, ..Extras::default() });
    let has_problems = outcome.records.programs.as_ref().is_some_and(|it| !it.problems.is_empty());
    if cost.snapshots_memory > 0 && !(has_problems && outcome.records.end.0 == 0) {
        return Ok(outcome);
    }
    let Programs { not_copied, problems, .. } = outcome.records.programs.unwrap_or_default();
    Err(not_copied
        .into_iter()
        .chain(problems)
        .next()
        .unwrap_or_else(|| "snapshots are switched off".to_owned()))
}

/// Whether several seeds of this scenario branch from the same start of its servers.
pub fn shares_starts(scenario: &Scenario) -> bool {
    starts::count(&scenario.system) > 0
}

/// Runs one seed, and also returns the CPU time that it has cost outside the calling thread.
pub(crate) fn run_timed(scenario: &Scenario, seed: u64, detail: &Detail) -> (Outcome, Duration) {
    let (outcome, cost) = run_with_cost(scenario, seed, detail);
    (outcome, cost.programs_cpu + cost.supervisor_cpu)
}

/// Runs one seed, and also returns its cost.
#[doc(hidden)]
pub fn run_with_cost(scenario: &Scenario, seed: u64, detail: &Detail) -> (Outcome, Cost) {
    let Ran { outcome, cost, .. } = run_with(scenario, seed, detail, Extras::default());
    (outcome, cost)
}

/// Runs one seed, and also returns its cost, and its durable steps if it records notes.
#[doc(hidden)]
pub fn run_with_steps(scenario: &Scenario, seed: u64, detail: &Detail) -> (Outcome, Cost, Vec<DurableStep>) {
    run_for_search(scenario, seed, detail, Reuse::Unknown, None)
}

/// Works as [`run_with_steps`]. With `until`, the run ends at that moment.
#[doc(hidden)]
pub fn run_for_search(
    scenario: &Scenario,
    seed: u64,
    detail: &Detail,
    reuse: Reuse,
    until: Option<Span>,
) -> (Outcome, Cost, Vec<DurableStep>) {
    // A search makes several runs with each seed.
    let extras = Extras { keeps_any_start: true, reuse, until, ..Extras::default() };
    let Ran { outcome, cost, report, .. } = run_with(scenario, seed, detail, extras);
    (outcome, cost, report.durable_steps)
}

/// Runs one seed for a benchmark, with the fast path or without it. The calling thread makes the run from its beginning.
pub fn run_measured(scenario: &Scenario, seed: u64, with_fast_path: bool) -> (Outcome, Cost) {
    let extras = Extras {
        measures_memory: true,
        without_fast_path: !with_fast_path,
        from_beginning: true,
        ..Extras::default()
    };
    let Ran { outcome, cost, .. } = run_with(scenario, seed, &Detail::default(), extras);
    (outcome, cost)
}

/// Runs one seed for a benchmark as a campaign would, from a snapshot if there is one.
/// With `until`, the run ends at that moment.
pub fn branch_measured(scenario: &Scenario, seed: u64, until: Option<Span>) -> (Outcome, Cost) {
    let extras = Extras { measures_memory: until.is_none(), until, ..Extras::default() };
    let Ran { outcome, cost, .. } = run_with(scenario, seed, &Detail::default(), extras);
    (outcome, cost)
}

/// Repeats a run until a moment, and then runs a shell command on one of its nodes while the run goes on.
pub fn inspect(scenario: &Scenario, seed: u64, at: Span, node: &str, command: &str) -> Inspected {
    let extras = Extras {
        inspection: Some((command.to_owned(), at, node.to_owned())),
        from_beginning: true,
        ..Extras::default()
    };
    let Ran { outcome, mut report, .. } = run_with(scenario, seed, &Detail::default(), extras);
    let (exit, output) = report.inspections.pop().unwrap_or_default();
    let problem = outcome.records.programs.and_then(|programs| programs.problems.into_iter().next());
    let end = Span(Duration::from_micros(outcome.records.end.0));
    let failure = problem.or_else(|| match exit {
        Some(Exit::Code(0)) => None,
        Some(exit) => Some(format!("it ended with {exit}")),
        None if end < at => Some(format!("the run ends before, after {end}")),
        None => Some("it had not ended when the run did".to_owned()),
    });
    Inspected { output, failure }
}

fn run_with(scenario: &Scenario, seed: u64, detail: &Detail, extras: Extras) -> Ran {
    // A copy would show none of the events and system calls before its snapshot.
    let shows_all = !detail.events.is_empty() || tracing::enabled!(tracing::Level::TRACE);
    let start = starts::of(scenario, seed, detail);
    let branches = !(extras.from_beginning || shows_all || keepers::budget() == Ok(0))
        && (extras.keeps_any_start || starts::is_worth_keeping(&scenario.system, start));
    let mut failure = keepers::failure(start).filter(|_| branches);
    if branches && failure.is_none() {
        let scenario = scenario.clone();
        let detail = detail.clone();
        let extras = extras.clone();
        let ran = keepers::with_start(start, move |kept| {
            let began = cpu_time::ThreadTime::now();
            let mut ran = run_here(&scenario, seed, &detail, extras, kept);
            ran.cost.supervisor_cpu = began.elapsed();
            ran.cost.snapshots_memory = kept.snapshots.bytes();
            ran
        });
        let Some(error) = ran.report.failed_copy else { return ran };
        keepers::give_up(start, failure.insert(error));
    }
    let mut ran =
        run_here(scenario, seed, detail, Extras { from_beginning: true, ..extras }, &mut Kept::default());
    ran.outcome.records.programs.get_or_insert_default().not_copied = failure;
    ran
}

/// A run begins again for each busy loop that counts its turns. Later runs know that loop from the start.
fn run_here(scenario: &Scenario, seed: u64, detail: &Detail, mut extras: Extras, kept: &mut Kept) -> Ran {
    let _listed = super::stoppable::begin(scenario, seed);
    let _masking = masking::begin(scenario);
    loop {
        let mut ran = attempt(scenario, seed, detail, extras.clone(), kept);
        // A run in which the host had trouble has stopped all runs, and must not become a result itself.
        super::activity::leave_if_stopped();
        let Some(found) = ran.report.known_loop.take().filter(|found| found.is_new_among(&extras.busy_loops))
        else {
            let places = ran.report.slept_in.iter().map(KnownLoop::to_string);
            let programs = ran.outcome.records.programs.get_or_insert_default();
            programs.busy_loops = places.collect();
            programs.starts = starts::count(&scenario.system);
            programs.not_copied = ran.report.not_copied.take();
            crate::systems::servers::add_releases(&scenario.system, programs);
            masking::apply(scenario, &mut ran.outcome);
            ran.report.inspections.iter_mut().for_each(|(_, output)| *output = mask(output));
            return ran;
        };
        extras.busy_loops.push(found);
    }
}

/// Returns the questions of the roll calls for programs outside containers.
fn questions_of(scenario: &Scenario, deployment: &Deployment, port: &dyn Fn(usize) -> u16) -> Vec<Question> {
    let mut questions = roll_call::questions_for_programs(deployment, port);
    // No copy of a queue can be read, so a member that hangs in its start would count as whole.
    if matches!(scenario.workload, Workload::Queue(_)) {
        let servers = deployment.programs.iter().filter(|(_, program)| !program.is_client);
        questions.extend(servers.map(|(node, _)| roll_call::takes_connections(*node, port(*node))));
    }
    questions
}

fn attempt(scenario: &Scenario, seed: u64, detail: &Detail, extras: Extras, kept: &mut Kept) -> Ran {
    struct Go<'a>(&'a Scenario, u64, &'a Detail, Extras, &'a mut Kept);
    impl Visit for Go<'_> {
        type Out = Result<Ran, String>;
        fn visit<T: SystemUnderTest>(self, system: &T) -> Self::Out {
            let Go(scenario, seed, detail, extras, kept) = self;
            let layout = layout_of(scenario, system, SIMULATED);
            let RealPrograms { software, changes, mut deployment, findings, .. } =
                system.programs(&layout)?;
            let are_lists = matches!(scenario.workload, Workload::Append(_) | Workload::Queue(_));
            deployment.values = Values { are_lists, bytes: scenario.workload.load().value.0 as usize };
            deployment.disk_mode = scenario.disk.mode;
            deployment.mtu = scenario.network.mtu;
            if !scenario.system.runs_containers() {
                let port = |node: usize| layout.address(NodeIndex(node as u16)).port();
                deployment.questions = questions_of(scenario, &deployment, &port);
                deployment.consoles = roll_call::consoles_for_programs(&deployment, &port);
            }
            extras.add_to(&mut deployment, &layout)?;
            let setup = Setup::new(scenario, system, &layout).watched(detail.watch).branching(detail.branch);
            let settings =
                kernel_settings(scenario, &layout, starts::seed_of(&scenario.system, seed), detail);
            let wire = system.wire_of(&layout);
            let mut branching = Branching::default();
            branching.seed = seed;
            branching.at = load_begins(scenario).0;
            branching.bytes_max = keepers::budget()? / keepers::IDLE_KEEPERS_MAX as u64;
            branching.shares_first_fault = starts::shares_first_fault(scenario);
            branching.reuse = extras.reuse;
            // The keeper was chosen by the scenario, but the files that it names may have changed since.
            branching.deployment =
                (!extras.from_beginning).then(|| format!("{software} {:?}", findings.borrow().digests));
            findings.borrow().mask_passwords();
            let world = kept.snapshots.start(layout, &settings, wire, deployment, &branching);
            findings.borrow().mask_passwords();
            masking::share(&mut kept.passwords);
            let world = world.map_err(|error| error.to_string())?;
            let mut ran = complete(world, (scenario, setup, seed), detail, &extras);
            if !ran.report.is_from_snapshot {
                kept.findings = findings.take();
            }
            let programs = ran.outcome.records.programs.get_or_insert_default();
            programs.software = software + &kept.findings.software;
            programs.changes = changes;
            super::fingerprints::add_deployment(&mut programs.fingerprints, &kept.findings);
            programs.disk_mode = scenario.disk.mode.name().to_owned();
            Ok(ran)
        }
    }
    let system = scenario.system.with_usual_program();
    system.visit(Go(scenario, seed, detail, extras, kept)).unwrap_or_else(|problem| {
        let outcome = super::not_started(problem);
        Ran { outcome, report: Report::default(), cost: Cost::default(), injected: Vec::new() }
    })
}

impl Extras {
    fn add_to<S: System>(&self, deployment: &mut Deployment, layout: &Layout<S>) -> Result<(), String> {
        deployment.without_fast_path = self.without_fast_path;
        deployment.known_loops = self.busy_loops.clone();
        let Some((words, at, node)) = &self.inspection else { return Ok(()) };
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
    run: (&Scenario, Setup<'_>, u64),
    detail: &Detail,
) -> Outcome {
    complete(world, run, detail, &Extras::default()).outcome
}

fn complete(
    mut world: Box<dyn ProgramWorld + '_>,
    (scenario, setup, seed): (&Scenario, Setup<'_>, u64),
    detail: &Detail,
    extras: &Extras,
) -> Ran {
    if !detail.events.is_empty() {
        world.keep_events(detail.events.clone());
    }
    extras.until.into_iter().for_each(|at| crate::run::end_at(&mut *world, SimTime(at.micros())));
    let (mut records, injected) = drive_with_plans(scenario, setup, &mut *world, seed);
    let report = world.report();
    // Nobody can look into real programs, and an empty truth would be taken for a loss of all data.
    records.truth = None;
    records.programs.insert(programs_in(&report)).witnessed =
        (!scenario.probe.evidence.is_empty()).then(|| report.witnessed.clone());
    let trace = world.trace().expect("the world of programs traces");
    let outcome = Outcome { records, trace, events: world.kept_events(), starved: None };
    let programs_memory = if extras.measures_memory { world.memory() } else { 0 };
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
    Ran { outcome, report, cost, injected }
}

fn programs_in(report: &Report) -> Programs {
    let mut programs = Programs::default();
    programs.problems = report.problems.clone();
    programs.hanging_clients = report.hanging.clone();
    programs.application.clone_from(&report.application);
    programs.data = Some(report.data.clone());
    programs.fingerprints = super::fingerprints::of(report);
    for found in &report.deviations {
        let names = if found.is_refusal { &mut programs.refused } else { &mut programs.approximated };
        names.insert(found.name.to_owned());
        if found.can_affect_verdict && !found.how.is_empty() {
            programs.caveats.insert(found.name.to_owned(), found.how.to_owned());
        }
    }
    for found in &report.crashes {
        let mut crash = Crash::default();
        crash.node = found.node.clone();
        crash.at = SimTime(found.at.as_micros() as u64);
        crash.how = found.exit.to_string();
        crash.last_lines = found.last_lines.clone();
        programs.crashes.push(crash);
    }
    programs
}
