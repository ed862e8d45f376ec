//! Keeps the room for the trampolines through which a guest's system calls reach the fast path. `arch` writes them.

use super::arch::JUMP_REACH;
use super::layout::{TRAMPOLINES, TRAMPOLINES_SIZE};

const TRAMPOLINE_SIZE: u64 = 64;

/// The areas of one address space that trampolines are taken from: the next free address, and the end.
#[derive(Clone)]
pub struct Trampolines([(u64, u64); 2]);

impl Trampolines {
    /// One area lies near the libraries, and this one near the program.
    pub fn new(near_program: u64) -> Trampolines {
        Trampolines([TRAMPOLINES, near_program].map(|start| (start, start + TRAMPOLINES_SIZE)))
    }

    pub(super) fn take_near(&mut self, site: u64) -> Option<u64> {
        let is_near = |(next, end): &&mut (u64, u64)| {
            next + TRAMPOLINE_SIZE <= *end && next.abs_diff(site) < JUMP_REACH
        };
        let (next, _) = self.0.iter_mut().find(is_near)?;
        Some(std::mem::replace(next, *next + TRAMPOLINE_SIZE))
    }
}
