//! The bytes of a regular file as programs see them, and the search for stores that they have made through a mapping.

use super::extents::{Extents, Stretches};
use crate::host::in_file;
use firedrill_simulator::shared::disk::{Cache, PAGE};
use rustix::fs::{MemfdFlags, SeekFrom, memfd_create};
use rustix::io::Errno;
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A mapped file is searched in pieces of this size.
const PIECE: u64 = 16 * PAGE;
const ZEROS: [u8; PAGE as usize] = [0; PAGE as usize];

#[derive(Clone)]
enum Source {
    Bytes(Arc<Extents>),
    /// A file of the host, which must not be changed.
    Host(PathBuf),
    /// The file at [`Content::own_path`].
    Own,
    /// A file in the host's memory, which guests open at this path. It lives as long as [`Content::handle`].
    Memory(PathBuf),
}

pub struct Content {
    source: Source,
    /// The file is copied here before its first change.
    pub(super) own_path: PathBuf,
    /// Its own file is in the host's memory, and `own_path` only gives it a name.
    is_memory: bool,
    length: u64,
    handle: Option<File>,
    /// While the file is mapped for writing: its pages as they were at the last search, by their numbers. The others held zeros.
    seen: Option<BTreeMap<u64, Vec<u8>>>,
}

impl Content {
    fn new(source: Source, length: u64, own_path: PathBuf) -> Content {
        Content { source, own_path, is_memory: false, length, handle: None, seen: None }
    }

    pub fn of_bytes(bytes: &[u8], own_path: PathBuf) -> Content {
        Content::new(Source::Bytes(Extents::of(bytes).into()), bytes.len() as u64, own_path)
    }

    pub fn of_host_file(path: PathBuf, length: u64, own_path: PathBuf) -> Content {
        Content::new(Source::Host(path), length, own_path)
    }

    /// A file that starts with this one's bytes. A real file of its own must have been read into memory first.
    pub fn share(&self, own_path: PathBuf) -> Content {
        assert!(!self.is_own(), "only snapshots are shared");
        Content::new(self.source.clone(), self.length, own_path)
    }

    /// Spares the host's disk the stores into a new file that stands for shared memory.
    pub fn keep_in_memory(&mut self) {
        self.is_memory = true;
    }

    /// Moves the bytes of its own real file into memory, and returns how much memory it takes for them.
    pub(super) fn load(&mut self, known: &mut Stretches) -> io::Result<u64> {
        let mut size = self.seen.as_ref().map_or(0, |seen| seen.len() as u64 * PAGE);
        if self.is_own() {
            let mut extents = Extents::default();
            let seen = self.seen.take();
            self.visit_pages(0..self.length, |page, bytes| {
                // The search for stores skips holes, and must still find a page that a mapping has cleared.
                if *bytes != ZEROS[..bytes.len()]
                    || seen.as_ref().is_some_and(|seen| seen.contains_key(&page))
                {
                    extents.push(page * PAGE, bytes);
                }
            })?;
            size += extents.share(known);
            self.source = Source::Bytes(extents.into());
            self.seen = seen;
        }
        self.close();
        Ok(size)
    }

    pub fn len(&self) -> u64 {
        self.length
    }

    /// The bytes that the host stores for the node's own version of the file. The figure depends on the host's file system.
    pub fn stored_bytes(&mut self) -> u64 {
        let of_real = |path: &Path| path.metadata().map_or(0, |metadata| metadata.blocks() * 512);
        match &self.source {
            Source::Bytes(extents) => extents.size().next_multiple_of(PAGE),
            Source::Host(_) => 0,
            Source::Own => of_real(&self.own_path),
            Source::Memory(path) => of_real(path),
        }
    }

    /// An upper bound of [`Content::filled_bytes`] that is quick to get, also on a file system that compresses.
    pub fn bytes_at_most(&mut self) -> u64 {
        if matches!(self.source, Source::Own) {
            self.len().next_multiple_of(PAGE)
        } else {
            self.stored_bytes()
        }
    }

    /// The size of the pages that hold anything but zeros, which is the same on every host.
    pub fn filled_bytes(&mut self) -> u64 {
        let mut size = 0;
        let mut count = |_, bytes: &[u8]| size += if *bytes == ZEROS[..bytes.len()] { 0 } else { PAGE };
        if self.is_own() {
            // If the host cannot read the file, the next access to it reports that.
            let _ = self.visit_pages(0..self.length, count);
        } else if let Source::Bytes(extents) = &self.source {
            extents.pages().for_each(|bytes| count(0, bytes));
        }
        size
    }

