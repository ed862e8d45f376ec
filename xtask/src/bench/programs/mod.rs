//! Benchmarks real programs in virtual time: their speed, the cost of their start, their memory, and where the CPU time goes.

mod builds;
pub(super) mod causes;
mod systems;

pub(super) use builds::{children_seconds, measure_drills};

use super::figure::{Bar, Table, median};
use super::{Bench, Error};
use firedrill_engine::backends::{self, FinishedRun, RunOptions};
use firedrill_engine::campaign::spread;
use firedrill_engine::run::Detail;
use firedrill_engine::scenario::{Scenario, Span, load_begins};
use firedrill_systems::backends::binary::{self, Instruments};
use std::io::Write;
use std::path::Path;
use std::time::Instant;

const RUNS: u64 = 3;
const WORLD_MEGABYTES_MAX: f64 = 150.0;
const TWO_THREADS_MIN: f64 = 1.7;
const FURTHER_RUN_MAX: f64 = 0.3;

/// The cost of one run, in seconds.
struct Cost {
    simulated: f64,
    cpu: f64,
    /// The time in the code of this process, without the host's kernel.
    supervisor: f64,
    programs: backends::Cost,
    starts: u32,
}

/// Runs one seed on the calling thread, from its beginning.
fn run_whole(scenario: &Scenario, seed: u64, without_fast_path: bool) -> FinishedRun {
    let options = RunOptions { from_beginning: true, ..RunOptions::default() };
    let instruments = Instruments { measures_memory: true, without_fast_path, ..Instruments::default() };
    binary::run(scenario, seed, &Detail::default(), options, instruments).run
}

/// Runs one seed as a test would, from a snapshot if there is one.
fn run_branch(scenario: &Scenario, seed: u64, until: Option<Span>) -> FinishedRun {
    let options = RunOptions { until, ..RunOptions::default() };
    let instruments = Instruments { measures_memory: until.is_none(), ..Instruments::default() };
    binary::run(scenario, seed, &Detail::default(), options, instruments).run
}

fn cost(scenario: &Scenario, run: impl FnOnce() -> FinishedRun) -> Result<Cost, Error> {
    let began = cpu_time::ProcessTime::now();
    let user = builds::user_seconds()?;
    let FinishedRun { outcome, cost: programs, .. } = run();
    let cpu = (began.elapsed() + programs.programs_cpu).as_secs_f64();
    let found = outcome.records.programs.unwrap_or_default();
    if let Some(problem) = found.problems.first() {
        return Err(Error::BadInput(format!("{}: {problem}", scenario.name)));
    }
    // A run from a snapshot has not simulated the time before its load.
    let skipped = if programs.is_from_snapshot { load_begins(scenario).micros() } else { 0 };
    let simulated = outcome.records.end.0.saturating_sub(skipped) as f64 / 1e6;
    Ok(Cost { simulated, cpu, supervisor: builds::user_seconds()? - user, programs, starts: found.starts })
}

pub(super) fn measure<W: Write>(
    bench: &Bench<'_>,
    against: Option<&Path>,
    table: &mut Table<W>,
) -> Result<(), Error> {
    for mut loaded in bench.scenarios.clone() {
        (bench.prepare_programs)(&mut loaded).map_err(Error::Program)?;
        measure_system(&loaded.scenario, (Bar::None, Bar::None), against, table)?;
        measure_mechanisms(&loaded.scenario, Bar::None, table)?;
    }
    // The user's scenarios replace the built-in systems.
    if !bench.scenarios.is_empty() {
        return Ok(());
    }
    for name in systems::NAMES {
        match systems::scenario(bench, name) {
            redis if name == "redis" => {
                let redis = redis?;
                let bars = (Bar::AtMost(FURTHER_RUN_MAX), Bar::AtMost(WORLD_MEGABYTES_MAX));
                measure_system(&redis, bars, against, table)?;
                measure_mechanisms(&redis, Bar::AtLeast(TWO_THREADS_MIN), table)?;
            }
            Ok(scenario) => {
                measure_system(&scenario, (Bar::AtMost(FURTHER_RUN_MAX), Bar::None), against, table)?
            }
            Err(why) => table.heading(&format!("real programs: {name} is not measured: {why}"))?,
        }
    }
    Ok(())
}

