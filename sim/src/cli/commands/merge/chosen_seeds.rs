//! Merges parts that have chosen further seeds for their drills.
//!
//! A part chooses as a single machine would. But `--baseline`, `--advise` and `--save-baseline` may be given only to `merge`,
//! which then makes the runs that these options add.

use super::Stored;
use firedrill_engine::campaign::{
    Interrupt, Job, Plan, Progress, Runs, Store, Task, breadth_first, build_id, execute_by_start, open_runs,
};
use firedrill_reports::result::RunLine;
use firedrill_reports::text::plural;
use firedrill_workflow::console::progress::{self, ProgressBar};
use firedrill_workflow::exit::Failure;
use firedrill_workflow::seed_choice::Choice;

/// Returns the choice of the whole campaign, or `None` if its plan has no optional seeds. All parts must be complete.
pub(super) fn of_parts(parts: &[Stored], plan: &Plan) -> Result<Option<Choice>, Failure> {
    let Some(mut whole) = Choice::of(plan)? else { return Ok(None) };
    for part in parts {
        if let Some(own) = Choice::stored(&part.plan, &part.folder)? {
            whole.chosen.repeated.extend(own.chosen.repeated);
        }
    }
    whole.chosen.is_complete = true;
    Ok(Some(whole))
}

/// Gives each job all its optional seeds, which a baseline needs, and returns the plan with them.
pub(super) fn plan_all(choice: &Choice, plan: &Plan, jobs: &mut [Job]) -> Result<Plan, Failure> {
    if plan.engine != build_id() {
        return Err(Failure::Usage(format!(
            "--save-baseline needs more seeds than the parts ran, but build {} made the parts, and this is {}\n  \
             help: run the parts with --runs 3, or merge with the program that ran them",
            plan.engine,
            build_id()
        )));
    }
    for job in jobs.iter_mut() {
        let optional = choice.optional_seeds(job);
        // The optional seeds directly follow the first one, and the seeds of known failures come last.
        job.seeds.splice(1..1, optional.iter().copied());
    }
    Ok(Plan::of(jobs, None))
}

/// Appends the runs of all parts, which have different numbers of them.
pub(super) fn join(parts: &[Stored], jobs: &[Job], all: &mut Runs, store: &Store) -> Result<(), Failure> {
    for part in parts {
        all.append_all(&mut open_runs(&part.folder, jobs)?).map_err(|error| store.explained(error))?;
    }
    Ok(())
}

/// Makes the runs that no part has made.
pub(super) fn run_missing(
    jobs: &[Job],
    runs: &mut Runs,
    store: &Store,
    threads: usize,
) -> Result<(), Failure> {
    let mut tasks = runs.missing(jobs);
    if tasks.is_empty() {
        return Ok(());
    }
    let count = plural(tasks.len() as u64, "run");
    progress::say(&format!(
        "note: the options of `merge` need {count} that the parts lack; with --runs 3, the parts make all"
    ));
    breadth_first(jobs, &mut tasks, &|_| None);
    let made_runs = store.made_runs();
    let run = |job: &Job, seed: u64| made_runs.line_of(job, seed);
    let mut collector = Collector { runs, bar: ProgressBar::new(tasks.len() as f64) };
    execute_by_start(jobs, &tasks, 0, threads, &Interrupt::new(false), &run, &mut collector)
        .map_err(|error| store.explained(error).into())
}

struct Collector<'a> {
    runs: &'a mut Runs,
    bar: ProgressBar,
}

impl Progress for Collector<'_> {
    fn done(&mut self, task: Task, line: RunLine) -> std::io::Result<()> {
        self.bar.advance(1.0, || "runs that the parts lack".to_owned());
        self.runs.append(task.job, &line)
    }

    fn in_order(&self) -> bool {
        false
    }
}
