//! Counts the writes that were lost to split-brain.

use super::roles::{self, Reign};
use super::{Run, acknowledged_writes, end_of, shards};
use firedrill_checkers::record::{NodeIndex, Operation, Records};
use std::collections::BTreeSet;

pub fn lost_writes(run: &Run) -> u64 {
    let records = run.records;
    // With three primaries a write belongs to several pairs, but it is lost only once.
    let mut lost = BTreeSet::new();
    for shard in shards(records) {
        let reigns = roles::reigns(records, shard);
        let writes = acknowledged_writes(records, shard);
        for one in &reigns {
            for other in &reigns {
                let from = one.from.max(other.from);
                let until = one.until.min(other.until);
                if one.node >= other.node || from >= until {
                    continue;
                }
                let mut taken = Vec::new();
                for &write in &writes {
                    let newer = if one.from > other.from { one.node } else { other.node };
                    let is_of_newer = write.answered_by == Some(newer) && from < end_of(records, write);
                    if (from < write.invoked || is_of_newer) && end_of(records, write) < until {
                        taken.push(write);
                    }
                }
                if !have_both_acknowledged(run, &reigns, &taken, one.node, other.node) {
                    continue;
                }
                for write in taken {
                    if run.is_lost(write) {
                        lost.insert(write.invoked);
                    }
                }
            }
        }
    }
    lost.len() as u64
}

fn have_both_acknowledged(
    run: &Run,
    reigns: &[Reign],
    writes: &[&Operation],
    one: NodeIndex,
    other: NodeIndex,
) -> bool {
    let primaries: BTreeSet<Option<NodeIndex>> =
        writes.iter().map(|write| primary_of(run.records, reigns, write)).collect();
    if primaries.contains(&Some(one)) && primaries.contains(&Some(other)) {
        return true;
    }
    // A write with an unknown primary is lost or survives, so any write of the other kind completes the pair.
    let is_any_lost = writes.iter().any(|write| run.is_lost(write));
    let does_any_survive = writes.iter().any(|write| run.survives(write));
    is_any_lost && does_any_survive && primaries.contains(&None)
}

/// Returns None if the primary is unknown, because the answer came from a proxy or another member.
fn primary_of(records: &Records, reigns: &[Reign], write: &Operation) -> Option<NodeIndex> {
    let node = write.answered_by?;
    for reign in reigns {
        if reign.node == node && reign.from < end_of(records, write) && write.invoked < reign.until {
            return Some(node);
        }
    }
    None
}
