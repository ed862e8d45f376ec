//! Checks the reads, and decides whether the history is linearizable.

use super::{Run, end_of, list_of, shard_of, value_of};
use firedrill_checkers::record::{KeyIndex, Operation, Outcome, Purpose, Records, Returned, Value};
use std::collections::{BTreeMap, BTreeSet};

fn operations_by_key(records: &Records) -> BTreeMap<KeyIndex, Vec<&Operation>> {
    let mut by_key: BTreeMap<KeyIndex, Vec<&Operation>> = BTreeMap::new();
    for operation in &records.history.operations {
        by_key.entry(operation.key).or_default().push(operation);
    }
    by_key
}

pub fn stale_reads(run: &Run) -> u64 {
    let records = run.records;
    let mut count = 0;
    for operations in operations_by_key(records).values() {
        let mut survivors = Vec::new();
        for operation in operations {
            if run.survives(operation) {
                survivors.push((end_of(records, operation), value_of(operation)));
            }
        }
        for read in operations {
            if matches!(read.purpose, Purpose::FinalRead { .. }) {
                continue;
            }
            let Some(list) = list_of(records, read) else { continue };
            let seen: BTreeSet<Value> = list.into_iter().collect();
            if survivors.iter().any(|(ended, value)| *ended < read.invoked && !seen.contains(value)) {
                count += 1;
            }
        }
    }
    count
}

pub fn unwritten_reads(run: &Run) -> u64 {
    let mut count = 0;
    for operations in operations_by_key(run.records).values() {
        let tried: BTreeSet<Value> =
            operations.iter().filter_map(|operation| operation.action.value()).collect();
        for read in operations {
            let Some(list) = list_of(run.records, read) else { continue };
            if list.iter().any(|value| !tried.contains(value)) {
                count += 1;
            }
        }
    }
    count
}

pub fn is_linearizable(run: &Run) -> bool {
    if !run.lost.is_empty() {
        return false;
    }
    for (key, operations) in operations_by_key(run.records) {
        let final_node = run.final_nodes.get(&shard_of(run.records, key));
        let mut history = Vec::new();
        for operation in operations {
            let is_included = match operation.purpose {
                Purpose::FinalRead { node } => final_node == Some(&node),
                Purpose::Workload | Purpose::Probe | Purpose::NewConnection => true,
            };
            // An operation that certainly had no effect has no place in the order.
            if is_included && !matches!(operation.outcome, Outcome::Fail(_)) {
                history.push(operation);
            }
        }
        if !is_key_linearizable(run.records, &history) {
            return false;
        }
    }
    true
}

/// An operation that has taken effect, and the places that it can have in the order. The append that makes
/// the list n long has the place 2n - 1, and a read of that list has the place 2n.
struct Placed {
    earliest: u64,
    latest: u64,
    /// The sequence number of the invocation.
    invoked: u64,
    /// The sequence number of the acknowledgement, or the highest number if there was none.
    acknowledged: u64,
}

fn is_key_linearizable(records: &Records, history: &[&Operation]) -> bool {
    let appends: Vec<&Operation> = history.iter().copied().filter(|operation| operation.is_write()).collect();
    let mut reads = Vec::new();
    let mut longest = Vec::new();
    for &operation in history {
        let Some(list) = list_of(records, operation) else { continue };
        if list.len() > longest.len() {
            longest = list.clone();
        }
        reads.push((operation, list));
    }

    // The longest list fixes the order of its appends, each of which takes effect only once.
    let appended: BTreeSet<Value> = appends.iter().map(|append| value_of(append)).collect();
    let mut positions = BTreeMap::new();
    for (index, value) in longest.iter().enumerate() {
        if !appended.contains(value) || positions.contains_key(value) {
            return false;
        }
        positions.insert(*value, index as u64 + 1);
    }

    let mut placed = Vec::new();
    for (read, list) in &reads {
        if !longest.starts_with(list) {
            return false;
        }
        let length = list.len() as u64;
        placed.push(place(records, read, 2 * length, 2 * length));
    }
    let length = longest.len() as u64;
    let mut unread_versions = BTreeSet::new();
    for append in &appends {
        match (positions.get(&value_of(append)), &append.outcome) {
            (Some(position), Outcome::Ok(Returned::Version(version))) if position != version => return false,
            (Some(position), _) => placed.push(place(records, append, 2 * position - 1, 2 * position - 1)),
            (None, Outcome::Ok(Returned::Version(version))) => {
                // The position must be free, and enough appends must have begun to fill the list up to it.
                let end = end_of(records, append);
                let begun = appends.iter().filter(|other| other.invoked < end).count() as u64;
                if *version <= length || unread_versions.contains(version) || begun < *version {
                    return false;
                }
                unread_versions.insert(*version);
                placed.push(place(records, append, 2 * version - 1, 2 * version - 1));
            }
            (None, Outcome::Ok(_)) => placed.push(place(records, append, 2 * length + 1, u64::MAX)),
            // No read has returned this append and its outcome is unknown, so it need not have happened.
            (None, _) => {}
        }
    }

    // The order must respect real time.
    for before in &placed {
        for after in &placed {
            if before.acknowledged < after.invoked && before.earliest > after.latest {
                return false;
            }
        }
    }
    true
}

fn place(records: &Records, operation: &Operation, earliest: u64, latest: u64) -> Placed {
    let acknowledged = if operation.outcome.is_ok() { end_of(records, operation).seq } else { u64::MAX };
    Placed { earliest, latest, invoked: operation.invoked.seq, acknowledged }
}
