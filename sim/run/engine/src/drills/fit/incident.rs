//! Makes a drill of the faults that a user has written.

use super::{Fit, Plan, Terms};
use crate::drills::expect::{Expect, Loss, Objectives};
use crate::drills::given::{Given, Incident};
use crate::drills::profile::millis;
use crate::drills::standard::in_words;
use crate::scenario::faults::Fault;
use crate::scenario::{At, Span};
use firedrill_checkers::record::FaultKind;
use firedrill_checkers::symptoms::{Topic, tags};

/// The loading of a scenario refuses far shorter runs, so this limit only keeps the sums in range.
const REPEATS_MAX_MS: u64 = 365 * 24 * 3_600_000;

/// Returns the earliest and the latest start of a fault that has a time.
fn time_of(fault: &Fault) -> Option<(u64, u64)> {
    match fault.at() {
        At::Time(time) => Some((millis(*time), millis(*time))),
        At::Range(from, until) => Some((millis(*from), millis(*until))),
        At::Event { .. } | At::Trigger(_) => None,
    }
}

/// Returns the class of the standard drills that have such a fault.
fn class_of(fault: &Fault) -> Topic {
    use FaultKind::*;
    match FaultKind::from_name(fault.kind()) {
        Crash | HostCrash | Pause | Suspend | Hang | DelayThreads => Topic::Crashes,
        Cut | Slow | Rename | Dns | Reset | Idle => Topic::Network,
        Clock => Topic::Clocks,
        Disk | Damage => Topic::Disks,
        _ => Topic::Operations,
    }
}

impl Fit<'_> {
    /// Returns the plan of an incident. All its times move if the first fault would come before the load has written enough.
    pub fn plan_of_incident(&self, incident: &Incident) -> Plan {
        let crashes =
            || incident.faults.iter().filter(|it| matches!(it, Fault::Crash(_) | Fault::HostCrash(_)));
        let objectives =
            incident.objectives().or(self.profile.store.objectives()).or(self.of_classes(incident));
        let terms =
            Terms { objectives, is_aged: crashes().next().is_some() && self.can_age(), ..Terms::default() };
        let fit = self.under(terms);

        let mut faults = incident.faults.clone();
        let usual = self.under(Terms { is_aged: false, ..terms }).latest_start();
        let first = faults.iter().filter_map(time_of).min().map(|(from, _)| from);
        let mut delay = usual.saturating_sub(first.unwrap_or(u64::MAX));
        let power_losses = incident.faults.iter().filter(|it| matches!(it, Fault::HostCrash(_)));
        if let Some((power_loss, _)) = power_losses.filter_map(time_of).min()
            && self.does_age_matter()
        {
            let aged = self.under(Terms { is_aged: false, awaits_write_back: true, ..terms });
            delay = delay.max(aged.latest_start().saturating_sub(power_loss));
        }
        if terms.is_aged {
            let crash = crashes().filter_map(time_of).min().map(|(_, until)| until).or(first);
            delay = crash.map_or(0, |crash| fit.before_snapshot(crash + delay) - crash);
        }
        let later = |time: &Span| Span::millis(millis(*time) + delay);
        for fault in &mut faults {
            match fault.at() {
                At::Time(time) => fault.set_start(At::Time(later(time))),
                At::Range(from, until) => fault.set_start(At::Range(later(from), later(until))),
                _ => {}
            }
        }

        let mut story = if incident.story.trim().is_empty() {
            "Your incident happens again.".to_owned()
        } else {
            incident.story.clone()
        };
        if delay > 0 {
            let why = if terms.is_aged {
                "the crash comes just before a snapshot"
            } else {
                "there are writes to lose"
            };
            story += &format!(" Its faults begin {} later than written, so that {why}.", in_words(delay));
        }
        let lasts = fit.end_of(&faults).saturating_sub(fit.latest_start());
        let plan = fit.plan(&story, faults, lasts, &[Expect::Recovery, fit.lost(Loss::Isolation)]);
        Plan { terms, tags: &[tags::INCIDENT], can_fail_late: true, ..plan }
    }

    /// Returns the objectives of the classes of its faults. Of several, the most generous one holds.
    fn of_classes(&self, incident: &Incident) -> Given {
        let of_fault = |fault: &Fault| self.profile.objectives.of(class_of(fault)).over(self.objectives);
        let longest = |pick: fn(Objectives) -> Option<u64>| {
            let all = incident.faults.iter().filter_map(|fault| pick(of_fault(fault)));
            all.max().filter(|ms| Some(*ms) != pick(self.objectives)).map(Span::millis)
        };
        Given { rto: longest(|it| it.rto_ms), rpo: longest(|it| it.rpo_ms) }
    }

    /// Returns the time by which the faults are over. One without a length lasts as long as the long faults of other drills do.
    fn end_of(&self, faults: &[Fault]) -> u64 {
        faults.iter().fold(self.latest_start(), |end, fault| {
            let start = match fault.at() {
                At::Time(time) | At::Range(_, time) => millis(*time),
                At::Event { plus, .. } => end + self.recovery + millis(*plus),
                At::Trigger(_) => end + self.recovery,
            };
            let (times, every) = fault.repeats();
            let repeats = u64::from(times.saturating_sub(1)).saturating_mul(every.map_or(0, millis));
            let last = start + repeats.min(REPEATS_MAX_MS);
            end.max(last + fault.over_after().map_or(self.long(), millis))
        })
    }
}
