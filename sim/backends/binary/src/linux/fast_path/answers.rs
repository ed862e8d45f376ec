//! Gives a thread the answers to its most frequent calls in advance. The runtimes of Go and Java make these calls whenever one
//! thread hands work to another: they wake a futex, signal an eventfd, look into an epoll instance, and ask for the thread's id.
//! A thread may also close the file, directory or epoll instance that it has just used.

use crate::guest::Sysno;
use crate::guest::layout::field;
use crate::linux::calls::Call;
use crate::linux::files::Kind;
use crate::linux::waiting::{Channel, FutexKey};
use crate::linux::{FileId, Linux, ThreadId};
use linux_raw_sys::general::{EPOLL_CTL_MOD, FUTEX_WAKE_PRIVATE, WNOHANG};

/// A field of the page has this value if it offers no descriptor.
pub(super) const NONE: u64 = u64::MAX;

/// The calls that a thread is known to make. Answers to others would only cost time.
#[derive(Clone, Copy, Default)]
pub(super) struct Habits {
    wakes_futexes: bool,
    /// The epoll instance that it has asked without waiting.
    polled: Option<i32>,
    /// The instance of its last `EPOLL_CTL_MOD`. Threads that only add and remove interests do that too rarely to gain.
    pub(super) edited: Option<i32>,
    /// The descriptor of its last `lseek`.
    pub(super) sought: Option<i32>,
    /// The pipe that it has last read, and the one to which it has last written a single byte.
    pub(super) pipe_input: Option<i32>,
    pub(super) pipe_output: Option<i32>,
    /// The eventfd that it has last read or written.
    counter: Option<i32>,
    /// The first argument of its last call, which is often a descriptor.
    pub(super) last_used: Option<i32>,
    pub(super) polls_children: bool,
    pub(super) reads_usage: bool,
}

impl Linux {
    pub(super) fn learn_habits(&mut self, call: &Call) {
        let [first, second, third, fourth, ..] = call.arguments.map(|argument| argument as i32);
        let kind = self.open_at(call.thread, Some(first)).map(|(.., kind)| kind);
        let is_counter = matches!(kind, Some(Kind::Counter { .. }));
        let is_pipe = matches!(kind, Some(Kind::Pipe(_)));
        let habits = &mut self.threads[call.thread].fast_path.habits;
        habits.last_used = Some(first);
        match Sysno::new(call.number as usize) {
            Some(Sysno::futex) if second == FUTEX_WAKE_PRIVATE as i32 => habits.wakes_futexes = true,
            Some(Sysno::epoll_wait | Sysno::epoll_pwait) if fourth == 0 => habits.polled = Some(first),
            Some(Sysno::read | Sysno::write) if is_counter => habits.counter = Some(first),
            Some(Sysno::read) if is_pipe => habits.pipe_input = Some(first),
            Some(Sysno::write) if is_pipe && third == 1 => habits.pipe_output = Some(first),
            Some(Sysno::epoll_ctl) if second == EPOLL_CTL_MOD as i32 => habits.edited = Some(first),
            Some(Sysno::lseek) => habits.sought = Some(first),
            Some(Sysno::wait4) if first == -1 && third == WNOHANG as i32 => habits.polls_children = true,
            Some(Sysno::getrusage) => habits.reads_usage = true,
            _ => {}
        }
    }

    /// The descriptor as the page holds it, with its open file.
    pub(super) fn open_at(&self, id: ThreadId, descriptor: Option<i32>) -> Option<(u64, FileId, &Kind)> {
        let file = self.processes[self.threads[id].process].descriptors.get(descriptor?)?.file;
        Some((descriptor? as u64, file, &self.files[file].kind))
    }

    /// The descriptor of the epoll instance that the thread polls, if no file other than `ignored` has an event there.
    pub(super) fn quiet_epoll(&mut self, id: ThreadId, ignored: Option<FileId>) -> Option<u64> {
        let (descriptor, epoll, Kind::Epoll(_)) =
            self.open_at(id, self.threads[id].fast_path.habits.polled)?
        else {
            return None;
        };
        (!self.has_ready_interest_beside(epoll, self.threads[id].process, ignored)).then_some(descriptor)
    }

