//! Explains two primaries, a failover and an inconsistent history by the nodes that took part, and by the fault that came before.

use super::{Scene, clue, terms, time};
use crate::analysis::cover::seconds;
use crate::analysis::{consistency, damage};
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::run::lanes::{Absence, Lane, label_of};
use firedrill_checkers::record::{FaultKind, NodeClass, Role, SimTime};

pub(super) fn clues(scene: &Scene) -> Vec<Clue> {
    let unnamed = |kind, text, symptom| clue(kind, "", scene.first_fault, text, &[symptom]);
    let address = scene.measured.split_brain.shared_address.as_ref().map(damage::shared_address);
    let all = [
        address.map(|text| unnamed(ClueKind::SharedAddress, text, Symptom::SplitBrain)),
        consistency::violation(scene.measured)
            .map(|text| unnamed(ClueKind::NotLinearizable, text, Symptom::Inconsistency)),
        failover(scene),
    ];
    all.into_iter().flatten().collect()
}

/// Names the latest fault that was active at this time, or else the last one before it.
fn circumstances(scene: &Scene, at: SimTime) -> String {
    let mut begun =
        scene.records.journal.faults.iter().filter(|fault| fault.began.at <= at && fault.effects > 0);
    let active = begun.clone().filter(|fault| {
        fault.fault_kind() != FaultKind::Command && fault.healed.is_none_or(|healed| healed.at > at)
    });
    // A wrong clock can prolong what another fault has caused.
    let active = active.max_by_key(|fault| fault.fault_kind() != FaultKind::Clock);
    let fault = active.map(|fault| ("during", fault)).or_else(|| Some(("after", begun.next_back()?)));
    fault
        .map(|(when, fault)| format!(", {when} the fault \u{201c}{}\u{201d}", label_of(fault)))
        .unwrap_or_default()
}

/// Describes the longest time in which two nodes of a shard were writable.
pub(super) fn two_primaries(scene: &Scene) -> Option<Clue> {
    let split = &scene.measured.split_brain;
    if split.grade < 2 {
        return None;
    }
    let lanes = scene.of_class(NodeClass::Data);
    let periods =
        Vec::from_iter(lanes.flat_map(|lane| lane.writable.iter().map(move |period| (lane, period))));
    let pairs = periods.iter().flat_map(|first| periods.iter().map(move |second| (first, second)));
    let overlaps = pairs.filter(|((one, first), (other, second))| {
        one.node != other.node
            && first.what == second.what
            && (first.from..first.until).contains(&second.from)
    });
    let (length, at, first, second) = overlaps
        .map(|((one, first), (other, second))| {
            (first.until.min(second.until).0 - second.from.0, second.from, one, other)
        })
        .max_by_key(|(length, ..)| *length)?;
    let lasted = seconds(length as f64 / 1e3);
    let mut explains = vec![Symptom::SplitBrain];
    explains.extend((split.grade == 4).then_some(Symptom::Loss));
    explains.extend((at.0 + length >= scene.records.end.0).then_some(Symptom::Redundancy));
    if let Some((start, promoted)) = return_as_primary(second, first, at) {
        let text = format!(
            "{} started as a primary again at {}, although {} had taken over at {}. Both were writable for {lasted}",
            second.name,
            time(start),
            first.name,
            time(promoted)
        );
        return Some(
            clue(ClueKind::TwoPrimaries, &second.name, at, text, &explains).with_fact("second", "restarted"),
        );
    }
    let text = format!(
        "{} became writable beside {} at {}{}, and both stayed so for {lasted}",
        second.name,
        first.name,
        time(at),
        circumstances(scene, at)
    );
    Some(clue(ClueKind::TwoPrimaries, &first.name, at, text, &explains))
}

/// Returns the time at which a former primary restarted, and the time at which its successor had been promoted, if it became
/// writable at `at` without having been a replica since that restart.
fn return_as_primary(old: &Lane, new: &Lane, at: SimTime) -> Option<(SimTime, SimTime)> {
    let down = old.absences.iter().rfind(|it| it.what == Absence::Down && it.until <= at)?;
    let promoted = terms(new).filter(|from| *from <= at).last()?;
    let has_led = terms(old).any(|from| from < promoted.min(down.from));
    let has_followed =
        old.roles.iter().any(|role| role.what == Role::Replica && (down.until..at).contains(&role.from));
    (has_led && !has_followed).then_some((down.until, promoted))
}

fn failover(scene: &Scene) -> Option<Clue> {
    if scene.measured.failover.count == 0 {
        return None;
    }
    let lanes = scene.of_class(NodeClass::Data);
    let promotions = lanes.flat_map(|lane| terms(lane).map(move |at| (lane, at)));
    let (lane, at) = promotions.filter(|(_, at)| *at > scene.first_fault).min_by_key(|(_, at)| *at)?;
    let text = format!("{} became the primary at {}{}", lane.name, time(at), circumstances(scene, at));
    Some(clue(ClueKind::Failover, &lane.name, at, text, &[Symptom::Failover]))
}
