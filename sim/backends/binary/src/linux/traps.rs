//! Replaces two kinds of instructions with breakpoints: those that ask the host for random numbers or for its CPU, and one in
//! each known busy loop (see `busy`).
//!
//! In a busy loop, the thread sleeps briefly after every few passes through the breakpoint. Passes are counted, so the result
//! does not depend on real time.

use super::{Linux, ThreadId};
use crate::guest::arch::{BREAKPOINT, Covered, Question, Roles, replacement};
use crate::guest::loops::step_over;
use crate::guest::{Change, Effect, Site};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

const TURNS_BEFORE_SLEEP: u32 = 4;
const SLEEP_TIME: std::time::Duration = std::time::Duration::from_micros(500);

#[derive(Clone, Copy)]
pub enum Trap {
    Replaced(Site),
    /// It stands in place of these bytes, in a loop that counts its turns.
    BusyLoop(Covered),
    /// It stands in place of these bytes, in a counting loop in which no thread of this run has been stuck yet.
    Suspect(Covered),
    /// It stands in place of these bytes, in a loop that changes nothing.
    Spin(Covered),
}

impl Trap {
    /// The bytes in whose place it stands, if passing it has no effect on the run.
    pub(super) fn hidden_bytes(&self) -> Option<Covered> {
        if let Trap::Spin(bytes) | Trap::Suspect(bytes) = self { Some(*bytes) } else { None }
    }
}

/// The bytes come from the file, because the memory of a loaded copy has its breakpoints already.
fn covered_at(path: &Path, offset: u64) -> io::Result<Covered> {
    let mut bytes = Covered::default();
    File::open(path)
        .and_then(|file| file.read_exact_at(&mut bytes, offset))
        .map_err(crate::host::in_file(path))?;
    Ok(bytes)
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
        let process = self.threads[id].process;
        self.processes[process].traps.retain(|address, _| !(start..end).contains(address));
        let mut new: Vec<(u64, Trap)> =
            sites.iter().map(|site| (start + site.offset, Trap::Replaced(*site))).collect();
        if let Some(known) = crate::guest::loop_of_client_go(real, end - start)
            .filter(|it| (offset..offset + end - start).contains(it))
        {
            new.push((start + known - offset, Trap::BusyLoop(covered_at(real, known)?)));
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
                    if *counts { Trap::Suspect } else { Trap::Spin }(covered_at(real, *known)?),
                ));
            }
        }
        for (address, trap) in &new {
            let code = if let Trap::Replaced(site) = trap { replacement(site.effect) } else { BREAKPOINT };
            self.change_guest(id, Change::Poke { address: *address, bytes: code.to_vec() })?;
        }
        self.processes[process].traps.extend(new);
        Ok(())
    }

    /// Handles the breakpoint at which a thread has stopped, and tells whether it was one of ours.
    pub(super) fn spring_trap(&mut self, id: ThreadId) -> io::Result<bool> {
        let process = self.threads[id].process;
        let tracee = &mut self.threads[id].tracee;
        let address = tracee.breakpoint();
        match self.processes[process].traps.get(&address).copied() {
            None | Some(Trap::Spin(_) | Trap::Suspect(_)) => return Ok(false),
            Some(Trap::Replaced(Site { length, effect: Effect::Asks(question), .. })) => {
                tracee.jump(address);
                self.answer(id, question, length);
            }
            Some(Trap::Replaced(Site { effect: Effect::ReadsCounter(read), .. })) => {
                tracee.jump(address);
                self.read_counter(id, read);
            }
            Some(Trap::Replaced(Site { length, effect: Effect::Pause, .. })) => {
                tracee.jump(address + u64::from(length));
                if self.has_turned_enough(id) {
                    self.threads[id].call = Some(self.spin_sleep(id));
                }
            }
            Some(Trap::BusyLoop(original)) => {
                tracee.jump(address);
                step_over(tracee, address, original)?;
                if self.has_turned_enough(id) {
                    self.threads[id].has_spun = true;
                    self.threads[id].call = Some(self.sleeping_call(id, SLEEP_TIME));
                }
            }
        }
        Ok(true)
    }

    /// Gives a thread the result of the instruction at which it stands, and continues behind that.
    pub(super) fn answer(&mut self, id: ThreadId, question: Question, length: u8) {
        let thread = &mut self.threads[id];
        let random = &mut self.nodes[thread.node].random;
        let registers = thread.tracee.registers();
        self.cpu.answer(question, registers, || rand_core::Rng::next_u64(random));
        *registers.pc() += u64::from(length);
    }

    /// Counts a turn of a busy loop. Any call or reading of the clock lets time pass, and begins the count anew.
    fn has_turned_enough(&mut self, id: ThreadId) -> bool {
        let thread = &mut self.threads[id];
        let turns = if thread.turns.0 == self.now { thread.turns.1 + 1 } else { 1 };
        thread.turns = (self.now, turns);
        turns >= TURNS_BEFORE_SLEEP
    }
}
