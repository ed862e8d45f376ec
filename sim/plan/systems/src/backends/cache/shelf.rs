//! Keeps compressed values in a private folder of limited size. Several commands may use it at once, because each file appears whole.

use firedrill_engine::campaign::unpack;
use firedrill_files::Content;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;

/// Only the files with this ending are ever removed.
const ENDING: &str = ".firedrill-run.gz";

pub(super) struct Shelf {
    folder: PathBuf,
    bytes_max: u64,
    /// The bytes that this command has added since it last made room.
    added: AtomicU64,
}

impl Shelf {
    pub(super) fn open(folder: PathBuf, bytes_max: u64) -> io::Result<Shelf> {
        folder.parent().map_or(Ok(()), fs::create_dir_all)?;
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
        // Another user who could write an entry could forge a verdict.
        if fs::metadata(&folder)?.mode() & 0o022 != 0 {
            return Err(io::ErrorKind::PermissionDenied.into());
        }
        let shelf = Shelf { folder, bytes_max, added: AtomicU64::new(0) };
        shelf.make_room().map(|()| shelf)
    }

    /// Removes the files that were unused for longest, until the others fit.
    fn make_room(&self) -> io::Result<()> {
        let describe = |entry: fs::DirEntry| {
            let metadata = entry.metadata().ok()?;
            let is_own = entry.file_name().to_str()?.ends_with(ENDING);
            is_own.then_some((metadata.modified().ok()?, metadata.len(), entry.path()))
        };
        let mut files = Vec::from_iter(fs::read_dir(&self.folder)?.flatten().filter_map(describe));
        files.sort();
        let mut total = 0;
        for (_, bytes, path) in files.iter().rev() {
            total += bytes;
            if total > self.bytes_max {
                let _ = fs::remove_file(path);
            }
        }
        Ok(())
    }

    fn path_of(&self, name: &str) -> PathBuf {
        self.folder.join(format!("{name}{ENDING}"))
    }

    #[expect(clippy::disallowed_methods, reason = "the time decides only which entries are dropped")]
    pub(super) fn get<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        let path = self.path_of(name);
        let value = unpack(&fs::read(&path).ok()?).ok()?;
        let _ = File::open(path).and_then(|file| file.set_modified(SystemTime::now()));
        Some(value)
    }

    /// Stores nothing if the value has a password left, because its masked form would be judged as another run.
    pub(super) fn put(&self, name: &str, value: &impl Serialize) {
        let Ok(json) = serde_json::to_string(value) else { return };
        if *Content::Text(&json).bytes() != *json.as_bytes() {
            return;
        }
        let packed = Content::Packed(&json).bytes();
        let _ = firedrill_files::replace(&self.path_of(name), Content::Private(&packed));
        let bytes = packed.len() as u64;
        if self.added.fetch_add(bytes, Ordering::Relaxed) + bytes > self.bytes_max / 20 {
            self.added.store(0, Ordering::Relaxed);
            let _ = self.make_room();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn a_damaged_entry_is_a_miss() {
        let root = tempfile::tempdir().unwrap();
        let shelf = Shelf::open(root.path().join("runs"), 1_000).unwrap();
        shelf.put("a", &[1, 2, 3]);
        assert_eq!(shelf.get("a"), Some([1, 2, 3]));
        let whole = fs::read(shelf.path_of("a")).unwrap();
        // The header of ten bytes has no checksum, and no part in the value.
        for at in 10..whole.len() {
            let mut flipped = whole.clone();
            flipped[at] ^= 1;
            for damaged in [&flipped[..], &whole[..at]] {
                fs::write(shelf.path_of("a"), damaged).unwrap();
                assert_eq!(shelf.get::<[u8; 3]>("a"), None, "{at}");
            }
        }
    }

    #[test]
    fn one_command_keeps_the_limit_too() {
        let root = tempfile::tempdir().unwrap();
        let shelf = Shelf::open(root.path().join("runs"), 1_000).unwrap();
        (0..200).for_each(|number| shelf.put(&number.to_string(), &number));
        let files = fs::read_dir(&shelf.folder).unwrap();
        let bytes: u64 = files.map(|it| it.unwrap().metadata().unwrap().len()).sum();
        assert!((900..=1_050).contains(&bytes), "{bytes}");
    }

    #[test]
    fn the_entries_that_were_unused_for_longest_go_first() {
        let root = tempfile::tempdir().unwrap();
        let open = |bytes| Shelf::open(root.path().join("runs"), bytes).unwrap();
        let shelf = open(1_000);
        for (name, age) in [("a", 1), ("b", 2), ("c", 3)] {
            shelf.put(name, &0);
            let time = SystemTime::UNIX_EPOCH + Duration::from_secs(age);
            File::open(shelf.path_of(name)).unwrap().set_modified(time).unwrap();
        }
        assert_eq!(shelf.get("a"), Some(0));
        let shelf = open(2 * fs::metadata(shelf.path_of("a")).unwrap().len());
        assert_eq!(["a", "b", "c"].map(|name| shelf.get(name)), [Some(0), None, Some(0)]);
    }
}
