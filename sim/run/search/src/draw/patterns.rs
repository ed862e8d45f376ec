//! Draws fault schedules. Beside the random ones, there are short ones in an order that a random schedule rarely has.

use crate::description::Command;
use crate::draw::rng::{PlanRng, STRIDES};
use crate::kinds::Kind::{self, *};
use crate::plan::step::PlanStep;
use crate::plan::untimed;
use crate::rule_name::RuleName;
use crate::variant::Variant;
use firedrill_simulator::world::FileHarm;

const STOPS: [Kind; 5] = [HostCrash, HostCrash, Crash, Crash, Cut];

type Pattern = fn(&mut PlanRng, &Variant) -> Option<Vec<PlanStep>>;

/// Each pattern with its weight.
const PATTERNS: [(usize, Pattern); 11] = [
    (9, PlanRng::rapid_faults),
    (3, PlanRng::interrupted_commands),
    (3, PlanRng::interrupted_procedure),
    (3, PlanRng::simultaneous_commands),
    (2, |rng, variant| Some(rng.maintenance(variant))),
    (3, PlanRng::rolling_fault),
    (3, PlanRng::lagging_replica),
    (3, PlanRng::successive_failures),
    (1, PlanRng::damaged_file),
    (2, |rng, variant| Some(rng.random_schedule(variant, 2..8))),
    (1, |rng, variant| (!rng.keeps_schedule_short).then(|| rng.random_schedule(variant, 12..32))),
];

impl PlanRng {
    pub fn schedule(&mut self, variant: &Variant) -> Vec<PlanStep> {
        let mut steps = Vec::new();
        for words in variant.background.iter() {
            if self.one_in(2) {
                steps.push(PlanStep::on_all_nodes(&self.fill_in(words, variant)));
            }
        }
        steps.extend(self.pattern(variant));
        // Restarts would repair the connections and settings that a procedure has left in a bad state.
        let may_go_on = steps.iter().all(|step| !step.damages_file() && step.then.is_empty());
        if !self.keeps_schedule_short && self.one_in(4) && may_go_on {
            let begins =
                steps.iter().map(PlanStep::end).max().unwrap_or(0) + self.scale(200, variant.rejoins / 4);
            let rolling = self.rolling_fault(variant).into_iter().flatten();
            steps.extend(rolling.map(|step| PlanStep { at: begins + step.at, ..step }));
        }
        steps
    }

    /// Draws again if the system lacks the faults or the commands of a pattern.
    fn pattern(&mut self, variant: &Variant) -> Vec<PlanStep> {
        let all = Vec::from_iter(PATTERNS.iter().flat_map(|(weight, pattern)| vec![pattern; *weight]));
        let first = match self.sends_all_commands {
            true => self.rapid_faults(variant),
            false => self.pick_in_turn(&all, STRIDES[1])(self, variant),
        };
        let others = (0..all.len()).filter_map(|_| self.pick(&all)(self, variant));
        first.into_iter().chain(others).find(|steps| !steps.is_empty()).unwrap_or_default()
    }

    pub fn fault_among(&mut self, kinds: &[Kind], target: &str, variant: &Variant) -> Option<PlanStep> {
        self.kind_among(kinds, variant).map(|kind| kind.step(target, variant, self))
    }

    /// One kind of fault meets the members in turn, as in a rolling restart. Each then reads what the earlier steps have stored.
    fn rolling_fault(&mut self, variant: &Variant) -> Option<Vec<PlanStep>> {
        let kinds = [
            Crash, Crash, Crash, HostCrash, HostCrash, Terminate, NewAddress, NewAddress, Upgrade, Upgrade,
            Reset,
        ];
        let kinds = kinds.into_iter().filter(|it| variant.majority_may_fail && variant.kinds.contains(it));
        let kind = *self.shuffled(kinds).first()?;
        let members = match variant.shards {
            ..=1 => variant.nodes().cloned().collect(),
            _ => {
                vec![self.replica(variant), self.primary(variant), self.replica(variant), self.node(variant)]
            }
        };
        let mut steps = Vec::new();
        for member in self.shuffled(members) {
            if steps.is_empty() || !self.one_in(4) {
                let lasts = self.scale(50, (variant.detection / 2).min(2_000));
                steps.push(PlanStep { lasts, ..kind.step(&member, variant, self) });
            }
        }
        let switchovers = self.shuffled(variant.commands.iter().filter(|it| it.switchover));
        if let Some(command) = switchovers.first()
            && self.one_in(2)
        {
            let place = 1 + self.below(steps.len() as u64) as usize;
            steps.insert(place, self.command(variant, command));
        }
        let mut at = self.below(500);
        for step in &mut steps {
            step.at = at;
            at = step.end() + self.scale(100, variant.rejoins / 8);
        }
        Some(steps)
    }

