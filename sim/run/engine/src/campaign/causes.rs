//! Finds the clues of a run, and chooses the run whose clues state why a scenario did not pass.

use crate::scenario::Scenario;
use crate::scenario::faults::Fault;
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::record::Records;
use firedrill_reports::result::cause::{Cause, Clue, Symptom};
use firedrill_reports::result::{ExpectationResult, Judgement, RunLine, ScenarioSummary, Seed};
use std::collections::BTreeMap;

/// The targets that stand for several nodes.
const GROUPS: [&str; 8] =
    ["data", "arbiters", "replicas", "primaries", "minority", "majority", "everybody", "same"];

/// Returns the clues of a run. Those of real programs need records with notes.
pub(super) fn clues(scenario: &Scenario, records: &Records, measurement: &Measurement) -> Vec<Clue> {
    let mut known = match records.programs {
        Some(_) => scenario.system.knowledge(),
        None => Default::default(),
    };
    let is_single = |target: &str| {
        let (word, number) = target.split_once(':').unwrap_or((target, "0"));
        !target.contains('+') && !GROUPS.contains(&word) && number.parse::<u16>().is_ok()
    };
    known.strikes_single_machines = scenario
        .faults
        .iter()
        .all(|fault| !matches!(fault, Fault::HostCrash(crash) if !is_single(&crash.target)));
    firedrill_reports::clues::clues(records, measurement, &known)
}

/// Returns the reason why a run broke an expectation.
pub fn cause_of(
    scenario: &Scenario,
    seed: u64,
    records: &Records,
    measurement: &Measurement,
    expectation: &str,
) -> Cause {
    Cause::of(Seed(seed), &clues(scenario, records, measurement), Symptom::of(expectation).as_slice())
}

/// Keeps the clues of the worst run for each expectation, and of the first run that did not recover.
#[derive(Default)]
pub(super) struct Causes {
    /// The keys are the texts of the expectations.
    worst: BTreeMap<String, Run>,
    stuck: Option<Run>,
}

struct Run {
    seed: Seed,
    clues: Vec<Clue>,
    symptoms: Vec<Symptom>,
}

impl Run {
    fn of(line: &RunLine) -> Run {
        let broken = line.failures.iter().filter_map(|text| Symptom::of(text));
        let symptoms = broken.chain(line.measurement.stuck.then_some(Symptom::Outage)).collect();
        Run { seed: line.seed, clues: line.clues.clone(), symptoms }
    }
}

impl Causes {
    pub fn add(&mut self, line: &RunLine) {
        if self.stuck.is_none() && line.measurement.stuck && !line.inert {
            self.stuck = Some(Run::of(line));
        }
    }

    pub fn add_worst(&mut self, expectation: &str, line: &RunLine) {
        self.worst.insert(expectation.to_owned(), Run::of(line));
    }

    /// Explains the first broken expectation by its worst run, and adds what the other broken ones show. Without a
    /// broken expectation, it explains the first run that did not recover. Returns `None` if no run failed, or if the
    /// first broken expectation asks for damage that did not show.
    pub fn of(self, summary: &ScenarioSummary) -> Option<Cause> {
        let mut broken = summary.expectations.iter().filter(|result| result.verdict == Judgement::Broken);
        let Some(first) = broken.next() else { return self.of_missing_recovery(summary) };
        if expects_damage(first) {
            return None;
        }
        let run = self.worst.get(&first.expect.text)?;
        let symptoms = [first.expect.symptom().as_slice(), &run.symptoms].concat();
        let mut cause = Cause::of(run.seed, &run.clues, &symptoms);
        for other in broken {
            if !expects_damage(other)
                && let Some(symptom) = other.expect.symptom()
                && let Some(run) = self.worst.get(&other.expect.text)
            {
                cause.add(symptom, run.seed, &run.clues);
            }
        }
        Some(cause)
    }

    fn of_missing_recovery(self, summary: &ScenarioSummary) -> Option<Cause> {
        let is_allowed = summary.expectations.iter().any(|result| result.expect.metric() == "stuck");
        if is_allowed {
            return None;
        }
        let run = self.stuck?;
        Some(Cause::of(run.seed, &run.clues, &run.symptoms))
    }
}

/// Such an expectation is broken if the damage did not show, and nothing in a run explains that.
fn expects_damage(result: &ExpectationResult) -> bool {
    firedrill_reports::damage::required([&result.expect]).is_some()
}
