//! Tries the profiles' commands on the running servers, so that the script has only commands that work.

use super::deployment::{Deployment, MemberIndex};
use super::judge::{self, Effect};
use super::run::{self, Console, until};
use super::settings::{self, Group, Values};
use super::usual::{self, Usual};
use firedrill_engine::scenario::faults::RunEnded;
use firedrill_engine::scenario::units::Span;
use firedrill_gallery::profiles::rollout::{Addressee, Step};
use std::sync::Arc;

/// A step may wait this long for its answer.
const ANSWER_WITHIN: Span = Span::secs(60);
/// Patroni's members read a new value only in their next round.
const ACTIVE_WITHIN: Span = Span::secs(25);

/// The effect of the commands on the running servers.
#[derive(Default)]
pub(super) struct Live {
    /// The positions of the groups whose commands have succeeded.
    pub(super) accepted: Vec<usize>,
    /// The values after those commands.
    pub(super) values: Values,
    /// The members that must save their values, because they do not read the patched files at their next start.
    pub(super) saving: Vec<MemberIndex>,
}

/// The error says why no script can work.
pub(super) fn try_settings(deployment: &Arc<Deployment>, usual: &Usual) -> Result<Live, String> {
    let before = usual.survey.values.clone();
    let missing_in = |values: &Values| {
        (0..deployment.changes)
            .find_map(|change| Effect::of(change, deployment, &usual.survey.values, values).missing)
    };
    let ignores_files = missing_in(&usual.values).is_some();
    if !ignores_files && deployment.groups.iter().all(|group| group.rule.set.is_empty()) {
        return Ok(Live::default());
    }
    let ((live, after_restart), _) = run::rehearse(deployment, move |console| {
        let mut live = set_all(console, &before)?;
        // On a host, a server that rewrites its own file needs no restart.
        if ignores_files || console.deployment.is_on_hosts() {
            live.saving = save_all(console, &live.accepted)?;
        }
        if !ignores_files {
            return Ok((live, None));
        }
        let _ = usual::deploy(console)?;
        let after_restart = settings::read_all(console, console.deployment, &before)?;
        Ok((live, Some(after_restart)))
    })?;
    match after_restart.as_ref().and_then(missing_in) {
        Some(missing) => {
            Err(format!("no known command gives a value that lasts: after a restart, {missing}"))
        }
        None => Ok(live),
    }
}

fn set_all(console: &mut Console<'_>, before: &Values) -> Result<Live, RunEnded> {
    let groups = &console.deployment.groups;
    let mut live = Live::default();
    for (at, group) in groups.iter().enumerate() {
        // Without a list of names, only the server can tell whether it has an option.
        let is_known = group.rule.has_names() || group.reads().iter().all(|read| before[read].is_ok());
        let steps = group.steps_for(&group.settings);
        if is_known && !steps.is_empty() && take_all(console, group, &steps)? {
            live.accepted.push(at);
        }
    }
    until(console, ACTIVE_WITHIN, |console| {
        live.values = settings::read_all(console, console.deployment, &Values::new())?;
        Ok(live.accepted.iter().all(|at| judge::is_active(&groups[*at], before, &live.values)))
    })?;
    Ok(live)
}

fn take_all(console: &mut Console<'_>, group: &Group, steps: &[Step]) -> Result<bool, RunEnded> {
    for step in steps {
        for member in group.addressees(step) {
            if !take(console, *member, step)? {
                return Ok(false);
            }
        }
    }
    Ok(true)
}

fn take(console: &mut Console<'_>, member: MemberIndex, step: &Step) -> Result<bool, RunEnded> {
    if step.on == Addressee::Primary
        && let Some(is_primary) = &console.deployment.members[member].procedure.is_primary
        && console.check(member, is_primary)?.is_err()
    {
        return Ok(true);
    }
    let patience = if step.until.is_empty() { Span::default() } else { ANSWER_WITHIN };
    until(console, patience, |console| Ok(console.check(member, step)?.is_ok()))
}

/// Returns the members that have saved their values.
fn save_all(console: &mut Console<'_>, accepted: &[usize]) -> Result<Vec<MemberIndex>, RunEnded> {
    let deployment = console.deployment;
    let mut saving = Vec::new();
    for (at, member) in deployment.members.iter().enumerate() {
        let mut has_saved = !member.procedure.save.is_empty()
            && accepted.iter().any(|group| deployment.groups[*group].members.contains(&at));
        for step in &member.procedure.save {
            has_saved = has_saved && take(console, at, step)?;
        }
        if has_saved {
            saving.push(at);
        }
    }
    Ok(saving)
}
