//! Finds the figures of a run that depend on the size of the data, and applies the limits that were calculated for the declared size.

use crate::measure::{Measurement, TestedData};
use crate::record::data::{DataUse, Limit, WorkKind};
use crate::record::{
    ClueKind, Fact, FaultKind, FaultRecord, Life, NodeClass, NodeIndex, Observation, Operation, Records,
    Role, SimTime, StorageHarm,
};

/// The kinds of faults during which a data node gets no writes.
const ABSENCES: [FaultKind; 5] =
    [FaultKind::Crash, FaultKind::HostCrash, FaultKind::Terminate, FaultKind::Pause, FaultKind::Cut];

const UNSEEN_COPY: &str = "the data returned to an empty volume, but the sample for `--data-size` was not seen on its way, so that took no time. \
    Switch off the compression or the encryption of the data for this drill, and let a restore use a backup that the run has made";

/// Sets `measured.data` to the size that was tested and the limits that the declared size would exceed. A memory limit
/// that was hit, or a copy of the data that was not seen, is added as missing evidence, which keeps the run from
/// passing. A run without a record of its data is left unchanged.
pub(super) fn add_figures_and_limits(records: &Records, measured: &mut Measurement) {
    let Some(used) = records.programs.as_ref().and_then(|it| it.data.as_ref()) else { return };
    let mut data = TestedData {
        held: used.held,
        files: used.files,
        data_size: used.data_size,
        write_rate: used.write_rate,
        writes_per_second: writes_per_second(records),
        recovery_grows: measured.restore.is_some() || measured.rto.outage && has_awaited_start(records),
        whole_grows: measured.failover.count > 0 || starts(records).next().is_some(),
        throttled: used.throttled.clone(),
        ..TestedData::default()
    };
    used.work.iter().for_each(|work| data.add_work(*work));
    apply_limits(records, used, &mut data);
    // The restart after a kill can look like a recovery, so even a drill without `size.fits` must not pass.
    measured.missing_evidence.extend(
        used.out_of_memory.iter().map(|it| format!("a memory limit has disturbed the drill. {}", it.text)),
    );
    let computed = used.computed.iter().filter_map(|node| records.topology.nodes.get(usize::from(node.0)));
    data.computed = computed
        .filter(|it| [NodeClass::Data, NodeClass::Arbiter].contains(&it.class))
        .map(|it| it.name.clone())
        .collect();
    if has_unseen_copy(records, used, measured.restore.is_some()) {
        measured.missing_evidence.push(UNSEEN_COPY.to_owned());
    }
    measured.data = Some(data.into());
}

/// Adds the limits that the declared data would have exceeded, and the time of a full copy that only the declared writes would need.
fn apply_limits(records: &Records, used: &DataUse, data: &mut TestedData) {
    let has_copied = used.work.iter().any(|it| it.is_replication);
    let outrun = if has_copied { None } else { outrun_replica(records, used) };
    let would_copy = outrun.is_some() && used.recopies;
    if would_copy {
        data.calculated_copy_ms = Some(used.full_copy.as_ms());
    }
    let needs_copy = has_copied || would_copy;
    data.exceeded = used.limits.iter().filter(|it| needs_copy || !it.in_full_copy).cloned().collect();
    data.exceeded.extend(used.out_of_memory.iter().cloned());
    if let Some(node) = outrun
        && !used.recopies
    {
        data.exceeded.push(lost_log(records, node));
    }
}

fn lost_log(records: &Records, node: NodeIndex) -> Limit {
    let mut limit = Limit::default();
    limit.kind = ClueKind::LogOutrun.name().to_owned();
    limit.member = records.topology.nodes[usize::from(node.0)].name.clone();
    limit.text = format!(
        "{} would have missed more writes than its primary's log is certain to keep, and would never catch up if a checkpoint came meanwhile (calculated)",
        limit.member
    );
    limit
}

