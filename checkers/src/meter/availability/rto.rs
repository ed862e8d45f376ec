//! Measures the recovery time from open-loop probes.
//!
//! For one fault and one shard, let `b` be the first bad write probe invoked at or after the fault. Then
//! `rto = (completion of the first good probe invoked after b) - (start of the fault)`. If there is no `b`,
//! the time is 0 and there is no outage. If no good probe follows, the time is censored, which means that
//! only a lower bound is known. The clock starts at the fault even if earlier acknowledged writes turn out to
//! be lost. A run reports its worst time over all shards and faults.
//!
//! An outage is attributed to the latest fault that was active or still unfolding when it began (see
//! `consequences`). Anything that begins during the outage, such as a cascade or a second fault, does
//! not restart the clock. Acknowledged writes that were lost only because of a later fault belong to that
//! fault's outage, which is measured from that fault.
//!
//! ```text
//! probes   + + + + x x x x x x + + +      rto = F..A
//!                F                A       F fault, x bad (b is the first x), A completion of the first + after b
//! ```
//!
//! Of several outages after one fault, the first counts. Exceptions are an outage that never ends, and a longer
//! one after a planned action or after a mere wait (see `interruptions`).
//!
//! Clients that a fault cut off do not count until some time after their cut ended. They are measured
//! separately as `cut_side`. Background errors are not attributed to the fault: if probes already failed in
//! the calm window before it, a series of bad probes is an outage only if it is longer than every series in
//! that window.

use super::interruptions::{self, Interruption};
use super::phases;
use super::redundancy;
use super::windows::{self, BadWindow, Windows};
use crate::measure::{Rto, Span};
use crate::meter::data::final_state::Survival;
use crate::meter::index::{Run, acknowledged_write};
use crate::meter::{Basis, IN_VAIN, ms};
use crate::record::{FaultRecord, NodeIndex, Operation, Purpose, SimTime};
use crate::slo::Request;
use std::borrow::Cow;

/// A probe and its classification.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Probe {
    pub client: NodeIndex,
    pub invoked: SimTime,
    pub completed: SimTime,
    /// Whether the probe was acknowledged within the deadline.
    pub acked: bool,
    /// Whether the probe was acknowledged within the deadline and, if it is a write, was not lost.
    pub good: bool,
    /// Whether its client was cut off while the probe was open.
    pub cut: bool,
    /// Like `cut`, but the client still counts as cut off for the `rejoin` time after the cut.
    pub cut_side: bool,
    pub answered_by: Option<NodeIndex>,
}

/// The probes of a run by shard, in order of invocation.
pub(crate) struct Probes {
    pub writes: Vec<Vec<Probe>>,
    pub reads: Vec<Vec<Probe>>,
    /// The number of workload writes sent to each shard, which is the shard's weight in the mean.
    traffic: Vec<u64>,
}

/// The fault from which the reported recovery time is measured, and its outage. Other measurements refer to the same
/// fault.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ReferenceFault {
    /// When the fault with the worst outage began. Without an outage this is the first fault, and without faults `None`.
    pub fault_at: Option<SimTime>,
    /// When the surviving primary became writable.
    pub writable_at: Option<SimTime>,
    pub outage: Option<Outage>,
}

/// One outage of one shard.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Outage {
    pub shard: usize,
    fault: usize,
    pub fault_at: SimTime,
    /// The probe that ended the outage, or `None` if it never ended.
    ended_by: Option<Probe>,
    /// When the last probe completed. A later end of the outage cannot be observed.
    seen_until: SimTime,
}

impl Outage {
    fn us(&self) -> u64 {
        let end = self.ended_by.map_or(self.seen_until, |probe| probe.completed);
        end.0.saturating_sub(self.fault_at.0)
    }

    /// Returns when the outage ended, or when it was last observed.
    pub fn end(&self) -> SimTime {
        SimTime(self.fault_at.0 + self.us())
    }

