//! Redirects a `syscall` instruction of a guest to the fast path of the stub.
//!
//! The instruction is two bytes long and a jump needs five. The jump therefore replaces the `mov eax, NUMBER` before it, or else the
//! `syscall` together with one of a few known instructions behind it. The replaced code runs in a trampoline.

use crate::guest::Memory;
use crate::guest::patch::Trampolines;
use crate::guest::stub::Entry;
use iced_x86::{Code, Decoder, DecoderOptions, Instruction, Mnemonic, OpKind, Register};

pub const JUMP_REACH: u64 = 1 << 30;
/// The most bytes from a `mov eax, NUMBER` to its `syscall` that fit into a trampoline.
const LEAD_MAX: usize = 43;
/// Where a call returns to in a trampoline.
const RETURN_OFFSET: u64 = 15;
/// Where a trampoline holds the address of the fast path.
const ADDRESS_OFFSET: usize = 26;
/// How far around a site we look for jumps into it.
const NEIGHBOURHOOD: u64 = 256;

impl Trampolines {
    /// Replaces the instruction that loads the number of the call that returns to `returns_to`. All other instructions stay where
    /// they are, so every address that a thread, a jump or a signal frame holds remains valid.
    pub fn patch_in_place(&mut self, memory: Memory, returns_to: u64, number: u64) -> Option<()> {
        let site = returns_to.checked_sub(2 + NEIGHBOURHOOD)? + NEIGHBOURHOOD;
        let before = memory.read(site - NEIGHBOURHOOD, NEIGHBOURHOOD as usize + 2).ok()?;
        let mut code = lead_of(&before, number)?.to_vec();
        let start = site - code.len() as u64;
        let at = self.take_near(site)?;
        // lea rcx, [site]; jmp [rip]
        code.extend([0x48, 0x8d, 0x0d]);
        code.extend((site.wrapping_sub(at + code.len() as u64 + 4) as u32).to_le_bytes());
        code.extend([0xff, 0x25, 0, 0, 0, 0]);
        code.extend(Entry::FastPath.address().to_le_bytes());
        memory.poke(at, &code).ok()?;
        memory.poke(start, &jump(start, at)).ok()
    }

    /// Moves the call that returns to `returns_to` into a trampoline, if a known instruction follows it. Threads that wait in a
    /// call at this site must continue at the address that is returned.
    pub fn move_call(&mut self, memory: Memory, returns_to: u64) -> Option<u64> {
        let site = returns_to.checked_sub(2 + NEIGHBOURHOOD)? + NEIGHBOURHOOD;
        let around = memory.read(site - NEIGHBOURHOOD, 2 * NEIGHBOURHOOD as usize).ok()?;
        let size = 2 + movable_bytes(&around[NEIGHBOURHOOD as usize..])?;
        if is_jumped_into(&around) {
            return None;
        }
        let original = &around[NEIGHBOURHOOD as usize..][..size];
        let at = self.take_near(site)?;
        // lea rcx, [rip + 6]; jmp [rip + 13]
        let mut code = vec![0x48, 0x8d, 0x0d, 6, 0, 0, 0, 0xff, 0x25, 13, 0, 0, 0];
        code.extend(original);
        code.extend(jump(at + code.len() as u64, site + size as u64));
        code.resize(ADDRESS_OFFSET, 0xcc);
        code.extend(Entry::FastPath.address().to_le_bytes());
        memory.poke(at, &code).ok()?;
        memory.poke(site, &[&jump(site, at)[..], &vec![0xcc; size - 5]].concat()).ok()?;
        Some(at + RETURN_OFFSET)
    }
}

/// The instructions from `mov eax, number` up to the `syscall` at the end of these bytes, if they can run at another address.
fn lead_of(bytes: &[u8], number: u64) -> Option<&[u8]> {
    // A decoder that begins inside an instruction finds the true boundaries after a few bytes.
    let mut all: Vec<Instruction> = Decoder::new(64, bytes, DecoderOptions::NONE).into_iter().collect();
    let call = all.pop().filter(|last| last.code() == Code::Syscall && last.len() == 2)?;
    let load = all
        .iter()
        .rev()
        .take_while(|it| uses_only_registers(it))
        .find(|it| it.op0_register() == Register::EAX)?;
    let lead = &bytes[load.ip() as usize..call.ip() as usize];
    let loads_number =
        load.code() == Code::Mov_r32_imm32 && load.len() == 5 && u64::from(load.immediate32()) == number;
    (loads_number && lead.len() <= LEAD_MAX).then_some(lead)
}

