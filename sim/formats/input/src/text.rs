//! Reads the text of an input file, whatever its encoding and its line ends.

use super::limits::{ENTRIES, FILE_BYTES, exceeded};
use super::{Ledger, Place};
use crate::encoding::decode;
use crate::error::Error;
use std::io::Read;
use std::path::{Component, Path, PathBuf};

/// Returns the text of a file with LF at the end of each line. `-` is the standard input. Each call reads the file once, so it may be a pipe.
pub fn read(ledger: &Ledger, path: &Path) -> Result<String, Error> {
    let place = Place::of(path);
    ledger.add_file(path)?;
    if path.is_dir() {
        return Err(Error::Missing(format!(
            "{place} is a folder\n  help: name the files in it, such as {place}/*.conf"
        )));
    }
    let mut bytes = Vec::new();
    let mut fill = |source: &mut dyn Read| source.take(FILE_BYTES as u64 + 1).read_to_end(&mut bytes);
    let result = match path == Path::new("-") {
        true => fill(&mut std::io::stdin()),
        false => std::fs::File::open(path).and_then(|mut file| fill(&mut file)),
    };
    result.map_err(|error| Error::Missing(format!("cannot read {place}: {error}")))?;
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
