//! Lets loops end that calibrate themselves against the clock.
//!
//! Such a loop times some work, and enlarges it until it takes long enough. Computing takes no virtual time, so the work would grow
//! without end. The instructions cannot be counted on every host, but the loop has a mark that can: it reads the clock again and
//! again from one depth of the stack, without a system call. The stub lets the readings of such a row take ever longer.

use super::{Linux, ThreadId};
use crate::guest::layout::{READING_NANOS, field};

/// A loop that doubles its work has made it two thousand times larger after this many readings.
const LONG_ROW: u64 = 22;
/// One loop of .NET multiplies its work by up to 200 in each turn, and cannot wait for a long row. It wants a few microseconds.
const HASTY_RUNTIME: &[u8] = b"/libcoreclr.so";
const HASTY_READING_NANOS: u64 = 5_000;

pub(super) fn is_hasty(library: &[u8]) -> bool {
    library.ends_with(HASTY_RUNTIME)
}

impl Linux {
    /// Sets the times of the readings for a new slice.
    pub(super) fn time_readings(&mut self, id: ThreadId) {
        let is_hasty = self.processes[self.threads[id].process].is_hasty;
        // Programs outside containers keep even readings, because the seeds of stored findings depend on their times.
        let has_rows = !is_hasty && self.nodes[self.threads[id].node].container.is_some();
        let page = &mut self.supervisor.page;
        page.set(field::READING, if is_hasty { HASTY_READING_NANOS } else { READING_NANOS });
        page.set(field::LONG_ROW, if has_rows { LONG_ROW } else { u64::MAX });
        page.set(field::ROW, 0);
    }
}
