//! Serves the calls that only change the caller's private memory or registers. No other thread or machine can wait for them, so they
//! take no virtual time, do not end a time slice, and are no events of the run.

use super::{Call, Halt, Reply};
use crate::guest::layout::{USER_END, field};
use crate::guest::{SAVED_COMPONENTS, Stop};
use crate::linux::{Linux, ThreadId};
use linux_raw_sys::general::{MAP_ANONYMOUS, MAP_SHARED, PROT_WRITE};
use rustix::io::Errno;
use std::io;
use syscalls::Sysno;

/// After this many at one moment, the next one counts as an ordinary call, so that time passes in a loop of them.
const IN_A_ROW: u32 = 1_000;

const ARCH_SET_GS: u32 = 0x1001;
const ARCH_SET_FS: u32 = 0x1002;
const ARCH_GET_FS: u32 = 0x1003;
const ARCH_GET_GS: u32 = 0x1004;
const ARCH_GET_CPUID: u32 = 0x1011;
const ARCH_SET_CPUID: u32 = 0x1012;
const ARCH_GET_XCOMP_SUPP: u32 = 0x1021;
const ARCH_GET_XCOMP_PERM: u32 = 0x1022;
const ARCH_REQ_XCOMP_PERM: u32 = 0x1023;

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
        let (mut moment, mut count) = (0, 0);
        loop {
            let stop = self.run_real_thread(id)?;
            let now = self.supervisor.page.get(field::NOW);
            count = if std::mem::replace(&mut moment, now) == now { count + 1 } else { 1 };
            match stop {
                Stop::Call { number, arguments } if is_untimed(number, arguments) && count <= IN_A_ROW => {
                    let result = match self.handle(&mut Call::new(&self.threads[id], id, number, arguments)) {
                        Ok(value) => value,
                        Err(Halt::Errno(errno)) => -i64::from(errno.raw_os_error()) as u64,
                        Err(Halt::Host(error)) => return Err(error),
                        Err(_) => unreachable!("these calls have all their options, and never wait"),
                    };
                    self.threads[id].tracee.set_result(result);
                }
                Stop::Fault(fault) => {
                    if let Some(stop) = self.follow_generated_code(id, fault)? {
                        return Ok(stop);
                    }
                }
                _ => return Ok(stop),
            }
            self.usage.stops += 1;
        }
    }

    pub(super) fn arch_prctl(&mut self, call: &Call, option: u32, value: u64) -> Reply {
        let registers = self.threads[call.thread].tracee.registers();
        let answer = |word: u64| call.memory.write(value, &word.to_le_bytes());
        match option {
            ARCH_SET_FS | ARCH_SET_GS if value >= USER_END => return Err(Errno::PERM.into()),
            ARCH_SET_FS => (registers.fs, registers.fs_base) = (0, value),
            ARCH_SET_GS => (registers.gs, registers.gs_base) = (0, value),
            ARCH_GET_FS => answer(registers.fs_base)?,
            ARCH_GET_GS => answer(registers.gs_base)?,
            ARCH_GET_CPUID => return Ok(1),
            ARCH_SET_CPUID => return Err(Errno::NODEV.into()),
            ARCH_GET_XCOMP_SUPP | ARCH_GET_XCOMP_PERM => answer(SAVED_COMPONENTS.into())?,
            ARCH_REQ_XCOMP_PERM => return Err(Errno::OPNOTSUPP.into()),
            _ => return Err(Errno::INVAL.into()),
        }
        Ok(0)
    }
}
