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

    /// Whether another node took over from this one. Without a successor, writes are lost in the restart and not for the lack of a fence.
    fn is_replaced(&self, scene: &Scene) -> bool {
        let shard = scene.records.topology.nodes[usize::from(self.lane.node.0)].shard.map_or(0, |it| it.0);
        scene.successor(shard, self.lane.node, scene.first_fault).is_some()
    }

    fn is_isolated(&self) -> bool {
        self.lane
            .absences
            .iter()
            .any(|it| it.what == Absence::Cut && (it.from..it.until).contains(&self.ordered))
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

/// Adds a clue if a replaced primary acknowledged writes after its stop signal, and these were lost. It comes before the other clues for
/// that harm, unless most of the lost writes are older than the signal.
pub(in crate::run::clues) fn add_slow_fence(
    scene: &Scene,
    log: &Log,
    lost: &[LostWrite],
    clues: &mut Vec<Clue>,
) {
    use ClueKind::{EarlyReadiness, EvictedTogether, LostInRestart, NotReplicated, NotStored, StalePrimary};
    // No fence would have saved the writes of a shard that was left without a copy.
    if clues.iter().any(|it| {
        matches!(it.clue_kind(), EarlyReadiness | EvictedTogether) && it.explains.contains(&Symptom::Loss)
    }) {
        return;
    }
    let is_of_loss =
        |it: &&Clue| matches!(it.clue_kind(), StalePrimary | NotReplicated | NotStored | LostInRestart);
    let of_loss = clues.iter().find(is_of_loss).cloned().unwrap_or_default();
    let is_split = scene.measured.split_brain.grade >= 2;
    for stop in stops(scene, log).iter().filter(|stop| stop.is_replaced(scene)) {
        let own = stop.lost_writes(lost, &of_loss.member);
        let last = own.iter().copied().max().filter(|at| at.0 > stop.signalled.0 + PROMPT_US);
        if last.is_some() || stop.is_isolated() && (is_split || !own.is_empty()) {
            // A more patient probe or a longer grace period would only let the old primary go on for longer.
            clues.retain(|it| match it.clue_kind() {
                ClueKind::FailedProbe => !stop.is_for_probe,
                ClueKind::GracePeriod => it.member != stop.lane.name,
                _ => true,
            });
        }
        let Some(last) = last else { continue };
        let mut explains = vec![Symptom::Loss];
        explains.extend(of_loss.explains.iter().filter(|it| **it != Symptom::Loss));
        let has_overlapped =
            scene.lanes.conflicts.iter().any(|it| it.from < last && stop.signalled < it.until);
        explains.extend((is_split && has_overlapped).then_some(Symptom::SplitBrain));
        let text = format!(
            "{}, but it kept its sessions open and went on acknowledging writes for {} while it shut down. Those writes were lost",
            stop.order(),
            length(stop.signalled, last)
        );
        let first = clues.iter().position(|it| it.explains.contains(&Symptom::Loss));
        let is_minor = 2 * own.iter().filter(|at| **at > stop.signalled).count() < own.len();
        let position = first.map_or(0, |first| first + usize::from(is_minor));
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
