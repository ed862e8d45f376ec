//! Implements `firedrill sweep`, which tries several values of settings and names the best ones.

use crate::cli::Cli;
use clap::ValueEnum;
use firedrill_checkers::expect;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Interrupt, Job, build_id, cores};
use firedrill_engine::files::Content;
use firedrill_engine::scenario::units::Bytes;
use firedrill_engine::scenario::{Loaded, Scenario, Seeds};
use firedrill_import::HelmOptions;
use firedrill_reports::sweep::{Growth, Sweep, page, picture_file};
use firedrill_reports::text::{count, plural, shell_word};
use firedrill_search::explore::{Call, DeploymentFiles, Points, Values, race, set, tested, untested};
use firedrill_systems::SystemConfig;
use firedrill_workflow::advice::Variants;
use firedrill_workflow::confirm::{self, Confirm};
use firedrill_workflow::console::progress::ProgressBar;
use firedrill_workflow::console::{signals, stdout, terminal};
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::failing_run;
use firedrill_workflow::inputs::backend::BackendArgs;
use firedrill_workflow::inputs::drills as compose;
use firedrill_workflow::inputs::drills::ComposeArgs;
use firedrill_workflow::inputs::project::Project;
use firedrill_workflow::inputs::seeds::SeedArgs;
use firedrill_workflow::inputs::select;
use firedrill_workflow::results::outputs;
use std::path::{Path, PathBuf};

/// The files in the folder of `--out`.
const JSON: &str = "sweep.json";
const PICTURE: &str = "sweep.svg";
const PAGE: &str = "sweep.html";

/// Arguments of `sweep`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    /// Scenarios, folders, files or patterns: failures to recover from, and disturbances that should cause no failover. The
    /// files of a Compose project work too.
    #[arg(required = true)]
    pub(crate) names: Vec<String>,
    /// A setting of the scenarios and the values to try: down_after=1s,2s,5s or down_after=1s..5s/1s. Repeat it for combinations.
    #[arg(long, required = true, value_name = "NAME=VALUE,VALUE..")]
    vary: Vec<Values>,
    /// The target that the values must meet, written as an expectation: 'rto.max <= 1s'. Repeat it for more. Default: the limits that
    /// the scenarios themselves set.
    #[arg(long, value_name = "EXPECTATION", value_parser = expectation)]
    target: Vec<String>,
    #[command(flatten)]
    seeds: SeedArgs,
    #[command(flatten)]
    pub(crate) real: BackendArgs,
    #[command(flatten)]
    confirm: Confirm,
    /// Number of threads. Default: one per core.
    #[arg(long, value_name = "N")]
    jobs: Option<usize>,
    /// Output format.
    #[arg(long, value_enum, default_value_t)]
    format: Format,
    /// Folder for the page with the picture, and for the result as JSON.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    #[command(flatten)]
    compose: ComposeArgs,
}

const EXAMPLES: &str = "Examples:
  firedrill sweep sentinel/primary-crash sentinel/primary-frozen --vary pause.for=2500ms --vary down_after=1s,2s,3s,5s
      the shortest detection time that leaves a stall of 2.5 s alone
  firedrill sweep cluster/primary-killed --vary node_timeout=1s,2s,5s --target 'rto.max <= 3s'
      which of these recover within 3 s in every run
  firedrill sweep sentinel/primary-cut-off-with-a-client --vary cut.for=2s,4s,6s,10s,20s
      which length of a partition hurts most
  firedrill sweep compose.yaml --drill machine-lost --vary down-after-milliseconds=1000,5000
      the values of an option in your files, or of a variable; image=redis:7,redis:8 tries images
  firedrill sweep compose.yaml --drill process-killed --rto 60s --vary data_size=1GiB,10GiB,30GiB
      the size of the data up to which the recovery time objective is met
Exit codes, as from `run`: 0 some values meet the target, or there is none; 3 none do (1 for a safety rule, 4 for progress);
  6 inconclusive, as with a fault that has no effect or is cut short.";

/// Forms of output of the commands that explore.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// A table.
    #[default]
    Human,
    /// One JSON document.
    Json,
}

