//! Keeps rendered manifests out of results, which users publish.
//!
//! A file of the results has only a reference. The text lies in the memory of this process, and another process renders it
//! again. That is impossible for a pipe, a secret of `--set` or a value that a chart generates. The text is then also saved
//! in a folder that only the user can read, until the results are replaced or gone.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::{env, fs};

/// Begins the last line of a file that is withheld.
const MARK: &str = "# Results store no Secrets, so a replay renders this file again. Reference: ";

/// The file among the saved texts that names their folder of drills.
const OWNER: &str = "drills";

/// The texts by their references.
static TEXTS: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

static PENDING: Mutex<Vec<Pending>> = Mutex::new(Vec::new());

/// The texts of one folder of drills that are not saved yet.
struct Pending {
    drills: PathBuf,
    name: String,
    texts: Vec<(String, String)>,
}

/// Keeps a text for this process, and returns the line that stands for it. The reference must be a plain file name.
pub fn keep(reference: &str, text: &str) -> String {
    TEXTS.lock().unwrap_or_else(PoisonError::into_inner).insert(reference.to_owned(), text.to_owned());
    format!("{MARK}{reference}\n")
}

/// Returns the reference in the text of a file, if it has one.
pub fn reference_in(text: &str) -> Option<&str> {
    text.lines().next_back()?.strip_prefix(MARK).filter(|reference| !reference.contains('/'))
}

/// Returns the text for which that of a file stands, or `None` if it must be rendered again. Any other text stays as it is.
pub fn resolved(text: String) -> Option<String> {
    let Some(reference) = reference_in(&text) else { return Some(text) };
    let kept = TEXTS.lock().unwrap_or_else(PoisonError::into_inner).get(reference).cloned();
    kept.or_else(|| saved_folders().find_map(|folder| fs::read_to_string(folder.join(reference)).ok()))
}

/// Reads a file that may be withheld.
pub fn read(path: &Path) -> Option<String> {
    resolved(fs::read_to_string(path).ok()?)
}

/// Whether a file is withheld, and must be rendered again.
pub fn is_missing(path: &Path) -> bool {
    fs::read_to_string(path).is_ok_and(|text| resolved(text).is_none())
}

/// Notes the texts that [`save_pending`] must save for a folder of drills. `name` tells this folder from all others, and
/// each text comes with its reference.
pub fn save_later(drills: &Path, name: &str, texts: Vec<(String, String)>) {
    let pending = Pending { drills: drills.to_owned(), name: name.to_owned(), texts };
    PENDING.lock().unwrap_or_else(PoisonError::into_inner).push(pending);
}

/// Replaces the saved texts of the drills that this process has written, and removes those of folders that no longer exist.
/// A command calls this once it will not be refused any more, because the earlier results need their texts until then.
///
/// # Errors
/// The user has no folder for the state of programs, or it cannot be written.
pub fn save_pending() -> io::Result<()> {
    let all = std::mem::take(&mut *PENDING.lock().unwrap_or_else(PoisonError::into_inner));
    all.iter().try_for_each(save)
}

fn save(Pending { drills, name, texts }: &Pending) -> io::Result<()> {
    for folder in saved_folders() {
        let owner =
            fs::read(folder.join(OWNER)).map(|path| PathBuf::from(std::ffi::OsStr::from_bytes(&path)));
        if owner.is_ok_and(|owner| owner == *drills || !owner.parent().is_some_and(Path::exists)) {
            fs::remove_dir_all(folder)?;
        }
    }
    if texts.is_empty() {
        return Ok(());
    }
    let folder = home().ok_or_else(|| io::Error::other("neither XDG_STATE_HOME nor HOME is set"))?.join(name);
    fs::DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
    let write = |name: &str, bytes: &[u8]| {
        let file =
            fs::File::options().write(true).create(true).truncate(true).mode(0o600).open(folder.join(name));
        file?.write_all(bytes)
    };
    write(OWNER, drills.as_os_str().as_bytes())?;
    texts.iter().try_for_each(|(reference, text)| write(reference, text.as_bytes()))
}

/// This is not the folder of the cache, because CI services share that between jobs.
fn home() -> Option<PathBuf> {
    let variable = |name| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let state = variable("XDG_STATE_HOME").or_else(|| Some(variable("HOME")?.join(".local/state")))?;
    Some(state.join("firedrill/secrets"))
}

fn saved_folders() -> impl Iterator<Item = PathBuf> {
    home().into_iter().flat_map(fs::read_dir).flatten().flatten().map(|entry| entry.path())
}
