//! Splits the files of systemd into assignments and words, and reads their values, as `systemd.syntax(7)` describes.

use super::{Line, Privilege, Status};
use crate::signals::signal_number;
use std::collections::BTreeMap;
use std::time::Duration;

pub struct Assignment {
    pub section: String,
    pub key: String,
    pub value: String,
    /// The first line is 1.
    pub line: usize,
}

fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.trim_start_matches('\u{feff}').lines()
}

/// A line without an equals sign has an empty value.
pub fn assignments(text: &str) -> Vec<Assignment> {
    let mut all = Vec::new();
    let mut section = "";
    let mut begun: Option<(usize, String)> = None;
    // The empty line ends a continuation in the last one.
    for (text, number) in lines(text).chain([""]).zip(1..) {
        if text.trim_start().starts_with(['#', ';']) {
            continue;
        }
        let (line, earlier) = begun.take().unwrap_or((number, String::new()));
        if (text.len() - text.trim_end_matches('\\').len()) % 2 == 1 {
            begun = Some((line, format!("{earlier}{} ", &text[..text.len() - 1])));
        } else if let Some(name) = text.trim().strip_prefix('[').and_then(|it| it.strip_suffix(']'))
            && earlier.is_empty()
        {
            section = name;
        } else if let whole = earlier + text
            && !whole.trim().is_empty()
        {
            let (key, value) = whole.split_once('=').unwrap_or((&whole, ""));
            let [section, key, value] = [section, key, value].map(|it| it.trim().to_owned());
            all.push(Assignment { section, key, value, line });
        }
    }
    all
}

/// Returns the words of a value, each with whether it had neither quotes nor escapes. An open quote gives `None`.
fn marked_words(text: &str) -> Option<Vec<(String, bool)>> {
    let mut all = Vec::new();
    let mut word: Option<(String, bool)> = None;
    let mut quote = None;
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        if quote.is_none() && letter.is_whitespace() {
            all.extend(word.take());
            continue;
        }
        let (text, is_plain) = word.get_or_insert((String::new(), true));
        *is_plain &= !matches!(letter, '"' | '\'' | '\\');
        match letter {
            '"' | '\'' if quote.is_none_or(|open| open == letter) => quote = quote.xor(Some(letter)),
            '\\' => text.push_str(&unescaped(&mut letters)),
            _ => text.push(letter),
        }
    }
    all.extend(word);
    quote.is_none().then_some(all)
}

/// Reads what follows a backslash. An unknown sequence stays as it is.
fn unescaped(letters: &mut std::str::Chars<'_>) -> String {
    let rest = letters.as_str();
    let code = |digits: Option<&str>, radix| u8::from_str_radix(digits?, radix).ok();
    let number = rest.strip_prefix('x').map_or_else(|| code(rest.get(..3), 8), |it| code(it.get(..2), 16));
    if let Some(number) = number {
        letters.nth(2);
        return char::from(number).into();
    }
    match letters.next() {
        Some('n') => "\n".into(),
        Some('r') => "\r".into(),
        Some('t') => "\t".into(),
        Some('s') => " ".into(),
        Some(same @ ('\\' | '"' | '\'')) => same.into(),
        other => String::from_iter(['\\'].into_iter().chain(other)),
    }
}

/// Returns the words of a value without their quotes and escapes, unless a quote stays open.
pub fn words(text: &str) -> Option<Vec<String>> {
    Some(marked_words(text)?.into_iter().map(|(word, _)| word).collect())
}

/// Reads the commands of an `Exec` directive. `resolve` replaces the specifiers in a word.
pub(super) fn command_lines(text: &str, resolve: &dyn Fn(&str) -> Option<String>) -> Option<Vec<Line>> {
    let line = |words: &[(String, bool)]| {
        let word = |(word, _): &(String, bool)| resolve(if word == "\\;" { ";" } else { word });
        let mut words = words.iter().map(word).collect::<Option<Vec<_>>>()?;
        let first = words.remove(0);
        let program = first.trim_start_matches(['@', '-', ':', '+', '!']);
        let prefix = &first[..first.len() - program.len()];
        if !prefix.contains('@') {
            words.insert(0, program.to_owned());
        }
        let privilege = match prefix.matches('!').count() {
            _ if prefix.contains('+') => Privilege::Full,
            1 => Privilege::Root,
            _ => Privilege::None,
        };
        let is_valid = !words.is_empty() && (program.starts_with('/') || !program.contains(['/', '$']));
        is_valid.then(|| Line {
            program: program.to_owned(),
            words,
            may_fail: prefix.contains('-'),
            is_literal: prefix.contains(':'),
            privilege,
        })
    };
    let all = marked_words(text)?;
    all.split(|(word, is_plain)| *is_plain && word == ";").filter(|it| !it.is_empty()).map(line).collect()
}

