//! Gives a clue for each entry of a run's damage, and for a problem that the deployment had before the first fault.

use super::{Scene, at, clue, time};
use crate::analysis::steady_state::warning;
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::text::{count, plural};
use firedrill_checkers::measure::account::Damage;
use firedrill_checkers::measure::account::damage::Shortfall;
use firedrill_checkers::measure::steady_state::Change;
use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::behaviour::AbandonedRequest;
use firedrill_checkers::record::roll_calls::{Flaw, Growth, describe};
use firedrill_checkers::record::state::WeakerSetting;
use firedrill_contract::terms::CompactSort;

/// A clue names this many parts of the user's data, and counts the others.
const PARTS_MAX: usize = 3;

pub(super) fn clues(scene: &Scene) -> Vec<Clue> {
    scene.measured.account.damage.iter().map(|damage| of_damage(scene, damage)).collect()
}

/// A deployment that was never healthy cannot recover, and its failover says little. Lost writes keep their own cause.
pub(super) fn unhealthy_start(scene: &Scene) -> Option<Clue> {
    let problems = &scene.measured.whole.as_ref()?.flaws_at_start;
    // The other problems concern the clients, or a fault that the scenario begins too early.
    let first = problems.first().filter(|problem| !problem.member.is_empty())?;
    let without_logs = Vec::from_iter(problems.iter().map(|it| Flaw::new(&it.member, it.what.clone())));
    let text = format!("The deployment was not healthy before the first fault: {}", describe(&without_logs));
    let explains = [Symptom::Redundancy, Symptom::Outage, Symptom::Failover];
    let found = clue(ClueKind::UnhealthyStart, &first.member, SimTime(0), text, &explains);
    Some(Clue { subjects: vec![first.what.clone()], is_trouble: true, ..found })
}

fn of_damage(scene: &Scene, damage: &Damage) -> Clue {
    let end = scene.records.end;
    let new = |kind, member: &str, at, text, subjects| Clue {
        subjects,
        ..clue(kind, member, at, text, &[Symptom::Damage])
    };
    let names = |parts: &[Shortfall]| Vec::from_iter(parts.iter().map(|it| it.part.clone()));
    match damage {
        Damage::LostData { node, parts } => {
            let text =
                format!("After the recovery, the primary {node} lacks your own data: {}", losses(parts));
            new(ClueKind::LostData, node, end, text, names(parts))
        }
        Damage::IncompleteCopy { node, parts } => {
            let text = format!(
                "After the recovery, the replica {node} lacks your own data, so the next failover may lose it: {}",
                losses(parts)
            );
            new(ClueKind::IncompleteCopy, node, end, text, names(parts))
        }
        Damage::FewerReplicas { shard, before, after } => {
            let text = format!(
                "Shard {shard} had {} before the fault, and has {after} at the end, because replicas have moved to other shards",
                plural(*before, "replica")
            );
            new(ClueKind::FewerReplicas, "", end, text, Vec::new())
        }
        Damage::GrownList(Growth { entries, means, member, at_start, at_end, .. }) => {
            let cost = if means.is_empty() { String::new() } else { format!(". {means}") };
            let text = format!("The number of {entries} on {member} grew from {at_start} to {at_end}{cost}");
            new(ClueKind::GrownList, member, end, text, vec![entries.clone()])
        }
        Damage::WeakerSetting(weaker) => {
            let since = SimTime(weaker.start_ms * 1_000);
            let subjects = vec![weaker.setting.clone()];
            new(ClueKind::WeakerSetting, &weaker.primary, since, weaker_setting(weaker), subjects)
        }
        Damage::LivenessKills { container, kills, start_ms, result } => {
            let text = format!(
                "No fault had touched {container}, but its liveness probe failed, so the kubelet killed it {} from {} on. \
                 A liveness probe should ask only whether its own container works. The probe's result was",
                plural(*kills, "time"),
                time(at(*start_ms))
            );
            Clue {
                line: result.clone(),
                ..new(ClueKind::LivenessKills, container, at(*start_ms), text, Vec::new())
            }
        }
        Damage::StoppedWork { container, events } => stopped_work(scene, container, events),
        Damage::StalledWork { container, start_ms, end_ms } => {
            let text = format!(
                "{container} sent nothing to the database from {} until the lost arbiter returned at {}, although the database \
                 served other clients. Give it the addresses of all arbiters",
                time(at(*start_ms)),
                time(at(*end_ms))
            );
            new(ClueKind::StalledWork, container, at(*start_ms), text, Vec::new())
        }
        Damage::AbandonedWork(AbandonedRequest { container, request, error }) => {
            let text = format!(
                "{container} had stopped working before the first fault. While the deployment started, the database answered its \
                 request \u{201c}{request}\u{201d} with `{error}`, and it never sent that command again. Let it retry after an error"
            );
            new(ClueKind::AbandonedWork, container, SimTime(0), text, vec![request.clone()])
        }
        Damage::Duplicates { writes } => {
            let text = format!(
                "The final state has {} twice, although the clients sent each once. \
                 A retry needs an idempotent request, because the first attempt may have succeeded",
                plural(*writes, "write")
            );
            new(ClueKind::Duplicates, "", end, text, Vec::new())
        }
        Damage::HungCommand { command } => {
            let text = format!(
                "The test command {command} was killed, because it still ran long after the last fault had ended"
            );
            new(ClueKind::HungCommand, "", end, text, vec![command.clone()])
        }
        Damage::ServerError { node, start_ms, error } => {
            let text = format!("At {}, the server {node} returned an error", time(at(*start_ms)));
            Clue { line: error.clone(), ..new(ClueKind::ServerError, node, at(*start_ms), text, Vec::new()) }
        }
    }
}

