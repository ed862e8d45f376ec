//! Changes a node's files and names through its [`Volume`], so that a power loss can take the changes back. Files in memory,
//! such as those of `/dev/shm`, bypass the volume.

use super::tree::Entry;
use super::{Body, Content, InodeId, Tree};
use firedrill_contract::ChaCha8Rng;
use firedrill_simulator::shared::disk::{
    Cache, DiskMode, PAGE, Pending, Place, Scope, Stamp, Survivors, Volume, WHOLE,
};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;

/// The changes that a power loss may take back on one disk.
#[derive(Clone, Default)]
pub(super) struct Journal {
    pub(super) volume: Volume,
    /// For each change of names that is not durable, the entries as they were before it.
    replaced: BTreeMap<Stamp, Vec<Entry>>,
    /// The files that a mapping may change.
    pub(super) watched: BTreeSet<InodeId>,
    /// A file has changed since everything was last written back.
    is_used: bool,
}

impl Tree {
    pub fn new_journal(&mut self) -> usize {
        self.journals.push(Journal::default());
        self.journals.len() - 1
    }

    pub fn journal(&mut self, journal: usize) -> &mut Volume {
        &mut self.journals[journal].volume
    }

    pub fn volume(&mut self, id: InodeId) -> &mut Volume {
        self.journal(self.inode(id).journal)
    }

    pub fn is_used(&self, journal: usize) -> bool {
        self.journals[journal].is_used
    }

    /// A mode can change only before the first use of a journal.
    pub fn set_mode(&mut self, journal: usize, mode: DiskMode) {
        if self.journal(journal).mode() != mode {
            *self.journal(journal) = Volume::new(mode);
        }
    }

    /// The bytes of a regular file, and the volume unless the file is in memory.
    pub(super) fn file(&mut self, id: InodeId) -> (&mut Content, Option<&mut Volume>) {
        let inode = self.inodes.get_mut(&id).expect("an inode stays while it has a name or a user");
        let Body::File(content) = &mut inode.body else { unreachable!("callers pass regular files") };
        let journal = &mut self.journals[inode.journal];
        journal.is_used = true;
        (content, (!inode.is_volatile).then_some(&mut journal.volume))
    }

    pub fn write(&mut self, id: InodeId, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.note_stores(id, offset..offset + bytes.len() as u64)?;
        if let Some(pages) = self.pages_in_memory(id) {
            pages.insert(offset / PAGE..(offset + bytes.len() as u64).div_ceil(PAGE));
        }
        match self.file(id) {
            (content, Some(volume)) => volume.write(id.0, content, offset, bytes)?,
            (content, None) => content.write(offset, bytes)?,
        }
        self.count_blocks(id);
        Ok(())
    }

    pub fn resize(&mut self, id: InodeId, length: u64) -> io::Result<()> {
        self.note_stores(id, length..u64::MAX)?;
        let grows = length > self.file(id).0.len();
        if let Some(pages) = self.pages_in_memory(id)
            && !grows
        {
            pages.remove(length.div_ceil(PAGE)..u64::MAX);
        }
        match self.file(id) {
            (content, Some(volume)) => volume.resize(id.0, content, length)?,
            (content, None) => content.resize(length)?,
        }
        self.count_blocks(id);
        Ok(())
    }

    pub fn punch(&mut self, id: InodeId, range: Range<u64>) -> io::Result<()> {
        self.note_stores(id, range.clone())?;
        if let Some(pages) = self.pages_in_memory(id) {
            pages.remove(range.start.div_ceil(PAGE)..range.end / PAGE);
        }
        match self.file(id) {
            (content, Some(volume)) => volume.punch(id.0, content, range)?,
            (content, None) => content.clear(range)?,
        }
        self.count_blocks(id);
        Ok(())
    }

    pub fn allocate(&mut self, id: InodeId, range: Range<u64>) {
        if let Some(pages) = self.pages_in_memory(id) {
            pages.insert(range.start / PAGE..range.end.div_ceil(PAGE));
        }
        if let (content, Some(volume)) = self.file(id) {
            volume.allocate(id.0, content, range);
        }
        self.count_blocks(id);
    }

    /// A mapping can change this file from now on.
    pub fn watch(&mut self, id: InodeId) -> io::Result<()> {
        if let (content, Some(_)) = self.file(id) {
            content.watch()?;
            self.journals[self.inodes[&id].journal].watched.insert(id);
        }
        Ok(())
    }

    pub fn is_watched(&self, id: InodeId) -> bool {
        self.journals.iter().any(|journal| journal.watched.contains(&id))
    }

    pub fn watches_files(&self, journal: usize) -> bool {
        !self.journals[journal].watched.is_empty()
    }

    /// Tells the volume what mappings have changed in a range of a file.
    pub fn note_stores(&mut self, id: InodeId, range: Range<u64>) -> io::Result<()> {
        if self.is_watched(id)
            && let (content, Some(volume)) = self.file(id)
        {
            for (page, before) in content.find_stores(range)? {
                volume.note_store(id.0, content, page, &before);
            }
            self.count_blocks(id);
        }
        Ok(())
    }

