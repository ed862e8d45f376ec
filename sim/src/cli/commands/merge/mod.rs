//! Implements `firedrill merge`, which joins the parts of a campaign that several machines ran into one folder.

mod chosen_seeds;
mod drills;
mod other_build;

use firedrill_engine::campaign::{
    Interrupt, Job, Keep, Plan, Runs, Store, build_id, cores, open_runs, read_plan, unfinished,
};
use firedrill_engine::files::{Kind, OutputFolder};
use firedrill_reports::compare::Gate;
use firedrill_reports::result::cover::Cover;
use firedrill_reports::text::plural;
use firedrill_search::Folder;
use firedrill_workflow::console::format::Format;
use firedrill_workflow::console::stdout;
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::failing_run::Form;
use firedrill_workflow::results::baseline;
use firedrill_workflow::results::conclude::{Outputs, conclude, judge_campaign};
use firedrill_workflow::results::outputs::must_be_free;
use firedrill_workflow::results::stored::{planned_jobs, stored_jobs};
use firedrill_workflow::seed_choice::{Choice, Purpose};
use firedrill_workflow::{advice as advise, cover};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Arguments of `merge`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLE)]
pub(crate) struct Args {
    /// Folders that `run --partition` or `hunt --bugs --partition` made, in any order.
    #[arg(required = true, value_name = "DIR")]
    parts: Vec<PathBuf>,
    /// Folder for the merged results.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    #[arg(long, help = advise::HELP)]
    advise: bool,
    /// Which runs to record in full. Use the same as for the parts.
    #[arg(long, value_enum, default_value_t, value_name = "WHICH")]
    keep: Keep,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Print every figure of every scenario instead of one screen.
    #[arg(long)]
    full: bool,
    /// Compare with these stored runs, or a folder that --out made, seed by seed. Exit 7 if worse by more than noise, and 6 if undecided.
    #[arg(long, value_name = "FILE")]
    baseline: Option<PathBuf>,
    #[arg(long, value_name = "FIGURES", default_value = "auto", help = baseline::GATE, requires = "baseline")]
    gate: Gate,
    /// Store the runs as a baseline. Seeds of drills that the parts have left out run here.
    #[arg(long, value_name = "FILE")]
    save_baseline: Option<PathBuf>,
    #[command(flatten)]
    real: firedrill_workflow::inputs::backend::BackendArgs,
    /// Number of threads. Default: one per core.
    #[arg(long, value_name = "N")]
    jobs: Option<usize>,
}

impl Args {
    fn threads(&self) -> usize {
        self.jobs.unwrap_or_else(cores)
    }
}

const EXAMPLE: &str = "Example:
  firedrill run raft --seeds 1..1000 --partition slice:1/2 --out part-1     on one machine
  firedrill run raft --seeds 1..1000 --partition slice:2/2 --out part-2     on another
  firedrill merge part-1 part-2 --out results";

/// One folder.
struct Stored {
    folder: PathBuf,
    plan: Plan,
}

/// The locked folder of `--out`. The drills come first, because a new folder that stays empty is removed with its lock.
struct Out {
    drills: Option<drills::Copy>,
    results: Arc<OutputFolder>,
}

pub(crate) fn main(args: &Args) -> Result<Exit, Failure> {
    match args.parts.iter().any(|part| Folder::holds_search(part)) {
        true => merge_searches(args),
        false => merge_campaigns(args),
    }
}

fn merge_searches(args: &Args) -> Result<Exit, Failure> {
    let is_plain = !(args.advise || args.full || args.baseline.is_some() || args.save_baseline.is_some())
        && args.keep == Keep::default();
    let form = match args.format {
        Format::Human if is_plain => Form::Human,
        Format::Json if is_plain => Form::Json,
        _ => {
            return Err(Failure::Usage(
                "the parts of a search take only --out and --format json: leave the other options out"
                    .to_owned(),
            ));
        }
    };
    Ok(super::hunt::bugs::conclude(&Folder::merge(&args.parts, &args.out)?, &args.out, form))
}

