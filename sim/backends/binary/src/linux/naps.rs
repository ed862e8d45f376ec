//! Lets a thread sleep without leaving its time slice, if nothing else would happen meanwhile. Go's monitor thread sleeps for
//! 20 microseconds again and again while another thread waits for the disk.
//!
//! A thread may take such naps from the end of a `nanosleep` until it makes any other call. The stub follows the same rule, so
//! that the fast path changes no run.

use super::calls::Call;
use super::{Linux, SECOND, ThreadId};
use crate::guest::Sysno;
use crate::guest::layout::{TIMER_SLACK, field};
use std::time::Duration;

/// The work that a wake-up causes in the background, such as the search for changed pages, must not be put off for long.
const NAPS_FOR: u64 = SECOND / 10;

impl Linux {
    /// Decides about naps at the beginning of a slice. The world wants to act at `until`.
    pub(super) fn allow_naps(&mut self, id: ThreadId, until: Option<u64>) {
        let thread = &self.threads[id];
        let mut end = 0;
        let has_slept = thread.call.as_ref().is_some_and(|call| call.number == Sysno::nanosleep.id() as u64);
        let is_alone = self.runnable.is_empty() && self.events.is_empty();
        if has_slept && is_alone && self.late_wakes.is_none() && self.machine_of(thread.node).has_true_clock()
        {
            end = self.next_event().into_iter().chain(until).fold(self.now + NAPS_FOR, u64::min);
            let slack = self.draw_slack();
            self.supervisor.page.set(field::NAP_SLACK, slack);
        }
        self.supervisor.page.set(field::NAPS_UNTIL, end);
    }

    /// Completes a new call if it is a nap. Any other call ends the naps.
    pub(super) fn takes_nap(&mut self, call: &Call) -> bool {
        let end = self.supervisor.page.get(field::NAPS_UNTIL);
        let is_candidate = end > 0 && call.number == Sysno::nanosleep.id() as u64;
        let span = is_candidate.then(|| self.span_of_sleep(call, call.arguments[0]).ok()).flatten();
        let Some(span) = span.filter(|span| *span < SECOND && self.now + span + TIMER_SLACK < end) else {
            self.supervisor.page.set(field::NAPS_UNTIL, 0);
            return false;
        };
        let slept = span + self.supervisor.page.get(field::NAP_SLACK).min(SECOND);
        self.set_now(self.now + slept);
        self.book_nap(call.thread, Duration::from_nanos(slept));
        self.trace_call(call, 0);
        self.threads[call.thread].tracee.set_result(0);
        true
    }

    /// Keeps a nap that has just ended out of the thread's CPU time.
    pub(super) fn book_nap(&mut self, id: ThreadId, slept: Duration) {
        let now = self.true_time();
        self.schedule.slice_began = now.min(self.schedule.slice_began + slept);
        let cpu = &mut self.threads[id].cpu;
        cpu.begin_wait();
        cpu.begin_running(now);
    }
}
