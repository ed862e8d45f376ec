//! Replaces two kinds of instructions with breakpoints: those that ask the host for random numbers or for its CPU, and one in
//! each known busy loop (see `busy`).
//!
//! In a busy loop, the thread sleeps briefly after every few passes through the breakpoint. Passes are counted, so the result
//! does not depend on real time.

use super::{Linux, ThreadId};
use crate::guest::loops::{BREAKPOINT, FLAGS, general, step_over};
use crate::guest::{Effect, Site};
use std::io;
use std::path::Path;

const TURNS_BEFORE_SLEEP: u32 = 4;
const SLEEP_NANOS: u64 = 500_000;

#[derive(Clone, Copy)]
pub enum Trap {
    Replaced(Site),
    /// It stands in place of this byte, in a loop that counts its turns.
    BusyLoop(u8),
    /// It stands in place of this byte, in a counting loop in which no thread of this run has been stuck yet.
    Suspect(u8),
    /// It stands in place of this byte, in a loop that changes nothing.
    Spin(u8),
}

impl Trap {
    /// The byte in whose place it stands, if passing it has no effect on the run.
    pub(super) fn hidden_byte(&self) -> Option<u8> {
        if let Trap::Spin(byte) | Trap::Suspect(byte) = self { Some(*byte) } else { None }
    }
}

impl Linux {
    /// Sets the breakpoints in code that a thread has just mapped.
    pub(super) fn set_traps(
        &mut self,
        id: ThreadId,
        (start, end, offset): (u64, u64, u64),
        (path, real): (&[u8], &Path),
        sites: &[Site],
    ) -> io::Result<()> {
        let (memory, traps) =
            (self.threads[id].tracee.memory(), &mut self.processes[self.threads[id].process].traps);
        traps.retain(|address, _| !(start..end).contains(address));
        let mut new: Vec<(u64, Trap)> =
            sites.iter().map(|site| (start + site.offset, Trap::Replaced(*site))).collect();
        if let Some(known) = crate::guest::loop_of_client_go(real, end - start)
            .filter(|it| (offset..offset + end - start).contains(it))
        {
            new.push((start + known - offset, Trap::BusyLoop(memory.read(start + known - offset, 1)?[0])));
        }
        // Each place gets one breakpoint, and that of a loop which counts also serves if the loop changes nothing.
        let mut places = super::busy::remembered_loops(real);
        places.extend(
            self.busy_loops
                .iter()
                .filter(|it| {
                    it.file.as_bytes() == path
                        && (it.file_size.is_none() || it.file_size == super::busy::size_of_file(real))
                })
                .map(|it| (it.offset, true)),
        );
        for (known, counts) in places.range(offset..offset + end - start) {
            let address = start + known - offset;
            if new.iter().all(|(taken, _)| *taken != address) {
                new.push((
                    address,
                    if *counts { Trap::Suspect } else { Trap::Spin }(memory.read(address, 1)?[0]),
                ));
            }
        }
        new.iter().try_for_each(|(address, _)| memory.poke(*address, &[BREAKPOINT]))?;
        traps.extend(new);
        Ok(())
    }

    /// Handles the breakpoint at which a thread has stopped, and tells whether it was one of ours.
    pub(super) fn spring_trap(&mut self, id: ThreadId) -> io::Result<bool> {
        let process = self.threads[id].process;
        let address = self.threads[id].tracee.registers().rip.wrapping_sub(1);
        match self.processes[process].traps.get(&address).copied() {
            None | Some(Trap::Spin(_) | Trap::Suspect(_)) => return Ok(false),
            Some(Trap::Replaced(Site { length, effect: Effect::Cpuid, .. })) => {
                self.answer_cpuid(id);
                self.threads[id].tracee.registers().rip = address + u64::from(length);
            }
            Some(Trap::Replaced(Site { length, effect: Effect::Xgetbv, .. })) => {
                self.answer_xgetbv(id);
                self.threads[id].tracee.registers().rip = address + u64::from(length);
            }
            Some(Trap::Replaced(Site { length, effect: Effect::Random { register, bytes }, .. })) => {
                self.answer_rdrand(id, register, bytes);
                self.threads[id].tracee.registers().rip = address + u64::from(length);
            }
            Some(Trap::Replaced(Site { length, effect: Effect::Pause, .. })) => {
                self.threads[id].tracee.registers().rip = address + u64::from(length);
                if self.has_turned_enough(id) {
                    self.threads[id].call = Some(self.spin_sleep(id));
                }
            }
            Some(Trap::BusyLoop(original)) => {
                self.threads[id].tracee.registers().rip = address;
                step_over(&mut self.threads[id].tracee, address, original)?;
                if self.has_turned_enough(id) {
                    self.threads[id].has_spun = true;
                    self.threads[id].call = Some(self.sleeping_call(id, SLEEP_NANOS));
                }
            }
        }
        Ok(true)
    }

    pub(super) fn answer_cpuid(&mut self, id: ThreadId) {
        let it = self.threads[id].tracee.registers();
        [it.rax, it.rbx, it.rcx, it.rdx] = self.cpu.answer(it.rax as u32, it.rcx as u32).map(u64::from);
    }

    pub(super) fn answer_xgetbv(&mut self, id: ThreadId) {
        let it = self.threads[id].tracee.registers();
        (it.rax, it.rdx) = (self.cpu.enabled_components().into(), 0);
    }

    pub(super) fn answer_rdrand(&mut self, id: ThreadId, register: u8, bytes: u8) {
        let random = rand_core::Rng::next_u64(&mut self.nodes[self.threads[id].node].random);
        let it = self.threads[id].tracee.registers();
        it.eflags = it.eflags & !FLAGS | 1;
        let register = general(it).into_iter().nth(register.into()).expect("there are sixteen");
        let kept = if bytes == 2 { *register & !0xffff } else { 0 };
        *register = kept | random >> (64 - 8 * bytes);
    }

    /// Counts a turn of a busy loop. Any call or reading of the clock lets time pass, and begins the count anew.
    fn has_turned_enough(&mut self, id: ThreadId) -> bool {
        let thread = &mut self.threads[id];
        let turns = if thread.turns.0 == self.now { thread.turns.1 + 1 } else { 1 };
        thread.turns = (self.now, turns);
        turns >= TURNS_BEFORE_SLEEP
    }
}
