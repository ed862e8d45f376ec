//! Defines the plan of a run.
//!
//! A run begins with a *schedule* of overlapping faults, during which the system need not serve. When the system is healthy again, the
//! *last event* follows, such as a failure or a switchover. A recovered system must master it, so it reveals the damage that the schedule
//! has left unseen.

pub(crate) mod event;
mod scenario;
pub(crate) mod step;
pub(crate) mod stored;
pub(crate) mod untimed;

use crate::description::Occasion;
use crate::plan::step::PlanStep;
use crate::rule_name::RuleName;
use crate::setting::{STRICT_DISK, Setting};
use crate::sweep::Purpose;
use crate::variant::Variant;
use firedrill_engine::scenario::faults::{Fault, Keeps};
use firedrill_files::secrets::MASK;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A command may still be running this many milliseconds after it was sent.
pub(crate) const COMMAND_LASTS: u64 = 30_000;
pub(crate) const REPEATED_STEPS_MAX: usize = 16;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Plan {
    pub seed: u64,
    pub settings: Vec<Setting>,
    #[serde(rename = "storm")]
    pub schedule: Vec<PlanStep>,
    #[serde(rename = "finale")]
    pub last_event: Vec<PlanStep>,
    /// Whether the system gets all the time that it has promised. Most runs wait less, and are repeated if that was too short.
    pub is_patient: bool,
    /// The servers that have exited by themselves. They are started again after all faults, as a supervisor would do it.
    pub restarted: Vec<String>,
    /// The time for which the run goes on when the system is healthy at last. Some damage shows only at a periodic check.
    #[serde(default)]
    pub lingers: u64,
    #[serde(default)]
    pub purpose: Purpose,
    /// Up to this time, the schedule comes from the snapshot of the previous run, which has already counted those faults.
    #[serde(default)]
    pub inherited: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum LastEvent {
    Failure,
    Switchover,
    /// The node that got the command for a switchover fails.
    InterruptedSwitchover,
    /// The primary is lost for good, and an operator promotes a replica.
    ManualFailover,
    /// Members restart, and so show what their disks hold.
    Restart,
}

impl Plan {
    pub fn digest(&self) -> u64 {
        xxhash_rust::xxh3::xxh3_64(&serde_json::to_vec(self).expect("a plan is JSON"))
    }

    pub fn is_restart_check(&self) -> bool {
        matches!(self.purpose, Purpose::Trial { is_restart_check: true, .. })
    }

    /// Returns the plan that runs to its end.
    pub fn in_full(&self) -> Plan {
        let mut plan = self.clone();
        if let Purpose::Trial { is_restart_check, .. } = &mut plan.purpose {
            *is_restart_check = false;
        }
        plan
    }

    pub fn is_first_start(&self) -> bool {
        self.steps().any(PlanStep::is_first_start)
    }

    /// Whether writes can be lost only because a server has not synced them, and no unsynced write survives a power loss by chance.
    pub fn loses_only_unsynced_data(&self) -> bool {
        self.steps().all(|step| match &step.fault {
            Fault::HostCrash(crash) => ![Keeps::Kept, Keeps::LastWriteWithGap].contains(&crash.data),
            Fault::Disk(_) => !step.is_disk_error(),
            Fault::Command(_) | Fault::Crash(_) | Fault::Terminate(_) | Fault::DelayThreads(_) => true,
            _ => false,
        })
    }

    pub fn schedule_ends(&self) -> u64 {
        self.schedule.iter().map(PlanStep::end).max().unwrap_or(0)
    }

    /// Whether a further fault at this time is cheap. It must repeat all steps before it.
    pub fn is_short_until(&self, at: u64) -> bool {
        self.schedule.iter().filter(|step| step.at <= at).count() <= REPEATED_STEPS_MAX
    }

    /// Returns the description's words for a command in a run's records, which are the same for all its arguments.
    pub fn source_of<'a>(&'a self, label: &'a str) -> &'a str {
        let steps = self.steps().flat_map(|step| [step].into_iter().chain(&step.then));
        // Only the label hides a password.
        let sent =
            steps.filter(|step| step.is_shown_by(label) && !step.source.is_empty() && !label.contains(MASK));
        sent.max_by_key(|step| step.words().map(str::len)).map_or(label, |step| &step.source)
    }

    /// Returns the part that a further fault at this time repeats.
    pub fn until(&self, at: u64) -> Plan {
        let schedule = self.schedule.iter().filter(|step| step.at <= at).cloned().collect();
        let settings = self.settings.clone();
        let restarted = self.restarted.clone();
        Plan { schedule, settings, restarted, last_event: Vec::new(), purpose: Purpose::Schedule, ..*self }
    }

    /// The restart of servers that have exited follows the last event, because the last event may be what made them exit.
    pub fn faults_of_last_event(&self) -> usize {
        self.last_event.len() + usize::from(!self.last_event.is_empty() && !self.restarted.is_empty())
    }

    /// Whether a command of a procedure can set off a fault. The run then counts that command as done, although it was cut short.
    pub fn may_interrupt_procedure(&self) -> bool {
        let overlaps = |procedure: &PlanStep| {
            let mut triggered = self.schedule.iter().filter_map(|it| Some((it.at, it.trigger.as_ref()?.1)));
            triggered.any(|(at, waits)| at + waits >= procedure.at && at <= procedure.end() + COMMAND_LASTS)
        };
        self.schedule.iter().filter(|it| !it.then.is_empty()).any(overlaps)
    }

    pub fn steps(&self) -> impl Iterator<Item = &PlanStep> {
        self.schedule.iter().chain(&self.last_event)
    }

    pub fn loses_power(&self) -> bool {
        self.steps().any(|step| matches!(step.fault, Fault::HostCrash(_)))
    }

    /// Whether a step allows the system to break a rule.
    pub fn excuses(&self, rule: RuleName) -> bool {
        self.steps().any(|step| step.breaks.contains(&rule))
    }

    pub fn kind_of_last_event(&self) -> Option<LastEvent> {
        Some(match &self.last_event[..] {
            [] => return None,
            [only] if only.is_command() => LastEvent::Switchover,
            [only] if only.is_restart || only.target() == "data" => LastEvent::Restart,
            [_] => LastEvent::Failure,
            [first, ..] if first.is_command() => LastEvent::InterruptedSwitchover,
            _ => LastEvent::ManualFailover,
        })
    }

    pub fn occasion(&self) -> Option<Occasion> {
        if !self.schedule.is_empty() {
            return None;
        }
        match self.kind_of_last_event()? {
            LastEvent::Failure => Some(Occasion::Failure),
            LastEvent::Switchover => Some(Occasion::Switchover),
            _ => None,
        }
    }

    /// Lists its commands and its unusual faults. A finding that needs one of them cannot explain a run without it.
    pub fn ingredients(&self) -> BTreeSet<String> {
        let commands = self.steps().filter(|step| step.is_command() && !step.source.is_empty());
        commands.map(|step| step.source.clone()).chain(self.unusual_faults()).collect()
    }

    pub fn unusual_faults(&self) -> BTreeSet<String> {
        let mut names =
            BTreeSet::from_iter(self.steps().filter_map(PlanStep::unusual_effect).map(str::to_owned));
        if self.loses_power() && self.settings.iter().any(|it| it.label == STRICT_DISK) {
            names.insert(STRICT_DISK.to_owned());
        }
        names
    }

    /// The time for which this run lets writes stop in the last event, if these settings promise one.
    pub fn allowed_gap(&self, variant: &Variant) -> Option<u64> {
        let promised = match self.kind_of_last_event()? {
            LastEvent::Failure => variant.failover?,
            LastEvent::Switchover => variant.switchover?,
            LastEvent::InterruptedSwitchover => variant.interrupted_switchover?,
            LastEvent::ManualFailover => variant.failover.unwrap_or(variant.recovery),
            LastEvent::Restart => return None,
        };
        Some(if self.is_patient { promised } else { promised.min(variant.usual_recovery()) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::event::AwaitedEvent;
    use crate::plan::untimed::{self, on};

    #[test]
    fn only_a_triggered_fault_during_a_procedure_can_cut_its_command_short() {
        let command = |at| PlanStep { at, ..PlanStep::new(untimed::command("data", "save")) };
        let procedure = PlanStep { then: vec![command(1_000)], ..command(10_000) };
        let may_interrupt = |at, trigger| {
            let fault = PlanStep { at, trigger, ..PlanStep::new(Fault::Crash(on("cause"))) };
            Plan { schedule: vec![procedure.clone(), fault], ..Plan::default() }.may_interrupt_procedure()
        };
        let trigger = || Some((AwaitedEvent::log_line(String::new()), 2_000));
        assert!(may_interrupt(10_999, trigger()));
        assert!(
            !may_interrupt(10_999, None)
                && !may_interrupt(1_000, trigger())
                && !may_interrupt(50_000, trigger())
        );
    }

    #[test]
    fn a_finding_that_needs_a_command_does_not_explain_a_run_without_it() {
        let with = |words: &[&str]| {
            let step = |words: &&str| PlanStep {
                source: (*words).to_owned(),
                ..PlanStep::new(untimed::command("data", "save"))
            };
            Plan { schedule: words.iter().map(step).collect(), ..Plan::default() }.ingredients()
        };
        assert!(with(&["compact"]).is_subset(&with(&["save", "compact"])));
        assert!(!with(&["compact"]).is_subset(&with(&["save"])));
    }
}
