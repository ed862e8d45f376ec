//! Completes the records of the faults at the end of a run: their effects, and whether they were cut short or never began.

use super::Harness;
use super::faults::Injection;
use crate::run::time::{Moment, START, moment};
use crate::scenario::{Span, shortened};
use firedrill_checkers::record::SimTime;
use firedrill_simulator::world::World;
use std::collections::BTreeMap;
use std::time::Duration;

/// With real programs a fault begins only when the running thread's time slice ends. One that is written to end exactly at
/// `heal_at` is shorter by that delay, which is no shortening by the scenario.
const LATE_BEGINNING: Duration = Duration::from_millis(1);

impl Harness<'_> {
    /// Records the number of effects of each injection, and the reason if it had none.
    pub(super) fn record_effects(&mut self, world: &dyn World) {
        let effects = self.count_effects(world);
        for (injection, effects) in self.injections.iter().zip(effects) {
            self.clients.recorder.set_effects(injection.record, effects);
            if effects > 0 {
                continue;
            }
            let why = if self.has_healed_before_load(injection) {
                let load_begins = Span(self.load_begins.time_since(START));
                Some(format!("over before the first operation at {load_begins}"))
            } else {
                world.why_without_effect(injection.id).or_else(|| injection.why_without_effect.clone())
            };
            if let Some(why) = why {
                self.clients.recorder.without_effect(injection.record, why);
            }
        }
    }

    /// No client could notice such a fault.
    fn has_healed_before_load(&self, injection: &Injection) -> bool {
        !injection.outlasts_healing && injection.healed.is_some_and(|healed| healed <= self.load_begins)
    }

    /// Returns the effects with which each injection is credited. Some repetitions of a fault share their effects.
    fn count_effects(&self, world: &dyn World) -> Vec<u64> {
        let own_effects = self.count_own_effects(world);
        let mut of_fault = BTreeMap::new();
        let mut of_links = BTreeMap::new();
        for (injection, effects) in self.injections.iter().zip(&own_effects) {
            if !self.has_healed_before_load(injection) {
                *of_fault.entry(injection.fault).or_insert(0) += effects;
                *of_links.entry((injection.fault, &injection.links)).or_insert(0) += effects;
            }
        }
        let credited = |(injection, own): (&Injection, u64)| {
            if self.has_healed_before_load(injection) {
                // If a repeated fault starts before the load, its early injections get the effects of the later ones.
                of_fault.get(&injection.fault).copied().unwrap_or(0)
            } else if !injection.links.is_empty() {
                // TCP waits ever longer before it sends again, so a link that flaps may carry nothing during one of its cuts.
                of_links[&(injection.fault, &injection.links)]
            } else {
                own
            }
        };
        self.injections.iter().zip(own_effects).map(credited).collect()
    }

    /// Returns the effects that the world and the operator's client have seen of each injection.
    fn count_own_effects(&self, world: &dyn World) -> Vec<u64> {
        // Renames at the same time count as one event, as when a machine gets another address, because not every zone
        // looks the name up.
        let mut of_renames_at = BTreeMap::new();
        for rename in self.injections.iter().filter(|injection| injection.renames) {
            *of_renames_at.entry(rename.began).or_insert(0) += world.effects(rename.id);
        }
        let own = |injection: &Injection| {
            let in_world =
                if injection.renames { of_renames_at[&injection.began] } else { world.effects(injection.id) };
            in_world + injection.commands_executed
        };
        self.injections.iter().map(own).collect()
    }

    /// Records the clients that are still on the isolated side of a partition when the run ends.
    pub(super) fn record_clients_still_cut_off(&mut self, now: SimTime) {
        for injection in self.injections.iter().filter(|injection| injection.healed.is_none()) {
            for client in &injection.cut_clients {
                self.clients.recorder.cut_client(*client, injection.began, now);
            }
        }
    }

    /// Records the faults that `heal_at` or the end of the load cut short, in length or in number.
    pub(super) fn record_shortened_faults(&mut self, now: SimTime) {
        let scenario = self.scenario;
        let load_ends = self.load_ended.unwrap_or(moment(scenario.duration));
        // A branch ends all faults on purpose, and a run that stops at its first violation has no end to compare with.
        if self.has_branch_ended_faults || now < load_ends {
            return;
        }
        for injection in &self.injections {
            let Some(intended) = injection.length else { continue };
            let ended = injection.healed.unwrap_or(load_ends).min(load_ends);
            let lasted = ended.time_since(injection.began);
            if lasted + LATE_BEGINNING < intended.0 {
                let how = shortened::in_length(scenario, injection.fault, Span(lasted), intended);
                self.clients.recorder.shortened(injection.fault, how);
            }
        }
        for (index, (fault, &injected)) in scenario.faults.iter().zip(&self.times_injected).enumerate() {
            if let (intended, Some(_)) = fault.repeats()
                && injected > 0
                && injected < intended
            {
                self.clients.recorder.shortened(index, shortened::in_number(scenario, index, injected));
            }
        }
    }

    /// Records each fault that never began as a fault without effect.
    pub(super) fn record_faults_that_never_began(&mut self, now: SimTime) {
        let recorder = &mut self.clients.recorder;
        for (fault, &injected) in self.scenario.faults.iter().zip(&self.times_injected) {
            if injected == 0 {
                let label = format!("{} never began", fault.kind());
                let record = recorder.fault(now, fault.kind(), label, Vec::new(), fault.planned());
                recorder.without_effect(record, "what it waited for never happened".to_owned());
            }
        }
    }
}
