//! Stores the results of a campaign as they arrive, and tells the user what is known so far.

use crate::backends::binary;
use crate::campaign::{Job, Progress, Runs, Store, Task};
use crate::cli::Failure;
use crate::cli::support::budget::Budget;
use crate::cli::support::conclude::{judged, write_campaign};
use crate::cli::support::progress::{ProgressBar, say};
use crate::cli::support::{accept, real};
use firedrill_reports::result::cause::{Cause, Symptom};
use firedrill_reports::result::cover::Cover;
use firedrill_reports::result::{RunLine, Verdict};
use firedrill_reports::text::{Style, harmless, plural, printable};
use indicatif::HumanDuration;
use std::collections::BTreeSet;
use std::time::Duration;

/// The time that a campaign will take is estimated from this many runs.
const ESTIMATE_AFTER: usize = 3;
/// Models that have less work left than this go straight to their result.
const WORTH_NEWS: Duration = Duration::from_secs(20);

pub(super) struct Collector<'a> {
    jobs: &'a [Job],
    runs: Runs,
    store: Option<&'a Store>,
    cover: &'a Cover,
    /// The time budget of `--for`. New seeds run until it is used up.
    pub(super) budget: Option<&'a Budget>,
    total: usize,
    pub(super) done: usize,
    failed: usize,
    /// The number of tasks up to the last that has the first seed of its job.
    pub(super) first_pass: usize,
    /// The jobs whose first seed has no result yet.
    untried: BTreeSet<usize>,
    /// The jobs that have had a failure printed.
    told: BTreeSet<usize>,
    has_warned_of_memory: bool,
    bar: ProgressBar,
    /// The estimated work of one run of each job.
    work: Vec<f64>,
    /// Whether each job has an accepted risk. Only all its runs together show whether it has failed.
    may_fail: Vec<bool>,
    fail_fast: bool,
}

fn is_first(jobs: &[Job], task: &Task) -> bool {
    jobs[task.job].seeds.first() == Some(&task.seed)
}

impl<'a> Collector<'a> {
    pub(super) fn new(
        jobs: &'a [Job],
        remaining: &[Task],
        runs: Runs,
        fail_fast: bool,
        (store, cover): (Option<&'a Store>, &'a Cover),
    ) -> Self {
        let work: Vec<f64> = jobs.iter().map(work).collect();
        let status = format!("0 of {} runs", remaining.len());
        Collector {
            jobs,
            runs,
            store,
            cover,
            budget: None,
            total: remaining.len(),
            done: 0,
            failed: 0,
            first_pass: remaining.iter().rposition(|task| is_first(jobs, task)).map_or(0, |last| last + 1),
            untried: remaining.iter().filter(|task| is_first(jobs, task)).map(|task| task.job).collect(),
            told: BTreeSet::new(),
            has_warned_of_memory: false,
            bar: ProgressBar::saying(remaining.iter().map(|task| work[task.job]).sum(), status),
            work,
            may_fail: jobs.iter().map(|job| accept::risk_of(job).is_some()).collect(),
            fail_fast,
        }
    }

    /// Returns all results. Dropping the collector removes the progress bar.
    pub(super) fn finish(self) -> Runs {
        self.runs
    }

    /// Whether the result is so far away that the user wants news before it.
    fn is_long(&self, task: Task) -> bool {
        let is_slow = self.jobs[task.job].backend.has_programs() || self.bar.time_left() > WORTH_NEWS;
        (self.done < self.total && is_slow || self.budget.is_some()) && !self.enough()
    }

