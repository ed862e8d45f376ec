//! Edits single values in the text of a YAML document, so that its comments and its layout stay.
//!
//! The functions return `None` for a form that they cannot edit, such as an alias. The caller must read the result again,
//! because an anchor can spread a change.

use std::ops::Range;
use yaml_rust2::parser::{Event, Parser};
use yaml_rust2::scanner::{Marker, TScalarStyle};

/// A node with the offset at which it begins.
struct Node {
    at: usize,
    shape: Shape,
}

enum Shape {
    Scalar(String, TScalarStyle),
    List(Vec<Node>),
    /// Keys and values in turn, and the offset of the first token after a block.
    Map(Vec<Node>, usize),
    Alias,
}

/// Returns a text as a scalar, with quotes unless it is one plain word.
pub(super) fn scalar(text: &str) -> String {
    const KEYWORDS: [&str; 9] = ["y", "n", "yes", "no", "on", "off", "true", "false", "null"];
    let is_word = text.starts_with(|c: char| c.is_ascii_lowercase())
        && text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "-_".contains(c));
    if is_word && !KEYWORDS.contains(&text) { text.to_owned() } else { serde_json::json!(text).to_string() }
}

pub(super) fn line_end(text: &str) -> &'static str {
    if text.contains("\r\n") { "\r\n" } else { "\n" }
}

/// Describes the form in a text that keeps an edit from changing only its own value, if it has a known one.
pub(super) fn obstacle(text: &str) -> Option<&'static str> {
    // An edit would end its lines differently, and miscount the others.
    if text.replace("\r\n", "").contains('\r') {
        return Some("lines that end with a carriage return alone");
    }
    let top = parse(text)?;
    if top.has(&|shape| matches!(shape, Shape::Scalar(value, TScalarStyle::Literal | TScalarStyle::Folded) if value.ends_with("\n\n"))) {
        Some("a block with `|+` or `>+`, whose value includes the empty lines after it")
    } else {
        top.has(&|shape| matches!(shape, Shape::Alias)).then_some("an alias of an anchor")
    }
}

/// Gives the key at the end of `path` a value of one line, and adds the keys that are missing. The text must be empty
/// or end with a line end.
pub(super) fn set(text: &str, path: &[&str], value: &str) -> Option<String> {
    match parse(text) {
        Some(top) if !top.is_empty(text) => set_below(text, &top, path, value),
        _ => Some(with_lines(text, text.len(), 0, path, value)),
    }
}

/// Lets the list at `path` have these items, of which it already has the first ones.
pub(super) fn extend(text: &str, path: &[&str], items: &[String]) -> Option<String> {
    let top = parse(text);
    let list = top.as_ref().and_then(|top| path.iter().try_fold(top, |map, key| Some(map.field(key)?.1)));
    let Some(list @ Node { shape: Shape::List(old), .. }) = list else {
        return set(text, path, &format!("[{}]", items.join(", ")));
    };
    let new = items.get(old.len()..)?;
    let Some(last) = old.last() else { return Some(inserted(text, list.at + 1, &new.join(", "))) };
    if text[list.at..].starts_with('[') {
        return Some(inserted(text, last.span(text)?.end, &format!(", {}", new.join(", "))));
    }
    let dash = &text[line_start(text, last.at)..last.at];
    let lines = String::from_iter(new.iter().map(|item| format!("{dash}{item}{}", line_end(text))));
    Some(inserted(text, next_line(text, last.at), &lines))
}

fn set_below(text: &str, map: &Node, path: &[&str], value: &str) -> Option<String> {
    let Shape::Map(fields, end) = &map.shape else { return None };
    let (name, rest) = path.split_first()?;
    let is_flow = text[map.at..].starts_with('{');
    let Some((key, old)) = map.field(name) else {
        if is_flow {
            let nested =
                rest.iter().rfold(value.to_owned(), |inner, key| format!("{{{}: {inner}}}", scalar(key)));
            let comma = if fields.is_empty() { "" } else { ", " };
            return Some(inserted(text, map.at + 1, &format!("{}: {nested}{comma}", scalar(name))));
        }
        let indent = column(text, fields.first()?.at);
        return Some(with_lines(text, end_of_block(text, *end, indent), indent, path, value));
    };
    if !rest.is_empty() && (is_flow || !old.is_empty(text)) {
        return set_below(text, old, rest, value);
    }
    let after_colon = key.span(text).and_then(|key| Some(key.end + text[key.end..].find(':')? + 1))?;
    let old_span = old.span(text)?;
    let replaced = after_colon..if old_span.is_empty() { after_colon } else { old_span.end };
    let mut text = text.to_owned();
    if text.get(replaced.clone())?.contains('#') {
        return None;
    } else if rest.is_empty() {
        text.replace_range(replaced, &format!(" {value}"));
        return Some(text);
    }
    text.replace_range(replaced, "");
    Some(with_lines(&text, next_line(&text, key.at), column(&text, key.at) + 2, rest, value))
}

