//! Defines the parts of a plan, and writes them as a scenario has them.

use firedrill_engine::scenario::merge;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Setting {
    pub label: String,
    /// A merge patch of the scenario.
    pub patch: Value,
}

/// A fault or a command. Its times are milliseconds from the beginning of the storm or of the finale.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Step {
    pub fault: String,
    pub fields: Value,
    pub at: u64,
    pub lasts: u64,
    /// The event for which it waits from `at` on, and the longest wait.
    pub trigger: Option<(Value, u64)>,
}

pub(crate) fn span(millis: u64) -> String {
    format!("{millis}ms")
}

impl Setting {
    /// An object is a patch of the whole scenario. Any other value belongs at the path `name` of the system's settings.
    pub fn new(system: &str, name: &str, value: &Value) -> Setting {
        if value.is_object() {
            return Setting { label: name.to_owned(), patch: value.clone() };
        }
        let path = ["system", system]
            .into_iter()
            .chain((system == "programs").then_some("settings"))
            .chain(name.split('.'));
        let label = format!("{name} {}", value.as_str().map_or_else(|| value.to_string(), str::to_owned));
        Setting { label, patch: path.rfold(value.clone(), |inner, key| json!({ key: inner })) }
    }
}

impl Step {
    pub fn new(fault: &str, target: &str, mut fields: Value) -> Step {
        fields["target"] = target.into();
        Step { fault: fault.to_owned(), fields, lasts: 1, ..Step::default() }
    }

    pub fn on_all_nodes(words: &str) -> Step {
        Step::new("command", "data", json!({ "words": words, "each": true, "unplanned": true }))
    }

    pub fn is_command(&self) -> bool {
        self.fault == "command"
    }

    pub fn end(&self) -> u64 {
        self.at + self.trigger.as_ref().map_or(0, |(_, waits)| *waits) + self.lasts
    }

    pub fn written(&self, origin: u64) -> Value {
        let (at, lasts) = (origin + self.at, span(self.lasts));
        let mut fields = match self.fault.as_str() {
            "command" | "reset" => json!({}),
            "crash" | "host_crash" => json!({ "restart_after": lasts }),
            "terminate" => json!({ "restart_after": lasts, "grace": lasts }),
            _ => json!({ "for": lasts }),
        };
        merge(&mut fields, &self.fields);
        fields["at"] = span(at).into();
        if let Some((event, waits)) = &self.trigger {
            fields["at"] = event.clone();
            fields["at"]["during"] = format!("{}..{}", span(at), span(at + waits)).into();
        }
        json!({ &self.fault: fields })
    }
}
