//! Decides what a power loss leaves of a file system. Real programs and servers in Rust share these rules.
//!
//! A [`Volume`] holds no file contents. Those are in each file's [`Cache`], which is what programs read. The volume remembers
//! how to take back each change that the device may not have yet: `file` does that by page, and `names` for folders.
//!
//! In the mode `ext4`, names, lengths and the places of new blocks go through one journal, so they survive in the order in
//! which they changed. Pages that were overwritten survive independently of the journal and of each other. No timer runs:
//! each change has a stamp, and its age says whether Linux would have stored it by now.
//!
//! These things are simplified. A file never shows bytes that were not written to it. Permissions and times are durable at
//! once. A failing device never aborts the journal, so the file system does not become read-only.

mod errors;
mod file;
mod names;
mod page_set;
mod tear;
#[cfg(test)]
mod tests;

pub use crate::world::{Survivors, Tear};
pub use names::Place;
pub use page_set::PageSet;

use super::power_loss::{DiskFaults, surviving_names};
use errors::Errors;
use file::History;
use firedrill_contract::{ChaCha8Rng, Random};
use names::Names;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

pub const PAGE: u64 = 4_096;
/// A device writes this many bytes atomically.
pub const SECTOR: u64 = 512;
/// The range that covers any file.
pub const WHOLE: Range<u64> = 0..u64::MAX;

const SECOND: u64 = 1_000_000_000;
/// ext4 commits a transaction after 5 s, and rounds that timer up to a whole second.
const COMMITTED_WITHIN: u64 = 6 * SECOND;
/// In nanoseconds. Linux looks every 5 s for data that has been dirty for 30 s. New blocks then wait for the next commit.
pub const WRITTEN_WITHIN: u64 = 35 * SECOND + COMMITTED_WITHIN;
/// The records of changes that have become durable are freed at most this often.
const SWEEP_EVERY: u64 = 5 * SECOND;

/// When a change was made, in nanoseconds on the machine's clock. No two changes of a volume have the same stamp.
pub type Stamp = u64;

/// The rules that decide which unsynced changes survive a power loss.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DiskMode {
    /// The disk behaves as ext4 with its default options.
    #[default]
    Ext4,
    /// Only what POSIX promises is safe: a file needs its own sync, and a name needs a sync of its folder.
    Strict,
}

impl DiskMode {
    /// The mode as a scenario names it.
    pub fn name(self) -> &'static str {
        match self {
            DiskMode::Ext4 => "ext4",
            DiskMode::Strict => "strict",
        }
    }
}

/// The present bytes of one file.
pub trait Cache {
    fn length(&self) -> u64;
    /// Returns fewer bytes only at the end of the file.
    fn read(&mut self, offset: u64, limit: usize) -> io::Result<Vec<u8>>;
    fn write(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()>;
    fn resize(&mut self, length: u64) -> io::Result<()>;

    /// Returns an offset up to which the file is known to hold only zeros, from this one on.
    fn end_of_hole(&mut self, offset: u64) -> io::Result<u64> {
        Ok(offset)
    }
}

impl Cache for Vec<u8> {
    fn length(&self) -> u64 {
        self.len() as u64
    }

    fn read(&mut self, offset: u64, limit: usize) -> io::Result<Vec<u8>> {
        let rest = self.get(offset as usize..).unwrap_or_default();
        Ok(rest[..rest.len().min(limit)].to_vec())
    }

    fn write(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let end = offset as usize + bytes.len();
        Vec::resize(self, self.len().max(end), 0);
        self[offset as usize..end].copy_from_slice(bytes);
        Ok(())
    }

    fn resize(&mut self, length: u64) -> io::Result<()> {
        Vec::resize(self, length as usize, 0);
        Ok(())
    }
}

/// What a sync covers.
#[derive(Clone, Debug)]
pub enum Scope {
    /// A range of a file with its inode, as for `fsync` and `O_SYNC`.
    File(u64, Range<u64>),
    /// A range of a file with the metadata that is needed to read it, as for `fdatasync`, `O_DSYNC` and `msync`.
    Data(u64, Range<u64>),
    /// The names in a folder.
    Folder(u64),
    Everything,
}

/// A sync that has begun. It covers only the changes before its start.
#[derive(Clone, Debug)]
#[must_use = "nothing is durable before `Volume::end_sync`"]
pub struct Pending {
    scope: Scope,
    stamp: Stamp,
    /// It waits until the journal has stored the changes up to this one.
    commits: Stamp,
    fails: bool,
}

/// The changes of one file system that a power loss may take back. Callers number its files and folders.
#[derive(Clone, Default)]
pub struct Volume {
    mode: DiskMode,
    files: BTreeMap<u64, History>,
    names: Names,
    errors: Errors,
    now: u64,
    last: Stamp,
    /// The journal has stored the changes up to this one. There is no journal in the mode `strict`.
    committed: Stamp,
    /// Linux has tried to write back the data up to this change because of its age.
    expired: Stamp,
    is_failing: bool,
    /// The file that got the last write.
    last_written: Option<u64>,
    sweeps_at: u64,
}

impl Volume {
    pub fn new(mode: DiskMode) -> Volume {
        Volume { mode, ..Volume::default() }
    }

