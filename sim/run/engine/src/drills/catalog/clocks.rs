//! Lists the drills in which the clocks of machines disagree.

use super::Planner::{One, Variants};
use super::{Drill, Evidence, Group, Need, OnModels, Topic};
use crate::drills::expect::Expect::Recovery;
use crate::drills::expect::Loss;
use crate::drills::fault::{self, Fault, Target, Timed, at};
use crate::drills::fit::{Fit, Plan};
use crate::drills::model::ModelFacts;
use crate::drills::platform::{Injection, Victim};
use crate::drills::profile::millis;
use crate::drills::standard::{BEYOND_RECOVERY_MS, in_words};

/// chrony corrects a clock by up to 8.3 %, so a protocol that uses leases must allow for a few per cent.
const DRIFT_PPM: i64 = 40_000;

pub(super) const GROUP: Group = Group {
    title: "Clocks",
    about: "A jump is larger than the time that a failover usually takes, and at least 30 s.",
    needs: &[Need::OwnDatabase],
    drills: &[CLOCK_JUMP, CLOCK_JUMP_IN_FAILOVER, CLOCK_BACK_IN_CUT, CLOCK_DRIFT],
};

/// A jump must exceed every timeout of the deployment, whatever the user's objective is.
fn jump(fit: &Fit<'_>) -> u64 {
    (millis(fit.profile.recovery) + BEYOND_RECOVERY_MS).max(30_000)
}

fn ahead_and_behind(fit: &Fit<'_>, Victim { target, words }: Victim) -> Plan {
    let jump = jump(fit);
    let lasts = fit.long();
    let description = format!(
        "The clock of {words} is {} ahead for {}, and later as far behind.",
        in_words(jump),
        in_words(lasts)
    );
    let step = |clock| fit.step(Injection::lasting(lasts, clock, String::new()), None);
    let steps =
        vec![step(fault::clock_ahead(&target, jump, lasts)), step(fault::clock_behind(&target, jump, lasts))];
    fit.sequence(&description, steps, &[Recovery, fit.lost(Loss::None)])
}

fn ahead_and_back(fit: &Fit<'_>, Victim { target, words }: Victim) -> Plan {
    let jump = fit.long();
    let description =
        format!("The clock of {words} is {0} ahead for {0}, and then jumps back.", in_words(jump));
    let ahead = fault::clock_ahead(&target, jump, jump).starting(fit.start());
    // Timers may wait until the clock has reached its former time again.
    fit.plan(&description, vec![ahead], 2 * jump, &[Recovery, fit.lost(Loss::None)])
}

const CLOCK_JUMP: Drill = Drill {
    name: "clock-jump",
    title: "A clock jumps",
    topic: Topic::Clocks,
    failure_rank: None,
    about: "The primary's clock is ahead for a long time, and later behind. The variants `-replica` and `-arbiter` do that to the other roles.",
    needs: &[],
    on_models: OnModels::If(ModelFacts::fails_over),
    evidence: &[],
    pitfalls: &[],
    plan: Variants(|fit| {
        let (has_replica, arbiter) = match fit.model {
            // The model of Memgraph's replica never reads its clock.
            Some(model) => (
                !model.is_memgraph(),
                model.has_arbiters().then(|| Victim::new(Target::Arbiter, "an arbiter")),
            ),
            None => (Need::Failover.check(fit).is_ok(), fit.separate_arbiter().map(Victim::member)),
        };
        let plan = if fit.model.is_some() { ahead_and_back } else { ahead_and_behind };
        let mut plans = vec![plan(fit, fit.writer())];
        if has_replica {
            plans.push(plan(fit, fit.one_replica("a replica")).named(Some("replica")));
        }
        plans.extend(arbiter.map(|arbiter| plan(fit, arbiter).named(Some("arbiter"))));
        Ok(plans)
    }),
};

