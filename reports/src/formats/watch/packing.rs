//! Packs columns of numbers and of texts into short strings, which `script/data.js` unpacks.

use firedrill_checkers::text::is_direction_control;
use serde::Serialize;
use std::collections::BTreeMap;

/// A digit has five bits. The second half of this alphabet says that another digit follows.
const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+-";
/// JavaScript represents a number of this many decimal digits exactly, even with a further one before them.
const DIGITS_MAX: usize = 14;

/// Numbers of variable length, each with its lowest digit first.
#[derive(Default, Serialize)]
pub(super) struct Numbers(String);

impl Numbers {
    pub fn push(&mut self, mut number: u64) {
        while number >= 32 {
            self.0.push(char::from(ALPHABET[32 + (number % 32) as usize]));
            number /= 32;
        }
        self.0.push(char::from(ALPHABET[number as usize]));
    }
}

/// Texts that differ only in their numbers share a template, in which a `0` stands for each number.
#[derive(Default, Serialize)]
pub(super) struct Texts {
    templates: Vec<String>,
    /// The template of each text.
    rows: Numbers,
    /// Each has a 1 before its digits, so that leading zeros survive.
    numbers: Numbers,
    #[serde(skip)]
    positions: BTreeMap<String, usize>,
}

impl Texts {
    /// Adds a text, and returns the position of its template.
    pub fn push(&mut self, text: &str) -> usize {
        let mut template = String::with_capacity(text.len());
        let mut rest = text;
        while let Some(start) = rest.find(|c: char| c.is_ascii_digit()) {
            let digits = rest[start..].bytes().take(DIGITS_MAX).take_while(u8::is_ascii_digit);
            let end = start + digits.clone().count();
            self.numbers.push(digits.fold(1, |number, digit| number * 10 + u64::from(digit - b'0')));
            template += &rest[..start];
            template.push('0');
            rest = &rest[end..];
        }
        template += rest;
        let position = *self.positions.entry(template).or_insert_with_key(|template| {
            self.templates.push(template.clone());
            self.templates.len() - 1
        });
        self.rows.push(position as u64);
        position
    }
}

/// Returns JSON that cannot end its script element, reorder the page's text, or be a command in the log of a CI service.
pub(super) fn embedded(value: &impl Serialize) -> String {
    let json = serde_json::to_string(value).expect("the page's data has only texts as keys");
    json.replace('<', "\\u003c").replace("##", "#\\u0023").replace(is_direction_control, "\u{fffd}")
}

#[cfg(test)]
mod tests {
    #[test]
    fn no_direction_control_reaches_the_script() {
        assert_eq!(super::embedded(&"a\u{202e}b\u{200f}"), "\"a\u{fffd}b\u{fffd}\"");
    }
}
