//! Defines the log line or the system call for which a step waits.

use firedrill_engine::scenario::units::Trigger;
use firedrill_engine::scenario::{At, Length, Span};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::num::NonZeroU32;

/// A scenario's trigger, without the time during which it counts events.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "Value", into = "Value")]
pub(crate) struct AwaitedEvent(Box<Trigger>);

impl AwaitedEvent {
    pub fn log_line(pattern: String) -> AwaitedEvent {
        AwaitedEvent::named("log").matching(pattern)
    }

    /// `point` is a name such as `after_sync`, and `nth` counts from 1.
    pub fn system_call(point: &str, node: &str, nth: u32) -> AwaitedEvent {
        let mut event = AwaitedEvent::named(point);
        event.0.by = Some(node.to_owned());
        event.0.nth = NonZeroU32::new(nth);
        event
    }

    pub fn is_point(point: &str) -> bool {
        AwaitedEvent::try_from(json!({ "on": point })).is_ok()
    }

    /// Only the deserializer of a trigger can set its point.
    fn named(point: &str) -> AwaitedEvent {
        AwaitedEvent::try_from(json!({ "on": point })).expect("scenarios know this point")
    }

    pub fn matching(mut self, pattern: String) -> AwaitedEvent {
        self.0.matches = Some(pattern);
        self
    }

    /// Waits for the event with this number, which counts from 1.
    pub fn nth(mut self, nth: u32) -> AwaitedEvent {
        self.0.nth = NonZeroU32::new(nth);
        self
    }

    pub fn delayed_by(mut self, millis: u64) -> AwaitedEvent {
        self.0.plus = (millis > 0).then(|| Span::millis(millis));
        self
    }

    /// The milliseconds from the event to the fault.
    pub fn delay(&self) -> u64 {
        self.0.plus.map_or(0, |plus| plus.micros() / 1_000)
    }

    /// The node whose events count.
    pub fn node(&self) -> Option<&str> {
        self.0.by.as_deref()
    }

    pub fn during(&self, window: Length) -> At {
        let mut trigger = self.0.clone();
        trigger.during = Some(window);
        At::Trigger(trigger)
    }
}

impl TryFrom<Value> for AwaitedEvent {
    type Error = serde_json::Error;

    fn try_from(stored: Value) -> Result<AwaitedEvent, serde_json::Error> {
        match serde_json::from_value(stored)? {
            At::Trigger(trigger) => Ok(AwaitedEvent(trigger)),
            _ => Err(serde::de::Error::custom("expected a log line or a system call")),
        }
    }
}

/// A `Value` sorts its keys, and the digest of a plan depends on that order.
impl From<AwaitedEvent> for Value {
    fn from(event: AwaitedEvent) -> Value {
        json!(event.0)
    }
}
