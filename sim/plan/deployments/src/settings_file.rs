//! Checks the hints of a `firedrill.yaml`, and describes them in a schema.

use crate::discovery::Wording;
use crate::discovery::hints::{ProjectHints, ServiceHints};
use crate::error::InputError;
use crate::kubernetes;
use crate::programs::description::{ClientOperation, Event};
use crate::settings_hints::{DNS_PODS, is_about_cluster};
use firedrill_containers::compose::settings::{HOSTS, SettingsDocument};
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// Returns the schema of each key that holds a hint.
pub fn schemas_of_hints(generator: &mut SchemaGenerator) -> Map<String, Value> {
    let properties = |schema: schemars::Schema| {
        schema.get("properties").and_then(Value::as_object).cloned().unwrap_or_default()
    };
    let mut all = properties(ProjectHints::json_schema(generator));
    let of_config = properties(kubernetes::Config::json_schema(generator));
    all.extend(of_config.into_iter().filter(|(key, _)| is_about_cluster(key)));
    let about = "The number of CoreDNS pods in Kubernetes. The default is 2. Set 0 if they share no nodes with your pods.";
    all.insert(DNS_PODS.to_owned(), json!({ "description": about, "type": "integer", "minimum": 0 }));
    let mut services = Value::from(generator.subschema_for::<BTreeMap<String, ServiceHints>>());
    services["description"] =
        json!("The settings for individual services of a Compose file, by their names.");
    all.insert("services".to_owned(), services);
    let mut hosts = Value::from(generator.subschema_for::<BTreeMap<String, crate::compose::HostSettings>>());
    hosts["description"] = json!("The machines that run their servers without containers, by their names.");
    all.insert(HOSTS.to_owned(), hosts);
    let events = Value::from(Event::json_schema(generator));
    let operations = Value::from(ClientOperation::json_schema(generator));
    for schema in all.values_mut() {
        limit_keys(schema, &["log", "events"], &events);
        limit_keys(schema, &["requests"], &operations);
    }
    all
}

/// Gives the mappings of these names the variants of an enum as their keys, which the derived schemas leave open.
fn limit_keys(schema: &mut Value, mappings: &[&str], variants: &Value) {
    for name in mappings {
        if let Some(mapping) = schema.pointer_mut(&format!("/properties/{name}")) {
            let names = variants["oneOf"].as_array().into_iter().flatten().map(|it| &it["const"]);
            mapping["propertyNames"] = json!({ "enum": Vec::from_iter(names) });
        }
    }
    match schema {
        Value::Object(keywords) => keywords.values_mut().for_each(|it| limit_keys(it, mappings, variants)),
        Value::Array(choices) => choices.iter_mut().for_each(|it| limit_keys(it, mappings, variants)),
        _ => {}
    }
}

/// Checks the value of each hint by itself, so that an error has its line.
///
/// # Errors
/// A hint is invalid. The message may contain a password.
pub fn check_hints(settings: &SettingsDocument) -> Result<(), InputError> {
    for (key, value) in settings.hints() {
        let prefix = format!("{}: ", settings.place_of(&[&key]));
        let alone = json!({ &key: value });
        let checked = if key == DNS_PODS {
            firedrill_engine::quoted::read_unquoted::<u64>(value)
                .map(drop)
                .map_err(|why| format!("{prefix}{key}: {why}"))
        } else if is_about_cluster(&key) {
            firedrill_engine::quoted::read_unquoted::<kubernetes::Config>(alone)
                .map(drop)
                .map_err(|why| format!("{prefix}{why}"))
        } else {
            ProjectHints::read_at(&alone, &prefix, Wording::Compose).map(drop)
        };
        checked.map_err(InputError::Hints)?;
    }
    crate::compose::settings_of_hosts(settings).map_err(InputError::Hints)?;
    for (name, hints) in settings.services() {
        let prefix = format!("{}: services.{name}.", settings.place_of(&["services", name]));
        ServiceHints::read_at(hints, &prefix).map_err(InputError::Hints)?;
    }
    Ok(())
}
