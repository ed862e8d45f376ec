//! Compares a run with its twin, which has the same seed but no fault. A failure that also occurs in the twin
//! was not caused by the fault.
//!
//! Probes are open-loop, so each probe has a counterpart in the twin with the same client, shard, kind and
//! invocation time. A bad probe whose counterpart is also bad says nothing about the fault and is left out.

use super::availability::rto::{self, Probe, Probes};
use super::availability::windows;
use super::index::Run;
use super::{MeterOptions, measure};
use crate::measure::{Measurement, Rto};
use crate::record::Records;
use firedrill_contract::terms::CompactSort;
use serde::{Deserialize, Serialize};

/// The result of comparing a run with its twin.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct TwinComparison {
    /// The recovery time, measured without the probes that also fail in the twin.
    pub rto: Rto,
    /// Write and read probes of the run that have a counterpart in the twin.
    pub probes_paired: u64,
    /// The paired probes that are bad in both runs. They are background errors.
    pub probes_excused: u64,
    /// The paired probes that are bad only in the twin. Either the runs differ by more than the fault, or the
    /// fault hid an error.
    pub probes_mended: u64,
    /// The median write latency over the whole twin run, in milliseconds. It is the latency without a fault.
    pub write_p50_ms: Option<f64>,
    /// The 99th percentile of that latency.
    pub write_p99_ms: Option<f64>,
    /// The anomalies of the twin, one per line. Each indicates a bug in the system or in the scenario.
    pub unprovoked: Vec<String>,
}

/// Compares a run with its twin.
pub fn compare(records: &Records, twin: &Records, options: &MeterOptions) -> TwinComparison {
    let run = Run::new(records, options);
    let other = Run::new(twin, options);
    let mut probes = Probes::collect(&run);
    let counterparts = Probes::collect(&other);
    let mut comparison = TwinComparison::default();
    for (mine, theirs) in
        [(&mut probes.writes, &counterparts.writes), (&mut probes.reads, &counterparts.reads)]
    {
        for (mine, theirs) in mine.iter_mut().zip(theirs) {
            excuse(mine, theirs, &mut comparison);
        }
    }
    let windows = windows::all(&run, &probes);
    comparison.rto = rto::measure(&run, &probes, &windows).0;
    let measured = measure(twin, options);
    comparison.write_p50_ms = measured.load.write_p50_ms;
    comparison.write_p99_ms = measured.load.write_p99_ms;
    comparison.unprovoked = unprovoked(&measured);
    comparison
}

/// Removes the probes that are bad in both runs, and updates the counts.
fn excuse(mine: &mut Vec<Probe>, theirs: &[Probe], comparison: &mut TwinComparison) {
    let mut twins: Vec<(Key, bool)> = theirs.iter().map(|probe| (key(probe), probe.good)).collect();
    twins.compact_sort_by_key(|(key, _)| *key);
    mine.retain(|probe| {
        let Ok(found) = twins.binary_search_by_key(&key(probe), |(key, _)| *key) else { return true };
        comparison.probes_paired += 1;
        let excused = !probe.good && !twins[found].1;
        comparison.probes_excused += u64::from(excused);
        comparison.probes_mended += u64::from(probe.good && !twins[found].1);
        !excused
    });
}

type Key = (crate::record::SimTime, crate::record::NodeIndex);

fn key(probe: &Probe) -> Key {
    (probe.invoked, probe.client)
}

/// Lists the anomalies that a run without faults showed, one per line.
pub fn unprovoked(twin: &Measurement) -> Vec<String> {
    let mut found = Vec::new();
    let mut say = |count: u64, what: &str| {
        if count > 0 {
            found.push(format!("{what}: {count}"));
        }
    };
    say(u64::from(twin.faults), "faults in the twin");
    say(u64::from(twin.failover.count), "failovers without a fault");
    say(twin.rpo.writes.unwrap_or(0), "acknowledged writes lost without a fault");
    say(twin.rpo.probe_writes.unwrap_or(0), "acknowledged probe writes lost without a fault");
    say(u64::from(twin.split_brain.grade), "grade of a split brain without a fault");
    say(u64::from(twin.converged == Some(false)), "runs that did not converge without a fault");
    say(u64::from(twin.stuck), "runs that never served without a fault");
    found
}
