//! Computes the longest loss.

use super::{Run, acknowledged_writes, end_of, first_fault, shard_of, shards};
use firedrill_checkers::record::{Records, SimTime};
use std::collections::BTreeMap;

/// Returns the longest loss, and whether any loss is only a lower bound.
pub fn longest(run: &Run) -> (u64, bool) {
    let records = run.records;
    let mut longest = 0;
    let mut is_lower_bound = false;
    for shard in shards(records) {
        let writes = acknowledged_writes(records, shard);
        // Each loss is named by its first fault, and has the positions of its lost writes.
        let mut losses: BTreeMap<SimTime, Vec<usize>> = BTreeMap::new();
        for (position, write) in writes.iter().enumerate() {
            if run.is_lost(write) {
                let fault = first_fault_of_loss(records, end_of(records, write).at);
                losses.entry(fault).or_default().push(position);
            }
        }
        for (fault, positions) in losses {
            let first = positions[0];
            let last = positions[positions.len() - 1];
            let begin = match writes[..first].iter().rfind(|write| run.survives(write)) {
                Some(survivor) => end_of(records, survivor).at,
                None => {
                    is_lower_bound = true;
                    let mut all = records.history.operations.iter();
                    let first_write = all.find(|it| it.is_write() && shard_of(records, it.key) == shard);
                    first_write.expect("a write was lost").invoked.at
                }
            };
            let end = end_of(records, writes[last]).at.max(fault);
            longest = longest.max(end.0 - begin.0);
        }
    }
    (longest, is_lower_bound)
}

/// The first fault of the loss to which a write belongs if it was acknowledged at this time.
fn first_fault_of_loss(records: &Records, acknowledged: SimTime) -> SimTime {
    let mut first = first_fault(records);
    let Some(roll_calls) = &records.roll_calls else { return first };
    for (_, recovery) in &roll_calls.spells {
        let Some(recovery) = *recovery else { continue };
        let next = records.journal.faults.iter().find(|fault| fault.began.at >= recovery);
        let Some(next) = next else { continue };
        if recovery <= acknowledged {
            first = first.max(next.began.at);
        }
    }
    first
}
