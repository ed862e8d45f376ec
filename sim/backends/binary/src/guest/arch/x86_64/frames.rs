//! Shows a thread's registers to unwinders and debuggers as they would be without the stub and its trampolines.

use crate::guest::{Memory, raw};
use crate::stacks::Architecture;
use nix::libc::{self, user_regs_struct};

pub const ARCHITECTURE: Architecture = Architecture::X86_64;

/// A trampoline of a moved call begins with `lea rcx, [rip + 6]`, and has the program's instructions at this offset.
const MOVED_CALL: [u8; 7] = [0x48, 0x8d, 0x0d, 6, 0, 0, 0];
const ORIGINAL: u64 = 13;

/// The fields in their order in memory.
pub fn words_of(it: &user_regs_struct) -> Vec<u64> {
    let saved = [it.r15, it.r14, it.r13, it.r12, it.rbp, it.rbx];
    let scratch = [it.r11, it.r10, it.r9, it.r8, it.rax, it.rcx, it.rdx, it.rsi, it.rdi, it.orig_rax];
    let special =
        [it.rip, it.cs, it.eflags, it.rsp, it.ss, it.fs_base, it.gs_base, it.ds, it.es, it.fs, it.gs];
    [&saved[..], &scratch, &special].concat()
}

/// The registers of the floating-point unit as a core file has them, and the thread pointer if that is no general register.
pub fn state_for_core(thread: Memory) -> nix::Result<(Vec<u8>, Option<u64>)> {
    Ok((raw::register_set(thread.0, libc::NT_PRFPREG as usize, 512)?, None))
}

/// Returns from a function of the vDSO.
pub fn leave_vdso(registers: &mut user_regs_struct, memory: Memory) {
    if let Ok([returns_to]) = memory.read_words(registers.rsp) {
        registers.rip = returns_to;
        registers.rsp += 8;
    }
}

/// The address from which an instruction was moved, if it lies in a trampoline.
pub fn origin_of(memory: Memory, address: u64) -> Option<u64> {
    let start = address & !63;
    memory.read_array::<7>(start).ok().filter(|code| *code == MOVED_CALL)?;
    let target = |jump: u64| match memory.read_array::<5>(jump).ok()? {
        [0xe9, distance @ ..] => Some((jump + 5).wrapping_add_signed(i32::from_le_bytes(distance).into())),
        _ => None,
    };
    // The jump back follows five to eight bytes of the program, which a jump to the trampoline has replaced.
    let site = (5..=8).find_map(|size| {
        target(start + ORIGINAL + size)?.checked_sub(size).filter(|site| target(*site) == Some(start))
    })?;
    Some(site + (address - start).saturating_sub(ORIGINAL))
}