    /// A replica misses commands such as bulk writes and compactions, and another fault may disturb it while it catches up.
    fn lagging_replica(&mut self, variant: &Variant) -> Option<Vec<PlanStep>> {
        let (replica, primary) = match &variant.data[..] {
            [_, _, ..] if variant.has_primary => (self.replica(variant), self.primary(variant)),
            [first, .., last] => (last.clone(), first.clone()),
            _ => return None,
        };
        let lasts = variant.detection / 2 + self.below(variant.detection + variant.rejoins / 2);
        let absence = PlanStep {
            at: 200,
            lasts,
            ..self.fault_among(&[&STOPS[..], &[Cut, Pause]].concat(), &replica, variant)?
        };
        let begins = absence.at;
        let returns = absence.end();
        let mut steps = vec![absence];
        if variant.majority_may_fail && !self.one_in(3) {
            let target = *self.pick(&[&replica, &primary]);
            let next = self.fault_among(&[HostCrash, Crash, Cut, Reset], target, variant);
            let at = if self.one_in(2) {
                returns + self.scale(2, variant.rejoins / 2)
            } else {
                returns - self.below(lasts / 2)
            };
            steps.extend(next.map(|step| PlanStep { at, ..step }));
        }
        let is_for_primary = |it: &Command| {
            !it.switchover && !it.risky && ["data", "primary", "primaries"].contains(&&*it.target)
        };
        let commands = self.routine(variant, 12, is_for_primary);
        // Only a replica that has missed very much needs a full copy.
        self.is_extreme = self.one_in(2);
        for (command, turn) in commands.iter().zip(1..) {
            let at = begins + turn * lasts / (commands.len() as u64 + 2);
            steps.push(PlanStep { at, ..self.command_on(&primary, variant, command) });
        }
        self.is_extreme = false;
        Some(steps)
    }

    /// Members fail one after another, with time for a failover in between, and return in any order.
    fn successive_failures(&mut self, variant: &Variant) -> Option<Vec<PlanStep>> {
        if !variant.majority_may_fail || variant.nodes().count() < 2 {
            return None;
        }
        let failover = variant.detection + variant.detection.min(5_000) + 1_000;
        let mut at = self.below(500);
        let mut steps = Vec::new();
        for _ in 0..2 + self.below(2) {
            let target = match self.below(4) {
                0 => self.node(variant),
                1 => self.replica(variant),
                _ => self.primary(variant),
            };
            steps.push(PlanStep {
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
    fn damaged_file(&mut self, variant: &Variant) -> Option<Vec<PlanStep>> {
        if variant.checksummed.is_empty() || variant.data.len() < 2 {
            return None;
        }
        let mut steps = self.maintenance(variant);
        let harm = *self.pick(&[FileHarm::FlippedBit, FileHarm::ZeroedSector, FileHarm::Truncated]);
        let path = self.pick(&variant.checksummed);
        let target =
            if variant.failover.is_some() { self.pick(&variant.data).clone() } else { self.replica(variant) };
        steps.push(PlanStep {
            at: steps.iter().map(PlanStep::end).max().unwrap_or(0) + variant.rejoins / 4,
            lasts: 1_000,
            breaks: vec![RuleName::NoRestart, RuleName::NotWhole],
            ..PlanStep::new(untimed::damage(&target, path, harm))
        });
        Some(steps)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use std::collections::BTreeSet;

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
            let targets = |steps: Vec<PlanStep>| {
                BTreeSet::from_iter(steps.iter().filter(|it| !it.is_command()).map(PlanStep::target)).len()
            };
            (0..400).map(|number| PlanRng::new(1, 0, number).schedule(&variant)).map(targets).max()
        };
        assert_eq!(most(variant(false)), Some(1));
        assert!(most(variant(true)) > Some(1));
    }

    #[test]
    fn only_servers_that_start_cheaply_restart_often_among_rapid_faults() {
        let most = |starts_cheaply| {
            let variant = Variant { starts_cheaply, ..variant(true) };
            let schedules = (0..100).filter_map(|number| PlanRng::new(1, 0, number).rapid_faults(&variant));
            schedules.map(|steps| steps.iter().filter(|it| it.stops()).count()).max()
        };
        assert_eq!(most(false), Some(2));
        assert!(most(true) > Some(20));
    }

    #[test]
    fn a_schedule_with_all_commands_keeps_their_order() {
        let variant = Variant { starts_cheaply: true, ..variant(true) };
        for number in 0..20 {
            let mut rng = PlanRng::new(1, 0, number);
            rng.sends_all_commands = true;
            let schedule = rng.schedule(&variant);
            let words = Vec::from_iter(schedule.iter().filter_map(PlanStep::words).take(4));
            assert_eq!(words, ["write", "compact", "defragment", "write"]);
        }
    }

    #[test]
    fn members_that_fail_in_turn_return_in_either_order() {
        let first_returns_first = |number| {
            let steps = PlanRng::new(1, 0, number).successive_failures(&variant(true)).expect("it applies");
            assert!(steps[0].end() > steps[1].at, "{steps:?}");
            steps[0].end() < steps[1].end()
        };
        assert!((20..180).contains(&(0..200).filter(|number| first_returns_first(*number)).count()));
    }
}
