//! Robust futexes. The C library lists the mutexes that a thread holds, and Linux marks them when the thread ends, so that their
//! next owner gets `EOWNERDEAD`.

use super::{Call, Reply};
use crate::linux::{Linux, ProcessId, ThreadId};
use linux_raw_sys::general::{
    FUTEX_OWNER_DIED, FUTEX_TID_MASK, FUTEX_WAITERS, ROBUST_LIST_LIMIT, robust_list_head,
};
use rustix::io::Errno;

const HEAD_SIZE: u64 = size_of::<robust_list_head>() as u64;

impl Linux {
    pub(super) fn set_robust_list(&mut self, call: &Call, head: u64, size: u64) -> Reply {
        if size != HEAD_SIZE {
            return Err(Errno::INVAL.into());
        }
        self.threads[call.thread].robust_list = head;
        Ok(0)
    }

    pub(super) fn get_robust_list(&mut self, call: &Call, tid: i32, head_at: u64, size_at: u64) -> Reply {
        let head = self.threads[self.thread_or_own(call, tid)?].robust_list;
        call.memory.write(size_at, &HEAD_SIZE.to_le_bytes())?;
        Ok(call.memory.write(head_at, &head.to_le_bytes()).map(|()| 0)?)
    }

    /// Call this while the process still has its memory.
    pub(in crate::linux) fn abandon_mutexes_of_process(&mut self, id: ProcessId) {
        self.processes[id].threads.clone().into_iter().for_each(|thread| self.abandon_mutexes(thread));
    }

    /// As on Linux, a list that cannot be read or that has no end is followed as far as possible.
    pub(super) fn abandon_mutexes(&mut self, id: ThreadId) {
        let head = std::mem::take(&mut self.threads[id].robust_list);
        let memory = self.threads[id].tracee.memory();
        let Some([first, offset, pending]) = (head != 0).then(|| memory.read_words(head).ok()).flatten()
        else {
            return;
        };
        // The lowest bit of an entry marks a mutex with priority inheritance.
        let mut entry = first & !1;
        let pending = pending & !1;
        for _ in 0..ROBUST_LIST_LIMIT {
            let Some([next]) = (entry != head).then(|| memory.read_words(entry).ok()).flatten() else {
                break;
            };
            if entry != pending {
                self.abandon_mutex(id, entry.wrapping_add(offset), false);
            }
            entry = next & !1;
        }
        if pending != 0 {
            self.abandon_mutex(id, pending.wrapping_add(offset), true);
        }
    }

    fn abandon_mutex(&mut self, id: ThreadId, address: u64, is_pending: bool) {
        let thread = &self.threads[id];
        let memory = thread.tracee.memory();
        let Ok(word) = memory.read_u32(address) else { return };
        let wakes = match word & FUTEX_TID_MASK {
            // The thread may have ended between unlocking the mutex and waking a waiter.
            0 => is_pending,
            owner if owner == thread.tid as u32 => {
                let marked = word & FUTEX_WAITERS | FUTEX_OWNER_DIED;
                memory.write(address, &marked.to_le_bytes()).is_ok() && word & FUTEX_WAITERS != 0
            }
            _ => false,
        };
        if wakes {
            // Another thread of the same process may be about to end too, and must not swallow the wake-up.
            let key = self.futex_key(thread.process, address, false);
            let is_ending = self.processes[thread.process].status.is_some();
            self.futex_wake(key, if is_ending { usize::MAX } else { 1 }, u32::MAX);
        }
    }
}
