//! Advisory file locks, of both `flock` and `fcntl`.

use super::InodeId;
use crate::linux::{FileId, ProcessId};
use firedrill_contract::terms::CompactSort;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum LockOwner {
    /// A lock of `flock`, which belongs to an open file and never conflicts with the other kinds.
    Whole(FileId),
    /// A POSIX record lock.
    Process(ProcessId),
    /// An open file description lock.
    File(FileId),
}

#[derive(Clone, Copy)]
pub struct Lock {
    pub inode: InodeId,
    pub owner: LockOwner,
    pub start: u64,
    pub end: u64,
    pub is_exclusive: bool,
}

#[derive(Clone, Default)]
pub struct Locks(Vec<Lock>);

impl Lock {
    fn overlaps(&self, other: &Lock) -> bool {
        let is_whole = |lock: &Lock| matches!(lock.owner, LockOwner::Whole(_));
        self.inode == other.inode
            && is_whole(self) == is_whole(other)
            && self.start < other.end
            && other.start < self.end
    }
}

impl Locks {
    /// A lock of another owner that stands in the way.
    pub fn conflict(&self, wanted: &Lock) -> Option<Lock> {
        let excludes =
            |held: &&Lock| held.owner != wanted.owner && (held.is_exclusive || wanted.is_exclusive);
        self.0.iter().filter(excludes).find(|held| held.overlaps(wanted)).copied()
    }

    pub fn lock(&mut self, wanted: Lock) {
        self.replace(&wanted, Some(wanted));
    }

    /// Removes a range from its owner's locks.
    pub fn unlock(&mut self, range: &Lock) {
        self.replace(range, None);
    }

    /// As on Linux, an owner's locks on a file stay together, sorted and merged. That decides which of them a query reports.
    fn replace(&mut self, range: &Lock, new: Option<Lock>) {
        let is_own = |held: &Lock| held.owner == range.owner && held.inode == range.inode;
        let place = self.0.iter().position(is_own).unwrap_or(self.0.len());
        let rests = self.0.extract_if(.., |held| is_own(held)).flat_map(|held| {
            [
                Lock { end: held.end.min(range.start), ..held },
                Lock { start: held.start.max(range.end), ..held },
            ]
        });
        let mut own: Vec<Lock> = rests.filter(|rest| rest.start < rest.end).chain(new).collect();
        own.compact_sort_by_key(|lock| lock.start);
        own.dedup_by(|next, lock| {
            let continues = lock.end == next.start && lock.is_exclusive == next.is_exclusive;
            lock.end = if continues { next.end } else { lock.end };
            continues
        });
        self.0.splice(place..place, own);
    }

    /// Removes an owner's locks on a file, and returns whether it had any.
    pub fn release(&mut self, inode: InodeId, owner: LockOwner) -> bool {
        self.0.extract_if(.., |held| held.inode == inode && held.owner == owner).count() > 0
    }
}
