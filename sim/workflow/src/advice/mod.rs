//! Suggests changes of settings, and measures them for `test` and `--advise`.
//!
//! The folders of the servers describe the changes, and the clues of the failed runs select among them. `guesses` makes further ones
//! from the user's own settings, and `variants` gives those other values for a sweep. `files` finds their lines in
//! the user's files. `search` decides which to try, by the `damage` that they remove. `real` measures them on the real programs, with copies
//! of those files, and `model` measures them on a model.
//! `sources` carries a change of rendered manifests back to a chart or a kustomization. `rehearsal` tries their rollout, and `patch` writes them as a diff.
//! `stored` keeps their work for the next command, and `anomalies` names changes against the anomalies that fail no drill.

mod anomalies;
mod candidates;
mod changes;
mod damage;
mod files;
mod guesses;
mod model;
mod patch;
mod real;
mod rehearsal;
mod search;
mod sources;
mod stored;
mod variants;

use candidates::{Candidate, expects_damage, fitting_changes, general, step_of, summaries};
use files::Files;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Interrupt, Job, Runs, Store};
use firedrill_reports::result::Campaign;
use firedrill_reports::result::cover::MeasuredAdvice;
use std::io;

pub use anomalies::preventions;
pub use candidates::candidates;
pub use variants::Variants;

pub const HELP: &str = "Try every change that fits a finding, and check the best ones in all drills. Your files stay as they are";

/// How far a command searches for changes that it can recommend.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Depth {
    /// The search costs about as much as all drills of a deployment.
    Brief,
    Thorough,
}

/// The conditions of a search for changes.
#[derive(Clone, Copy)]
pub struct Request<'a> {
    pub depth: Depth,
    pub threads: usize,
    pub interrupt: &'a Interrupt,
    /// The folder that gets `fix.patch`.
    pub store: Option<&'a Store>,
}

/// Says before the runs that there will be no advice, if that is known already.
pub fn announce(jobs: &[Job]) {
    if jobs.iter().all(|job| job.backend != Backend::Binary) {
        model::announce(jobs);
    }
}

/// Searches for the changes that help most, which makes further runs. They use the real programs if the campaign did
/// and its files can be changed, and otherwise a model. Returns `None` if the user interrupted the search, or if a
/// brief search has nothing to measure on the real programs.
pub fn advice(
    jobs: &[Job],
    runs: &mut Runs,
    campaign: &Campaign,
    request: Request<'_>,
) -> io::Result<Option<MeasuredAdvice>> {
    let are_all_real = jobs.iter().all(|job| job.backend == Backend::Binary);
    let files = if are_all_real { Files::of_all(jobs) } else { None };
    if request.depth == Depth::Brief {
        let Some(files) = files else { return Ok(None) };
        let advice = real::advice(files, jobs, runs, campaign, request)?;
        return Ok(advice.filter(|advice| !advice.findings.is_empty()));
    }
    let has_model = jobs.iter().any(|job| !job.loaded.scenario.system.needs_real_programs());
    let can_change = |files: &Files| {
        fitting_changes(summaries(jobs, campaign)).iter().any(|it| files.changed_by(it).is_some())
    };
    let advice = match files {
        Some(files) if !has_model || can_change(&files) => {
            real::advice(files, jobs, runs, campaign, request)?
        }
        _ => model::advice(jobs, request.threads, request.interrupt),
    };
    Ok(advice.map(|advice| with_ideas(advice, jobs, campaign)))
}

/// A user who asks for advice gets ideas, if there was nothing to measure.
fn with_ideas(mut advice: MeasuredAdvice, jobs: &[Job], campaign: &Campaign) -> MeasuredAdvice {
    if advice.tried == 0 && advice.untested.is_empty() && advice.findings.is_empty() {
        let fitting = candidates(jobs, campaign);
        advice.untested = if fitting.is_empty() { general(jobs) } else { fitting };
    }
    advice
}

/// Returns the user's drill for changed copies of the files. The drills that were written for the copies have other
/// faults and default limits if a setting has changed, so their figures could not be compared.
fn on_copies(job: &Job, changed: &Job) -> Job {
    let mut job = job.clone();
    job.loaded.scenario.system = changed.loaded.scenario.system.clone();
    job.loaded.path.clone_from(&changed.loaded.path);
    job
}
