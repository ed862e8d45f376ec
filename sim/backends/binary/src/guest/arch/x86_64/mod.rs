//! The parts of the transport for x86-64.

pub mod atomics;
pub mod calls;
pub mod cpu;
pub mod frames;
pub mod generated_code;
pub mod instruction;
pub mod patch;
#[expect(unsafe_code, reason = "it is written in assembly")]
pub mod probe;
pub mod registers;
pub mod signal_frame;
pub mod sites;
#[allow(unsafe_code, reason = "it is written in assembly")]
pub mod stub;
#[expect(unsafe_code, reason = "it installs a signal handler")]
mod timestamps;
mod vector_state;
#[allow(unsafe_code, reason = "it is written in assembly")]
mod voidstar;

pub use timestamps::SharedTrap;

use crate::guest::{NativeCall, Page, Sysno, Tracee};
use linux_raw_sys::prctl::{PR_SET_TSC, PR_TSC_SIGSEGV};
use std::io;

pub const ELF_MACHINE: u16 = 62;
/// The end of the addresses that Linux gives to programs by default.
pub const USER_END: u64 = 0x7fff_ffff_f000;
/// A stop shows all registers that the supervisor changes, so a recording of the dynamic linker can hold them.
pub const HAS_LOADED_COPIES: bool = true;

/// All kernels have the same pages and addresses here.
pub fn check_host() -> io::Result<()> {
    Ok(())
}

/// Makes `rdtsc` trap in the blank process and in all its copies.
pub fn hide_host(blank: &mut Tracee, page: &mut Page) -> io::Result<()> {
    let trap = NativeCall::new(Sysno::prctl, &[PR_SET_TSC.into(), PR_TSC_SIGSEGV.into()]);
    blank.native_all(page, &[], &[trap]).map(drop)
}