    pub fn mode(&self) -> DiskMode {
        self.mode
    }

    /// Lets time pass until `now`, in nanoseconds, during which the device has had these faults.
    pub fn advance(&mut self, now: u64, faults: &DiskFaults) {
        self.now = self.now.max(now);
        self.is_failing = faults.is_failing();
        if self.mode != DiskMode::Ext4 || faults.is_stuck() {
            return;
        }
        self.expired = self.now.saturating_sub(WRITTEN_WITHIN);
        if !self.is_failing {
            self.commit(self.now.saturating_sub(COMMITTED_WITHIN));
        }
        if self.now >= self.sweeps_at {
            self.sweeps_at = self.now + SWEEP_EVERY;
            for history in self.files.values_mut() {
                if history.expire(self.expired, self.is_failing) {
                    self.errors.add();
                }
                history.settle(self.committed);
            }
        }
    }

    /// As [`Volume::advance`], but nothing is left for later. It must precede a power loss and each change of the faults.
    pub fn catch_up(&mut self, now: u64, faults: &DiskFaults) {
        self.sweeps_at = 0;
        self.advance(now, faults);
    }

    fn stamp(&mut self) -> Stamp {
        self.last = self.now.max(self.last + 1);
        self.last
    }

    fn commit(&mut self, until: Stamp) {
        self.committed = self.committed.max(until);
        self.names.store_until(self.committed);
    }

    /// A file that the volume has not met yet is durable, and has no holes.
    fn history(&mut self, file: u64, cache: &dyn Cache) -> &mut History {
        self.files.entry(file).or_insert_with(|| History::new(cache.length()))
    }

    /// Notes a new and empty file.
    pub fn create(&mut self, file: u64) {
        let stamp = self.stamp();
        self.files.insert(file, History::created(stamp));
    }

    /// Forgets a file that no power loss can bring back.
    pub fn delete(&mut self, file: u64) {
        self.files.remove(&file);
    }

    pub fn write(&mut self, file: u64, cache: &mut dyn Cache, offset: u64, bytes: &[u8]) -> io::Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        let before = cache.read(offset, bytes.len())?;
        self.note_store(file, cache, offset..offset + bytes.len() as u64, &before);
        self.last_written = Some(file);
        cache.write(offset, bytes)
    }

    /// Notes a change of a range that held the bytes `before`, followed by zeros. The caller changes the cache itself.
    pub fn note_store(&mut self, file: u64, cache: &dyn Cache, range: Range<u64>, before: &[u8]) {
        let stamp = self.stamp();
        let mode = self.mode;
        self.history(file, cache).write(stamp, range, before, mode);
    }

    pub fn resize(&mut self, file: u64, cache: &mut dyn Cache, length: u64) -> io::Result<()> {
        let stamp = self.stamp();
        self.history(file, cache).resize(stamp, cache, length)
    }

    /// Frees the blocks of a range, which then reads as zeros.
    pub fn punch(&mut self, file: u64, cache: &mut dyn Cache, range: Range<u64>) -> io::Result<()> {
        let stamp = self.stamp();
        self.history(file, cache).punch(stamp, cache, range)
    }

    /// Gives a range its blocks, without changing the file's length.
    pub fn allocate(&mut self, file: u64, cache: &dyn Cache, range: Range<u64>) {
        let stamp = self.stamp();
        self.history(file, cache).allocate(stamp, range);
    }

    /// How many bytes can be written at an offset without a new block.
    pub fn room(&mut self, file: u64, cache: &dyn Cache, offset: u64) -> u64 {
        self.history(file, cache).room(offset)
    }

    /// The pages of a file that have a block.
    pub fn allocated(&mut self, file: u64, cache: &dyn Cache) -> &PageSet {
        &self.history(file, cache).allocated
    }

    /// How many blocks a file has, unless the volume has not met it.
    pub fn blocks(&self, file: u64) -> Option<u64> {
        self.files.get(&file).map(|history| history.allocated.count())
    }

    /// Estimates the memory that holds the changes of a file until they are durable.
    pub fn bytes_of_history(&self, file: u64) -> u64 {
        self.files.get(&file).map_or(0, History::bytes)
    }

