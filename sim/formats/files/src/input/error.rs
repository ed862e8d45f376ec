//! The errors of an import.

use crate::FolderError;
use std::path::PathBuf;

/// The reason why an import failed. Each message says what is wrong, where, and what to do.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// An input file cannot be read.
    #[error("{0}")]
    Missing(String),
    /// An input is invalid, exceeds a limit, or describes a system that is not supported.
    #[error("{0}")]
    BadInput(String),
    /// The containers have formed no cluster. Users of the library get this as [`BadInput`](Self::BadInput).
    #[error("{message}")]
    NoCluster {
        message: String,
        /// The folder with the containers' logs, as the message shows it.
        logs: String,
    },
    /// The options contradict each other, the input files or the output folder.
    #[error("{0}")]
    Usage(String),
    /// An output file cannot be written.
    #[error("cannot write {}: {source}", path.display())]
    Unwritable {
        /// The file or folder.
        path: PathBuf,
        /// The error of the operating system.
        source: std::io::Error,
    },
}

impl From<FolderError> for Error {
    fn from(error: FolderError) -> Error {
        match error {
            FolderError::Io { path, source } => Error::Unwritable { path, source },
            refusal => Error::Usage(refusal.to_string()),
        }
    }
}

impl Error {
    /// Returns the error with its message changed by `clean`, and with control characters made visible.
    pub fn cleaned(self, clean: impl Fn(&str) -> String) -> Error {
        let printable = |line: &str| line.replace(char::is_control, "\u{fffd}");
        let lines =
            |message: String| clean(&message).split("\n  ").map(printable).collect::<Vec<_>>().join("\n  ");
        match self {
            Error::Missing(message) => Error::Missing(lines(message)),
            Error::BadInput(message) => Error::BadInput(lines(message)),
            Error::NoCluster { message, logs } => {
                Error::NoCluster { message: lines(message), logs: lines(logs) }
            }
            Error::Usage(message) => Error::Usage(lines(message)),
            Error::Unwritable { .. } => self,
        }
    }
}
