//! Finds a safe way to make the recommended changes in a deployment that already runs and has data.
//!
//! `usual` first deploys them as a user would. If that loses data, has no effect or needs further restarts, `live` tries the
//! profiles' commands on the running servers, `script` writes the steps as `rollout.sh`, and `shell` runs that very text against
//! the simulation. `judge` evaluates each of these runs.

mod deployment;
mod docker;
mod judge;
mod live;
mod run;
mod script;
mod settings;
mod shell;
mod survey;
#[cfg(test)]
mod tests;
mod usual;

use super::Candidate;
use super::files::Files;
use super::stored::one_of_each_store;
use crate::console::progress;
use deployment::Deployment;
use firedrill_checkers::text::listed;
use firedrill_engine::campaign::{Interrupt, Job};
use firedrill_reports::result::rehearsal::{Rehearsal, Verdict};
use firedrill_simulator::activity;
use firedrill_systems::backends::{binary, cache};
use judge::{Effect, Harm};
use script::{Patch, Script};
use serde::{Deserialize, Serialize};
use settings::Values;
use shell::Speed;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use usual::Usual;

const NO_CONTAINER: &str = "the change concerns no container that keeps running";

/// A deployment's files, and the drills that were written for them.
#[derive(Clone, Copy)]
pub(super) struct Version<'a> {
    pub(super) files: &'a Files,
    pub(super) jobs: &'a [Job],
}

/// The way to make some changes.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Rollout {
    /// One result for each change.
    pub(super) results: Vec<Rehearsal>,
    /// The text of `rollout.sh`, if the changes need steps and these have passed their rehearsals.
    pub(super) script: Option<String>,
}

impl Rollout {
    /// Nothing shows that a change with preconditions is safe, so it stays out of the patch.
    pub(super) fn unrehearsed(changes: &[&Candidate], reason: &str) -> Rollout {
        let result = |change: &&Candidate| Rehearsal {
            is_left_out: change.advice.rollout.as_ref().is_some_and(|it| !it.requires.is_empty()),
            ..Rehearsal::impossible(reason)
        };
        Rollout { results: changes.iter().map(result).collect(), script: None }
    }
}

/// Takes a deployment from `before` to `after`, which differ by these changes. Returns `None` after an interrupt.
pub(super) fn rehearse(
    changes: &[&Candidate],
    before: Version<'_>,
    after: Version<'_>,
    interrupt: &Interrupt,
) -> Option<Rollout> {
    if after.files.changed_since(before.files).is_empty() {
        return Some(Rollout {
            results: vec![Rehearsal::impossible(NO_CONTAINER); changes.len()],
            script: None,
        });
    }
    let facts = || {
        let changes = Vec::from_iter(changes.iter().map(|it| (&it.advice, &it.member, &it.store)));
        let drills = Vec::from_iter(before.jobs.iter().map(|job| &job.loaded.path));
        let places = (std::env::current_dir().ok(), patched_files(before, after));
        format!("rollout {:?}", (changes, drills, places, before.files.facts(), after.files.facts()))
    };
    let rehearsed = cache::remembered(&one_of_each_store(before.jobs), facts, || {
        progress::log_step("rehearsing the rollout");
        let rollout = activity::unless_stopped(|| rehearse_each_store(changes, before, after));
        if interrupt.load(Ordering::Relaxed) { Err(()) } else { rollout.ok_or(()) }
    });
    rehearsed.ok()
}

