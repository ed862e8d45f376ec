//! Judges the programs' own properties over all runs of a command, and puts them and the test commands into words.

use crate::result::Campaign;
use crate::text::{count, plural};
use firedrill_checkers::record::properties::{Properties, Property, Standing, TestCommand};
use firedrill_contract::terms::CompactSort;
use std::collections::BTreeSet;

pub(crate) const PROPERTY_COLUMNS: [&str; 6] = ["property", "kind", "result", "passes", "failures", "where"];
pub(crate) const COMMAND_COLUMNS: [&str; 5] =
    ["test command", "started", "exited with 0", "failed", "interrupted"];

/// Returns the properties with the worst ones first.
pub(crate) fn sorted(properties: &Properties) -> Vec<&Property> {
    let mut all = Vec::from_iter(&properties.all);
    all.compact_sort_by_key(|property| property.standing());
    all
}

fn word(standing: Standing) -> &'static str {
    match standing {
        Standing::Failed => "failed",
        Standing::Excused => "failed after a disk error",
        Standing::NeverTrue => "never true",
        Standing::NeverReached => "never reached",
        Standing::Passed => "passed",
    }
}

pub(crate) fn property_row(property: &Property) -> [String; 6] {
    let location = property.failure().map_or(&property.location, |failure| &failure.location);
    [
        property.message.clone(),
        property.kind.name().to_owned(),
        word(property.standing()).to_owned(),
        count(property.passes),
        count(property.failures),
        location.to_string(),
    ]
}

pub(crate) fn command_row(command: &TestCommand) -> [String; 5] {
    let interrupted = command.started.saturating_sub(command.succeeded + command.failed);
    [
        command.name.clone(),
        count(command.started),
        count(command.succeeded),
        count(command.failed),
        count(interrupted),
    ]
}

/// Returns a sentence such as `5 properties: 1 failed, 4 passed.`
pub(crate) fn totals(properties: &Properties) -> Option<String> {
    let all = sorted(properties);
    let groups = all.chunk_by(|a, b| a.standing() == b.standing());
    let parts =
        Vec::from_iter(groups.map(|it| format!("{} {}", count(it.len() as u64), word(it[0].standing()))));
    let noun = if all.len() == 1 { "property" } else { "properties" };
    (!all.is_empty()).then(|| format!("{} {noun}: {}.", count(all.len() as u64), parts.join(", ")))
}

/// Returns a sentence with the number of starts of each test command that has run.
pub(crate) fn starts(properties: &Properties) -> Option<String> {
    let started = properties.commands.iter().filter(|command| command.started > 0);
    let parts = Vec::from_iter(started.map(|it| format!("{} ran {}", it.name, plural(it.started, "time"))));
    (!parts.is_empty()).then(|| format!("{}.", parts.join(", ")))
}

/// Returns a sentence for each part of the project that these runs have not tested.
pub(crate) fn warnings(campaign: &Campaign, properties: &Properties) -> Vec<String> {
    let mut all = Vec::new();
    if properties.unreached() > 0 {
        all.push(
            "These runs say nothing about the properties that were never reached or never true. Run more drills and seeds, \
             or expect `properties.unreached.min == 0` to require them."
                .to_owned(),
        );
    }
    let unchosen = properties.commands.iter().filter(|command| command.runs == 0);
    let unchosen = Vec::from_iter(BTreeSet::from_iter(unchosen.filter_map(|it| it.name.split('/').next())));
    if !unchosen.is_empty() {
        all.push(format!(
            "No run chose these test templates: {}. Consecutive seeds take turns, so add seeds.",
            unchosen.join(", ")
        ));
    }
    let unfinished = properties.commands.iter().filter(|it| it.runs > 0 && it.succeeded + it.failed == 0);
    let unfinished = Vec::from_iter(unfinished.map(|command| command.name.as_str()));
    if !unfinished.is_empty() {
        all.push(format!(
            "These test commands never finished: {}. More seeds give them further chances.",
            unfinished.join(", ")
        ));
    }
    let has_loss = campaign.scenarios.iter().any(|it| it.summary.rpo.runs_with_loss > 0);
    if has_loss && properties.commands.iter().any(|command| command.started > 0) {
        all.push(
            "If a test command deletes keys that it has not written, Firedrill's own writes count as lost."
                .to_owned(),
        );
    }
    all.extend(properties.warnings.iter().map(|warning| format!("Antithesis: {warning}.")));
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::result::{RunLine, ScenarioResult};
    use crate::summarise::gather::Gatherer;
    use serde_json::json;

    /// Each run declares both properties, and reaches the one that it names.
    fn scenario(runs: &[&str]) -> ScenarioResult {
        let mut gatherer = Gatherer::default();
        for reached in runs {
            let all = ["a", "b"]
                .map(|it| json!({"message": it, "kind": "reachable", "passes": u64::from(it == *reached)}));
            let mut line = RunLine::default();
            line.measurement.programs = serde_json::from_value(json!({"properties": {"all": all}})).unwrap();
            gatherer.add(&line);
        }
        ScenarioResult { summary: gatherer.summary(), ..ScenarioResult::default() }
    }

    #[test]
    fn a_property_is_judged_over_all_runs_of_all_scenarios() {
        let said =
            |scenarios| totals(&Campaign { scenarios, ..Campaign::default() }.properties().unwrap()).unwrap();
        assert_eq!(said(vec![scenario(&["a", "a"])]), "2 properties: 1 never reached, 1 passed.");
        assert_eq!(said(vec![scenario(&["a", "b"])]), "2 properties: 2 passed.");
        assert_eq!(said(vec![scenario(&["a"]), scenario(&["b"])]), "2 properties: 2 passed.");
    }
}
