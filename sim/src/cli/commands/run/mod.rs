//! Implements `firedrill run`, which runs scenarios with many seeds and checks their expectations.

mod collector;

use crate::backends::{Backend, activity};
use crate::campaign::{
    Interrupt, Job, Keep, MadeRuns, Part, Plan, Runs, Store, Task, breadth_first, cores, execute,
    execute_by_start, line_of, line_until_broken, line_without_digest, twins,
};
use crate::cli::support::budget::Budget;
use crate::cli::support::compose::{self, ComposeArgs};
use crate::cli::support::conclude::{Outputs, conclude, judged};
use crate::cli::support::format::Format;
use crate::cli::support::known_failures::Known;
use crate::cli::support::outputs::{Kind, must_be_free};
use crate::cli::support::progress::ProgressBar;
use crate::cli::support::real::BackendArgs;
use crate::cli::support::seeds::SeedArgs;
use crate::cli::support::store::open;
use crate::cli::support::{
    accept, advise, baseline, changes, cover, cross_check, fit_to_programs, select, signals, stdout,
};
use crate::cli::{Cli, Exit, Failure};
use crate::scenario::{Seeds, Span};
use collector::Collector;
use firedrill_reports::compare::Gate;
use firedrill_reports::result::{Campaign, RunLine};
use firedrill_reports::text::{plural, shell_word};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

/// Arguments of `run`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Scenarios, folders, files or patterns, or the files of a deployment as `new --from` takes them. Default: all but the known bugs.
    names: Vec<String>,
    #[command(flatten)]
    seeds: SeedArgs,
    #[command(flatten)]
    real: BackendArgs,
    /// Number of threads. Default: one per core.
    #[arg(long, value_name = "N")]
    jobs: Option<usize>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Print every figure of every scenario instead of one screen.
    #[arg(long)]
    full: bool,
    /// Folder for results and reports.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Name of the deployment, for the title of the report.
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    #[arg(long, help = advise::HELP, conflicts_with = "partition")]
    advise: bool,
    /// Which runs to record in full in --out.
    #[arg(long, value_enum, default_value_t, requires = "out", value_name = "WHICH")]
    keep: Keep,
    /// Resume the interrupted campaign in --out.
    #[arg(long, requires = "out")]
    resume: bool,
    /// Run the Kth of N equal parts, on one of N machines; `firedrill merge` joins their folders.
    #[arg(long, requires = "out", value_name = "slice:K/N")]
    partition: Option<Part>,
    /// Compare with these stored runs, or a folder that --out made, seed by seed. Exit 7 if worse by more than noise, and 6 if undecided.
    #[arg(long, value_name = "FILE")]
    baseline: Option<PathBuf>,
    #[arg(long, value_name = "FIGURES", default_value = "auto", help = baseline::GATE, requires = "baseline")]
    gate: Gate,
    /// Store the runs of this campaign as a baseline; a campaign that was stopped replaces none.
    #[arg(long, value_name = "FILE")]
    save_baseline: Option<PathBuf>,
    /// Run K seeds of each scenario on turmoil too, and compare verdicts and times.
    #[arg(long, value_name = "K", default_value_t = 0)]
    cross_check: usize,
    /// Run K seeds of each scenario without its faults too, to see which failures the faults do not cause.
    #[arg(long, value_name = "K", default_value_t = 0)]
    twins: usize,
    /// Write the cross-check table into this Markdown file, such as sim/tools/calibration/cross-check.md.
    #[arg(long, value_name = "FILE", requires = "cross_check")]
    table: Option<PathBuf>,
    /// Let the drills in this file fail within its terms. `firedrill manual risks` has the format.
    #[arg(long, value_name = "FILE")]
    accept: Option<PathBuf>,
    /// Stop at the first failure.
    #[arg(long)]
    fail_fast: bool,
    /// Folder of capsules of earlier failures, or one capsule: their seeds run first, and new failures are added to the folder.
    #[arg(long, value_name = "PATH")]
    known: Option<PathBuf>,
    /// After all these seeds, run new ones until so much time has passed.
    #[arg(long, value_name = "TIME", conflicts_with_all = ["resume", "partition"])]
    r#for: Option<Span>,
    #[command(flatten)]
    compose: ComposeArgs,
}

