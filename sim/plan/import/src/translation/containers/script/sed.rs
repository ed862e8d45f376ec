//! The part of GNU's `sed` with which scripts fill in configuration files: `s`, `d`, `p`, `a`, `i` and `c`, with one address.

use super::patterns::{Posix, Syntax};
use crate::translation::containers::files::Text;
use crate::translation::redis::conf::TextLine;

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
    Matching(Posix),
}

enum Action {
    Substitute {
        pattern: Posix,
        replacement: String,
        is_global: bool,
        prints: bool,
    },
    Delete,
    Print,
    /// `a`, `i` or `c`, with its text.
    Write(char, String),
}

/// Parses a script. `None` means that it is invalid, or uses something else.
pub(super) fn parse(mut script: &str, is_extended: bool) -> Option<Vec<Edit>> {
    let mut edits = Vec::new();
    // An empty expression stands for the last one that was used.
    let compile = |pattern: &str, ignores_case| {
        Posix::new(pattern, Syntax { is_extended, ignores_case, has_control_escapes: true })
            .filter(|_| !pattern.is_empty())
    };
    loop {
        script = script.trim_start_matches([' ', '\t', ';', '\n']);
        let digits = script.find(|c: char| !c.is_ascii_digit()).unwrap_or(script.len());
        let (address, rest) = match script.chars().next() {
            None => return Some(edits),
            Some('$') => (Address::Last, &script[1..]),
            Some('/') => {
                let (pattern, rest) = until(&script[1..], '/', true)?;
                (Address::Matching(compile(&pattern, false)?), rest)
            }
            _ if digits > 0 => {
                (Address::Line(script[..digits].parse().ok().filter(|line| *line > 0)?), &script[digits..])
            }
            _ => (Address::All, script),
        };
        let mut chars = rest.trim_start_matches([' ', '\t']).chars();
        let (action, rest) = match chars.next()? {
            'd' => (Action::Delete, chars.as_str()),
            'p' => (Action::Print, chars.as_str()),
            kind @ ('a' | 'i' | 'c') => {
                written(chars.as_str()).map(|(text, rest)| (Action::Write(kind, text), rest))?
            }
            's' => {
                let delimiter = chars.next().filter(|c| !c.is_alphanumeric() && !"\\\n".contains(*c))?;
                let (pattern, rest) = until(chars.as_str(), delimiter, true)?;
                let (replacement, rest) = until(rest, delimiter, false)?;
                let (flags, rest) = rest.split_at(rest.find(|c| !"gpiI".contains(c)).unwrap_or(rest.len()));
                if flags.matches('g').count() > 1 || flags.matches('p').count() > 1 {
                    return None;
                }
                let pattern = compile(&pattern, flags.contains(['i', 'I']))?;
                let replacement = template(&replacement, pattern.regex.captures_len())?;
                (
                    Action::Substitute {
                        pattern,
                        replacement,
                        is_global: flags.contains('g'),
                        prints: flags.contains('p'),
                    },
                    rest,
                )
            }
            _ => return None,
        };
        edits.push(Edit { address, action });
        script = Some(rest.trim_start_matches([' ', '\t']))
            .filter(|rest| rest.is_empty() || rest.starts_with([';', '\n']))?;
    }
}

/// Splits at the first delimiter that has no backslash before it, and that is not in the brackets of a pattern.
fn until(text: &str, delimiter: char, is_pattern: bool) -> Option<(String, &str)> {
    let (mut out, mut chars) = (String::new(), text.chars());
    loop {
        match chars.next()? {
            '\n' => return None,
            c if c == delimiter => return Some((out, chars.as_str())),
            '\\' => match chars.next()? {
                c if c != delimiter || c == '&' && !is_pattern => out.extend(['\\', c]),
                // Releases differ in whether such a delimiter keeps its special meaning.
                c if is_pattern && "|+?(){}.*[]^$".contains(c) => return None,
                c => out.push(c),
            },
            '[' if is_pattern => {
                let rest = chars.as_str();
                let mut end = usize::from(rest.starts_with('^'));
                end += usize::from(rest[end..].starts_with(']'));
                while !rest[end..].starts_with(']') {
                    let tail = &rest[end..];
                    end += if tail.starts_with("[:") {
                        tail.find(":]")? + 2
                    } else {
                        tail.chars().next()?.len_utf8()
                    };
                }
                out.push('[');
                out += Some(&rest[..=end]).filter(|members| !members.contains('\n'))?;
                chars = rest[end + 1..].chars();
            }
            c => out.push(c),
        }
    }
}

