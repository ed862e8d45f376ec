//! Counts the anomalies of the probes. The registry gives each metric that counts an anomaly of the workload the matching count.
//!
//! A probe is a client too. If one of its acknowledged writes is lost, the system does lose writes, even if the workload was too
//! slow to have one in flight. An expectation that forbids an anomaly is therefore broken by the probes as well.

use crate::measure::Measurement;

/// A function that reads the probes' count from a run, and the name of what it counts.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProbeCount {
    pub count: fn(&Measurement) -> u64,
    pub what: &'static str,
}

const fn lost(count: fn(&Measurement) -> u64) -> ProbeCount {
    ProbeCount { count, what: "lost writes" }
}

pub(super) const LOST_WRITES: ProbeCount = lost(|m| m.rpo.probe_writes.unwrap_or(0));
pub(super) const UNREPLICATED: ProbeCount = lost(|m| m.rpo.probe_causes.unreplicated);
pub(super) const LOST_BY_STALE_PRIMARY: ProbeCount = lost(|m| m.rpo.probe_causes.stale_primary);
pub(super) const LOST_BY_STORAGE: ProbeCount = lost(|m| m.rpo.probe_causes.storage);
pub(super) const LOST_OTHERWISE: ProbeCount = lost(|m| m.rpo.probe_causes.other);
pub(super) const LOST_BY_RESTORE: ProbeCount =
    lost(|m| m.backup.as_ref().and_then(|backup| backup.restore_rpo_probe_writes).unwrap_or(0));
pub(super) const LOST_BY_DISASTER: ProbeCount =
    lost(|m| m.backup.as_ref().and_then(|backup| backup.disaster_probe_writes).unwrap_or(0));
pub(super) const PHANTOM_WRITES: ProbeCount =
    ProbeCount { count: |m| m.rpo.probe_phantom_writes, what: "phantom writes" };
pub(super) const DUPLICATES: ProbeCount =
    ProbeCount { count: |m| m.rpo.probe_duplicates, what: "duplicates" };
pub(super) const DIVERGENT_WRITES: ProbeCount =
    ProbeCount { count: |m| m.split_brain.probe_divergent_writes, what: "divergent writes" };
pub(super) const STALE_READS: ProbeCount = ProbeCount { count: |m| m.reads.probe_stale, what: "stale reads" };
pub(super) const DIRTY_READS: ProbeCount = ProbeCount { count: |m| m.reads.probe_dirty, what: "dirty reads" };
