//! Lists the system calls that a recording can hold, with the memory that each of them reads and writes.

use crate::guest::Sysno;
use crate::guest::arch::sets_thread_state;
use crate::guest::layout::PAGE_SIZE;
use linux_raw_sys::general::{F_GETFD, F_SETFD, MAP_SHARED, stat};
use linux_raw_sys::system::new_utsname;

/// The most bytes that a recorded call may write.
pub(super) const OUTPUT_MAX: u64 = PAGE_SIZE;

/// The arguments through which a call reaches its caller's memory, by their positions.
#[derive(Clone, Copy, Default)]
pub(super) struct Pointers {
    pub(super) path: Option<usize>,
    pub(super) output: Option<(usize, Length)>,
}

/// How many bytes a successful call writes.
#[derive(Clone, Copy)]
pub(super) enum Length {
    Result,
    Fixed(usize),
}

/// Returns `None` for a call that the linkers of glibc and musl do not usually make.
pub(super) fn pointers_of(number: u64, arguments: [u64; 6]) -> Option<Pointers> {
    let status = |at| Some((at, Length::Fixed(size_of::<stat>())));
    // The size of a buffer follows its address.
    let buffer = |at: usize| (arguments[at + 1] <= OUTPUT_MAX).then_some((at, Length::Result));
    let (path, output) = match Sysno::new(number as usize)? {
        Sysno::open | Sysno::access => (Some(0), None),
        Sysno::openat | Sysno::faccessat => (Some(1), None),
        Sysno::stat => (Some(0), status(1)),
        Sysno::fstat => (None, status(1)),
        Sysno::newfstatat => (Some(1), status(2)),
        Sysno::read | Sysno::pread64 => (None, Some(buffer(1)?)),
        Sysno::readlink => (Some(0), Some(buffer(1)?)),
        Sysno::readlinkat => (Some(1), Some(buffer(2)?)),
        Sysno::getcwd => (None, Some(buffer(0)?)),
        Sysno::uname => (None, Some((0, Length::Fixed(size_of::<new_utsname>())))),
        Sysno::close | Sysno::munmap | Sysno::mprotect | Sysno::brk => (None, None),
        Sysno::set_tid_address | Sysno::set_robust_list | Sysno::rseq => (None, None),
        Sysno::mmap if arguments[3] as u32 & MAP_SHARED == 0 => (None, None),
        Sysno::fcntl if [F_GETFD, F_SETFD].contains(&(arguments[1] as u32)) => (None, None),
        Sysno::arch_prctl if sets_thread_state(arguments[0] as u32) => (None, None),
        _ => return None,
    };
    Some(Pointers { path, output })
}
