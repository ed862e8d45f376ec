//! Counts the failovers of a run and classifies those that went wrong.
//!
//! - A failover is *false* if the old primary was running, and answered a majority of the shard's clients in
//!   time, throughout the detection window. That window runs from the first suspicion (or else the verdict)
//!   to the verdict (or else the promotion). A planned switchover is never false.
//! - A failover is *needless* if the fault that triggered it had healed before the verdict.
//! - A failover is *unwanted* if it was false or needless, or did harm. It did harm if clients waited longer
//!   for a good write than the fault lasted, because they would have been served sooner without it. It also
//!   did harm if they waited about as long and it lost writes that the old primary still had.
//! - A failover is none of these three if the old primary was really lost: its process had ended, or was being
//!   stopped.
//! - A failover is *missed* if a shard had no good service for longer than `missed_after` while a candidate
//!   was running, and no node was promoted in response to the fault before, during or after that time.
//! - A *wrong candidate* was promoted if another running replica that was not cut off held more acknowledged
//!   writes. This is known only in a simulator, which can inspect the nodes.
//! - A *flap* is a promotion that follows another one in the same shard within `flap_window`.

use super::blocker as hindrance;
use super::logged_reasons;
use super::timeline::{PrimaryTerm, Promotion, ShardLine};
use crate::measure::FailoverQuality;
use crate::meter::availability::rto::{Outage, ReferenceFault};
use crate::meter::availability::windows::{BadWindow, Windows};
use crate::meter::consequences::is_being_stopped;
use crate::meter::data::final_state::Survival;
use crate::meter::index::{Run, acknowledged_write, by_clients};
use crate::record::{Choice, FaultRecord, Mark, NodeClass, NodeIndex, Operation, SimTime};
use firedrill_contract::flat::FlatMap;

/// Counts the promotions since the first request of a client, and those that were false, needless or flapping. If there
/// was no promotion at all, it looks for the reason in the outage of `reference_fault`.
pub(crate) fn measure(run: &Run, windows: &Windows, reference_fault: &ReferenceFault) -> FailoverQuality {
    let begin = run.records.history.operations.iter().find(|operation| by_clients(operation));
    let begin = begin.map_or(SimTime(0), |operation| operation.invoked.at);
    let mut quality = FailoverQuality::default();
    let mut unwanted = 0;
    for (shard, line) in run.timeline.shards.iter().enumerate() {
        let promotions: Vec<&Promotion> = line.promotions.iter().filter(|p| p.at >= begin).collect();
        quality.count += promotions.len() as u32;
        let flap = |two: &&[&Promotion]| two[1].at.0 - two[0].at.0 <= run.options.flap_window.0;
        quality.flaps += promotions.windows(2).filter(flap).count() as u32;
        for promotion in promotions.iter().filter(|promotion| !follows_a_loss(run, line, promotion)) {
            let wrong = is_false(run, shard, line, promotion);
            let needless = is_needless(run, line, promotion);
            quality.false_failovers += u32::from(wrong);
            quality.needless += u32::from(needless);
            unwanted += u32::from(wrong || needless || does_harm(run, windows, shard, promotion));
        }
        let aborted = line.marks.iter().filter(|mark| mark.mark == Mark::Aborted && mark.at >= begin);
        quality.aborted += aborted.count() as u32;
    }
    quality.unwanted = Some(unwanted);
    quality.wrong_candidates = wrong_candidates(run, begin);
    let outage_without_failover = if quality.count == 0 { reference_fault.outage } else { None };
    quality.incomplete = outage_without_failover.is_some_and(|outage| took_over_in_vain(run, &outage));
    quality.hindrance = outage_without_failover.and_then(|outage| hindrance::find(run, &outage));
    quality.logged_reasons =
        outage_without_failover.map(|outage| logged_reasons::find(run, &outage)).unwrap_or_default();
    quality.missed = windows.list.iter().filter(|window| is_missed(run, window)).count() as u32;
    quality
}

/// Returns whether a node other than the previous primary announced the primary role during the outage.
fn took_over_in_vain(run: &Run, outage: &Outage) -> bool {
    let reigns = &run.timeline.shards[outage.shard].reigns;
    let last = reigns.iter().rfind(|reign| reign.from < outage.fault_at).map(|reign| reign.node);
    let during = |reign: &&PrimaryTerm| (outage.fault_at..=outage.end()).contains(&reign.from);
    reigns.iter().filter(during).any(|reign| last.is_some_and(|last| last != reign.node))
}

