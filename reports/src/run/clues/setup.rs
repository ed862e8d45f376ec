//! Adds the facts about the deployment to the clues that they can explain: its settings, and its restart policies.

use super::Scene;
use crate::analysis::cover::listed;
use crate::result::cause::{Clue, ClueKind};
use firedrill_checkers::record::setup::Setting;

/// Appends the settings that can be the reason for this clue.
pub(super) fn with_settings(scene: &Scene, mut clue: Clue) -> Clue {
    for setting in settings(scene, &clue) {
        clue = clue.with_fact("setting", &setting.name);
    }
    // A server's own kind of clue has them already, before the words that introduce its quote.
    if clue.clue_kind() == ClueKind::Other {
        return clue;
    }
    let Some((owner, words)) = settings_of(scene, &clue) else { return clue };
    clue.text += &if clue.line.is_empty() {
        format!(". {owner} ran with {words}")
    } else {
        format!(" (with {words})")
    };
    clue
}

/// Returns the settings that can be the reason for a clue, after their owner. They are those of the clue's member, or else
/// those of the primary at that time, beside those of the whole cluster.
pub(super) fn settings_of<'a>(scene: &'a Scene, clue: &Clue) -> Option<(&'a str, String)> {
    let settings = settings(scene, clue);
    let owner = settings.iter().find(|it| !it.member.is_empty()).map_or("The cluster", |it| &it.member);
    let words = Vec::from_iter(settings.iter().map(|it| format!("`{} {}`", it.name, it.value)));
    (!words.is_empty()).then(|| (owner, listed(&words)))
}

fn settings<'a>(scene: &'a Scene, clue: &Clue) -> Vec<&'a Setting> {
    let Some(setup) = scene.setup() else { return Vec::new() };
    let has_own = setup.settings.iter().any(|it| !it.member.is_empty() && it.member == clue.member);
    let primary = scene.primary(0, super::at(clue.at_ms)).map(|lane| &lane.name);
    let member = if has_own { Some(&clue.member) } else { primary };
    let applies =
        |it: &&Setting| it.clue == clue.kind && (it.member.is_empty() || Some(&it.member) == member);
    let mut settings: Vec<&Setting> = Vec::new();
    for setting in setup.settings.iter().filter(applies) {
        if settings.iter().all(|other| other.name != setting.name) {
            settings.push(setting);
        }
    }
    settings
}

/// Returns the words that follow "nothing restarted it", if the reason is known.
pub(super) fn lack_of_restart(scene: &Scene, member: &str) -> &'static str {
    if scene.setup().is_some_and(|setup| setup.without_restart.iter().any(|name| name == member)) {
        ", because it lacks the restart policy `always` or `unless-stopped`"
    } else {
        ""
    }
}
