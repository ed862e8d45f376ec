//! `flock`, and the record locks of `fcntl`.

use super::{Call, Reply};
use crate::linux::abi::{decode, encode};
use crate::linux::files::Kind;
use crate::linux::fs::{Lock, LockOwner};
use crate::linux::table::cases;
use crate::linux::waiting::{Channel, OnSignal};
use crate::linux::{FileId, Linux};
use linux_raw_sys::general::*;
use rustix::io::Errno;

/// The first offset that no file can have.
const END: u64 = 1 << 63;

impl Linux {
    pub(super) fn flock(&mut self, call: &mut Call, descriptor: i32, operation: u32) -> Reply {
        let id = self.file(call, descriptor)?;
        let kind = match operation & !LOCK_NB {
            LOCK_SH => F_RDLCK,
            LOCK_EX => F_WRLCK,
            LOCK_UN => F_UNLCK,
            _ => return Err(Errno::INVAL.into()),
        };
        let Some(inode) = self.files[id].inode() else {
            self.meet(cases::LOCK_WITHOUT_NAME);
            return Ok(0);
        };
        let lock = Lock {
            inode,
            owner: LockOwner::Whole(id),
            start: 0,
            end: u64::MAX,
            is_exclusive: kind == F_WRLCK,
        };
        // Linux gives up the old lock first, so a conversion that fails or waits leaves none.
        if self.stores[call.node].locks.conflict(&lock).is_some()
            && self.stores[call.node].locks.release(inode, lock.owner)
        {
            self.notify(Channel::Locks(self.stores.key(call.node)));
        }
        self.change_lock(call, lock, kind, operation & LOCK_NB == 0)
    }

    pub(super) fn record_lock(&mut self, call: &mut Call, id: FileId, command: u32, address: u64) -> Reply {
        let file = &self.files[id];
        let request = call.memory.read(address, size_of::<flock>())?;
        let Some(inode) = file.inode() else {
            // etcd asks about its standard input, to learn which kinds of locks the kernel has.
            self.meet(cases::LOCK_WITHOUT_NAME);
            if matches!(command, F_GETLK | F_OFD_GETLK) {
                call.memory.write(address, &(F_UNLCK as u16).to_le_bytes())?;
            }
            return Ok(0);
        };
        let offset = if let Kind::Regular { offset, .. } = file.kind { offset } else { 0 };
        let kind = decode!(request, flock, l_type) as u32;
        let base = match decode!(request, flock, l_whence) as u32 {
            SEEK_SET => 0,
            SEEK_CUR => offset,
            SEEK_END => self.stores[call.node].tree.content(inode).map_or(0, |content| content.len()),
            _ => return Err(Errno::INVAL.into()),
        };
        let from =
            (base as i64).checked_add(decode!(request, flock, l_start) as i64).ok_or(Errno::OVERFLOW)?;
        let from = u64::try_from(from).map_err(|_| Errno::INVAL)?;
        let to = match decode!(request, flock, l_len) as i64 {
            0 => u64::MAX,
            length => match from.checked_add_signed(length).ok_or(Errno::INVAL)? {
                END => u64::MAX,
                end if end > END => return Err(Errno::OVERFLOW.into()),
                end => end,
            },
        };
        let owner =
            if command >= F_OFD_GETLK { LockOwner::File(id) } else { LockOwner::Process(call.process) };
        let lock =
            Lock { inode, owner, start: from.min(to), end: from.max(to), is_exclusive: kind == F_WRLCK };
        match (command, kind) {
            (_, 3..) | (F_GETLK | F_OFD_GETLK, F_UNLCK) => Err(Errno::INVAL.into()),
            (F_OFD_GETLK.., _) if decode!(request, flock, l_pid) != 0 => Err(Errno::INVAL.into()),
            (F_GETLK | F_OFD_GETLK, _) => {
                Ok(call.memory.write(address, &self.describe_conflict(call, &lock, request)).map(|()| 0)?)
            }
            (_, F_RDLCK) if !file.can_read() => Err(Errno::BADF.into()),
            (_, F_WRLCK) if !file.can_write() => Err(Errno::BADF.into()),
            _ => self.change_lock(call, lock, kind, matches!(command, F_SETLKW | F_OFD_SETLKW)),
        }
    }

    fn describe_conflict(&self, call: &Call, wanted: &Lock, mut request: Vec<u8>) -> Vec<u8> {
        let Some(Lock { owner, start, end, is_exclusive, .. }) =
            self.stores[call.node].locks.conflict(wanted)
        else {
            request[..2].copy_from_slice(&(F_UNLCK as u16).to_le_bytes());
            return request;
        };
        let pid = match owner {
            LockOwner::Process(holder) if self.share_ids(self.processes[holder].node, call.node) => {
                self.processes[holder].pid
            }
            // A process of another container has no id here, unless their pod shares the ids.
            LockOwner::Process(_) => 0,
            _ => -1,
        };
        encode!(flock {
            l_type: if is_exclusive { F_WRLCK } else { F_RDLCK },
            l_start: start,
            l_len: if end == u64::MAX { 0 } else { end - start },
            l_pid: pid,
        })
    }

    /// Whether the holder of a record lock waits, perhaps through other processes, for the process that wants it. Linux checks
    /// this only for the locks of processes, and follows only so many of them.
    fn would_deadlock(&self, node: usize, wanted: Lock) -> bool {
        const CHAIN_MAX: usize = 10;
        let holder = |lock: &Lock| self.stores[node].locks.conflict(lock).map(|held| held.owner);
        let awaited_by = |owner: &LockOwner| {
            let LockOwner::Process(process) = owner else { return None };
            let mut threads = self.processes.get(*process)?.threads.iter();
            holder(
                &threads
                    .find_map(|id| self.threads[*id].call.as_ref()?.lock.filter(|it| it.owner == *owner))?,
            )
        };
        matches!(wanted.owner, LockOwner::Process(_))
            && std::iter::successors(holder(&wanted), awaited_by)
                .take(CHAIN_MAX)
                .any(|owner| owner == wanted.owner)
    }

    fn change_lock(&mut self, call: &mut Call, lock: Lock, kind: u32, waits: bool) -> Reply {
        let locks = &mut self.stores[call.node].locks;
        match (kind, locks.conflict(&lock)) {
            (F_UNLCK, _) => locks.unlock(&lock),
            (_, None) => locks.lock(lock),
            (_, Some(_)) if waits => {
                if self.would_deadlock(call.node, lock) {
                    return Err(Errno::DEADLK.into());
                }
                call.lock = Some(lock);
                return Err(self.wait_for(
                    call,
                    &[Channel::Locks(self.stores.key(call.node))],
                    OnSignal::Restart,
                ));
            }
            (_, Some(_)) => return Err(Errno::AGAIN.into()),
        }
        self.notify(Channel::Locks(self.stores.key(call.node)));
        Ok(0)
    }
}
