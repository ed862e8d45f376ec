//! Finds the time of an outage that does not count against the RTO, because no deployment could have worked then. It follows from the
//! topology and from what the faults took away, and never from the name of a drill.

use crate::measure::LeftOut;
use crate::meter::index::Run;
use crate::record::impacts::{Impact, Withheld};
use crate::record::{NodeClass, NodeIndex, Records, SimTime};
use firedrill_contract::terms::CompactSort;
use std::ops::Range;

/// A time that does not count.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Period {
    from: SimTime,
    until: SimTime,
    reason: LeftOut,
}

/// Returns the microseconds of an outage that the periods do not cover, and the main reason for the others.
pub(super) fn subtract(outage: Range<SimTime>, periods: &[Period]) -> (u64, Option<LeftOut>) {
    let Range { start: from, end: until } = outage;
    let mut periods =
        Vec::from_iter(periods.iter().filter(|period| period.from < until && period.until > from));
    periods.compact_sort_by_key(|period| period.from);
    let mut covered = 0;
    let mut reached = from;
    let mut longest_part = (0, None);
    for period in periods {
        let end = period.until.min(until);
        let part = end.0.saturating_sub(period.from.max(reached).0);
        covered += part;
        reached = reached.max(end);
        if part > longest_part.0 {
            longest_part = (part, Some(period.reason));
        }
    }
    assert!(covered <= until.0 - from.0, "time that several periods cover is left out only once");
    (until.0 - from.0 - covered, longest_part.1)
}

/// Returns the times in which the drill withheld something from the probes. Only probes that pass through the application depend on what
/// it lacks. A database that is tested as such is expected to have a replica, and to work without DNS.
pub(super) fn withheld_from_probes(records: &Records) -> Vec<Period> {
    let application = records.programs.as_ref().and_then(|programs| programs.application.as_ref());
    let mut periods = withheld_from_application(records);
    if application.is_none_or(|application| !application.hides_database) {
        periods.retain(|period| period.reason == LeftOut::Certificate);
    }
    periods
}

/// Returns the times in which the drill withheld something that an application cannot replace.
pub(crate) fn withheld_from_application(records: &Records) -> Vec<Period> {
    let reason = |impact: &Impact| match impact.withheld {
        Some(Withheld::Certificate) => Some(LeftOut::Certificate),
        Some(Withheld::Dns) => Some(LeftOut::Dns),
        Some(Withheld::Requests) => Some(LeftOut::Requests),
        None => takes_only_database(records, impact).then_some(LeftOut::OnlyDatabase),
    };
    let period =
        |impact: &Impact| Some(Period { from: impact.from, until: impact.until, reason: reason(impact)? });
    records.journal.impacts.iter().filter_map(period).collect()
}

/// The standby of a managed database is Firedrill's own, and takes over only when the drill says so.
fn takes_only_database(records: &Records, impact: &Impact) -> bool {
    let application = records.programs.as_ref().and_then(|programs| programs.application.as_ref());
    let is_managed = application.is_some_and(|application| application.is_managed);
    let data = nodes_of(records, NodeClass::Data);
    (is_managed || data.len() == 1) && data.iter().any(|node| impact.out.contains(node))
}

fn nodes_of(records: &Records, class: NodeClass) -> Vec<NodeIndex> {
    let all = (0..).map(NodeIndex).zip(&records.topology.nodes);
    all.filter(|(_, node)| node.class == class).map(|(index, _)| index).collect()
}

