//! Stops a thread just before or after a system call for which a fault waits, and lists the calls at which a crash can matter.

use super::Call;
use super::socket_addresses::Address;
use crate::DurableStep;
use crate::linux::files::Kind;
use crate::linux::fs::Target;
use crate::linux::{Event, Linux};
use firedrill_simulator::world::{Point, Syscall};
use linux_raw_sys::general::PATH_MAX;
use std::time::Duration;
use syscalls::Sysno;

/// Each snapshot copies the list.
const DURABLE_STEPS_MAX: usize = 50_000;

impl Linux {
    /// Reports a call that is about to begin, and returns whether its thread must wait for its next turn.
    pub(in crate::linux) fn stops_before(&mut self, call: &mut Call) -> bool {
        if std::mem::replace(&mut call.has_begun, true) {
            return false;
        }
        self.list_durable_step(call);
        !self.watched.is_empty() && self.report_point(call, Point::Before)
    }

    /// Unlike a watch, this does not change the run.
    fn list_durable_step(&mut self, call: &Call) {
        if let Some((family, path)) = self.as_durable_step(call) {
            let at = Duration::from_nanos(self.now.saturating_sub(self.origin));
            let step = DurableStep { at, node: call.node, call: family, path: path.into() };
            self.durable_steps.iter_mut().for_each(|steps| steps.push(step.clone()));
        }
    }

    /// Takes back a call that has changed nothing. A crash there leaves the same files as one at the step before it.
    pub(in crate::linux) fn unlist_durable_step(&mut self, call: &Call) {
        if let Some((family, path)) = self.as_durable_step(call)
            && let Some(steps) = &mut self.durable_steps
        {
            steps.pop_if(|last| (last.node, last.call, &*last.path) == (call.node, family, &*path));
        }
    }

    fn as_durable_step(&self, call: &Call) -> Option<(Syscall, String)> {
        use Sysno::{
            fdatasync, fsync, ftruncate, rename, renameat, renameat2, rmdir, truncate, unlink, unlinkat,
        };
        self.durable_steps.as_ref().filter(|steps| steps.len() < DURABLE_STEPS_MAX)?;
        match Sysno::new(call.number as usize)? {
            fsync | fdatasync | rename | renameat | renameat2 | unlink | unlinkat | rmdir | truncate
            | ftruncate => self.family_and_subject(call),
            _ => None,
        }
    }

    /// Reports a call that has ended, and returns whether the slice of its thread must end.
    pub(in crate::linux) fn stops_after(&mut self, call: &Call) -> bool {
        if self.watched.is_empty() || !self.processes.contains_key(call.process) {
            return false;
        }
        let has_logged = matches!(self.events.last(), Some(Event::Output { .. }));
        has_logged && self.watched.contains(&Point::Logged) || self.report_point(call, Point::After)
    }

    pub(in crate::linux) fn watches_sends(&self) -> bool {
        self.watched
            .iter()
            .any(|point| matches!(point, Point::Before(Syscall::Send) | Point::After(Syscall::Send)))
    }

    fn report_point(&mut self, call: &Call, side: fn(Syscall) -> Point) -> bool {
        let found = self.family_and_subject(call).map(|(family, subject)| (side(family), subject));
        let Some((point, subject)) = found.filter(|(point, _)| self.watched.contains(point)) else {
            return false;
        };
        self.events.push(Event::Reached { node: call.node, point, subject });
        true
    }

    fn family_and_subject(&self, call: &Call) -> Option<(Syscall, String)> {
        let text = |path: &[u8]| String::from_utf8_lossy(path).into_owned();
        let path_at =
            |at: usize| Some(text(&call.memory.read_string(call.arguments[at], PATH_MAX as usize).ok()?));
        let file = || Some(&self.files[self.file(call, call.arguments[0] as i32).ok()?].kind);
        Some(match Sysno::new(call.number as usize)? {
            Sysno::fsync | Sysno::fdatasync => match file()? {
                Kind::Regular { path, .. } => (Syscall::Sync, text(path)),
                Kind::Directory { target: Target::Inode(inode), .. } => {
                    (Syscall::Sync, text(&self.path_for(call.process, *inode, None)))
                }
                _ => return None,
            },
            Sysno::rename => (Syscall::Rename, path_at(1)?),
            Sysno::renameat | Sysno::renameat2 => (Syscall::Rename, path_at(3)?),
            Sysno::unlink | Sysno::rmdir => (Syscall::Remove, path_at(0)?),
            Sysno::unlinkat => (Syscall::Remove, path_at(1)?),
            Sysno::truncate => (Syscall::Truncate, path_at(0)?),
            Sysno::ftruncate => match file()? {
                Kind::Regular { path, .. } => (Syscall::Truncate, text(path)),
                _ => return None,
            },
            Sysno::connect if matches!(file()?, Kind::Tcp(_)) => {
                let address = Address::read(call, call.arguments[1], call.arguments[2] as u32).ok()?;
                (Syscall::Connect, address.inet().ok()?.to_string())
            }
            Sysno::write
            | Sysno::writev
            | Sysno::sendto
            | Sysno::sendmsg
            | Sysno::sendmmsg
            | Sysno::sendfile => {
                let Kind::Tcp(socket) = file()? else { return None };
                let (from, to) = self.net.endpoints(*socket)?;
                (Syscall::Send, format!("{from} > {to}"))
            }
            _ => return None,
        })
    }
}
