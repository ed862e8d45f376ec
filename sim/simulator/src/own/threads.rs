//! Lets the threads of a process take turns, so that only one thread of a run is awake at a time and the seed decides which.
//!
//! A thread keeps its turn until it waits for a lock, a channel, another thread or the clock. The threads that the user's code starts
//! are *workers*. The main thread, which runs the tasks, is usually that of the world, because a change of threads costs
//! more than all else in a step. It gets a thread of its own if it must stand still in the middle of a task.

// Only x86-64 Linux with a dynamically linked glibc intercepts the calls that start workers and let them wait.
#![cfg_attr(
    not(all(
        target_os = "linux",
        target_env = "gnu",
        target_arch = "x86_64",
        not(target_feature = "crt-static")
    )),
    allow(dead_code)
)]

use super::current;
use super::env::Surroundings;
use firedrill_contract::Random;
use std::cell::{Cell, RefCell};
use std::io::Write;
use std::ptr;
use std::sync::atomic::{AtomicI32, AtomicU32, AtomicUsize, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// How often the world looks at a worker that keeps its turn.
const INSPECTION: Duration = Duration::from_millis(100);
/// A worker loses its turn after it has slept in the real kernel for so many inspections, or has computed for so many.
const ASLEEP_MAX: u32 = 20;
const BUSY_MAX: u32 = 600;
/// The turns that workers get while a main thread waits which cannot stand still.
const TURNS_MAX: usize = 100_000;
/// The turns that the workers of a dead process get to end, and how many of them may follow a sleep.
const LAST_TURNS: usize = 1_000;
const LAST_SLEEPS: usize = 3;
/// The value of [`Thread::calls`] for a thread that is no longer simulated.
const RELEASED: i32 = -1;

/// The wait of a thread. Either part ends it.
#[derive(Clone, Copy, Default)]
pub(super) struct Wait {
    /// The address of a word of the waiting thread, and the value that it must leave.
    pub(super) word: Option<(usize, u32)>,
    /// A time on the machine's monotonic clock, in microseconds.
    pub(super) deadline: Option<u64>,
}

impl Wait {
    pub(super) fn until(deadline: u64) -> Wait {
        Wait { word: None, deadline: Some(deadline) }
    }

    pub(super) fn has_changed(self) -> bool {
        self.word.is_some_and(|(address, value)| {
            // SAFETY: the waiting thread keeps the word alive.
            unsafe { &*ptr::with_exposed_provenance::<AtomicU32>(address) }.load(Ordering::Acquire) != value
        })
    }

    fn is_over(self, now: u64) -> bool {
        self.has_changed() || self.deadline.is_some_and(|deadline| deadline <= now)
    }
}

#[derive(Clone, Copy)]
pub(super) enum State {
    Running,
    Waiting(Wait),
    /// A main thread has run all tasks that were ready.
    Idle,
    /// It stands at a point for which a fault waits.
    AtPoint,
    Ended,
}

pub(super) struct Thread {
    state: Mutex<State>,
    changed: Condvar,
    is_worker: bool,
    /// The number of calls into the simulation that it is in, or [`RELEASED`].
    calls: AtomicI32,
    /// It is 1 after a worker's end, so that others can wait for that.
    pub(super) has_ended: AtomicU32,
    /// A worker's `pthread_t`, and its id in the kernel.
    pub(super) handle: AtomicUsize,
    pub(super) id: AtomicI32,
}

thread_local! {
    static THIS: Cell<*const Thread> = const { Cell::new(ptr::null()) };
}

#[inline]
fn this<'a>() -> Option<&'a Thread> {
    // SAFETY: `Thread::live` keeps the value alive for as long as it is set.
    unsafe { THIS.get().as_ref() }
}

/// While this lives, the calling thread cannot lose its turn.
pub(super) struct Call(Option<&'static Thread>);

/// Returns nothing on a thread that is no longer simulated.
#[inline]
pub(super) fn begin_call() -> Option<Call> {
    let Some(thread) = this() else { return Some(Call(None)) };
    let deeper = |calls| (calls != RELEASED).then_some(calls + 1);
    thread.calls.try_update(Ordering::AcqRel, Ordering::Acquire, deeper).ok()?;
    Some(Call(Some(thread)))
}

impl Drop for Call {
    #[inline]
    fn drop(&mut self) {
        if let Some(thread) = self.0 {
            thread.calls.fetch_sub(1, Ordering::AcqRel);
        }
    }
}

pub(super) fn is_worker() -> bool {
    this().is_some_and(|thread| thread.is_worker)
}

impl Thread {
    /// A thread that is ready for its first turn.
    pub(super) fn new(is_worker: bool) -> Arc<Thread> {
        Arc::new(Thread {
            state: Mutex::new(State::Waiting(Wait::until(0))),
            changed: Condvar::new(),
            is_worker,
            calls: AtomicI32::new(0),
            has_ended: AtomicU32::new(0),
            handle: AtomicUsize::new(0),
            id: AtomicI32::new(0),
        })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn state(&self) -> State {
        current::outside(|| *self.lock())
    }

    /// Call this on the new thread. It waits for its first turn, and runs `body` as a part of the process.
    pub(super) fn live<T>(&self, process: *const Surroundings, body: impl FnOnce() -> T) -> T {
        self.await_turn();
        current::join_drill();
        THIS.set(self);
        let result = current::inside(process, body);
        THIS.set(ptr::null());
        self.has_ended.store(1, Ordering::Release);
        self.enter(State::Ended);
        result
    }

    fn enter(&self, state: State) {
        *self.lock() = state;
        self.changed.notify_all();
    }

    fn await_turn(&self) {
        drop(self.changed.wait_while(self.lock(), |state| !matches!(state, State::Running)));
    }

    /// Ends the turn of the calling thread, and returns with its next one.
    pub(super) fn stand(&self, state: State) {
        current::outside(|| {
            self.enter(state);
            self.await_turn();
        });
    }

    /// Gives the thread a turn, and returns the state in which that ends. A worker that does not end its turn is released, and has no state.
    pub(super) fn resume(&self) -> Option<State> {
        current::outside(|| {
            self.enter(State::Running);
            let mut asleep = 0;
            for inspections in 1.. {
                let is_running = |state: &mut State| matches!(state, State::Running);
                let waited = self.changed.wait_timeout_while(self.lock(), INSPECTION, is_running);
                let state = *waited.unwrap_or_else(PoisonError::into_inner).0;
                if !matches!(state, State::Running) {
                    return Some(state);
                }
                asleep = if self.sleeps_in_kernel() { asleep + 1 } else { 0 };
                if self.is_worker && (asleep >= ASLEEP_MAX || inspections >= BUSY_MAX) && self.release() {
                    break;
                }
            }
            None
        })
    }

    fn sleeps_in_kernel(&self) -> bool {
        let path = format!("/proc/self/task/{}/stat", self.id.load(Ordering::Relaxed));
        let status = std::fs::read_to_string(path).unwrap_or_default();
        status.rsplit_once(") ").is_some_and(|(_, fields)| fields.starts_with('S'))
    }

    fn release(&self) -> bool {
        self.calls.compare_exchange(0, RELEASED, Ordering::AcqRel, Ordering::Acquire).is_ok()
    }

    pub(super) fn is_released(&self) -> bool {
        self.calls.load(Ordering::Acquire) == RELEASED
    }

    fn wait(&self) -> Option<Wait> {
        if let State::Waiting(wait) = self.state() { Some(wait) } else { None }
    }

    pub(super) fn is_ready(&self, now: u64) -> bool {
        self.wait().is_some_and(|wait| wait.is_over(now))
    }

    pub(super) fn deadline(&self) -> Option<u64> {
        self.wait()?.deadline
    }
}

/// The workers of a process.
#[derive(Default)]
pub(super) struct Workers {
    pub(super) all: RefCell<Vec<Arc<Thread>>>,
    /// The addresses of locks that have turned out to be held by a thread of this process.
    pub(super) own_locks: RefCell<Vec<usize>>,
}

impl Workers {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.all.borrow().is_empty()
    }

    #[inline]
    pub(super) fn next_deadline(&self) -> Option<u64> {
        self.all.borrow().iter().filter_map(|worker| worker.deadline()).min()
    }
}

impl Surroundings {
    /// Draws one of the workers whose wait is over.
    pub(super) fn ready_worker(&self) -> Option<Arc<Thread>> {
        if self.workers.is_empty() {
            return None;
        }
        let all = self.workers.all.borrow();
        let ready: Vec<_> = all.iter().filter(|worker| worker.is_ready(self.clock.now())).collect();
        let last = ready.len().checked_sub(1)?;
        Some(ready[self.board.order.borrow_mut().between(0, last as u64) as usize].clone())
    }

    /// Gives a thread of this process a turn. Returns whether it stands at a point now.
    pub(super) fn resume(&self, thread: &Arc<Thread>) -> bool {
        let state = thread.resume();
        if state.is_none() && !self.is_dead.get() {
            self.board.add_problem(format!(
                "a thread of {} (spawn_blocking, std::thread) waits in a call that is not simulated, such as that of a C library \
                 or of a second runtime, so it cannot run in virtual time",
                self.name
            ));
        }
        if matches!(state, None | Some(State::Ended)) {
            self.workers.all.borrow_mut().retain(|worker| !Arc::ptr_eq(worker, thread));
        }
        matches!(state, Some(State::AtPoint))
    }

    /// Lets the workers of a dead process end. Nothing can unwind a thread from a wait, so those that keep sleeping stand still forever.
    pub(super) fn end_workers(&self) {
        let mut sleeps = 0;
        for _ in 0..LAST_TURNS {
            if let Some(worker) = self.ready_worker() {
                self.resume(&worker);
            } else if let Some(deadline) = self.workers.next_deadline()
                && sleeps < LAST_SLEEPS
            {
                sleeps += 1;
                self.clock.skip_to(deadline);
            } else {
                break;
            }
        }
        // A thread that only waits for work may belong to a pool that other tests use too.
        for worker in self.workers.all.take() {
            if worker.deadline().is_none() && worker.release() {
                current::outside(|| worker.enter(State::Running));
            }
        }
    }

    /// Runs the workers until a wait is over, for a main thread that cannot stand still. Returns false if that does not happen.
    fn wait_in_place(&self, wait: Wait) -> bool {
        for _ in 0..TURNS_MAX {
            if wait.is_over(self.clock.now()) {
                return true;
            }
            if let Some(worker) = self.ready_worker() {
                self.resume(&worker);
                continue;
            }
            let deadlines = wait.deadline.into_iter().chain(self.workers.next_deadline());
            let Some(deadline) = deadlines.min() else { break };
            // The other machines would have to run meanwhile.
            if !self.is_dead.get() {
                self.board.needs_threads.set(true);
                self.die();
            }
            self.clock.skip_to(deadline);
        }
        false
    }
}

/// Lets the calling thread of a process wait in virtual time. Returns false if nothing in the simulation can end the wait.
pub(super) fn wait(wait: Wait) -> bool {
    let thread = this();
    if let Some(thread) = thread {
        if thread.is_worker || !current::is_dead() {
            thread.stand(State::Waiting(wait));
        }
        if thread.is_worker || !current::is_dead() {
            return true;
        }
    }
    let is_over = current::with(|process| process.wait_in_place(wait)).unwrap_or(false);
    if !is_over && let Some(thread) = thread {
        thread.stand(State::Ended);
    }
    is_over
}

/// Lets the calling thread of a process sleep for this many microseconds.
pub(super) fn sleep(micros: u64) {
    if let Some(now) = current::with(|process| process.clock.now()) {
        wait(Wait::until(now.saturating_add(micros)));
    }
}

/// Lets the whole process stand still until the harness has seen what has happened.
pub(super) fn stand_at_point() {
    if let Some(thread) = this() {
        thread.stand(State::AtPoint);
    }
}

/// Ends the test program, because the world's own thread is stuck in the user's code and cannot unwind from there.
pub(super) fn abort_deadlock() -> ! {
    let name = current::with(|process| process.name.to_string()).unwrap_or_default();
    // The test harness would not show captured output any more.
    _ = writeln!(
        std::io::stderr(),
        "firedrill: a task of {name} blocks its runtime forever, in a lock, a channel or a join of std. Await it instead, or \
         move it into spawn_blocking"
    );
    std::process::abort()
}
