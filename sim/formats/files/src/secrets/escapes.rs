//! Resolves the escapes of URLs, JSON, HTML and Markdown, and remembers where they stood.
//!
//! Encoders differ in the characters that they escape, so no list of a secret's forms could be complete. The libraries for
//! these formats do not return positions, and a log line mixes all of them.

use std::ops::Range;

const ENTITIES: [(&str, char); 5] =
    [("&amp;", '&'), ("&lt;", '<'), ("&gt;", '>'), ("&quot;", '"'), ("&apos;", '\'')];

pub(crate) struct Unescaped {
    pub(crate) text: String,
    /// The end of each escape, in `text` and in the original.
    ends: Vec<(usize, usize)>,
}

impl Unescaped {
    /// Returns `None` if the text has no escape.
    pub(crate) fn of(original: &str) -> Option<Unescaped> {
        let mut unescaped = Unescaped { text: String::new(), ends: Vec::new() };
        let mut done = 0;
        for (at, _) in original.match_indices(['%', '\\', '&']) {
            if at >= done
                && let Some((letter, length)) = escape(&original[at..])
            {
                unescaped.text += &original[done..at];
                unescaped.text.push(letter);
                done = at + length;
                unescaped.ends.push((unescaped.text.len(), done));
            }
        }
        if done == 0 {
            return None;
        }
        unescaped.text += &original[done..];
        Some(unescaped)
    }

    /// Converts a range of `text` into one of the original.
    pub(crate) fn original(&self, range: Range<usize>) -> Range<usize> {
        let position = |at: usize| {
            let earlier = &self.ends[..self.ends.partition_point(|(end, _)| *end <= at)];
            earlier.last().map_or(at, |(end, original)| original + (at - end))
        };
        position(range.start)..position(range.end)
    }
}

/// Returns the character of the escape with which a text begins, and the length of that escape.
fn escape(text: &str) -> Option<(char, usize)> {
    match text.as_bytes() {
        [b'%', ..] => utf_8(text, "%"),
        [b'\\', b'x', ..] => utf_8(text, "\\x"),
        [b'\\', b'u', ..] => {
            let letter = char::decode_utf16(numbers(text, "\\u", 4)).next()?.ok()?;
            Some((letter, 6 * letter.len_utf16()))
        }
        [b'\\', b'n', ..] => Some(('\n', 2)),
        [b'\\', b'r', ..] => Some(('\r', 2)),
        [b'\\', b't', ..] => Some(('\t', 2)),
        [b'\\', sign, ..] if sign.is_ascii_punctuation() => Some((char::from(*sign), 2)),
        [b'&', b'#', ..] => {
            let end = text.bytes().take("&#x10ffff;".len()).position(|byte| byte == b';')?;
            let number = match text[2..end].strip_prefix(['x', 'X']) {
                Some(digits) => u32::from_str_radix(digits, 16),
                None => text[2..end].parse(),
            };
            Some((char::from_u32(number.ok()?)?, end + 1))
        }
        _ => ENTITIES.iter().find(|(name, _)| text.starts_with(name)).map(|(name, it)| (*it, name.len())),
    }
}

/// Reads a character of which each byte has its own escape.
fn utf_8(text: &str, prefix: &str) -> Option<(char, usize)> {
    let bytes = Vec::from_iter(numbers(text, prefix, 2).take(4).map(|number| number as u8));
    let letter = bytes.utf8_chunks().next()?.valid().chars().next()?;
    Some((letter, (prefix.len() + 2) * letter.len_utf8()))
}

/// Reads the hexadecimal numbers with which a text begins, each with a prefix and a fixed number of digits.
fn numbers<'a>(mut text: &'a str, prefix: &'a str, digits: usize) -> impl Iterator<Item = u16> + 'a {
    std::iter::from_fn(move || {
        let (number, rest) = text.strip_prefix(prefix)?.split_at_checked(digits)?;
        text = rest;
        u16::from_str_radix(number, 16).ok()
    })
}