    pub(super) fn offer_answers(&mut self, id: ThreadId) {
        let process = self.threads[id].process;
        let habits = self.threads[id].fast_path.habits;
        let quiet = self.quiet_epoll(id, None);
        let closable = self.open_at(id, habits.last_used).filter(|(.., kind)| {
            matches!(kind, Kind::Regular { .. } | Kind::Directory { .. } | Kind::Text { .. } | Kind::Epoll(_))
        });
        let (counter, count) = match self.open_at(id, habits.counter) {
            // A small count cannot overflow within a slice.
            Some((descriptor, _, &Kind::Counter { value: value @ ..=0xffff, is_semaphore: false })) => {
                (descriptor, value)
            }
            _ => (NONE, 0),
        };
        let closable = closable.map_or(NONE, |(descriptor, ..)| descriptor);
        let answers_wakes = habits.wakes_futexes && !self.threads[id].has_spun;
        let futexes_end = if answers_wakes { self.list_futexes(id) } else { None };
        let page = &mut self.supervisor.page;
        page.set(field::THREAD_ID, self.threads[id].tid as u64);
        page.set(field::PROCESS_ID, self.processes[process].pid as u64);
        page.set(field::QUIET_EPOLL, quiet.unwrap_or(NONE));
        page.set(field::FUTEXES_END, futexes_end.unwrap_or(0) as u64);
        page.set(field::CLOSABLE, closable);
        page.set(field::COUNTER, counter);
        page.set(field::COUNT, count);
    }

    /// Lists the private futexes on which threads of this process wait, and returns the end of the list if all fit.
    fn list_futexes(&mut self, id: ThreadId) -> Option<usize> {
        let key = |address| Channel::Futex(FutexKey::Private(self.threads[id].process, address));
        let mut at = field::FUTEXES;
        for (channel, waiters) in self.waiters.range(key(0)..=key(u64::MAX)) {
            let Channel::Futex(FutexKey::Private(_, address)) = channel else { return None };
            if at >= field::NATIVE_DATA {
                return None;
            }
            self.supervisor.page.set(at, *address);
            self.supervisor.page.set(at + 8, waiters.len() as u64);
            at += 16;
        }
        Some(at)
    }

    /// Brings about the effects of a call that the thread has answered itself. `detail` is the second number of its record.
    pub(super) fn replay_answer(&mut self, id: ThreadId, call: Sysno, detail: usize, result: usize) {
        let process = self.threads[id].process;
        let habits = self.threads[id].fast_path.habits;
        match call {
            Sysno::futex if result > 0 && detail < field::NATIVE_DATA => {
                let key = Channel::Futex(FutexKey::Private(process, self.supervisor.page.get(detail)));
                self.futex_wake(key, result, u32::MAX);
            }
            // This finds nothing, but drops the interests that are no longer candidates.
            Sysno::epoll_wait | Sysno::epoll_pwait => {
                if let Some((_, epoll, Kind::Epoll(_))) = self.open_at(id, habits.polled) {
                    self.take_epoll_events(epoll, 1, process);
                }
            }
            Sysno::read | Sysno::write => {
                let Some((_, file, &Kind::Counter { value, is_semaphore })) =
                    self.open_at(id, habits.counter)
                else {
                    return;
                };
                let (value, channel) = match call {
                    Sysno::read => (0, Channel::CounterRoom(file)),
                    _ => (value.saturating_add(1), Channel::File(file)),
                };
                self.files[file].kind = Kind::Counter { value, is_semaphore };
                self.notify(channel);
            }
            Sysno::close => {
                _ = habits.last_used.map(|it| self.replace_descriptor(process, it as usize, None))
            }
            Sysno::open | Sysno::openat => self.replay_own_open(id),
            Sysno::getrusage if detail != 0 => self.count_clock_reading(self.threads[id].node),
            Sysno::nanosleep => self.book_nap(id, std::time::Duration::from_nanos(detail as u64)),
            _ => {}
        }
    }
}
