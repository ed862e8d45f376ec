//! Defines the evidence that a run records about its backups. [`crate::backup`] checks it.

use super::Action;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a run showed of its backups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct BackupRecords {
    /// Logs that data nodes had at some moment, without those that are the beginning of another one.
    pub logs: Vec<Vec<LogEntry>>,
    /// What the store listed at the end.
    pub catalog: Vec<BackupRecord>,
    /// Pieces of the archive at the end.
    pub pieces: Vec<Piece>,
    /// Restores: of every restorable point at the end, and those that were ordered.
    pub restores: Vec<RestoreRecord>,
}

/// One entry of a log; its position is its place, from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogEntry {
    /// Its term.
    pub term: u64,
    /// The key that it changes, and how.
    pub change: Option<(u32, Action)>,
}

/// A catalog entry with the term, size and durability of its backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupRecord {
    /// The entry.
    pub listed: CatalogEntry,
    /// Term of the log's entry at its stop.
    pub term: u64,
    /// Bytes that it stored.
    pub bytes: u64,
    /// Something of it never was durable.
    pub never_durable: bool,
}

/// A piece of the archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Piece {
    /// The term it is filed under.
    pub term: u64,
    /// The position before its first entry.
    pub after: u64,
    /// The position of its last entry.
    pub last: u64,
}

/// A restore with its term, the order that requested it, and the reason if it was refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreRecord {
    /// The restore itself.
    pub restore: Restore,
    /// Term of the entry at its target.
    pub term: u64,
    /// The order that it fulfils; 0: a judge's own.
    pub order: u32,
    /// Why it refused.
    pub why: String,
}

/// The parts of a catalog entry that the checkers need.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CatalogEntry {
    /// Its name.
    pub id: u32,
    /// The backup it rests on; `None`: on nothing.
    pub parent: Option<u32>,
    /// Where its copy began.
    pub start: u64,
    /// The position that it promises.
    pub stop: u64,
    /// Sequence number at which its last byte was durable.
    pub durable_at: u64,
    /// Sequence number at which it was listed.
    pub listed_at: u64,
}

/// What a restore gave: keys with their elements in order, a register as a list of one.
pub type State = BTreeMap<u32, Vec<u64>>;

/// One restore.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restore {
    /// From which backup.
    pub backup: u32,
    /// To which position.
    pub target: u64,
    /// What it gave; `None`: it refused.
    pub state: Option<State>,
}
