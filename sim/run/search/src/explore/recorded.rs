//! Keeps the runs of real programs that may become the result of a search. A search usually repeats its result to write
//! the capsule, but real programs do not start again after an interrupt.

use firedrill_checkers::record::Records;
use firedrill_engine::run::Outcome;
use firedrill_engine::scenario::Scenario;
use firedrill_simulator::trace::TraceHash;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The fields of a scenario that describe or evaluate its runs, and do not change them.
const NOT_PART_OF_A_RUN: [&str; 15] = [
    "$schema",
    "name",
    "story",
    "source",
    "affects",
    "note",
    "tags",
    "expect",
    "targets",
    "seeds",
    "min_runs",
    "inert_max",
    "linearizability_budget",
    "caught_by",
    "remedy",
];

type Key = (u64, serde_json::Value);

#[derive(Default)]
pub(super) struct Recorded(Mutex<Vec<(Key, Records, TraceHash)>>);

fn key(scenario: &Scenario, seed: u64) -> Key {
    let mut value = scenario.to_value();
    if let Some(fields) = value.as_object_mut() {
        fields.retain(|name, _| !NOT_PART_OF_A_RUN.contains(&name.as_str()));
    }
    (seed, value)
}

impl Recorded {
    fn runs(&self) -> MutexGuard<'_, Vec<(Key, Records, TraceHash)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn add(&self, scenario: &Scenario, seed: u64, outcome: &Outcome) {
        self.runs().push((key(scenario, seed), outcome.records.clone(), outcome.trace.clone()));
    }

    pub(super) fn get(&self, scenario: &Scenario, seed: u64) -> Option<Outcome> {
        let wanted = key(scenario, seed);
        let (_, records, trace) = self.runs().iter().find(|(key, ..)| *key == wanted)?.clone();
        Some(Outcome { records, trace, events: Vec::new(), starved: None })
    }

    /// Forgets all other runs, so that the memory of a long search does not grow.
    pub(super) fn keep_only(&self, wanted: &mut dyn Iterator<Item = (&Scenario, u64)>) {
        let mut runs = self.runs();
        if !runs.is_empty() {
            let wanted: Vec<Key> = wanted.map(|(scenario, seed)| key(scenario, seed)).collect();
            runs.retain(|(key, ..)| wanted.contains(key));
        }
    }
}
