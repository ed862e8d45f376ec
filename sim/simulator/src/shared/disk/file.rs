//! Remembers the changes of one file that the device may not have, and takes some of them back at a power loss.

use super::errors::Errors;
use super::page_set::PageSet;
use super::tear::{Damage, Write};
use super::{Cache, DiskMode, Luck, PAGE, SECTOR, Stamp, Tear, choose_cut};
use firedrill_contract::{ChaCha8Rng, Random};
use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

/// One change of one page.
#[derive(Clone)]
struct Change {
    stamp: Stamp,
    /// The bytes of the page that it has changed, and what they were. Zeros are left out at the end.
    within: Range<u16>,
    before: Box<[u8]>,
    /// It fills a new block or frees an old one, which shows after a power loss only if the journal says so.
    needs_commit: bool,
    is_append: bool,
    state: State,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Dirty,
    /// It went to the device at this moment, and is durable with the next commit or the next sync of the file.
    Sent(Stamp),
    /// The device has refused it. Linux marks such a page as clean, and writes it again only after its next change.
    Refused,
}

/// One change of the file's length.
#[derive(Clone)]
struct Resize {
    stamp: Stamp,
    length: u64,
    cause: Cause,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// The journal has exactly this length, whatever came before.
    Truncation,
    /// The journal has at least this length, because the data went to the device.
    WriteBack,
    /// A write from this offset on. The journal learns of it when the data is written back, unless the write has stayed within
    /// blocks that the device has. Then a commit stores the length alone, and a power loss can leave zeros at the end.
    Append { from: u64, is_journaled: bool },
}

impl Cause {
    fn is_journaled(self) -> bool {
        !matches!(self, Cause::Append { is_journaled: false, .. })
    }
}

#[derive(Clone, Default)]
pub(super) struct History {
    length: u64,
    /// The length in the journal's running transaction, and the length that is durable.
    journaled_length: u64,
    stored_length: u64,
    resizes: Vec<Resize>,
    /// The changes of each page, oldest first. The page in the cache has them all.
    pages: BTreeMap<u64, Vec<Change>>,
    /// The pages that have space on the device, and those of them whose block has been written.
    pub(super) allocated: PageSet,
    written: PageSet,
    /// The last change of the inode, and the last one without which the data cannot be read.
    inode_changed: Stamp,
    layout_changed: Stamp,
    has_delayed_blocks: bool,
    was_emptied: bool,
    /// The last write, unless the file has lost bytes or got another length since then.
    last_write: Option<(Stamp, Write)>,
    pub(super) errors: Errors,
}

/// The pages that a range of bytes touches.
fn pages_of(range: &Range<u64>) -> Range<u64> {
    range.start / PAGE..range.end.div_ceil(PAGE)
}

/// The part of a range that lies in one page.
fn clip(range: &Range<u64>, page: u64) -> Range<u64> {
    range.start.max(page * PAGE)..range.end.min((page + 1) * PAGE)
}

impl Change {
    fn new(stamp: Stamp, part: &Range<u64>, before: &[u8], needs_commit: bool, state: State) -> Change {
        let start = (part.start % PAGE) as u16;
        let before = if before == &[0; PAGE as usize][..before.len()] { &[] } else { before };
        let within = start..start + (part.end - part.start) as u16;
        Change { stamp, within, before: before.into(), needs_commit, is_append: false, state }
    }

    fn is_sent_by(&self, until: Stamp) -> bool {
        matches!(self.state, State::Sent(stamp) if stamp <= until)
    }
}

/// A page as it was before its last changes.
fn without(page: &[u8], changes: &[Change]) -> Vec<u8> {
    let mut page = page.to_vec();
    for Change { within, before, .. } in changes.iter().rev() {
        let bytes = &mut page[within.start.into()..within.end.into()];
        bytes.fill(0);
        bytes[..before.len()].copy_from_slice(before);
    }
    page
}

/// The number of changes up to the last one that meets a condition.
fn count_through(changes: &[Change], condition: impl Fn(&Change) -> bool) -> usize {
    changes.iter().rposition(condition).map_or(0, |last| last + 1)
}

