//! Lists the settings that differ between the two sides of a comparison. They are the most likely cause of a difference
//! in the results.

use firedrill_engine::passwords::Passwords;
use firedrill_engine::scenario::Scenario;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Settings that are named; the rest is counted.
const NAMED_MAX: usize = 5;

/// Parts of a scenario that do not change a run.
const WORDS: [&str; 7] = ["$schema", "version", "name", "story", "tags", "seeds", "expect"];

/// What Firedrill has recorded about a Compose project. Only the images among it are the user's settings.
const SURVEYED: [&str; 7] = [
    "system.kubernetes.digests",
    "system.kubernetes.containers",
    "system.kubernetes.files",
    "system.kubernetes.upgrade_files",
    "system.compose.digests",
    "system.compose.containers",
    "system.compose.files",
];

/// Each setting that differs between scenarios of a pair, with both values: `down-after-milliseconds 5s -> 15s`.
pub(super) fn differences(a: &[Scenario], b: &[Scenario]) -> Vec<String> {
    let mut found: BTreeSet<String> = BTreeSet::new();
    // One scenario on each side is a pair, whatever the two are called.
    let is_pair = a.len() == 1 && b.len() == 1;
    for a in a {
        let Some(b) = b.iter().find(|b| is_pair || b.name == a.name) else { continue };
        let kinds =
            |side: &Scenario| side.faults.iter().map(|fault| fault.kind()).collect::<Vec<_>>().join(" and ");
        let kinds = [a, b]
            .map(|side| Some(kinds(side)).filter(|kinds| !kinds.is_empty()).unwrap_or("none".to_owned()));
        let passwords = [a, b].map(Passwords::of);
        let a = settings(a);
        let b = settings(b);
        let mut paths: BTreeSet<&String> = a.keys().chain(b.keys()).collect();
        if kinds[0] != kinds[1] {
            // Fields of other faults are no changes.
            paths.retain(|path| !path.starts_with("faults"));
            found.insert(format!("faults {}", kinds.join(" -> ")));
        }
        paths
            .retain(|path| !SURVEYED.iter().any(|start| path.starts_with(start)) || path.ends_with(".image"));
        for path in paths.into_iter().filter(|path| a.get(*path) != b.get(*path)) {
            let is_image = path.contains(".replace_images.");
            let name = if is_image { "image" } else { path.rsplit('.').next().unwrap_or(path) };
            // A value may be a password on one side only.
            let hidden = |value: &String| match path.starts_with("system.") {
                true => passwords[0].shown(name, &passwords[1].shown(name, value)),
                false => passwords[0].hide(&passwords[1].hide(value)),
            };
            let show = |side: &BTreeMap<String, String>| side.get(path).map_or("none".to_owned(), hidden);
            found.insert(format!("{name} {} -> {}", show(&a), show(&b)));
        }
    }
    let more = found.len().saturating_sub(NAMED_MAX);
    let named = found.into_iter().take(NAMED_MAX);
    named.chain((more > 0).then(|| format!("{more} more"))).collect()
}

/// The single values of a scenario by their paths.
fn settings(scenario: &Scenario) -> BTreeMap<String, String> {
    let mut out = BTreeMap::new();
    if let Value::Object(fields) = scenario.to_value() {
        for (name, value) in fields.iter().filter(|(name, _)| !WORDS.contains(&name.as_str())) {
            add(name, value, &mut out);
        }
    }
    out
}

fn add(path: &str, value: &Value, out: &mut BTreeMap<String, String>) {
    match value {
        Value::Object(fields) => {
            fields.iter().for_each(|(name, value)| add(&format!("{path}.{name}"), value, out));
        }
        Value::Array(items) if items.iter().any(Value::is_object) => {
            items.iter().enumerate().for_each(|(at, value)| add(&format!("{path}.{at}"), value, out));
        }
        Value::String(text) => drop(out.insert(path.to_owned(), text.clone())),
        other => drop(out.insert(path.to_owned(), other.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_search::explore::set_text;
    use std::path::Path;

    #[test]
    fn a_changed_password_is_named_without_its_values() {
        let with = |word: &str| {
            let settings =
                serde_json::json!({"settings": {"dsn": format!("host=db password={word}"), "pass": word}});
            let text = serde_json::json!({"name": "a", "system": {"programs": settings}}).to_string();
            [firedrill_engine::scenario::reread(&text).expect("it has the form of a scenario")]
        };
        assert_eq!(
            differences(&with("first-word"), &with("second-word")),
            ["dsn host=db password=*** -> host=db password=***", "pass *** -> ***"]
        );
    }

    #[test]
    fn the_one_setting_that_differs_is_named_with_both_values() {
        let path = Path::new(firedrill_gallery::BUILT_IN).join("sentinel/primary-crash.json");
        let a = firedrill_engine::scenario::load(&path).expect("it is in the gallery").scenario;
        let field = firedrill_search::explore::find(&a, "down_after").expect("Sentinel has it").path;
        let mut b = set_text(&a, &field, "17s").expect("it is a time").scenario;
        b.story = "another one".to_owned();
        let found = differences(std::slice::from_ref(&a), std::slice::from_ref(&b));
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(
            found[0].starts_with("down-after-milliseconds ") && found[0].ends_with("-> 17s"),
            "{found:?}"
        );
        assert!(differences(std::slice::from_ref(&a), std::slice::from_ref(&a)).is_empty());
        let calm = Scenario { faults: Vec::new(), ..a.clone() };
        assert_eq!(differences(&[a], &[calm]), ["faults crash -> none"]);
    }
}
