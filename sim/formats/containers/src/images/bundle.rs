//! Opens the files of a layout or an archive by name.

use crate::images::cache::Cache;
use crate::images::error::{invalid, quoted};
use crate::images::streams::{self, HeaderGuard, clean_path, split_path};
use crate::images::{Progress, limits};
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Take};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

pub(crate) enum Bundle {
    Folder(PathBuf),
    Archive { file: File, members: BTreeMap<Vec<u8>, Member> },
}

pub(crate) enum Member {
    File {
        start: u64,
        size: u64,
    },
    /// `docker save` stores a repeated layer as a link.
    Link(Vec<u8>),
}

impl Bundle {
    /// Opens a folder or a tar archive, and returns `None` for anything else. A compressed archive is first
    /// decompressed into a scratch file.
    pub(crate) fn open(path: &Path, cache: &Cache, progress: Progress) -> io::Result<Option<Bundle>> {
        if !path.is_file() {
            return Ok(path.is_dir().then(|| Bundle::Folder(path.to_owned())));
        }
        let mut file = File::open(path)?;
        if streams::is_tar(&streams::start_of(&file)?) {
            return Bundle::archive(file).map(Some);
        }
        file.rewind()?;
        let size = file.metadata()?.len();
        let mut source =
            streams::with_progress(file.take(size), format!("decompressing {}", path.display()), progress);
        let mut plain = streams::decompressed(&mut source)?;
        let start = streams::start_of(&mut plain)?;
        if !streams::is_tar(&start) {
            return Ok(None);
        }
        // The manifests may come last, and a compressed stream cannot be read out of order.
        let mut copy = cache.scratch_file()?;
        io::copy(
            &mut streams::watched(start.chain(plain), |_, total| limits::IMAGE.check(total)),
            &mut copy,
        )?;
        Bundle::archive(copy).map(Some)
    }

    /// Reads only the headers of an uncompressed archive.
    pub(crate) fn archive(mut file: File) -> io::Result<Bundle> {
        file.rewind()?;
        let guard = HeaderGuard::default();
        let length = file.metadata()?.len();
        let mut archive = tar::Archive::new(streams::watched(&file, |bytes, _| guard.count(bytes)));
        let mut entries = archive.entries_with_seek()?;
        let mut members = BTreeMap::new();
        let mut name_bytes = 0;
        while let Some(entry) = guard.next(&mut entries)? {
            let name = clean_path(&entry.path_bytes())?;
            let target = entry.link_name_bytes().unwrap_or_default();
            let start = entry.raw_file_position();
            let size = entry.size();
            let member = match entry.header().entry_type() {
                tar::EntryType::Regular if start.saturating_add(size) > length => {
                    return Err(invalid(format!("the archive is truncated in {}", quoted(&name))));
                }
                tar::EntryType::Regular => Member::File { start, size },
                tar::EntryType::Link => Member::Link(target.to_vec()),
                tar::EntryType::Symlink => Member::Link([split_path(&name).0, &target].join(&b'/')),
                _ => continue,
            };
            name_bytes += name.len() + target.len();
            members.insert(name, member);
            limits::NAMES.check(name_bytes).and(limits::ENTRIES.check(members.len()))?;
        }
        Ok(Bundle::Archive { file, members })
    }

    /// Opens a file, following links within an archive. The files of an archive share one position, so only the one
    /// that was opened last can be read.
    pub(crate) fn file(&self, name: &str) -> io::Result<Take<File>> {
        let mut path = clean_path(name.as_bytes())?;
        match self {
            Bundle::Folder(folder) => {
                let path = folder.join(OsStr::from_bytes(&path));
                if path.try_exists()? && path.is_file() {
                    return Ok(File::open(&path)?.take(path.metadata()?.len()));
                }
            }
            Bundle::Archive { file, members } => {
                for _ in 0..limits::LINKS.most {
                    match members.get(&path) {
                        Some(Member::File { start, size }) => {
                            let mut file = file.try_clone()?;
                            file.seek(SeekFrom::Start(*start))?;
                            return Ok(file.take(*size));
                        }
                        Some(Member::Link(target)) => path = clean_path(target)?,
                        None => break,
                    }
                }
            }
        }
        Err(io::Error::new(io::ErrorKind::NotFound, format!("{} is missing", quoted(name.as_bytes()))))
    }

    pub(crate) fn document(&self, name: &str) -> io::Result<Vec<u8>> {
        let mut file = self.file(name)?;
        let mut bytes = Vec::new();
        limits::DOCUMENT.check(file.limit())?;
        file.read_to_end(&mut bytes)?;
        Ok(bytes)
    }
}