    /// Sends the dirty pages of a range to the device, whose own cache may still lose them. `fails` says that the device
    /// refuses them although it is not failing all the time.
    pub fn write_back(&mut self, file: u64, range: Range<u64>, fails: bool) {
        // POSIX knows no call that does this, so it promises nothing.
        if self.mode == DiskMode::Ext4 || fails || self.is_failing {
            let stamp = self.stamp();
            self.send(file, range, stamp, fails || self.is_failing);
        }
    }

    fn send(&mut self, file: u64, range: Range<u64>, stamp: Stamp, fails: bool) {
        if self.files.get_mut(&file).is_some_and(|history| history.write_back(stamp, range, fails)) {
            self.errors.add();
        }
    }

    /// Call this before a file gets or loses a name. If it takes the name of another file, ext4 first writes its new blocks
    /// (`auto_da_alloc`), so that a power loss leaves the old or the new content.
    pub fn relink(&mut self, file: u64, cache: &dyn Cache, replaces: bool) {
        if replaces {
            self.place_blocks(file);
        }
        let stamp = self.stamp();
        self.history(file, cache).touch(stamp);
    }

    /// An open file was closed. If the file had been emptied, ext4 now writes its new blocks, as it does for a rename.
    pub fn close(&mut self, file: u64) {
        if self.files.get_mut(&file).is_some_and(History::take_was_emptied) {
            self.place_blocks(file);
        }
    }

    fn place_blocks(&mut self, file: u64) {
        if self.mode == DiskMode::Ext4 && self.files.get(&file).is_some_and(History::has_delayed_blocks) {
            self.write_back(file, WHOLE, false);
        }
    }

    /// Notes one atomic change of names. The caller keeps the means to take it back under the returned stamp, until that
    /// comes out of [`Volume::take_stored_names`] or [`Volume::lose_power`].
    pub fn change_names(&mut self, places: Vec<Place>) -> Stamp {
        let stamp = self.stamp();
        self.names.push(stamp, places);
        stamp
    }

    /// The changes of names that have become durable since the last call.
    pub fn take_stored_names(&mut self) -> Vec<Stamp> {
        self.names.take_stored()
    }

    /// Whether the file or the folder has a change that a power loss could still take back.
    pub fn has_changes(&self, scope: &Scope) -> bool {
        match scope {
            Scope::File(file, _) | Scope::Data(file, _) => {
                let is_uncommitted =
                    |it: &History| self.mode == DiskMode::Ext4 && it.last_journaled(false) > self.committed;
                self.files.get(file).is_some_and(|it| it.has_changes() || is_uncommitted(it))
            }
            Scope::Folder(folder) => self.names.has_changes_in(*folder),
            Scope::Everything => true,
        }
    }

    /// Whether a power loss could still take back the creation, rename or removal of any file.
    pub fn has_unsynced_names(&self) -> bool {
        self.names.stamps().next().is_some()
    }

    /// Whether a power loss could still take back bytes or the length of this file.
    pub fn has_unsynced_data(&self, file: u64) -> bool {
        self.files.get(&file).is_some_and(History::has_changes)
    }

    /// The size of the last write to this file and the ways in which it can tear, if none of it has been sent to the device.
    pub fn tears(&self, file: u64) -> Option<(u64, [Option<Tear>; Tear::ALL.len()])> {
        let write = self.files.get(&file)?.unsent_write()?;
        let tears = Tear::ALL.map(|tear| write.damage(tear, self.mode).map(|_| tear));
        Some((write.range.end - write.range.start, tears))
    }

    /// Begins a sync. If it `fails`, its pages count as clean from now on, although the device does not have them.
    pub fn begin_sync(&mut self, scope: Scope, fails: bool) -> Pending {
        let stamp = self.stamp();
        let commits = match &scope {
            Scope::File(file, range) | Scope::Data(file, range) => {
                self.send(*file, range.clone(), stamp, fails);
                let with_inode = matches!(scope, Scope::File(..));
                // A commit may have followed the file's last change already, so later changes of others are not safe.
                self.files.get(file).map_or(0, |history| history.last_journaled(with_inode))
            }
            Scope::Folder(_) => stamp,
            Scope::Everything => {
                let files: Vec<u64> = self.files.keys().copied().collect();
                files.into_iter().for_each(|file| self.send(file, WHOLE, stamp, fails));
                stamp
            }
        };
        Pending { scope, stamp, commits, fails }
    }

