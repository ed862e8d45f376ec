//! Generates the reference of scenario fields, faults and systems from the schema of scenario files.

use super::{cell, code, table};
use firedrill_contract::terms::CompactSort;
use firedrill_engine::scenario::form::form;
use firedrill_systems::SystemConfig;
use serde_json::Value;

/// The definitions that stand for a text with a unit, and what to call them.
const UNITS: [(&str, &str); 10] = [
    ("Span", "time"),
    ("Millis", "time, or milliseconds"),
    ("Seconds", "time, or seconds"),
    ("Length", "time or range"),
    ("At", "time, range or event"),
    ("Rate", "rate"),
    ("Bytes", "size"),
    ("Chance", "share"),
    ("Seeds", "seeds"),
    ("Fault", "fault"),
];

const UNITS_EXPLAINED: &str = "A *time* is written as `\"250ms\"`, `\"5s\"` or `\"5min\"`, a *range* as `\"20s..25s\"`, a *rate* as \
    `\"200/s\"`, a *size* as `\"64KiB\"` and a *share* as `\"5%\"`. A dot in a name separates nested objects, and `[]` stands for \
    each item of a list.";

/// Definitions may refer to themselves, and nothing that users write is deeper.
const DEPTH_MAX: usize = 6;

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// What a schema refers to, without the `null` of optional values, and the name of its unit if it has one.
fn resolved(schema: &Value) -> (&Value, Option<&'static str>) {
    if let Some(name) = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next()) {
        let definition = &form()["definitions"][name];
        let unit = UNITS.iter().find(|(known, _)| *known == name);
        return unit.map_or_else(|| resolved(definition), |(_, unit)| (definition, Some(*unit)));
    }
    let parts: Vec<&Value> = items(&schema["allOf"])
        .chain(items(&schema["anyOf"]))
        .filter(|part| part["type"] != "null")
        .collect();
    if let [only] = parts.as_slice() { resolved(only) } else { (schema, None) }
}

fn choices(form: &Value) -> impl Iterator<Item = &Value> {
    items(&form["oneOf"]).chain(items(&form["anyOf"])).filter(|part| part["type"] != "null")
}

/// What may be written for a field.
fn kind(schema: &Value) -> String {
    let (form, unit) = resolved(schema);
    let words: Vec<&str> = items(&form["enum"]).chain([&form["const"]]).filter_map(Value::as_str).collect();
    let mut choices: Vec<String> = choices(form).map(kind).collect();
    choices.dedup();
    let name = form["type"].as_str().or(form["type"][0].as_str()).unwrap_or("any");
    match name {
        _ if unit.is_some() => unit.unwrap_or_default().to_owned(),
        _ if !words.is_empty() => code(words),
        _ if !choices.is_empty() => choices.join(", "),
        "array" => format!("list of {}", kind(&form["items"])),
        "integer" | "number" => "number".to_owned(),
        "boolean" => "true or false".to_owned(),
        "string" => "text".to_owned(),
        other => other.to_owned(),
    }
}

fn description(schema: &Value) -> String {
    let own = schema["description"].as_str().or(resolved(schema).0["description"].as_str());
    // The links of doc comments lead to Rust items.
    own.unwrap_or_default().replace("[`", "`").replace("`]", "`")
}

/// Shares are stored in parts per million, but people write them in percent.
fn as_users_write(value: &Value) -> String {
    match value.as_str().and_then(|text| text.strip_suffix("ppm")?.parse::<u32>().ok()) {
        Some(ppm) => format!("\"{}%\"", f64::from(ppm) / 1e4),
        None => value.to_string(),
    }
}

/// A row for each field below this schema. `defaults` is the value that the defaults make of it.
fn rows(schema: &Value, defaults: &Value, path: &str, out: &mut Vec<Vec<String>>) {
    let (form, unit) = resolved(schema);
    if unit.is_some() || path.matches('.').count() > DEPTH_MAX {
        return;
    }
    let dot = if path.is_empty() { "" } else { "." };
    for (name, field) in form["properties"].as_object().into_iter().flatten() {
        let path = format!("{path}{dot}{name}");
        let default = Some(&defaults[name]).filter(|value| !value.is_null()).unwrap_or(&field["default"]);
        let is_required = items(&form["required"]).any(|required| required == name.as_str());
        let shown = match default {
            Value::Null if is_required && form["properties"].as_object().is_some_and(|all| all.len() > 1) => {
                "required".to_owned()
            }
            Value::Null | Value::Object(_) => String::new(),
            value => code([as_users_write(value)]),
        };
        // The only field of an enum's variant is described by that variant.
        let is_variant = field["description"].is_null()
            && is_required
            && form["properties"].as_object().is_some_and(|all| all.len() == 1);
        let meaning = description(if is_variant && form["description"].is_string() { form } else { field });
        out.push(vec![code([&path]), kind(field), shown, meaning]);
        // Systems have a page of their own, and both kinds of workload have the same fields.
        if !["system", "workload.register"].contains(&path.as_str()) {
            rows(field, default, &path, out);
        }
    }
    choices(form).for_each(|choice| rows(choice, defaults, path, out));
    for (key, suffix) in [("items", "[]"), ("additionalProperties", ".NAME")] {
        if form[key].is_object() {
            rows(&form[key], &Value::Null, &format!("{path}{suffix}"), out);
        }
    }
}

