//! Reduces a finding to the faults and settings that it needs. It changes the plan and not the scenario, because a scenario
//! with less time to recover would break its rule without any bug.

use crate::lab::{Lab, Shown, Stopped};
use crate::plan::Plan;
use crate::rules::RuleName;

/// Leaves the smallest run so far in `best`, also when it is stopped.
pub(crate) fn shrink(lab: &Lab<'_>, best: &mut Shown) -> Result<(), Stopped> {
    attempt(lab, best, |plan| plan.finale.clear())?;
    loop {
        let size = |plan: &Plan| plan.storm.len() + plan.settings.len();
        let before = size(&best.plan);
        remove(lab, best, |plan| &mut plan.storm)?;
        remove(lab, best, |plan| &mut plan.settings)?;
        if size(&best.plan) == before {
            break;
        }
    }
    let idle = best.plan.storm.iter().map(|step| step.at).min().unwrap_or(0);
    attempt(lab, best, |plan| plan.storm.iter_mut().for_each(|step| step.at -= idle))?;
    for at in 0..best.plan.storm.len() {
        while best.plan.storm[at].lasts > 1_000 && attempt(lab, best, |plan| plan.storm[at].lasts /= 2)? {}
    }
    Ok(())
}

/// Tries to remove the whole list, then its halves, and so on down to single items.
fn remove<T>(lab: &Lab<'_>, best: &mut Shown, list: fn(&mut Plan) -> &mut Vec<T>) -> Result<(), Stopped> {
    let mut size = list(&mut best.plan).len();
    while size > 0 {
        let mut end = list(&mut best.plan).len();
        while end > 0 {
            let start = end.saturating_sub(size);
            attempt(lab, best, |plan| drop(list(plan).drain(start..end)))?;
            end = start;
        }
        size = if size == 1 { 0 } else { size.min(list(&mut best.plan).len()).div_ceil(2) };
    }
    Ok(())
}

fn attempt(lab: &Lab<'_>, best: &mut Shown, change: impl FnOnce(&mut Plan)) -> Result<bool, Stopped> {
    let mut plan = best.plan.clone();
    change(&mut plan);
    if plan == best.plan {
        return Ok(false);
    }
    // Most attempts fail, which a short run shows. It would move a finale that follows a storm, though.
    plan.is_patient &= !plan.finale.is_empty() && !plan.storm.is_empty();
    plan.restarted.clear();
    let shown = lab.examine(&plan, &|rule| {
        rule.is_like(&best.rule) || !plan.is_patient && rule.name == RuleName::NoRecovery
    })?;
    Ok(shown.filter(|it| it.rule.is_like(&best.rule)).map(|shown| *best = shown).is_some())
}
