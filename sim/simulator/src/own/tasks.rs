//! Runs the tasks of one process on its own tokio runtime, one step at a time.
//!
//! A step ends when the runtime parks. It then tells the operating system how long it wants to sleep, so [`super::system`] learns its next
//! timer, and the world can skip the time until then. Where those calls are not intercepted, the runtime has a paused clock and takes a
//! step in every tick.

use super::env::Surroundings;
use super::{Program, TICK, current, system, tokio_seed};
use firedrill_contract::Random;
use std::cell::{Cell, OnceCell, RefCell};
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use tokio::runtime::{Builder, LocalOptions, LocalRuntime, RuntimeMetrics};
use tokio::time::{Instant, Sleep};

const YEAR: Duration = Duration::from_secs(365 * 24 * 60 * 60);
/// After how many tasks that woke each other a runtime takes one that an input has woken. The last value is tokio's default.
const INPUT_INTERVALS: [u32; 4] = [1, 2, 3, 31];
/// Each start of a process draws one, so that some runs reorder its tasks seldom and others often.
const YIELD_SHARES: [u64; 4] = [0, 4, 16, 64];

const NO_THREADS: &str = "called spawn_blocking or tokio::fs, whose threads run in virtual time only on x86-64 Linux with glibc. \
                          Keep the work on the runtime, and use firedrill::own::fs";

/// The present step of a runtime, as the code around it sees it. All times are on the machine's monotonic clock.
#[derive(Default)]
pub(super) struct Step {
    /// The programs that the next step starts.
    pub(super) new_programs: RefCell<Vec<Program>>,
    /// When the runtime needs its next step, unless something wakes a task.
    pub(super) next: Cell<u64>,
    /// The runtime has nothing to do, and is about to sleep.
    pub(super) is_parking: Cell<bool>,
    /// A step that lasts until this time is interrupted, so that a task which only yields cannot stop the world.
    pub(super) limit: Cell<u64>,
    has_ended: Cell<bool>,
    /// The share of reads and writes before which a task yields, in 256ths, and the generator that chooses them.
    yield_share: Cell<u64>,
    yield_state: Cell<u64>,
    waker: OnceCell<Waker>,
    metrics: OnceCell<RuntimeMetrics>,
}

impl Step {
    /// Makes the runtime return to the world.
    pub(super) fn end(&self, next: u64) {
        if !self.has_ended.replace(true) {
            self.next.set(next);
            self.waker.get().into_iter().for_each(Waker::wake_by_ref);
        }
    }

    /// Whether the running task should yield before it uses a socket.
    #[inline]
    pub(super) fn yields(&self) -> bool {
        // Knuth's linear congruential generator, because this runs for each read and write.
        self.yield_state.update(|state| state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1));
        self.yield_state.get() >> 56 < self.yield_share.get()
    }

    /// Whether anything has woken a task since the last step.
    #[inline]
    pub(super) fn has_woken_tasks(&self) -> bool {
        self.metrics.get().is_some_and(|metrics| metrics.global_queue_depth() > 0)
    }

    /// Whether all programs and all their tasks have ended.
    pub(super) fn has_no_tasks(&self) -> bool {
        self.metrics.get().is_some_and(|metrics| metrics.num_alive_tasks() == 0)
    }
}

pub(super) struct Tasks {
    runtime: LocalRuntime,
    clock: RuntimeClock,
}

enum RuntimeClock {
    /// Without any timer, a runtime would park without asking for a time.
    Intercepted { _far_timer: Pin<Box<Sleep>> },
    /// The times of the runtime's clock and of the machine's at the start.
    Paused { began: Instant, born: u64 },
}

impl Tasks {
    /// Call this and the other methods [inside](current::inside) the process, on its main thread.
    pub(super) fn new(process: &Surroundings, can_stand: bool) -> Tasks {
        let mut builder = Builder::new_current_thread();
        builder.enable_time();
        {
            let mut order = process.board.order.borrow_mut();
            tokio_seed::seed(&mut builder, order.between(1, u64::MAX));
            builder.global_queue_interval(INPUT_INTERVALS[order.between(0, 3) as usize]);
            process.step.yield_share.set(YIELD_SHARES[order.between(0, 3) as usize]);
            process.step.yield_state.set(order.between(1, u64::MAX));
        }
        if can_stand {
            // No further task may run after the one in which the process was killed.
            builder.event_interval(1);
        }
        let is_intercepted = system::intercepts_waits();
        if is_intercepted {
            builder.on_thread_park(|| _ = current::with(|process| process.step.is_parking.set(true)));
            builder.on_thread_unpark(|| _ = current::with(|process| process.step.is_parking.set(false)));
        } else {
            builder.start_paused(true).on_thread_park(|| _ = current::with(|process| process.step.end(0)));
            builder.thread_name_fn(|| {
                current::with(|process| process.crash(NO_THREADS.to_owned()));
                "refused".to_owned()
            });
        }
        let runtime = builder.build_local(LocalOptions::default()).expect("it needs nothing of the system");
        _ = process.step.metrics.set(runtime.metrics());
        let entered = runtime.enter();
        let clock = if is_intercepted {
            let mut far_timer = Box::pin(tokio::time::sleep(YEAR));
            _ = far_timer.as_mut().poll(&mut Context::from_waker(Waker::noop()));
            RuntimeClock::Intercepted { _far_timer: far_timer }
        } else {
            RuntimeClock::Paused { began: Instant::now(), born: process.clock.now() }
        };
        drop(entered);
        Tasks { runtime, clock }
    }

    /// Runs all tasks that are ready, and those that they wake.
    pub(super) fn step(&self, process: &Surroundings) {
        let step = &process.step;
        step.has_ended.set(false);
        step.limit.set(process.clock.now() + TICK);
        let until_parked = poll_fn(|cx| {
            step.waker.get_or_init(|| cx.waker().clone());
            for program in step.new_programs.borrow_mut().drain(..) {
                tokio::task::spawn_local(program);
            }
            if !step.has_ended.get() {
                return Poll::Pending;
            }
            announce_leader(process);
            Poll::Ready(())
        });
        // The panic hook has recorded the crash.
        _ = catch_unwind(AssertUnwindSafe(|| match self.clock {
            RuntimeClock::Intercepted { .. } => self.runtime.block_on(until_parked),
            RuntimeClock::Paused { began, born } => self.runtime.block_on(async {
                let now = began + Duration::from_micros(process.clock.now() - born);
                tokio::time::advance(now.saturating_duration_since(Instant::now())).await;
                until_parked.await;
            }),
        }));
    }

    /// Drops all tasks of a dead process.
    pub(super) fn end(self, process: &Surroundings) {
        let Tasks { runtime, clock } = self;
        {
            let _entered = runtime.enter();
            drop((clock, process.step.new_programs.take()));
            _ = catch_unwind(AssertUnwindSafe(|| process.hooks.clear()));
        }
        runtime.shutdown_background();
    }
}

fn announce_leader(process: &Surroundings) {
    if let Some(announce) = &*process.hooks.leads.borrow() {
        let readings = process.clock.readings();
        announce();
        // A lease can run out without any timer.
        if process.clock.readings() > readings {
            process.step.next.set(0);
        }
    }
}
