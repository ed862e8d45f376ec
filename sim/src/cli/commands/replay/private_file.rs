//! Writes the files that hold a run's secrets. Only their owner can read them, and a replay that fails leaves an earlier file as it was.

use firedrill_engine::files::{Content, FolderError, OutputFolder, beginning};
use firedrill_workflow::exit::Failure;
use std::fs::File;
use std::io::{self, Read, Seek};
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use tempfile::NamedTempFile;

/// Earlier releases have marked the folder beside a core file with this file.
const MARK: &str = ".firedrill-sysroot";

#[derive(Clone, Copy)]
pub(super) enum Kind {
    Core,
    Capture,
}

pub(super) struct PrivateFile {
    pub(super) path: PathBuf,
    /// It has the mode 0600, and gets its name when it is complete.
    pub(super) draft: NamedTempFile,
}

fn unwritable(path: &Path, source: io::Error) -> Failure {
    Failure::Unwritable { path: path.to_owned(), source }
}

fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// The errors of `tempfile`'s own function would name the draft.
fn create(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.write(true).create_new(true).open(path)
}

impl PrivateFile {
    /// Fails unless the path can be written, and is free or has an earlier file of this kind.
    pub(super) fn begin(path: &Path, kind: Kind) -> Result<PrivateFile, Failure> {
        let mut start = Vec::new();
        let is_special = path.symlink_metadata().is_ok_and(|it| !it.is_file());
        if path.is_file() {
            File::open(path)
                .and_then(|file| file.take(18).read_to_end(&mut start))
                .map_err(|error| unwritable(path, error))?;
        }
        let (flag, name, is_same_kind) = match kind {
            // The last two bytes tell a core file from a program.
            Kind::Core => ("--core", "core file", start.starts_with(b"\x7fELF") && start.ends_with(&[4, 0])),
            Kind::Capture => ("--pcap", "capture", start.starts_with(b"\n\r\r\n")),
        };
        if is_special || !start.is_empty() && !is_same_kind {
            return Err(Failure::Usage(format!(
                "{flag} would overwrite {}, which is not a {name}\n  help: name a new file after {flag}",
                path.display()
            )));
        }
        let draft = tempfile::Builder::new().prefix(".firedrill-").make_in(folder_of(path), create);
        let draft = draft.map_err(|error| unwritable(path, error))?;
        Ok(PrivateFile { path: path.to_owned(), draft })
    }

    pub(super) fn finish(self, written: io::Result<()>) -> Result<(), Failure> {
        let kept =
            written.and_then(|()| self.draft.persist(&self.path).map(drop).map_err(|error| error.error));
        kept.map_err(|error| unwritable(&self.path, error))
    }
}

/// Copies the files of a node into a folder beside a core file, each at its path on the node. Returns that folder.
pub(super) fn write_sysroot(core: &Path, files: &[(PathBuf, Arc<File>)]) -> Result<PathBuf, Failure> {
    let mut name = core.as_os_str().to_owned();
    name.push(".sysroot");
    let root = PathBuf::from(name);
    let refused = |error| Failure::Folder(error, "--core");
    let folder = OutputFolder::open(&root).map_err(refused)?;
    if folder.is_new() {
        let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
        std::fs::set_permissions(&root, private).map_err(|error| unwritable(&root, error))?;
    }
    let copies = Vec::from_iter(files.iter().map(|(path, file)| (name_below(path), path, file)));
    for (name, ..) in &copies {
        if root.join(MARK).is_file()
            && !folder.is_listed(name)
            && beginning(&root.join(name)).starts_with("ELF")
        {
            folder.adopt(name);
        }
        folder.must_be_free(name).map_err(refused)?;
    }
    folder.listed().iter().try_for_each(|name| folder.remove(name)).map_err(refused)?;
    copies.iter().try_for_each(|(name, path, file)| copy(&folder, name, path, file)).map_err(refused)?;
    Ok(root)
}

/// The path comes from the program's memory, and must not lead out of the folder.
fn name_below(path: &Path) -> String {
    let mut inside = PathBuf::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => inside.push(name),
            Component::ParentDir => _ = inside.pop(),
            _ => {}
        }
    }
    inside.to_string_lossy().into_owned()
}

fn copy(folder: &OutputFolder, name: &str, path: &Path, mut file: &File) -> Result<(), FolderError> {
    let copy = folder.path().join(name);
    let failed = |source| FolderError::Io { path: copy.clone(), source };
    let mut bytes = Vec::new();
    file.rewind().and_then(|()| file.read_to_end(&mut bytes)).map_err(failed)?;
    folder.write(name, Content::Exact(&bytes))?;
    // A path such as `/opt/bin/../lib/libz.so` needs all its folders.
    for on_the_way in path.ancestors().skip(1).map(name_below) {
        folder.must_allow_subfolder(&on_the_way)?;
        std::fs::create_dir_all(folder.path().join(on_the_way)).map_err(failed)?;
    }
    // A debugger warns of a program that is newer than its core file.
    let modified = file.metadata().and_then(|about| about.modified()).map_err(failed)?;
    File::open(&copy).and_then(|copy| copy.set_modified(modified)).map_err(failed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_with_parent_folders_stays_below_the_sysroot() {
        let folder = tempfile::tempdir().unwrap();
        let file = Arc::new(tempfile::tempfile().unwrap());
        let files = ["/opt/bin/../lib/a.so", "/../../b.so"].map(|path| (path.into(), file.clone()));
        let Ok(root) = write_sysroot(&folder.path().join("core"), &files) else {
            panic!("it was not written")
        };
        assert!(root.join("opt/bin/../lib/a.so").is_file() && root.join("b.so").is_file());
    }

    #[test]
    fn the_next_replay_replaces_only_its_own_files_in_the_sysroot() {
        let folder = tempfile::tempdir().unwrap();
        let file = Arc::new(tempfile::tempfile().unwrap());
        let write = |path: &str| write_sysroot(&folder.path().join("core"), &[(path.into(), file.clone())]);
        let root = write("/lib/old.so").unwrap();
        std::fs::write(root.join("lib/old.debug"), "my symbols").unwrap();
        write("/lib/new.so").unwrap();
        assert!(root.join("lib/old.debug").exists() && !root.join("lib/old.so").exists());
        assert!(write("/lib/old.debug").is_err() && root.join("lib/new.so").exists());
    }
}
