//! Reports the faults of one run as its seed resolved them, for tools that repeat the run elsewhere.

use super::{Detail, Harness, Setup};
use crate::scenario::Scenario;
use crate::scenario::faults::Plan;
use firedrill_checkers::record::{Records, SimTime};
use firedrill_simulator::world::World;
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

/// Runs one seed on the kernel, and returns its records and the faults that began, in their order. Returns `None` for a system without a model.
pub fn injected(scenario: &Scenario, seed: u64) -> Option<(Records, Vec<Injected>)> {
    let (setup, mut kernel) = scenario.system.kernel(scenario, seed, &Detail::default())?;
    Some(drive_with_plans(scenario, setup, &mut *kernel, seed))
}

/// Makes a run in any world, and also returns the faults that began.
pub fn drive_with_plans(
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
