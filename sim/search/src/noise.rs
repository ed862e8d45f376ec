//! Fills the waits of a storm with short faults that restart nothing. Real programs take about the same CPU time whether or not such
//! a fault is active, and the waits are the times in which the members elect, promote and catch up.

use crate::barrage::KINDS;
use crate::dice::Dice;
use crate::kinds::Kind;
use crate::plan::REPEATED_STEPS_MAX;
use crate::step::Step;
use crate::variant::Variant;

/// Some bugs need an undisturbed sequence, so one storm in this many stays as it is.
const STORMS_PER_QUIET_ONE: u64 = 3;
const FAULTS_MAX: usize = 32;
/// A fault and the pause after it each last up to a quarter of the detection time, within these limits.
const LONGEST_MS: [u64; 2] = [200, 2_000];
/// No noise begins within this many milliseconds after a command, because a command that fails tests nothing.
const ROOM_FOR_COMMAND: u64 = 1_000;

impl Dice {
    pub fn noise(&mut self, variant: &Variant, storm: &[Step]) -> Vec<Step> {
        // A slow disk excuses the crashes that follow it.
        let is_mild =
            |kind: &Kind| !kind.restarts() && *kind != Kind::SlowDisk && variant.kinds.contains(kind);
        let mild = Vec::from_iter(KINDS.into_iter().filter(is_mild));
        // A procedure must reach its end, and a damaged file leaves no copy to spare.
        let is_fragile = storm.iter().any(|step| step.fault == "damage" || !step.then.is_empty());
        let has_room = variant.is_real && variant.majority_may_fail && storm.len() <= REPEATED_STEPS_MAX;
        let begins = storm.iter().filter(|step| !step.is_command()).map(|step| step.at).min();
        let Some(mut at) = begins.filter(|_| has_room && !is_fragile && !mild.is_empty()) else {
            return Vec::new();
        };
        if self.one_in(STORMS_PER_QUIET_ONE) {
            return Vec::new();
        }
        // The run must wait anyway while the last member that has returned catches up.
        let catches_up = |step: &Step| if step.stops() { variant.rejoins / 4 } else { 0 };
        let ends = storm.iter().map(|step| step.end() + catches_up(step)).max().unwrap_or(0);
        let (kinds, mut steps) = (self.some(&mild, 3), Vec::new());
        let longest = (variant.detection / 4).clamp(LONGEST_MS[0], LONGEST_MS[1]);
        while steps.len() < FAULTS_MAX {
            at += self.scale(longest / 8, longest);
            let (lasts, node) = (self.scale(longest / 8, longest), self.node(variant));
            if at + lasts > ends {
                break;
            }
            let is_in_the_way = |step: &Step| match step.is_command() {
                true => step.at <= at + lasts && at < step.end() + ROOM_FOR_COMMAND,
                false => step.target() == node && step.at <= at + lasts && at <= step.end(),
            };
            if !storm.iter().any(is_in_the_way) {
                steps.push(Step {
                    at,
                    lasts,
                    is_noise: true,
                    ..self.pick(&kinds).step(&node, variant, self)
                });
                at += lasts;
            }
        }
        steps
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn variant() -> Variant {
        Variant {
            data: ["a", "b", "c"].map(String::from).into(),
            kinds: Kind::USUAL.into(),
            detection: 8_000,
            rejoins: 20_000,
            is_real: true,
            majority_may_fail: true,
            ..Variant::default()
        }
    }

    fn storm() -> Vec<Step> {
        let crash = Step { at: 5_000, lasts: 20_000, ..Step::new("crash", "a", json!({})) };
        vec![crash, Step { at: 15_000, ..Step::new("command", "b", json!({})) }]
    }

    fn noise(variant: &Variant, storm: &[Step]) -> Vec<Step> {
        (0..50).flat_map(|number| Dice::new(1, 0, number).noise(variant, storm)).collect()
    }

    #[test]
    fn noise_meets_the_others_during_a_fault_and_the_member_when_it_returns_but_spares_commands() {
        let all = noise(&variant(), &storm());
        assert!(
            all.iter().all(|it| it.at > 5_000 && it.end() <= 30_000 && !it.stops() && it.fault != "disk")
        );
        assert!(all.iter().all(|it| it.end() < 15_000 || it.at > 16_000));
        let first_on = |node: &str| all.iter().filter(|it| it.target() == node).map(|it| it.at).min();
        assert!(first_on("a") > Some(25_000) && first_on("b").is_some_and(|at| at < 10_000));
    }

    #[test]
    fn a_system_or_a_storm_that_cannot_bear_further_faults_gets_no_noise() {
        assert_eq!(noise(&Variant { majority_may_fail: false, ..variant() }, &storm()), []);
        assert_eq!(noise(&Variant { kinds: vec![Kind::Crash], ..variant() }, &storm()), []);
        let procedure = Step { then: vec![storm()[1].clone()], ..storm()[1].clone() };
        for fragile in [procedure, Step::new("damage", "b", json!({}))] {
            assert_eq!(noise(&variant(), &[storm(), vec![fragile]].concat()), []);
        }
    }
}
