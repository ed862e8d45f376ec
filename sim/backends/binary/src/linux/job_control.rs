//! Stops and continues processes, and tells their parents.

use super::processes::child_info;
use super::signals::{DEFAULT, IGNORE, bit};
use super::waiting::Channel;
use super::{Linux, ProcessId};
use firedrill_simulator::kernel::lateness::Wake;
use linux_raw_sys::general::{SA_NOCLDSTOP, SIGCHLD, SIGCONT, SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU};

/// The wait status of a process that has continued, and the low byte of that of a stopped one.
pub const CONTINUED: i32 = 0xffff;
pub const STOPPED: i32 = 0x7f;
pub const STOP_SIGNALS: u64 = bit(SIGSTOP) | bit(SIGTSTP) | bit(SIGTTIN) | bit(SIGTTOU);

impl Linux {
    /// Stops a process if that is what this signal does to it, and returns whether it does.
    pub(super) fn stop_by(&mut self, id: ProcessId, signal: u32) -> bool {
        let is_default =
            STOP_SIGNALS & bit(signal) != 0 && self.processes[id].actions[signal as usize].handler == DEFAULT;
        if !is_default || signal != SIGSTOP && self.is_in_orphaned_group(id) {
            return false;
        }
        if !std::mem::replace(&mut self.processes[id].is_stopped, true) {
            for thread in self.processes[id].threads.clone() {
                let is_blocked = self.threads[thread].is_blocked;
                if let Some(call) =
                    self.threads[thread].call.as_mut().filter(|call| is_blocked && call.fails_after_stop)
                {
                    call.was_stopped = true;
                    self.unblock(thread, Wake::Arrival);
                }
            }
            self.report_change(id, (signal as i32) << 8 | STOPPED);
        }
        true
    }

    /// `SIGCONT` and the stop signals cancel each other when they are sent, whatever the receiver does with them.
    pub(super) fn cancel_opposite_signals(&mut self, id: ProcessId, signal: u32) {
        let opposite = match signal {
            SIGCONT => STOP_SIGNALS,
            _ if STOP_SIGNALS & bit(signal) != 0 => bit(SIGCONT),
            _ => return,
        };
        for thread in self.processes[id].threads.clone() {
            while self.take_signal(thread, opposite).is_some() {}
        }
        if signal == SIGCONT && std::mem::take(&mut self.processes[id].is_stopped) {
            self.unpark(self.processes[id].node);
            self.report_change(id, CONTINUED);
        }
    }

    /// No shell could continue such a group, because none of its members has a parent in another group of its session.
    fn is_in_orphaned_group(&self, id: ProcessId) -> bool {
        let own = &self.processes[id];
        let members = self.nodes[own.node].processes.values().map(|other| &self.processes[*other]);
        let mut parents =
            members.filter(|it| it.group == own.group).filter_map(|it| Some(&self.processes[it.parent?]));
        !parents.any(|parent| parent.group != own.group && parent.session == own.session)
    }

    fn report_change(&mut self, id: ProcessId, status: i32) {
        let process = &mut self.processes[id];
        process.unreported_change = Some(status);
        let Some(parent) = process.parent else { return };
        let sender = process.sender();
        self.notify(Channel::Children(parent));
        let action = self.processes[parent].actions[SIGCHLD as usize];
        if action.handler != IGNORE && action.flags & u64::from(SA_NOCLDSTOP) == 0 {
            self.send_signal(parent, None, child_info(SIGCHLD, sender, status));
        }
    }
}