fn merge_campaigns(args: &Args) -> Result<Exit, Failure> {
    if let Some(path) = &args.save_baseline {
        must_be_free("--save-baseline", path, Kind::Runs)?;
        stdout::outlive_the_reader();
    }
    let stored = args.parts.iter().map(|folder| {
        if args.out.exists() && same_folder(folder, &args.out) {
            let what = format!("{} is one of the parts: name another folder with --out", folder.display());
            return Err(Failure::Usage(what));
        }
        Ok(Stored { folder: folder.clone(), plan: read_plan(folder)? })
    });
    let parts = in_order(stored.collect::<Result<_, _>>()?)?;
    let plan = Plan { part: None, ..parts[0].plan_with_drills_in(&args.out) };
    let out = Out { results: Store::lock(&args.out)?, drills: drills::Copy::prepare(&parts[0], &args.out)? };
    let mut jobs = planned_jobs(&plan)?;
    let is_own = plan.engine == build_id();
    if is_own {
        // The runs that a report draws are made again.
        jobs.iter()
            .try_for_each(|job| args.real.must_allow(job.backend, &job.loaded.scenario, "this test run"))?;
        jobs.iter().try_for_each(|job| args.real.must_be_unchanged(&job.loaded.scenario))?;
    } else if args.advise {
        return Err(Failure::Usage(format!(
            "--advise makes new runs, but build {} made the parts, and this is {}\n  help: leave out --advise, or \
             merge with the program that ran the parts",
            plan.engine,
            build_id()
        )));
    }
    let earlier = args.baseline.as_deref().map(baseline::read).transpose()?;
    let runs = complete(&parts)?;
    let mut cover = match is_own {
        true => cover::of_parts(&args.parts, &jobs)?,
        false => other_build::cover(&args.parts, &jobs)?,
    };
    let purpose = Purpose { baseline: earlier.as_deref(), measures_advice: args.advise };
    let (store, mut all) = match chosen_seeds::of_parts(&parts, &plan)? {
        Some(choice) => join_chosen((args, &out), &parts, &plan, choice, purpose, &mut jobs, &mut cover)?,
        None => join_planned(&out, &parts, &plan, runs, &jobs, &mut cover)?,
    };
    let mut campaign = judge_campaign(&jobs, &mut all, Some(&store))?;
    let threads = args.threads();
    baseline::compare_with(
        earlier,
        (&args.gate, is_own.then_some(threads)),
        &jobs,
        &mut all,
        &(0..0),
        &mut campaign,
    )?;
    campaign.cover = cover;
    campaign.cover.candidates = advise::candidates(&jobs, &campaign);
    campaign.cover.preventions = advise::preventions(&jobs, &campaign);
    campaign.cover.advice = if args.advise {
        let interrupt = &Interrupt::new(false);
        let request =
            advise::Request { depth: advise::Depth::Thorough, threads, interrupt, store: Some(&store) };
        advise::advice(&jobs, &mut all, &campaign, request)?
    } else {
        None
    };
    let outputs = Outputs {
        format: args.format,
        full: args.full,
        keep: args.keep,
        threads,
        parts: &args.parts,
        resume: "",
    };
    let concluded = match is_own {
        true => conclude(&outputs, &jobs, &mut all, &campaign, Some(&store)),
        false => other_build::conclude(&outputs, &jobs, &mut all, &mut campaign, &store, &plan.engine),
    };
    if let Some(path) = &args.save_baseline {
        baseline::save(path, &jobs, &mut all, &(0..0), 0)?;
    }
    concluded.map(|()| Exit::of(&campaign))
}

/// Writes the plan, the runs and the drills of parts with fixed seeds into the folder of `--out`.
fn join_planned(
    out: &Out,
    parts: &[Stored],
    plan: &Plan,
    mut runs: Vec<Runs>,
    jobs: &[Job],
    cover: &mut Cover,
) -> Result<(Store, Runs), Failure> {
    let (mut store, mut all) = firedrill_workflow::results::store::open(&out.results, plan, jobs, false)?;
    all.join(jobs, &mut runs).map_err(|error| store.explained(error))?;
    store.replace_earlier()?;
    out.drills.iter().try_for_each(|drills| drills.write(parts, cover))?;
    Ok((store, all))
}

/// Works as [`join_planned`] for parts that have chosen seeds, and adds those to the jobs. It also makes the runs that a
/// single machine would have added for the options of this command.
fn join_chosen(
    (args, out): (&Args, &Out),
    parts: &[Stored],
    plan: &Plan,
    mut choice: Choice,
    purpose: Purpose<'_>,
    jobs: &mut [Job],
    cover: &mut Cover,
) -> Result<(Store, Runs), Failure> {
    let needs_all_seeds = args.save_baseline.is_some();
    let plan = if needs_all_seeds { chosen_seeds::plan_all(&choice, plan, jobs)? } else { plan.clone() };
    let (mut store, mut all) = firedrill_workflow::results::store::open(&out.results, &plan, jobs, false)?;
    chosen_seeds::join(parts, jobs, &mut all, &store)?;
    store.replace_earlier()?;
    out.drills.iter().try_for_each(|drills| drills.write(parts, cover))?;

    if !needs_all_seeds {
        choice.add_to(jobs);
        // Another build's runs cannot be mixed with new ones.
        if plan.engine == build_id() {
            choice.revise(jobs, &mut all, purpose)?;
            choice.add_to(jobs);
        }
        choice.store(&store)?;
        cover.seed_choice = Some(choice.chosen);
    }
    cover::set_seeds(cover.provenance.get_or_insert_default(), &Plan::of(jobs, None));
    chosen_seeds::run_missing(jobs, &mut all, &store, args.threads())?;
    Ok((store, all))
}

