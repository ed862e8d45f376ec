//! Compares a run with its twin, which is the run of the same seed without the faults.

use super::Job;
use crate::backends::Backend;
use crate::run;
use crate::scenario::Scenario;
use firedrill_checkers::meter::measure;
use firedrill_checkers::meter::twin::{self, TwinComparison};
use firedrill_checkers::record::Records;
use firedrill_checkers::stats::{Distribution, Sample};
use firedrill_reports::result::TwinSummary;

/// Runs a seed with and without the scenario's faults and compares the two.
fn compare_with_twin(backend: Backend, scenario: &Scenario, seed: u64) -> TwinComparison {
    let run = backend.run(scenario, seed, &run::Detail::default()).records;
    twin::compare(&run, &without_faults(backend, scenario, seed), &run::meter_options(scenario))
}

/// Runs a seed on the kernel without the scenario's faults, and describes what goes wrong anyway.
pub fn unprovoked(scenario: &Scenario, seed: u64) -> Vec<String> {
    unprovoked_on(Backend::Kernel, scenario, seed)
}

/// Runs a seed on the given backend without the scenario's faults, and describes what goes wrong anyway.
pub fn unprovoked_on(backend: Backend, scenario: &Scenario, seed: u64) -> Vec<String> {
    let measured = measure(&without_faults(backend, scenario, seed), &run::meter_options(scenario));
    if measured.problems().is_empty() { twin::unprovoked(&measured) } else { measured.problems().to_vec() }
}

fn without_faults(backend: Backend, scenario: &Scenario, seed: u64) -> Records {
    let calm = Scenario { faults: Vec::new(), ..scenario.clone() };
    backend.run(&calm, seed, &run::Detail::default()).records
}

/// Compares the first `runs` seeds of a job with their twins. A job on the backend `binary` runs there, and any other
/// job runs on the kernel.
pub fn twins(job: &Job, runs: usize) -> TwinSummary {
    let mut summary = TwinSummary::default();
    let mut recoveries = Vec::new();
    let backend = if job.backend == Backend::Binary { Backend::Binary } else { Backend::Kernel };
    for seed in job.seeds.iter().take(runs) {
        let pair = compare_with_twin(backend, &job.loaded.scenario, *seed);
        summary.runs += 1;
        summary.probes_excused += pair.probes_excused;
        summary.write_p50_ms = summary.write_p50_ms.into_iter().chain(pair.write_p50_ms).reduce(f64::max);
        summary.unprovoked.extend(pair.unprovoked.iter().map(|what| format!("seed {seed}: {what}")));
        recoveries.extend(pair.rto.first.map(|span| Sample { value: span.ms, censored: span.censored }));
    }
    let recoveries: Distribution = recoveries.into_iter().collect();
    summary.rto_p50_ms = recoveries.quantile(500).filter(|p50| !p50.censored).map(|p50| p50.value);
    summary
}
