//! Provides a simulated file system with the names and methods of `tokio::fs`.
//!
//! Each server has its own disk. Written data survives the end of the process. A power loss keeps the data that
//! [`File::sync_all`] or [`File::sync_data`] has synced, and treats the rest as the scenario's disk mode says, by
//! default as ext4 does. Writes go to the page cache and take no time.

use super::disk::{Disk, Entry};
use super::net::here;
use std::io::{self, ErrorKind, SeekFrom};
use std::path::{Component, Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncSeek, AsyncWrite, AsyncWriteExt, ReadBuf};

/// The disk of this machine, and a path from its root.
pub(super) fn find(path: impl AsRef<Path>) -> io::Result<(Disk, PathBuf)> {
    let mut whole = PathBuf::from("/");
    for part in path.as_ref().components() {
        match part {
            Component::Normal(name) => whole.push(name),
            Component::ParentDir => _ = whole.pop(),
            Component::Prefix(_) | Component::RootDir | Component::CurDir => {}
        }
    }
    Ok((here()?.disk, whole))
}

fn is_folder(path: &Path) -> io::Error {
    io::Error::new(ErrorKind::IsADirectory, path.display().to_string())
}

/// Linux's ENXIO.
fn is_socket() -> io::Error {
    io::Error::from_raw_os_error(6)
}

/// Metadata about a file or a folder.
#[derive(Clone, Debug)]
pub struct Metadata {
    entry: Entry,
    length: u64,
}

impl Metadata {
    fn of(disk: &Disk, entry: Entry) -> Metadata {
        let length = match entry {
            Entry::File(file) => disk.lock().content(file).len() as u64,
            Entry::Folder(_) | Entry::Socket(_) => 0,
        };
        Metadata { entry, length }
    }

    /// Returns the size of the file in bytes.
    pub fn len(&self) -> u64 {
        self.length
    }

    /// Returns whether the size is zero.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Whether it is a file.
    pub fn is_file(&self) -> bool {
        matches!(self.entry, Entry::File(_))
    }

    /// Whether it is a folder.
    pub fn is_dir(&self) -> bool {
        self.entry.is_folder()
    }

    /// Always returns `false`, because the simulated disk has no symbolic links.
    pub fn is_symlink(&self) -> bool {
        false
    }

    /// Returns the same metadata, whose methods distinguish files from folders.
    pub fn file_type(&self) -> Metadata {
        self.clone()
    }
}

/// Options for opening a file.
#[derive(Clone, Debug, Default)]
pub struct OpenOptions {
    read: bool,
    write: bool,
    append: bool,
    truncate: bool,
    create: bool,
    create_new: bool,
}

macro_rules! options {
    ($($(#[$about:meta])* $name:ident),*) => {$(
        $(#[$about])*
        pub fn $name(&mut self, $name: bool) -> &mut OpenOptions {
            self.$name = $name;
            self
        }
    )*};
}

impl OpenOptions {
    /// Returns options with every flag off.
    pub fn new() -> OpenOptions {
        OpenOptions::default()
    }

    options!(
        /// Opens the file for reading.
        read,
        /// Opens the file for writing.
        write,
        /// Appends all writes to the end of the file.
        append,
        /// Truncates the file when it is opened.
        truncate,
        /// Creates the file if it does not exist.
        create,
        /// Creates the file, and fails if it already exists.
        create_new
    );

    /// Open a file.
    pub async fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let (disk, path) = find(path)?;
        let mut state = disk.lock();
        let entry = match state.entry(&path) {
            Ok(Entry::Folder(_)) if self.write || self.append || self.truncate => {
                return Err(is_folder(&path));
            }
            // To sync a folder, it is opened.
            Ok(folder @ Entry::Folder(_)) => folder,
            Ok(_) if self.create_new => {
                return Err(io::Error::new(ErrorKind::AlreadyExists, path.display().to_string()));
            }
            Ok(Entry::File(file)) if self.truncate => {
                state.set_length(file, 0).map(|()| Entry::File(file))?
            }
            Ok(file @ Entry::File(_)) => file,
            Ok(Entry::Socket(_)) => return Err(is_socket()),
            Err(_) if self.create || self.create_new => state.create(&path)?,
            Err(error) => return Err(error),
        };
        let opener = state.open(entry);
        drop(state);
        Ok(File(Arc::new(Handle { disk, entry, opener, at: AtomicU64::new(0), options: self.clone() })))
    }
}

/// A simulated file.
pub struct File(Arc<Handle>);

/// What the clones of a file share.
struct Handle {
    disk: Disk,
    entry: Entry,
    opener: u64,
    at: AtomicU64,
    options: OpenOptions,
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.disk.lock().close(self.entry);
    }
}

