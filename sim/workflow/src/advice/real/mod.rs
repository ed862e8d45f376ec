//! Measures changes on the real programs, and writes those that it recommends as a patch.
//!
//! `copies` runs the trials of the search against the results that `drills` has taken from the command, and `ahead` spreads them over the cores. `guessing` observes a failure for them. `risk` ranks the drills that a
//! change could harm, and `statement` reports the outcome.

mod ahead;
mod copies;
mod drills;
mod guessing;
mod risk;
mod statement;

use super::candidates::store_of;
use super::files::Files;
use super::patch::PatchError;
use super::rehearsal::Rollout;
use super::search::{Change, FixSearch};
use super::{Depth, Request, patch};
use copies::Copies;
use drills::Drills;
use firedrill_engine::campaign::{Job, PATCH, ROLLOUT_PATCH, ROLLOUT_SCRIPT, Runs, Store};
use firedrill_engine::files::Content;
use firedrill_reports::cover::advice::scenarios_by_cause;
use firedrill_reports::result::cover::MeasuredAdvice;
use firedrill_reports::result::rehearsal::Rehearsal;
use firedrill_reports::result::{Campaign, Verdict};
use firedrill_simulator::activity;
use firedrill_systems::backends::binary::with_few_starts;
use statement::Statement;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::Ordering;

/// A brief search may do as much work as the command. After a few chosen drills, it may do as much as a whole deployment needs.
const BRIEF_WORK_MIN: f64 = 40.0;
/// The search keeps this many idle starts for each store, because snapshots take most of the memory. With only one, confirming a
/// change on further seeds would drop the start that its next drills need.
const IDLE_STARTS_OF_STORE: usize = 2;

type Rehearsals = BTreeMap<Change, Rehearsal>;

/// Returns `None` if the user interrupted the search. Fails if the stored runs cannot be read.
pub(super) fn advice(
    files: Files,
    jobs: &[Job],
    runs: &mut Runs,
    campaign: &Campaign,
    request: Request<'_>,
) -> io::Result<Option<MeasuredAdvice>> {
    let drills = Drills::of(jobs, runs, campaign, request.depth)?;
    let (causes, findings): (Vec<String>, Vec<Vec<usize>>) =
        open_findings(campaign, &drills).into_iter().unzip();
    let budget = match request.depth {
        Depth::Brief => drills.total_work.max(BRIEF_WORK_MIN),
        Depth::Thorough => f64::INFINITY,
    };
    let mut search = FixSearch::new(Copies::new(files, drills, request), findings, budget);
    let search_all = || {
        let rehearsed = search_and_rehearse(&mut search)?;
        if request.depth == Depth::Thorough {
            search.measure_each_step();
        }
        Some(rehearsed)
    };
    let stores = BTreeSet::from_iter(jobs.iter().map(store_of)).len();
    let rehearsed = with_few_starts(request.threads + IDLE_STARTS_OF_STORE * stores, || {
        activity::unless_stopped(search_all)
    });
    let Some((rehearsals, script)) = rehearsed.flatten() else { return Ok(None) };
    if request.interrupt.load(Ordering::Relaxed) {
        return Ok(None);
    }
    let mut advice = Statement::new(&mut search, &rehearsals).into_advice(causes.len());
    for (outcome, cause) in advice.findings.iter_mut().zip(causes) {
        outcome.cause = cause;
    }
    if let Some(store) = request.store {
        // The results of the drills matter more than the patch, so a patch that cannot be written is only reported.
        if let Err(error) = write_files(&search, &rehearsals, script.as_deref(), store, &mut advice) {
            advice.no_patch = Some(error.to_string());
        }
    }
    Ok(Some(advice))
}

