//! This module stores a node's records in named files, on a real or simulated disk.
//!
//! A record consists of its length (four bytes, little-endian), the CRC-32 of its payload, and the payload, which is
//! the system's record type encoded with postcard. A file is read up to the first record that is incomplete or fails
//! its checksum, so a torn tail loses only the records in it. If intact records follow the damage, the file is refused,
//! because truncating it would lose data that was reported as durable.
//!
//! Replacing a file is atomic. The new content is written beside the old, and takes its place at the sync. If the
//! process crashes before the sync, the new content is used, because it is complete. If the host crashes, it is used
//! only if it survived intact.

use firedrill_contract::{DiskError, DiskImage, System};
use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::marker::PhantomData;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A sync on its way.
pub type Syncing = Pin<Box<dyn Future<Output = Result<(), DiskError>>>>;

/// Bytes under names. Writes are seen by later reads at once and survive the process; a sync makes them survive the
/// host. An error of a write shows at the next sync of its file.
pub trait Storage: 'static {
    /// All files.
    ///
    /// # Errors
    /// The device cannot be read.
    fn load(&mut self) -> io::Result<BTreeMap<String, Vec<u8>>>;
    /// Add bytes at the end; false if they were not.
    fn append(&mut self, file: &str, bytes: &[u8]) -> bool;
    /// Keep the first `length` bytes.
    fn truncate(&mut self, file: &str, length: u64);
    /// Put these bytes in the place of all others, atomically; false if they were not.
    fn replace(&mut self, file: &str, bytes: &[u8]) -> bool;
    /// Make a file durable.
    fn sync(&mut self, file: &str) -> Syncing;
}

/// Bytes before each record.
const HEADER: usize = 8;

/// Append one record to `out`.
///
/// # Panics
/// The record is larger than 4 GiB.
pub fn write_record(record: &[u8], out: &mut Vec<u8>) {
    let length = u32::try_from(record.len()).expect("a record of less than 4 GiB");
    out.extend_from_slice(&length.to_le_bytes());
    out.extend_from_slice(&crc32fast::hash(record).to_le_bytes());
    out.extend_from_slice(record);
}

/// The records of a file up to the first that is torn or damaged.
pub fn read_records(mut bytes: &[u8]) -> Vec<&[u8]> {
    let mut records = Vec::new();
    while let Some((record, rest)) = read_record(bytes) {
        records.push(record);
        bytes = rest;
    }
    records
}

fn read_record(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk::<4>()?;
    let (checksum, rest) = rest.split_first_chunk::<4>()?;
    let length = u32::from_le_bytes(*length) as usize;
    if rest.len() < length {
        return None;
    }
    let (record, rest) = rest.split_at(length);
    (crc32fast::hash(record) == u32::from_le_bytes(*checksum)).then_some((record, rest))
}

/// How far behind damage whole records are looked for.
const NEAR: usize = 16 << 10;

/// Where the whole records end, if there are more of them behind that place.
fn damage(bytes: &[u8]) -> Option<usize> {
    let whole: usize = read_records(bytes).iter().map(|record| HEADER + record.len()).sum();
    let rest = &bytes[whole..];
    let near = &rest[..rest.len().min(2 * NEAR)];
    // Zeros, which a lost tail may leave, look like records of nothing.
    let is_record = |at| read_record(&near[at..]).is_some_and(|(record, _)| !record.is_empty());
    (1..near.len().min(NEAR)).any(is_record).then_some(whole)
}

/// A node's records over a storage.
pub struct Disk<S> {
    storage: Box<dyn Storage>,
    /// Where each record of each file ends.
    ends: BTreeMap<String, Vec<u64>>,
    wipes: u32,
    system: PhantomData<fn() -> S>,
}

impl<S: System> Disk<S> {
    /// Records in `storage`.
    pub fn new(storage: impl Storage) -> Self {
        Disk { storage: Box::new(storage), ends: BTreeMap::new(), wipes: 0, system: PhantomData }
    }

    /// The same, after the node has lost everything that it kept so many times.
    #[must_use]
    pub fn after_wipes(self, wipes: u32) -> Self {
        Disk { wipes, ..self }
    }

