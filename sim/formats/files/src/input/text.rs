//! Reads the text of an input file, whatever its encoding and its line ends.

use super::limits::{ENTRIES, FILE_BYTES, exceeded};
use super::{Ledger, Place};
use crate::input::encoding::decode;
use crate::input::error::Error;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::{Component, Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// Returns the text of a file with LF at the end of each line. `-` is the standard input.
pub fn read(ledger: &Ledger, path: &Path) -> Result<String, Error> {
    let place = Place::of(path);
    ledger.add_file(path)?;
    if path.is_dir() {
        return Err(Error::Missing(format!(
            "{place} is a folder\n  help: name the files in it, such as {place}/*.conf"
        )));
    }
    let bytes = bytes_of(path).map_err(|error| Error::Missing(format!("cannot read {place}: {error}")))?;
    if bytes.len() > FILE_BYTES {
        return Err(exceeded(&place, &format!("{} MiB for one file", FILE_BYTES >> 20)));
    }
    ledger.charge_text(bytes.len(), &place)?;
    // The usual excerpt is left out, because the line may be a password and nothing else.
    let text = decode(&bytes)
        .map_err(|error| place.at(error.line).error("this is not text in UTF-8", error.help))?;
    // Parsers keep something for each line, which a file of very short lines would multiply.
    if text.bytes().filter(|byte| *byte == b'\n').count() > ENTRIES {
        return Err(exceeded(&place, &format!("{ENTRIES} lines in one file")));
    }
    Ok(with_line_feeds(&text))
}

/// The bytes of each pipe, which can be read only once.
static PIPED: Mutex<BTreeMap<PathBuf, Vec<u8>>> = Mutex::new(BTreeMap::new());

/// Returns the content of a pipe that has been read.
pub fn piped(path: &Path) -> Option<Vec<u8>> {
    PIPED.lock().unwrap_or_else(PoisonError::into_inner).get(path).cloned()
}

/// Reads a file or a pipe, up to one byte more than the limit.
fn bytes_of(path: &Path) -> std::io::Result<Vec<u8>> {
    if let Some(bytes) = piped(path) {
        return Ok(bytes);
    }
    let is_stdin = path == Path::new("-");
    let source: Box<dyn Read> =
        if is_stdin { Box::new(std::io::stdin()) } else { Box::new(File::open(path)?) };
    let mut bytes = Vec::new();
    source.take(FILE_BYTES as u64 + 1).read_to_end(&mut bytes)?;
    if is_stdin || !path.is_file() {
        PIPED.lock().unwrap_or_else(PoisonError::into_inner).insert(path.to_owned(), bytes.clone());
    }
    Ok(bytes)
}

/// Reads a file that another input file names.
pub fn read_referenced(ledger: &Ledger, path: &Path) -> Result<String, Error> {
    ledger.add_referenced(path);
    read(ledger, path)
}

/// Converts CR, CRLF, and the CRCRLF of a file that was converted twice, to LF.
pub fn with_line_feeds(text: &str) -> String {
    text.replace("\r\r\n", "\n").replace("\r\n", "\n").replace('\r', "\n")
}

/// Removes each `.` and each folder that is followed by `..`.
pub fn normalized(path: &Path) -> PathBuf {
    let mut parts: Vec<Component<'_>> = Vec::new();
    for part in path.components() {
        match (part, parts.last()) {
            (Component::CurDir, _) => {}
            (Component::ParentDir, Some(Component::Normal(_))) => drop(parts.pop()),
            _ => parts.push(part),
        }
    }
    parts.into_iter().collect()
}
