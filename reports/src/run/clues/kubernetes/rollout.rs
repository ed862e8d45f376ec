//! Explains a failure by pods that Kubernetes took away too early: several at once in a drain, or the next one as soon as an empty one was ready.

use super::{LostWrite, SECOND_US};
use crate::analysis::cover::listed;
use crate::analysis::data_size::noun;
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::run::clues::outage::Outage;
use crate::run::clues::pods::InPod;
use crate::run::clues::{Scene, clue, terms, time};
use crate::run::lanes::Lane;
use firedrill_checkers::record::data::{Work, WorkKind};
use firedrill_checkers::record::{NodeClass, Role, SimTime};
use firedrill_contract::terms::CompactSort;

/// A primary may delay a copy that a replica has asked for. A copy that begins later than this has another reason.
const COPY_BEGINS_WITHIN_US: u64 = 15 * SECOND_US;

/// Returns the clues about the budget and about the readiness, for the first shard that has them.
pub(in crate::run::clues) fn clues(scene: &Scene, outage: Option<&Outage>, lost: &[LostWrite]) -> Vec<Clue> {
    let harm = |shard| Harm {
        outage: outage.filter(|it| it.shard == shard),
        oldest_loss: lost.iter().filter(|it| it.shard == shard).map(|it| it.at).min(),
        newest_loss: lost.iter().filter(|it| it.shard == shard).map(|it| it.at).max(),
    };
    let mut shards = 0..scene.records.topology.shards.max(1);
    let arbiters = Vec::from_iter(scene.of_class(NodeClass::Arbiter));
    let evicted =
        shards.clone().find_map(|shard| evicted_together(scene, &scene.copies(shard), harm(shard), 2));
    let without_majority = || {
        evicted_together(
            scene,
            &arbiters,
            Harm { outage, oldest_loss: None, newest_loss: None },
            arbiters.len().div_ceil(2).max(2),
        )
    };
    let early = shards.find_map(|shard| early_readiness(scene, shard, harm(shard)));
    evicted.or_else(without_majority).into_iter().chain(early).collect()
}

/// The outage and the loss that the clients of one shard have suffered.
#[derive(Clone, Copy)]
struct Harm<'a> {
    outage: Option<&'a Outage>,
    oldest_loss: Option<SimTime>,
    newest_loss: Option<SimTime>,
}

impl Harm<'_> {
    /// Whether writes were lost that had had time to reach every copy by then. A failover alone loses only newer ones.
    /// A short loss that had ended before belongs to an earlier step.
    fn has_lost_older_than(&self, at: SimTime) -> bool {
        let Some((oldest, newest)) = self.oldest_loss.zip(self.newest_loss) else { return false };
        let is_of_earlier_failover = newest.0 + SECOND_US < at.0 && newest.0 <= oldest.0 + SECOND_US;
        oldest.0 + SECOND_US < at.0 && !is_of_earlier_failover
    }
}

fn symptoms(is_loss: bool, is_outage: bool) -> Option<Vec<Symptom>> {
    let all = [(is_loss, Symptom::Loss), (is_loss, Symptom::Inconsistency), (is_outage, Symptom::Outage)];
    let found = Vec::from_iter(all.into_iter().filter_map(|(applies, symptom)| applies.then_some(symptom)));
    (!found.is_empty()).then_some(found)
}

/// The time from the eviction of a member's pod until a successor was ready.
struct Eviction<'a> {
    of: InPod<'a>,
    from: SimTime,
    until: SimTime,
}

fn evictions_of<'a>(scene: &Scene<'a>, lane: &Lane) -> Vec<Eviction<'a>> {
    let lives = scene.lives_of(&lane.name);
    let eviction = |(position, life): (usize, &InPod<'a>)| {
        let from = life.pod.deletion.filter(|it| it.is_eviction)?.at;
        let ready = lives[position + 1..].iter().find_map(|later| later.pod.ready.edges().next());
        Some(Eviction { of: *life, from, until: ready.unwrap_or(scene.records.end) })
    };
    lives.iter().enumerate().filter_map(eviction).collect()
}

/// Names the most members of a group that were evicted at one time, if these are at least `least`.
fn evicted_together(scene: &Scene, group: &[&Lane], harm: Harm, least: usize) -> Option<Clue> {
    let all = Vec::from_iter(group.iter().flat_map(|lane| evictions_of(scene, lane)));
    let explain = |last: &Eviction| {
        let mut away = Vec::from_iter(all.iter().filter(|it| (it.from..it.until).contains(&last.from)));
        away.compact_sort_by_key(|it| it.from);
        let until = away.iter().map(|it| it.until).min()?;
        // The outage may begin only when the evicted pods have stopped, and lasts until their successors have formed a cluster.
        let is_outage = harm.outage.is_some_and(|it| it.from < until && last.from < it.until);
        let explains = symptoms(harm.has_lost_older_than(away[0].from), is_outage)?;
        (away.len() >= least).then_some((away, explains))
    };
    let (away, explains) =
        all.iter().filter_map(explain).min_by_key(|(away, _)| std::cmp::Reverse(away.len()))?;
    let named = |it: &&Eviction| format!("{} at {}", it.of.pod.name, time(it.from));
    let permission = match &away[0].of.pod.budget {
        Some(budget) => format!("The disruption budget {} allows that with `{}`", budget.name, budget.limit),
        None => "No disruption budget covers these pods".to_owned(),
    };
    let node = &away[0].of.pod.node;
    let drains = if away.iter().all(|it| it.of.pod.node == *node) {
        format!("The drain of {node}")
    } else {
        "The drains".to_owned()
    };
    let text = format!(
        "{drains} evicted {}, before any of them had a successor that was ready, so {} of {} pods were unavailable at the same time. {permission}",
        listed(&Vec::from_iter(away.iter().map(named))),
        away.len(),
        group.len()
    );
    Some(clue(ClueKind::EvictedTogether, "", away[0].from, text, &explains))
}