fn same_folder(a: &Path, b: &Path) -> bool {
    std::fs::canonicalize(a).ok().is_some_and(|a| std::fs::canonicalize(b).is_ok_and(|b| a == b))
}

/// The folders by the numbers of their parts, if they are those of one campaign and none is missing.
fn in_order(stored: Vec<Stored>) -> Result<Vec<Stored>, Failure> {
    let mut parts: BTreeMap<usize, Stored> = BTreeMap::new();
    let mut of = 0;
    for next in stored {
        let folder = next.folder.display();
        let Some(part) = next.plan.part else {
            let what = format!(
                "{folder} is a complete test run, not a part\n  help: `run --partition slice:K/N` makes parts"
            );
            return Err(Failure::BadInput(what));
        };
        if let Some(first) = parts.values().next().filter(|first| first.plan.engine != next.plan.engine) {
            return Err(Failure::BadInput(format!(
                "{} was made by build {}, and {folder} by build {}\n  help: run all parts with the same program",
                first.folder.display(),
                first.plan.engine,
                next.plan.engine
            )));
        }
        if let Some(first) = parts.values().next()
            && (of != part.of
                || first.plan_with_drills_in(&next.folder).jobs
                    != next.plan_with_drills_in(&next.folder).jobs)
        {
            return Err(Failure::BadInput(format!(
                "{} and {folder} are parts of different test runs\n  help: run all parts with the same arguments, except for K in `--partition slice:K/{}`",
                first.folder.display(),
                part.of
            )));
        }
        of = part.of;
        if let Some(other) = parts.get(&part.number) {
            return Err(Failure::BadInput(format!(
                "{} and {folder} are the same part, {part}\n  help: leave one of them out",
                other.folder.display()
            )));
        }
        parts.insert(part.number, next);
    }
    let missing: Vec<String> = (1..=of)
        .filter(|number| !parts.contains_key(number))
        .map(|number| format!("slice:{number}/{of}"))
        .collect();
    if missing.is_empty() { Ok(parts.into_values().collect()) } else { Err(lacking(&missing)) }
}

fn lacking(missing: &[String]) -> Failure {
    let help = "help: run them with --partition and the arguments of the others; --resume continues one that was stopped";
    Failure::Missing(format!("parts are missing: {}\n  {help}", missing.join(", ")))
}

/// The runs of all parts, if they have been made to the last one.
fn complete(parts: &[Stored]) -> Result<Vec<Runs>, Failure> {
    let mut all = Vec::new();
    let mut missing = Vec::new();
    let mut settings = other_build::SettingsOfParts::default();
    for Stored { folder, plan } in parts {
        if let Some(later) = unfinished(folder)
            && plan.difference(&read_plan(&later)?).is_some()
        {
            return Err(Failure::Missing(format!(
                "{} has a later test run than {}, which is not complete\n  help: continue it with --resume, or remove it",
                later.display(),
                folder.display()
            )));
        }
        let (jobs, choice) = stored_jobs(plan, folder)?;
        let mut runs = open_runs(folder, &jobs)?;
        match plan.engine == build_id() {
            true => firedrill_workflow::results::store::must_be_own(folder, &jobs, &mut runs)?,
            false => settings.must_agree(folder, &jobs, &mut runs)?,
        }
        let lacks = runs.missing(&jobs).len();
        let is_undecided = choice.is_some_and(|choice| !choice.chosen.is_complete);
        if let Some(part) = plan.part
            && (lacks > 0 || is_undecided)
        {
            let what = if lacks > 0 { plural(lacks as u64, "run") } else { "the further seeds".to_owned() };
            missing.push(format!("{what} of {part} in {}", folder.display()));
        }
        all.push(runs);
    }
    if missing.is_empty() { Ok(all) } else { Err(lacking(&missing)) }
}
