//! Writes a fault as a person would write it in a scenario. Users have stored their drills, so an update must spell them as before.

use crate::drills::standard::ms;
use crate::scenario::Span;
use crate::scenario::faults::{Direction, Fault, Keeps, Shape};
use serde_json::{Map, Value, json};

/// The fields that hold a time or a range. A drill writes 2 minutes there as `120s`, where a `Span` would write `2m`.
const TIMES: [&str; 15] = [
    "after",
    "at",
    "back",
    "calculated",
    "delay",
    "during",
    "every",
    "for",
    "grace",
    "jump",
    "jump_back",
    "plus",
    "restart_after",
    "spread",
    "takes",
];

/// Returns a fault as the file of a drill has it, which omits most fields that have their default value.
pub fn to_json(fault: &Fault) -> Value {
    let mut written = json!(fault);
    let fields = written[fault.kind()].as_object_mut().expect("a fault is an object below its kind");
    fields.retain(|name, value| !is_default(name, value));
    spell_times(fields);
    // Stored drills have these fields even with their default, and the interval of backups as a `Span` writes it.
    match fault {
        Fault::Upgrade(upgrade) => {
            fields.insert("back".to_owned(), json!(upgrade.back));
        }
        Fault::Restore(restore) => {
            fields.insert("before_start".to_owned(), json!(restore.before_start));
            fields.insert("commands".to_owned(), json!(restore.commands));
        }
        Fault::Runbook(runbook) if runbook.every.is_some() => {
            fields.insert("every".to_owned(), json!(runbook.every));
        }
        _ => {}
    }
    written
}

fn is_default(field: &str, value: &Value) -> bool {
    match field {
        "times" => *value == 1,
        "data" => *value == json!(Keeps::default()),
        "direction" => *value == json!(Direction::default()),
        "shape" => *value == json!(Shape::default()),
        _ => *value == false || *value == 0,
    }
}

fn spell_times(fields: &mut Map<String, Value>) {
    for (_, value) in fields.iter_mut().filter(|(name, _)| TIMES.contains(&name.as_str())) {
        match value {
            Value::String(range) => *range = Vec::from_iter(range.split("..").map(in_seconds)).join(".."),
            Value::Object(event) => spell_times(event),
            _ => {}
        }
    }
}

fn in_seconds(time: &str) -> String {
    time.parse::<Span>().map_or_else(|_| time.to_owned(), |span| ms(span.0.as_millis() as u64))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::drills::fault::{self, Target, Timed, at};
    use serde::Deserialize;

    #[test]
    fn a_fault_is_written_in_seconds_without_its_defaults_and_reads_back_the_same() {
        let fault = fault::crash(&Target::Primary, 120_000).starting(at::after_start(60_000));
        let written = to_json(&fault);
        let at = json!({ "on": "began", "plus": "60s" });
        assert_eq!(written, json!({ "crash": { "target": "primary", "at": at, "restart_after": "120s" } }));
        assert_eq!(Fault::deserialize(&written).ok(), Some(fault));
    }
}
