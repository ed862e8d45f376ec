//! Finds the shard that owns a slot or a key of a Redis cluster.

use firedrill_contract::{Key, Shard};

/// For each shard, the first and the last slot of each of its ranges.
pub(crate) type Shards = Vec<Vec<[u16; 2]>>;

pub(crate) fn shard_with(shards: &Shards, slot: u16) -> Option<Shard> {
    let has_slot =
        |ranges: &Vec<[u16; 2]>| ranges.iter().any(|[first, last]| (*first..=*last).contains(&slot));
    shards.iter().position(has_slot).map(|at| Shard(at as u16))
}

/// Returns the shard that owns a key of the workload.
pub(crate) fn shard_of_key(shards: &Shards, key: Key) -> Shard {
    shard_with(shards, firedrill_clients::slot_of(&format!("k{}", key.0))).unwrap_or(Shard(0))
}
