//! Walks from a thread's registers to its outermost frame. Each step uses the best method that the code allows: the tables of Go, call
//! frame information, the frame pointer, and at last a search of the stack for a return address.

use crate::stacks::architecture::{ADDRESS_BITS, Architecture, LINK_REGISTER, Registers};
use crate::stacks::call_frames::Step;
use crate::stacks::{Module, go};
use std::sync::Arc;

/// A stack ends after this many frames, because an endless recursion has hundreds of thousands.
pub const FRAMES_MAX: usize = 128;
/// The search for a return address reads this many words.
const SEARCHED_WORDS: u64 = 512;

/// The functions with which the stack of a goroutine or of Go's scheduler begins.
const GO_ROOTS: [&str; 6] = ["goexit", "mstart", "mcall", "morestack", "rt0_go", "clone"];
/// The functions of Go that move to another stack, so that only the frame pointer leads to their callers.
const GO_SWITCHES: [&str; 6] =
    ["systemstack", "asmcgocall", "nanotime1", "walltime", "walltime1", "time.now"];
/// The functions of Go that a signal handler makes the interrupted code appear to call.
const GO_INJECTED: [&str; 3] = ["sigpanic", "sigpanic0", "asyncPreempt"];

/// A stopped process.
pub trait Process {
    fn architecture(&self) -> Architecture;

    fn read(&self, address: u64) -> Option<[u8; 8]>;

    fn is_code(&self, address: u64) -> bool;

    /// The file from which code was loaded, and the address that its tables use.
    fn module_at(&self, address: u64) -> Option<(Arc<Module>, u64)>;

    /// The address of the program's instruction, if a patch has moved that to `address`.
    fn origin_of(&self, address: u64) -> Option<u64>;

    /// Whether the address lies in the vDSO, whose functions use no stack and are left out.
    fn is_in_vdso(&self, address: u64) -> bool;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameKind {
    Certain,
    /// A search of the stack has found this frame or one that it has called, so it may be left from an earlier call.
    Guessed,
    /// The kernel has made this frame for a signal handler.
    Signal,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Frame {
    /// An address within the instruction that the frame is executing. In a caller, that is the call.
    pub address: u64,
    pub kind: FrameKind,
}

/// Lists the frames of a thread from the innermost on. `registers` has the words of its `user_regs_struct`. If it `is_in_call`, they
/// point behind the instruction of a system call.
pub fn unwind(process: &dyn Process, registers: &[u64], is_in_call: bool) -> Vec<Frame> {
    let architecture = process.architecture();
    let mut walk = Walk { process, architecture, is_interrupted: true, kind: FrameKind::Certain };
    let mut frames = Vec::new();
    let mut next = architecture.registers(registers);
    let mut is_behind = is_in_call;
    for _ in 0..2 * FRAMES_MAX {
        let Some(mut registers) = next else { break };
        registers.pc = process.origin_of(registers.pc).unwrap_or(registers.pc);
        let address = registers.pc.wrapping_sub(is_behind.into());
        if process.read(registers.pc).is_some_and(|code| architecture.is_signal_return(code)) {
            frames.push(Frame { address, kind: FrameKind::Signal });
            let frame = registers.general[architecture.stack_pointer()];
            next = architecture.interrupted(&|offset| walk.word(frame?.wrapping_add(offset)));
            walk.is_interrupted = true;
        } else {
            if !process.is_in_vdso(address) {
                frames.push(Frame { address, kind: walk.kind });
            }
            let caller =
                walk.caller(address, &registers).map(|it| Registers { pc: it.pc & ADDRESS_BITS, ..it });
            next = caller.filter(|it| process.is_code(it.pc) && *it != registers);
        }
        is_behind = !walk.is_interrupted;
    }
    frames.truncate(FRAMES_MAX);
    frames
}

struct Walk<'a> {
    process: &'a dyn Process,
    architecture: Architecture,
    /// The present frame has made no call, so it can stand at any instruction.
    is_interrupted: bool,
    kind: FrameKind,
}

impl Walk<'_> {
    fn word(&self, address: u64) -> Option<u64> {
        self.process.read(address).map(u64::from_le_bytes)
    }

    fn caller(&mut self, address: u64, registers: &Registers) -> Option<Registers> {
        let was_interrupted = std::mem::take(&mut self.is_interrupted);
        // A call through a bad pointer has left nothing but its return address.
        if self.process.is_in_vdso(address) || was_interrupted && !self.process.is_code(address) {
            return self.by_frame_size(registers, 0);
        }
        let module = self.process.module_at(address);
        if let Some((module, address)) = &module {
            if let Some(place) = module.go_function(*address) {
                return self.caller_in_go(&place, registers);
            }
            match module.call_frames(self.architecture).step(*address, registers, &|at| self.word(at)) {
                Some(Step::Caller(caller)) => return Some(*caller),
                Some(Step::End) => return None,
                None => {}
            }
        }
        let leaf = if was_interrupted { self.by_frame_size(registers, 0) } else { None };
        if let Some(caller) = leaf.filter(|it| self.follows_call(it.pc)) {
            self.kind = FrameKind::Guessed;
            return Some(caller);
        }
        let stack_pointer = registers.general[self.architecture.stack_pointer()];
        let is_on_stack = registers.general[self.architecture.frame_pointer()] >= stack_pointer;
        let caller = self.by_frame_pointer(registers).filter(|it| is_on_stack && self.follows_call(it.pc));
        caller.or_else(|| self.by_search(registers))
    }