/// Returns the parts of an outage in which several independent failures left no majority or no current copy. `last_write` is the time at
/// which the last surviving probe before the outage was sent.
pub(super) fn by_failures(
    run: &Run,
    shard: usize,
    last_write: Option<SimTime>,
    outage: Range<SimTime>,
) -> Vec<Period> {
    debug_assert!(outage.start < outage.end, "only a gap with a length is visited");
    let since = last_write.unwrap_or(outage.start).min(outage.start);
    let is_relevant = |it: &&Impact| !it.is_planned && it.from < outage.end && it.until > since;
    let failures = Vec::from_iter(run.records.journal.impacts.iter().filter(is_relevant));
    if failures.iter().all(|failure| failure.fault == failures[0].fault) {
        return Vec::new();
    }
    let voters = voters(run);
    let has_arbiters = !nodes_of(run.records, NodeClass::Arbiter).is_empty();
    let copies = copies(run.records, shard);
    let missed = last_write.map_or(Vec::new(), |at| missed_write(run, shard, &failures, at));

    let mut moments = Vec::from_iter(failures.iter().flat_map(|failure| [failure.from, failure.until]));
    moments.extend(run.timeline.shards[shard].reigns.iter().flat_map(|reign| [reign.from, reign.until]));
    moments.retain(|at| outage.contains(at));
    moments.extend([outage.start, outage.end]);
    moments.compact_sort();
    moments.dedup();
    let mut periods = Vec::new();
    for pair in moments.windows(2) {
        let active = failures.iter().filter(|failure| failure.is_active(pair[0]));
        let out = Vec::from_iter(active.flat_map(|it| it.out.iter().map(|node| (*node, it.fault))));
        // Arbiters only replace a primary, so their loss cannot explain the outage of one that no failure has touched.
        let needs_voters = !has_arbiters || !has_untouched_primary(run, shard, &failures, pair[0]);
        let reason = if needs_voters && takes_several(&voters, voters.len().div_ceil(2), &out) {
            LeftOut::NoMajority
        } else if takes_several(&copies, copies.len(), &[&out[..], &missed[..]].concat()) {
            LeftOut::NoCurrentCopy
        } else {
            continue;
        };
        periods.push(Period { from: pair[0], until: pair[1], reason });
    }
    periods
}

fn has_untouched_primary(run: &Run, shard: usize, failures: &[&Impact], at: SimTime) -> bool {
    let is_touched = |node: NodeIndex| {
        failures.iter().filter(|failure| failure.is_active(at)).any(|failure| {
            failure.out.contains(&node) || failure.separated.iter().any(|&(a, b)| a == node || b == node)
        })
    };
    let reigns = &run.timeline.shards[shard].reigns;
    reigns.iter().any(|reign| (reign.from..reign.until).contains(&at) && !is_touched(reign.node))
}

/// In a cluster of several shards without arbiters, the voters change with each failover, so no lack of a majority is excused.
fn voters(run: &Run) -> Vec<NodeIndex> {
    let arbiters = nodes_of(run.records, NodeClass::Arbiter);
    if arbiters.is_empty() && run.shards == 1 { nodes_of(run.records, NodeClass::Data) } else { arbiters }
}

fn copies(records: &Records, shard: usize) -> Vec<NodeIndex> {
    let mut data = nodes_of(records, NodeClass::Data);
    data.retain(|node| {
        records.topology.nodes[usize::from(node.0)].shard.is_none_or(|own| usize::from(own.0) == shard)
    });
    data
}

/// Returns the nodes that cannot have the write which was sent at this time, each with the fault that kept it away.
fn missed_write(run: &Run, shard: usize, failures: &[&Impact], at: SimTime) -> Vec<(NodeIndex, u32)> {
    let reigns = &run.timeline.shards[shard].reigns;
    let is_primary =
        |node| reigns.iter().any(|reign| reign.node == node && (reign.from..reign.until).contains(&at));
    let mut missed = Vec::new();
    for failure in failures.iter().filter(|failure| failure.is_active(at)) {
        missed.extend(failure.out.iter().map(|node| (*node, failure.fault)));
        for (one, other) in failure.separated.iter().flat_map(|&(a, b)| [(a, b), (b, a)]) {
            if is_primary(one) && !is_primary(other) {
                missed.push((other, failure.fault));
            }
        }
    }
    missed
}

/// Whether at least `fatal` members of a group are lost, although no single fault has taken that many.
fn takes_several(group: &[NodeIndex], fatal: usize, lost: &[(NodeIndex, u32)]) -> bool {
    let lost_to = |fault: Option<u32>| {
        let is_lost = |node: &&NodeIndex| {
            lost.iter().any(|it| it.0 == **node && fault.is_none_or(|fault| fault == it.1))
        };
        group.iter().filter(is_lost).count()
    };
    !group.is_empty() && lost_to(None) >= fatal && lost.iter().all(|(_, fault)| lost_to(Some(*fault)) < fatal)
}