const CLOCK_JUMP_IN_FAILOVER: Drill = Drill {
    name: "clock-jump-in-failover",
    title: "Clocks jump during a failover",
    topic: Topic::Clocks,
    failure_rank: None,
    about: "The primary's machine is lost, and the clocks of the data nodes and of one arbiter then jump forward.",
    needs: &[Need::Failover, Need::UnattendedRejoin],
    on_models: OnModels::Never,
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let injection = fit.platform.power_off(&fit.writer());
        let delay = fit.objectives.first_detection_ms / 2;
        let target = Target::Several(
            [Target::Data].into_iter().chain(fit.separate_arbiter().map(Target::named)).collect(),
        );
        let clock = fault::clock_ahead(&target, jump(fit), fit.long());
        let description = format!(
            "{} During the failover, other clocks jump {} ahead.",
            injection.description,
            in_words(jump(fit))
        );
        let faults = vec![injection.fault.starting(fit.start()), clock.starting(at::after_start(delay))];
        Ok(fit.plan(&description, faults, injection.lasts + delay, &[Recovery, fit.lost(Loss::Failures(1))]))
    }),
};

const CLOCK_BACK_IN_CUT: Drill = Drill {
    name: "clock-back-in-cut",
    title: "A clock jumps back during a partition",
    topic: Topic::Clocks,
    failure_rank: None,
    about: "The primary is partitioned, as in `long-cut`, and its clock jumps back at that moment. A primary that measures its lease or \
            the silence of its replicas with the wall clock then takes writes beside its successor. Redis and Valkey do.",
    needs: &[Need::Failover, Need::UnattendedRejoin],
    on_models: OnModels::Never,
    evidence: &[Evidence::Writer],
    pitfalls: &[],
    plan: One(|fit| {
        let victim = fit.writer();
        let jump = jump(fit);
        let mut partition = fit.isolation(&victim);
        // The partition also outlasts a lease that the jump has extended, so that the loss has a bound.
        let lasts = partition.lasts + jump;
        if let Fault::Cut(cut) = &mut partition.fault {
            cut.span = Some(fault::length(lasts));
        }
        let description = format!(
            "A partition separates {} from the other members for {}, while writes still reach it. Meanwhile its clock is {} behind.",
            victim.words,
            in_words(lasts),
            in_words(jump)
        );
        let faults = vec![
            partition.fault.starting(fit.start()),
            fault::clock_behind(&victim.target, jump, lasts).starting(at::after_start(0)),
        ];
        Ok(fit.plan(&description, faults, lasts, &[Recovery, fit.lost(Loss::Isolation)]))
    }),
};

const CLOCK_DRIFT: Drill = Drill {
    name: "clock-drift",
    title: "Clocks drift during a partition",
    topic: Topic::Clocks,
    failure_rank: None,
    about: "The primary's clocks run 4 % slow, and those of the other members 4 % fast. The primary is then partitioned, as in `long-cut`.",
    needs: &[Need::Failover, Need::UnattendedRejoin],
    on_models: OnModels::If(ModelFacts::fails_over),
    evidence: &[Evidence::Writer],
    pitfalls: &[],
    plan: One(|fit| {
        let victim = if fit.model.is_some() { Target::Same.into() } else { fit.writer() };
        let isolation = fit.isolation(&victim);
        let lead = millis(fit.profile.round) + 2_000;
        let lasts = lead + isolation.lasts;
        let slow = fault::clock_drift(&fit.writer().target, -2 * DRIFT_PPM, lasts);
        let (mut faults, description) = if fit.model.is_some() {
            let description = format!(
                "The primary's clock runs 8 % slow, and it is partitioned with one client for {}.",
                in_words(isolation.lasts)
            );
            (vec![slow.starting(fit.start())], description)
        } else {
            // Drifts add up, and the primary is among the servers.
            let fast = fault::clock_drift(&fit.servers(), DRIFT_PPM, lasts);
            let description =
                format!("The primary's clock runs 8 % slower than the others. {}", isolation.description);
            (vec![fast.starting(fit.start()), slow.starting(at::after_start(0))], description)
        };
        faults.push(isolation.fault.starting(at::after_start(lead)));
        Ok(fit.plan(&description, faults, lasts, &[Recovery, fit.lost(Loss::Isolation)]))
    }),
};
