//! Gives a thread the answers to its most frequent calls in advance. The runtimes of Go and Java make these calls whenever one
//! thread hands work to another: they wake a futex, look into an epoll instance, and ask for the thread's id.

use crate::guest::layout::field;
use crate::linux::calls::Call;
use crate::linux::files::Kind;
use crate::linux::waiting::{Channel, FutexKey};
use crate::linux::{FileId, Linux, ThreadId};
use linux_raw_sys::general::FUTEX_WAKE_PRIVATE;
use syscalls::Sysno;

/// The calls that a thread is known to make. Answers to others would only cost time.
#[derive(Clone, Default)]
pub(super) struct Habits {
    wakes_futexes: bool,
    /// The epoll instance that it has asked without waiting.
    polled: Option<i32>,
}

impl Habits {
    pub(super) fn learn(&mut self, call: &Call) {
        let [first, second, _, fourth, ..] = call.arguments.map(|argument| argument as u32);
        match Sysno::new(call.number as usize) {
            Some(Sysno::futex) if second == FUTEX_WAKE_PRIVATE => self.wakes_futexes = true,
            Some(Sysno::epoll_wait | Sysno::epoll_pwait) if fourth == 0 => self.polled = Some(first as i32),
            _ => {}
        }
    }
}

impl Linux {
    pub(super) fn offer_answers(&mut self, id: ThreadId) {
        let process = self.threads[id].process;
        let quiet = self.polled_by(id).filter(|(_, epoll)| !self.has_ready_interest(*epoll, process));
        let futexes_end =
            if self.threads[id].fast_path.habits.wakes_futexes { self.list_futexes(id) } else { None };
        let page = &mut self.supervisor.page;
        page.set(field::THREAD_ID, self.threads[id].tid as u64);
        page.set(field::PROCESS_ID, self.processes[process].pid as u64);
        page.set(field::QUIET_EPOLL, quiet.map_or(u64::MAX, |(descriptor, _)| descriptor as u64));
        page.set(field::FUTEXES_END, futexes_end.unwrap_or(0) as u64);
    }

    fn polled_by(&self, id: ThreadId) -> Option<(i32, FileId)> {
        let (process, descriptor) = (self.threads[id].process, self.threads[id].fast_path.habits.polled?);
        let file = self.processes[process].descriptors.get(descriptor)?.file;
        matches!(self.files[file].kind, Kind::Epoll(_)).then_some((descriptor, file))
    }

    /// Lists the private futexes on which threads of this process wait, and returns the end of the list if all fit.
    fn list_futexes(&mut self, id: ThreadId) -> Option<usize> {
        let key = |address| Channel::Futex(FutexKey::Private(self.threads[id].process, address));
        let mut at = field::FUTEXES;
        for (channel, waiters) in self.waiters.range(key(0)..=key(u64::MAX)) {
            let (Channel::Futex(FutexKey::Private(_, address)), ..field::NATIVE_DATA) = (channel, at) else {
                return None;
            };
            self.supervisor.page.set(at, *address);
            self.supervisor.page.set(at + 8, waiters.len() as u64);
            at += 16;
        }
        Some(at)
    }

    /// Brings about the effects of a call that the thread has answered itself. `detail` is the second number of its record.
    pub(super) fn replay_answer(&mut self, id: ThreadId, call: Sysno, detail: usize, result: usize) {
        let process = self.threads[id].process;
        match call {
            Sysno::futex if result > 0 && detail < field::NATIVE_DATA => {
                let key = Channel::Futex(FutexKey::Private(process, self.supervisor.page.get(detail)));
                self.futex_wake(key, result, u32::MAX);
            }
            // This finds nothing, but drops the interests that are no longer candidates.
            Sysno::epoll_wait | Sysno::epoll_pwait => self
                .polled_by(id)
                .into_iter()
                .for_each(|(_, epoll)| _ = self.take_epoll_events(epoll, 1, process)),
            Sysno::nanosleep => self.book_nap(id, detail as u64),
            _ => {}
        }
    }
}