/// Parses the text of `a`, `i` or `c`, which ends with its line.
fn written(script: &str) -> Option<(String, &str)> {
    let script = script.trim_start_matches([' ', '\t']);
    let start = script.strip_prefix('\\').map_or(script, |rest| rest.strip_prefix('\n').unwrap_or(rest));
    let (mut text, mut chars) = (String::new(), start.chars());
    if start.starts_with('\\') {
        return None;
    }
    loop {
        let rest = chars.as_str();
        match chars.next() {
            None | Some('\n') => return (!text.is_empty()).then_some((text, rest)),
            Some('\\') => text.push(unescaped(chars.next()?)?),
            Some(c) => text.push(c),
        }
    }
}

/// Returns what a character means behind a backslash. Other letters, such as `\U`, are not implemented.
fn unescaped(c: char) -> Option<char> {
    match c {
        'n' => Some('\n'),
        'r' => Some('\r'),
        't' => Some('\t'),
        _ => Some(c).filter(|c| !c.is_alphanumeric()),
    }
}

/// Converts a replacement to the syntax of the regex crate. `groups` includes the whole match.
fn template(replacement: &str, groups: usize) -> Option<String> {
    let (mut out, mut chars) = (String::new(), replacement.chars());
    while let Some(c) = chars.next() {
        match (c, if c == '\\' { chars.next() } else { None }) {
            ('&', _) => out += "${0}",
            (_, Some(digit @ '0'..='9')) => {
                out += &format!("${{{}}}", digit.to_digit(10).filter(|group| (*group as usize) < groups)?)
            }
            ('$', _) | (_, Some('$')) => out += "$$",
            (_, Some(escaped)) => out.push(unescaped(escaped)?),
            (_, None) => out.push(c),
        }
    }
    Some(out)
}

/// Applies edits to a text. `None` means that the result is not certain, or that the text grows too much.
pub(super) fn apply(edits: &[Edit], text: &Text, is_quiet: bool) -> Option<Text> {
    if text.is_conditional() && edits.iter().any(|edit| matches!(edit.address, Address::Line(_))) {
        return None;
    }
    let lines = text.lines();
    let (mut out, count, mut growth) = (Vec::new(), lines.len(), 0);
    // Whether the output ends with the last line of the input, which keeps its lack of a line feed.
    let mut ends_with_last = false;
    for (at, mut line) in lines.into_iter().enumerate() {
        let (mut is_kept, mut after, is_last) = (!is_quiet, Vec::new(), at + 1 == count);
        for Edit { address, action } in edits {
            let applies = match address {
                Address::All => true,
                Address::Line(number) => *number == at + 1,
                Address::Last => is_last,
                Address::Matching(pattern) => pattern.regex.is_match(&line.text),
            };
            growth += 1;
            match action {
                _ if growth > GROWTH_MAX => return None,
                _ if !applies => {}
                Action::Substitute { pattern, replacement, is_global, prints } => {
                    let mut found = 0;
                    for groups in
                        pattern.regex.captures_iter(&line.text).take(if *is_global { usize::MAX } else { 1 })
                    {
                        found += 1;
                        growth += replacement.len()
                            + replacement.matches('$').count() * groups[0].len()
                            + pattern.cost(&line.text);
                        if growth > GROWTH_MAX || !pattern.is_longest(&line.text, &groups) {
                            return None;
                        }
                    }
                    if found > 0 {
                        line.text = pattern.regex.replacen(&line.text, found, replacement).into_owned();
                        out.extend(prints.then(|| line.clone()));
                        ends_with_last |= *prints && is_last;
                    }
                }
                Action::Print => {
                    growth += line.text.len();
                    out.push(line.clone());
                    ends_with_last = is_last;
                }
                Action::Delete => {
                    is_kept = false;
                    break;
                }
                Action::Write(kind, text) => {
                    growth += text.len();
                    if *kind == 'a' { &mut after } else { &mut out }
                        .push(TextLine { text: text.clone(), ..line.clone() });
                    ends_with_last &= *kind == 'a';
                    if *kind == 'c' {
                        is_kept = false;
                        break;
                    }
                }
            }
        }
        ends_with_last = (ends_with_last || is_kept && is_last) && after.is_empty();
        out.extend(is_kept.then_some(line).into_iter().chain(after));
    }
    let out = text.with_lines(out);
    (growth <= GROWTH_MAX)
        .then(|| if ends_with_last && text.is_unterminated() { out.unterminated() } else { out })
}
