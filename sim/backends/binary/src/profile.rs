//! Books the host's CPU time to the programs that cause it, for the benchmark.
//!
//! The profile belongs to the whole process, because a run may continue a snapshot on another thread. No run can see it.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// The cost of the time slices of real programs.
#[derive(Debug, Default)]
pub struct Profile {
    /// The CPU time of the programs and of the supervisor's work for them.
    pub cpu: BTreeMap<Origin, Duration>,
    /// How often each program has stopped for each system call.
    pub stops: BTreeMap<(String, &'static str), u64>,
}

/// The program that has used some CPU time, and when it did.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Origin {
    pub program: String,
    /// The simulated time since the run began, rounded down to a tenth of a second. It is `None` while the servers start.
    pub time: Option<Duration>,
}

static IS_RECORDING: AtomicBool = AtomicBool::new(false);
static PROFILE: Mutex<Profile> = Mutex::new(Profile { cpu: BTreeMap::new(), stops: BTreeMap::new() });

/// Returns the result of `work`, and the profile of all runs that this process has made meanwhile.
pub fn record<T>(work: impl FnOnce() -> T) -> (T, Profile) {
    IS_RECORDING.store(true, Ordering::Relaxed);
    let result = work();
    IS_RECORDING.store(false, Ordering::Relaxed);
    (result, update(std::mem::take))
}

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
pub(crate) fn is_recording() -> bool {
    IS_RECORDING.load(Ordering::Relaxed)
}

pub(crate) fn update<T>(change: impl FnOnce(&mut Profile) -> T) -> T {
    change(&mut PROFILE.lock().unwrap_or_else(PoisonError::into_inner))
}
