//! Follows the consequences of a fault through the records, because they can come long after the fault has healed.
//!
//! A consequence is a server that ends or starts, a change of its role, or a step of Kubernetes for a pod. Some last for a
//! while: a pod in its grace period, or a process in its restart back-off. A fault is *unfolding* until `horizon` has passed
//! without any consequence.

use super::index::Run;
use crate::record::{
    Fact, FaultRecord, KubernetesEvent, Life, NodeClass, NodeIndex, Note, PodChange, Records, SimTime,
};
use firedrill_contract::terms::CompactSort;
use std::collections::BTreeMap;

/// The consequences of all faults of a run.
pub(crate) struct Consequences {
    /// The beginning and the end of each consequence, ordered by the beginning.
    periods: Vec<(SimTime, SimTime)>,
    /// For each deleted or evicted pod of a server, that server and the time from the decision until the pod was gone.
    deletions: Vec<(NodeIndex, SimTime, SimTime)>,
}

impl Consequences {
    pub fn of(records: &Records) -> Consequences {
        let mut all = Consequences { periods: Vec::new(), deletions: Vec::new() };
        all.add_restarts(records);
        all.add_pod_steps(records);
        let roles = records.observations.iter().filter(|seen| matches!(seen.fact, Fact::Role(_)));
        let mut known = BTreeMap::new();
        for seen in roles.filter(|seen| is_server(records, seen.node)) {
            if known.insert((seen.node, seen.shard), &seen.fact) != Some(&seen.fact) {
                all.periods.push((seen.instant.at, seen.instant.at));
            }
        }
        all.periods.compact_sort_by_key(|period| *period);
        all
    }

    /// Adds the time from each stop of a server to its next start. A server that exited by itself and never restarted
    /// counts until the end of the run, but one that was killed and never restarted adds nothing.
    fn add_restarts(&mut self, records: &Records) {
        let mut down = BTreeMap::new();
        for event in records.journal.life.iter().filter(|event| is_server(records, event.node)) {
            let at = event.instant.at;
            let from = match event.life {
                Life::Up => down.remove(&event.node).map_or(at, |(since, _)| since),
                Life::Exited | Life::Killed | Life::HostLost => {
                    down.entry(event.node).or_insert((at, event.life)).0
                }
                Life::Paused | Life::Resumed | Life::Isolated | Life::Rejoined => continue,
            };
            self.periods.push((from, at));
        }
        // The run may end during the back-off of a process that has failed.
        let failed = down.values().filter(|(_, life)| *life == Life::Exited);
        self.periods.extend(failed.map(|(since, _)| (*since, records.end)));
    }

    /// A pod is in transition from each of its steps until it is ready or gone.
    fn add_pod_steps(&mut self, records: &Records) {
        let steps = records.observations.iter().filter_map(|seen| {
            let Fact::Note(note) = &seen.fact else { return None };
            let Note::Kubernetes(event) = Note::parse(note) else { return None };
            let KubernetesEvent::Pod { name, change } = KubernetesEvent::parse(event) else { return None };
            Some((seen.instant.at, name, change))
        });
        let steps: Vec<(SimTime, &str, PodChange)> = steps.collect();
        for (index, &(at, pod, change)) in steps.iter().enumerate() {
            let is_deletion = change == PodChange::Terminating;
            let is_last =
                |later: PodChange| later == PodChange::Gone || (later == PodChange::Ready && !is_deletion);
            let last = steps[index..].iter().find(|(_, other, later)| *other == pod && is_last(*later));
            let until = last.map_or(records.end, |(at, ..)| *at);
            self.periods.push((at, until));
            let nodes = (0..).map(NodeIndex).zip(&records.topology.nodes);
            let deleted =
                nodes.filter(|(node, info)| is_deletion && info.host == pod && is_server(records, *node));
            self.deletions.extend(deleted.map(|(node, _)| (node, at, until)));
        }
    }
}

fn is_server(records: &Records, node: NodeIndex) -> bool {
    matches!(records.topology.nodes[usize::from(node.0)].class, NodeClass::Data | NodeClass::Arbiter)
}

/// Returns the latest fault up to the index `latest` that is active or still unfolding at `at`.
pub(crate) fn unfolding(run: &Run, latest: usize, at: SimTime) -> Option<usize> {
    run.records.journal.faults[..=latest].iter().rposition(|fault| is_unfolding(run, fault, at))
}

/// Returns whether the fault is active at `at`, or a chain of consequences leads from its heal to `at` without a pause
/// longer than `horizon`. The deletion of a server's pod and the planned stop of a target continue the chain after any
/// pause.
fn is_unfolding(run: &Run, fault: &FaultRecord, at: SimTime) -> bool {
    let is_near = |last: SimTime, next: SimTime| next.0 <= last.0.saturating_add(run.options.horizon.0);
    let mut last = fault.healed.map_or(run.records.end, |healed| healed.at);
    if is_near(last, at) {
        return true;
    }
    let Consequences { periods, deletions } = run.consequences();
    // A controller deletes a server's pod only for a reason, so the pauses of a rollout may have any length.
    let ordered = deletions.iter().filter(|(_, from, _)| (fault.began.at..=at).contains(from));
    let ends = fault.targets.iter().filter_map(|node| ordered_end(run, fault, *node));
    last = ordered.map(|(_, from, _)| *from).chain(ends).fold(last, SimTime::max);
    let later = &periods[periods.partition_point(|(from, _)| *from < fault.began.at)..];
    for (from, until) in later.iter().take_while(|(from, _)| *from <= at) {
        if !is_near(last, *from) {
            break;
        }
        last = last.max(*until);
    }
    is_near(last, at)
}

/// Returns when a target of a planned action ended, unless another fault had struck that process before.
fn ordered_end(run: &Run, fault: &FaultRecord, node: NodeIndex) -> Option<SimTime> {
    if !fault.planned {
        return None;
    }
    let end = run.timeline.next_end(node, fault.began)?;
    let interferes = |other: &FaultRecord| {
        other.began > fault.began && other.began.at <= end && other.targets.contains(&node)
    };
    (!run.records.journal.faults.iter().any(interferes)).then_some(end)
}

/// Returns the planned action whose target ended as the primary of `shard` within a probe's deadline of `at`.
pub(crate) fn ended_the_primary(run: &Run, shard: usize, at: SimTime) -> Option<usize> {
    let reigns = &run.timeline.shards[shard].reigns;
    let reign =
        reigns.iter().find(|it| !it.survives && it.until.0.abs_diff(at.0) <= run.options.deadline.0)?;
    run.records.journal.faults.iter().rposition(|fault| {
        fault.began.at <= at
            && fault.targets.contains(&reign.node)
            && ordered_end(run, fault, reign.node) == Some(reign.until)
    })
}

/// Returns whether a process was about to end at `at`, because an operator or Kubernetes had told it to.
pub(crate) fn is_being_stopped(run: &Run, node: NodeIndex, at: SimTime) -> bool {
    let told_it = |fault: &FaultRecord| {
        fault.began.at <= at
            && fault.targets.contains(&node)
            && ordered_end(run, fault, node).is_some_and(|end| end >= at)
    };
    let mut deletions = run.consequences().deletions.iter();
    run.records.journal.faults.iter().any(told_it)
        || deletions.any(|(deleted, from, until)| *deleted == node && (*from..=*until).contains(&at))
}
