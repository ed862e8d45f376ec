//! Makes the calls of the host that neither `nix` nor `rustix` offers.

use linux_raw_sys::ptrace::PTRACE_SYSEMU;
use nix::errno::Errno;
use nix::libc;
use nix::sys::wait::WaitStatus;
use nix::unistd::Pid;
use std::time::Duration;

/// The CPU time of a process in its own code, and in the host's kernel.
#[derive(Clone, Copy, Default)]
pub struct CpuTimes {
    pub user: Duration,
    pub system: Duration,
}

impl CpuTimes {
    pub(super) fn of(process: Pid) -> Option<CpuTimes> {
        let stat = std::fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
        // User and system time are the 12th and 13th field behind the name.
        let mut fields = stat.rsplit_once(") ")?.1.split(' ').skip(11);
        let mut next = || Some(Duration::from_millis(10 * fields.next()?.parse::<u64>().ok()?));
        Some(CpuTimes { user: next()?, system: next()? })
    }
}

/// A CPU clock of a process. Its id is that of Linux's `make_process_cpuclock`.
#[derive(Clone, Copy)]
pub struct ProcessClock(libc::clockid_t);

impl ProcessClock {
    /// `CPUCLOCK_VIRT` counts the time in the process's own code, in ticks of the host. It is much cheaper than [`CpuTimes::of`].
    pub(super) fn of_own_code(process: Pid) -> ProcessClock {
        ProcessClock((!process.as_raw() << 3) | 1)
    }

    /// `CPUCLOCK_SCHED` counts all its time exactly.
    pub(super) fn of_all_work(process: Pid) -> ProcessClock {
        ProcessClock((!process.as_raw() << 3) | 2)
    }

    /// Returns `None` once the process is gone.
    pub fn read(self) -> Option<Duration> {
        let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
        // SAFETY: the call writes only to `time`.
        let result = unsafe { libc::syscall(libc::SYS_clock_gettime, self.0, &raw mut time) };
        (result == 0).then(|| Duration::new(time.tv_sec as u64, time.tv_nsec as u32))
    }
}

/// Lets a thread run to its next system call, which neither runs nor meets a seccomp filter. `nix` lacks this request with musl.
pub(super) fn continue_to_call(thread: Pid) -> nix::Result<()> {
    // SAFETY: the request takes no pointer.
    Errno::result(unsafe { libc::ptrace(PTRACE_SYSEMU as _, thread.as_raw(), 0_usize, 0_usize) }).map(drop)
}

/// Returns at most `size` bytes of a set of registers.
pub(super) fn register_set(thread: Pid, set: usize, size: usize) -> nix::Result<Vec<u8>> {
    let mut bytes = vec![0u8; size];
    let mut buffer = libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() };
    // SAFETY: the kernel writes at most `iov_len` bytes, and stores their number there.
    Errno::result(unsafe { libc::ptrace(libc::PTRACE_GETREGSET, thread.as_raw(), set, &raw mut buffer) })?;
    Ok(bytes[..buffer.iov_len].to_vec())
}

pub(super) fn set_register_set(thread: Pid, set: usize, bytes: &[u8]) -> nix::Result<()> {
    let mut buffer = libc::iovec { iov_base: bytes.as_ptr().cast_mut().cast(), iov_len: bytes.len() };
    // SAFETY: the kernel only reads the bytes.
    Errno::result(unsafe { libc::ptrace(libc::PTRACE_SETREGSET, thread.as_raw(), set, &raw mut buffer) })
        .map(drop)
}

/// Waits until a killed thread is gone. For the last thread of a process, the times are those of the whole process.
pub(super) fn reap(thread: Pid) -> CpuTimes {
    let time = |it: libc::timeval| Duration::new(it.tv_sec as u64, it.tv_usec as u32 * 1_000);
    loop {
        // SAFETY: zeroes are a valid `rusage`, and the call writes only to the two variables.
        let (result, status, usage) = unsafe {
            let mut status = 0;
            let mut usage = std::mem::zeroed::<libc::rusage>();
            (
                Errno::result(libc::wait4(thread.as_raw(), &raw mut status, libc::__WALL, &raw mut usage)),
                status,
                usage,
            )
        };
        match result.and_then(|_| WaitStatus::from_raw(thread, status)) {
            Ok(WaitStatus::Exited(..) | WaitStatus::Signaled(..)) => {
                return CpuTimes { user: time(usage.ru_utime), system: time(usage.ru_stime) };
            }
            Ok(_) | Err(Errno::EINTR) => {}
            Err(_) => return CpuTimes::default(),
        }
    }
}