impl History {
    pub(super) fn new(length: u64) -> History {
        let pages = PageSet::of(pages_of(&(0..length)));
        History::stored(length, pages.clone(), pages)
    }

    fn stored(length: u64, allocated: PageSet, written: PageSet) -> History {
        History {
            length,
            journaled_length: length,
            stored_length: length,
            allocated,
            written,
            ..History::default()
        }
    }

    pub(super) fn created(stamp: Stamp) -> History {
        History { layout_changed: stamp, ..History::default() }
    }

    pub(super) fn touch(&mut self, stamp: Stamp) {
        self.inode_changed = stamp;
    }

    /// The last change for which a sync of this file must commit the journal.
    pub(super) fn last_journaled(&self, with_inode: bool) -> Stamp {
        self.layout_changed.max(if with_inode { self.inode_changed } else { 0 })
    }

    pub(super) fn has_changes(&self) -> bool {
        !self.pages.is_empty() || !self.resizes.is_empty()
    }

    /// Estimates its own memory.
    pub(super) fn bytes(&self) -> u64 {
        let of_changes =
            self.pages.values().flatten().map(|change| size_of::<Change>() + change.before.len());
        (of_changes.sum::<usize>() + size_of_val(&self.resizes[..])) as u64
    }

    pub(super) fn has_delayed_blocks(&self) -> bool {
        self.has_delayed_blocks
    }

    pub(super) fn take_was_emptied(&mut self) -> bool {
        std::mem::take(&mut self.was_emptied)
    }

    pub(super) fn room(&self, offset: u64) -> u64 {
        (self.allocated.first_gap(offset / PAGE) * PAGE).saturating_sub(offset)
    }

    pub(super) fn write(&mut self, stamp: Stamp, range: Range<u64>, before: &[u8], mode: DiskMode) {
        let old_length = self.length;
        let from = range.start.max(old_length);
        let in_place = range.end.min(self.written.first_gap(from / PAGE) * PAGE);
        let write = Write {
            range: range.clone(),
            old_length,
            journaled_length: if in_place > from { in_place } else { old_length },
            has_new_blocks: self.written.first_gap(range.start / PAGE) * PAGE < range.end,
        };
        self.last_write = Some((stamp, write));
        for page in pages_of(&range) {
            let part = clip(&range, page);
            let index = |offset: u64| before.len().min((offset - range.start) as usize);
            let before = &before[index(part.start)..index(part.end)];
            let is_new = !self.written.contains(page);
            let change = Change::new(stamp, &part, before, is_new, State::Dirty);
            self.pages.entry(page).or_default().push(Change { is_append: part.end > self.length, ..change });
        }
        self.has_delayed_blocks |= self.room(range.start) < range.end - range.start;
        self.allocated.insert(pages_of(&range));
        self.inode_changed = stamp;
        if from >= range.end {
            return;
        }
        if mode == DiskMode::Ext4 && in_place > from {
            self.journal_length(stamp, in_place, Cause::Append { from, is_journaled: true });
        }
        if self.journaled_length < range.end {
            let cause = Cause::Append { from, is_journaled: false };
            self.resizes.push(Resize { stamp, length: range.end, cause });
        }
        self.length = range.end;
    }

    fn journal_length(&mut self, stamp: Stamp, length: u64, cause: Cause) {
        self.resizes.push(Resize { stamp, length, cause });
        self.journaled_length = length;
        self.layout_changed = stamp;
    }

    pub(super) fn resize(&mut self, stamp: Stamp, cache: &mut dyn Cache, length: u64) -> io::Result<()> {
        // Opening an empty file with `O_TRUNC` counts too.
        self.was_emptied |= length == 0;
        self.last_write = None;
        if length <= self.length {
            self.free(stamp, cache, length..u64::MAX)?;
        }
        self.journal_length(stamp, length, Cause::Truncation);
        self.length = length;
        cache.resize(length)
    }

    pub(super) fn punch(&mut self, stamp: Stamp, cache: &mut dyn Cache, range: Range<u64>) -> io::Result<()> {
        for part in self.free(stamp, cache, range)? {
            cache.write(part.start, &[0; PAGE as usize][..(part.end - part.start) as usize])?;
        }
        Ok(())
    }

