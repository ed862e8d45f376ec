//! Implements `firedrill compare`, which determines whether side B is better than side A.

mod proof;
mod settings;
mod sides;

use self::sides::{Side, campaign_of, lines_of_both};
use super::sweep::{Format, default_seeds};
use crate::cli::Cli;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{build_id, cores};
use firedrill_engine::files::Content;
use firedrill_engine::scenario::{Loaded, Seeds};
use firedrill_reports::compare::{FirstDifference, Gate, Sides, compare_gated, figure, page, parts_at};
use firedrill_reports::result::{RunLine, Seed};
use firedrill_search::explore::{cut_short, find, set_text};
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
use firedrill_workflow::results::{baseline, outputs};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Arguments of `compare`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    /// A and B: two scenarios, two Compose files, two folders of stored results, or two builds of the program with the scenarios to run. With --a
    /// or --b: one scenario or Compose project.
    #[arg(required = true)]
    pub(crate) names: Vec<String>,
    /// Values of the scenario in A, such as down_after=5s, or where A runs: backend=kernel, run=PROGRAM. Repeat it for more. Default: as
    /// the file has them.
    #[arg(long, value_name = "NAME=VALUE")]
    a: Vec<String>,
    /// Values of the scenario in B.
    #[arg(long, value_name = "NAME=VALUE")]
    b: Vec<String>,
    #[command(flatten)]
    seeds: SeedArgs,
    #[arg(long, value_name = "FIGURES", default_value = "auto", help = baseline::GATE)]
    gate: Gate,
    #[command(flatten)]
    pub(crate) real: BackendArgs,
    /// Number of threads. Default: one per core.
    #[arg(long, value_name = "N")]
    jobs: Option<usize>,
    /// Output format.
    #[arg(long, value_enum, default_value_t)]
    format: Format,
    /// Folder for the page with the pictures, and for the result as JSON.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    #[command(flatten)]
    compose: ComposeArgs,
}

/// The files in the folder of `--out`.
const JSON: &str = "compare.json";
const PAGE: &str = "compare.html";

const EXAMPLES: &str = "Examples:
  firedrill compare sentinel/primary-frozen --a down_after=5s --b down_after=1s
  firedrill compare sentinel/primary-crash --a backend=kernel --b run=redis-server
  firedrill compare sentinel/primary-crash mine/primary-crash.json
  firedrill compare compose.yaml compose.new.yaml
  firedrill compare compose.yaml --a image=redis:7 --b image=redis:8
  firedrill compare last-week/ today/                        folders that `run --out` made
  firedrill compare ./firedrill-old ./firedrill-new sentinel
Exit codes: 0 B is better, equal or a trade-off; 7 B is worse (see --gate); 6 inconclusive, as with too few seeds to decide or a
  fault without effect; 1, 3 or 4, as from `run`, if neither A nor B meets an upper limit of the scenarios that were run.";

pub(crate) fn main(cli: &Cli, args: &Args) -> Result<Exit, Failure> {
    let (a, b, notes) = sides(cli, args)?;
    if let Some(folder) = &args.out {
        outputs::must_have_room(folder, &[JSON, PAGE])?;
        stdout::outlive_the_reader();
    }
    let asked = signals::listen();
    let threads = args.jobs.unwrap_or_else(cores);
    let mut bar = ProgressBar::saying((a.runs() + b.runs()) as f64, "the runs of both sides".to_owned());
    let mut tell = |text: &str| bar.advance(1.0, || text.to_owned());
    let (mut a_lines, mut b_lines) = lines_of_both(&a, &b, threads, &asked.to_end, &mut tell)?;
    drop(bar);
    let proof = proof::Proof::of((&a, &a_lines), (&b, &b_lines));
    baseline::use_present_names(&mut a_lines, &b_lines);
    baseline::use_present_names(&mut b_lines, &a_lines);
    same_name(&mut a_lines, &mut b_lines);
    let is_one_backend = same_backend(&mut a_lines, &mut b_lines);
    let comparison = compare_gated(&a_lines, &b_lines, &args.gate);
    if comparison.scenarios.iter().all(|scenario| scenario.pairs == 0)
        && let Some(exit) = asked.exit()
    {
        let why = "no seed was run on both sides, so there is nothing to compare";
        firedrill_workflow::stopped::without_result(args.format == Format::Json, why);
        return Ok(exit);
    }
    if comparison.scenarios.is_empty() {
        return Err(Failure::Nothing(format!("both {} and {}", a.label(), b.label())));
    }
    let mut sides = Sides::gated((a.label(), b.label()), &comparison, &a_lines, &b_lines, &args.gate);
    sides.partial = asked.exit().is_some();
    let verdict = proof.conclude(&mut sides, &comparison, &args.gate);
    sides.notes.extend(notes);
    sides.settings = settings::differences(&a.settings(), &b.settings());
    if !sides.partial && is_one_backend {
        let _bar = ProgressBar::saying(0.0, "replays to find where the two sides diverge".to_owned());
        let replays = || parting(&a, &b, &a_lines, &b_lines);
        sides.parts_at = firedrill_simulator::activity::unless_stopped(replays).unwrap_or_default();
    }
    match args.format {
        Format::Human => print!("{}", sides.text(terminal::width(), terminal::style())),
        Format::Json => stdout::data(&to_json(&sides)?),
    }
    if let Some(folder) = &args.out {
        keep(folder, args, &sides)?;
    }
    Ok(asked.exit().unwrap_or(verdict))
}

