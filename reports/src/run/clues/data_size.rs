//! Explains a failure by the size of the data: a limit is too small for it, or the work on it took long or never ended.

use super::outage::Outage;
use super::{Scene, clue, clue_named, time};
use crate::analysis::data_size::{length, noun};
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::text::{data_size, ms};
use firedrill_checkers::record::data::{Work, WorkKind};
use firedrill_checkers::record::{FaultKind, NodeIndex};

const ALL_BUT_LOSS: &[Symptom] = &[Symptom::Outage, Symptom::Redundancy, Symptom::Application];

/// Returns the clues that follow from the size of the data: exceeded limits, repeated work, work during the outage, and
/// an unfinished save. A run without a record of its data has none.
pub(super) fn clues(scene: &Scene, outage: Option<&Outage>) -> Vec<Clue> {
    let Some(used) = scene.records.programs.as_ref().and_then(|it| it.data.as_ref()) else {
        return Vec::new();
    };
    let limits = scene.measured.data.iter().flat_map(|it| &it.exceeded).map(|limit| {
        let explains = if used.out_of_memory.contains(limit) { ALL_BUT_LOSS } else { &[Symptom::Redundancy] };
        clue_named(&limit.kind, &limit.member, scene.first_fault, limit.text.clone(), explains)
    });
    let size = used.data_size.unwrap_or(0);
    limits
        .chain(repeated(scene, &used.work, size))
        .chain(outage.and_then(|it| within(scene, &used.work, it, size)))
        .chain(unsaved(scene, &used.work, size))
        .collect()
}

/// Finds a node that began the same work again and again, and never completed it.
fn repeated(scene: &Scene, all: &[Work], size: u64) -> Option<Clue> {
    let is_partial = |it: &Work| {
        it.is_interrupted || it.until > scene.records.end || !it.is_calculated && it.bytes < size / 10 * 9
    };
    all.iter()
        .filter(|it| [WorkKind::Load, WorkKind::Replay, WorkKind::Copy].contains(&it.kind) && it.ms() >= 1e3)
        .find_map(|first| {
            let attempts = Vec::from_iter(
                all.iter()
                    .filter(|it| (it.node, it.kind) == (first.node, first.kind) && it.from >= first.from),
            );
            let name = scene.name(NodeIndex(first.node));
            let longest = attempts.iter().map(|it| it.ms()).fold(0.0, f64::max);
            let text = format!(
                "From {} on, {name} began {} its data {} times, and was stopped each time after at most {}",
                time(first.from),
                noun(first.kind),
                attempts.len(),
                ms(longest)
            );
            let kind =
                if first.kind == WorkKind::Copy { ClueKind::EndlessCopy } else { ClueKind::EndlessStart };
            (attempts.len() > 1 && attempts.iter().all(|it| is_partial(it)))
                .then(|| clue(kind, &name, first.from, text, ALL_BUT_LOSS))
        })
}

/// Finds the work that fills much of an outage, and that did not go on after it.
fn within(scene: &Scene, all: &[Work], outage: &Outage, size: u64) -> Option<Clue> {
    let overlap = |it: &Work| it.until.min(outage.until).0.saturating_sub(it.from.max(outage.from).0);
    let ended = all.iter().filter(|it| it.until.0 <= outage.until.0 + 1_000_000 && !it.is_interrupted);
    let work =
        ended.max_by_key(|it| overlap(it)).filter(|it| overlap(it) > (outage.until.0 - outage.from.0) / 3)?;
    let name = scene.name(NodeIndex(work.node));
    let bytes = if work.is_calculated { work.bytes } else { size };
    let is_start = [WorkKind::Load, WorkKind::Replay].contains(&work.kind);
    let leads = scene.primary(outage.shard, outage.from).is_some_and(|it| it.node.0 == work.node);
    let is_replaced = scene
        .successor(outage.shard, NodeIndex(work.node), outage.from)
        .is_some_and(|(_, at)| at < work.until);
    let (kind, ending) = match is_start {
        true if leads && !is_replaced && scene.copies(outage.shard).len() > 1 => {
            (ClueKind::PrimaryLoads, ", and no other node took over")
        }
        true => (ClueKind::SlowStart, ""),
        false => (ClueKind::SlowCopy, ""),
    };
    let text = format!(
        "From {} on, {name} was {} {} for {}{ending}",
        time(work.from),
        noun(work.kind),
        data_size(bytes),
        length(work)
    );
    Some(
        clue(kind, &name, work.from, text, &[Symptom::Outage, Symptom::Application])
            .with_fact("work", noun(work.kind)),
    )
}

/// Explains lost writes by the first save that was interrupted after the first fault. It applies only to a run with a
/// fault that asks a process to stop.
fn unsaved(scene: &Scene, all: &[Work], size: u64) -> Option<Clue> {
    let work = all
        .iter()
        .find(|it| it.kind == WorkKind::Save && it.is_interrupted && it.from >= scene.first_fault)?;
    let name = scene.name(NodeIndex(work.node));
    let text = format!(
        "At {}, {name} was stopped when it had saved only {} of {}",
        time(work.until),
        data_size(work.bytes),
        data_size(size)
    );
    scene
        .records
        .journal
        .faults
        .iter()
        .any(|it| it.fault_kind() == FaultKind::Terminate)
        .then(|| clue(ClueKind::UnfinishedSave, &name, work.until, text, &[Symptom::Loss]))
}