pub(crate) fn main(cli: &Cli, args: &Args) -> Result<Exit, Failure> {
    let backend = args.real.for_search()?;
    let largest = largest_size(&args.vary);
    let seeds = match args.seeds.chosen()? {
        Some(chosen) => chosen,
        // Sizes differ by far more than seeds do.
        None if largest.is_some() && backend == Backend::Binary => Seeds::new("1").expect("a seed"),
        None => default_seeds(&args.names, backend == Backend::Binary),
    };
    let names_deployment = largest.is_some() && args.compose.first_file(&args.names).is_some();
    let compose = if names_deployment { args.compose.with_room_for(largest) } else { args.compose.clone() };
    let drills = compose.discover_and_write_drills(&Project::of(&args.names)?, &args.real, None)?;
    let selected = select::jobs(&cli.scenarios, &drills.names, Some(&seeds), backend)?;
    let (mut loaded, lists): (Vec<Loaded>, Vec<Vec<u64>>) =
        selected.into_iter().map(|job| (job.loaded, job.seeds)).unzip();
    for (loaded, seeds) in loaded.iter_mut().zip(&lists) {
        args.real.prepare(loaded)?;
        check_room(&loaded.scenario, largest)?;
        failing_run::some_seeds(seeds)?;
    }
    args.confirm.check(&loaded)?;
    if let Some(folder) = &args.out {
        outputs::must_have_room(folder, &[JSON, PICTURE, PAGE])?;
        stdout::outlive_the_reader();
    }
    select::warn_if_incomplete(&loaded);
    if !args.target.is_empty() {
        for loaded in &mut loaded {
            let kept = loaded.scenario.about_shortened_faults().map(|it| it.text.clone());
            let expect = args.target.iter().cloned().chain(kept).collect();
            loaded.scenario = set(&loaded.scenario, "expect", expect)?.scenario;
        }
    }
    let job = |loaded: &Loaded| Job { loaded: loaded.clone(), seeds: Vec::new(), own_seeds: false, backend };
    let mut variants = Variants::of(&Vec::from_iter(loaded.iter().map(job)));
    let files = variants.as_mut().map(|it| it as &mut dyn DeploymentFiles);
    let mut points =
        Points::new(&loaded, &lists, &args.vary, files).map_err(|error| Failure::Usage(error.to_string()))?;
    // The drills were written for the largest size, which is not the one that the user has.
    points.points.iter_mut().for_each(|point| point.today &= compose.arguments() == args.compose.arguments());
    points.stated = !args.target.is_empty();
    for job in &mut points.jobs {
        job.backend = backend;
        backend.check_support(&job.loaded.scenario)?;
    }
    let asked = signals::listen();
    let threads = args.jobs.unwrap_or_else(cores);
    let mut sweep = race_with_progress(&points, threads, &asked.to_end)?;
    sweep.growth = growth(&sweep);
    let call = call(args, &seeds);
    sweep.tested = tested(&points, &loaded);
    sweep.untested = untested(&points, &sweep, &call);
    if let Some(confirmer) = args.confirm.wanted(threads, &asked.to_end) {
        let point = points.points.iter().find(|point| Some(&point.set) == sweep.result());
        let jobs = point.iter().flat_map(|point| &point.jobs);
        let scenarios: Vec<&Scenario> = jobs.map(|job| &points.jobs[*job].loaded.scenario).collect();
        let values = point.map(|point| point.set.to_string()).unwrap_or_default();
        sweep.confirmation = Some(confirmer.as_the_model(&values, &scenarios)?);
    }
    match args.format {
        Format::Human => print!("{}", sweep.text(terminal::width(), terminal::style())),
        Format::Json => stdout::data(&to_json(&sweep)?),
    }
    if let Some(folder) = &args.out {
        keep(folder, args, &call, &sweep)?;
    }
    Ok(asked
        .exit()
        .unwrap_or(confirm::exit_with(sweep.confirmation.as_ref(), Exit::of_verdict(sweep.verdict()))))
}

fn race_with_progress(points: &Points, threads: usize, interrupt: &Interrupt) -> Result<Sweep, Failure> {
    let most = points.jobs.iter().map(|job| job.seeds.len()).sum::<usize>();
    let mut bar = ProgressBar::new(1.0);
    let mut shown = 0.0;
    let mut tell = |done: usize, total: usize| {
        let part = done as f64 / total.max(1) as f64;
        // Settings that are beaten shorten the work: the bar never goes back.
        bar.advance((part - shown).max(0.0), || {
            format!("{} of at most {}", plural(done as u64, "run"), count(most as u64))
        });
        shown = part.max(shown);
    };
    Ok(race(points, threads, interrupt, &mut tell)?)
}

