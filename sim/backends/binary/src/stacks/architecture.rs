//! Holds the conventions of x86-64 and of 64-bit Arm that unwinding needs.

/// The instruction set of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Architecture {
    X86_64,
    Aarch64,
}

/// The known registers of a frame.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Registers {
    pub(crate) pc: u64,
    /// The general registers, by their numbers in DWARF.
    pub(crate) general: [Option<u64>; 32],
}

/// The register in which Arm passes the return address.
pub(crate) const LINK_REGISTER: usize = 30;
/// Arm can sign a return address in the bits above these.
pub(crate) const ADDRESS_BITS: u64 = (1 << 48) - 1;

/// The places of DWARF's registers and of the program counter in `user_regs_struct` and in `sigcontext` of x86-64.
const IN_STATUS: [usize; 17] = [10, 12, 11, 5, 13, 14, 4, 19, 9, 8, 7, 6, 3, 2, 1, 0, 16];
const IN_CONTEXT: [usize; 17] = [13, 12, 14, 11, 9, 8, 10, 15, 0, 1, 2, 3, 4, 5, 6, 7, 16];

impl Registers {
    fn of(mut words: Vec<u64>) -> Option<Registers> {
        let pc = words.pop()?;
        Some(Registers { pc, general: std::array::from_fn(|at| words.get(at).copied()) })
    }
}

impl Architecture {
    pub(crate) fn stack_pointer(self) -> usize {
        match self {
            Architecture::X86_64 => 7,
            Architecture::Aarch64 => 31,
        }
    }

    pub(crate) fn frame_pointer(self) -> usize {
        match self {
            Architecture::X86_64 => 6,
            Architecture::Aarch64 => 29,
        }
    }

    /// Reads the words of a `user_regs_struct`.
    pub(crate) fn registers(self, words: &[u64]) -> Option<Registers> {
        Registers::of(match self {
            Architecture::X86_64 => {
                IN_STATUS.iter().map(|at| words.get(*at).copied()).collect::<Option<_>>()?
            }
            Architecture::Aarch64 => words.get(..33)?.to_vec(),
        })
    }

    /// Reads the registers that a signal has interrupted. `word` reads at an offset from the stack pointer of `rt_sigreturn`.
    pub(crate) fn interrupted(self, word: &dyn Fn(u64) -> Option<u64>) -> Option<Registers> {
        Registers::of(match self {
            Architecture::X86_64 => {
                IN_CONTEXT.iter().map(|at| word(40 + 8 * *at as u64)).collect::<Option<_>>()?
            }
            Architecture::Aarch64 => (0..33).map(|at| word(312 + 8 * at)).collect::<Option<_>>()?,
        })
    }

    /// Whether code begins by loading the number of `rt_sigreturn`.
    pub(crate) fn is_signal_return(self, code: [u8; 8]) -> bool {
        match self {
            Architecture::X86_64 => {
                code == [0x48, 0xc7, 0xc0, 15, 0, 0, 0, 0x0f]
                    || code.starts_with(&[0xb8, 15, 0, 0, 0, 0x0f, 0x05])
            }
            Architecture::Aarch64 => code.starts_with(&0xd280_1168_u32.to_le_bytes()),
        }
    }

    /// Whether code ends with a call, so that the address behind it can be a return address.
    pub(crate) fn ends_with_call(self, code: [u8; 8]) -> bool {
        match self {
            Architecture::X86_64 => {
                let is_indirect = |length: usize| code[8 - length] == 0xff && code[9 - length] & 0x38 == 0x10;
                code[3] == 0xe8 || [2, 3, 4, 6, 7].into_iter().any(is_indirect)
            }
            Architecture::Aarch64 => {
                let last = (u64::from_le_bytes(code) >> 32) as u32;
                last >> 26 == 0x25 || last & 0xffff_fc1f == 0xd63f_0000
            }
        }
    }
}
