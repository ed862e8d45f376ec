//! Older releases of Bitnami's chart `redis`: 14.0.0 renamed many values, and 15.4.0 began to use host names.

use super::values::dotted;
use crate::translation::deployment::Deployment;
use crate::translation::deployment::known_bugs::{Number, number};
use crate::translation::deployment::releases::RENDER;
use crate::translation::deployment::topics::Topic;
use crate::translation::formats::yaml::Cursor;
use serde_json::Value;

const RENAMED_IN: Number = [14, 0, 0];
pub(super) const HOST_NAMES_SINCE: Number = [15, 4, 0];

/// The old names and the new ones.
const RENAMED: [(&str, &str); 4] = [
    ("/slave", "/replica"),
    ("/configmap", "/commonConfiguration"),
    ("/password", "/auth/password"),
    ("/usePassword", "/auth/enabled"),
];

const OTHER_SCRIPTS: &str = "releases before 15.4.0 of the chart know pods by address, and have other scripts than those that are simulated: \
    a pod that is replaced may never find the primary. Update the chart";

/// The release that these values are for. Without a name: the last one that has the old names, if they have only those.
pub(super) fn release(values: &Value, named: Option<Number>) -> Option<Number> {
    let has = |at: &str| values.pointer(at).is_some();
    // Charts around it often keep a `password` for their own use, and no such release ran a Redis 7.
    let is_new_server =
        values["image"]["tag"].as_str().and_then(number).is_some_and(|server| server >= [7, 0, 0]);
    let is_old = RENAMED.iter().any(|(old, _)| has(old) && *old != "/password")
        && !is_new_server
        && !["/replica", "/auth", "/architecture", "/commonConfiguration"].into_iter().any(has);
    named.or(is_old.then_some([13, 0, 1]))
}

/// Whether a release has the old names.
pub(super) fn has_old_names(release: Option<Number>) -> bool {
    release.is_some_and(|release| release < RENAMED_IN)
}

/// Returns the path that old releases have for one of today's.
pub(super) fn old_path(path: &str) -> String {
    let renamed = RENAMED.iter().find_map(|(old, new)| Some(format!("{old}{}", path.strip_prefix(new)?)));
    renamed.unwrap_or_else(|| path.to_owned())
}

/// Says what an old release does otherwise, and which old names a new one ignores.
pub(super) fn say(root: Cursor<'_>, named: Option<Number>, found: &mut Deployment) {
    let values = &root.peek_json();
    let release = release(values, named);
    if release != named {
        found.assumed.insert(
            0,
            "a release of the chart before 14.0.0, whose names these values have (`--chart` names another)"
                .to_owned(),
        );
        found.withdraw(&Topic::ChartRelease);
        found.not_simulated.push(format!("a release of the chart before 14.0.0 ({RENDER})"));
    }
    if found.has_sentinels() && release.is_some_and(|release| release < HOST_NAMES_SINCE) {
        found.warnings.push(OTHER_SCRIPTS.to_owned());
        found.not_simulated.push("the scripts of the chart before 15.4.0".to_owned());
    }
    if release.is_none_or(|release| release >= RENAMED_IN) {
        let given =
            RENAMED.iter().filter(|(old, _)| values.pointer(old).is_some() && !old.ends_with("assword"));
        let ignored = |(old, new): &(&str, &str)| {
            format!("{}: without effect since 14.0.0 of the chart, where it is {}", dotted(old), dotted(new))
        };
        found.warnings.extend(given.map(ignored));
        RENAMED
            .iter()
            .for_each(|(old, _)| root.at(old).ignore("the chart has another name for it since 14.0.0"));
    }
}
