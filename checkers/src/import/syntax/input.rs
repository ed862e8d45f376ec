//! Converts input from any source to UTF-8 text whose lines end with line feeds.

use crate::import::error::{ImportError, Problem};
use std::fs::{File, Metadata};
use std::io::{self, IsTerminal as _, Read};
use std::path::Path;

/// Names of standard input. They are not opened again: that fails for sockets, and starts a redirected file from its beginning.
const STANDARD_INPUT: [&str; 4] = ["-", "/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"];

/// Reads a file, a pipe or standard input to its end.
///
/// A file is copied, not mapped: a mapped file that another program cuts off ends this one with a signal.
pub(crate) fn read(path: &Path) -> Result<Vec<u8>, ImportError> {
    let bytes = if STANDARD_INPUT.iter().any(|name| Path::new(name) == path) {
        standard_input()
    } else {
        File::open(path).and_then(from_file)
    };
    bytes.map_err(|source| ImportError::Io { path: path.to_owned(), source })
}

fn standard_input() -> io::Result<Vec<u8>> {
    let mut input = io::stdin().lock();
    if input.is_terminal() {
        return Err(io::Error::other("standard input is a terminal; pipe the history into the program"));
    }
    let mut bytes = Vec::new();
    input.read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn from_file(mut file: File) -> io::Result<Vec<u8>> {
    let metadata = file.metadata()?;
    if metadata.is_dir() || is_device(&metadata) {
        return Err(io::Error::other("neither a file nor a pipe"));
    }
    // Pipes and some special files have no length.
    to_end(&mut file, if metadata.is_file() { metadata.len() } else { 0 })
}

/// Everything; an error if that is less than `length`.
fn to_end(file: &mut impl Read, length: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(length as usize + 1);
    file.read_to_end(&mut bytes)?;
    if (bytes.len() as u64) < length {
        let read = bytes.len();
        let what = format!(
            "another program truncated the file while it was read: {read} of {length} bytes are left"
        );
        return Err(io::Error::other(what));
    }
    Ok(bytes)
}

/// Devices may have no end.
#[cfg(unix)]
fn is_device(metadata: &Metadata) -> bool {
    use std::os::unix::fs::FileTypeExt;
    metadata.file_type().is_char_device() || metadata.file_type().is_block_device()
}

#[cfg(not(unix))]
fn is_device(_metadata: &Metadata) -> bool {
    false
}

/// Returns the text in UTF-8, without a byte-order mark, and with line feeds.
pub(crate) fn decode(mut bytes: Vec<u8>) -> Result<Vec<u8>, Problem> {
    let (text, encoding, is_malformed) = encoding_rs::UTF_8.decode(&bytes);
    // A file that was cut off may end within a character, and the parser reports its last line.
    if is_malformed
        && encoding == encoding_rs::UTF_8
        && let Err(error) = str::from_utf8(&bytes)
        && error.error_len().is_some()
    {
        let line = bytes[..error.valid_up_to()].split(|byte| *byte == b'\n').count();
        return Err(Problem::new(
            0,
            format!(
                "line {line} is not valid UTF-8; save the file as UTF-8, or unpack it if it is compressed"
            ),
        ));
    }
    // A history may take gigabytes, so it is copied only if it has changed.
    if text.as_bytes() != bytes {
        bytes = text.into_owned().into_bytes();
    }
    // The only line ends of old spreadsheets. Beside line feeds they are blanks.
    if !bytes.contains(&b'\n') {
        bytes.iter_mut().filter(|byte| **byte == b'\r').for_each(|byte| *byte = b'\n');
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_was_cut_off_meanwhile_is_an_error() {
        assert_eq!(to_end(&mut &b"abc"[..], 3).expect("all of it"), b"abc");
        assert_eq!(to_end(&mut &b"abc"[..], 0).expect("a pipe"), b"abc");
        let cut = to_end(&mut &b"abc"[..], 4).expect_err("a byte is missing").to_string();
        assert!(cut.contains("3 of 4 bytes"), "{cut}");
    }

    #[test]
    fn text_is_the_same_in_every_encoding_and_with_every_line_end() {
        let text = "{\"process\": 0}\n{\"value\": \"\u{e9}\u{1F600}\"}\n";
        let decoded = |bytes: Vec<u8>| String::from_utf8(decode(bytes).expect("text")).expect("UTF-8");
        let marked = format!("\u{feff}{text}");
        assert_eq!(decoded(marked.encode_utf16().flat_map(u16::to_le_bytes).collect()), text);
        assert_eq!(decoded(marked.encode_utf16().flat_map(u16::to_be_bytes).collect()), text);
        assert_eq!(decoded(format!("\u{feff}{text}").into_bytes()), text);
        assert_eq!(decoded(text.replace('\n', "\r").into_bytes()), text);
        assert_eq!(decoded(text.replace('\n', "\r\n").into_bytes()), text.replace('\n', "\r\n"));
    }
}
