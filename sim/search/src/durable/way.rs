//! Repeats a run up to a durable step, strikes there, and lets the work go on.

use super::activity::ACTIVITY_LASTS;
use crate::description::Command;
use crate::dice::Dice;
use crate::kinds::Kind;
use crate::plan::Plan;
use crate::step::Step;
use crate::template::path_pattern;
use crate::variant::Variant;
use serde::{Deserialize, Serialize};
use serde_json::json;

const REPEATED_COMMANDS_MAX: usize = 3;
/// A fault begins only when a thread's time slice ends, so the watch must begin a little earlier than its step.
pub(super) const WATCH_LEAD: u64 = 2;
const WATCH_LASTS: u64 = 2_000;
/// The last command gets this many milliseconds to finish.
const REST_BEFORE_RESTART: u64 = 500;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Way {
    pub plan: Plan,
    /// The milliseconds from the beginning of the storm.
    pub at: u64,
    pub node: String,
    /// The other data nodes that are down at that time.
    #[serde(default)]
    pub down: Vec<String>,
}

impl Way {
    pub fn plan(
        &self,
        variant: &Variant,
        (side, call): (&str, &str),
        kind: Kind,
        dice: &mut Dice,
    ) -> Option<Plan> {
        let (mut plan, (call, path)) =
            (Plan { finale: Vec::new(), lingers: 0, ..self.plan.clone() }, call.split_once(' ')?);
        plan.storm.retain(|step| step.at <= self.at);
        if !variant.majority_may_fail
            && plan.storm.iter().any(|it| !it.is_command() && it.target() != self.node)
        {
            return None;
        }
        let event = json!({ "on": format!("{side}_{call}"), "matches": path_pattern(path), "by": self.node });
        let (at, trigger) = (self.at - WATCH_LEAD, Some((event, WATCH_LASTS)));
        let mut returns = at;
        // The others may fail in the same moment, so that the half-changed member is among the first to return.
        let is_up = |node: &&String| **node != self.node && !self.down.contains(node);
        let fail_too = variant.majority_may_fail && dice.below(4) < if self.down.is_empty() { 1 } else { 3 };
        let others = variant.data.iter().filter(is_up).filter(|_| fail_too);
        let stops = plan.storm.iter().filter(|it| it.stops());
        let late = stops.map(Step::end).fold(at, u64::max) - at + variant.detection + variant.rejoins / 2;
        for (turn, node) in [&self.node].into_iter().chain(others).enumerate() {
            // The members that were down have the oldest data, and get the time to form a majority without the others.
            let is_late = turn > 0 && (!self.down.is_empty() || dice.one_in(2));
            let lasts = if is_late { late } else { dice.scale(100, 1_000) };
            returns = returns.max(at + lasts);
            plan.storm.push(Step { at, lasts, trigger: trigger.clone(), ..kind.step(node, variant, dice) });
        }
        let ends_with_restart = dice.one_in(2);
        if !dice.one_in(6) {
            let mut at = returns + variant.rejoins / 4;
            for command in self.later_work(variant, dice) {
                let step = Step { at, ..command };
                at = step.end() + 200;
                plan.storm.push(step);
            }
            // The server's memory can hide damage that these commands did to its files, and a restart reveals it.
            if variant.starts_cheaply && !ends_with_restart {
                let restart = dice.fault_among(&[Kind::Crash], &self.node, variant);
                plan.storm.extend(restart.map(|step| Step {
                    at: at + REST_BEFORE_RESTART,
                    lasts: 200,
                    ..step
                }));
            }
        }
        plan.finale = if ends_with_restart { dice.restart(variant) } else { dice.finale(variant) };
        Some(plan)
    }

    /// Other work goes on, and an operator repeats what was interrupted. Both then meet what the first attempt has left.
    fn later_work(&self, variant: &Variant, dice: &mut Dice) -> Vec<Step> {
        let is_recent = |it: &&Step| it.is_command() && (it.at..it.at + ACTIVITY_LASTS).contains(&self.at);
        let mut recent = Vec::from_iter(self.plan.storm.iter().filter(is_recent).cloned());
        recent.sort_by_key(|step| step.at);
        recent.drain(..recent.len().saturating_sub(REPEATED_COMMANDS_MAX));
        if !variant.data.contains(&self.node) {
            return recent;
        }
        // The role that the last command has named may belong to another node by now.
        // A command for replicas could destroy the data of a primary, whereas a replica refuses what is meant for a primary.
        let names_primary = |it: &&Step| it.target().starts_with("primar") && it.fields["each"] != true;
        let on_node = recent.last().filter(names_primary);
        let mut on_node = on_node.filter(|it| it.then.is_empty()).cloned();
        on_node.iter_mut().for_each(|step| step.fields["target"] = self.node.as_str().into());
        let other_work = variant
            .starts_cheaply
            .then(|| dice.maintenance_of(&self.node, variant, 48, Command::is_harmless));
        other_work.into_iter().flatten().chain(recent).chain(on_node).collect()
    }
}