/// Inserts a line for each key of `path`, each indented further than the one before.
fn with_lines(text: &str, at: usize, indent: usize, path: &[&str], value: &str) -> String {
    let line = |(depth, key): (usize, &&str)| format!("{}{}:", " ".repeat(indent + 2 * depth), scalar(key));
    let keys = Vec::from_iter(path.iter().enumerate().map(line));
    let end = line_end(text);
    inserted(text, at, &format!("{} {value}{end}", keys.join(end)))
}

/// Returns the offset after the last line of a block. Empty lines and less indented comments belong to the next key.
fn end_of_block(text: &str, next_token: usize, indent: usize) -> usize {
    let end = line_start(text, next_token);
    let is_foreign = |line: &&str| {
        let content = line.trim_start();
        content.is_empty() || content.starts_with('#') && line.len() - content.len() < indent
    };
    end - text[..end].split_inclusive('\n').rev().take_while(is_foreign).map(str::len).sum::<usize>()
}

fn inserted(text: &str, at: usize, new: &str) -> String {
    [&text[..at], new, &text[at..]].concat()
}

fn line_start(text: &str, at: usize) -> usize {
    text[..at].rfind('\n').map_or(0, |end| end + 1)
}

fn next_line(text: &str, at: usize) -> usize {
    text[at..].find('\n').map_or(text.len(), |end| at + end + 1)
}

fn column(text: &str, at: usize) -> usize {
    at - line_start(text, at)
}

impl Node {
    fn field(&self, name: &str) -> Option<(&Node, &Node)> {
        let Shape::Map(fields, _) = &self.shape else { return None };
        let is_named = |pair: &&[Node; 2]| matches!(&pair[0].shape, Shape::Scalar(key, _) if key == name);
        fields.as_chunks::<2>().0.iter().rfind(is_named).map(|pair| (&pair[0], &pair[1]))
    }

    /// Whether this node or one below it has such a shape.
    fn has(&self, is_wanted: &dyn Fn(&Shape) -> bool) -> bool {
        match &self.shape {
            Shape::List(nodes) | Shape::Map(nodes, _) => nodes.iter().any(|node| node.has(is_wanted)),
            leaf => is_wanted(leaf),
        }
    }

    /// Whether it is null, or `{}` as the value of a key.
    fn is_empty(&self, text: &str) -> bool {
        match &self.shape {
            Shape::Scalar(value, TScalarStyle::Plain) => ["", "~", "null"].contains(&value.as_str()),
            Shape::Map(..) => text[self.at..].starts_with("{}") && column(text, self.at) > 0,
            _ => false,
        }
    }

    /// Returns the place of an empty mapping, or of a scalar that is written on one line without escapes.
    fn span(&self, text: &str) -> Option<Range<usize>> {
        let written = match &self.shape {
            Shape::Scalar(value, TScalarStyle::Plain) => value.clone(),
            Shape::Scalar(value, TScalarStyle::SingleQuoted) => format!("'{value}'"),
            Shape::Scalar(value, TScalarStyle::DoubleQuoted) => format!("\"{value}\""),
            _ => "{}".to_owned(),
        };
        text[self.at..].starts_with(&written).then(|| self.at..self.at + written.len())
    }
}

/// Returns the first document, or `None` if the text has no valid one.
fn parse(text: &str) -> Option<Node> {
    let mut parser = Parser::new_from_str(text);
    let mut open: Vec<Node> = Vec::new();
    loop {
        let (event, marker) = parser.next_token().ok()?;
        let at = offset(text, marker);
        let complete = match event {
            Event::StreamEnd => return None,
            Event::MappingStart(..) | Event::SequenceStart(..) => {
                let is_map = matches!(event, Event::MappingStart(..));
                open.push(Node {
                    at,
                    shape: if is_map { Shape::Map(Vec::new(), at) } else { Shape::List(Vec::new()) },
                });
                continue;
            }
            Event::MappingEnd | Event::SequenceEnd => {
                let mut node = open.pop()?;
                if let Shape::Map(_, end) = &mut node.shape {
                    *end = at;
                }
                node
            }
            Event::Scalar(value, style, ..) => Node { at, shape: Shape::Scalar(value, style) },
            Event::Alias(_) => Node { at, shape: Shape::Alias },
            _ => continue,
        };
        match open.last_mut() {
            Some(Node { shape: Shape::List(items) | Shape::Map(items, _), .. }) => items.push(complete),
            _ => return Some(complete),
        }
    }
}

/// The parser counts lines from 1 and characters from 0. Its own index is not reliable beyond ASCII.
fn offset(text: &str, marker: Marker) -> usize {
    let start: usize = text.split_inclusive('\n').take(marker.line().saturating_sub(1)).map(str::len).sum();
    text[start..].char_indices().nth(marker.col()).map_or(text.len(), |(at, _)| start + at)
}
