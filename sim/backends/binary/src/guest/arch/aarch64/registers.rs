//! The registers of a thread.

use super::calls::{CALL_LENGTH, host_number};
use crate::guest::arch::Roles;
use crate::guest::tracee::lost;
use crate::guest::{Memory, Sysno, Tracee, raw};
use nix::libc::user_regs_struct;
use nix::unistd::Pid;
use std::io;

/// The arithmetic flags.
pub const FLAGS: u64 = 0xf << 28;

/// The set with the 32 vector registers, which the status and the control register follow.
pub const NT_PRFPREG: usize = 2;
pub const VECTOR_BYTES: usize = 32 * 16 + 8;
const NT_ARM_TLS: usize = 0x401;

pub type General = [u64; 31];

pub fn vector_registers(tracee: &Tracee) -> io::Result<Vec<u8>> {
    raw::register_set(tracee.memory().0, NT_PRFPREG, VECTOR_BYTES).map_err(lost)
}

pub fn set_thread_pointer(tracee: &mut Tracee, address: u64) -> io::Result<()> {
    raw::set_register_set(tracee.memory().0, NT_ARM_TLS, &address.to_le_bytes()).map_err(lost)
}

/// The vector registers and the thread pointer.
pub fn further_state(thread: Pid) -> nix::Result<Vec<u8>> {
    Ok([raw::register_set(thread, NT_PRFPREG, VECTOR_BYTES)?, raw::register_set(thread, NT_ARM_TLS, 8)?]
        .concat())
}

pub fn set_further_state(thread: Pid, bytes: &[u8]) -> nix::Result<()> {
    raw::set_register_set(thread, NT_PRFPREG, &bytes[..VECTOR_BYTES])?;
    raw::set_register_set(thread, NT_ARM_TLS, &bytes[VECTOR_BYTES..])
}

/// Sets the register with a number of an instruction, in which 31 discards the value.
pub fn set(registers: &mut user_regs_struct, number: u32, value: u64) {
    if let Some(register) = registers.regs.get_mut(number as usize) {
        *register = value;
    }
}

impl Roles for user_regs_struct {
    fn pc(&mut self) -> &mut u64 {
        &mut self.pc
    }

    fn stack_pointer(&mut self) -> &mut u64 {
        &mut self.sp
    }

    fn result(&mut self) -> &mut u64 {
        &mut self.regs[0]
    }

    /// Linux shows in `x7` whether the call begins or ends, and restores it afterwards.
    fn hidden_at_calls(&mut self) -> Option<&mut u64> {
        Some(&mut self.regs[7])
    }

    fn values(self) -> (General, u64) {
        (self.regs, self.pstate & FLAGS)
    }

    fn call(self) -> (u64, [u64; 6]) {
        (self.regs[8], std::array::from_fn(|at| self.regs[at]))
    }

    /// Only `execve` can change a thread's instruction set.
    fn has_32_bit_call(self) -> bool {
        false
    }

    fn with_call(mut self, call: Sysno, arguments: [u64; 6]) -> Self {
        self.regs[..6].copy_from_slice(&arguments);
        self.regs[8] = host_number(call);
        self
    }

    /// The host has decided before the stop that the call does not run.
    fn without_call(self) -> Self {
        self
    }

    fn repeat_call(&mut self, _number: u64, first_argument: u64) {
        self.regs[0] = first_argument;
        self.pc = self.pc - CALL_LENGTH;
    }

    fn leave_stub(&mut self, memory: Memory, returns_to: u64) {
        self.pc = super::patch::behind_site(memory, returns_to).unwrap_or(0);
    }
}
