//! Explains a failure by a primary that was slow to stop: it went on acknowledging writes, or it kept the failover waiting.

use super::{LostWrite, SECOND_US, length};
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::run::clues::logs::Log;
use crate::run::clues::outage::Outage;
use crate::run::clues::{Scene, clue, time};
use crate::run::lanes::{Absence, Lane};
use firedrill_checkers::record::{NodeClass, Note, SimTime};

/// A server may take this long to finish its open requests.
const PROMPT_US: u64 = 2 * SECOND_US;

/// One graceful stop of a data node.
struct Stop<'a> {
    lane: &'a Lane,
    is_for_probe: bool,
    /// The time of the probe's last failure, or of the deletion.
    ordered: SimTime,
    signalled: SimTime,
    ended: SimTime,
}

fn stops<'a>(scene: &'a Scene, log: &Log) -> Vec<Stop<'a>> {
    let mut stops = Vec::new();
    for lane in scene.of_class(NodeClass::Data) {
        for life in scene.lives_of(&lane.name) {
            for stopping in &life.container.stopping.0 {
                let Some(running) = life.container.running.at(stopping.from) else { continue };
                let is_before = |at: &SimTime| (running.from..=stopping.from).contains(at);
                let notes =
                    log.after_fault().filter(|it| it.node == lane.node && it.note == Note::ProbeFailed);
                let probe = notes.map(|it| it.at).find(is_before);
                let deletion = life.pod.deletion.map(|it| it.at).filter(is_before);
                stops.extend(probe.or(deletion).map(|ordered| Stop {
                    lane,
                    is_for_probe: probe.is_some(),
                    ordered,
                    signalled: stopping.from,
                    ended: stopping.until.unwrap_or(scene.records.end),
                }));
            }
        }
    }
    stops
}

impl Stop<'_> {
    /// Returns the times of the lost writes that this node acknowledged. `loser` stands in for a node that the client does not know.
    fn lost_writes(&self, lost: &[LostWrite], loser: &str) -> Vec<SimTime> {
        let is_own = |it: &&LostWrite| it.by.map_or(loser == self.lane.name, |by| by == self.lane.node);
        lost.iter().filter(is_own).map(|it| it.at).filter(|at| *at <= self.ended).collect()
    }

    /// Returns the end of the last period in which this node was writable beside another one while it shut down.
    fn last_conflict(&self, scene: &Scene) -> Option<SimTime> {
        let own = self.lane.writable.iter().find(|it| (it.from..it.until).contains(&self.signalled))?;
        let conflicts = scene.lanes.conflicts.iter().filter(|it| it.what == own.what && it.from < own.until);
        conflicts.map(|it| it.until.min(own.until)).max()
    }

    fn order(&self) -> String {
        let name = &self.lane.name;
        if self.is_for_probe {
            format!("A failed probe made the kubelet stop {name} at {}", time(self.signalled))
        } else {
            format!("The deletion of its pod made the kubelet stop {name} at {}", time(self.signalled))
        }
    }
}

/// Adds a clue if a data node went on with writes after its stop signal, and these were lost or split the brain. It comes before the
/// other clues for that harm, unless most of the lost writes are older than the signal.
pub(in crate::run::clues) fn add_slow_fence(
    scene: &Scene,
    log: &Log,
    lost: &[LostWrite],
    clues: &mut Vec<Clue>,
) {
    let stops = stops(scene, log);
    let of_loss =
        clues.iter().find(|it| matches!(it.clue_kind(), ClueKind::StalePrimary | ClueKind::NotReplicated));
    let of_loss = of_loss.cloned().unwrap_or_default();
    let is_split = scene.measured.split_brain.grade >= 2;
    for stop in &stops {
        let is_late = |at: &SimTime| at.0 > stop.signalled.0 + PROMPT_US;
        // Writes that are gone after a restart were not lost for the lack of a fence.
        let own = if of_loss.kind.is_empty() { Vec::new() } else { stop.lost_writes(lost, &of_loss.member) };
        let conflict = if is_split { stop.last_conflict(scene) } else { None };
        let was_cut = stop
            .lane
            .absences
            .iter()
            .any(|it| it.what == Absence::Cut && (it.from..it.until).contains(&stop.ordered));
        let conflict = conflict.filter(is_late);
        let last_write = own.iter().copied().max().filter(is_late);
        if last_write.or(conflict).is_some() || was_cut && (is_split || !own.is_empty()) {
            // A more patient probe or a longer grace period would only let the old primary go on for longer.
            clues.retain(|it| match it.clue_kind() {
                ClueKind::FailedProbe => !stop.is_for_probe,
                ClueKind::GracePeriod => it.member != stop.lane.name,
                _ => true,
            });
        }
        let Some(last) = last_write.or(conflict) else { continue };
        let (did, mut explains) = match last_write {
            Some(_) => ("kept its sessions open and went on acknowledging writes", of_loss.explains.clone()),
            None => ("stayed writable", Vec::new()),
        };
        explains.extend(conflict.map(|_| Symptom::SplitBrain));
        let harm =
            if last_write.is_some() { "Those writes were lost" } else { "Another primary was writable too" };
        let text = format!(
            "{}, but it {did} for {} while it shut down. {harm}",
            stop.order(),
            length(stop.signalled, last)
        );
        let first = clues.iter().position(|it| it.explains.iter().any(|it| explains.contains(it)));
        let is_minor =
            2 * own.iter().filter(|at| **at > stop.signalled).count() < own.len() && last_write.is_some();
        let position = first.map_or(clues.len(), |first| first + usize::from(is_minor));
        return clues
            .insert(position, clue(ClueKind::SlowFence, &stop.lane.name, stop.signalled, text, &explains));
    }
}

/// Returns a clue if the primary's pod was deleted, and its stop filled a third of the outage before any replica took over.
pub(in crate::run::clues) fn slow_shutdown(scene: &Scene, log: &Log, outage: &Outage) -> Option<Clue> {
    if scene.has_no_single_primary(outage.shard) {
        return None;
    }
    let old = scene.primary(outage.shard, outage.from)?;
    let stop = stops(scene, log).into_iter().find(|it| {
        it.lane.node == old.node
            && !it.is_for_probe
            && it.ordered.0 <= outage.from.0 + SECOND_US
            && it.ended.0 > outage.from.0 + PROMPT_US
            && outage.is_filled_by(it.ordered, it.ended)
    })?;
    let successor = scene.successor(outage.shard, old.node, stop.ordered);
    // A failover that went ahead during the shutdown has not waited for it.
    let has_gone_ahead = successor.is_some_and(|(_, at)| at.0 + PROMPT_US < stop.ended.0);
    if has_gone_ahead || outage.until.0 + PROMPT_US < stop.ended.0 {
        return None;
    }
    let hook = if stop.signalled.0 > stop.ordered.0 + PROMPT_US {
        format!(", of which {} passed before its stop signal", length(stop.ordered, stop.signalled))
    } else {
        String::new()
    };
    let ending = match successor.filter(|(_, at)| at.0 <= outage.until.0 + SECOND_US) {
        Some((new, at)) => format!("{} took over only at {}", new.name, time(at)),
        None => "no replica took over meanwhile".to_owned(),
    };
    let text = format!(
        "The pod of {} was deleted at {}, and needed {} to shut down{hook}. Clients could not write from {} on, and {ending}",
        old.name,
        time(stop.ordered),
        length(stop.ordered, stop.ended),
        time(outage.from)
    );
    Some(clue(ClueKind::SlowShutdown, &old.name, stop.ordered, text, &[Symptom::Outage]))
}
