//! Stores the results of a campaign as they arrive, and tells the user what is known so far.

use crate::budget::Budget;
use crate::console::details;
use crate::console::log;
use crate::console::progress::{ProgressBar, mention, say};
use crate::exit::Failure;
use crate::inputs::backend as real;
use crate::results::conclude::{judge_campaign, write_campaign};
use crate::risks::accept;
use firedrill_engine::campaign::{Job, Progress, Runs, Selection, Store, Task};
use firedrill_reports::result::cause::{Cause, Symptom};
use firedrill_reports::result::cover::Cover;
use firedrill_reports::result::{RunLine, Verdict};
use firedrill_reports::text::{Style, count, harmless, plural, printable};
use firedrill_systems::backends::binary;
use indicatif::HumanDuration;
use std::collections::BTreeSet;
use std::time::Duration;

/// The time that a campaign will take is estimated from this many runs.
const ESTIMATE_AFTER: usize = 3;
/// Models that have less work left than this go straight to their result, without messages on the way.
const LONG_WAIT: Duration = Duration::from_secs(20);
/// About this part of the optional seeds that depend on their start will run.
const SHARE_OF_UNDECIDED: f64 = 0.15;

/// Receives the result of each run. The *first pass* of a campaign is the first seed of every job. These runs come
/// first, so that the user soon has a provisional result for each scenario.
pub(super) struct Collector<'a> {
    jobs: &'a [Job],
    tasks: &'a [Task],
    /// Decides which of the tasks run. Without it, all do.
    selection: Option<&'a dyn Selection>,
    runs: &'a mut Runs,
    store: Option<&'a Store>,
    cover: &'a Cover,
    fail_fast: bool,
    /// The time limit of `--for`. It is set only while the seeds that it adds are running.
    budget: Option<&'a Budget>,
    /// The number of runs that are known to be needed, and that of the tasks which the selection has not decided yet.
    runs_planned: usize,
    runs_undecided: usize,
    work_done: f64,
    runs_done: usize,
    runs_failed: usize,
    tasks_in_first_pass: usize,
    /// The jobs whose first seed has no result yet. The first pass is over when none is left.
    jobs_in_first_pass: BTreeSet<usize>,
    jobs_with_printed_failure: BTreeSet<usize>,
    has_warned_of_memory: bool,
    /// Dropping the collector removes this bar from the terminal.
    bar: ProgressBar,
    /// The estimated work of one run of each job.
    work_per_run: Vec<f64>,
    /// The accepted risks of each job. A run that they may cover does not count as failed here.
    accepted: Vec<accept::Accepted>,
}

fn has_first_seed(jobs: &[Job], task: &Task) -> bool {
    jobs[task.job].seeds.first() == Some(&task.seed)
}

impl<'a> Collector<'a> {
    /// Creates a collector for `tasks`, and shows its progress bar. A job whose first seed is not among the tasks, as
    /// after `--resume`, is no part of the first pass.
    pub(super) fn new(
        jobs: &'a [Job],
        tasks: &'a [Task],
        runs: &'a mut Runs,
        store: Option<&'a Store>,
        cover: &'a Cover,
        fail_fast: bool,
    ) -> Self {
        if cover.are_drills {
            details::expect_drills();
        }
        let work_per_run: Vec<f64> = jobs.iter().map(estimate_work).collect();
        let total_work = tasks.iter().map(|task| work_per_run[task.job]).sum();
        let last_of_first_pass = tasks.iter().rposition(|task| has_first_seed(jobs, task));
        Collector {
            jobs,
            tasks,
            selection: None,
            runs,
            store,
            cover,
            fail_fast,
            budget: None,
            runs_planned: tasks.len(),
            runs_undecided: 0,
            work_done: 0.0,
            runs_done: 0,
            runs_failed: 0,
            tasks_in_first_pass: last_of_first_pass.map_or(0, |last| last + 1),
            jobs_in_first_pass: tasks
                .iter()
                .filter(|task| has_first_seed(jobs, task))
                .map(|task| task.job)
                .collect(),
            jobs_with_printed_failure: BTreeSet::new(),
            has_warned_of_memory: false,
            bar: ProgressBar::saying(total_work, format!("0 of {}", plural(tasks.len() as u64, "run"))),
            work_per_run,
            accepted: jobs.iter().map(accept::Accepted::of).collect(),
        }
    }