impl std::fmt::Debug for File {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("File").field("at", &self.at()).finish_non_exhaustive()
    }
}

impl File {
    /// Opens a file for reading.
    pub async fn open(path: impl AsRef<Path>) -> io::Result<File> {
        OpenOptions::new().read(true).open(path).await
    }

    /// Creates or truncates a file, and opens it for writing.
    pub async fn create(path: impl AsRef<Path>) -> io::Result<File> {
        OpenOptions::new().write(true).create(true).truncate(true).open(path).await
    }

    /// Creates a file that must not exist yet, and opens it for reading and writing.
    pub async fn create_new(path: impl AsRef<Path>) -> io::Result<File> {
        OpenOptions::new().read(true).write(true).create_new(true).open(path).await
    }

    /// Returns new options for opening a file.
    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    /// Makes the data that was written to the file durable.
    pub async fn sync_all(&self) -> io::Result<()> {
        self.0.disk.sync_entry(self.0.entry, self.0.opener, true).await
    }

    /// Makes the data durable too, but may leave the file's other metadata and earlier renames at risk, as `fdatasync` does.
    pub async fn sync_data(&self) -> io::Result<()> {
        self.0.disk.sync_entry(self.0.entry, self.0.opener, false).await
    }

    /// Truncates the file, or extends it with zeros.
    pub async fn set_len(&self, size: u64) -> io::Result<()> {
        self.0.disk.lock().set_length(self.number(), size)
    }

    /// Returns another handle to the same file. Both handles share one position.
    pub async fn try_clone(&self) -> io::Result<File> {
        Ok(File(self.0.clone()))
    }

    fn number(&self) -> u64 {
        self.0.entry.number()
    }

    fn at(&self) -> u64 {
        self.0.at.load(Ordering::Relaxed)
    }

    /// Returns the metadata of the file.
    pub async fn metadata(&self) -> io::Result<Metadata> {
        Ok(Metadata::of(&self.0.disk, self.0.entry))
    }
}