/// Whether an empty volume was filled in no time. A backup that runs meanwhile must not count as that work.
fn has_unseen_copy(records: &Records, used: &DataUse, is_restore: bool) -> bool {
    let wipes = |it: &&FaultRecord| match is_restore {
        true => it.fault_kind() == FaultKind::Restore,
        false => matches!(it.storage_harm(), Some(StorageHarm::VolumeLost | StorageHarm::DataWiped)),
    };
    let Some((fault, size)) = records.journal.faults.iter().find(wipes).zip(used.data_size) else {
        return false;
    };
    let later =
        used.work.iter().filter(|it| !it.is_calculated && !it.is_only_read && it.until > fault.began.at);
    let own =
        later.filter(|it| is_restore || it.is_replication || fault.targets.contains(&NodeIndex(it.node)));
    own.fold(0_u64, |sum, it| sum.saturating_add(it.bytes)) < size.saturating_sub(used.held.unwrap_or(0)) / 2
}

fn writes(records: &Records) -> impl DoubleEndedIterator<Item = &Operation> {
    records.history.operations.iter().filter(|it| it.is_write())
}

fn writes_per_second(records: &Records) -> f64 {
    let span = writes(records)
        .next()
        .zip(writes(records).next_back())
        .map_or(0, |(first, last)| last.invoked.at.0 - first.invoked.at.0);
    (writes(records).count() as f64 * 1e7 / span.max(1_000_000) as f64).round() / 10.0
}

fn is_data(records: &Records, node: NodeIndex) -> bool {
    records.topology.nodes[usize::from(node.0)].class == NodeClass::Data
}

/// Returns the starts of data nodes after the first fault.
fn starts(records: &Records) -> impl Iterator<Item = (NodeIndex, SimTime)> {
    let first = records.journal.faults.first().map(|fault| fault.began);
    let later = records.journal.life.iter().filter(move |it| first.is_some_and(|first| it.instant > first));
    later.filter(|it| it.life == Life::Up && is_data(records, it.node)).map(|it| (it.node, it.instant.at))
}

/// Whether a data node started while writes failed, and the next write that succeeded may have needed it.
fn has_awaited_start(records: &Records) -> bool {
    starts(records).any(|(node, at)| {
        let shard = records.topology.nodes[usize::from(node.0)].shard;
        let own = || {
            writes(records).filter(move |it| {
                shard.is_none_or(|shard| records.history.keys[it.key.0 as usize].shard == shard)
            })
        };
        let was_down = own()
            .rfind(|it| it.invoked.at < at)
            .is_some_and(|it| !it.outcome.is_ok() || it.completed.is_some_and(|end| end.at > at));
        let next = own().find(|it| it.invoked.at >= at && it.outcome.is_ok());
        // A node that is replaced by one which kept running has delayed nothing.
        let is_successor = |seen: &Observation| {
            seen.node != node
                && matches!(seen.fact, Fact::Role(Role::Primary))
                && seen.instant.at > at
                && next.is_some_and(|it| it.completed > Some(seen.instant))
        };
        was_down
            && next
                .and_then(|it| it.answered_by)
                .map_or_else(|| !records.observations.iter().any(is_successor), |by| by == node)
    })
}

/// Finds a data node that has missed more of the declared writes than the log of its primary keeps.
fn outrun_replica(records: &Records, used: &DataUse) -> Option<NodeIndex> {
    let (rate, kept) = used.write_rate.zip(used.log_keeps)?;
    let missed = |fault: &FaultRecord, node: NodeIndex| {
        let healed = fault.healed?.at;
        let load = used
            .work
            .iter()
            .find(|it| it.node == node.0 && it.kind == WorkKind::Load && it.from >= fault.began.at);
        let away = fault.began.at..load.map_or(healed, |it| it.until.max(healed));
        let shard = records.topology.nodes[usize::from(node.0)].shard;
        let is_of_peer =
            |by: NodeIndex| by != node && records.topology.nodes[usize::from(by.0)].shard == shard;
        let mut elsewhere = writes(records).filter(|it| {
            away.contains(&it.invoked.at) && it.outcome.is_ok() && it.answered_by.is_none_or(is_of_peer)
        });
        let first = elsewhere.next()?.invoked.at;
        Some((elsewhere.next_back()?.invoked.at.as_ms() - first.as_ms()) / 1e3 * rate as f64)
    };
    let mut faults = records.journal.faults.iter().filter(|it| ABSENCES.contains(&it.fault_kind()));
    faults.find_map(|fault| {
        fault
            .targets
            .iter()
            .copied()
            .find(|node| is_data(records, *node) && missed(fault, *node) > Some(kept as f64))
    })
}
