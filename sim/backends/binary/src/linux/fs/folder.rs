//! The temporary folder that holds the files of a run.

use crate::host::Trouble;
use firedrill_files::TemporaryFolder;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io;
use std::path::Path;
use std::sync::Once;

/// The folder is removed when this is dropped.
pub struct RunFolder(TemporaryFolder);

impl RunFolder {
    pub fn create() -> io::Result<RunFolder> {
        static FIRST: Once = Once::new();
        FIRST.call_once(|| {
            // The supervisor holds the open files of all its guests.
            let maximum = getrlimit(Resource::Nofile).maximum;
            let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
        });
        let folder = TemporaryFolder::new("run");
        folder.map(RunFolder).map_err(|error| Trouble::of_unusable(&std::env::temp_dir(), &error).report())
    }

    /// A store through a mapping raises SIGBUS if the host has no room for it, which is no crash of the program.
    pub fn check_room(&self) -> io::Result<()> {
        const FEW_BYTES: u64 = 2 << 20;
        match rustix::fs::statvfs(self.path())? {
            it if it.f_blocks > 0 && it.f_bavail * it.f_frsize < FEW_BYTES => {
                Err(Trouble::of_folder(self.path(), "is full").report())
            }
            _ => Ok(()),
        }
    }

    pub fn path(&self) -> &Path {
        self.0.path()
    }

    /// The last part of the path, which is random.
    pub fn name(&self) -> String {
        self.path().file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    pub fn remove(&mut self) {
        // The next command removes what is left.
        let _ = self.0.remove();
    }
}