/// A rehearsal watches the data of one store. A script recreates the containers of the others in the usual way, so they must bear that.
fn rehearse_each_store(changes: &[&Candidate], before: Version<'_>, after: Version<'_>) -> Rollout {
    let mut results = vec![Rehearsal::default(); changes.len()];
    let mut script = None;
    let mut needing_care = 0;
    for store in std::collections::BTreeSet::from_iter(changes.iter().map(|it| it.store.as_str())) {
        let (places, own): (Vec<usize>, Vec<&Candidate>) =
            changes.iter().copied().enumerate().filter(|(_, it)| it.store == store).unzip();
        let [old, new] = [before, after].map(|it| {
            Vec::from_iter(it.jobs.iter().filter(|job| super::candidates::store_of(job) == store).cloned())
        });
        let found = match old.is_empty() {
            true => Err("none of the drills tests its store".to_owned()),
            false => find_rollout(&own, Version { jobs: &old, ..before }, Version { jobs: &new, ..after }),
        };
        let rollout = found.unwrap_or_else(|reason| Rollout::unrehearsed(&own, &reason));
        needing_care +=
            usize::from(rollout.script.is_some() || rollout.results.iter().any(|it| it.is_left_out));
        script = script.or(rollout.script);
        places.into_iter().zip(rollout.results).for_each(|(at, result)| results[at] = result);
    }
    if needing_care > 1 && script.take().is_some() {
        for result in results.iter_mut().filter(|it| !it.needs_steps.is_empty()) {
            result.steps.clear();
            result
                .omissions
                .push("there is no `rollout.sh`, because several stores need steps of their own".to_owned());
        }
    }
    // A worker can die of a restart from which the database recovers.
    if let Some(watch) = before.jobs.iter().find_map(|job| job.loaded.scenario.probe.steady_state.as_ref()) {
        let unwatched =
            format!("it did not watch the work of {}, which may need a restart", listed(&watch.containers));
        for result in results.iter_mut().filter(|it| it.verdict == Verdict::Passed) {
            result.omissions.push(unwatched.clone());
        }
    }
    Rollout { results, script }
}

/// The error is the reason why there can be no rehearsal.
fn find_rollout(changes: &[&Candidate], before: Version<'_>, after: Version<'_>) -> Result<Rollout, String> {
    let deployment = Arc::new(Deployment::of(changes, before.jobs, after.jobs)?);
    let usual = Usual::rehearse(&deployment)?;
    let objections = objections_to_patch(changes, before, &deployment, &usual);
    let is_unsafe = objections.iter().flatten().any(|it| it.is_unsafe);
    let need =
        objections.iter().flatten().next().map(|it| it.reason.clone()).or(usual.need_for_steps(&deployment));

    let mut omissions = Vec::new();
    if let Some(need) = need {
        let patch = Patch { files: patched_files(before, after), is_own: is_unsafe };
        match rehearse_script(changes, &deployment, &usual, &patch) {
            Ok(scripted) => return Ok(scripted.into_rollout(&deployment, &usual, &objections, &need)),
            Err(why) => omissions.push(format!("there is no `rollout.sh`, because {why}")),
        }
    }
    let has_patch = !patched_files(before, after).is_empty();
    let result = |(change, objection): (usize, Option<Objection>)| {
        let effect = Effect::of(change, &deployment, &usual.survey.values, &usual.values);
        let mut result = effect.into_result();
        result.omissions.extend_from_slice(&omissions);
        if let Some(Objection { verdict, reason, .. }) = objection {
            return Rehearsal { verdict, omissions: omissions.clone(), ..Rehearsal::impossible(&reason) };
        }
        match usual.harms.first() {
            Some(harm) => {
                result.verdict = Verdict::UnsafeToRestart;
                result.reason = harm.to_string();
                // The patch itself would make the next deployment replace the containers.
                result.is_left_out = !usual.harms.iter().all(Harm::is_slight);
            }
            None => {
                result.steps = usual::steps(&deployment, has_patch);
                result.write_gap_ms = usual.write_gap_ms;
            }
        }
        result
    };
    Ok(Rollout { results: objections.into_iter().enumerate().map(result).collect(), script: None })
}

fn patched_files(before: Version<'_>, after: Version<'_>) -> Vec<PathBuf> {
    let changed = after.files.to_patch(before.files).unwrap_or_default();
    changed.iter().filter_map(|(path, _)| super::patch::name_of(path).ok()).collect()
}

/// The reason why a change must not be deployed in the usual way.
#[derive(Clone)]
struct Objection {
    verdict: Verdict,
    reason: String,
    /// A change that only has no effect until the script runs can stay in the patch.
    is_unsafe: bool,
}

