//! Implements `firedrill why`, which finds the event that decided a failure.

use crate::cli::Cli;
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::record::Records;
use firedrill_engine::campaign::{cores, violations};
use firedrill_engine::files::Content;
use firedrill_engine::scenario::{Scenario, Seeds};
use firedrill_reports::result::Seed;
use firedrill_reports::text::printable;
use firedrill_reports::timeline::{Line, Weight, timeline};
use firedrill_reports::why::{BranchVariation, Share, TurningPoint, Why};
use firedrill_search::explore::ScenarioLab;
use firedrill_search::explore::shrink::promise_of;
use firedrill_search::explore::turning::{self, Question};
use firedrill_workflow::console::signals::StopRequest;
use firedrill_workflow::console::{signals, stdout, terminal};
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::failing_run;
use firedrill_workflow::failing_run::{Failing, Form};
use firedrill_workflow::inputs::backend::BackendArgs;
use firedrill_workflow::results::outputs;
use firedrill_workflow::stopped;
use std::path::PathBuf;

/// Events that are shown around the turning point.
const AROUND: usize = 5;

/// The runs from each moment on a model.
const RUNS: u64 = 10;

/// Arguments of `why`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// A scenario, or a reproducer (capsule).
    name: String,
    /// The failing seed. Default: the first of the scenario's seeds that fails.
    #[arg(long)]
    seed: Option<u64>,
    /// Seeds among which to look for the first that fails.
    #[arg(long, conflicts_with = "seed")]
    seeds: Option<Seeds>,
    /// How many runs continue from each moment if the first four disagree, in the search for the deciding event. Default: 10 on a model. Real programs are searched
    /// only with this option, because that takes up to 40 times as many runs.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=10_000))]
    runs: Option<u64>,
    #[command(flatten)]
    real: BackendArgs,
    /// Number of threads. Default: one per core.
    #[arg(long, value_name = "N")]
    jobs: Option<usize>,
    /// Output format.
    #[arg(long, value_enum, default_value_t)]
    format: Form,
    /// Folder for a page with the picture.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

pub(crate) fn main(cli: &Cli, args: &Args) -> Result<Exit, Failure> {
    args.out.iter().try_for_each(|folder| outputs::must_have_room(folder, &[]))?;
    let asked = signals::listen();
    stopped::search(asked, args.format == Form::Json, || search(cli, args, asked))
}

fn search(cli: &Cli, args: &Args, asked: &StopRequest) -> Result<Exit, Failure> {
    let progress = failing_run::Progress::new();
    let told = |runs| progress.show(runs);
    let lab =
        ScenarioLab::new(args.jobs.unwrap_or_else(cores), &asked.to_end, &told).on(args.real.for_search()?);
    let failing =
        failing_run::failing(&cli.scenarios, (&lab, &args.real), &args.name, args.seed, args.seeds.as_ref())?;
    let Failing { loaded, seed, ran, stem, .. } = &failing;
    let name = format!("{stem}.why.html");
    args.out.iter().try_for_each(|folder| outputs::must_have_room(folder, &[&name]))?;
    let scenario = &loaded.scenario;
    let promise = promise_of(&lab, scenario, *seed, ran)
        .map_err(|why| Failure::Usage(format!("{}, seed {seed}: {why}", scenario.name)))?;
    let violations = violations(scenario, &ran.records, &ran.measurement);
    let events = timeline(&ran.records, Some(&ran.measurement), &violations, true).lines;
    let begins = firedrill_engine::scenario::load_begins(scenario).micros();
    let faults = &ran.records.journal.faults;
    let first_fault = faults.iter().map(|fault| fault.began.at).min();
    let last_heal = faults.iter().map(|fault| fault.healed.map_or(ran.records.end, |healed| healed.at)).max();
    let question = Question {
        scenario,
        seed: *seed,
        promise: &promise,
        events: &events,
        first_fault: first_fault.unwrap_or(firedrill_checkers::record::SimTime(begins)),
        last_heal: last_heal.unwrap_or(ran.records.end),
        runs: args.runs.unwrap_or(RUNS),
        ahead: &|runs| progress.ahead(runs),
    };
    // The notes of the nodes, which the search does not record, hold their reasons.
    let told = stopped::replayed(&lab, scenario, *seed);
    let mut report = Why {
        scenario: scenario.name.clone(),
        seed: Seed(*seed),
        promise: promise.text().to_owned(),
        cause: cause(scenario, *seed, (&told.records, &told.measurement), promise.text()),
        replay: failing.replay.clone(),
        ..Why::default()
    };
    let is_real = told.records.programs.is_some();
    if args.runs.is_some() || !is_real {
        if is_real && let Some(cause) = &report.cause {
            firedrill_workflow::console::progress::say(&format!("cause: {}", printable(cause)));
        }
        add_turning_point(&mut report, &question, &lab);
    }
    report.runs = lab.runs();
    report.partial = lab.is_interrupted();
    drop(progress);
    let page = args.out.as_ref().map(|folder| folder.join(&name));
    if let Some(folder) = &args.out {
        outputs::write_result(folder, &[(&name, Content::Text(&report.to_html()))])?;
    }
    match args.format {
        Form::Human => {
            print!("{}", terminal::fitted(&report.to_text(terminal::style())));
            page.iter().for_each(|page| println!("\nreport   {}", page.display()));
        }
        Form::Json => stdout::data(&report.to_json()),
    }
    Ok(asked.exit().unwrap_or_else(|| Exit::Verdict(promise.class().code())))
}

/// The models announce the steps of their elections, which tell more than the clues of a run.
fn cause(
    scenario: &Scenario,
    seed: u64,
    (records, measured): (&Records, &Measurement),
    promise: &str,
) -> Option<String> {
    let by_steps = firedrill_reports::why::cause(records, measured, promise);
    let found = firedrill_engine::campaign::cause_of(scenario, seed, records, measured, promise);
    let by_clues = (!found.clues.is_empty()).then(|| found.sentences().join(" "));
    if records.programs.is_some() { by_clues.or(by_steps) } else { by_steps }
}

fn add_turning_point(report: &mut Why, question: &Question<'_>, lab: &ScenarioLab<'_>) {
    let found = question.answer(lab);
    report.differs = match found.differs {
        turning::Differs::Chance => BranchVariation::Chance,
        turning::Differs::FaultsEnd => BranchVariation::FaultsEnd,
    };
    let shares =
        found.curve.iter().map(|point| Share { ms: point.at.as_ms(), fails: point.fails, runs: point.runs });
    report.curve = shares.collect();
    report.around = around(question.events, found.event.as_ref());
    report.turning_point = found.event.as_ref().map(event);
}

fn event(line: &Line) -> TurningPoint {
    TurningPoint { ms: line.at.as_ms(), event: line.text.clone() }
}

/// The turning point with the events before and after it. What clients say again and again is shown once.
fn around(events: &[Line], found: Option<&Line>) -> Vec<TurningPoint> {
    let is_repeated = |line: &Line| line.weight == Weight::Repeated && line.is_symptom();
    let is_told =
        |line: &&Line| Some(*line) == found || (line.weight > Weight::Background && !is_repeated(line));
    let told: Vec<&Line> = events.iter().filter(is_told).collect();
    let Some(at) = told.iter().position(|line| Some(*line) == found) else { return Vec::new() };
    let from = at.saturating_sub(AROUND);
    let until = (at + AROUND + 1).min(told.len());
    told[from..until].iter().map(|line| event(line)).collect()
}
