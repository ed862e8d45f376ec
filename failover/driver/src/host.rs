//! Gives a real process its runtime and the clocks of its machine.

use crate::driver::Clock;
use firedrill_contract::{LocalTime, WallTime};
use std::io;
use std::pin::Pin;
use tokio::task::LocalSet;

/// Run the life of a process to its end, with whatever it spawns. Boxed, so that tokio is compiled for one future and not for
/// one a system.
///
/// # Errors
/// Returns the error of the future, or that of a runtime that cannot be built.
pub fn live(life: Pin<Box<dyn Future<Output = io::Result<()>> + '_>>) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(LocalSet::new().run_until(life))
}

/// The clocks of this machine: the monotonic one from zero on.
pub fn machine_clock() -> Clock {
    let clock = Clock::new(LocalTime(0), WallTime(wall_now()));
    // A clock runs from its first reading on: a later one would leave the wall clock behind by so long.
    clock.now();
    clock
}

#[expect(clippy::disallowed_methods, reason = "a real process shows the wall clock of its machine")]
fn wall_now() -> i64 {
    let now = std::time::SystemTime::now().duration_since(std::time::SystemTime::UNIX_EPOCH);
    now.map_or(0, |since| since.as_micros() as i64)
}
