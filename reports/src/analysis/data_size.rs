//! Says with how much data the runs were made, and which of their times depend on that.

use super::cover::advice::some_scenarios;
use super::cover::listed;
use crate::result::ScenarioSummary;
use crate::text::{data_size, ms, number};
use firedrill_checkers::measure::TestedData;
use firedrill_checkers::record::data::{Work, WorkKind};
use std::collections::BTreeSet;

/// Follows a time that includes a start or a copy of a database that is almost empty.
const GROWS: &str = "; it grows with the amount of data";

/// Returns the name of a kind of work as the subject of a sentence.
pub(crate) fn noun(kind: WorkKind) -> &'static str {
    match kind {
        WorkKind::Load => "loading",
        WorkKind::Replay => "replaying",
        WorkKind::Import => "importing",
        WorkKind::Save => "saving",
        WorkKind::Rewind => "rewinding",
        WorkKind::Fork => "forking",
        _ => "copying",
    }
}

pub(crate) fn length(work: &Work) -> String {
    format!("{}{}", ms(work.ms()), if work.is_calculated { " (calculated)" } else { "" })
}

/// Continues the words "tested with".
fn amount(data: &TestedData) -> String {
    let size = match (data.data_size, data.held, data.files) {
        (Some(size), ..) => format!("a sample that represents {} of data on each node", data_size(size)),
        (_, Some(held), _) => format!("{} of data", data_size(held)),
        (_, _, Some(files)) => format!("{} of data on disk", data_size(files)),
        _ => "the amount of data that the deployment has after its start".to_owned(),
    };
    let declared =
        data.write_rate.map(|rate| format!(", which represent {}/s in calculations", data_size(rate)));
    let rate =
        if data.writes_per_second < 2.0 { data.writes_per_second } else { data.writes_per_second.round() };
    format!("{size} and {} small writes a second{}", number(rate), declared.unwrap_or_default())
}

/// Returns the longest work of each kind.
pub(crate) fn work(s: &ScenarioSummary) -> Option<String> {
    let part = |work: &Work| {
        format!(
            "{} {} {}",
            noun(work.kind),
            if work.is_interrupted { "was cut short after" } else { "took" },
            length(work)
        )
    };
    Some(Vec::from_iter(s.data.as_ref()?.work.iter().map(part)).join(", ")).filter(|text| !text.is_empty())
}

pub(crate) fn mark_of_recovery(s: &ScenarioSummary) -> &'static str {
    if s.data.as_ref().is_some_and(|it| it.recovery_grows) { GROWS } else { "" }
}

pub(crate) fn mark_of_full_recovery(s: &ScenarioSummary) -> String {
    match s.data.as_deref() {
        Some(TestedData { calculated_copy_ms: Some(time), .. }) => {
            format!(", plus {} for a full copy (calculated)", ms(*time))
        }
        Some(TestedData { whole_grows: true, .. }) => GROWS.to_owned(),
        _ => String::new(),
    }
}

/// Returns the sentences of a campaign's summary.
pub(crate) fn sentences<'a>(summaries: impl Iterator<Item = &'a ScenarioSummary>) -> Option<String> {
    let summaries = Vec::from_iter(summaries);
    let all = Vec::from_iter(summaries.iter().filter_map(|s| Some((&s.name, s.data.as_deref()?))));
    let sizes = BTreeSet::from_iter(all.iter().map(|(_, it)| it.data_size));
    let (_, smallest) = all.iter().min_by_key(|(_, it)| it.data_size)?;
    let mut text =
        format!("The {} had {}.", if sizes.len() > 1 { "smallest test" } else { "test" }, amount(smallest));
    let those = |has: fn(&TestedData) -> bool| {
        Some(Vec::from_iter(all.iter().filter(|(_, it)| has(it)).map(|(name, _)| name)))
            .filter(|it| !it.is_empty())
    };
    if let Some(names) = those(|it| it.recovery_grows && it.data_size.is_none()) {
        text += &format!(
            " In {}, the recovery includes loading or replaying, which takes longer with more data.",
            listed(&names)
        );
    }
    if let Some(names) = those(|it| it.calculated_copy_ms.is_some()) {
        text += &format!(
            " In {}, a node misses more writes than the log keeps, and would also need a full copy (calculated).",
            some_scenarios(&names)
        );
    }
    let computed = Vec::from_iter(BTreeSet::from_iter(all.iter().flat_map(|(_, it)| &it.computed)));
    if !computed.is_empty() {
        text += &format!(
            " On {}, a program computed for seconds, which took no virtual time. In production, that can delay a recovery or cause a failover.",
            listed(&computed)
        );
    }
    text.extend(throttling(summaries.into_iter()).map(|sentence| format!(" {sentence}")));
    Some(text)
}

/// Returns a sentence about the containers that their CPU limits have slowed down.
pub(crate) fn throttling<'a>(summaries: impl Iterator<Item = &'a ScenarioSummary>) -> Option<String> {
    let mut scenarios = Vec::new();
    let mut containers = BTreeSet::new();
    for summary in summaries {
        if let Some(data) = summary.data.as_deref().filter(|it| !it.throttled.is_empty()) {
            scenarios.push(&summary.name);
            containers.extend(&data.throttled);
        }
    }
    let containers = Vec::from_iter(containers);
    (!containers.is_empty()).then(|| {
        format!(
            "In {}, {} stayed busy, and ran only as fast as the CPU limit allows (estimated).",
            some_scenarios(&scenarios),
            listed(&containers)
        )
    })
}
