//! The syntax of `redis.conf` and `sentinel.conf`, and of options on a server's command line.

use super::line::{Line, Origin};
use crate::Error;
use firedrill_contract::terms::CompactSort;
use firedrill_files::input::limits::check_depth;
use firedrill_files::input::{Ledger, Place, text, unknown};
use std::path::{Path, PathBuf};

/// A line of a text, with the place where it was written. A script may have assembled the text from several files.
#[derive(Clone, Debug)]
pub(crate) struct TextLine {
    pub text: String,
    pub place: Place,
    pub origin: Origin,
}

/// Splits a text into lines. If `has_own_lines` is false, all of them stand on the line `first`, as in a quoted YAML text.
pub(crate) fn text_lines(text: &str, first: &Place, has_own_lines: bool) -> Vec<TextLine> {
    let line = |(at, text): (usize, &str)| {
        let place = first.at(first.line.max(1) + if has_own_lines { at } else { 0 });
        TextLine { text: text.to_owned(), place, origin: Origin::Written }
    };
    text.lines().enumerate().filter(|(_, text)| !text.trim().is_empty()).map(line).collect()
}

/// Returns the lines of the files that an `include` at a place names, or `None` if they are not here.
pub(crate) type Includes<'a> = &'a dyn Fn(&str, &Place) -> Result<Option<Vec<TextLine>>, Error>;

/// Parses options, with those of included files in their place.
pub(crate) fn parse(ledger: &Ledger, text: &[TextLine], includes: Includes<'_>) -> Result<Vec<Line>, Error> {
    let mut lines = Vec::new();
    parse_into(ledger, text, includes, &mut lines, 0)?;
    Ok(lines)
}

fn parse_into(
    ledger: &Ledger,
    text: &[TextLine],
    includes: Includes<'_>,
    lines: &mut Vec<Line>,
    depth: usize,
) -> Result<(), Error> {
    for TextLine { text, place, origin } in text {
        check_depth(depth, place)?;
        if text.trim_start().starts_with('#') {
            continue;
        }
        ledger.charge_text(64 * text.matches([' ', '\t']).count(), place)?;
        let help = "close it and put a space behind it; the server refuses this line too";
        let words =
            words(&without_templates(text)).ok_or_else(|| place.error("a quote is not closed", help))?;
        if words.is_empty() {
            continue;
        }
        let line = Line::read(ledger, place.clone(), words, *origin)?;
        if line[0] != "include" || line.len() != 2 {
            lines.push(line);
        } else if let Some(included) = includes(&line[1], place)? {
            line.mark_used();
            parse_into(ledger, &included, includes, lines, depth + 1)?;
        } else {
            line.reject(&format!("{} is not here, so its options are missing", line[1]));
            lines.push(line);
        }
    }
    Ok(())
}

/// Replaces each `{{ .. }}` of Helm or Ansible with a placeholder.
fn without_templates(mut text: &str) -> String {
    let mut out = String::new();
    while let Some((before, (inner, after))) =
        text.split_once("{{").and_then(|(before, rest)| Some((before, rest.split_once("}}")?)))
    {
        out += before;
        out += &unknown::placeholder(inner.trim());
        text = after;
    }
    out + text
}

