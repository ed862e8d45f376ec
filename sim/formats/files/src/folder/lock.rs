//! Locks a folder for one command. The operating system releases the lock when the process ends for any reason.

use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

pub(super) struct Lock {
    folder: File,
    /// The path of the folder, if it was created for the lock. It then stays only if something is written into it.
    created: Option<PathBuf>,
}

impl Lock {
    /// Creates the folder if it is missing. Returns `None` if another command has the lock and `operation` does not wait.
    pub(super) fn take(path: &Path, operation: FlockOperation) -> io::Result<Option<Lock>> {
        let path = if path.as_os_str().is_empty() { Path::new(".") } else { path };
        loop {
            let created = (!path.exists()).then(|| path.to_owned());
            fs::create_dir_all(path)?;
            let folder = File::open(path)?;
            match flock(&folder, operation) {
                Err(Errno::WOULDBLOCK) => return Ok(None),
                Err(Errno::INTR) => continue,
                // Some network file systems have no locks, which is no reason to refuse them.
                Ok(()) | Err(_) => {}
            }
            // The command that had the lock may have removed the folder.
            let locked = folder.metadata()?;
            if fs::metadata(path).is_ok_and(|now| (now.dev(), now.ino()) == (locked.dev(), locked.ino())) {
                return Ok(Some(Lock { folder, created }));
            }
        }
    }

    pub(super) fn has_created_folder(&self) -> bool {
        self.created.is_some()
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        if let Some(folder) = &self.created {
            // This fails unless the folder is empty.
            let _ = fs::remove_dir(folder);
        }
        // Closing is not enough, because a child process shares the lock until it starts its program.
        let _ = flock(&self.folder, FlockOperation::Unlock);
    }
}