    /// What survived. Torn tails are cut off, so that new records follow whole ones.
    ///
    /// # Errors
    /// The storage cannot be read, or holds records of another version.
    pub fn load(&mut self) -> io::Result<DiskImage<S>> {
        let mut files = Vec::new();
        for (name, bytes) in self.storage.load()? {
            let mut records = Vec::new();
            let mut ends = Vec::new();
            let mut end = 0;
            for record in read_records(&bytes) {
                // A record of another version may begin like one of ours, and then something is left.
                let whole = postcard::take_from_bytes(record).ok().filter(|(_, rest)| rest.is_empty());
                // A power loss can leave zeros at the end, which pass the checksum as empty records.
                if whole.is_none() && record.is_empty() {
                    break;
                }
                let (value, _) = whole.ok_or_else(|| {
                    let number = records.len() + 1;
                    let why = format!("record {number} of {name} is of another version or kind of node");
                    io::Error::new(io::ErrorKind::InvalidData, why)
                })?;
                records.push(value);
                end += (HEADER + record.len()) as u64;
                ends.push(end);
            }
            if end < bytes.len() as u64 {
                self.storage.truncate(&name, end);
            }
            files.push((constant(&name), records));
            self.ends.insert(name, ends);
        }
        Ok(DiskImage::new(files).after_wipes(self.wipes))
    }

    pub fn append(&mut self, file: &'static str, record: &S::Record) {
        let bytes = encode::<S>(record);
        if self.storage.append(file, &bytes) {
            let ends = self.ends.entry(file.to_owned()).or_default();
            ends.push(ends.last().copied().unwrap_or(0) + bytes.len() as u64);
        }
    }

    /// Keep the first `records` records.
    pub fn truncate(&mut self, file: &'static str, records: usize) {
        let ends = self.ends.entry(file.to_owned()).or_default();
        ends.truncate(records);
        self.storage.truncate(file, ends.last().copied().unwrap_or(0));
    }

    /// Put one record in the place of all.
    pub fn replace(&mut self, file: &'static str, record: &S::Record) {
        let bytes = encode::<S>(record);
        if self.storage.replace(file, &bytes) {
            self.ends.insert(file.to_owned(), vec![bytes.len() as u64]);
        }
    }

    /// Make a file durable.
    pub fn sync(&mut self, file: &'static str) -> Syncing {
        self.storage.sync(file)
    }
}

fn encode<S: System>(record: &S::Record) -> Vec<u8> {
    let body = postcard::to_vec(record).expect("a record type serialises into memory");
    let mut bytes = Vec::with_capacity(HEADER + body.len());
    write_record(&body, &mut bytes);
    bytes
}

/// A name as a constant: file names and the like are constants of the failover code; those that come from outside are
/// turned into constants once each. They are as few as the code has names.
pub fn constant(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = names.get(name) {
        return known;
    }
    let known: &'static str = Box::leak(name.to_owned().into_boxed_str());
    names.insert(known);
    known
}

// -------------------------------------------------------------------------------------------------------- real files

/// Suffix of our files. Whatever else is in the folder (a real server's `dump.rdb`, `lost+found`) is not touched.
const RECORDS: &str = ".records";

/// Suffix of a replacement that has not been synced yet.
const NEW: &str = ".records.new";

/// Suffix of the note of how much of a file was durable at its last sync.
const SYNCED: &str = ".records.synced";

/// The file with the records of this name.
fn file_of(folder: &Path, name: &str) -> PathBuf {
    folder.join(format!("{name}{RECORDS}"))
}

/// Files of a folder. Syncs run on other threads and may overlap with each other and with writes.
#[derive(Debug)]
pub struct Folder {
    path: PathBuf,
    /// The error of a write, until the sync that tells it.
    failed: BTreeMap<String, DiskError>,
    note_synced: bool,
    syncs: u64,
    books: Arc<Mutex<Books>>,
    /// Open and locked, if no other process may use the folder.
    claim: Option<std::fs::File>,
}

/// What writes and syncs of a folder must agree on. Held while names change and bytes are handed to the operating
/// system, never while a device is waited for.
#[derive(Debug, Default)]
struct Books {
    /// How often each file was replaced.
    replaced: BTreeMap<String, u64>,
    /// The newest sync that noted a file's durable length.
    noted: BTreeMap<String, u64>,
}

