//! Implements a turmoil host, which acts as the operating system for the processes of one or more machines.
//!
//! Each process has its own task set, which is polled only while the process runs. So pausing or killing a
//! process also pauses or kills every task that it spawned. Each process also has its own waker, which shows
//! whether it was woken while paused and lets a busy machine delay it.
//!
//! Clocks and sockets belong to the host's runtime. So the world queues its commands between two ticks, and
//! the host executes them at the start of the next tick.

use crate::shared::lateness::{LateWakes, Wake};
use firedrill_contract::Duration;
use firedrill_driver::driver::{Clock, Exited};
use std::cell::RefCell;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Waker};
use tokio::task::{JoinHandle, LocalSet};
use tokio::time::Sleep;

/// A process's future, not yet polled.
pub(crate) type Program = Pin<Box<dyn Future<Output = io::Result<Exited>>>>;

/// Something that the operating system does itself, whatever becomes of its processes.
type BackgroundTask = Pin<Box<dyn Future<Output = ()>>>;

/// What is asked of a host.
pub(crate) enum Command {
    /// Do this beside the processes.
    Do(BackgroundTask),
    /// Run a program as the process of this number.
    Start(usize, Program),
    Kill(usize),
    Freeze(usize),
    Thaw(usize),
    /// Let a clock run at this rate.
    Drift(Clock, i64),
    /// A clock stood still for so long.
    Lose(Clock, Duration),
    /// Move a wall clock.
    Jump(Clock, i64),
}

/// What the host and the world share.
pub(crate) struct Machine {
    commands: RefCell<Vec<Command>>,
    /// None while the host is at work: it looks again at the end.
    waker: RefCell<Option<Waker>>,
    exited: RefCell<Vec<usize>>,
    /// How late the machine lets them run; shared by all machines.
    lateness: Option<Rc<RefCell<LateWakes>>>,
}

impl Machine {
    pub(crate) fn new(lateness: Option<Rc<RefCell<LateWakes>>>) -> Rc<Machine> {
        Rc::new(Machine {
            commands: RefCell::default(),
            waker: RefCell::default(),
            exited: RefCell::default(),
            lateness,
        })
    }

    pub(crate) fn command(&self, command: Command) {
        self.commands.borrow_mut().push(command);
        if let Some(waker) = self.waker.borrow_mut().take() {
            waker.wake();
        }
    }

    /// A task that no process takes along when it stops.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        self.command(Command::Do(Box::pin(task)));
    }

    /// Processes that ended by themselves since the last call.
    pub(crate) fn take_exited(&self) -> Vec<usize> {
        std::mem::take(&mut self.exited.borrow_mut())
    }

    /// How long a process has to wait that was just woken, in whole ticks.
    fn wait_of(&self, number: usize) -> Option<Pin<Box<Sleep>>> {
        let mut lateness = self.lateness.as_ref()?.borrow_mut();
        let now = turmoil::sim_elapsed()?.as_micros() as u64;
        let late_ms = (lateness.draw(number as u16, now, Wake::Timer) + 500) / 1000;
        (late_ms > 0).then(|| Box::pin(tokio::time::sleep(std::time::Duration::from_millis(late_ms))))
    }
}

struct Running {
    number: usize,
    tasks: LocalSet,
    main: JoinHandle<io::Result<Exited>>,
    frozen: bool,
    bell: Arc<WakeFlag>,
    /// The machine is busy with others.
    waits: Option<Pin<Box<Sleep>>>,
}

/// The waker of a process: it remembers, and wakes the host.
struct WakeFlag {
    rung: AtomicBool,
    host: Waker,
}

impl std::task::Wake for WakeFlag {
    fn wake(self: Arc<Self>) {
        self.rung.store(true, Ordering::Relaxed);
        self.host.wake_by_ref();
    }
}

/// The host's main future: it never ends.
pub(crate) struct Host {
    machine: Rc<Machine>,
    processes: Vec<Running>,
}

impl Host {
    pub(crate) fn new(machine: Rc<Machine>) -> Host {
        Host { machine, processes: Vec::new() }
    }

    fn work_off_all(&mut self, host: &Waker) {
        let commands = std::mem::take(&mut *self.machine.commands.borrow_mut());
        commands.into_iter().for_each(|command| self.work_off(command, host));
    }

    fn work_off(&mut self, command: Command, host: &Waker) {
        match command {
            Command::Do(chore) => drop(tokio::task::spawn_local(chore)),
            Command::Start(number, program) => {
                let tasks = LocalSet::new();
                let main = tasks.spawn_local(program);
                let bell = Arc::new(WakeFlag { rung: AtomicBool::new(true), host: host.clone() });
                self.processes.push(Running { number, tasks, main, frozen: false, bell, waits: None });
            }
            Command::Kill(number) => self.processes.retain(|process| process.number != number),
            Command::Freeze(number) => self.set_frozen(number, true),
            Command::Thaw(number) => self.set_frozen(number, false),
            Command::Drift(clock, ppm) => clock.set_drift(ppm),
            Command::Lose(clock, gap) => clock.lose(gap),
            Command::Jump(clock, micros) => clock.jump_wall(micros),
        }
    }

    fn set_frozen(&mut self, number: usize, frozen: bool) {
        for process in self.processes.iter_mut().filter(|process| process.number == number) {
            process.frozen = frozen;
        }
    }

    /// Whether something has woken a process and the machine has found time for it.
    fn may_run(process: &mut Running, machine: &Machine, cx: &mut Context<'_>) -> bool {
        if process.waits.is_none() {
            // Two steps cost less than an atomic one, and all is done on one thread.
            if !process.bell.rung.load(Ordering::Relaxed) {
                return false;
            }
            process.bell.rung.store(false, Ordering::Relaxed);
            process.waits = machine.wait_of(process.number);
        }
        if process.waits.as_mut().is_some_and(|waits| waits.as_mut().poll(cx).is_pending()) {
            return false;
        }
        // What rang meanwhile is seen to now.
        if process.waits.take().is_some() {
            process.bell.rung.store(false, Ordering::Relaxed);
        }
        true
    }

    /// Poll a process; whether it goes on.
    fn poll_process(process: &mut Running, machine: &Machine, cx: &mut Context<'_>) -> bool {
        if process.frozen || !Host::may_run(process, machine, cx) {
            return true;
        }
        let waker = process.bell.clone().into();
        if Pin::new(&mut process.tasks).poll(&mut Context::from_waker(&waker)).is_pending() {
            return true;
        }
        match Pin::new(&mut process.main).poll(cx) {
            Poll::Ready(Ok(Ok(Exited))) => machine.exited.borrow_mut().push(process.number),
            Poll::Ready(Ok(Err(error))) => panic!("a process could not start: {error}"),
            Poll::Ready(Err(error)) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            Poll::Ready(Err(_)) | Poll::Pending => unreachable!("all tasks of the process have ended"),
        }
        false
    }
}

impl Future for Host {
    type Output = turmoil::Result;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<turmoil::Result> {
        self.work_off_all(cx.waker());
        let machine = self.machine.clone();
        self.processes.retain_mut(|process| Host::poll_process(process, &machine, cx));
        // What the processes asked of the system meanwhile.
        self.work_off_all(cx.waker());
        *machine.waker.borrow_mut() = Some(cx.waker().clone());
        Poll::Pending
    }
}