pub(crate) fn main(cli: &Cli, args: &Args) -> Result<Exit, Failure> {
    if let Some(path) = &args.save_baseline {
        must_be_free("--save-baseline", path, Kind::Baseline)?;
        stdout::outlive_the_reader();
    }
    let seeds = args.seeds.chosen()?;
    let earlier = args.baseline.as_deref().map(baseline::read).transpose()?;
    let mut whole = selected(cli, args, seeds.as_ref(), earlier.as_deref().unwrap_or_default())?;
    if args.advise {
        advise::announce(&whole);
    }
    let mut cover = cover::of(&whole);
    args.accept.iter().try_for_each(|path| accept::add_from(path, &mut whole))?;
    cover.title = args.title.clone().unwrap_or_default();
    cover.date = cover::today()?;
    cover::add_command(&mut cover, &whole);
    let known = args.known.as_deref().map(|path| Known::read(path, &mut whole, &args.real)).transpose()?;
    let budget = args.r#for.map(|time| Budget::new(time, whole.len()));
    known.iter().for_each(|known| known.add_to(&mut whole));
    let (plan, mut jobs) = match args.partition {
        Some(part) => part_of(part, args, seeds.as_ref(), &whole)?,
        None => (Plan::of(&whole, None), whole),
    };
    cover::set_seeds(cover.provenance.get_or_insert_default(), &plan);
    let (mut store, runs) = match &args.out {
        Some(folder) => open(folder, &plan, &jobs, args.resume).map(|(store, runs)| (Some(store), runs))?,
        None => (None, Runs::in_memory()),
    };
    let asked = signals::listen();
    let interrupt = &asked.to_end;
    let mut remaining = runs.missing(&jobs);
    breadth_first(&jobs, &mut remaining);
    known.iter().for_each(|known| known.put_first(&jobs, &mut remaining));
    if let Some(store) = store.as_ref()
        && args.resume
        && remaining.is_empty()
    {
        // No runs remain, so the report keeps its stored date.
        cover.date = cover::stored(store.folder())?.map_or(cover.date, |stored| stored.date);
    }
    let collector = Collector::new(&jobs, &remaining, runs, args.fail_fast, (store.as_ref(), &cover));
    let whole_runs = whole_runs_of(store.as_ref());
    let made = make_runs(args, &jobs, &remaining, budget.as_ref(), interrupt, &whole_runs, collector);
    let (mut runs, missing) = made.map_err(|error| match (error.downcast::<Failure>(), &store) {
        (Ok(failure), _) => failure,
        (Err(error), Some(store)) => store.explained(error).into(),
        (Err(error), None) => error.into(),
    })?;
    if let Some(budget) = &budget {
        budget.made(&mut jobs, &runs);
        store.iter().try_for_each(|store| store.write_plan(&Plan::of(&jobs, None)))?;
    }
    let is_whole = missing == 0 || !interrupt.load(Ordering::Relaxed);
    if let Some(store) = store.as_mut()
        && is_whole
    {
        store.replace_earlier()?;
    }
    // The extra seeds of `--for` are left out of baselines.
    let new = budget.as_ref().map_or(0..0, |budget| budget.new.clone());
    let mut campaign = judged(&jobs, &mut runs, store.as_ref())?;
    let programs = campaign.scenarios.iter().filter_map(|result| result.summary.programs.as_ref());
    crate::cli::support::real::tell_changes(programs);
    for (job, result) in jobs.iter().zip(&mut campaign.scenarios) {
        result.summary.notes.extend(args.real.other_release(&job.loaded.scenario));
    }
    // A part has too few seeds for a decision, which is left to `merge`.
    let threads = (missing == 0 && args.partition.is_none()).then(|| args.threads());
    baseline::compare_with(earlier, (&args.gate, threads), &jobs, &mut runs, &new, &mut campaign)?;
    compare_otherwise(args, &jobs, &mut runs, &mut campaign, interrupt)?;
    cover.advice = args.advise.then(|| advise::advice(&jobs, &campaign, args.threads(), interrupt)).flatten();
    cover.candidates = advise::candidates(&jobs, &campaign);
    campaign.cover = cover;
    let stopped = asked.exit();
    campaign.partial = stopped.is_some() && (missing > 0 || args.cross_check + args.twins > 0);
    if let Some(exit) = stopped {
        campaign.exit = Some(exit.code());
    }
    if let Some(note) = crate::cli::support::trouble::note() {
        campaign.scenarios.iter_mut().for_each(|it| it.summary.notes.push(note.clone()));
    }
    if let Some(known) = &known {
        let compare = || known.compare(&jobs, &mut campaign, &whole_runs_of(store.as_ref()));
        if activity::unless_stopped(compare).transpose()?.is_none() {
            eprintln!("note: a new failure was not added to --known, because its capsule needs a replay");
        }
    }
    // The baseline is saved even if printing fails with a broken pipe.
    let concluded = conclude(&outputs(args), &jobs, &mut runs, &campaign, store.as_ref());
    if let Some(path) = &args.save_baseline {
        baseline::save(path, (jobs.len(), baseline::detection_of(&jobs)), &mut runs, &new, missing)?;
    }
    concluded?;
    Ok(asked.exit().unwrap_or_else(|| Exit::of(&campaign)))
}

