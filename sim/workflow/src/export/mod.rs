//! Implements `firedrill export`, which writes the faults of one run as a Chaos Mesh workflow, together with the
//! simulation's predictions.

mod commands;
mod experiments;
mod links;
mod pods;
mod workflow;

use crate::exit::{Exit, Failure};
use crate::inputs::select;
use clap::ValueEnum;
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::record::{FaultRecord, Records};
use firedrill_engine::backends::{Backend, FinishedRun, RunOptions};
use firedrill_engine::campaign::{Capsule, cores, spread};
use firedrill_engine::run::Detail;
use firedrill_engine::run::{self, Injected};
use firedrill_engine::scenario::{Scenario, load_text};
use firedrill_reports::text::printable;
use firedrill_systems::SystemConfig;
use pods::Pods;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::Path;

/// Arguments of `export`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A scenario, or a reproducer (capsule).
    name: String,
    /// The tool that is to inject the faults.
    #[arg(long, value_enum)]
    to: Tool,
    /// Run the manifests of the drill on the real control plane, and name their pods.
    #[arg(long)]
    real: bool,
    /// The seed, which decides the random times and targets. Default: the scenario's first one.
    #[arg(long)]
    seed: Option<u64>,
    /// Predict the worst case from at most this many of the scenario's seeds.
    #[arg(long, value_name = "N", default_value = "20")]
    runs: NonZeroUsize,
    #[command(flatten)]
    pods: pods::Args,
    #[command(flatten)]
    commands: commands::Args,
    /// The mount path of the data volume, for faults of the disk.
    #[arg(long, value_name = "PATH", default_value = "/data")]
    volume_path: String,
    /// Output format.
    #[arg(long, value_enum, default_value_t)]
    format: Form,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Tool {
    /// Chaos Mesh 2.8.
    ChaosMesh,
}

#[derive(Clone, Copy, Debug, Default, ValueEnum)]
enum Form {
    #[default]
    Yaml,
    Json,
}

pub fn main(gallery: &Path, args: &Args) -> Result<Exit, Failure> {
    let Tool::ChaosMesh = args.to;
    let (scenario, seed, recorded) = chosen(gallery, args)?;
    let refused = |why: String| Failure::BadInput(format!("{} cannot be exported: {why}", scenario.name));
    experiments::check(&scenario, &args.commands).map_err(refused)?;
    if args.real != matches!(SystemConfig::of(&scenario), SystemConfig::Kubernetes(_)) {
        let help = if args.real {
            "is not a drill of Kubernetes manifests: leave --real out"
        } else {
            "runs real programs: add --real"
        };
        return Err(Failure::Usage(format!("{} {help}", scenario.name)));
    }
    let (records, faults) = simulate(&scenario, seed).map_err(refused)?;
    let pods = Pods::new(&args.pods, &scenario, &records.topology).map_err(Failure::Usage)?;
    let mut export = experiments::Export::new(&scenario, &pods, args);
    export.add_all(&faults).map_err(|why| refused(format!("with seed {seed}, {why}")))?;

    let mut notes = export.notes;
    notes.extend(pods.note());
    notes.extend(scenario.not_simulated.iter().map(|what| format!("the prediction leaves out: {what}")));
    notes.extend(scenario.system.stand_in());
    if recorded.is_some_and(|recorded| !are_same(&recorded, &records.journal.faults)) {
        notes.insert(
            "on this build's model, the reproducer's seed gives other times or targets than it recorded"
                .into(),
        );
    }
    let mut annotations = predictions(&scenario, seed, &records, args.runs)?;
    annotations.extend([
        ("scenario", scenario.name.clone()),
        ("seed", seed.to_string()),
        ("system", scenario.system.name().to_owned()),
        ("pods", pods.listed()),
        ("roles-at-start", pods.roles(&records, faults.first().map(|first| first.began).unwrap_or_default())),
        ("notes", notes.iter().map(String::as_str).collect::<Vec<_>>().join("; ")),
    ]);
    eprintln!("note: check the roles before you apply it: {}", printable(&annotations["roles-at-start"]));
    notes.iter().for_each(|note| eprintln!("note: {}", printable(note)));
    let workflow = workflow::of(&scenario.name, pods.namespace(), annotations, export.steps);
    match args.format {
        Form::Yaml => println!("{}", workflow::to_yaml(&workflow)),
        Form::Json => println!("{workflow:#}"),
    }
    Ok(Exit::Holds)
}

