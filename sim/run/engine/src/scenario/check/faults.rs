//! Checks that each fault can have an effect: its targets must exist, and it must occur while clients are active.

use super::names::unknown;
use super::{Checked, Invalid, refuse_if};
use crate::scenario::faults::{EVERYWHERE, Fault, Rename};
use crate::scenario::{At, Scenario, Span, load_begins};
use firedrill_simulator::view::View;
use std::time::Duration;

pub(super) fn check(scenario: &Scenario, view: &View) -> Checked {
    for (at, fault) in scenario.faults.iter().enumerate() {
        let place = format!("faults[{at}].{}", fault.kind());
        if let Some((what, help)) = fault.is_nothing() {
            return Err(Invalid::new(place, what).help(help));
        }
        refuse_if(matches!(fault, Fault::Certificates(_)) && scenario.network.tls.is_none(), || {
            Invalid::new(&place, "there are no certificates, because the network does not use TLS")
                .help("set `\"tls\": {}` in `network`")
        })?;
        refuse_if(fault.readdresses() && !scenario.system.follows_addresses(), || {
            let system = scenario.system.name();
            Invalid::new(
                format!("{place}.new_address"),
                format!(
                    "nodes of the system `{system}` keep their addresses, because its model has no address changes"
                ),
            )
            .help("leave it out; the node then comes back with the address that it had")
        })?;
        refuse_if(fault.needs_names().is_some() && view.host_names().is_empty(), || {
            let field = fault.needs_names().unwrap_or_default();
            no_names(&format!("{place}.{field}"), scenario)
        })?;
        check_targets(&place, at, fault, view)?;
        if let Fault::Rename(rename) = fault {
            check_rename(&place, rename, view, scenario)?;
        }
        if let At::Trigger(trigger) = fault.at() {
            check_trigger(&format!("{place}.at"), trigger, scenario)?;
        }
        check_repetition(&place, fault)?;
        check_time(&place, fault, scenario)?;
    }
    Ok(())
}

fn check_targets(place: &str, at: usize, fault: &Fault, view: &View) -> Checked {
    let trigger = fault.at().trigger();
    let by = trigger.and_then(|trigger| Some(("at.by", trigger.by.as_deref()?)));
    for (field, text) in fault.names().into_iter().chain(by) {
        let place = format!("{place}.{field}");
        for part in text.split('+') {
            refuse_if(part == "same" && at == 0, || {
                Invalid::new(
                    &place,
                    "`same` means the targets of the previous fault, but this is the first fault",
                )
            })?;
            if part == firedrill_simulator::view::CAUSE.0 && view.named(part).is_none() {
                refuse_if(trigger.is_none() || field == "at.by", || {
                    Invalid::new(
                        &place,
                        "`cause` is known only after a log line or a system call has started the fault",
                    )
                    .help("name another target, or write `at` as {\"on\": \"log\", \"matches\": \"...\"}")
                })?;
            } else if let Err(why) = view.check_target(part) {
                let within = if part == text { String::new() } else { format!(" (in `{text}`)") };
                return Err(unknown(&place, format!("{why}{within}"), part, &view.known_words()));
            }
        }
    }
    Ok(())
}

fn check_trigger(place: &str, trigger: &crate::scenario::units::Trigger, scenario: &Scenario) -> Checked {
    super::check_pattern(&format!("{place}.matches"), trigger.matches.as_deref().unwrap_or_default())?;
    refuse_if(trigger.during.is_some_and(|during| during.from >= during.to.min(scenario.heal_at())), || {
        Invalid::new(format!("{place}.during"), "no event can start the fault in this time")
            .help("write a range that begins before all faults heal, such as `10s..20s`")
    })
}

fn no_names(place: &str, scenario: &Scenario) -> Invalid {
    let what = "there is no host name to change: nodes and clients of this system dial IP addresses";
    Invalid::new(place, what).help(scenario.system.help_for_host_names())
}