    fn span(&self) -> Span {
        Span { ms: ms(self.us()), censored: self.ended_by.is_none() }
    }

    /// Returns a sort key by which longer outages are worse, and one that never ended is the worst.
    fn badness(&self) -> (bool, u64) {
        (self.ended_by.is_none(), self.us())
    }
}

impl Probes {
    /// Classifies the probes of a run and sorts them by shard. With [`Basis::Workload`], the operations of the workload
    /// take the place of the probes.
    pub fn collect(run: &Run) -> Self {
        let purpose = match run.options.basis {
            Basis::Probes => Purpose::Probe,
            Basis::Workload => Purpose::Workload,
        };
        // Count first to allocate exactly. A day-long run has millions of probes, and a growing vector
        // briefly holds two copies.
        let mut writes = vec![0; run.shards];
        let mut reads = vec![0; run.shards];
        for operation in run.records.history.operations.iter().filter(|asked| asked.purpose == purpose) {
            let side = if operation.is_write() { &mut writes } else { &mut reads };
            side[run.shard_of(operation)] += 1;
        }
        let mut probes = Probes {
            writes: writes.into_iter().map(Vec::with_capacity).collect(),
            reads: reads.into_iter().map(Vec::with_capacity).collect(),
            traffic: vec![0; run.shards],
        };
        for (index, operation) in run.records.history.operations.iter().enumerate() {
            let shard = run.shard_of(operation);
            probes.traffic[shard] +=
                u64::from(operation.is_write() && operation.purpose == Purpose::Workload);
            if operation.purpose == purpose {
                let probe = classify(run, index, operation);
                let side = if operation.is_write() { &mut probes.writes } else { &mut probes.reads };
                side[shard].push(probe);
            }
        }
        probes
    }

    /// Returns the write probes of all shards as alert rules see them, in order of invocation. A probe counts
    /// as good if it was acknowledged, because a rule cannot know which writes will survive. Clients that
    /// were cut off are included.
    ///
    /// The further probes of an outage are left out, because they would inflate its share of the requests.
    pub fn requests(&self, run: &Run) -> Vec<Request> {
        let mut requests = Vec::with_capacity(self.writes.iter().map(Vec::len).sum());
        // The probes of real programs are not exactly on time.
        let apart = run.options.regular_interval.map_or(0, |interval| interval.0 - interval.0 / 20);
        for probes in &self.writes {
            let mut due = 0;
            for probe in probes {
                if probe.invoked.0 >= due {
                    due = probe.invoked.0 + apart;
                    requests.push(Request { at: probe.invoked, good: probe.acked });
                }
            }
        }
        requests.sort_by_key(|request| request.at);
        requests
    }

    /// Returns whether the last write probe of every probed shard was good.
    pub fn serving_at_end(&self) -> bool {
        self.writes.iter().all(|probes| probes.last().is_none_or(|probe| probe.good))
    }

    /// Returns whether some shard had no good write probe after `healed`, or had none for at least `IN_VAIN`
    /// at the end of the run.
    pub fn stuck(&self, healed: SimTime) -> bool {
        self.writes.iter().any(|probes| {
            let after = &probes[probes.partition_point(|probe| probe.invoked < healed)..];
            let served = after.iter().rposition(|probe| probe.good);
            let unserved = &after[served.map_or(0, |last| last + 1)..];
            let Some((first, last)) = unserved.first().zip(unserved.last()) else { return false };
            served.is_none() || last.completed.0.saturating_sub(first.invoked.0) >= IN_VAIN.0
        })
    }
}

