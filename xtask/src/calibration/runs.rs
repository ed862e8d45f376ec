//! Runs the scenario of a measured set until its figures can be compared with the measurements.

use crate::calibration::figures::{self, Run};
use crate::calibration::measured::{Set, Values, gather};
use crate::calibration::{described, fit, leases};
use firedrill_checkers::meter::{lost_writes, measure};
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::spread;
use firedrill_engine::run::{Detail, meter_options};
use firedrill_engine::scenario::{Loaded, Workload};

/// After so many runs, and after each further hundred, a set stops if its verdicts are settled.
const LOOKS: [usize; 5] = [20, 40, 70, 100, 150];

/// Runs a set's scenario, and returns its figures and the number of runs. Unless `all_seeds` is set, the runs stop when
/// further ones cannot change a verdict. The backend must support the scenario.
pub fn figures_of(
    set: &Set,
    loaded: &Loaded,
    backend: Backend,
    seeds: &[u64],
    all_seeds: bool,
    threads: usize,
) -> (Values, usize) {
    let scenario = &loaded.scenario;
    let mut scenarios = described::of_ages(loaded, &set.sentinel_ages());
    if backend == Backend::Turmoil {
        for scenario in &mut scenarios {
            // An answer takes two of its ticks: a writer that waits for each one would fall behind the measured one.
            let (Workload::Append(load) | Workload::Register(load) | Workload::Queue(load)) =
                &mut scenario.workload;
            load.pause = None;
        }
    }
    let options = meter_options(scenario);
    let of_seed = |seed: &u64| {
        let scenario = &scenarios[*seed as usize % scenarios.len()];
        // Neither the digest nor linearizability is compared.
        let outcome = backend.run(scenario, *seed, &Detail { no_digest: true, ..Detail::default() });
        let lost = lost_writes(&outcome.records, &options);
        let measurement = measure(&outcome.records, &options);
        let mut figures = Run { records: &outcome.records, lost, measurement }.figures();
        figures.extend(leases::figures(&outcome.records));
        figures
    };
    let real = set.values();
    let looks =
        LOOKS.into_iter().chain((200..).step_by(100)).take_while(|runs| !all_seeds && *runs < seeds.len());
    let mut runs = Vec::new();
    for until in looks.chain([seeds.len()]) {
        runs.extend(spread(&seeds[runs.len()..until], threads, of_seed));
        if until < seeds.len() && are_settled(&real, &gather(runs.iter().cloned()), until) {
            break;
        }
    }
    let made = runs.len();
    (gather(runs.into_iter()), made)
}

/// Whether further runs cannot change the verdict on any figure. One that a hundred runs never had is taken not to occur.
fn are_settled(real: &Values, model: &Values, runs: usize) -> bool {
    let compared = figures::names().into_iter().chain(leases::names());
    compared
        .filter_map(|name| Some((real.get(&name)?, model.get(&name))))
        .all(|(real, model)| model.map_or(runs >= 100, |model| fit::is_settled(real, model)))
}
