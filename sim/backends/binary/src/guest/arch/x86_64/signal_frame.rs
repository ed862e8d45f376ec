//! Writes and reads the frames in which signal handlers run.

use super::vector_state;
use crate::guest::Tracee;
use crate::guest::signal_frame::{Frame, Saved};
use crate::guest::tracee::lost;
use linux_raw_sys::general::{SIGBUS, SIGILL, SIGSEGV, SIGTRAP};
use nix::libc::user_regs_struct;
use std::io;

/// The bytes below the stack pointer that a function may use.
pub const RED_ZONE: u64 = 128;

/// The words of `struct ucontext`, which follows the return address and precedes the `siginfo_t`.
const CONTEXT_WORDS: usize = 38;
const STACK: usize = 2;
const REGISTERS: usize = 5;
const FLAGS: usize = 22;
const SEGMENTS: usize = 23;
const TRAP: usize = 25;
const OLD_MASK: usize = 26;
const FAULT_ADDRESS: usize = 27;
const VECTORS: usize = 28;
const MASK: usize = 37;
const INFO_OFFSET: u64 = 8 + 8 * CONTEXT_WORDS as u64;
const FRAME_SIZE: u64 = INFO_OFFSET + 128;

/// The arithmetic flags, and those for single steps, the direction and the alignment check.
const USER_FLAGS: u64 = super::registers::FLAGS | CLEARED_FOR_HANDLER | 1 << 18;
const CLEARED_FOR_HANDLER: u64 = 1 << 8 | 1 << 10;
const ALWAYS_SET: u64 = 0x202;

/// The registers in the order of `struct sigcontext`.
fn in_context(registers: &mut user_regs_struct) -> [&mut u64; 17] {
    let user_regs_struct {
        r8,
        r9,
        r10,
        r11,
        r12,
        r13,
        r14,
        r15,
        rdi,
        rsi,
        rbp,
        rbx,
        rdx,
        rax,
        rcx,
        rsp,
        rip,
        ..
    } = registers;
    [r8, r9, r10, r11, r12, r13, r14, r15, rdi, rsi, rbp, rbx, rdx, rax, rcx, rsp, rip]
}

/// The addresses of a frame that ends below `top`, and of its vector registers.
fn places_below(top: u64) -> (u64, u64) {
    let vectors = top.wrapping_sub(vector_state::SIZE as u64) & !63;
    ((vectors.wrapping_sub(FRAME_SIZE) & !15).wrapping_sub(8), vectors)
}

pub fn frame_below(top: u64) -> u64 {
    places_below(top).0
}

/// The number of the CPU's exception that most often causes a signal.
fn exception_of(signal: u32) -> u64 {
    match signal {
        SIGSEGV | SIGBUS => 14,
        SIGILL => 6,
        SIGTRAP => 3,
        _ => 0,
    }
}

impl Tracee {
    /// Leaves the thread at the first instruction of a handler. Returns false if the stack below `top` has no room.
    pub fn push_signal_frame(&mut self, top: u64, frame: &Frame<'_>) -> io::Result<bool> {
        let memory = self.memory();
        let (start, vectors) = places_below(top);
        let registers = self.registers();
        let mut context = [0; CONTEXT_WORDS];
        // These are `UC_FP_XSTATE`, `UC_SIGCONTEXT_SS` and `UC_STRICT_RESTORE_SS`.
        context[0] = 7;
        context[STACK..REGISTERS].copy_from_slice(&frame.saved.stack);
        context[REGISTERS..FLAGS].copy_from_slice(&in_context(registers).map(|it| *it));
        context[FLAGS] = registers.eflags & USER_FLAGS | ALWAYS_SET;
        context[SEGMENTS] = 0x2b << 48 | 0x33;
        context[VECTORS] = vectors;
        context[OLD_MASK] = frame.saved.mask;
        context[MASK] = frame.saved.mask;
        if let Some(address) = frame.fault {
            context[TRAP] = exception_of(frame.signal);
            context[FAULT_ADDRESS] = address;
        }
        let mut bytes = Vec::from_iter(
            [frame.restorer.unwrap_or(0)].into_iter().chain(context).flat_map(u64::to_le_bytes),
        );
        bytes.extend(frame.info);
        bytes.resize(vectors.wrapping_sub(start) as usize, 0);
        let interrupted = vector_state::exchange(memory.0, &vector_state::initial()).map_err(lost)?;
        bytes.extend(interrupted);
        if memory.write(start, &bytes).is_err() {
            return vector_state::exchange(memory.0, &interrupted).map(|_| false).map_err(lost);
        }
        registers.rip = frame.handler;
        registers.rsp = start;
        registers.rax = 0;
        registers.rdi = frame.signal.into();
        registers.rsi = start + INFO_OFFSET;
        registers.rdx = start + 8;
        registers.eflags &= !CLEARED_FOR_HANDLER;
        Ok(true)
    }

    /// Carries out the `rt_sigreturn` at which the thread has stopped. Returns `None` if the frame cannot be read, and
    /// otherwise also the stack pointer by which Linux judges whether the alternate stack is in use.
    pub fn pop_signal_frame(&mut self) -> io::Result<Option<(Saved, u64)>> {
        let memory = self.memory();
        let registers = self.registers();
        let pointer = registers.rsp;
        let Ok(context) = memory.read_words::<CONTEXT_WORDS>(pointer) else { return Ok(None) };
        let mut vectors = vector_state::initial();
        if context[VECTORS] != 0 {
            let Ok(bytes) = memory.read(context[VECTORS], vectors.len()) else { return Ok(None) };
            vectors.copy_from_slice(&bytes);
        }
        vector_state::exchange(memory.0, &vectors).map_err(lost)?;
        in_context(registers).into_iter().zip(&context[REGISTERS..]).for_each(|(it, saved)| *it = *saved);
        registers.eflags = registers.eflags & !USER_FLAGS | context[FLAGS] & USER_FLAGS;
        Ok(Some((
            Saved { mask: context[MASK], stack: std::array::from_fn(|at| context[STACK + at]) },
            pointer,
        )))
    }
}
