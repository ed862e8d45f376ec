//! Translates the patterns of the shell and the regular expressions of POSIX for the regex crate, which matches in linear time.
//!
//! Each function returns `None` for syntax that is invalid, that is not implemented, or on which the real tools differ.

use regex_lite::{Captures, Regex, RegexBuilder};
use std::iter::Peekable;
use std::str::Chars;

/// A longer match is searched for only in this many bytes, because the search takes quadratic time.
const LONGER_MAX: usize = 300;

/// Who reads a regular expression.
#[derive(Clone, Copy, Default)]
pub(super) struct Syntax {
    pub is_extended: bool,
    pub ignores_case: bool,
    /// `sed` knows `\n`, `\r` and `\t`, also in brackets.
    pub has_control_escapes: bool,
}

/// A regular expression of POSIX.
pub(super) struct Posix {
    pub regex: Regex,
    /// The expression for a whole text, if its first match may not be its longest one.
    whole: Option<Regex>,
}

/// Compiles an expression of the regex crate, unless it is invalid or very large.
pub(super) fn compile(pattern: &str) -> Option<Regex> {
    RegexBuilder::new(pattern).dot_matches_new_line(true).size_limit(1 << 16).build().ok()
}

fn escaped(c: char) -> String {
    regex_lite::escape(c.encode_utf8(&mut [0; 4]))
}

fn control(letter: char) -> Option<char> {
    [('n', '\n'), ('r', '\r'), ('t', '\t')].into_iter().find(|(own, _)| *own == letter).map(|(_, c)| c)
}

impl Posix {
    pub fn new(pattern: &str, syntax: Syntax) -> Option<Posix> {
        let source = translated(pattern, syntax)?;
        let may_stop_early =
            source.contains('|') || [")*", ")+", ")?", "){"].iter().any(|repeated| source.contains(repeated));
        let whole = if may_stop_early { Some(compile(&format!("^(?:{source})$"))?) } else { None };
        Some(Posix { regex: compile(&source)?, whole })
    }

    /// Whether POSIX finds the same match. It takes the longest one, and the regex crate takes the first alternative that fits.
    pub fn is_longest(&self, text: &str, found: &Captures<'_>) -> bool {
        let (Some(whole), Some(found)) = (&self.whole, found.get(0)) else { return true };
        let mut longer = (found.end() + 1..=text.len()).filter_map(|end| text.get(found.start()..end));
        text.len() - found.end() <= LONGER_MAX && !longer.any(|part| whole.is_match(part))
    }

    /// Returns what [`Posix::is_longest`] may cost for a text, in bytes.
    pub fn cost(&self, text: &str) -> usize {
        if self.whole.is_some() { text.len() * text.len().min(LONGER_MAX) / 8 } else { 0 }
    }
}

/// Translates a regular expression. In a basic one, `(`, `+` and others are special only behind a backslash.
pub(super) fn translated(pattern: &str, syntax: Syntax) -> Option<String> {
    let (mut out, mut chars) = (String::new(), pattern.chars().peekable());
    // Whether a branch begins here, and whether there is something that can be repeated.
    let (mut is_start, mut has_atom, mut groups) = (true, false, 0_usize);
    while let Some(first) = chars.next() {
        let c = if first == '\\' { chars.next()? } else { first };
        let is_escaped = first == '\\';
        let is_operator = if "(){}+?|".contains(c) { is_escaped != syntax.is_extended } else { !is_escaped };
        let ends_branch = |mut rest: Peekable<Chars<'_>>| {
            matches!((rest.next(), rest.next()), (None, _) | (Some('\\'), Some(')' | '|')))
        };
        let (text, is_atom) = match c {
            '*' if is_operator && !syntax.is_extended && (is_start || out == "^") => (escaped(c), true),
            '*' | '+' | '?' | '{' if is_operator && !has_atom => return None,
            '{' if is_operator => (interval(&mut chars, syntax)?, false),
            '*' | '+' | '?' | '|' | '(' if is_operator => (c.to_string(), false),
            ')' | '.' if is_operator => (c.to_string(), true),
            '^' if is_operator && (syntax.is_extended || is_start) => (c.to_string(), false),
            '$' if is_operator && (syntax.is_extended || ends_branch(chars.clone())) => {
                (c.to_string(), false)
            }
            '[' if is_operator => (brackets(&mut chars, Some(syntax))?, true),
            's' | 'S' | 'w' | 'W' if is_escaped => (format!("\\{c}"), true),
            'b' | '<' | '>' if is_escaped => (format!("\\{c}"), false),
            _ if is_escaped && (c.is_alphanumeric() || "`'".contains(c)) => {
                (escaped(control(c).filter(|_| syntax.has_control_escapes)?), true)
            }
            _ => (escaped(c), true),
        };
        groups = (groups + usize::from(text == "(")).checked_sub(usize::from(text == ")"))?;
        (is_start, has_atom) = (text == "(" || text == "|", is_atom);
        out += &text;
    }
    (groups == 0).then(|| if syntax.ignores_case { format!("(?i:{out})") } else { out })
}