    /// Says how the first seeds went, and writes the report that stays if the command is killed.
    fn conclude_first_pass(&mut self) -> Result<(), Failure> {
        // A scenario's `min_runs` is for all its seeds.
        let jobs = Vec::from_iter(self.jobs.iter().map(|job| Job { own_seeds: false, ..job.clone() }));
        let mut campaign = judged(&jobs, &mut self.runs, None)?;
        let passed = campaign.scenarios.iter().filter(|it| it.summary.verdict == Verdict::Ok).count();
        let mut line =
            format!("first pass: {passed} of {} passed with one seed", plural(jobs.len() as u64, "scenario"));
        if let Some(store) = self.store {
            campaign.heading = vec![format!("The {line}. The final report takes the place of this one.")];
            campaign.exit = Some(campaign.verdict().worst(Verdict::Inconclusive).exit());
            campaign.cover = self.cover.clone();
            campaign.partial = true;
            write_campaign(store, &campaign.reproducible())?;
            store.mark_as_provisional();
            line += &format!("; until the end, see {}", store.folder().join("report.html").display());
        }
        say(&printable(&format!(
            "{line}; the other seeds take about {}",
            HumanDuration(self.bar.time_left())
        )));
        Ok(())
    }
}

impl Progress for Collector<'_> {
    fn done(&mut self, task: Task, line: RunLine) -> std::io::Result<()> {
        real::must_have_started(&line).map_err(std::io::Error::other)?;
        self.runs.append(task.job, &line)?;
        let has_failed = line.failed() && !self.may_fail[task.job];
        self.done = self.done + 1;
        self.failed = self.failed + usize::from(has_failed);
        let done = self.done;
        let total = self.total;
        let failed = self.failed;
        let is_open = self.budget.is_some();
        self.bar.advance(self.work[task.job], || match is_open {
            true => format!("{done} runs, {failed} failed; new seeds until the time is up"),
            false => format!("{done} of {total} runs, {failed} failed"),
        });
        if has_failed && self.is_long(task) && self.told.insert(task.job) {
            say(&harmless(&failure(&line), Style::Plain));
        }
        if done == ESTIMATE_AFTER && done < total && self.is_long(task) {
            let runs = plural((total - done) as u64, "run");
            let time = HumanDuration(self.bar.time_left());
            say(&format!("progress: the remaining {runs} will take about {time}"));
        }
        if let Some(warning) = binary::lack_of_memory()
            && !self.has_warned_of_memory
        {
            self.has_warned_of_memory = true;
            say(&format!("warning: {warning}"));
        }
        let ends_pass =
            is_first(self.jobs, &task) && self.untried.remove(&task.job) && self.untried.is_empty();
        if ends_pass
            && self.is_long(task)
            && let Err(failure) = self.conclude_first_pass()
        {
            say(&format!("warning: the first pass has no report: {failure}"));
        }
        Ok(())
    }

    fn enough(&self) -> bool {
        self.fail_fast && self.failed > 0 || self.budget.is_some_and(Budget::is_over)
    }

    /// With `--fail-fast`, the set of runs before the first failure must not depend on the number of threads.
    fn in_order(&self) -> bool {
        self.fail_fast
    }
}

/// Estimates the number of operations in one run of a job. The time that a run takes is nearly proportional to it.
fn work(job: &Job) -> f64 {
    /// A drill that ends when the deployment is whole takes about as long as this many, whatever its `duration` allows.
    const UNTIL_WHOLE: f64 = 1_000.0;
    let scenario = &job.loaded.scenario;
    let load = job.loaded.scenario.workload.load();
    let per_second = |interval: Duration| 1.0 / interval.as_secs_f64().max(1e-3);
    let rate = per_second(load.rate.interval()) + per_second(scenario.probe.every.0);
    if load.until_whole.is_some() { UNTIL_WHOLE } else { scenario.duration.0.as_secs_f64() * rate }
}

/// Formats a failed run for display while other runs are still in progress.
fn failure(line: &RunLine) -> String {
    let broken = line.failures.iter().filter_map(|text| Symptom::of(text));
    let symptoms = Vec::from_iter(broken.chain(line.measurement.stuck.then_some(Symptom::Outage)));
    let cause = Cause::of(line.seed, &line.clues, &symptoms);
    let what =
        printable(&format!("failed  {} seed {}: {}", line.scenario, line.seed, line.failures.join("; ")));
    match cause.clues.is_empty() {
        true => what,
        false => format!("{what}\n  cause {}", printable(&cause.sentences().join(" "))),
    }
}
