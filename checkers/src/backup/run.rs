//! Applies the backup rules to the evidence that the simulator collected in one run, and computes how much
//! data a disaster would have lost.

use super::{
    BackupRecords, Broken, CatalogEntry, LogEntry, RestoreRecord, Write, archive_gap, broken, chains,
    difference, drift, replaced, state_at, values,
};
use crate::record::{Action, Fact, Outcome, Purpose, Records, Returned, SimTime};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

impl BackupRecords {
    /// Adds a log, unless it is known. A log that goes on from a known one takes its place.
    pub fn add_log(&mut self, log: Vec<LogEntry>) {
        if self.logs.iter().any(|known| known.starts_with(&log)) {
            return;
        }
        self.logs.retain(|known| !log.starts_with(known));
        self.logs.push(log);
    }

    /// The log that has an entry of this term at this position: terms and positions name one history (Raft paper,
    /// section 5.3, the log matching property).
    fn log_with(&self, term: u64, position: u64) -> Option<&Vec<LogEntry>> {
        let at = position.checked_sub(1)? as usize;
        self.logs.iter().find(|log| log.get(at).is_some_and(|entry| entry.term == term))
    }

    /// The restore whose state a log begins with. Other logs begin with the start of a term.
    fn origin(&self, log: &[LogEntry]) -> Option<&RestoreRecord> {
        let brought = log.iter().take_while(|entry| entry.change.is_some()).count();
        let state = state_at(&Acknowledged::default().writes(log), brought as u64);
        let gave = |shown: &&RestoreRecord| shown.order > 0 && shown.restore.state.as_ref() == Some(&state);
        if brought > 0 { self.restores.iter().find(gave) } else { None }
    }

    /// The log of the newest history.
    fn newest_log(&self) -> Option<&Vec<LogEntry>> {
        self.logs.iter().max_by_key(|log| (log.last().map(|entry| entry.term), log.len()))
    }
}

/// What the judges say of a run's backups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Backups {
    /// Rules that do not hold; at most twenty are kept.
    pub broken: Vec<BrokenRule>,
    /// How many in all.
    pub broken_total: u64,
    /// Backups that are listed at the end.
    pub listed: u64,
    /// Points (backups, and positions of the archive behind them) that a restore gave.
    pub restorable: u64,
    /// Points that it refused.
    pub refused: u64,
    /// Bytes that the listed backups stored.
    pub bytes: u64,
    /// Restores that were ordered and gave a state.
    pub restored: u64,
    /// Longest time from the order to the restored and proved state.
    pub restore_rto_ms: Option<f64>,
    /// Most acknowledged writes that a restored state lacks, of those acknowledged when it looked into the store.
    pub restore_rpo_writes: Option<u64>,
    /// Their payload.
    pub restore_rpo_bytes: Option<u64>,
    /// Lowest level that a restore was proved to: 2 restored, 3 compared with the source's digest.
    pub restore_level: Option<u64>,
    /// Acknowledged writes that a disaster at the end would cost.
    pub disaster_writes: Option<u64>,
    /// Their payload.
    pub disaster_bytes: Option<u64>,
    /// The same as `restore_rpo_writes`, which counts the workload's writes, for the writes of the probes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore_rpo_probe_writes: Option<u64>,
    /// The same as `disaster_writes`, which counts the workload's writes, for the writes of the probes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disaster_probe_writes: Option<u64>,
}

/// A broken rule, as it is kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokenRule {
    /// The rule, as `B1`.
    pub rule: String,
    /// The backup.
    pub backup: u32,
    /// What is wrong.
    pub why: String,
}

impl std::fmt::Display for BrokenRule {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}, backup {}: {}", self.rule, self.backup, self.why)
    }
}

impl From<&Broken> for BrokenRule {
    fn from(broken: &Broken) -> Self {
        BrokenRule { rule: broken.rule.to_owned(), backup: broken.backup, why: broken.why.clone() }
    }
}

/// Broken rules that are kept of one run.
const KEPT: usize = 20;

