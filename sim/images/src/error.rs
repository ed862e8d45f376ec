//! Says why an image is not available, and what to do about it.

use std::fmt::{self, Display, Write};
use std::io;

#[derive(Clone, Debug)]
pub struct Error {
    /// The problem, followed by notes and the next step.
    lines: Vec<String>,
    is_missing: bool,
}

impl Error {
    pub(crate) fn new(problem: String) -> Error {
        Error { lines: vec![problem], is_missing: false }
    }

    pub(crate) fn missing(problem: String) -> Error {
        Error { is_missing: true, ..Error::new(problem) }
    }

    /// Reading an image also writes to the cache, so the kind of `cause` decides which of the two needs attention.
    pub(crate) fn unreadable(what: impl Display, cause: &io::Error) -> Error {
        use io::ErrorKind::{FileTooLarge, PermissionDenied, QuotaExceeded, ReadOnlyFilesystem, StorageFull};
        Error::new(format!("cannot read {what}: {cause}")).help(match cause.kind() {
            StorageFull | QuotaExceeded | ReadOnlyFilesystem => {
                "run `firedrill images --clear`, or set FIREDRILL_CACHE to a folder that has room"
            }
            PermissionDenied => "check that you may read the image and write to the cache",
            FileTooLarge => "use a smaller image; `firedrill manual images` lists the limits",
            _ => "export the image again, for example with `docker save`",
        })
    }

    pub(crate) fn notes(mut self, notes: impl IntoIterator<Item = String>) -> Error {
        let steps = self.lines.iter().position(|line| line.starts_with("help: ")).unwrap_or(self.lines.len());
        self.lines.splice(steps..steps, notes.into_iter().map(|note| format!("note: {note}")));
        self
    }

    pub(crate) fn help(mut self, step: impl Display) -> Error {
        self.lines.push(format!("help: {step}"));
        self
    }

    /// Whether the image or a path does not exist, as opposed to being invalid or unusable.
    pub fn is_missing(&self) -> bool {
        self.is_missing
    }
}

impl Display for Error {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        for (number, line) in self.lines.iter().enumerate() {
            out.write_str(if number == 0 { "" } else { "\n  " })?;
            // The lines quote archives and other programs, which must not control the terminal.
            for letter in line.chars() {
                if letter.is_control() {
                    write!(out, "{}", letter.escape_default())?;
                } else {
                    out.write_char(letter)?;
                }
            }
        }
        Ok(())
    }
}

impl std::error::Error for Error {}

pub(crate) fn invalid(problem: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, problem.into())
}

/// Quotes the beginning of a name from an archive.
pub(crate) fn quoted(name: &[u8]) -> String {
    format!("`{}`", String::from_utf8_lossy(&name[..name.len().min(200)]))
}