fn to_json(sides: &Sides) -> Result<String, Failure> {
    serde_json::to_string_pretty(sides).map(|text| text + "\n").map_err(|error| Failure::Io(error.into()))
}

fn keep(folder: &Path, args: &Args, sides: &Sides) -> Result<(), Failure> {
    let page = page(sides, &[format!("Build {}", build_id())]);
    outputs::write_result(folder, &[(JSON, Content::Text(&to_json(sides)?)), (PAGE, Content::Text(&page))])?;
    if args.format == Format::Human {
        println!("page  {}", folder.join(PAGE).display());
    }
    Ok(())
}

/// Returns the sides that the arguments name, and notes on what was changed to make them comparable.
fn sides(cli: &Cli, args: &Args) -> Result<(Side, Side, Vec<String>), Failure> {
    // `random:50` is drawn once: both sides run the same seeds.
    let (a_where, a_set) = args.real.of_side(&args.a)?;
    let (b_where, b_set) = args.real.of_side(&args.b)?;
    let is_real = [&a_where, &b_where].iter().any(|side| side.backend() != Backend::Kernel);
    let chosen = args.seeds.chosen()?.unwrap_or_else(|| default_seeds(&args.names, is_real));
    let seeds = chosen.list(select::entropy())?;
    failing_run::some_seeds(&seeds)?;
    let chosen = if chosen.list(0)? == seeds { chosen } else { Seeds::of(&seeds) };
    let scenarios = |names: &[String]| {
        select::scenarios(
            &cli.scenarios,
            &args.compose.discover_and_write_drills(&Project::of(names)?, &args.real, None)?.names,
        )
    };
    if !args.a.is_empty() || !args.b.is_empty() {
        let loaded = scenarios(&args.names)?;
        let side = |all: &[String], set: &[String], real: &BackendArgs| -> Result<Side, Failure> {
            let changed: Result<Vec<Loaded>, Failure> = loaded.iter().map(|one| with(one, set)).collect();
            let label = if all.is_empty() { "as the scenario has it".to_owned() } else { all.join(" ") };
            Side::scenarios(label, changed?, &seeds, real)
        };
        return Ok((side(&args.a, &a_set, &a_where)?, side(&args.b, &b_set, &b_where)?, Vec::new()));
    }
    let [a, b, rest @ ..] = args.names.as_slice() else {
        let what = "name two things to compare, or one scenario with --a NAME=VALUE --b NAME=VALUE";
        return Err(Failure::Usage(what.to_owned()));
    };
    let side = |name: &String| -> Result<Side, Failure> {
        let path = Path::new(name);
        if let Some(campaign) = campaign_of(path)? {
            return Ok(campaign);
        }
        if sides::is_program(path) {
            return Side::program(path, rest, &chosen, (cli, &args.real));
        }
        let loaded = scenarios(std::slice::from_ref(name))?;
        Side::scenarios(name.clone(), loaded, &seeds, &args.real)
    };
    let are_projects = compose::is_deployment_file(a) && compose::is_deployment_file(b);
    let mut a = side(a)?;
    let mut b = side(b)?;
    let notes = if are_projects { sides::use_same_faults(&mut a, &mut b)? } else { Vec::new() };
    if !rest.is_empty() && !a.is_program() && !b.is_program() {
        let what = format!("`{}` is one too many: compare two things", rest.join(" "));
        return Err(Failure::Usage(what));
    }
    Ok((a, b, notes))
}