/// Such an instruction neither faults nor depends on its address.
fn uses_only_registers(it: &Instruction) -> bool {
    use Mnemonic::{And, Lea, Mov, Or, Setne, Shl, Test, Xor};
    match it.mnemonic() {
        Lea => !it.is_ip_rel_memory_operand(),
        And | Mov | Or | Setne | Shl | Test | Xor => it.op_kinds().all(|kind| kind != OpKind::Memory),
        _ => false,
    }
}

/// The length of what follows the `syscall` at the start of these bytes, if that can run at another address.
fn movable_bytes(site: &[u8]) -> Option<usize> {
    match site.strip_prefix(&[0x0f, 0x05])? {
        // `cmp rax, -4096` and `cmp rax, -4095`, and the same with `eax`.
        [0x48, 0x3d, 0x00 | 0x01, 0xf0, 0xff, 0xff, ..] => Some(6),
        [0x3d, 0x00 | 0x01, 0xf0, 0xff, 0xff, ..] => Some(5),
        // Go's runtime: `mov rbp, [rsp + n]`, `mov [rsp + n], eax`, `add rsp, n`, and `ret` before padding.
        [0x48, 0x8b, 0x6c, 0x24, ..] => Some(5),
        [0x89, 0x44, 0x24, ..] | [0x48, 0x83, 0xc4, ..] => Some(4),
        [0xc3, 0xcc, 0xcc, ..] => Some(3),
        // The C library's `getpid` and its like: `ret` before the `nop` that aligns the next function.
        [0xc3, 0x0f, 0x1f, 0x84, 0, 0, 0, 0, 0, ..] => Some(3),
        _ => None,
    }
}

fn jump(from: u64, to: u64) -> [u8; 5] {
    let [a, b, c, d] = (to.wrapping_sub(from + 5) as u32).to_le_bytes();
    [0xe9, a, b, c, d]
}

/// Whether any bytes around the site in the middle could be a jump behind its `syscall`.
fn is_jumped_into(around: &[u8]) -> bool {
    let target = |at: usize| match around[at..] {
        [0x70..=0x7f | 0xeb, distance, ..] => Some(at as i64 + 2 + i64::from(distance as i8)),
        [0xe9, a, b, c, d, ..] => Some(at as i64 + 5 + i64::from(i32::from_le_bytes([a, b, c, d]))),
        [0x0f, 0x80..=0x8f, a, b, c, d, ..] => {
            Some(at as i64 + 6 + i64::from(i32::from_le_bytes([a, b, c, d])))
        }
        _ => None,
    };
    (0..around.len()).any(|at| target(at) == Some(NEIGHBOURHOOD as i64 + 2))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOAD: [u8; 5] = [0xb8, 202, 0, 0, 0];

    fn lead_length(parts: &[&[u8]]) -> Option<usize> {
        lead_of(&[&parts.concat()[..], &[0x0f, 0x05]].concat(), 202).map(<[u8]>::len)
    }

    #[test]
    fn only_a_whole_load_of_the_number_with_harmless_followers_is_moved() {
        let xor = [0x31, 0xd2];
        let branch = [0x74, 0x10];
        let relative_lea = [0x48, 0x8d, 0x3d, 1, 0, 0, 0];
        assert_eq!(lead_length(&[&xor, &LOAD]), Some(5));
        assert_eq!(lead_length(&[&LOAD, &xor]), Some(7));
        assert_eq!(lead_length(&[&LOAD, &branch]), None);
        assert_eq!(lead_length(&[&LOAD, &relative_lea]), None);
        assert_eq!(lead_length(&[&[0xb8, 1, 0, 0, 0]]), None);
        // `mov dword ptr [rbp - 0x48], 202` and `mov r8d, 202` end with the bytes of the load.
        assert_eq!(lead_length(&[&[0xc7, 0x45], &LOAD]), None);
        assert_eq!(lead_length(&[&[0x41], &LOAD]), None);
    }
}
