//! Ends a run at its first fault, to learn the roles and the machines that its start has given the members.

use super::{Harness, Setup};
use crate::run::purpose;
use crate::scenario::{At, Scenario};
use firedrill_checkers::record::Records;
use firedrill_contract::{Random, stream};
use firedrill_simulator::view::View;
use firedrill_simulator::world::World;
use rand_chacha::ChaCha8Rng;

/// Makes a run until its first fault, and returns the view from which that fault has chosen its targets. The view is
/// `None` if no fault began.
pub fn drive_to_first_fault(
    scenario: &Scenario,
    setup: Setup<'_>,
    world: &mut dyn World,
    seed: u64,
) -> (Records, Option<View>) {
    let mut harness = Harness::new(scenario, setup, seed);
    harness.prepare(world);
    let mut view = None;
    while let Some(happening) = harness.clients.serve(world, &harness.view) {
        harness.handle(happening, world);
        if view.is_none() && !harness.injections.is_empty() {
            view = Some(harness.view.clone());
            harness.clients.end_run();
        }
    }
    (harness.into_records(world), view)
}

/// Returns the random stream from which a run draws the targets of its faults, after it has drawn their times.
pub fn rng_for_targets(scenario: &Scenario, seed: u64) -> ChaCha8Rng {
    let mut rng = stream(seed, purpose::FAULTS, 0, 0);
    for fault in &scenario.faults {
        if let At::Range(from, to) = fault.at() {
            rng.between(from.micros(), to.micros());
        }
    }
    rng
}
