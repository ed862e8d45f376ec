//! Gives a clue for each container that differs from its steady state.

use super::{Scene, clue};
use crate::analysis::steady_state::warning;
use crate::result::cause::{Clue, ClueKind, Symptom};

pub(super) fn clues(scene: &Scene) -> Vec<Clue> {
    let Some(state) = &scene.measured.steady_state else { return Vec::new() };
    let changed = state.containers.iter().filter(|container| container.has_changed());
    let of_container = |container| {
        let text = warning(container, state.watched_ms);
        clue(ClueKind::ChangedContainer, &container.name, scene.first_fault, text, &[Symptom::SideService])
    };
    changed.map(of_container).collect()
}
