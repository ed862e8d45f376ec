//! Descriptors that stand for a process, and so cannot come to mean another one with the same id.

use super::{Call, Reply};
use crate::linux::files::Kind;
use crate::linux::fs::Target;
use crate::linux::{Linux, ProcessId};
use linux_raw_sys::general::{O_CLOEXEC, O_NONBLOCK, O_RDWR};
use rustix::io::Errno;

impl Linux {
    pub(super) fn pidfd_open(&mut self, call: &Call, pid: i32, flags: u32) -> Reply {
        match self.process_numbered(call.node, pid) {
            _ if pid <= 0 || flags & !O_NONBLOCK != 0 => Err(Errno::INVAL.into()),
            Some(process) => self.new_descriptor(call, Kind::Process(process), flags | O_RDWR | O_CLOEXEC),
            None if self.thread_numbered(call.node, pid).is_some() => Err(Errno::INVAL.into()),
            None => Err(Errno::SRCH.into()),
        }
    }

    /// The process of a descriptor, unless it has been reaped.
    pub(super) fn process_of(&self, call: &Call, descriptor: i32) -> Result<Option<ProcessId>, Errno> {
        let Kind::Process(process) = self.files[self.file(call, descriptor)?].kind else {
            return Err(Errno::BADF);
        };
        Ok(self.processes.contains_key(process).then_some(process))
    }

    pub(super) fn pidfd_send_signal(
        &mut self,
        call: &Call,
        descriptor: i32,
        signal: u32,
        info: u64,
        flags: u32,
    ) -> Reply {
        if flags != 0 {
            return Err(Errno::INVAL.into());
        }
        let pid = match &self.files[self.file(call, descriptor)?].kind {
            // Only this call also takes the folder of a process in `/proc`.
            Kind::Directory { target: Target::Proc(path), .. } => {
                path.trim_start_matches('/').parse().map_err(|_| Errno::BADF)?
            }
            _ => self.processes[self.process_of(call, descriptor)?.ok_or(Errno::SRCH)?].pid,
        };
        if info == 0 {
            self.kill_processes(call, pid, signal)
        } else {
            self.sigqueue(call, pid, signal, info)
        }
    }
}
