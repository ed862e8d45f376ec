//! Finds the reads of system registers in code, and each `yield`, `isb` or `wfe` in a loop that waits for memory to change.

use super::cpu::effect_of;
use super::instruction::{BREAKPOINT, Instruction};
use crate::guest::arch::Covered;
use crate::guest::{Effect, Site};
use std::ops::Range;

/// A loop reaches this many bytes before and behind its pause.
const REACH: usize = 48;
/// The last byte of every system instruction.
const SYSTEM: u8 = 0xd5;

/// Returns the sites that begin in a part of the code.
pub fn sites_in(code: &[u8], part: Range<usize>) -> Vec<Site> {
    let site = |at: usize| {
        let it = Instruction::decode(&code[at..], 0);
        let effect =
            effect_of(it.0).or_else(|| (it.is_pause() && waits_at(code, at)).then_some(Effect::Pause))?;
        Some(Site { offset: at as u64, length: 4, effect })
    };
    let candidates = memchr::memchr_iter(SYSTEM, code).filter(|last| last % 4 == 3).map(|last| last - 3);
    candidates.filter(|at| part.contains(at)).filter_map(site).collect()
}

pub fn replacement(effect: Effect) -> Covered {
    let Effect::Asks(question) = effect else { return BREAKPOINT };
    question.as_move().map_or(BREAKPOINT, u32::to_le_bytes)
}

/// Whether a pause is in a short loop that reads memory, and neither stores nor calls. A loop that reads nothing is only a delay.
fn waits_at(code: &[u8], pause: usize) -> bool {
    let instruction = |at: usize| Instruction::decode(&code[at..], 0);
    let loop_up_to = |last: usize| {
        let first = instruction(last).jump_target(last as u64)? as usize;
        (pause.saturating_sub(REACH)..=pause).contains(&first).then_some(first..=last)
    };
    (pause..code.len().min(pause + REACH)).step_by(4).find_map(loop_up_to).is_some_and(|body| {
        let mut body = body.step_by(4).map(instruction);
        body.clone().any(Instruction::is_load)
            && body.all(|it| it.is_load() || it.is_pause() || it.uses_only_registers())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offsets(words: &[u32]) -> Vec<u64> {
        let code = Vec::from_iter(words.iter().flat_map(|it| it.to_le_bytes()));
        sites_in(&code, 0..code.len()).iter().map(|it| it.offset).collect()
    }

    #[test]
    fn only_registers_that_show_the_host_are_found() {
        // These read `tpidr_el0`, `cntvct_el0`, `fpcr` and `midr_el1`.
        assert_eq!(offsets(&[0xd53b_d040, 0xd53b_e040, 0xd53b_4400, 0xd538_0001]), [4, 12]);
    }

    #[test]
    fn a_pause_is_found_only_in_a_loop_that_waits_for_memory() {
        // Each loop is `again: yield; ...; cbz w1, again`, with `ldr w1, [x0]`, `str w1, [x0]` or `sub w1, w1, 1`.
        let found =
            [0xb940_0001, 0xb900_0001, 0x5100_0421].map(|it| offsets(&[0xd503_203f, it, 0x34ff_ffc1]).len());
        assert_eq!(found, [1, 0, 0]);
    }
}