/// `$NAME` counts only as a whole word, and gives any number of words. `${NAME}` counts anywhere.
pub(super) fn expanded(word: &str, variables: &BTreeMap<String, String>) -> Vec<String> {
    let value = |name: &str| variables.get(name).map_or("", String::as_str);
    if let Some(name) = word.strip_prefix('$').filter(|it| !it.starts_with(['{', '$'])) {
        return words(value(name)).unwrap_or_default();
    }
    let mut text = String::new();
    let mut rest = word;
    while let Some((before, after)) = rest.split_once('$') {
        text += before;
        let named =
            after.strip_prefix('{').and_then(|it| it.split_once('}')).filter(|(name, _)| !name.contains(':'));
        text += named.map_or("$", |(name, _)| value(name));
        rest = named.map_or(after.strip_prefix('$').unwrap_or(after), |(_, rest)| rest);
    }
    vec![text + rest]
}

/// Reads an `EnvironmentFile`. As in systemd, a line with `export` sets nothing, and `#` begins a comment only before a name.
pub fn environment_file(text: &str) -> BTreeMap<String, String> {
    let text = Vec::from_iter(lines(text)).join("\n");
    let mut variables = BTreeMap::new();
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let end = rest.find('\n').unwrap_or(rest.len());
        let Some(at) = rest[..end].find('=').filter(|at| !rest[..*at].starts_with(['#', ';'])) else {
            rest = rest[end..].trim_start();
            continue;
        };
        let name = rest[..at].trim_end();
        let mut letters = rest[at + 1..].chars();
        let value = value_of_variable(&mut letters);
        if !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_') {
            variables.insert(name.to_owned(), value);
        }
        rest = letters.as_str().trim_start();
    }
    variables
}

/// Quotes count only before the first letter that has none.
fn value_of_variable(letters: &mut std::str::Chars<'_>) -> String {
    let mut quoted = String::new();
    let mut plain = String::new();
    let mut quote = None;
    while let Some(letter) = letters.next() {
        match (letter, quote) {
            ('\n', None) => break,
            ('"' | '\'', None) if plain.is_empty() => quote = Some(letter),
            (' ' | '\t', None) if plain.is_empty() => {}
            (_, Some(open)) if letter == open => quote = None,
            ('\\', None) => plain.extend(letters.next().filter(|it| *it != '\n')),
            ('\\', Some('"')) => match letters.next() {
                Some('\n') | None => {}
                Some(same @ ('"' | '\\' | '`' | '$')) => quoted.push(same),
                Some(other) => quoted.extend(['\\', other]),
            },
            (_, Some(_)) => quoted.push(letter),
            (_, None) => plain.push(letter),
        }
    }
    quoted + plain.trim_end()
}

pub(super) fn switch(text: &str) -> Option<bool> {
    match &*text.to_ascii_lowercase() {
        "1" | "yes" | "y" | "true" | "t" | "on" => Some(true),
        "0" | "no" | "n" | "false" | "f" | "off" => Some(false),
        _ => None,
    }
}

/// Reads a span such as `1min 30s`. A number alone means seconds.
pub(super) fn span(text: &str) -> Option<Duration> {
    let is_digit = |letter: char| letter.is_ascii_digit() || letter == '.';
    if text == "infinity" {
        return Some(Duration::MAX);
    }
    let mut seconds = None;
    let mut rest = text;
    while !rest.is_empty() {
        let (number, after) = rest.split_at(rest.find(|it| !is_digit(it)).unwrap_or(rest.len()));
        let (unit, after) = after.split_at(after.find(is_digit).unwrap_or(after.len()));
        let factor = match unit.trim() {
            "us" | "usec" => 1e-6,
            "ms" | "msec" => 1e-3,
            "" | "s" | "sec" | "second" | "seconds" => 1.0,
            "m" | "min" | "minute" | "minutes" => 60.0,
            "h" | "hr" | "hour" | "hours" => 3_600.0,
            "d" | "day" | "days" => 86_400.0,
            "w" | "week" | "weeks" => 604_800.0,
            _ => return None,
        };
        *seconds.get_or_insert(0.0) += number.parse::<f64>().ok()? * factor;
        rest = after;
    }
    Duration::try_from_secs_f64(seconds?).ok()
}

/// Reads a timeout, which both 0 and `infinity` switch off.
pub(super) fn timeout(text: &str) -> Option<Option<Duration>> {
    span(text).map(|time| Some(time).filter(|it| ![Duration::ZERO, Duration::MAX].contains(it)))
}

pub(super) fn bytes(text: &str) -> Option<u64> {
    let number = text.trim_end_matches(['K', 'M', 'G', 'T']);
    let power = ["", "K", "M", "G", "T"].iter().position(|unit| *unit == &text[number.len()..])?;
    Some((number.parse::<f64>().ok()? * (1_u64 << (10 * power)) as f64) as u64)
}

pub(super) fn status(word: &str) -> Option<Status> {
    let code = match word {
        "SUCCESS" => Some(0),
        "FAILURE" => Some(1),
        "TEMPFAIL" => Some(75),
        "CONFIG" => Some(78),
        _ => word.parse().ok(),
    };
    code.map(Status::Code).or_else(|| signal_number(word).map(Status::Signal))
}
