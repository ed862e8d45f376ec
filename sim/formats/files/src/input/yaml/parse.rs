//! Builds documents from the events of the YAML parser, within the limits on nesting and expansion.

use super::{Node, Style, Value, dialect, indentation, invisible};
use crate::input::error::Error;
use crate::input::limits::{self, check_depth, exceeded};
use crate::input::secrets::is_secret_name;
use crate::input::{Entry, Ledger, Place};
use base64::prelude::{BASE64_STANDARD, Engine};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::rc::Rc;
use yaml_rust2::parser::{Event, Parser, Tag};
use yaml_rust2::scanner::{ScanError, TScalarStyle};

/// A node as it is written. An alias shares the node of its anchor, so this tree is never larger than the text.
struct Raw {
    line: usize,
    tag: Option<Box<str>>,
    /// The number of levels below it, with aliases expanded.
    height: usize,
    shape: Shape,
    was_expanded: Cell<bool>,
}

enum Shape {
    Scalar(String, Style),
    List(Vec<Rc<Raw>>),
    /// Keys and values in turn.
    Map(Vec<Rc<Raw>>),
}

/// Parses all documents of a text that are not empty.
pub fn documents(ledger: &Ledger, text: &str, file: &Place) -> Result<Vec<Node>, Error> {
    // The parser holds all tokens of a `[..]` or `{..}` in memory before it returns the first one.
    if text.bytes().filter(|byte| b",:[]{}&*!?\"'".contains(byte)).count() > limits::YAML_MARKS {
        return Err(exceeded(file, &format!("{} colons, commas, brackets and quotes", limits::YAML_MARKS)));
    }
    let raw = raw_documents(text, file).or_else(|error| match dialect::standardized(text) {
        standard if standard == text => Err(error),
        standard => raw_documents(&standard, file),
    })?;
    let written = raw.iter().filter(|raw| !is_null(raw));
    written.map(|raw| expand(raw, ledger.add(file.at(raw.line), "")?, "")).collect()
}

fn syntax_error(error: &ScanError, text: &str, file: &Place) -> Error {
    let place = file.at(error.marker().line());
    if error.info().starts_with("recursion limit") {
        return exceeded(&place, &format!("{} levels of nesting", limits::DEPTH));
    }
    let why = indentation::cause(text).unwrap_or_else(|| error.info().to_owned());
    let help = match text.contains("{{") {
        true => "if this is a template of a chart, give the output of `helm template` instead",
        false => "correct the YAML at this line or above it",
    };
    place.error(&why, help)
}

/// Returns a scalar with its style, and decodes one that is tagged `!!binary`. `line` is the line of the parser's
/// marker, which for a block stands on the first line that is not empty.
fn scalar(text: String, style: TScalarStyle, tag: Option<&Tag>, line: usize) -> Shape {
    let suffix = tag.map(|tag| tag.suffix.as_str());
    if suffix == Some("binary")
        && let Ok(bytes) = BASE64_STANDARD.decode(text.replace(char::is_whitespace, ""))
    {
        return Shape::Scalar(String::from_utf8_lossy(&bytes).into_owned(), Style::Quoted);
    }
    let style = match (style, suffix) {
        (TScalarStyle::Literal, _) => {
            Style::Block(line.saturating_sub(text.len() - text.trim_start_matches('\n').len()))
        }
        (_, Some("str" | "!")) => Style::Quoted,
        (TScalarStyle::Plain, _) | (_, Some("int" | "float" | "bool" | "null")) => Style::Plain,
        _ => Style::Quoted,
    };
    Shape::Scalar(text, style)
}

/// Whether the block that the parser has just returned ends in the file's last line, and that line has no line break.
/// The parser adds one then, but Compose does not.
fn lacks_line_break(parser: &mut Parser<std::str::Chars<'_>>, block: &str, text: &str, lines: usize) -> bool {
    parser.peek().is_ok_and(|(_, next)| next.line() > lines) && {
        let last = text.rsplit('\n').next().unwrap_or_default().trim_start();
        !last.is_empty() && block.strip_suffix('\n').is_some_and(|block| block.ends_with(last))
    }
}