/// Promotions of a node that held fewer acknowledged writes than another candidate.
fn wrong_candidates(run: &Run, begin: SimTime) -> Option<u32> {
    // This needs lists, because the last value of a register does not show how many writes a node holds.
    if !run.finals.is_list.contains(&true) {
        return None;
    }
    let truth = run.records.truth.as_ref()?;
    if truth.nodes.is_empty() {
        return None;
    }
    let lines = run.timeline.shards.iter().enumerate();
    let promotions = lines.flat_map(|(shard, line)| {
        line.promotions.iter().filter(|p| p.at >= begin).map(move |promotion| (shard, promotion))
    });
    let wrong = promotions.filter(|(shard, promotion)| {
        let same = |choice: &&Choice| {
            usize::from(choice.shard.0) == *shard
                && choice.promoted == promotion.node
                && choice.instant.at <= promotion.at
        };
        truth.choices.iter().rfind(same).is_some_and(|choice| had_a_better(run, choice, promotion.from))
    });
    Some(wrong.count() as u32)
}

/// Whether another replica could have been chosen and held more. The primary that is replaced is no candidate.
fn had_a_better(run: &Run, choice: &Choice, replaced: NodeIndex) -> bool {
    let at = choice.instant.at;
    let from = SimTime(at.0.saturating_sub(run.options.deadline.0));
    let held = |node| choice.held.iter().find(|(holder, _)| *holder == node).map_or(0, |(_, writes)| *writes);
    let own = held(choice.promoted);
    choice.held.iter().any(|(node, writes)| {
        *writes > own
            && ![choice.promoted, replaced].contains(node)
            && run.timeline.ran_throughout(*node, from, at)
            && !run.timeline.isolated_between(*node, from, at)
    })
}

/// Returns whether the replaced primary had ended or was being stopped. A primary that is back still counts as lost, because
/// its return cannot be known in advance. That ends with the next fault, or after `horizon`.
fn follows_a_loss(run: &Run, line: &ShardLine, promotion: &Promotion) -> bool {
    let took_over = line.promotions.iter().rfind(|other| other.at < promotion.at).map(|other| other.at);
    let is_recent = |back: SimTime| {
        promotion.at.0 <= back.0.saturating_add(run.options.horizon.0)
            && !run.fault_times().any(|began| back < began && began <= promotion.at)
    };
    let absence = run.timeline.last_absence(promotion.from, promotion.at);
    absence.is_some_and(|(end, back)| Some(end) >= took_over && back.is_none_or(is_recent))
        || is_being_stopped(run, promotion.from, promotion.at)
}

fn is_false(run: &Run, shard: usize, line: &ShardLine, promotion: &Promotion) -> bool {
    let fault = run.fault_before(promotion.at).map(|fault| &run.records.journal.faults[fault]);
    if fault.is_some_and(|fault| fault.planned) {
        return false;
    }
    let (from, until) = detection_window(run, line, promotion);
    run.timeline.ran_throughout(promotion.from, from, until)
        && serves_majority(run, shard, promotion.from, from, until)
}

/// Returns whether the triggering fault had healed before the verdict, so that it was shorter than its
/// detection.
fn is_needless(run: &Run, line: &ShardLine, promotion: &Promotion) -> bool {
    let fault = answered(run, promotion).map(|fault| &run.records.journal.faults[fault]);
    let Some((_, healed)) = fault.and_then(passing) else { return false };
    let (_, verdict) = detection_window(run, line, promotion);
    healed <= verdict
}

/// Returns whether clients would have been better off without the failover. That is the case if their total
/// outage was longer than the triggering fault, or if it was about as long and the failover lost writes.
fn does_harm(run: &Run, windows: &Windows, shard: usize, promotion: &Promotion) -> bool {
    let Some(index) = answered(run, promotion) else { return false };
    let Some((began, healed)) = passing(&run.records.journal.faults[index]) else { return false };
    let lasted = healed.0 - began.0;
    let of_fault = |window: &&BadWindow| usize::from(window.shard) == shard && window.fault == Some(index);
    let served_badly: u64 = windows.list.iter().filter(of_fault).map(BadWindow::length).sum();
    // Allow a margin, because clients need a moment to find the primary again even without a failover.
    let longer = served_badly > lasted + lasted / 10 + run.options.deadline.0;
    longer || (served_badly >= lasted - lasted / 10 && loses_writes(run, shard, promotion))
}

/// Returns whether the failover lost writes that the replaced primary still had. These are writes that it
/// acknowledged during or after this term as primary, and after which its process did not end before the
/// promotion.
fn loses_writes(run: &Run, shard: usize, promotion: &Promotion) -> bool {
    let node = promotion.from;
    let own = || run.timeline.shards[shard].promotions.iter().filter(|other| other.node == node);
    let from = own().rfind(|other| other.at < promotion.at).map_or(SimTime(0), |other| other.at);
    let until = own().find(|other| other.at > promotion.at).map_or(run.records.end, |other| other.at);
    let lost = |(operation, survival): (&Operation, &Survival)| {
        *survival == Survival::Vanished
            && operation.answered_by == Some(node)
            && run.shard_of(operation) == shard
            && acknowledged_write(operation)
            && operation.completed.is_some_and(|acked| {
                (from..=until).contains(&acked.at)
                    && run.timeline.existed_throughout(node, acked.at, promotion.at)
            })
    };
    run.records.history.operations.iter().zip(&run.survival).any(lost)
}