/// Judges the backups of a run; `None`: it has none.
pub fn judge(records: &Records) -> Option<Backups> {
    let evidence = records.backups.as_ref()?;
    let acknowledged = Acknowledged::of(records, |_| true);
    let mut wrong = chains(&listed_of(evidence));
    wrong.extend(listings(evidence));
    wrong.extend(gaps(evidence));
    let mut measured = Backups { listed: evidence.catalog.len() as u64, ..Backups::default() };
    measured.bytes = evidence.catalog.iter().map(|entry| entry.bytes).sum();
    for shown in evidence.restores.iter().filter(|shown| shown.order == 0) {
        match &shown.restore.state {
            Some(_) => measured.restorable += 1,
            None => measured.refused += 1,
        }
    }
    for shown in &evidence.restores {
        wrong.extend(compare(evidence, &acknowledged, shown));
    }
    wrong.extend(moments(records, evidence));
    measured.broken_total = wrong.len() as u64;
    measured.broken = wrong.iter().take(KEPT).map(BrokenRule::from).collect();
    orders(records, evidence, &mut measured);
    Some(measured)
}

fn listed_of(evidence: &BackupRecords) -> Vec<CatalogEntry> {
    evidence.catalog.iter().map(|entry| entry.listed.clone()).collect()
}

/// B8, also where something was never durable at all.
fn listings(evidence: &BackupRecords) -> Vec<Broken> {
    let mut wrong = super::listings(&listed_of(evidence));
    let never = evidence.catalog.iter().filter(|entry| entry.never_durable);
    wrong.extend(never.map(|entry| {
        broken("B8", entry.listed.id, "listed, and something of it never was durable".to_owned())
    }));
    wrong
}

/// B5 for the newest history, from its oldest backup on. Pieces of a history that a restore has replaced do not count.
fn gaps(evidence: &BackupRecords) -> Vec<Broken> {
    let first_term = evidence.newest_log().and_then(|log| log.first()).map_or(0, |entry| entry.term);
    let of_history = |term: u64| term >= first_term;
    let pieces: Vec<(u64, u64)> =
        evidence.pieces.iter().filter(|p| of_history(p.term)).map(|p| (p.after, p.last)).collect();
    let from =
        evidence.catalog.iter().filter(|entry| of_history(entry.term)).map(|entry| entry.listed.stop).min();
    let to = pieces.iter().map(|(_, last)| *last).max();
    let (Some(from), Some(to)) = (from, to) else { return Vec::new() };
    let gap = archive_gap(&pieces, from, to.max(from));
    gap.map(|(from, to)| broken("B5", 0, format!("the archive has nothing from {from} to {to}")))
        .into_iter()
        .collect()
}

/// B1 to B3 for one restore that gave a state.
fn compare(evidence: &BackupRecords, acknowledged: &Acknowledged, shown: &RestoreRecord) -> Vec<Broken> {
    let (Some(state), target) = (&shown.restore.state, shown.restore.target) else { return Vec::new() };
    let backup = shown.restore.backup;
    if target == 0 && state.values().all(Vec::is_empty) {
        return Vec::new();
    }
    let Some(log) = evidence.log_with(shown.term, target) else {
        let why = format!("its position {target} of term {} is in no node's log", shown.term);
        return vec![broken("B3", backup, why)];
    };
    let writes = acknowledged.writes(log);
    let at_stop =
        evidence.catalog.iter().any(|entry| entry.listed.id == backup && entry.listed.stop == target);
    let mut wrong = drift(&writes, &shown.restore);
    let right = state_at(&writes, target);
    if wrong.is_empty() && *state != right {
        wrong.push(broken(if at_stop { "B1" } else { "B2" }, backup, difference(state, &right)));
    }
    wrong
}

/// What clients were told.
#[derive(Default)]
struct Acknowledged {
    /// By value: when, and its payload.
    by_value: BTreeMap<u64, (SimTime, u64)>,
    /// Removals of each key: when.
    removals: BTreeMap<u32, Vec<SimTime>>,
}

impl Acknowledged {
    fn of(records: &Records, counts: impl Fn(Purpose) -> bool) -> Self {
        let mut told = Acknowledged::default();
        for op in records.history.operations.iter().filter(|op| counts(op.purpose)) {
            let refused = matches!(op.outcome, Outcome::Ok(Returned::Mismatch(_)));
            if refused || !op.outcome.is_ok() {
                continue;
            }
            let Some(at) = op.completed else { continue };
            if let Some(value) = op.action.value() {
                told.by_value.insert(value, (at.at, u64::from(op.bytes)));
            } else if op.action == Action::Remove {
                told.removals.entry(op.key.0).or_default().push(at.at);
            }
        }
        told
    }

    fn writes(&self, log: &[LogEntry]) -> Vec<Write> {
        let write = |(at, entry): (usize, &LogEntry)| {
            let (key, action) = entry.change?;
            let acknowledged = action.value().is_some_and(|value| self.by_value.contains_key(&value));
            Some(Write { lsn: at as u64 + 1, key, action, acknowledged, survived: true })
        };
        log.iter().enumerate().filter_map(write).collect()
    }

