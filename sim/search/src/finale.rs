//! Draws the event that follows a storm.

use crate::description::Command;
use crate::dice::Dice;
use crate::kinds::Kind::{self, *};
use crate::plan::Finale;
use crate::rule_name::RuleName;
use crate::step::Step;
use crate::variant::Variant;
use serde_json::json;

/// The replica may lack the last writes, and the old primary never returns.
const AFTER_MANUAL_FAILOVER: [RuleName; 7] = {
    use RuleName::*;
    [NoRestart, SplitBrain, LostWrites, Linearizability, Divergence, NotWhole, Expectation]
};

impl Dice {
    /// Returns no step if the system promises nothing that a finale could check.
    pub fn finale(&mut self, variant: &Variant) -> Vec<Step> {
        let kinds =
            |among: &[Kind]| Vec::from_iter(among.iter().copied().filter(|it| variant.kinds.contains(it)));
        let (failures, stops) = (kinds(&Kind::CLEAN), kinds(&[Crash, HostCrash]));
        let switchovers = Vec::from_iter(
            variant.commands.iter().filter(|it| it.switchover && variant.switchover.is_some()),
        );
        let fails_over = variant.failover.is_some() && !failures.is_empty();
        let weights = [
            (Finale::Failure, 4, fails_over),
            (Finale::Switchover, 2, !switchovers.is_empty()),
            (
                Finale::InterruptedSwitchover,
                1,
                fails_over && !switchovers.is_empty() && variant.interrupted_switchover.is_some(),
            ),
            (
                Finale::ManualFailover,
                2,
                !variant.manual_failovers.is_empty() && !stops.is_empty() && variant.data.len() > 1,
            ),
            (Finale::Restart, 2, variant.majority_may_fail && variant.is_real && !stops.is_empty()),
        ];
        let possible = weights
            .into_iter()
            .filter(|(.., applies)| *applies)
            .flat_map(|(kind, weight, _)| vec![kind; weight]);
        let possible = Vec::from_iter(possible);
        if possible.is_empty() {
            return Vec::new();
        }
        // Periodic checks begin with the servers, so the time must vary enough to meet each of their phases.
        let at = self.scale(50, variant.rejoins / 2);
        let mut steps = match *self.pick(&possible) {
            Finale::Failure => vec![self.failure(variant, &failures)],
            Finale::Switchover => vec![self.one_of(&switchovers, variant)],
            Finale::InterruptedSwitchover => {
                let failure = self.pick(&failures).step("same", variant, self);
                vec![self.one_of(&switchovers, variant), Step { at: self.scale(2, 512), ..failure }]
            }
            Finale::ManualFailover => self.manual_failover(variant, &stops),
            Finale::Restart => self.restart(variant),
        };
        steps.iter_mut().for_each(|step| step.at += at);
        steps
    }

    fn one_of(&mut self, commands: &[&Command], variant: &Variant) -> Step {
        let command = *self.pick(commands);
        self.command(variant, command)
    }

    fn failure(&mut self, variant: &Variant, kinds: &[Kind]) -> Step {
        let primary = self.primary(variant);
        if !variant.arbiters.is_empty()
            && variant.kinds.contains(&PartialCut)
            && variant.has_primary
            && self.one_in(3)
        {
            return Step::new("cut", &primary, json!({ "from": "arbiters" }));
        }
        let kind = *self.pick(kinds);
        if variant.arbiters.len() < 3 || !variant.base["machines"].is_null() || self.one_in(2) {
            return kind.step(&primary, variant, self);
        }
        // A majority of the arbiters remains. The machine of the primary may have another one, so only the two processes fail.
        let kind = if matches!(kind, HostCrash | Cut) { Crash } else { kind };
        kind.step(&format!("{primary}+{}", self.pick(&variant.arbiters)), variant, self)
    }

    fn manual_failover(&mut self, variant: &Variant, stops: &[Kind]) -> Vec<Step> {
        let (primary, command) = (self.primary(variant), self.pick(&variant.manual_failovers));
        let mut loss = self.pick(stops).step(&primary, variant, self);
        loss.fields["forever"] = true.into();
        let mut order = Step { at: self.scale(50, variant.detection / 2), ..self.command(variant, command) };
        if command.target == "replica" {
            order.fields["target"] = primary.replace("primary", "replica").into();
        }
        order.breaks.extend(AFTER_MANUAL_FAILOVER);
        vec![loss, order]
    }

    pub fn restart(&mut self, variant: &Variant) -> Vec<Step> {
        let kinds = Vec::from_iter([Crash, HostCrash].into_iter().filter(|it| variant.kinds.contains(it)));
        let possible = variant.majority_may_fail && !kinds.is_empty();
        Vec::from_iter(possible.then(|| Step { lasts: 200, ..self.pick(&kinds).step("data", variant, self) }))
    }
}
