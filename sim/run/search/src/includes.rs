//! Joins the fields of several files `search.yaml`.

use firedrill_gallery::profiles::formula::{Formula, Scope};
use serde_json::{Map, Value, json};

pub(crate) type Fields = Map<String, Value>;

/// The fields that apply wherever a server runs. The times of containers come from their first start, and their settings are fixed.
const OF_CONTAINERS: [&str; 12] = [
    "linearizable",
    "switchover",
    "faults",
    "commands",
    "background",
    "arguments",
    "rules",
    "digest",
    "registers",
    "starts_cheaply",
    "strict_disk",
    "checksummed",
];

/// Lists are joined, and so are the entries of maps. Any other value replaces the earlier one.
pub(crate) fn add(all: &mut Fields, more: Fields) {
    for (name, value) in more {
        match (all.get_mut(&name), value) {
            (Some(Value::Array(items)), Value::Array(further)) => items.extend(further),
            (Some(Value::Object(entries)), Value::Object(further)) => entries.extend(further),
            (_, value) => _ = all.insert(name, value),
        }
    }
}

/// Keeps the parts of a built-in file that apply to containers. A formula that names a setting does not, because that is unknown there.
pub(crate) fn for_containers(mut fields: Fields) -> Fields {
    let scope = Scope::new(
        &json!({ "data_nodes": 3, "arbiters": 3, "real": true, "latency": 0, "containers": true, "sharded": false }),
    );
    let can_be_evaluated = |value: &Value| {
        let formula = serde_json::from_value::<Formula>(value.clone()).unwrap_or_default();
        scope.condition(&formula).is_ok() || scope.promised_millis(&formula).is_ok()
    };
    fields.retain(|name, value| {
        match value {
            Value::Array(items) => items.retain(|item| can_be_evaluated(&item["when"])),
            Value::Object(kinds) if name == "faults" => {
                kinds.retain(|_, condition| can_be_evaluated(condition))
            }
            Value::String(_) if name != "digest" && !can_be_evaluated(value) => return false,
            _ => {}
        }
        OF_CONTAINERS.contains(&name.as_str())
    });
    fields
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn containers_get_only_what_does_not_depend_on_settings() {
        let commands = json!([{ "words": "a" }, { "words": "b", "when": "ttl > 3" }, { "words": "c", "when": "data_nodes > 1" }]);
        let fields = json!({ "commands": commands, "switchover": "ttl + 2", "linearizable": true, "recovery": 5, "digest": "sum" });
        let kept = for_containers(fields.as_object().cloned().unwrap_or_default());
        assert_eq!(
            json!(kept),
            json!({ "commands": [commands[0], commands[2]], "linearizable": true, "digest": "sum" })
        );
    }
}
