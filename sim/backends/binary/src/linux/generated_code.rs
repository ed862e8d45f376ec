//! Hides the host's CPU from code that a program generates, as Java does to ask `cpuid`. The loader never sees such code, and most
//! hosts cannot trap the instruction.
//!
//! A compiler asks for the CPU before it compiles anything. Memory that the loader has not searched therefore lacks the permission to execute at first.
//! When a thread jumps there, the supervisor takes it through the code one instruction at a time. After [`STEPS`] of them, the
//! code of that process runs freely.

use super::table::cases;
use super::{Linux, ThreadId};
use crate::guest::arch::{INSTRUCTION_MAX, StepOutcome, step_in_generated_code};
use crate::guest::{Area, Effect, Fault, Site, Stop};
use linux_raw_sys::general::SIGSEGV;
use std::io;

/// OpenJDK 17 needs about 300. A step costs as much as two system calls.
pub(super) const STEPS: u32 = 1_000;
/// Entering and leaving the code costs about as much as this many steps.
const VISIT: u32 = 3;

impl Linux {
    /// Takes a thread through generated code if that is the reason for its fault. Returns the stop that is left to handle, if any.
    pub(super) fn follow_generated_code(&mut self, id: ThreadId, fault: Fault) -> io::Result<Option<Stop>> {
        let process = self.threads[id].process;
        let start = self.threads[id].tracee.pc();
        if fault.signal != SIGSEGV || fault.address.wrapping_sub(start) >= INSTRUCTION_MAX {
            return Ok(Some(Stop::Fault(fault)));
        }
        let withheld =
            Vec::from_iter(self.memory_mut(process).space.areas().filter(|(_, it)| it.is_withheld));
        let is_inside = |address| withheld.iter().any(|(range, _)| range.contains(&address));
        if !is_inside(fault.address) {
            return Ok(Some(Stop::Fault(fault)));
        }
        let free = withheld.iter().map(|(range, it)| (range.clone(), Area { is_withheld: false, ..*it }));
        self.change_areas(id, &Vec::from_iter(free))?;
        let steps = std::mem::take(&mut self.memory_mut(process).steps_left);
        for left in (1..steps.saturating_sub(VISIT)).rev() {
            let step = step_in_generated_code(&mut self.threads[id].tracee, &mut self.supervisor.page)?;
            if let StepOutcome::Asks(Site { effect: Effect::Asks(question), length, .. }) = step {
                self.answer(id, question, length);
            }
            let stop = match step {
                StepOutcome::Asks(Site { effect: Effect::ReadsCounter(read), .. }) => {
                    Some(Stop::Counter(read))
                }
                StepOutcome::Done | StepOutcome::Asks(_) if is_inside(self.threads[id].tracee.pc()) => {
                    continue;
                }
                StepOutcome::Done | StepOutcome::Asks(_) => None,
                StepOutcome::Stops => Some(self.run_real_thread(id)?),
                StepOutcome::Lost => break,
            };
            self.memory_mut(process).steps_left = left;
            return self.change_areas(id, &withheld).map(|()| stop);
        }
        self.meet(cases::GENERATED_CODE);
        Ok(None)
    }
}