/// Describes the largest losses.
fn losses(parts: &[Shortfall]) -> String {
    let mut largest = Vec::from_iter(parts);
    largest.compact_sort_by_key(|it| std::cmp::Reverse(it.before - it.after.unwrap_or(0).min(it.before)));
    let in_words = |Shortfall { part, before, after }: &Shortfall| match after {
        None if *before == 0 => format!("{part} is gone"),
        left => format!("{part} has {} of its {} entries", count(left.unwrap_or(0)), count(*before)),
    };
    let mut words = Vec::from_iter(largest.into_iter().take(PARTS_MAX).map(in_words));
    if parts.len() > PARTS_MAX {
        words.push(format!("and {} more", parts.len() - PARTS_MAX));
    }
    words.join(", ")
}

fn weaker_setting(
    WeakerSetting { setting, first_primary, before, primary, after, .. }: &WeakerSetting,
) -> String {
    let quoted = |value: &str| if value.is_empty() { "empty".to_owned() } else { format!("`{value}`") };
    format!(
        "`{setting}` was {} on the primary {first_primary} before the fault, and is {} on the primary {primary} after the recovery. \
         The next failure can therefore lose more. Put the setting into the configuration of every data node",
        quoted(before),
        quoted(after)
    )
}

fn stopped_work(scene: &Scene, container: &str, events: &[Change]) -> Clue {
    let compared = scene.measured.steady_state.iter().find_map(|state| {
        Some(warning(state.containers.iter().find(|it| it.name == container)?, state.watched_ms))
    });
    let explains = [Symptom::Damage, Symptom::SideService];
    let application = scene.records.programs.iter().flat_map(|programs| &programs.application);
    let given_up = application.flat_map(|it| &it.given_up).find(|it| it.member == container).map(|it| {
        format!(
            "{container} has stopped working. It last heard from the database at {}. At {}, long after the checks had passed again, it {}",
            time(it.from),
            time(it.until),
            it.text
        )
    });
    let text = compared.or(given_up).unwrap_or_default();
    let found = clue(ClueKind::StoppedWork, container, scene.first_fault, text, &explains);
    Clue { subjects: events.iter().map(|event| event.example.clone()).collect(), ..found }
}