/// Returns the cause of each finding, with those of its drills that have failed and whose risk the user has not accepted.
fn open_findings(campaign: &Campaign, drills: &Drills) -> Vec<(String, Vec<usize>)> {
    let is_open = |name: &&str| {
        let mut summaries = campaign.scenarios.iter().map(|result| &result.summary);
        summaries.any(|it| it.name == *name && it.cause.is_some() && !it.is_accepted())
    };
    let failed = |names: &[&str]| {
        let open = names.iter().filter(|name| is_open(name)).filter_map(|name| drills.position(name));
        Vec::from_iter(open.filter(|drill| drills.results[*drill].summary.verdict != Verdict::Ok))
    };
    let all = scenarios_by_cause(campaign);
    let has_one_cause = |name: &&str| all.iter().filter(|(_, names)| names.contains(name)).count() == 1;
    let finding = |(cause, names): &(String, Vec<&str>)| {
        // A drill with a second cause would credit this finding with the fix of the other.
        let own = failed(&Vec::from_iter(names.iter().copied().filter(has_one_cause)));
        let chosen = if own.is_empty() { failed(names) } else { own };
        (!chosen.is_empty()).then(|| (cause.clone(), typical_first(chosen, drills)))
    };
    let mut open = Vec::from_iter(all.iter().filter_map(finding));
    // The fix for many drills often cures the others too.
    open.sort_by_key(|(_, drills)| Reverse(drills.len()));
    open
}

/// The candidates are tried in the first drill, so that one must fail in the same way as most others, and should be short.
fn typical_first(mut failed: Vec<usize>, drills: &Drills) -> Vec<usize> {
    let unmet = |drill: usize| Vec::from_iter(drills.results[drill].summary.unmet());
    let all = Vec::from_iter(failed.iter().map(|drill| unmet(*drill)));
    failed.sort_by(|a, b| drills.work[*a].total_cmp(&drills.work[*b]));
    failed.sort_by_key(|drill| Reverse(all.iter().filter(|other| **other == unmet(*drill)).count()));
    failed
}

/// Searches until a patch has a safe rollout, and returns the rehearsals of all changes and the text of `rollout.sh`. Each failed
/// rehearsal rules a change out. Returns `None` after an interrupt.
fn search_and_rehearse(search: &mut FixSearch<Copies<'_>>) -> Option<(Rehearsals, Option<String>)> {
    let mut all = Rehearsals::new();
    loop {
        search.run();
        let patch = search.patch();
        let Rollout { results, script } = search.lab.rehearse(&patch)?;
        all.extend(patch.iter().copied().zip(results));
        let failed = Vec::from_iter(patch.into_iter().filter(|change| all[change].has_failed()));
        if failed.is_empty() {
            return Some((all, script));
        }
        search.withdraw(&failed);
    }
}

/// Writes `fix.patch` with the changes that are safe to deploy in the usual way. If there are others, `rollout.patch` has all.
fn write_files(
    search: &FixSearch<Copies<'_>>,
    rehearsals: &Rehearsals,
    script: Option<&str>,
    store: &Store,
    advice: &mut MeasuredAdvice,
) -> Result<(), PatchError> {
    let write_patch = |changes: &[Change], name: &str| {
        let Some(files) = search.lab.files(changes) else { return Ok(None) };
        let changed = files.to_patch(&search.lab.original).map_err(|it| PatchError::Untraced(it.fields))?;
        if changed.is_empty() {
            return Ok(None);
        }
        let texts = Vec::from_iter(changed.iter().map(|(path, text)| (&**path, &**text)));
        patch::write(&texts, store, name).map(|path| Some(path.display().to_string()))
    };
    let all = search.patch();
    let safe = Vec::from_iter(all.iter().copied().filter(|change| !rehearsals[change].is_left_out));
    advice.patch = write_patch(&safe, PATCH)?;
    let changed = search.lab.files(&safe).and_then(|files| files.to_patch(&search.lab.original).ok());
    advice.file_modes = patch::unusual_modes(changed.iter().flatten().map(|(path, _)| path.as_path()));
    if safe.len() < all.len() {
        write_patch(&all, ROLLOUT_PATCH)?;
    }
    if let Some(script) = script {
        store.write(ROLLOUT_SCRIPT, Content::Script(script.as_bytes()))?;
        let path = store.folder().join(ROLLOUT_SCRIPT).display().to_string();
        for rehearsal in advice.steps.iter_mut().filter_map(|step| step.rehearsal.as_mut()) {
            rehearsal.script = Some(path.clone());
        }
    }
    Ok(())
}
