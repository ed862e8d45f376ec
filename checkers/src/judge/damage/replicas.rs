//! Finds the shards whose replicas have moved to other shards.

use super::{Place, places};
use crate::measure::account::Damage;
use crate::record::{NodeIndex, Records, Shard};
use firedrill_contract::flat::FlatMap;
use std::collections::BTreeSet;

/// A spare replica may move to whichever shard needs it. So a shard must keep only as many as the smallest one had.
pub(super) fn find(records: &Records) -> Vec<Damage> {
    let [before, after] = places(records);
    let replicas = |places: &FlatMap<NodeIndex, Place>, shard: Shard| {
        (places.values().filter(|place| place.shard == shard).count() as u64).saturating_sub(1)
    };
    let shards = BTreeSet::from_iter(records.history.keys.iter().map(|key| key.shard));
    let fewest = shards.iter().map(|shard| replicas(&before, *shard)).min().unwrap_or(0);
    let damage = |shard: Shard| Damage::FewerReplicas {
        shard: shard.0,
        before: replicas(&before, shard),
        after: replicas(&after, shard),
    };
    shards.into_iter().filter(|shard| replicas(&after, *shard) < fewest).map(damage).collect()
}
