//! Measures what a restore has brought back, and whether that is a state which once existed.

use super::index::Run;
use super::{ms, rpo};
use crate::measure::{Restore, Span};
use crate::record::{FaultKind, Operation, Records, SimTime};
use std::collections::BTreeSet;

/// A failover before the restore may have lost the writes of this time, and later backups rightly lack them.
const BEFORE_FAILOVER_MICROS: u64 = 5_000_000;
/// With a longer cycle, a restore that lacks no write shows that the data was never gone.
const CONTINUOUS_MICROS: u64 = 5_000_000;

fn acknowledged(write: &Operation) -> Option<SimTime> {
    if write.is_write() && write.outcome.is_ok() { write.completed.map(|it| it.at) } else { None }
}

/// Returns `None` for a run without runbooks, and else whether all their commands have succeeded.
pub(super) fn runbooks_succeed(records: &Records) -> Option<bool> {
    (!records.runbooks.is_empty())
        .then(|| records.runbooks.iter().all(|it| it.error.is_none() && it.ended.is_some()))
}

/// Returns the time of the newest write that a shard has got back, and the number of older ones that it lacks.
fn of_shard(records: &Records, writes: &[(&Operation, bool)]) -> (Option<SimTime>, u64) {
    let kept = || writes.iter().filter(|(_, is_lost)| !is_lost).map(|(write, _)| write);
    let failovers = || {
        records
            .journal
            .faults
            .iter()
            .filter(|it| it.fault_kind() == FaultKind::HostCrash)
            .map(|it| it.began.at.0)
    };
    let newest = kept().map(|it| it.invoked).max();
    let is_hole = |(write, is_lost): &&(&Operation, bool)| {
        let at = acknowledged(write).unwrap_or_default().0;
        *is_lost
            && write.completed < newest
            && !failovers().any(|fault| at.abs_diff(fault) < BEFORE_FAILOVER_MICROS)
    };
    (kept().filter_map(|it| acknowledged(it)).max(), writes.iter().filter(is_hole).count() as u64)
}

/// Measures the first restore of a run, or returns `None` if there is none. Its time runs until the first write that is
/// acknowledged after the runbook. The age of the restored data is that of the worst shard, and stays unknown without a
/// final state.
pub(super) fn measure(run: &Run) -> Option<Restore> {
    let records = run.records;
    let (runbook, cycle) = records.runbooks.iter().find_map(|it| Some((it, it.cycle?)))?;
    let all = &records.history.operations;
    let began = runbook.began;
    let back = runbook
        .ended
        .and_then(|ended| all.iter().filter(|it| it.invoked.at >= ended).filter_map(acknowledged).min());
    let mut restore = Restore {
        has_failed: runbook.error.is_some() || runbook.ended.is_none(),
        took: Some(Span { ms: ms(back.unwrap_or(records.end).0 - began.0), censored: back.is_none() }),
        calculated_ms: runbook.calculated.map(SimTime::as_ms),
        cycle_ms: if runbook.point.is_some() { 0.0 } else { cycle.as_ms() },
        is_to_point: runbook.point.is_some(),
        ..Restore::default()
    };
    let Some(lost) = rpo::lost_writes(run) else { return Some(restore) };
    let lost = BTreeSet::from_iter(lost.iter().map(|it| it.invoked));
    let until = |end: SimTime| all.iter().filter(move |it| acknowledged(it).is_some_and(|at| at <= end));
    let point = runbook.point.unwrap_or(began);
    let earlier = || until(point);
    let shard_of = |write: &Operation| records.history.keys[write.key.0 as usize].shard;
    for shard in BTreeSet::from_iter(earlier().map(shard_of)) {
        let writes = Vec::from_iter(
            earlier().filter(|it| shard_of(it) == shard).map(|it| (it, lost.contains(&it.invoked))),
        );
        let (newest, holes) = of_shard(records, &writes);
        let age = Span { ms: ms(point.0 - newest.unwrap_or_default().0), censored: newest.is_none() };
        restore.age = Some(restore.age.map_or(age, |other| other.longer(age)));
        restore.holes = Some(restore.holes.unwrap_or(0) + holes);
    }
    let is_too_late = |it: &&Operation| it.invoked.at > point && !lost.contains(&it.invoked);
    let late = until(began).filter(is_too_late).count() as u64;
    restore.is_past_point = late > 0;
    restore.holes = restore.holes.map(|holes| holes + late);
    restore.has_kept_data = cycle.0 > CONTINUOUS_MICROS && !until(began).any(|it| lost.contains(&it.invoked));
    Some(restore)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::{Action, Instant, KeyIndex, NodeIndex, Outcome, Purpose};

    #[test]
    fn a_lost_write_before_a_restored_one_is_a_hole() {
        let instant = |second: u64| Instant { at: SimTime(second * 1_000_000), ..Instant::default() };
        let write = |second| Operation {
            process: 0,
            client: NodeIndex(0),
            purpose: Purpose::Workload,
            key: KeyIndex(0),
            action: Action::Append(second),
            bytes: 0,
            invoked: instant(2 * second),
            completed: Some(instant(2 * second + 1)),
            outcome: Outcome::Ok(crate::record::Returned::Done),
            answered_by: None,
        };
        let writes = [0, 1, 2].map(write);
        let found = |lost: [bool; 3]| of_shard(&Records::default(), &Vec::from_iter(writes.iter().zip(lost)));
        assert_eq!(found([false, false, true]), (Some(instant(3).at), 0));
        assert_eq!(found([false, true, false]), (Some(instant(5).at), 1));
        assert_eq!(found([true; 3]), (None, 0));
    }
}