/// Classifies the operation at `index` of the history as a probe. An operation without a result counts as completed at
/// its deadline, or at the end of the run if that is earlier. A write whose fate is unknown counts as not lost.
fn classify(run: &Run, index: usize, operation: &Operation) -> Probe {
    let deadline = SimTime(operation.invoked.at.0 + run.options.deadline.0);
    let done = operation.completed.map(|completed| completed.at);
    let took_effect =
        if operation.is_write() { acknowledged_write(operation) } else { operation.outcome.is_ok() };
    let acked = took_effect && done.is_some_and(|done| done <= deadline);
    let completed = done.unwrap_or(deadline).min(run.records.end.max(operation.invoked.at));
    let mut probe = Probe {
        client: operation.client,
        invoked: operation.invoked.at,
        completed,
        acked,
        good: acked && run.survival[index] != Survival::Vanished,
        cut: false,
        cut_side: false,
        answered_by: operation.answered_by,
    };
    for cut in run.records.cut_clients.iter().filter(|cut| cut.client == operation.client) {
        let rejoined = SimTime(cut.until.0.saturating_add(run.options.rejoin.0));
        probe.cut |= probe.invoked < cut.until && completed > cut.from;
        probe.cut_side |= probe.invoked < rejoined && completed > cut.from;
    }
    probe
}

/// Measures the worst recovery over all shards and faults, and returns the fault from which it is measured.
///
/// A run without faults gets only a write gap. If no client outside a partition tried to write after the first fault,
/// the recovery is marked as not observable.
pub(crate) fn measure(run: &Run, probes: &Probes, windows: &Windows) -> (Rto, ReferenceFault) {
    let Some(first_fault) = run.fault_times().next() else {
        // Even without a fault, routine work such as a rolling restart shows up as a write gap.
        let write_gap = write_gap(run, probes, SimTime(0));
        let resolution_ms = resolution(run, probes, None);
        let mut rto = Rto { write_gap, resolution_ms, ..Rto::default() };
        rto.outage = rto.outage_in_gap().is_some_and(|out| out.ms > 0.0);
        return (rto, ReferenceFault::default());
    };
    let seen_from = |side: fn(&Probe) -> bool| {
        probes.writes.iter().flatten().any(|probe| probe.invoked >= first_fault && side(probe))
    };
    let mut rto = Rto {
        read: worst_recovery(run, &probes.reads, |probe| !probe.cut_side).figure,
        cut_side: cut_side(run, probes),
        fault: Some(0),
        ..Rto::default()
    };
    let mut reference_fault = ReferenceFault { fault_at: Some(first_fault), ..ReferenceFault::default() };
    if !seen_from(|probe| !probe.cut_side) {
        let idle = !seen_from(|_| true);
        let why = if idle {
            "no write was tried after the fault"
        } else {
            "every client was on the isolated side of the partition"
        };
        rto.not_observable = Some(why.to_owned());
        return (rto, reference_fault);
    }
    let found = worst_recovery(run, &probes.writes, |probe| !probe.cut_side);
    rto.redundancy = redundancy::measure(run, found.outage.map_or(first_fault, |outage| outage.fault_at));
    rto.first = found.figure;
    rto.stable = windows.stable(run).map(|stable| no_shorter_than(stable, rto.first));
    rto.unavail_total = Some(ms(windows.total()));
    rto.unavail_max = Some(ms(windows.longest()));
    rto.write_gap = write_gap(run, probes, first_fault);
    rto.weighted_mean = weighted_mean(&probes.traffic, &found.by_shard);
    rto.resolution_ms = resolution(run, probes, found.outage.map(|outage| outage.shard));
    if let Some(outage) = found.outage {
        rto.outage = true;
        rto.fault = Some(outage.fault as u32);
        let end = outage.end();
        let began_inside = run.fault_times().filter(|began| *began > outage.fault_at && *began < end);
        rto.overlapping_faults = began_inside.count() as u32;
        rto.after_heal = after_heal(run, &outage, end);
        rto.stabilise = outage.ended_by.map(|good| stabilise(&outage, good.completed, windows));
        reference_fault.fault_at = Some(outage.fault_at);
        reference_fault.outage = Some(outage);
        if let Some(good) = outage.ended_by {
            let split = phases::of_outage(
                &run.timeline,
                outage.shard,
                outage.fault_at,
                good.completed,
                good.answered_by,
            );
            rto.phases = split.phases;
            reference_fault.writable_at = split.writable_at;
        }
    }
    (rto, reference_fault)
}

