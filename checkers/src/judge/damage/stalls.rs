//! Finds the side services that depend on one arbiter. Firedrill's own clients know all arbiters, so the RTO does not show that.

use super::restarts::touches;
use crate::judge::Watch;
use crate::measure::Measurement;
use crate::measure::account::Damage;
use crate::record::behaviour::{Behaviour, Peer, Signal, tick_length};
use crate::record::{FaultRecord, NodeClass, NodeIndex, Records, SimTime};
use std::collections::BTreeSet;

/// A client may need this many microseconds to give up on one arbiter.
const SILENCE_MIN: u64 = 20_000_000;
/// A silence must be this many times as long as the longest pause before the fault.
const PAUSES_MIN: u32 = 3;

pub(super) fn find(records: &Records, watch: &Watch, measured: &Measurement) -> Vec<Damage> {
    let behaviour = records.programs.as_ref().and_then(|programs| programs.behaviour.as_ref());
    let (Some(behaviour), Some(fault)) = (behaviour, records.journal.faults.first()) else {
        return Vec::new();
    };
    let is_arbiter =
        |node: &NodeIndex| records.topology.nodes[usize::from(node.0)].class == NodeClass::Arbiter;
    // An outage of the database explains any silence, and the RTO judges it.
    let has_outage =
        measured.account.outages.iter().any(|outage| outage.counted_ms > SimTime(SILENCE_MIN / 2).as_ms());
    if has_outage || fault.targets.is_empty() || !fault.targets.iter().all(is_arbiter) {
        return Vec::new();
    }
    let is_judged = |container: &&String| {
        !touches(records, fault, container) && watch.reason_to_accept(container, "").is_none()
    };
    let containers = behaviour.containers.iter().filter(is_judged);
    containers.filter_map(|container| stall(behaviour, container, fault, watch)).collect()
}

/// Only a container that resumes after the fault has stalled. Any other may have finished its work, which the steady state judges.
fn stall(behaviour: &Behaviour, container: &str, fault: &FaultRecord, watch: &Watch) -> Option<Damage> {
    let tick = tick_length(watch.length.0);
    let tick_of = |time: SimTime| (time.0 / tick) as u32;
    let began = tick_of(fault.began.at);
    let healed = fault.healed?.at;

    let mut active = BTreeSet::new();
    for series in behaviour.series.iter().filter(|series| series.container == container) {
        if matches!(series.signal, Signal::Sent(Peer::Primary | Peer::Replica | Peer::Database)) {
            active.extend(series.ticks.iter().map(|tick| tick.at));
        }
    }
    // The time before the first request is a pause too, or one burst of a rare job would look like steady work.
    let mut before = vec![began.saturating_sub(tick_of(watch.length))];
    before.extend(active.range(before[0]..=began));
    let usual_pause = before.windows(2).map(|pair| pair[1] - pair[0]).max()?;
    let last = *active.range(..tick_of(healed)).next_back()?;
    let silence = tick_of(healed) - last;

    let has_stalled = last + usual_pause >= began
        && silence >= PAUSES_MIN * usual_pause
        && u64::from(silence) * tick >= SILENCE_MIN;
    let has_resumed = active.range(tick_of(healed)..).next().is_some();
    (has_stalled && has_resumed).then(|| Damage::StalledWork {
        container: container.to_owned(),
        start_ms: SimTime(u64::from(last + 1) * tick).as_ms(),
        end_ms: healed.as_ms(),
    })
}
