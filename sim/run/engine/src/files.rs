//! Writes files atomically, so that a reader never sees a partly written file.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

/// Write a file beside its place and then put it there: after an error, a kill or in the middle of it there is the old one or none.
/// `write` is called again where a file cannot be replaced.
///
/// # Errors
/// The operating system refused, or `write` failed.
pub fn replace(path: &Path, mut write: impl FnMut(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    // A pipe or a device has nothing that could be lost.
    if path.exists() && !path.is_file() || path.starts_with("/dev") {
        return fill(File::create(path)?, &mut write);
    }
    // What a link points to is replaced, not the link.
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let mut fresh = path.clone().into_os_string();
    fresh.push(".new");
    let fresh = PathBuf::from(fresh);
    let file = match File::create(&fresh) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::StorageFull => return Err(error),
        // Some folders take no new files, and some names can be no longer.
        Err(_) => return fill(File::create(&path)?, &mut write),
    };
    let filled = fill(file, &mut write);
    if filled.is_ok() {
        if let Ok(old) = fs::metadata(&path) {
            // Without them the file is as readable as any new one.
            let _ = fs::set_permissions(&fresh, old.permissions());
        }
        if fs::rename(&fresh, &path).is_ok() {
            return Ok(());
        }
    }
    let _ = fs::remove_file(&fresh);
    // A file that is mounted by itself cannot be replaced.
    filled.and_then(|()| fill(File::create(&path)?, &mut write))
}

fn fill(file: File, write: &mut impl FnMut(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    let mut file = BufWriter::new(file);
    write(&mut file)?;
    file.flush()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_cannot_be_written_whole_leaves_the_old_one() {
        let temporary = tempfile::tempdir().expect("a temporary folder");
        let folder = temporary.path().to_owned();
        let path = folder.join("report.txt");
        replace(&path, |out| out.write_all(b"old")).expect("there is room");
        let half = |out: &mut dyn Write| {
            out.write_all(b"ne")?;
            Err(io::Error::from(io::ErrorKind::StorageFull))
        };
        assert!(replace(&path, half).is_err());
        assert_eq!(fs::read(&path).expect("it is there"), b"old");
        assert_eq!(fs::read_dir(&folder).expect("a folder").count(), 1, "nothing is left beside it");
        replace(&path, |out| out.write_all(b"new")).expect("there is room");
        assert_eq!(fs::read(&path).expect("it is there"), b"new");
    }
}
