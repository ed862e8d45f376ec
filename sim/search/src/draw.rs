//! Draws plans. Each uses only a few kinds of faults and commands, and those often, because a mix of everything lets one fault undo
//! what another has prepared (Groce et al., Swarm Testing, ISSTA 2012).

use crate::description::Command;
use crate::dice::Dice;
use crate::kinds::Kind;
use crate::step::{Setting, Step};
use crate::variant::Variant;
use serde_json::{Value, json};

/// Each choice is made in one of this many cases.
mod odds {
    pub const OMITS_BACKGROUND_COMMAND: u64 = 4;
    pub const STORM_FOLLOWS_PATTERN: u64 = 2;
    pub const STORM_HAS_NO_COMMANDS: u64 = 4;
    pub const TARGET_CHANGES: u64 = 2;
    pub const GROUP_IS_ARBITERS: u64 = 2;
    pub const FAULT_AWAITS_SYSTEM_CALL: u64 = 3;
    pub const SLOW_DISK_PRECEDES_POWER_LOSS: u64 = 2;
    pub const FINALE_IS_SWITCHOVER: u64 = 2;
    pub const FINALE_INCLUDES_ARBITER: u64 = 2;
    pub const SWITCHOVER_IS_INTERRUPTED: u64 = 2;
    pub const NAME_VANISHES: u64 = 3;
}

#[derive(Clone, Copy)]
enum Target {
    Primary,
    PrimaryAndNode,
    /// All arbiters, or all data nodes.
    Group,
    Node,
}

/// Each entry is drawn equally often.
const TARGETS: [Target; 10] = {
    use Target::*;
    [Primary, Primary, Primary, Primary, PrimaryAndNode, Group, Node, Node, Node, Node]
};

/// When a step begins, compared with the step before it.
#[derive(Clone, Copy)]
enum Timing {
    SoonAfterItsStart,
    During,
    AfterItsEnd,
}

const TIMINGS: [Timing; 3] = [Timing::SoonAfterItsStart, Timing::During, Timing::AfterItsEnd];

/// The most kinds of faults and commands that one storm uses.
const KINDS_MAX: u64 = 5;
const COMMANDS_MAX: u64 = 4;
/// The range of the number of steps in a storm.
const STEPS_MIN: u64 = 4;
const STEPS_MAX: u64 = 16;
/// The longest wait of a fault for its system call.
const TRIGGER_WAIT_MS: u64 = 2_000;

impl Dice {
    fn primary(&mut self, variant: &Variant) -> String {
        match self.below(variant.shards.into()) {
            _ if !variant.has_primary => self.pick(&variant.data).clone(),
            0 => "primary".to_owned(),
            shard => format!("primary:{shard}"),
        }
    }

    fn target(&mut self, variant: &Variant) -> String {
        match self.pick(&TARGETS) {
            Target::Primary => self.primary(variant),
            Target::PrimaryAndNode => format!("{}+{}", self.primary(variant), self.node(variant)),
            Target::Group if self.one_in(odds::GROUP_IS_ARBITERS) && !variant.arbiters.is_empty() => {
                "arbiters".to_owned()
            }
            Target::Group => "data".to_owned(),
            Target::Node => self.node(variant),
        }
    }

    pub fn settings(&mut self, all: &[Vec<Setting>]) -> Vec<Setting> {
        all.iter()
            .filter_map(|values| values.get(self.below(values.len() as u64 + 1) as usize).cloned())
            .collect()
    }

    pub fn command(&mut self, variant: &Variant, command: &Command) -> Step {
        let target = match command.target.as_str() {
            "data" => self.pick(&variant.data).clone(),
            role @ ("primary" | "replica") if variant.shards > 1 => {
                format!("{role}:{}", self.below(variant.shards.into()))
            }
            other => other.to_owned(),
        };
        let words = command.words.replace("{node}", self.pick(&variant.data).as_str());
        Step::new("command", &target, json!({ "words": words, "unplanned": !command.switchover }))
    }

