//! Builds the scenario's faults without their times, and adds those when a plan becomes a scenario.
//!
//! A step keeps its times apart from its fault, because shrinking moves and shortens steps of all kinds alike.

use firedrill_engine::scenario::faults::{
    Clock, Command, Cut, Damage, DelayThreads, Disk, DiskHarm, Dns, DnsHarm, Fault, Pause, Slow, Suspend,
};
use firedrill_engine::scenario::{At, Length, Span};
use firedrill_simulator::world::FileHarm;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

/// Returns a fault whose other fields have the defaults of a scenario file. Its kind must have no further required field.
pub(crate) fn on<Kind: DeserializeOwned>(target: &str) -> Kind {
    with_defaults(target, json!({}))
}

pub(crate) fn command(target: &str, words: &str) -> Command {
    with_defaults(target, json!({ "words": words }))
}

pub(crate) fn disk(target: &str, harm: DiskHarm) -> Disk {
    with_defaults(target, json!({ "harm": harm }))
}

pub(crate) fn dns(target: &str, harm: DnsHarm) -> Dns {
    with_defaults(target, json!({ "harm": harm }))
}

pub(crate) fn damage(target: &str, path: &str, harm: FileHarm) -> Damage {
    with_defaults(target, json!({ "path": path, "harm": harm }))
}

pub(crate) fn delay_threads(target: &str, fields: Value) -> Fault {
    Fault::DelayThreads(with_defaults(target, fields))
}

/// The faults have no constructors, and only their deserializers know their defaults.
fn with_defaults<Kind: DeserializeOwned>(target: &str, mut required: Value) -> Kind {
    required["target"] = target.into();
    required["at"] = json!(Span::default());
    serde_json::from_value(required).expect("all required fields are given")
}

/// Returns the fault with its start and its duration. Commands, resets, damage and upgrades have no duration.
pub(crate) fn with_times(mut fault: Fault, at: At, duration: Span) -> Fault {
    let length = Some(Length { from: duration, to: duration });
    match &mut fault {
        Fault::Crash(crash) => {
            crash.at = at;
            crash.restart_after = if crash.forever { None } else { length };
        }
        Fault::HostCrash(crash) => {
            crash.at = at;
            crash.restart_after = if crash.forever { None } else { length };
        }
        Fault::Terminate(terminate) => {
            terminate.at = at;
            terminate.restart_after = length;
            terminate.grace = duration;
        }
        Fault::Pause(Pause { at: start, span, .. })
        | Fault::Suspend(Suspend { at: start, span, .. })
        | Fault::Cut(Cut { at: start, span, .. })
        | Fault::Slow(Slow { at: start, span, .. })
        | Fault::Clock(Clock { at: start, span, .. })
        | Fault::Disk(Disk { at: start, span, .. })
        | Fault::DelayThreads(DelayThreads { at: start, span, .. })
        | Fault::Dns(Dns { at: start, span, .. }) => {
            *start = at;
            *span = length;
        }
        Fault::Command(command) => command.at = at,
        Fault::Reset(reset) => reset.at = at,
        Fault::Damage(damage) => damage.at = at,
        Fault::Upgrade(upgrade) => upgrade.at = at,
        other => unreachable!("a search generates no fault `{}`", other.kind()),
    }
    fault
}
