//! Converts what nodes report about their backups into the types that the checkers use.

use firedrill_checkers::backup::{BackupRecords, LogEntry, Piece, Restore};
use firedrill_checkers::record::Action;
use firedrill_checkers::record::backups::{BackupRecord, CatalogEntry, RestoreRecord};
use firedrill_contract::{BackupEvidence, CatalogEvidence, Op, RestoreEvidence};

/// Adds the logs, backups and restores of one node to the evidence.
pub(super) fn add_exhibits(evidence: &mut BackupRecords, exhibits: Vec<BackupEvidence>) {
    for exhibit in exhibits {
        match exhibit {
            BackupEvidence::Log(entries) => {
                let entry = |(term, op): (u64, Option<Op>)| LogEntry { term, change: op.and_then(change_of) };
                evidence.add_log(entries.into_iter().map(entry).collect());
            }
            BackupEvidence::Backup(backup) => evidence.catalog.push(catalogued(&backup)),
            BackupEvidence::Piece { term, after, last } => evidence.pieces.push(Piece { term, after, last }),
            BackupEvidence::Restore(restore) => evidence.restores.push(shown(restore)),
        }
    }
}

/// Returns the key that an operation changes and the change, or `None` if it writes no key.
fn change_of(op: Op) -> Option<(u32, Action)> {
    match op {
        Op::Append { key, value, .. } => Some((key.0, Action::Append(value))),
        Op::Write { key, value, .. } => Some((key.0, Action::Write(value))),
        Op::Cas { key, from, to } => Some((key.0, Action::Cas { from, to })),
        Op::Remove { key } => Some((key.0, Action::Remove)),
        Op::Read { .. } | Op::ReadAt { .. } | Op::Command { .. } => None,
    }
}

fn catalogued(backup: &CatalogEvidence) -> BackupRecord {
    let listed = CatalogEntry {
        id: backup.id,
        parent: backup.parent,
        start: backup.start,
        stop: backup.stop,
        durable_at: backup.durable_at.unwrap_or(0),
        listed_at: backup.listed_at,
    };
    BackupRecord {
        listed,
        term: backup.term,
        bytes: backup.bytes,
        never_durable: backup.durable_at.is_none(),
    }
}

fn shown(restore: RestoreEvidence) -> RestoreRecord {
    let state = restore.state.map(|state| state.into_iter().map(|(key, values)| (key.0, values)).collect());
    RestoreRecord {
        restore: Restore { backup: restore.backup, target: restore.target, state },
        term: restore.term,
        order: restore.order,
        why: restore.why,
    }
}
