//! Draws storms. Beside the random ones, there are short ones in an order that a random storm rarely has.

use crate::description::Command;
use crate::dice::Dice;
use crate::kinds::Kind::{self, *};
use crate::rule_name::RuleName;
use crate::step::{Step, span};
use crate::variant::Variant;
use serde_json::json;

const STOPS: [Kind; 5] = [HostCrash, HostCrash, Crash, Crash, Cut];

impl Dice {
    pub fn storm(&mut self, variant: &Variant) -> Vec<Step> {
        let mut steps = Vec::new();
        for words in variant.background.iter() {
            if self.one_in(2) {
                steps.push(Step::on_all_nodes(&self.fill_in(words, variant)));
            }
        }
        let pattern = self.pattern(variant).filter(|steps| !steps.is_empty());
        steps.extend(pattern.unwrap_or_else(|| self.random_storm(variant)));
        steps
    }

    /// Returns `None` for a random storm, or if the system lacks the faults or the commands of the drawn pattern.
    fn pattern(&mut self, variant: &Variant) -> Option<Vec<Step>> {
        match self.below(24) {
            0..=2 => self.interrupted_commands(variant),
            3..=5 => self.lagging_replica(variant),
            6..=8 => self.successive_failures(variant),
            9..=10 => self.simultaneous_commands(variant),
            11..=13 => Some(self.maintenance(variant)),
            14 => self.damaged_file(variant),
            _ => None,
        }
    }

    fn fault_among(&mut self, kinds: &[Kind], target: &str, variant: &Variant) -> Option<Step> {
        let allowed: Vec<&Kind> = kinds.iter().filter(|kind| variant.kinds.contains(kind)).collect();
        (!allowed.is_empty()).then(|| self.pick(&allowed).step(target, variant, self))
    }

    /// A node fails in the middle of a command or a procedure, or just after it. A slow disk stretches the steps of that command.
    fn interrupted_commands(&mut self, variant: &Variant) -> Option<Vec<Step>> {
        let (mut steps, mut at) = (Vec::new(), self.below(500));
        let count = if variant.majority_may_fail { 6 } else { 1 };
        for command in self.some(&variant.commands, count) {
            let command = Step { at, ..self.command(variant, command) };
            let target = match command.target() {
                _ if self.one_in(2) || !variant.majority_may_fail => self.node(variant),
                "primaries" => self.primary(variant),
                own => own.to_owned(),
            };
            let mut fault = self.fault_among(&[&STOPS[..], &[Reset]].concat(), &target, variant)?;
            fault.lasts = fault.lasts.min(variant.detection);
            fault.at = at + command.then.first().map_or(self.scale(10, 1_000), |next| next.at / 2);
            if variant.kinds.contains(&SlowDisk) && self.one_in(4) {
                let sync = self.scale(20, 500);
                let lasts = sync + self.below(12 * sync);
                let slow = Step::new("disk", &target, json!({ "harm": { "slow": span(sync) } }));
                steps.push(Step { at, lasts, ..slow });
                fault.at = at + lasts;
            }
            at = fault.end().max(command.end()) + self.scale(variant.rejoins / 8 + 1, variant.rejoins / 2);
            steps.extend([command, fault]);
        }
        Some(steps)
    }

