//! Reduces a finding to the faults and settings that it needs. It changes the plan and not the scenario, because a scenario
//! with less time to recover would break its rule without any bug.

use crate::lab::{Lab, Shown, Stopped};
use crate::plan::Plan;
use crate::rule_name::RuleName;

/// Tries a smaller plan, and returns it if it still shows the finding.
type Attempt<'a> = &'a mut dyn FnMut(Plan) -> Result<Option<Plan>, Stopped>;

/// Leaves the smallest proven run so far in `best`, also when it is stopped.
pub(crate) fn shrink(lab: &Lab<'_>, best: &mut Shown) -> Result<(), Stopped> {
    // A proof takes long runs or several seeds, so at first only the smallest plan gets one.
    let rule = best.rule.clone();
    let mut suspects =
        |plan: Plan| Ok(lab.run(&plan)?.is_ok_and(|ran| ran.first_breaks(&rule)).then_some(plan));
    let smallest = reduce(Plan { is_patient: false, ..best.plan.clone() }, &mut suspects)?;
    let is_same = Plan { is_patient: best.plan.is_patient, ..smallest.clone() } == best.plan;
    let start = best.plan.clone();
    let mut proves = |plan: Plan| {
        let is_slow = |name| matches!(name, RuleName::NoRecovery | RuleName::NotWhole);
        let plan = Plan { is_patient: false, restarted: Vec::new(), ..plan };
        let shown = lab.examine(&plan, &|other| other.is_like(&rule) || is_slow(other.name))?;
        Ok(shown.filter(|it| it.rule.is_like(&rule)).map(|shown| {
            *best = shown;
            best.plan.clone()
        }))
    };
    if is_same && !start.is_patient || !is_same && proves(smallest)?.is_some() {
        return Ok(());
    }
    reduce(start, &mut proves).map(drop)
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