/// Returns the time from the heal of the fault to the end of the outage, or `None` if service returned before
/// the heal.
fn after_heal(run: &Run, outage: &Outage, end: SimTime) -> Option<Span> {
    let healed = run.records.journal.faults[outage.fault].healed?.at;
    let censored = outage.ended_by.is_none();
    (end > healed && healed > outage.fault_at).then(|| Span { ms: ms(end.0 - healed.0), censored })
}

/// Returns the time from the first good answer to the end of the last bad window of the same fault and shard.
fn stabilise(outage: &Outage, good_at: SimTime, windows: &Windows) -> Span {
    let same =
        |window: &&BadWindow| usize::from(window.shard) == outage.shard && window.fault == Some(outage.fault);
    let last = windows.list.iter().filter(same).max_by_key(|window| window.until);
    last.map_or(Span { ms: 0.0, censored: false }, |window| Span {
        ms: ms(window.until.0.saturating_sub(good_at.0)),
        censored: window.open,
    })
}

/// Raises the time to stability to at least the recovery time. Bad windows end with the last bad
/// *invocation*, but the good answer that ends the outage may arrive up to a deadline later.
fn no_shorter_than(stable: Span, first: Option<Span>) -> Span {
    match first {
        Some(first) if !stable.censored && first.ms > stable.ms => first,
        Some(_) | None => stable,
    }
}

/// The outages of all shards, and the worst of them.
struct WorstRecovery {
    figure: Option<Span>,
    outage: Option<Outage>,
    /// The worst recovery time of each probed shard. It is 0 for a shard without an outage.
    by_shard: Vec<Option<Span>>,
}

/// Finds the worst outage among the probes that `counts` accepts. An outage that never ended is worse than any other,
/// and the first of equal ones wins. The figure is 0 without an outage, and `None` if no such probe was sent after the
/// first fault.
fn worst_recovery(run: &Run, shards: &[Vec<Probe>], counts: fn(&Probe) -> bool) -> WorstRecovery {
    let faults: Vec<SimTime> = run.fault_times().collect();
    let mut found = WorstRecovery { figure: None, outage: None, by_shard: Vec::new() };
    for (shard, probes) in shards.iter().enumerate() {
        let probes = counted_probes(run, probes, counts);
        let outages = outage_per_fault(run, &faults, shard, &probes);
        let observed = faults.first().is_some_and(|first| probes.iter().any(|probe| probe.invoked >= *first));
        let worst = outages.into_iter().reduce(|a, b| if b.badness() > a.badness() { b } else { a });
        let nothing = Span { ms: 0.0, censored: false };
        found.by_shard.push(observed.then(|| worst.map_or(nothing, |outage| outage.span())));
        let is_worse = worst.is_some_and(|new| found.outage.is_none_or(|old| new.badness() > old.badness()));
        found.outage = if is_worse { worst } else { found.outage };
    }
    let observed = found.by_shard.iter().any(Option::is_some);
    found.figure =
        observed.then(|| found.outage.map_or(Span { ms: 0.0, censored: false }, |outage| outage.span()));
    found
}

