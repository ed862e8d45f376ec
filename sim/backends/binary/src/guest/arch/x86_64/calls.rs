//! The conventions of system calls, and the call that only this architecture has.

use super::USER_END;
use super::vector_state::SAVED_COMPONENTS;
use crate::guest::{Sysno, Tracee};
use rustix::io::Errno;

pub use linux_raw_sys::general::MAP_32BIT;
pub use linux_raw_sys::ptrace::AUDIT_ARCH_X86_64 as AUDIT_ARCH;

/// The length of the instruction `syscall`.
pub const CALL_LENGTH: u64 = 2;
pub const CALL_AND_BREAKPOINT: [u8; 3] = [0x0f, 0x05, 0xcc];

const ARCH_SET_GS: u32 = 0x1001;
const ARCH_SET_FS: u32 = 0x1002;
const ARCH_GET_FS: u32 = 0x1003;
const ARCH_GET_GS: u32 = 0x1004;
const ARCH_GET_CPUID: u32 = 0x1011;
const ARCH_SET_CPUID: u32 = 0x1012;
const ARCH_GET_XCOMP_SUPP: u32 = 0x1021;
const ARCH_GET_XCOMP_PERM: u32 = 0x1022;
const ARCH_REQ_XCOMP_PERM: u32 = 0x1023;

pub fn host_number(call: Sysno) -> u64 {
    call.id() as u64
}

pub fn common_number(number: u64) -> u64 {
    number
}

pub fn common_call(call: (u64, [u64; 6])) -> (u64, [u64; 6]) {
    call
}

/// Returns the call whose registers the stub has saved, and the address at which the stub continues.
pub fn saved_call([rax, rcx, rdi, rsi, rdx, r8, r9, r10]: [u64; 8]) -> ((u64, [u64; 6]), u64) {
    ((rax, [rdi, rsi, rdx, r10, r8, r9]), rcx.wrapping_add(CALL_LENGTH))
}

/// Whether an option of `arch_prctl` leaves the caller's memory alone.
pub fn sets_thread_state(option: u32) -> bool {
    ![ARCH_GET_FS, ARCH_GET_GS, ARCH_GET_XCOMP_SUPP, ARCH_GET_XCOMP_PERM].contains(&option)
}

pub fn arch_prctl(tracee: &mut Tracee, option: u32, value: u64) -> Result<u64, Errno> {
    let memory = tracee.memory();
    let registers = tracee.registers();
    let answer = |word: u64| memory.write(value, &word.to_le_bytes());
    match option {
        ARCH_SET_FS | ARCH_SET_GS if value >= USER_END => return Err(Errno::PERM),
        ARCH_SET_FS => {
            registers.fs = 0;
            registers.fs_base = value;
        }
        ARCH_SET_GS => {
            registers.gs = 0;
            registers.gs_base = value;
        }
        ARCH_GET_FS => answer(registers.fs_base)?,
        ARCH_GET_GS => answer(registers.gs_base)?,
        ARCH_GET_CPUID => return Ok(1),
        ARCH_SET_CPUID => return Err(Errno::NODEV),
        ARCH_GET_XCOMP_SUPP | ARCH_GET_XCOMP_PERM => answer(SAVED_COMPONENTS.into())?,
        ARCH_REQ_XCOMP_PERM => return Err(Errno::OPNOTSUPP),
        _ => return Err(Errno::INVAL),
    }
    Ok(0)
}
