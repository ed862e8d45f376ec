//! Finds bad windows, which are the periods in which the service was worse than before the fault.
//!
//! Probes are sorted into bins of equal width by their invocation time, starting at the first fault. A bin is
//! bad if its share of good probes is below theta times the share in the calm window before the fault. Bad
//! bins that are close together form one window. Bins without probes are ignored. A series of bad probes
//! counts as background errors if it is no longer than the longest series in the calm window.
//!
//! A window is attributed to the latest fault that was active or still unfolding when it began (see
//! `consequences`).

use super::rto::{Probe, Probes, counted_probes};
use crate::measure::Span;
use crate::meter::index::Run;
use crate::meter::{consequences, ms};
use crate::record::SimTime;

/// A period in which too many probes of a shard were bad.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct BadWindow {
    /// The shard.
    pub shard: u16,
    /// The start of the first bad bin.
    pub from: SimTime,
    /// End of its last bad bin.
    pub until: SimTime,
    /// Whether the window had not ended when the probes stopped.
    pub open: bool,
    /// The journal index of the fault that the window is attributed to.
    pub fault: Option<usize>,
}

impl BadWindow {
    pub(crate) fn length(&self) -> u64 {
        self.until.0 - self.from.0
    }
}

/// The bad windows of all shards.
#[derive(Clone, Debug, Default)]
pub(crate) struct Windows {
    pub list: Vec<BadWindow>,
}

/// Finds the bad windows of every shard.
pub(crate) fn all(run: &Run, probes: &Probes) -> Windows {
    let Some(first_fault) = run.fault_times().next() else { return Windows::default() };
    let mut list = Vec::new();
    for (shard, probes) in probes.writes.iter().enumerate() {
        let probes = counted_probes(run, probes, |probe| !probe.cut_side);
        let calm = calm_share(run, probes.iter(), first_fault);
        let bins = bins(&probes, first_fault, run.options.bin);
        let blame = |bin: &Bin| bin.first_bad.and_then(|first| attribute(run, shard, &probes, first));
        list.extend(merge_bad_bins(run, shard, first_fault, &bins, calm, &blame));
    }
    Windows { list }
}

/// The number of good probes and the number of all probes.
#[derive(Clone, Copy, Debug, Default)]
struct Share {
    good: u64,
    all: u64,
}

/// A bin that has probes.
struct Bin {
    index: u64,
    share: Share,
    /// The index of the first bad probe in the bin.
    first_bad: Option<usize>,
}

/// Returns the share of acknowledged probes in the calm window before `fault`. Probes before the first acknowledged one
/// are ignored.
fn calm_share<'p>(run: &Run, probes: impl Iterator<Item = &'p Probe>, fault: SimTime) -> Share {
    let from = SimTime(fault.0.saturating_sub(run.options.calm.0));
    let mut calm = Share::default();
    for probe in probes.skip_while(|probe| !probe.acked) {
        if probe.invoked >= from && probe.completed < fault {
            calm.all += 1;
            calm.good += u64::from(probe.acked);
        }
    }
    // Without probes from before the fault, assume that the service was perfect.
    if calm.all == 0 { Share { good: 1, all: 1 } } else { calm }
}

/// Sorts the probes sent from `origin` on into bins of the given width. Bins without probes are left out.
fn bins(probes: &[Probe], origin: SimTime, width: SimTime) -> Vec<Bin> {
    let mut bins: Vec<Bin> = Vec::new();
    for (at, probe) in probes.iter().enumerate().filter(|(_, probe)| probe.invoked >= origin) {
        let index = (probe.invoked.0 - origin.0) / width.0.max(1);
        if bins.last().is_none_or(|bin| bin.index != index) {
            bins.push(Bin { index, share: Share::default(), first_bad: None });
        }
        let bin = bins.last_mut().expect("a bin was just pushed");
        bin.share.all += 1;
        bin.share.good += u64::from(probe.good);
        if !probe.good {
            bin.first_bad.get_or_insert(at);
        }
    }
    bins
}

