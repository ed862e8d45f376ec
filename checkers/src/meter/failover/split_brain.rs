//! Detects split-brain, which means two primaries in one shard at the same time. There are four grades, and a
//! run gets the grade of its worst shard.
//!
//! | Grade | Condition | Evidence |
//! |---|---|---|
//! | 1 | Two nodes have the primary role at once. | observations, journal |
//! | 2 | Both accept writes at once. | observations, journal |
//! | 3 | Both acknowledged a write in the overlap, or the old one did so after the new one. | history |
//! | 4 | A write acknowledged in the overlap is not on the surviving branch. | history, final reads |
//!
//! A paused process keeps its role but is not writable (see `timeline`). An acknowledgement counts only if
//! its timing is certain: the operation was invoked inside the overlap, or after the other primary's first
//! acknowledgement had reached its client. So a late packet alone never counts as split-brain.
//!
//! Writes that an isolated primary acknowledged before a second primary existed count as loss (`rpo`) if they
//! are lost. They do not count as divergence, because there was only one branch at the time.
//!
//! Two machines that hold the same address count as grade 2, because clients can reach either of them.

use super::addresses::address_conflicts;
use super::timeline::{PrimaryTerm, ShardLine, WritablePeriod};
use crate::measure::{Interval, SharedAddress, SplitBrain};
use crate::meter::data::final_state::Survival;
use crate::meter::index::{Run, acknowledged_write, is_probe};
use crate::meter::ms;
use crate::record::{Instant, NodeIndex, Outcome, SimTime, StorageHarm};
use firedrill_contract::terms::CompactSort;

/// The maximum number of periods with two writable primaries that a measurement lists. Further periods count
/// only in the total time.
const INTERVALS_LISTED: usize = 16;

/// A part of a run, from its beginning to its end.
type Period = (SimTime, SimTime);

/// Measures the overlaps of primaries, and those of the holders of an address.
pub(crate) fn measure(run: &Run, lost_writes: u64) -> SplitBrain {
    let mut split = of_primaries(run);
    split.lost_writes = lost_writes;
    let conflicts = address_conflicts(run.records);
    let Some(longest) = conflicts.iter().max_by_key(|it| it.until.0 - it.from.0) else { return split };
    let shared = || conflicts.iter().map(|conflict| (conflict.from, conflict.until));
    split.shared_address = Some(SharedAddress {
        address: longest.address.to_string(),
        machines: longest.machines.map(str::to_owned),
        ms: ms(length(&union(shared()))),
        grade_of_primaries: split.grade,
        ms_of_primaries: split.ms,
    });
    let of_shard =
        |line: &ShardLine| union(overlaps(&line.writable).iter().map(Overlap::period).chain(shared()));
    let worst = run.timeline.shards.iter().map(of_shard).max_by_key(|periods| length(periods));
    raise_to_grade_two(&mut split, &worst.unwrap_or_default());
    split
}

fn raise_to_grade_two(split: &mut SplitBrain, periods: &[Period]) {
    let interval = |(from, until): &Period| Interval { from_ms: ms(from.0), until_ms: ms(until.0) };
    split.grade = split.grade.max(2);
    split.ms = ms(length(periods));
    split.intervals = periods.iter().take(INTERVALS_LISTED).map(interval).collect();
}

fn length(periods: &[Period]) -> u64 {
    periods.iter().map(|(from, until)| until.0 - from.0).sum()
}