    /// Notes that a range loses its bytes and its whole blocks. Returns the parts that the caller must clear.
    fn free(
        &mut self,
        stamp: Stamp,
        cache: &mut dyn Cache,
        range: Range<u64>,
    ) -> io::Result<Vec<Range<u64>>> {
        self.last_write = None;
        let existing = range.start..range.end.min(self.length);
        let mut parts = Vec::new();
        let whole = range.start.div_ceil(PAGE)..range.end / PAGE;
        let mut hole_ends = 0;
        let pages = if existing.is_empty() { 0..0 } else { pages_of(&existing) };
        for page in self.allocated.within(pages) {
            let part = clip(&existing, page);
            // At each start, etcd cuts off 64 MB that it has allocated and never written.
            if part.end <= hole_ends && !self.pages.contains_key(&page) {
                continue;
            }
            let before = cache.read(part.start, (part.end - part.start) as usize)?;
            // A block that the file keeps is cleared in place, which can reach the device before the journal does.
            let change = Change::new(stamp, &part, &before, whole.contains(&page), State::Sent(stamp));
            if !change.before.is_empty() || self.pages.contains_key(&page) {
                self.pages.entry(page).or_default().push(change);
                parts.push(part);
            } else {
                hole_ends = cache.end_of_hole(part.end)?;
            }
        }
        self.allocated.remove(whole.clone());
        self.written.remove(whole);
        self.layout_changed = stamp;
        Ok(parts)
    }

    pub(super) fn allocate(&mut self, stamp: Stamp, range: Range<u64>) {
        self.allocated.insert(pages_of(&range));
        self.layout_changed = stamp;
    }

    /// Sends the dirty pages of a range to the device. Returns whether any was refused.
    pub(super) fn write_back(&mut self, stamp: Stamp, range: Range<u64>, fails: bool) -> bool {
        let pages = pages_of(&range);
        let mut was_dirty = false;
        for (page, changes) in self.pages.range_mut(pages.clone()) {
            if changes.last().is_none_or(|last| last.state != State::Dirty) {
                continue;
            }
            was_dirty = true;
            for change in changes.iter_mut().filter(|change| !matches!(change.state, State::Sent(_))) {
                change.state = if fails { State::Refused } else { State::Sent(stamp) };
                self.layout_changed = if change.needs_commit { stamp } else { self.layout_changed };
            }
            if !fails {
                self.written.insert(*page..page + 1);
            }
        }
        let end = self.length.min(pages.end.saturating_mul(PAGE));
        if end > self.journaled_length.max(range.start) {
            self.journal_length(stamp, end, Cause::WriteBack);
        }
        self.has_delayed_blocks &= range.start > 0 || end < self.length;
        if was_dirty && fails {
            self.errors.add();
        }
        was_dirty && fails
    }

    /// Writes back the changes up to a stamp because of their age. Returns whether any was refused.
    pub(super) fn expire(&mut self, until: Stamp, fails: bool) -> bool {
        let is_due = |it: &Change| it.stamp <= until && it.state == State::Dirty;
        let mut was_refused = false;
        for (page, changes) in self.pages.iter_mut().filter(|(_, changes)| changes[0].stamp <= until) {
            if fails {
                for change in changes.iter_mut().filter(|change| is_due(change)) {
                    change.state = State::Refused;
                    was_refused = true;
                }
            } else if let count @ 1.. = count_through(changes, is_due) {
                changes.drain(..count);
                if changes.is_empty() {
                    self.written.insert(*page..page + 1);
                }
            }
        }
        self.pages.retain(|_, changes| !changes.is_empty());
        if was_refused {
            self.errors.add();
        }
        if !fails {
            self.store_lengths(until, |_| true);
        }
        was_refused
    }

    /// Forgets the changes that are durable once the device has all that it was sent up to a stamp.
    pub(super) fn settle(&mut self, until: Stamp) {
        self.pages.retain(|_, changes| {
            changes.drain(..count_through(changes, |change| change.is_sent_by(until)));
            !changes.is_empty()
        });
        self.store_lengths(until, Cause::is_journaled);
    }

