//! `wait4` and `waitid`, which tell a parent that a child has ended, stopped or continued.

use super::{Call, Halt, Reply};
use crate::linux::Linux;
use crate::linux::credentials::Sender;
use crate::linux::job_control::CONTINUED;
use crate::linux::processes::{Process, child_info};
use crate::linux::waiting::{Channel, OnSignal};
use linux_raw_sys::general::*;
use rustix::io::Errno;

const ANY_CHILD: u32 = __WNOTHREAD | __WALL | __WCLONE;

/// The wait status that a call with these options would report for a child.
fn state_change_of(child: &Process, options: u32) -> Option<i32> {
    let (status, option) = match (child.status, child.unreported_change) {
        (Some(status), _) => (status, WEXITED),
        (None, Some(CONTINUED)) => (CONTINUED, WCONTINUED),
        (None, stop) => (stop?, WSTOPPED),
    };
    (options & option != 0).then_some(status)
}

impl Linux {
    /// Finds news of a child among those that are `wanted`, and returns its id and status. `None` if there is none, and the
    /// caller does not want to wait.
    fn changed_child(
        &mut self,
        call: &mut Call,
        options: u32,
        wanted: &dyn Fn(&Process) -> bool,
    ) -> Result<Option<(Sender, i32)>, Halt> {
        let mut children = self.children_of(call.process);
        let may_change = |child: &Process| child.status.is_none() || options & WEXITED != 0;
        children.retain(|child| wanted(&self.processes[*child]) && may_change(&self.processes[*child]));
        match children
            .iter()
            .find_map(|child| Some((*child, state_change_of(&self.processes[*child], options)?)))
        {
            Some((child, status)) => {
                let process = &mut self.processes[child];
                let sender = process.sender();
                match process.status {
                    _ if options & WNOWAIT != 0 => {}
                    Some(_) => self.reap(child),
                    None => process.unreported_change = None,
                }
                Ok(Some((sender, status)))
            }
            None if children.is_empty() => Err(Errno::CHILD.into()),
            None if options & WNOHANG != 0 => Ok(None),
            None => Err(self.wait_for(call, &[Channel::Children(call.process)], OnSignal::Restart)),
        }
    }

    pub(super) fn wait4(
        &mut self,
        call: &mut Call,
        target: i32,
        status_at: u64,
        options: u32,
        usage: u64,
    ) -> Reply {
        if options & !(WNOHANG | WSTOPPED | WCONTINUED | ANY_CHILD) != 0 {
            return Err(Errno::INVAL.into());
        }
        let own = self.processes[call.process].group;
        let wanted = |child: &Process| match target {
            1.. => child.pid == target,
            0 => child.group == own,
            -1 => true,
            _ => child.group == target.wrapping_neg(),
        };
        let Some((child, status)) = self.changed_child(call, options | WEXITED, &wanted)? else {
            return Ok(0);
        };
        call.memory.write_optional(status_at, &status.to_le_bytes())?;
        call.memory.write_optional(usage, &[0; size_of::<rusage>()])?;
        Ok(child.pid as u64)
    }

    pub(super) fn waitid(
        &mut self,
        call: &mut Call,
        (kind, target): (u32, i32),
        info_at: u64,
        options: u32,
        usage: u64,
    ) -> Reply {
        const STATE_CHANGES: u32 = WEXITED | WSTOPPED | WCONTINUED;
        if kind > P_PIDFD
            || options & STATE_CHANGES == 0
            || options & !(STATE_CHANGES | WNOHANG | WNOWAIT | ANY_CHILD) != 0
        {
            return Err(Errno::INVAL.into());
        }
        let own = self.processes[call.process].group;
        let mut target = target;
        let mut fails_at_once = false;
        if kind == P_PIDFD {
            let process = if target < 0 { Err(Errno::INVAL) } else { self.process_of(call, target) }?;
            fails_at_once = self.files[self.file(call, target)?].is_nonblocking() && options & WNOHANG == 0;
            target = self.processes[process.ok_or(Errno::CHILD)?].pid;
        }
        let wanted = |child: &Process| match kind {
            P_ALL => true,
            P_PID | P_PIDFD => child.pid == target,
            _ => child.group == if target == 0 { own } else { target },
        };
        let change =
            self.changed_child(call, if fails_at_once { options | WNOHANG } else { options }, &wanted)?;
        if fails_at_once && change.is_none() {
            return Err(Errno::AGAIN.into());
        }
        let info =
            change.map_or(vec![0; 128], |(child, status)| child_info(SIGCHLD, child, status).to_bytes());
        call.memory.write_optional(info_at, &info)?;
        Ok(call.memory.write_optional(usage, &[0; size_of::<rusage>()]).map(|()| 0)?)
    }
}
