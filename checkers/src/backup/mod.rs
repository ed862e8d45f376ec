//! Checks backups. The checks are pure functions of the writes, the backup catalog and the results of
//! restores.
//!
//! Let `S(x)` be the state after the first `x` entries of the log. Verdicts refer to these rules by number:
//!
//! - B1: A backup restores to `S(stop)`.
//! - B2: A restore to `x` gives `S(x)` inside the promised window, and is refused outside it.
//! - B3: The restored state has every acknowledged write up to its position, and nothing from a branch that
//!   was rolled back.
//! - B4: A chain of backups is complete: all parents are listed and their positions are contiguous.
//! - B5: The archive has no gap inside the window.
//! - B6: A resumed backup equals an uninterrupted one.
//! - B7: Expiry never shrinks the promised window or leaves a delta without its parent.
//! - B8: Nothing is listed before its last byte is durable.

mod run;

pub use crate::record::backups::{
    BackupRecord, BackupRecords, CatalogEntry, LogEntry, Piece, Restore, RestoreRecord, State,
};
pub use run::{Backups, BrokenRule, judge};

use crate::record::Action;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// One entry of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Write {
    /// Its position, from 1.
    pub lsn: u64,
    /// The key that it changes.
    pub key: u32,
    /// How: values and elements are unique.
    pub action: Action,
    /// A client was told that it took effect. Removals bear no value to tell them apart by: of them it is never said.
    pub acknowledged: bool,
    /// It is on the branch that survived.
    pub survived: bool,
}

/// A rule that does not hold, and where.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Broken {
    /// The rule, as `B1`.
    pub rule: &'static str,
    /// The backup.
    pub backup: u32,
    /// What is wrong, in one line.
    pub why: String,
}

fn broken(rule: &'static str, backup: u32, why: String) -> Broken {
    Broken { rule, backup, why }
}

/// `S(upto)`, made from the surviving entries.
pub fn state_at(log: &[Write], upto: u64) -> State {
    let mut state = State::new();
    for write in log.iter().filter(|write| write.survived && write.lsn <= upto) {
        apply(&mut state, write.key, write.action);
    }
    state
}

/// What a change makes of its key.
fn apply(state: &mut State, key: u32, action: Action) {
    let held = state.get(&key).and_then(|values| values.last().copied());
    match action {
        Action::Append(value) => state.entry(key).or_default().push(value),
        Action::Write(value) => drop(state.insert(key, vec![value])),
        Action::Cas { from, to } if from == held => drop(state.insert(key, vec![to])),
        // A log has those that were refused, too.
        Action::Cas { .. } | Action::Read => {}
        Action::Remove => drop(state.remove(&key)),
    }
}

fn values(state: &State) -> BTreeSet<u64> {
    state.values().flatten().copied().collect()
}

/// Values that were there at some position up to `upto`, and are not in `S(upto)`: replaced, or removed.
fn replaced(log: &[Write], upto: u64) -> BTreeSet<u64> {
    let last = values(&state_at(log, upto));
    let written = log.iter().filter(|write| write.survived && write.lsn <= upto);
    written.filter_map(|write| write.action.value()).filter(|value| !last.contains(value)).collect()
}

/// B1 and B2: each restore gives exactly the state of its target, and refuses only outside the promised window.
/// `window` is the last position that the archive reaches.
pub fn restores(log: &[Write], catalog: &[CatalogEntry], window: u64, made: &[Restore]) -> Vec<Broken> {
    let mut wrong = Vec::new();
    for restore in made {
        let Some(backup) = catalog.iter().find(|listed| listed.id == restore.backup) else { continue };
        let rule = if restore.target == backup.stop { "B1" } else { "B2" };
        let promised = (backup.stop..=window.max(backup.stop)).contains(&restore.target);
        match &restore.state {
            None if promised => {
                wrong.push(broken(
                    rule,
                    backup.id,
                    format!("refused position {} that it promises", restore.target),
                ));
            }
            Some(_) if !promised => {
                wrong.push(broken(
                    rule,
                    backup.id,
                    format!("gave position {} outside its window", restore.target),
                ));
            }
            Some(state) if *state != state_at(log, restore.target) => {
                wrong.push(broken(rule, backup.id, difference(state, &state_at(log, restore.target))));
            }
            Some(_) | None => {}
        }
    }
    wrong
}

fn difference(got: &State, wanted: &State) -> String {
    let returned: Vec<&u32> = got.keys().filter(|key| !wanted.contains_key(key)).collect();
    if let Some(first) = returned.first() {
        return format!("{} keys are there that were removed, or never made: {first} is one", returned.len());
    }
    let keys: BTreeSet<u32> = got.keys().chain(wanted.keys()).copied().collect();
    let none = Vec::new();
    let at = keys.into_iter().find(|key| got.get(key).unwrap_or(&none) != wanted.get(key).unwrap_or(&none));
    let Some(key) = at else { return "the states differ in empty keys".to_owned() };
    let got = got.get(&key).unwrap_or(&none);
    let wanted = wanted.get(&key).unwrap_or(&none);
    format!("key {key} has {} elements where {} belong", got.len(), wanted.len())
}

