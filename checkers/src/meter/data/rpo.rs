//! Measures data loss: the acknowledged writes that are missing from the authoritative final state.
//!
//! The loss is computed from the history and the final reads alone. Writes of the workload and of the probes
//! are counted separately, because the number of probes is a setting of the measurement and says nothing
//! about the application. Times use both.
//!
//! Writes with an unknown outcome never count as lost. Writes that were reported as failed but are in the
//! final state are *phantoms*. A retried append keeps its value, so two acknowledgements of it count once,
//! and two copies of it in the final state are a duplicate. A register hides overwritten values, so only the
//! visible part of its loss is counted.

use super::final_state::{Survival, WriteRef};
use crate::measure::account::Loss;
use crate::measure::{LongestLoss, LossCauses, Rpo, RpoChoice};
use crate::meter::availability::rto::ReferenceFault;
use crate::meter::failover::timeline::{Promotion, ShardLine};
use crate::meter::index::{Run, acknowledged_write, is_probe};
use crate::meter::ms;
use crate::meter::rule::loss::{self, LostWrite};
use crate::record::{NodeIndex, Operation, Outcome, SimTime};
use firedrill_contract::terms::CompactSort;

/// A write that was acknowledged and is gone.
struct Lost<'a> {
    shard: usize,
    operation: &'a Operation,
    acknowledged: SimTime,
}

/// Measures the acknowledged writes that are missing at the end, separately for the workload and the probes. If the
/// final state of any shard is unknown, the counts of lost writes stay `None` and `unknown_because` gives the reason.
/// The times of the loss include the probes and are relative to `reference_fault`.
pub(crate) fn measure(run: &Run, reference_fault: &ReferenceFault) -> (Rpo, Vec<Loss>) {
    let operations = &run.records.history.operations;
    let (probe_duplicates, duplicates): (Vec<u32>, Vec<u32>) =
        run.finals.duplicates.iter().partition(|index| is_probe(&operations[**index as usize]));
    let mut rpo = Rpo {
        duplicates: duplicates.len() as u64,
        probe_duplicates: probe_duplicates.len() as u64,
        sent_again: sent_again(run, &duplicates),
        visible_only: run.finals.writes.iter().any(|write| !run.finals.is_list[write.key as usize]),
        unresolved: unresolved(run),
        unexpected: run.finals.unexpected(run.records),
        ..Rpo::default()
    };
    let mut lost = tally(run, &mut rpo);
    if let Some(shard) = (0..run.shards).find(|shard| !run.finals.known(run.records, *shard)) {
        rpo.unknown_because = Some(super::unread::reason(run, shard));
        return (rpo, Vec::new());
    }
    let of_workload = || lost.iter().filter(|lost| !is_probe(lost.operation));
    rpo.writes = Some(of_workload().count() as u64);
    rpo.probe_writes = Some((lost.len() - of_workload().count()) as u64);
    rpo.visible_writes = rpo.writes;
    rpo.bytes = Some(of_workload().map(|lost| u64::from(lost.operation.bytes)).sum());
    rpo.time_ms = Some(0.0);
    let mut with_causes = Vec::with_capacity(lost.len());
    for lost in &lost {
        let causes = if is_probe(lost.operation) { &mut rpo.probe_causes } else { &mut rpo.causes };
        let forgotten = causes.storage + causes.other;
        *counter_of_cause(run, lost, causes) += 1;
        let was_forgotten = causes.storage + causes.other > forgotten;
        with_causes.push(LostWrite { operation: lost.operation, was_forgotten });
    }
    let losses = loss::list(run, &with_causes);
    rpo.longest = Some(LongestLoss::of(&losses));
    assert_eq!(Some(total(rpo.causes)), rpo.writes, "each lost write of the workload has one cause");
    assert_eq!(Some(total(rpo.probe_causes)), rpo.probe_writes, "each lost probe has one cause");
    lost.compact_sort_by_key(|lost| lost.acknowledged);
    let (Some(first), Some(last)) = (lost.first(), lost.last()) else { return (rpo, losses) };
    let first = first.acknowledged;
    let last = last.acknowledged;
    if let Some(fault) = reference_fault.fault_at {
        rpo.time_ms = Some(ms(fault.0.saturating_sub(first.0)));
        rpo.age_ms = reference_fault.writable_at.map(|writable| ms(writable.0.saturating_sub(first.0)));
        rpo.post_ms = (last > fault).then(|| ms(last.0 - fault.0));
    }
    let periods = lost.chunk_by(|earlier, later| !loss_paused(run, earlier, later));
    let lengths: Vec<u64> =
        periods.map(|period| period[period.len() - 1].acknowledged.0 - period[0].acknowledged.0).collect();
    rpo.span_ms = Some(ms(lengths.iter().sum()));
    rpo.periods = lengths.len() as u64;
    rpo.survived_between = survived_after(run, first);
    rpo.everything = nothing_survived(run, &lost);
    (rpo, losses)
}

