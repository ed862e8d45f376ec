//! Gives an interrupted search its result. Real programs do not start again after an interrupt, so the result comes from
//! the runs that the search has recorded.

use crate::console::signals::StopRequest;
use crate::console::stdout;
use crate::exit::{Exit, Failure};
use crate::failing_run::{self, Replayed};
use firedrill_engine::campaign::{Capsule, Job, line_from};
use firedrill_engine::run::Outcome;
use firedrill_engine::scenario::{Loaded, Scenario};
use firedrill_search::explore::ScenarioLab;
use firedrill_simulator::activity;

/// Repeats a run of the search with all that its capsule needs, or takes the recorded run if that is stopped.
pub fn replayed(lab: &ScenarioLab<'_>, scenario: &Scenario, seed: u64) -> Replayed {
    activity::unless_stopped(|| failing_run::replayed(lab.backend(), scenario, seed)).unwrap_or_else(|| {
        let outcome = outcome(lab, scenario, seed);
        let loaded = Loaded { scenario: scenario.clone(), path: String::new(), text: String::new() };
        let job = Job { loaded, seeds: vec![seed], own_seeds: true, backend: lab.backend() };
        let measurement = firedrill_engine::run::measure(scenario, &outcome.records);
        let line = line_from(&job, seed, &outcome, measurement.clone());
        let capsule = Capsule::of(scenario, seed, &outcome, &line).to_json();
        Replayed { records: outcome.records, measurement, capsule }
    })
}

/// A run that the search has made. It is repeated only if it was not recorded.
pub fn outcome(lab: &ScenarioLab<'_>, scenario: &Scenario, seed: u64) -> Outcome {
    lab.recorded(scenario, seed).unwrap_or_else(|| lab.backend().run(scenario, seed, &Default::default()))
}

/// Makes a search, which may be interrupted before it has a run to begin with.
pub fn search(
    asked: &StopRequest,
    has_json: bool,
    search: impl FnOnce() -> Result<Exit, Failure>,
) -> Result<Exit, Failure> {
    let interrupted = || Err(Failure::Usage("interrupted".to_owned()));
    let result = activity::unless_stopped(search).unwrap_or_else(interrupted);
    if matches!(result, Err(Failure::Usage(_))) && asked.exit().is_some() {
        without_result(has_json, "the search was interrupted before it had a result");
    }
    failing_run::unless_interrupted(asked, result)
}

/// Says why an interrupted command has no result. A script that expects a JSON document still gets one.
pub fn without_result(has_json: bool, why: &str) {
    eprintln!("{why}");
    if has_json {
        stdout::data("{\n  \"partial\": true\n}\n");
    }
}
