//! Counts log lines for expectations such as `log /new election/ <= 3`.

use crate::scenario::Scenario;
use crate::scenario::logs::{kind_and_pattern, metrics};
use firedrill_checkers::record::{FAILOVER_BLOCKED, Fact, Life, Observation, Records};
use regex_lite::Regex;
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn measure(scenario: &Scenario, records: &Records, figures: &mut BTreeMap<String, f64>) {
    for (metric, count) in counts(scenario, records) {
        let original =
            records.programs.as_ref().and_then(|programs| programs.counts_before_masking.get(&metric));
        figures.insert(metric, *original.unwrap_or(&count) as f64);
    }
}

/// Counts the lines of these records for each metric of the scenario.
pub fn counts(scenario: &Scenario, records: &Records) -> BTreeMap<String, u64> {
    let mut counts = BTreeMap::new();
    for metric in metrics(scenario) {
        let Some((kind, pattern)) = kind_and_pattern(&metric) else { continue };
        let Ok(pattern) = Regex::new(pattern) else { continue };
        let mut earlier = BTreeSet::new();
        let counted = records.observations.iter().filter(|seen| {
            let Some(found) = line_of(records, seen).and_then(|line| pattern.captures(line)) else {
                return false;
            };
            let last_group = found.iter().flatten().last().map(|group| group.as_str());
            kind == "log" || !earlier.insert((seen.node, starts_before(records, seen), last_group))
        });
        let count = counted.count() as u64;
        counts.insert(metric, count);
    }
    counts
}

fn line_of<'a>(records: &Records, seen: &'a Observation) -> Option<&'a str> {
    let Fact::Note(line) = &seen.fact else { return None };
    let is_client = records.topology.nodes[usize::from(seen.node.0)].class.is_client();
    // The reason for a blocked failover is a second note about the same line.
    (!is_client && !line.starts_with(FAILOVER_BLOCKED)).then_some(line)
}

fn starts_before(records: &Records, seen: &Observation) -> usize {
    let earlier = records.journal.life.iter().take_while(|event| event.instant < seen.instant);
    earlier.filter(|event| event.node == seen.node && event.life == Life::Up).count()
}