fn is_size(name: &str) -> bool {
    name.replace('-', "_").rsplit('.').next() == Some("data_size")
}

/// A value may also be a range with its step, as in `1GiB..9GiB/2GiB`.
fn largest_size(vary: &[Values]) -> Option<Bytes> {
    let texts = vary.iter().filter(|it| is_size(&it.name)).flat_map(|it| &it.texts);
    texts.filter_map(|text| text.split('/').next()?.rsplit("..").next()?.parse().ok()).max()
}

/// The drills of containers wait only as long as their own size needs.
fn check_room(scenario: &Scenario, largest: Option<Bytes>) -> Result<(), Failure> {
    let own = SystemConfig::of(scenario).topology().unwrap_or_default().size.data_size;
    match largest {
        Some(size) if scenario.system.runs_containers() && largest > own => Err(Failure::Usage(format!(
            "these drills would end before {size} have been copied\n  help: name the deployment's files, or run `firedrill new --update --real --data-size {size} --out DIR`"
        ))),
        _ => Ok(()),
    }
}

fn growth(sweep: &Sweep) -> Option<Growth> {
    let sized = sweep.points.iter().map(|point| match &point.set.0[..] {
        [(name, value)] if is_size(name) => Some((value.as_str()?.parse::<Bytes>().ok()?.0, point)),
        _ => None,
    });
    Growth::of(sized.collect::<Option<_>>()?)
}

/// Enough to see what happens in one run of thirty, whatever a scenario needs for its own expectations. Real programs are a
/// hundred times slower, and get fewer. A Compose file stands for about ten drills, and gets the fewest that can show a difference.
pub(crate) fn default_seeds(names: &[String], are_real: bool) -> Seeds {
    let of_programs =
        if names.iter().any(|name| compose::is_deployment_file(name)) { "1..8" } else { "1..20" };
    Seeds::new(if are_real { of_programs } else { "1..100" }).expect("a range")
}

/// An expectation, as typed.
fn expectation(text: &str) -> Result<String, String> {
    expect::parse(text).map(|_| text.to_owned()).map_err(|error| error.to_string())
}

/// What was asked for, to be repeated with other values.
fn call(args: &Args, seeds: &Seeds) -> Call {
    let target: String = args.target.iter().map(|text| format!(" --target {}", shell_word(text))).collect();
    let real: String = [args.real.arguments(), args.compose.arguments()]
        .concat()
        .iter()
        .map(|word| format!(" {}", shell_word(&without_password(word))))
        .collect();
    let rest = format!("{target} --seeds {}{real}", shell_word(&seeds.to_string()));
    Call { names: args.names.clone(), vary: args.vary.clone(), rest }
}

/// Masks a password of `--set`, because the results record the call.
fn without_password(argument: &str) -> String {
    match argument.strip_prefix("--set=") {
        Some(assignments) => format!("--set={}", HelmOptions::masked(assignments)),
        None => argument.to_owned(),
    }
}

fn to_json(sweep: &Sweep) -> Result<String, Failure> {
    serde_json::to_string_pretty(sweep).map(|text| text + "\n").map_err(|error| Failure::Io(error.into()))
}

fn keep(folder: &Path, args: &Args, call: &Call, sweep: &Sweep) -> Result<(), Failure> {
    let about = [format!("Made by: {}", call.command()), format!("Build {}", build_id())];
    let json = to_json(sweep)?;
    let picture = picture_file(sweep);
    let page = page(sweep, &about);
    outputs::write_result(
        folder,
        &[(JSON, Content::Text(&json)), (PICTURE, Content::Text(&picture)), (PAGE, Content::Text(&page))],
    )?;
    if args.format == Format::Human {
        println!("page    {}", folder.join(PAGE).display());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::without_password;

    #[test]
    fn the_call_has_no_password_of_set() {
        assert_eq!(without_password("--set=auth.password=hunter2"), "--set=auth.password=***");
        assert_eq!(without_password("--set=replicas=3"), "--set=replicas=3");
        assert_eq!(without_password("--rto=5s"), "--rto=5s");
    }
}
