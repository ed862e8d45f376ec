//! Detects a guest that computes without making a system call. Only one thread of a world runs at a time, so a thread
//! that spins while it waits for another thread would never stop. When runs are stopped, it interrupts such a guest at once.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;
use std::time::Duration;

const PERIOD: Duration = Duration::from_millis(100);
/// The limit is CPU time, so that a busy host changes nothing.
const LIMIT: Duration = Duration::from_millis(200);

#[derive(Default)]
struct State {
    /// The number of the present turn in the upper half, and in the lower half its process, or zero between turns.
    turn: AtomicU64,
    /// The last turn in which the watchdog stopped a process.
    fired: AtomicU64,
    periods: AtomicU64,
    is_count_due: AtomicBool,
}

pub(super) struct Watchdog {
    state: Arc<State>,
    turns: u32,
    thread: Option<(mpsc::Sender<()>, JoinHandle<()>)>,
}

impl Watchdog {
    pub(super) fn start() -> io::Result<Watchdog> {
        let state = Arc::new(State::default());
        let (keep_alive, ended) = mpsc::channel();
        let shared = state.clone();
        let thread =
            std::thread::Builder::new().name("watchdog".to_owned()).spawn(move || watch(&shared, &ended))?;
        Ok(Watchdog { state, turns: 0, thread: Some((keep_alive, thread)) })
    }

    /// A thread of this process begins a turn.
    pub(super) fn watch(&mut self, process: Pid) {
        self.turns = self.turns.wrapping_add(1);
        self.state.turn.store(u64::from(self.turns) << 32 | process.as_raw() as u64, Relaxed);
    }

    /// Returns true a few times in each second. The supervisor's own look at the clock would trap.
    pub(super) fn has_ticked(&self) -> bool {
        self.state.periods.load(Relaxed) >= 3 && self.state.periods.swap(0, Relaxed) > 0
    }

    /// Returns true once in each period.
    pub(super) fn is_count_due(&self) -> bool {
        self.state.is_count_due.load(Relaxed) && self.state.is_count_due.swap(false, Relaxed)
    }

    pub(super) fn rest(&self) {
        self.state.turn.store(0, Relaxed);
    }

    /// Whether the watchdog has interrupted the present turn.
    pub(super) fn has_fired(&self) -> bool {
        self.state.fired.load(Relaxed) == self.state.turn.load(Relaxed)
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        if let Some((keep_alive, thread)) = self.thread.take() {
            drop(keep_alive);
            let _ = thread.join();
        }
    }
}

fn watch(state: &State, ended: &mpsc::Receiver<()>) {
    let mut seen = 0;
    let mut at_first = None;
    while ended.recv_timeout(PERIOD) == Err(mpsc::RecvTimeoutError::Timeout) {
        state.periods.fetch_add(1, Relaxed);
        state.is_count_due.store(true, Relaxed);
        let turn = state.turn.load(Relaxed);
        if turn == 0 || turn != seen {
            seen = turn;
            at_first = None;
            continue;
        }
        let process = Pid::from_raw(turn as i32);
        let Some(used) = super::CpuTimes::of(process).map(|times| times.user + times.system) else {
            continue;
        };
        let is_due = used.saturating_sub(*at_first.get_or_insert(used)) >= LIMIT
            || firedrill_simulator::activity::is_stopped();
        if is_due && state.turn.load(Relaxed) == turn {
            state.fired.store(turn, Relaxed);
            let _ = kill(process, Signal::SIGSTOP);
        }
    }
}