    /// Does the same for all files, and stops watching those that are no longer mapped.
    pub fn note_all_stores(&mut self, journal: usize, is_mapped: &dyn Fn(InodeId) -> bool) -> io::Result<()> {
        for id in self.journals[journal].watched.clone() {
            self.note_stores(id, WHOLE)?;
            if !is_mapped(id) {
                self.file(id).0.stop_watching();
                self.journals[journal].watched.remove(&id);
            }
        }
        Ok(())
    }

    pub fn begin_sync(&mut self, journal: usize, scope: Scope, fails: bool) -> io::Result<Pending> {
        match &scope {
            Scope::File(file, range) | Scope::Data(file, range) => {
                self.note_stores(InodeId(*file), range.clone())?
            }
            Scope::Everything => self.note_all_stores(journal, &|_| true)?,
            _ => {}
        }
        Ok(self.journals[journal].volume.begin_sync(scope, fails))
    }

    /// Stores everything at once, as if Linux had had the time to write it back.
    pub fn write_back(&mut self, journal: usize) {
        // If the host cannot read a file, the next access to it reports that.
        let _ = self.note_all_stores(journal, &|_| true);
        let pending = self.journals[journal].volume.begin_sync(Scope::Everything, false);
        self.journals[journal].volume.end_sync(pending);
        self.journals[journal].is_used = false;
        self.release_stored_names(journal);
    }

    /// Changes entries in one step, which a power loss takes back as a whole or not at all.
    pub fn change(&mut self, entries: Vec<Entry>, now: i64) {
        let is_rename = entries.len() > 1;
        let mut undo = Vec::new();
        let mut places = Vec::new();
        // An exchange of two names leaves no name empty, and ext4 does not protect it.
        let is_move = is_rename && entries[0].2.is_none();
        for (directory, name, inode) in entries {
            let before = self.set_entry(directory, &name, inode);
            for id in [Some(directory), before].into_iter().flatten() {
                self.hold(id);
                self.inode_mut(id).in_journal += 1;
            }
            self.inode_mut(directory).modified = now;
            for (id, replaces) in [(before, false), (inode, is_move && before.is_some())] {
                if let Some(id) = id.filter(|id| matches!(self.inode(*id).body, Body::File(_)))
                    && let (content, Some(volume)) = self.file(id)
                {
                    volume.relink(id.0, content, replaces);
                }
            }
            if is_rename && inode.is_some_and(|inode| self.directory(inode).is_some()) {
                places.push(Place::FOLDER_MOVES);
            }
            places.push(Place::new(directory.0, &name));
            undo.push((directory, name, before));
        }
        undo.iter().filter_map(|(.., before)| *before).for_each(|id| self.count_blocks(id));
        if undo.iter().all(|(directory, ..)| self.inode(*directory).is_volatile) {
            return self.release_entries(undo);
        }
        let journal = &mut self.journals[self.inodes[&undo[0].0].journal];
        journal.replaced.insert(journal.volume.change_names(places), undo);
    }

    fn release_entries(&mut self, entries: Vec<Entry>) {
        for (directory, _, before) in entries {
            for id in [before, Some(directory)].into_iter().flatten() {
                self.inode_mut(id).in_journal -= 1;
                self.release(id);
            }
        }
    }

    /// Lets go of the inodes that were kept only because a power loss could have brought their names back.
    pub fn release_stored_names(&mut self, journal: usize) {
        for stamp in self.journals[journal].volume.take_stored_names() {
            self.journals[journal]
                .replaced
                .remove(&stamp)
                .into_iter()
                .for_each(|undo| self.release_entries(undo));
        }
    }

    /// Takes back a part of what is not durable. No process may use these files, and none may be watched.
    pub fn lose_power(
        &mut self,
        journal: usize,
        survivors: Survivors,
        random: &mut ChaCha8Rng,
    ) -> io::Result<()> {
        let mut files = self.inodes.iter_mut().filter_map(|(id, inode)| match &mut inode.body {
            Body::File(content) => Some((id.0, content as &mut dyn Cache)),
            _ => None,
        });
        for lost in self.journals[journal].volume.lose_power_but(survivors, &mut files, random)? {
            let undo = self.journals[journal].replaced.remove(&lost).unwrap_or_default();
            for (directory, name, before) in undo.iter().rev() {
                if let Some(replaced) = self.set_entry(*directory, name, *before) {
                    self.hold(replaced);
                    self.release(replaced);
                }
            }
            self.release_entries(undo);
        }
        self.release_stored_names(journal);
        let on_disk = self.inodes.iter().filter(|(_, inode)| inode.journal == journal && !inode.is_volatile);
        on_disk.map(|(id, _)| *id).collect::<Vec<_>>().into_iter().for_each(|id| self.count_blocks(id));
        for inode in self.inodes.values_mut() {
            if let Body::File(content) = &mut inode.body {
                content.close();
            }
        }
        Ok(())
    }
}
