//! Measures changes on the real programs, and writes those that it recommends as a patch.
//!
//! `search` decides what to try, and `copies` runs it against the results that `drills` has taken from the command.
//! `damage` compares two results, `risk` ranks the drills that a change could harm, and `statement` reports the outcome.

mod copies;
mod damage;
mod drills;
mod risk;
mod search;
mod statement;

use super::files::Files;
use super::rehearsal::{Version, rehearse};
use super::{Depth, Request, patch};
use crate::backends::activity;
use crate::campaign::{Interrupt, Job, Runs, Store};
use copies::Copies;
use drills::Drills;
use firedrill_reports::cover::advice::scenarios_by_cause;
use firedrill_reports::result::cover::Advice;
use firedrill_reports::result::rehearsal::Rehearsal;
use firedrill_reports::result::{Campaign, Verdict};
use search::{Change, Search};
use statement::Statement;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::Ordering;

/// A brief search may add this part to the work of the command.
const BRIEF_SHARE: f64 = 0.5;

type Rehearsals = BTreeMap<Change, Rehearsal>;

/// Returns `None` if the user interrupted the search. Fails if the stored runs cannot be read.
pub(super) fn advice(
    files: Files,
    jobs: &[Job],
    runs: &mut Runs,
    campaign: &Campaign,
    request: Request<'_>,
) -> io::Result<Option<Advice>> {
    let drills = Drills::of(jobs, runs, campaign, request.depth)?;
    let (causes, findings): (Vec<String>, Vec<Vec<usize>>) =
        open_findings(campaign, &drills).into_iter().unzip();
    let budget = match request.depth {
        Depth::Brief => BRIEF_SHARE * drills.total_work,
        Depth::Thorough => f64::INFINITY,
    };
    let mut search = Search::new(Copies::new(files, &drills, request), &findings, budget);
    let rehearsals = activity::unless_stopped(|| {
        let rehearsals = search_and_rehearse(&mut search, request.interrupt)?;
        if request.depth == Depth::Thorough {
            search.measure_each_step();
        }
        Some(rehearsals)
    });
    let Some(rehearsals) = rehearsals.flatten() else { return Ok(None) };
    if request.interrupt.load(Ordering::Relaxed) {
        return Ok(None);
    }
    let mut advice = Statement::new(&mut search, &findings, &rehearsals).into_advice();
    for (outcome, cause) in advice.findings.iter_mut().zip(causes) {
        outcome.cause = cause;
    }
    if let Some(store) = request.store {
        write_patch(&search, store, &mut advice);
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
    all.iter().filter_map(finding).collect()
}

/// The candidates are tried in the first drill, so that one must fail in the same way as most others.
fn typical_first(mut failed: Vec<usize>, drills: &Drills) -> Vec<usize> {
    let unmet = |drill: usize| Vec::from_iter(drills.results[drill].summary.unmet());
    let all = Vec::from_iter(failed.iter().map(|drill| unmet(*drill)));
    failed.sort_by_key(|drill| Reverse(all.iter().filter(|other| **other == unmet(*drill)).count()));
    failed
}

/// Searches until a patch passes its rehearsal. Each failed rehearsal rules a change out. Returns `None` after an interrupt.
fn search_and_rehearse(search: &mut Search<'_, Copies<'_>>, interrupt: &Interrupt) -> Option<Rehearsals> {
    let mut all = Rehearsals::new();
    loop {
        search.run();
        let patch = search.patch();
        let results = Rehearsals::from_iter(patch.iter().copied().zip(rehearse_patch(
            &mut search.lab,
            &patch,
            interrupt,
        )?));
        let failed = Vec::from_iter(patch.into_iter().filter(|change| results[change].has_failed()));
        all.extend(results);
        if failed.is_empty() {
            return Some(all);
        }
        search.withdraw(&failed);
    }
}

/// Returns a result for each change of the patch, or `None` after an interrupt.
fn rehearse_patch(lab: &mut Copies<'_>, patch: &[Change], interrupt: &Interrupt) -> Option<Vec<Rehearsal>> {
    if patch.is_empty() {
        return Some(Vec::new());
    }
    lab.prepare(patch);
    let Some((files, jobs)) = lab.files(patch).zip(lab.jobs(patch)) else {
        return Some(vec![Rehearsal::impossible(lab.error(patch).unwrap_or_default()); patch.len()]);
    };
    let changes = Vec::from_iter(patch.iter().map(|change| &lab.changes[*change]));
    let before = Version { files: &lab.original, jobs: &lab.drills.jobs };
    rehearse(&changes, before, Version { files: &files, jobs }, interrupt)
}

/// The results of the drills matter more than the patch, so a patch that cannot be written is only reported.
fn write_patch(search: &Search<'_, Copies<'_>>, store: &Store, advice: &mut Advice) {
    let Some(files) = search.lab.files(&search.patch()) else { return };
    let written = match files.to_patch(&search.lab.original) {
        Ok(changed) if changed.is_empty() => return,
        Ok(changed) => {
            patch::write(&Vec::from_iter(changed.iter().map(|(path, text)| (&**path, &**text))), store)
        }
        Err(untraced) => Err(patch::PatchError::Untraced(untraced.fields)),
    };
    match written {
        Ok(path) => advice.patch = Some(path.display().to_string()),
        Err(error) => advice.no_patch = Some(error.to_string()),
    }
}
