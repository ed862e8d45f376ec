//! Blocks and wakes threads. A handler that cannot finish its call names the channels that it waits on, and runs again
//! when any of them is notified. A wake-up may therefore always be spurious.

use super::calls::{Call, Halt};
use super::clocks::Alarm;
use super::fs::InodeId;
use super::{Event, FileId, Linux, PipeId, ProcessId, ThreadId};
use crate::guest::layout::TIMER_SLACK;
use firedrill_contract::Random;
use firedrill_simulator::kernel::lateness::Wake;
use firedrill_simulator::shared::net::SocketId;
use firedrill_simulator::world::HostIndex;
use rustix::io::Errno;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Channel {
    Socket(SocketId),
    PipeData(PipeId),
    PipeRoom(PipeId),
    File(FileId),
    /// An eventfd has been read.
    CounterRoom(FileId),
    Futex(FutexKey),
    /// A child of this process has ended, or has stopped sharing its memory.
    Children(ProcessId),
    /// This process has ended.
    End(ProcessId),
    Signals(ProcessId),
    Disk(usize),
    /// A context of asynchronous requests.
    Aio(ProcessId, u64),
    Locks(usize),
    /// A set of semaphores of a node.
    Semaphores(usize, i32),
    WallClock(HostIndex),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FutexKey {
    Private(ProcessId, u64),
    /// A store, a file of it, and an offset.
    Shared(usize, InodeId, u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timeout {
    Never,
    /// So many nanoseconds after the call first waited.
    After(u64),
    Monotonic(u64),
    Wall(u64),
}

/// What a signal with a handler does to a waiting call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum OnSignal {
    /// The call starts again if the handler has `SA_RESTART`, and fails with `EINTR` otherwise.
    Restart,
    Fail,
    /// The signal waits for the call.
    Defer,
}

impl Linux {
    /// Parks the calling thread. Returns `Ok` only once the timeout has passed; callers pass every other result on.
    pub(super) fn wait(
        &mut self,
        call: &mut Call,
        channels: &[Channel],
        timeout: Timeout,
        on_signal: OnSignal,
    ) -> Result<(), Halt> {
        let node = call.node;
        let now = self.monotonic(call.node);
        let has_waited = call.timeout.is_some();
        let timeout = *call.timeout.get_or_insert(match timeout {
            Timeout::After(span) => Timeout::Monotonic(now + span),
            other => other,
        });
        let due = self.due(node, timeout);
        if due.is_some_and(|due| due <= now) {
            self.threads[call.thread].fast_path.has_timed_out = has_waited;
            return Ok(());
        }
        // Even a call that defers signals must ask, because that discards the signals which the process ignores.
        if let Some(handler_restarts) = self.interruption(call.thread) {
            match on_signal {
                OnSignal::Restart if handler_restarts => return Err(Halt::Restart),
                OnSignal::Restart | OnSignal::Fail => return Err(Errno::INTR.into()),
                OnSignal::Defer => {}
            }
        }
        let timer = due.map(|due| {
            let slack = self.draw_slack();
            self.set_timer(node, due.saturating_add(slack), Alarm::Timeout(call.thread))
        });
        let thread = &mut self.threads[call.thread];
        thread.is_blocked = true;
        thread.timer = timer;
        thread.channels.extend_from_slice(channels);
        if matches!(timeout, Timeout::Wall(_)) {
            thread.channels.push(Channel::WallClock(self.nodes[node].host));
        }
        for channel in &thread.channels {
            self.waiters.entry(*channel).or_default().push(call.thread);
        }
        Err(Halt::Block)
    }

    pub(super) fn draw_slack(&mut self) -> u64 {
        TIMER_SLACK + self.schedule.random.between(0, TIMER_SLACK / 5)
    }

    /// The monotonic time at which a wait ends.
    fn due(&self, node: usize, timeout: Timeout) -> Option<u64> {
        match timeout {
            Timeout::Never | Timeout::After(_) => None,
            Timeout::Monotonic(due) => Some(due),
            Timeout::Wall(due) => Some(self.monotonic_at(node, due)),
        }
    }

    /// Whether a call has waited, and its time is over.
    pub(super) fn has_expired(&self, call: &Call) -> bool {
        call.timeout
            .and_then(|timeout| self.due(call.node, timeout))
            .is_some_and(|due| due <= self.monotonic(call.node))
    }

    /// Parks the calling thread without a timeout.
    pub(super) fn wait_for(&mut self, call: &mut Call, channels: &[Channel], on_signal: OnSignal) -> Halt {
        call.timeout = None;
        self.wait(call, channels, Timeout::Never, on_signal).expect_err("it cannot time out")
    }

    /// Takes a thread out of everything that could wake it.
    pub(super) fn stop_waiting(&mut self, id: ThreadId) {
        let thread = &mut self.threads[id];
        thread.is_blocked = false;
        for channel in thread.channels.drain(..) {
            if let Some(waiters) = self.waiters.get_mut(&channel) {
                waiters.retain(|waiter| *waiter != id);
                if waiters.is_empty() {
                    self.waiters.remove(&channel);
                }
            }
        }
        let node = thread.node;
        let timer = thread.timer.take();
        self.cancel_timer(node, timer);
    }

    /// Lets a waiting thread run. On a busy machine it gets a CPU only later.
    pub(super) fn unblock(&mut self, id: ThreadId, cause: Wake) {
        if !self.threads.get(id).is_some_and(|thread| thread.is_blocked) {
            return;
        }
        self.stop_waiting(id);
        let node = self.threads[id].node;
        let now = self.now;
        match self.late_wakes.as_mut().map_or(0, |late| late.draw(node as u16, now / 1_000, cause)) {
            0 => self.enqueue(id),
            micros => _ = self.set_timer(node, self.monotonic(node) + micros * 1_000, Alarm::Scheduled(id)),
        }
    }

    pub(super) fn notify(&mut self, channel: Channel) {
        for thread in self.waiters.remove(&channel).unwrap_or_default() {
            self.unblock(thread, Wake::Arrival);
        }
        self.notify_watchers(channel);
    }

    /// Passes the network's changes on to the threads, or to the world if the socket is not a guest's.
    pub(super) fn notify_sockets(&mut self) {
        let mut changes = Vec::new();
        self.net.take_changes(&mut changes);
        for change in changes {
            match self.nodes.get(usize::from(change.owner)) {
                Some(_) => self.notify(Channel::Socket(change.socket)),
                None => self.events.push(Event::Socket(change)),
            }
        }
    }
}
