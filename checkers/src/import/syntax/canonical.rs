//! Gives equal values one canonical spelling. For example, `[1 2]`, `[1,2]` and `(1 2N)` are equal, and the
//! order within sets and maps does not matter.

use super::scan::{Cursor, Raw, elements};
use firedrill_contract::terms::CompactSort;

/// The value in this spelling.
pub(crate) fn canonical(raw: Raw<'_>) -> Vec<u8> {
    match raw {
        Raw::Nil => b"nil".to_vec(),
        Raw::Int(value) => value.to_string().into_bytes(),
        Raw::Text(text) => [b"\"", &*unescaped(text), b"\""].concat(),
        Raw::Vector(vector) => {
            [b"[", &*elements(vector).map(canonical).collect::<Vec<_>>().join(&b' '), b"]"].concat()
        }
        Raw::Word([b'{', inside @ .., b'}']) => in_order(b"{", pairs(inside)),
        Raw::Word([b'#', b'{', inside @ .., b'}']) => {
            let mut members = all(inside);
            members.compact_sort();
            members.dedup();
            in_order(b"#{", members)
        }
        Raw::Word([b'#', tagged @ ..]) => tag(tagged),
        Raw::Word(word) => number(word).unwrap_or_else(|| word.to_vec()),
    }
}

fn in_order(opening: &[u8], mut members: Vec<Vec<u8>>) -> Vec<u8> {
    members.compact_sort();
    [opening, &members.join(&b' '), b"}"].concat()
}

fn all(inside: &[u8]) -> Vec<Vec<u8>> {
    let bracketed = [b"[", inside, b"]"].concat();
    elements(&bracketed).map(canonical).collect()
}

/// The entries of a map. A colon between name and value is that of JSON.
fn pairs(inside: &[u8]) -> Vec<Vec<u8>> {
    let mut cursor = Cursor::new(inside);
    let mut entries = Vec::new();
    loop {
        if cursor.past_discarded().is_err() || cursor.is_done() {
            return entries;
        }
        let Ok(name) = cursor.value() else { return entries };
        cursor.blanks();
        if matches!(name, Raw::Text(_)) && cursor.peek() == b':' {
            cursor.at += 1;
        }
        let Ok(value) = cursor.value() else { return entries };
        entries.push([canonical(name), canonical(value)].join(&b' '));
    }
}

/// A tag and its value.
fn tag(tagged: &[u8]) -> Vec<u8> {
    let mut cursor = Cursor::new(tagged);
    let name = cursor.word();
    cursor.blanks();
    let value =
        if cursor.is_done() { Vec::new() } else { cursor.value().map_or_else(|_| Vec::new(), canonical) };
    [b"#", name, b" ", &value].concat()
}

/// A string without its escapes, so that a character is the same however it is written. What is no escape of JSON
/// stays as it is.
#[cold]
pub(crate) fn unescaped(text: &[u8]) -> Vec<u8> {
    if !text.contains(&b'\\') {
        return text.to_vec();
    }
    let quoted = [b"\"", text, b"\""].concat();
    serde_json::from_slice::<String>(&quoted).map_or_else(|_| text.to_vec(), String::into_bytes)
}

/// Floats below this have all digits of a whole number.
const LONGEST_WHOLE: f64 = 1e15;

/// A number that is no small integer: 1.5 and 1.50 are one value, as are 5, 5.0 and EDN's `5N`. Longer ones than a float can
/// tell apart, and what only begins like a number, have no other spelling.
pub(crate) fn number(word: &[u8]) -> Option<Vec<u8>> {
    if !matches!(word, [b'0'..=b'9', ..] | [b'-' | b'+', b'0'..=b'9', ..]) {
        return None;
    }
    if let [integer @ .., b'N'] = word
        && let Ok(Raw::Int(value)) = Cursor::new(integer).value()
    {
        return Some(value.to_string().into_bytes());
    }
    let word = word.strip_suffix(b"M").unwrap_or(word);
    let digits = word.iter().filter(|b| b.is_ascii_digit()).count();
    if digits > 15 {
        return None;
    }
    let number = std::str::from_utf8(word).ok()?.parse::<f64>().ok()?;
    // JSON has one kind of number, and some writers give whole ones a point.
    let is_whole = number.fract() == 0.0 && number.abs() < LONGEST_WHOLE;
    let text = if is_whole { (number as i64).to_string() } else { format!("{number:?}") };
    number.is_finite().then(|| text.into_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_values_have_one_spelling_and_others_do_not() {
        let spelling = |text: &str| {
            String::from_utf8(canonical(Cursor::new(text.as_bytes()).value().expect("a value")))
                .expect("UTF-8")
        };
        for (one, other) in [
            ("[1 2]", "(1, 2N)"),
            ("[1,2]", "[ 1 #_9 2 ]"),
            ("#{1 2 3}", "#{3 2 1}"),
            ("{:a 1, :b [2]}", "{:b (2) :a 1}"),
            (r#"{"a": 1, "b": 2}"#, r#"{"b":2,"a":1}"#),
            ("[1.50]", "[1.5M]"),
            ("[5.0 -2.0]", "[5 -2]"),
            ("#inst \"2026\"", "#inst  \"2026\""),
            (r#"["A"]"#, r#"["\u0041"]"#),
        ] {
            assert_eq!(spelling(one), spelling(other));
        }
        for (one, other) in [("[1 2]", "[2 1]"), ("[1]", "#{1}"), ("[\"1\"]", "[1]"), ("[[1] 2]", "[[1 2]]")]
        {
            assert_ne!(spelling(one), spelling(other));
        }
    }
}
