//! Runs the clients on one runtime inside the world's own process, and reads the output of the child processes.
//!
//! Nothing here is generic over the system, so this code is compiled once instead of once per system.

use super::wire::{Line, monotonic};
use firedrill_contract::{Orchestration, SocketAddrV4};
use firedrill_driver::driver::Exited;
use firedrill_simulator::world::Happening;
use std::cell::{Cell, RefCell};
use std::io::{self, BufRead, BufReader};
use std::pin::Pin;
use std::process::ChildStdout;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinHandle, LocalSet};

/// What clients tell, and when.
pub(super) type ClientEvents = Rc<RefCell<Vec<(u64, Happening)>>>;

/// What processes that live here order of others: clients, and those that restart others without being called themselves.
pub(super) type Orders = Rc<RefCell<Vec<(SocketAddrV4, Orchestration)>>>;

/// What is heard of a child, by node and incarnation.
pub(super) enum ChildEvent {
    Line(u16, u32, Line),
    Ended(u16, u32),
}

/// The clients, and the news of all others.
pub(super) struct Home {
    runtime: tokio::runtime::Runtime,
    tasks: LocalSet,
    pub(super) reported: ClientEvents,
    pub(super) orders: Orders,
    event: mpsc::UnboundedReceiver<ChildEvent>,
    sender: mpsc::UnboundedSender<ChildEvent>,
    /// Longest time that a process, or the clients here, stood still though no fault had stopped them: the machine was busy.
    pub(super) stall: Duration,
}

impl Home {
    pub(super) fn new() -> io::Result<Home> {
        let (sender, event) = mpsc::unbounded_channel();
        Ok(Home {
            runtime: tokio::runtime::Builder::new_current_thread().enable_all().build()?,
            tasks: LocalSet::new(),
            reported: ClientEvents::default(),
            orders: Orders::default(),
            event,
            sender,
            stall: Duration::ZERO,
        })
    }

    /// Run a client. It has no ports and no files: nothing can keep it from running.
    pub(super) fn run(&self, client: Pin<Box<dyn Future<Output = io::Result<Exited>>>>) -> Running {
        let tasks = LocalSet::new();
        tasks.spawn_local(client);
        let freezer = Rc::new(Freezer::default());
        let task = self.tasks.spawn_local(Freezable { tasks, freezer: freezer.clone() });
        Running { task, freezer }
    }

    /// Run a task beside the clients.
    pub(super) fn spawn(&self, task: impl Future<Output = ()> + 'static) -> AbortHandle {
        self.tasks.spawn_local(task).abort_handle()
    }

    /// Do what needs the clients' runtime, such as to listen on a socket.
    pub(super) fn within<T>(&self, work: impl FnOnce() -> T) -> T {
        let _entered = self.runtime.enter();
        work()
    }

    /// Ask something again and again, as long as what is returned is kept, and hear each answer that differs from the one before.
    pub(super) fn ask<T: PartialEq + Clone + Send + 'static>(
        &self,
        node: u16,
        incarnation: u32,
        every: Duration,
        question: impl Fn() -> Option<T> + Send + 'static,
        line: impl Fn(T) -> Line + Send + 'static,
    ) -> Arc<()> {
        let wanted = Arc::new(());
        let sender = self.sender.clone();
        let asking = Arc::downgrade(&wanted);
        std::thread::spawn(move || {
            let mut known = None;
            while asking.strong_count() > 0 {
                let answer = question();
                if answer.is_some() && answer != known {
                    known.clone_from(&answer);
                    let lines = answer.into_iter().map(&line);
                    lines.for_each(|line| drop(sender.send(ChildEvent::Line(node, incarnation, line))));
                }
                std::thread::park_timeout(every);
            }
        });
        wanted
    }

    /// Listen to a child until its output ends; `read` finds in a line of it what it tells.
    pub(super) fn listen_to(
        &self,
        node: u16,
        incarnation: u32,
        output: ChildStdout,
        mut read: impl FnMut(&str) -> Vec<Line> + Send + 'static,
    ) {
        let sender = self.sender.clone();
        std::thread::spawn(move || {
            for line in BufReader::new(output).lines() {
                let Ok(line) = line else { break };
                for line in read(&line) {
                    if sender.send(ChildEvent::Line(node, incarnation, line)).is_err() {
                        return;
                    }
                }
            }
            let _ = sender.send(ChildEvent::Ended(node, incarnation));
        });
    }

    /// The next news while the clients stand still; `None`: there was none for so long.
    pub(super) fn await_event(&mut self, patience: Duration) -> Option<ChildEvent> {
        let event = async { tokio::time::timeout(patience, self.event.recv()).await };
        self.runtime.block_on(event).ok().flatten()
    }

    /// Events that have arrived already.
    pub(super) fn more_events(&mut self) -> Option<ChildEvent> {
        self.event.try_recv().ok()
    }

    /// Let the clients run until something is heard or told, or the clock shows `until`.
    pub(super) fn run_until(&mut self, until: u64) -> Option<ChildEvent> {
        let Home { runtime, tasks, reported, orders, event, stall, .. } = self;
        runtime.block_on(tasks.run_until(async {
            loop {
                let left = until.saturating_sub(monotonic());
                if left == 0 || !reported.borrow().is_empty() || !orders.borrow().is_empty() {
                    return None;
                }
                // Clients tell without waking us: look every millisecond.
                let nap = Duration::from_micros(left.min(1_000));
                let slept = monotonic();
                if let Ok(Some(event)) = tokio::time::timeout(nap, event.recv()).await {
                    return Some(event);
                }
                *stall = (*stall).max(Duration::from_micros(monotonic() - slept).saturating_sub(nap));
            }
        }))
    }
}

/// A client that runs here, and can be stopped with all its tasks like a process.
pub(super) struct Running {
    task: JoinHandle<()>,
    freezer: Rc<Freezer>,
}

impl Running {
    /// Stop it, or let it go on.
    pub(super) fn freeze(&self, frozen: bool) {
        self.freezer.frozen.set(frozen);
        if let Some(waker) = self.freezer.waker.borrow_mut().take() {
            waker.wake();
        }
    }

    pub(super) fn kill(&self) {
        self.task.abort();
    }
}

/// Whether a client is stopped.
#[derive(Default)]
struct Freezer {
    frozen: Cell<bool>,
    waker: RefCell<Option<Waker>>,
}

/// A client's tasks, which are polled only while it runs.
struct Freezable {
    tasks: LocalSet,
    freezer: Rc<Freezer>,
}

impl Future for Freezable {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        *self.freezer.waker.borrow_mut() = Some(cx.waker().clone());
        if self.freezer.frozen.get() {
            return Poll::Pending;
        }
        Pin::new(&mut self.tasks).poll(cx)
    }
}
