//! Finds characters that look like a space or like nothing, and stand where YAML needs a real space. They come with text that is copied
//! from a web page, and turn a key and its value into one text.

use crate::input::Place;
use crate::input::error::Error;

/// The indentation and the key of a line are shorter than this.
const HEAD_MAX: usize = 300;

fn kind_of(letter: char) -> Option<&'static str> {
    match letter {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => Some("a no-break space"),
        '\u{1680}' | '\u{2000}'..='\u{200a}' | '\u{205f}' | '\u{3000}' => Some("a typographic space"),
        '\u{ad}'
        | '\u{61c}'
        | '\u{200b}'..='\u{200f}'
        | '\u{2028}'..='\u{202e}'
        | '\u{2060}'..='\u{2069}'
        | '\u{feff}' => Some("an invisible character"),
        _ => None,
    }
}

pub(super) fn is_invisible(letter: char) -> bool {
    kind_of(letter).is_some()
}

/// Refuses a line that has such a character in its indentation, in its key, or next to the key's colon.
pub(super) fn check(line: &str, place: &Place) -> Result<(), Error> {
    let line = if place.line == 1 { line.trim_start_matches('\u{feff}') } else { line };
    let mut letters = line.char_indices().take(HEAD_MAX);
    let Some((at, letter, kind)) = letters.find_map(|(at, letter)| Some((at, letter, kind_of(letter)?)))
    else {
        return Ok(());
    };
    let Some(position) = position(&line[..at], &line[at..]) else { return Ok(()) };
    let column = line[..at].chars().count() + 1;
    let what = format!("column {column} has {kind} (U+{:04X}) {position}", u32::from(letter));
    Err(place.error(&what, "delete it, and type an ordinary space if one belongs there"))
}

/// Describes the place between two parts of a line, unless it lies in a value or a comment.
fn position(before: &str, after: &str) -> Option<&'static str> {
    let is_in_key = |letter: char| letter.is_alphanumeric() || "_-./<".contains(letter);
    let is_blank = |letter: char| letter == ' ' || is_invisible(letter);
    let before = before.trim_start_matches([' ', '-']);
    if before.is_empty() {
        return Some("in the indentation");
    }
    let after_key = before.trim_start_matches(is_in_key);
    let rest = after.trim_start_matches(is_blank);
    let after_colon = rest.trim_start_matches(is_in_key).strip_prefix(':');
    let is_in_the_key = after_key.trim_end().is_empty()
        && after_colon.is_some_and(|value| value.chars().next().is_none_or(is_blank));
    let precedes_no_text = rest.is_empty() || rest.starts_with(['[', '{', '|', '>', '&', '*', '#']);
    if is_in_the_key {
        Some("in the key")
    } else if after_key == ":" || after_key.trim_end() == ":" && precedes_no_text {
        Some("after the key")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use crate::input::{Ledger, Place, yaml};

    fn error(text: &str) -> Option<String> {
        let place = Place::of(std::path::Path::new("a.yaml"));
        yaml::documents(&Ledger::default(), text, &place).err().map(|error| error.to_string())
    }

    #[test]
    fn an_invisible_character_in_the_structure_is_named_with_its_place() {
        for (text, expected) in [
            ("rto:\u{a0}30s\nrpo: 1s\n", "a.yaml:1: column 5 has a no-break space (U+00A0) after the key"),
            ("rto: 30s\nrpo:\u{a0}1s\n\naccept: {}\n", "a.yaml:2: column 5 has a no-break space"),
            (
                "db:\n  image:\u{202f}redis\n",
                "a.yaml:2: column 9 has a no-break space (U+202F) after the key",
            ),
            (
                "db: \u{a0}\n  image: redis\n",
                "a.yaml:1: column 5 has a no-break space (U+00A0) after the key",
            ),
            ("a: 1\nrto\u{200b}: 30s\n", "a.yaml:2: column 4 has an invisible character (U+200B) in the key"),
            (
                "db:\n\u{3000}image: redis\n",
                "a.yaml:2: column 1 has a typographic space (U+3000) in the indentation",
            ),
            ("ports:\n  -\u{a0}80\n", "a.yaml:2: column 4 has a no-break space (U+00A0) in the indentation"),
        ] {
            let error = error(text).unwrap_or_default();
            assert!(error.starts_with(expected), "{text:?}: {error}");
        }
    }

    #[test]
    fn values_blocks_and_comments_may_have_them() {
        let text = "a: 10\u{a0}kg # b:\u{a0}c\nd: |\n  e:\u{a0}f\n  \u{a0}g\nh: 'i:\u{a0}j'\n\"k\u{a0}\": [l\u{a0}m]\n";
        assert_eq!(error(text), None);
    }
}
