//! Models the disk of one process: what was written, which part of it is durable, and what survives a crash.

use crate::world::{DiskFault, FaultId};
use firedrill_contract::{DiskError, DiskImage, Random, System, Token};
use rand_chacha::ChaCha8Rng;

/// One file. `content` is what the process reads back, and `durable` is what is certain to survive a power
/// loss.
#[derive(Clone)]
struct File<R> {
    content: Vec<R>,
    durable: Durable<R>,
    /// The number of replacements and truncations so far. A sync covers only the content of its own
    /// generation.
    generation: u64,
    refused_append: bool,
    /// The records that a failed sync dropped. They stay readable until power is lost.
    dropped: Vec<std::ops::Range<usize>>,
    /// Whether the sync of a replacement failed, so that only the old content is on the device.
    replacement_dropped: bool,
}

/// The durable part of a file.
#[derive(Clone)]
enum Durable<R> {
    /// This many records at the start of the current content are durable.
    Prefix(usize),
    /// The durable content is stored separately, for example because the file was replaced or truncated after
    /// the sync.
    Apart(Vec<R>),
}

/// A sync that has started but not completed.
#[derive(Clone)]
struct Pending<R> {
    token: Token,
    file: &'static str,
    snapshot: Snapshot<R>,
}

#[derive(Clone)]
enum Snapshot<R> {
    Prefix { generation: u64, records: usize },
    Whole(Vec<R>),
}

/// The disk of one process.
#[derive(Clone)]
pub(super) struct Disk<S: System> {
    /// The files, sorted by name. There are only a few, so a vector is faster than a map.
    files: Vec<(&'static str, File<S::Record>)>,
    pending: Vec<Pending<S::Record>>,
    faults: Vec<(FaultId, DiskFault)>,
    wipes: u32,
}

/// The outcome of a sync, which is decided when the sync begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SyncFate {
    /// The sync completes after the usual latency plus `extra` microseconds.
    Ends { extra: u64, result: Result<(), DiskError> },
    /// The sync completes only when the fault is healed.
    Stuck,
}

impl<S: System> Disk<S> {
    pub(super) fn new() -> Self {
        Disk { files: Vec::new(), pending: Vec::new(), faults: Vec::new(), wipes: 0 }
    }

    pub(super) fn append(&mut self, file: &'static str, record: S::Record) -> Option<FaultId> {
        let full = self.fault(|fault| matches!(fault, DiskFault::Full));
        let file = self.file(file);
        match full {
            Some(_) => file.refused_append = true,
            None => file.content.push(record),
        }
        full
    }

    pub(super) fn truncate(&mut self, name: &'static str, records: usize) {
        self.settle_snapshots(name);
        let file = self.file(name);
        if records < file.content.len() {
            file.set_apart();
            file.content.truncate(records);
            file.generation += 1;
        }
    }

    pub(super) fn replace(&mut self, name: &'static str, record: S::Record) -> Option<FaultId> {
        let full = self.fault(|fault| matches!(fault, DiskFault::Full));
        if full.is_some() {
            self.file(name).refused_append = true;
            return full;
        }
        self.settle_snapshots(name);
        let file = self.file(name);
        file.set_apart();
        file.content.clear();
        file.content.push(record);
        file.generation += 1;
        file.replacement_dropped = false;
        file.dropped.clear();
        None
    }

    /// Starts a sync. Returns its outcome and the faults that affect it.
    pub(super) fn begin_sync(&mut self, name: &'static str, token: Token) -> (SyncFate, Vec<FaultId>) {
        let file = self.file(name);
        let snapshot = if file.content.len() <= 1 {
            Snapshot::Whole(file.content.clone())
        } else {
            Snapshot::Prefix { generation: file.generation, records: file.content.len() }
        };
        let refused = std::mem::take(&mut file.refused_append);
        self.pending.push(Pending { token, file: name, snapshot });
        self.fate(refused)
    }

    fn fate(&mut self, refused_append: bool) -> (SyncFate, Vec<FaultId>) {
        let mut extra = 0;
        let mut result = if refused_append { Err(DiskError::Full) } else { Ok(()) };
        let mut by = Vec::new();
        let mut stuck = false;
        let mut used_up = None;
        for (fault, kind) in &self.faults {
            by.push(*fault);
            match kind {
                DiskFault::Slow(span) => extra += span.as_micros() as u64,
                DiskFault::Stuck => stuck = true,
                DiskFault::Fail { once } => {
                    result = Err(DiskError::Failed);
                    used_up = once.then_some(*fault);
                }
                DiskFault::Full => {
                    by.pop();
                }
            }
        }
        if let Some(fault) = used_up {
            self.faults.retain(|(id, _)| *id != fault);
        }
        (if stuck { SyncFate::Stuck } else { SyncFate::Ends { extra, result } }, by)
    }

