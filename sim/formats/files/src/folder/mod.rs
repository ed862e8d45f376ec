//! The folder into which a command writes.
//!
//! A file is Firedrill's if the folder's list has its name with the digest of its present contents. Every other file is the
//! user's, and so is every symbolic link with all that lies behind it.

mod error;
mod list;
mod lock;
mod snapshot;
#[cfg(test)]
mod tests;

pub use error::FolderError;
pub use snapshot::Snapshot;

use crate::content::{Content, USUAL_MODE};
use crate::draft;
use list::{Digest, Entries};
use lock::Lock;
use rustix::fs::{Access, FlockOperation};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use tempfile::NamedTempFile;

/// The name of the list in each output folder.
pub const LIST: &str = ".firedrill-files";

/// The name of the list's copy in a folder of results. CI services and `cp results/*` leave hidden files out.
pub const VISIBLE_LIST: &str = "firedrill-files.txt";

/// The state of one name in a folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Free,
    /// A file as Firedrill has written it.
    Ours,
    /// A file that Firedrill has written, and somebody has changed.
    Edited,
    /// Anything else: another file, a folder, or a link.
    Foreign,
}

/// A locked folder, in which only Firedrill's own files are replaced or removed. Names are paths below it, with slashes.
pub struct OutputFolder {
    path: PathBuf,
    list: Mutex<List>,
    lock: Lock,
}

struct List {
    entries: Entries,
    /// The list's file, from the first change on. Until then, the folder is untouched.
    journal: Option<File>,
    has_visible_copy: bool,
}

/// A new file that has not replaced the old one yet.
struct Staged<'a> {
    name: &'a str,
    digest: Digest,
    draft: NamedTempFile,
}

impl OutputFolder {
    /// Locks a folder, and creates it if it is missing.
    ///
    /// # Errors
    /// The folder is in use, or cannot be written.
    pub fn open(path: &Path) -> Result<OutputFolder, FolderError> {
        OutputFolder::locked(path, FlockOperation::NonBlockingLockExclusive)
    }

    /// Works as [`open`](Self::open), but waits while the folder is in use.
    ///
    /// # Errors
    /// The folder cannot be written.
    pub fn wait_for(path: &Path) -> Result<OutputFolder, FolderError> {
        OutputFolder::locked(path, FlockOperation::LockExclusive)
    }

    fn locked(path: &Path, operation: FlockOperation) -> Result<OutputFolder, FolderError> {
        let lock = Lock::take(path, operation).map_err(FolderError::io(path))?;
        let lock = lock.ok_or_else(|| FolderError::InUse { path: path.to_owned() })?;
        rustix::fs::access(path.join("."), Access::WRITE_OK)
            .map_err(|errno| FolderError::io(path)(errno.into()))?;
        let list = path.join(LIST);
        let entries = match list.symlink_metadata() {
            Ok(file) if file.is_file() => {
                list::parse(&String::from_utf8_lossy(&fs::read(&list).map_err(FolderError::io(&list))?))
            }
            Ok(_) => None,
            Err(_) => Some(visible_entries(path).unwrap_or_default()),
        };
        let entries = entries.ok_or(FolderError::Foreign { path: list })?;
        let has_visible_copy = entries.contains_key(VISIBLE_LIST);
        let list = Mutex::new(List { entries, journal: None, has_visible_copy });
        Ok(OutputFolder { path: path.to_owned(), list, lock })
    }

