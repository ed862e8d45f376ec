//! Lists the outages: the times after a fault in which a shard gets probes, and none is acknowledged.
//!
//! ```text
//! probes   + + + x x x x + + + + x x x x x x x x + +      + good probe, x bad probe
//!               |<----->|     |<--------------->|
//!             fault          the longest outage counts
//! ```

use super::left_out::{self, Period};
use super::workload::BadWrites;
use super::{is_acknowledged, is_mismatch, long_faults, new_connections, survives};
use crate::measure::account::{Ending, Outage, Service};
use crate::measure::{LongestOutage, Phases};
use crate::meter::availability::phases;
use crate::meter::index::{Run, acknowledged_write, is_probe};
use crate::record::{NodeIndex, Purpose, Records, SimTime};
use firedrill_contract::flat::FlatMap;
use firedrill_contract::terms::CompactSort;
use std::ops::Range;

/// Each run is stored with its account, and a lossy network gives a long run thousands of short outages.
const LISTED_MAX: usize = 64;
/// A probe that was pending when a fault began lets the outage begin up to this many microseconds before that fault.
const PENDING_US: u64 = 500_000;

/// The outages of a run's shards, and the times that several failures have excused in them.
#[derive(Default)]
pub(crate) struct Outages {
    pub listed: Vec<Outage>,
    /// Without a listed outage, this is the latency of the slowest probe.
    pub longest: Option<LongestOutage>,
    pub excused: Vec<Period>,
}

#[derive(Clone, Copy)]
struct Probe {
    sent: SimTime,
    ended: SimTime,
    is_good: bool,
    survives: bool,
    answered_by: Option<NodeIndex>,
}

/// The writes to one shard that count.
#[derive(Clone, Default)]
struct ShardWrites {
    /// The probes, in the order in which they were sent.
    probes: Vec<Probe>,
    workload: BadWrites,
    /// For each client, whether its last probe counts and is good.
    is_served_at_end: FlatMap<NodeIndex, bool>,
}

/// A time without a good probe.
#[derive(Clone, Copy, Default)]
pub(super) struct Gap {
    pub from: SimTime,
    pub until: SimTime,
    /// When the last surviving probe before it was sent.
    pub last_write: Option<SimTime>,
    pub has_bad_probe: bool,
    /// Whether a bad probe was sent in it. Probes from an outage still run into their deadlines when that outage is over.
    pub has_own_failure: bool,
    pub is_open: bool,
    /// The node that acknowledged the probe which ended it.
    pub ended_by: Option<NodeIndex>,
}

impl Gap {
    /// Returns a gap with a bad probe that has not ended yet.
    pub fn failed_from(from: SimTime) -> Gap {
        Gap { from, until: from, has_bad_probe: true, has_own_failure: true, is_open: true, ..Gap::default() }
    }

    fn length(&self) -> u64 {
        self.until.0 - self.from.0
    }

    fn overlap(&self, other: &Gap) -> u64 {
        self.until.min(other.until).0.saturating_sub(self.from.max(other.from).0)
    }
}

/// Returns the outages of all shards. Time does not count if overlapping failures excuse it, or if the drill withheld something. There
/// is no longest outage if no write probe was sent from [`start`] on.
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
    let mut all = Vec::new();
    for (shard, own) in probed {
        all.extend(of_shard(run, shard, own, start, &left_out));
    }
    let longest = LongestOutage::of(&all);
    all.retain(|outage| outage.elapsed_ms() >= Outage::LISTED_FROM_MS || outage.ending == Ending::Never);
    Outages { listed: all, longest, excused }
}

/// Returns the outages that the probes, the workload or new connections have seen in one shard. There is at least one.
fn of_shard(
    run: &Run,
    shard: usize,
    writes: &ShardWrites,
    start: SimTime,
    left_out: &[Period],
) -> Vec<Outage> {
    // Nearly all gaps are the short waits for a healthy server, of which only the longest matters.
    let mut longest_wait = Gap::default();
    let mut of_sessions = Vec::new();
    for_each_gap(writes, start, &Vec::from_iter(run.fault_times()), |gap| {
        if gap.has_own_failure || gap.is_open || gap.length() >= run.options.deadline.0 {
            of_sessions.push(gap);
        } else if gap.length() > longest_wait.length() {
            longest_wait = gap;
        }
    });
    let of_workload = writes.workload.outages(start);
    of_sessions.extend(of_workload.map(|period| Gap {
        from: period.start,
        until: period.end,
        ..Gap::default()
    }));

    let outage_of =
        |gap: &Gap| outage(run, Service::Shard(shard as u16), gap.from..gap.until, gap.is_open, left_out);
    let mut found = Vec::from_iter(of_sessions.iter().map(|gap| (*gap, outage_of(gap))));
    let wait = outage_of(&longest_wait);
    if found.iter().all(|(_, outage)| outage.counted_ms < wait.elapsed_ms()) {
        found.push((longest_wait, wait));
    }
    for gap in new_connections::gaps(run, shard) {
        let without_sessions = of_sessions.iter().map(|other| gap.overlap(other)).max().unwrap_or(0);
        let only_new_connections = 2 * without_sessions < gap.length();
        found.push((gap, Outage { only_new_connections, ..outage_of(&gap) }));
    }
    let with_phases = |(gap, outage): (Gap, Outage)| match gap.is_open {
        true => outage,
        false => Outage {
            phases: phases::of_outage(&run.timeline, shard, gap.from, gap.until, gap.ended_by).phases,
            ..outage
        },
    };
    without_repetitions(found).into_iter().map(with_phases).collect()
}