    pub fn is_own(&self) -> bool {
        matches!(self.source, Source::Own | Source::Memory(_))
    }

    /// The host's file, unless the node has a copy of its own.
    pub fn host_path(&self) -> Option<&Path> {
        if let Source::Host(path) = &self.source { Some(path) } else { None }
    }

    /// A real file with these bytes. With `to_change` it is the node's own.
    pub fn real_path(&mut self, to_change: bool) -> io::Result<&Path> {
        if to_change || matches!(self.source, Source::Bytes(_)) {
            self.make_own()?;
        }
        Ok(if let Source::Host(path) | Source::Memory(path) = &self.source { path } else { &self.own_path })
    }

    fn make_own(&mut self) -> io::Result<()> {
        if self.is_own() {
            return Ok(());
        }
        self.copy_to_own().map_err(in_file(&self.own_path))
    }

    fn copy_to_own(&mut self) -> io::Result<()> {
        let (source, mut own) = self.create()?;
        match &self.source {
            Source::Bytes(_) if self.length == 0 => {}
            Source::Bytes(extents) => own.set_len(self.length).and_then(|()| extents.write_to(&own))?,
            Source::Host(path) => _ = io::copy(&mut File::open(path)?, &mut own)?,
            Source::Own | Source::Memory(_) => {}
        }
        self.source = source;
        self.handle = Some(own);
        Ok(())
    }

    fn create(&self) -> io::Result<(Source, File)> {
        if self.is_memory {
            // A snapshot recognises a mapped file by the folders of its run and its node, and by its number.
            let name: PathBuf =
                self.own_path.iter().skip(self.own_path.iter().count().saturating_sub(3)).collect();
            let file = memfd_create(name, MemfdFlags::CLOEXEC)?;
            let path = format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd());
            return Ok((Source::Memory(path.into()), file.into()));
        }
        let open = || File::options().read(true).write(true).create(true).truncate(true).open(&self.own_path);
        let folder = self.own_path.parent().expect("it is in the node's folder");
        Ok((Source::Own, open().or_else(|_| std::fs::create_dir_all(folder).and_then(|()| open()))?))
    }

    fn handle(&mut self) -> io::Result<&File> {
        if self.handle.is_none() {
            let is_own = self.is_own();
            let path = self.real_path(false)?;
            let file = File::options().read(true).write(is_own).open(path).map_err(in_file(path))?;
            self.handle = Some(file);
        }
        Ok(self.handle.as_ref().expect("it was opened"))
    }

    /// Whether the host lets us read the file.
    pub fn is_readable(&mut self) -> bool {
        !matches!(self.source, Source::Host(_)) || self.handle().is_ok()
    }

    /// Closes the real file until it is needed again.
    pub fn close(&mut self) {
        if !matches!(self.source, Source::Memory(_)) {
            self.handle = None;
        }
    }

    pub fn delete(self) {
        if self.is_own() {
            // The run's folder is removed as a whole later.
            let _ = std::fs::remove_file(&self.own_path);
        }
    }

    pub fn read(&mut self, offset: u64, limit: usize) -> io::Result<Vec<u8>> {
        let length = self.length.saturating_sub(offset).min(limit as u64) as usize;
        let mut bytes = vec![0; length];
        match &self.source {
            _ if length == 0 => {}
            Source::Bytes(all) => all.read(offset, &mut bytes),
            _ => self.handle()?.read_exact_at(&mut bytes, offset)?,
        }
        Ok(bytes)
    }

    /// Writes zeros over a range, but leaves the holes of the real file alone.
    pub(super) fn clear(&mut self, range: Range<u64>) -> io::Result<()> {
        for offset in (range.start..range.end.min(self.length)).step_by(PAGE as usize) {
            let bytes = self.read(offset, (range.end - offset).min(PAGE) as usize)?;
            if bytes != ZEROS[..bytes.len()] {
                self.write(offset, &ZEROS[..bytes.len()])?;
            }
        }
        Ok(())
    }

    /// A mapping can store behind the end of its file. Only some of the host's file systems clear that when the file grows.
    fn clear_tail(&mut self, new_length: u64) -> io::Result<()> {
        let from = self.length;
        let to = self.length.next_multiple_of(PAGE).min(new_length);
        if self.seen.is_none() || from >= to {
            return Ok(());
        }
        self.handle()?.write_all_at(&ZEROS[..(to - from) as usize], from).map_err(in_file(&self.own_path))
    }

    /// Stores through a mapping make no system call, so from now on [`Content::find_stores`] compares the file with a copy.
    pub(super) fn watch(&mut self) -> io::Result<()> {
        if self.seen.is_none() {
            self.seen = Some(BTreeMap::new());
            self.find_stores(0..self.length)?;
        }
        Ok(())
    }

    pub(super) fn stop_watching(&mut self) {
        self.seen = None;
    }

    /// The pages of a range that a mapping has changed since the last search, with the bytes that they held. Zeros are left out.
    pub(super) fn find_stores(&mut self, range: Range<u64>) -> io::Result<Vec<(Range<u64>, Vec<u8>)>> {
        let Some(mut seen) = self.seen.take() else { return Ok(Vec::new()) };
        let mut stores = Vec::new();
        self.visit_pages(range, |page, bytes| {
            if *bytes != seen.get(&page).map_or(&ZEROS[..], Vec::as_slice)[..bytes.len()] {
                let before = seen.insert(page, [bytes, &ZEROS[bytes.len()..]].concat());
                stores.push((page * PAGE..page * PAGE + bytes.len() as u64, before.unwrap_or_default()));
            }
        })?;
        self.seen = Some(seen);
        Ok(stores)
    }

    /// Shows the pages of a range with their numbers, but skips most of those in holes.
    fn visit_pages(&mut self, range: Range<u64>, mut visit: impl FnMut(u64, &[u8])) -> io::Result<()> {
        let mut offset = range.start / PAGE * PAGE;
        let end = range.end.min(self.length);
        while offset < end {
            // Databases map files that are huge and almost empty.
            offset = match rustix::fs::seek(self.handle()?, SeekFrom::Data(offset)) {
                Ok(data) if data < end => data / PAGE * PAGE,
                Ok(_) | Err(Errno::NXIO) => break,
                Err(_) => offset,
            };
            let piece = self.read(offset, (end - offset).min(PIECE).next_multiple_of(PAGE) as usize)?;
            piece.chunks(PAGE as usize).zip(offset / PAGE..).for_each(|(bytes, page)| visit(page, bytes));
            offset += piece.len() as u64;
        }
        Ok(())
    }
}

