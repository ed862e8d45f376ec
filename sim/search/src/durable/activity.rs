//! Names what a node is doing when it takes a durable step.

use crate::plan::Plan;
use crate::step::gist;
use firedrill_checkers::record::{Fact, Life, NodeClass, Records, Role};
use std::collections::BTreeMap;

/// An event explains the steps of a node for this many milliseconds.
pub(super) const ACTIVITY_LASTS: u64 = 3_000;
/// Ends the activity of a point at which the system has lost some of its redundancy.
pub(super) const DEGRADED: &str = ", while another member is down";

pub(super) fn down_at(records: &Records, at: u64) -> Vec<String> {
    let mut lives = BTreeMap::new();
    for event in records.journal.life.iter().take_while(|it| it.instant.at.0 / 1_000 <= at) {
        lives.insert(usize::from(event.node.0), event.life);
    }
    let down =
        lives.into_iter().filter(|(_, life)| matches!(life, Life::Exited | Life::Killed | Life::HostLost));
    let nodes = down.filter_map(|(node, _)| records.topology.nodes.get(node));
    nodes.filter(|it| it.class == NodeClass::Data).map(|it| it.name.clone()).collect()
}

/// Returns the events that change what a node does, each with its time in milliseconds. A role is `None` if it stays.
pub(super) fn activities(plan: &Plan, records: &Records, node: usize) -> Vec<(u64, String, Option<bool>)> {
    let is_it = |index: u16| usize::from(index) == node;
    let mut all = Vec::new();
    for fault in &records.journal.faults {
        let words = fault.command().map(|words| gist(plan.source_of(words)));
        match words {
            Some(words) if fault.targets.iter().any(|it| is_it(it.0)) => all.push((fault.began, words, None)),
            Some(_) => all.push((fault.began, "a command on another node".to_owned(), None)),
            None => all.extend(fault.healed.map(|at| (at, "the end of a fault".to_owned(), None))),
        }
    }
    let starts = records
        .journal
        .life
        .iter()
        .filter(|it| is_it(it.node.0) && it.life == Life::Up && it.instant.at.0 > 0);
    // The end of the fault that has stopped the node comes in the same moment.
    all.retain(|(at, ..)| starts.clone().all(|start| start.instant.at != at.at));
    all.extend(starts.map(|it| (it.instant, "its start".to_owned(), Some(false))));
    for seen in records.observations.iter().filter(|it| is_it(it.node.0)) {
        if let Fact::Role(role) = seen.fact {
            all.push((seen.instant, "a change of its role".to_owned(), Some(role == Role::Primary)));
        }
    }
    all.sort_by_key(|(at, ..)| *at);
    all.into_iter().map(|(at, what, leads)| (at.at.0 / 1_000, what, leads)).collect()
}

pub(super) fn activity_at(events: &[(u64, String, Option<bool>)], at: u64) -> String {
    let earlier = &events[..events.partition_point(|(began, ..)| *began <= at)];
    let leads = earlier.iter().rev().find_map(|(.., leads)| *leads) == Some(true);
    let last = earlier.last().filter(|(began, ..)| *began > 0 && at < began + ACTIVITY_LASTS);
    format!(
        "{} after {}",
        if leads { "a primary" } else { "a member" },
        last.map_or("a calm time", |(_, what, _)| what)
    )
}