    pub fn end_sync(&mut self, Pending { scope, stamp, commits, fails }: Pending) {
        if fails {
            return;
        }
        if self.mode == DiskMode::Ext4 {
            self.commit(commits);
        }
        match scope {
            Scope::File(file, _) | Scope::Data(file, _) => {
                if let Some(history) = self.files.get_mut(&file) {
                    history.settle(stamp);
                }
            }
            Scope::Folder(folder) => self.names.store_folder(folder, stamp),
            Scope::Everything => {
                self.names.store_until(stamp);
                self.files.values_mut().for_each(|history| history.settle(stamp));
            }
        }
    }

    fn errors_of(&mut self, file: Option<u64>) -> Option<&mut Errors> {
        match file {
            Some(file) => self.files.get_mut(&file).map(|history| &mut history.errors),
            None => Some(&mut self.errors),
        }
    }

    /// Notes a new open file, which will not hear of failures that were reported before. `opener` is never used again.
    pub fn open(&mut self, file: u64, opener: u64) {
        self.errors.open(opener);
        if let Some(errors) = self.errors_of(Some(file)) {
            errors.open(opener);
        }
    }

    /// Whether pages of a file, or of any file, could not be written since this open file last asked.
    pub fn take_error(&mut self, file: Option<u64>, opener: u64) -> bool {
        self.errors_of(file).is_some_and(|errors| errors.take(opener))
    }

    /// Takes back a random part of the changes of these files, which must be all that were changed. Returns the changes of
    /// names that the caller must take back, latest first. The machine's clock may then start again from zero.
    pub fn lose_power(
        &mut self,
        caches: &mut dyn Iterator<Item = (u64, &mut dyn Cache)>,
        random: &mut ChaCha8Rng,
    ) -> io::Result<Vec<Stamp>> {
        self.lose_power_but(Survivors::Random, caches, random)
    }

    /// Works as [`Volume::lose_power`], with a choice of the changes that survive.
    pub fn lose_power_but(
        &mut self,
        survivors: Survivors,
        caches: &mut dyn Iterator<Item = (u64, &mut dyn Cache)>,
        random: &mut ChaCha8Rng,
    ) -> io::Result<Vec<Stamp>> {
        let (of_names, of_data) = match survivors {
            Survivors::Random => (None, None),
            Survivors::None => (Some(Luck::None), Some(Luck::None)),
            Survivors::Names => (Some(Luck::All), Some(Luck::None)),
            Survivors::Torn(_) | Survivors::EachTorn => (Some(Luck::All), Some(Luck::All)),
        };
        self.files.values_mut().for_each(|history| history.settle(self.committed));
        // Other programs on the same file system can make the journal commit at any moment.
        let journal = (self.mode == DiskMode::Ext4).then(|| {
            let of_files = self.files.values().flat_map(History::stamps);
            choose_cut(of_files.chain(self.names.stamps()).collect(), self.committed, of_names, random)
        });
        let lost = self.names.lose_power(journal, of_names, random);
        for (file, cache) in caches {
            if let Some(history) = self.files.get_mut(&file) {
                let tear = match survivors {
                    Survivors::Torn(tear) => (self.last_written == Some(file)).then_some(tear),
                    Survivors::EachTorn => {
                        history.unsent_write().and_then(|it| it.draw_tear(self.mode, random))
                    }
                    Survivors::Random | Survivors::None | Survivors::Names => None,
                };
                if let Some(tear) = tear {
                    history.tear(cache, tear, self.mode)?;
                }
                history.lose_power(cache, journal, of_data, random)?;
            }
        }
        let files = std::mem::take(&mut self.files);
        let names = std::mem::take(&mut self.names);
        *self = Volume { files, names, ..Volume::new(self.mode) };
        Ok(lost)
    }
}

/// How much of a list of changes a power loss keeps. Independent draws alone would almost never keep all or none of many.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Luck {
    None,
    Some,
    All,
}

impl Luck {
    fn draw(given: Option<Luck>, random: &mut ChaCha8Rng) -> Luck {
        given
            .unwrap_or_else(|| [Luck::None, Luck::Some, Luck::Some, Luck::All][random.between(0, 3) as usize])
    }

    /// How many of so many changes survive.
    fn keeps(self, changes: usize, random: &mut ChaCha8Rng) -> usize {
        match self {
            Luck::None => 0,
            Luck::Some => surviving_names(changes, random),
            Luck::All => changes,
        }
    }
}

/// The last of these changes that survives, if they survive in order and those up to `stored` are durable.
fn choose_cut(mut stamps: Vec<Stamp>, stored: Stamp, luck: Option<Luck>, random: &mut ChaCha8Rng) -> Stamp {
    stamps.retain(|stamp| *stamp > stored);
    stamps.sort_unstable();
    stamps.dedup();
    stamps[..Luck::draw(luck, random).keeps(stamps.len(), random)].last().copied().unwrap_or(stored)
}
