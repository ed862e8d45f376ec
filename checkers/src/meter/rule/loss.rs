//! Finds the longest loss. It reaches from the last surviving write before the first lost one to the last lost write, or to the fault.
//!
//! ```text
//! writes   + + + x x + + x + + +      + survived, x lost
//!              |<------->|
//! ```

use super::is_good;
use crate::measure::{Loss, Span};
use crate::meter::index::{Run, acknowledged_write};
use crate::meter::ms;
use crate::record::{Operation, Records, SimTime};
use firedrill_terms::CompactSort;

/// The faults between two full recoveries.
struct Episode {
    /// When the deployment had fully recovered from the episode before. Writes from then on can only be lost to this episode's faults.
    begins: SimTime,
    first_fault: SimTime,
}

/// Returns the longest loss of a run that has lost these writes.
pub(crate) fn measure(run: &Run, lost: &[&Operation]) -> Loss {
    let mut longest = Loss::default();
    if lost.is_empty() {
        return longest;
    }
    debug_assert!(
        lost.iter().all(|write| acknowledged_write(write) && write.completed.is_some()),
        "only an acknowledged write can be lost"
    );
    let episodes = episodes(run.records);
    let mut lost_by_shard = vec![Vec::new(); run.shards];
    for write in lost {
        lost_by_shard[run.shard_of(write)].push(*write);
    }
    let mut is_lower_bound = false;
    for (shard, (mut lost, surviving)) in lost_by_shard.into_iter().zip(surviving(run)).enumerate() {
        lost.compact_sort_by_key(|write| write.completed);
        let episode = |write: &Operation| episodes.partition_point(|it| it.begins <= acknowledged(write)) - 1;
        for own in lost.chunk_by(|earlier, later| episode(earlier) == episode(later)) {
            let older = &surviving[..surviving.partition_point(|at| *at < acknowledged(own[0]))];
            let from = older.last().copied().unwrap_or_else(|| first_write(run, shard));
            let until = acknowledged(own[own.len() - 1]).max(episodes[episode(own[0])].first_fault);
            // A deployment that had run for longer might have lost older writes too.
            is_lower_bound |= older.is_empty();
            let length = ms((until.0 - from.0).max(1));
            if length > longest.length.ms {
                longest = Loss {
                    length: Span { ms: length, censored: false },
                    from_ms: from.as_ms(),
                    shard: shard as u16,
                };
            }
        }
    }
    // Otherwise an RPO of 0 would be met although a write was lost.
    assert!(longest.length.ms > 0.0, "a lost write gives a loss with a length");
    longest.length.censored = is_lower_bound;
    longest
}

fn first_write(run: &Run, shard: usize) -> SimTime {
    let mut operations = run.records.history.operations.iter();
    operations.find(|it| it.is_write() && run.shard_of(it) == shard).map_or(SimTime(0), |it| it.invoked.at)
}

fn acknowledged(write: &Operation) -> SimTime {
    write.completed.unwrap_or(write.invoked).at
}

/// Returns for each shard the times at which surviving writes were acknowledged, in order.
fn surviving(run: &Run) -> Vec<Vec<SimTime>> {
    let mut shards = vec![Vec::new(); run.shards];
    for (index, write) in run.records.history.operations.iter().enumerate() {
        if is_good(run, index, write) {
            shards[run.shard_of(write)].push(acknowledged(write));
        }
    }
    shards.iter_mut().for_each(|times| times.sort());
    shards
}

/// A run without recovery checks shows no full recovery, and is therefore one episode.
fn episodes(records: &Records) -> Vec<Episode> {
    // A fault that never began is recorded at the end of the run.
    let first_fault =
        records.journal.faults.first().map(|fault| fault.began.at).filter(|at| *at < records.end);
    let mut episodes = vec![Episode { begins: SimTime(0), first_fault: first_fault.unwrap_or_default() }];
    let spells = records.roll_calls.as_ref().map_or(&[][..], |calls| &calls.spells);
    for ((_, recovered), (next_fault, _)) in spells.iter().zip(spells.iter().skip(1)) {
        episodes.extend(recovered.map(|begins| Episode { begins, first_fault: *next_fault }));
    }
    episodes
}
