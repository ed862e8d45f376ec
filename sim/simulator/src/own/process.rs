//! Runs one process of the user's code on its own tokio runtime. Every task of the process pauses and ends with the
//! process, however the task was spawned.

use super::Program;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use tokio::task::{JoinHandle, LocalSet};
use tokio::time::Instant;

pub(super) struct Running {
    /// None only while it is dropped.
    runtime: Option<Runtime>,
    tasks: LocalSet,
    programs: Vec<JoinHandle<()>>,
    idle: Arc<Idle>,
    woken: Arc<WakeFlag>,
    /// What its clock showed at `born`, in microseconds of its machine's clock, as all times here.
    began: Instant,
    born: u64,
}

/// Tells the future that drives a runtime when the runtime has nothing left to do.
#[derive(Default)]
struct Idle {
    awaited: AtomicBool,
    waker: Mutex<Option<Waker>>,
}

impl Idle {
    fn reached(&self) {
        if self.awaited.swap(false, Ordering::Relaxed)
            && let Some(waker) = self.waker.lock().unwrap_or_else(PoisonError::into_inner).take()
        {
            waker.wake();
        }
    }

    async fn wait(&self) {
        self.awaited.store(true, Ordering::Relaxed);
        std::future::poll_fn(|cx| {
            if !self.awaited.load(Ordering::Relaxed) {
                return Poll::Ready(());
            }
            *self.waker.lock().unwrap_or_else(PoisonError::into_inner) = Some(cx.waker().clone());
            Poll::Pending
        })
        .await;
    }
}

/// Remembers whether something woke the tasks of a process that is stopped.
#[derive(Default)]
struct WakeFlag(AtomicBool);

impl std::task::Wake for WakeFlag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Running {
    /// A process that has nothing to do yet.
    pub(super) fn start(now: u64, seed: u64) -> Running {
        let idle: Arc<Idle> = Arc::default();
        let parks = idle.clone();
        let mut builder = Builder::new_current_thread();
        builder.enable_time().start_paused(true).on_thread_park(move || parks.reached());
        // By it `tokio::select!` draws its branches. Without the flag tokio takes one that nobody can set.
        #[cfg(tokio_unstable)]
        builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&seed.to_le_bytes()));
        #[cfg(not(tokio_unstable))]
        let _ = seed;
        let runtime = builder.build().expect("a runtime without I/O needs nothing of the system");
        // Timers count whole milliseconds from here.
        let began = runtime.block_on(async {
            tokio::time::sleep(Duration::from_millis(1)).await;
            Instant::now()
        });
        let tasks = LocalSet::new();
        let programs = Vec::new();
        let woken = Arc::default();
        Running { runtime: Some(runtime), tasks, programs, idle, woken, began, born: now }
    }

    fn runtime(&self) -> &Runtime {
        self.runtime.as_ref().expect("it is not dropped yet")
    }

    /// Run a program beside those that run.
    pub(super) fn spawn(&mut self, program: impl FnOnce() -> Program) {
        let program = self.within(program);
        self.programs.push(self.tasks.spawn_local(program));
    }

    /// Do something that may need the runtime.
    pub(super) fn within<T>(&self, act: impl FnOnce() -> T) -> T {
        let _entered = self.runtime().enter();
        act()
    }

    fn at(&self, now: u64) -> Instant {
        self.began + Duration::from_micros(now - self.born)
    }

    /// Let it run until this moment.
    pub(super) fn run_until(&self, now: u64) {
        // A timer has to be made on the runtime.
        let end = async { tokio::time::sleep_until(self.at(now)).await };
        self.runtime().block_on(self.tasks.run_until(end));
    }

    /// Let it do what it has begun, without time passing, and stop.
    pub(super) fn stop(&mut self) {
        self.runtime().block_on(self.tasks.run_until(self.idle.wait()));
        self.woken.0.store(false, Ordering::Relaxed);
        let bell = self.woken.clone().into();
        let runtime = self.runtime.as_ref().expect("it is not dropped yet");
        let _entered = runtime.enter();
        let _ = Pin::new(&mut self.tasks).poll(&mut Context::from_waker(&bell));
    }

    /// Go on after the time until this moment has passed without it; whether something woke it meanwhile.
    pub(super) fn go_on(&self, now: u64) -> bool {
        self.runtime().block_on(async {
            let missed = self.at(now).saturating_duration_since(Instant::now());
            tokio::time::advance(missed).await;
        });
        self.woken.0.load(Ordering::Relaxed)
    }

    /// Whether its programs and all their tasks have ended.
    pub(super) fn has_ended(&mut self) -> bool {
        self.programs.retain(|program| !program.is_finished());
        if !self.programs.is_empty() || self.runtime().metrics().num_alive_tasks() > 0 {
            return false;
        }
        let runtime = self.runtime.as_ref().expect("it is not dropped yet");
        let _entered = runtime.enter();
        Pin::new(&mut self.tasks).poll(&mut Context::from_waker(Waker::noop())).is_ready()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let Some(runtime) = self.runtime.take() else { return };
        {
            let _entered = runtime.enter();
            drop(std::mem::take(&mut self.tasks));
        }
        // A thread that it has started is not waited for: it may never end.
        runtime.shutdown_background();
    }
}
