//! Finds the caller of a frame by the call frame information in `.eh_frame` and `.debug_frame`.

use crate::stacks::architecture::{Architecture, LINK_REGISTER, Registers};
use crate::stacks::elf::{Elf, Reader, reader};
use gimli::{
    BaseAddresses, CfaRule, DebugFrame, EhFrame, EhFrameHdr, EvaluationResult, FrameDescriptionEntry,
    Location, ParsedEhFrameHdr, Register, RegisterRule, UnwindContext, UnwindExpression, UnwindSection,
    Value, Vendor,
};

/// An expression may contain a loop.
const OPERATIONS_MAX: u32 = 1_000;

/// Reads a word of a process.
pub(crate) type Words<'a> = &'a dyn Fn(u64) -> Option<u64>;

pub(crate) enum Step {
    Caller(Box<Registers>),
    /// The frame is the first of its thread.
    End,
}

pub(crate) struct CallFrames {
    architecture: Architecture,
    bases: BaseAddresses,
    index: Option<ParsedEhFrameHdr<Reader>>,
    eh_frame: EhFrame<Reader>,
    debug_frame: DebugFrame<Reader>,
}

impl CallFrames {
    pub(crate) fn read(elf: &Elf, architecture: Architecture) -> CallFrames {
        let address = |name| elf.address_of(name).unwrap_or(0);
        let section = |name| reader(elf.section(name).unwrap_or_default());
        let bases = BaseAddresses::default()
            .set_eh_frame_hdr(address(".eh_frame_hdr"))
            .set_eh_frame(address(".eh_frame"))
            .set_text(address(".text"))
            .set_got(address(".got"));
        let mut eh_frame = EhFrame::from(section(".eh_frame"));
        let mut debug_frame = DebugFrame::from(section(".debug_frame"));
        if architecture == Architecture::Aarch64 {
            eh_frame.set_vendor(Vendor::AArch64);
            debug_frame.set_vendor(Vendor::AArch64);
        }
        let index = EhFrameHdr::from(section(".eh_frame_hdr")).parse(&bases, 8).ok();
        CallFrames { architecture, bases, index, eh_frame, debug_frame }
    }

    /// Returns `None` if the file does not describe this address, or if the description needs an unknown value.
    pub(crate) fn step(&self, address: u64, registers: &Registers, words: Words<'_>) -> Option<Step> {
        let entry = match self.index.as_ref().and_then(ParsedEhFrameHdr::table) {
            Some(table) => {
                table.fde_for_address(&self.eh_frame, &self.bases, address, EhFrame::cie_from_offset)
            }
            None => self.eh_frame.fde_for_address(&self.bases, address, EhFrame::cie_from_offset),
        };
        if let Ok(entry) = entry {
            return self.apply(&self.eh_frame, &entry, address, registers, words);
        }
        let entry =
            self.debug_frame.fde_for_address(&self.bases, address, DebugFrame::cie_from_offset).ok()?;
        self.apply(&self.debug_frame, &entry, address, registers, words)
    }

    fn apply(
        &self,
        section: &impl UnwindSection<Reader>,
        entry: &FrameDescriptionEntry<Reader>,
        address: u64,
        registers: &Registers,
        words: Words<'_>,
    ) -> Option<Step> {
        let mut context = UnwindContext::new();
        let row = entry.unwind_info_for_address(section, &self.bases, &mut context, address).ok()?;
        let evaluate = |expression: &UnwindExpression<usize>, first: Option<u64>| {
            let mut evaluation = expression.get(section).ok()?.evaluation(entry.cie().encoding());
            first.into_iter().for_each(|value| evaluation.set_initial_value(value));
            self.evaluate(evaluation, registers, words)
        };
        let frame = match row.cfa() {
            CfaRule::RegisterAndOffset { register, offset } => {
                self.value(registers, *register)?.wrapping_add_signed(*offset)
            }
            CfaRule::Expression(expression) => evaluate(expression, None)?,
        };
        let restore = |register: Register| match row.register(register) {
            None | Some(RegisterRule::SameValue) => self.value(registers, register),
            Some(RegisterRule::Offset(offset)) => words(frame.wrapping_add_signed(offset)),
            Some(RegisterRule::ValOffset(offset)) => Some(frame.wrapping_add_signed(offset)),
            Some(RegisterRule::Register(other)) => self.value(registers, other),
            Some(RegisterRule::Expression(expression)) => words(evaluate(&expression, Some(frame))?),
            Some(RegisterRule::ValExpression(expression)) => evaluate(&expression, Some(frame)),
            Some(_) => None,
        };
        let returns_by = entry.cie().return_address_register();
        if row.register(returns_by) == Some(RegisterRule::Undefined) {
            return Some(Step::End);
        }
        let mut general: [_; 32] = std::array::from_fn(|number| restore(Register(number as u16)));
        let stack_pointer = self.architecture.stack_pointer();
        if row.register(Register(stack_pointer as u16)).is_none() {
            general[stack_pointer] = Some(frame);
        }
        // The call has overwritten the caller's own return address.
        general[LINK_REGISTER] = None;
        Some(Step::Caller(Registers { pc: restore(returns_by)?, general }.into()))
    }

    fn value(&self, registers: &Registers, register: Register) -> Option<u64> {
        match (self.architecture, register) {
            (Architecture::X86_64, gimli::X86_64::RA) => Some(registers.pc),
            _ => *registers.general.get(usize::from(register.0))?,
        }
    }

    fn evaluate(
        &self,
        mut evaluation: gimli::Evaluation<Reader>,
        registers: &Registers,
        words: Words<'_>,
    ) -> Option<u64> {
        evaluation.set_max_iterations(OPERATIONS_MAX);
        let mut state = evaluation.evaluate();
        loop {
            state = match state.ok()? {
                EvaluationResult::Complete => break,
                EvaluationResult::RequiresMemory { address, size: 8, .. } => {
                    evaluation.resume_with_memory(Value::Generic(words(address)?))
                }
                EvaluationResult::RequiresRegister { register, .. } => {
                    evaluation.resume_with_register(Value::Generic(self.value(registers, register)?))
                }
                _ => return None,
            };
        }
        match evaluation.as_result().first()?.location {
            Location::Address { address } => Some(address),
            _ => None,
        }
    }
}
