//! Lists the runs that a comparison leaves out because the other side lacks their scenario or seed.

use crate::result::{RunLine, Seed};
use crate::text::{count, plural};
use firedrill_contract::terms::CompactSort;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// The runs of a scenario on one side that have no partner on the other.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Unpaired {
    /// The side that has them: `a` or `b`.
    pub side: &'static str,
    /// Name of the scenario.
    pub scenario: String,
    /// How many they are.
    pub runs: u64,
    /// Those of them that break an expectation.
    pub failed: u64,
    /// Whether the other side has no run of the scenario at all.
    pub only_here: bool,
}

/// Those of both sides, by scenario.
pub(super) fn of(a: &[RunLine], b: &[RunLine]) -> Vec<Unpaired> {
    let mut out = [of_side("a", a, b), of_side("b", b, a)].concat();
    out.compact_sort_by(|x, y| (&x.scenario, x.side).cmp(&(&y.scenario, y.side)));
    out
}

fn of_side(side: &'static str, lines: &[RunLine], others: &[RunLine]) -> Vec<Unpaired> {
    fn key(line: &RunLine) -> (&str, &str, Seed) {
        (&line.scenario, &line.backend, line.seed)
    }
    let partners: BTreeSet<_> = others.iter().map(key).collect();
    let known: BTreeSet<&str> = others.iter().map(|line| line.scenario.as_str()).collect();
    let mut out: BTreeMap<&str, Unpaired> = BTreeMap::new();
    for line in lines.iter().filter(|line| !partners.contains(&key(line))) {
        let unpaired = out.entry(&line.scenario).or_insert_with(|| Unpaired {
            side,
            scenario: line.scenario.clone(),
            only_here: !known.contains(line.scenario.as_str()),
            ..Unpaired::default()
        });
        unpaired.runs += 1;
        unpaired.failed += u64::from(line.failed());
    }
    out.into_values().collect()
}

impl Unpaired {
    /// What was not compared, and whether it fails.
    pub(super) fn sentence(&self) -> String {
        let (side, other) = if self.side == "a" { ("A", "B") } else { ("B", "A") };
        let fails = match self.failed {
            0 => String::new(),
            failed if failed == self.runs => ", and all of them fail".to_owned(),
            failed => format!(", and {} of them fail", count(failed)),
        };
        let runs = plural(self.runs, "run");
        match self.only_here {
            true => format!("Only {side} has {}: {runs}{fails}", self.scenario),
            false => format!("{}: {runs} of {side} with seeds that {other} lacks{fails}", self.scenario),
        }
    }
}
