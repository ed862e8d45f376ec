//! Keeps a world on one CPU. The supervisor and its guests take turns, and waking a thread on another CPU costs several times
//! as much as switching to it on this one. Guests inherit the setting.

use rustix::thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use std::sync::{Mutex, PoisonError};

/// The CPU of each world of this process.
static IN_USE: Mutex<Vec<usize>> = Mutex::new(Vec::new());

/// While this lives, the calling thread stays on one CPU. Where the host refuses that, runs are only slower.
pub(super) struct Pinned(Option<(usize, CpuSet)>);

impl Pinned {
    /// Takes the CPU with the fewest worlds, and among those the one that the host's scheduler has chosen for this thread.
    pub(super) fn here() -> Pinned {
        let Ok(allowed) = sched_getaffinity(None) else { return Pinned(None) };
        let mut in_use = IN_USE.lock().unwrap_or_else(PoisonError::into_inner);
        let current = sched_getcpu();
        let worlds_on = |cpu: usize| in_use.iter().filter(|used| **used == cpu).count();
        let cpus = (0..CpuSet::MAX_CPU).filter(|cpu| allowed.is_set(*cpu));
        let Some(cpu) = cpus.min_by_key(|cpu| (worlds_on(*cpu), *cpu != current)) else {
            return Pinned(None);
        };
        let mut only = CpuSet::new();
        only.set(cpu);
        if sched_setaffinity(None, &only).is_err() {
            return Pinned(None);
        }
        in_use.push(cpu);
        Pinned(Some((cpu, allowed)))
    }
}

impl Drop for Pinned {
    fn drop(&mut self) {
        let Some((cpu, allowed)) = self.0 else { return };
        let _ = sched_setaffinity(None, &allowed);
        let mut in_use = IN_USE.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(at) = in_use.iter().position(|used| *used == cpu) {
            in_use.swap_remove(at);
        }
    }
}

/// Moves a thread of a guest to the CPU of the calling thread.
pub(super) fn share_with(thread: nix::unistd::Pid) {
    let _ = sched_getaffinity(None)
        .and_then(|own| sched_setaffinity(rustix::process::Pid::from_raw(thread.as_raw()), &own));
}
