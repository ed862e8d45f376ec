//! Redirects a `syscall` instruction of a guest to the fast path of the stub.
//!
//! The instruction is two bytes long and a jump needs five. A site is therefore patched only if a known instruction
//! follows, which is then moved into a trampoline. C libraries and Go follow most calls with one of these few
//! instructions.

use super::Memory;
use super::layout::{TRAMPOLINES, TRAMPOLINES_SIZE};
use super::stub::Entry;

const TRAMPOLINE_SIZE: u64 = 48;
/// Where a call returns to in a trampoline.
const RETURN_OFFSET: u64 = 15;
/// Where a trampoline holds the address of the fast path.
const ADDRESS_OFFSET: usize = 26;
/// How far around a site we look for jumps into it.
const NEIGHBOURHOOD: u64 = 256;

/// The areas of one address space that trampolines are taken from: the next free address, and the end.
#[derive(Clone)]
pub struct Trampolines([(u64, u64); 2]);

impl Trampolines {
    /// One area lies near the libraries, and this one near the program.
    pub fn new(near_program: u64) -> Trampolines {
        Trampolines([TRAMPOLINES, near_program].map(|start| (start, start + TRAMPOLINES_SIZE)))
    }

    /// Patches the site of the call that returns to `returns_to`, if it has a known form. Threads that wait in a call at this
    /// site must continue at the address that is returned.
    pub fn patch(&mut self, memory: Memory, returns_to: u64) -> Option<u64> {
        let site = returns_to.checked_sub(2 + NEIGHBOURHOOD)? + NEIGHBOURHOOD;
        let around = memory.read(site - NEIGHBOURHOOD, 2 * NEIGHBOURHOOD as usize).ok()?;
        let size =
            2 + movable_bytes(&around[NEIGHBOURHOOD as usize..]).filter(|_| !is_jumped_into(&around))?;
        let original = &around[NEIGHBOURHOOD as usize..][..size];
        let is_near =
            |(next, end): &&mut (u64, u64)| next + TRAMPOLINE_SIZE <= *end && next.abs_diff(site) < 1 << 30;
        let (next, _) = self.0.iter_mut().find(is_near)?;
        let at = std::mem::replace(next, *next + TRAMPOLINE_SIZE);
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