/// A pod that replaced another one, with the first pod of its shard that was deleted while it counted as ready.
struct Step<'a> {
    lane: &'a Lane,
    new: InPod<'a>,
    ready: SimTime,
    next: InPod<'a>,
    deleted: SimTime,
}

fn steps<'a>(scene: &'a Scene, shard: u16) -> Vec<Step<'a>> {
    let copies = scene.copies(shard);
    let lives = Vec::from_iter(copies.iter().flat_map(|lane| scene.lives_of(&lane.name)));
    let mut steps = Vec::new();
    for lane in copies {
        for new in
            scene.lives_of(&lane.name).into_iter().filter(|it| it.first_start() > Some(scene.first_fault))
        {
            let Some(ready) = new.pod.ready.0.first() else { continue };
            let others = lives.iter().filter(|it| it.container.member != lane.name);
            let deletions = others.filter_map(|it| Some((*it, it.pod.deletion?.at)));
            let next =
                deletions.filter(|(_, at)| new.pod.ready.at(*at) == Some(*ready)).min_by_key(|it| it.1);
            steps.extend(next.map(|(next, deleted)| Step { lane, new, ready: ready.from, next, deleted }));
        }
    }
    steps.compact_sort_by_key(|step| step.ready);
    steps
}

impl Step<'_> {
    /// Returns the work with which the new pod got its data, if that was not done when the next pod was deleted.
    fn unfinished_work<'a>(&self, scene: &Scene<'a>) -> Option<&'a Work> {
        let start = self.new.first_start()?;
        let all = &scene.records.programs.as_ref()?.data.as_ref()?.work;
        let gets_data = |it: &&Work| {
            it.node == self.lane.node.0
                && it.until > start
                && [WorkKind::Load, WorkKind::Replay, WorkKind::Copy].contains(&it.kind)
        };
        let first = all.iter().find(gets_data)?;
        (first.until > self.deleted && first.from.0 < self.ready.0 + COPY_BEGINS_WITHIN_US).then_some(first)
    }

    /// Returns the time at which the new pod was promoted from a replica, if no other new pod had led before. If old writes were then
    /// lost, this pod cannot have had them.
    fn promotion(&self, scene: &Scene, shard: u16) -> Option<SimTime> {
        let start = self.new.first_start()?;
        let promoted = terms(self.lane).find(|at| *at > start)?;
        let has_followed =
            self.lane.roles.iter().any(|it| it.what == Role::Replica && (start..promoted).contains(&it.from));
        let is_of_new_pod = |lane: &Lane, at: SimTime| {
            scene.pod_of(&lane.name, at).is_some_and(|it| it.first_start() > Some(scene.first_fault))
        };
        let is_first = scene
            .copies(shard)
            .iter()
            .all(|lane| terms(lane).all(|at| at >= promoted || !is_of_new_pod(lane, at)));
        let is_same_life = self.new.container.running.at(promoted).is_some_and(|it| it.from == start);
        (has_followed && is_first && is_same_life && promoted > self.deleted).then_some(promoted)
    }

    fn clue(&self, state: &str, explains: &[Symptom]) -> Clue {
        let name = &self.new.pod.name;
        let verb =
            if self.next.pod.deletion.is_some_and(|it| it.is_eviction) { "evicted" } else { "deleted" };
        let probe = match &self.new.container.readiness_probe {
            Some(probe) => format!("The readiness probe `{probe}` does not wait for the data"),
            None => "The container has no readiness probe".to_owned(),
        };
        let text = format!(
            "{name} was reported ready at {}, although {state}. Kubernetes therefore went on, and {verb} {} at {}. {probe}",
            time(self.ready),
            self.next.pod.name,
            time(self.deleted)
        );
        clue(ClueKind::EarlyReadiness, &self.lane.name, self.ready, text, explains)
    }
}

/// Names the first new pod that counted as ready without its data, if the next deletion then did harm.
fn early_readiness(scene: &Scene, shard: u16, harm: Harm) -> Option<Clue> {
    steps(scene, shard).iter().find_map(|step| {
        let work = step.unfinished_work(scene);
        let is_loss = harm.has_lost_older_than(step.new.first_start()?);
        let promotion = if is_loss { step.promotion(scene, shard) } else { None };
        let state = match (work, promotion) {
            (Some(work), _) if work.from > step.ready => {
                format!("it began {} its data only at {}", noun(work.kind), time(work.from))
            }
            (Some(work), _) => {
                format!("it was still {} its data until {}", noun(work.kind), time(work.until))
            }
            (None, Some(at)) => {
                format!("it still lacked its data when it became the primary at {}", time(at))
            }
            (None, None) => return None,
        };
        // An outage that ends before the work does has not waited for this pod.
        let unready_until = work.map(|it| it.until).or(promotion)?;
        let is_outage = harm.outage.is_some_and(|it| {
            it.includes(step.deleted) && it.from < unready_until && unready_until.0 <= it.until.0 + SECOND_US
        });
        Some(step.clue(&state, &symptoms(is_loss, is_outage)?))
    })
}
