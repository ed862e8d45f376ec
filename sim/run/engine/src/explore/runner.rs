//! Runs the variants of a scenario for every search: the explorations of this module, and the search for unknown bugs.
//!
//! A search decides which variants to run and when to stop. The runner chooses the backend's entry point, measures the run, and says
//! how to reproduce a panic, because no file has the scenario of a variant.

use crate::backends::binary::{self, DurableStep, Reuse};
use crate::backends::{Backend, activity};
use crate::campaign::spread;
use crate::run::{self, Detail, Outcome};
use crate::scenario::{Scenario, Span};
use firedrill_checkers::measure::Measurement;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// How a run of real programs uses snapshots. The other backends have none, and ignore this.
#[derive(Clone, Copy)]
pub enum SnapshotUse {
    /// The backend decides, as it does in a campaign.
    Automatic,
    /// Further runs with the same seed will follow, so the start is always kept. With `until`, the run ends at that moment.
    Shared { reuse: Reuse, until: Option<Span> },
    /// The run starts from the beginning, which shows whether it is reproducible.
    Never,
}

#[derive(Clone, Copy)]
pub struct RunRequest<'a> {
    pub scenario: &'a Scenario,
    pub seed: u64,
    pub detail: &'a Detail,
    pub snapshots: SnapshotUse,
}

pub struct MeasuredRun {
    pub outcome: Outcome,
    pub measurement: Measurement,
    /// The calls of real programs to their disks. Only runs with [`SnapshotUse::Shared`] have them.
    pub durable_steps: Vec<DurableStep>,
}

pub struct Runner {
    backend: Backend,
    programs_cpu_micros: AtomicU64,
}

impl Runner {
    pub fn new(backend: Backend) -> Runner {
        Runner { backend, programs_cpu_micros: AtomicU64::new(0) }
    }

    pub fn backend(&self) -> Backend {
        self.backend
    }

    /// The CPU time of the real programs in all runs with [`SnapshotUse::Shared`]. It is not part of this process's own.
    pub fn programs_cpu(&self) -> Duration {
        Duration::from_micros(self.programs_cpu_micros.load(Ordering::Relaxed))
    }

    /// Makes and measures one run. A signal ends real programs by unwinding, so call this within [`unless_stopped`].
    pub fn run(&self, request: RunRequest<'_>) -> MeasuredRun {
        let (outcome, durable_steps) = self.execute(request);
        let measurement = run::measure(request.scenario, &outcome.records);
        MeasuredRun { outcome, measurement, durable_steps }
    }

    /// Works as [`Runner::run`], but saves the time of the checkers.
    pub fn run_unmeasured(&self, request: RunRequest<'_>) -> Outcome {
        self.execute(request).0
    }

    fn execute(
        &self,
        RunRequest { scenario, seed, detail, snapshots }: RunRequest<'_>,
    ) -> (Outcome, Vec<DurableStep>) {
        explaining_panic(&|| scenario, seed, || match (self.backend, snapshots) {
            (Backend::Binary, SnapshotUse::Shared { reuse, until }) => {
                let (outcome, cost, steps) = binary::run_for_search(scenario, seed, detail, reuse, until);
                self.programs_cpu_micros.fetch_add(cost.programs_cpu.as_micros() as u64, Ordering::Relaxed);
                (outcome, steps)
            }
            (Backend::Binary, SnapshotUse::Never) => {
                (binary::run_from_beginning(scenario, seed, detail), Vec::new())
            }
            (backend, _) => (backend.run(scenario, seed, detail), Vec::new()),
        })
    }
}

/// Returns `None` if the search must stop before `work` begins, or if a signal ends one of its runs.
pub fn unless_stopped<T>(must_stop: bool, work: impl FnOnce() -> T) -> Option<T> {
    if must_stop {
        return None;
    }
    activity::unless_stopped(work)
}

/// Applies `work` to every item on up to `threads` threads, and returns the results in the order of the items.
pub fn in_parallel<T: Sync, R: Send>(items: &[T], threads: usize, work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    spread(items, threads.clamp(1, items.len().max(1)), work)
}

/// Prints the seed and the scenario if Firedrill itself panics in `run`, and then lets the panic continue.
pub(super) fn explaining_panic<'s, T>(
    scenario: &dyn Fn() -> &'s Scenario,
    seed: u64,
    run: impl FnOnce() -> T,
) -> T {
    catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(|panic| {
        if !activity::is_stop(&*panic) {
            eprintln!(
                "internal error; reproduce it with seed {seed} of this scenario:\n{}",
                scenario().to_json()
            );
        }
        resume_unwind(panic)
    })
}
