//! Measures changes on the real programs.
//!
//! Runs are expensive, so a change is first tried on the failed runs that it should help. Only the best one is then run with all
//! scenarios and seeds, which also shows what it makes worse. The next change is sought among the failures that remain.

use super::files::{CopyError, Files};
use super::{Candidate, expects_damage, fitting_changes, step_of};
use crate::backends::activity;
use crate::campaign::{Interrupt, Job, judge, line_without_digest, spread};
use crate::cli::support::progress::{self, ProgressBar};
use firedrill_checkers::CompactSort;
use firedrill_reports::cover::advice::{harm, helps};
use firedrill_reports::cover::listed;
use firedrill_reports::result::cover::{Advice, Figures};
use firedrill_reports::result::{Campaign, ScenarioResult};
use firedrill_reports::text::printable;
use firedrill_servers::edit::Located;
use std::sync::Mutex;
use std::sync::atomic::Ordering;

const STEPS_MAX: usize = 3;
/// A change is first tried on this many scenarios.
const TRIED_ON_MAX: usize = 2;

/// Returns `None` if the user interrupted the search.
pub(super) fn advice(
    files: Files,
    jobs: &[Job],
    campaign: &Campaign,
    threads: usize,
    interrupt: &Interrupt,
) -> Option<Advice> {
    let mut advice = Advice::default();
    advice.on_real_programs = true;
    let mut kept = Vec::new();
    let mut results = Vec::new();
    for (job, result) in jobs.iter().zip(&campaign.scenarios).filter(|(job, _)| !expects_damage(job)) {
        if Figures::of(result).inconclusive {
            advice.inconclusive.push(result.summary.name.clone());
        } else {
            kept.push(job.clone());
            results.push(result.clone());
        }
    }
    advice.today = figures(&results);
    advice.runs = results.iter().map(|it| it.summary.runs).max().unwrap_or(0);
    let mut search = Search {
        original: files.clone(),
        files,
        jobs: kept,
        results,
        advice,
        seen: Vec::new(),
        unmeasured: 0,
        threads,
        interrupt,
    };
    activity::unless_stopped(|| while search.advice.steps.len() < STEPS_MAX && search.step() {})?;
    (!interrupt.load(Ordering::Relaxed)).then(|| search.finish())
}

fn figures(results: &[ScenarioResult]) -> Vec<Figures> {
    results.iter().map(Figures::of).collect()
}

/// Somewhat longer outages that stay within their limits must not outweigh a cure. The table of effects still shows them.
fn is_worth_it(before: &[Figures], after: &[Figures]) -> bool {
    let mut after = after.to_vec();
    before.iter().zip(&mut after).filter(|(a, b)| a.met && b.met).for_each(|(a, b)| b.outage = a.outage);
    helps(before, &after)
}

struct Search<'a> {
    original: Files,
    /// The files with the changes that were chosen, and the results of `jobs` with those files.
    files: Files,
    jobs: Vec<Job>,
    results: Vec<ScenarioResult>,
    advice: Advice,
    /// The changes that were chosen or rejected.
    seen: Vec<String>,
    /// The number of those with which no scenario could run.
    unmeasured: usize,
    threads: usize,
    interrupt: &'a Interrupt,
}

/// A change that has helped on the runs that were tried.
struct Promising {
    candidate: Candidate,
    files: Files,
    /// The jobs that read the changed copies of the files.
    jobs: Vec<Job>,
    /// The folder of those copies, which is deleted when this is dropped.
    folder: tempfile::TempDir,
    gain: f64,
}

