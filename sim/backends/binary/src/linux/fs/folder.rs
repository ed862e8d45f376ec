//! The temporary folder that holds the files of a run.

use crate::host::Trouble;
use rustix::fs::{FlockOperation, flock};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Once;
use tempfile::TempDir;

const PREFIX: &str = "firedrill-run-";
/// A folder without this file is the user's, whatever its name, or its run has not locked it yet.
const MARKER: &str = "temporary-files-of-a-firedrill-run";

/// The folder is removed when this is dropped. A process that is killed cannot do that, so each folder is locked while it is
/// in use, and the next process removes the folders that are not locked.
pub struct RunFolder {
    path: PathBuf,
    folder_and_lock: Option<(TempDir, File)>,
}

impl RunFolder {
    pub fn create() -> io::Result<RunFolder> {
        static FIRST: Once = Once::new();
        FIRST.call_once(|| {
            remove_abandoned(&std::env::temp_dir());
            // The supervisor holds the open files of all its guests.
            let maximum = getrlimit(Resource::Nofile).maximum;
            let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
        });
        RunFolder::locked().map_err(|error| Trouble::of_unusable(&std::env::temp_dir(), &error).report())
    }

    /// A store through a mapping raises SIGBUS if the host has no room for it, which is no crash of the program.
    pub fn check_room(&self) -> io::Result<()> {
        const FEW_BYTES: u64 = 2 << 20;
        match rustix::fs::statvfs(&self.path)? {
            it if it.f_blocks > 0 && it.f_bavail * it.f_frsize < FEW_BYTES => {
                Err(Trouble::of_folder(&self.path, "is full").report())
            }
            _ => Ok(()),
        }
    }

    fn locked() -> io::Result<RunFolder> {
        let folder = tempfile::Builder::new().prefix(PREFIX).tempdir()?;
        let lock = File::open(folder.path())?;
        flock(&lock, FlockOperation::LockExclusive)?;
        File::create(folder.path().join(MARKER))?;
        Ok(RunFolder { path: folder.path().to_owned(), folder_and_lock: Some((folder, lock)) })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The last part of the path, which is random.
    pub fn name(&self) -> String {
        self.path.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    pub fn remove(&mut self) {
        self.folder_and_lock = None;
    }
}

fn remove_abandoned(parent: &Path) {
    let user = rustix::process::geteuid().as_raw();
    for entry in std::fs::read_dir(parent).into_iter().flatten().flatten() {
        let is_ours = entry.file_name().to_string_lossy().starts_with(PREFIX)
            && entry.metadata().is_ok_and(|metadata| metadata.is_dir() && metadata.uid() == user)
            && entry.path().join(MARKER).exists();
        if is_ours
            && let Ok(folder) = File::open(entry.path())
            && flock(&folder, FlockOperation::NonBlockingLockExclusive).is_ok()
        {
            let _ = std::fs::remove_dir_all(entry.path());
        }
    }
}
