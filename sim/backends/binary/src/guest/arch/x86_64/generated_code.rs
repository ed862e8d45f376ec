//! Takes a thread through one instruction of the code that its program has generated.

use super::cpu::{CounterRead, Question};
use super::instruction::{Instruction, number_of, operand_bits};
use crate::guest::arch::StepOutcome;
use crate::guest::loops::bytes_at;
use crate::guest::{Effect, NativeCall, Page, Site, Sysno, Tracee};
use iced_x86::Mnemonic;

const TRAP_FLAG: u64 = 1 << 8;
const RESUME_FLAG: u64 = 1 << 16;

pub fn step_in_generated_code(tracee: &mut Tracee, page: &mut Page) -> std::io::Result<StepOutcome> {
    let memory = tracee.memory();
    let address = tracee.pc();
    let instruction @ Instruction(it) = Instruction::decode(&bytes_at(memory, address), address);
    let asks = |effect| StepOutcome::Asks(Site { offset: 0, length: it.len() as u8, effect });
    Ok(match it.mnemonic() {
        Mnemonic::Cpuid => asks(Effect::Asks(Question::Cpuid)),
        Mnemonic::Xgetbv => asks(Effect::Asks(Question::Xgetbv)),
        Mnemonic::Rdrand | Mnemonic::Rdseed => {
            let register = number_of(it.op0_register()).expect("it fills a general register") as u8;
            asks(Effect::Asks(Question::Random { register, bytes: (operand_bits(&it) / 8) as u8 }))
        }
        Mnemonic::Rdtsc | Mnemonic::Rdtscp => CounterRead::at(memory, address)
            .map_or(StepOutcome::Stops, |read| asks(Effect::ReadsCounter(read))),
        // A step would push the trap flag too, which the program's `popf` would then set for good.
        Mnemonic::Pushfq => {
            let registers = tracee.registers();
            let top = registers.rsp.wrapping_sub(8);
            let flags = registers.eflags & !(TRAP_FLAG | RESUME_FLAG);
            if memory.write(top, &flags.to_le_bytes()).is_err() {
                return Ok(StepOutcome::Stops);
            }
            registers.rsp = top;
            registers.rip = it.next_ip();
            StepOutcome::Done
        }
        // Only `popf` itself can change some of the flags. After a step over it, Linux takes the trap flag of further steps for
        // the program's own, until the thread has continued once.
        Mnemonic::Popfq => {
            let has_stepped = tracee.step()?;
            tracee.registers().eflags &= !TRAP_FLAG;
            tracee.native(page, &[], &[NativeCall::new(Sysno::getpid, &[])])?;
            StepOutcome::of(has_stepped)
        }
        Mnemonic::Int3 => StepOutcome::Stops,
        Mnemonic::Ret => StepOutcome::of(tracee.step()?),
        // CPUs differ in the number of steps that a repeated instruction takes.
        _ if instruction.is_special() || it.has_rep_prefix() || it.has_repne_prefix() => StepOutcome::Lost,
        _ => StepOutcome::of(tracee.step()?),
    })
}