/// Returns the jobs that the command line names, and that their backend can run.
fn selected(
    cli: &Cli,
    args: &Args,
    seeds: Option<&Seeds>,
    baseline: &[RunLine],
) -> Result<Vec<Job>, Failure> {
    let has_files = args.compose.first_file(&args.names).is_some();
    if has_files && args.partition.is_some() && args.names.iter().any(|name| compose::is_pipe(name)) {
        return Err(Failure::Usage("all parts of a campaign must read the same files, and a pipe is none\n  help: save it in a file, and give that".to_owned()));
    }
    if let Some(command) = args.names.is_empty().then(compose::command_for_this_folder).flatten() {
        eprintln!(
            "note: this runs a whole gallery of scenarios. To test the deployment in this folder, run `{command}`"
        );
    }
    let names = args.compose.like(baseline).drills(&args.names, &args.real, args.out.as_deref())?.kept();
    let backend = args.real.backend();
    let mut named = match args.partition {
        Some(_) => select::jobs_without_seeds(cli, &names, seeds.is_none(), backend)?,
        None => select::jobs(cli, &names, seeds, backend)?,
    };
    if !has_files {
        changes::must_be_current(&named)?;
    } else if args.real.chosen().is_none() && named.iter().all(select::has_model) {
        eprintln!(
            "note: these drills run on a model of your deployment. With --real, they run its real programs"
        );
    }
    if args.names.is_empty() {
        leave_out_the_unfit(&mut named, &args.real);
    }
    for job in &mut named {
        args.real.put_into(&mut job.loaded)?;
    }
    select::supported(named)
}

/// Filters the scenarios when the command names none. The backend `binary` keeps the systems that real programs can run,
/// and the other backends keep the systems that have a model.
fn leave_out_the_unfit(jobs: &mut Vec<Job>, real: &BackendArgs) {
    let before = jobs.len();
    if real.backend() == Backend::Binary {
        return jobs.retain(|job| job.loaded.scenario.system.clone().run(""));
    }
    jobs.retain(select::has_model);
    if let left_out @ 1.. = (before - jobs.len()) as u64 {
        let left_out = plural(left_out, "scenario");
        eprintln!("{left_out} of real programs left out; run them as in: firedrill run etcd --real");
    }
}

fn outputs(args: &Args) -> Outputs<'_> {
    Outputs {
        format: args.format,
        full: args.full,
        keep: args.keep,
        threads: args.threads(),
        parts: &[],
        resume: match args.r#for {
            Some(_) => "use --resume in place of --for",
            None => "add --resume to the same command",
        },
    }
}

/// Executes the remaining runs, and then new seeds if there is a time budget. Returns all results, and the number of
/// remaining runs that were not executed.
fn make_runs<'a>(
    args: &Args,
    jobs: &[Job],
    remaining: &[Task],
    budget: Option<&'a Budget>,
    interrupt: &Interrupt,
    whole_runs: &MadeRuns,
    mut collector: Collector<'a>,
) -> std::io::Result<(Runs, usize)> {
    let make = |job: &Job, seed: u64| match args.out {
        Some(_) if !job.backend.repeats() => whole_runs.line_of(job, seed),
        _ if args.fail_fast && accept::risk_of(job).is_none() => line_until_broken(job, seed),
        Some(_) if job.backend == crate::backends::Backend::Binary => whole_runs.line_of(job, seed),
        _ if !args.reads_digests() => line_without_digest(job, seed),
        _ => line_of(job, seed),
    };
    execute_by_start(
        jobs,
        (remaining, collector.first_pass),
        args.threads(),
        interrupt,
        &make,
        &mut collector,
    )?;
    let missing = remaining.len() - collector.done;
    if let Some(budget) = budget
        && missing == 0
    {
        let new: Vec<Task> = budget.tasks(jobs.len()).collect();
        collector.budget = Some(budget);
        execute(jobs, &new, args.threads(), interrupt, &make, &mut collector)?;
    }
    Ok((collector.finish(), missing))
}

