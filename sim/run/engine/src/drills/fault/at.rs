//! Builds the start of a fault. All times are in ms.

use crate::scenario::units::{BEGAN, HEALED, Trigger, WHOLE};
use crate::scenario::{At, Length, Span};

pub fn time(time: u64) -> At {
    At::Time(Span::millis(time))
}

/// Each seed draws a time from this range.
pub fn between(from: u64, until: u64) -> At {
    At::Range(Span::millis(from), Span::millis(until))
}

/// The deployment has fully recovered from the fault before.
pub fn recovery() -> At {
    after_recovery(1_000)
}

/// This long after the deployment has fully recovered from the fault before.
pub fn after_recovery(delay: u64) -> At {
    after_event(WHOLE, delay)
}

pub fn awaits_recovery(start: &At) -> bool {
    matches!(start, At::Event { on, .. } if on == WHOLE)
}

/// This long after the start of the fault before.
pub fn after_start(delay: u64) -> At {
    after_event(BEGAN, delay)
}

/// This long after the end of the fault before.
pub fn after_heal(delay: u64) -> At {
    after_event(HEALED, delay)
}

/// The sender sends something for the first time in this range.
pub fn first_send(sender: &str, from: u64, until: u64) -> At {
    let during = Length { from: Span::millis(from), to: Span::millis(until) };
    At::Trigger(Trigger::after_send(sender.to_owned(), during).into())
}

fn after_event(event: &str, delay: u64) -> At {
    At::Event { on: event.to_owned(), plus: Span::millis(delay) }
}
