//! Handles termination signals. The first signal stops all real programs. A command that has results to keep then
//! finishes the runs of models that are under way and writes what it has, and any other command ends. A second signal
//! ends the program at once.

use crate::console::progress;
use crate::exit::Exit;
use firedrill_engine::campaign::Interrupt;
use firedrill_simulator::activity;
use rustix::process::{Pid, kill_process};
use std::os::unix::process::CommandExt;
use std::process::{Command, Output, Stdio};
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::sync::{Mutex, MutexGuard, Once, OnceLock, PoisonError};
use std::time::{Duration, Instant};
use tokio::signal::unix::{Signal, SignalKind, signal};

/// `timeout` sends its signal twice, to the program and to its process group. Such a repetition is no second request.
const REPETITION_WITHIN: Duration = Duration::from_millis(500);
/// How long a command without results waits for its programs to end and for their files to be removed.
const CLEAN_UP_WITHIN: Duration = Duration::from_millis(1_500);
const DOCKER_WITHIN: Duration = Duration::from_secs(30);

/// What has been asked for so far.
#[derive(Debug, Default)]
pub struct StopRequest {
    /// Set by the first signal.
    pub to_end: Interrupt,
    number: AtomicU8,
}

static ASKED: StopRequest = StopRequest { to_end: Interrupt::new(false), number: AtomicU8::new(0) };
/// Whether the command looks at [`ASKED`] and ends by itself.
static ENDS_BY_ITSELF: AtomicBool = AtomicBool::new(false);
/// The other instances of Firedrill that this one waits for.
static CHILDREN: Mutex<Vec<Pid>> = Mutex::new(Vec::new());

impl StopRequest {
    /// How the program ends if it was asked to: 130 after Ctrl-C, 143 after SIGTERM, 129 after SIGHUP.
    pub fn exit(&self) -> Option<Exit> {
        self.to_end.load(Ordering::Acquire).then(|| exit_after(self.number.load(Ordering::Relaxed)))
    }
}

/// How the program ends, if a signal has arrived.
pub fn heard() -> Option<Exit> {
    ASKED.exit()
}

/// Stops the work as a signal would, with the exit code for a trouble of the host.
pub(super) fn stop_for_trouble() {
    ASKED.to_end.store(true, Ordering::Release);
    activity::stop_all();
}

/// Handles one signal. The first stops all runs and child processes. After [`listen`], the command then ends by itself;
/// otherwise this waits a limited time for the clean-up, and exits the process.
///
/// A further signal exits at once, unless it comes within [`REPETITION_WITHIN`] of the first.
#[expect(clippy::disallowed_methods, reason = "signals arrive in real time")]
fn hear(number: u8) {
    static FIRST: OnceLock<Instant> = OnceLock::new();
    let quit = || std::process::exit(i32::from(exit_after(number).code()));
    let first = *FIRST.get_or_init(Instant::now);
    if heard().is_some() {
        if first.elapsed() > REPETITION_WITHIN {
            children().iter().for_each(|child| _ = kill_process(*child, rustix::process::Signal::KILL));
            quit();
        }
        return;
    }
    // The number first: who sees the flag wants to know it.
    ASKED.number.store(number, Ordering::Relaxed);
    ASKED.to_end.store(true, Ordering::Release);
    let ends_by_itself = ENDS_BY_ITSELF.load(Ordering::Relaxed);
    // A full pipe may block the message, and must not keep the programs running.
    activity::stop_all();
    children().iter().for_each(|child| _ = kill_process(*child, rustix::process::Signal::TERM));
    if ends_by_itself {
        return progress::say("interrupted: keeping the finished runs; press Ctrl-C again to quit now");
    }
    while (!activity::all().is_empty() || !children().is_empty()) && first.elapsed() < CLEAN_UP_WITHIN {
        std::thread::sleep(Duration::from_millis(10));
    }
    // Docker needs some seconds to remove containers, and a second signal cannot arrive while this one is handled.
    while firedrill_binary::docker::is_busy() && first.elapsed() < DOCKER_WITHIN {
        std::thread::sleep(Duration::from_millis(10));
    }
    firedrill_systems::backends::binary::drop_snapshots();
    quit();
}

fn children() -> MutexGuard<'static, Vec<Pid>> {
    CHILDREN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs another instance of Firedrill, and passes an interrupt on to it.
pub fn output_of(command: &mut Command) -> std::io::Result<Output> {
    // In our process group it would get the terminal's Ctrl-C as well, and take that for a second signal.
    command.process_group(0).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let child = command.spawn()?;
    let id = Pid::from_child(&child);
    children().push(id);
    if heard().is_some() {
        let _ = kill_process(id, rustix::process::Signal::TERM);
    }
    let output = child.wait_with_output();
    children().retain(|other| *other != id);
    output
}

fn exit_after(number: u8) -> Exit {
    match i32::from(number) {
        // No signal has this number.
        0 => Exit::Io,
        number if number == SignalKind::terminate().as_raw_value() => Exit::Terminated,
        number if number == SignalKind::hangup().as_raw_value() => Exit::HungUp,
        _ => Exit::Interrupted,
    }
}

/// From now on, a signal stops real programs and removes their files before it ends the program.
pub fn take() {
    static TAKEN: Once = Once::new();
    TAKEN.call_once(|| {
        if let Err(error) = install() {
            eprintln!("warning: Ctrl-C will stop Firedrill at once: {error}");
        }
    });
}

/// From now on, the caller ends the program after a signal, so that it can keep its results.
pub fn listen() -> &'static StopRequest {
    ENDS_BY_ITSELF.store(true, Ordering::Relaxed);
    take();
    &ASKED
}

/// Starts the thread that handles SIGINT, SIGTERM and SIGHUP. SIGHUP stays ignored if the process was started that way.
fn install() -> std::io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let kinds = [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()];
    let heard = {
        let _context = runtime.enter();
        // With a handler, a write beyond `ulimit -f` fails, and does not end the program without a word.
        drop(signal(SignalKind::from_raw(rustix::process::Signal::XFSZ.as_raw()))?);
        // `nohup` has a program ignore that its terminal is gone. Shells have what runs in the background ignore Ctrl-C, which
        // only others send it: that counts.
        let wanted = kinds.into_iter().filter(|kind| *kind != SignalKind::hangup() || !is_ignored(*kind));
        wanted.map(|kind| Ok((kind, signal(kind)?))).collect::<std::io::Result<Vec<_>>>()?
    };
    for (kind, signal) in heard {
        runtime.handle().spawn(each(kind, signal));
    }
    let forever = move || runtime.block_on(std::future::pending::<()>());
    std::thread::Builder::new().name("signals".to_owned()).spawn(forever)?;
    Ok(())
}

async fn each(kind: SignalKind, mut signal: Signal) {
    while signal.recv().await.is_some() {
        hear(kind.as_raw_value() as u8);
    }
}

/// Whether this program was started with the signal ignored. Where the system does not say, it was not.
fn is_ignored(kind: SignalKind) -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).unwrap_or(0);
    mask >> (kind.as_raw_value() - 1) & 1 == 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_exit_code_says_which_signal_it_was() {
        let after = |kind: SignalKind| exit_after(kind.as_raw_value() as u8).code();
        let codes = [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()].map(after);
        assert_eq!(codes, [130, 143, 129]);
        assert_eq!(StopRequest::default().exit(), None);
    }
}