    fn caller_in_go(&mut self, place: &go::Place<'_>, registers: &Registers) -> Option<Registers> {
        let function = place.function().unwrap_or_default();
        let name = function.strip_prefix("runtime.").unwrap_or(&function);
        self.is_interrupted = GO_INJECTED.contains(&name);
        if GO_ROOTS.contains(&name) {
            return None;
        }
        let size = if GO_SWITCHES.contains(&name) { None } else { place.frame_size() };
        size.and_then(|size| self.by_frame_size(registers, size)).or_else(|| self.by_frame_pointer(registers))
    }

    /// Leaves a frame with the layout of Go. A size of zero suits any function that has not touched the stack.
    fn by_frame_size(&self, registers: &Registers, size: u64) -> Option<Registers> {
        let mut caller = *registers;
        let bottom = registers.general[self.architecture.stack_pointer()]?;
        let top = bottom.checked_add(size)?;
        let link = caller.general[LINK_REGISTER].take();
        let (pc, stack_pointer, saved_at) = match self.architecture {
            Architecture::X86_64 => (self.word(top)?, top.wrapping_add(8), top),
            Architecture::Aarch64 if size == 0 => (link?, top, bottom),
            Architecture::Aarch64 => (self.word(bottom)?, top, bottom),
        };
        caller.pc = pc;
        caller.general[self.architecture.stack_pointer()] = Some(stack_pointer);
        if size > 0 {
            caller.general[self.architecture.frame_pointer()] = self.word(saved_at.wrapping_sub(8));
        }
        Some(caller)
    }

    fn by_frame_pointer(&self, registers: &Registers) -> Option<Registers> {
        let record = registers.general[self.architecture.frame_pointer()]?;
        let mut caller = Registers { pc: self.word(record.checked_add(8)?)?, general: [None; 32] };
        caller.general[self.architecture.frame_pointer()] = self.word(record);
        // Arm lets the record lie anywhere in its frame.
        if self.architecture == Architecture::X86_64 {
            caller.general[self.architecture.stack_pointer()] = record.checked_add(16);
        }
        Some(caller)
    }

    /// The C library of Alpine has neither call frame information nor frame pointers.
    fn by_search(&mut self, registers: &Registers) -> Option<Registers> {
        let bottom = registers.general[self.architecture.stack_pointer()]?;
        let mut words = (0..SEARCHED_WORDS).map_while(|index| {
            let at = bottom.checked_add(8 * index)?;
            Some((at, self.word(at)?))
        });
        let (at, pc) = words.find(|(_, word)| self.follows_call(*word))?;
        let mut caller = Registers { pc, ..*registers };
        caller.general[self.architecture.stack_pointer()] = at.checked_add(8);
        caller.general[LINK_REGISTER] = None;
        self.kind = FrameKind::Guessed;
        Some(caller)
    }

    fn follows_call(&self, address: u64) -> bool {
        let address = address & ADDRESS_BITS;
        let has = |at: u64, test: fn(Architecture, [u8; 8]) -> bool| {
            self.process.read(at).is_some_and(|code| test(self.architecture, code))
        };
        self.process.is_code(address)
            && (has(address.wrapping_sub(8), Architecture::ends_with_call)
                || has(address, Architecture::is_signal_return))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    /// A process on Arm whose code lies below 0x1000, has no tables, and consists of calls.
    struct Arm(BTreeMap<u64, u64>);

    const SIGNAL_RETURN: u64 = 0xf00;

    impl Process for Arm {
        fn architecture(&self) -> Architecture {
            Architecture::Aarch64
        }

        fn read(&self, address: u64) -> Option<[u8; 8]> {
            let word = match address {
                SIGNAL_RETURN => 0xd400_0001_d280_1168,
                ..0x1000 => 0x9400_0001_9400_0001,
                _ => self.0.get(&address).copied().unwrap_or(0),
            };
            Some(word.to_le_bytes())
        }

        fn is_code(&self, address: u64) -> bool {
            (0x100..0x1000).contains(&address)
        }

        fn module_at(&self, _: u64) -> Option<(Arc<Module>, u64)> {
            None
        }

        fn origin_of(&self, _: u64) -> Option<u64> {
            None
        }

        fn is_in_vdso(&self, address: u64) -> bool {
            address >= 0xe00
        }
    }

    fn addresses(stack: &[(u64, u64)], [frame, link, stack_pointer, pc]: [u64; 4]) -> Vec<u64> {
        let registers = [&[0; 29][..], &[frame, link, stack_pointer, pc, 0]].concat();
        unwind(&Arm(stack.iter().copied().collect()), &registers, false).iter().map(|it| it.address).collect()
    }

    #[test]
    fn frame_pointers_lead_from_the_vdso_through_signed_return_addresses() {
        let stack = [(0x8010, 0x8040), (0x8018, 0x002a_0000_0000_0304), (0x8048, 0x404)];
        assert_eq!(addresses(&stack, [0x8010, 0x204, 0x8000, 0xe10]), [0x203, 0x303, 0x403]);
    }

    #[test]
    fn a_signal_frame_leads_to_the_interrupted_instruction() {
        let saved = |register: u64| 0x8000 + 128 + 184 + 8 * register;
        let stack = [(saved(29), 0x20000), (saved(31), 0x20000), (saved(32), 0x500), (0x20008, 0x604)];
        assert_eq!(
            addresses(&stack, [0, SIGNAL_RETURN, 0x8000, 0x200]),
            [0x200, SIGNAL_RETURN - 1, 0x500, 0x603]
        );
    }

    #[test]
    fn a_cycle_of_frame_pointers_ends() {
        let stack = [(0x8000, 0x8010), (0x8008, 0x304), (0x8010, 0x8000), (0x8018, 0x404)];
        assert_eq!(addresses(&stack, [0x8000, 0, 0x8000, 0x200]).len(), FRAMES_MAX);
    }
}
