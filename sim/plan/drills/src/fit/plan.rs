//! Puts strikes together to the plan of a drill, with the repairs that they need.

use super::Fit;
use crate::expect::{Expect, Loss};
use crate::fault::{self, Fault, Target, Timed, at};
use crate::platform::models::Procedure;
use crate::platform::{Strike, Victim};
use crate::profile::Workload;
use firedrill_deployments::compose::NodeRole;
use serde_json::Value;

/// An operator gives a restarted server this much time before a repair.
pub(crate) const REPAIR_AFTER_MS: u64 = 5_000;

/// Ends the story of a drill in which the deployment does not become whole by itself.
const REPAIRED: &str = " An operator then repairs the cluster.";

/// A drill for one deployment.
#[derive(Default)]
pub(crate) struct Plan {
    /// The ending of its name, if its entry in the catalogue gives several plans.
    pub variant: Option<String>,
    pub story: String,
    pub faults: Vec<Fault>,
    /// The time from the first fault until the deployment should work again.
    pub lasts: u64,
    pub expect: Vec<Expect>,
    /// The catalogue adds the evidence of the plan's entry.
    pub evidence: Vec<firedrill_scenario::Evidence>,
    /// Whether its cut takes the victim from all writers. Another variant must then test a writer.
    pub lacks_writer: bool,
    pub load: Load,
    /// The tags that tell a report what the drill tests beyond its faults.
    pub tags: &'static [&'static str],
    /// Whether the run keeps its length, and does not wait until the deployment is whole.
    pub has_fixed_times: bool,
    /// Whether the drill passes by breaking the objectives, to show that the others could find a loss.
    pub must_lose_writes: bool,
    /// Whether its faults already say what becomes of the pods of a model, so that the platform must add nothing.
    pub has_side_effects: bool,
    /// The things on which its outcome depends, and that a model lacks.
    pub not_simulated: Vec<String>,
    /// The user's merge patches of the scenario.
    pub patches: Vec<Value>,
}

#[derive(Clone, Copy, Default)]
pub(crate) enum Load {
    #[default]
    Usual,
    LargeValues,
    /// The clients only write, with this pause between two writes.
    Sparse(u64),
}

/// A fault with its follow-ups, and the time that they take.
pub(crate) struct Step {
    pub faults: Vec<Fault>,
    pub lasts: u64,
}

impl Plan {
    /// Returns the number of its faults that wait until the deployment has recovered.
    pub fn waits(&self) -> u64 {
        self.faults.iter().filter(|fault| *fault.at() == at::recovery()).count() as u64
    }

    pub fn named(self, variant: Option<&str>) -> Plan {
        Plan { variant: variant.map(str::to_owned), ..self }
    }
}

