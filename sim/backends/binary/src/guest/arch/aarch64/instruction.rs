//! Tells the analysis of loops what an instruction does. It needs only the groups of the encoding, which all have 32 bits.

use super::registers::set;
use crate::guest::arch::Registers;
use crate::guest::loops::{ACCESS_MAX, number_at};
use crate::guest::{Memory, Tracee};
use std::io;

/// The instruction `brk 0`.
pub const BREAKPOINT: [u8; 4] = 0xd420_0000_u32.to_le_bytes();
/// A thread stops this many bytes behind the beginning of a breakpoint.
pub const PAST_BREAKPOINT: u64 = 0;
pub const INSTRUCTION_MIN: u8 = 4;
pub const INSTRUCTION_MAX: u64 = 4;

const NOP: u32 = 0xd503_201f;
/// These are `yield`, `wfe` and `isb`.
const PAUSES: [u32; 3] = [0xd503_203f, 0xd503_205f, 0xd503_3fdf];
/// Arm promises progress only if an exclusive store follows its load within this many instructions.
const EXCLUSIVE_MAX: usize = 32;

// The first bits of the fields that name registers.
const TARGET: u32 = 0;
const BASE: u32 = 5;
const SECOND_TARGET: u32 = 10;
const INDEX: u32 = 16;

#[derive(Clone, Copy)]
pub struct Instruction(pub(super) u32);

/// Executes one instruction, or an exclusive load together with its store. Each stop lets that store fail, so the supervisor makes it
/// itself. No other thread has run since the load.
pub fn step(tracee: &mut Tracee) -> io::Result<bool> {
    let is_exclusive = Instruction::next_of(tracee).is_exclusive_load();
    let has_stepped = tracee.single_step()?;
    for _ in 0..if has_stepped && is_exclusive { EXCLUSIVE_MAX } else { 0 } {
        let next = Instruction::next_of(tracee);
        if next.is_exclusive() && !next.is_exclusive_load() {
            return Ok(next.store(tracee.memory(), tracee.registers()));
        } else if !next.uses_only_registers() || !tracee.single_step()? {
            break;
        }
    }
    Ok(has_stepped)
}

impl Instruction {
    /// Missing bytes give an undefined instruction.
    pub fn decode(code: &[u8], _address: u64) -> Instruction {
        Instruction(code.first_chunk().map_or(0, |bytes| u32::from_le_bytes(*bytes)))
    }

    pub(super) fn next_of(tracee: &mut Tracee) -> Instruction {
        Instruction(tracee.memory().read_u32(tracee.pc()).unwrap_or(0))
    }

    fn is(self, mask: u32, pattern: u32) -> bool {
        self.0 & mask == pattern
    }

    fn bits(self, first: u32, count: u32) -> u32 {
        self.0 >> first & ((1 << count) - 1)
    }

    fn has(self, bit: u32) -> bool {
        self.bits(bit, 1) == 1
    }

    fn signed(self, first: u32, count: u32) -> i64 {
        i64::from(self.0) << (64 - first - count) >> (64 - count)
    }

    /// The value of the register that a field names. The number 31 gives `None`, because it means zero or the stack pointer.
    fn value(self, field: u32, registers: &Registers) -> Option<u64> {
        registers.regs.get(self.bits(field, 5) as usize).copied()
    }

    /// Whether it needs the supervisor, as `svc`, `brk` and `udf` do.
    pub fn is_special(&self) -> bool {
        self.0 >> 24 == 0xd4 || self.0 >> 16 == 0 || super::cpu::effect_of(self.0).is_some()
    }

    /// Whether all that it reads and writes is in the registers and at the addresses that are compared. That excludes SVE, SME, the
    /// maintenance of caches, tags, and the copying of whole blocks.
    pub fn is_understood(&self) -> bool {
        let is_block_or_tag = self.is(0x3b00_0000, 0x1900_0000) && !self.is(0x0020_0c00, 0);
        self.bits(27, 2) != 0 && !self.is(0xfff8_0000, 0xd508_0000) && !is_block_or_tag
    }

    pub fn is_pause(&self) -> bool {
        PAUSES.contains(&self.0)
    }

    /// The return address that `bl` and `blr` leave in a register.
    pub fn link(&self, address: u64) -> Option<u64> {
        (self.is(0xfc00_0000, 0x9400_0000) || self.is(0xffff_fc1f, 0xd63f_0000)).then_some(address + 4)
    }

    /// The target of `b`, `b.cond`, `cbz`, `cbnz`, `tbz` or `tbnz`.
    pub(super) fn jump_target(self, address: u64) -> Option<u64> {
        let distance = match self.0 >> 24 {
            0x14..=0x17 => self.signed(0, 26),
            0x54 | 0x34 | 0x35 | 0xb4 | 0xb5 => self.signed(5, 19),
            0x36 | 0x37 | 0xb6 | 0xb7 => self.signed(5, 14),
            _ => return None,
        };
        Some(address.wrapping_add_signed(4 * distance))
    }