fn total(causes: LossCauses) -> u64 {
    causes.unreplicated + causes.stale_primary + causes.storage + causes.other
}

/// Whether two consecutive lost writes belong to separate periods of loss, such as two failovers a minute apart. A long gap alone
/// does not show that, because a slow client leaves gaps too. Both clients must have sent a write in the gap that was not lost.
fn loss_paused(run: &Run, earlier: &Lost, later: &Lost) -> bool {
    if later.acknowledged.0 - earlier.acknowledged.0 <= run.options.merge.0 {
        return false;
    }
    let operations = &run.records.history.operations;
    let from = operations.partition_point(|operation| operation.invoked.at <= earlier.acknowledged);
    let gap = operations[from..].iter().take_while(|operation| operation.invoked.at < later.acknowledged);
    [earlier, later].into_iter().all(|lost| {
        gap.clone().any(|operation| {
            operation.is_write()
                && operation.client == lost.operation.client
                && run.shard_of(operation) == lost.shard
                && operation.completed.is_some_and(|completed| completed.at < later.acknowledged)
        })
    })
}

/// Returns how many of these duplicates were resent by a client library.
fn sent_again(run: &Run, duplicates: &[u32]) -> u64 {
    if duplicates.is_empty() {
        return 0;
    }
    let again = run.records.sent_again();
    duplicates.iter().filter(|operation| again.contains(operation)).count() as u64
}

/// Surviving writes of the workload that were acknowledged after `first`.
fn survived_after(run: &Run, first: SimTime) -> u64 {
    let operations = run.records.history.operations.iter().zip(&run.survival);
    let survived = operations.filter(|(operation, survival)| {
        **survival == Survival::Survived
            && !is_probe(operation)
            && acknowledged_write(operation)
            && operation.completed.is_some_and(|completed| completed.at > first)
    });
    survived.count() as u64
}

/// Returns whether some shard lost every write that it had acknowledged up to its last lost write.
fn nothing_survived(run: &Run, lost: &[Lost]) -> bool {
    let mut last = vec![None; run.shards];
    for lost in lost {
        last[lost.shard] = last[lost.shard].max(Some(lost.acknowledged));
    }
    for (operation, survival) in run.records.history.operations.iter().zip(&run.survival) {
        if *survival == Survival::Survived && acknowledged_write(operation) {
            let last = &mut last[run.shard_of(operation)];
            if operation.completed.map(|completed| completed.at) <= *last {
                *last = None;
            }
        }
    }
    last.iter().any(Option::is_some)
}

/// Returns the lost writes, or `None` if the final state of some shard is unknown.
pub(crate) fn lost_writes<'a>(run: &Run<'a>) -> Option<Vec<&'a Operation>> {
    let known = (0..run.shards).all(|shard| run.finals.known(run.records, shard));
    known.then(|| tally(run, &mut Rpo::default()).into_iter().map(|lost| lost.operation).collect())
}

