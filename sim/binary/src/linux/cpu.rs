//! The CPU that programs see. Libraries choose their code by `cpuid`, and the loader searches folders that are named after its
//! answers, so every host shows the same one: two cores of the level x86-64-v3, with the instructions for AES.

use super::CPUS;
use crate::guest::{SAVED_BYTES, SAVED_COMPONENTS};

/// The answer of `cpuid`: `eax`, `ebx`, `ecx` and `edx`.
type Answer = [u32; 4];

const EBX: usize = 1;
const ECX: usize = 2;
const EDX: usize = 3;
const EXTENDED: u32 = 0x8000_0000;
const NAME: &str = "Simulated CPU";

/// A feature with its name in `/proc/cpuinfo`, and its leaf, register and bit.
type Feature = (&'static str, u32, usize, u32);

#[rustfmt::skip]
const USUAL: [Feature; 34] = [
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
const OPTIONAL: [Feature; 18] = [
    ("rdrand", 1, ECX, 30), ("rdseed", 7, EBX, 18), ("adx", 7, EBX, 19), ("sha_ni", 7, EBX, 29), ("gfni", 7, ECX, 8),
    ("vaes", 7, ECX, 9), ("vpclmulqdq", 7, ECX, 10), ("avx512f", 7, EBX, 16), ("avx512dq", 7, EBX, 17),
    ("avx512ifma", 7, EBX, 21), ("avx512cd", 7, EBX, 28), ("avx512bw", 7, EBX, 30), ("avx512vl", 7, EBX, 31),
    ("avx512vbmi", 7, ECX, 1), ("avx512_vbmi2", 7, ECX, 6), ("avx512_vnni", 7, ECX, 11), ("avx512_bitalg", 7, ECX, 12),
    ("avx512_vpopcntdq", 7, ECX, 14),
];

#[derive(Clone, Hash)]
pub struct Cpu(Vec<Feature>);

/// Linux does not list `osxsave`, and every CPU can execute what `erms` recommends.
fn host_has(name: &str) -> bool {
    let name = if name == "osxsave" { "xsave" } else { name };
    ["erms", "ht"].contains(&name)
        || crate::fingerprint::cpu_field("flags").split(' ').any(|flag| flag == name)
}

impl Default for Cpu {
    /// An older host shows only the features that it has.
    fn default() -> Cpu {
        Cpu(USUAL.into_iter().filter(|(name, ..)| host_has(name)).collect())
    }
}

impl Cpu {
    /// The usual features that this host lacks.
    pub fn missing() -> Vec<&'static str> {
        USUAL.into_iter().map(|(name, ..)| name).filter(|name| !host_has(name)).collect()
    }

    /// With every feature that a scenario could ask for on this host.
    pub fn complete() -> Cpu {
        Cpu(USUAL.into_iter().chain(OPTIONAL).filter(|(name, ..)| host_has(name)).collect())
    }

    /// # Errors
    /// A feature is unknown, or the host lacks it.
    pub fn with(names: &[String]) -> Result<Cpu, String> {
        let mut cpu = Cpu::default();
        for name in names {
            let Some(feature) =
                USUAL.iter().chain(&OPTIONAL).find(|(known, ..)| known.eq_ignore_ascii_case(name))
            else {
                let known = OPTIONAL.map(|(name, ..)| name).join(", ");
                return Err(format!("`cpu_features` has the unknown feature `{name}`: choose among {known}"));
            };
            if !host_has(feature.0) {
                return Err(format!(
                    "`cpu_features` asks for `{name}`, which this machine's CPU lacks: use another machine"
                ));
            }
            cpu.0.extend((!cpu.0.contains(feature)).then_some(*feature));
        }
        Ok(cpu)
    }

    /// The answer of `xgetbv`: the registers of x87, SSE and AVX, and those of AVX-512 if the CPU has that.
    pub(super) fn enabled_components(&self) -> u32 {
        if self.0.iter().any(|(name, ..)| name.starts_with("avx512")) { SAVED_COMPONENTS } else { 0b111 }
    }

    pub(super) fn answer(&self, leaf: u32, subleaf: u32) -> Answer {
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
    pub(super) fn info(&self) -> String {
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
