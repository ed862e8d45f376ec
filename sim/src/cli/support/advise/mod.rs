//! Suggests changes of settings, and measures them for `--advise`.
//!
//! The folders of the servers describe the changes, and the clues of the failed runs select among them. `files` finds their lines in
//! the user's files. `real` measures them on the real programs, with copies of those files, and `model` measures them on a model.

mod changes;
mod files;
mod model;
mod real;

use crate::backends::Backend;
use crate::campaign::{Interrupt, Job};
use crate::systems::servers;
use files::Files;
use firedrill_checkers::CompactSort;
use firedrill_reports::result::cause::Clue;
use firedrill_reports::result::cover::{Advice, AdvisedChange, Figures};
use firedrill_reports::result::{Campaign, ScenarioSummary};
use firedrill_servers::edit::Located;

pub(crate) const HELP: &str =
    "Also find the changes of settings that help most, and measure them. Your files stay as they are";

/// A report names this many untested changes.
const CANDIDATES_MAX: usize = 4;

/// A change that fits what happened.
struct Candidate {
    advice: firedrill_servers::Advice,
    /// The member that showed the cause.
    member: String,
    /// The positions of the scenarios that it may help.
    scenarios: Vec<usize>,
}

impl Candidate {
    /// Returns `None` if the files have the change already.
    fn step(&self, files: Option<&Files>) -> Option<AdvisedChange> {
        let mut step = step_of(&self.advice, Vec::new());
        match files.map(|files| (files, files.locate(self))) {
            Some((_, Located::Needless)) => return None,
            Some((files, Located::Lines(changes))) => step.lines = files.shown(&changes),
            _ => {}
        }
        Some(step)
    }
}

/// Every change that a report shows is made here, so that none lacks its steps for a running deployment.
fn step_of(advice: &firedrill_servers::Advice, figures: Vec<Figures>) -> AdvisedChange {
    let mut step = AdvisedChange::new(&advice.change, &advice.cost, figures);
    if let Some(rollout) = &advice.rollout {
        step.rollout = rollout.steps.clone();
        step.rollout_source = rollout.source.clone();
    }
    step
}

fn fits(advice: &firedrill_servers::Advice, clue: &Clue) -> bool {
    advice.helps.iter().any(|word| {
        *word == clue.kind
            || word
                .split_once(": ")
                .is_some_and(|(kind, text)| kind == clue.kind && clue.sentence().contains(text))
            || word.contains(|c: char| c == ' ' || c.is_uppercase()) && clue.sentence().contains(word)
    })
}

/// Returns each change once that fits a symptom of these results, with the scenarios that it may help. A change that
/// names no symptom fits every failed scenario. Scenarios that should show damage get none.
fn fitting_changes<'a>(results: impl Iterator<Item = (&'a Job, &'a ScenarioSummary)>) -> Vec<Candidate> {
    let mut all: Vec<Candidate> = Vec::new();
    for (at, (job, s)) in results
        .enumerate()
        .filter(|(_, (job, s))| !expects_damage(job) && (s.cause.is_some() || !s.trouble.is_empty()))
    {
        let scenario = &job.loaded.scenario;
        let of_model = changes::Change::all()
            .filter(|change| change.apply(scenario).is_some())
            .map(|change| change.advice.clone());
        let known: Vec<_> = of_model.chain(servers::advice(&scenario.system)).collect();
        let clues = s.cause.iter().flat_map(|cause| &cause.clues).chain(&s.trouble);
        let by_clue = clues.flat_map(|clue| {
            known.iter().filter(|advice| fits(advice, clue)).map(|advice| (advice, clue.member.as_str()))
        });
        let general = known
            .iter()
            .filter(|advice| advice.helps.is_empty() && s.cause.is_some())
            .map(|advice| (advice, ""));
        for (advice, member) in by_clue.chain(general) {
            match all.iter_mut().find(|it| it.advice.change == advice.change) {
                Some(same) if same.scenarios.contains(&at) => {}
                Some(same) => same.scenarios.push(at),
                None => all.push(Candidate {
                    advice: advice.clone(),
                    member: member.to_owned(),
                    scenarios: vec![at],
                }),
            }
        }
    }
    all
}

