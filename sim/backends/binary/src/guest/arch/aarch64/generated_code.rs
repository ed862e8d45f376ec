//! Takes a thread through one instruction of the code that its program has generated.

use super::cpu::effect_of;
use super::instruction::Instruction;
use crate::guest::arch::StepOutcome;
use crate::guest::{Page, Site, Tracee};

pub fn step_in_generated_code(tracee: &mut Tracee, _: &mut Page) -> std::io::Result<StepOutcome> {
    let it = Instruction::next_of(tracee);
    Ok(match effect_of(it.0) {
        Some(effect) => StepOutcome::Asks(Site { offset: 0, length: 4, effect }),
        None if it.is_special() => StepOutcome::Lost,
        None => StepOutcome::of(tracee.step()?),
    })
}