fn fields(schema: &Value, defaults: &Value) -> String {
    let mut found = Vec::new();
    rows(schema, defaults, "", &mut found);
    table(&["Field", "Value", "Default", "Meaning"], found)
}

/// The variants of an enum whose key names the variant: that key, the variant, and the schema of its value.
fn variants(definition: &str) -> impl Iterator<Item = (&'static String, &'static Value, &'static Value)> {
    items(&form()["definitions"][definition]["oneOf"]).filter_map(|variant| {
        let (name, schema) = variant["properties"].as_object()?.iter().next()?;
        Some((name, variant, schema))
    })
}

pub(super) fn scenario() -> String {
    format!(
        "# Scenario fields\n\nUse this page to look up a field of a scenario file, such as `\"duration\": \"90s\"`. \
         [Write a scenario](scenarios.md) has a complete example. [Faults](faults.md) and [server settings](server-settings.md) \
         have pages of their own.\n\n{UNITS_EXPLAINED}\n\n{}",
        fields(form(), &Value::Null)
    )
}

pub(super) fn faults() -> String {
    let targets = firedrill_simulator::view::WORDS
        .iter()
        .chain([&firedrill_simulator::view::CAUSE])
        .map(|(word, meaning)| vec![code([word]), (*meaning).to_owned()]);
    let mut out = format!(
        "# Faults\n\nUse this page to look up a fault for the list `faults` of a scenario, such as \
         `{{\"pause\": {{\"target\": \"primary\", \"at\": \"20s\", \"for\": \"8s\"}}}}`. \
         [Write a scenario](scenarios.md#choose-a-fault) has an example of each kind.\n\n{UNITS_EXPLAINED}\n\n\
         The field `at` takes these forms. {}\n\n## Targets\n\nA target is a node's name, `zone:NAME`, `rack:NAME`, or one of the \
         words below. Join several with `+`. *Arbiters* are the nodes that decide on a failover, such as sentinels.\n\n{}",
        cell(&description(&form()["definitions"]["At"])),
        table(&["Target", "Meaning"], targets)
    );
    for (name, _, schema) in variants("Fault") {
        out += &format!("## {name}\n\n{}\n\n{}", cell(&description(schema)), fields(schema, &Value::Null));
    }
    out
}

pub(super) fn systems() -> String {
    let mut out = format!(
        "# Server settings\n\nUse this page to look up a setting below `system` in a scenario, such as \
         `{{\"sentinel\": {{\"down-after-milliseconds\": 5000}}}}`. Settings with hyphens are the servers' own options. \
         `firedrill validate --print` shows the values that a scenario ends up with.\n\n{UNITS_EXPLAINED}\n\n"
    );
    let defaults: Vec<Value> =
        SystemConfig::defaults().iter().map(|system| serde_json::json!(system)).collect();
    let mut all: Vec<_> = variants("SystemConfig").collect();
    all.compact_sort_by_key(|(name, ..)| {
        ["programs", "memgraph", "cluster", "sentinel"].iter().position(|first| first == name)
    });
    for (name, variant, schema) in all.into_iter().rev() {
        let default = defaults.iter().find_map(|system| system.get(name)).unwrap_or(&Value::Null);
        out += &format!("## {name}\n\n{}\n\n{}", cell(&description(variant)), fields(schema, default));
    }
    out
}

#[test]
fn every_field_has_a_meaning_of_its_own() {
    let pages = scenario() + &faults() + &systems();
    let units: Vec<String> =
        UNITS.iter().map(|(name, _)| description(&form()["definitions"][name])).collect();
    let is_placeholder = |row: &&str| {
        let meaning = row.trim_end_matches('|').rsplit(" | ").next().unwrap_or_default().trim();
        meaning.is_empty() || units.iter().any(|unit| unit == meaning) || row.contains("ppm\"`")
    };
    let rows = pages.lines().filter(|line| line.starts_with("| `"));
    assert_eq!(rows.filter(is_placeholder).collect::<Vec<_>>(), [""; 0]);
}