    /// Lets the progress count only the tasks that `selection` wants, whose number grows during the campaign.
    pub(super) fn with_selection(mut self, selection: &'a dyn Selection) -> Self {
        self.selection = Some(selection);
        self.count_selected_tasks();
        let planned = runs_in_words(self.runs_planned, self.runs_undecided);
        self.bar = ProgressBar::saying(self.bar.total(), format!("0 of {planned}"));
        self
    }

    /// Counts the runs that the selection wants so far, and renews the estimate of the remaining work.
    fn count_selected_tasks(&mut self) {
        let Some(selection) = self.selection else { return };
        self.runs_planned = 0;
        self.runs_undecided = 0;
        let mut work = 0.0;
        for task in self.tasks {
            match selection.decision(*task) {
                Some(true) => {
                    self.runs_planned += 1;
                    work += self.work_per_run[task.job];
                }
                Some(false) => {}
                None => {
                    self.runs_undecided += 1;
                    work += SHARE_OF_UNDECIDED * self.work_per_run[task.job];
                }
            }
        }
        self.bar.expect(work - self.work_done);
    }

    /// Returns the number of tasks up to the last one that has the first seed of its job.
    pub(super) fn tasks_in_first_pass(&self) -> usize {
        self.tasks_in_first_pass
    }

    pub(super) fn runs_done(&self) -> usize {
        self.runs_done
    }

    /// Accepts further runs after the planned ones, until the time is up.
    pub(super) fn continue_within(&mut self, budget: &'a Budget) {
        self.budget = Some(budget);
    }

    /// Whether the final result is so far away that the user wants to hear what is known so far.
    fn is_end_far_away(&self, task: Task) -> bool {
        if self.enough() {
            return false;
        }
        if self.budget.is_some() {
            return true;
        }
        let is_slow = self.jobs[task.job].backend.has_programs() || self.bar.time_left() > LONG_WAIT;
        is_slow && self.runs_done < self.runs_planned + self.runs_undecided
    }

    fn advance_bar(&mut self, task: Task) {
        let done = self.runs_done;
        let failed = self.runs_failed;
        self.count_selected_tasks();
        self.work_done += self.work_per_run[task.job];
        self.bar.advance(self.work_per_run[task.job], || match self.budget {
            Some(_) => {
                format!("{}, {failed} failed; new seeds until the time is up", plural(done as u64, "run"))
            }
            None => format!(
                "{} of {}, {failed} failed",
                count(done as u64),
                runs_in_words(self.runs_planned, self.runs_undecided)
            ),
        });
    }

    /// Prints only the first failure of each job, because the later ones mostly repeat it.
    fn print_first_failure(&mut self, task: Task, line: &RunLine) {
        let is_first = self.jobs_with_printed_failure.insert(task.job);
        if is_first {
            // The results of drills state each cause once.
            let has_cause = !self.cover.are_drills || log::is_verbose();
            mention(&harmless(&describe_failure(line, has_cause), Style::Plain));
        }
    }

    fn print_time_left(&self) {
        let runs = plural((self.runs_planned - self.runs_done) as u64, "run");
        let time = HumanDuration(self.bar.time_left());
        let further = if self.runs_undecided > 0 { " and some further seeds" } else { "" };
        mention(&format!("progress: the remaining {runs}{further} will take about {time}"));
    }

    fn warn_once_of_lacking_memory(&mut self) {
        if !self.has_warned_of_memory
            && let Some(warning) = binary::lack_of_memory()
        {
            self.has_warned_of_memory = true;
            say(&format!("warning: {warning}"));
        }
    }

    /// Counts a finished task towards the first pass, and returns whether it was the last one of that pass.
    fn count_for_first_pass(&mut self, task: Task) -> bool {
        if !has_first_seed(self.jobs, &task) {
            return false;
        }
        let was_awaited = self.jobs_in_first_pass.remove(&task.job);
        was_awaited && self.jobs_in_first_pass.is_empty()
    }

