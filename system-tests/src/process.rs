//! Runs a command until a deadline, and ends the processes that it leaves.

use anyhow::{Context, Result, ensure};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, ExitStatus};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// A command gets this time to remove its containers and mounts after SIGTERM.
const GRACE: Duration = Duration::from_secs(10);

static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Passes Ctrl-C on to the commands, which have process groups of their own and so do not get it from the terminal.
pub fn end_commands_on_signals() {
    extern "C" fn interrupt(_: libc::c_int) {
        IS_INTERRUPTED.store(true, Ordering::Relaxed);
    }
    for signal in [libc::SIGINT, libc::SIGTERM] {
        // SAFETY: The handler only stores to an atomic.
        unsafe { libc::signal(signal, interrupt as *const () as libc::sighandler_t) };
    }
}

pub fn check_interrupt() -> Result<()> {
    ensure!(!IS_INTERRUPTED.load(Ordering::Relaxed), "interrupted");
    Ok(())
}

/// Returns the standard output of a command, which must succeed.
pub fn output(command: &mut Command) -> Result<String> {
    check_interrupt()?;
    let program = command.get_program().display().to_string();
    let output = command.output().with_context(|| format!("cannot start {program}"))?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{program} has failed ({})\n{errors}", output.status);
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Returns the exit code, and adds the CPU time of the command and of the children that it has waited for to `cpu`.
pub fn run_until(command: &mut Command, deadline: Instant, cpu: &mut Duration) -> Result<i32> {
    let group = command.process_group(0).spawn().context("cannot start the command")?.id() as libc::pid_t;
    // SAFETY: The call takes no pointers.
    let signal = |signal| unsafe { libc::killpg(group, signal) };
    let mut stopped: Option<Instant> = None;
    let status = loop {
        if let Some(status) = try_wait(group, cpu)? {
            break status;
        }
        if stopped.is_some_and(|at| at.elapsed() > GRACE) {
            signal(libc::SIGKILL);
        } else if stopped.is_none() && (Instant::now() > deadline || check_interrupt().is_err()) {
            signal(libc::SIGTERM);
            stopped = Some(Instant::now());
        }
        std::thread::sleep(Duration::from_millis(25));
    };
    signal(libc::SIGKILL);
    check_interrupt()?;
    ensure!(stopped.is_none(), "the case has exceeded its timeout");
    status.code().with_context(|| format!("the command was ended ({status})"))
}

fn try_wait(child: libc::pid_t, cpu: &mut Duration) -> Result<Option<ExitStatus>> {
    let mut status = 0;
    // SAFETY: The structure consists of integers.
    let mut usage: libc::rusage = unsafe { std::mem::zeroed() };
    // SAFETY: Both pointers lead to local variables.
    match unsafe { libc::wait4(child, &mut status, libc::WNOHANG, &mut usage) } {
        -1 => Err(std::io::Error::last_os_error().into()),
        0 => Ok(None),
        _ => {
            for time in [usage.ru_utime, usage.ru_stime] {
                *cpu += Duration::new(time.tv_sec as u64, time.tv_usec as u32 * 1000);
            }
            Ok(Some(ExitStatus::from_raw(status)))
        }
    }
}