/// Whether the scenario passes by showing damage, such as a loss, so that no change should prevent that.
fn expects_damage(job: &Job) -> bool {
    firedrill_reports::damage::required(&job.loaded.scenario.expect).is_some()
}

fn summaries<'a>(
    jobs: &'a [Job],
    campaign: &'a Campaign,
) -> impl Iterator<Item = (&'a Job, &'a ScenarioSummary)> {
    jobs.iter().zip(campaign.scenarios.iter().map(|result| &result.summary))
}

/// Returns at most [`CANDIDATES_MAX`] changes that a report names as untested, with those for failed scenarios first.
/// It leaves out a change that the files have already, and all but the first of several values for one setting.
pub(crate) fn candidates(jobs: &[Job], campaign: &Campaign) -> Vec<AdvisedChange> {
    let mut all = fitting_changes(summaries(jobs, campaign));
    all.compact_sort_by_key(|it| {
        it.scenarios.iter().all(|at| campaign.scenarios[*at].summary.cause.is_none())
    });
    let mut listed: Vec<(&Candidate, AdvisedChange)> = Vec::new();
    for candidate in &all {
        // Without figures, alternative values of one setting would only contradict each other.
        if listed.len() < CANDIDATES_MAX
            && listed.iter().all(|(other, _)| !other.advice.is_alternative_to(&candidate.advice))
        {
            let files = Files::of(&jobs[candidate.scenarios[0]]);
            listed.extend(candidate.step(files.as_ref()).map(|step| (candidate, step)));
        }
    }
    for (candidate, step) in &mut listed {
        step.fits =
            candidate.scenarios.iter().map(|at| campaign.scenarios[*at].summary.name.clone()).collect();
    }
    listed.into_iter().map(|(_, step)| step).collect()
}

/// Says before the runs that there will be no advice, if that is known already.
pub(crate) fn announce(jobs: &[Job]) {
    if jobs.iter().all(|job| job.backend != Backend::Binary) {
        model::announce(jobs);
    }
}

/// Searches for the changes that help most, which makes further runs. They use the real programs if the campaign did
/// and its files can be changed, and otherwise a model. Returns `None` if the user interrupted the search.
pub(crate) fn advice(
    jobs: &[Job],
    campaign: &Campaign,
    threads: usize,
    interrupt: &Interrupt,
) -> Option<Advice> {
    let has_model = jobs.iter().any(|job| !job.loaded.scenario.system.needs_real_programs());
    let are_all_real = jobs.iter().all(|job| job.backend == Backend::Binary);
    let files = if are_all_real { Files::of_all(jobs) } else { None };
    let can_change = |files: &Files| {
        fitting_changes(summaries(jobs, campaign))
            .iter()
            .any(|it| matches!(files.locate(it), Located::Lines(_)))
    };
    let mut advice = match files {
        Some(files) if !has_model || can_change(&files) => {
            real::advice(files, jobs, campaign, threads, interrupt)?
        }
        _ => model::advice(jobs, threads, interrupt)?,
    };
    if advice.tried == 0 && advice.untested.is_empty() {
        let fitting = candidates(jobs, campaign);
        advice.untested = if fitting.is_empty() { general(jobs) } else { fitting };
    }
    Some(advice)
}

/// Returns the advice that names no cause. A user who asks for advice gets it even if nothing has failed.
fn general(jobs: &[Job]) -> Vec<AdvisedChange> {
    let known = jobs.first().map(|job| servers::advice(&job.loaded.scenario.system)).unwrap_or_default();
    let general = known.iter().filter(|advice| advice.helps.is_empty()).take(CANDIDATES_MAX);
    general.map(|advice| step_of(advice, Vec::new())).collect()
}
