//! Checks that this machine can simulate real programs.

use firedrill_binary::activity::{self, Activity};
use std::sync::OnceLock;

/// Checks that this machine can simulate real programs.
///
/// # Errors
/// Returns the reason as a message for the user.
pub fn check_host() -> Result<(), String> {
    static HOST: OnceLock<Result<(), String>> = OnceLock::new();
    let check = || {
        // The check starts a process, which an interrupt must wait for.
        let _listed = activity::begin(Activity::default());
        firedrill_binary::check_host().map_err(|error| error.to_string())
    };
    HOST.get_or_init(check).clone()
}
