//! Counts the runs of an exploration, and remembers what its report needs of them. The `runner` makes the runs.

use super::recorded::Recorded;
use super::runner::{self, MeasuredRun, RunRequest, Runner};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::record::Records;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::Interrupt;
use firedrill_engine::run::{self, Continuation, Detail, Outcome};
use firedrill_engine::scenario::Scenario;
use std::cell::Cell;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// Where explorations make their runs.
pub struct ScenarioLab<'a> {
    pub threads: usize,
    /// Set when the user wants an end: no further run begins.
    pub interrupt: &'a Interrupt,
    /// Is told the number of runs so far.
    pub progress: &'a (dyn Fn(u64) + Sync),
    made: AtomicU64,
    runner: Runner,
    /// Why the real programs of some run did not work.
    problem: OnceLock<String>,
    pub(super) recorded: Recorded,
}

/// A run and what was measured in it.
pub struct Ran {
    pub records: Records,
    pub measurement: Measurement,
}

impl<'a> ScenarioLab<'a> {
    pub fn new(threads: usize, interrupt: &'a Interrupt, progress: &'a (dyn Fn(u64) + Sync)) -> Self {
        ScenarioLab {
            threads,
            interrupt,
            progress,
            made: AtomicU64::new(0),
            runner: Runner::new(Backend::Kernel),
            problem: OnceLock::new(),
            recorded: Recorded::default(),
        }
    }

    /// The same on another backend whose seeds repeat their runs.
    #[must_use]
    pub fn on(self, backend: Backend) -> Self {
        ScenarioLab { runner: Runner::new(backend), ..self }
    }

    pub fn backend(&self) -> Backend {
        self.runner.backend()
    }

    /// Why the real programs did not work in one of the runs, which then showed nothing.
    pub fn problem(&self) -> Option<&str> {
        self.problem.get().map(String::as_str)
    }

    /// How many runs were made.
    pub fn runs(&self) -> u64 {
        self.made.load(Ordering::Relaxed)
    }

    pub fn is_interrupted(&self) -> bool {
        self.interrupt.load(Ordering::Relaxed)
    }

    /// Makes one run, or returns `None` after an interrupt.
    pub fn run(&self, scenario: &Scenario, seed: u64, detail: &Detail) -> Option<Ran> {
        let detail = Detail { no_digest: true, ..detail.clone() };
        runner::unless_stopped(self.is_interrupted(), || {
            self.count(self.run_uncounted(scenario, seed, &detail))
        })
    }

    /// Unwinds if a signal ends the real programs of the run.
    pub(super) fn run_uncounted(&self, scenario: &Scenario, seed: u64, detail: &Detail) -> Ran {
        let request = RunRequest { scenario, seed, detail, options: Default::default() };
        let MeasuredRun { outcome, measurement, .. } = self.runner.run(request);
        if self.backend() == Backend::Binary && detail.branch.is_none() {
            self.recorded.add(scenario, seed, &outcome);
        }
        Ran { records: outcome.records, measurement }
    }

    /// A run of real programs as the search made it. An interrupted search has no time to repeat its result.
    pub fn recorded(&self, scenario: &Scenario, seed: u64) -> Option<Outcome> {
        self.recorded.get(scenario, seed)
    }

    /// Runs that are the same up to a moment, which are made once until then ([`run::run_alike`]); fewer after an interrupt.
    pub fn together<T>(&self, ways: &[Continuation<'_>], seed: u64, judge: impl Fn(Ran) -> T) -> Vec<T> {
        let mut judged = Vec::new();
        if self.is_interrupted() {
            return judged;
        }
        if self.backend() != Backend::Kernel {
            // The backend of real programs finds the common part of runs by itself.
            let run = |way: &Continuation<'_>| {
                self.run(way.scenario, seed, &Detail { branch: way.branch, ..Detail::default() })
            };
            return ways.iter().map_while(run).map(judge).collect();
        }
        let done = Cell::new(0);
        let mut each = |outcome: Outcome| {
            let measurement = run::measure(ways[done.get()].scenario, &outcome.records);
            judged.push(judge(self.count(Ran { records: outcome.records, measurement })));
            done.set(done.get() + 1);
            !self.is_interrupted()
        };
        runner::explaining_panic(&|| ways[done.get()].scenario, seed, || {
            run::run_alike(ways, seed, &Detail { no_digest: true, ..Detail::default() }, &mut each);
        });
        judged
    }

    fn count(&self, ran: Ran) -> Ran {
        if let Some(problem) = ran.measurement.problems().first() {
            self.problem.get_or_init(|| problem.clone());
        }
        (self.progress)(self.made.fetch_add(1, Ordering::Relaxed) + 1);
        ran
    }

    /// Applies `work` to every item on the lab's threads, and returns the results in the order of the items.
    pub fn each<T: Sync, R: Send>(&self, items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
        runner::in_parallel(items, self.threads, work)
    }
}
