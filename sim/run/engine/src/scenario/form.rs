//! Provides the JSON schema of scenario files, including the older field names that are still accepted.

use super::Scenario;
use serde_json::{Map, Value, json};
use std::sync::LazyLock;

/// In [`form`], the older names of a value, beside its description.
pub const OLD_NAMES: &str = "x-old-names";

/// The JSON schema of a scenario, in which the older names of a value stand under [`OLD_NAMES`].
pub fn form() -> &'static Value {
    static FORM: LazyLock<Value> = LazyLock::new(|| {
        let generator = schemars::generate::SchemaSettings::draft07().into_generator();
        generator.into_root_schema_for::<Scenario>().into()
    });
    &FORM
}

/// The JSON schema for editors and other tools. They know no older names: each is a property of its own.
pub fn schema() -> String {
    let mut schema = form().clone();
    list_old_names(&mut schema);
    if let Some(system) = schema.pointer_mut("/properties/system") {
        let file = "The name of a system, which takes its defaults, or of a file beside this one that defines a system for several scenarios.";
        let about = "The system of the file `from`, into which the other keys are merged as in RFC 7396.";
        let changed = json!({ "type": "object", "required": ["from"], "description": about });
        *system = json!({ "anyOf": [system.take(), { "type": "string", "description": file }, changed] });
    }
    // A schema is written with what matters most first, and not by the alphabet.
    let schema = schemars::Schema::try_from(schema).expect("it was one");
    serde_json::to_string_pretty(&schema).expect("a schema is JSON") + "\n"
}

fn list_old_names(schema: &mut Value) {
    if let Some(Value::Object(properties)) = schema.get_mut("properties") {
        let mut old = Map::new();
        for (name, property) in properties.iter_mut() {
            let Some(fields) = property.as_object_mut() else { continue };
            for old_name in fields.remove(OLD_NAMES).iter().filter_map(Value::as_array).flatten() {
                let same = json!({ "description": format!("Older name of `{name}`."), "deprecated": true });
                old.insert(old_name.as_str().unwrap_or_default().to_owned(), same);
            }
        }
        properties.extend(old);
    }
    match schema {
        Value::Object(fields) => fields.values_mut().for_each(list_old_names),
        Value::Array(items) => items.iter_mut().for_each(list_old_names),
        _ => {}
    }
}

/// A key that an object may have, and the form of its value.
pub struct Key {
    pub name: &'static str,
    pub old_names: Vec<&'static str>,
    pub value: &'static Value,
}

/// The keys of the objects that may stand where this form does.
pub fn keys(form: &'static Value) -> Vec<Key> {
    let key = |(name, value): (&'static String, &'static Value)| {
        let old = value.get(OLD_NAMES).and_then(Value::as_array).into_iter().flatten();
        Key { name, old_names: old.filter_map(Value::as_str).collect(), value }
    };
    let own = form.get("properties").and_then(Value::as_object).into_iter().flatten().map(key);
    let reference = form.get("$ref").and_then(Value::as_str).and_then(|path| path.strip_prefix('#'));
    let referred = reference.and_then(|path| self::form().pointer(path));
    let choices = ["allOf", "anyOf", "oneOf"].into_iter().filter_map(|choice| form.get(choice)?.as_array());
    own.chain(referred.into_iter().chain(choices.flatten()).flat_map(keys)).collect()
}

/// The form of the value at a path such as `faults[1].crash.at`, if there may be one.
pub fn form_at(path: &str) -> Option<&'static Value> {
    path.split('.').filter(|part| !part.is_empty()).try_fold(form(), |form, part| {
        let (name, indices) = part.split_at(part.find('[').unwrap_or(part.len()));
        let known = keys(form).into_iter().find(|key| key.name == name || key.old_names.contains(&name))?;
        indices.matches('[').try_fold(known.value, |form, _| items(form))
    })
}

fn items(form: &'static Value) -> Option<&'static Value> {
    let choices = ["allOf", "anyOf", "oneOf"].into_iter().filter_map(|choice| form.get(choice)?.as_array());
    form.get("items").or_else(|| choices.flatten().find_map(items))
}

/// A value that a system's settings may have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// Its path, as `system.sentinel.down-after-milliseconds`.
    pub path: String,
    /// Other names that may stand in place of the last part, as `down_after`.
    pub old_names: Vec<&'static str>,
}

/// All settings of a system, named as in a scenario: `sentinel`.
pub fn settings_of(system: &str) -> Vec<Setting> {
    fn add(key: &Key, before: &str, found: &mut Vec<Setting>) {
        let path = format!("{before}.{}", key.name);
        let inner = keys(key.value);
        if inner.is_empty() {
            found.push(Setting { path, old_names: key.old_names.clone() });
        } else {
            inner.iter().for_each(|key| add(key, &path, found));
        }
    }
    let mut found = Vec::new();
    let systems = form_at("system").map(keys).unwrap_or_default();
    systems.iter().filter(|key| key.name == system).for_each(|key| add(key, "system", &mut found));
    found
}

/// Gives each key its present name, so that two scenarios can be compared or merged.
pub fn rename_old(value: &mut Value, form: &'static Value) {
    match value {
        Value::Object(fields) => {
            let known = keys(form);
            *fields = std::mem::take(fields)
                .into_iter()
                .map(|(name, mut value)| {
                    let is = |key: &&Key| key.name == name || key.old_names.contains(&name.as_str());
                    let Some(key) = known.iter().find(is) else { return (name, value) };
                    rename_old(&mut value, key.value);
                    (key.name.to_owned(), value)
                })
                .collect();
        }
        Value::Array(values) => {
            if let Some(form) = items(form) {
                values.iter_mut().for_each(|value| rename_old(value, form));
            }
        }
        _ => {}
    }
}
