//! Lists the files of a source, and copies them with changes into a temporary folder.

use crate::find::is_output;
use firedrill_containers::compose::settings::{FILE_NAME, RESULTS};
use firedrill_contract::terms::CompactSort;
use firedrill_files::TemporaryFolder;
use firedrill_files::input::Error;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// This depth also ends a cycle of links.
const DEPTH_MAX: usize = 16;

/// The new texts of some files, by their absolute paths.
pub(super) type Changes = BTreeMap<PathBuf, String>;

pub(super) fn absolute(path: &Path) -> Result<PathBuf, Error> {
    path.canonicalize().map_err(|why| Error::Missing(format!("cannot read {}: {why}", path.display())))
}

/// Returns the files below a folder. Firedrill's own files may lie in a chart, but are no part of it.
pub(super) fn files_below(folder: &Path, is_ignored: &dyn Fn(&Path) -> bool) -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut level = vec![folder.to_owned()];
    for _ in 0..DEPTH_MAX {
        let entries = level.iter().flat_map(|it| it.read_dir().into_iter().flatten().flatten());
        let is_foreign = |path: &Path| [".git", RESULTS, FILE_NAME].iter().any(|name| path.ends_with(name));
        let own =
            entries.map(|it| it.path()).filter(|it| !is_foreign(it) && !is_output(it) && !is_ignored(it));
        let (folders, others): (Vec<PathBuf>, Vec<PathBuf>) = own.partition(|path| path.is_dir());
        files.extend(others.into_iter().filter(|path| path.is_file()));
        level = folders;
    }
    files.compact_sort();
    files
}

/// A temporary folder that has each file below its absolute path.
pub(super) struct Copies(TemporaryFolder);

impl Copies {
    pub fn of(files: &[PathBuf], changes: &Changes) -> Result<Copies, Error> {
        let unwritable = |source| Error::Unwritable { path: std::env::temp_dir(), source };
        let copies = Copies(TemporaryFolder::new("render").map_err(unwritable)?);
        let write = |path: &Path, bytes: &[u8]| {
            let copy = copies.path_of(path);
            std::fs::create_dir_all(copy.parent().unwrap_or(&copy))?;
            std::fs::write(copy, bytes)
        };
        for path in files.iter().filter(|path| !changes.contains_key(*path)) {
            let bytes = std::fs::read(path)
                .map_err(|why| Error::Missing(format!("cannot read {}: {why}", path.display())))?;
            write(path, &bytes).map_err(unwritable)?;
        }
        changes.iter().try_for_each(|(path, text)| write(path, text.as_bytes())).map_err(unwritable)?;
        Ok(copies)
    }

    pub fn root(&self) -> &Path {
        self.0.path()
    }

    pub fn path_of(&self, original: &Path) -> PathBuf {
        self.root().join(original.strip_prefix("/").unwrap_or(original))
    }
}
