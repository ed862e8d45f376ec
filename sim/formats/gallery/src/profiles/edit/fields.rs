//! Sets a field of a YAML document by its path, in the style of its neighbours. Comments and other fields stay as they are.

use super::draft::{Draft, Region, Splice, Texts};
use super::outline::{Node, documents};
use serde_json::{Value, json};

/// Returns the text of a YAML file in whose first document the field at `path` has this value.
pub fn with_field(text: &str, path: &[&str], value: &Value) -> Option<String> {
    let mut draft = Draft::new(&[text]);
    let texts = draft.texts();
    let (key, inner) = path.split_first()?;
    let Some(root) = documents(&texts, 0)?.into_iter().next().filter(Node::is_map) else {
        let glue = if text.is_empty() || text.ends_with('\n') { "" } else { "\n" };
        return Some(format!("{text}{glue}{}\n", block_entry(key, &nested(inner, value), 0)));
    };
    draft.apply(set(&texts, &root, path, value)?);
    Some(super::changed_text(text, 0, &draft.changes()))
}

/// Sets the field below a mapping, and adds the mappings that are missing on its path.
pub(super) fn set(texts: &Texts, mapping: &Node, path: &[&str], value: &Value) -> Option<Vec<Splice>> {
    let (key, inner) = path.split_first()?;
    match mapping.get(key) {
        Some(next) if !inner.is_empty() && next.own_entries().next().is_some() => {
            set(texts, next, inner, value)
        }
        Some(next) if !inner.is_empty() && !next.is_map() && !next.json().is_null() => None,
        _ if mapping.own(key).is_some() => replace(texts, mapping, key, key, &nested(inner, value)),
        _ => Some(vec![mapping.with_entry(texts, &entry(texts, mapping, key, &nested(inner, value)))?]),
    }
}

/// Writes a new entry in the place of the one with the key `old`.
pub(super) fn replace(
    texts: &Texts,
    mapping: &Node,
    old: &str,
    key: &str,
    value: &Value,
) -> Option<Vec<Splice>> {
    let (name, content) = mapping.own_entries().find(|(own, _)| own.scalar() == Some(old))?;
    let line = texts.line_at(name.written.file, name.written.end);
    // A key without a value ends at its colon.
    let colon = name.written.end + texts.text(&Region { start: name.written.end, ..line }).find(':')? + 1;
    let whole = Region { end: content.written.end.max(colon), ..name.written };
    let mut text = entry(texts, mapping, key, value);
    let mut splices = Vec::new();
    let mut start = 0;
    for part in texts.text(&whole).split('\n') {
        splices.push(whole.part(start..start + part.len()).becomes(std::mem::take(&mut text)));
        start += part.len() + 1;
    }
    Some(splices)
}

fn nested(path: &[&str], value: &Value) -> Value {
    path.iter().rev().fold(value.clone(), |inner, key| json!({ *key: inner }))
}

fn entry(texts: &Texts, mapping: &Node, key: &str, value: &Value) -> String {
    let Some((first, _)) = mapping.own_entries().next() else { return format!("{}: {value}", scalar(key)) };
    match mapping.is_flow(texts) {
        true if texts.text(&first.written).starts_with('"') => format!("{}: {value}", json!(key)),
        true => format!("{}: {}", scalar(key), value.as_str().map_or_else(|| value.to_string(), scalar)),
        false => block_entry(key, value, texts.column(&first.written)),
    }
}

/// Writes a text without quotes if no parser could take it for something else.
pub fn scalar(text: &str) -> String {
    let is_plain = text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c))
        && !["y", "n", "yes", "no", "on", "off", "true", "false", "null"].contains(&&*text.to_lowercase());
    if is_plain { text.to_owned() } else { json!(text).to_string() }
}

/// Writes an entry in block style. The first line lacks its indentation, which is `depth`.
pub(super) fn block_entry(key: &str, value: &Value, depth: usize) -> String {
    let has_lines = value.as_object().is_some_and(|it| !it.is_empty())
        || value.as_array().is_some_and(|it| !it.is_empty());
    let glue = if has_lines { format!("\n{}", " ".repeat(depth + 2)) } else { " ".to_owned() };
    format!("{}:{glue}{}", scalar(key), block(value, depth + 2))
}

pub(super) fn block(value: &Value, depth: usize) -> String {
    let glue = format!("\n{}", " ".repeat(depth));
    match value {
        Value::Object(all) if !all.is_empty() => {
            Vec::from_iter(all.iter().map(|(key, inner)| block_entry(key, inner, depth))).join(&glue)
        }
        Value::Array(all) if !all.is_empty() => {
            Vec::from_iter(all.iter().map(|item| format!("- {}", block(item, depth + 2)))).join(&glue)
        }
        Value::String(text)
            if text.contains('\n') && !text.starts_with([' ', '\n']) && !text.contains("\n\n") =>
        {
            let head = if text.ends_with('\n') { "|" } else { "|-" };
            Vec::from_iter([head].into_iter().chain(text.lines())).join(&glue)
        }
        Value::String(text) => scalar(text),
        other => other.to_string(),
    }
}
