//! Finds the changes of settings that help a campaign most, by running its scenarios on the model with each change.
//!
//! Changes interact, so the search is greedy. It takes the best change, applies it, and looks for the best of the
//! remaining ones.

use super::changes::Change;
use super::step_of;
use crate::console::progress::ProgressBar;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Interrupt, Job, judge, line_without_digest, spread};

use firedrill_reports::cover::advice::{harm, helps};
use firedrill_reports::result::cover::{Advice, Figures};
use firedrill_reports::text::printable;
use std::sync::Mutex;
use std::sync::atomic::Ordering;

const STEPS_MAX: usize = 3;

/// Seeds of each scenario on which the candidates are ranked.
const SEEDS_TO_RANK: usize = 3;

/// Seeds of each scenario on which a chosen change is measured.
const SEEDS_TO_MEASURE: usize = 20;

/// Says before the runs that there will be no advice, if that is known already.
pub(super) fn announce(jobs: &[Job]) {
    let (_, changes, advice) = prepared(jobs);
    if changes.is_empty() {
        eprintln!("note: --advise has nothing to measure. {}", printable(&advice.method()));
    }
}

/// Returns the jobs that the model can decide, the changes that apply to them, and advice that names the other jobs.
fn prepared(jobs: &[Job]) -> (Vec<Job>, Vec<Change>, Advice) {
    let is_decidable = |job: &Job| {
        job.loaded.scenario.not_simulated.is_empty() && job.loaded.scenario.system.stand_in().is_none()
    };
    let (jobs, others): (Vec<Job>, Vec<Job>) = jobs.iter().filter_map(on_the_model).partition(is_decidable);
    let advice = Advice {
        inconclusive: others.into_iter().map(|job| job.loaded.scenario.name).collect(),
        ..Advice::default()
    };
    let changes = applicable(&jobs);
    (jobs, changes, advice)
}

fn applicable(jobs: &[Job]) -> Vec<Change> {
    Change::all().filter(|change| applied(change, jobs).is_some()).collect()
}

/// Returns `None` if the user interrupted the search.
pub(super) fn advice(jobs: &[Job], threads: usize, interrupt: &Interrupt) -> Option<Advice> {
    let (all, changes, mut advice) = prepared(jobs);
    if changes.is_empty() {
        return Some(advice);
    }
    let search = Search { threads, interrupt, bar: Mutex::new(ProgressBar::new(0.0)) };
    let mut jobs = Vec::new();
    for (figures, job) in search.measure(&all, SEEDS_TO_MEASURE)?.into_iter().zip(all) {
        if figures.inconclusive {
            advice.inconclusive.push(figures.name);
        } else {
            advice.today.push(figures);
            jobs.push(job);
        }
    }
    let mut left = applicable(&jobs);
    advice.tried = left.len() as u64;
    advice.runs = jobs.iter().map(|job| job.seeds.len() as u64).max().unwrap_or(0);
    while advice.steps.len() < STEPS_MAX {
        let before = advice.steps.last().map_or(&advice.today, |step| &step.scenarios);
        let mut best = None;
        for (change, changed) in search.ranked(&left, &jobs)? {
            let figures = search.measure(&changed, SEEDS_TO_MEASURE)?;
            if helps(before, &figures) {
                best = Some((change, changed, figures));
                break;
            }
        }
        let Some((change, changed, figures)) = best else { break };
        advice.steps.push(step_of(change.advice, figures));
        left.retain(|other| !other.advice.is_alternative_to(change.advice));
        jobs = changed;
    }
    Some(advice)
}

/// The job on the kernel, if its system has a model. Expectations that require damage are left out, since advice should remove it.
fn on_the_model(job: &Job) -> Option<Job> {
    let mut job = Job { backend: Backend::Kernel, own_seeds: false, ..job.clone() };
    Backend::Kernel.check_support(&job.loaded.scenario).ok()?;
    job.seeds.truncate(SEEDS_TO_MEASURE);
    // A campaign on real programs often has one or two seeds, on which a useless change can look like a cure.
    let more: Vec<u64> =
        (1..).filter(|seed| !job.seeds.contains(seed)).take(SEEDS_TO_MEASURE - job.seeds.len()).collect();
    job.seeds.extend(more);
    job.loaded.scenario.expect.retain(|expectation| !expectation.is_lower_bound());
    Some(job)
}

/// The jobs with this change, or `None` if it applies to none of them.
fn applied(change: &Change, jobs: &[Job]) -> Option<Vec<Job>> {
    let changed: Vec<_> = jobs.iter().map(|job| change.apply(&job.loaded.scenario)).collect();
    changed.iter().any(Option::is_some).then(|| {
        let with = |(job, loaded): (&Job, Option<_>)| Job {
            loaded: loaded.unwrap_or_else(|| job.loaded.clone()),
            ..job.clone()
        };
        jobs.iter().zip(changed).map(with).collect()
    })
}

struct Search<'a> {
    threads: usize,
    interrupt: &'a Interrupt,
    bar: Mutex<ProgressBar>,
}

impl Search<'_> {
    /// The changes that help on a few seeds, the best first, each with its jobs.
    fn ranked(&self, changes: &[Change], jobs: &[Job]) -> Option<Vec<(Change, Vec<Job>)>> {
        let before = self.measure(jobs, SEEDS_TO_RANK)?;
        let mut ranked = Vec::new();
        for (change, changed) in changes.iter().filter_map(|change| Some((*change, applied(change, jobs)?))) {
            let after = self.measure(&changed, SEEDS_TO_RANK)?;
            if helps(&before, &after) {
                ranked.push((harm(&after), change, changed));
            }
        }
        ranked.compact_sort_by(|a, b| a.0.total_cmp(&b.0));
        Some(ranked.into_iter().map(|(_, change, changed)| (change, changed)).collect())
    }

    /// The figures of each job over its first seeds, or `None` after an interrupt.
    fn measure(&self, jobs: &[Job], seeds: usize) -> Option<Vec<Figures>> {
        let tasks: Vec<(&Job, u64)> =
            jobs.iter().flat_map(|job| job.seeds.iter().take(seeds).map(move |seed| (job, *seed))).collect();
        let lines = spread(&tasks, self.threads.max(1), |(job, seed)| {
            let mut bar = self.bar.lock().expect("no thread panics while holding the lock");
            bar.advance(1.0, || "measuring changes of settings".to_owned());
            drop(bar);
            (!self.interrupt.load(Ordering::Relaxed)).then(|| line_without_digest(job, *seed))
        });
        let mut lines = lines.into_iter();
        let figures = |job: &Job| {
            let own = lines.by_ref().take(job.seeds.len().min(seeds)).collect::<Option<Vec<_>>>()?;
            Some(Figures::of(&judge(job, own)))
        };
        jobs.iter().map(figures).collect()
    }
}
