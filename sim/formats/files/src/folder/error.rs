//! The errors of an output folder.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// The reason why an output folder cannot be used. Its message assumes that `--out` has named the folder.
#[derive(Debug, thiserror::Error)]
#[error("{}", self.message("--out"))]
pub enum FolderError {
    /// Another command has locked the folder.
    InUse {
        path: PathBuf,
    },
    /// Something that Firedrill has not written is in the way.
    Foreign {
        path: PathBuf,
    },
    /// A file that Firedrill has written has been changed since.
    Edited {
        path: PathBuf,
    },
    Io {
        path: PathBuf,
        source: io::Error,
    },
}

impl FolderError {
    pub(super) fn io(path: &Path) -> impl Fn(io::Error) -> FolderError {
        |source| FolderError::Io { path: path.to_owned(), source }
    }

    /// Returns the message for a folder that this option has named.
    pub fn message(&self, option: &str) -> String {
        let (what, help) = match self {
            FolderError::InUse { path } => {
                (format!("another command is writing to {}", path.display()), "wait until it has ended")
            }
            FolderError::Foreign { path } => (
                format!("this command would replace {}, which Firedrill has not written", path.display()),
                "move it",
            ),
            FolderError::Edited { path } => (
                format!(
                    "this command would replace {}, which was edited after Firedrill wrote it",
                    path.display()
                ),
                "move or remove it",
            ),
            FolderError::Io { path, source } => {
                let is_full = matches!(source.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded);
                let help = if is_full { "free some space there" } else { "make the folder writable" };
                (format!("cannot write {}: {source}", path.display()), help)
            }
        };
        format!("{what}\n  help: {help}, or name another folder with {option}")
    }
}
