//! Finds the times in which all writes of the workload to a shard fail. The probes have keys and connections of their own, so they can
//! miss such an outage.

use super::{is_good, is_mismatch};
use crate::meter::index::Run;
use crate::record::{Purpose, SimTime};
use std::ops::Range;

/// Returns the outages of each shard's workload. An outage lasts from the first end of a bad write until the last of its series was sent,
/// so the timeouts of the clients cannot lengthen it.
pub(super) fn outages(run: &Run, start: SimTime) -> Vec<Vec<Range<SimTime>>> {
    let records = run.records;
    let mut found = vec![Vec::new(); run.shards];
    let mut current: Vec<Option<Range<SimTime>>> = vec![None; run.shards];
    for (index, write) in records.history.operations.iter().enumerate() {
        if write.purpose != Purpose::Workload || !write.is_write() {
            continue;
        }
        let sent = write.invoked.at;
        let ended = write.completed.map_or(records.end, |completed| completed.at);
        let mut partitions = records.cut_clients.iter().filter(|cut| cut.client == write.client);
        if partitions.any(|cut| sent < cut.until && ended > cut.from) {
            continue;
        }
        let shard = run.shard_of(write);
        if is_good(run, index, write) || is_mismatch(write) {
            found[shard].extend(current[shard].take());
            continue;
        }
        let first_end = current[shard].as_ref().map_or(ended, |series| series.start.min(ended));
        current[shard] = Some(first_end.max(start)..sent);
    }
    for (outages, last) in found.iter_mut().zip(current) {
        outages.extend(last);
        outages.retain(|outage| !outage.is_empty());
    }
    found
}