/// Returns the storage for runs that are impossible or expensive to repeat.
fn whole_runs_of(store: Option<&Store>) -> MadeRuns {
    MadeRuns::of(store.map_or(Path::new("."), Store::folder))
}

/// Repeats seeds on another backend (`--cross-check`) and without their faults (`--twins`), if the user asked for that.
fn compare_otherwise(
    args: &Args,
    jobs: &[Job],
    runs: &mut Runs,
    campaign: &mut Campaign,
    interrupt: &Interrupt,
) -> Result<(), Failure> {
    if args.cross_check > 0 {
        let threads = args.threads();
        let table = args.table.as_deref();
        cross_check::check(jobs, runs, campaign, args.cross_check, threads, table, interrupt)?;
    }
    compare_with_twins(args, jobs, campaign, interrupt);
    Ok(())
}

impl Args {
    fn threads(&self) -> usize {
        self.jobs.unwrap_or_else(cores)
    }

    /// Returns whether the digests of runs are printed, stored or compared.
    fn reads_digests(&self) -> bool {
        let kept = self.out.is_some() || self.save_baseline.is_some();
        self.format != Format::Human || kept || self.baseline.is_some()
    }
}

/// Returns the plan of the whole campaign, and the jobs of one part. To save memory, the jobs in `whole` list only the
/// seeds of `--known`. The others come from `seeds`, or else from each scenario.
/// Random seeds are rejected, because all machines must agree on the list of runs.
fn part_of(
    part: Part,
    args: &Args,
    seeds: Option<&Seeds>,
    whole: &[Job],
) -> Result<(Plan, Vec<Job>), Failure> {
    let drawn = |job: &Job| job.own_seeds && job.loaded.scenario.seeds.are_drawn();
    if args.seeds.are_drawn() || whole.iter().any(drawn) {
        let what =
            "`random:` draws other seeds on each machine: name the seeds of a campaign in parts, as 1..1000";
        return Err(Failure::Usage(what.to_owned()));
    }
    if !args.real.backend().repeats() {
        let what = "runs on real processes cannot be repeated, which `merge` needs: run them on one machine";
        return Err(Failure::Usage(what.to_owned()));
    }
    if let Some(path) = &args.save_baseline {
        return Err(Failure::Usage(format!(
            "{part} is no baseline: join the parts with `firedrill merge DIR.. --out DIR --save-baseline {}`",
            shell_word(&path.to_string_lossy())
        )));
    }
    let mut plan = Plan::of(whole, Some(part));
    for (planned, job) in plan.jobs.iter_mut().zip(whole) {
        let asked = seeds.unwrap_or(&fit_to_programs::seeds(job)).resolved(0)?;
        planned.seeds = if job.seeds.is_empty() {
            asked
        } else {
            Seeds::new(format!("{asked},{}", planned.seeds).trim_start_matches(','))?.resolved(0)?
        };
    }
    let own = part.take_planned(&plan, whole)?;
    if own.is_empty() {
        eprintln!(
            "{part} has no runs: the campaign has fewer than {}. `merge` wants its folder too",
            part.of
        );
    }
    Ok((plan, own))
}

/// Runs the same seeds without their faults, and adds the comparison to the results. Anything that goes wrong without
/// faults becomes a note.
fn compare_with_twins(args: &Args, jobs: &[Job], campaign: &mut Campaign, interrupt: &Interrupt) {
    if args.twins == 0 {
        return;
    }
    for (job, result) in jobs.iter().zip(&mut campaign.scenarios) {
        if interrupt.load(Ordering::Relaxed) {
            return;
        }
        let _bar =
            ProgressBar::saying(0.0, format!("runs of {} without its faults", job.loaded.scenario.name));
        let Some(twins) = activity::unless_stopped(|| twins(job, args.twins)) else { return };
        let notes = twins.unprovoked.iter().map(|what| format!("without its faults, {what}"));
        result.summary.notes.extend(notes);
        result.summary.twins = Some(twins);
    }
}
