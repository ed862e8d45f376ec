//! Redirects an `svc` instruction of a guest to the fast path of the stub.
//!
//! A jump to a trampoline takes its place. A system call keeps all registers and flags, and the stack is the guest's, so the trampoline
//! has no free register. It therefore turns the call's small number in `x8` into an address in the shared page, and saves two there.

use super::instruction::Instruction;
use crate::guest::Memory;
use crate::guest::layout::{SHARED, STUB, field};
use crate::guest::patch::Trampolines;
use crate::guest::stub::Entry;

/// `b` reaches 128 MiB, also from the end of a trampoline.
pub const JUMP_REACH: u64 = (128 << 20) - 64;

const SVC: u32 = 0xd400_0001;
/// All calls have smaller numbers.
const NUMBERS: u32 = 512;

fn jump(from: u64, to: u64) -> u32 {
    0x1400_0000 | (to.wrapping_sub(from) >> 2) as u32 & 0x3ff_ffff
}

/// Returns the address behind the patched `svc`, from that to which the stub returns in its trampoline.
pub fn behind_site(memory: Memory, returns_to: u64) -> Option<u64> {
    let at = returns_to.wrapping_add(4);
    Instruction(memory.read_u32(at).ok()?).jump_target(at)
}

fn trampoline(at: u64, returns_to: u64) -> [u32; 16] {
    let high = (STUB >> 32) as u32;
    let low = (Entry::FastPath.address() - STUB) as u32;
    let word = ((SHARED - STUB) as u32 + field::NATIVE_DATA as u32) / 8;
    [
        0xb7f8_0008 | 14 << 5,          // tbnz x8, 63, other
        0xd100_0108 | NUMBERS << 10,    // sub x8, x8, NUMBERS
        0xb6f8_0008 | 11 << 5,          // tbz x8, 63, large
        0x9100_0108 | NUMBERS << 10,    // add x8, x8, NUMBERS
        0xf2c0_0008 | high << 5,        // movk x8, high, lsl 32
        0xf900_0110 | word << 10,       // str x16, [x8, 8 * word]
        0xf900_0111 | (word + 1) << 10, // str x17, [x8, 8 * word + 8]
        0x1000_0010 | 4 << 5,           // adr x16, back
        0xd280_0011 | low << 5,         // mov x17, low
        0xf2c0_0011 | high << 5,        // movk x17, high, lsl 32
        0xd61f_0220,                    // br x17
        0xa940_4630,                    // back: ldp x16, x17, [x17]
        jump(at + 48, returns_to),
        0x9100_0108 | NUMBERS << 10, // large: add x8, x8, NUMBERS
        SVC,                         // other:
        jump(at + 60, returns_to),
    ]
}

impl Trampolines {
    /// Replaces the call that returns to `returns_to`. All other instructions stay where they are, so every address that a thread, a
    /// jump or a signal frame holds remains valid.
    pub fn patch_in_place(&mut self, memory: Memory, returns_to: u64, number: u64) -> Option<()> {
        let site = returns_to
            .checked_sub(4)
            .filter(|it| number < NUMBERS.into() && memory.read_u32(*it) == Ok(SVC))?;
        let at = self.take_near(site)?;
        memory.poke(at, trampoline(at, returns_to).map(u32::to_le_bytes).as_flattened()).ok()?;
        memory.poke(site, &jump(site, at).to_le_bytes()).ok()
    }

    /// A jump is as short as a call, so no call has to move.
    pub fn move_call(&mut self, _: Memory, _returns_to: u64) -> Option<u64> {
        None
    }
}
