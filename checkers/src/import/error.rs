//! Defines the errors in a history file. Each gives the position and says how to fix the problem.

use std::fmt;
use std::path::PathBuf;

/// Why a history could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// The file could not be opened or mapped.
    #[error("{}: {source}", path.display())]
    Io {
        /// Which file.
        path: PathBuf,
        /// What the system said.
        #[source]
        source: std::io::Error,
    },
    /// The file was read, and something in it is not a history.
    #[error("{name}:{line}:{column}: {problem}")]
    Content {
        /// File name, as given.
        name: String,
        /// Line, from 1.
        line: u64,
        /// Column in bytes, from 1.
        column: u64,
        /// What is wrong, what is allowed, what was probably meant.
        problem: String,
    },
    /// There is nothing to check.
    #[error("{name}: {problem}")]
    Empty {
        /// File name, as given.
        name: String,
        /// What was looked for.
        problem: String,
    },
}

/// Something wrong at an offset of the text. As small as can be: every event is read without one, and still hands its place on.
#[derive(Debug)]
pub(super) struct Problem(Box<Details>);

#[derive(Debug)]
struct Details {
    offset: usize,
    text: String,
    /// A file that was cut off would have this problem in its last line.
    is_unfinished: bool,
}

impl Problem {
    /// A problem in words.
    #[cold]
    pub fn new(offset: usize, text: impl fmt::Display) -> Problem {
        Problem(Box::new(Details { offset, text: text.to_string(), is_unfinished: false }))
    }

    /// A value that begins but does not end.
    #[cold]
    pub fn unfinished(offset: usize, text: &str) -> Problem {
        Problem(Box::new(Details { offset, text: text.to_owned(), is_unfinished: true }))
    }

    /// A word that is not one of those allowed here.
    #[cold]
    pub fn unknown_word(offset: usize, what: &str, found: &[u8], allowed: &[&str]) -> Problem {
        let found = String::from_utf8_lossy(found);
        let mut text = format!("{what} `{found}` is unknown; allowed: {}", allowed.join(", "));
        if let Some(near) = nearest(&found, allowed) {
            text.push_str(&format!("; did you mean `{near}`?"));
        }
        Problem::new(offset, text)
    }

    /// The same for an operation, which may be ours by another name.
    #[cold]
    pub fn unknown_operation(offset: usize, found: &[u8], allowed: &[&str]) -> Problem {
        let ours = match found.to_ascii_lowercase().as_slice() {
            b"set" => "`write` of a register, or `put` of a string",
            b"del" | b"delete" | b"remove" => "a `write` of null",
            b"incr" | b"increment" | b"inc" => "`add` with a whole number",
            b"push" | b"rpush" => "`append`",
            b"lock" => "`acquire`",
            b"unlock" => "`release`",
            _ => return Problem::unknown_word(offset, "operation", found, allowed),
        };
        let found = String::from_utf8_lossy(found);
        Problem::new(offset, format!("operation `{found}` is unknown: here it is {ours}"))
    }

    /// The same with line and column.
    pub fn locate(self, name: &str, text: &[u8]) -> ImportError {
        let Details { offset, text: mut problem, is_unfinished } = *self.0;
        if is_unfinished && !text[offset.min(text.len())..].contains(&b'\n') {
            problem.push_str("; remove this last line if it is truncated");
        }
        // A value was looked for behind these.
        let blanks = text.iter().skip(offset).take_while(|&&b| b == b' ' || b == b'\t').count();
        let before = &text[..(offset + blanks).min(text.len())];
        let line_start = before.iter().rposition(|&b| b == b'\n').map_or(0, |at| at + 1);
        ImportError::Content {
            name: name.to_owned(),
            line: line_of(text, offset),
            column: (before.len() - line_start) as u64 + 1,
            problem,
        }
    }
}

/// The line a byte stands on, from 1.
pub(super) fn line_of(text: &[u8], offset: usize) -> u64 {
    text[..offset.min(text.len())].iter().filter(|&&b| b == b'\n').count() as u64 + 1
}

/// The allowed word that is nearest to the one found, if it is near at all: at most a third of it wrong.
pub fn nearest<'a>(found: &str, allowed: &[&'a str]) -> Option<&'a str> {
    let near = allowed.iter().map(|a| (strsim::osa_distance(found, a), *a)).min()?;
    (near.0 * 3 <= found.len().max(near.1.len()) + 1).then_some(near.1)
}

/// Whether a word is another one with one slip: a letter too many, too few, wrong, or two swapped.
pub(super) fn is_typo(found: &[u8], word: &str) -> bool {
    found.len().abs_diff(word.len()) <= 1
        && strsim::osa_distance(&String::from_utf8_lossy(found).to_ascii_lowercase(), word) == 1
}
