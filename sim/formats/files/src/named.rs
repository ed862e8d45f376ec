//! Replaces a single file that the user has named. Only its contents change: its owner, its mode and its links stay.

use crate::content::{Content, USUAL_MODE};
use crate::draft;
use std::fs::{self, File, Metadata};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::os::unix::fs::{FileExt, MetadataExt, fchown};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

/// Linux follows no longer chain of symbolic links.
const LINKS_MAX: usize = 40;

/// Creates or replaces a file. After an error, the file is as it was.
///
/// # Errors
/// The file is read-only, or the operating system refuses.
pub fn replace(path: &Path, content: Content<'_>) -> io::Result<()> {
    replace_by(path, content.mode(), |out| out.write_all(&content.bytes()))
}

/// Works as [`replace`] for contents that are too large for memory, and have been masked already.
///
/// # Errors
/// The file is read-only, the operating system refuses, or `write` fails.
pub fn replace_with(path: &Path, write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    replace_by(path, USUAL_MODE, write)
}

/// Checks, without changing anything, that [`replace`] could write a regular file.
///
/// # Errors
/// The file is read-only, or it is missing and cannot be created.
pub fn must_be_replaceable(path: &Path) -> io::Result<()> {
    let path = target_of(path);
    match open_old(&path)? {
        Some(_) => Ok(()),
        None => draft::beside(&path, USUAL_MODE, |_| Ok(())).map(drop),
    }
}

/// Whether a path is one such as `/dev/stdout`, which may stand for a file that the shell has opened. Those in `/dev/shm` are not.
pub fn is_device(path: &Path) -> bool {
    path.parent().is_some_and(|folder| ["/dev", "/dev/fd"].map(Path::new).contains(&folder))
}

fn replace_by(
    path: &Path,
    mode: u32,
    write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    // A pipe or a device has nothing that could be lost.
    if path.exists() && !path.is_file() || is_device(path) {
        return fill(&File::create(path)?, write);
    }
    let path = target_of(path);
    let Some(old) = open_old(&path)? else {
        let draft = draft::beside(&path, mode, |_| Ok(()))?;
        fill(draft.as_file(), write)?;
        return draft.persist(&path).map(drop).map_err(|refused| refused.error);
    };
    let Some(draft) = draft_like(&path, &old.metadata()?) else {
        let mut bytes = Vec::new();
        write(&mut bytes)?;
        return overwrite(&old, &bytes);
    };
    fill(draft.as_file(), write)?;
    // Without this, a power loss could leave an empty file in the place of the old one.
    draft.as_file().sync_all()?;
    match draft.persist(&path) {
        Ok(_) => Ok(()),
        // A file that is mounted by itself cannot be renamed over.
        Err(refused) => overwrite(&old, &fs::read(refused.file.path())?),
    }
}

/// Follows symbolic links, even to a file that does not exist yet.
fn target_of(path: &Path) -> PathBuf {
    let mut path = path.to_owned();
    for _ in 0..LINKS_MAX {
        let Ok(target) = fs::read_link(&path) else { break };
        path.pop();
        path.push(target);
    }
    path
}

/// Opens the file that is to be replaced, if there is one.
fn open_old(path: &Path) -> io::Result<Option<File>> {
    match File::options().write(true).open(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            Err(io::Error::new(error.kind(), "the file is read-only"))
        }
        opened => opened.map(Some),
    }
}

/// Returns a draft with the owner and the mode of the old file, or `None` if no new file can stand in for that.
fn draft_like(path: &Path, old: &Metadata) -> Option<NamedTempFile> {
    if old.nlink() > 1 {
        return None;
    }
    let draft = draft::beside(path, 0o600, |_| Ok(())).ok()?;
    fchown(draft.as_file(), Some(old.uid()), Some(old.gid())).ok()?;
    draft.as_file().set_permissions(old.permissions()).ok()?;
    Some(draft)
}

/// Writes into the file itself. The part that makes it longer comes first, so that a full disk leaves the old contents.
fn overwrite(file: &File, bytes: &[u8]) -> io::Result<()> {
    let old_length = file.metadata()?.len();
    let (head, tail) = bytes.split_at(old_length.min(bytes.len() as u64) as usize);
    if let Err(error) = file.write_all_at(tail, old_length) {
        file.set_len(old_length)?;
        return Err(error);
    }
    file.write_all_at(head, 0)?;
    file.set_len(bytes.len() as u64)
}

fn fill(file: &File, write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    let mut out = BufWriter::new(file);
    write(&mut out)?;
    out.flush()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::Permissions;
    use std::os::unix::fs::{PermissionsExt, chown, symlink};

    fn old_file() -> (tempfile::TempDir, PathBuf) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("firedrill.yaml");
        fs::write(&path, "old").unwrap();
        (folder, path)
    }

    #[test]
    fn a_file_that_cannot_be_written_completely_leaves_the_old_one() {
        let (folder, path) = old_file();
        let half = |out: &mut dyn Write| {
            out.write_all(b"ne")?;
            Err(ErrorKind::StorageFull.into())
        };
        assert!(replace_with(&path, half).is_err());
        assert_eq!(fs::read(&path).unwrap(), b"old");
        assert_eq!(folder.path().read_dir().unwrap().count(), 1, "nothing is left beside it");
    }

    #[test]
    fn the_owner_the_mode_and_a_neighbour_stay() {
        let (folder, path) = old_file();
        let neighbour = folder.path().join("firedrill.yaml.new");
        fs::write(&neighbour, "my draft").unwrap();
        fs::set_permissions(&path, Permissions::from_mode(0o640)).unwrap();
        if rustix::process::geteuid().is_root() {
            chown(&path, Some(1234), Some(4321)).unwrap();
        }
        let about = || fs::metadata(&path).map(|file| (file.uid(), file.gid(), file.mode())).unwrap();
        let before = about();
        replace(&path, Content::Exact(b"new")).unwrap();
        assert_eq!(about(), before);
        assert_eq!(fs::read(&path).unwrap(), b"new");
        assert_eq!(fs::read(&neighbour).unwrap(), b"my draft");
    }

    #[test]
    fn a_read_only_file_is_replaced_only_if_the_system_allows_it() {
        let (_folder, path) = old_file();
        fs::set_permissions(&path, Permissions::from_mode(0o444)).unwrap();
        let is_root = File::options().write(true).open(&path).is_ok();
        assert_eq!(must_be_replaceable(&path).is_ok(), is_root);
        assert_eq!(replace(&path, Content::Exact(b"new")).is_ok(), is_root);
        assert_eq!(fs::read(&path).unwrap(), if is_root { b"new" } else { b"old" });
        assert!(fs::metadata(&path).unwrap().permissions().readonly());
    }

    #[test]
    fn a_hard_link_has_the_new_contents() {
        let (folder, path) = old_file();
        let link = folder.path().join("link");
        fs::hard_link(&path, &link).unwrap();
        for text in ["much longer", "x"] {
            replace(&path, Content::Exact(text.as_bytes())).unwrap();
            assert_eq!(fs::read_to_string(&link).unwrap(), text);
        }
    }

    #[test]
    fn a_symbolic_link_stays_whether_or_not_its_target_exists() {
        let folder = tempfile::tempdir().unwrap();
        let link = folder.path().join("link");
        symlink("target", &link).unwrap();
        for text in ["created", "replaced"] {
            replace(&link, Content::Exact(text.as_bytes())).unwrap();
            assert!(link.is_symlink());
            assert_eq!(fs::read_to_string(folder.path().join("target")).unwrap(), text);
        }
    }
}
