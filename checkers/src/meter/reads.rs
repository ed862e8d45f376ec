//! Stale reads: a read that misses a write acknowledged before it began. And dirty reads: a read that shows a write
//! which is not in the final state.
//!
//! Only writes that survive count: a read that misses a lost write is the loss over again, which `rpo` counts. The
//! staleness of a read is its age behind the first write that it misses. One sweep: reads in order of invocation,
//! acknowledgements in order of completion, per key the furthest write acknowledged so far.

use super::finals::{NOWHERE, Survival};
use super::index::{Run, acknowledged_write, by_clients, is_probe};
use super::ms;
use crate::measure::ReadQuality;
use crate::record::{Action, Instant, Operation, Outcome, Returned};
use crate::stats::{Distribution, Sample};

/// Counts the stale and dirty reads, those of the workload apart from those of the probes.
pub(crate) fn measure(run: &Run) -> ReadQuality {
    let operations = &run.records.history.operations;
    let mut acks = acknowledged(run).into_iter().peekable();
    let mut frontier: Vec<Vec<Step>> = vec![Vec::new(); run.records.history.keys.len()];
    let mut quality = ReadQuality::default();
    let mut ages = Vec::new();
    let mut has_lost = vec![false; frontier.len()];
    for write in &run.finals.writes {
        has_lost[write.key as usize] |= run.survival[write.operation as usize] == Survival::Vanished;
    }
    for read in
        operations.iter().filter(|operation| operation.action == Action::Read && by_clients(operation))
    {
        while let Some((completed, write)) = acks.next_if(|(completed, _)| *completed < read.invoked) {
            advance(run, &mut frontier, completed, write);
        }
        let is_dirty = has_lost[read.key.0 as usize] && shows_lost(run, read);
        let missed = missed(run, &frontier[read.key.0 as usize], read);
        if is_probe(read) {
            quality.probe_dirty += u64::from(is_dirty);
            quality.probe_stale += u64::from(missed.is_some());
            continue;
        }
        quality.answered += u64::from(read.outcome.is_ok());
        quality.dirty += u64::from(is_dirty);
        if let Some(missed) = missed {
            ages.push(read.invoked.at.0.saturating_sub(missed.first.at.0));
            quality.versions_behind = quality.versions_behind.max(missed.writes);
        }
    }
    quality.stale = ages.len() as u64;
    let ages: Distribution = ages.into_iter().map(|age| Sample::exact(ms(age))).collect();
    quality.staleness_max_ms = ages.max().map(|oldest| oldest.value);
    quality.staleness_p99_ms = ages.quantile(990).map(|p99| p99.value);
    quality
}

/// What a read should have shown and did not.
struct Missed {
    /// When the first of these writes was acknowledged.
    first: Instant,
    /// How many they are, in the order of the key.
    writes: u64,
}

/// An acknowledgement that moved a key on: from then on reads must show at least this.
#[derive(Clone, Copy)]
struct Step {
    acknowledged: Instant,
    /// Lists: place in the spine. Registers: sequence number of the write's invocation.
    mark: u64,
}

/// In the order of their completion.
fn acknowledged(run: &Run) -> Vec<(Instant, u32)> {
    let mut acks: Vec<(Instant, u32)> = Vec::with_capacity(run.finals.writes.len());
    for (index, operation) in run.records.history.operations.iter().enumerate() {
        if run.survival[index] != Survival::Vanished
            && acknowledged_write(operation)
            && let Some(completed) = operation.completed
        {
            // Only what was open at the same time can have come later: a sort of them all takes ten times as long.
            let later = acks.iter().rev().take_while(|(other, _)| *other > completed).count();
            acks.insert(acks.len() - later, (completed, index as u32));
        }
    }
    acks
}

fn advance(run: &Run, frontier: &mut [Vec<Step>], acknowledged: Instant, write: u32) {
    let operation = &run.records.history.operations[write as usize];
    let key = operation.key.0 as usize;
    let mark = match (run.finals.is_list[key], run.finals.position[write as usize]) {
        (true, NOWHERE) => return,
        (true, place) => u64::from(place),
        (false, _) => operation.invoked.seq,
    };
    if frontier[key].last().is_none_or(|step| step.mark < mark) {
        frontier[key].push(Step { acknowledged, mark });
    }
}

/// What the read misses of the writes acknowledged before it; `None`: nothing.
fn missed(run: &Run, steps: &[Step], read: &Operation) -> Option<Missed> {
    let Outcome::Ok(returned) = &read.outcome else { return None };
    let seen = match returned {
        Returned::List { shared, .. } => u64::from(*shared),
        Returned::Value(None) | Returned::Mismatch(None) if !was_removed(run, read.key.0 as usize) => 0,
        Returned::Value(value) | Returned::Mismatch(value) => {
            newest_possible(run, read.key.0 as usize, *value)?
        }
        Returned::Done | Returned::Version(_) => return None,
    };
    // Most reads miss nothing, and are spared the search.
    let last = steps.last().filter(|last| last.mark >= seen)?;
    let missed = &steps[steps.partition_point(|step| step.mark < seen)..];
    let first = missed.first()?;
    // Of a register's writes only those are known to follow each other that were acknowledged one after the other.
    let writes =
        if run.finals.is_list[read.key.0 as usize] { last.mark + 1 - seen } else { missed.len() as u64 };
    Some(Missed { first: first.acknowledged, writes })
}

/// Whether a read showed a write that is not in the final state.
fn shows_lost(run: &Run, read: &Operation) -> bool {
    let Outcome::Ok(returned) = &read.outcome else { return false };
    let key = read.key.0 as usize;
    let lost = |value: u64| {
        let writers = &run.finals.writes[run.finals.writers(key, Some(value))];
        writers.iter().any(|write| run.survival[write.operation as usize] == Survival::Vanished)
    };
    match returned {
        Returned::List { shared, tail } => {
            let spine = &run.records.history.keys[key].spine;
            let shown = (*shared as usize).min(spine.len());
            // What survives of the spine is a prefix, so its last element shown tells for all.
            spine[..shown].last().is_some_and(|value| lost(*value)) || tail.iter().any(|value| lost(*value))
        }
        Returned::Value(Some(value)) | Returned::Mismatch(Some(value)) => lost(*value),
        Returned::Value(None) | Returned::Mismatch(None) | Returned::Done | Returned::Version(_) => false,
    }
}

/// Whether somebody asked to remove the key: then nothing may be there for another reason than that nothing was yet.
fn was_removed(run: &Run, key: usize) -> bool {
    !run.finals.writers(key, None).is_empty()
}

/// A register's value may be newer than every write invoked before its own write ended; `None`: it may be newer than
/// any.
fn newest_possible(run: &Run, key: usize, value: Option<u64>) -> Option<u64> {
    run.finals.written_until(run.records, key, value).flatten().map(|ended| ended.seq)
}