/// Measures the split-brain between primaries over all shards. The grade and the duration are the largest of any shard,
/// and the divergent writes are added up. Shared addresses are not considered here.
fn of_primaries(run: &Run) -> SplitBrain {
    let mut worst = SplitBrain::default();
    if run.timeline.shards.iter().all(|line| contenders(line) < 2) {
        return worst;
    }
    let acks = Acks::collect(run);
    for (shard, line) in run.timeline.shards.iter().enumerate() {
        let line = &ShardLine { writable: without_hangs(run, shard, line, &acks), ..line.clone() };
        let found = grade_shard(shard, line, &acks);
        worst.grade = worst.grade.max(found.grade);
        worst.both_written |= both_written(run, shard, line) || lost_in_overlap(shard, line, &acks);
        if found.ms > worst.ms {
            worst.ms = found.ms;
            worst.intervals = found.intervals;
        }
        worst.divergent_writes += found.divergent_writes;
        worst.probe_divergent_writes += found.probe_divergent_writes;
        worst.ack_window_ms = larger(worst.ack_window_ms, found.ack_window_ms);
    }
    let has_diverged = worst.divergent_writes + worst.probe_divergent_writes > 0;
    assert_eq!(worst.grade == 4, has_diverged, "grade 4 means divergent writes");
    assert!(worst.grade >= 2 || worst.ms == 0.0, "a time with two writable primaries is at least grade 2");
    worst
}

/// Returns the writable periods without the times in which a real program acknowledged nothing more because its disk hung. Such a
/// program cannot tell its state, so its last known one would count.
fn without_hangs(run: &Run, shard: usize, line: &ShardLine, acks: &Acks) -> Vec<WritablePeriod> {
    let mut periods = line.writable.clone();
    if run.records.programs.is_none() {
        return periods;
    }
    let faults = run.records.journal.faults.iter();
    for fault in
        faults.filter(|fault| fault.effects > 0 && fault.storage_harm() == Some(StorageHarm::DiskHangs))
    {
        let healed = fault.healed.map_or(run.records.end, |healed| healed.at);
        for &node in &fault.targets {
            let answers = acks.within(shard, node, fault.began.at, healed).iter().map(|ack| ack.completed.at);
            let silent = answers.filter(|at| *at < healed).max().unwrap_or(fault.began.at);
            let parts = |period: WritablePeriod| match period.node == node {
                true => vec![
                    WritablePeriod { until: period.until.min(silent), ..period },
                    WritablePeriod { from: period.from.max(healed), ..period },
                ],
                false => vec![period],
            };
            periods = periods.into_iter().flat_map(parts).filter(|part| part.from < part.until).collect();
        }
        periods.compact_sort_by_key(|period| period.from);
    }
    periods
}

/// Whether two nodes each took a write while both were writable. Only a definite failure shows that a write was not taken, and
/// an acknowledgement whose node is not known may have come from either.
fn both_written(run: &Run, shard: usize, line: &ShardLine) -> bool {
    let operations = &run.records.history.operations;
    overlaps(&line.writable).iter().any(|overlap| {
        let from = operations.partition_point(|operation| operation.invoked.at < overlap.from);
        let during = operations[from..].iter().take_while(|operation| operation.invoked.at < overlap.until);
        [overlap.nodes.0, overlap.nodes.1].into_iter().all(|node| {
            during.clone().any(|operation| {
                operation.answered_by.map_or(acknowledged_write(operation), |by| by == node)
                    && operation.is_write()
                    && !matches!(operation.outcome, Outcome::Fail(_))
                    && run.shard_of(operation) == shard
            })
        })
    })
}

/// Whether a write that was acknowledged while two nodes were writable is lost. Clients that all stay with the replaced primary
/// write to only one of the two, but to the wrong one.
fn lost_in_overlap(shard: usize, line: &ShardLine, acks: &Acks) -> bool {
    overlaps(&line.writable).iter().any(|overlap| {
        let lost = |node| acks.within(shard, node, overlap.from, overlap.until).iter().any(|ack| ack.lost);
        lost(overlap.nodes.0) || lost(overlap.nodes.1)
    })
}

/// How many nodes were ever primary or writable.
fn contenders(line: &ShardLine) -> usize {
    let mut nodes: Vec<NodeIndex> = line.reigns.iter().map(|reign| reign.node).collect();
    nodes.extend(line.writable.iter().map(|hold| hold.node));
    nodes.compact_sort();
    nodes.dedup();
    nodes.len()
}

fn larger(a: Option<f64>, b: Option<f64>) -> Option<f64> {
    match (a, b) {
        (Some(a), Some(b)) => Some(a.max(b)),
        (a, b) => a.or(b),
    }
}