/// Returns at most one outage of the shard for each fault: the first one, unless a later one [replaces] it.
/// Interruptions that no fault explains are left out.
fn outage_per_fault(run: &Run, faults: &[SimTime], shard: usize, probes: &[Probe]) -> Vec<Outage> {
    let mut found: Vec<(Outage, Interruption)> = Vec::new();
    let Some(first_fault) = faults.first() else { return Vec::new() };
    let seen_until = probes.iter().map(|probe| probe.completed).max().unwrap_or_default();
    let start = probes.partition_point(|probe| probe.invoked < *first_fault);
    for new in interruptions::find(probes, start, run.options) {
        let Some(fault) = windows::attribute(run, shard, probes, new.first) else { continue };
        // Service returned before the fault that lost these acknowledged writes, so clients saw no outage.
        let over = new.ended_by.is_some_and(|good| good.completed < faults[fault]);
        if over || (new.is_wait && !is_caused_by(run, shard, fault, &new)) {
            continue;
        }
        let outage = Outage { shard, fault, fault_at: faults[fault], ended_by: new.ended_by, seen_until };
        match found.iter_mut().find(|(known, _)| known.fault == fault) {
            Some(known) if replaces(&new, &known.1, &run.records.journal.faults[fault]) => {
                *known = (outage, new)
            }
            Some(_) => {}
            None => found.push((outage, new)),
        }
    }
    found.into_iter().map(|(outage, _)| outage).collect()
}

/// Returns whether a later outage of a fault counts instead of an earlier one. The steps of a planned action come one after
/// the other, so its longest outage counts.
fn replaces(later: &Interruption, earlier: &Interruption, fault: &FaultRecord) -> bool {
    later.ended_by.is_none() || ((fault.planned || earlier.is_wait) && later.us() > earlier.us())
}

/// Returns whether a wait coincides with the fault or with the end of a primary. A slow answer at another time may have any
/// reason, and must not turn the whole time since the fault into recovery time.
fn is_caused_by(run: &Run, shard: usize, fault: usize, wait: &Interruption) -> bool {
    let ends =
        run.timeline.shards[shard].reigns.iter().filter(|reign| !reign.survives).map(|reign| reign.until);
    let margin = run.options.resolution.unwrap_or_default();
    ends.chain([run.records.journal.faults[fault].began.at])
        .any(|at| wait.from.0 <= at.0 + margin.0 && at <= wait.until)
}

/// Returns the probes that `counts` accepts, with background errors marked as good. The probes are copied
/// only if that changes something, because a day-long run has millions of them.
pub(crate) fn counted_probes<'p>(
    run: &Run,
    probes: &'p [Probe],
    counts: fn(&Probe) -> bool,
) -> Cow<'p, [Probe]> {
    if probes.iter().all(counts) && longest_calm_failure_series(run, probes) == 0 {
        return Cow::Borrowed(probes);
    }
    let mut counted: Vec<Probe> = probes.iter().filter(|probe| counts(probe)).copied().collect();
    excuse_background(run, &mut counted);
    Cow::Owned(counted)
}

/// Marks background errors as good. A series of bad probes after the first fault is background if it is no
/// longer than the longest series in the calm window.
fn excuse_background(run: &Run, probes: &mut [Probe]) {
    let background = longest_calm_failure_series(run, probes);
    if background == 0 {
        return;
    }
    let Some(fault) = run.fault_times().next() else { return };
    let after = probes.partition_point(|probe| probe.invoked < fault);
    for series in probes[after..].chunk_by_mut(|a, b| a.good == b.good) {
        if series.len() <= background {
            series.iter_mut().for_each(|probe| probe.good = true);
        }
    }
}

/// Returns the length of the longest series of unacknowledged probes in the calm window. Probes before the
/// first acknowledged one are ignored.
fn longest_calm_failure_series(run: &Run, probes: &[Probe]) -> usize {
    let Some(fault) = run.fault_times().next() else { return 0 };
    let from = SimTime(fault.0.saturating_sub(run.options.calm.0));
    let answered = probes.iter().skip_while(|probe| !probe.acked);
    let calm = answered.filter(|probe| probe.invoked >= from && probe.completed < fault);
    let mut series = 0;
    let mut longest = 0;
    for probe in calm {
        series = if probe.acked { 0 } else { series + 1 };
        longest = longest.max(series);
    }
    longest
}