/// Parses YAML into one tree for each document, in which an alias shares the node of its anchor. It fails for a syntax
/// error, an alias that contains itself, or too many or too deeply nested entries.
fn raw_documents(text: &str, file: &Place) -> Result<Vec<Rc<Raw>>, Error> {
    let lines = Vec::from_iter(text.lines());
    let check_line = |number: usize| {
        let line = lines.get(number.saturating_sub(1)).copied().unwrap_or_default();
        invisible::check(line, &file.at(number))
    };
    let mut last_line = 1;
    let mut parser = Parser::new_from_str(text);
    let mut documents = Vec::new();
    let mut anchors = BTreeMap::<usize, Rc<Raw>>::new();
    let mut open: Vec<(usize, Raw)> = Vec::new();
    // A key and its value are two events, and a collection has a third one.
    for _ in 0..3 * limits::ENTRIES {
        let (event, marker) = parser.next_token().or_else(|error| {
            (last_line..=error.marker().line()).try_for_each(check_line)?;
            Err(syntax_error(&error, text, file))
        })?;
        last_line = marker.line();
        let place = file.at(marker.line());
        let raw = |tag: Option<Tag>, shape| {
            let tag = tag.filter(|tag| tag.handle == "!").map(|tag| tag.suffix.into());
            Raw { line: marker.line(), tag, height: 0, shape, was_expanded: Cell::default() }
        };
        let (anchor, node) = match event {
            Event::StreamEnd => return Ok(documents),
            Event::SequenceStart(anchor, ref tag) | Event::MappingStart(anchor, ref tag) => {
                let is_list = matches!(event, Event::SequenceStart(..));
                let shape = if is_list { Shape::List(Vec::new()) } else { Shape::Map(Vec::new()) };
                open.push((anchor, raw(tag.clone(), shape)));
                check_depth(open.len(), &place)?;
                continue;
            }
            Event::SequenceEnd | Event::MappingEnd => match open.pop() {
                Some((anchor, node)) => (anchor, Rc::new(node)),
                None => continue,
            },
            Event::Scalar(mut value, style, anchor, tag) => {
                let is_block = matches!(style, TScalarStyle::Literal | TScalarStyle::Folded);
                if is_block && lacks_line_break(&mut parser, &value, text, lines.len()) {
                    value.pop();
                }
                if style == TScalarStyle::Plain && value.contains(invisible::is_invisible) {
                    check_line(marker.line())?;
                }
                let shape = scalar(value, style, tag.as_ref(), marker.line());
                (anchor, Rc::new(raw(tag, shape)))
            }
            Event::Alias(anchor) => {
                let help = "let the alias name an anchor that ends before it";
                let node =
                    anchors.get(&anchor).ok_or_else(|| place.error("this alias contains itself", help))?;
                (0, node.clone())
            }
            _ => continue,
        };
        check_depth(open.len() + node.height, &place)?;
        if anchor != 0 {
            anchors.insert(anchor, node.clone());
        }
        match open.last_mut() {
            Some((_, Raw { height, shape: Shape::List(all) | Shape::Map(all), .. })) => {
                *height = (*height).max(node.height + 1);
                all.push(node);
            }
            _ => documents.push(node),
        }
    }
    Err(exceeded(file, &format!("{} keys and options", limits::ENTRIES)))
}

fn is_null(raw: &Raw) -> bool {
    matches!(&raw.shape, Shape::Scalar(text, Style::Plain) if ["", "~", "null", "Null", "NULL"].contains(&text.as_str()))
}

/// Expands aliases and merge keys. Each use of an anchor gets its own entries, because each is read by itself.
fn expand(raw: &Raw, entry: Entry, key: &str) -> Result<Node, Error> {
    let place = entry.place();
    let secrets = entry.ledger().secrets();
    let value = match &raw.shape {
        _ if is_null(raw) => Value::Null,
        Shape::Scalar(text, style) => {
            entry.ledger().charge_text(text.len(), &place)?;
            // An alias has the same text, but may stand under another key.
            if key == "description" {
                // In prose such as "the secret data", the word after the name of a secret is no password.
                text.split_whitespace().for_each(|word| secrets.learn_text(word));
            } else if !raw.was_expanded.replace(true) || is_secret_name(key) {
                secrets.learn_pair(key, text);
            }
            Value::Scalar(text.clone(), *style)
        }
        Shape::List(items) => {
            let item = |(at, item): (usize, &Rc<Raw>)| {
                expand(item, entry.child(place.at(item.line), &format!("[{at}]"))?, key)
            };
            let items: Vec<Node> = items.iter().enumerate().map(item).collect::<Result<_, _>>()?;
            secrets.learn_words(&items.iter().filter_map(|item| item.cursor().peek()).collect::<Vec<_>>());
            Value::List(items)
        }
        Shape::Map(_) => {
            let mut fields = BTreeMap::new();
            add_fields(raw, &entry, &mut fields, false)?;
            let text = |key: &str| fields.get(key).and_then(|node: &Node| node.cursor().peek());
            if let Some((name, value)) = text("name").zip(text("value")) {
                secrets.learn_pair(name, value);
            }
            Value::Map(fields)
        }
    };
    Ok(Node { entry, value, tag: raw.tag.clone() })
}

/// Adds the keys of a mapping. Keys that `<<` brings in (`is_merged`) give way to those that are there already.
fn add_fields(
    raw: &Raw,
    parent: &Entry,
    fields: &mut BTreeMap<String, Node>,
    is_merged: bool,
) -> Result<(), Error> {
    let place = parent.place().at(raw.line);
    let all = match &raw.shape {
        Shape::Map(all) => all,
        Shape::List(all) => return all.iter().try_for_each(|base| add_fields(base, parent, fields, true)),
        Shape::Scalar(..) => {
            return Err(place.error("`<<` needs a mapping", "write `<<: *name` for an anchor `&name`"));
        }
    };
    // Merged keys that give way cost time without making an entry.
    parent.ledger().charge_text(32 * (all.len() + 1), &place)?;
    let mut bases = Vec::new();
    for pair in all.as_chunks::<2>().0 {
        let place = place.at(pair[0].line);
        let Shape::Scalar(key, style) = &pair[0].shape else {
            let help = "if this is a template of a chart, give the output of `helm template` instead";
            return Err(place.error("this key is not a text", help));
        };
        if key == "<<" && *style == Style::Plain {
            bases.push(&pair[1]);
        } else if !is_merged || !fields.contains_key(key) {
            parent.ledger().charge_text(key.len(), &place)?;
            parent.ledger().secrets().learn_text(key);
            let node = expand(&pair[1], parent.child(place.clone(), key)?, key)?;
            if let Some(earlier) = fields.insert(key.clone(), node) {
                earlier.entry.note(&format!("the same key on line {} replaces it", place.line));
            }
        }
    }
    bases.into_iter().try_for_each(|base| add_fields(base, parent, fields, true))
}
