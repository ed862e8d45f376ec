//! Undoes the changes to a small folder, for a command that is refused only after it has written there.

use super::list::Entries;
use super::{FolderError, OutputFolder, State};
use crate::Content;
use std::collections::BTreeMap;
use std::io::Read;
use std::os::unix::fs::PermissionsExt;

/// The listed files of a folder, in memory.
#[derive(Default)]
pub struct Snapshot {
    entries: Entries,
    /// The bytes of each file, and whether only its owner may read them.
    files: BTreeMap<String, (Vec<u8>, bool)>,
}

impl OutputFolder {
    /// Reads all listed files, whether or not they have been edited.
    ///
    /// # Errors
    /// A file cannot be read.
    pub fn snapshot(&self) -> Result<Snapshot, FolderError> {
        let entries = self.list().entries.clone();
        let mut files = BTreeMap::new();
        for name in entries.keys() {
            let Some(mut file) = self.regular_file(name) else { continue };
            let mut bytes = Vec::new();
            let about = file.read_to_end(&mut bytes).and_then(|_| file.metadata());
            let mode = about.map_err(FolderError::io(&self.path.join(name)))?.permissions().mode();
            files.insert(name.clone(), (bytes, mode & 0o077 == 0));
        }
        Ok(Snapshot { entries, files })
    }

    /// Gives Firedrill's files the contents that they had in the snapshot, and removes those that it lacks.
    ///
    /// # Errors
    /// The operating system refuses.
    pub fn restore(&self, snapshot: &Snapshot) -> Result<(), FolderError> {
        for name in self.listed().iter().filter(|name| !snapshot.files.contains_key(*name)) {
            self.remove(name)?;
        }
        for (name, (bytes, is_private)) in &snapshot.files {
            if matches!(self.state(name), State::Free | State::Ours) {
                self.write(name, if *is_private { Content::Private(bytes) } else { Content::Exact(bytes) })?;
                self.list().entries.insert(name.clone(), snapshot.entries[name].clone());
            }
        }
        Ok(())
    }
}
