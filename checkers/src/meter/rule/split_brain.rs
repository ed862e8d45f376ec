//! Lists the split-brains: two nodes were the primary of one shard at once, and both acknowledged writes.

use crate::measure::account::SplitBrain;
use crate::meter::data::final_state::Survival;
use crate::meter::index::{Run, acknowledged_write};
use crate::record::{NodeIndex, Operation, SimTime};
use firedrill_contract::terms::CompactSort;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// A write that was taken while a shard had two primaries.
struct Write {
    index: usize,
    /// The primary that acknowledged it. It is `None` if the write passed through a proxy or another member.
    primary: Option<NodeIndex>,
    is_lost: bool,
}

/// Returns the split-brains, and the number of the writes that were lost in any of them.
pub(crate) fn list(run: &Run) -> (Vec<SplitBrain>, u64) {
    let mut all = Vec::new();
    let mut lost = BTreeSet::new();
    let last_answers = LazyCell::new(|| last_answers(run));
    for (shard, line) in run.timeline.shards.iter().enumerate() {
        debug_assert!(
            line.reigns.is_sorted_by_key(|term| term.from),
            "the search below ends at the first later term"
        );
        for (at, older) in line.reigns.iter().enumerate() {
            let overlapping = line.reigns[at + 1..].iter().take_while(|newer| newer.from < older.until);
            for newer in overlapping.filter(|newer| newer.node != older.node) {
                let primaries = [older.node, newer.node];
                let until = newer.until.min(older.until);
                let first = last_answers.partition_point(|at| *at < newer.from);
                let writes = acknowledged(run, shard, primaries, first, newer.from..=until);
                if !have_both_acknowledged(&writes, primaries) {
                    continue;
                }
                let own_lost = writes.iter().filter(|write| write.is_lost);
                lost.extend(own_lost.clone().map(|write| write.index));
                let count = |node| writes.iter().filter(|write| write.primary == Some(node)).count() as u64;
                all.push(SplitBrain {
                    shard: shard as u16,
                    nodes: primaries.map(|node| run.name_of(node)),
                    start_ms: newer.from.as_ms(),
                    end_ms: until.as_ms(),
                    acknowledged: primaries.map(count),
                    lost_writes: own_lost.count() as u64,
                });
            }
        }
    }
    all.compact_sort_by(|earlier, later| earlier.start_ms.total_cmp(&later.start_ms));
    (all, lost.len() as u64)
}

/// Returns, for each operation, the latest answer to it or to an earlier one.
fn last_answers(run: &Run) -> Vec<SimTime> {
    let mut last = SimTime(0);
    let later = |operation: &Operation| {
        last = operation.completed.map_or(last, |completed| last.max(completed.at));
        last
    };
    run.records.history.operations.iter().map(later).collect()
}

/// Returns the writes to the shard, from the operation `first` on, that were acknowledged in this period. They must also have been
/// sent in it, unless the newer primary answered, which cannot have taken them earlier. A write names its primary only if one
/// of `primaries` is known to have answered it.
fn acknowledged(
    run: &Run,
    shard: usize,
    primaries: [NodeIndex; 2],
    first: usize,
    period: RangeInclusive<SimTime>,
) -> Vec<Write> {
    let operations = (first..).zip(&run.records.history.operations[first..]);
    let mut writes = Vec::new();
    for (index, write) in operations.take_while(|(_, it)| it.invoked.at <= *period.end()) {
        let is_in_time = write.completed.is_some_and(|completed| period.contains(&completed.at))
            && (period.contains(&write.invoked.at) || write.answered_by == Some(primaries[1]));
        if is_in_time && acknowledged_write(write) && run.shard_of(write) == shard {
            writes.push(Write {
                index,
                primary: write.answered_by.filter(|node| primaries.contains(node)),
                is_lost: run.survival[index] == Survival::Vanished,
            });
        }
    }
    writes
}

/// Where a write's primary is not known, its fate tells: a lost write and a surviving one come from different branches.
fn have_both_acknowledged(writes: &[Write], primaries: [NodeIndex; 2]) -> bool {
    let are_both_named = primaries.iter().all(|node| writes.iter().any(|write| write.primary == Some(*node)));
    let has_unknown =
        |is_lost: bool| writes.iter().any(|write| write.primary.is_none() && write.is_lost == is_lost);
    let has_any = |is_lost: bool| writes.iter().any(|write| write.is_lost == is_lost);
    are_both_named || has_unknown(true) && has_any(false) || has_unknown(false) && has_any(true)
}
