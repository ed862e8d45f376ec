//! Priorities, policies and the cores that a thread may use. They are checked, stored and inherited as on Linux, but only one
//! thread runs at a time, so they change nothing else.

use super::{Call, Halt, Reply};
use crate::linux::abi::timespec_of;
use crate::linux::{CPUS, Linux, ThreadId};
use linux_raw_sys::general::*;
use rustix::io::Errno;
use std::ops::RangeInclusive;

const ALL_CORES: u8 = (1 << CPUS) - 1;

#[derive(Clone, Copy)]
pub struct Scheduling {
    cores: u8,
    policy: u32,
    nice: i32,
}

impl Default for Scheduling {
    fn default() -> Scheduling {
        Scheduling { cores: ALL_CORES, policy: SCHED_NORMAL, nice: 0 }
    }
}

pub(super) fn priorities(policy: u32) -> Result<RangeInclusive<u64>, Halt> {
    match policy {
        SCHED_FIFO | SCHED_RR => Ok(1..=99),
        SCHED_NORMAL | SCHED_BATCH | SCHED_IDLE | SCHED_DEADLINE => Ok(0..=0),
        _ => Err(Errno::INVAL.into()),
    }
}

impl Linux {
    /// The thread with this id, or the caller for zero.
    pub(super) fn thread_or_own(&self, call: &Call, tid: i32) -> Result<ThreadId, Errno> {
        if tid == 0 { Ok(call.thread) } else { self.thread_numbered(call.node, tid).ok_or(Errno::SRCH) }
    }

    fn scheduling(&mut self, call: &Call, tid: i32) -> Result<&mut Scheduling, Errno> {
        let thread = if tid < 0 { Err(Errno::INVAL) } else { self.thread_or_own(call, tid) }?;
        Ok(&mut self.threads[thread].scheduling)
    }

    pub(super) fn get_affinity(&mut self, call: &Call, tid: i32, size: u32, set: u64) -> Reply {
        if size < 8 || !size.is_multiple_of(8) {
            return Err(Errno::INVAL.into());
        }
        let cores = self.threads[self.thread_or_own(call, tid)?].scheduling.cores;
        Ok(call.memory.write(set, &u64::from(cores).to_le_bytes()).map(|()| 8)?)
    }

    pub(super) fn set_affinity(&mut self, call: &Call, tid: i32, size: u32, set: u64) -> Reply {
        let cores = call.memory.read(set, size.min(1) as usize)?.first().map_or(0, |cores| cores & ALL_CORES);
        let thread = self.thread_or_own(call, tid)?;
        self.threads[thread].scheduling.cores =
            Some(cores).filter(|cores| *cores != 0).ok_or(Errno::INVAL)?;
        Ok(0)
    }

    pub(super) fn get_policy(&mut self, call: &Call, tid: i32) -> Reply {
        Ok(self.scheduling(call, tid)?.policy.into())
    }

    /// Only the real-time policies have priorities, and only root may use them.
    pub(super) fn set_policy(&mut self, call: &Call, tid: i32, policy: Option<u32>, priority: u64) -> Reply {
        let priority = if priority == 0 { Err(Errno::INVAL) } else { call.memory.read_u32(priority) }?;
        let scheduling = self.scheduling(call, tid)?;
        let policy = policy.unwrap_or(scheduling.policy);
        let plain = policy & !SCHED_RESET_ON_FORK;
        match priority {
            _ if plain == SCHED_DEADLINE || !priorities(plain)?.contains(&priority.into()) => {
                return Err(Errno::INVAL.into());
            }
            0 => scheduling.policy = policy,
            _ => return Err(Errno::PERM.into()),
        }
        Ok(0)
    }

    pub(super) fn get_priority(&mut self, call: &Call, tid: i32, priority: u64) -> Reply {
        self.scheduling(call, tid)?;
        Ok(call.memory.write(priority, &[0; 4]).map(|()| 0)?)
    }

    pub(super) fn time_slice(&mut self, call: &Call, tid: i32, interval: u64) -> Reply {
        self.scheduling(call, tid)?;
        Ok(call.memory.write(interval, &timespec_of(0)).map(|()| 0)?)
    }

    /// The threads that `getpriority` and `setpriority` mean. There is at least one.
    fn threads_meant(&self, call: &Call, kind: u32, id: i32) -> Result<Vec<ThreadId>, Errno> {
        let group = if id == 0 { self.processes[call.process].group } else { id };
        let processes = self.processes_seen_by(call.node).map(|process| &self.processes[process]);
        let threads: Vec<ThreadId> = match kind {
            PRIO_PROCESS => vec![self.thread_or_own(call, id)?],
            PRIO_PGRP => processes.filter(|it| it.group == group).flat_map(|it| it.threads.clone()).collect(),
            PRIO_USER => processes
                .filter(|it| {
                    it.credentials.user.real == if id == 0 { self.caller(call).user.real } else { id as u32 }
                })
                .flat_map(|it| it.threads.clone())
                .collect(),
            _ => return Err(Errno::INVAL),
        };
        if threads.is_empty() { Err(Errno::SRCH) } else { Ok(threads) }
    }

    /// The raw call returns 20 minus the nice value.
    pub(super) fn get_nice(&mut self, call: &Call, kind: u32, id: i32) -> Reply {
        let nice = self
            .threads_meant(call, kind, id)?
            .into_iter()
            .map(|thread| self.threads[thread].scheduling.nice)
            .min();
        Ok((20 - nice.unwrap_or(0)) as u64)
    }

    pub(super) fn set_nice(&mut self, call: &Call, kind: u32, id: i32, nice: i32) -> Reply {
        let mut reply = Ok(0);
        for thread in self.threads_meant(call, kind, id)? {
            match &mut self.threads[thread].scheduling.nice {
                present if nice < *present => reply = Err(Errno::ACCESS.into()),
                present => *present = nice.min(19),
            }
        }
        reply
    }
}
