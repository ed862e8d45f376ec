//! Compares the user's own data in each data node with that of the nodes which had its role before the fault.

use super::{Place, name_of, places};
use crate::measure::account::Damage;
use crate::measure::account::damage::Shortfall;
use crate::record::state::{Counts, Extent, NodeData, State};
use crate::record::{Records, Role};
use std::collections::{BTreeMap, BTreeSet};

/// Whether a run without faults is needed to tell a loss from data that the application deletes by itself.
pub(in crate::judge) fn seems_lost(records: &Records) -> bool {
    !find(records, false).is_empty()
}

/// Returns one entry for each primary that lacks data, and then one for each replica that lacks further data.
pub(super) fn find(records: &Records, has_lost_writes: bool) -> Vec<Damage> {
    let Some(witnessed) = records.programs.as_ref().and_then(|programs| programs.witnessed.as_ref()) else {
        return Vec::new();
    };
    let comparison = Comparison { state: &witnessed.state, has_lost_writes };
    let [before, after] = places(records);
    let mut listed = Vec::from_iter(
        witnessed
            .state
            .data
            .iter()
            .filter_map(|data| Some((data, *after.get(&data.node)?, data.after.as_ref()?))),
    );
    listed.retain(|(_, place, _)| matches!(place.role, None | Some(Role::Primary | Role::Replica)));
    let (replicas, primaries): (Vec<_>, Vec<_>) =
        listed.into_iter().partition(|(_, place, _)| is_replica(*place));

    let mut reported = BTreeMap::<_, BTreeSet<String>>::new();
    let mut all = Vec::new();
    for (data, place, counts) in primaries.into_iter().chain(replicas) {
        let had_this_place = |other: &&NodeData| {
            let is_alike = |old: &Place| old.shard == place.shard && is_replica(*old) == is_replica(place);
            other.user == data.user && before.get(&other.node).is_some_and(is_alike)
        };
        let predecessors = Vec::from_iter(witnessed.state.data.iter().filter(had_this_place));
        let known = reported.entry(place.shard).or_default();
        let mut parts = comparison.shortfalls(&predecessors, counts);
        parts.retain(|shortfall| known.insert(shortfall.part.clone()));
        if parts.is_empty() {
            continue;
        }
        let node = name_of(records, data.node);
        all.push(if is_replica(place) {
            Damage::IncompleteCopy { node, parts }
        } else {
            Damage::LostData { node, parts }
        });
    }
    all
}

fn is_replica(place: Place) -> bool {
    place.role == Some(Role::Replica)
}

struct Comparison<'a> {
    state: &'a State,
    /// Whether the workload has lost writes. The newest entries of the user's data are then lost too, which the RPO judges.
    has_lost_writes: bool,
}

impl Comparison<'_> {
    /// Returns the parts in which the counts fall short of every predecessor.
    fn shortfalls(&self, predecessors: &[&NodeData], counts: &Counts) -> Vec<Shortfall> {
        let Some(first) = predecessors.first() else { return Vec::new() };
        let mut all = Vec::new();
        for (part, extent) in &first.before {
            let after = counts.get(part).copied();
            if predecessors.iter().all(|data| after < self.fewest_entries(data, part)) {
                all.push(Shortfall { part: part.clone(), before: extent.highest, after });
            }
        }
        all
    }

    /// Returns the entries that a part must keep, or `None` if it may be gone.
    fn fewest_entries(&self, data: &NodeData, part: &str) -> Option<u64> {
        let before = data.before.get(part)?;
        let mut without_faults = self.state.data_without_faults.iter().flatten();
        let twin = without_faults.find(|twin| twin.node == data.node).and_then(|twin| twin.before.get(part));
        let Extent { lowest, highest, has_shrunk } = *twin.unwrap_or(before);
        if has_shrunk {
            // A few samples do not show the lowest count of a queue, so it may fall once more by as much as it has varied.
            lowest.checked_sub(highest - lowest).filter(|fewest| *fewest > 0)
        } else if self.has_lost_writes && before.lowest < before.highest {
            Some(before.lowest).filter(|fewest| *fewest > 0)
        } else {
            Some(before.highest)
        }
    }
}