fn lock(books: &Mutex<Books>) -> MutexGuard<'_, Books> {
    books.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Folder {
    /// The files in `path`, which is made if it is not there.
    ///
    /// # Errors
    /// The folder cannot be made.
    pub fn new(path: impl Into<PathBuf>) -> io::Result<Self> {
        let path = path.into();
        std::fs::create_dir_all(&path)?;
        let failed = BTreeMap::new();
        let books = Arc::default();
        Ok(Folder { path, failed, note_synced: false, syncs: 0, books, claim: None })
    }

    /// The same, for one process at a time: the claim ends with the process, however it ends.
    ///
    /// # Errors
    /// Another process has the folder.
    pub fn claimed(mut self) -> io::Result<Self> {
        let folder = std::fs::File::open(&self.path)?;
        rustix::fs::flock(&folder, rustix::fs::FlockOperation::NonBlockingLockExclusive).map_err(
            |error| match error.kind() {
                io::ErrorKind::WouldBlock => io::Error::new(error.kind(), "another node uses it"),
                _ => error.into(),
            },
        )?;
        self.claim = Some(folder);
        Ok(self)
    }

    /// Also keep a note of what was durable, so that a drill can play the loss of the host: see
    /// [`Folder::lose_unsynced`].
    #[must_use]
    pub fn with_synced_notes(mut self) -> Self {
        self.note_synced = true;
        self
    }

    /// Cut every file to what its last sync made durable, as if the host had lost power. For drills; needs the
    /// notes of [`Folder::with_synced_notes`].
    ///
    /// # Errors
    /// The folder cannot be read or written.
    pub fn lose_unsynced(path: &Path) -> io::Result<()> {
        for name in data_files(path)? {
            remove_if_there(&path.join(format!("{name}{NEW}")))?;
            let durable = std::fs::read_to_string(path.join(format!("{name}{SYNCED}")))
                .ok()
                .and_then(|text| text.trim().parse::<u64>().ok())
                .unwrap_or(0);
            if let Ok(file) = std::fs::OpenOptions::new().write(true).open(file_of(path, &name)) {
                let length = file.metadata()?.len();
                file.set_len(length.min(durable))?;
            }
        }
        Ok(())
    }

    /// The file that holds the present content: the replacement, if there is one.
    fn present(&self, file: &str) -> PathBuf {
        let new = self.path.join(format!("{file}{NEW}"));
        if new.exists() { new } else { file_of(&self.path, file) }
    }

    /// Keep the error of a write for the next sync; whether there was none.
    fn note(&mut self, file: &str, result: io::Result<()>) -> bool {
        let failed = result.err().map(|error| self.failed.insert(file.to_owned(), disk_error(&error)));
        failed.is_none()
    }
}

impl Storage for Folder {
    fn load(&mut self) -> io::Result<BTreeMap<String, Vec<u8>>> {
        check_version(&self.path)?;
        let mut files = BTreeMap::new();
        for name in data_files(&self.path)? {
            let new = self.path.join(format!("{name}{NEW}"));
            if new.exists() {
                // Whole or not at all: a replacement whose record is torn never took place.
                match read_records(&std::fs::read(&new)?).is_empty() {
                    true => std::fs::remove_file(&new)?,
                    false => std::fs::rename(&new, file_of(&self.path, &name))?,
                }
            }
            let path = file_of(&self.path, &name);
            if let Ok(mut file) = std::fs::File::open(&path) {
                let mut bytes = Vec::new();
                file.read_to_end(&mut bytes)?;
                if let Some(at) = damage(&bytes) {
                    return Err(damaged(&path, at));
                }
                files.insert(name, bytes);
            }
        }
        Ok(files)
    }

    fn append(&mut self, file: &str, bytes: &[u8]) -> bool {
        let books = self.books.clone();
        let _held = lock(&books);
        let path = self.present(file);
        let target = std::fs::OpenOptions::new().create(true).append(true).open(path);
        let result = target.and_then(|mut target| append_whole(&mut target, bytes));
        self.note(file, result)
    }

    fn truncate(&mut self, file: &str, length: u64) {
        let books = self.books.clone();
        let _held = lock(&books);
        let path = self.present(file);
        let result =
            std::fs::OpenOptions::new().create(true).truncate(false).write(true).open(path).and_then(
                |mut target| target.set_len(length).and_then(|()| target.seek(SeekFrom::End(0)).map(|_| ())),
            );
        self.note(file, result);
    }

    fn replace(&mut self, file: &str, bytes: &[u8]) -> bool {
        let books = self.books.clone();
        let mut held = lock(&books);
        *held.replaced.entry(file.to_owned()).or_default() += 1;
        let result = std::fs::write(self.path.join(format!("{file}{NEW}")), bytes);
        self.note(file, result)
    }

