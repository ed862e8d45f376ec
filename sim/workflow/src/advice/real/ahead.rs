//! Makes the runs of the search on all cores. The search asks for one trial after another, so idle cores make the ones that it expects next.
//!
//! A run is a function of its scenario, and the search pays for a trial only when it asks for it. So no result depends on the number of cores.

use super::super::rehearsal::{Rollout, Version, rehearse};
use super::super::search::{Change, Trial, TrialKind};
use super::copies::{Copies, Unrunnable, Written};
use firedrill_engine::backends::starts;
use firedrill_engine::campaign::{Job, judge, run_with_line, spread};
use firedrill_engine::run::{Detail, Limits};
use firedrill_reports::result::{RunLine, ScenarioResult};
use firedrill_systems::backends::binary::reserve_discovery;
use std::collections::BTreeMap;

/// Each version is a copy of the user's files, so only this many are written at once, and kept unused.
const COPIES_MAX: usize = 4;

/// The work that was done before the search has asked for it.
#[derive(Default)]
pub(super) struct Ahead {
    copies: BTreeMap<Vec<Change>, Result<Written, Unrunnable>>,
    runs: Vec<(Run, RunLine)>,
    expected_rehearsal: Option<Vec<Change>>,
    rollouts: BTreeMap<Vec<Change>, Rollout>,
}

/// A job with one seed.
#[derive(Clone)]
struct Run {
    job: Job,
    limits: Option<Limits>,
}

impl Run {
    fn all_of(job: &Job, limits: Option<Limits>) -> impl Iterator<Item = Run> {
        job.seeds.iter().map(move |seed| Run { job: Job { seeds: vec![*seed], ..job.clone() }, limits })
    }
}

impl PartialEq for Run {
    fn eq(&self, other: &Run) -> bool {
        (&self.job.loaded.path, &self.job.seeds, self.limits, &self.job.loaded.scenario)
            == (&other.job.loaded.path, &other.job.seeds, other.limits, &other.job.loaded.scenario)
    }
}

enum Done {
    Run(Box<RunLine>),
    Rehearsal(Rollout),
}

impl Ahead {
    pub(super) fn take_copies(&mut self, made: &[Change]) -> Option<Result<Written, Unrunnable>> {
        self.copies.remove(made)
    }

    pub(super) fn jobs(&self, made: &[Change]) -> Option<&[Job]> {
        Some(&self.copies.get(made)?.as_ref().ok()?.1)
    }

    /// Lets the rehearsal of this version run beside the next drills.
    pub(super) fn expect_rehearsal(&mut self, made: &[Change]) {
        self.expected_rehearsal = (!self.rollouts.contains_key(made)).then(|| made.to_vec());
    }

    fn has(&self, run: &Run) -> bool {
        self.runs.iter().any(|(own, _)| own == run)
    }

    fn take(&mut self, run: &Run) -> Option<RunLine> {
        let at = self.runs.iter().position(|(own, _)| own == run)?;
        Some(self.runs.swap_remove(at).1)
    }
}

