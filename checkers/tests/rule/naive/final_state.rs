//! Finds the final state of a shard.

use super::{acknowledged_writes, list_of, roles, shard_of};
use firedrill_checkers::record::{Fact, KeyIndex, NodeIndex, Purpose, Records, Shard, Value};
use std::collections::BTreeMap;

pub type State = BTreeMap<KeyIndex, Vec<Value>>;

/// Returns the final state and the node that has it, or None if it is unknown.
pub fn of_shard(records: &Records, shard: Shard) -> Option<(NodeIndex, State)> {
    let mut states = states_of_nodes(records, shard);
    // The final read of a queue names a client, which has no role.
    let node = if records.is_queue || !roles::are_announced(records, shard) {
        node_with_most_common_state(&states)?
    } else {
        primary_with_highest_epoch(records, shard)?
    };
    let state = states.remove(&node)?;
    Some((node, state))
}

/// Returns the state of each node that answered the final read of all keys with an acknowledged write.
fn states_of_nodes(records: &Records, shard: Shard) -> BTreeMap<NodeIndex, State> {
    let mut states: BTreeMap<NodeIndex, State> = BTreeMap::new();
    for operation in &records.history.operations {
        let Purpose::FinalRead { node } = operation.purpose else { continue };
        let Some(list) = list_of(records, operation) else { continue };
        if shard_of(records, operation.key) == shard {
            states.entry(node).or_default().insert(operation.key, list);
        }
    }
    let writes = acknowledged_writes(records, shard);
    states.retain(|_, state| writes.iter().all(|write| state.contains_key(&write.key)));
    states
}

fn node_with_most_common_state(states: &BTreeMap<NodeIndex, State>) -> Option<NodeIndex> {
    let mut best = None;
    let mut most = 0;
    for (node, state) in states {
        let count = states.values().filter(|other| *other == state).count();
        if count > most {
            most = count;
            best = Some(*node);
        }
    }
    best
}

fn primary_with_highest_epoch(records: &Records, shard: Shard) -> Option<NodeIndex> {
    let mut primaries = Vec::new();
    for reign in roles::reigns(records, shard) {
        if reign.until == roles::NEVER {
            // The page does not break a tie, so the later promotion wins it.
            primaries.push((last_epoch(records, shard, reign.node), reign.from, reign.node));
        }
    }
    let (_, _, node) = primaries.into_iter().max()?;
    Some(node)
}

fn last_epoch(records: &Records, shard: Shard, node: NodeIndex) -> u64 {
    let mut last = 0;
    for seen in &records.observations {
        let Fact::Epoch(epoch) = seen.fact else { continue };
        if seen.node == node && seen.shard == shard {
            last = epoch;
        }
    }
    last
}