    /// Makes those changes of the length durable that have one of some causes. Truncations always count.
    fn store_lengths(&mut self, until: Stamp, counts: fn(Cause) -> bool) {
        let due = self.resizes.partition_point(|resize| resize.stamp <= until);
        let truncation = self.resizes[..due].iter().rposition(|resize| resize.cause == Cause::Truncation);
        let start = truncation.map_or(self.stored_length, |last| self.resizes[last].length);
        let later = &self.resizes[truncation.unwrap_or(0)..due];
        let stored = later.iter().filter(|it| counts(it.cause)).map(|it| it.length).fold(start, u64::max);
        self.resizes.drain(..truncation.unwrap_or(0));
        self.resizes.retain(|resize| resize.stamp > until || resize.length > stored);
        self.stored_length = stored;
        if self.resizes.is_empty() {
            self.journaled_length = stored;
        }
    }

    /// The moments at which a commit would change what survives.
    pub(super) fn stamps(&self) -> Vec<Stamp> {
        let of_change = |change: &Change| match change.state {
            State::Sent(sent) => [change.stamp, sent],
            State::Dirty | State::Refused => [change.stamp; 2],
        };
        self.pages
            .values()
            .flatten()
            .flat_map(of_change)
            .chain(self.resizes.iter().map(|it| it.stamp))
            .collect()
    }

    /// Returns the last write if none of it has been sent to the device.
    pub(super) fn unsent_write(&self) -> Option<&Write> {
        let (stamp, write) = self.last_write.as_ref()?;
        let is_unsent = |changes: &Vec<Change>| {
            changes.last().is_some_and(|it| it.stamp == *stamp && it.state == State::Dirty)
                && changes.iter().all(|it| it.state != State::Refused)
        };
        pages_of(&write.range).all(|page| self.pages.get(&page).is_some_and(is_unsent)).then_some(write)
    }

    /// Damages the last write, and makes all that is left of the file durable. It does nothing if the write cannot tear in this way.
    pub(super) fn tear(&mut self, cache: &mut dyn Cache, tear: Tear, mode: DiskMode) -> io::Result<()> {
        let Some(Damage { lost, length }) = self.unsent_write().and_then(|it| it.damage(tear, mode)) else {
            return Ok(());
        };
        for (&page, changes) in self.pages.range(pages_of(&lost)) {
            let mut present = cache.read(page * PAGE, PAGE as usize)?;
            Vec::resize(&mut present, PAGE as usize, 0);
            let older = without(&present, &changes[changes.len() - 1..]);
            let part = clip(&lost, page);
            cache.write(
                part.start,
                &older[(part.start % PAGE) as usize..][..(part.end - part.start) as usize],
            )?;
        }
        cache.resize(length)?;
        for page in self.pages.keys() {
            self.written.insert(*page..page + 1);
        }
        if length < self.length {
            self.allocated.remove(length.div_ceil(PAGE)..u64::MAX);
            self.written.remove(length.div_ceil(PAGE)..u64::MAX);
        }
        *self =
            History::stored(length, std::mem::take(&mut self.allocated), std::mem::take(&mut self.written));
        Ok(())
    }

    /// Makes the cache show what the device holds. `journal` is the last change that the journal has, if there is one.
    pub(super) fn lose_power(
        &mut self,
        cache: &mut dyn Cache,
        journal: Option<Stamp>,
        given: Option<Luck>,
        random: &mut ChaCha8Rng,
    ) -> io::Result<()> {
        if !self.pages.is_empty() || !self.resizes.is_empty() {
            self.take_back(cache, journal, given, random)?;
        }
        let allocated = std::mem::take(&mut self.allocated);
        let written = std::mem::take(&mut self.written);
        *self = History::stored(cache.length(), allocated, written);
        Ok(())
    }

