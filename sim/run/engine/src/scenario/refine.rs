//! Makes errors more precise for settings objects that are flattened from several structs.
//!
//! serde buffers the keys of such an object before it parses them, so its error names only the object. This module
//! finds the offending key and lists the valid names from the schema.

use super::form::{Key, form_at, keys, settings_of};
use super::load::Diagnosis;
use super::{Scenario, locate};
use firedrill_files::input::nearest::nearest;
use firedrill_files::secrets::excerpt_of;
use serde_json::Value;

/// The parser's message about a scenario, without its place.
fn message(text: &str) -> Option<String> {
    let error =
        serde_path_to_error::deserialize::<_, Scenario>(&mut serde_json::Deserializer::from_str(text));
    let text = error.err()?.into_inner().to_string();
    Some(text.rsplit_once(" at line ").map_or(&*text, |(what, _)| what).to_owned())
}

/// The same diagnosis with a more exact place, and with the names that may stand there.
pub(super) fn refine(mut diagnosis: Diagnosis, text: &str) -> Diagnosis {
    let name = quoted(&diagnosis.what).map(str::to_owned);
    if let Some(name) = name
        && diagnosis.what.starts_with("unknown field")
    {
        let object = match diagnosis.place.strip_suffix(&name) {
            Some(object) if object.is_empty() || object.ends_with('.') => object.trim_end_matches('.'),
            _ => &diagnosis.place,
        };
        let known = form_at(object).map(keys).unwrap_or_default();
        if object.is_empty() && name == "capsule" {
            diagnosis.what = "this is the reproducer (capsule) of a run, not a scenario".to_owned();
            diagnosis.help = Some("run it again with `firedrill replay`".to_owned());
        } else if !known.is_empty() {
            diagnosis.help = renamed(&name, &known, object)
                .or_else(|| place_of(&name, object))
                .or_else(|| suggestion(&name, &known));
            let names: Vec<String> = known.iter().map(|key| format!("`{}`", key.name)).collect();
            diagnosis.what = format!("unknown field `{name}`, expected one of {}", names.join(", "));
        }
        let dot = if object.is_empty() { "" } else { "." };
        let place = format!("{object}{dot}{name}");
        return at(diagnosis, place, text);
    }
    let Ok(mut tree) = serde_json::from_str::<Value>(text) else { return diagnosis };
    let mut place = diagnosis.place.clone();
    while let Some(inner) = culprit(&mut tree, &place, &diagnosis.what) {
        place = inner;
    }
    if place == diagnosis.place { diagnosis } else { at(diagnosis, place, text) }
}

/// The first name in backquotes.
fn quoted(what: &str) -> Option<&str> {
    what.split('`').nth(1)
}

/// Options of the servers whose values are written in another way here, so that no alias would do.
const WRITTEN_DIFFERENTLY: [(&str, &str); 7] = [
    ("appendonly", "persistence"),
    ("masters", "shards"),
    ("monitor", "quorum"),
    ("replica-priority", "priorities"),
    ("shutdown-on-sigterm", "hand_over"),
    ("slave-priority", "priorities"),
    ("slaves", "replicas"),
];

fn renamed(name: &str, known: &[Key], object: &str) -> Option<String> {
    let (_, ours) = WRITTEN_DIFFERENTLY.iter().find(|(option, _)| *option == name)?;
    if known.iter().any(|key| key.name == *ours) {
        return Some(format!("`{name}` is written as `{ours}`"));
    }
    Some(format!("`{name}` is written as `{ours}`: {}", place_of(ours, object)?))
}

/// Where a setting belongs that stands in the wrong object of a system.
fn place_of(name: &str, object: &str) -> Option<String> {
    let system = object.strip_prefix("system.")?.split('.').next()?;
    let settings = settings_of(system);
    let mut places = settings.iter().filter_map(|setting| {
        let (parent, last) = setting.path.rsplit_once('.')?;
        (last == name || setting.old_names.contains(&name)).then_some(parent)
    });
    let place = places.next()?;
    Some(match places.next() {
        None => format!("`{name}` belongs in `{place}`"),
        Some(other) => format!("`{name}` belongs in `{place}` or in `{other}`"),
    })
}

/// The present name of what was probably meant.
fn suggestion(wrong: &str, known: &[Key]) -> Option<String> {
    let names = known.iter().flat_map(|key| key.old_names.iter().copied().chain([key.name]));
    let near = nearest(wrong, names)?;
    let key = known.iter().find(|key| key.name == near || key.old_names.contains(&near))?;
    Some(format!("did you mean `{}`?", key.name))
}

fn at(diagnosis: Diagnosis, place: String, text: &str) -> Diagnosis {
    let Some(found) = locate::place(text, &place) else { return Diagnosis { place, ..diagnosis } };
    let byte = if diagnosis.what.starts_with("unknown field") { found.key } else { found.value };
    let (line, column) = locate::line_and_column(text, byte);
    let excerpt = excerpt_of(text.lines().nth(line - 1).unwrap_or(""));
    Diagnosis { place, line, column, excerpt, ..diagnosis }
}

/// The value inside the object at `place` without which this error does not occur.
fn culprit(tree: &mut Value, place: &str, what: &str) -> Option<String> {
    let pointer = place.replace(['.', '['], "/").replace(']', "");
    let pointer = if pointer.is_empty() { pointer } else { format!("/{pointer}") };
    let names: Vec<String> = tree.pointer(&pointer)?.as_object()?.keys().cloned().collect();
    names.into_iter().find_map(|name| {
        let value = tree.pointer_mut(&pointer)?.as_object_mut()?.remove(&name)?;
        let without = message(&tree.to_string());
        tree.pointer_mut(&pointer)?.as_object_mut()?.insert(name.clone(), value);
        let gone = without.is_none_or(|now| now != what && !now.starts_with("missing field"));
        let dot = if place.is_empty() { "" } else { "." };
        gone.then(|| format!("{place}{dot}{name}"))
    })
}