impl Fit<'_> {
    /// Adds the expectations about the end of a run, and removes those that cannot be checked in this deployment.
    pub fn plan(&self, story: &str, faults: Vec<Fault>, lasts: u64, expect: &[Expect]) -> Plan {
        let topology = self.topology;
        // A lost write breaks linearizability, so a drill that may lose one cannot expect it.
        let keeps_all = expect.iter().any(|it| matches!(it, Expect::Loses(Loss::None)));
        let mut expect = [
            expect,
            &[
                Expect::Linearizable,
                Expect::Converged,
                Expect::SentinelsAgree,
                Expect::Whole,
                Expect::SizeFits,
            ],
        ]
        .concat();
        expect.retain(|expect| match expect {
            Expect::NoFailover | Expect::Handover => topology.has_primary,
            Expect::Loses(_) => topology.measures_loss(),
            Expect::Linearizable => {
                keeps_all
                    && self.profile.linearizable
                    && topology.compares_copies()
                    && self.profile.workload != Workload::Queue
            }
            // A queue is read only once, so its copies cannot be compared.
            Expect::Converged => topology.compares_copies() && self.profile.workload != Workload::Queue,
            Expect::SentinelsAgree => topology.asks_sentinels,
            Expect::SizeFits => topology.size.is_declared(),
            _ => true,
        });
        Plan { story: story.to_owned(), faults, lasts, expect, ..Plan::default() }
    }

    pub fn procedure(&self, Procedure { story, faults, lasts }: Procedure, expect: &[Expect]) -> Plan {
        self.plan(&story, faults, lasts, expect)
    }

    /// Plans one strike, and the operator's command after it.
    pub fn once(&self, strike: Strike, repair: Option<&str>, expect: &[Expect]) -> Plan {
        let follows_return = self.platform.times_return(&strike.fault);
        let mut plan =
            self.plan(&strike.story, vec![strike.fault.starting(self.start())], strike.lasts, expect);
        if let Some(words) = repair {
            let delay = strike.down.unwrap_or(strike.lasts) + REPAIR_AFTER_MS;
            let at = if follows_return { at::after_heal(REPAIR_AFTER_MS) } else { self.after(delay) };
            plan.faults.push(fault::follow_up(words).starting(at));
            plan.story += REPAIRED;
            plan.lasts = plan.lasts.max(delay);
        }
        plan
    }

    /// Adds an operator's command when all faults of a plan are over. The drill's own repair runs on the last target, and `rejoin` on
    /// every data node, because any of them may have left.
    pub fn repair_last(&self, plan: &mut Plan, drill: &str) {
        let command = match (self.repair(drill), &self.profile.rejoin) {
            (Some(words), _) => fault::follow_up(words),
            (None, Some(words)) => fault::follow_up_on_each(&Target::Data, words),
            (None, None) => return,
        };
        plan.lasts += REPAIR_AFTER_MS;
        plan.faults.push(command.starting(self.after(plan.lasts)));
        plan.story += REPAIRED;
    }

    /// Plans the same strike for several victims, of which `each` names one.
    pub fn in_turn(
        &self,
        each: &str,
        mut strikes: Vec<Strike>,
        repair: Option<&str>,
        expect: &[Expect],
    ) -> Plan {
        if strikes.len() == 1 || self.strikes_once {
            return self.once(strikes.swap_remove(0), repair, expect);
        }
        let story = format!("{} This happens to each {each} in turn.", strikes[0].story);
        self.sequence(&story, strikes.into_iter().map(|strike| self.step(strike, repair)).collect(), expect)
    }

    /// Plans steps of which each waits until the deployment is whole again.
    pub fn sequence(&self, story: &str, mut steps: Vec<Step>, expect: &[Expect]) -> Plan {
        for step in steps.iter_mut().skip(1) {
            step.faults[0].set_start(at::recovery());
        }
        let lasts = steps.iter().map(|step| step.lasts).sum();
        let mut plan =
            self.plan(story, steps.into_iter().flat_map(|step| step.faults).collect(), lasts, expect);
        if plan.faults.iter().any(|fault| matches!(fault, Fault::Command(command) if command.unplanned)) {
            plan.story += REPAIRED;
        }
        plan
    }

    /// Makes a strike a part of a sequence. Only a victim that returns at the end of its fault can get the repair.
    pub fn step(&self, Strike { fault, down, lasts, .. }: Strike, repair: Option<&str>) -> Step {
        let returns = down.is_some() && !fault.stays();
        let mut faults = vec![fault.starting(self.start())];
        if let Some(words) = repair
            && returns
        {
            faults.push(fault::follow_up(words).starting(at::after_heal(REPAIR_AFTER_MS)));
        }
        let repair_time = if down.is_some() && self.platform.needs_repairs() { REPAIR_AFTER_MS } else { 0 };
        Step { faults, lasts: lasts + repair_time }
    }

    /// Makes a strike of any member a part of a sequence. The repair is one for data nodes, so other members do not get it.
    pub fn step_of(&self, target: &Target, strike: Strike, repair: Option<&str>) -> Step {
        self.step(strike, if self.holds_data(target) { repair } else { None })
    }

    /// Returns the fault of `machine-lost` as a step.
    pub fn power_loss(&self, victim: &Victim) -> Step {
        self.step_of(&victim.target, self.platform.power_off(victim), self.rejoin("machine-lost"))
    }

    /// Returns the fault of `planned-restart` as a step.
    pub fn restart(&self, victim: &Victim) -> Step {
        self.step_of(&victim.target, self.platform.stop(victim), self.rejoin("planned-restart"))
    }

    fn holds_data(&self, target: &Target) -> bool {
        match target {
            Target::Primary | Target::PrimaryOfShard(_) | Target::Replica | Target::Data => true,
            Target::Named(name) => {
                self.topology.member(name).is_some_and(|member| member.role == NodeRole::Data)
            }
            Target::Several(all) => all.iter().any(|target| self.holds_data(target)),
            _ => false,
        }
    }
}
