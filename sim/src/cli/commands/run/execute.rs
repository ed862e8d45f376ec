//! Makes the runs of a campaign that have no result yet.

use super::collector::Collector;
use super::{Args, Session};
use crate::backends::Backend;
use crate::campaign::{
    Interrupt, Job, MadeRuns, Plan, Task, breadth_first, execute, execute_by_start, line_of,
    line_until_broken, line_without_digest,
};
use crate::cli::Failure;
use crate::cli::support::format::Format;
use crate::cli::support::{accept, cover};
use firedrill_reports::result::RunLine;
use std::sync::atomic::Ordering;

impl Session<'_> {
    /// Makes the remaining runs, and stores their result lines. An interrupt is no error: it only leaves runs missing.
    /// Unless it does, this campaign then replaces an earlier one in the folder of `--out`.
    pub(super) fn execute(&mut self, interrupt: &Interrupt) -> Result<(), Failure> {
        let tasks = self.remaining_tasks();
        // A resumed campaign to which no run is added keeps the date of its report.
        if self.args.resume
            && tasks.is_empty()
            && let Some(store) = &self.store
            && let Some(stored) = cover::stored(store.folder())?
        {
            self.cover.date = stored.date;
        }

        if let Err(error) = self.run_tasks(&tasks, interrupt) {
            return Err(self.failure_from(error));
        }

        // The plan must list the seeds that `--for` has added, because `report` and `--resume` read it.
        if let Some(budget) = &self.budget {
            budget.add_seeds_that_ran(&mut self.jobs, &self.runs);
            if let Some(store) = &self.store {
                store.write_plan(&Plan::of(&self.jobs, None))?;
            }
        }
        // An earlier campaign in the same folder is kept until this one no longer needs `--resume`.
        let was_interrupted = self.runs_missing > 0 && interrupt.load(Ordering::Relaxed);
        if let Some(store) = &mut self.store
            && !was_interrupted
        {
            store.replace_earlier()?;
        }
        Ok(())
    }

    /// Returns the runs without a result, with those first that are likeliest to fail.
    fn remaining_tasks(&self) -> Vec<Task> {
        let mut tasks = self.runs.missing(&self.jobs);
        breadth_first(&self.jobs, &mut tasks, &failure_rank);
        if let Some(known) = &self.known_failures {
            known.put_first(&self.jobs, &mut tasks);
        }
        tasks
    }

    /// Executes the tasks on all threads, and counts in `runs_missing` those that got no result. If none is missing,
    /// the new seeds of `--for` follow until the time is up. It fails if a result cannot be stored, or processes cannot
    /// start on the backend docker or tcp.
    fn run_tasks(&mut self, tasks: &[Task], interrupt: &Interrupt) -> std::io::Result<()> {
        let args = self.args;
        let made_runs = self.made_runs();
        let jobs = &self.jobs;
        let run = |job: &Job, seed: u64| run_one(args, &made_runs, job, seed);
        let mut collector =
            Collector::new(jobs, tasks, &mut self.runs, self.store.as_ref(), &self.cover, args.fail_fast);

        let first_pass = collector.tasks_in_first_pass();
        execute_by_start(jobs, tasks, first_pass, args.threads(), interrupt, &run, &mut collector)?;
        debug_assert!(collector.runs_done() <= tasks.len(), "each task has at most one result");
        self.runs_missing = tasks.len() - collector.runs_done();

        if let Some(budget) = &self.budget
            && self.runs_missing == 0
        {
            let extra_tasks: Vec<Task> = budget.tasks(jobs.len()).collect();
            collector.continue_within(budget);
            execute(jobs, &extra_tasks, args.threads(), interrupt, &run, &mut collector)?;
        }
        Ok(())
    }

    /// A campaign can return only I/O errors. Such an error either wraps another failure, or means that a result was not stored.
    fn failure_from(&self, error: std::io::Error) -> Failure {
        match (error.downcast::<Failure>(), &self.store) {
            (Ok(failure), _) => failure,
            (Err(error), Some(store)) => store.explained(error).into(),
            (Err(error), None) => error.into(),
        }
    }
}

/// Returns the place of a job among the standard drills that fail most often. A drill's name follows the last slash.
fn failure_rank(job: &Job) -> Option<usize> {
    let drill = job.loaded.scenario.name.rsplit('/').next()?;
    firedrill_import::failure_rank(drill)
}

/// Makes one run in the cheapest way that gives the command all that it needs. For a report, the full records of real
/// programs are stored in `made_runs`. With `--fail-fast`, a run may instead end at its first violation of
/// linearizability.
fn run_one(args: &Args, made_runs: &MadeRuns, job: &Job, seed: u64) -> RunLine {
    let writes_report = args.out.is_some();
    // The report draws some runs, and a run in real time cannot be replayed for that.
    if writes_report && !job.backend.repeats() {
        return made_runs.line_of(job, seed);
    }
    // An accepted risk has limits, and only a complete run shows whether a failure stays within them.
    if args.fail_fast && accept::risk_of(job).is_none() {
        return line_until_broken(job, seed);
    }
    // Real programs in virtual time can be replayed, but storing their records is much cheaper.
    if writes_report && job.backend == Backend::Binary {
        return made_runs.line_of(job, seed);
    }
    if needs_digests(args) { line_of(job, seed) } else { line_without_digest(job, seed) }
}

/// Whether the digests of runs are printed, stored or compared.
fn needs_digests(args: &Args) -> bool {
    args.format != Format::Human
        || args.out.is_some()
        || args.save_baseline.is_some()
        || args.baseline.is_some()
}
