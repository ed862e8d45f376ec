//! Reduces a finding to the faults and settings that it needs. It changes the plan and not the scenario, because a scenario
//! with less time to recover would break its rule without any bug.

use crate::lab::{Lab, Shown, Stopped};
use crate::plan::Plan;
use crate::rule_name::RuleName;
use crate::rules::{Proof, Rule};

/// Tries a smaller plan, and returns it if it still shows the finding.
type Attempt<'a> = &'a mut dyn FnMut(Plan) -> Result<Option<Plan>, Stopped>;

/// Leaves the smallest proven run so far in `best`. If it is stopped, `suspect` has the smallest plan that still lacks its proof.
pub(crate) fn shrink(lab: &Lab<'_>, best: &mut Shown, suspect: &mut Option<Plan>) -> Result<(), Stopped> {
    let rule = best.rule.clone();
    // A short run may show only that the system is slow, where a patient one shows the finding.
    let may_hide =
        |it: &Rule| it.is_like(&rule) || matches!(it.name, RuleName::NoRecovery | RuleName::NotWhole);
    let (mut rejected, mut hopeless) = (Vec::new(), Vec::new());
    let first = suspect.clone().unwrap_or_else(|| Plan { is_patient: false, ..best.plan.clone() });
    // A proof takes long runs or several seeds, so at first only the smallest plan gets one.
    let mut suspects = |plan: Plan| {
        if rejected.contains(&plan) {
            return Ok(None);
        }
        match lab.run(&plan)? {
            Ok(ran) if ran.first_breaks(&rule) => {
                match rule.proof {
                    Proof::AnyRun => *best = Shown { plan: plan.clone(), rule: ran.broken[0].clone(), ran },
                    _ => *suspect = Some(plan.clone()),
                }
                return Ok(Some(plan));
            }
            Ok(ran) if ran.broken.iter().any(|it| may_hide(it) || it.name == RuleName::NoRestart) => {}
            _ => hopeless.push(plan.clone()),
        }
        rejected.push(plan);
        Ok(None)
    };
    let smallest = reduce(first, &mut suspects)?;
    let is_same = Plan { is_patient: best.plan.is_patient, ..smallest.clone() } == best.plan;
    let start = best.plan.clone();
    let mut proves = |plan: Plan| {
        let plan = Plan { is_patient: false, restarted: Vec::new(), ..plan };
        if hopeless.contains(&plan) {
            return Ok(None);
        }
        let Some(shown) = lab.examine(&plan, &may_hide)?.filter(|it| it.rule.is_like(&rule)) else {
            hopeless.push(plan);
            return Ok(None);
        };
        *best = shown;
        Ok(Some(best.plan.clone()))
    };
    let is_done = is_same && !start.is_patient || !is_same && proves(smallest)?.is_some();
    *suspect = None;
    if is_done { Ok(()) } else { reduce(start, &mut proves).map(drop) }
}

fn reduce(mut plan: Plan, attempt: Attempt<'_>) -> Result<Plan, Stopped> {
    change(&mut plan, attempt, |plan| plan.finale.clear())?;
    loop {
        let size = |plan: &Plan| plan.storm.len() + plan.settings.len();
        let before = size(&plan);
        remove(&mut plan, attempt, |plan| &mut plan.storm)?;
        remove(&mut plan, attempt, |plan| &mut plan.settings)?;
        if size(&plan) == before {
            break;
        }
    }
    change(&mut plan, attempt, |plan| plan.lingers = 0)?;
    let idle = plan.storm.iter().map(|step| step.at).min().unwrap_or(0);
    change(&mut plan, attempt, |plan| plan.storm.iter_mut().for_each(|step| step.at -= idle))?;
    for at in 0..plan.storm.len() {
        while plan.storm[at].lasts > 1_000 && change(&mut plan, attempt, |plan| plan.storm[at].lasts /= 2)? {}
    }
    Ok(plan)
}

/// Tries to remove the whole list, then its halves, and so on down to single items.
fn remove<T>(
    plan: &mut Plan,
    attempt: Attempt<'_>,
    list: fn(&mut Plan) -> &mut Vec<T>,
) -> Result<(), Stopped> {
    let mut size = list(plan).len();
    while size > 0 {
        let mut end = list(plan).len();
        while end > 0 {
            let start = end.saturating_sub(size);
            change(plan, attempt, |plan| drop(list(plan).drain(start..end)))?;
            end = start;
        }
        size = if size == 1 { 0 } else { size.min(list(plan).len()).div_ceil(2) };
    }
    Ok(())
}

/// Keeps a change if the finding still shows with it.
fn change(plan: &mut Plan, attempt: Attempt<'_>, how: impl FnOnce(&mut Plan)) -> Result<bool, Stopped> {
    let mut smaller = plan.clone();
    how(&mut smaller);
    let kept = if smaller == *plan { None } else { attempt(smaller)? };
    Ok(kept.map(|kept| *plan = kept).is_some())
}
