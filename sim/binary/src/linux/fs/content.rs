//! The bytes of a regular file as programs see them, and the search for stores that they have made through a mapping.

use firedrill_worlds::shared::disk::{Cache, PAGE};
use rustix::fs::SeekFrom;
use rustix::io::Errno;
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A mapped file is searched in pieces of this size.
const PIECE: u64 = 16 * PAGE;
const ZEROS: [u8; PAGE as usize] = [0; PAGE as usize];

#[derive(Clone)]
enum Source {
    Bytes(Arc<[u8]>),
    /// A file of the host, which must not be changed.
    Host(PathBuf),
    /// The file at [`Content::own_path`].
    Own,
}

pub struct Content {
    source: Source,
    /// The file is copied here before its first change.
    own_path: PathBuf,
    length: u64,
    handle: Option<File>,
    /// While the file is mapped for writing: its pages as they were at the last search, by their numbers. The others held zeros.
    seen: Option<BTreeMap<u64, Vec<u8>>>,
}

impl Content {
    fn new(source: Source, length: u64, own_path: PathBuf) -> Content {
        Content { source, own_path, length, handle: None, seen: None }
    }

    pub fn of_bytes(bytes: &[u8], own_path: PathBuf) -> Content {
        Content::new(Source::Bytes(bytes.into()), bytes.len() as u64, own_path)
    }

    pub fn of_host_file(path: PathBuf, length: u64, own_path: PathBuf) -> Content {
        Content::new(Source::Host(path), length, own_path)
    }

    /// A file that starts with this one's bytes. A real file of its own must have been read into memory first.
    pub fn share(&self, own_path: PathBuf) -> Content {
        assert!(!self.is_own(), "only snapshots are shared");
        Content::new(self.source.clone(), self.length, own_path)
    }

    /// Moves the bytes of its own real file into memory.
    pub fn load(&mut self) -> io::Result<()> {
        if self.is_own() {
            self.source = Source::Bytes(self.read(0, usize::MAX)?.into());
            self.close();
        }
        Ok(())
    }

    pub fn len(&self) -> u64 {
        self.length
    }

    pub fn is_own(&self) -> bool {
        matches!(self.source, Source::Own)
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
        Ok(if let Source::Host(path) = &self.source { path } else { &self.own_path })
    }

    fn make_own(&mut self) -> io::Result<()> {
        if self.is_own() {
            return Ok(());
        }
        std::fs::create_dir_all(self.own_path.parent().expect("it is in the node's folder"))?;
        let mut own =
            File::options().read(true).write(true).create(true).truncate(true).open(&self.own_path)?;
        match &self.source {
            Source::Bytes(bytes) => own.write_all_at(bytes, 0)?,
            Source::Host(path) => _ = io::copy(&mut File::open(path)?, &mut own)?,
            Source::Own => {}
        }
        (self.source, self.handle) = (Source::Own, Some(own));
        Ok(())
    }

    fn handle(&mut self) -> io::Result<&File> {
        if self.handle.is_none() {
            let is_own = self.is_own();
            self.handle = Some(File::options().read(true).write(is_own).open(self.real_path(false)?)?);
        }
        Ok(self.handle.as_ref().expect("it was opened"))
    }

    /// Whether the host lets us read the file.
    pub fn is_readable(&mut self) -> bool {
        !matches!(self.source, Source::Host(_)) || self.handle().is_ok()
    }

    /// Closes the real file until it is needed again.
    pub fn close(&mut self) {
        self.handle = None;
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
            Source::Bytes(all) => bytes.copy_from_slice(&all[offset as usize..][..length]),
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
        let (mut offset, end) = (range.start / PAGE * PAGE, range.end.min(self.length));
        let mut stores = Vec::new();
        while offset < end {
            // Databases map files that are huge and almost empty.
            offset = match rustix::fs::seek(self.handle()?, SeekFrom::Data(offset)) {
                Ok(data) if data < end => data / PAGE * PAGE,
                Ok(_) | Err(Errno::NXIO) => break,
                Err(_) => offset,
            };
            let piece = self.read(offset, (end - offset).min(PIECE).next_multiple_of(PAGE) as usize)?;
            for (bytes, page) in piece.chunks(PAGE as usize).zip(offset / PAGE..) {
                if *bytes != seen.get(&page).map_or(&ZEROS[..], Vec::as_slice)[..bytes.len()] {
                    let before = seen.insert(page, [bytes, &ZEROS[bytes.len()..]].concat());
                    stores.push((page * PAGE..page * PAGE + bytes.len() as u64, before.unwrap_or_default()));
                }
            }
            offset += piece.len() as u64;
        }
        self.seen = Some(seen);
        Ok(stores)
    }
}

impl Cache for Content {
    fn length(&self) -> u64 {
        self.length
    }

    fn read(&mut self, offset: u64, limit: usize) -> io::Result<Vec<u8>> {
        Content::read(self, offset, limit)
    }

    fn write(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.make_own()?;
        self.handle()?.write_all_at(bytes, offset)?;
        let end = offset + bytes.len() as u64;
        self.length = self.length.max(end);
        let Some(seen) = &mut self.seen else { return Ok(()) };
        for page in offset / PAGE..end.div_ceil(PAGE) {
            let (from, to) = (offset.max(page * PAGE), end.min((page + 1) * PAGE));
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
        if let Some(seen) = &mut self.seen {
            seen.split_off(&length.div_ceil(PAGE));
            seen.entry(length / PAGE).and_modify(|last| last[(length % PAGE) as usize..].fill(0));
        }
        self.length = length;
        self.handle()?.set_len(length)
    }
}
