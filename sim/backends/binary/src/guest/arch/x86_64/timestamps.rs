//! Makes `rdtsc` trap in the supervisor's thread too, which halves the cost of a stop in many virtual machines.
//!
//! Guests trap on `rdtsc`. If the supervisor does not, Linux changes a control register at every switch between them, and a
//! hypervisor may intercept that change. With the same setting on both sides, the register stays as it is.
//!
//! The supervisor itself executes `rdtsc` whenever a library reads the real clock. A signal handler then allows the instruction
//! and lets it run again, and the next turn of a guest restores the trap. A program that is started from this thread would
//! inherit the trap without the handler, so none but guests may be started while a world exists.

use nix::libc::{self, c_int, c_void, siginfo_t};
use std::cell::Cell;
use std::sync::OnceLock;

thread_local! {
    /// Whether this module has switched the trap on for this thread.
    static TRAPS: Cell<bool> = const { Cell::new(false) };
}

/// The action for SIGSEGV that ours has replaced. It gets all real faults, such as a stack overflow.
static PREVIOUS: OnceLock<libc::sigaction> = OnceLock::new();

/// While this lives, the calling thread may trap on `rdtsc`. Where that cannot be arranged, runs are only slower.
pub struct SharedTrap {
    is_usable: bool,
}

impl SharedTrap {
    pub fn new() -> SharedTrap {
        PREVIOUS.get_or_init(|| {
            let previous = action(None);
            let flags = libc::SA_SIGINFO | libc::SA_ONSTACK;
            action(Some(&libc::sigaction { sa_sigaction: handler(), sa_flags: flags, ..previous }))
        });
        // Another library may have replaced the handler since, or the thread may block the signal.
        let is_blocked = nix::sys::signal::SigSet::thread_get_mask()
            .map_or(true, |mask| mask.contains(nix::sys::signal::Signal::SIGSEGV));
        SharedTrap { is_usable: action(None).sa_sigaction == handler() && !is_blocked }
    }

    /// Switches the trap on, unless it is on.
    pub fn arm(&self) {
        if self.is_usable && !TRAPS.replace(true) {
            set_mode(libc::PR_TSC_SIGSEGV);
        }
    }
}

impl Drop for SharedTrap {
    fn drop(&mut self) {
        if TRAPS.replace(false) {
            set_mode(libc::PR_TSC_ENABLE);
        }
    }
}

fn handler() -> usize {
    on_fault as *const () as usize
}

/// Returns the action for SIGSEGV, and then replaces it if a new one is given.
fn action(new: Option<&libc::sigaction>) -> libc::sigaction {
    // SAFETY: zeroes are a valid `sigaction`. A new action is either `on_fault` or one that the process had before.
    unsafe {
        let mut old = std::mem::zeroed();
        libc::sigaction(libc::SIGSEGV, new.map_or(std::ptr::null(), std::ptr::from_ref), &raw mut old);
        old
    }
}

/// Returns whether the host has accepted the mode.
fn set_mode(mode: c_int) -> bool {
    // SAFETY: the call takes no pointer, and the trap is only switched on while `on_fault` handles it.
    unsafe { libc::prctl(libc::PR_SET_TSC, mode as libc::c_ulong) == 0 }
}

/// Asks the kernel, because a thread also traps if it was started by one that did.
fn traps() -> bool {
    let mut mode: c_int = 0;
    // SAFETY: the call writes one integer to this address.
    unsafe { libc::prctl(libc::PR_GET_TSC, &raw mut mode) };
    mode == libc::PR_TSC_SIGSEGV
}

extern "C" fn on_fault(signal: c_int, info: *mut siginfo_t, context: *mut c_void) {
    // SAFETY: the kernel passes a valid structure to a handler with SA_SIGINFO.
    let code = unsafe { (*info).si_code };
    // If the instruction was no `rdtsc`, it faults again and then reaches the previous action.
    if code == libc::SI_KERNEL && traps() && set_mode(libc::PR_TSC_ENABLE) {
        return TRAPS.set(false);
    }
    let Some(previous) = PREVIOUS.get() else { return };
    match previous.sa_sigaction {
        libc::SIG_DFL | libc::SIG_IGN => _ = action(Some(previous)),
        // SAFETY: the flags of an action tell which of these two signatures its handler has.
        address => unsafe {
            if previous.sa_flags & libc::SA_SIGINFO == 0 {
                std::mem::transmute::<usize, extern "C" fn(c_int)>(address)(signal);
            } else {
                std::mem::transmute::<usize, extern "C" fn(c_int, *mut siginfo_t, *mut c_void)>(address)(
                    signal, info, context,
                );
            }
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counter() -> u64 {
        // SAFETY: the instruction only reads the time stamp counter.
        unsafe { std::arch::x86_64::_rdtsc() }
    }

    #[test]
    fn the_supervisor_and_its_threads_can_still_read_the_clock() {
        let trap = SharedTrap::new();
        for _ in 0..2 {
            trap.arm();
            assert!(traps());
            assert!(std::thread::spawn(counter).join().unwrap() > 0);
            assert!(counter() > 0 && !traps());
        }
        trap.arm();
        drop(trap);
        assert!(!traps());
    }
}
