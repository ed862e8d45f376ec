//! The simulated CPU has two cores of a Neoverse N1, whose features the later servers and Apple's CPUs have too.

use super::registers::{FLAGS, set};
use crate::guest::arch::Registers;
use crate::guest::{CPUS, Cpu, Effect, Memory};
use linux_raw_sys::auxvec::{AT_HWCAP, AT_HWCAP2};

/// A feature with its name in `/proc/cpuinfo`, and its bit in `AT_HWCAP`, or from 64 on in `AT_HWCAP2`. It also adds a value to an ID register.
pub type Feature = (&'static str, u32, u32, u64);

// The system registers, by the bits 5 to 20 of `mrs`.
const MIDR: u32 = 0xc000;
const MPIDR: u32 = 0xc005;
const PFR0: u32 = 0xc020;
const DFR0: u32 = 0xc028;
const ISAR0: u32 = 0xc030;
const ISAR1: u32 = 0xc031;
const MMFR0: u32 = 0xc038;
/// `REVIDR`, and the further ID registers for 64 bits. The simulated CPU has none of their features.
const EMPTY: [u32; 14] = [
    0xc006, 0xc021, 0xc022, 0xc024, 0xc025, 0xc027, 0xc029, 0xc02c, 0xc02d, 0xc032, 0xc033, 0xc039, 0xc03a,
    0xc03b,
];
const CTR: u32 = 0xd801;
const DCZID: u32 = 0xd807;
const RNDR: u32 = 0xd920;
const RNDRRS: u32 = 0xd921;
const CNTFRQ: u32 = 0xdf00;
const CNTVCT: u32 = 0xdf02;
const CNTVCTSS: u32 = 0xdf06;

/// With this value of `DCZID`, `dc zva` clears 64 bytes. Java 17 crashes on a CPU that forbids the instruction.
const ZEROING: u32 = 4;

#[rustfmt::skip]
pub const USUAL_FEATURES: [Feature; 14] = [
    ("fp", 0, PFR0, 0), ("asimd", 1, PFR0, 0), ("aes", 3, ISAR0, 1 << 4), ("pmull", 4, ISAR0, 1 << 4),
    ("sha1", 5, ISAR0, 1 << 8), ("sha2", 6, ISAR0, 1 << 12), ("crc32", 7, ISAR0, 1 << 16), ("atomics", 8, ISAR0, 2 << 20),
    ("fphp", 9, PFR0, 1 << 16), ("asimdhp", 10, PFR0, 1 << 20), ("asimdrdm", 12, ISAR0, 1 << 28),
    ("lrcpc", 15, ISAR1, 1 << 20), ("dcpop", 16, ISAR1, 1), ("asimddp", 20, ISAR0, 1 << 44),
];

#[rustfmt::skip]
pub const OPTIONAL_FEATURES: [Feature; 8] = [
    ("cpuid", 11, PFR0, 0), ("jscvt", 13, ISAR1, 1 << 12), ("fcma", 14, ISAR1, 1 << 16), ("sha3", 17, ISAR0, 1 << 32),
    ("sha512", 21, ISAR0, 1 << 12), ("i8mm", 64 + 13, ISAR1, 1 << 52), ("bf16", 64 + 14, ISAR1, 1 << 44),
    ("rng", 64 + 16, ISAR0, 1 << 60),
];

pub fn host_has(name: &str) -> bool {
    crate::fingerprint::cpu_field("Features").split(' ').any(|flag| flag == name)
}

/// Whether the host's `dc zva` clears as many bytes as programs are told.
#[expect(unsafe_code, reason = "it reads a system register")]
pub fn host_zeroes_alike() -> bool {
    let value: u64;
    // SAFETY: every program may read this register, which has no side effect.
    unsafe { std::arch::asm!("mrs {}, dczid_el0", out(reg) value) };
    value == u64::from(ZEROING)
}

/// An `mrs` whose result the supervisor gives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Question {
    source: u32,
    target: u32,
}

/// An `mrs` of the counter or of its frequency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CounterRead(Question);

/// Returns the effect of an instruction that would show the host.
pub fn effect_of(word: u32) -> Option<Effect> {
    let question = Question { source: word >> 5 & 0xffff, target: word & 31 };
    match question.source {
        _ if word >> 20 != 0xd53 => None,
        CNTFRQ | CNTVCT | CNTVCTSS => Some(Effect::ReadsCounter(CounterRead(question))),
        MIDR | MPIDR | PFR0 | DFR0 | ISAR0 | ISAR1 | MMFR0 | CTR | DCZID | RNDR | RNDRRS => {
            Some(Effect::Asks(question))
        }
        other => EMPTY.contains(&other).then_some(Effect::Asks(question)),
    }
}

impl Question {
    /// A `mov` with the same result, for the register that `memset` reads at most calls.
    pub(super) fn as_move(self) -> Option<u32> {
        (self.source == DCZID).then_some(0xd280_0000 | ZEROING << 5 | self.target)
    }
}

impl CounterRead {
    pub fn at(memory: Memory, address: u64) -> Option<CounterRead> {
        if let Effect::ReadsCounter(read) = effect_of(memory.read_u32(address).ok()?)? {
            Some(read)
        } else {
            None
        }
    }

    /// Continues behind the instruction. The counter has 1 GHz.
    pub fn finish(self, registers: &mut Registers, nanos: u64) {
        set(registers, self.0.target, if self.0.source == CNTFRQ { 1_000_000_000 } else { nanos });
        registers.pc += 4;
    }
}

impl Cpu {
    pub fn answer(&self, question: Question, registers: &mut Registers, random: impl FnOnce() -> u64) {
        let base = match question.source {
            RNDR | RNDRRS => {
                registers.pstate &= !FLAGS;
                random()
            }
            MIDR => 0x413f_d0c1,
            MPIDR => 1 << 31,
            // Linux shows these values in place of the fields that it hides.
            PFR0 => 0x11,
            DFR0 => 6,
            MMFR0 => 0x111_ff00_0000,
            // The caches have lines of 64 bytes, and new code must be flushed from both. That is safe on a host that needs less.
            CTR => 0x8444_c004,
            DCZID => ZEROING.into(),
            _ => 0,
        };
        let features = self.0.iter().filter(|it| it.2 == question.source).map(|it| it.3);
        set(registers, question.target, base + features.sum::<u64>());
    }

    pub fn auxiliary(&self) -> Vec<(u32, u64)> {
        let bits: u128 = self.0.iter().map(|(_, bit, ..)| 1 << bit).sum();
        vec![(AT_HWCAP, bits as u64), (AT_HWCAP2, (bits >> 64) as u64)]
    }

    pub fn info(&self) -> String {
        let features = Vec::from_iter(self.0.iter().map(|(name, ..)| *name)).join(" ");
        let core = |core| {
            format!(
                "processor\t: {core}\nBogoMIPS\t: 2000.00\nFeatures\t: {features}\nCPU implementer\t: 0x41\nCPU architecture: 8\n\
                 CPU variant\t: 0x3\nCPU part\t: 0xd0c\nCPU revision\t: 1\n\n"
            )
        };
        (0..CPUS).map(core).collect()
    }
}