impl Search<'_> {
    fn candidates(&self) -> Vec<Candidate> {
        let mut all =
            fitting_changes(self.jobs.iter().zip(self.results.iter().map(|result| &result.summary)));
        all.retain(|it| !self.seen.contains(&it.advice.change));
        // A scenario that passes with a loss is worth a change too, but the failed ones come first.
        all.iter_mut()
            .for_each(|it| it.scenarios.compact_sort_by_key(|at| self.results[*at].summary.cause.is_none()));
        if all.iter().any(|it| self.has_failure(it) && matches!(self.files.locate(it), Located::Lines(_))) {
            all.retain(|it| self.has_failure(it));
        }
        all
    }

    fn has_failure(&self, candidate: &Candidate) -> bool {
        self.results[candidate.scenarios[0]].summary.cause.is_some()
    }

    /// Tries the candidates, and takes the best one that helps on all scenarios. Returns whether anything was left to try.
    fn step(&mut self) -> bool {
        let tried = self.seen.len();
        let mut promising: Vec<Promising> =
            self.candidates().into_iter().filter_map(|candidate| self.try_out(candidate)).collect();
        promising.compact_sort_by(|a, b| b.gain.total_cmp(&a.gain));
        for Promising { candidate, files, jobs, folder: _kept_for_the_runs, .. } in promising {
            let change = &candidate.advice.change;
            progress::say(&format!("advice: running all scenarios with this change: {}", printable(change)));
            let Some(results) = self.run(&jobs) else { return false };
            let before = figures(&self.results);
            let after = figures(&results);
            if is_worth_it(&before, &after) {
                let lines = candidate.step(Some(&self.original)).unwrap_or_default().lines;
                let mut step = step_of(&candidate.advice, after);
                step.lines = lines;
                self.advice.steps.push(step);
                self.seen.push(change.clone());
                self.files = files;
                self.results = results;
                return true;
            }
            let worse: Vec<&String> =
                before.iter().zip(&after).filter(|(a, b)| a.met && !b.met).map(|(a, _)| &a.name).collect();
            let why = match worse.is_empty() {
                true => "Over all scenarios, it did not help clearly".to_owned(),
                false => format!("It helped in one place, but {} then did not pass", listed(&worse)),
            };
            self.reject(&candidate, &why);
        }
        self.seen.len() > tried && !self.interrupt.load(Ordering::Relaxed)
    }

    /// Runs a change with one seed of at most [`TRIED_ON_MAX`] scenarios, and returns it if it helps there. A change
    /// that cannot run or does not help is recorded as rejected. One that has no lines in the files, or is interrupted,
    /// returns `None` without a record.
    fn try_out(&mut self, candidate: Candidate) -> Option<Promising> {
        let Located::Lines(changes) = self.files.locate(&candidate) else { return None };
        progress::say(&format!("advice: trying this change: {}", printable(&candidate.advice.change)));
        let files = self.files.with(&changes);
        let (folder, jobs) = match files.jobs(&self.jobs) {
            Ok(copies) => copies,
            Err(why) => {
                self.reject_as_unmeasured(&candidate, &why);
                return None;
            }
        };
        let chosen = &candidate.scenarios[..candidate.scenarios.len().min(TRIED_ON_MAX)];
        let worst_run = |at: &usize| {
            let summary = &self.results[*at].summary;
            let seed =
                summary.cause.as_ref().map(|cause| cause.seed.0).or(self.jobs[*at].seeds.first().copied());
            Job { seeds: Vec::from_iter(seed), ..jobs[*at].clone() }
        };
        let after = figures(&self.run(&Vec::from_iter(chosen.iter().map(worst_run)))?);
        let before: Vec<Figures> = chosen.iter().map(|at| Figures::of(&self.results[*at])).collect();
        if !is_worth_it(&before, &after) {
            let names = listed(&Vec::from_iter(before.iter().map(|it| &it.name)));
            self.reject(&candidate, &format!("It did not help in {names}"));
            return None;
        }
        let gain = (harm(&before) - harm(&after)) * candidate.scenarios.len() as f64 / chosen.len() as f64;
        Some(Promising { candidate, files, jobs, folder, gain })
    }

    /// Records that no scenario can run with a change. The advice quotes the first sentence of the error.
    fn reject_as_unmeasured(&mut self, candidate: &Candidate, error: &CopyError) {
        let change = &candidate.advice.change;
        let why = error.to_string();
        let first = why.lines().next().unwrap_or_default();
        let first = first.split(". ").next().unwrap_or_default().trim_end_matches([':', '.']);
        let logs = match error {
            CopyError::Import { logs: Some(folder), .. } => {
                format!(" The log of each container is in {folder}/NAME.log.")
            }
            _ => String::new(),
        };
        // The reader may still make a change that could not be measured.
        let rollout = step_of(&candidate.advice, Vec::new()).rollout_in_words();
        let rollout = rollout.map(|text| format!(" {text}")).unwrap_or_default();
        self.advice
            .rejected
            .push(format!("Could not be measured: {change} With it, {first}.{logs}{rollout}"));
        self.seen.push(change.clone());
        self.unmeasured += 1;
    }

    fn reject(&mut self, candidate: &Candidate, why: &str) {
        self.seen.push(candidate.advice.change.clone());
        self.advice.rejected.push(format!("Tried, and not recommended: {} {why}.", candidate.advice.change));
    }

    /// Returns `None` after an interrupt.
    fn run(&self, jobs: &[Job]) -> Option<Vec<ScenarioResult>> {
        let tasks: Vec<(&Job, u64)> =
            jobs.iter().flat_map(|job| job.seeds.iter().map(move |seed| (job, *seed))).collect();
        let bar = Mutex::new(ProgressBar::new(tasks.len() as f64));
        let lines = spread(&tasks, self.threads.max(1), |(job, seed)| {
            let line = (!self.interrupt.load(Ordering::Relaxed)).then(|| line_without_digest(job, *seed));
            bar.lock()
                .expect("no thread panics while holding the lock")
                .advance(1.0, || "measuring a change".to_owned());
            line
        });
        let mut lines = lines.into_iter();
        jobs.iter()
            .map(|job| Some(judge(job, lines.by_ref().take(job.seeds.len()).collect::<Option<_>>()?)))
            .collect()
    }

    fn finish(mut self) -> Advice {
        let left = self.candidates().into_iter().filter(|it| self.files.locate(it) == Located::Nowhere);
        self.advice.untested = left.filter_map(|it| it.step(None)).take(super::CANDIDATES_MAX).collect();
        self.advice.tried = (self.seen.len() - self.unmeasured) as u64;
        self.advice
    }
}