impl Copies<'_> {
    /// Makes a trial for each core, if the first one still needs a run.
    pub(super) fn run_ahead(&mut self, mut trials: Vec<Trial>) {
        let threads = self.request.threads;
        if threads < 2 || self.is_interrupted() || !trials.first().is_some_and(|it| self.is_open(it)) {
            return;
        }
        let mut seen = Vec::new();
        trials.retain(|it| {
            let seed = if let TrialKind::FurtherSeed(seed) = it.kind { seed } else { 0 };
            let is_new = !seen.contains(&(it.made.clone(), it.drill, seed));
            seen.push((it.made.clone(), it.drill, seed));
            is_new && self.is_open(it)
        });
        trials.truncate(threads);

        let versions = BTreeMap::from_iter(trials.iter().rev().map(|it| (&it.made, it.drill)));
        if self.ahead.copies.len() > COPIES_MAX {
            self.ahead.copies.retain(|made, _| versions.contains_key(made));
        }
        let is_missing = |(made, _): &(&Vec<Change>, usize)| {
            !made.is_empty() && self.jobs(made).is_none() && self.ahead.jobs(made).is_none()
        };
        let missing = Vec::from_iter(versions.into_iter().filter(is_missing).take(COPIES_MAX));
        let written = spread(&missing, threads, |(made, drill)| {
            self.write(made).inspect(|(_, jobs)| {
                jobs.get(*drill).into_iter().for_each(|job| reserve_discovery(&job.loaded.scenario))
            })
        });
        // Any other error may be one of the host, which the search need not meet.
        let counts =
            |(_, it): &(_, Result<_, Unrunnable>)| it.as_ref().err().is_none_or(|it| it.is_failed_start);
        self.ahead
            .copies
            .extend(missing.into_iter().map(|(made, _)| made.clone()).zip(written).filter(counts));
        self.make(trials.iter().filter_map(|it| self.runs_of(it)).flatten().collect());
    }

    fn is_open(&self, trial: &Trial) -> bool {
        let Trial { made, drill, kind } = trial;
        let is_known = match kind {
            TrialKind::FurtherSeed(seed) => self.has_further_seed(made, *drill, *seed),
            _ => made.is_empty() || self.result(made, *drill).is_some(),
        };
        let cannot_run =
            self.error(made).is_some() || self.ahead.copies.get(made).is_some_and(Result::is_err);
        !is_known
            && !cannot_run
            && self.runs_of(trial).is_none_or(|runs| !runs.iter().all(|it| self.ahead.has(it)))
    }

    /// Returns `None` if the copies of its version do not exist.
    fn runs_of(&self, Trial { made, drill, kind }: &Trial) -> Option<Vec<Run>> {
        let mut job = self.written_job(made, *drill)?;
        let mut limits = None;
        match kind {
            TrialKind::Plain => {}
            TrialKind::Guess(before) => limits = self.limits_after(before, *drill),
            TrialKind::FurtherSeed(seed) => job.seeds = vec![self.drills.further_seed(*drill, *seed)],
        }
        Some(Run::all_of(&job, limits).collect())
    }

    /// Makes those of the runs that are not made yet, and an expected rehearsal if a core is left for it.
    fn make(&mut self, mut runs: Vec<Run>) {
        runs.retain(|run| !self.ahead.has(run));
        // Drills with the same first fault share a snapshot at its end, if they follow each other.
        starts::expect_runs_of(runs.iter().map(|run| &run.job.loaded.scenario));
        let mut by_fault = BTreeMap::<_, Vec<Run>>::new();
        for run in runs {
            by_fault.entry(starts::first_fault(&run.job.loaded.scenario)).or_default().push(run);
        }
        let threads = self.request.threads.max(1);
        let rehearsed =
            self.ahead.expected_rehearsal.take().filter(|made| threads > 1 && self.jobs(made).is_some());
        // The rehearsal is the longest task, so it begins first.
        let tasks =
            Vec::from_iter(rehearsed.iter().map(|_| None).chain(by_fault.into_values().flatten().map(Some)));
        let done = spread(&tasks, threads, |task| match task {
            _ if self.is_interrupted() => None,
            None => self.rehearse_written(rehearsed.as_ref()?).map(Done::Rehearsal),
            Some(Run { job, limits }) => {
                self.show_progress();
                let detail = Detail { no_digest: true, limits: *limits, ..Detail::default() };
                Some(Done::Run(run_with_line(job, job.seeds[0], detail).1.into()))
            }
        });
        for (task, done) in tasks.into_iter().zip(done) {
            match done {
                Some(Done::Run(line)) => self.ahead.runs.extend(task.zip(Some(*line))),
                Some(Done::Rehearsal(it)) => self.ahead.rollouts.extend(rehearsed.clone().zip(Some(it))),
                None => {}
            }
        }
    }

    /// Returns `None` after an interrupt.
    pub(super) fn run_jobs(&mut self, jobs: &[Job], limits: Option<Limits>) -> Option<Vec<ScenarioResult>> {
        self.make(jobs.iter().flat_map(|job| Run::all_of(job, limits)).collect());
        let result = |job: &Job| {
            let lines = Run::all_of(job, limits).map(|run| self.ahead.take(&run)).collect::<Option<_>>()?;
            Some(judge(job, lines))
        };
        jobs.iter().map(result).collect()
    }

    /// Returns `None` after an interrupt.
    pub(super) fn rehearse(&mut self, patch: &[Change]) -> Option<Rollout> {
        if patch.is_empty() {
            return Some(Rollout::default());
        }
        self.prepare(patch);
        self.ahead.expected_rehearsal = None;
        self.ahead.rollouts.remove(patch).or_else(|| self.rehearse_written(patch))
    }

    fn rehearse_written(&self, patch: &[Change]) -> Option<Rollout> {
        let changes = Vec::from_iter(patch.iter().map(|change| &self.changes[*change]));
        let Some((files, jobs)) = self.files(patch).zip(self.jobs(patch)) else {
            return Some(Rollout::unrehearsed(
                &changes,
                self.error(patch).map_or("", |error| &error.message),
            ));
        };
        let before = Version { files: &self.original, jobs: self.drills.given() };
        rehearse(&changes, before, Version { files: &files, jobs }, self.request.interrupt)
    }
}