/// B3: the writes that a restore lacks though they were acknowledged by its position and nothing replaced them, and those
/// it has though they were rolled back.
pub fn drift(log: &[Write], restore: &Restore) -> Vec<Broken> {
    let Some(state) = &restore.state else { return Vec::new() };
    let present = values(state);
    let replaced = replaced(log, restore.target);
    let lacks = |value: u64| !present.contains(&value) && !replaced.contains(&value);
    let mut wrong = Vec::new();
    let missing = log
        .iter()
        .filter(|write| write.acknowledged && write.survived && write.lsn <= restore.target)
        .filter(|write| write.action.value().is_some_and(lacks))
        .count();
    if missing > 0 {
        wrong.push(broken("B3", restore.backup, format!("{missing} acknowledged writes are missing")));
    }
    let shown = |write: &Write| write.action.value().is_some_and(|value| present.contains(&value));
    let ghosts = log.iter().filter(|write| !write.survived && shown(write)).count();
    if ghosts > 0 {
        wrong.push(broken("B3", restore.backup, format!("{ghosts} writes of a branch that was rolled back")));
    }
    wrong
}

/// B4: every parent is listed, and each delta begins where its parent's promise ends or before.
pub fn chains(catalog: &[CatalogEntry]) -> Vec<Broken> {
    let mut wrong = Vec::new();
    for listed in catalog {
        let Some(parent) = listed.parent else { continue };
        match catalog.iter().find(|other| other.id == parent) {
            None => wrong.push(broken("B4", listed.id, format!("its parent {parent} is not listed"))),
            Some(parent) if parent.stop > listed.stop => {
                wrong.push(broken("B4", listed.id, format!("it ends before its parent {}", parent.id)));
            }
            Some(_) => {}
        }
    }
    wrong
}

/// B5: archived pieces, as (position before the first entry, position of the last), leave no gap from `from` to `to`.
/// The first gap, if there is one.
pub fn archive_gap(pieces: &[(u64, u64)], from: u64, to: u64) -> Option<(u64, u64)> {
    let mut sorted = pieces.to_vec();
    sorted.sort_unstable();
    let mut reached = from;
    for (after, last) in sorted {
        if reached >= to {
            break;
        }
        if after > reached {
            return Some((reached, after.min(to)));
        }
        reached = reached.max(last);
    }
    (reached < to).then_some((reached, to))
}

/// B6: the state of a resumed backup against that of one that was never interrupted, for the same position.
pub fn resumed(id: u32, resumed: &State, uninterrupted: &State) -> Option<Broken> {
    (resumed != uninterrupted).then(|| broken("B6", id, difference(resumed, uninterrupted)))
}

/// B7: after an expiry, what is listed is closed, and the oldest position that was promised to be kept is covered.
pub fn expiry(before: &[CatalogEntry], after: &[CatalogEntry], keep_from: u64) -> Vec<Broken> {
    let mut wrong = chains(after);
    wrong.iter_mut().for_each(|broken| broken.rule = "B7");
    let covers = |catalog: &[CatalogEntry]| catalog.iter().any(|listed| listed.stop <= keep_from);
    if covers(before) && !covers(after) {
        let why = format!("no backup at or before position {keep_from} is left");
        wrong.push(broken("B7", after.first().map_or(0, |listed| listed.id), why));
    }
    wrong
}

/// B8: nothing is listed before it is durable.
pub fn listings(catalog: &[CatalogEntry]) -> Vec<Broken> {
    catalog
        .iter()
        .filter(|listed| listed.listed_at < listed.durable_at)
        .map(|listed| {
            let why = format!("listed at {}, durable at {}", listed.listed_at, listed.durable_at);
            broken("B8", listed.id, why)
        })
        .collect()
}

