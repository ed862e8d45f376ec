//! Computes the longest outage.

use super::left_out::Excuses;
use super::long_faults::{self, SECOND};
use super::{Run, end_of, first_fault, shard_of, shards};
use firedrill_checkers::record::impacts::Withheld;
use firedrill_checkers::record::{Instant, NodeClass, NodeIndex, Purpose, Records, Shard, SimTime};
use std::collections::BTreeMap;

#[derive(Default)]
pub struct Longest {
    pub counted: u64,
    pub elapsed: u64,
    pub is_open: bool,
    pub ends_with_fault: bool,
}

#[derive(Clone, Copy)]
struct Probe {
    client: NodeIndex,
    sent: Instant,
    ended: Instant,
    counts: bool,
    is_good: bool,
    survives: bool,
}

pub fn longest(run: &Run) -> Option<Longest> {
    let first_fault = first_fault(run.records);
    let mut longest = Longest::default();
    let mut is_measured = false;
    let mut outages = Vec::new();
    let mut excused = Vec::new();
    for shard in shards(run.records) {
        let probes = writes_of(run, shard, Purpose::Probe);
        if probes.iter().any(|probe| probe.counts && probe.sent.at >= first_fault) {
            is_measured = true;
        }
        let mut good: Vec<Probe> =
            probes.iter().copied().filter(|probe| probe.counts && probe.is_good).collect();
        good.sort_by_key(|probe| probe.ended);

        // Each gap has the good probe before it, if there is one, and its own end.
        let mut gaps = Vec::new();
        let mut previous = None;
        for probe in good {
            gaps.push((previous, probe.ended, false));
            previous = Some(probe);
        }
        if let Some(end) = end_of_open_outage(&probes) {
            gaps.push((previous, end, true));
            longest.is_open = true;
        }

        let excuses = Excuses::new(run.records, shard);
        for (previous, end, is_open) in gaps {
            if end.at <= first_fault {
                continue;
            }
            let earlier = previous.map_or(Instant::default(), |probe| probe.ended);
            let (begin, was_bad_pending) = begin_of_outage(run.records, &probes, earlier, end);
            let begin = begin.max(first_fault);
            if was_bad_pending {
                let surviving =
                    probes.iter().filter(|probe| probe.counts && probe.survives && probe.ended <= earlier);
                excused.extend(excuses.excused(begin, end.at, surviving.map(|probe| probe.sent).max()));
            }
            outages.push((begin, end.at, is_open));
        }
        outages.extend(outages_of_workload(run, shard));
        outages.extend(outages_of_new_connections(run, shard));
    }
    let excuses = Excuses::new(run.records, Shard(0));
    for (begin, end, is_open) in outages {
        longest.is_open |= is_open;
        for healed in long_faults::ends(run, begin, end) {
            let is_excluded = excuses.time_left_out(SimTime(healed.0 - 5 * SECOND), healed, &excused) > 0;
            longest.ends_with_fault |= !is_open && !is_excluded;
        }
        let elapsed = end.0 - begin.0;
        longest.elapsed = longest.elapsed.max(elapsed);
        longest.counted = longest.counted.max(elapsed - excuses.time_left_out(begin, end, &excused));
    }
    if is_measured { Some(longest) } else { None }
}

/// The times from the first end of a bad write of the workload until the last bad write in a row was sent.
fn outages_of_workload(run: &Run, shard: Shard) -> Vec<(SimTime, SimTime, bool)> {
    let mut writes = writes_of(run, shard, Purpose::Workload);
    writes.retain(|write| write.counts);
    let mut outages = Vec::new();
    for series in writes.split(|write| write.is_good) {
        let Some(last) = series.last() else { continue };
        let first_end = series.iter().map(|write| write.ended.at).min().expect("the series has a write");
        let begin = first_end.max(first_fault(run.records));
        if begin < last.sent.at {
            outages.push((begin, last.sent.at, false));
        }
    }
    outages
}

