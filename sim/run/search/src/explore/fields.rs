//! Lists the values of a scenario that a search can change. They come from the schema, so they include the values that
//! the file leaves out.

use firedrill_engine::scenario::Scenario;
use firedrill_engine::scenario::form::{OLD_NAMES, form};
use serde_json::Value;

/// A value of a scenario.
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// Where it stands in the file, as `system.sentinel.down-after-milliseconds` or `faults[1].cut.for`.
    pub path: String,
    /// Other names that may stand in place of the last part, as `down_after`.
    pub other_names: Vec<String>,
    /// What it is; `None`: the file leaves it out, and it has no default that is written.
    pub value: Option<Value>,
    pub kind: Kind,
}

/// What a value may be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A length of time.
    Time,
    /// A length of time, or a range that each seed draws from.
    TimeOrRange,
    /// When a fault begins: a time, a range or an event.
    Moment,
    Rate,
    Size,
    Chance,
    Whole,
    Flag,
    /// One of these words.
    Word(Vec<String>),
    Other,
}

/// Parts of the file that describe a scenario or check it, and do not change what happens in a run.
const NO_CAUSE: [&str; 17] = [
    "$schema",
    "version",
    "name",
    "story",
    "source",
    "affects",
    "note",
    "tags",
    "not_simulated",
    "expect",
    "targets",
    "seeds",
    "min_runs",
    "inert_max",
    "linearizability_budget",
    "caught_by",
    "remedy",
];

/// Every value of a scenario that can change its runs.
pub fn fields(scenario: &Scenario) -> Vec<Field> {
    let mut found = Vec::new();
    walk(form(), Some(&scenario.to_value()), "", &mut found);
    found
}

fn walk(schema: &Value, value: Option<&Value>, path: &str, found: &mut Vec<Field>) {
    let form = resolved(schema);
    if let Some(properties) = form.get("properties").and_then(Value::as_object) {
        for (name, inner) in properties {
            if path.is_empty() && NO_CAUSE.contains(&name.as_str()) {
                continue;
            }
            let dot = if path.is_empty() { "" } else { "." };
            walk(inner, value.and_then(|value| value.get(name)), &format!("{path}{dot}{name}"), found);
        }
        return;
    }
    // Of a choice between objects only the part that the scenario has can be meant.
    if let Some(variant) = value.and_then(|value| variant(form, value)) {
        return walk(variant, value, path, found);
    }
    if let (Some(items), Some(Value::Array(values))) = (form.get("items"), value) {
        for (at, item) in values.iter().enumerate() {
            walk(items, Some(item), &format!("{path}[{at}]"), found);
        }
    }
    if path == OWN_SETTINGS {
        found.extend(value.and_then(Value::as_object).into_iter().flatten().filter_map(own_setting));
    }
    let other_names =
        server_name(schema).or_else(|| server_name(form)).into_iter().chain(old_names(schema)).collect();
    found.push(Field { path: path.to_owned(), other_names, value: value.cloned(), kind: kind(schema) });
}

/// A description of programs names these settings itself, so the schema does not list them.
const OWN_SETTINGS: &str = "system.programs.settings";

fn own_setting((name, value): (&String, &Value)) -> Option<Field> {
    let kind = match value {
        Value::Bool(_) => Kind::Flag,
        Value::Number(number) if number.is_u64() => Kind::Whole,
        _ => Kind::Other,
    };
    // These characters separate the parts of a path.
    let path = (!name.contains(['.', '['])).then(|| format!("{OWN_SETTINGS}.{name}"))?;
    Some(Field { path, other_names: Vec::new(), value: Some(value.clone()), kind })
}

/// The variant of a choice that this object is an example of.
fn variant<'a>(form: &'a Value, value: &Value) -> Option<&'a Value> {
    let key = value.as_object()?.keys().next()?;
    let has = |variant: &&Value| variant.get("properties").is_some_and(|fields| fields.get(key).is_some());
    form.get("oneOf")?.as_array()?.iter().find(has)
}

/// The name behind a reference, and what it refers to.
fn referred(schema: &Value) -> Option<(&str, &'static Value)> {
    let name = schema.get("$ref")?.as_str()?.rsplit('/').next()?;
    Some((name, form().get("definitions")?.get(name)?))
}

/// What a value has the form of, without references and without the `null` of values that may be left out.
fn inner(schema: &Value) -> Option<&Value> {
    let one = |list: &str| {
        let mut parts =
            schema.get(list)?.as_array()?.iter().filter(|part| part.get("type") != Some(&"null".into()));
        let first = parts.next()?;
        if parts.next().is_some() { None } else { Some(first) }
    };
    one("allOf").or_else(|| one("anyOf"))
}

fn resolved(schema: &Value) -> &Value {
    let next = referred(schema).map(|(_, form)| form).or_else(|| inner(schema));
    next.map_or(schema, resolved)
}

fn kind(schema: &Value) -> Kind {
    let named = referred(schema).map(|(name, _)| name);
    match named {
        Some("Span" | "Millis") => return Kind::Time,
        Some("Length") => return Kind::TimeOrRange,
        Some("At") => return Kind::Moment,
        Some("Rate") => return Kind::Rate,
        Some("Bytes") => return Kind::Size,
        Some("Chance") => return Kind::Chance,
        _ => {}
    }
    if let Some(next) = referred(schema).map(|(_, form)| form).or_else(|| inner(schema)) {
        return kind(next);
    }
    let is = |name: &str| match schema.get("type") {
        Some(Value::Array(names)) => names.iter().any(|known| known == name),
        known => known.is_some_and(|known| known == name),
    };
    let words = schema.get("oneOf").and_then(Value::as_array).map(|variants| {
        variants.iter().filter_map(|variant| Some(variant.get("const")?.as_str()?.to_owned())).collect()
    });
    match words {
        Some(words) => Kind::Word(words),
        None if is("integer") => Kind::Whole,
        None if is("boolean") => Kind::Flag,
        None => Kind::Other,
    }
}

fn old_names(schema: &Value) -> impl Iterator<Item = String> {
    let names = schema.get(OLD_NAMES).and_then(Value::as_array).into_iter().flatten();
    names.filter_map(|name| name.as_str().map(str::to_owned))
}

/// The schema names the server's option first, as in "`min-replicas-to-write`; 0 for off."
fn server_name(schema: &Value) -> Option<String> {
    let (name, _) = schema.get("description")?.as_str()?.strip_prefix('`')?.split_once('`')?;
    let plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'));
    plain.then(|| name.to_owned())
}