    /// Draws a part of the commands, in the order of the description, in which data is written before it is tidied up.
    fn routine<'a>(
        &mut self,
        variant: &'a Variant,
        most: u64,
        is_fit: impl Fn(&Command) -> bool,
    ) -> Vec<&'a Command> {
        let all = Vec::from_iter(variant.commands.iter().filter(|it| is_fit(it)));
        let wanted = self.scale(most / 4, most);
        all.iter().copied().filter(|_| self.below(all.len() as u64) < wanted).collect()
    }

    /// One node gets many commands in turn. This reaches the durable steps at which later runs strike.
    fn maintenance(&mut self, variant: &Variant) -> Vec<Step> {
        let (node, mut at, mut steps) = (self.pick(&variant.data), 0, Vec::new());
        for command in self.routine(variant, 16, |it| !it.risky) {
            let mut step = Step { at, ..self.command(variant, command) };
            if command.target == "data" && !command.each {
                step.fields["target"] = node.as_str().into();
            }
            at = step.end() + self.scale(100, 500);
            steps.push(step);
        }
        steps
    }

    /// Several commands wait for a paused node, which then finds them all at once.
    fn simultaneous_commands(&mut self, variant: &Variant) -> Option<Vec<Step>> {
        let target = if self.one_in(3) { self.replica(variant) } else { self.primary(variant) };
        let mut steps = vec![Step { lasts: 200, ..self.fault_among(&[Pause], &target, variant)? }];
        let is_for_it =
            |it: &Command| it.target == "data" || it.target.starts_with(&target[..target.len().min(5)]);
        for command in self.routine(variant, 32, is_for_it) {
            let mut step = Step { at: 1 + self.below(150), ..self.command(variant, command) };
            step.fields["target"] = target.as_str().into();
            steps.push(step);
        }
        Some(steps).filter(|steps| steps.len() > 2)
    }

    /// A replica misses commands such as bulk writes and compactions, and another fault may disturb it while it catches up.
    fn lagging_replica(&mut self, variant: &Variant) -> Option<Vec<Step>> {
        let (replica, primary) = match &variant.data[..] {
            [_, _, ..] if variant.has_primary => (self.replica(variant), self.primary(variant)),
            [first, .., last] => (last.clone(), first.clone()),
            _ => return None,
        };
        let lasts = variant.detection / 2 + self.below(variant.detection + variant.rejoins / 2);
        let absence = Step {
            at: 200,
            lasts,
            ..self.fault_among(&[&STOPS[..], &[Cut, Pause]].concat(), &replica, variant)?
        };
        let (begins, returns) = (absence.at, absence.end());
        let mut steps = vec![absence];
        if variant.majority_may_fail && !self.one_in(3) {
            let target = *self.pick(&[&replica, &primary]);
            let next = self.fault_among(&[HostCrash, Crash, Cut, Reset], target, variant);
            let at = if self.one_in(2) {
                returns + self.scale(2, variant.rejoins / 2)
            } else {
                returns - self.below(lasts / 2)
            };
            steps.extend(next.map(|step| Step { at, ..step }));
        }
        let is_for_primary = |it: &Command| {
            !it.switchover && !it.risky && ["data", "primary", "primaries"].contains(&&*it.target)
        };
        let commands = self.routine(variant, 12, is_for_primary);
        for (command, turn) in commands.iter().zip(1..) {
            let mut step = Step {
                at: begins + turn * lasts / (commands.len() as u64 + 2),
                ..self.command(variant, command)
            };
            if command.target == "data" && !command.each {
                step.fields["target"] = primary.as_str().into();
            }
            steps.push(step);
        }
        Some(steps)
    }

    /// Members fail one after another, with time for a failover in between, and return in any order.
    fn successive_failures(&mut self, variant: &Variant) -> Option<Vec<Step>> {
        if !variant.majority_may_fail || variant.nodes().count() < 2 {
            return None;
        }
        let (failover, mut at, mut steps) =
            (variant.detection + variant.detection.min(5_000) + 1_000, self.below(500), Vec::new());
        for _ in 0..2 + self.below(2) {
            let target = match self.below(4) {
                0 => self.node(variant),
                1 => self.replica(variant),
                _ => self.primary(variant),
            };
            steps.push(Step {
                at,
                ..self.fault_among(&[&STOPS[..], &[Pause, Suspend]].concat(), &target, variant)?
            });
            at += if self.one_in(3) { self.scale(100, failover) } else { failover };
        }
        for step in &mut steps {
            step.lasts = at - step.at + if self.one_in(2) { self.below(failover) } else { 0 };
        }
        Some(steps)
    }

    /// The member may refuse its file, but must not serve wrong data. No other fault comes, because the data then has one copy less.
    fn damaged_file(&mut self, variant: &Variant) -> Option<Vec<Step>> {
        if variant.checksummed.is_empty() || variant.data.len() < 2 {
            return None;
        }
        let mut steps = self.maintenance(variant);
        let harm = self.pick(&["flipped_bit", "zeroed_sector", "truncated"]);
        let fields = json!({ "path": self.pick(&variant.checksummed), "harm": harm });
        let target =
            if variant.failover.is_some() { self.pick(&variant.data).clone() } else { self.replica(variant) };
        steps.push(Step {
            at: steps.iter().map(Step::end).max().unwrap_or(0) + variant.rejoins / 4,
            lasts: 1_000,
            breaks: vec![RuleName::NoRestart, RuleName::NotWhole],
            ..Step::new("damage", &target, fields)
        });
        Some(steps)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn variant(majority_may_fail: bool) -> Variant {
        let command = |words: &str| {
            serde_json::from_value(json!({ "target": "data", "words": words })).expect("it is a command")
        };
        Variant {
            data: ["a", "b", "c"].map(String::from).into(),
            commands: ["write", "compact", "defragment"].map(command).into(),
            kinds: Kind::USUAL.into(),
            has_primary: true,
            detection: 1_000,
            rejoins: 5_000,
            failover: Some(9_000),
            majority_may_fail,
            ..Variant::default()
        }
    }

    #[test]
    fn only_one_node_fails_where_a_majority_must_remain() {
        let most = |variant: Variant| {
            let failures =
                |steps: Vec<Step>| steps.iter().filter(|it| !it.is_command() && it.fault != "disk").count();
            (0..200).filter_map(|number| Dice::new(1, 0, number).pattern(&variant)).map(failures).max()
        };
        assert_eq!(most(variant(false)), Some(1));
        assert!(most(variant(true)) > Some(1));
    }

    #[test]
    fn members_that_fail_in_turn_return_in_either_order() {
        let first_returns_first = |number| {
            let steps = Dice::new(1, 0, number).successive_failures(&variant(true)).expect("it applies");
            assert!(steps[0].end() > steps[1].at, "{steps:?}");
            steps[0].end() < steps[1].end()
        };
        assert!((20..180).contains(&(0..200).filter(|number| first_returns_first(*number)).count()));
    }
}
