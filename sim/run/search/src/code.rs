//! Remembers which edges of instrumented programs the runs have reached.

use firedrill_checkers::record::code::Module;
use firedrill_reports::text::{count, plural};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct CodeCoverage {
    /// The reached edges of each module, by its name and then by its size. Two releases of a program may share a name.
    modules: BTreeMap<String, BTreeMap<u64, BTreeSet<u32>>>,
    /// The number of the last run that has reached a new edge.
    last_new: u64,
}

impl CodeCoverage {
    pub fn of<'a>(modules: impl IntoIterator<Item = &'a Module>) -> CodeCoverage {
        let mut own = CodeCoverage::default();
        for Module { name, edges, reached } in modules {
            let reached = reached.iter().map(|(edge, _)| *edge).collect();
            own.modules.entry(name.clone()).or_default().insert(*edges, reached);
        }
        own
    }

    pub fn is_empty(&self) -> bool {
        self.modules.is_empty()
    }

    pub fn add(&mut self, other: CodeCoverage, run: u64) {
        let before = self.totals().0;
        for (name, sizes) in other.modules {
            let known = self.modules.entry(name).or_default();
            sizes.into_iter().for_each(|(edges, reached)| known.entry(edges).or_default().extend(reached));
        }
        if self.totals().0 > before {
            // A part of a search knows the number of its run.
            self.last_new = self.last_new.max(if other.last_new > 0 { other.last_new } else { run });
        }
    }

    /// Lists the name of each module, and the numbers of its reached edges and of all its edges.
    fn counts(&self) -> impl Iterator<Item = (&str, u64, u64)> {
        self.modules.iter().flat_map(|(name, sizes)| {
            // The library accepts one number more than there are edges, because instrumentors count from 0 or from 1.
            sizes.iter().map(|(edges, reached)| (name.as_str(), (reached.len() as u64).min(*edges), *edges))
        })
    }

    fn totals(&self) -> (u64, u64) {
        self.counts().fold((0, 0), |sums, (_, reached, edges)| (sums.0 + reached, sums.1 + edges))
    }

    /// Returns the line of the summary, if a program is instrumented.
    pub fn line(&self) -> Option<String> {
        let (reached, edges) = self.totals();
        let percent = (100 * reached).checked_div(edges)?;
        let share =
            format!("Code: the runs reached {} of {} ({percent}%).", count(reached), plural(edges, "edge"));
        Some(match reached {
            0 => share,
            _ => format!("{share} The last new edge came in run {}.", count(self.last_new)),
        })
    }

    pub fn to_json(&self) -> Value {
        let (reached, edges) = self.totals();
        let module = |(name, reached, edges)| json!({ "name": name, "reached": reached, "edges": edges });
        let modules = Value::from_iter(self.counts().map(module));
        json!({ "reached": reached, "edges": edges, "last_new_in_run": self.last_new, "modules": modules })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::record::SimTime;

    fn run(edges: u64, reached: &[u32]) -> CodeCoverage {
        let reached = reached.iter().map(|edge| (*edge, SimTime(0))).collect();
        CodeCoverage::of([&Module { name: "server".into(), edges, reached }])
    }

    #[test]
    fn an_edge_counts_once_for_each_build_of_a_module() {
        let mut all = CodeCoverage::default();
        assert_eq!(all.line(), None);
        all.add(run(10, &[1, 2]), 1);
        all.add(run(30, &[1]), 2);
        all.add(run(10, &[2, 3]), 3);
        all.add(run(10, &[3]), 4);
        let stored: CodeCoverage = serde_json::from_str(&json!(all).to_string()).unwrap();
        let line = "Code: the runs reached 4 of 40 edges (10%). The last new edge came in run 3.";
        assert_eq!(stored.line().as_deref(), Some(line));
    }
}
