//! Were the failovers right?
//!
//! - A failover is *false* if the old primary ran, and answered a majority of the shard's clients in time, through the
//!   whole detection window: from the first suspicion (failing that, the verdict) to the verdict (failing that, the
//!   promotion). A planned switch is never false.
//! - A failover is *needless* if the fault it answers had healed before the verdict.
//! - A failover is *unwanted* if it was false or needless, or did harm: clients waited for a good write longer than the fault
//!   itself lasted, so without the failover they would have been served again sooner; or they waited about as long, and it lost
//!   writes that the old primary still had.
//! - A failover is *missed* if a shard had no good service for longer than an option says although a candidate ran all that time
//!   and no node was promoted in answer to the fault, neither in that time nor before or after it.
//! - A *wrong candidate* was promoted if another replica that ran, and was not cut off, held more of the writes that clients
//!   had been told are safe. Only a simulator can look inside; elsewhere it is not known.
//! - A *flap* is a promotion that follows another one of the same shard within an option's window.

use super::finals::Survival;
use super::hindrance;
use super::index::{Run, acknowledged_write, by_clients};
use super::rto::{Headline, Outage};
use super::timeline::{Promotion, Reign, ShardLine};
use super::windows::{BadWindow, Windows};
use crate::measure::FailoverQuality;
use crate::record::{Choice, FaultRecord, Mark, NodeClass, NodeIndex, Operation, SimTime};
use std::collections::BTreeMap;

/// Counts the failovers and what was wrong with them.
pub(crate) fn measure(run: &Run, windows: &Windows, headline: &Headline) -> FailoverQuality {
    let begin = run.records.history.operations.iter().find(|operation| by_clients(operation));
    let begin = begin.map_or(SimTime(0), |operation| operation.invoked.at);
    let mut quality = FailoverQuality::default();
    let mut unwanted = 0;
    for (shard, line) in run.timeline.shards.iter().enumerate() {
        let promotions: Vec<&Promotion> = line.promotions.iter().filter(|p| p.at >= begin).collect();
        quality.count += promotions.len() as u32;
        let flap = |two: &&[&Promotion]| two[1].at.0 - two[0].at.0 <= run.options.flap_window.0;
        quality.flaps += promotions.windows(2).filter(flap).count() as u32;
        for promotion in &promotions {
            let (wrong, needless) =
                (is_false(run, shard, line, promotion), is_needless(run, line, promotion));
            quality.false_failovers += u32::from(wrong);
            quality.needless += u32::from(needless);
            unwanted += u32::from(wrong || needless || does_harm(run, windows, shard, promotion));
        }
        let aborted = line.marks.iter().filter(|mark| mark.mark == Mark::Aborted && mark.at >= begin);
        quality.aborted += aborted.count() as u32;
    }
    quality.unwanted = Some(unwanted);
    quality.wrong_candidates = wrong_candidates(run, begin);
    let without = headline.outage.filter(|_| quality.count == 0);
    quality.incomplete = without.is_some_and(|outage| took_over_in_vain(run, &outage));
    quality.hindrance = without.and_then(|outage| hindrance::find(run, &outage));
    quality.missed = windows.list.iter().filter(|window| is_missed(run, window)).count() as u32;
    quality
}

/// Whether another node than the last primary announced its role in an outage.
fn took_over_in_vain(run: &Run, outage: &Outage) -> bool {
    let reigns = &run.timeline.shards[outage.shard].reigns;
    let last = reigns.iter().rfind(|reign| reign.from < outage.fault_at).map(|reign| reign.node);
    let during = |reign: &&Reign| (outage.fault_at..=outage.end()).contains(&reign.from);
    reigns.iter().filter(during).any(|reign| last.is_some_and(|last| last != reign.node))
}

/// Promotions of a node that held fewer acknowledged writes than another candidate.
fn wrong_candidates(run: &Run, begin: SimTime) -> Option<u32> {
    // Of a register a node shows the last value only: that says nothing of how much it holds.
    let truth = run.records.truth.as_ref().filter(|_| run.finals.is_list.contains(&true))?;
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

fn is_false(run: &Run, shard: usize, line: &ShardLine, promotion: &Promotion) -> bool {
    let fault = run.fault_before(promotion.at).map(|fault| &run.records.journal.faults[fault]);
    if fault.is_some_and(|fault| fault.planned) {
        return false;
    }
    let (from, until) = detection_window(run, line, promotion);
    run.timeline.ran_throughout(promotion.from, from, until)
        && serves_majority(run, shard, promotion.from, from, until)
}

/// Whether the fault that it answers had healed before the verdict: the fault was shorter than the detection.
fn is_needless(run: &Run, line: &ShardLine, promotion: &Promotion) -> bool {
    let fault = answered(run, promotion).map(|fault| &run.records.journal.faults[fault]);
    let Some((_, healed)) = fault.and_then(passing) else { return false };
    let (_, verdict) = detection_window(run, line, promotion);
    healed <= verdict
}

/// Whether clients would have fared better without it: they were served badly for longer, in all, than the fault lasted that the
/// failover answers, or hardly shorter and lost writes.
fn does_harm(run: &Run, windows: &Windows, shard: usize, promotion: &Promotion) -> bool {
    let Some(index) = answered(run, promotion) else { return false };
    let Some((began, healed)) = passing(&run.records.journal.faults[index]) else { return false };
    let lasted = healed.0 - began.0;
    let of_fault = |window: &&BadWindow| usize::from(window.shard) == shard && window.fault == Some(index);
    let served_badly: u64 = windows.list.iter().filter(of_fault).map(BadWindow::length).sum();
    // Without a failover, too, clients need a moment to find the primary again.
    let longer = served_badly > lasted + lasted / 10 + run.options.deadline.0;
    longer || (served_badly >= lasted - lasted / 10 && loses_writes(run, shard, promotion))
}

/// Whether writes are missing at the end that the replaced primary had acknowledged in this term of office, or after it, and
/// still had: it did not stop since.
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

/// The fault that a failover answers: the latest one that still acts on the replaced primary, or else the latest of all. A short
/// pause of a sentinel does not make the failover of a dead primary needless.
fn answered(run: &Run, promotion: &Promotion) -> Option<usize> {
    let acts = |fault: &FaultRecord| {
        fault.began.at <= promotion.at
            && fault.targets.contains(&promotion.from)
            && fault.healed.is_none_or(|healed| healed.at > promotion.at)
    };
    run.records.journal.faults.iter().rposition(acts).or_else(|| run.fault_before(promotion.at))
}

/// When a fault began and when it was over; `None` for one that never was, was planned, or took no time, as an operator's
/// order does.
fn passing(fault: &FaultRecord) -> Option<(SimTime, SimTime)> {
    let healed = fault.healed.filter(|_| !fault.planned)?.at;
    (healed > fault.began.at).then_some((fault.began.at, healed))
}

/// From suspicion to verdict, and at least the time that a client would wait for an answer before the verdict.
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

/// Whether `node` answered more than half of the shard's clients in time, always, in that time. A client that waits for
/// an answer, or backs off, asks nothing: it is judged by the writes that were open then, or failing that by its last
/// one before.
fn serves_majority(run: &Run, shard: usize, node: NodeIndex, from: SimTime, until: SimTime) -> bool {
    let mut clients: BTreeMap<NodeIndex, Served> = BTreeMap::new();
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

/// How a client fared.
#[derive(Default)]
struct Served {
    /// Its last write before the window was answered well.
    before: bool,
    /// All its writes that were open in the window were; `None`: there were none.
    within: Option<bool>,
}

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
