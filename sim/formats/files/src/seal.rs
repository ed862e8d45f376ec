//! Lets a single file show whether it was edited. No list has such a file, so it carries its own checksum.

use crate::secrets::mask;
use std::path::Path;
use xxhash_rust::xxh3::xxh3_64;

/// Stands before the hexadecimal digits of the checksum.
const LABEL: &str = "firedrill-checksum:";
const DIGITS: usize = 16;

/// The place of the checksum in a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// A comment below the first line, where it survives if the user shortens the text. This suits Markdown and XML.
    CommentAtTop,
    CommentAtEnd,
    LastLine,
}

/// Carriage returns do not count, because Git may change the line ends.
fn checksum(before: &str, after: &str) -> String {
    format!("{:0DIGITS$x}", xxh3_64([before, after].concat().replace('\r', "").as_bytes()))
}

/// Returns a text with its secrets masked, and with its checksum.
pub fn sealed(text: &str, place: Place) -> String {
    let text = mask(text);
    let (head, tail) = match place {
        Place::CommentAtTop => text.split_once('\n').unwrap_or((&text, "")),
        Place::CommentAtEnd | Place::LastLine => (text.strip_suffix('\n').unwrap_or(&text), ""),
    };
    let (open, close) = if place == Place::LastLine { ("# ", "") } else { ("<!-- ", " -->") };
    let before = format!("{head}\n{open}{LABEL}");
    let after = format!("{close}\n{tail}");
    format!("{before}{}{after}", checksum(&before, &after))
}

/// Whether a file has a checksum that no longer fits its text.
pub fn is_broken(path: &Path) -> bool {
    let bytes = std::fs::read(path).unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    let fits = |(at, _): (usize, &str)| {
        let (before, rest) = text.split_at(at + LABEL.len());
        rest.split_at_checked(DIGITS).is_some_and(|(digits, after)| digits == checksum(before, after))
    };
    text.contains(LABEL) && !text.match_indices(LABEL).any(fits)
}
