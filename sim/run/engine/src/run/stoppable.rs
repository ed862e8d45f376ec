//! Lets an interrupt stop the check of a history that real programs have produced.

use crate::scenario::Scenario;
use firedrill_checkers::judge::linearizability;
use firedrill_checkers::measure::Linearizability;
use firedrill_checkers::record::{NodeIndex, Records};
use firedrill_simulator::activity::{self, Activity, Phase};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

/// A check that ends within this time after an interrupt still gives its run a result.
const CHECK_GRACE: Duration = Duration::from_millis(400);

/// Checks a history within the scenario's budget. The checker cannot be interrupted, so for real programs it gets a
/// thread of its own, which a stopped run leaves behind.
pub(super) fn check(
    scenario: &Scenario,
    records: &Records,
    survivors: Vec<Option<NodeIndex>>,
) -> Linearizability {
    let budget = scenario.linearizability_budget;
    if records.programs.is_none() || budget == 0 {
        return linearizability(records, &survivors, budget);
    }
    let _listed = activity::begin(Activity {
        name: scenario.name.clone(),
        phase: Phase::Checking,
        ..Activity::default()
    });
    let (sender, result) = channel();
    let records = records.clone();
    let thread = std::thread::spawn(move || drop(sender.send(linearizability(&records, &survivors, budget))));
    loop {
        let was_stopped = activity::is_stopped();
        match result.recv_timeout(CHECK_GRACE) {
            Ok(verdict) => return verdict,
            Err(RecvTimeoutError::Timeout) if was_stopped => activity::leave_if_stopped(),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => {
                std::panic::resume_unwind(thread.join().expect_err("only a panic sends no verdict"))
            }
        }
    }
}