    /// Returns up to `most` items, some of which may be the same.
    pub fn some<'a, T>(&mut self, items: &'a [T], most: u64) -> Vec<&'a T> {
        let count = if items.is_empty() { 0 } else { 1 + self.below(most) };
        (0..count).map(|_| self.pick(items)).collect()
    }

    pub fn storm(&mut self, variant: &Variant) -> Vec<Step> {
        let mut steps: Vec<Step> = variant
            .background
            .iter()
            .filter(|_| !self.one_in(odds::OMITS_BACKGROUND_COMMAND))
            .map(|words| Step::on_all_nodes(words))
            .collect();
        let pattern = if self.one_in(odds::STORM_FOLLOWS_PATTERN) { self.pattern(variant) } else { None };
        steps.extend(pattern.unwrap_or_else(|| self.random_storm(variant)));
        steps
    }

    fn random_storm(&mut self, variant: &Variant) -> Vec<Step> {
        let weighted: Vec<Kind> = variant.kinds.iter().flat_map(|kind| vec![*kind; kind.weight()]).collect();
        let kinds = self.some(&weighted, KINDS_MAX);
        let commands = if self.one_in(odds::STORM_HAS_NO_COMMANDS) {
            Vec::new()
        } else {
            self.some(&variant.commands, COMMANDS_MAX)
        };
        let (mut target, mut steps) = (self.node(variant), Vec::<Step>::new());
        for _ in 0..self.scale(STEPS_MIN, STEPS_MAX) {
            if variant.majority_may_fail && (steps.is_empty() || self.one_in(odds::TARGET_CHANGES)) {
                target = self.target(variant);
            }
            let choice = self.below((kinds.len() + commands.len()) as u64) as usize;
            let mut step = match (kinds.get(choice), commands.get(choice.wrapping_sub(kinds.len()))) {
                (Some(kind), _) => kind.step(&target, variant, self),
                (_, Some(command)) => self.command(variant, command),
                _ => break,
            };
            step.at = match (steps.last(), self.pick(&TIMINGS)) {
                (None, _) => self.below(1_000),
                (Some(last), Timing::SoonAfterItsStart) => last.at + self.scale(1, 2_000),
                (Some(last), Timing::During) => last.at + self.below(last.lasts.max(500)),
                (Some(last), Timing::AfterItsEnd) => {
                    last.at + last.lasts + self.scale(100, variant.rejoins / 3)
                }
            };
            if variant.is_real
                && matches!(step.fault.as_str(), "crash" | "host_crash" | "pause" | "reset")
                && self.one_in(odds::FAULT_AWAITS_SYSTEM_CALL)
            {
                step.trigger = Some((self.system_call(&target), TRIGGER_WAIT_MS));
            }
            // Data is unsynced for only a millisecond, unless the disk is slow before the power fails.
            if step.fault == "host_crash"
                && variant.kinds.contains(&Kind::SlowDisk)
                && self.one_in(odds::SLOW_DISK_PRECEDES_POWER_LOSS)
            {
                let lead = self.scale(500, 4_000);
                steps.push(Step {
                    at: step.at,
                    lasts: lead + step.lasts,
                    ..Kind::SlowDisk.step(&target, variant, self)
                });
                step.at += lead;
            }
            steps.push(step);
        }
        steps
    }

    pub fn system_call(&mut self, by: &str) -> Value {
        let (call, most) =
            *self.pick(&[("sync", 8), ("sync", 2), ("rename", 2), ("connect", 2), ("send", 16)]);
        json!({ "on": format!("{}_{call}", self.pick(&["before", "after"])), "by": by, "nth": self.scale(1, most) })
    }

    /// Draws the faults of a plain nemesis: one at a time, on any node, and with a calm time of the same length after each.
    pub fn uniform_storm(&mut self, variant: &Variant) -> Vec<Step> {
        let lasts = 2 * variant.detection + 1_000;
        let step = |turn: u64| {
            let (kind, node) = (*self.pick(&variant.kinds), self.node(variant));
            Step { at: 2 * turn * lasts, lasts, ..kind.step(&node, variant, self) }
        };
        (0..4).filter(|_| !variant.kinds.is_empty()).map(step).collect()
    }

    pub fn finale(&mut self, variant: &Variant) -> Vec<Step> {
        let switchovers: Vec<&Command> =
            variant.commands.iter().filter(|it| it.switchover && variant.switchover.is_some()).collect();
        let kinds: Vec<Kind> = Kind::CLEAN
            .into_iter()
            .filter(|it| variant.kinds.contains(it) && variant.failover.is_some())
            .collect();
        // Periodic checks begin with the servers, so the time must vary enough to meet each of their phases.
        let (at, mut target, mut steps) =
            (self.below(variant.rejoins / 2), self.primary(variant), Vec::new());
        if !switchovers.is_empty() && self.one_in(odds::FINALE_IS_SWITCHOVER) {
            let command = *self.pick(&switchovers);
            steps.push(Step { at, ..self.command(variant, command) });
            target = "same".to_owned();
        } else if variant.arbiters.len() >= 3
            && variant.base["machines"].is_null()
            && self.one_in(odds::FINALE_INCLUDES_ARBITER)
        {
            // The last arbiter is the one that may lose its disk, so the others must decide with what they remember of it.
            target = format!("{target}+{}", variant.arbiters[variant.arbiters.len() - 1]);
        }
        if !kinds.is_empty()
            && (steps.is_empty()
                || variant.interrupted_switchover.is_some() && self.one_in(odds::SWITCHOVER_IS_INTERRUPTED))
        {
            // A pod that fails takes its name along, so this is the usual failure where servers have names.
            let kind = if kinds.contains(&Kind::NameVanishes) && self.one_in(odds::NAME_VANISHES) {
                Kind::NameVanishes
            } else {
                *self.pick(&kinds)
            };
            // The machine of the primary may have another arbiter, so only the two processes fail.
            let kind = if target.contains('+') && matches!(kind, Kind::HostCrash | Kind::Cut) {
                Kind::Crash
            } else {
                kind
            };
            steps.push(Step { at: at + self.scale(2, 512), ..kind.step(&target, variant, self) });
        }
        steps
    }
}