/// The clone has no path for a file of its own yet.
impl Clone for Content {
    fn clone(&self) -> Content {
        Content { is_memory: self.is_memory, seen: self.seen.clone(), ..self.share(PathBuf::new()) }
    }
}

impl Cache for Content {
    fn length(&self) -> u64 {
        self.length
    }

    fn end_of_hole(&mut self, offset: u64) -> io::Result<u64> {
        // The file is about to change, and needs a real one of its own for that anyway.
        self.make_own()?;
        Ok(match rustix::fs::seek(self.handle()?, SeekFrom::Data(offset)) {
            Err(Errno::NXIO) => self.length,
            data => data.unwrap_or(offset),
        })
    }

    fn read(&mut self, offset: u64, limit: usize) -> io::Result<Vec<u8>> {
        Content::read(self, offset, limit)
    }

    fn write(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.make_own()?;
        self.clear_tail(offset)?;
        self.handle()?.write_all_at(bytes, offset).map_err(in_file(&self.own_path))?;
        let end = offset + bytes.len() as u64;
        self.length = self.length.max(end);
        let Some(seen) = &mut self.seen else { return Ok(()) };
        for page in offset / PAGE..end.div_ceil(PAGE) {
            let from = offset.max(page * PAGE);
            let to = end.min((page + 1) * PAGE);
            let part = &bytes[(from - offset) as usize..(to - offset) as usize];
            let copy = seen.entry(page).or_insert_with(|| ZEROS.to_vec());
            copy[(from % PAGE) as usize..][..part.len()].copy_from_slice(part);
        }
        Ok(())
    }

    fn resize(&mut self, length: u64) -> io::Result<()> {
        if length == self.length {
            return Ok(());
        }
        self.make_own()?;
        self.clear_tail(length)?;
        if let Some(seen) = &mut self.seen {
            seen.split_off(&length.div_ceil(PAGE));
            seen.entry(length / PAGE).and_modify(|last| last[(length % PAGE) as usize..].fill(0));
        }
        self.length = length;
        self.handle()?.set_len(length).map_err(in_file(&self.own_path))
    }
}
