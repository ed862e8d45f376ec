//! Shows a thread's registers to unwinders and debuggers as they would be without the stub and its trampolines.

use super::instruction::Instruction;
use super::registers::{VECTOR_BYTES, further_state};
use super::stub::SIGNAL_RETURN;
use crate::guest::{Memory, stub};
use crate::stacks::Architecture;
use nix::libc::user_regs_struct;

pub const ARCHITECTURE: Architecture = Architecture::Aarch64;

/// The first instruction of a trampoline, and the offset of its last one, which jumps back.
const TRAMPOLINE: u32 = 0xb7f8_0008 | 14 << 5;
const LAST_JUMP: u64 = 60;

/// The fields in their order in memory.
pub fn words_of(it: &user_regs_struct) -> Vec<u64> {
    [&it.regs[..], &[it.sp, it.pc, it.pstate]].concat()
}

/// The registers of the floating-point unit as a core file has them, and the thread pointer if that is no general register.
pub fn state_for_core(thread: Memory) -> nix::Result<(Vec<u8>, Option<u64>)> {
    let mut vectors = further_state(thread.0)?;
    let pointer = vectors.split_off(VECTOR_BYTES).try_into().ok().map(u64::from_le_bytes);
    vectors.resize(VECTOR_BYTES.next_multiple_of(16), 0);
    Ok((vectors, pointer))
}

/// Returns from a function of the vDSO. The end of a signal handler has no return address, and unwinders recognise it.
pub fn leave_vdso(registers: &mut user_regs_struct, _: Memory) {
    let signal_return = stub::function(SIGNAL_RETURN);
    let is_returning = (signal_return..=signal_return + 8).contains(&registers.pc);
    registers.pc = if is_returning { signal_return } else { registers.regs[30] };
}

/// The address behind the program's own call, if this one lies in the trampoline of that call.
pub fn origin_of(memory: Memory, address: u64) -> Option<u64> {
    let start = address & !63;
    memory.read_u32(start).ok().filter(|first| *first == TRAMPOLINE)?;
    Instruction(memory.read_u32(start + LAST_JUMP).ok()?).jump_target(start + LAST_JUMP)
}
