//! Defines the start of a fault at a log line or at a system call.

use super::{Length, Span};
use firedrill_simulator::world::{Point, Syscall};
use schemars::JsonSchema;
use serde::Serialize;
use std::num::NonZeroU32;

/// The values of `on`, with the points at which they stop a program.
pub(super) const POINTS: [(&str, Point); 16] = [
    ("log", Point::Logged),
    ("after_create", Point::After(Syscall::Create)),
    ("before_write", Point::Before(Syscall::Write)),
    ("after_write", Point::After(Syscall::Write)),
    ("before_sync", Point::Before(Syscall::Sync)),
    ("after_sync", Point::After(Syscall::Sync)),
    ("before_rename", Point::Before(Syscall::Rename)),
    ("after_rename", Point::After(Syscall::Rename)),
    ("before_remove", Point::Before(Syscall::Remove)),
    ("after_remove", Point::After(Syscall::Remove)),
    ("before_truncate", Point::Before(Syscall::Truncate)),
    ("after_truncate", Point::After(Syscall::Truncate)),
    ("before_connect", Point::Before(Syscall::Connect)),
    ("after_connect", Point::After(Syscall::Connect)),
    ("before_send", Point::Before(Syscall::Send)),
    ("after_send", Point::After(Syscall::Send)),
];

/// A log line or a system call at which a fault starts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Trigger {
    /// The kind of event.
    #[schemars(extend("enum" = POINTS.map(|(name, _)| name)))]
    pub(crate) on: String,
    /// A regular expression for the line, the path or the address. By default every event of that kind counts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub matches: Option<String>,
    /// The target whose events count. The default is all data nodes and arbiters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The number of the matching event at which the fault starts. The default is 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nth: Option<NonZeroU32>,
    /// The time in which events count. The default is from the first operation until all faults heal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub during: Option<Length>,
    /// The delay after the event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plus: Option<Span>,
}

impl Trigger {
    pub fn after_send(by: String, during: Length) -> Trigger {
        Trigger { on: "after_send".to_owned(), by: Some(by), during: Some(during), ..Trigger::default() }
    }

    pub fn point(&self) -> Option<Point> {
        POINTS.iter().find(|(name, _)| *name == self.on).map(|(_, point)| *point)
    }
}