fn check_rename(place: &str, rename: &Rename, view: &View, scenario: &Scenario) -> Checked {
    let names = view.host_names();
    refuse_if(names.is_empty(), || no_names(&format!("{place}.name"), scenario))?;
    let zones = view.zones();
    if rename.zone != EVERYWHERE {
        for zone in rename.zone.split('+') {
            refuse_if(!zones.iter().any(|known| known == zone), || {
                unknown(
                    &format!("{place}.zone"),
                    format!("`{zone}` is not a zone of this system"),
                    zone,
                    &zones,
                )
            })?;
        }
    }
    let name = &rename.name;
    refuse_if(!names.contains(name), || {
        unknown(&format!("{place}.name"), format!("`{name}` is not a host name of this system"), name, names)
    })
}

/// A run with more of them would not end.
const TIMES_MAX: u32 = 10_000;

fn check_repetition(place: &str, fault: &Fault) -> Checked {
    // Version 1 of the format took these from the beginning: they get a warning.
    if matches!(fault, Fault::Cut(cut) if cut.half_repeated().is_some()) {
        return Ok(());
    }
    match fault.repeats() {
        (TIMES_MAX.., _) => Err(Invalid::new(
            format!("{place}.times"),
            format!("a fault must begin fewer than {TIMES_MAX} times"),
        )),
        (_, Some(every)) if every.0.is_zero() => {
            Err(Invalid::new(format!("{place}.every"), "a fault cannot repeat at the same moment"))
        }
        (0, _) => Err(Invalid::new(format!("{place}.times"), "a fault that never begins tests nothing")),
        (1, None) | (2.., Some(_)) => Ok(()),
        (1, Some(_)) => Err(Invalid::new(format!("{place}.every"), "the number of repetitions is missing")
            .help("set `times` to how often the fault begins in total")),
        (2.., None) => {
            Err(Invalid::new(format!("{place}.times"), "the time between the repetitions is missing")
                .help("set `every` to the time from one start of the fault to the next"))
        }
    }
}

/// It begins before all faults heal, and is not over before clients are at work: an unnoticed fault would pass for an
/// instant recovery.
fn check_time(place: &str, fault: &Fault, scenario: &Scenario) -> Checked {
    let at = match fault.at() {
        At::Time(time) | At::Range(_, time) => *time,
        At::Event { .. } | At::Trigger(_) => return Ok(()),
    };
    let place = format!("{place}.at");
    let heal_at = scenario.heal_at();
    refuse_if(at > heal_at, || {
        let heal = heal_at.0.as_secs_f64();
        let by = if scenario.heal_at.is_none() { ", two thirds of the `duration`" } else { "" };
        let what = format!("this fault begins at {at}, after all faults heal at {heal:.1}s{by}");
        Invalid::new(&place, what).help("move the fault, or set a later `heal_at` or a longer `duration`")
    })?;
    let begins = load_begins(scenario);
    let last = last_beginning(fault, at, heal_at);
    let over = fault.over_after().map_or(heal_at, |after| Span(last.0 + after.0).min(heal_at));
    refuse_if(over <= begins && !fault.stays(), || {
        let system = scenario.system.name();
        let what = format!("this fault is over before the first operation, which comes at {begins}");
        Invalid::new(&place, what).help(format!(
            "the system `{system}` needs that long to form with these settings: let the fault begin after {begins}"
        ))
    })
}

/// When a fault that first begins `at` this time begins for the last time: not after all faults heal.
fn last_beginning(fault: &Fault, at: Span, heal_at: Span) -> Span {
    let (times, Some(every)) = fault.repeats() else { return at };
    let fit = (heal_at.micros() - at.micros()).checked_div(every.micros()).unwrap_or(0);
    let again = u64::from(times.saturating_sub(1)).min(fit);
    Span(at.0 + Duration::from_micros(again * every.micros()))
}
