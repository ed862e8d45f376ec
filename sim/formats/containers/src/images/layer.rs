//! Unpacks a layer into numbered files and a list of changes. No name from an archive becomes a path of the host.

use crate::images::error::{invalid, quoted};
use crate::images::limits;
use crate::images::streams::{self, HeaderGuard, clean_path, split_path};
use serde::{Deserialize, Serialize};
use std::fs::{self, File};
use std::io::{self, BufWriter, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use tar::EntryType;

const INDEX: &str = "index";

pub(crate) struct Layer {
    folder: PathBuf,
    pub(crate) changes: Vec<Change>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Change {
    pub(crate) path: Vec<u8>,
    pub(crate) action: Action,
    pub(crate) mode: u32,
    pub(crate) user: u32,
    pub(crate) group: u32,
    pub(crate) modified: i64,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Action {
    File {
        size: u64,
    },
    Directory,
    Symlink(Vec<u8>),
    HardLink(Vec<u8>),
    Fifo,
    Device,
    /// Removes the path from the lower layers.
    Whiteout,
    /// Removes what the lower layers have in the folder.
    Opaque,
}

/// The part of the limits that the layers of an image have used.
#[derive(Clone, Copy, Default)]
pub(crate) struct Usage {
    pub(crate) bytes: u64,
    entries: u64,
    name_bytes: usize,
}

impl Usage {
    /// Adds a change to the usage, and fails if that exceeds a limit of an image.
    fn count(&mut self, change: &Change) -> io::Result<()> {
        self.entries += 1;
        self.name_bytes += change.path.len();
        match &change.action {
            Action::File { size } => {
                limits::FILE.check(*size)?;
                self.bytes += size;
            }
            Action::Symlink(target) | Action::HardLink(target) => {
                limits::PATH.check(target.len())?;
                self.name_bytes += target.len();
            }
            _ => {}
        }
        limits::IMAGE.check(self.bytes)?;
        limits::ENTRIES.check(self.entries)?;
        limits::NAMES.check(self.name_bytes)
    }

    pub(crate) fn add(&mut self, layer: &Layer) -> io::Result<()> {
        layer.changes.iter().try_for_each(|change| self.count(change))
    }
}

impl Layer {
    /// Returns `None` unless the layer is complete. A power loss or a program that cleans caches may have removed a part.
    pub(crate) fn load(folder: PathBuf) -> Option<Layer> {
        let changes = postcard::from_bytes(&fs::read(folder.join(INDEX)).ok()?).ok()?;
        let layer = Layer { folder, changes };
        let is_complete = layer.changes.iter().enumerate().all(|(number, change)| match change.action {
            Action::File { size } => layer.content(number).metadata().is_ok_and(|file| file.len() == size),
            _ => true,
        });
        is_complete.then_some(layer)
    }

    /// The file that holds the content of the change with this number.
    pub(crate) fn content(&self, number: usize) -> PathBuf {
        self.folder.join(number.to_string())
    }

    /// Writes an uncompressed layer into an empty folder. `usage` is that of the lower layers.
    pub(crate) fn unpack(source: &mut dyn Read, folder: &Path, mut usage: Usage) -> io::Result<()> {
        // `umoci insert` omits the padding after the last file. The digest still reveals a truncated layer.
        let padded = source.chain(&[0; 1024][..]);
        let guard = HeaderGuard::default();
        let mut archive = tar::Archive::new(streams::watched(padded, |bytes, _| guard.count(bytes)));
        let mut entries = archive.entries()?;
        let mut layer = Layer { folder: folder.to_owned(), changes: Vec::new() };
        while let Some(mut entry) = guard.next(&mut entries)? {
            layer.append(&mut entry, &mut usage).map_err(|error| {
                io::Error::new(error.kind(), format!("entry {}: {error}", quoted(&entry.path_bytes())))
            })?;
        }
        let index = postcard::to_vec(&layer.changes).map_err(|error| invalid(error.to_string()))?;
        fs::write(folder.join(INDEX), index)
    }

    /// Records one entry of the archive, and writes a file's content under the entry's number.
    fn append(&mut self, entry: &mut tar::Entry<impl Read>, usage: &mut Usage) -> io::Result<()> {
        if entry.header().entry_type() == EntryType::XGlobalHeader {
            return Ok(());
        }
        let change = change_of(entry)?;
        usage.count(&change)?;
        if let Action::File { size } = change.action {
            // The mode in the image is simulated. On the host, any file may have to be executed, and none may change.
            let file = File::options()
                .write(true)
                .create_new(true)
                .mode(0o555)
                .open(self.content(self.changes.len()))?;
            let mut file = BufWriter::with_capacity(64 << 10, file);
            if io::copy(entry, &mut file)? != size {
                return Err(invalid("the layer is truncated"));
            }
            file.flush()?;
        }
        self.changes.push(change);
        Ok(())
    }
}

/// Translates an entry of a layer's archive. A name that begins with `.wh.` removes a path of the lower layers.
fn change_of(entry: &mut tar::Entry<impl Read>) -> io::Result<Change> {
    if entry
        .pax_extensions()?
        .into_iter()
        .flatten()
        .flatten()
        .any(|pair| pair.key_bytes().starts_with(b"GNU.sparse."))
    {
        return Err(invalid("sparse files in the PAX format are not supported"));
    }
    let path = clean_path(&entry.path_bytes())?;
    let (folder, name) = split_path(&path);
    let (path, action) = match name.strip_prefix(b".wh.") {
        Some(b".wh..opq") => (folder.to_vec(), Action::Opaque),
        Some(b"" | b"." | b"..") => return Err(invalid("the whiteout names no file")),
        Some(name) => (clean_path(&[folder, name].join(&b'/'))?, Action::Whiteout),
        None => (path, action_of(entry)?),
    };
    let header = entry.header();
    let fields = entry.header().as_old();
    Ok(Change {
        path,
        action,
        mode: number(&fields.mode, header.mode().map(u64::from))? & 0o7777,
        user: number(&fields.uid, header.uid())?,
        group: number(&fields.gid, header.gid())?,
        modified: header.mtime().map_or(0, |time| time.try_into().unwrap_or(0)),
    })
}

/// Docker reads a blank field of a header as 0.
fn number(field: &[u8], parsed: io::Result<u64>) -> io::Result<u32> {
    if field.iter().all(|byte| matches!(byte, 0 | b' ')) {
        return Ok(0);
    }
    parsed?.try_into().map_err(|_| invalid("its owner does not fit into 32 bits"))
}

fn action_of(entry: &tar::Entry<impl Read>) -> io::Result<Action> {
    let target = || entry.link_name_bytes().ok_or_else(|| invalid("the link has no target"));
    Ok(match entry.header().entry_type() {
        EntryType::Directory => Action::Directory,
        EntryType::Regular if entry.path_bytes().ends_with(b"/") => Action::Directory,
        EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
            Action::File { size: entry.size() }
        }
        EntryType::Symlink => Action::Symlink(target()?.into_owned()),
        EntryType::Link => Action::HardLink(clean_path(&target()?)?),
        EntryType::Fifo => Action::Fifo,
        EntryType::Char | EntryType::Block => Action::Device,
        other => return Err(invalid(format!("its type {} is unknown", quoted(&[other.as_byte()])))),
    })
}