/// Returns the fault that triggered a failover: the latest one that is still active on the replaced primary,
/// or else the latest of all. This way a short pause of a sentinel does not make the failover of a dead
/// primary look needless.
fn answered(run: &Run, promotion: &Promotion) -> Option<usize> {
    let acts = |fault: &FaultRecord| {
        fault.began.at <= promotion.at
            && fault.targets.contains(&promotion.from)
            && fault.healed.is_none_or(|healed| healed.at > promotion.at)
    };
    run.records.journal.faults.iter().rposition(acts).or_else(|| run.fault_before(promotion.at))
}

/// Returns when a fault began and healed. Returns `None` if it never healed, was planned, or took no time,
/// like an operator's command.
fn passing(fault: &FaultRecord) -> Option<(SimTime, SimTime)> {
    if fault.planned {
        return None;
    }
    let healed = fault.healed?.at;
    (healed > fault.began.at).then_some((fault.began.at, healed))
}

/// Returns the period from the suspicion to the verdict. It is extended backwards to last at least one probe
/// deadline.
fn detection_window(run: &Run, line: &ShardLine, promotion: &Promotion) -> (SimTime, SimTime) {
    let earlier = line.promotions.iter().rev().find(|other| other.at < promotion.at).map(|other| other.at);
    let fault = run.fault_before(promotion.at).map(|fault| run.records.journal.faults[fault].began.at);
    let after = earlier.max(fault);
    let first = |wanted: Mark| {
        let mut marks = line.marks.iter().filter(|mark| {
            mark.mark == wanted
                && mark.at <= promotion.at
                && mark.about.is_none_or(|about| about == promotion.from)
        });
        marks.find(|mark| after.is_none_or(|after| mark.at >= after)).map(|mark| mark.at)
    };
    let until = first(Mark::Declared).unwrap_or(promotion.at);
    let from = first(Mark::Suspected).or(first(Mark::Declared)).or(fault).unwrap_or(until);
    (from.min(SimTime(until.0.saturating_sub(run.options.deadline.0))), until)
}

/// Returns whether `node` answered every write in time for more than half of the shard's clients during the
/// period. A client that is waiting or backing off sends nothing, so it is rated by the writes that were open
/// during the period, or else by its last write before it.
fn serves_majority(run: &Run, shard: usize, node: NodeIndex, from: SimTime, until: SimTime) -> bool {
    let mut clients: FlatMap<NodeIndex, Served> = FlatMap::new();
    for operation in
        run.records.history.operations.iter().take_while(|operation| operation.invoked.at < until)
    {
        if !(operation.is_write() && by_clients(operation) && run.shard_of(operation) == shard) {
            continue;
        }
        let done = operation.completed.map(|completed| completed.at);
        let in_time = done.is_some_and(|done| done.0 <= operation.invoked.at.0 + run.options.deadline.0);
        let by_it = operation.answered_by.is_none_or(|answerer| answerer == node);
        let well = in_time && by_it && acknowledged_write(operation);
        let client = clients.entry(operation.client).or_default();
        if done.is_none_or(|done| done >= from) {
            client.within = Some(client.within.unwrap_or(true) && well);
        } else {
            client.before = well;
        }
    }
    clients.values().filter(|client| client.within.unwrap_or(client.before)).count() * 2 > clients.len()
}

/// How well one client was served.
#[derive(Default)]
struct Served {
    /// Whether its last write before the window was acknowledged in time by the node.
    before: bool,
    /// Whether the same is true of all its writes that were open in the window, or `None` if there were none.
    within: Option<bool>,
}

/// Returns whether a bad window lacks a failover that was possible. The window must last longer than `missed_after`,
/// and a data node other than the primary must have run throughout. No node may have been promoted between the window's
/// fault and the first fault after the window.
fn is_missed(run: &Run, window: &BadWindow) -> bool {
    let line = &run.timeline.shards[window.shard as usize];
    // A promotion can lie outside the window. Clients may find the new primary before the promotion is announced, and a fault
    // may harm them only after it.
    let fault = window.fault.or_else(|| run.fault_before(window.from));
    let from = fault.map_or(window.from, |fault| run.records.journal.faults[fault].began.at.min(window.from));
    let until = run.fault_times().find(|began| *began > window.until).unwrap_or(run.records.end);
    let promoted = line.promotions.iter().any(|promotion| (from..=until).contains(&promotion.at));
    let nodes = run.records.topology.nodes.iter().enumerate();
    let mut candidates = nodes.filter(|(_, node)| {
        node.class == NodeClass::Data && node.shard.is_none_or(|shard| shard.0 == window.shard)
    });
    let primary = line.reigns.iter().rev().find(|reign| reign.from <= window.from).map(|reign| reign.node);
    window.until.0 - window.from.0 > run.options.missed_after.0
        && !promoted
        && candidates.any(|(index, _)| {
            let node = NodeIndex(index as u16);
            Some(node) != primary && run.timeline.ran_throughout(node, window.from, window.until)
        })
}
