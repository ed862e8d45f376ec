//! Explains an outage by a failover that had to wait for an operator.

use super::SECOND_US;
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::run::clues::outage::Outage;
use crate::run::clues::pods::InPod;
use crate::run::clues::{Scene, clue, time};
use firedrill_checkers::record::SimTime;
use std::collections::BTreeSet;

/// An operator that has returned finishes a failover within this time, if the failover only waited for it.
const FOLLOWS_WITHIN_US: u64 = 10 * SECOND_US;

/// All pods of one operator, including those that replaced others.
struct Operator<'a> {
    pods: Vec<InPod<'a>>,
}

/// A period in which no pod of an operator could act.
#[derive(Clone, Copy)]
struct Gap {
    from: SimTime,
    until: SimTime,
}

fn is_running(it: &InPod, at: SimTime) -> bool {
    it.container.running.include(at) && !it.container.paused.include(at) && !it.pod.cut_off.include(at)
}

impl<'a> Operator<'a> {
    fn of(scene: &Scene<'a>, member: &str) -> Option<Operator<'a>> {
        let first = scene.lives_of(member).into_iter().next()?.pod;
        let position = first.containers.iter().position(|it| it.member == member)?;
        let siblings = scene.pods().iter().filter(|pod| pod.workload == first.workload);
        let pods = siblings.filter_map(|pod| Some(InPod { pod, container: pod.containers.get(position)? }));
        Some(Operator { pods: pods.collect() })
    }

    /// Returns the pod that can act at this time. Where the pods elect a leader, that is only the holder of the Lease.
    fn active(&self, at: SimTime) -> Option<&InPod<'a>> {
        let elects = self.pods.iter().any(|it| !it.pod.holds_lease.0.is_empty());
        let leads = |it: &InPod| {
            // A restarted process must win the Lease again, unless it keeps the identity of the earlier one.
            let both = it.pod.holds_lease.at(at).zip(it.container.running.at(at));
            both.is_some_and(|(lease, life)| life.from <= lease.from || lease.until.is_none())
        };
        self.pods.iter().find(|it| is_running(it, at) && (!elects || leads(it)))
    }

    fn changes(&self) -> BTreeSet<SimTime> {
        let periods = self.pods.iter().flat_map(|it| {
            [&it.container.running, &it.container.paused, &it.pod.cut_off, &it.pod.holds_lease]
        });
        periods.flat_map(|it| it.edges()).collect()
    }

    fn gaps(&self, end: SimTime) -> Vec<Gap> {
        let mut gaps = Vec::new();
        let mut since = None;
        for at in self.changes() {
            if self.active(at).is_none() {
                since.get_or_insert(at);
            } else if let Some(from) = since.take() {
                gaps.push(Gap { from, until: at });
            }
        }
        gaps.extend(since.map(|from| Gap { from, until: end }));
        gaps
    }

    /// Says for how long no pod ran, and for how long the next one then waited for the Lease.
    fn describe(&self, gap: Gap, end: SimTime) -> String {
        let until = |at: SimTime| if at < end { time(at) } else { "the end of the run".to_owned() };
        let changes = self.changes();
        let mut later = changes.range(gap.from..gap.until);
        let standby = later.find_map(|at| Some((*at, self.pods.iter().find(|it| is_running(it, *at))?)));
        let Some((start, standby)) = standby else {
            return format!(
                "No operator was running or reachable from {} until {}",
                time(gap.from),
                until(gap.until)
            );
        };
        let name = &self.active(gap.until).unwrap_or(standby).container.member;
        if start == gap.from {
            return format!(
                "No operator was active from {} until {}, because {name} first had to win the leader election",
                time(gap.from),
                until(gap.until)
            );
        }
        format!(
            "No operator was running or reachable from {} until {}, and {name} then waited for the leader election until {}",
            time(gap.from),
            time(start),
            until(gap.until)
        )
    }

    /// Returns further sentences if the active pod went away with its node or its zone.
    fn placement(&self, scene: &Scene<'a>, gap: Gap) -> Option<String> {
        let before = SimTime(gap.from.0.checked_sub(1)?);
        let lost = self.active(before)?;
        let place = scene.place_of(&[(lost.pod, gap.from)])?;
        let is_alone = self.pods.iter().filter(|it| it.container.running.include(before)).count() == 1;
        let which = if is_alone { "only" } else { "leading" };
        let name = &lost.container.member;
        let mut text = format!(". The operator's {which} pod, {name}, {}", scene.whereabouts(&place));
        if let Some(deletion) = lost.pod.deletion.filter(|it| (gap.from..gap.until).contains(&it.at)) {
            text += &format!(". Kubernetes began to replace the pod only at {}", time(deletion.at));
        }
        Some(text)
    }
}

/// Returns a clue if only an operator promotes replicas, the primary was away, and an operator was absent for a third of the outage.
pub(in crate::run::clues) fn absence(scene: &Scene, outage: &Outage) -> Option<Clue> {
    let setup = scene.setup().filter(|setup| setup.operator_promotes)?;
    let old = outage.absent_primary(scene)?;
    if !scene.copies(outage.shard).iter().any(|lane| lane.node != old.node && outage.absence(lane).is_none())
    {
        return None;
    }
    let successor = scene.successor(outage.shard, old.node, outage.from);
    let successor = successor.filter(|(_, at)| at.0 <= outage.until.0 + SECOND_US);
    let explain = |operator: &Operator, gap: Gap| {
        let consequence = match successor {
            None => format!("The failover waited for it, so no replica took over from {}", old.name),
            Some((new, at)) if at >= gap.until => {
                format!("The failover waited for it, so {} took over only at {}", new.name, time(at))
            }
            // An operator also moves the Services to the new primary.
            Some((new, at)) if (gap.until.0..gap.until.0 + FOLLOWS_WITHIN_US).contains(&outage.until.0) => {
                format!("{} took over at {}, but clients could write only after that", new.name, time(at))
            }
            Some(_) => return None,
        };
        let placement = operator.placement(scene, gap).unwrap_or_default();
        let text = format!("{}. {consequence}{placement}", operator.describe(gap, scene.records.end));
        Some(clue(ClueKind::OperatorAbsent, "", gap.from, text, &[Symptom::Outage]))
    };
    setup.operators.iter().filter_map(|member| Operator::of(scene, member)).find_map(|operator| {
        // If the outage went on for long after the operator's return, something else held it up.
        let is_decisive =
            |gap: &Gap| outage.is_filled_by(gap.from, gap.until) && outage.is_in_second_half(gap.until);
        operator
            .gaps(scene.records.end)
            .into_iter()
            .filter(is_decisive)
            .find_map(|gap| explain(&operator, gap))
    })
}
