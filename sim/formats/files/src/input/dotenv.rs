//! `.env` files as Compose reads them. The dotenv crates differ from Compose in comments, escapes and defaults.

use super::interpolation::Interpolation;
use crate::input::error::Error;
use crate::input::{Entry, Ledger, Place};
use crate::secrets::{is_secret_name, remember_private_file};
use std::collections::BTreeMap;
use std::path::Path;

/// A variable with the place where it is set.
#[derive(Clone, Debug)]
pub struct Variable {
    pub value: String,
    /// `None` for a variable that the image or the environment sets.
    pub entry: Option<Entry>,
}

pub type Variables = BTreeMap<String, Variable>;

/// Sets a variable, and accounts for the value that it replaces.
pub fn set(variables: &mut Variables, name: &str, value: String, entry: Option<Entry>) {
    if let Some(entry) = &entry {
        entry.ledger().secrets().learn_pair(name, &value);
    }
    let earlier = variables.insert(name.to_owned(), Variable { value, entry });
    earlier
        .and_then(|earlier| earlier.entry)
        .into_iter()
        .for_each(|entry| entry.ignore(super::yaml::OVERRIDDEN));
}

/// Adds the variables of a file. `outer` looks up those of the environment, which take precedence inside `${..}`.
pub fn parse(
    ledger: &Ledger,
    text: &str,
    file: &Place,
    outer: &dyn Fn(&str) -> Option<String>,
    variables: &mut Variables,
) -> Result<(), Error> {
    remember_private_file(Path::new(&*file.file));
    let mut rest = text;
    let mut line = 1;
    while !rest.is_empty() {
        let place = file.at(line);
        let first = rest.split('\n').next().unwrap_or(rest);
        let statement = first.trim_start();
        let mut length = first.len();
        if !statement.is_empty() && !statement.starts_with('#') {
            let statement = statement
                .strip_prefix("export")
                .filter(|rest| rest.starts_with([' ', '\t']))
                .unwrap_or(statement);
            let (name, value) = statement
                .split_once(['=', ':'])
                .map_or((statement, None), |(name, value)| (name, Some(value)));
            let name = name.trim();
            if name.is_empty() || !name.chars().all(|c| c.is_alphanumeric() || "_.-[]".contains(c)) {
                return Err(place
                    .error("this line is not of the form NAME=value", "correct it; Compose refuses it too"));
            }
            let lookup = |used: &str| {
                let found = outer(used).or_else(|| Some(variables.get(used)?.value.clone()));
                // A dollar sign in a secret turns its rest into the name of a variable, which a warning would show.
                let is_accident = is_secret_name(name) || used.contains(char::is_lowercase);
                if found.is_none() && is_accident && first.contains(&format!("${used}")) {
                    ledger.secrets().learn(used);
                }
                found
            };
            let value = match value {
                Some(value) => {
                    let start = first.len() - value.trim_start().len();
                    let (value, used) = parse_value(
                        &rest[start..],
                        &Interpolation { ledger, place: &place, lookup: &lookup },
                    )?;
                    length = start + used;
                    Some(value)
                }
                None => outer(name),
            };
            if let Some(value) = value {
                ledger.secrets().learn_private(&value);
                set(variables, name, value, Some(ledger.add(place, name)?));
            }
        }
        let length = length + usize::from(rest[length..].starts_with('\n'));
        line += rest[..length].matches('\n').count();
        rest = &rest[length..];
    }
    Ok(())
}

/// Adds the variables of a file with `format: raw`, in which quotes, dollar signs and comments are a part of the value.
pub fn parse_raw(
    ledger: &Ledger,
    text: &str,
    file: &Place,
    outer: &dyn Fn(&str) -> Option<String>,
    variables: &mut Variables,
) -> Result<(), Error> {
    remember_private_file(Path::new(&*file.file));
    let lines = (1..).zip(text.lines().map(str::trim_start));
    for (number, line) in lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#')) {
        let (name, value) = line.split_once('=').map_or((line, None), |(name, value)| (name, Some(value)));
        if name.is_empty() || name.contains([' ', '\t']) {
            let help = "correct it; Compose refuses it too";
            return Err(file.at(number).error("this line is not of the form NAME=value", help));
        }
        if let Some(value) = value.map(str::to_owned).or_else(|| outer(name)) {
            ledger.secrets().learn_private(&value);
            set(variables, name, value, Some(ledger.add(file.at(number), name)?));
        }
    }
    Ok(())
}

/// Parses the value with which a text begins, and returns it with the number of bytes that it takes.
fn parse_value(text: &str, interpolation: &Interpolation<'_>) -> Result<(String, usize), Error> {
    let Some(quote) = text.chars().next().filter(|first| ['"', '\''].contains(first)) else {
        let line = text.split('\n').next().unwrap_or(text);
        return Ok((interpolation.apply(line.split(" #").next().unwrap_or(line).trim_end())?, line.len()));
    };
    let mut value = String::new();
    let mut chars = text.char_indices().skip(1);
    while let Some((at, c)) = chars.next() {
        match c {
            _ if c == quote => {
                return Ok((if quote == '"' { interpolation.apply(&value)? } else { value }, at + 1));
            }
            '\\' => match (chars.next().map_or('\\', |(_, next)| next), quote) {
                (next, _) if next == quote => value.push(next),
                ('a', '"') => value.push('\x07'),
                ('b', '"') => value.push('\x08'),
                ('f', '"') => value.push('\x0c'),
                ('v', '"') => value.push('\x0b'),
                ('0', '"') => {
                    // Only three octal digits make a character. Otherwise Compose drops the zero.
                    let digits = text.get(at + 2..at + 5).filter(|digits| !digits.starts_with('+'));
                    match digits.and_then(|digits| u8::from_str_radix(digits, 8).ok()) {
                        Some(code) => value.extend(chars.nth(2).map(|_| char::from(code))),
                        None => value.push('\\'),
                    }
                }
                ('n', '"') => value.push('\n'),
                ('r', '"') => value.push('\r'),
                ('t', '"') => value.push('\t'),
                ('\\', '"') => value.push('\\'),
                ('$', '"') => value.push_str("$$"),
                (next, _) => value.extend(['\\', next]),
            },
            _ => value.push(c),
        }
    }
    Err(interpolation.place.error("a quote is not closed", "close it; Compose refuses this file too"))
}