    /// Adds the [`VISIBLE_LIST`] once the folder has changed, so that an edit still shows in a copy of the folder.
    pub fn keep_visible_list(&self) {
        self.list().has_visible_copy = true;
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Whether the folder did not exist before it was opened.
    pub fn is_new(&self) -> bool {
        self.lock.has_created_folder()
    }

    /// Returns the names of the files that Firedrill has written, in order. Some may have been edited or removed since.
    pub fn listed(&self) -> Vec<String> {
        self.list().entries.keys().cloned().collect()
    }

    pub fn is_listed(&self, name: &str) -> bool {
        self.list().entries.contains_key(name)
    }

    /// Returns the names of all entries of a subfolder, including the user's. The folder itself is `""`.
    pub fn names_in(&self, subfolder: &str) -> Vec<String> {
        let entries = fs::read_dir(self.path.join(subfolder).join(".")).into_iter().flatten().flatten();
        let name =
            |entry: fs::DirEntry| Path::new(subfolder).join(entry.file_name()).to_str().map(str::to_owned);
        entries.filter_map(name).collect()
    }

    pub fn state(&self, name: &str) -> State {
        if !list::is_inside(name) || self.obstacle(name).is_some() {
            return State::Foreign;
        }
        let path = self.path.join(name);
        let Ok(file) = path.symlink_metadata() else { return State::Free };
        let digests = self.list().entries.get(name).cloned().unwrap_or_default();
        if digests.is_empty() || !file.is_file() {
            return State::Foreign;
        }
        // A power loss can leave a new file empty.
        let is_unchanged = digests.contains(&Digest::Any)
            || file.len() == 0
            || File::open(path).and_then(Digest::of).is_ok_and(|digest| digests.contains(&digest));
        if is_unchanged { State::Ours } else { State::Edited }
    }

    /// Returns the link or the file that stands where the name needs a folder.
    fn obstacle(&self, name: &str) -> Option<PathBuf> {
        let mut folders = name.match_indices('/').map(|(end, _)| self.path.join(&name[..end]));
        folders.find(|folder| folder.symlink_metadata().is_ok_and(|found| !found.is_dir()))
    }

    /// Checks that a file of this name can be written without the loss of another.
    ///
    /// # Errors
    /// Something of the user's is in the way.
    pub fn must_be_free(&self, name: &str) -> Result<(), FolderError> {
        let path = || self.obstacle(name).unwrap_or_else(|| self.path.join(name));
        match self.state(name) {
            State::Free | State::Ours => Ok(()),
            State::Edited => Err(FolderError::Edited { path: path() }),
            State::Foreign => Err(FolderError::Foreign { path: path() }),
        }
    }

    /// Checks that files can be written into a subfolder of this name.
    ///
    /// # Errors
    /// A file or a link has its name.
    pub fn must_allow_subfolder(&self, name: &str) -> Result<(), FolderError> {
        self.obstacle(&format!("{name}/")).map_or(Ok(()), |path| Err(FolderError::Foreign { path }))
    }

    /// Counts a regular file as Firedrill's, with its present contents. The caller must know that nothing is lost with it: an
    /// earlier release has written it, or its edits are kept elsewhere.
    pub fn adopt(&self, name: &str) {
        if let Some(file) = self.regular_file(name)
            && let Ok(digest) = Digest::of(file)
        {
            self.adopt_as(name, digest);
        }
    }

    /// Works as [`adopt`](Self::adopt) for a file that grows, or that holds secrets.
    pub fn adopt_with_any_contents(&self, name: &str) {
        if self.regular_file(name).is_some() {
            self.adopt_as(name, Digest::Any);
        }
    }

    fn adopt_as(&self, name: &str, digest: Digest) {
        let mut list = self.list();
        list.entries.insert(name.to_owned(), BTreeSet::from([digest]));
        if let Some(journal) = &mut list.journal {
            // Without the line, a kill makes the file count as the user's, which loses nothing.
            let _ = journal.write_all(list::line(name, digest).as_bytes());
        }
    }

    fn regular_file(&self, name: &str) -> Option<File> {
        let path = self.path.join(name);
        let is_regular =
            list::is_inside(name) && self.obstacle(name).is_none() && path.symlink_metadata().ok()?.is_file();
        is_regular.then(|| File::open(path).ok())?
    }

    /// Creates a file, or replaces one of Firedrill's.
    ///
    /// # Errors
    /// Something of the user's is in the way, or the operating system refuses.
    pub fn write(&self, name: &str, content: Content<'_>) -> Result<(), FolderError> {
        self.write_all(&[(name, content)])
    }

    /// Writes several files. None gets its name until all are complete, so a refusal or a full disk changes none.
    ///
    /// # Errors
    /// Something of the user's is in the way, or the operating system refuses.
    pub fn write_all(&self, files: &[(&str, Content<'_>)]) -> Result<(), FolderError> {
        files.iter().try_for_each(|(name, _)| self.must_be_free(name))?;
        let mut staged = Vec::new();
        for (name, content) in files {
            let bytes = content.bytes();
            let fill = |mut file: &File| {
                file.write_all(&bytes)?;
                if matches!(content, Content::Private(_)) { Ok(Digest::Any) } else { Digest::of(&*bytes) }
            };
            staged.push(self.stage(name, content.mode(), fill)?);
        }
        staged.into_iter().try_for_each(|file| self.place(file).map(drop))
    }

    /// Writes a file to which the caller goes on appending masked text, and returns it open for reading and writing. `begin`
    /// writes its first contents.
    ///
    /// # Errors
    /// Something of the user's is in the way, the operating system refuses, or `begin` fails.
    pub fn write_growing(
        &self,
        name: &str,
        begin: impl FnOnce(&File) -> io::Result<()>,
    ) -> Result<File, FolderError> {
        self.must_be_free(name)?;
        self.place(self.stage(name, USUAL_MODE, |file| begin(file).map(|()| Digest::Any))?)
    }

    fn stage<'a>(
        &self,
        name: &'a str,
        mode: u32,
        fill: impl FnOnce(&File) -> io::Result<Digest>,
    ) -> Result<Staged<'a>, FolderError> {
        let path = self.path.join(name);
        let staged = || {
            self.prepare(name)?;
            // The draft is listed too, so that the next command can remove it after a kill.
            let draft =
                draft::beside(&path, mode, |draft| self.announce(&name_of(draft, name), Digest::Any))?;
            Ok(Staged { name, digest: fill(draft.as_file())?, draft })
        };
        staged().map_err(FolderError::io(&path))
    }

    fn place(&self, Staged { name, digest, draft }: Staged<'_>) -> Result<File, FolderError> {
        let path = self.path.join(name);
        let draft_name = name_of(draft.path(), name);
        self.announce(name, digest).map_err(FolderError::io(&path))?;
        let file = draft.persist(&path).map_err(|refused| FolderError::io(&path)(refused.error))?;
        let entries = &mut self.list().entries;
        entries.remove(&draft_name);
        entries.insert(name.to_owned(), BTreeSet::from([digest]));
        Ok(file)
    }

    /// Gives a listed file another name. If it has been edited, it still counts as edited.
    ///
    /// # Errors
    /// The file is not Firedrill's, something of the user's has the new name, or the operating system refuses.
    pub fn rename(&self, from: &str, to: &str) -> Result<(), FolderError> {
        if self.state(from) == State::Foreign {
            return Err(FolderError::Foreign { path: self.path.join(from) });
        }
        self.must_be_free(to)?;
        let digests = self.list().entries.get(from).cloned().unwrap_or_default();
        let renamed = || {
            self.prepare(to)?;
            digests.iter().try_for_each(|digest| self.announce(to, *digest))?;
            fs::rename(self.path.join(from), self.path.join(to))
        };
        renamed().map_err(FolderError::io(&self.path.join(to)))?;
        self.list().entries.insert(to.to_owned(), digests);
        self.forget(from);
        Ok(())
    }

    /// Removes a file if it is Firedrill's, and the subfolders that this leaves empty. Anything else stays.
    ///
    /// # Errors
    /// The operating system refuses.
    pub fn remove(&self, name: &str) -> Result<(), FolderError> {
        if self.state(name) == State::Ours {
            let path = self.path.join(name);
            self.begin_changes().and_then(|()| fs::remove_file(&path)).map_err(FolderError::io(&path))?;
            self.forget(name);
        }
        Ok(())
    }

    /// Leaves a file to the user, such as a backup of the user's edits.
    pub fn give_up(&self, name: &str) {
        self.list().entries.remove(name);
    }

    fn forget(&self, name: &str) {
        self.list().entries.remove(name);
        // This ends at the first folder that is not empty.
        let _ =
            name.rmatch_indices('/').try_for_each(|(end, _)| fs::remove_dir(self.path.join(&name[..end])));
    }

    /// Creates the subfolders that a name needs.
    fn prepare(&self, name: &str) -> io::Result<()> {
        self.begin_changes()?;
        name.rsplit_once('/').map_or(Ok(()), |(subfolder, _)| fs::create_dir_all(self.path.join(subfolder)))
    }

    /// Lists contents that a file is about to get.
    fn announce(&self, name: &str, digest: Digest) -> io::Result<()> {
        let mut list = self.list();
        list.entries.entry(name.to_owned()).or_default().insert(digest);
        let journal = list.journal.as_mut().ok_or(ErrorKind::NotFound)?;
        journal.write_all(list::line(name, digest).as_bytes())
    }

    /// Before the first change, this stores the adopted files in the list, and removes the drafts of a killed command.
    fn begin_changes(&self) -> io::Result<()> {
        let mut list = self.list();
        if list.journal.is_none() {
            let is_draft =
                |name: &&String| name.rsplit('/').next().is_some_and(|last| last.starts_with(draft::PREFIX));
            for name in list.entries.keys().filter(is_draft).filter(|name| self.obstacle(name).is_none()) {
                // Most drafts have become files.
                let _ = fs::remove_file(self.path.join(name));
            }
            list.journal = Some(self.store_list(&mut list.entries)?);
        }
        Ok(())
    }

    /// Replaces the list by one that has only the files that exist.
    fn store_list(&self, entries: &mut Entries) -> io::Result<File> {
        entries.retain(|name, _| self.path.join(name).symlink_metadata().is_ok());
        let path = self.path.join(LIST);
        let draft = draft::beside(&path, USUAL_MODE, |_| Ok(()))?;
        draft.as_file().write_all(list::to_text(entries).as_bytes())?;
        draft.persist(path).map_err(|refused| refused.error)
    }

    /// The copy lists itself, so a folder that has only the copy can replace it.
    fn store_visible_list(&self) -> Result<(), FolderError> {
        let mut entries = self.list().entries.clone();
        entries.retain(|name, _| name != VISIBLE_LIST && self.path.join(name).symlink_metadata().is_ok());
        if entries.is_empty() {
            return self.remove(VISIBLE_LIST);
        }
        entries.insert(VISIBLE_LIST.to_owned(), BTreeSet::from([Digest::Any]));
        let text = list::to_text(&entries);
        self.write_growing(VISIBLE_LIST, |mut file| file.write_all(text.as_bytes())).map(drop)
    }

    fn list(&self) -> MutexGuard<'_, List> {
        self.list.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for OutputFolder {
    /// Sorts the list, so that equal results give equal folders. If that fails, the longer list is still right.
    fn drop(&mut self) {
        let has_changed = self.list().journal.is_some();
        let has_visible_copy = self.list().has_visible_copy;
        if has_changed && has_visible_copy {
            // Without it, a copy of the folder counts as one of an earlier release.
            let _ = self.store_visible_list();
        }
        let mut list = self.list();
        if list.journal.is_some() && self.store_list(&mut list.entries).is_ok() && list.entries.is_empty() {
            let _ = fs::remove_file(self.path.join(LIST));
        }
    }
}

fn visible_entries(folder: &Path) -> Option<Entries> {
    let path = folder.join(VISIBLE_LIST);
    path.symlink_metadata().ok().filter(fs::Metadata::is_file)?;
    list::parse(&fs::read_to_string(path).ok()?)
}

/// Returns the name of a draft that lies beside the file `name`.
fn name_of(draft: &Path, name: &str) -> String {
    Path::new(name).with_file_name(draft.file_name().unwrap_or_default()).to_string_lossy().into_owned()
}
