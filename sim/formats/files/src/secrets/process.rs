//! Holds the secrets of all deployments that this process has read, so that its output can be masked on any thread.

use crate::secrets::Passwords;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex, PoisonError, RwLock};

static SECRETS: LazyLock<RwLock<Passwords>> = LazyLock::new(RwLock::default);
static PRIVATE_FILES: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

/// Adds secrets, and the names that stay readable, to those of the process.
pub fn remember(secrets: &Passwords) {
    SECRETS.write().unwrap_or_else(PoisonError::into_inner).add_all(secrets);
}

/// Keeps a name or a path readable in all output, even if a private source has it as a value.
pub fn keep_public(text: &str) {
    SECRETS.write().unwrap_or_else(PoisonError::into_inner).keep_public(text);
}

/// Returns all secrets of the process. They suit a text that quotes the user's files.
pub fn known() -> Passwords {
    SECRETS.read().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Masks the secrets of the process in finished output, which stays valid JSON, HTML or XML.
///
/// A secret that is a plain word or a number could be a part of that format. It is masked earlier, where a text is quoted.
pub fn mask(text: &str) -> String {
    SECRETS.read().unwrap_or_else(PoisonError::into_inner).hide_in_document(text)
}

/// Notes a file of which no line may be quoted, such as `.env`.
pub fn remember_private_file(path: &Path) {
    PRIVATE_FILES.lock().unwrap_or_else(PoisonError::into_inner).extend(path.canonicalize());
}

pub fn is_private_file(path: &Path) -> bool {
    let files = PRIVATE_FILES.lock().unwrap_or_else(PoisonError::into_inner);
    path.canonicalize().is_ok_and(|path| files.contains(&path))
}
