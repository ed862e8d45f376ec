//! Guards the folder into which a command writes the drills for its own runs.

use crate::exit::Failure;
use firedrill_engine::files::{OutputFolder, Snapshot, TemporaryFolder};
use firedrill_import::drills::open_folder;
use std::path::{Path, PathBuf};

/// Unless it is [kept](Self::keep), the folder becomes what it was before when this is dropped. So a command that is refused
/// after it has written its drills leaves those that belong to the earlier results.
pub enum DrillsFolder {
    Temporary(Option<TemporaryFolder>),
    OfResults {
        path: PathBuf,
        is_new: bool,
        before: Option<Snapshot>,
        /// The importer locks the folder itself while it writes.
        lock: Option<OutputFolder>,
    },
}

impl DrillsFolder {
    /// Remembers what a folder has before the drills are written.
    pub fn at(path: &Path) -> Result<DrillsFolder, Failure> {
        let folder = open_folder(path)?;
        let before = Some(folder.snapshot()?);
        Ok(DrillsFolder::OfResults { path: path.to_owned(), is_new: folder.is_new(), before, lock: None })
    }

    /// Keeps other commands from replacing the drills that have been written, which the runs read.
    pub fn lock(&mut self) -> Result<(), Failure> {
        if let DrillsFolder::OfResults { path, lock, .. } = self {
            *lock = Some(open_folder(path)?);
        }
        Ok(())
    }

    pub fn keep(&mut self) {
        match self {
            DrillsFolder::Temporary(folder) => drop(folder.take().map(TemporaryFolder::keep)),
            DrillsFolder::OfResults { before, .. } => {
                *before = None;
                if let Err(error) = firedrill_files::input::withheld::save_pending() {
                    eprintln!(
                        "warning: a replay may fail, because the rendered manifests cannot be saved outside the results: {error}"
                    );
                }
            }
        }
    }
}

impl Drop for DrillsFolder {
    fn drop(&mut self) {
        let DrillsFolder::OfResults { path, is_new, before: Some(before), lock } = self else { return };
        let Some(folder) = lock.take() else { return };
        if let Err(error) = folder.restore(before) {
            eprintln!("warning: the earlier drills cannot be restored: {error}");
        }
        drop(folder);
        if *is_new {
            // This fails unless the folder is empty.
            let _ = std::fs::remove_dir(path);
        }
    }
}
