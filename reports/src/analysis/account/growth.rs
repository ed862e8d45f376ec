//! Warns about the lists of the servers that grow from one recovery to the next.

use super::Account;
use crate::result::ScenarioSummary;
use firedrill_checkers::record::roll_calls::Growth;

impl Account<'_> {
    /// Returns one warning for each list that has grown in any scenario.
    pub fn growth(&self) -> Vec<String> {
        warnings(self.summaries())
    }
}

/// Each warning has the figures of the scenario in which its list grew most.
fn warnings<'a>(summaries: impl Iterator<Item = &'a ScenarioSummary>) -> Vec<String> {
    let mut largest = Vec::new();
    let mut scenarios = std::collections::BTreeMap::new();
    for summary in summaries {
        let grown = summary.whole.iter().flat_map(|whole| &whole.grown);
        // A drill that fails for a list states it as its cause.
        for growth in grown.filter(|growth| growth.is_harmless || !summary.is_damaged()) {
            scenarios.extend(growth.add_to(&mut largest).map(|at| (at, summary.name.as_str())));
        }
    }
    largest.iter().zip(scenarios.into_values()).map(|(growth, scenario)| in_words(growth, scenario)).collect()
}

fn in_words(growth: &Growth, scenario: &str) -> String {
    let Growth { entries, means, member, at_start, at_end, .. } = growth;
    let cost = if means.is_empty() { String::new() } else { format!(" {means}.") };
    format!("The number of {entries} on {member} grew from {at_start} to {at_end} in {scenario}.{cost}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn each_list_gets_one_warning_with_its_largest_growth() {
        let summary = |name: &str, entries: &str, at_end: u64| -> ScenarioSummary {
            let growth = json!({ "entries": entries, "member": "db-1", "at_start": 2, "at_end": at_end });
            serde_json::from_value(json!({ "name": name, "whole": { "grown": [growth] } })).unwrap()
        };
        let all = [
            summary("pod-deleted", "known peers", 3),
            summary("frozen", "slots", 3),
            summary("rolling-update", "known peers", 5),
            summary("node-drained", "known peers", 4),
        ];
        assert_eq!(
            warnings(all.iter()),
            [
                "The number of known peers on db-1 grew from 2 to 5 in rolling-update.",
                "The number of slots on db-1 grew from 2 to 3 in frozen."
            ]
        );
    }
}