    /// Whether it only computes or jumps.
    pub(super) fn uses_only_registers(self) -> bool {
        self.bits(26, 3) == 0b100
            || self.is(0x0a00_0000, 0x0a00_0000)
            || self.0 == NOP
            || self.jump_target(0).is_some()
    }

    fn is_exclusive(self) -> bool {
        self.is(0x3fa0_0000, 0x0800_0000) || self.is(0xbfa0_0000, 0x8820_0000)
    }

    fn is_exclusive_load(self) -> bool {
        self.is_exclusive() && self.has(22)
    }

    /// Whether it reads one general register from memory, and stores nothing.
    pub(super) fn is_load(self) -> bool {
        let is_atomic = self.is(0x3f20_0c00, 0x3820_0000);
        let is_ordered = self.is(0x3f60_0000, 0x0840_0000) || self.is(0x3fff_fc00, 0x38bf_c000);
        is_ordered || self.is(0x3e00_0000, 0x3800_0000) && self.bits(22, 2) != 0 && !is_atomic
    }

    /// Carries out an exclusive store, and returns false if that would fault.
    fn store(self, memory: Memory, registers: &mut Registers) -> bool {
        let fields = [TARGET].into_iter().chain(self.has(21).then_some(SECOND_TARGET));
        let bytes = |field| {
            self.value(field, registers).unwrap_or(0).to_le_bytes().into_iter().take(1 << self.bits(30, 2))
        };
        let address = self.value(BASE, registers).unwrap_or(registers.sp);
        let is_stored = memory.write(address, &Vec::from_iter(fields.flat_map(bytes))).is_ok();
        if is_stored {
            set(registers, self.bits(INDEX, 5), 0);
            registers.pc += 4;
        }
        is_stored
    }

    /// The distance from the base register of the operand of a load or store of one register.
    fn distance(self, registers: &Registers) -> i64 {
        let scale = if self.has(26) && self.has(23) { 4 } else { self.bits(30, 2) };
        let index = self.value(INDEX, registers).unwrap_or(0);
        let extended = match self.bits(13, 3) {
            0b010 => (index as u32).into(),
            0b110 => (index as i32).into(),
            _ => index as i64,
        };
        match (self.has(21), self.bits(10, 2)) {
            _ if self.has(24) => i64::from(self.bits(10, 12)) << scale,
            (true, 0b10) => extended << (scale * self.bits(12, 1)),
            // It is atomic, or changes its base only afterwards.
            (true, _) | (false, 0b01) => 0,
            (false, _) => self.signed(12, 9),
        }
    }

    /// The address of its operand in memory, and the most bytes that this has.
    fn operand(self, registers: &Registers) -> Option<(u64, u64)> {
        let base = self.value(BASE, registers).unwrap_or(registers.sp);
        let is_vector = self.has(26);
        let scale_of_pair = 2 + if is_vector { self.bits(30, 2) } else { self.bits(31, 1) };
        let (from, distance, length) = match self.bits(28, 2) {
            _ if !self.is(0x0a00_0000, 0x0800_0000) => return None,
            0 => (base, 0, if is_vector { 64 } else { 16 }),
            1 if self.has(24) => (base, self.signed(12, 9), 8),
            1 => (registers.pc, 4 * self.signed(5, 19), 16),
            2 if self.bits(23, 2) == 1 => (base, 0, 2 << scale_of_pair),
            2 => (base, self.signed(15, 7) << scale_of_pair, 2 << scale_of_pair),
            _ => (base, self.distance(registers), 16),
        };
        Some((from.wrapping_add_signed(distance), length))
    }

    /// The addresses at which it reads or writes.
    pub fn touches(&self, registers: Registers) -> impl Iterator<Item = u64> {
        let (start, length) = self.operand(&registers).unwrap_or_default();
        (start..start.saturating_add(length)).step_by(ACCESS_MAX)
    }

    /// Its two operands, if it is a comparison.
    pub fn compares(&self, registers: Registers, memory: Memory) -> Option<[u64; 2]> {
        let value = |field| self.value(field, &registers).unwrap_or(0);
        // `cmn` adds its operands.
        let with = |second: u64| [value(BASE), if self.has(30) { second } else { second.wrapping_neg() }];
        let values = match self.bits(24, 7) {
            0x31 | 0x71 => with((self.bits(10, 12) << (12 * self.bits(22, 1))).into()),
            0x2b | 0x6b | 0x6a => with(value(INDEX)),
            0x3a | 0x7a if self.bits(21, 3) == 0b010 => {
                with(if self.has(11) { self.bits(INDEX, 5).into() } else { value(INDEX) })
            }
            0x72 if !self.has(23) => with(0),
            0x34 | 0x35 => [value(TARGET), 0],
            0x36 | 0x37 => [value(TARGET) >> (32 * self.bits(31, 1) + self.bits(19, 5)) & 1, 0],
            // The comparison that follows such a load is a part of the same step.
            _ if self.is_exclusive_load() => {
                let loaded = number_at(memory, self.operand(&registers)?.0) as u64;
                [loaded & u64::MAX >> (64 - (8 << self.bits(30, 2))), 0]
            }
            _ => return None,
        };
        Some(values.map(|it| if self.has(31) { it } else { it & 0xffff_ffff }))
    }
}
