//! Runs scenarios on the backends other than the kernel. [`binary`] runs real programs in virtual time, `turmoil` runs the production
//! driver on a simulated network of bytes, and [`docker`] runs real containers.

pub mod binary;
pub mod cache;
pub mod docker;
mod fingerprints;
pub mod images;
pub mod installation;
pub mod masking;
pub(crate) mod snapshot_threads;
pub mod standalone;
mod support;
mod turmoil;

pub(crate) use support::check_support;

use firedrill_checkers::record::Records;
use firedrill_checkers::record::programs::Programs;
use firedrill_engine::backends::{Backend, FinishedRun, RunOptions};
use firedrill_engine::run::{Detail, Outcome};
use firedrill_engine::scenario::Scenario;
use firedrill_simulator::activity::{self, Activity};
use firedrill_simulator::trace::TraceHash;

/// The backend `tcp`, which only `cargo xtask` submits to `inventory`.
pub struct TcpBackend {
    /// Fails with the reason if the real servers that a scenario names cannot run it.
    pub check_servers: fn(&Scenario) -> Result<(), String>,
    pub run: fn(&Scenario, u64, &Detail) -> std::io::Result<Outcome>,
}

inventory::collect!(TcpBackend);

fn tcp() -> Option<&'static TcpBackend> {
    inventory::iter::<TcpBackend>().next()
}

pub(crate) fn run(
    backend: Backend,
    scenario: &Scenario,
    seed: u64,
    detail: &Detail,
    options: RunOptions,
) -> FinishedRun {
    const SUPPORTED: &str = "the caller asked whether it is supported";
    let outcome = match backend {
        Backend::Binary => {
            let make = || binary::run(scenario, seed, detail, options, Default::default()).run;
            return cache::run((scenario, seed, detail), options, make);
        }
        Backend::Kernel => firedrill_engine::run::run(scenario, seed, detail),
        Backend::Docker => docker::run(scenario, seed, detail),
        Backend::Turmoil => turmoil::run(scenario, seed, detail).expect(SUPPORTED),
        Backend::Tcp => (tcp().expect(SUPPORTED).run)(scenario, seed, detail)
            .unwrap_or_else(|error| not_started(error.to_string())),
    };
    FinishedRun::of(outcome)
}

/// Returns the outcome of a run whose real programs could not be started.
fn not_started(problem: String) -> Outcome {
    let programs = Programs { problems: vec![problem], ..Programs::default() };
    let records = Records { programs: Some(programs), ..Records::default() };
    Outcome { records, trace: TraceHash::default(), events: Vec::new(), starved: None }
}

/// Lists a run until the result is dropped. No run begins once runs are stopped.
pub fn list_run(scenario: &Scenario, seed: u64) -> activity::Listed {
    let name = format!("{} seed {seed}", scenario.name);
    activity::begin_run(Activity { name, duration: scenario.duration.0, ..Activity::default() })
}
