//! Executes one run. A scenario and a seed produce records, and the checkers turn the records into a measurement.

mod accounts;
mod alarms;
mod backups;
pub(crate) mod crashes;
mod harness;
mod judge;
pub(crate) mod logs;
pub(crate) mod properties;
pub(crate) mod steady_state;
mod stoppable;
pub(crate) mod time;

pub(crate) use harness::drive_with_plans;
pub(crate) use harness::end_at;
pub use harness::{
    Branch, Continuation, Detail, Injected, Outcome, Setup, beginning, drive, injected, kernel_settings, run,
    run_alike,
};
pub(crate) use harness::{drive_to_first_fault, rng_for_targets};
pub(crate) use judge::implied_expectations;
pub use judge::{measure, meter_options};

/// The ids of the harness's random streams. Worlds and clients have their own ids.
mod purpose {
    /// The stream for the times and targets of faults.
    pub(super) const FAULTS: u16 = 16;
}
