//! Turns the bytes of a file into text, and back.

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use std::borrow::Cow;

const MARK: &str = "\u{feff}";

/// Where and why a file is not text.
#[derive(Debug)]
pub struct NotText {
    /// As much of the file as can be shown.
    pub text: String,
    pub line: usize,
    pub column: usize,
    pub what: String,
    pub help: &'static str,
}

/// Returns the text of a file as editors save it: UTF-8 with or without a byte-order mark, or UTF-16 with one.
pub fn decode(bytes: &[u8]) -> Result<String, NotText> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    if !is_malformed {
        return Ok(text.into_owned());
    }
    // A text may contain the replacement character itself, so only UTF-16 is searched for it.
    let before = match bytes.utf8_chunks().next() {
        Some(chunk) if encoding == UTF_8 => chunk.valid().trim_start_matches(MARK),
        _ => text.split(char::REPLACEMENT_CHARACTER).next().unwrap_or_default(),
    };
    Err(NotText {
        line: before.matches('\n').count() + 1,
        column: before.rsplit('\n').next().unwrap_or_default().chars().count() + 1,
        what: format!("this byte is not valid {}", encoding.name()),
        help: "save the file as UTF-8, or unpack it if it is compressed",
        text: text.into_owned(),
    })
}

/// Returns what can be read of some bytes, for a first look at a file.
pub fn decode_lossy(bytes: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(bytes).0
}

/// Returns a text in the encoding of an old file, with its byte-order mark.
pub fn encode_like(old: &[u8], text: &str) -> Vec<u8> {
    let text = text.trim_start_matches(MARK);
    let Some((encoding, _)) = Encoding::for_bom(old) else { return text.into() };
    let marked = format!("{MARK}{text}");
    // `encoding_rs` writes no UTF-16.
    if encoding == UTF_16LE {
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect()
    } else if encoding == UTF_16BE {
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect()
    } else {
        marked.into_bytes()
    }
}