/// What a disaster at position `failed_at` would cost with these backups: entries and bytes behind the newest position
/// that can be restored.
pub fn exposure(log: &[Write], restorable: u64, bytes_each: u64) -> (u64, u64) {
    let lost =
        log.iter().filter(|write| write.acknowledged && write.survived && write.lsn > restorable).count()
            as u64;
    (lost, lost * bytes_each)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(count: u64) -> Vec<Write> {
        (1..=count)
            .map(|lsn| Write {
                lsn,
                key: (lsn % 3) as u32,
                action: Action::Append(100 + lsn),
                acknowledged: true,
                survived: true,
            })
            .collect()
    }

    fn listed(id: u32, parent: Option<u32>, stop: u64) -> CatalogEntry {
        CatalogEntry {
            id,
            parent,
            start: stop - 1,
            stop,
            durable_at: u64::from(id) * 10,
            listed_at: u64::from(id) * 10 + 1,
        }
    }

    fn restore(log: &[Write], backup: u32, target: u64) -> Restore {
        Restore { backup, target, state: Some(state_at(log, target)) }
    }

    #[test]
    fn good_restores_hold_and_each_planted_fault_is_named() {
        let log = log(30);
        let catalog = [listed(1, None, 10), listed(2, Some(1), 20)];
        let good = [restore(&log, 1, 10), restore(&log, 2, 20), restore(&log, 1, 25)];
        assert_eq!(restores(&log, &catalog, 30, &good), []);
        let mut short = restore(&log, 1, 10);
        short.state.as_mut().and_then(|state| state.get_mut(&1)).expect("key 1").pop();
        let refused = Restore { state: None, ..restore(&log, 1, 25) };
        let beyond = restore(&log, 2, 31);
        let rules: Vec<_> = restores(&log, &catalog, 30, &[short, refused, beyond])
            .into_iter()
            .map(|b| (b.rule, b.backup))
            .collect();
        assert_eq!(rules, [("B1", 1), ("B2", 1), ("B2", 2)]);
    }

    #[test]
    fn drift_counts_missing_acknowledged_writes_and_writes_that_were_rolled_back() {
        let mut log = log(10);
        let early = Restore { target: 10, ..restore(&log, 1, 7) };
        assert_eq!(drift(&log, &early)[0].why, "3 acknowledged writes are missing");
        assert_eq!(drift(&log, &restore(&log, 1, 10)), []);
        let with_ghost = restore(&log, 1, 10);
        log[9].survived = false;
        assert_eq!(drift(&log, &with_ghost)[0].why, "1 writes of a branch that was rolled back");
        log[8].acknowledged = false;
        assert_eq!(drift(&log, &restore(&log, 1, 8)).len(), 0, "unknown outcomes are nobody's loss");
    }

    #[test]
    fn a_value_that_was_replaced_is_no_loss_and_a_key_that_was_removed_must_stay_away() {
        let write = |(at, (key, action)): (usize, &(u32, Action))| Write {
            lsn: at as u64 + 1,
            key: *key,
            action: *action,
            acknowledged: *action != Action::Remove,
            survived: true,
        };
        let changes = [
            (1, Action::Write(101)),
            (2, Action::Write(102)),
            (1, Action::Write(103)),
            (2, Action::Remove),
            (1, Action::Cas { from: Some(101), to: 105 }),
            (3, Action::Cas { from: None, to: 106 }),
        ];
        let log: Vec<Write> = changes.iter().enumerate().map(write).collect();
        let right =
            Restore { backup: 1, target: 6, state: Some(State::from([(1, vec![103]), (3, vec![106])])) };
        let judged = |restore: &Restore| {
            let mut wrong = restores(&log, &[listed(1, None, 6)], 6, std::slice::from_ref(restore));
            wrong.extend(drift(&log, restore));
            wrong.into_iter().map(|broken| (broken.rule, broken.why)).collect::<Vec<_>>()
        };
        assert_eq!(judged(&right), []);
        let with = |key, value| {
            let mut state = right.state.clone().expect("it has one");
            state.insert(key, vec![value]);
            judged(&Restore { state: Some(state), ..right.clone() })
        };
        let returned = "1 keys are there that were removed, or never made: 2 is one";
        assert_eq!(with(2, 102), [("B1", returned.to_owned())], "without its tombstone it came back");
        let stale = with(1, 101);
        assert_eq!(stale.iter().map(|broken| broken.0).collect::<Vec<_>>(), ["B1", "B3"], "{stale:?}");
    }

    #[test]
    fn a_missing_parent_an_early_listing_and_an_orphaning_expiry_are_found() {
        let whole = vec![listed(1, None, 10), listed(2, Some(1), 20), listed(3, Some(2), 30)];
        assert_eq!((chains(&whole), listings(&whole)), (vec![], vec![]));
        assert_eq!(chains(&whole[1..])[0].rule, "B4");
        let mut early = whole.clone();
        early[2].listed_at = 29;
        assert_eq!(listings(&early)[0].backup, 3);
        assert_eq!(expiry(&whole, &whole, 15), []);
        let orphaned = expiry(&whole, &whole[1..], 15);
        assert_eq!(orphaned.iter().map(|b| b.rule).collect::<Vec<_>>(), ["B7", "B7"]);
    }

    #[test]
    fn the_first_gap_of_an_archive_is_found_wherever_pieces_overlap() {
        assert_eq!(archive_gap(&[(0, 10), (5, 20), (20, 30)], 0, 30), None);
        assert_eq!(archive_gap(&[(20, 30), (0, 10)], 0, 30), Some((10, 20)));
        assert_eq!(archive_gap(&[(0, 10)], 0, 30), Some((10, 30)));
        assert_eq!(archive_gap(&[], 5, 5), None);
    }

    #[test]
    fn a_resumed_backup_that_misses_an_element_is_not_equal() {
        let log = log(9);
        let whole = state_at(&log, 9);
        assert_eq!(resumed(1, &whole, &whole), None);
        assert_eq!(resumed(1, &state_at(&log, 8), &whole).map(|b| b.rule), Some("B6"));
    }

    #[test]
    fn exposure_is_what_lies_behind_the_newest_restorable_position() {
        assert_eq!(exposure(&log(10), 7, 64), (3, 192));
    }
}
