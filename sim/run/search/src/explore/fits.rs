//! Checks whether faults can last as long as the scenario says. All faults heal at `heal_at`, which cuts longer ones
//! short.

use firedrill_engine::scenario::faults::Fault;
use firedrill_engine::scenario::{At, Scenario, Span};
use std::time::Duration;

/// The longest time that a fault can last: from its latest beginning until all faults heal.
pub(super) fn room(scenario: &Scenario, fault: &Fault) -> Duration {
    let heal_at = scenario.heal_at().0;
    match fault.at() {
        At::Time(at) | At::Range(_, at) => heal_at.saturating_sub(at.0),
        At::Event { .. } | At::Trigger(_) => heal_at / 2,
    }
}

/// How much of its length a fault loses because all faults heal before it is over. The end of one that waits for an event is not
/// known.
fn lost(scenario: &Scenario, fault: &Fault) -> Duration {
    match (fault.at(), fault.over_after()) {
        (At::Event { .. } | At::Trigger(_), _) | (_, None) => Duration::ZERO,
        (_, Some(lasts)) => lasts.0.saturating_sub(room(scenario, fault)),
    }
}

/// Whether all faults last as long as they say, but for those that the other scenario has as well.
pub(super) fn fits(scenario: &Scenario, before: &Scenario) -> bool {
    scenario.faults.iter().all(|fault| lost(scenario, fault).is_zero() || before.faults.contains(fault))
        && scenario.shortened_faults().len() <= before.shortened_faults().len()
}

/// Why changed values would not be tried as they are written: a fault would be over earlier than it says, and was not before.
pub fn cut_short(before: &Scenario, changed: &Scenario) -> Option<String> {
    if changed.allows_shortened_faults() {
        return None;
    }
    let mut pairs = changed.faults.iter().zip(&before.faults);
    let (fault, _) = pairs.find(|(fault, old)| lost(changed, fault) > lost(before, old))?;
    let heal_at = changed.heal_at().0;
    let lasts = fault.over_after()?;
    let end = heal_at + lost(changed, fault);
    let seconds = |time: Duration| format!("{:.1} s", time.as_secs_f64());
    let needed = |time: Duration| Span::secs(time.as_secs_f64().ceil() as u64);
    let help = match changed.heal_at {
        Some(_) => {
            format!("a `heal_at` of {} or more, and a `duration` that leaves time after it", needed(end))
        }
        None => format!("a `duration` of {} or more", needed(end * 3 / 2)),
    };
    Some(format!(
        "the fault `{}` of {lasts} ends at {}, but all faults heal at {}\n  help: choose a shorter fault, or {help}",
        fault.kind(),
        seconds(end),
        seconds(heal_at)
    ))
}
