//! Checks that this machine can simulate real programs.

use crate::error::HostError;
use firedrill_simulator::activity::{self, Activity};
use std::sync::OnceLock;

/// Checks that this machine can simulate real programs.
///
/// # Errors
/// Returns the reason as a message for the user.
pub fn check_host() -> Result<(), HostError> {
    static HOST: OnceLock<Result<(), firedrill_binary::Error>> = OnceLock::new();
    let check = || {
        // The check starts a process, which an interrupt must wait for.
        let _listed = activity::begin(Activity::default());
        firedrill_binary::check_host()
    };
    HOST.get_or_init(check).as_ref().copied().map_err(HostError)
}
