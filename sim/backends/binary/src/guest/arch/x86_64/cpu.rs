//! The simulated CPU has two cores of the level x86-64-v3, with the instructions for AES.

use super::registers::{FLAGS, general};
use super::vector_state::{SAVED_BYTES, SAVED_COMPONENTS};
use crate::guest::arch::Registers;
use crate::guest::{CPUS, Cpu, Memory};

/// The answer of `cpuid`: `eax`, `ebx`, `ecx` and `edx`.
type Answer = [u32; 4];

const EBX: usize = 1;
const ECX: usize = 2;
const EDX: usize = 3;
const EXTENDED: u32 = 0x8000_0000;
const NAME: &str = "Simulated CPU";

/// A feature with its name in `/proc/cpuinfo`, and its leaf, register and bit.
pub type Feature = (&'static str, u32, usize, u32);

#[rustfmt::skip]
pub const USUAL_FEATURES: [Feature; 34] = [
    ("fpu", 1, EDX, 0), ("tsc", 1, EDX, 4), ("cx8", 1, EDX, 8), ("cmov", 1, EDX, 15), ("clflush", 1, EDX, 19),
    ("mmx", 1, EDX, 23), ("fxsr", 1, EDX, 24), ("sse", 1, EDX, 25), ("sse2", 1, EDX, 26), ("ht", 1, EDX, 28),
    ("syscall", EXTENDED + 1, EDX, 11), ("nx", EXTENDED + 1, EDX, 20), ("rdtscp", EXTENDED + 1, EDX, 27),
    ("lm", EXTENDED + 1, EDX, 29), ("pni", 1, ECX, 0), ("pclmulqdq", 1, ECX, 1), ("ssse3", 1, ECX, 9), ("fma", 1, ECX, 12),
    ("cx16", 1, ECX, 13), ("sse4_1", 1, ECX, 19), ("sse4_2", 1, ECX, 20), ("movbe", 1, ECX, 22), ("popcnt", 1, ECX, 23),
    ("aes", 1, ECX, 25), ("xsave", 1, ECX, 26), ("osxsave", 1, ECX, 27), ("avx", 1, ECX, 28), ("f16c", 1, ECX, 29),
    ("lahf_lm", EXTENDED + 1, ECX, 0), ("abm", EXTENDED + 1, ECX, 5), ("bmi1", 7, EBX, 3), ("avx2", 7, EBX, 5),
    ("bmi2", 7, EBX, 8), ("erms", 7, EBX, 9),
];

#[rustfmt::skip]
pub const OPTIONAL_FEATURES: [Feature; 18] = [
    ("rdrand", 1, ECX, 30), ("rdseed", 7, EBX, 18), ("adx", 7, EBX, 19), ("sha_ni", 7, EBX, 29), ("gfni", 7, ECX, 8),
    ("vaes", 7, ECX, 9), ("vpclmulqdq", 7, ECX, 10), ("avx512f", 7, EBX, 16), ("avx512dq", 7, EBX, 17),
    ("avx512ifma", 7, EBX, 21), ("avx512cd", 7, EBX, 28), ("avx512bw", 7, EBX, 30), ("avx512vl", 7, EBX, 31),
    ("avx512vbmi", 7, ECX, 1), ("avx512_vbmi2", 7, ECX, 6), ("avx512_vnni", 7, ECX, 11), ("avx512_bitalg", 7, ECX, 12),
    ("avx512_vpopcntdq", 7, ECX, 14),
];

/// Linux does not list `osxsave`, and every CPU can execute what `erms` recommends.
pub fn host_has(name: &str) -> bool {
    let name = if name == "osxsave" { "xsave" } else { name };
    ["erms", "ht"].contains(&name)
        || crate::fingerprint::cpu_field("flags").split(' ').any(|flag| flag == name)
}

/// An instruction whose result the supervisor gives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
    /// It fills some bytes of the register with this number, in the CPU's order.
    Random {
        register: u8,
        bytes: u8,
    },
    Cpuid,
    Xgetbv,
}

/// The instruction `rdtsc`, or `rdtscp`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CounterRead {
    with_cpu: bool,
}

impl CounterRead {
    pub fn at(memory: Memory, address: u64) -> Option<CounterRead> {
        match memory.read(address, 3).ok()?[..] {
            [0x0f, 0x31, _] => Some(CounterRead { with_cpu: false }),
            [0x0f, 0x01, 0xf9] => Some(CounterRead { with_cpu: true }),
            _ => None,
        }
    }

    /// Continues behind the instruction. The simulated CPU has 2 GHz.
    pub fn finish(self, registers: &mut Registers, nanos: u64) {
        registers.rax = (2 * nanos) & 0xffff_ffff;
        registers.rdx = (2 * nanos) >> 32;
        registers.rip += if self.with_cpu { 3 } else { 2 };
        if self.with_cpu {
            registers.rcx = 0;
        }
    }
}