/// Reads what an `include` names from this machine. The file has often been copied from a server, so each ending of the path is tried in
/// the folder of the including file first: `/etc/redis/conf.d/*.conf` finds `conf.d/*.conf`.
pub(crate) fn include_from_disk(
    ledger: &Ledger,
    pattern: &str,
    from: &Place,
) -> Result<Option<Vec<TextLine>>, Error> {
    let including = Path::new(&*from.file);
    let folder = including.parent().unwrap_or(Path::new(""));
    let parts: Vec<&str> = pattern.split('/').filter(|part| !part.is_empty()).collect();
    check_depth(parts.len(), from)?;
    let has_wildcard = |text: &str| text.contains(['*', '?', '[']);
    // A wildcard without its folder would match unrelated files, and a file of the same name may be the including one.
    let is_usable = |skip: &usize| match &parts[*skip..] {
        [name] if parts.len() > 1 => {
            !has_wildcard(name) && including.file_name().is_none_or(|own| own != *name)
        }
        _ => true,
    };
    let copies = (0..parts.len()).filter(is_usable).map(|skip| (folder.to_owned(), &parts[skip..]));
    let original = pattern.starts_with('/').then(|| (PathBuf::from("/"), &parts[..]));
    for (start, parts) in copies.chain(original) {
        let Some((name, folders)) = parts.split_last() else { continue };
        let parent = start.join(folders.join("/"));
        let files = match glob::Pattern::new(name).ok().filter(|_| has_wildcard(name)) {
            Some(pattern) => matching_files(&parent, &pattern),
            None => Some(vec![parent.join(name)]).filter(|files| files[0].is_file()),
        };
        let Some(files) = files else { continue };
        let read =
            |file: &PathBuf| Ok(text_lines(&text::read_referenced(ledger, file)?, &Place::of(file), true));
        return files.iter().map(read).collect::<Result<Vec<_>, _>>().map(|files| Some(files.concat()));
    }
    Ok(None)
}

/// Returns the files of a folder that fit a pattern, in the order in which the server reads them.
fn matching_files(folder: &Path, pattern: &glob::Pattern) -> Option<Vec<PathBuf>> {
    let names = std::fs::read_dir(Path::new(".").join(folder)).ok()?.flatten().map(|entry| entry.file_name());
    let mut files: Vec<PathBuf> =
        names.filter(|name| pattern.matches(&name.to_string_lossy())).map(|name| folder.join(name)).collect();
    files.retain(|path| path.is_file());
    files.compact_sort();
    Some(files)
}

/// Returns a word as a configuration file has to write it.
pub(crate) fn quote(word: &str) -> String {
    if !word.is_empty() && !word.contains(|c: char| c.is_whitespace() || "\"'".contains(c)) {
        return word.to_owned();
    }
    format!("\"{}\"", word.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

/// Splits a line as `sdssplitargs` of the servers does. Returns `None` if a quote is not closed, or has no space behind it.
pub(crate) fn words(text: &str) -> Option<Vec<String>> {
    let is_space = |c: char| c.is_ascii_whitespace();
    let (mut words, mut rest) = (Vec::new(), text.trim_start_matches(is_space));
    while !rest.is_empty() {
        let (plain, after) =
            rest.split_at(rest.find(|c| is_space(c) || c == '"' || c == '\'').unwrap_or(rest.len()));
        let (inside, after) = match after.chars().next() {
            Some(quote @ ('"' | '\'')) => quoted(&after[1..], quote)?,
            _ => (String::new(), after),
        };
        if after.starts_with(|c| !is_space(c)) {
            return None;
        }
        words.push(format!("{plain}{inside}"));
        rest = after.trim_start_matches(is_space);
    }
    Some(words)
}

/// In double quotes `\n`, `\xHH` and others are escapes. In single quotes only `\'` is one.
fn quoted(text: &str, quote: char) -> Option<(String, &str)> {
    let (mut word, mut chars) = (String::new(), text.char_indices());
    while let Some((at, c)) = chars.next() {
        match c {
            _ if c == quote => return Some((word, &text[at + 1..])),
            '\\' if quote == '"' => {
                let byte = text.get(at + 2..at + 4).and_then(|digits| u8::from_str_radix(digits, 16).ok());
                match (chars.next()?.1, byte) {
                    ('x', Some(byte)) => word.extend(chars.nth(1).map(|_| char::from(byte))),
                    ('n', _) => word.push('\n'),
                    ('r', _) => word.push('\r'),
                    ('t', _) => word.push('\t'),
                    (other, _) => word.push(other),
                }
            }
            '\\' if text[at + 1..].starts_with('\'') => word.push(chars.next()?.1),
            _ => word.push(c),
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_split_as_the_servers_split_them() {
        assert_eq!(
            words(r#"requirepass  "a \"b\" \x41" '' c"d""#).expect("it is valid"),
            ["requirepass", "a \"b\" A", "", "cd"]
        );
        assert_eq!((words("a \"b"), words("a \"b\"c"), words("a it's")), (None, None, None));
    }
}
