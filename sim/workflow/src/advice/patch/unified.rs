//! Writes the change of a text file as a unified diff.
//!
//! The diff has no line `diff --git`. With that line, Git takes paths from the top of the repository, and in a
//! subfolder it skips the patch without an error.

use super::{File, differences, quoted};
use firedrill_files::secrets::{Passwords, is_secret_name, places};
use similar::{DiffOp, DiffTag};
use std::ops::Range;

const CONTEXT: usize = 3;

/// Returns `None` if the file is no UTF-8, or if the diff would show a secret or an unchanged line of a private file.
pub(super) fn diff(file: &File, passwords: &Passwords) -> Option<String> {
    let old_text = std::str::from_utf8(&file.old).ok()?;
    let new_text = std::str::from_utf8(&file.new).ok()?;
    let old = Vec::from_iter(old_text.split_inclusive('\n'));
    let new = Vec::from_iter(new_text.split_inclusive('\n'));
    let is_secret = |(sign, line): &Line<'_>| {
        *sign == ' ' && (file.is_private || is_comment_on_password(line)) || passwords.hide(line) != *line
    };

    let mut out = format!("--- {}\n+++ {}\n", quoted("a", &file.name), quoted("b", &file.name));
    for group in similar::group_diff_ops(differences(&old, &new), CONTEXT) {
        let mut hunk = Hunk::of(&group, &old, &new)?;
        hunk.trim(&is_secret);
        // Git applies a hunk without context after its change only at the end of a file.
        let is_anchored = hunk.lines.last()?.0 == ' ' || hunk.old.end == old.len();
        if !is_anchored || hunk.lines.iter().any(is_secret) {
            return None;
        }
        out += &hunk.text();
    }
    Some(out)
}

/// A comment often keeps a former password, which no run reads.
fn is_comment_on_password(line: &str) -> bool {
    let Some(start) = line.find(['#', ';']).or(line.find("// ")) else { return false };
    let comment = line[start..].trim_start_matches(['#', ';', '/', ' ', '\t']);
    let mut words = comment.split(|letter: char| !letter.is_alphanumeric() && !"-_".contains(letter));
    words.any(is_secret_name) || !places(comment).is_empty()
}

/// A line with its sign and its line ending.
type Line<'a> = (char, &'a str);

struct Hunk<'a> {
    old: Range<usize>,
    new: Range<usize>,
    lines: Vec<Line<'a>>,
}

impl<'a> Hunk<'a> {
    fn of(group: &[DiffOp], old: &[&'a str], new: &[&'a str]) -> Option<Hunk<'a>> {
        let mut lines = Vec::new();
        for operation in group {
            let is_context = operation.tag() == DiffTag::Equal;
            let sign = if is_context { ' ' } else { '-' };
            lines.extend(old[operation.old_range()].iter().map(|line| (sign, *line)));
            if !is_context {
                lines.extend(new[operation.new_range()].iter().map(|line| ('+', *line)));
            }
        }
        let (first, last) = group.first().zip(group.last())?;
        let old = first.old_range().start..last.old_range().end;
        let new = first.new_range().start..last.new_range().end;
        Some(Hunk { old, new, lines })
    }

    /// Shortens the context at both ends, so that it stops before a secret line.
    fn trim(&mut self, is_secret: &dyn Fn(&Line<'_>) -> bool) {
        let leading = surplus(self.lines.iter(), is_secret);
        self.lines.drain(..leading);
        let trailing = surplus(self.lines.iter().rev(), is_secret);
        self.lines.truncate(self.lines.len() - trailing);
        self.old = self.old.start + leading..self.old.end - trailing;
        self.new = self.new.start + leading..self.new.end - trailing;
    }

    fn text(&self) -> String {
        // An empty range is named by the line before it.
        let place = |range: &Range<usize>| format!("{},{}", range.start + range.len().min(1), range.len());
        let line = |(sign, line): &(char, &str)| {
            let ending = if line.ends_with('\n') { "" } else { "\n\\ No newline at end of file\n" };
            format!("{sign}{line}{ending}")
        };
        let lines = String::from_iter(self.lines.iter().map(line));
        format!("@@ -{} +{} @@\n{lines}", place(&self.old), place(&self.new))
    }
}

/// Counts the lines of context from one end of a hunk, up to the last secret one.
fn surplus<'a>(lines: impl Iterator<Item = &'a Line<'a>>, is_secret: &dyn Fn(&Line<'_>) -> bool) -> usize {
    let context = Vec::from_iter(lines.take_while(|(sign, _)| *sign == ' '));
    context.iter().rposition(|line| is_secret(line)).map_or(0, |at| at + 1)
}
