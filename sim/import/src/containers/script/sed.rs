//! The part of `sed` with which scripts fill in configuration files: `s`, `d`, `p`, `a`, `i` and `c`, with one address.

use crate::redis::conf::TextLine;
use regex_lite::{Regex, RegexBuilder};

/// One edit may add at most this many bytes to a text.
const GROWTH_MAX: usize = 1 << 20;

pub(super) struct Edit {
    address: Address,
    action: Action,
}

enum Address {
    All,
    Line(usize),
    Last,
    Matching(Regex),
}

enum Action {
    Substitute {
        regex: Regex,
        replacement: String,
        is_global: bool,
        prints: bool,
    },
    Delete,
    Print,
    /// `a`, `i` or `c`, with its text.
    Write(char, String),
}

/// Compiles an extended regular expression, unless it is invalid or very large.
pub(super) fn compile(pattern: &str) -> Option<Regex> {
    RegexBuilder::new(pattern).size_limit(1 << 16).build().ok()
}

/// Compiles a regular expression of `sed` or `grep`. In a basic one, `(`, `+` and others are special only behind a backslash.
pub(super) fn posix(pattern: &str, is_extended: bool, ignores_case: bool) -> Option<Regex> {
    let (mut out, mut chars) =
        (String::from(if ignores_case { "(?i)" } else { "" }), pattern.chars().peekable());
    while let Some(c) = chars.next() {
        match c {
            '\\' => match chars.next()? {
                next if "(){}+?|".contains(next) && !is_extended => out.push(next),
                next if "sSwWbnt".contains(next) => out.extend(['\\', next]),
                next => out += &regex_lite::escape(&next.to_string()),
            },
            '[' => {
                // In brackets a backslash is an ordinary character.
                out.push('[');
                let mut open = 1;
                while open > 0 {
                    let next = chars.next()?;
                    let is_class = next == '[' && chars.peek() == Some(&':');
                    open += i32::from(is_class) - i32::from(next == ']');
                    out.extend(
                        ("\\&~".contains(next) || next == '[' && !is_class)
                            .then_some('\\')
                            .into_iter()
                            .chain([next]),
                    );
                }
            }
            '$' if !is_extended && chars.peek().is_some() => out += "\\$",
            _ if "(){}+?|".contains(c) && !is_extended => out.extend(['\\', c]),
            _ => out.push(c),
        }
    }
    compile(&out)
}

/// Parses a script. `None` means that it uses something else.
pub(super) fn parse(mut script: &str, is_extended: bool) -> Option<Vec<Edit>> {
    let mut edits = Vec::new();
    loop {
        script = script.trim_start_matches([' ', ';', '\n']);
        let digits = script.find(|c: char| !c.is_ascii_digit()).unwrap_or(script.len());
        let address = match script.chars().next() {
            None => return Some(edits),
            Some('$') => (Address::Last, &script[1..]),
            Some('/') => until(&script[1..], '/').and_then(|(pattern, rest)| {
                Some((Address::Matching(posix(&pattern, is_extended, false)?), rest))
            })?,
            _ if digits > 0 => (Address::Line(script[..digits].parse().ok()?), &script[digits..]),
            _ => (Address::All, script),
        };
        let mut chars = address.1.trim_start().chars();
        let (action, rest) = match chars.next()? {
            'd' => (Action::Delete, chars.as_str()),
            'p' => (Action::Print, chars.as_str()),
            kind @ ('a' | 'i' | 'c') => (
                Action::Write(
                    kind,
                    chars.as_str().trim_start_matches(['\\', ' ', '\n']).replace("\\n", "\n"),
                ),
                "",
            ),
            's' => {
                let delimiter = chars.next()?;
                let (pattern, rest) = until(chars.as_str(), delimiter)?;
                let (replacement, rest) = until(rest, delimiter)?;
                let (flags, rest) = rest.split_at(rest.find(|c| !"gpiI".contains(c)).unwrap_or(rest.len()));
                let regex = posix(&pattern, is_extended, flags.contains(['i', 'I']))?;
                (
                    Action::Substitute {
                        regex,
                        replacement: template(&replacement),
                        is_global: flags.contains('g'),
                        prints: flags.contains('p'),
                    },
                    rest,
                )
            }
            _ => return None,
        };
        edits.push(Edit { address: address.0, action });
        script = rest;
    }
}

/// Splits at the first delimiter that has no backslash before it.
fn until(text: &str, delimiter: char) -> Option<(String, &str)> {
    let (mut out, mut chars, mut is_in_brackets) = (String::new(), text.chars(), false);
    loop {
        match chars.next()? {
            c if c == delimiter && !is_in_brackets => return Some((out, chars.as_str())),
            '\\' if !is_in_brackets => out.extend(['\\', chars.next()?]),
            c => {
                is_in_brackets =
                    if is_in_brackets { c != ']' } else { c == '[' && chars.as_str().contains(']') };
                out.push(c);
            }
        }
    }
}

/// Converts a replacement to the syntax of the regex crate.
fn template(replacement: &str) -> String {
    let (mut out, mut chars) = (String::new(), replacement.chars());
    while let Some(c) = chars.next() {
        match (c, if c == '\\' { chars.next() } else { None }) {
            ('&', _) => out += "${0}",
            (_, Some(digit @ '0'..='9')) => out += &format!("${{{digit}}}"),
            (_, Some('n')) => out.push('\n'),
            ('$', _) | (_, Some('$')) => out += "$$",
            (_, escaped) => out.push(escaped.unwrap_or(c)),
        }
    }
    out
}

/// Applies edits to lines. `None` means that the text grows too much.
pub(super) fn apply(edits: &[Edit], lines: Vec<TextLine>, is_quiet: bool) -> Option<Vec<TextLine>> {
    let (mut out, count, mut growth) = (Vec::new(), lines.len(), 0);
    for (at, mut line) in lines.into_iter().enumerate() {
        let (mut is_kept, mut after) = (!is_quiet, Vec::new());
        for Edit { address, action } in edits {
            let applies = match address {
                Address::All => true,
                Address::Line(number) => *number == at + 1,
                Address::Last => at + 1 == count,
                Address::Matching(regex) => regex.is_match(&line.text),
            };
            growth += 1;
            match action {
                _ if growth > GROWTH_MAX => return None,
                _ if !applies => {}
                Action::Substitute { regex, replacement, is_global, prints } => {
                    let found = regex.find_iter(&line.text).count();
                    growth += found * replacement.len() + replacement.matches('$').count() * line.text.len();
                    if found > 0 && growth <= GROWTH_MAX {
                        line.text =
                            regex.replacen(&line.text, usize::from(!is_global), replacement).into_owned();
                        out.extend(prints.then(|| line.clone()));
                    }
                }
                Action::Print => {
                    growth += line.text.len();
                    out.push(line.clone());
                }
                Action::Delete => {
                    is_kept = false;
                    break;
                }
                Action::Write(kind, text) => {
                    growth += text.len();
                    is_kept &= *kind != 'c';
                    if *kind == 'i' { &mut out } else { &mut after }
                        .push(TextLine { text: text.clone(), ..line.clone() });
                }
            }
        }
        out.extend(is_kept.then_some(line).into_iter().chain(after));
    }
    (growth <= GROWTH_MAX).then_some(out)
}
