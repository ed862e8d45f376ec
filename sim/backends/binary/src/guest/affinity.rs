//! Keeps a world on one CPU. The supervisor and its guests take turns, and waking a thread on another CPU costs several times
//! as much as switching to it on this one. Guests inherit the setting.
//!
//! The host cannot move such a world away from a crowded CPU, and programs that one shell starts tend to begin on the same one.
//! A world that waits long for its CPU therefore tries others, until it finds one on which it need not wait.

use rustix::thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use std::sync::{Mutex, MutexGuard, PoisonError};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The CPU of each world of this process.
static IN_USE: Mutex<Vec<usize>> = Mutex::new(Vec::new());

/// While this lives, the calling thread stays on one CPU. Where the host refuses that, runs are only slower.
pub(super) struct Pinned {
    /// The CPU, and all that the thread was allowed before.
    place: Option<(usize, CpuSet)>,
    /// The nanoseconds that the thread had run, and had waited for its CPU, at the last look.
    times: (u64, u64),
}

fn in_use() -> MutexGuard<'static, Vec<usize>> {
    IN_USE.lock().unwrap_or_else(PoisonError::into_inner)
}

fn own_times() -> Option<(u64, u64)> {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").ok()?;
    let mut numbers = text.split(' ').map(|number| number.parse().ok());
    numbers.next()?.zip(numbers.next()?)
}

impl Pinned {
    /// Takes the CPU that the host's scheduler has chosen for this thread, unless another has fewer worlds.
    pub(super) fn here() -> Pinned {
        let mut pinned = Pinned { place: None, times: own_times().unwrap_or_default() };
        let current = sched_getcpu();
        if let Ok(allowed) = sched_getaffinity(None) {
            pinned.take(allowed, |cpu| u64::from(cpu != current));
        }
        pinned
    }

    /// Moves to the CPU with the lowest rank among those with the fewest other worlds.
    fn take(&mut self, allowed: CpuSet, rank: impl Fn(usize) -> u64) {
        let mut in_use = in_use();
        let mut only = CpuSet::new();
        let own = self.cpu();
        let others_on =
            |cpu: usize| in_use.iter().filter(|used| **used == cpu).count() - usize::from(own == Some(cpu));
        let cpus = (0..CpuSet::MAX_CPU).filter(|cpu| allowed.is_set(*cpu));
        let Some(cpu) = cpus.min_by_key(|cpu| (others_on(*cpu), rank(*cpu))) else { return };
        only.set(cpu);
        if sched_setaffinity(None, &only).is_ok() {
            self.leave(&mut in_use);
            in_use.push(cpu);
            self.place = Some((cpu, allowed));
        }
    }

    fn leave(&self, in_use: &mut Vec<usize>) {
        if let Some(at) = in_use.iter().position(|used| Some(*used) == self.cpu()) {
            in_use.swap_remove(at);
        }
    }

    pub(super) fn cpu(&self) -> Option<usize> {
        self.place.map(|(cpu, _)| cpu)
    }

    /// Draws a new CPU if the thread has waited for longer than it has run since the last call. Alone on its CPU, it waits only
    /// while a guest is stopping. The draw keeps worlds that are crowded together from all moving together.
    pub(super) fn move_if_crowded(&mut self) {
        let Some(((_, allowed), now)) = self.place.zip(own_times()) else { return };
        let before = std::mem::replace(&mut self.times, now);
        if now.1.saturating_sub(before.1) > now.0.saturating_sub(before.0) {
            self.take(allowed, |cpu| xxh3_64_with_seed(&cpu.to_le_bytes(), now.1));
        }
    }
}

impl Drop for Pinned {
    fn drop(&mut self) {
        if let Some((_, allowed)) = &self.place {
            _ = sched_setaffinity(None, allowed);
        }
        self.leave(&mut in_use());
    }
}

/// Moves a thread of a guest to the CPU of the calling thread.
pub(super) fn share_with(thread: nix::unistd::Pid) {
    let _ = sched_getaffinity(None)
        .and_then(|own| sched_setaffinity(rustix::process::Pid::from_raw(thread.as_raw()), &own));
}