/// Joins the bad bins into windows. A bin is bad if its share of good probes is below theta times the `calm` share.
/// `blame` names the fault of a window from its first bin, and a window that includes the last bin is open.
fn merge_bad_bins(
    run: &Run,
    shard: usize,
    origin: SimTime,
    bins: &[Bin],
    calm: Share,
    blame: &dyn Fn(&Bin) -> Option<usize>,
) -> Vec<BadWindow> {
    let theta = u64::from(run.options.theta_per_mille);
    let is_bad = |share: Share| share.good * calm.all * 1000 < theta * calm.good * share.all;
    let start = |index: u64| SimTime(origin.0 + index * run.options.bin.0.max(1));
    let last = bins.last().map_or(0, |bin| bin.index);
    let mut windows: Vec<BadWindow> = Vec::new();
    for bin in bins.iter().filter(|bin| is_bad(bin.share)) {
        let from = start(bin.index);
        let open = bin.index == last;
        let until = start(bin.index + 1).min(run.records.end.max(from));
        match windows.last_mut().filter(|window| from.0 - window.until.0 < run.options.merge.0) {
            Some(window) => {
                window.until = until;
                window.open = open;
            }
            None => windows.push(BadWindow { shard: shard as u16, from, until, open, fault: blame(bin) }),
        }
    }
    windows
}

/// Returns the fault that caused the outage which begins with the probe `first_bad`.
///
/// This is normally the latest fault that began before the probe was sent. A later fault is chosen if it
/// began while the probe was in flight and service had continued under the earlier fault. A later fault is
/// also chosen if the probe is an acknowledged write that only this fault lost. An earlier fault is chosen if
/// it has only now ended the primary, or if the later ones have stopped unfolding.
pub(crate) fn attribute(run: &Run, shard: usize, probes: &[Probe], first_bad: usize) -> Option<usize> {
    let probe = &probes[first_bad];
    let from = probe.invoked;
    let earlier = run.fault_before(from)?;
    let began = run.records.journal.faults[earlier].began.at;
    let served = probes[..first_bad].last().is_some_and(|before| before.good && before.invoked >= began);
    let over =
        probes[first_bad..].iter().find(|probe| probe.good).map_or(probe.completed, |good| good.completed);
    let latest = match lost_by(run, &probes[first_bad..], (!served).then_some(earlier)) {
        Some(later) => return Some(later),
        None if served => run.fault_before(probe.completed.min(over))?,
        None => earlier,
    };
    consequences::ended_the_primary(run, shard, from).or_else(|| consequences::unfolding(run, latest, from))
}

/// Returns the fault that lost the acknowledged write at the start of `bad`.
///
/// The fault must have begun after the acknowledgement, while clients were still served, and before the
/// acknowledging node stopped or was replaced. The first such fault that targets this node is preferred, and
/// otherwise the first such fault is chosen.
///
/// `suspect` is an earlier fault since which no write has survived. If it is given, only a fault that targets
/// this node is returned, and none if `suspect` targets the node too.
fn lost_by(run: &Run, bad: &[Probe], suspect: Option<usize>) -> Option<usize> {
    let probe = bad.first().filter(|probe| probe.acked && !probe.good)?;
    let node = probe.answered_by?;
    let gone = run.timeline.out_of_office(node, probe.completed)?;
    let unserved = bad.iter().find(|probe| !probe.acked).map_or(gone, |probe| probe.completed);
    let faults = &run.records.journal.faults;
    let hits = |fault: usize| faults[fault].targets.contains(&node);
    let between = |fault: &usize| {
        let began = faults[*fault].began.at;
        probe.completed < began && began <= gone.min(unserved)
    };
    let hit = (0..faults.len()).filter(between).find(|fault| hits(*fault));
    match suspect {
        Some(suspect) if hits(suspect) => None,
        Some(_) => hit,
        None => hit.or_else(|| (0..faults.len()).find(between)),
    }
}

impl Windows {
    /// Returns the longest time from a fault to the end of its last bad window, over all faults and shards.
    pub fn stable(&self, run: &Run) -> Option<Span> {
        let faults = &run.records.journal.faults;
        let spans = self.list.iter().filter_map(|window| {
            let began = faults[window.fault?].began.at;
            // If the fault hit a probe in flight, the bin of that probe may end before the fault began.
            Some(Span { ms: ms(window.until.0.saturating_sub(began.0)), censored: window.open })
        });
        let worst = spans.reduce(Span::longer);
        Some(worst.unwrap_or(Span { ms: 0.0, censored: false }))
    }

    /// The sum of the bad windows of the worst shard, in microseconds.
    pub fn total(&self) -> u64 {
        let by_shard = self.list.chunk_by(|a, b| a.shard == b.shard);
        by_shard.map(|windows| windows.iter().map(BadWindow::length).sum()).max().unwrap_or(0)
    }

    /// The longest window, in microseconds.
    pub fn longest(&self) -> u64 {
        self.list.iter().map(BadWindow::length).max().unwrap_or(0)
    }
}