/// Acknowledged writes by shard and node, in order of invocation.
struct Acks {
    by_node: Vec<Vec<Vec<Ack>>>,
    /// For each shard, the writes that came through a proxy or another member, so that their primary is not known.
    relayed: Vec<Vec<Ack>>,
}

#[derive(Clone, Copy)]
struct Ack {
    operation: u32,
    invoked: SimTime,
    completed: Instant,
    lost: bool,
    survived: bool,
    by_probe: bool,
}

impl Acks {
    /// Sorts the acknowledged writes by shard and by the node that answered. A write whose answering node is unknown
    /// counts as relayed.
    fn collect(run: &Run) -> Self {
        let nodes = run.records.topology.nodes.len();
        let mut by_node = vec![vec![Vec::new(); nodes]; run.shards];
        let mut relayed = vec![Vec::new(); run.shards];
        for (index, operation) in run.records.history.operations.iter().enumerate() {
            if let (node, Some(completed), true) =
                (operation.answered_by, operation.completed, acknowledged_write(operation))
            {
                let by_probe = is_probe(operation);
                let invoked = operation.invoked.at;
                let operation = index as u32;
                let [lost, survived] =
                    [Survival::Vanished, Survival::Survived].map(|it| run.survival[index] == it);
                let shard = run.shard_of(&run.records.history.operations[index]);
                let acks = node.map_or(&mut relayed[shard], |node| &mut by_node[shard][node.0 as usize]);
                acks.push(Ack { operation, invoked, completed, lost, survived, by_probe });
            }
        }
        Acks { by_node, relayed }
    }

    /// Returns the writes that `node` acknowledged and that were invoked at or after `from` and before
    /// `until`.
    fn within(&self, shard: usize, node: NodeIndex, from: SimTime, until: SimTime) -> &[Ack] {
        invoked_within(&self.by_node[shard][node.0 as usize], from, until)
    }
}

fn invoked_within(acks: &[Ack], from: SimTime, until: SimTime) -> &[Ack] {
    let begin = acks.partition_point(|ack| ack.invoked < from);
    let end = acks.partition_point(|ack| ack.invoked < until);
    &acks[begin..end.max(begin)]
}

/// Grades the split-brain of one shard: 1 if two nodes had the role of primary at once, 2 if both were writable, 3 if
/// both acknowledged writes, and 4 if writes diverged. The highest grade that applies counts, and 0 means none.
fn grade_shard(shard: usize, line: &ShardLine, acks: &Acks) -> SplitBrain {
    let reigns: Vec<WritablePeriod> =
        line.reigns.iter().map(|r| WritablePeriod { node: r.node, from: r.from, until: r.until }).collect();
    let roles = overlaps(&reigns);
    let writable = overlaps(&line.writable);
    let mut found = SplitBrain { grade: u8::from(!roles.is_empty()), ..SplitBrain::default() };
    if !writable.is_empty() {
        raise_to_grade_two(&mut found, &union(writable.iter().map(Overlap::period)));
    }
    let both_acked = writable.iter().any(|overlap| {
        let acked = |node| {
            let acks = acks.within(shard, node, overlap.from, overlap.until);
            acks.iter().any(|ack| ack.completed.at <= overlap.until)
        };
        acked(overlap.nodes.0) && acked(overlap.nodes.1)
    });
    found.ack_window_ms = ack_window(shard, line, acks);
    if both_acked || found.ack_window_ms.is_some() {
        found.grade = 3;
    }
    let divergent = divergent(shard, line, &writable, acks);
    found.probe_divergent_writes = divergent.iter().filter(|ack| ack.by_probe).count() as u64;
    found.divergent_writes = divergent.len() as u64 - found.probe_divergent_writes;
    if !divergent.is_empty() {
        found.grade = 4;
    }
    found
}

/// A period in which two nodes were both primary, or both writable.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Overlap {
    nodes: (NodeIndex, NodeIndex),
    from: SimTime,
    until: SimTime,
}

impl Overlap {
    fn period(&self) -> Period {
        (self.from, self.until)
    }
}

