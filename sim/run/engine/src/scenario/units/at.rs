//! Parses the start of a fault, which is a time, a range from which the seed picks a time, or an event.

use super::Span;
use super::length::{Length, PATTERN};
use super::trigger::{POINTS, Trigger};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Error, MapAccess, Visitor};
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;
use std::fmt;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum At {
    Time(Span),
    /// Drawn from this range by the seed, so that the fault meets every phase of the timers.
    Range(Span, Span),
    Event {
        /// What must be seen, as [`EVENTS`] names it.
        on: String,
        /// How long after it.
        plus: Span,
    },
    /// At a log line or a system call.
    Trigger(Box<Trigger>),
}

impl At {
    pub fn trigger(&self) -> Option<&Trigger> {
        if let At::Trigger(trigger) = self { Some(trigger) } else { None }
    }
}

/// The event that what the fault before has ended runs again and serves: Kubernetes calls it ready.
pub const READY: &str = "ready";

/// The event that the fault before has ended, and that the deployment is whole again. [`EVENTS`] has a fixed length, and lacks it.
pub const WHOLE: &str = "whole";

/// The event that the fault before has begun.
pub const BEGAN: &str = "began";

/// The event that the fault before has ended.
pub const HEALED: &str = "healed";

/// The events that faults can wait for: the marks of a failover, the healing of the fault before, and [`READY`].
pub const EVENTS: [&str; 12] = [
    "suspected",
    "declared",
    "elected",
    "fenced",
    "promoting",
    "promoted",
    "writable",
    "routed",
    "settled",
    "aborted",
    HEALED,
    READY,
];

fn events() -> Vec<&'static str> {
    [&EVENTS[..], &[WHOLE, BEGAN]].concat()
}

impl std::str::FromStr for At {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let Length { from, to } = text.parse()?;
        Ok(if text.contains("..") { At::Range(from, to) } else { At::Time(to) })
    }
}

impl<'de> Deserialize<'de> for At {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(AtVisitor)
    }
}

struct AtVisitor;

impl<'de> Visitor<'de> for AtVisitor {
    type Value = At;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a time (\"20s\"), a range (\"20s..21s\") or an event ({\"on\": \"promoted\", \"plus\": \"50ms\"})")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<At, E> {
        text.parse().map_err(E::custom)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<At, A::Error> {
        let mut on = None;
        let mut trigger = Trigger::default();
        while let Some(key) = map.next_key::<String>()? {
            match key.as_str() {
                "on" => on = Some(map.next_value::<String>()?),
                "plus" => trigger.plus = Some(map.next_value()?),
                "matches" => trigger.matches = map.next_value()?,
                "by" => trigger.by = map.next_value()?,
                "nth" => trigger.nth = map.next_value()?,
                "during" => trigger.during = map.next_value()?,
                other => {
                    return Err(A::Error::unknown_field(
                        other,
                        &["on", "plus", "matches", "by", "nth", "during"],
                    ));
                }
            }
        }
        trigger.on = on.ok_or_else(|| A::Error::missing_field("on"))?;
        if trigger.point().is_some() {
            return Ok(At::Trigger(trigger.into()));
        }
        if !events().contains(&trigger.on.as_str()) {
            let known = [&events()[..], &POINTS.map(|(name, _)| name)].concat().join("`, `");
            return Err(A::Error::custom(format!(
                "unknown variant `{}`, expected one of `{known}`",
                trigger.on
            )));
        }
        let Trigger { on, plus, matches: None, by: None, nth: None, during: None } = trigger else {
            return Err(A::Error::custom(
                "only a log line or a system call takes `matches`, `by`, `nth` and `during`: leave them out",
            ));
        };
        let plus = plus.unwrap_or_default();
        Ok(At::Event { on, plus })
    }
}

impl Serialize for At {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            At::Time(at) => serializer.collect_str(at),
            At::Range(from, to) => serializer.serialize_str(&format!("{from}..{to}")),
            At::Trigger(trigger) => trigger.serialize(serializer),
            At::Event { on, plus } => {
                let mut map = serializer.serialize_map(Some(2))?;
                map.serialize_entry("on", on)?;
                map.serialize_entry("plus", plus)?;
                map.end()
            }
        }
    }
}

impl JsonSchema for At {
    fn schema_name() -> Cow<'static, str> {
        "At".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let span = generator.subschema_for::<Span>();
        json_schema!({
            "description": "A time (\"20s\"), a range from which each seed picks a time (\"20s..21s\"), or an event.",
            "anyOf": [
                { "type": "string", "pattern": PATTERN },
                {
                    "type": "object",
                    "properties": { "on": { "enum": events() }, "plus": span },
                    "required": ["on"],
                    "additionalProperties": false
                },
                generator.subschema_for::<Trigger>()
            ]
        })
    }
}
