//! Reports the faults of one run as its seed resolved them, for tools that repeat the run elsewhere.

use super::{Detail, Harness, Setup, kernel_settings};
use crate::scenario::faults::Plan;
use crate::scenario::{Scenario, layout_of};
use firedrill_checkers::record::{Records, SimTime};
use firedrill_simulator::layout::SIMULATED;
use firedrill_simulator::world::World;
use firedrill_systems::{SystemUnderTest, Visit};
use std::cell::RefCell;

/// The plans of a run so far, each with the index of its fault in the scenario.
pub(super) type Plans = RefCell<Vec<(usize, Plan)>>;

/// One occurrence of a fault.
#[derive(Clone, Debug)]
pub struct Injected {
    /// The index of the fault in the scenario.
    pub fault: usize,
    pub began: SimTime,
    /// When the fault healed, or the end of the run if it never did.
    pub until: SimTime,
    /// The targets and actions of the fault.
    pub plan: Plan,
}

/// Runs one seed on the kernel, and returns its records and the faults that began, in their order. Returns `None` for the system `own`.
pub fn injected(scenario: &Scenario, seed: u64) -> Option<(Records, Vec<Injected>)> {
    struct Run<'a> {
        scenario: &'a Scenario,
        seed: u64,
    }
    impl Visit for Run<'_> {
        type Out = (Records, Vec<Injected>);
        fn visit<T: SystemUnderTest>(self, system: &T) -> Self::Out {
            let Run { scenario, seed } = self;
            let layout = layout_of(scenario, system, SIMULATED);
            let setup = Setup::new(scenario, system, &layout);
            let settings = kernel_settings(scenario, &layout, seed, &Detail::default());
            drive_with_plans(scenario, setup, &mut *(T::worlds().kernel)(layout, settings), seed)
        }
    }
    scenario.system.accept(Run { scenario, seed })
}

/// Makes a run in any world, and also returns the faults that began.
pub(crate) fn drive_with_plans(
    scenario: &Scenario,
    setup: Setup<'_>,
    world: &mut dyn World,
    seed: u64,
) -> (Records, Vec<Injected>) {
    let plans = Plans::default();
    let mut harness = Harness { plans: Some(&plans), ..Harness::new(scenario, setup, seed) };
    harness.prepare(world);
    let records = harness.run_to_end(world);
    // The journal has the same order, and ends with the faults that never began.
    let mut injected = Vec::new();
    for ((fault, plan), record) in plans.take().into_iter().zip(&records.journal.faults) {
        let until = record.healed.map_or(records.end, |healed| healed.at);
        injected.push(Injected { fault, began: record.began.at, until, plan });
    }
    (records, injected)
}
