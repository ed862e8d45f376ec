//! Hides the host's CPU from code that a program generates, as Java does to ask `cpuid`. The loader never sees such code, and most
//! hosts cannot trap the instruction.
//!
//! A compiler asks for the CPU before it compiles anything. Memory that the loader has not searched therefore lacks the permission to execute at first.
//! When a thread jumps there, the supervisor takes it through the code one instruction at a time. After [`STEPS`] of them, the
//! code of that process runs freely.

use super::table::cases;
use super::{Linux, ThreadId};
use crate::guest::loops::{bytes_at, is_special, number_of, operand_bits};
use crate::guest::{Area, Fault, NativeCall, Stop};
use iced_x86::{Decoder, DecoderOptions, Mnemonic};
use linux_raw_sys::general::SIGSEGV;
use std::io;
use syscalls::Sysno;

/// OpenJDK 17 needs about 300. A step costs as much as two system calls.
pub(super) const STEPS: u32 = 1_000;
/// Entering and leaving the code costs about as much as this many steps.
const VISIT: u32 = 3;
const INSTRUCTION_MAX: u64 = 15;
const TRAP_FLAG: u64 = 1 << 8;
const RESUME_FLAG: u64 = 1 << 16;

enum Step {
    Done,
    /// The instruction stops the thread at once if that continues.
    Stops,
    /// The supervisor cannot follow the instruction in the same way on every host.
    Lost,
}

impl Step {
    fn of(has_stepped: bool) -> Step {
        if has_stepped { Step::Done } else { Step::Stops }
    }
}

impl Linux {
    /// Takes a thread through generated code if that is the reason for its fault. Returns the stop that is left to handle, if any.
    pub(super) fn follow_generated_code(&mut self, id: ThreadId, fault: Fault) -> io::Result<Option<Stop>> {
        let (process, start) = (self.threads[id].process, self.threads[id].tracee.registers().rip);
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
            let stop = match self.step_in_generated_code(id)? {
                Step::Done if is_inside(self.threads[id].tracee.registers().rip) => continue,
                Step::Done => None,
                Step::Stops => Some(self.run_real_thread(id)?),
                Step::Lost => break,
            };
            self.memory_mut(process).steps_left = left;
            return self.change_areas(id, &withheld).map(|()| stop);
        }
        self.meet(cases::GENERATED_CODE);
        Ok(None)
    }

    fn step_in_generated_code(&mut self, id: ThreadId) -> io::Result<Step> {
        let tracee = &mut self.threads[id].tracee;
        let (memory, address) = (tracee.memory(), tracee.registers().rip);
        let it = Decoder::with_ip(64, &bytes_at(memory, address), address, DecoderOptions::NONE).decode();
        match it.mnemonic() {
            Mnemonic::Cpuid => self.answer_cpuid(id),
            Mnemonic::Xgetbv => self.answer_xgetbv(id),
            Mnemonic::Rdrand | Mnemonic::Rdseed => {
                let register = number_of(it.op0_register()).expect("it fills a general register");
                self.answer_rdrand(id, register as u8, (operand_bits(&it) / 8) as u8);
            }
            // A step would push the trap flag too, which the program's `popf` would then set for good.
            Mnemonic::Pushfq => {
                let registers = tracee.registers();
                let (top, flags) =
                    (registers.rsp.wrapping_sub(8), registers.eflags & !(TRAP_FLAG | RESUME_FLAG));
                if memory.write(top, &flags.to_le_bytes()).is_err() {
                    return Ok(Step::Stops);
                }
                registers.rsp = top;
            }
            // Only `popf` itself can change some of the flags. After a step over it, Linux takes the trap flag of further steps for
            // the program's own, until the thread has continued once.
            Mnemonic::Popfq => {
                let has_stepped = tracee.step()?;
                tracee.registers().eflags &= !TRAP_FLAG;
                tracee.native(&mut self.supervisor.page, &[], &[NativeCall::new(Sysno::getpid, &[])])?;
                return Ok(Step::of(has_stepped));
            }
            Mnemonic::Rdtsc | Mnemonic::Rdtscp | Mnemonic::Int3 => return Ok(Step::Stops),
            Mnemonic::Ret => return tracee.step().map(Step::of),
            // CPUs differ in the number of steps that a repeated instruction takes.
            _ if is_special(&it) || it.has_rep_prefix() || it.has_repne_prefix() => return Ok(Step::Lost),
            _ => return tracee.step().map(Step::of),
        }
        self.threads[id].tracee.registers().rip = it.next_ip();
        Ok(Step::Done)
    }
}
