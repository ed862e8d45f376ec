//! Decides which values of a private source are secrets. Such a source, as `.env` is, also holds settings and names.

use crate::secrets::places::offset_in;
use crate::secrets::values::{LENGTH_DISTINCT, is_switch};
use std::collections::BTreeSet;

/// Any value of this length is long.
const LONG: usize = 12;

/// The length of `serialization`. Few words of a format are longer.
const WORD_MAX: usize = 13;

const UNITS: [&str; 11] = ["", "ms", "s", "m", "h", "d", "k", "kb", "mb", "g", "gb"];

/// Whether a value of a private source is a secret: it has 12 bytes, or 8 that mix letters and digits. Numbers with a unit,
/// addresses, single settings and lists of options are none.
pub fn is_long(value: &str) -> bool {
    let is_mixed = value.contains(|c: char| c.is_ascii_digit())
        && value.contains(char::is_alphabetic)
        && !value.contains(' ')
        && !is_like_word(value);
    let length_min = if is_mixed { LENGTH_DISTINCT } else { LONG };
    value.len() >= length_min && !is_setting(value)
}

/// Returns the secrets in a private value. A program may print a single line of it, or only the token of a URL.
pub(crate) fn secrets_in(value: &str) -> Vec<&str> {
    let has_lines = value.trim().contains('\n');
    let mut found = Vec::new();
    for line in value.lines().map(str::trim) {
        let is_long_enough = has_lines && line.len() >= LENGTH_DISTINCT && !is_setting(line);
        found.extend((is_long(line) || is_long_enough).then_some(line));
        found.extend(words(line).filter(|word| is_long(word) && !is_like_word(word) && !is_key(line, word)));
    }
    found
}

/// Whether one of the deployment's names, images and paths shows a value, or the value is an address or a path made of them.
pub(crate) fn is_public(value: &str, public: &BTreeSet<String>) -> bool {
    let value = value.to_ascii_lowercase();
    let is_shown = |text: &str| public.iter().any(|own| own.contains(text));
    let is_host = |word: &str| public.contains(word) || word == "localhost";
    let is_below = |path: &String| path.len() > 1 && path.starts_with('/') && value.starts_with(path);
    let is_plain = |word: &str| {
        word.len() <= 3 || is_number(word) || word.len() < LONG && word.chars().all(char::is_alphabetic)
    };
    let is_place = value.contains([':', '/'])
        && !value.contains([' ', '@', '?', '='])
        && (words(&value).any(is_host) || public.iter().any(is_below));
    is_shown(&value) || is_place && words(&value).all(|word| is_plain(word) || is_shown(word))
}

/// Whether a secret cannot occur in a file of results as a key, a keyword, a number or markup.
pub(crate) fn is_unmistakable(secret: &str) -> bool {
    secret.len() >= LENGTH_DISTINCT
        && !is_like_word(secret)
        && !is_setting(secret)
        && !secret.starts_with(['"', '<', '{', '['])
        && !secret.chars().all(|c| c.is_ascii_digit() || c == '.')
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '-' && c != '_').filter(|word| !word.is_empty())
}

/// Whether a word of a line names an option, as in `down-after-milliseconds 5000` or `"private_key_id": "..."`.
fn is_key(line: &str, word: &str) -> bool {
    let after = line[offset_in(line, word) + word.len()..].trim_start_matches('"');
    let is_name = word.contains(['-', '_']) && !word.contains(|c: char| c.is_ascii_digit());
    word.starts_with("--") || is_name && after.starts_with([' ', '\t', '=', ':'])
}

/// Whether a value is one word or two joined ones, as `failover`, `unless-stopped` and `client-1` are.
fn is_like_word(value: &str) -> bool {
    let is_word = |part: &str| {
        let is_lower = part.chars().skip(1).all(|c| c.is_ascii_lowercase());
        let is_upper = part.chars().all(|c| c.is_ascii_uppercase());
        let is_index = part.len() <= 2 && part.chars().all(|c| c.is_ascii_digit());
        is_index || part.len() <= WORD_MAX && part.starts_with(char::is_alphabetic) && (is_lower || is_upper)
    };
    let parts = Vec::from_iter(value.split(['-', '_', ' ', '.']));
    parts.len() <= 2 && parts.into_iter().all(is_word)
}

/// Whether a value is a list of numbers, a setting such as `appendonly yes`, or a list of options.
fn is_setting(value: &str) -> bool {
    let is_plain = |word: &&str| is_number(word) || is_switch(word);
    match &Vec::from_iter(value.split_whitespace().filter(|word| *word != "="))[..] {
        [first, _, ..] if first.starts_with('-') && !first.starts_with("---") => true,
        [_, only] if is_plain(only) => true,
        all => all.iter().all(is_plain),
    }
}

/// Whether a word is a short number with its unit, a version or an IP address.
fn is_number(word: &str) -> bool {
    let unit = word.trim_start_matches(|c: char| c.is_ascii_digit() || ".:/,".contains(c));
    let digits = &word[..word.len() - unit.len()];
    !digits.is_empty()
        && digits.split(['.', ':', '/', ',']).all(|part| part.len() <= 6)
        && UNITS.iter().any(|own| own.eq_ignore_ascii_case(unit))
}
