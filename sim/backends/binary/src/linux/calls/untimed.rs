//! Serves the calls that only change the caller's private memory or registers. No other thread or machine can wait for them, so they
//! take no virtual time, do not end a time slice, and are no events of the run. An edge of instrumented code is treated alike.

use super::{Call, Halt};
use crate::guest::Stop;
use crate::guest::Sysno;
use crate::guest::layout::field;
use crate::guest::voidstar::CALL_EDGE;
use crate::linux::{Linux, ThreadId};
use linux_raw_sys::general::{MAP_ANONYMOUS, MAP_SHARED, PROT_WRITE};
use std::io;

/// After this many at one moment, the next one counts as an ordinary call, so that time passes in a loop of them.
const IN_A_ROW: u32 = 1_000;

fn is_untimed(number: u64, [_, _, protection, flags, ..]: [u64; 6]) -> bool {
    match Sysno::new(number as usize) {
        Some(Sysno::munmap | Sysno::madvise | Sysno::sigaltstack | Sysno::arch_prctl) => true,
        Some(Sysno::mprotect) => protection as u32 & PROT_WRITE == 0,
        Some(Sysno::mmap) => flags as u32 & (MAP_ANONYMOUS | MAP_SHARED) == MAP_ANONYMOUS,
        _ => false,
    }
}

impl Linux {
    /// Runs a thread to the next stop that the scheduler must know. The offers of the fast path stay valid meanwhile.
    pub(in crate::linux) fn run_past_untimed_calls(&mut self, id: ThreadId) -> io::Result<Stop> {
        let mut moment = 0;
        let mut count = 0;
        loop {
            let stop = self.next_stop(id)?;
            let now = self.supervisor.page.get(field::NOW);
            count = if std::mem::replace(&mut moment, now) == now { count + 1 } else { 1 };
            match stop {
                Stop::Call { number, arguments } if is_untimed(number, arguments) && count <= IN_A_ROW => {
                    let mut call = Call::new(&self.threads[id], id, number, arguments);
                    if self.awaits_memory_kill(&call)? {
                        return Ok(stop);
                    }
                    let result = match self.handle(&mut call) {
                        Ok(value) => value,
                        Err(Halt::Errno(errno)) => -i64::from(errno.raw_os_error()) as u64,
                        Err(Halt::Host(error)) => return Err(error),
                        Err(_) => unreachable!("these calls have all their options, and never wait"),
                    };
                    self.threads[id].tracee.set_result(result);
                }
                Stop::Call { number: CALL_EDGE, arguments: [edge, ..] }
                    if self.is_call_of_library(self.threads[id].node, CALL_EDGE) =>
                {
                    self.reach_edge(edge);
                    self.threads[id].tracee.set_result(0);
                }
                Stop::Fault(fault) => {
                    if let Some(stop) = self.follow_generated_code(id, fault)? {
                        return Ok(stop);
                    }
                }
                _ => return Ok(stop),
            }
        }
    }
}
