//! Executes the runs of a search on all cores, and counts them.

use super::recorded::Recorded;
use crate::backends::{Backend, activity};
use crate::campaign::{Interrupt, spread};
use crate::run::{self, Detail, Outcome, Way};
use crate::scenario::Scenario;
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::record::Records;
use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// Where explorations make their runs.
pub struct Lab<'a> {
    pub threads: usize,
    /// Set when the user wants an end: no further run begins.
    pub interrupt: &'a Interrupt,
    /// Is told the number of runs so far.
    pub progress: &'a (dyn Fn(u64) + Sync),
    made: AtomicU64,
    backend: Backend,
    /// Why the real programs of some run did not work.
    problem: OnceLock<String>,
    pub(super) recorded: Recorded,
}

/// A run and what was measured in it.
pub struct Ran {
    pub records: Records,
    pub measurement: Measurement,
}

impl<'a> Lab<'a> {
    pub fn new(threads: usize, interrupt: &'a Interrupt, progress: &'a (dyn Fn(u64) + Sync)) -> Self {
        Lab {
            threads,
            interrupt,
            progress,
            made: AtomicU64::new(0),
            backend: Backend::Kernel,
            problem: OnceLock::new(),
            recorded: Recorded::default(),
        }
    }

    /// The same on another backend whose seeds repeat their runs.
    #[must_use]
    pub fn on(self, backend: Backend) -> Self {
        Lab { backend, ..self }
    }

    pub fn backend(&self) -> Backend {
        self.backend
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

    /// One run; `None` after an interrupt.
    pub fn run(&self, scenario: &Scenario, seed: u64, detail: &Detail) -> Option<Ran> {
        if self.is_interrupted() {
            return None;
        }
        let detail = Detail { no_digest: true, ..detail.clone() };
        activity::unless_stopped(|| self.measured(scenario, self.records(scenario, seed, &detail)))
    }

    /// Makes a run that is not counted. It unwinds if its real programs are stopped.
    pub(super) fn records(&self, scenario: &Scenario, seed: u64, detail: &Detail) -> Records {
        let outcome = or_say_which(&|| scenario, seed, || self.backend.run(scenario, seed, detail));
        if self.backend == Backend::Binary && detail.branch.is_none() {
            self.recorded.add(scenario, seed, &outcome);
        }
        outcome.records
    }

    /// A run of real programs as the search made it. An interrupted search has no time to repeat its result.
    pub fn recorded(&self, scenario: &Scenario, seed: u64) -> Option<Outcome> {
        self.recorded.get(scenario, seed)
    }

    /// Runs that are the same up to a moment, which are made once until then ([`run::run_alike`]); fewer after an interrupt.
    pub fn together<T>(&self, ways: &[Way<'_>], seed: u64, judge: impl Fn(Ran) -> T) -> Vec<T> {
        let mut judged = Vec::new();
        if self.is_interrupted() {
            return judged;
        }
        if self.backend != Backend::Kernel {
            // The backend of real programs finds the common part of runs by itself.
            let run = |way: &Way<'_>| {
                self.run(way.scenario, seed, &Detail { branch: way.branch, ..Detail::default() })
            };
            return ways.iter().map_while(run).map(judge).collect();
        }
        let done = Cell::new(0);
        let mut each = |outcome: Outcome| {
            judged.push(judge(self.measured(ways[done.get()].scenario, outcome.records)));
            done.set(done.get() + 1);
            !self.is_interrupted()
        };
        or_say_which(&|| ways[done.get()].scenario, seed, || {
            run::run_alike(ways, seed, &Detail { no_digest: true, ..Detail::default() }, &mut each);
        });
        judged
    }

    fn measured(&self, scenario: &Scenario, records: Records) -> Ran {
        let measurement = run::measure(scenario, &records);
        measurement.problems().first().inspect(|problem| _ = self.problem.set((*problem).clone()));
        (self.progress)(self.made.fetch_add(1, Ordering::Relaxed) + 1);
        Ran { records, measurement }
    }

    /// What `work` makes of every item, in their order.
    pub fn each<T: Sync, R: Send>(&self, items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
        spread(items, self.threads.clamp(1, items.len().max(1)), work)
    }
}

/// Should the program itself fail in a run, it says how to see that again: no file has this scenario.
fn or_say_which<'s, T>(scenario: &dyn Fn() -> &'s Scenario, seed: u64, run: impl FnOnce() -> T) -> T {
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