/// Returns an entry for each change. The changes without an objection have passed a rehearsal together.
fn objections_to_patch(
    changes: &[&Candidate],
    before: Version<'_>,
    deployment: &Deployment,
    usual: &Usual,
) -> Vec<Option<Objection>> {
    let mut objections = usual.objections(deployment);
    if changes.len() > 1 && usual.harm_of_changes().is_some() {
        let alone = |change: &&Candidate| objections_to_part(&[change], before).and_then(|mut it| it.pop());
        for (change, objection) in changes.iter().zip(&mut objections) {
            if let Some(own) = alone(change) {
                *objection = own;
            }
        }
    }
    // The remaining changes form another patch than the ones that have run.
    let rest: Vec<usize> = (0..changes.len()).filter(|change| objections[*change].is_none()).collect();
    let has_run_alone = rest.len() == 1 && usual.harm_of_changes().is_some();
    let has_run_together = rest.len() == changes.len() && usual.harm_of_changes().is_none();
    if !rest.is_empty() && !has_run_alone && !has_run_together {
        let part: Vec<&Candidate> = rest.iter().map(|change| changes[*change]).collect();
        let found = objections_to_part(&part, before).map(|all| all.into_iter().flatten().next());
        let objection = found.unwrap_or_else(|| objections.iter().flatten().next().cloned());
        for change in rest {
            objections[change].clone_from(&objection);
        }
    }
    objections
}

/// Deploys some of the changes in the usual way, with new copies of the files. Returns `None` if that shows nothing.
fn objections_to_part(changes: &[&Candidate], before: Version<'_>) -> Option<Vec<Option<Objection>>> {
    let files = changes.iter().try_fold(before.files.clone(), |files, change| files.changed_by(change))?;
    let first = before.jobs.get(..1)?.to_vec();
    let written = binary::keeping_discovery(move || files.jobs(&first));
    let (_kept_for_the_run, jobs) = written.inspect_err(|_| cache::note_trouble()).ok()?;
    let deployment = Arc::new(Deployment::of(changes, before.jobs, &jobs).ok()?);
    Some(Usual::rehearse(&deployment).ok()?.objections(&deployment))
}

/// A script that has passed its rehearsals.
struct Scripted {
    script: Script,
    values: Values,
    /// The loss of the rolling update that follows the script on Kubernetes. Any such update has it.
    usual_harm: Option<Harm>,
    write_gap_ms: Option<f64>,
}

/// Writes the steps, and runs them at both speeds. The error says why there is no safe script.
fn rehearse_script(
    changes: &[&Candidate],
    deployment: &Arc<Deployment>,
    usual: &Usual,
    patch: &Patch,
) -> Result<Scripted, String> {
    let live = live::try_settings(deployment, usual)?;
    let script = Script::write(changes, deployment, &usual.survey, &live, patch)?;
    let mut scripted = Scripted { script, values: Values::new(), usual_harm: None, write_gap_ms: None };
    for speed in [Speed::Fast, Speed::Slow] {
        let (values, measurement) = shell::rehearse(deployment, &scripted.script, &usual.survey, speed)?;
        for harm in Harm::of(&measurement) {
            if !deployment.is_on_kubernetes() || !harm.is_slight() || !usual.is_usual(&harm) {
                return Err(format!("with {speed} operator's steps, {harm}"));
            }
            scripted.usual_harm = Some(harm);
        }
        judge::require_evidence(&measurement)?;
        for change in 0..changes.len() {
            if let Some(missing) = Effect::of(change, deployment, &usual.survey.values, &values).missing {
                return Err(format!("after its steps, {missing}"));
            }
        }
        let gaps = scripted.write_gap_ms.into_iter().chain(measurement.rto.write_gap.map(|gap| gap.ms));
        scripted.write_gap_ms = gaps.reduce(f64::max);
        scripted.values = values;
    }
    Ok(scripted)
}

impl Scripted {
    fn into_rollout(
        self,
        deployment: &Deployment,
        usual: &Usual,
        objections: &[Option<Objection>],
        need: &str,
    ) -> Rollout {
        let result = |(change, objection): (usize, &Option<Objection>)| {
            let mut result = Effect::of(change, deployment, &usual.survey.values, &self.values).into_result();
            result.steps.clone_from(&self.script.titles);
            result.needs_steps = objection.as_ref().map_or(need, |it| &it.reason).to_owned();
            result.is_left_out = objection.as_ref().is_some_and(|it| it.is_unsafe);
            result.write_gap_ms = self.write_gap_ms;
            if let Some(harm) = &self.usual_harm {
                result.verdict = Verdict::UnsafeToRestart;
                result.reason = harm.to_string();
            }
            result
        };
        let results = objections.iter().enumerate().map(result).collect();
        Rollout { results, script: Some(self.script.text) }
    }
}