/// Returns the lost writes, and counts unknown and phantom writes in `rpo`. All attempts of one append are
/// treated as one write.
fn tally<'a>(run: &Run<'a>, rpo: &mut Rpo) -> Vec<Lost<'a>> {
    let mut lost = Vec::new();
    let lists = |write: &WriteRef| run.finals.is_list[write.key as usize];
    let same = |a: &WriteRef, b: &WriteRef| (a.key, a.value) == (b.key, b.value) && lists(a);
    for attempts in run.finals.writes.chunk_by(same) {
        let operations =
            || attempts.iter().map(|write| &run.records.history.operations[write.operation as usize]);
        let fate = run.survival[attempts[0].operation as usize];
        let acked = operations().filter(|operation| acknowledged_write(operation));
        let acked = acked.filter_map(|operation| Some((operation.completed?, operation)));
        if let Some((completed, operation)) = acked.min_by_key(|(completed, _)| *completed) {
            // A retry that came too late for the final read must neither hide a loss of the first attempt nor
            // create one.
            let gone =
                attempts.iter().any(|write| run.survival[write.operation as usize] == Survival::Vanished);
            if gone && fate != Survival::Survived {
                lost.push(Lost { shard: run.shard_of(operation), operation, acknowledged: completed.at });
            }
            continue;
        }
        let unknown = !operations().all(failed);
        let by_probe = operations().any(is_probe);
        match (unknown, fate) {
            (false, Survival::Survived) if by_probe => rpo.probe_phantom_writes += 1,
            _ if by_probe => {}
            (true, Survival::Survived) => rpo.unknown_survived += 1,
            (true, Survival::Vanished) => rpo.unknown_vanished += 1,
            (false, Survival::Survived) => rpo.phantom_writes += 1,
            _ => {}
        }
    }
    lost
}

fn failed(operation: &Operation) -> bool {
    matches!(operation.outcome, Outcome::Fail(_))
}

/// Returns the counter for the cause of one lost write. The cause depends on the next promotion after the
/// write was sent.
///
/// - The cause is a stale primary if the acknowledging node had been replaced before the write was sent, or
///   if it acknowledged the write after the fault that led to its replacement.
/// - The cause is storage if the next primary had the write and restarted before it took over.
/// - With any other promotion, the old primary had not replicated the write.
/// - Without a promotion, the surviving primary itself lost the write. The cause is storage if that node
///   restarted afterwards, and otherwise something else, such as a merge or a restore.
fn counter_of_cause<'c>(run: &Run, lost: &Lost, causes: &'c mut LossCauses) -> &'c mut u64 {
    let line = &run.timeline.shards[lost.shard];
    if lost.operation.answered_by.is_some_and(|node| replaced_before(line, node, lost.operation.invoked.at)) {
        return &mut causes.stale_primary;
    }
    let next = line.promotions.iter().find(|promotion| promotion.at >= lost.operation.invoked.at);
    if next.is_some_and(|next| forgot(run, lost, next)) {
        return &mut causes.storage;
    }
    match next.map(|promotion| run.fault_before(promotion.at)) {
        None if restarted(run, lost) => &mut causes.storage,
        None => &mut causes.other,
        Some(None) => &mut causes.unreplicated,
        Some(Some(fault)) if lost.acknowledged <= run.records.journal.faults[fault].began.at => {
            &mut causes.unreplicated
        }
        Some(Some(_)) => &mut causes.stale_primary,
    }
}

/// A connected replica is assumed to have a write this many microseconds after its acknowledgement.
const REPLICATED_WITHIN: u64 = 20_000;

/// A replica that was down or cut off may lag behind for this many microseconds afterwards.
const BEHIND_FOR: u64 = 5_000_000;

/// Returns whether the next primary must have received the write, and then restarted before it was promoted.
fn forgot(run: &Run, lost: &Lost, next: &Promotion) -> bool {
    let before = SimTime(lost.acknowledged.0.saturating_sub(BEHIND_FOR));
    let had_it = SimTime(lost.acknowledged.0.saturating_add(REPLICATED_WITHIN));
    run.timeline.out_for(next.node, before, had_it) == 0
        && run.timeline.restarted_between(next.node, had_it, next.at)
}

fn restarted(run: &Run, lost: &Lost) -> bool {
    let node = lost.operation.answered_by;
    node.is_some_and(|node| run.timeline.restarted_after(node, lost.acknowledged))
}

/// Returns whether the last promotion before `at` promoted a node other than `node`.
fn replaced_before(line: &ShardLine, node: NodeIndex, at: SimTime) -> bool {
    let latest = line.promotions.iter().take_while(|promotion| promotion.at < at).last();
    latest.is_some_and(|promotion| promotion.node != node)
}

/// Returns the loss for each choice of the authoritative node, in shards that ended with several primaries.
fn unresolved(run: &Run) -> Vec<RpoChoice> {
    let mut choices = Vec::new();
    for (shard, authority) in run.finals.authority.iter().enumerate() {
        for node in &authority.rivals {
            let (writes, bytes) = run.finals.loss_on(run.records, shard, *node);
            let node = run.records.topology.nodes[node.0 as usize].name.clone();
            choices.push(RpoChoice { node, writes, bytes });
        }
    }
    choices
}