    fn take_back(
        &mut self,
        cache: &mut dyn Cache,
        journal: Option<Stamp>,
        given: Option<Luck>,
        random: &mut ChaCha8Rng,
    ) -> io::Result<()> {
        let luck = Luck::draw(given, random);
        let (length, appended) = self.choose_length(journal, given, luck, random);
        if length < self.length {
            self.allocated.remove(length.div_ceil(PAGE)..u64::MAX);
            self.written.remove(length.div_ceil(PAGE)..u64::MAX);
        }
        cache.resize(length)?;
        for (&page, changes) in self.pages.range(..length.div_ceil(PAGE)) {
            let mut fewest = 0;
            let mut most = changes.len();
            if let Some(cut) = journal {
                // In ordered mode, a length that was written back early brings its data along.
                let is_early =
                    |it: &Change| it.is_append && it.stamp <= appended && it.state != State::Refused;
                fewest = count_through(changes, |it| it.is_sent_by(cut) || is_early(it));
                most = changes.iter().position(|it| it.needs_commit && it.stamp > cut).unwrap_or(most);
            }
            // Each version of the page is named by the number of changes that it has.
            let is_possible = |count: &usize| *count == 0 || changes[count - 1].state != State::Refused;
            let versions: Vec<usize> = (fewest..=most).filter(is_possible).collect();
            let chosen = luck.keeps(versions.len() - 1, random);
            // A new block becomes a part of the file only when all of it has been written.
            let may_tear = |older: &usize| {
                journal.is_none() || changes[*older..versions[chosen]].iter().all(|it| !it.needs_commit)
            };
            let older = (luck == Luck::Some && chosen > 0 && random.chance(1, 2))
                .then(|| versions[random.between(0, chosen as u64 - 1) as usize])
                .filter(may_tear);
            self.allocated.insert(page..page + 1);
            self.written.insert(page..page + 1);
            if versions[chosen] == changes.len() && older.is_none() {
                continue;
            }
            let mut present = cache.read(page * PAGE, PAGE as usize)?;
            let size = present.len();
            Vec::resize(&mut present, PAGE as usize, 0);
            let mut bytes = without(&present, &changes[versions[chosen]..]);
            if let Some(older) = older {
                let older = without(&present, &changes[older..]);
                let sectors = bytes.chunks_mut(SECTOR as usize).zip(older.chunks(SECTOR as usize));
                for (sector, older) in sectors {
                    if random.chance(1, 2) {
                        sector.copy_from_slice(older);
                    }
                }
            }
            cache.write(page * PAGE, &bytes[..size])?;
        }
        Ok(())
    }

    /// The length after a power loss, and the stamp of the append that was written back early for it, or zero.
    fn choose_length(
        &mut self,
        journal: Option<Stamp>,
        given: Option<Luck>,
        luck: Luck,
        random: &mut ChaCha8Rng,
    ) -> (u64, Stamp) {
        let cut = journal.unwrap_or_else(|| {
            choose_cut(self.resizes.iter().map(|it| it.stamp).collect(), 0, given, random)
        });
        // A commit stores the length of an append within a block without its data. One that is not known to have happened
        // does so only now and then, because zeros at the end of a log would otherwise be far more common than on Linux.
        let is_at_risk =
            |it: &Resize| it.stamp <= cut && matches!(it.cause, Cause::Append { is_journaled: true, .. });
        if given.is_none() && self.resizes.iter().any(is_at_risk) && random.chance(1, 8) {
            self.store_lengths(cut, Cause::is_journaled);
        }
        self.store_lengths(cut, |cause| !matches!(cause, Cause::Append { .. }));
        let possible = self.resizes.partition_point(|resize| resize.stamp <= cut);
        let Some(&Resize { stamp, length, cause: Cause::Append { from, .. } }) =
            self.resizes[..luck.keeps(possible, random)].last()
        else {
            return (self.stored_length, 0);
        };
        // Linux copies a write page by page, and may write back between two pages.
        if luck != Luck::Some || !random.chance(1, 2) {
            return (length, stamp);
        }
        // The mode `strict` allows any byte, but a draw among all of them would almost never give what ext4 gives.
        let step = if journal.is_some() || random.chance(1, 2) { PAGE } else { 1 };
        (random.between(from.max(self.stored_length) + 1, length).next_multiple_of(step).min(length), stamp)
    }
}