fn measure_system<W: Write>(
    scenario: &Scenario,
    (further_bar, memory_bar): (Bar, Bar),
    against: Option<&Path>,
    table: &mut Table<W>,
) -> Result<(), Error> {
    table.heading(&format!("real programs: {} (median of {RUNS} runs)", scenario.name))?;
    binary::drop_snapshots();
    let until = |seed, end: Option<Span>| cost(scenario, || run_branch(scenario, seed, end));
    let first = until(1, Some(load_begins(scenario)))?;
    let mut beginnings = Vec::new();
    let mut runs = Vec::new();
    // These seeds branch from the same start as the first, if any do.
    let seed = |turn: u64| 1 + turn * u64::from(first.starts.max(1));
    for turn in 1..=RUNS {
        beginnings.push(until(seed(turn), Some(load_begins(scenario)))?.cpu);
        runs.push(until(seed(RUNS + turn), None)?);
    }
    let of = |figure: &dyn Fn(&Cost) -> f64| median(runs.iter().map(figure).collect());
    table.figure("speed, over all processes", of(&|it| it.simulated / it.cpu), "x real time", Bar::None)?;
    table.figure("the first run up to its first operation", first.cpu, "CPU s", Bar::None)?;
    table.figure("a further run up to its first operation", median(beginnings), "CPU s", further_bar)?;
    table.figure(
        "memory of one simulation",
        of(&|it| it.programs.programs_memory as f64 / 1e6),
        "MB",
        memory_bar,
    )?;
    table.figure(
        "memory of the snapshots of one start",
        first.programs.snapshots_memory as f64 / 1e6,
        "MB",
        Bar::None,
    )?;
    table.figure(
        "stops for the supervisor",
        of(&|it| it.programs.stops as f64 / it.simulated),
        "per second",
        Bar::None,
    )?;
    print_shares(&runs, table)?;
    table.figure("a whole further run", of(&|it| it.cpu), "CPU s", Bar::None)?;
    let Some(program) = against else { return Ok(()) };
    let file = tempfile::Builder::new().suffix(".json").tempfile()?;
    std::fs::write(&file, scenario.to_json())?;
    match builds::seconds_of(program, &file.path().to_string_lossy(), &seed(RUNS + 1).to_string()) {
        Ok(seconds) => {
            table.figure("one run of the other build, with its start", seconds, "CPU s", Bar::None)?
        }
        Err(why) => writeln!(table.out, "  the other build is not measured: {why}")?,
    }
    Ok(())
}

fn print_shares<W: Write>(runs: &[Cost], table: &mut Table<W>) -> Result<(), Error> {
    let parts = |it: &Cost| {
        let [servers, clients] =
            [it.programs.servers_user, it.programs.clients_user].map(|time| time.as_secs_f64());
        [servers, clients, it.supervisor, it.cpu - servers - clients - it.supervisor]
    };
    let names = [
        "the servers' own code",
        "client programs",
        "the supervisor, with built-in clients",
        "the host's kernel",
    ];
    for (at, name) in names.into_iter().enumerate() {
        table.figure(
            &format!("share of {name}"),
            median(runs.iter().map(|it| 100.0 * parts(it)[at] / it.cpu).collect()),
            "% of CPU",
            Bar::None,
        )?;
    }
    Ok(())
}

/// Measures what the fast path and a second thread gain.
fn measure_mechanisms<W: Write>(scenario: &Scenario, bar: Bar, table: &mut Table<W>) -> Result<(), Error> {
    let slow = cost(scenario, || run_whole(scenario, 1, true))?;
    table.figure(
        "speed without the fast path and snapshots",
        slow.simulated / slow.cpu,
        "x real time",
        Bar::None,
    )?;
    Ok(table.figure(
        "runs on two threads, against one",
        seconds_on(1, scenario) / seconds_on(2, scenario),
        "times",
        bar,
    )?)
}

/// The real time that four runs take.
#[expect(clippy::disallowed_methods, reason = "threads save real time, not CPU time")]
fn seconds_on(threads: usize, scenario: &Scenario) -> f64 {
    let began = Instant::now();
    spread(&[1, 2, 3, 4], threads, |seed| drop(run_whole(scenario, *seed, false)));
    began.elapsed().as_secs_f64()
}
