//! Defines the steps of a plan, and writes them as a scenario has them.

use crate::rule_name::RuleName;
use firedrill_engine::scenario::merge;
use firedrill_secrets::MASK;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// A fault or a command. Its times are milliseconds from the beginning of the storm or of the finale.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Step {
    pub fault: String,
    pub fields: Value,
    pub at: u64,
    /// Its wait for an event begins this many microseconds after `at`.
    #[serde(default)]
    pub micros: u64,
    pub lasts: u64,
    /// The event for which it waits from `at` on, and the longest wait.
    pub trigger: Option<(Value, u64)>,
    /// An earlier `at`, with an event that names the same call less exactly.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wider: Option<(u64, Value)>,
    /// Whether it only restarts its target, so that no failover need follow.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_restart: bool,
    /// The rules that need not hold after it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub breaks: Vec<RuleName>,
    /// The commands that complete a procedure, with times from `at` on. Shrinking must not separate them from it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub then: Vec<Step>,
    /// The kind of fault or the description's command from which it was drawn.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub source: String,
}

pub(crate) fn span(millis: u64) -> String {
    format!("{millis}ms")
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

    pub fn stops(&self) -> bool {
        matches!(self.fault.as_str(), "crash" | "host_crash" | "terminate")
    }

    pub fn is_disk_error(&self) -> bool {
        self.fault == "disk" && self.fields["harm"].as_str().is_some_and(|harm| harm != "stuck")
    }

    pub fn is_first_start(&self) -> bool {
        self.fields["data"] == "first_start" || self.words() == Some(crate::kubernetes::DESTROY)
    }

    pub fn widen(&mut self) {
        if let Some(((from, event), (_, waits))) = self.wider.clone().zip(self.trigger.clone()) {
            self.trigger = Some((event, waits + self.at.saturating_sub(from)));
            self.micros = 0;
            self.at = self.at.min(from);
        }
    }

    pub fn words(&self) -> Option<&str> {
        self.fields["words"].as_str()
    }

    /// Whether it is the command of this label, which hides passwords and may end with the reason for a failure.
    pub fn is_shown_by(&self, label: &str) -> bool {
        self.words().is_some_and(|words| {
            label.starts_with(words)
                || label.split_once(MASK).is_some_and(|(before, _)| words.starts_with(before))
        })
    }

    pub fn target(&self) -> &str {
        self.fields["target"].as_str().unwrap_or_default()
    }

    pub fn end(&self) -> u64 {
        let own = self.trigger.as_ref().map_or(0, |(_, waits)| *waits) + self.lasts;
        self.at + self.then.iter().map(Step::end).fold(own, u64::max)
    }

    /// Returns its fault, and those of the rest of its procedure.
    pub fn written(&self, origin: u64) -> Vec<Value> {
        let at = origin + self.at;
        let start = self.trigger.as_ref().map_or_else(
            || span(at).into(),
            |(event, waits)| {
                let mut event = event.clone();
                event["during"] = format!("{}us..{}", at * 1_000 + self.micros, span(at + waits)).into();
                event
            },
        );
        [self.starting_at(start)]
            .into_iter()
            .chain(self.then.iter().flat_map(|step| step.written(at)))
            .collect()
    }

    pub fn starting_at(&self, at: Value) -> Value {
        let lasts = span(self.lasts);
        let mut fields = match self.fault.as_str() {
            _ if self.fields["forever"] == true => json!({}),
            "command" | "reset" | "damage" | "upgrade" => json!({}),
            "crash" | "host_crash" => json!({ "restart_after": lasts }),
            "terminate" => json!({ "restart_after": lasts, "grace": lasts }),
            _ => json!({ "for": lasts }),
        };
        merge(&mut fields, &self.fields);
        fields["at"] = at;
        json!({ &self.fault: fields })
    }
}
