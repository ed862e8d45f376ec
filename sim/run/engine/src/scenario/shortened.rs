//! Detects faults that `heal_at` or the end of the run cuts short.
//!
//! If a fault ends early, the return of service looks like a recovery, and writes that the rest of the fault would have
//! lost look safe. A scenario with such a fault therefore passes only if it has an expectation about
//! `faults.shortened`.

use super::{At, Scenario, Span};
use crate::scenario::faults::Fault;
use firedrill_checkers::expect::{Expectation, registry::SHORTENED};
use firedrill_checkers::text::ms;
use std::time::Duration;

impl Scenario {
    /// The expectations about `faults.shortened`, such as `faults.shortened <= 1`. Any of them allows faults to be cut short, as
    /// far as it is met.
    pub fn about_shortened_faults(&self) -> impl Iterator<Item = &Expectation> {
        self.expect.iter().filter(|expectation| expectation.metric() == SHORTENED)
    }

    /// Whether it can pass with a fault that is cut short.
    pub fn allows_shortened_faults(&self) -> bool {
        self.about_shortened_faults().next().is_some()
    }

    /// A sentence for each fault that is cut short with some seeds or with all. Only a run shows that of a fault that waits for an
    /// event.
    pub fn shortened_faults(&self) -> Vec<String> {
        (0..self.faults.len()).filter_map(|at| at_worst(self, at)).collect()
    }
}

/// How a fault is cut short if it begins as late and lasts as long as it can.
fn at_worst(scenario: &Scenario, at: usize) -> Option<String> {
    let fault = &scenario.faults[at];
    let (At::Time(first) | At::Range(_, first)) = fault.at() else { return None };
    let (times, every) = match fault.repeats() {
        (times, Some(every)) => (times, every.micros()),
        (_, None) => (1, 0),
    };
    let room = scenario.heal_at().micros().saturating_sub(first.micros());
    let begun = room.checked_div(every).map_or(times, |again| (again + 1).min(times.into()) as u32);
    let last = first.micros() + every * u64::from(begun.saturating_sub(1));
    let left = Span(Duration::from_micros(limit(scenario, fault).micros().saturating_sub(last)));
    let how = match fault.over_after().filter(|length| left < *length && !fault.stays()) {
        Some(length) => in_length(scenario, at, left, length),
        None if begun < times => in_number(scenario, at, begun),
        None => return None,
    };
    let is_drawn = matches!(fault.at(), At::Range(..));
    Some(if is_drawn { format!("{how}, if it begins as late as it can") } else { how })
}

/// When a fault is over at the latest. A process that is to start again stays down beyond `heal_at`.
fn limit(scenario: &Scenario, fault: &Fault) -> Span {
    if fault.lasts().is_some() { scenario.heal_at() } else { scenario.duration }
}

/// The sentence for a fault that lasts less long than it is written.
pub fn in_length(scenario: &Scenario, at: usize, lasted: Span, length: Span) -> String {
    let why = match scenario.faults[at].lasts() {
        Some(_) => healing(scenario),
        None => format!("the run ends at {}", time(scenario.duration)),
    };
    format!(
        "{} is cut short: it lasts {} of {}, because {why}",
        place(scenario, at),
        time(lasted),
        time(length)
    )
}

/// The sentence for a repeated fault that begins less often than it is written.
pub fn in_number(scenario: &Scenario, at: usize, begun: u32) -> String {
    let (times, _) = scenario.faults[at].repeats();
    format!(
        "{} is cut short: it begins {begun} of {times} times, because {}",
        place(scenario, at),
        healing(scenario)
    )
}

/// What a user can do about faults that are cut short.
pub fn help(faults: usize) -> String {
    format!(
        "Choose a longer `duration` or a later `heal_at`, or allow it with the expectation `{SHORTENED} <= {faults}`"
    )
}

fn healing(scenario: &Scenario) -> String {
    let by = if scenario.heal_at.is_some() {
        "`heal_at`"
    } else {
        "`heal_at`, by default two thirds of `duration`"
    };
    format!("all faults heal at {} ({by})", time(scenario.heal_at()))
}

fn place(scenario: &Scenario, at: usize) -> String {
    format!("`faults[{at}].{}`", scenario.faults[at].kind())
}

fn time(span: Span) -> String {
    ms(span.0.as_secs_f64() * 1e3)
}
