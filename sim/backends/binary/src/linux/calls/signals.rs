//! Sending, masking, handling and waiting for signals.

use super::{Call, Halt, Reply};
use crate::linux::abi::{Buffers, read_timespec};
use crate::linux::credentials::permit;
use crate::linux::files::Kind;
use crate::linux::signals::{Action, BAD_FRAME, SIGNALS, SignalInfo, UNBLOCKABLE, bit};
use crate::linux::waiting::{Channel, OnSignal, Timeout};
use crate::linux::{FileId, Linux, ProcessId};
use linux_raw_sys::general::*;
use rustix::io::Errno;

/// The size of `struct signalfd_siginfo`.
const RECORD: usize = 128;

fn read_mask(call: &Call, address: u64) -> Result<u64, Errno> {
    Ok(call.memory.read_words::<1>(address)?[0] & !UNBLOCKABLE)
}

/// Zero is valid, and only asks whether the receiver exists.
fn valid(signal: u32) -> Result<u32, Errno> {
    if signal <= SIGNALS { Ok(signal) } else { Err(Errno::INVAL) }
}

impl Linux {
    pub(super) fn sigaction(&mut self, call: &Call, signal: u32, new: u64, old: u64, size: u64) -> Reply {
        let signal = valid(signal)?;
        if size != 8 || signal == 0 || new != 0 && UNBLOCKABLE & bit(signal) != 0 {
            return Err(Errno::INVAL.into());
        }
        let Action { handler, flags, restorer, mask } = self.processes[call.process].actions[signal as usize];
        let before = [handler, flags, restorer, mask].map(u64::to_le_bytes);
        if new != 0 {
            let [handler, flags, restorer, mask] = call.memory.read_words(new)?;
            let action = Action { handler, flags, restorer, mask: mask & !UNBLOCKABLE };
            self.processes[call.process].actions[signal as usize] = action;
            if action.ignores(signal) {
                for thread in self.processes[call.process].threads.clone() {
                    while self.take_signal(thread, bit(signal)).is_some() {}
                }
            }
        }
        Ok(call.memory.write_optional(old, before.as_flattened()).map(|()| 0)?)
    }

    pub(super) fn sigprocmask(&mut self, call: &Call, how: u32, new: u64, old: u64, size: u64) -> Reply {
        let before = self.threads[call.thread].mask;
        self.threads[call.thread].mask = match how {
            _ if size != 8 => return Err(Errno::INVAL.into()),
            _ if new == 0 => before,
            SIG_BLOCK => before | read_mask(call, new)?,
            SIG_UNBLOCK => before & !read_mask(call, new)?,
            SIG_SETMASK => read_mask(call, new)?,
            _ => return Err(Errno::INVAL.into()),
        };
        self.retarget_signals(call.process);
        Ok(call.memory.write_optional(old, &before.to_le_bytes()).map(|()| 0)?)
    }

    pub(super) fn sigreturn(&mut self, call: &Call) -> Reply {
        let thread = &mut self.threads[call.thread];
        let Some((saved, pointer)) = thread.tracee.pop_signal_frame()? else {
            self.deliver_fault(call.thread, BAD_FRAME)?;
            return Err(Halt::Done);
        };
        thread.mask = saved.mask & !UNBLOCKABLE;
        // Linux ignores these errors too.
        let _ = thread.signal_stack.set(saved.stack, pointer);
        let frames = &mut self.processes[call.process].signal_frames;
        *frames = frames.saturating_sub(1);
        self.trace_call(call, 0);
        Err(Halt::Done)
    }

    pub(super) fn sigpending(&mut self, call: &Call, set: u64) -> Reply {
        Ok(call.memory.write(set, &self.pending_for(call.thread).to_le_bytes()).map(|()| 0)?)
    }

    /// Replaces the thread's mask by the one at `address`, unless that is null, until the call returns.
    pub(super) fn use_mask_while_waiting(&mut self, call: &Call, address: u64) -> Result<(), Errno> {
        if address != 0 && self.threads[call.thread].saved_mask.is_none() {
            let mask = read_mask(call, address)?;
            let thread = &mut self.threads[call.thread];
            thread.saved_mask = Some(std::mem::replace(&mut thread.mask, mask));
        }
        Ok(())
    }

    /// A call that was not interrupted returns with its caller's mask, so that no handler runs under the temporary one.
    pub(super) fn restore_mask(&mut self, call: &Call) {
        let thread = &mut self.threads[call.thread];
        thread.mask = thread.saved_mask.take().unwrap_or(thread.mask);
    }

    pub(super) fn sigsuspend(&mut self, call: &mut Call, mask: u64) -> Reply {
        self.use_mask_while_waiting(call, mask)?;
        Err(self.wait_for(call, &[], OnSignal::Fail))
    }

    pub(super) fn sigtimedwait(&mut self, call: &mut Call, set: u64, address: u64, time: u64) -> Reply {
        let timeout = call.timeout(|| {
            if time == 0 { Ok(Timeout::Never) } else { read_timespec(call.memory, time).map(Timeout::After) }
        })?;
        let Some(info) = self.take_signal(call.thread, read_mask(call, set)?) else {
            call.fails_after_stop = true;
            self.wait(call, &[Channel::Signals(call.process)], timeout, OnSignal::Fail)?;
            return Err(Errno::AGAIN.into());
        };
        call.memory.write_optional(address, &info.to_bytes())?;
        Ok(info.signal.into())
    }

