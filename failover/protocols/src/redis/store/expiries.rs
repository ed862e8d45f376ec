//! This module tracks when keys expire.
//!
//! An expired key is hidden from every reader, but only a primary deletes it and replicates the deletion. Replicas
//! never delete keys on their own, because clock differences would make their data diverge.

use crate::contract::WallTime;
use crate::redis::wire::values::Key;
use alloc::collections::{BTreeMap, BTreeSet};

/// The keys that expire.
#[derive(Clone, Debug, Default)]
pub(super) struct Expiries {
    times: BTreeMap<Key, WallTime>,
    /// The keys of `times`, in the order in which they expire.
    queue: BTreeSet<(WallTime, Key)>,
}

impl Expiries {
    pub(super) fn len(&self) -> usize {
        self.times.len()
    }

    pub(super) fn of(&self, key: &Key) -> Option<WallTime> {
        // Most data sets have none.
        if self.times.is_empty() { None } else { self.times.get(key).copied() }
    }

    /// Lets a key expire then, or never.
    pub(super) fn set(&mut self, key: &Key, at: Option<WallTime>) {
        if self.times.is_empty() && at.is_none() {
            return;
        }
        let before = match at {
            Some(at) => self.times.insert(key.clone(), at),
            None => self.times.remove(key),
        };
        if let Some(before) = before {
            self.queue.remove(&(before, key.clone()));
        }
        self.queue.extend(at.map(|at| (at, key.clone())));
    }

    pub(super) fn is_over(&self, key: &Key, now: WallTime) -> bool {
        self.of(key).is_some_and(|at| at <= now)
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &Key> {
        self.times.keys()
    }

    /// The first to expire.
    pub(super) fn first(&self) -> Option<&Key> {
        self.queue.first().map(|(_, key)| key)
    }

    /// Returns the keys that have expired.
    pub(super) fn over(&self, now: WallTime) -> impl Iterator<Item = &Key> {
        self.queue.iter().take_while(move |(at, _)| *at <= now).map(|(_, key)| key)
    }
}
