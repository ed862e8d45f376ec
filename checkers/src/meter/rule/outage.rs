//! Finds the longest outage: a time after a fault in which a shard gets probes, and none is acknowledged and survives.
//!
//! ```text
//! probes   + + + x x x x + + + + x x x x x x x x + +      + good probe, x bad probe
//!               |<----->|     |<--------------->|
//!             fault          the longest outage counts
//! ```

use super::left_out::{self, Period};
use super::workload::BadWrites;
use super::{is_good, is_mismatch};
use crate::measure::{Outage, Span};
use crate::meter::index::{Run, acknowledged_write, by_clients, is_probe};
use crate::meter::ms;
use crate::record::{NodeIndex, Records, SimTime};
use std::collections::BTreeMap;

/// The longest outage of a run, and the times that several failures have excused in any outage.
#[derive(Default)]
pub(crate) struct Outages {
    pub longest: Option<Outage>,
    pub excused: Vec<Period>,
}

#[derive(Clone, Copy)]
struct Probe {
    sent: SimTime,
    ended: SimTime,
    is_good: bool,
}

/// The writes to one shard that count.
#[derive(Clone, Default)]
struct ShardWrites {
    /// The probes, in the order in which they were sent.
    probes: Vec<Probe>,
    workload: BadWrites,
    /// For each client, whether its last probe counts and is good.
    is_served_at_end: BTreeMap<NodeIndex, bool>,
}

/// A time without a good probe.
struct Gap {
    from: SimTime,
    until: SimTime,
    /// When the last good probe before it was sent.
    last_write: Option<SimTime>,
    has_bad_probe: bool,
    is_open: bool,
}

/// Returns the longest outage of any shard, without the time that is excused by overlapping failures or in which probes
/// were withheld. There is none if no write probe was sent from [`start`] on.
pub(crate) fn measure(run: &Run) -> Outages {
    let records = run.records;
    let Some(start) = start(records) else { return Outages::default() };
    let faults = Vec::from_iter(run.fault_times());
    let shards = collect(run);
    let is_probed =
        |(_, own): &(usize, &ShardWrites)| own.probes.last().is_some_and(|probe| probe.sent >= start);
    let probed = shards.iter().enumerate().filter(is_probed);

    // Only several failures can excuse any time. A cluster may stop all its shards when one is lost, so the time that is left out for
    // one shard is left out for all.
    let mut excused = Vec::new();
    if records.journal.impacts.len() > 1 {
        for (shard, own) in probed.clone() {
            for_each_gap(own, start, &faults, |gap| {
                if gap.has_bad_probe {
                    excused.extend(left_out::by_failures(run, shard, gap.last_write, gap.from..gap.until));
                }
            });
        }
    }

    let left_out = [left_out::withheld_from_probes(records), excused.clone()].concat();
    let of_shards = probed.map(|(shard, own)| longest_of_shard(shard as u16, own, start, &faults, &left_out));
    Outages { longest: of_shards.reduce(Outage::worse), excused }
}

/// Returns the longest outage that the probes or the workload of one shard have seen.
fn longest_of_shard(
    shard: u16,
    writes: &ShardWrites,
    start: SimTime,
    faults: &[SimTime],
    left_out: &[Period],
) -> Outage {
    let outage =
        |from: SimTime, length: Span| Outage { shard, ..left_out::subtract(from, length, left_out.iter()) };
    let mut longest = Outage { shard, ..Outage::default() };
    for_each_gap(writes, start, faults, |gap| {
        let length = Span { ms: ms(gap.until.0 - gap.from.0), censored: gap.is_open };
        // Nearly all gaps are the short waits for a healthy server.
        if gap.is_open || length.ms > longest.counted.ms {
            longest = longest.worse(outage(gap.from, length));
        }
    });
    for period in writes.workload.outages(start) {
        let length = Span { ms: ms(period.end.0 - period.start.0), censored: false };
        longest = longest.worse(outage(period.start, length));
    }
    assert!(longest.counted.ms <= longest.elapsed.ms, "leaving out time never lengthens an outage");
    longest
}