/// Returns the scenario and the seed, and for a capsule the faults that it recorded.
fn chosen(gallery: &Path, args: &Args) -> Result<(Scenario, u64, Option<Vec<FaultRecord>>), Failure> {
    let path = Path::new(&args.name);
    let text = std::fs::read_to_string(path).unwrap_or_default();
    if text.contains("\"capsule\"") && load_text(&text, &args.name).is_err() {
        let capsule = Capsule::read(path)?;
        if args.seed.is_some() {
            return Err(Failure::Usage(format!(
                "{} is a reproducer, which has its own seed: leave --seed out",
                args.name
            )));
        }
        return Ok((capsule.scenario, capsule.seed.0, Some(capsule.faults)));
    }
    let mut loaded = select::scenarios(gallery, std::slice::from_ref(&args.name))?;
    if loaded.len() != 1 {
        return Err(Failure::Usage(format!("`{}` names {} scenarios; export one", args.name, loaded.len())));
    }
    let scenario = loaded.remove(0).scenario;
    let seed = args.seed.or(scenario.seeds.list(0)?.first().copied()).unwrap_or(1);
    Ok((scenario, seed, None))
}

fn simulate(scenario: &Scenario, seed: u64) -> Result<(Records, Vec<Injected>), String> {
    if !matches!(SystemConfig::of(scenario), SystemConfig::Kubernetes(_)) {
        return run::injected(scenario, seed)
            .ok_or_else(|| "its system has no model, which predictions need".to_owned());
    }
    let FinishedRun { outcome, injected: faults, .. } =
        Backend::Binary.run_with(scenario, seed, &Detail::default(), RunOptions::default());
    match outcome.records.programs.iter().find_map(|programs| programs.problems.first()) {
        Some(problem) => Err(problem.clone()),
        None => Ok((outcome.records, faults)),
    }
}

fn are_same(recorded: &[FaultRecord], now: &[FaultRecord]) -> bool {
    let key = |fault: &FaultRecord| (fault.began.at, fault.targets.clone());
    recorded.iter().map(key).eq(now.iter().map(key))
}

/// Returns the figures of the exported run, and the worst ones of the scenario's seeds: a real cluster draws its own timers.
fn predictions(
    scenario: &Scenario,
    seed: u64,
    records: &Records,
    runs_max: NonZeroUsize,
) -> Result<BTreeMap<&'static str, String>, Failure> {
    let others: Vec<u64> =
        scenario.seeds.list(0)?.into_iter().filter(|other| *other != seed).take(runs_max.get() - 1).collect();
    let measure = |seed: &u64| simulate(scenario, *seed).map(|(records, _)| run::measure(scenario, &records));
    let runs = [Ok(run::measure(scenario, records))].into_iter().chain(spread(&others, cores(), measure));
    let runs = runs.collect::<Result<Vec<_>, _>>().map_err(Failure::BadInput)?;
    type Figure = fn(&Measurement) -> Option<f64>;
    let figures: [([&str; 2], Figure); 3] = [
        (["predicted-recovery-ms", "predicted-recovery-ms-worst"], |run| {
            run.rto.judged().map(|first| if first.censored { f64::INFINITY } else { first.ms })
        }),
        (["predicted-lost-writes", "predicted-lost-writes-worst"], |run| {
            run.rpo.lost_writes().map(|writes| writes as f64)
        }),
        (["predicted-loss-window-ms", "predicted-loss-window-ms-worst"], |run| {
            run.rpo.writes.map(|_| run.rpo.judged_ms().unwrap_or(0.0))
        }),
    ];
    let text = |value: Option<f64>| match value {
        None => "unknown".to_owned(),
        Some(f64::INFINITY) => "no recovery".to_owned(),
        Some(value) => format!("{value:.0}"),
    };
    let mut annotations = BTreeMap::from([
        ("predicted-from-runs", runs.len().to_string()),
        (
            "predicted-for-load",
            serde_json::json!(scenario.workload.load().rate).as_str().unwrap_or_default().to_owned(),
        ),
    ]);
    for ([this, worst], of) in figures {
        annotations.insert(this, text(of(&runs[0])));
        annotations.insert(worst, text(runs.iter().filter_map(of).reduce(f64::max)));
    }
    Ok(annotations)
}
