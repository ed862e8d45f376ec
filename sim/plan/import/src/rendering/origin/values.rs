//! Guesses the value of a chart that produces a field, from the names and the contents of its values.

use super::super::chart::{Chart, show};
use super::super::objects::{Difference, kind, name, parse, pointer, text_at};
use super::lines;
use firedrill_contract::terms::CompactSort;
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// This many guesses are rendered for one field.
const GUESSES_MAX: usize = 6;

fn parsed(text: &str) -> Value {
    parse(text, Path::new("")).ok().and_then(|mut all| all.pop()).map(|it| it.value).unwrap_or_default()
}

fn merge(into: &mut Value, later: Value) {
    match (into, later) {
        (Value::Object(own), Value::Object(fields)) => {
            fields.into_iter().for_each(|(key, value)| merge(own.entry(key).or_insert(Value::Null), value));
        }
        (Value::Object(_), Value::Null) => {}
        (into, later) => *into = later,
    }
}

/// Returns the defaults of the chart and its dependencies, with the user's files on top.
fn effective_values(chart: &Chart, given: &[(PathBuf, String)]) -> Value {
    let read = |what, path: &Path| parsed(&show(what, path).unwrap_or_default());
    let mut all = json!({});
    for dependency in chart.path.join("charts").read_dir().into_iter().flatten().flatten().map(|it| it.path())
    {
        all[text_at(&read("chart", &dependency), "/name")] = read("values", &dependency);
    }
    merge(&mut all, read("values", &chart.path));
    given.iter().for_each(|(_, text)| merge(&mut all, parsed(text)));
    all
}

fn add_entries<'a>(value: &'a Value, path: &[String], all: &mut Vec<(Vec<String>, &'a Value)>) {
    for (key, inner) in value.as_object().into_iter().flatten() {
        let path = [path, std::slice::from_ref(key)].concat();
        add_entries(inner, &path, all);
        all.push((path, inner));
    }
}

/// Splits names such as `replicaCount` and `db-replicas` into words in lower case, without the ending of a plural.
fn words<'a>(names: impl IntoIterator<Item = &'a str>) -> BTreeSet<String> {
    let spaced = |c: char| if c.is_uppercase() { format!(" {}", c.to_lowercase()) } else { c.to_string() };
    let text = String::from_iter(names.into_iter().flat_map(|name| name.chars().chain([' '])).map(spaced));
    let all = text.split(|c: char| !c.is_alphabetic()).filter(|word| word.len() > 2);
    all.map(|word| word.trim_end_matches('s').to_owned()).collect()
}

/// Returns the words of a field's path and new content, of its object, and of the named items on the way, such as its container.
fn words_of_field(object: &Value, Difference { path, new, .. }: &Difference) -> BTreeSet<String> {
    let on_the_way = (1..path.len()).map(|end| text_at(object, &format!("{}/name", pointer(&path[..end]))));
    let inner = new.as_object().into_iter().flatten().map(|(key, _)| key.as_str());
    let short = if kind(object) == "PodDisruptionBudget" { "pdb" } else { "" };
    words(path.iter().map(String::as_str).chain(on_the_way).chain(inner).chain([
        kind(object),
        short,
        name(object),
    ]))
}

/// Returns the paths of values with their new contents, with the likeliest one first.
pub(super) fn guesses(
    chart: &Chart,
    given: &[(PathBuf, String)],
    object: &Value,
    difference: &Difference,
) -> Vec<(Vec<String>, Value)> {
    let values = effective_values(chart, given);
    let mut entries = Vec::new();
    add_entries(&values, &[], &mut entries);
    let of_field = words_of_field(object, difference);
    let mut all = Vec::new();
    for (path, old) in entries {
        let own = words(path.iter().map(String::as_str));
        let shared = own.intersection(&of_field).count() as i64;
        // A shared word speaks for a value more than a further word speaks against it.
        let rank = 3 * shared - own.len() as i64;
        all.extend(
            by_content(old, difference, shared > 0)
                .map(|(sureness, new)| (rank + sureness, path.clone(), new)),
        );
        if let Some(inner) = by_name(&path, &difference.path) {
            all.push((rank + 1, [&path[..], inner].concat(), difference.new.clone()));
        }
    }
    all.compact_sort_by_key(|(rank, ..)| Reverse(*rank));
    let mut seen = BTreeSet::new();
    all.retain(|(_, path, new)| seen.insert((path.clone(), new.to_string())));
    all.into_iter().take(GUESSES_MAX).map(|(_, path, new)| (path, new)).collect()
}

/// Returns the rest of a field's path, if a value such as `customLivenessProbe` has the name of a part of it.
fn by_name<'a>(value: &[String], field: &'a [String]) -> Option<&'a [String]> {
    let key = value.last()?.to_lowercase();
    let rest = &field[field.iter().rposition(|part| key.ends_with(&part.to_lowercase()))? + 1..];
    rest.iter().all(|part| part.parse::<usize>().is_err()).then_some(rest)
}

/// Returns the new content of a value whose old one suggests that it produces the field, with a bonus for its rank.
fn by_content(
    value: &Value,
    Difference { old, new, .. }: &Difference,
    is_related: bool,
) -> Option<(i64, Value)> {
    match (value, old, new) {
        (Value::Object(_) | Value::Null, ..) => None,
        _ if value == old => Some((2, new.clone())),
        (_, Value::String(old), Value::String(new)) => {
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            match lines::changed_word(old, new) {
                Some((before, after)) if before == text && value.is_string() => Some((3, after.into())),
                Some((before, after)) if before == text => Some((3, serde_json::from_str(after).ok()?)),
                _ if value.is_string() => Some((9, lines::with_change_of_text(&text, old, new)?.into())),
                _ => None,
            }
        }
        (Value::Array(own), Value::Array(old), Value::Array(new))
            if new.starts_with(old) && old.ends_with(own) =>
        {
            Some((0, json!([own, &new[old.len()..]].concat())))
        }
        // Charts often have a switch for a whole part, such as a preset of affinity.
        (Value::String(level), Value::Null, _) if is_related && level == "soft" => Some((9, "hard".into())),
        (Value::Bool(false), Value::Null, Value::Object(_) | Value::Array(_)) if is_related => {
            Some((0, true.into()))
        }
        _ => None,
    }
}
