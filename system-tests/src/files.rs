//! Reads files and folders, with errors that name them.

use anyhow::{Context, Result};
use std::fs;
use std::path::{Path, PathBuf};

pub fn read(path: &Path) -> Result<String> {
    let bytes = fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Returns the entries of a folder in the order of their names.
pub fn entries(folder: &Path) -> Result<Vec<PathBuf>> {
    let entries = fs::read_dir(folder).with_context(|| format!("cannot list {}", folder.display()))?;
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

/// Returns the text of a file, or of all files below a folder.
pub fn read_all(path: &Path) -> Result<String> {
    if path.is_dir() { entries(path)?.iter().map(|entry| read_all(entry)).collect() } else { read(path) }
}

/// Copies a file, or the contents of a folder, into the folder `to`.
pub fn copy_into(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    for path in if from.is_dir() { entries(from)? } else { vec![from.to_owned()] } {
        let copy = to.join(path.file_name().context("an input must have a name")?);
        // The links in the folder of a host lead to paths on that host.
        if let Some(target) = path.read_link().ok().filter(|it| it.is_absolute()) {
            std::os::unix::fs::symlink(target, copy)?;
        } else if path.is_dir() {
            copy_into(&path, &copy)?;
        } else {
            fs::copy(&path, copy).with_context(|| format!("cannot copy {}", path.display()))?;
        }
    }
    Ok(())
}

pub fn remove_folder(folder: &Path) -> Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder).with_context(|| format!("cannot remove {}", folder.display()))?;
    }
    Ok(())
}
