//! The registers of a thread.

use super::calls::{CALL_LENGTH, host_number};
use crate::guest::arch::Roles;
use crate::guest::{Memory, Sysno, Tracee};
use nix::libc::user_regs_struct;
use nix::sys::ptrace;
use std::io;

pub use super::vector_state::{of_host as further_state, set_of_host as set_further_state};

/// The arithmetic flags.
pub const FLAGS: u64 = 0x8d5;

pub type General = [u64; 16];

/// The general registers, in the order in which instructions number them.
pub fn general(registers: &mut user_regs_struct) -> [&mut u64; 16] {
    let user_regs_struct {
        rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15, ..
    } = registers;
    [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15]
}

/// The registers of the floating-point unit and of SSE.
pub fn vector_registers(tracee: &Tracee) -> io::Result<Vec<u32>> {
    let all = ptrace::getregset::<ptrace::regset::NT_PRFPREG>(tracee.memory().0)?;
    Ok([&all.st_space[..], &all.xmm_space].concat())
}

pub fn set_thread_pointer(tracee: &mut Tracee, address: u64) -> io::Result<()> {
    tracee.registers().fs_base = address;
    Ok(())
}

impl Roles for user_regs_struct {
    fn pc(&mut self) -> &mut u64 {
        &mut self.rip
    }

    fn stack_pointer(&mut self) -> &mut u64 {
        &mut self.rsp
    }

    fn result(&mut self) -> &mut u64 {
        &mut self.rax
    }

    fn hidden_at_calls(&mut self) -> Option<&mut u64> {
        None
    }

    fn values(mut self) -> (General, u64) {
        (general(&mut self).map(|it| *it), self.eflags & FLAGS)
    }

    fn call(self) -> (u64, [u64; 6]) {
        (self.orig_rax, [self.rdi, self.rsi, self.rdx, self.r10, self.r8, self.r9])
    }

    /// Unlike `int 0x80`, the instruction `syscall` leaves its return address in `rcx`.
    fn has_32_bit_call(self) -> bool {
        self.rcx != self.rip
    }

    fn with_call(self, call: Sysno, [rdi, rsi, rdx, r10, r8, r9]: [u64; 6]) -> Self {
        user_regs_struct { rax: host_number(call), rdi, rsi, rdx, r10, r8, r9, ..self }
    }

    fn without_call(self) -> Self {
        user_regs_struct { orig_rax: u64::MAX, ..self }
    }

    fn repeat_call(&mut self, number: u64, _first_argument: u64) {
        self.rax = number;
        self.rip -= CALL_LENGTH;
    }

    fn leave_stub(&mut self, _: Memory, returns_to: u64) {
        self.rip = returns_to;
        self.rcx = returns_to;
        self.r11 = self.eflags;
    }
}