/// Translates the rest of `{2,3}`.
fn interval(chars: &mut Peekable<Chars<'_>>, syntax: Syntax) -> Option<String> {
    let bounds: String = std::iter::from_fn(|| chars.next_if(|c| c.is_ascii_digit() || *c == ',')).collect();
    let is_closed = (syntax.is_extended || chars.next()? == '\\') && chars.next()? == '}';
    is_closed.then(|| format!("{{{bounds}}}"))
}

/// Translates the rest of `[a-z]`, for a regular expression or, without a syntax, for a pattern of the shell.
fn brackets(chars: &mut Peekable<Chars<'_>>, syntax: Option<Syntax>) -> Option<String> {
    let mut out = String::from("[");
    match chars.next_if(|c| *c == '^' || *c == '!' && syntax.is_none()) {
        // Dash takes the `^` of a pattern as a member.
        Some('^') if syntax.is_none() => return None,
        Some(_) => out.push('^'),
        None => {}
    }
    let (start, mut can_begin_range) = (out.len(), false);
    if chars.peek() == Some(&':') {
        return None;
    }
    loop {
        let member = match (chars.next()?, chars.peek().copied()) {
            (']', _) if out.len() > start => return Some(out + "]"),
            ('[', Some('.' | '=')) => return None,
            ('[', Some(':')) => {
                let class: String = chars.by_ref().take_while(|c| *c != ']').collect();
                let classes = "alnum alpha blank cntrl digit graph lower print punct space upper xdigit";
                classes.split(' ').find(|own| class == format!(":{own}:"))?;
                out += &format!("[{class}]");
                can_begin_range = false;
                continue;
            }
            ('-', Some(next)) if out.len() > start && next != ']' => {
                let last = chars.next().filter(|last| can_begin_range && last.is_ascii_alphanumeric())?;
                out.extend(['-', last]);
                can_begin_range = false;
                continue;
            }
            ('\\', _) if syntax.is_none() => chars.next()?,
            ('\\', Some(next))
                if syntax.is_some_and(|syntax| syntax.has_control_escapes) && next.is_alphanumeric() =>
            {
                control(chars.next()?)?
            }
            (c, _) => c,
        };
        out += &escaped(member);
        can_begin_range = true;
    }
}

/// Compiles a pattern of the shell, which must fit a whole text.
pub(super) fn wildcards(pattern: &str) -> Option<Regex> {
    let (mut regex, mut chars) = (String::from("^"), pattern.chars().peekable());
    let has_end = |rest: Peekable<Chars<'_>>| rest.skip(1).any(|c| c == ']');
    while let Some(c) = chars.next() {
        match c {
            '\\' => regex += &escaped(chars.next()?),
            '[' if has_end(chars.clone()) => regex += &brackets(&mut chars, None)?,
            '*' => regex += ".*",
            '?' => regex.push('.'),
            _ => regex += &escaped(c),
        }
    }
    compile(&(regex + "$"))
}

/// Returns the pattern of the shell that fits only this text.
pub(super) fn quoted(text: &str) -> String {
    text.chars().flat_map(|c| "\\*?[]!^-".contains(c).then_some('\\').into_iter().chain([c])).collect()
}

/// Removes the backslashes of a pattern of the shell. `None` means that it has a wildcard.
pub(super) fn literal(pattern: &str) -> Option<String> {
    let (mut text, mut chars) = (String::new(), pattern.chars());
    while let Some(c) = chars.next() {
        match c {
            '*' | '?' => return None,
            '[' if chars.as_str().contains(']') => return None,
            '\\' => text.push(chars.next()?),
            _ => text.push(c),
        }
    }
    Some(text)
}
