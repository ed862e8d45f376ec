//! Counts stale and dirty reads, and those of values that nobody wrote. A stale read misses a write that was acknowledged before the read began. A
//! dirty read returns a write that is not in the final state.
//!
//! Only surviving writes can make a read stale, because `rpo` already counts the lost ones. The staleness of
//! a read is the time from the acknowledgement of the first write that it misses to its own invocation.
//!
//! One pass visits the reads in order of invocation and the acknowledgements in order of completion. For each
//! key it tracks the newest write acknowledged so far.

use super::final_state::{NOWHERE, Survival};
use super::reads_of_lists::{List, missed_by_diverged_read};
use crate::measure::ReadQuality;
use crate::meter::index::{Run, acknowledged_write, by_clients, is_probe};
use crate::meter::ms;
use crate::record::{Action, Instant, Operation, Outcome, Returned};
use crate::stats::{Distribution, Sample};

/// Counts the stale and dirty reads, separately for the workload and the probes.
pub(crate) fn measure(run: &Run) -> ReadQuality {
    let operations = &run.records.history.operations;
    let mut acks = acknowledged(run).into_iter().peekable();
    let mut frontier: Vec<Vec<Acknowledgement>> = vec![Vec::new(); run.records.history.keys.len()];
    let mut quality = ReadQuality::default();
    let mut ages = Vec::new();
    let mut has_lost = vec![false; frontier.len()];
    for write in &run.finals.writes {
        has_lost[write.key as usize] |= run.survival[write.operation as usize] == Survival::Vanished;
    }
    for read in operations.iter().filter(|operation| operation.action == Action::Read) {
        // `rpo.unexpected` counts such values in a queue.
        quality.unwritten += u64::from(!run.records.is_queue && shows_unwritten(run, read));
        if !by_clients(read) {
            continue;
        }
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

/// The writes that a read should have returned but did not.
struct Missed {
    /// When the first of these writes was acknowledged.
    first: Instant,
    /// The number of missed writes, counted in the key's order of writes.
    writes: u64,
}

/// An acknowledgement of a newer write to a key. Later reads must return at least this write.
#[derive(Clone, Copy)]
struct Acknowledgement {
    acknowledged: Instant,
    /// For a list, this is the position in the final list. For a register, it is the sequence number of the
    /// write's invocation.
    mark: u64,
}

/// Returns the acknowledged writes that were not lost, in order of completion.
fn acknowledged(run: &Run) -> Vec<(Instant, u32)> {
    let mut acks: Vec<(Instant, u32)> = Vec::with_capacity(run.finals.writes.len());
    for (index, operation) in run.records.history.operations.iter().enumerate() {
        if run.survival[index] != Survival::Vanished
            && acknowledged_write(operation)
            && let Some(completed) = operation.completed
        {
            // Only concurrent writes can be out of order, so inserting near the end is much faster than a
            // full sort.
            let later = acks.iter().rev().take_while(|(other, _)| *other > completed).count();
            acks.insert(acks.len() - later, (completed, index as u32));
        }
    }
    acks
}

fn advance(run: &Run, frontier: &mut [Vec<Acknowledgement>], acknowledged: Instant, write: u32) {
    let operation = &run.records.history.operations[write as usize];
    let key = operation.key.0 as usize;
    let mark = match (run.finals.is_list[key], run.finals.position[write as usize]) {
        (true, NOWHERE) => return,
        (true, place) => u64::from(place),
        (false, _) => operation.invoked.seq,
    };
    if frontier[key].last().is_none_or(|ack| ack.mark < mark) {
        frontier[key].push(Acknowledgement { acknowledged, mark });
    }
}

/// Returns the previously acknowledged writes that the read misses, or `None` if it misses none.
fn missed(run: &Run, acks: &[Acknowledgement], read: &Operation) -> Option<Missed> {
    let Outcome::Ok(returned) = &read.outcome else { return None };
    let seen = match returned {
        Returned::List { .. } if acks.is_empty() => return None,
        Returned::List { shared, tail } => {
            let seen = List { shared: *shared as usize, tail };
            let final_list = final_list(run, read.key.0 as usize);
            let common = seen.common_prefix(final_list);
            if common < seen.len() && acks.last().is_some_and(|last| last.mark >= common as u64) {
                let (first, writes) = missed_by_diverged_read(run, read, seen, final_list)?;
                return Some(Missed { first, writes });
            }
            common as u64
        }
        Returned::Value(None) | Returned::Mismatch(None) if !was_removed(run, read.key.0 as usize) => 0,
        Returned::Value(value) | Returned::Mismatch(value) => {
            newest_possible(run, read.key.0 as usize, *value)?
        }
        Returned::Done | Returned::Version(_) => return None,
    };
    // Most reads miss nothing, so check the last acknowledgement before searching.
    let last = acks.last().filter(|last| last.mark >= seen)?;
    let missed = &acks[acks.partition_point(|ack| ack.mark < seen)..];
    let first = missed.first()?;
    // Writes to a register have a known order only if they were acknowledged one after the other, so only
    // those are counted.
    let writes =
        if run.finals.is_list[read.key.0 as usize] { last.mark + 1 - seen } else { missed.len() as u64 };
    Some(Missed { first: first.acknowledged, writes })
}

/// The spine stands in for a final list that is unknown.
fn final_list<'a>(run: &Run<'a>, key: usize) -> List<'a> {
    match run.finals.final_value(run.records, key) {
        Some(Returned::List { shared, tail }) => List { shared: *shared as usize, tail },
        Some(_) => List { shared: 0, tail: &[] },
        None => List { shared: run.records.history.keys[key].spine.len(), tail: &[] },
    }
}

/// Whether a read returned a value that no client had tried to write to its key.
fn shows_unwritten(run: &Run, read: &Operation) -> bool {
    let key = read.key.0 as usize;
    let is_unwritten = |value: &u64| run.finals.writers(key, Some(*value)).is_empty();
    match &read.outcome {
        Outcome::Ok(Returned::List { shared, tail }) => {
            *shared > run.finals.written_prefix[key] || tail.iter().any(is_unwritten)
        }
        Outcome::Ok(Returned::Value(Some(value))) => is_unwritten(value),
        _ => false,
    }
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
            let shown = run.records.history.keys[key].spine.iter().take(*shared as usize);
            shown.skip(run.finals.kept_prefix[key] as usize).chain(tail).any(|value| lost(*value))
        }
        Returned::Value(Some(value)) | Returned::Mismatch(Some(value)) => lost(*value),
        Returned::Value(None) | Returned::Mismatch(None) | Returned::Done | Returned::Version(_) => false,
    }
}

/// Returns whether any client tried to remove the key. If so, an empty read does not imply that nothing had
/// been written yet.
fn was_removed(run: &Run, key: usize) -> bool {
    !run.finals.writers(key, None).is_empty()
}

/// Returns the sequence number at which the write of `value` ended. The value may be newer than any write
/// that was invoked before then. Returns `None` if it may be newer than every write.
fn newest_possible(run: &Run, key: usize, value: Option<u64>) -> Option<u64> {
    run.finals.written_until(run.records, key, value).flatten().map(|ended| ended.seq)
}
