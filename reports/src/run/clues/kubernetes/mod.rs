//! Explains failures by the facts that a run in Kubernetes has recorded about its pods and its DNS.
//!
//! `operator` finds a failover that waited for an operator, `rollout` the pods that were replaced too early, `shutdown` a server that was slow
//! to stop, and `lookups` the failures of the DNS.

pub(super) mod lookups;
pub(super) mod operator;
pub(super) mod rollout;
pub(super) mod shutdown;

use super::Scene;
use firedrill_checkers::meter::{MeterOptions, lost_writes};
use firedrill_checkers::record::{NodeIndex, SimTime};

const SECOND_US: u64 = 1_000_000;

/// An acknowledged write that was lost.
pub(super) struct LostWrite {
    at: SimTime,
    shard: u16,
    /// The node that acknowledged it, if the client knows that.
    by: Option<NodeIndex>,
}

/// Returns the lost writes of a run in Kubernetes, and none for any other run.
pub(super) fn lost(scene: &Scene) -> Vec<LostWrite> {
    let records = scene.records;
    let options = MeterOptions::default();
    if scene.pods().is_empty() || !scene.measured.rpo.lost_any() || scene.measured.restore.is_some() {
        return Vec::new();
    }
    let writes = lost_writes(records, &options).into_iter().flatten();
    let described = writes.filter_map(|write| {
        let shard = records.history.keys.get(write.key.0 as usize)?.shard.0;
        Some(LostWrite { at: write.completed?.at, shard, by: write.answered_by })
    });
    described.collect()
}

fn length(from: SimTime, until: SimTime) -> String {
    crate::analysis::cover::seconds(until.0.saturating_sub(from.0) as f64 / 1e3)
}

#[cfg(test)]
mod tests;