    /// Prints how many scenarios have passed so far. With `--out`, it also writes a provisional report, which stays if
    /// the command is killed. The verdict of that report is at best inconclusive.
    fn conclude_first_pass(&mut self) -> Result<(), Failure> {
        // A scenario's `min_runs` is for all its seeds.
        let jobs = Vec::from_iter(self.jobs.iter().map(|job| Job { own_seeds: false, ..job.clone() }));
        let mut campaign = judge_campaign(&jobs, self.runs, None)?;
        let passed = campaign.scenarios.iter().filter(|result| result.summary.verdict == Verdict::Ok).count();
        let noun = if self.cover.are_drills { "drill" } else { "scenario" };
        let mut message =
            format!("first pass: {passed} of {} passed with one seed", plural(jobs.len() as u64, noun));
        if let Some(store) = self.store {
            campaign.heading = vec![format!("The {message}. The final report will replace this one.")];
            // One seed can show a failure, but proves no pass.
            campaign.exit = Some(campaign.verdict().worst(Verdict::Inconclusive).exit());
            campaign.cover = self.cover.clone();
            campaign.partial = true;
            write_campaign(store, &campaign.reproducible())?;
            store.mark_as_provisional();
            message += &format!("; until the end, see {}", store.folder().join("report.html").display());
        }
        let time_left = HumanDuration(self.bar.time_left());
        let rest = match self.selection {
            Some(_) => "drills that depend on timing get more seeds".to_owned(),
            None => format!("the other seeds take about {time_left}"),
        };
        mention(&printable(&format!("{message}; {rest}")));
        Ok(())
    }
}

impl Progress for Collector<'_> {
    /// Stores and counts the result of one run. During a long campaign, it also prints each job's first failure, the
    /// time left, and the result of the first pass. A failed run is no error, unless its processes could not start on
    /// the backend docker or tcp.
    fn done(&mut self, task: Task, line: RunLine) -> std::io::Result<()> {
        real::must_have_started_if_real_time(&line).map_err(std::io::Error::other)?;
        self.runs.append(task.job, &line)?;

        self.runs_done += 1;
        let has_failed = line.failed() && !self.accepted[task.job].may_cover(&self.jobs[task.job], &line);
        if has_failed {
            self.runs_failed += 1;
        }
        let has_ended_first_pass = self.count_for_first_pass(task);
        self.advance_bar(task);

        let is_end_far_away = self.is_end_far_away(task);
        if is_end_far_away && has_failed {
            self.print_first_failure(task, &line);
        }
        if is_end_far_away && self.runs_done == ESTIMATE_AFTER && self.runs_done < self.runs_planned {
            self.print_time_left();
        }
        self.warn_once_of_lacking_memory();
        // The campaign continues without this report, because the final one may still succeed.
        if is_end_far_away
            && has_ended_first_pass
            && let Err(failure) = self.conclude_first_pass()
        {
            say(&format!("warning: the first pass has no report: {failure}"));
        }
        Ok(())
    }

    fn enough(&self) -> bool {
        (self.fail_fast && self.runs_failed > 0) || self.budget.is_some_and(Budget::is_over)
    }

    /// With `--fail-fast`, the set of runs before the first failure must not depend on the number of threads.
    fn in_order(&self) -> bool {
        self.fail_fast
    }
}

/// Words the number of planned runs, which is only a lower bound while some tasks are undecided.
fn runs_in_words(planned: usize, undecided: usize) -> String {
    let runs = plural(planned as u64, "run");
    if undecided > 0 { format!("at least {runs}") } else { runs }
}

/// Estimates the number of operations in one run of a job. The time that a run takes is nearly proportional to it.
fn estimate_work(job: &Job) -> f64 {
    /// A drill that ends when the deployment is healthy takes about as long as this many, whatever its `duration` allows.
    const OPERATIONS_UNTIL_HEALTHY: f64 = 1_000.0;
    let scenario = &job.loaded.scenario;
    let load = scenario.workload.load();
    if load.until_whole.is_some() {
        return OPERATIONS_UNTIL_HEALTHY;
    }
    let per_second = |interval: Duration| 1.0 / interval.as_secs_f64().max(1e-3);
    let rate = per_second(load.rate.interval()) + per_second(scenario.probe.every.0);
    scenario.duration.0.as_secs_f64() * rate
}

/// Formats a failed run for display while other runs are still in progress.
fn describe_failure(line: &RunLine, has_cause: bool) -> String {
    let mut symptoms: Vec<Symptom> = line.failures.iter().filter_map(|text| Symptom::of(text)).collect();
    if line.measurement.stuck {
        symptoms.push(Symptom::Outage);
    }
    let cause = Cause::of(line.seed, &line.clues, &symptoms);
    let unmet = Vec::from_iter(line.failures.iter().map(|it| firedrill_reports::explained_expectation(it)))
        .join("; ");
    let mut text = printable(&format!("failed  {} seed {}: not met: {unmet}", line.scenario, line.seed));
    if has_cause && !cause.clues.is_empty() {
        text += &format!("\n  cause {}", printable(&cause.sentences().join(" ")));
    }
    text
}
