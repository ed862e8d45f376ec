//! Implements `firedrill shrink`, which reduces a failing run to the smallest one that violates the same expectation.

use crate::cli::Cli;
use firedrill_checkers::record::{FaultKind, FaultRecord, NodeClass, Records};
use firedrill_engine::campaign::{cores, violations};
use firedrill_engine::files::Content;
use firedrill_engine::scenario::Scenario;
use firedrill_reports::result::Seed;
use firedrill_reports::shrink::{FaultSpan, Moment, Shrink, Size};
use firedrill_reports::text::shell_word;
use firedrill_search::explore::changes::{Stated, changes};
use firedrill_search::explore::shrink::{Smallest, file_of, promise_of, shrink, strikes};
use firedrill_search::explore::{Promise, ScenarioLab, terse};
use firedrill_workflow::console::signals::StopRequest;
use firedrill_workflow::console::{signals, stdout, terminal};
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::failing_run;
use firedrill_workflow::failing_run::{Failing, Form};
use firedrill_workflow::inputs::backend::BackendArgs;
use firedrill_workflow::inputs::seeds::SeedArgs;
use firedrill_workflow::results::outputs;
use firedrill_workflow::stopped;
use std::path::PathBuf;

/// Lines of the timeline.
const TIMELINE_MAX: usize = 15;

/// About so many runs for nodes, clients and idle time, and so many more for each fault: for the time that is left.
const RUNS: (u64, u64) = (20, 8);

/// Arguments of `shrink`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// A scenario, or a reproducer (capsule).
    name: String,
    /// The failing seed. Default: the first of the scenario's seeds that fails.
    #[arg(long)]
    seed: Option<u64>,
    /// Seeds among which to look for the first that fails.
    #[command(flatten)]
    seeds: SeedArgs,
    #[command(flatten)]
    real: BackendArgs,
    /// Number of threads. Default: one per core.
    #[arg(long, value_name = "N")]
    jobs: Option<usize>,
    /// Output format.
    #[arg(long, value_enum, default_value_t)]
    format: Form,
    /// Folder for the scenario file, the reproducer and a page with the picture.
    #[arg(long, value_name = "DIR", default_value = ".")]
    out: PathBuf,
}

pub(crate) fn main(cli: &Cli, args: &Args) -> Result<Exit, Failure> {
    outputs::must_have_room(&args.out, &[])?;
    let asked = signals::listen();
    stopped::search(asked, args.format == Form::Json, || search(cli, args, asked))
}

fn search(cli: &Cli, args: &Args, asked: &StopRequest) -> Result<Exit, Failure> {
    let progress = failing_run::Progress::new();
    let told = |runs| progress.show(runs);
    let lab =
        ScenarioLab::new(args.jobs.unwrap_or_else(cores), &asked.to_end, &told).on(args.real.for_search()?);
    let failing = failing_run::failing(
        &cli.scenarios,
        (&lab, &args.real),
        &args.name,
        args.seed,
        args.seeds.chosen()?.as_ref(),
    )?;
    let Failing { loaded, seed, ran, stem, .. } = &failing;
    outputs::must_have_room(&args.out, &names_of(stem).each_ref().map(String::as_str))?;
    let promise = promise_of(&lab, &loaded.scenario, *seed, ran)
        .map_err(|why| Failure::Usage(format!("{}, seed {seed}: {why}", loaded.scenario.name)))?;
    progress.ahead(RUNS.0 + RUNS.1 * loaded.scenario.faults.len() as u64);
    let smallest = shrink(&lab, &loaded.scenario, *seed, ran, &promise);
    let report = Files { args, failing: &failing, promise: &promise }.write(&smallest, &lab)?;
    drop(progress);
    match args.format {
        Form::Human => {
            print!("{}", terminal::fitted(&report.to_text(terminal::style())));
            let flags = firedrill_engine::campaign::backend_flags(args.real.backend(), &loaded.scenario);
            println!("\nrun it again  firedrill run {}{flags}", shell_word(&report.file));
            println!("replay it     firedrill replay {}{flags}", shell_word(&report.capsule));
        }
        Form::Json => stdout::data(&report.to_json()),
    }
    Ok(asked.exit().unwrap_or_else(|| Exit::Verdict(promise.class().code())))
}

