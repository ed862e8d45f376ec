//! Lists the few moments that explain a run, and chooses the one that has decided its failure.
//!
//! `causes` has the clues and the proofs, and `milestones` has the faults, the failovers and the first symptoms.

mod causes;
mod finding;
mod milestones;

pub(super) use finding::Finding;

use super::names::Names;
use super::verdict::Verdict;
use crate::result::StoredRun;
use crate::result::cause::Symptom;
use firedrill_checkers::record::Operation;
use firedrill_contract::terms::CompactSort;

/// Returns the findings in order of time, and the position of the decisive one.
pub(super) fn of(
    run: &StoredRun,
    verdict: &Verdict,
    lost: &[&Operation],
    names: &mut Names,
) -> (Vec<Finding>, Option<usize>) {
    // The first finding for a symptom is the decisive one, so the more specific sources come first.
    let mut all = Vec::from_iter(milestones::erasure(run, lost, names));
    all.extend(milestones::first_lost_write(run, lost));
    all.extend(milestones::first_lost_commit(run, lost));
    all.extend(causes::of(run, verdict, names));
    let mut further = milestones::of(run, names);
    further.retain(|it| {
        it.look != finding::Look::Problem
            || !all.iter().any(|own| own.node == it.node && own.at.0.abs_diff(it.at.0) <= 1)
    });
    all.extend(further);
    if !all.iter().any(|it| it.explains.contains(&Symptom::SplitBrain)) {
        all.extend(milestones::split_brain(run));
    }
    let is_for = |symptom: &Symptom| all.iter().position(|it| it.explains.contains(symptom));
    let beside = [Symptom::SideService, Symptom::Loss];
    let decisive = verdict.symptoms.iter().chain(&beside).find_map(is_for);
    let decisive = decisive.or_else(|| all.iter().position(|it| it.look == finding::Look::Fault));
    let decisive = decisive.or((!all.is_empty()).then_some(0));
    let mut numbered = Vec::from_iter(all.into_iter().enumerate());
    numbered.compact_sort_by_key(|(_, it)| (it.at, it.look));
    let decisive = numbered.iter().position(|(number, _)| Some(*number) == decisive);
    (numbered.into_iter().map(|(_, it)| it).collect(), decisive)
}