/// Returns the recovery time of the clients that were cut off, from the fault to their own first good write.
fn cut_side(run: &Run, probes: &Probes) -> Option<Span> {
    let is_cut = |probe: &Probe| run.records.cut_clients.iter().any(|cut| cut.client == probe.client);
    let theirs: Vec<Vec<Probe>> = probes
        .writes
        .iter()
        .map(|shard| shard.iter().filter(|probe| is_cut(probe)).copied().collect())
        .collect();
    worst_recovery(run, &theirs, |_| true).figure
}

/// Returns the longest time between two consecutive good writes, of which the second completed after `fault`.
fn write_gap(run: &Run, probes: &Probes, fault: SimTime) -> Option<Span> {
    let gaps = probes.writes.iter().filter_map(|shard| shard_gap(run, shard, fault));
    gaps.reduce(Span::longer)
}

/// Returns the longest time between two good writes of one shard, of which the second completed at or after `fault`. If
/// the shard is not served at the end, the time since its last good write counts too, as a lower bound. Clients that
/// were cut off are ignored.
fn shard_gap(run: &Run, probes: &[Probe], fault: SimTime) -> Option<Span> {
    let counted = || probes.iter().filter(|probe| !probe.cut_side);
    let mut good: Vec<SimTime> = counted().filter(|probe| probe.good).map(|probe| probe.completed).collect();
    good.sort_unstable();
    // If all earlier writes were lost, no good write precedes the outage. The gap then begins at the fault, as
    // the recovery time does. The time before the first acknowledgement belongs to the start of the system.
    let start = counted().filter(|probe| probe.acked).map(|probe| probe.completed.max(fault)).min();
    if let Some(start) = start.filter(|start| good.first().is_none_or(|first| first > start)) {
        good.insert(0, start);
    }
    let longest = good.windows(2).filter(|two| two[1] >= fault).map(|two| two[1].0 - two[0].0).max();
    let is_open = interruptions::served_at_end(counted(), run.options).is_none();
    let last = counted().next_back().filter(|probe| is_open && probe.completed >= fault);
    let since = good.last().copied().or(counted().next().map(|probe| probe.invoked.max(fault)));
    let open = last.zip(since).map(|(probe, since)| probe.completed.0.saturating_sub(since.0));
    let gap = |us: Option<u64>, censored| us.map(|us| Span { ms: ms(us), censored });
    gap(longest, false).into_iter().chain(gap(open, true)).reduce(Span::longer)
}

/// Returns the mean over the shards, weighted by the writes sent to each. Without a workload the weights are
/// equal.
fn weighted_mean(traffic: &[u64], by_shard: &[Option<Span>]) -> Option<Span> {
    let idle = traffic.iter().all(|writes| *writes == 0);
    let weight = |shard: usize| if idle { 1 } else { traffic[shard] };
    let seen: Vec<(u64, Span)> =
        by_shard.iter().enumerate().filter_map(|(shard, span)| Some((weight(shard), (*span)?))).collect();
    let total: u64 = seen.iter().map(|(weight, _)| weight).sum();
    let sum: f64 = seen.iter().map(|(weight, span)| *weight as f64 * span.ms).sum();
    let censored = seen.iter().any(|(weight, span)| *weight > 0 && span.censored);
    (total > 0).then(|| Span { ms: sum / total as f64, censored })
}

/// Returns the mean interval between the probes of `shard`. If no shard is given, it uses the one with the
/// longest interval.
fn resolution(run: &Run, probes: &Probes, shard: Option<usize>) -> Option<f64> {
    let distance = |probes: &Vec<Probe>| {
        let (first, last) = probes.first().zip(probes.last())?;
        let gaps = probes.len().checked_sub(1).filter(|gaps| *gaps > 0)?;
        Some(run.options.regular_interval.map_or((last.invoked.0 - first.invoked.0) / gaps as u64, |it| it.0))
    };
    match shard {
        Some(shard) => distance(&probes.writes[shard]).map(ms),
        None => probes.writes.iter().filter_map(distance).max().map(ms),
    }
}