/// Returns the time from which outages count. A run without a fault counts from its first acknowledged probe, because a system needs a
/// while to start.
pub(super) fn start(records: &Records) -> Option<SimTime> {
    if let Some(fault) = records.journal.faults.first() {
        return Some(fault.began.at);
    }
    let probes = || records.history.operations.iter().filter(|it| is_probe(it) && it.is_write());
    let acknowledgements = probes().filter(|it| acknowledged_write(it)).filter_map(|it| it.completed);
    acknowledgements.min().or(probes().next().map(|it| it.invoked)).map(|instant| instant.at)
}

/// Sorts the writes of the probes and of the workload by shard. A write does not count if its client was cut off at any
/// time while it was in flight.
fn collect(run: &Run) -> Vec<ShardWrites> {
    let records = run.records;
    let mut shards = vec![ShardWrites::default(); run.shards];
    for (index, write) in records.history.operations.iter().enumerate() {
        if !by_clients(write) || !write.is_write() {
            continue;
        }
        let probe = Probe {
            sent: write.invoked.at,
            ended: write.completed.map_or(records.end, |completed| completed.at),
            is_good: is_good(run, index, write),
        };
        let mut partitions = records.cut_clients.iter().filter(|cut| cut.client == write.client);
        let counts = !partitions.any(|cut| probe.sent < cut.until && probe.ended > cut.from);
        let own = &mut shards[run.shard_of(write)];
        if !is_probe(write) {
            if counts {
                own.workload.add(probe.sent, probe.ended, probe.is_good || is_mismatch(write));
            }
            continue;
        }
        own.is_served_at_end.insert(write.client, counts && probe.is_good);
        if counts {
            own.probes.push(probe);
        }
    }
    shards
}

/// Visits the time before each good probe's acknowledgement, and the time after the last one if the shard does not work at the end.
fn for_each_gap(shard: &ShardWrites, start: SimTime, faults: &[SimTime], mut visit: impl FnMut(Gap)) {
    let probes = &shard.probes;
    let mut good = Vec::from_iter(probes.iter().filter(|probe| probe.is_good));
    good.sort_by_key(|probe| probe.ended);
    let is_open_at_end = !shard.is_served_at_end.values().any(|is_served| *is_served);
    let last_seen = if is_open_at_end { probes.iter().map(|probe| probe.ended).max() } else { None };
    let ends = good.iter().map(|probe| (probe.ended, Some(probe.sent))).chain(last_seen.map(|at| (at, None)));

    let mut pending = probes.iter().peekable();
    let mut bad = probes.iter().filter(|probe| !probe.is_good).peekable();
    let mut since = SimTime(0);
    let mut last_write = None;
    for (until, sent) in ends {
        debug_assert!(since <= until, "the gaps follow each other");
        while pending.next_if(|probe| probe.ended <= since).is_some() {}
        while bad.next_if(|probe| probe.ended <= since).is_some() {}
        if let Some(first_sent) = pending.peek().map(|probe| probe.sent) {
            let has_bad_probe = bad.peek().is_some_and(|probe| probe.sent < until || sent.is_none());
            let from = match has_bad_probe {
                // The service may have failed at any time since its last good answer, unless a fault explains the moment.
                true => first_fault_in(faults, since, first_sent).unwrap_or(since),
                false => since.max(first_sent),
            };
            let from = from.max(start);
            if from < until {
                visit(Gap { from, until, last_write, has_bad_probe, is_open: sent.is_none() });
            }
        }
        since = until;
        last_write = last_write.max(sent);
    }
}

/// Returns the first fault that began after `after`, and no later than `until`.
fn first_fault_in(faults: &[SimTime], after: SimTime, until: SimTime) -> Option<SimTime> {
    let next = faults.partition_point(|began| *began <= after);
    faults.get(next).copied().filter(|began| *began <= until)
}
