//! Answers what servers keep asking about their own process: whether a child has exited, and how much CPU time it has used.

use super::answers::NONE;
use crate::guest::layout::field;
use crate::linux::true_time::nanos_of;
use crate::linux::{Linux, ThreadId};

impl Linux {
    pub(super) fn offer_statistics(&mut self, id: ThreadId) {
        let thread = &self.threads[id];
        let habits = &thread.fast_path.habits;
        let is_childless = habits.polls_children && self.children_of(thread.process).is_empty();
        let page = &mut self.supervisor.page;
        page.set(field::CHILDLESS, is_childless.into());
        // A nap takes time that is no CPU time.
        if !habits.reads_usage || page.get(field::NAPS_UNTIL) != 0 {
            return page.set(field::CPU_ORIGINS, NONE);
        }
        let origin = |used| self.schedule.slice_began.0.wrapping_sub(nanos_of(used));
        page.set(field::CPU_ORIGINS, origin(self.processes[thread.process].cpu_time));
        page.set(field::CPU_ORIGINS + 8, origin(thread.cpu.total));
    }
}
