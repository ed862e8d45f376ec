//! Reading clocks, and sleeping. Most readings never get here, because the vDSO answers them.

use super::{Call, Halt, Reply};
use crate::guest::layout::RESIDENT_KIB;
use crate::linux::abi::{encode, timespec_of, timeval_of};
use crate::linux::true_time::nanos_of;
use crate::linux::waiting::{OnSignal, Timeout};
use crate::linux::{Linux, SECOND};
use linux_raw_sys::general::*;
use rustix::io::Errno;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ClockKind {
    Wall,
    Monotonic,
    ProcessCpu,
    ThreadCpu,
}

pub(super) fn clock_kind(clock: u32) -> Result<ClockKind, Errno> {
    match clock {
        CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI => Ok(ClockKind::Wall),
        CLOCK_MONOTONIC
        | CLOCK_MONOTONIC_RAW
        | CLOCK_MONOTONIC_COARSE
        | CLOCK_BOOTTIME
        | CLOCK_BOOTTIME_ALARM => Ok(ClockKind::Monotonic),
        CLOCK_PROCESS_CPUTIME_ID => Ok(ClockKind::ProcessCpu),
        CLOCK_THREAD_CPUTIME_ID => Ok(ClockKind::ThreadCpu),
        // A negative id is the CPU clock of a particular thread or process. The caller's own stands for it.
        _ if (clock as i32) < 0 => {
            Ok(if clock & 4 != 0 { ClockKind::ThreadCpu } else { ClockKind::ProcessCpu })
        }
        _ => Err(Errno::INVAL),
    }
}

impl Linux {
    pub(super) fn read_clock(&mut self, call: &Call, kind: ClockKind) -> u64 {
        self.count_clock_reading(call.node);
        match kind {
            ClockKind::Wall => self.wall(call.node).max(0) as u64,
            ClockKind::Monotonic => self.monotonic(call.node),
            ClockKind::ThreadCpu => nanos_of(self.threads[call.thread].cpu.total + self.time_in_slice()),
            ClockKind::ProcessCpu => nanos_of(self.processes[call.process].cpu_time + self.time_in_slice()),
        }
    }

    pub(super) fn clock_gettime(&mut self, call: &Call, clock: u32, address: u64) -> Reply {
        let time = self.read_clock(call, clock_kind(clock)?);
        Ok(call.memory.write(address, &timespec_of(time)).map(|()| 0)?)
    }

    pub(super) fn clock_getres(&mut self, call: &Call, clock: u32, address: u64) -> Reply {
        clock_kind(clock)?;
        Ok(call.memory.write_optional(address, &timespec_of(1)).map(|()| 0)?)
    }

    pub(super) fn gettimeofday(&mut self, call: &Call, time: u64, zone: u64) -> Reply {
        call.memory.write_optional(time, &timeval_of(self.read_clock(call, ClockKind::Wall)))?;
        Ok(call.memory.write_optional(zone, &[0; 8]).map(|()| 0)?)
    }

    pub(super) fn time(&mut self, call: &Call, address: u64) -> Reply {
        let seconds = self.read_clock(call, ClockKind::Wall) / SECOND;
        Ok(call.memory.write_optional(address, &seconds.to_le_bytes()).map(|()| seconds)?)
    }

    pub(super) fn sleep(
        &mut self,
        call: &mut Call,
        (clock, flags): (u32, u32),
        time: u64,
        remaining: u64,
    ) -> Reply {
        let is_absolute = flags & TIMER_ABSTIME != 0;
        let timeout = call.timeout(|| match (clock_kind(clock)?, self.span_of_sleep(call, time)?) {
            (ClockKind::ProcessCpu | ClockKind::ThreadCpu, _) => Err(Errno::INVAL),
            (ClockKind::Wall, time) if is_absolute => Ok(Timeout::Wall(time)),
            (_, time) if is_absolute => Ok(Timeout::Monotonic(time)),
            // A sleep of no time still lets other threads run.
            (_, span) => Ok(Timeout::After(span.max(1))),
        })?;
        let slept = self.wait(call, &[], timeout, OnSignal::Fail);
        if let (Err(Halt::Errno(Errno::INTR)), Some(Timeout::Monotonic(due)), false) =
            (&slept, call.timeout, is_absolute)
        {
            call.memory.write_optional(remaining, &timespec_of(due - self.monotonic(call.node)))?;
        }
        slept.map(|()| 0)
    }

    pub(super) fn getrusage(&mut self, call: &Call, who: i32, address: u64) -> Reply {
        let used = match who {
            0 => self.read_clock(call, ClockKind::ProcessCpu),
            1 => self.read_clock(call, ClockKind::ThreadCpu),
            RUSAGE_CHILDREN => 0,
            _ => return Err(Errno::INVAL.into()),
        };
        let usage = encode!(rusage { ru_utime.tv_sec: used / SECOND, ru_utime.tv_usec: used % SECOND / 1_000, ru_maxrss: RESIDENT_KIB });
        Ok(call.memory.write(address, &usage).map(|()| 0)?)
    }

    pub(super) fn times(&mut self, call: &Call, address: u64) -> Reply {
        const TICK: u64 = SECOND / 100;
        let used = self.read_clock(call, ClockKind::ProcessCpu) / TICK;
        call.memory.write_optional(address, [used, 0, 0, 0].map(u64::to_le_bytes).as_flattened())?;
        Ok(self.monotonic(call.node) / TICK)
    }
}
