//! Recognises the files of a campaign that the folder's list lacks. An earlier release has written it, or only some of its
//! files were copied.

use super::names::{
    COVER, PATCH, PLAN, Place, ROLLOUT_PATCH, ROLLOUT_SCRIPT, SEED_CHOICE, SUBFOLDERS, Subject,
};
use super::{Runs, names, read_plan};
use crate::files::{Kind, OutputFolder, beginning};
use crate::scenario::load_recorded;
use firedrill_gallery::RUNS;
use std::path::Path;

/// Counts as Firedrill's each file that has both the name and the contents of a file of that campaign. What the user has added
/// stays the user's.
pub(super) fn adopt(folder: &OutputFolder, place: Place) {
    let path = place.below(folder.path());
    if folder.is_listed(&place.of(PLAN)) {
        return;
    }
    let Ok(plan) = read_plan(&path) else { return };
    let adopt = |name: &str| {
        if !folder.is_listed(name) {
            folder.adopt(name);
        }
    };
    for name in names::fixed().filter(|name| has_usual_contents(&path, name)) {
        match name {
            RUNS => folder.adopt_with_any_contents(&place.of(RUNS)),
            _ => adopt(&place.of(name)),
        }
    }

    let planned = plan.jobs.iter().filter_map(|job| load_recorded(&job.text, &job.path).ok());
    let scenarios = Vec::from_iter(planned.map(|loaded| loaded.scenario.name));
    let seeds = Runs::seeds_in(&path.join(RUNS));
    for name in SUBFOLDERS.iter().flat_map(|subfolder| folder.names_in(&place.of(subfolder))) {
        let Some(subject) = place.within(&name).and_then(Subject::of) else { continue };
        let is_ours = match subject {
            Subject::Run(_, seed) => {
                seeds.iter().any(|(it, seeds)| seeds.contains(&seed) && subject.is_of(it))
            }
            Subject::Scenario(_) => {
                scenarios.iter().any(|it| subject.is_of(it))
                    && Kind::of(&folder.path().join(&name)) == Some(Kind::Page)
            }
            Subject::Any => true,
        };
        if is_ours {
            adopt(&name);
        }
    }
}

fn has_usual_contents(campaign: &Path, name: &str) -> bool {
    let path = campaign.join(name);
    let cover = || std::fs::read_to_string(campaign.join(COVER)).unwrap_or_default();
    match name {
        PLAN | RUNS => true,
        COVER => beginning(&path).starts_with("{\"title\":"),
        SEED_CHOICE => beginning(&path).contains("\"is_complete\":"),
        // The cover has the paths of the files that the advice has written.
        PATCH | ROLLOUT_PATCH | ROLLOUT_SCRIPT => cover().contains(&format!("{name}\"")),
        // Without a failure, the annotations are empty.
        _ => {
            Kind::of(&path).is_some()
                || std::fs::read(&path).is_ok_and(|it| matches!(it.trim_ascii(), b"" | b"[]"))
        }
    }
}
