//! Runs the checkers on the records of a run.

use super::accounts;
use crate::scenario::Scenario;
use firedrill_checkers::linear::{self, Overall};
use firedrill_checkers::measure::{Linearizability, Measurement};
use firedrill_checkers::meter::{self, MeterOptions};
use firedrill_checkers::record::{Records, SimTime};
use firedrill_checkers::sessions;

/// Computes all measurements of a run from its records.
pub fn measure(scenario: &Scenario, records: &Records) -> Measurement {
    let mut programs = records.programs.clone().filter(|programs| !programs.problems.is_empty());
    if let Some(failed) = &mut programs {
        // Only records and capsules keep the fingerprints of the hundreds of files that a program may read.
        failed.fingerprints.shorten();
        (failed.application, failed.witnessed, failed.data) = (None, None, None);
        // The simulation itself may have caused what happened. The run therefore counts as one whose fault had no
        // effect, and reports no figures.
        return Measurement { programs, faults: 1, probes_apart: true, ..Measurement::default() };
    }
    let mut measured = meter::measure(records, &meter_options(scenario));
    // The history of a queue has no reads, so it would pass these checks whatever the system did.
    if !records.is_queue {
        measured.linearizable = match super::stoppable::check(scenario, records, linearizable) {
            Linearizability::Holds => accounts::judge(scenario, records).unwrap_or(Linearizability::Holds),
            other => other,
        };
        measured.sessions = asks_for_sessions(scenario).then(|| sessions::measure(&records.history));
    }
    super::logs::measure(scenario, records, &mut measured.extra);
    super::aftermath::measure(scenario, records, &mut measured.extra);
    super::data_size::measure(records, &mut measured);
    super::story::check(scenario, records, &mut measured);
    for crash in measured.programs.iter_mut().flat_map(|programs| &mut programs.crashes) {
        crash.is_examined = true;
        crash.provoked_by =
            super::crashes::cause(crash, &scenario.system, records).map(|fault| fault.label.clone());
    }
    measured
}

/// Returns whether an expectation names session guarantees, which are checked only then.
fn asks_for_sessions(scenario: &Scenario) -> bool {
    scenario.expect.iter().chain(&scenario.caught_by).any(|text| text.contains("sessions."))
}

/// Returns the measurement options for a scenario.
pub fn meter_options(scenario: &Scenario) -> MeterOptions {
    let voters = scenario.system.voters();
    let resolution = scenario.probe.resolution.map(|span| SimTime(span.micros()));
    MeterOptions {
        deadline: SimTime(scenario.probe.deadline.micros()),
        voters,
        resolution,
        regular_interval: resolution.map(|_| SimTime(scenario.probe.every.micros())),
        ..MeterOptions::default()
    }
}

fn linearizable(budget_steps: u64, records: &Records) -> Linearizability {
    if budget_steps == 0 {
        return Linearizability::NotChecked;
    }
    let options = linear::Options { budget_steps, threads: 1 };
    match linear::verdict_of(&records.history, &options) {
        Overall::Holds => Linearizability::Holds,
        // The detailed check runs only if the verdict needs an explanation.
        Overall::Violated | Overall::Unknown => explain(&linear::check_run(records, &options), records),
    }
}

fn explain(report: &linear::Report, records: &Records) -> Linearizability {
    let levels = || {
        let affordable = linear::levels::is_affordable(&records.history);
        affordable.then(|| Box::new(linear::levels::grade(&records.history, report)))
    };
    match report.strongest() {
        Some((key, evidence)) => Linearizability::Violated {
            key: key.key.clone(),
            why: format!("{}: {}", evidence.name, evidence.summary),
            levels: levels(),
        },
        None => {
            let s = &report.statistics;
            let why =
                format!("budget spent after {} steps, {} of {} keys undecided", s.steps, s.unknown, s.keys);
            Linearizability::Unknown { why }
        }
    }
}