/// A scenario with other values.
fn with(loaded: &Loaded, set: &[String]) -> Result<Loaded, Failure> {
    let before = loaded.scenario.clone();
    let mut loaded = loaded.clone();
    let mut paths: BTreeMap<String, &str> = BTreeMap::new();
    for text in set.iter().flat_map(|text| text.split_whitespace()) {
        let Some((name, value)) = text.split_once('=') else {
            return Err(Failure::Usage(format!(
                "`{text}` is not NAME=VALUE; write for example down_after=5s"
            )));
        };
        let field = find(&loaded.scenario, name).map_err(|error| Failure::Usage(error.to_string()))?;
        if let Some(first) = paths.insert(field.path.clone(), text) {
            return Err(Failure::Usage(format!(
                "`{first}` and `{text}` set the same value: leave one of them out"
            )));
        }
        loaded.scenario = set_text(&loaded.scenario, &field.path, value)?.scenario;
    }
    match cut_short(&before, &loaded.scenario) {
        Some(why) => Err(Failure::Usage(format!("{}: {why}", set.join(" ")))),
        None => Ok(loaded),
    }
}

/// One scenario on each side is a pair, whatever the two are called.
fn same_name(a: &mut [RunLine], b: &mut [RunLine]) {
    let only = |lines: &[RunLine]| {
        let first = lines.first()?.scenario.clone();
        lines.iter().all(|line| line.scenario == first).then_some(first)
    };
    if let Some(a_name) = only(a)
        && let Some(b_name) = only(b)
        && a_name != b_name
    {
        let both = format!("{a_name} and {b_name}");
        a.iter_mut().chain(b).for_each(|line| line.scenario.clone_from(&both));
    }
}

/// Runs are paired by their backend too, unless each side has another one. Tells whether both have the same.
fn same_backend(a: &mut [RunLine], b: &mut [RunLine]) -> bool {
    let only = |lines: &[RunLine]| {
        lines
            .first()
            .map(|first| first.backend.clone())
            .filter(|first| lines.iter().all(|line| line.backend == *first))
    };
    let Some((of_a, of_b)) = only(a).zip(only(b)).filter(|(of_a, of_b)| of_a != of_b) else { return true };
    let both = format!("{of_a} and {of_b}");
    a.iter_mut().chain(b).for_each(|line| line.backend.clone_from(&both));
    false
}

/// Where the two runs of a seed part, of those whose recovery differs most, or failing that, whose digests differ.
fn parting(a: &Side, b: &Side, a_lines: &[RunLine], b_lines: &[RunLine]) -> Option<FirstDifference> {
    let by_seed: BTreeMap<(&str, Seed), &RunLine> =
        a_lines.iter().map(|line| ((line.scenario.as_str(), line.seed), line)).collect();
    let mut pairs: Vec<(f64, &RunLine, &RunLine)> = Vec::new();
    for line in b_lines {
        let Some(before) = by_seed.get(&(line.scenario.as_str(), line.seed)) else { continue };
        if before.trace_hash != line.trace_hash {
            let time = |line: &RunLine| figure("rto", line).unwrap_or(0.0);
            pairs.push(((time(line) - time(before)).abs(), before, line));
        }
    }
    pairs.compact_sort_by(|x, y| y.0.total_cmp(&x.0));
    let mut both = pairs.iter().enumerate().filter_map(|(at, (_, before, line))| {
        // If the first pair cannot be made again, no other one can.
        let of = |side: &Side, line: &RunLine| match at {
            0 => side.records_or_replay(line),
            _ => side.records(&line.scenario, line.seed.0),
        };
        let records = (of(a, before)?, of(b, line)?);
        Some((line, records))
    });
    let (line, (a, b)) = both.next()?;
    parts_at(&line.scenario, line.seed, &a, &b)
}