    /// Completes a sync, or returns false if it is not pending.
    ///
    /// After a failed sync, the data that it covered never becomes durable. The operating system marks the
    /// pages clean, so no later sync writes them.
    pub(super) fn end_sync(&mut self, token: Token, result: Result<(), DiskError>) -> bool {
        let Some(at) = self.pending.iter().position(|pending| pending.token == token) else { return false };
        let Pending { file: name, snapshot, .. } = self.pending.remove(at);
        let file = self.file(name);
        match (result, snapshot) {
            (Ok(()), Snapshot::Whole(content)) => file.durable = Durable::Apart(content),
            (Ok(()), Snapshot::Prefix { generation, records }) => {
                assert_eq!(generation, file.generation, "snapshots are settled before a file changes");
                file.store_prefix(records);
            }
            (Err(_), Snapshot::Prefix { records, .. }) => file.drop_prefix(records),
            (Err(_), Snapshot::Whole(_)) => file.replacement_dropped = true,
        }
        true
    }

    /// Returns the tokens of all pending syncs, such as those that wait for a stuck device.
    pub(super) fn waiting(&self) -> Vec<Token> {
        self.pending.iter().map(|pending| pending.token).collect()
    }

    /// Forgets the pending syncs of a process that ended. The data that it wrote stays.
    pub(super) fn process_ended(&mut self) {
        self.pending.clear();
    }

    /// Applies a power loss. A random prefix of the unsynced records survives. A partly written record is
    /// lost, because it would fail its checksum. A replacement is atomic, so either the old or the new
    /// content survives.
    pub(super) fn power_lost(&mut self, random: &mut ChaCha8Rng) {
        self.pending.clear();
        for (_, file) in &mut self.files {
            match std::mem::replace(&mut file.durable, Durable::Prefix(0)) {
                Durable::Prefix(records) => {
                    let survivors = random.between(records as u64, file.content.len() as u64) as usize;
                    file.content.truncate(survivors);
                    file.forget_dropped();
                }
                Durable::Apart(old) => {
                    if file.replacement_dropped || !random.chance(1, 2) {
                        file.content = old;
                    }
                }
            }
            file.durable = Durable::Prefix(file.content.len());
            file.dropped.clear();
            file.replacement_dropped = false;
        }
    }

    /// Deletes all files except those in `left`.
    pub(super) fn wipe(&mut self, left: &[&str]) {
        self.files.retain(|(name, _)| left.contains(name));
        self.pending.clear();
        self.wipes += 1;
    }

    /// Returns the files that the process finds when it starts.
    pub(super) fn image(&self) -> DiskImage<S> {
        let files = self.files.iter().map(|(name, file)| (*name, file.content.clone()));
        DiskImage::new(files).after_wipes(self.wipes)
    }

    pub(super) fn inject(&mut self, fault: FaultId, kind: DiskFault) {
        self.faults.push((fault, kind));
    }

    /// Removes a fault. Returns true if it was active and the disk is not stuck any more, so that waiting
    /// syncs can complete.
    pub(super) fn heal(&mut self, fault: FaultId) -> bool {
        let before = self.faults.len();
        self.faults.retain(|(id, _)| *id != fault);
        before != self.faults.len() && self.fault(|kind| matches!(kind, DiskFault::Stuck)).is_none()
    }

    fn fault(&self, wanted: impl Fn(&DiskFault) -> bool) -> Option<FaultId> {
        self.faults.iter().find(|(_, kind)| wanted(kind)).map(|(id, _)| *id)
    }

    fn file(&mut self, name: &'static str) -> &mut File<S::Record> {
        let place = self.files.binary_search_by_key(&name, |(other, _)| other).unwrap_or_else(|place| {
            self.files.insert(place, (name, File::new()));
            place
        });
        &mut self.files[place].1
    }

    /// Gives each pending sync of the file a copy of the records that it covers. This must be called before
    /// the file is replaced or truncated.
    fn settle_snapshots(&mut self, name: &'static str) {
        let Some((_, file)) = self.files.iter().find(|(other, _)| *other == name) else { return };
        for pending in self.pending.iter_mut().filter(|pending| pending.file == name) {
            if let Snapshot::Prefix { records, .. } = pending.snapshot {
                pending.snapshot = Snapshot::Whole(file.content[..records].to_vec());
            }
        }
    }
}

impl<R: Clone> File<R> {
    fn new() -> Self {
        File {
            content: Vec::new(),
            durable: Durable::Prefix(0),
            generation: 0,
            refused_append: false,
            dropped: Vec::new(),
            replacement_dropped: false,
        }
    }

    fn set_apart(&mut self) {
        if let Durable::Prefix(records) = self.durable {
            self.durable = Durable::Apart(self.content[..records].to_vec());
        }
    }

    fn store_prefix(&mut self, records: usize) {
        match &mut self.durable {
            Durable::Prefix(durable) => *durable = records.max(*durable),
            Durable::Apart(_) => self.durable = Durable::Prefix(records),
        }
    }

