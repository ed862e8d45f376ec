//! Measures time slices and stops while the benchmark records a [`profile`].

use super::{Linux, ThreadId};
use crate::guest::{ProcessClock, Sysno};
use crate::profile::{self, Origin};
use rustix::time::{ClockId, clock_gettime};
use std::time::Duration;

const STEP_NANOS: u64 = 100_000_000;

/// The host's clocks at the beginning of a time slice.
pub(super) struct SliceStart {
    origin: Origin,
    clock: ProcessClock,
    guest: Duration,
    ended_guests: Duration,
    supervisor: Duration,
}

fn supervisor_cpu() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

impl Linux {
    fn program_of(&self, id: ThreadId) -> String {
        String::from_utf8_lossy(&self.processes[self.threads[id].process].name).into_owned()
    }

    /// Returns `None` unless a profile is being recorded.
    pub(super) fn begin_profiling(&self, id: ThreadId) -> Option<SliceStart> {
        if !profile::is_recording() {
            return None;
        }
        let has_begun = self.origin > 0 && self.now >= self.origin;
        let time =
            has_begun.then(|| Duration::from_nanos((self.now - self.origin) / STEP_NANOS * STEP_NANOS));
        let clock = self.threads[id].tracee.process_clock();
        Some(SliceStart {
            origin: Origin { program: self.program_of(id), time },
            clock,
            guest: clock.read()?,
            ended_guests: self.usage.guest_cpu,
            supervisor: supervisor_cpu(),
        })
    }

    pub(super) fn end_profiling(&self, start: SliceStart) {
        let supervisor = supervisor_cpu() - start.supervisor;
        // The clock of a process that has ended is gone, but its whole time has been added to that of the ended guests.
        let guest_total = start.clock.read().unwrap_or(self.usage.guest_cpu - start.ended_guests);
        let used = supervisor + guest_total.saturating_sub(start.guest);
        profile::update(|profile| *profile.cpu.entry(start.origin).or_default() += used);
    }

    /// Counts a stop for a system call, unless the servers are still starting.
    pub(super) fn profile_call(&self, id: ThreadId, number: u64) {
        if profile::is_recording() && self.origin > 0 {
            let call = Sysno::new(number as usize).map_or("unknown", |call| call.name());
            profile::update(|profile| *profile.stops.entry((self.program_of(id), call)).or_default() += 1);
        }
    }
}
