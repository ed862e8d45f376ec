//! Does to the simulated containers what `docker compose stop` and `up` do.

use super::deployment::MemberIndex;
use super::run::{Console, until};
use firedrill_engine::scenario::faults::RunEnded;
use firedrill_engine::scenario::units::Span;
use firedrill_simulator::world::{Action, Data};

const TICK: Span = Span::millis(100);
/// Docker takes about this long to replace a container.
const CREATION: Span = Span::millis(500);
/// A container waits this long for those on which it depends.
const DEPENDENCIES_WITHIN: Span = Span::secs(60);

/// Sends the stop signal to these containers together, and kills each that outlasts its grace period.
pub(super) fn stop(console: &mut Console<'_>, members: &[MemberIndex]) -> Result<(), RunEnded> {
    for member in members {
        if console.is_up(*member) {
            console.terminal.act(Action::Terminate(console.node(*member)))?;
        }
    }
    let mut waited = Span::default();
    while members.iter().any(|member| console.is_up(*member)) {
        for member in members {
            if console.is_up(*member) && waited >= console.deployment.members[*member].container.stop_grace {
                console.terminal.act(Action::Kill(console.node(*member)))?;
            }
        }
        console.terminal.wait(TICK)?;
        waited = Span(waited.0 + TICK.0);
    }
    Ok(())
}

/// Starts these containers, each after those among them on which it depends.
fn start(console: &mut Console<'_>, members: &[MemberIndex]) -> Result<(), RunEnded> {
    let all = &console.deployment.members;
    let mut waiting = members.to_vec();
    while !waiting.is_empty() {
        let needs = |member: &MemberIndex, other: &MemberIndex| {
            all[*member].container.dependencies.contains(&all[*other].node.service)
        };
        let (later, due): (Vec<_>, Vec<_>) =
            waiting.iter().partition(|member| waiting.iter().any(|other| needs(member, other)));
        for member in &due {
            console.terminal.act(Action::Start { node: console.node(*member), data: Data::Kept })?;
        }
        console.terminal.wait(TICK)?;
        if !later.is_empty() {
            until(console, DEPENDENCIES_WITHIN, |console| {
                Ok(due.iter().all(|member| console.terminal.view().serves(console.node(*member))))
            })?;
        }
        waiting = later;
    }
    Ok(())
}

/// Replaces these containers together, and keeps their volumes. The new ones follow the changed files if these are `patched`.
pub(super) fn recreate(
    console: &mut Console<'_>,
    members: &[MemberIndex],
    patched: bool,
) -> Result<(), RunEnded> {
    stop(console, members)?;
    console.terminal.wait(CREATION)?;
    for member in members {
        console.terminal.act(Action::Release { node: console.node(*member), is_new: patched })?;
    }
    start(console, members)
}
