//! Describes the fix of a known bug in words. The text is derived from the entry's `remedy`, so it names exactly what
//! was tested.

use firedrill_engine::scenario::Scenario;
use firedrill_reports::cover::listed;
use firedrill_search::explore::changes::{Stated, changes};
use serde_json::{Map, Value};

/// The parts of a system that stand for its code, not for its settings.
const CODE: [&str; 2] = ["quirks", "rules"];

/// Returns `None` if the entry has no remedy.
pub(super) fn fix(bug: &Scenario) -> Option<String> {
    let mut settings = bug.remedy.clone()?;
    let mut parts = Vec::new();
    if remove_code(&mut settings) {
        parts.push(release(bug));
    }
    let fixed = Scenario { remedy: Some(settings), ..bug.clone() }.remedied().ok()??;
    let changed = changes(bug, &fixed, None, Stated::Nothing);
    if !changed.is_empty() {
        let kind = if fixed.faults == bug.faults { "the setting" } else { "another procedure, with" };
        let plural = if fixed.faults == bug.faults && changed.len() > 1 { "s" } else { "" };
        parts.push(format!("{kind}{plural} {}", listed(&changed)));
    }
    Some(parts.join(", together with "))
}

/// Removes the changes of code from a remedy, and tells whether it had any.
fn remove_code(remedy: &mut Map<String, Value>) -> bool {
    let before = remedy.len();
    remedy.retain(|key, _| !CODE.contains(&key.as_str()));
    let is_here = remedy.len() < before;
    let inner = remedy.values_mut().filter_map(Value::as_object_mut);
    inner.map(remove_code).filter(|found| *found).count() > 0 || is_here
}

/// The releases without the bug, as far as the entry knows them.
fn release(bug: &Scenario) -> String {
    let last = |versions: &str| {
        let last = versions.rsplit(" to ").next()?;
        (last.starts_with(|c: char| c.is_ascii_digit()) && !last.contains(' ')).then(|| last.to_owned())
    };
    let fixed =
        bug.affects.iter().filter_map(|one| Some(format!("{} after {}", one.software, last(&one.versions)?)));
    match fixed.collect::<Vec<_>>().as_slice() {
        [] => "a change in the software's code".to_owned(),
        releases => format!("a release of {}", releases.join(", or of ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_gallery::{BUILT_IN, scenarios};
    use std::path::Path;

    #[test]
    #[cfg_attr(not(debug_assertions), ignore = "long")]
    fn every_known_bug_with_a_remedy_names_its_fix() {
        let load = |path: &Path| firedrill_engine::scenario::load(path).expect("it is valid").scenario;
        let folder = Path::new(BUILT_IN).join("museum");
        for bug in scenarios(&folder).iter().map(|path| load(path)).filter(|bug| bug.remedy.is_some()) {
            assert!(fix(&bug).is_some_and(|words| words.len() > 12), "{}", bug.name);
        }
        let named = |name: &str| fix(&load(&folder.join(name))).expect("it has a remedy");
        assert_eq!(named("cluster/c10-fail-kept-by-a-replica.json"), "a release of Redis after 6.0.5");
        assert!(named("sentinel/s10-sentinels-that-never-met.json").starts_with("the setting quorum 3"));
    }
}
