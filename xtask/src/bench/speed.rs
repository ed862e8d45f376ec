//! Measures simulated seconds per CPU-second, including the time to record and check each run.

use super::figure::{Bar, Table, median};
use super::{Bench, Error};
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Job, line_of};
use firedrill_engine::scenario::{Loaded, load, load_text};
use firedrill_simulator::turmoil;
use serde_json::{Value, json};
use std::io::Write;

/// One scenario of each system with its bar: four clients at 200 operations a second in total.
const SYSTEMS: [(&str, f64); 5] = [
    ("sentinel/primary-crash", 2_000.0),
    ("cluster/primary-killed", 1_500.0),
    ("memgraph/main-killed", 1_500.0),
    ("raft/leader-killed", f64::NAN),
    ("agent/primary-crash-sync", 1_000.0),
];

pub(super) fn names() -> impl Iterator<Item = &'static str> {
    SYSTEMS.into_iter().map(|system| system.0)
}

/// The same cluster for ten minutes without faults, with one operation and one probe.
const IDLE: (&str, f64) = ("sentinel/primary-crash", 10_000.0);

/// The smallest system on turmoil, where a fixed tick costs much of the time.
const TURMOIL: (&str, f64) = ("sentinel/primary-crash", 80.0);

/// A figure that is measured once a round.
struct Figure {
    what: String,
    bar: Bar,
    /// The simulated seconds per CPU-second of a round.
    round: Box<dyn Fn(u64) -> f64>,
}

impl Figure {
    fn of(what: &str, loaded: Loaded, backend: Backend, bar: f64) -> Figure {
        let bar = if bar.is_nan() { Bar::None } else { Bar::AtLeast(bar) };
        let job = Job { loaded, seeds: Vec::new(), own_seeds: false, backend };
        Figure { what: what.to_owned(), bar, round: Box::new(move |seed| rate_of(&job, seed)) }
    }
}

/// All figures take turns, so that a machine that is slow for some seconds is so for each of them alike.
pub(super) fn measure<W: Write>(bench: &Bench<'_>, table: &mut Table<W>) -> Result<(), Error> {
    let runs = bench.runs;
    table.heading(&format!("simulated seconds per CPU-second, judged (median of {runs} runs)"))?;
    let figures = figures(bench)?;
    let mut rates = vec![Vec::new(); figures.len()];
    for round in 1..=runs {
        figures.iter().zip(&mut rates).for_each(|(figure, rates)| rates.push((figure.round)(round)));
    }
    for (Figure { what, bar, .. }, rates) in figures.iter().zip(rates) {
        table.figure(what, median(rates), "x real time", *bar)?;
    }
    Ok(())
}

fn figures(bench: &Bench<'_>) -> Result<Vec<Figure>, Error> {
    if !bench.scenarios.is_empty() {
        let chosen = bench.scenarios.iter().cloned();
        let name = |loaded: &Loaded| loaded.scenario.name.clone();
        return Ok(chosen.map(|one| Figure::of(&name(&one), one, Backend::Kernel, f64::NAN)).collect());
    }
    let mut figures = Vec::new();
    for (name, bar) in SYSTEMS {
        figures.push(Figure::of(name, one(bench, name)?, Backend::Kernel, bar));
    }
    let idle = without_load(&one(bench, IDLE.0)?)?;
    figures.push(Figure::of(&format!("{}, idle", IDLE.0), idle, Backend::Kernel, IDLE.1));
    let what = format!("{}, on turmoil", TURMOIL.0);
    figures.push(Figure::of(&what, one(bench, TURMOIL.0)?, Backend::Turmoil, TURMOIL.1));
    let what = "turmoil alone, a host that does nothing".to_owned();
    figures.push(Figure { what, bar: Bar::None, round: Box::new(|_| idle_turmoil()) });
    Ok(figures)
}

/// Simulated seconds per CPU-second that turmoil would reach with nothing to simulate.
fn idle_turmoil() -> f64 {
    const SECONDS: u64 = 20;
    let began = cpu_time::ThreadTime::now();
    turmoil::idle(SECONDS);
    SECONDS as f64 / began.elapsed().as_secs_f64()
}

/// The scenario of a name.
pub(super) fn one(bench: &Bench<'_>, name: &str) -> Result<Loaded, Error> {
    Ok(load(&bench.gallery.join(format!("{name}.json")))?)
}

/// Median of simulated seconds per CPU-second over the seeds 1..=`runs`.
pub(super) fn rate(loaded: Loaded, backend: Backend, runs: u64) -> f64 {
    let job = Job { loaded, seeds: Vec::new(), own_seeds: false, backend };
    median((1..=runs).map(|seed| rate_of(&job, seed)).collect())
}

fn rate_of(job: &Job, seed: u64) -> f64 {
    let line = line_of(job, seed);
    line.sim_seconds / line.cpu_seconds.unwrap_or(f64::NAN)
}

fn without_load(loaded: &Loaded) -> Result<Loaded, Error> {
    let mut text: Value = serde_json::from_str(&loaded.text).expect("it was parsed before");
    text["workload"]["append"]["clients"] = json!(1);
    text["workload"]["append"]["rate"] = json!("0.001/s");
    text["probe"]["every"] = json!("1h");
    text["duration"] = json!("600s");
    text["faults"] = json!([]);
    text["expect"] = json!([]);
    Ok(load_text(&text.to_string(), &loaded.path)?)
}
