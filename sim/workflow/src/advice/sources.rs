//! Finds the edits of a chart, its values or a kustomization that make a change of the rendered manifests.

use firedrill_gallery::profiles::edit::Changed;
use firedrill_import::{Origin, Untraced};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// The user's files with their new texts.
type Traced = Result<BTreeMap<PathBuf, String>, Untraced>;

/// Each search renders the chart several times, and a report asks for the same change more than once.
static KNOWN: Mutex<BTreeMap<(PathBuf, String), Option<Traced>>> = Mutex::new(BTreeMap::new());

/// Returns `None` if the manifests of these drills have no source that could be edited.
pub(super) fn trace(drills: &Path, old: &str, new: &str) -> Option<Traced> {
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let entry = known.entry((drills.to_owned(), new.to_owned()));
    entry.or_insert_with(|| Origin::of(drills).map(|origin| origin.trace(old, new))).clone()
}

/// Returns the lines in which two texts of a file differ. A new line stands below the line with its index.
pub(super) fn changed_lines(old: &str, new: &str) -> Vec<Changed> {
    let old = Vec::from_iter(old.lines());
    let new = Vec::from_iter(new.lines());
    let mut all = Vec::new();
    for operation in similar::capture_diff_slices(similar::Algorithm::Myers, &old, &new) {
        let before = &old[operation.old_range()];
        let after = &new[operation.new_range()];
        for at in (0..before.len().max(after.len())).filter(|at| before.get(*at) != after.get(*at)) {
            let index = (operation.old_range().start + (at + 1).min(before.len())).saturating_sub(1);
            let [before, after] = [before, after].map(|lines| lines.get(at).copied().unwrap_or_default());
            all.push(Changed::new(index, before, after));
        }
    }
    all
}