/// Returns every overlap between the periods of two different nodes. `holds` is sorted by start time, so only
/// a few periods are open at once.
fn overlaps(holds: &[WritablePeriod]) -> Vec<Overlap> {
    let mut found = Vec::new();
    let mut open: Vec<WritablePeriod> = Vec::new();
    for hold in holds {
        open.retain(|earlier| earlier.until > hold.from);
        for earlier in open.iter().filter(|earlier| earlier.node != hold.node) {
            let until = earlier.until.min(hold.until);
            if hold.from < until {
                found.push(Overlap { nodes: (earlier.node, hold.node), from: hold.from, until });
            }
        }
        open.push(*hold);
    }
    found
}

/// Merges periods into disjoint ones.
fn union(periods: impl Iterator<Item = Period>) -> Vec<Period> {
    let mut periods: Vec<Period> = periods.collect();
    periods.compact_sort();
    let mut covered: Vec<Period> = Vec::new();
    for (from, until) in periods {
        match covered.last_mut().filter(|(_, end)| from <= *end) {
            Some((_, end)) => *end = until.max(*end),
            None => covered.push((from, until)),
        }
    }
    covered
}

/// Returns the time from the newer primary's first acknowledgement to the older primary's last one. The older
/// primary must have acknowledged an operation that was invoked after that first acknowledgement. The newer
/// primary is the one with the higher epoch, or else the one that started later.
fn ack_window(shard: usize, line: &ShardLine, acks: &Acks) -> Option<f64> {
    let mut longest = None;
    for old in &line.reigns {
        for new in line.reigns.iter().filter(|new| new.node != old.node && is_newer(new, old)) {
            let firsts = acks.within(shard, new.node, new.from, new.until).iter().map(|ack| ack.completed);
            let Some(first) = firsts.min() else { continue };
            let after = SimTime(first.at.0 + 1).max(old.from);
            let late = acks.within(shard, old.node, after, old.until).iter().map(|ack| ack.completed);
            longest = larger(longest, late.max().map(|last| ms(last.at.0.saturating_sub(first.at.0))));
        }
    }
    longest
}

fn is_newer(new: &PrimaryTerm, old: &PrimaryTerm) -> bool {
    match (new.epoch, old.epoch) {
        (Some(new_epoch), Some(old_epoch)) if new_epoch != old_epoch => new_epoch > old_epoch,
        _ => new.from > old.from,
    }
}

/// Returns the acknowledged writes on a branch that did not survive. These are lost writes that were invoked
/// while another node was also writable, or later in the same writable period, provided that the other node
/// acknowledged writes that were not lost. A relayed write that is kept stands for the surviving branch, and a lost one in the
/// overlap for the other branch.
fn divergent(shard: usize, line: &ShardLine, overlaps: &[Overlap], acks: &Acks) -> Vec<Ack> {
    let mut off_branch: Vec<Ack> = Vec::new();
    for overlap in overlaps {
        for (node, other) in [overlap.nodes, (overlap.nodes.1, overlap.nodes.0)] {
            let until = line.writable.iter().filter(|hold| hold.node == node && hold.from <= overlap.from);
            let until = until.map(|hold| hold.until).max().unwrap_or(overlap.until);
            let theirs = acks.within(shard, other, overlap.from, SimTime(u64::MAX));
            let relayed = |until| invoked_within(&acks.relayed[shard], overlap.from, until);
            if theirs.iter().chain(relayed(SimTime(u64::MAX))).any(|ack| !ack.lost) {
                off_branch.extend(relayed(overlap.until).iter().filter(|ack| ack.lost));
                // A write that survives after the overlap shows that this branch has won. A later loss has another cause.
                let own = acks.within(shard, node, overlap.from, until).iter();
                let branch = own.take_while(|ack| ack.invoked < overlap.until || !ack.survived);
                off_branch.extend(branch.filter(|ack| ack.lost));
            }
        }
    }
    off_branch.sort_unstable_by_key(|ack| ack.operation);
    off_branch.dedup_by_key(|ack| ack.operation);
    off_branch
}
