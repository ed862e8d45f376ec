//! Makes Firedrill's temporary folders, which may hold copies of the user's secrets.
//!
//! A process that is killed cannot remove its folders. So each is locked while it is in use, and the next process removes those
//! that are not locked.

use rustix::fs::{FlockOperation, flock};
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Once;

const PREFIX: &str = "firedrill-";

/// This file holds the name of its folder. Any other folder is the user's, such as a copy, or has not been locked yet.
const MARKER: &str = ".firedrill-temporary";

/// A folder that only its owner can enter. It is removed when this is dropped.
#[derive(Debug)]
pub struct TemporaryFolder {
    path: PathBuf,
    /// It is `None` once the folder has been removed or given up.
    lock: Option<File>,
}

impl TemporaryFolder {
    /// Creates `$TMPDIR/firedrill-PURPOSE-RANDOM`.
    ///
    /// # Errors
    /// The operating system refuses.
    pub fn new(purpose: &str) -> io::Result<TemporaryFolder> {
        // A user of the library runs no command that would do this.
        static FIRST: Once = Once::new();
        FIRST.call_once(|| drop(remove_abandoned()));
        TemporaryFolder::below(&std::env::temp_dir(), purpose)
    }

    /// Whether a path lies in any such folder.
    pub fn holds(path: &Path) -> bool {
        path.strip_prefix(std::env::temp_dir()).is_ok_and(|it| it.to_string_lossy().starts_with(PREFIX))
    }

    fn below(parent: &Path, purpose: &str) -> io::Result<TemporaryFolder> {
        let folder = tempfile::Builder::new()
            .prefix(&format!("{PREFIX}{purpose}-"))
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(parent)?;
        let lock = File::open(folder.path())?;
        // On a file system without locks, no other process gets the lock that it needs to remove the folder.
        let _ = flock(&lock, FlockOperation::LockExclusive);
        fs::write(folder.path().join(MARKER), name_of(folder.path()))?;
        Ok(TemporaryFolder { path: folder.keep(), lock: Some(lock) })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Whether this path is a temporary folder. Its name alone does not show that.
    pub fn is_at(path: &Path) -> bool {
        name_of(path).starts_with(PREFIX)
            && fs::read_to_string(path.join(MARKER)).is_ok_and(|name| name == name_of(path))
    }

    /// Leaves the folder to the user, because a message names its files. It stays private.
    pub fn keep(mut self) -> PathBuf {
        // If the marker stays, the next command removes the folder.
        let _ = fs::remove_file(self.path.join(MARKER));
        self.lock = None;
        std::mem::take(&mut self.path)
    }

    /// Removes the folder now.
    ///
    /// # Errors
    /// A file cannot be removed, for example because a container has given it to another user.
    pub fn remove(&mut self) -> io::Result<()> {
        self.lock.take().map_or(Ok(()), |_lock| remove(&self.path))
    }
}

impl Drop for TemporaryFolder {
    fn drop(&mut self) {
        // The next command tries again.
        let _ = self.remove();
    }
}

/// Removes the temporary folders that killed processes of this user have left. Returns those that cannot be removed.
pub fn remove_abandoned() -> Vec<PathBuf> {
    remove_abandoned_below(&std::env::temp_dir())
}

fn remove_abandoned_below(parent: &Path) -> Vec<PathBuf> {
    let user = rustix::process::geteuid().as_raw();
    let mut left = Vec::new();
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let path = entry.path();
        let is_ours = entry.metadata().is_ok_and(|folder| folder.is_dir() && folder.uid() == user)
            && TemporaryFolder::is_at(&path);
        if is_ours
            && let Ok(lock) = File::open(&path)
            && flock(&lock, FlockOperation::NonBlockingLockExclusive).is_ok()
            // Its process may have given it to the user in the meantime.
            && path.join(MARKER).exists()
            && remove(&path).is_err()
        {
            left.push(path);
        }
    }
    left
}

/// The marker goes last, so that the next command finishes a removal that has failed or was killed.
fn remove(folder: &Path) -> io::Result<()> {
    let mut result = Ok(());
    for entry in fs::read_dir(folder)?.flatten().filter(|entry| entry.file_name() != MARKER) {
        let is_folder = entry.file_type().is_ok_and(|kind| kind.is_dir());
        let removed =
            if is_folder { fs::remove_dir_all(entry.path()) } else { fs::remove_file(entry.path()) };
        result = result.and(removed);
    }
    result.and_then(|()| fs::remove_dir_all(folder))
}

fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a folder as a killed process leaves it.
    fn abandoned(parent: &Path) -> PathBuf {
        let mut folder = TemporaryFolder::below(parent, "advice").unwrap();
        fs::create_dir(folder.path().join("project")).unwrap();
        fs::write(folder.path().join("project/.env"), "TOKEN=1").unwrap();
        folder.lock = None;
        folder.path().to_owned()
    }

    #[test]
    fn a_folder_is_private_and_ends_with_its_guard() {
        let parent = tempfile::tempdir().unwrap();
        let folder = TemporaryFolder::below(parent.path(), "render").unwrap();
        assert_eq!(fs::metadata(folder.path()).unwrap().mode() & 0o777, 0o700);
        drop(folder);
        assert_eq!(parent.path().read_dir().unwrap().count(), 0);
    }

    #[test]
    fn only_the_folders_of_killed_processes_are_removed() {
        let parent = tempfile::tempdir().unwrap();
        let parent = parent.path();
        let killed = abandoned(parent);
        let running = TemporaryFolder::below(parent, "run").unwrap();
        let kept = TemporaryFolder::below(parent, "logs").unwrap().keep();
        let renamed = parent.join("firedrill-advice-to-study");
        fs::rename(abandoned(parent), &renamed).unwrap();
        let results = parent.join("firedrill-results");
        fs::create_dir(&results).unwrap();

        assert!(remove_abandoned_below(parent).is_empty());
        assert!(!killed.exists());
        for path in [running.path(), &kept, &renamed, &results] {
            assert!(path.is_dir(), "{}", path.display());
        }
    }

    #[test]
    fn root_leaves_the_folder_of_another_user() {
        let parent = tempfile::tempdir().unwrap();
        let folder = abandoned(parent.path());
        let is_given_away = std::os::unix::fs::chown(&folder, Some(54_321), None).is_ok();
        remove_abandoned_below(parent.path());
        assert_eq!(folder.join("project/.env").exists(), is_given_away);
    }
}
