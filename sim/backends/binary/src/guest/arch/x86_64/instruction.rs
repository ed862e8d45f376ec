//! Tells the analysis of loops what an instruction does.

use crate::guest::arch::{Registers, Roles};
use crate::guest::loops::number_at;
use crate::guest::{Memory, Tracee};
use iced_x86::{Decoder, DecoderOptions, MemorySize, Mnemonic, OpKind, Register};

pub const BREAKPOINT: [u8; 1] = [0xcc];
/// A thread stops this many bytes behind the beginning of a breakpoint.
pub const PAST_BREAKPOINT: u64 = 1;
pub const INSTRUCTION_MIN: u8 = 1;
pub const INSTRUCTION_MAX: u64 = 15;

#[derive(Clone, Copy)]
pub struct Instruction(pub(super) iced_x86::Instruction);

pub fn step(tracee: &mut Tracee) -> std::io::Result<bool> {
    tracee.single_step()
}

/// The number of the general register that holds this one.
pub fn number_of(register: Register) -> Option<usize> {
    let after = |first: Register| register as usize - first as usize;
    match register {
        _ if (Register::AL..=Register::BH).contains(&register) => Some(after(Register::AL) % 4),
        _ if (Register::SPL..=Register::R15L).contains(&register) => Some(after(Register::SPL) + 4),
        _ if (Register::AX..=Register::R15).contains(&register) => Some(after(Register::AX) % 16),
        _ => None,
    }
}

pub fn operand_bits(instruction: &iced_x86::Instruction) -> u32 {
    let register = instruction.op0_register();
    match instruction.memory_size() {
        _ if register >= Register::RAX => 64,
        _ if register >= Register::EAX => 32,
        _ if register >= Register::AX => 16,
        _ if register >= Register::AL => 8,
        MemorySize::UInt8 => 8,
        MemorySize::UInt16 => 16,
        MemorySize::UInt32 => 32,
        _ => 64,
    }
}

fn value_of(register: Register, registers: Registers) -> u64 {
    number_of(register).map_or(0, |number| registers.values().0[number])
}

impl Instruction {
    pub fn decode(code: &[u8], address: u64) -> Instruction {
        Instruction(Decoder::with_ip(64, code, address, DecoderOptions::NONE).decode())
    }

    /// Whether it needs the supervisor, or would notice that it is executed alone.
    pub fn is_special(&self) -> bool {
        use Mnemonic::*;
        matches!(
            self.0.mnemonic(),
            INVALID | Syscall | Sysenter | Int | Int1 | Int3 | Rdtsc | Rdtscp | Pushfq | Popfq | Xbegin
        )
    }

    /// Whether all that it reads and writes is in the registers and at the addresses that are compared.
    pub fn is_understood(&self) -> bool {
        use Mnemonic::*;
        let is_known = |operand| match self.0.op_kind(operand) {
            OpKind::Register => {
                let register = self.0.op_register(operand);
                number_of(register).is_some() || (Register::XMM0..=Register::XMM15).contains(&register)
            }
            OpKind::Memory => self.0.memory_index() <= Register::R15,
            kind => kind < OpKind::MemorySegSI,
        };
        !matches!(self.0.mnemonic(), Xsave | Xsave64 | Xsavec | Xsavec64 | Fxsave | Fxsave64)
            && (0..self.0.op_count()).all(is_known)
    }

    pub fn is_pause(&self) -> bool {
        self.0.mnemonic() == Mnemonic::Pause
    }

    /// No call leaves its return address in a register.
    pub fn link(&self, _address: u64) -> Option<u64> {
        None
    }

    /// The address of its operand in memory.
    fn operand(&self, registers: Registers) -> Option<u64> {
        let it = &self.0;
        let value = |register| value_of(register, registers);
        let has_memory = (0..it.op_count()).any(|at| it.op_kind(at) == OpKind::Memory);
        let segment = if it.segment_prefix() == Register::FS { registers.fs_base } else { 0 };
        let index = value(it.memory_index()).wrapping_mul(it.memory_index_scale().into());
        let parts = [segment, value(it.memory_base()), index, it.memory_displacement64()];
        let is_accessed = has_memory && !matches!(it.mnemonic(), Mnemonic::Lea | Mnemonic::Nop);
        is_accessed.then(|| parts.into_iter().fold(0, u64::wrapping_add))
    }

    /// The addresses at which it reads or writes.
    pub fn touches(&self, registers: Registers) -> impl Iterator<Item = u64> {
        let pushes = matches!(self.0.mnemonic(), Mnemonic::Push | Mnemonic::Call);
        self.operand(registers).into_iter().chain(pushes.then(|| registers.rsp.wrapping_sub(8)))
    }

    /// Its two operands, if it is a comparison.
    pub fn compares(&self, registers: Registers, memory: Memory) -> Option<[u64; 2]> {
        let it = Some(&self.0).filter(|it| matches!(it.mnemonic(), Mnemonic::Cmp | Mnemonic::Test))?;
        let values = [0, 1].map(|at| match it.op_kind(at) {
            OpKind::Register => value_of(it.op_register(at), registers),
            OpKind::Memory => self.operand(registers).map_or(0, |address| number_at(memory, address) as u64),
            _ => it.immediate(at),
        });
        Some(values.map(|value| value & (u64::MAX >> (64 - operand_bits(it)))))
    }
}
