//! Finds the entries of the account by the verdict rule. The manual's page `verdicts.md` defines them, and `tests/rule/naive` implements that page
//! a second time. A change here therefore begins on that page.

pub(super) mod client;
pub(super) mod left_out;
mod long_faults;
pub(super) mod loss;
mod new_connections;
pub(super) mod outage;
pub(super) mod split_brain;
mod terms;
mod workload;

use super::data::final_state::Survival;
use super::index::{Run, acknowledged_write};
use crate::record::{Action, Failure, Operation, Outcome, Returned};

#[inline]
fn is_acknowledged(write: &Operation) -> bool {
    acknowledged_write(write) && write.completed.is_some()
}

/// Whether the write with this index was acknowledged, and is not known to be lost.
#[inline]
fn survives(run: &Run, index: usize, write: &Operation) -> bool {
    is_acknowledged(write) && run.survival[index] != Survival::Vanished
}

/// A compare-and-set that found another value was served. Real clients report that as a rejection.
#[inline]
fn is_mismatch(write: &Operation) -> bool {
    matches!(write.action, Action::Cas { .. })
        && matches!(write.outcome, Outcome::Ok(Returned::Mismatch(_)) | Outcome::Fail(Failure::Rejected))
}