    fn sync(&mut self, file: &str) -> Syncing {
        let failed = self.failed.remove(file);
        self.syncs += 1;
        let note = self.note_synced.then_some(self.syncs);
        let folder = self.path.clone();
        let file = file.to_owned();
        let books = self.books.clone();
        Box::pin(async move {
            if let Some(error) = failed {
                return Err(error);
            }
            let done = tokio::task::spawn_blocking(move || sync_file(&folder, &file, &books, note)).await;
            match done {
                Ok(Ok(())) => Ok(()),
                Ok(Err(error)) => Err(disk_error(&error)),
                Err(_) => Err(DiskError::Failed),
            }
        })
    }
}

/// Make a content of the file durable that is at least as new as the present one, then its name; note its length under
/// the number `note`, unless a later sync has.
fn sync_file(folder: &Path, name: &str, books: &Mutex<Books>, note: Option<u64>) -> io::Result<()> {
    let path = file_of(folder, name);
    while !sync_replacement(folder, name, books)? {}
    let file = std::fs::OpenOptions::new().create(true).append(true).open(&path)?;
    let length = file.metadata()?.len();
    file.sync_all()?;
    std::fs::File::open(folder)?.sync_all()?;
    let Some(note) = note else { return Ok(()) };
    let mut books = lock(books);
    let newest = books.noted.entry(name.to_owned()).or_default();
    if *newest < note {
        *newest = note;
        note_length(&folder.join(format!("{name}{SYNCED}")), length)?;
    }
    Ok(())
}

/// Writes over the old note in one go: a process that is killed here must leave one of the two, not an empty file.
fn note_length(path: &Path, length: u64) -> io::Result<()> {
    let mut note = std::fs::OpenOptions::new().create(true).truncate(false).write(true).open(path)?;
    note.write_all(format!("{length:<20}").as_bytes())
}

/// If the file has a replacement, make it durable and give it the name. False: it was itself replaced meanwhile, and
/// what this sync promised is in neither file.
fn sync_replacement(folder: &Path, name: &str, books: &Mutex<Books>) -> io::Result<bool> {
    let new = folder.join(format!("{name}{NEW}"));
    let before = lock(books).replaced.get(name).copied();
    match std::fs::File::open(&new) {
        Ok(file) => file.sync_all()?,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(true),
        Err(error) => return Err(error),
    }
    let books = lock(books);
    if books.replaced.get(name).copied() != before {
        return Ok(false);
    }
    // Another sync may have given it the name.
    match std::fs::rename(&new, file_of(folder, name)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(true),
    }
}

/// The file that names the version of all others; the first release wrote none.
const VERSION_FILE: &str = "firedrill-node.version";
const VERSION: u32 = 1;

/// Refuse data of a newer version, and say of ours which it is.
fn check_version(folder: &Path) -> io::Result<()> {
    let path = folder.join(VERSION_FILE);
    let named = std::fs::read_to_string(&path).ok();
    match named.and_then(|text| text.trim().parse::<u32>().ok()) {
        Some(version) if version > VERSION => {
            let folder = folder.display();
            let why = format!(
                "{folder} has data of version {version}, and this program reads up to {VERSION}: use a newer one"
            );
            Err(io::Error::new(io::ErrorKind::InvalidData, why))
        }
        Some(VERSION) => Ok(()),
        _ => std::fs::write(&path, format!("{VERSION}\n")),
    }
}

/// Names of the files with records in a folder, replacements included, without suffix.
fn data_files(path: &Path) -> io::Result<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    for entry in std::fs::read_dir(path)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        let ours = name.strip_suffix(RECORDS).or_else(|| name.strip_suffix(NEW));
        names.extend(ours.map(str::to_owned));
    }
    Ok(names)
}

/// Add a record, or nothing of it: what came behind half a record could never be read.
fn append_whole(file: &mut std::fs::File, record: &[u8]) -> io::Result<()> {
    let length = file.metadata()?.len();
    file.write_all(record).inspect_err(|_| drop(file.set_len(length)))
}

fn damaged(path: &Path, at: usize) -> io::Error {
    let path = path.display();
    let why = format!(
        "{path} is damaged at byte {at}, and intact records follow: restore it from a copy, or discard them with `truncate -s {at} {path}`"
    );
    io::Error::new(io::ErrorKind::InvalidData, why)
}

fn remove_if_there(path: &Path) -> io::Result<()> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

fn disk_error(error: &io::Error) -> DiskError {
    match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge => {
            DiskError::Full
        }
        _ => DiskError::Failed,
    }
}
