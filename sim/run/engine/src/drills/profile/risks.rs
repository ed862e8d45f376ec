//! Describes the accepted risks in the schema of the hints.

use crate::scenario::Span;
use schemars::{Schema, SchemaGenerator, json_schema};
use serde_json::json;

/// Returns the schema of the accepted risks, by their names.
pub fn schema(generator: &mut SchemaGenerator) -> Schema {
    let time = generator.subschema_for::<Span>();
    let bound = json!([time, { "type": "string", "pattern": "^fault *\\+ *[0-9]" }]);
    let kinds = [
        "loss",
        "outage",
        "redundancy",
        "application",
        "split_brain",
        "inconsistency",
        "failover",
        "side_service",
        "property",
        "damage",
        "other",
    ];
    let fields = json!({
        "reason": { "description": "Why the risk is acceptable.", "type": "string" },
        "cause": { "description": "The name of the accepted cause.", "type": "string" },
        "drills": { "description": "The drills for that cause. The default is the name of the entry.", "type": "array", "minItems": 1, "items": { "type": "string" } },
        "until": { "description": "The last day, in UTC.", "type": ["string", "null"], "format": "date" },
        "rto": { "description": "The longest outage that is accepted.", "anyOf": bound },
        "rpo": { "description": "The longest window of lost writes that is accepted.", "anyOf": bound },
        "kinds": { "description": "The accepted kinds of failure.", "type": "array", "minItems": 1, "items": { "enum": kinds } },
    });
    json_schema!({
        "type": ["object", "null"],
        "additionalProperties": {
            "type": "object", "properties": fields, "required": ["reason"], "additionalProperties": false
        }
    })
}