    fn drop_prefix(&mut self, records: usize) {
        let stored = match self.durable {
            Durable::Prefix(stored) => stored,
            Durable::Apart(_) => return self.replacement_dropped = true,
        };
        self.dropped.push(stored..records);
        self.durable = Durable::Prefix(records.max(stored));
    }

    fn forget_dropped(&mut self) {
        let dropped = std::mem::take(&mut self.dropped);
        let mut at = 0;
        self.content.retain(|_| {
            let keep = !dropped.iter().any(|range| range.contains(&at));
            at += 1;
            keep
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::tests::Toy;
    use firedrill_contract::stream;

    fn disk_with(records: &[u32], synced: usize) -> Disk<Toy> {
        let mut disk = Disk::new();
        for (i, record) in records.iter().enumerate() {
            disk.append("wal", *record);
            if i + 1 == synced {
                disk.begin_sync("wal", Token(1));
                disk.end_sync(Token(1), Ok(()));
            }
        }
        disk
    }

    #[test]
    fn a_process_crash_keeps_what_was_written() {
        let mut disk = disk_with(&[1, 2, 3], 1);
        disk.process_ended();
        assert_eq!(disk.image().records("wal"), [1, 2, 3]);
    }

    #[test]
    fn a_power_loss_keeps_what_was_synced_and_a_prefix_of_the_rest() {
        let mut seen = std::collections::BTreeSet::new();
        for seed in 0..50 {
            let mut disk = disk_with(&[1, 2, 3, 4], 2);
            disk.power_lost(&mut stream(seed, 0, 0, 0));
            let left = disk.image().records("wal").to_vec();
            assert!(left.starts_with(&[1, 2]), "{left:?}");
            assert!([1, 2, 3, 4].starts_with(&left), "{left:?}");
            seen.insert(left.len());
        }
        assert_eq!(seen.into_iter().collect::<Vec<_>>(), [2, 3, 4]);
    }

    #[test]
    fn an_unsynced_replacement_survives_whole_or_not_at_all() {
        let mut seen = std::collections::BTreeSet::new();
        for seed in 0..50 {
            let mut disk: Disk<Toy> = Disk::new();
            disk.replace("vote", 1);
            disk.begin_sync("vote", Token(1));
            disk.end_sync(Token(1), Ok(()));
            disk.replace("vote", 2);
            disk.power_lost(&mut stream(seed, 0, 0, 0));
            seen.insert(*disk.image().last("vote").expect("the file exists"));
        }
        assert_eq!(seen.into_iter().collect::<Vec<_>>(), [1, 2]);
    }

    #[test]
    fn a_sync_covers_what_was_written_before_it_even_if_the_file_is_replaced_meanwhile() {
        let mut disk: Disk<Toy> = Disk::new();
        disk.replace("vote", 1);
        disk.begin_sync("vote", Token(1));
        disk.replace("vote", 2);
        disk.end_sync(Token(1), Ok(()));
        disk.power_lost(&mut stream(7, 0, 0, 0));
        assert!(matches!(disk.image().last("vote"), Some(1 | 2)));
    }

    #[test]
    fn what_a_failed_sync_should_have_stored_is_gone_after_a_power_loss() {
        for seed in 0..50 {
            let mut disk = disk_with(&[1, 2], 2);
            disk.append("wal", 3);
            disk.begin_sync("wal", Token(2));
            disk.end_sync(Token(2), Err(DiskError::Failed));
            disk.append("wal", 4);
            disk.begin_sync("wal", Token(3));
            disk.end_sync(Token(3), Ok(()));
            assert_eq!(disk.image().records("wal"), [1, 2, 3, 4], "the page cache still shows it");
            disk.power_lost(&mut stream(seed, 0, 0, 0));
            assert_eq!(disk.image().records("wal"), [1, 2, 4]);
        }
    }

    #[test]
    fn a_full_disk_refuses_records_and_says_so_at_the_sync() {
        let mut disk: Disk<Toy> = Disk::new();
        disk.inject(FaultId(1), DiskFault::Full);
        assert_eq!(disk.append("wal", 1), Some(FaultId(1)));
        let (fate, _) = disk.begin_sync("wal", Token(1));
        assert_eq!(fate, SyncFate::Ends { extra: 0, result: Err(DiskError::Full) });
        assert!(disk.image().is_empty());
    }

    #[test]
    fn a_stuck_disk_holds_syncs_until_it_is_healed() {
        let mut disk = disk_with(&[1], 0);
        disk.inject(FaultId(1), DiskFault::Stuck);
        assert_eq!(disk.begin_sync("wal", Token(5)).0, SyncFate::Stuck);
        assert!(disk.heal(FaultId(1)));
        assert_eq!(disk.waiting(), [Token(5)]);
    }
}
