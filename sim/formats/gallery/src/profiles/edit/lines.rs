//! Gives single keys of a YAML document a value of one line. New keys follow the old ones, and comments stay.
//!
//! The functions return `None` for a form that they cannot edit. The caller must read the result again, because an anchor can spread a change.

use super::draft::{Draft, Region, Splice, Texts};
use super::fields::scalar;
use super::outline::{Node, documents};

/// Sets the key at the end of `path`, and adds the keys that are missing.
pub fn with_line(text: &str, path: &[&str], value: &str) -> Option<String> {
    let texts = Draft::new(&[text]).texts();
    if let Some(root) = root(&texts) {
        return Some(applied(text, set(&texts, &root, path, value)?));
    }
    let mut lines: Vec<&str> = text.lines().collect();
    let added = block_lines(0, path, value);
    lines.extend(added.lines());
    let line_end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    Some(lines.join(line_end) + line_end)
}

/// Lets the list at `path` have these items, of which it already has the first ones.
pub fn with_list(text: &str, path: &[&str], items: &[String]) -> Option<String> {
    let texts = Draft::new(&[text]).texts();
    let root = root(&texts);
    match root.as_ref().and_then(|root| path.iter().try_fold(root, |mapping, key| mapping.own(key))) {
        Some(list) if !list.items().is_empty() => {
            Some(applied(text, vec![list.with_items(&texts, items.get(list.items().len()..)?)?]))
        }
        _ => with_line(text, path, &format!("[{}]", items.join(", "))),
    }
}

/// Describes the form in a text that keeps an edit from changing only its own value, if it has a known one.
pub fn obstacle(text: &str) -> Option<&'static str> {
    if text.replace("\r\n", "").contains('\r') {
        return Some("lines that end with a carriage return alone");
    }
    let mut open = Vec::from_iter(root(&Draft::new(&[text]).texts()));
    while let Some(node) = open.pop() {
        if node.written != node.region {
            return Some("an alias of an anchor");
        } else if node.scalar().is_some_and(|value| value.ends_with("\n\n")) {
            return Some("a block with `|+` or `>+`, whose value includes the empty lines after it");
        }
        open.extend(node.own_entries().map(|(_, value)| value).chain(node.items()).cloned());
    }
    None
}

fn root(texts: &Texts) -> Option<Node> {
    documents(texts, 0)?.into_iter().next().filter(Node::is_map)
}

fn applied(text: &str, splices: Vec<Splice>) -> String {
    let mut draft = Draft::new(&[text]);
    draft.apply(splices);
    super::changed_text(text, 0, &draft.changes())
}

fn set(texts: &Texts, mapping: &Node, path: &[&str], value: &str) -> Option<Vec<Splice>> {
    let (name, inner) = path.split_first()?;
    let is_flow = mapping.is_flow(texts);
    let flow_value =
        inner.iter().rfold(value.to_owned(), |value, key| format!("{{{}: {value}}}", scalar(key)));
    let Some((key, old)) = mapping.own_entries().find(|(key, _)| key.scalar() == Some(name)) else {
        if is_flow {
            return Some(vec![mapping.with_entry(texts, &format!("{}: {flow_value}", scalar(name)))?]);
        }
        let depth = texts.column(&mapping.region);
        return Some(vec![texts.line_below(&last_line(texts, mapping), &block_lines(depth, path, value))]);
    };
    if !inner.is_empty() && old.own_entries().next().is_some() {
        return set(texts, old, inner, value);
    }
    let line = texts.line_at(0, key.written.end);
    let after_colon = key.written.end + texts.text(&Region { start: key.written.end, ..line }).find(':')? + 1;
    let old_value = Region { start: after_colon, end: old.written.end.max(after_colon), ..line };
    if !line.contains(&old_value) {
        let is_one_line = inner.is_empty() && !texts.text(&old.written).contains('\n');
        is_one_line.then(|| vec![old.written.becomes(value.to_owned())])
    } else if inner.is_empty() || is_flow {
        Some(vec![old_value.becomes(format!(" {flow_value}"))])
    } else {
        let lines = block_lines(texts.column(&key.written) + 2, inner, value);
        Some(vec![old_value.becomes(String::new()), texts.line_below(&key.written, &lines)])
    }
}

/// Returns the last line of a block. The comments right below it belong to it, unless they are indented less than its keys.
fn last_line(texts: &Texts, mapping: &Node) -> Region {
    let mut last = texts.line_at(0, mapping.region.end);
    loop {
        let next = texts.line_at(0, last.end + 1);
        let indentation = texts.text(&next).split_once('#').map(|(before, _)| before);
        if !indentation
            .is_some_and(|before| before.trim().is_empty() && before.len() >= texts.column(&mapping.region))
        {
            return last;
        }
        last = next;
    }
}

/// Writes a line for each key of `path`, each indented further than the one before.
fn block_lines(depth: usize, path: &[&str], value: &str) -> String {
    let line = |(level, key): (usize, &&str)| format!("{}{}:", " ".repeat(depth + 2 * level), scalar(key));
    let keys: Vec<String> = path.iter().enumerate().map(line).collect();
    format!("{} {value}", keys.join("\n"))
}