impl AsyncRead for File {
    fn poll_read(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.0.options.read {
            return Poll::Ready(Err(io::Error::new(ErrorKind::PermissionDenied, "it is not open to read")));
        }
        let disk = self.0.disk.lock();
        let rest = disk.content(self.number()).get(self.at() as usize..).unwrap_or_default();
        let bytes = rest.len().min(buffer.remaining());
        buffer.put_slice(&rest[..bytes]);
        self.0.at.fetch_add(bytes as u64, Ordering::Relaxed);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for File {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if !self.0.options.write && !self.0.options.append {
            return Poll::Ready(Err(io::Error::new(ErrorKind::PermissionDenied, "it is not open to write")));
        }
        let mut disk = self.0.disk.lock();
        let at = if self.0.options.append { disk.content(self.number()).len() as u64 } else { self.at() };
        let length = disk.write(self.number(), at, bytes)?;
        self.0.at.store(at + length as u64, Ordering::Relaxed);
        Poll::Ready(Ok(length))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

impl AsyncSeek for File {
    fn start_seek(self: Pin<&mut Self>, position: SeekFrom) -> io::Result<()> {
        let length = self.0.disk.lock().content(self.number()).len() as u64;
        let at = match position {
            SeekFrom::Start(at) => Some(at),
            SeekFrom::End(by) => length.checked_add_signed(by),
            SeekFrom::Current(by) => self.at().checked_add_signed(by),
        };
        let at = at.ok_or_else(|| io::Error::new(ErrorKind::InvalidInput, "before the start of the file"))?;
        self.0.at.store(at, Ordering::Relaxed);
        Ok(())
    }

    fn poll_complete(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<u64>> {
        Poll::Ready(Ok(self.at()))
    }
}

/// Reads a whole file as bytes.
pub async fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let (disk, path) = find(path)?;
    let disk = disk.lock();
    match disk.entry(&path)? {
        Entry::File(file) => Ok(disk.content(file).to_vec()),
        Entry::Folder(_) => Err(is_folder(&path)),
        Entry::Socket(_) => Err(is_socket()),
    }
}

/// Reads a whole file as text.
pub async fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    String::from_utf8(read(path).await?).map_err(|error| io::Error::new(ErrorKind::InvalidData, error))
}

/// Creates a file or replaces its content.
pub async fn write(path: impl AsRef<Path>, contents: impl AsRef<[u8]>) -> io::Result<()> {
    File::create(path).await?.write_all(contents.as_ref()).await
}

/// Renames a file or a folder, replacing any existing entry with the new name.
pub async fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
    let (disk, from) = find(from)?;
    let (_, to) = find(to)?;
    disk.lock().rename(&from, &to)
}

/// Copies a file, creating or replacing the destination. Returns the number of bytes copied.
pub async fn copy(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<u64> {
    let bytes = read(from).await?;
    write(to, &bytes).await?;
    Ok(bytes.len() as u64)
}

/// Returns the absolute form of a path, which must exist.
pub async fn canonicalize(path: impl AsRef<Path>) -> io::Result<PathBuf> {
    let (disk, path) = find(path)?;
    disk.lock().entry(&path)?;
    Ok(path)
}

/// Does the same as [`metadata`], because there are no symbolic links.
pub async fn symlink_metadata(path: impl AsRef<Path>) -> io::Result<Metadata> {
    metadata(path).await
}

/// Remove a file.
pub async fn remove_file(path: impl AsRef<Path>) -> io::Result<()> {
    let (disk, path) = find(path)?;
    let mut disk = disk.lock();
    match disk.entry(&path)? {
        Entry::File(_) | Entry::Socket(_) => disk.remove(&path),
        Entry::Folder(_) => Err(is_folder(&path)),
    }
}

/// Remove an empty folder.
pub async fn remove_dir(path: impl AsRef<Path>) -> io::Result<()> {
    let (disk, path) = find(path)?;
    let mut disk = disk.lock();
    if !disk.list(&path)?.is_empty() {
        return Err(io::Error::new(ErrorKind::DirectoryNotEmpty, path.display().to_string()));
    }
    disk.remove(&path)
}

/// Remove a folder and all that is in it.
pub async fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let (disk, path) = find(path)?;
    let mut disk = disk.lock();
    disk.list(&path)?;
    disk.remove(&path)
}

/// Make a folder.
pub async fn create_dir(path: impl AsRef<Path>) -> io::Result<()> {
    let (disk, path) = find(path)?;
    disk.lock().create_folder(&path)
}

/// Creates a folder and any missing parent folders.
pub async fn create_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let (disk, path) = find(path)?;
    let mut disk = disk.lock();
    let mut folders: Vec<&Path> = path.ancestors().collect();
    folders.reverse();
    for folder in folders {
        match disk.entry(folder) {
            Ok(Entry::Folder(_)) => {}
            _ => disk.create_folder(folder)?,
        }
    }
    Ok(())
}

/// Returns the metadata of a file or a folder.
pub async fn metadata(path: impl AsRef<Path>) -> io::Result<Metadata> {
    let (disk, path) = find(path)?;
    let entry = disk.lock().entry(&path)?;
    Ok(Metadata::of(&disk, entry))
}

/// Whether there is such a file or folder.
pub async fn try_exists(path: impl AsRef<Path>) -> io::Result<bool> {
    let (disk, path) = find(path)?;
    let exists = disk.lock().entry(&path).is_ok();
    Ok(exists)
}

/// Returns the entries of a folder, sorted by name.
pub async fn read_dir(path: impl AsRef<Path>) -> io::Result<ReadDir> {
    let (disk, path) = find(path)?;
    let entries = disk.lock().list(&path)?;
    Ok(ReadDir { disk, entries: entries.into_iter() })
}

/// The entries of a folder.
#[derive(Debug)]
pub struct ReadDir {
    disk: Disk,
    entries: std::vec::IntoIter<(PathBuf, Entry)>,
}

impl ReadDir {
    /// The next entry.
    pub async fn next_entry(&mut self) -> io::Result<Option<DirEntry>> {
        let next = self.entries.next();
        Ok(next.map(|(path, entry)| DirEntry { metadata: Metadata::of(&self.disk, entry), path }))
    }
}

/// An entry of a folder.
#[derive(Debug)]
pub struct DirEntry {
    path: PathBuf,
    metadata: Metadata,
}

impl DirEntry {
    /// Returns the path of the entry.
    pub fn path(&self) -> PathBuf {
        self.path.clone()
    }

    /// Returns the name of the entry.
    pub fn file_name(&self) -> std::ffi::OsString {
        self.path.file_name().unwrap_or_default().to_owned()
    }

    /// Returns the metadata of the entry.
    pub async fn metadata(&self) -> io::Result<Metadata> {
        Ok(self.metadata.clone())
    }

    /// Returns the type of the entry.
    pub async fn file_type(&self) -> io::Result<Metadata> {
        self.metadata().await
    }
}
