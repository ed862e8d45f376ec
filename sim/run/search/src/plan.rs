//! Defines the plan of a run, and turns it into a scenario.
//!
//! A run begins with a *storm* of overlapping faults, during which the system need not serve. When the system is whole again, the
//! *finale* follows. That is one event which a recovered system must master, and it reveals the damage that the storm has left unseen.

use crate::description::Occasion;
use crate::rule_name::RuleName;
use crate::setting::{STRICT_DISK, Setting};
use crate::step::{Step, span};
use crate::sweep::Purpose;
use crate::untimed::on;
use crate::variant::{Variant, checked};
use firedrill_engine::faults::{Fault, Keeps};
use firedrill_engine::scenario::{At, Scenario, Span, merge};
use firedrill_engine::units::{BEGAN, WHOLE};
use firedrill_secrets::MASK;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// A failure outlasts the promised failover by this many milliseconds, so that a missing failover shows.
const MARGIN: u64 = 3_000;
/// The first fault may wait this long for a system that is still forming, and a roll call may take a third of it.
const START_WITHIN: u64 = 30_000;
/// A read that is under way at a power loss holds up the next roll call for 5 s, so only a later one can judge the system.
const ROLL_CALL_AFTER_POWER_LOSS: u64 = 10_000;
/// A command may still be running this many milliseconds after it was sent.
pub(crate) const COMMAND_LASTS: u64 = 30_000;
pub(crate) const REPEATED_STEPS_MAX: usize = 16;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Plan {
    pub seed: u64,
    pub settings: Vec<Setting>,
    pub storm: Vec<Step>,
    pub finale: Vec<Step>,
    /// Whether the system gets all the time that it has promised. Most runs wait less, and are repeated if that was too short.
    pub is_patient: bool,
    /// The servers that have exited by themselves. They are started again after all faults, as a supervisor would do it.
    pub restarted: Vec<String>,
    /// The time for which the run goes on when the system is whole at last. Some damage shows only at a periodic check.
    #[serde(default)]
    pub lingers: u64,
    #[serde(default)]
    pub purpose: Purpose,
    /// Up to this time, the storm comes from the snapshot of the previous run, which has already counted those faults.
    #[serde(default)]
    pub inherited: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Finale {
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

    pub fn is_glance(&self) -> bool {
        matches!(self.purpose, Purpose::Trial { is_glance: true, .. })
    }

    /// Returns the plan that runs to its end.
    pub fn in_full(&self) -> Plan {
        let mut plan = self.clone();
        if let Purpose::Trial { is_glance, .. } = &mut plan.purpose {
            *is_glance = false;
        }
        plan
    }

    pub fn is_first_start(&self) -> bool {
        self.steps().any(Step::is_first_start)
    }

    /// Whether writes can be lost only because a server has not synced them, and no unsynced write survives a power loss by chance.
    pub fn loses_only_unsynced_data(&self) -> bool {
        self.steps().all(|step| match &step.fault {
            Fault::HostCrash(crash) => crash.data != Keeps::Kept,
            Fault::Disk(_) => !step.is_disk_error(),
            Fault::Command(_) | Fault::Crash(_) | Fault::Terminate(_) => true,
            _ => false,
        })
    }

    pub fn storm_ends(&self) -> u64 {
        self.storm.iter().map(Step::end).max().unwrap_or(0)
    }

    /// Whether a strike at this time is cheap. It must repeat all steps before it.
    pub fn is_short_until(&self, at: u64) -> bool {
        self.storm.iter().filter(|step| step.at <= at).count() <= REPEATED_STEPS_MAX
    }

    /// Returns the description's words for a command in a run's records, which are the same for all its arguments.
    pub fn source_of<'a>(&'a self, label: &'a str) -> &'a str {
        let steps = self.steps().flat_map(|step| [step].into_iter().chain(&step.then));
        // Only the label hides a password.
        let sent =
            steps.filter(|step| step.is_shown_by(label) && !step.source.is_empty() && !label.contains(MASK));
        sent.max_by_key(|step| step.words().map(str::len)).map_or(label, |step| &step.source)
    }

    /// Returns the part that a strike at this time repeats.
    pub fn until(&self, at: u64) -> Plan {
        let storm = self.storm.iter().filter(|step| step.at <= at).cloned().collect();
        let settings = self.settings.clone();
        let restarted = self.restarted.clone();
        Plan { storm, settings, restarted, finale: Vec::new(), purpose: Purpose::Storm, ..*self }
    }

    /// The restart of servers that have exited follows the finale, because the finale may be what made them exit.
    pub fn faults_of_finale(&self) -> usize {
        self.finale.len() + usize::from(!self.finale.is_empty() && !self.restarted.is_empty())
    }

    /// Whether a command of a procedure can set off a fault. The run then counts that command as done, although it was cut short.
    pub fn strikes_within_procedure(&self) -> bool {
        let overlaps = |procedure: &Step| {
            let mut triggered = self.storm.iter().filter_map(|it| Some((it.at, it.trigger.as_ref()?.1)));
            triggered.any(|(at, waits)| at + waits >= procedure.at && at <= procedure.end() + COMMAND_LASTS)
        };
        self.storm.iter().filter(|it| !it.then.is_empty()).any(overlaps)
    }

    pub fn steps(&self) -> impl Iterator<Item = &Step> {
        self.storm.iter().chain(&self.finale)
    }

    pub fn loses_power(&self) -> bool {
        self.steps().any(|step| matches!(step.fault, Fault::HostCrash(_)))
    }

    /// Whether a server gets errors from its disk, or finds a file damaged.
    pub fn spoils_files(&self) -> bool {
        self.steps().any(|step| step.damages_file() || step.is_disk_error())
    }

    /// Whether a step allows the system to break a rule.
    pub fn excuses(&self, rule: RuleName) -> bool {
        self.steps().any(|step| step.breaks.contains(&rule))
    }

    pub fn kind_of_finale(&self) -> Option<Finale> {
        Some(match &self.finale[..] {
            [] => return None,
            [only] if only.is_command() => Finale::Switchover,
            [only] if only.is_restart || only.target() == "data" => Finale::Restart,
            [_] => Finale::Failure,
            [first, ..] if first.is_command() => Finale::InterruptedSwitchover,
            _ => Finale::ManualFailover,
        })
    }

    pub fn occasion(&self) -> Option<Occasion> {
        match self.kind_of_finale().filter(|_| self.storm.is_empty())? {
            Finale::Failure => Some(Occasion::Failure),
            Finale::Switchover => Some(Occasion::Switchover),
            _ => None,
        }
    }

    /// Lists its commands and its unusual faults. A finding that needs one of them cannot explain a run without it.
    pub fn ingredients(&self) -> BTreeSet<String> {
        let commands = self.steps().filter(|step| step.is_command() && !step.source.is_empty());
        commands.map(|step| step.source.clone()).chain(self.unusual_faults()).collect()
    }

    pub fn unusual_faults(&self) -> BTreeSet<String> {
        let mut names = BTreeSet::from_iter(self.steps().filter_map(Step::unusual_effect).map(str::to_owned));
        if self.loses_power() && self.settings.iter().any(|it| it.label == STRICT_DISK) {
            names.insert(STRICT_DISK.to_owned());
        }
        names
    }

    /// The time for which this run lets writes stop in the finale, if these settings promise one.
    pub fn allowed_gap(&self, variant: &Variant) -> Option<u64> {
        let promised = match self.kind_of_finale()? {
            Finale::Failure => variant.failover?,
            Finale::Switchover => variant.switchover?,
            Finale::InterruptedSwitchover => variant.interrupted_switchover?,
            Finale::ManualFailover => variant.failover.unwrap_or(variant.recovery),
            Finale::Restart => return None,
        };
        Some(if self.is_patient { promised } else { promised.min(variant.usual_recovery()) })
    }

    pub fn scenario(&self, variant: &Variant, expect: &[&str]) -> Result<Scenario, String> {
        let wait = match self.is_patient {
            true => variant.recovery,
            false if variant.checks_whole => variant.usual_recovery().min(variant.recovery),
            false => variant.rejoins.min(variant.recovery),
        };
        let mut faults: Vec<Fault> =
            self.storm.iter().flat_map(|step| step.faults(variant.first_fault)).collect();
        let mut end = variant.first_fault + self.storm_ends();
        let of_storm = faults.len();
        let last_lasts;
        (end, last_lasts) = self.add_finale(variant, &mut faults, end, wait);
        if !self.restarted.is_empty() {
            end += variant.rejoins;
            let at = match variant.checks_whole && faults.len() > of_storm {
                true => after(BEGAN, last_lasts + variant.rejoins),
                false => At::Time(Span::millis(end)),
            };
            faults.push(Step::new(Fault::Crash(on(&self.restarted.join("+")))).starting_at(at));
        }
        let mut scenario = variant.base.clone();
        if !expect.iter().any(|text| text.contains("linearizable")) {
            scenario["linearizability_budget"] = 0.into();
        }
        // Real programs let a fault begin a little late, and its end must not be cut off.
        let mut heal_at = end + 100;
        let mut tail = if faults.is_empty() { MARGIN } else { wait };
        if variant.checks_whole && !faults.is_empty() {
            let (until_whole, longest) = self.pace(variant, wait);
            let pace =
                Setting { label: String::new(), patch: json!({ "load": { "until_whole": until_whole } }) };
            pace.apply(&mut scenario)?;
            heal_at += 2 * START_WITHIN;
            tail = longest + START_WITHIN;
        }
        let own = json!({ "faults": faults, "heal_at": span(heal_at), "duration": span(heal_at + tail), "expect": expect, "seeds": self.seed.to_string() });
        merge(&mut scenario, &own);
        checked(&scenario)
    }

    /// Returns the latest time at which the finale ends, if the storm ends at `end`, and the length of its last step.
    fn add_finale(&self, variant: &Variant, faults: &mut Vec<Fault>, mut end: u64, wait: u64) -> (u64, u64) {
        let gap = self.allowed_gap(variant);
        if gap.is_none() && self.kind_of_finale() != Some(Finale::Restart) {
            return (end, 0);
        }
        let is_first = faults.is_empty();
        let mut earlier = None;
        let mut lasts = 0;
        let origin = if is_first { end } else { end + wait };
        for step in &self.finale {
            // A primary that clients still reach serves them until it has noticed the cut, and only then does the gap begin.
            let serves = if step.is_partial_cut() { variant.detection } else { 0 };
            let step = Step { lasts: gap.map_or(step.lasts, |gap| serves + gap + MARGIN), ..step.clone() };
            let at = match earlier.replace(step.at) {
                _ if !variant.checks_whole => At::Time(Span::millis(origin + step.at)),
                Some(earlier) => after(BEGAN, step.at.saturating_sub(earlier)),
                // A new system is whole before it has settled.
                None => after(WHOLE, step.at + if is_first { variant.settles } else { 0 }),
            };
            faults.push(step.starting_at(at));
            end = end.max(origin + step.end());
            lasts = step.lasts;
        }
        (end, lasts)
    }

    /// Returns the field `until_whole`, and the longest time for which it lets the load go on after the last fault.
    fn pace(&self, variant: &Variant, wait: u64) -> (Value, u64) {
        let finale = self.kind_of_finale();
        let gap = self.allowed_gap(variant).unwrap_or(0);
        // A roll call can pass on old writes, and a member that has returned may drop all new ones. So at least one more must follow.
        let stays = self.lingers.max(variant.probes_every).max(match finale {
            // The system is still whole for a moment after the command.
            Some(Finale::Switchover) if self.is_patient => gap + MARGIN,
            Some(Finale::Switchover) => MARGIN,
            // A roll call can pass while a replica still follows an old primary that is about to be demoted.
            _ if self.is_patient => variant.usual_recovery().min(wait),
            _ => 0,
        });
        let within = match finale {
            // The gap may begin only when the other members notice the failure.
            Some(Finale::ManualFailover) => wait.max(2 * variant.detection + gap + MARGIN),
            _ if self.is_patient && variant.is_real && self.loses_power() => {
                wait.max(ROLL_CALL_AFTER_POWER_LOSS)
            }
            _ => wait,
        };
        let mut fields = json!({ "within": span(within), "stays": span(stays) });
        if gap > 0 && finale != Some(Finale::Switchover) && self.restarted.is_empty() {
            let watches = match finale {
                // An operator is faster than the other members, who may object when they notice the failure.
                Some(Finale::ManualFailover) => 2 * variant.detection + 1_000,
                _ if self.is_patient => variant.detection,
                _ => 500,
            };
            fields["after_failover"] = span(watches).into();
        }
        (fields, within + stays)
    }
}

fn after(event: &str, millis: u64) -> At {
    At::Event { on: event.to_owned(), plus: Span::millis(millis) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::AwaitedEvent;
    use crate::untimed;

    #[test]
    fn only_a_triggered_fault_during_a_procedure_can_cut_its_command_short() {
        let command = |at| Step { at, ..Step::new(untimed::command("data", "save")) };
        let procedure = Step { then: vec![command(1_000)], ..command(10_000) };
        let strikes = |at, trigger| {
            let fault = Step { at, trigger, ..Step::new(Fault::Crash(on("cause"))) };
            Plan { storm: vec![procedure.clone(), fault], ..Plan::default() }.strikes_within_procedure()
        };
        let trigger = || Some((AwaitedEvent::log_line(String::new()), 2_000));
        assert!(strikes(10_999, trigger()));
        assert!(!strikes(10_999, None) && !strikes(1_000, trigger()) && !strikes(50_000, trigger()));
    }

    #[test]
    fn a_finding_that_needs_a_command_does_not_explain_a_run_without_it() {
        let with = |words: &[&str]| {
            let step = |words: &&str| Step {
                source: (*words).to_owned(),
                ..Step::new(untimed::command("data", "save"))
            };
            Plan { storm: words.iter().map(step).collect(), ..Plan::default() }.ingredients()
        };
        assert!(with(&["compact"]).is_subset(&with(&["save", "compact"])));
        assert!(!with(&["compact"]).is_subset(&with(&["save"])));
    }

    #[test]
    fn a_whole_system_gets_one_more_probe_before_its_copies_are_read() {
        let (fields, _) = Plan::default().pace(&Variant { probes_every: 2_000, ..Variant::default() }, 9_000);
        assert_eq!(fields["stays"], "2000ms");
    }

    #[test]
    fn a_manual_failover_is_watched_until_a_gap_that_begins_late_is_too_long() {
        let variant =
            Variant { detection: 5_000, rejoins: 12_000, failover: Some(30_000), ..Variant::default() };
        let finale =
            vec![Step::new(Fault::Crash(on("primary"))), Step::new(untimed::command("replica", "promote"))];
        let plan = Plan { finale, ..Plan::default() };
        let (_, watched) = plan.pace(&variant, variant.usual_recovery());
        assert!(Some(watched - variant.detection) > plan.allowed_gap(&variant));
    }
}