/// The beginning and the end of each series of bad probes on new connections, and whether it has not ended.
fn outages_of_new_connections(run: &Run, shard: Shard) -> Vec<(SimTime, SimTime, bool)> {
    let records = run.records;
    let mut probes = writes_of(run, shard, Purpose::NewConnection);
    for probe in &mut probes {
        let mut out = Vec::new();
        for impact in &records.journal.impacts {
            if impact.from <= probe.ended.at && probe.sent.at < impact.until {
                out.extend(impact.out.iter().map(|node| usize::from(node.0)));
                probe.counts &= impact.withheld != Some(Withheld::Dns);
            }
        }
        let nodes = &records.topology.nodes;
        let arbiters =
            Vec::from_iter((0..nodes.len()).filter(|node| nodes[*node].class == NodeClass::Arbiter));
        probe.counts &= arbiters.is_empty() || arbiters.iter().any(|arbiter| !out.contains(arbiter));
    }
    let is_bad = |position: usize| probes[position].counts && !probes[position].is_good;
    let mut outages = Vec::new();
    for first in (0..probes.len()).filter(|first| is_bad(*first) && (*first == 0 || !is_bad(first - 1))) {
        let mut begin = probes[first].sent.at;
        for fault in &records.journal.faults {
            if first == 0 || fault.began.at > probes[first - 1].sent.at {
                begin = begin.min(fault.began.at);
            }
        }
        match (first..probes.len()).find(|next| !is_bad(*next)).map(|next| probes[next]) {
            Some(next) if next.counts => outages.push((begin, next.ended.at, false)),
            Some(next) => outages.push((begin, next.sent.at, false)),
            None => {
                let end =
                    probes[first..].iter().map(|probe| probe.ended.at).max().expect("the series has a probe");
                outages.push((begin, end, true));
            }
        }
    }
    outages
}

/// The writes of a shard with this purpose, in the order in which they were sent.
fn writes_of(run: &Run, shard: Shard, purpose: Purpose) -> Vec<Probe> {
    let records = run.records;
    let mut probes = Vec::new();
    for operation in &records.history.operations {
        if operation.purpose != purpose || !operation.is_write() || shard_of(records, operation.key) != shard
        {
            continue;
        }
        let client = operation.client;
        let sent = operation.invoked;
        let ended = end_of(records, operation);
        let is_cut = records
            .cut_clients
            .iter()
            .any(|cut| cut.client == client && cut.from <= ended.at && sent.at < cut.until);
        probes.push(Probe {
            client,
            sent,
            ended,
            counts: !is_cut,
            is_good: operation.outcome.is_ok(),
            survives: run.survives(operation),
        });
    }
    probes
}

/// Returns the end of the last probe if no client's last probe counts and is good.
fn end_of_open_outage(probes: &[Probe]) -> Option<Instant> {
    let mut last_of_client = BTreeMap::new();
    for probe in probes {
        last_of_client.insert(probe.client, probe);
    }
    if last_of_client.values().any(|probe| probe.counts && probe.is_good) {
        return None;
    }
    probes.iter().filter(|probe| probe.counts).map(|probe| probe.ended).max()
}

/// The beginning of the outage between two acknowledgements, without regard to the first fault, and
/// whether a bad probe was pending in it.
fn begin_of_outage(records: &Records, probes: &[Probe], earlier: Instant, later: Instant) -> (SimTime, bool) {
    let mut first_pending = later;
    let mut was_bad_pending = false;
    for probe in probes {
        // Sequence numbers order all events, and are quicker to compare than whole instants.
        if probe.counts && probe.ended.seq > earlier.seq && probe.sent.seq < later.seq {
            first_pending = first_pending.min(probe.sent.max(earlier));
            if !probe.is_good {
                was_bad_pending = true;
            }
        }
    }
    if !was_bad_pending {
        // No good probe ends between the two acknowledgements, so the pending time has no holes.
        return (first_pending.at, false);
    }
    for fault in &records.journal.faults {
        if earlier < fault.began && fault.began < first_pending {
            return (fault.began.at, true);
        }
    }
    (earlier.at, true)
}