/// Several kinds of writes see the same outage, and the worst view of it counts.
fn without_repetitions(mut found: Vec<(Gap, Outage)>) -> Vec<(Gap, Outage)> {
    found.compact_sort_by(|(one_gap, one), (other_gap, other)| {
        let by_harm = other.ending.cmp(&one.ending).then(other.counted_ms.total_cmp(&one.counted_ms));
        by_harm.then(other_gap.length().cmp(&one_gap.length()))
    });
    let mut kept: Vec<(Gap, Outage)> = Vec::new();
    for (gap, outage) in found {
        let repeats = |(worse_gap, worse): &(Gap, Outage)| {
            gap.overlap(worse_gap) > 0
                && gap.length() <= worse_gap.length()
                && outage.counted_ms <= worse.counted_ms
        };
        // An outage whose time does not count may still be the longest one in full.
        let has_room = kept.len() < LISTED_MAX || kept.iter().all(|(other, _)| other.length() < gap.length());
        if has_room && !kept.iter().any(repeats) {
            kept.push((gap, outage));
        }
    }
    kept
}

/// Returns the entry for an outage in this period, without its phases.
pub(crate) fn outage(
    run: &Run,
    service: Service,
    period: Range<SimTime>,
    is_open: bool,
    left_out: &[Period],
) -> Outage {
    let (counted_us, reason) = left_out::subtract(period.clone(), left_out);
    let counts_in_full = |seconds: Range<SimTime>| left_out::subtract(seconds, left_out).1.is_none();
    let ending = if is_open {
        Ending::Never
    } else if long_faults::last_seconds(run, period.clone()).any(counts_in_full) {
        Ending::WithFault
    } else {
        Ending::Recovered
    };
    let fault = run.fault_before(SimTime(period.start.0 + PENDING_US).min(period.end));
    Outage {
        service,
        start_ms: period.start.as_ms(),
        end_ms: period.end.as_ms(),
        counted_ms: SimTime(counted_us).as_ms(),
        left_out: reason,
        fault: fault.map(|fault| fault as u32),
        phases: Phases::default(),
        ending,
        only_new_connections: false,
    }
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
        if !matches!(write.purpose, Purpose::Workload | Purpose::Probe) || !write.is_write() {
            continue;
        }
        let probe = Probe {
            sent: write.invoked.at,
            ended: write.completed.map_or(records.end, |completed| completed.at),
            is_good: is_acknowledged(write),
            survives: survives(run, index, write),
            answered_by: write.answered_by,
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
    let ends = good.iter().map(|probe| (probe.ended, Some(**probe))).chain(last_seen.map(|at| (at, None)));

    let mut pending = probes.iter().peekable();
    let mut bad = probes.iter().filter(|probe| !probe.is_good).peekable();
    let mut since = SimTime(0);
    let mut last_write = None;
    for (until, ended_by) in ends {
        debug_assert!(since <= until, "the gaps follow each other");
        while pending.next_if(|probe| probe.ended <= since).is_some() {}
        while bad.next_if(|probe| probe.ended <= since).is_some() {}
        if let Some(first_sent) = pending.peek().map(|probe| probe.sent) {
            let has_bad_probe = bad.peek().is_some_and(|probe| probe.sent < until || ended_by.is_none());
            let from = match has_bad_probe {
                // The service may have failed at any time since its last good answer, unless a fault explains the moment.
                true => first_fault_in(faults, since, first_sent).unwrap_or(since),
                false => since.max(first_sent),
            };
            let from = from.max(start);
            if from < until {
                let has_own_failure = has_bad_probe
                    && bad.clone().take_while(|probe| probe.sent < until).any(|probe| probe.sent >= since);
                let is_open = ended_by.is_none();
                let ended_by = ended_by.and_then(|probe| probe.answered_by);
                visit(Gap { from, until, last_write, has_bad_probe, has_own_failure, is_open, ended_by });
            }
        }
        since = until;
        last_write = last_write.max(ended_by.filter(|probe| probe.survives).map(|probe| probe.sent));
    }
}

/// Returns the first fault that began after `after`, and no later than `until`.
fn first_fault_in(faults: &[SimTime], after: SimTime, until: SimTime) -> Option<SimTime> {
    let next = faults.partition_point(|began| *began <= after);
    faults.get(next).copied().filter(|began| *began <= until)
}
