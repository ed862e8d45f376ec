//! Guesses the lines of a template, a patch or a configuration file from which a field comes.

use super::super::objects::Difference;
use serde_json::Value;

/// Returns the texts that a file could get to make a change. Each has one place changed.
pub(super) fn edits(text: &str, Difference { path, old, new }: &Difference) -> Vec<String> {
    let lines = Vec::from_iter(text.lines());
    let with_line =
        |at: usize, line: &str| [&lines[..at], &[line], &lines[at + 1..]].concat().join("\n") + "\n";
    let is_scalar = new.is_number()
        || new.is_boolean()
        || new.as_str().is_some_and(|it| it.chars().all(char::is_alphabetic));
    let written = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let mut all = Vec::from_iter(
        old.as_str().zip(new.as_str()).and_then(|(old, new)| with_change_of_text(text, old, new)),
    );
    let ([.., parent, key], true) = (&path[..], is_scalar) else { return all };
    for (at, line) in lines.iter().enumerate() {
        let entry = format!("{key}: {}", written(new));
        if !old.is_null() {
            let before = format!("{key}: {}", written(old));
            all.extend(line.contains(&before).then(|| with_line(at, &line.replacen(&before, &entry, 1))));
        } else if line.trim() == format!("{parent}:") {
            let depth = lines.get(at + 1).map_or("", |next| indentation(next));
            all.push(with_line(at, &format!("{line}\n{depth}{entry}")));
        } else if line.contains(&format!("{parent}: {{")) && !line.contains(&format!("{parent}: {{{{")) {
            all.push(with_line(
                at,
                &line.replacen(&format!("{parent}: {{"), &format!("{parent}: {{{entry}, "), 1),
            ));
        }
    }
    all
}

fn indentation(line: &str) -> &str {
    &line[..line.len() - line.trim_start().len()]
}

/// Returns the old and the new word, if two texts differ in only one.
pub(super) fn changed_word<'a>(old: &'a str, new: &'a str) -> Option<(&'a str, &'a str)> {
    let words = |text: &'a str| Vec::from_iter(text.split(|c: char| c.is_whitespace() || "=\"'".contains(c)));
    let [old, new] = [old, new].map(words);
    let differing =
        Vec::from_iter(old.iter().copied().zip(new.iter().copied()).filter(|(one, other)| one != other));
    if let ([pair], true) = (&differing[..], old.len() == new.len()) { Some(*pair) } else { None }
}

/// Returns each old line that has changed or got successors, with the lines that take its place.
fn replacements<'a>(old: &'a str, new: &'a str) -> Vec<(&'a str, Vec<&'a str>)> {
    let old = Vec::from_iter(old.lines().filter(|it| !it.trim().is_empty()));
    let mut new = new.lines().filter(|it| !it.trim().is_empty()).peekable();
    let mut all = Vec::new();
    for (at, line) in old.iter().enumerate() {
        let is_later = |next: &&str| old[at + 1..].contains(next);
        let mut lines = Vec::from_iter(new.next_if(|next| next == line || !is_later(next)));
        // If the next old line is gone, the new lines that follow take its place.
        if old.get(at + 1).is_none_or(|following| new.clone().any(|it| it == *following)) {
            lines.extend(std::iter::from_fn(|| new.next_if(|next| !is_later(next))));
        }
        if lines != [*line] {
            all.push((*line, lines));
        }
    }
    all
}

/// Makes the change from `old` to `new` in a text that has the lines concerned, perhaps indented or among other words.
pub(super) fn with_change_of_text(text: &str, old: &str, new: &str) -> Option<String> {
    let mut lines = Vec::from_iter(text.split('\n').map(str::to_owned));
    for (before, after) in replacements(old, new) {
        let before = before.trim();
        let after = Vec::from_iter(after.iter().map(|it| it.trim()));
        let exact = lines.iter().position(|line| line.trim() == before);
        let is_inside = |line: &String| after.len() == 1 && before.contains(' ') && line.contains(before);
        let at = exact.or_else(|| lines.iter().position(is_inside))?;
        let glue = format!("\n{}", indentation(&lines[at]));
        lines[at] = lines[at].replacen(before, &after.join(&glue), 1);
    }
    Some(lines.join("\n")).filter(|changed| changed != text)
}