    /// Writes acknowledged until `upto` that a restored state lacks, and their payload. What was replaced or removed on the
    /// way to it is not lacking.
    fn missing(&self, evidence: &BackupRecords, shown: &RestoreRecord, upto: SimTime) -> (u64, u64) {
        let Some(state) = &shown.restore.state else { return (0, 0) };
        let past = Past::of(evidence, shown);
        let present = values(state);
        let there = |value: &u64| present.contains(value) || past.replaced.contains(value);
        let lost = self.by_value.iter().filter(|(value, (at, _))| *at <= upto && !there(value));
        let (writes, bytes) =
            lost.fold((0, 0), |(writes, bytes), (_, (_, payload))| (writes + 1, bytes + payload));
        let removals = self.removals.iter().map(|(key, told)| {
            let told = told.iter().filter(|at| **at <= upto).count() as u64;
            told.saturating_sub(past.removals.get(key).copied().unwrap_or(0))
        });
        (writes + removals.sum::<u64>(), bytes)
    }
}

/// What happened on the way to a restored state.
#[derive(Default)]
struct Past {
    /// Values that were there and had gone again.
    replaced: BTreeSet<u64>,
    /// Removals of each key.
    removals: BTreeMap<u32, u64>,
}

impl Past {
    /// The log up to the state; and if that log began with a restored state, the past of that one.
    fn of(evidence: &BackupRecords, shown: &RestoreRecord) -> Self {
        let mut past = Past::default();
        let mut at = Some(shown);
        while let Some(RestoreRecord { restore, term, .. }) = at {
            let Some(log) = evidence.log_with(*term, restore.target) else { break };
            past.replaced.extend(replaced(&Acknowledged::default().writes(log), restore.target));
            for (key, action) in log[..restore.target as usize].iter().filter_map(|entry| entry.change) {
                *past.removals.entry(key).or_default() += u64::from(action == Action::Remove);
            }
            at = evidence.origin(log).filter(|origin| origin.term < *term);
        }
        past
    }
}

/// B2 for restores to a time or to a named point, without believing the stamps of the log: what clients were told before
/// that moment is in the state, if it is in the history at all, and nothing is that was only asked for later.
fn moments(records: &Records, evidence: &BackupRecords) -> Vec<Broken> {
    let mut wrong = Vec::new();
    for (order, moment) in moments_asked_for(records) {
        let Some(shown) = evidence.restores.iter().find(|shown| shown.order == order) else { continue };
        let (Some(state), Some(log)) =
            (&shown.restore.state, evidence.log_with(shown.term, shown.restore.target))
        else {
            continue;
        };
        let writes = Acknowledged::default().writes(log);
        let present = values(state);
        let replaced = replaced(&writes, shown.restore.target);
        let in_history: BTreeSet<u64> = writes.iter().filter_map(|write| write.action.value()).collect();
        let mut lacks = 0;
        let mut has = 0;
        for op in &records.history.operations {
            let Some(value) = op.action.value() else { continue };
            let told = op.outcome.is_ok() && op.completed.is_some_and(|done| done.at < moment);
            let there = present.contains(&value) || replaced.contains(&value);
            lacks += u64::from(told && in_history.contains(&value) && !there);
            has += u64::from(op.invoked.at > moment && present.contains(&value));
        }
        if lacks + has > 0 {
            let why = format!(
                "restored to {:.3} s: {lacks} writes acknowledged before it are missing, {has} asked for after it are there",
                moment.0 as f64 / 1e6
            );
            wrong.push(broken("B2", shown.restore.backup, why));
        }
    }
    wrong
}

/// By order: the moment that it asks for.
fn moments_asked_for(records: &Records) -> BTreeMap<u32, SimTime> {
    let mut asked = BTreeMap::new();
    let mut points = BTreeMap::new();
    let mut order = 0;
    for observation in &records.observations {
        let Fact::Gauge { name, value } = &observation.fact else { continue };
        let at = observation.instant.at;
        let number = *value as u32;
        match name.as_str() {
            "restore_ordered" => order = number,
            "restore_back_ms" => {
                asked.insert(order, SimTime(at.0.saturating_sub(*value as u64 * 1_000)));
            }
            "restore_point" => drop(points.insert(number, at)),
            "restore_to_point" => asked.extend(points.get(&number).map(|at| (order, *at))),
            _ => {}
        }
    }
    asked
}

