//! Renders one row per system, which shows what passed and the worst figures with the scenarios that produced
//! them.

use super::parts::{Cell, cell, number_cell, table};
use crate::result::{Campaign, ScenarioSummary, Verdict};
use crate::text::{count, ms, percentile};
use firedrill_contract::terms::CompactSort;
use maud::{Html, html};
use std::collections::BTreeMap;

/// The systems of a campaign, each once.
pub(super) fn names(campaign: &Campaign) -> Vec<&str> {
    let mut names: Vec<&str> =
        campaign.scenarios.iter().map(|result| result.summary.system.as_str()).collect();
    names.compact_sort();
    names.dedup();
    names
}

/// Renders a table with a row for each system, in alphabetical order.
pub(super) fn systems(campaign: &Campaign) -> Html {
    let mut by_system: BTreeMap<&str, Vec<&ScenarioSummary>> = BTreeMap::new();
    for result in &campaign.scenarios {
        by_system.entry(&result.summary.system).or_default().push(&result.summary);
    }
    let rows = by_system.iter().map(|(system, all)| row(system, all));
    let headings = [
        "system",
        "#passed",
        "#runs",
        "slowest recovery",
        "most lost writes in a run",
        "longest time with two writable primaries",
    ];
    html! { h2 { "Systems" } "\n" (table(&headings, rows)) }
}

/// Returns the cells of one system: the scenarios that passed, the runs, and its slowest recovery, largest loss and
/// longest split-brain, each with its scenario.
fn row(system: &str, all: &[&ScenarioSummary]) -> [Cell; 6] {
    let passed = all.iter().filter(|s| s.verdict == Verdict::Ok).count();
    let runs = all.iter().map(|s| s.runs).sum();
    let recovery = |s: &&ScenarioSummary| {
        if s.recovery().samples == 0 {
            return None;
        }
        let longest = s.recovery().max?;
        Some((longest, format!("{} in {}", percentile(s.recovery(), "max"), s.name)))
    };
    let lost = |s: &&ScenarioSummary| {
        let writes = s.rpo.most_lost_writes().filter(|writes| *writes > 0)?;
        Some((writes as f64, format!("{} in {}", count(writes), s.name)))
    };
    let split = |s: &&ScenarioSummary| {
        let longest = s.split_brain.ms_max;
        (longest > 0.0).then(|| (longest, format!("{} in {}", ms(longest), s.name)))
    };
    [
        cell(system),
        number_cell(format!("{passed} of {}", all.len())),
        number_cell(count(runs)),
        cell(largest(all.iter().filter_map(recovery))),
        cell(largest(all.iter().filter_map(lost))),
        cell(largest(all.iter().filter_map(split))),
    ]
}

/// The words that stand with the largest figure; of equals the first.
fn largest(figures: impl Iterator<Item = (f64, String)>) -> String {
    let worst = figures.reduce(|worst, next| if next.0 > worst.0 { next } else { worst });
    worst.map_or("none".to_owned(), |(_, words)| words)
}