/// Returns the names of the scenario file, the reproducer and the page.
fn names_of(stem: &str) -> [String; 3] {
    ["json", "capsule", "html"].map(|ending| format!("{stem}.min.{ending}"))
}

/// What is written, and where.
struct Files<'a> {
    args: &'a Args,
    failing: &'a Failing,
    promise: &'a Promise,
}

impl Files<'_> {
    fn write(&self, smallest: &Smallest, lab: &ScenarioLab<'_>) -> Result<Shrink, Failure> {
        let Failing { loaded, seed, ran, stem, .. } = self.failing;
        let scenario = file_of(smallest, &loaded.scenario.name, *seed, self.promise);
        let scenario = &scenario;
        let after = stopped::replayed(lab, scenario, *seed);
        let [file, capsule, page] = names_of(stem);
        let violations = violations(scenario, &after.records, &after.measurement);
        let story = firedrill_reports::timeline::story_within(
            TIMELINE_MAX,
            &after.records,
            Some(&after.measurement),
            &violations,
        );
        let moment =
            |line: firedrill_reports::timeline::Line| Moment { ms: line.at.as_ms(), text: line.text };
        let faults = spans(&loaded.scenario, &ran.records, smallest, &after.records);
        let labels = |needed| {
            let which = faults.iter().filter(move |fault| fault.needed_ms.is_some() == needed);
            which.map(|fault| fault.label.clone()).collect()
        };
        let report = Shrink {
            scenario: loaded.scenario.name.clone(),
            seed: Seed(*seed),
            promise: self.promise.text().to_owned(),
            before: size(&loaded.scenario, &ran.records),
            after: size(scenario, &after.records),
            kept: labels(true),
            not_needed: labels(false),
            changes: changes(&loaded.scenario, scenario, Some(&smallest.faults), Stated::Faults),
            capsule: self.args.out.join(&capsule).display().to_string(),
            file: self.args.out.join(&file).display().to_string(),
            timeline: story.lines.into_iter().map(moment).collect(),
            runs: lab.runs(),
            partial: lab.is_interrupted(),
            faults,
        };
        let text = terse(scenario);
        let html = report.to_html();
        let files = [
            (file.as_str(), Content::Exact(text.as_bytes())),
            (&capsule, Content::Exact(after.capsule.as_bytes())),
            (&page, Content::Text(&html)),
        ];
        outputs::write_result(&self.args.out, &files)?;
        Ok(report)
    }
}

/// How long a fault was active; 0 for an operator's command.
fn lasted_ms(fault: &FaultRecord, records: &Records) -> f64 {
    if fault.fault_kind() == FaultKind::Command {
        return 0.0;
    }
    fault.healed.map_or(records.end, |healed| healed.at).as_ms() - fault.began.at.as_ms()
}

fn size(scenario: &Scenario, records: &Records) -> Size {
    let is_node = |class, name: &str| match class {
        NodeClass::Data | NodeClass::Arbiter => true,
        NodeClass::Service => name != "operator",
        NodeClass::Client | NodeClass::Probe => false,
    };
    let nodes = records.topology.nodes.iter().filter(|node| is_node(node.class, &node.name));
    Size {
        faults: scenario.faults.len() as u64,
        fault_ms: records.journal.faults.iter().map(|fault| lasted_ms(fault, records)).sum(),
        nodes: nodes.count() as u64,
        clients: scenario.workload.load().clients as u64,
    }
}

/// The faults of the failing run, and what is left of each in the smallest one.
fn spans(scenario: &Scenario, before: &Records, smallest: &Smallest, after: &Records) -> Vec<FaultSpan> {
    let left = strikes(&smallest.scenario, after);
    let total = |struck: &[&FaultRecord], records| struck.iter().map(|fault| lasted_ms(fault, records)).sum();
    let span = |(number, struck): (usize, Vec<&FaultRecord>)| {
        let at = smallest.faults.iter().position(|fault| *fault == number);
        let first = struck.first()?;
        // With fewer nodes the same role may be another one's.
        let named = at.and_then(|at| left[at].first()).unwrap_or(first);
        Some(FaultSpan {
            label: named.label.clone(),
            from_ms: first.began.at.as_ms(),
            lasted_ms: total(&struck, before),
            needed_ms: at.map(|at| total(&left[at], after)),
        })
    };
    strikes(scenario, before).into_iter().enumerate().filter_map(span).collect()
}
