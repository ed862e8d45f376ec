//! Draws short storms in an order that replication protocols are known to get wrong, and that a random storm rarely has.

use crate::dice::Dice;
use crate::kinds::Kind::{self, *};
use crate::step::{Step, span};
use crate::variant::Variant;
use serde_json::json;

impl Dice {
    /// Returns `None` if the system lacks the faults or the commands of the drawn pattern.
    pub fn pattern(&mut self, variant: &Variant) -> Option<Vec<Step>> {
        match self.below(3) {
            0 => self.interrupted_commands(variant),
            1 => self.lagging_replica(variant),
            _ => self.successive_failures(variant),
        }
    }

    fn fault_among(&mut self, kinds: &[Kind], target: &str, variant: &Variant) -> Option<Step> {
        let allowed: Vec<&Kind> = kinds.iter().filter(|kind| variant.kinds.contains(kind)).collect();
        (!allowed.is_empty()).then(|| self.pick(&allowed).step(target, variant, self))
    }

    /// A node fails in the middle of a command. A slow disk stretches the steps of that command.
    fn interrupted_commands(&mut self, variant: &Variant) -> Option<Vec<Step>> {
        let (mut steps, mut at) = (Vec::new(), self.below(1_000));
        for command in self.some(&variant.commands, if variant.majority_may_fail { 4 } else { 1 }) {
            let command = Step { at, ..self.command(variant, command) };
            let target = command.fields["target"].as_str()?;
            let mut fault = self.fault_among(&[HostCrash, HostCrash, Crash, Cut], target, variant)?;
            if variant.kinds.contains(&SlowDisk) && self.one_in(2) {
                let sync = self.scale(20, 500);
                let lasts = sync + self.below(24 * sync);
                steps.push(Step {
                    at,
                    lasts,
                    ..Step::new("disk", target, json!({ "harm": { "slow": span(sync) } }))
                });
                fault.at = at + lasts;
            } else if variant.is_real && self.one_in(2) {
                (fault.at, fault.trigger) = (at, Some((self.system_call(target), 2_000)));
            } else {
                fault.at = at + self.scale(1, 2_000);
            }
            at = fault.end() + variant.rejoins / 2;
            steps.extend([command, fault]);
        }
        Some(steps).filter(|steps| !steps.is_empty())
    }

    /// A replica misses commands such as bulk writes and compactions, and another fault may disturb it while it catches up.
    fn lagging_replica(&mut self, variant: &Variant) -> Option<Vec<Step>> {
        let (replica, primary) = match &variant.data[..] {
            [_, _, ..] if variant.has_primary => ("replica", "primary"),
            [first, .., last] => (last.as_str(), first.as_str()),
            _ => return None,
        };
        let lasts = variant.detection + self.below(variant.detection + variant.rejoins);
        let absence = Step {
            at: 500,
            lasts,
            ..self.fault_among(&[HostCrash, Crash, Cut, Cut, Pause], replica, variant)?
        };
        let (begins, returns) = (absence.at, absence.end());
        let mut steps = vec![absence];
        if variant.majority_may_fail && self.one_in(2) {
            let target = *self.pick(&[replica, primary]);
            let next = self.fault_among(&[HostCrash, Crash, Cut, Reset], target, variant);
            steps.extend(next.map(|step| Step { at: returns + self.scale(2, variant.rejoins / 2), ..step }));
        }
        for command in &variant.commands {
            if command.switchover || !matches!(command.target.as_str(), "data" | "primary") || self.one_in(2)
            {
                continue;
            }
            let at = begins + self.scale(10, lasts / 2);
            let mut step = Step { at, ..self.command(variant, command) };
            step.fields["target"] = primary.into();
            steps.push(step);
        }
        Some(steps)
    }

    /// The primary fails, then its successor fails, and the outdated one returns first.
    fn successive_failures(&mut self, variant: &Variant) -> Option<Vec<Step>> {
        if !variant.has_primary || !variant.majority_may_fail || variant.failover.is_none() {
            return None;
        }
        let kinds = [HostCrash, Crash, Cut, Pause, Pause, Suspend];
        let failover = 2 * variant.detection + 2_000;
        let first = self.below(1_000);
        let second = first + failover + self.below(variant.rejoins / 4);
        let returns = second + if self.one_in(2) { failover } else { self.scale(10, failover) };
        Some(vec![
            Step { at: first, lasts: returns - first, ..self.fault_among(&kinds, "primary", variant)? },
            Step {
                at: second,
                lasts: returns - second + self.length(variant),
                ..self.fault_among(&kinds, "primary", variant)?
            },
        ])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::description::Command;

    fn variant(majority_may_fail: bool) -> Variant {
        Variant {
            data: ["a", "b", "c"].map(String::from).into(),
            commands: vec![Command {
                target: "data".into(),
                words: "compact".into(),
                switchover: false,
                when: None,
            }],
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
    fn the_outdated_primary_returns_while_its_successor_is_away() {
        for number in 0..200 {
            let steps = Dice::new(1, 0, number).successive_failures(&variant(true)).expect("it applies");
            assert!((steps[1].at..steps[1].end()).contains(&steps[0].end()), "{steps:?}");
        }
    }
}
