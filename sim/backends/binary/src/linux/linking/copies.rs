//! Keeps the loaded copies, and decides which programs get one.
//!
//! A world shares its copies with the worlds that continue its snapshots. They all belong to one thread and use the same shared
//! page. The copies are killed when the last of these worlds ends.

use super::recording::Recording;
use crate::guest::Tracee;
use crate::guest::loader::Plan;
use std::collections::BTreeMap;
use std::rc::Rc;

const COPIES_MAX: usize = 64;
/// No further copy is made once the copies and their recordings hold this much memory.
const BYTES_MAX: u64 = 16 << 20;
/// A program gets a copy at this start. Most programs that start only twice are servers, for which a copy would be wasted.
const RECORDED_START: u32 = 3;
/// A copy gives way to a new one only after this many starts of other programs. Otherwise the health checks of a large deployment
/// would replace each other's copies before any was used.
const IDLE_STARTS: u64 = 500;
/// The counts of starts begin again when this many programs have one.
const COUNTS_MAX: usize = 1_024;

/// Names the starts that can probably share a copy. Only the replay proves that they can.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key(pub(super) u64);

#[derive(Default)]
pub struct LoadedCopies {
    copies: BTreeMap<Key, LoadedCopy>,
    starts: u64,
}

/// How often each program has started without a copy. Each run counts for itself, because a server that every drill restarts once
/// is not worth a copy.
#[derive(Clone, Default)]
pub struct StartCounts(BTreeMap<Key, u32>);

struct LoadedCopy {
    /// It never runs, and is only forked.
    process: Tracee,
    recording: Rc<Recording>,
    bytes: u64,
    /// The value of [`LoadedCopies::starts`] at its last use.
    used_at: u64,
}

/// How a program starts.
pub(super) enum Choice {
    Load,
    Record,
    Fork(Box<Tracee>, Rc<Recording>),
}

impl StartCounts {
    /// Counts a start, and returns whether it should be recorded. The count then begins again.
    fn is_due(&mut self, key: Key) -> bool {
        if self.0.len() >= COUNTS_MAX {
            self.0.clear();
        }
        let count = self.0.entry(key).or_default();
        *count = (*count + 1) % RECORDED_START;
        *count == 0
    }
}

impl LoadedCopies {
    /// Counts a start of a program, and chooses how it gets its process.
    pub(super) fn choose(&mut self, key: Key, plan: &Plan, counts: &mut StartCounts) -> Choice {
        self.starts += 1;
        if let Some(copy) = self.copies.get_mut(&key)
            && copy.recording.answers[0].changes.starts_with(&plan.changes)
        {
            copy.used_at = self.starts;
            return Choice::Fork(Box::new(copy.process.clone()), copy.recording.clone());
        }
        if counts.is_due(key) && self.make_room() { Choice::Record } else { Choice::Load }
    }

    /// Removes idle copies until another one fits, and returns whether it does.
    pub(super) fn make_room(&mut self) -> bool {
        while self.copies.len() >= COPIES_MAX
            || self.copies.values().map(|it| it.bytes).sum::<u64>() >= BYTES_MAX
        {
            match self.copies.iter().map(|(key, copy)| (copy.used_at, *key)).min() {
                Some((used_at, key)) if used_at + IDLE_STARTS <= self.starts => self.remove(key),
                _ => return false,
            }
        }
        true
    }

    pub(super) fn insert(&mut self, key: Key, process: Tracee, recording: Recording) {
        let bytes = process.memory().anonymous_bytes() + recording.bytes();
        self.copies
            .insert(key, LoadedCopy { process, recording: recording.into(), bytes, used_at: self.starts });
    }

    pub(super) fn remove(&mut self, key: Key) {
        self.copies.remove(&key);
    }
}

impl Drop for LoadedCopy {
    fn drop(&mut self) {
        Tracee::kill_process(&[&self.process]);
    }
}
