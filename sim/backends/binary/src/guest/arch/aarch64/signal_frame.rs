//! Writes and reads the frames in which signal handlers run.

use super::registers::{FLAGS, NT_PRFPREG, VECTOR_BYTES, vector_registers};
use super::stub::SIGNAL_RETURN;
use crate::guest::signal_frame::{Frame, Saved};
use crate::guest::tracee::lost;
use crate::guest::{Tracee, raw, stub};
use std::io;

/// A function may use no bytes below the stack pointer.
pub const RED_ZONE: u64 = 0;

/// The offset of `struct ucontext`, which follows the `siginfo_t`, and its words up to the values of the vector registers.
const CONTEXT: u64 = 128;
const CONTEXT_WORDS: usize = 59;
const STACK: usize = 2;
const MASK: usize = 5;
const FAULT_ADDRESS: usize = 22;
const REGISTERS: usize = 23;
/// The stack pointer, the address of the next instruction, and the flags.
const SPECIAL: usize = 54;
const VECTORS: usize = 58;
/// The size and the magic number of the record with the vector registers.
const VECTOR_HEADER: u64 = 528 << 32 | 0x4650_8001;
/// The records of a context have 4 KiB. The interrupted frame pointer and link register follow them.
const LINK: u64 = CONTEXT + 8 * VECTORS as u64 + 4_096;

pub fn frame_below(top: u64) -> u64 {
    top.wrapping_sub(LINK + 16) & !15
}

impl Tracee {
    /// Leaves the thread at the first instruction of a handler. Returns false if the stack below `top` has no room.
    pub fn push_signal_frame(&mut self, top: u64, frame: &Frame<'_>) -> io::Result<bool> {
        let memory = self.memory();
        let start = frame_below(top);
        let mut vectors = vector_registers(self)?;
        let registers = self.registers();
        let mut context = [0; CONTEXT_WORDS];
        context[STACK..MASK].copy_from_slice(&frame.saved.stack);
        context[MASK] = frame.saved.mask;
        context[FAULT_ADDRESS] = frame.fault.unwrap_or(0);
        context[REGISTERS..SPECIAL].copy_from_slice(&registers.regs);
        context[SPECIAL..].copy_from_slice(&[
            registers.sp,
            registers.pc,
            registers.pstate & FLAGS,
            0,
            VECTOR_HEADER,
        ]);
        let mut bytes = frame.info.to_vec();
        bytes.resize(CONTEXT as usize, 0);
        // A frame has the status and the control register first.
        vectors.rotate_right(8);
        bytes.extend(context.into_iter().flat_map(u64::to_le_bytes).chain(vectors));
        bytes.resize(LINK as usize, 0);
        bytes.extend(registers.regs[29..].iter().flat_map(|it| it.to_le_bytes()));
        if memory.write(start, &bytes).is_err() {
            return Ok(false);
        }
        let restorer = frame.restorer.unwrap_or(stub::function(SIGNAL_RETURN));
        registers.pc = frame.handler;
        registers.sp = start;
        registers.regs[..3].copy_from_slice(&[frame.signal.into(), start, start + CONTEXT]);
        registers.regs[29..].copy_from_slice(&[start + LINK, restorer]);
        Ok(true)
    }

    /// Carries out the `rt_sigreturn` at which the thread has stopped. Returns `None` if the frame cannot be read, and
    /// otherwise also the stack pointer by which Linux judges whether the alternate stack is in use.
    pub fn pop_signal_frame(&mut self) -> io::Result<Option<(Saved, u64)>> {
        let memory = self.memory();
        let registers = self.registers();
        let at = registers.sp.wrapping_add(CONTEXT);
        let context = memory.read_words::<CONTEXT_WORDS>(at).ok();
        let context = context.filter(|it| at.is_multiple_of(16) && it[VECTORS] == VECTOR_HEADER);
        let vectors = memory.read(at.wrapping_add(8 * CONTEXT_WORDS as u64), VECTOR_BYTES);
        let Some((context, mut vectors)) = context.zip(vectors.ok()) else { return Ok(None) };
        vectors.rotate_left(8);
        raw::set_register_set(memory.0, NT_PRFPREG, &vectors).map_err(lost)?;
        registers.regs.copy_from_slice(&context[REGISTERS..SPECIAL]);
        registers.sp = context[SPECIAL];
        registers.pc = context[SPECIAL + 1];
        registers.pstate = registers.pstate & !FLAGS | context[SPECIAL + 2] & FLAGS;
        let saved = Saved { mask: context[MASK], stack: std::array::from_fn(|at| context[STACK + at]) };
        Ok(Some((saved, registers.sp)))
    }
}