    fn sent_by(&self, call: &Call, signal: u32, code: i32) -> SignalInfo {
        SignalInfo::of_process(signal, code, self.processes[call.process].sender(), 0)
    }

    fn may_signal(&self, call: &Call, receiver: ProcessId, signal: u32) -> bool {
        let own = &self.processes[call.process];
        let other = &self.processes[receiver];
        own.credentials.may_signal(&other.credentials) || signal == SIGCONT && own.session == other.session
    }

    pub(super) fn kill_processes(&mut self, call: &Call, target: i32, signal: u32) -> Reply {
        let signal = valid(signal)?;
        let own = self.processes[call.process].group;
        let is_meant = |id: &ProcessId| match target {
            1.. => self.processes[*id].pid == target,
            0 => self.processes[*id].group == own,
            -1 => *id != call.process && self.processes[*id].pid != 1,
            _ => self.processes[*id].group == target.wrapping_neg(),
        };
        let mut receivers: Vec<ProcessId> = self.processes_seen_by(call.node).filter(is_meant).collect();
        if receivers.is_empty() {
            return Err(Errno::SRCH.into());
        }
        receivers.retain(|receiver| self.may_signal(call, *receiver, signal));
        permit(!receivers.is_empty() || target == -1)?;
        let info = self.sent_by(call, signal, SI_USER as i32);
        // The signal 0 only asks whether a receiver exists.
        if signal != 0 {
            for receiver in receivers {
                self.send_signal(receiver, None, info);
            }
        }
        Ok(0)
    }

    pub(super) fn kill_thread(&mut self, call: &Call, pid: Option<i32>, tid: i32, signal: u32) -> Reply {
        let signal = valid(signal)?;
        let thread = self.thread_numbered(call.node, tid).ok_or(Errno::SRCH)?;
        let process = self.threads[thread].process;
        if pid.is_some_and(|pid| pid != self.processes[process].pid) {
            return Err(Errno::SRCH.into());
        }
        permit(self.may_signal(call, process, signal))?;
        if signal != 0 {
            self.send_signal(process, Some(thread), self.sent_by(call, signal, SI_TKILL));
        }
        Ok(0)
    }

    pub(super) fn sigqueue(&mut self, call: &Call, pid: i32, signal: u32, info: u64) -> Reply {
        let signal = valid(signal)?;
        let [_, code, sender, value] = call.memory.read_words(info)?;
        // A program must not pose as the kernel or as `kill` to another.
        if (code as i32 >= 0 || code as i32 == SI_TKILL) && pid != call.tid {
            return Err(Errno::PERM.into());
        }
        let process = self.process_numbered(call.node, pid).ok_or(Errno::SRCH)?;
        permit(self.may_signal(call, process, signal))?;
        if signal != 0 {
            self.send_signal(
                process,
                None,
                SignalInfo { signal, code: code as i32, details: [sender, value] },
            );
        }
        Ok(0)
    }

    pub(super) fn signalfd(
        &mut self,
        call: &Call,
        descriptor: i32,
        (mask, size): (u64, u64),
        flags: u32,
    ) -> Reply {
        if size != 8 || flags & !(O_CLOEXEC | O_NONBLOCK) != 0 {
            return Err(Errno::INVAL.into());
        }
        let kind = Kind::Signals { mask: read_mask(call, mask)? };
        if descriptor == -1 {
            return self.new_descriptor(call, kind, flags | O_RDWR);
        }
        let id = self.file(call, descriptor)?;
        let Kind::Signals { .. } = self.files[id].kind else { return Err(Errno::INVAL.into()) };
        self.files[id].kind = kind;
        self.notify(Channel::Signals(call.process));
        Ok(descriptor as u64)
    }

    pub(super) fn read_signals(
        &mut self,
        call: &mut Call,
        id: FileId,
        mask: u64,
        buffers: &Buffers,
    ) -> Result<usize, Halt> {
        if buffers.len() < RECORD {
            return Err(Errno::INVAL.into());
        }
        let mut records = Vec::new();
        while records.len() + RECORD <= buffers.len()
            && let Some(SignalInfo { signal, code, details: [sender, value] }) =
                self.take_signal(call.thread, mask)
        {
            let is_child = signal == SIGCHLD && code > 0;
            let (status, value) = if is_child { (value as u32, 0) } else { (0, value) };
            let (pid, timer) = if code == SI_TIMER { (0, sender as u32) } else { (sender as u32, 0) };
            // The zeros are the errno, and the descriptor, band, overrun and trap of other signals.
            let fields =
                [signal, 0, code as u32, pid, (sender >> 32) as u32, 0, timer, 0, 0, 0, status, value as u32];
            records.extend(fields.into_iter().flat_map(u32::to_le_bytes).chain(value.to_le_bytes()));
            records.resize(records.len().next_multiple_of(RECORD), 0);
        }
        if records.is_empty() {
            Err(self.would_block(call, id, 0, false))
        } else {
            Ok(buffers.fill(&records)?)
        }
    }
}
