//! Replaces two kinds of instructions with breakpoints: those that ask the host for random numbers or for its CPU, and
//! one in each known busy loop.
//!
//! A busy loop waits for another thread without a system call, so it would never end. The first run that meets such a
//! loop locates it and stops. In the next run, the thread sleeps briefly after every few passes through the breakpoint.
//! Passes are counted, so the result does not depend on real time.

use super::{Linux, ThreadId};
use crate::BusyLoop;
use crate::guest::{Effect, Site};
use nix::libc::user_regs_struct;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;

const BREAKPOINT: u8 = 0xcc;
const TURNS_BEFORE_SLEEP: u32 = 4;
const SLEEP_NANOS: u64 = 500_000;
/// A loop is followed for this many instructions.
const STEPS: usize = 20_000;
/// The arithmetic flags, of which `rdrand` sets the first and clears the others.
const FLAGS: u64 = 0x8d5;

#[derive(Clone, Copy)]
pub enum Trap {
    Replaced(Site),
    /// It stands in place of this byte.
    BusyLoop(u8),
}

const STACK_POINTER: usize = 4;

/// The general registers, in the order in which instructions number them.
fn general(registers: &mut user_regs_struct) -> [&mut u64; 16] {
    let user_regs_struct {
        rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15, ..
    } = registers;
    [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15]
}

impl Linux {
    /// Sets the breakpoints in code that a thread has just mapped.
    pub(super) fn set_traps(
        &mut self,
        id: ThreadId,
        (start, end, offset): (u64, u64, u64),
        path: &[u8],
        sites: &[Site],
    ) -> io::Result<()> {
        let (memory, traps) =
            (self.threads[id].tracee.memory(), &mut self.processes[self.threads[id].process].traps);
        traps.retain(|address, _| !(start..end).contains(address));
        let mut new: Vec<(u64, Trap)> =
            sites.iter().map(|site| (start + site.offset, Trap::Replaced(*site))).collect();
        for known in self
            .busy_loops
            .iter()
            .filter(|it| it.file.as_bytes() == path && (offset..offset + end - start).contains(&it.offset))
        {
            let address = start + known.offset - offset;
            new.push((address, Trap::BusyLoop(memory.read(address, 1)?[0])));
        }
        new.iter().try_for_each(|(address, _)| memory.poke(*address, &[BREAKPOINT]))?;
        traps.extend(new);
        Ok(())
    }

    /// Handles the breakpoint at which a thread has stopped, and tells whether it was one of ours.
    pub(super) fn spring_trap(&mut self, id: ThreadId) -> io::Result<bool> {
        let (node, process) = (self.threads[id].node, self.threads[id].process);
        let address = self.threads[id].tracee.registers().rip.wrapping_sub(1);
        match self.processes[process].traps.get(&address).copied() {
            None => return Ok(false),
            Some(Trap::Replaced(Site { length, effect: Effect::Cpuid, .. })) => {
                let it = self.threads[id].tracee.registers();
                [it.rax, it.rbx, it.rcx, it.rdx] =
                    self.cpu.answer(it.rax as u32, it.rcx as u32).map(u64::from);
                it.rip = address + u64::from(length);
            }
            Some(Trap::Replaced(Site { length, effect: Effect::Random { register, bytes }, .. })) => {
                let random = rand_core::Rng::next_u64(&mut self.nodes[node].random);
                let it = self.threads[id].tracee.registers();
                (it.rip, it.eflags) = (address + u64::from(length), it.eflags & !FLAGS | 1);
                let register = general(it).into_iter().nth(register.into()).expect("there are sixteen");
                let kept = if bytes == 2 { *register & !0xffff } else { 0 };
                *register = kept | random >> (64 - 8 * bytes);
            }
            Some(Trap::BusyLoop(original)) => {
                let thread = &mut self.threads[id];
                thread.tracee.registers().rip = address;
                thread.tracee.memory().poke(address, &[original])?;
                thread.tracee.step()?;
                thread.tracee.memory().poke(address, &[BREAKPOINT])?;
                // Any call or reading of the clock lets time pass, and begins the count anew.
                let turns = if thread.turns.0 == self.now { thread.turns.1 + 1 } else { 1 };
                thread.turns = (self.now, turns);
                if turns >= TURNS_BEFORE_SLEEP {
                    self.threads[id].call = Some(self.sleeping_call(id, SLEEP_NANOS));
                }
            }
        }
        Ok(true)
    }

    /// Follows a thread that makes no calls, and gives the first instruction of its loop in the outermost function. That is the same
    /// wherever the thread was interrupted. A loop that does more than count its turns is a computation, and gives `None`.
    pub(super) fn locate_busy_loop(&mut self, id: ThreadId) -> Option<BusyLoop> {
        let (thread, mut visits) = (&mut self.threads[id], BTreeMap::<u64, Vec<[u64; 16]>>::new());
        for _ in 0..STEPS {
            thread.tracee.step().ok()?;
            let registers = thread.tracee.registers();
            visits.entry(registers.rip).or_default().push(general(registers).map(|register| *register));
        }
        let repeated = visits.iter().filter(|(_, visits)| visits.len() >= 3);
        let (address, visits) =
            repeated.min_by_key(|(address, visits)| (Reverse(visits[0][STACK_POINTER]), **address))?;
        let changes = |turn: &[[u64; 16]]| -> [u64; 16] {
            std::array::from_fn(|at| turn[1][at].wrapping_sub(turn[0][at]))
        };
        let last = &visits[visits.len() - 3..];
        if changes(&last[..2]) != changes(&last[1..]) {
            return None;
        }
        let (start, _, offset, path) = self.processes[thread.process]
            .code
            .iter()
            .find(|(start, end, ..)| (*start..*end).contains(address))?;
        Some(BusyLoop { file: String::from_utf8_lossy(path).into_owned(), offset: address - start + offset })
    }
}