/// The restores that were ordered, and the disaster that did not come.
fn orders(records: &Records, evidence: &BackupRecords, measured: &mut Backups) {
    let acknowledged = Acknowledged::of(records, |purpose| purpose == Purpose::Workload);
    let probes = Acknowledged::of(records, |purpose| purpose == Purpose::Probe);
    // A restore that found its backup expired reads the list again: what it lacks counts from the last time.
    let mut reads: BTreeMap<u32, SimTime> = BTreeMap::new();
    for observation in &records.observations {
        let Fact::Gauge { name, value } = &observation.fact else { continue };
        match name.as_str() {
            "restore_rto_ms" => {
                measured.restore_rto_ms = Some(measured.restore_rto_ms.unwrap_or(0.0).max(*value));
            }
            "restore_level" => {
                let level = *value as u64;
                measured.restore_level = Some(measured.restore_level.unwrap_or(level).min(level));
            }
            "restore_reads" => drop(reads.insert(*value as u32, observation.instant.at)),
            _ => {}
        }
    }
    for (order, at) in reads {
        let gave = |shown: &&RestoreRecord| shown.order == order && shown.restore.state.is_some();
        let Some(given) = evidence.restores.iter().find(gave) else { continue };
        let (writes, bytes) = acknowledged.missing(evidence, given, at);
        let (probe_writes, _) = probes.missing(evidence, given, at);
        measured.restore_rpo_probe_writes = measured.restore_rpo_probe_writes.max(Some(probe_writes));
        measured.restored += 1;
        measured.restore_rpo_writes = measured.restore_rpo_writes.max(Some(writes));
        measured.restore_rpo_bytes = measured.restore_rpo_bytes.max(Some(bytes));
    }
    let own = evidence.restores.iter().filter(|shown| shown.order == 0 && shown.restore.state.is_some());
    if let Some(newest) = own.max_by_key(|shown| (shown.term, shown.restore.target)) {
        let (writes, bytes) = acknowledged.missing(evidence, newest, records.end);
        measured.disaster_writes = Some(writes);
        measured.disaster_bytes = Some(bytes);
        measured.disaster_probe_writes = Some(probes.missing(evidence, newest, records.end).0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backup::State;
    use crate::record::backups::{BackupRecord, Piece, Restore};
    use crate::record::{Instant, KeyIndex, NodeIndex, Observation, Operation, Shard};

    fn instant(ms: u64) -> Instant {
        Instant { at: SimTime(ms * 1_000), seq: ms }
    }

    fn acknowledged_append(value: u64, ms: u64) -> Operation {
        Operation {
            process: 0,
            client: NodeIndex(0),
            purpose: Purpose::Workload,
            key: KeyIndex(0),
            action: Action::Append(value),
            bytes: 64,
            invoked: instant(ms),
            completed: Some(instant(ms + 1)),
            outcome: Outcome::Ok(Returned::Done),
            answered_by: None,
        }
    }

    fn log(terms: &[u64]) -> Vec<LogEntry> {
        let entry = |(at, term): (usize, &u64)| LogEntry {
            term: *term,
            change: Some((at as u32 % 2, Action::Append(term * 1_000 + at as u64 + 1))),
        };
        terms.iter().enumerate().map(entry).collect()
    }

    fn shown(log: &[LogEntry], term: u64, target: u64) -> RestoreRecord {
        let state = state_at(&Acknowledged::default().writes(log), target);
        let restore = Restore { backup: 1, target, state: Some(state) };
        RestoreRecord { restore, term, order: 0, why: String::new() }
    }

    fn evidence() -> BackupRecords {
        let mut evidence = BackupRecords::default();
        evidence.add_log(log(&[1, 1, 1, 1]));
        evidence.add_log(log(&[1, 1]));
        evidence.add_log(log(&[1, 1, 2, 2, 2]));
        let listed = CatalogEntry { id: 1, parent: None, start: 1, stop: 2, durable_at: 5, listed_at: 6 };
        evidence.catalog.push(BackupRecord { listed, term: 1, bytes: 10, never_durable: false });
        evidence
    }

    #[test]
    fn a_restore_is_compared_with_the_history_that_it_names() {
        let evidence = evidence();
        assert_eq!(evidence.logs.len(), 2, "a beginning of a known log is not another one");
        let nobody = Acknowledged::default();
        let old = shown(&log(&[1, 1, 1, 1]), 1, 4);
        let new = shown(&log(&[1, 1, 2, 2, 2]), 2, 4);
        assert_eq!(compare(&evidence, &nobody, &old), [], "the overruled branch is a history of its own");
        assert_eq!(compare(&evidence, &nobody, &new), []);
        let mixed = RestoreRecord { term: 2, ..old.clone() };
        assert_eq!(compare(&evidence, &nobody, &mixed).len(), 1, "two branches in one state");
        let nowhere = RestoreRecord { term: 3, ..old };
        assert_eq!(compare(&evidence, &nobody, &nowhere)[0].rule, "B3");
    }

    #[test]
    fn a_restore_to_a_moment_is_held_against_what_clients_were_told_by_then() {
        let mut records = Records::default();
        // Two writes before the moment (at 1 s and 2 s), one after it (at 4 s); it is 3 s, asked for at 5 s.
        for (value, ms) in [(1_001, 1_000), (1_002, 2_000), (1_003, 4_000)] {
            records.history.operations.push(acknowledged_append(value, ms));
        }
        for (name, value) in [("restore_ordered", 1.0), ("restore_back_ms", 2_000.0)] {
            let fact = Fact::Gauge { name: name.to_owned(), value };
            let node = NodeIndex(0);
            let shard = Shard(0);
            records.observations.push(Observation { instant: instant(5_000), node, shard, fact });
        }
        let mut evidence = BackupRecords::default();
        evidence.add_log(log(&[1, 1, 1]));
        for (target, wrong) in [(1, 1), (2, 0), (3, 1)] {
            evidence.restores = vec![RestoreRecord { order: 1, ..shown(&log(&[1, 1, 1]), 1, target) }];
            assert_eq!(moments(&records, &evidence).len(), wrong, "up to {target}");
        }
    }

    #[test]
    fn a_restore_to_an_earlier_state_lacks_what_was_set_or_removed_since_and_not_what_was_replaced() {
        let entry = |term, change| LogEntry { term, change };
        let set = |value| Some((7, Action::Write(value)));
        let remove = Some((7, Action::Remove));
        let old = [None, set(1), set(2), remove, set(4), remove].map(|change| entry(1, change)).to_vec();
        // The state with the last value was restored into a cluster that had lost everything, and went on.
        let new = [entry(3, set(4)), entry(4, None), entry(4, set(6)), entry(4, remove)].to_vec();
        let ordered = RestoreRecord { order: 1, ..shown(&old, 1, 5) };
        let evidence = BackupRecords {
            logs: vec![old.clone(), new.clone()],
            restores: vec![ordered],
            ..BackupRecords::default()
        };
        let acknowledged = Acknowledged {
            by_value: [1, 2, 4, 6].into_iter().map(|value| (value, (SimTime(value), 10))).collect(),
            removals: BTreeMap::from([(7, vec![SimTime(3), SimTime(5), SimTime(7)])]),
        };
        let missing = |log: &[LogEntry], term, target, upto| {
            acknowledged.missing(&evidence, &shown(log, term, target), SimTime(upto))
        };
        assert_eq!(missing(&old, 1, 3, 2), (0, 0), "the first value was replaced");
        assert_eq!(missing(&old, 1, 3, 5), (3, 10), "two removals and a value came later");
        assert_eq!(missing(&old, 1, 5, 5), (1, 0), "the last removal");
        assert_eq!(missing(&new, 4, 4, 7), (1, 0), "what the new history began with has a past of its own");
    }

    #[test]
    fn a_missing_acknowledged_write_is_drift_and_a_gap_and_an_early_listing_are_found() {
        let mut evidence = evidence();
        let by_value = BTreeMap::from([(1_002, (SimTime(1), 64))]);
        let acknowledged = Acknowledged { by_value, ..Acknowledged::default() };
        let mut short = shown(&log(&[1, 1]), 1, 2);
        short.restore.state = Some(State::from([(0, vec![1_001])]));
        assert_eq!(compare(&evidence, &acknowledged, &short)[0].why, "1 acknowledged writes are missing");
        let nothing = Restore { state: Some(State::new()), ..short.restore };
        let nothing = RestoreRecord { restore: nothing, ..short };
        let missing = |upto| acknowledged.missing(&evidence, &nothing, SimTime(upto));
        assert_eq!((missing(1), missing(0)), ((1, 64), (0, 0)), "not acknowledged by then");
        evidence.pieces = vec![Piece { term: 1, after: 0, last: 2 }, Piece { term: 2, after: 3, last: 5 }];
        assert_eq!(gaps(&evidence)[0].why, "the archive has nothing from 2 to 3");
        evidence.catalog[0].never_durable = true;
        assert_eq!(listings(&evidence)[0].rule, "B8");
    }
}
