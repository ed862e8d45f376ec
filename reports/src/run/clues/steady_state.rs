//! Gives a clue for each container that differs from its steady state, unless it has one for its damage.

use super::{Scene, clue};
use crate::analysis::steady_state::warning;
use crate::result::cause::{Clue, ClueKind, Symptom};
use firedrill_checkers::measure::account::Damage;

pub(super) fn clues(scene: &Scene) -> Vec<Clue> {
    let Some(state) = &scene.measured.steady_state else { return Vec::new() };
    let has_damage = |name: &String| {
        let mut all = scene.measured.account.damage.iter();
        all.any(|damage| matches!(damage, Damage::StoppedWork { container, .. } if container == name))
    };
    let changed = state.containers.iter().filter(|it| it.has_changed() && !has_damage(&it.name));
    let of_container = |container| {
        let text = warning(container, state.watched_ms);
        clue(ClueKind::ChangedContainer, &container.name, scene.first_fault, text, &[Symptom::SideService])
    };
    changed.map(of_container).collect()
}