impl Cpu {
    pub fn answer(&self, question: Question, it: &mut Registers, random: impl FnOnce() -> u64) {
        match question {
            Question::Cpuid => {
                [it.rax, it.rbx, it.rcx, it.rdx] = self.cpuid(it.rax as u32, it.rcx as u32).map(u64::from);
            }
            Question::Xgetbv => {
                it.rax = self.enabled_components().into();
                it.rdx = 0;
            }
            Question::Random { register, bytes } => {
                it.eflags = it.eflags & !FLAGS | 1;
                let register = general(it).into_iter().nth(register.into()).expect("there are sixteen");
                let kept = if bytes == 2 { *register & !0xffff } else { 0 };
                *register = kept | random() >> (64 - 8 * bytes);
            }
        }
    }

    /// Programs ask `cpuid`, and need no entries in their auxiliary vector.
    pub fn auxiliary(&self) -> Vec<(u32, u64)> {
        Vec::new()
    }

    /// The answer of `xgetbv`: the registers of x87, SSE and AVX, and those of AVX-512 if the CPU has that.
    fn enabled_components(&self) -> u32 {
        if self.0.iter().any(|(name, ..)| name.starts_with("avx512")) { SAVED_COMPONENTS } else { 0b111 }
    }

    fn cpuid(&self, leaf: u32, subleaf: u32) -> Answer {
        let mut answer = match leaf {
            0 => {
                let [ebx, edx, ecx, _] = words(b"GenuineIntel");
                [0xd, ebx, ecx, edx]
            }
            // A Haswell with cache lines of 64 bytes. The core's own number is zero.
            1 => [0x306f2, CPUS << 16 | 8 << 8, 0, 0],
            // The only descriptor refers to leaf 4.
            2 => [0xff01, 0, 0, 0],
            4 => cache(subleaf),
            // Each core has one thread.
            0xb => match subleaf {
                0 => [0, 1, 1 << 8, 0],
                1 => [CPUS.ilog2(), CPUS, 2 << 8 | 1, 0],
                _ => [0, 0, subleaf & 0xff, 0],
            },
            0xd => match subleaf {
                0 => [SAVED_COMPONENTS, SAVED_BYTES, SAVED_BYTES, 0],
                2 => [256, 576, 0, 0],
                5 => [64, 1_088, 0, 0],
                6 => [512, 1_152, 0, 0],
                7 => [1_024, 1_664, 0, 0],
                _ => [0; 4],
            },
            EXTENDED => [EXTENDED + 8, 0, 0, 0],
            0x8000_0002 => words(NAME.as_bytes()),
            // The second level of the cache, and the bits of addresses.
            0x8000_0006 => [0, 0, 256 << 16 | 6 << 12 | 64, 0],
            0x8000_0008 => [48 << 8 | 46, 0, 0, 0],
            _ => [0; 4],
        };
        for (.., register, bit) in self.0.iter().filter(|it| it.1 == leaf && (leaf != 7 || subleaf == 0)) {
            answer[*register] |= 1 << bit;
        }
        answer
    }

    /// The flags leave out `constant_tsc`, so that servers read the vDSO's clock and not `rdtsc`, which is slow to emulate.
    pub fn info(&self) -> String {
        let flags: Vec<&str> =
            self.0.iter().map(|(name, ..)| *name).filter(|name| *name != "osxsave").collect();
        let core = |core| {
            format!(
                "processor\t: {core}\nvendor_id\t: GenuineIntel\nmodel name\t: {NAME}\ncpu MHz\t\t: 2000.000\nphysical id\t: 0\n\
                 core id\t\t: {core}\ncpu cores\t: {CPUS}\nflags\t\t: {}\n\n",
                flags.join(" ")
            )
        };
        (0..CPUS).map(core).collect()
    }
}

fn words(text: &[u8]) -> Answer {
    std::array::from_fn(|word| {
        u32::from_le_bytes(std::array::from_fn(|at| text.get(4 * word + at).copied().unwrap_or(0)))
    })
}

/// 32 KiB each for data and for code, 256 KiB on the second level, and 8 MiB that the cores share.
fn cache(index: u32) -> Answer {
    let (kind, level, ways, sets, sharers) = match index {
        0 => (1, 1, 8, 64, 1),
        1 => (2, 1, 8, 64, 1),
        2 => (3, 2, 8, 512, 1),
        3 => (3, 3, 16, 8_192, CPUS),
        _ => return [0; 4],
    };
    [(CPUS - 1) << 26 | (sharers - 1) << 14 | 1 << 8 | level << 5 | kind, (ways - 1) << 22 | 63, sets - 1, 0]
}
