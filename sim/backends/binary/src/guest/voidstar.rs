//! Builds the shared library that the SDKs of Antithesis and its instrumented builds load. `arch` has the source of its code.
//!
//! The library needs no other one and has no relocations, so the linkers of glibc and musl both load it. Its functions use no stack.
//! They pass their arguments to the supervisor by system calls with numbers of our own, and a bitmap keeps an edge from being reported twice.

use super::arch::ELF_MACHINE;
use super::layout::PAGE_SIZE;
use super::vdso::put;
use object::elf::{DT_HASH, DT_NULL, DT_SONAME, DT_STRSZ, DT_STRTAB, DT_SYMENT, DT_SYMTAB};
use std::ops::RangeInclusive;

pub const NAME: &str = "libvoidstar.so";
/// The bitmap has room for this many edges.
pub const EDGES_MAX: u64 = 1 << 24;

/// The calls of the library. No system call has these numbers.
pub const CALLS: RangeInclusive<u64> = CALL_MESSAGE..=CALL_EDGE;
/// Takes the address and the length of a JSON object.
pub const CALL_MESSAGE: u64 = 1_018;
pub const CALL_RANDOM: u64 = 1_019;
/// Takes the number of a module's edges, the address of its name and that of the bitmap. Returns the number of its edge 0.
pub const CALL_MODULE: u64 = 1_020;
/// Takes the start and the end of a module's guards, and the address of the bitmap.
pub const CALL_GUARDS: u64 = 1_021;
/// Takes the number of an edge that its process has not reported yet.
pub const CALL_EDGE: u64 = 1_022;

/// Each function with its place in the table at the start of the code.
const FUNCTIONS: [(&str, usize); 13] = [
    ("fuzz_json_data", 0),
    ("fuzz_json_data_unfilterable", 0),
    ("fuzz_flush", 1),
    ("fuzz_get_random", 2),
    ("init_coverage_module", 3),
    ("notify_coverage", 4),
    ("notify_coverage_v2", 5),
    ("coverage_lease_generation_addr", 6),
    ("instrumentation_max_abi_version", 7),
    ("instrumentation_request_abi_version", 8),
    ("__sanitizer_cov_trace_pc_guard_init", 9),
    ("__sanitizer_cov_trace_pc_guard", 10),
    ("__sanitizer_cov_trace_pc_guard_internal", 10),
];

// Offsets in the image. The second page is writable, and is followed by zeros.
const HASH: u64 = 0x140;
const SYMBOLS: u64 = 0x200;
const STRINGS: u64 = 0x400;
const CODE_START: u64 = 0x800;
pub(super) const CODE_SIZE: usize = 512;
const DYNAMIC: u64 = PAGE_SIZE;
const DYNAMIC_SIZE: u64 = 7 * 16;
const GENERATION: u64 = DYNAMIC + DYNAMIC_SIZE;
const BITMAP: u64 = 2 * PAGE_SIZE;

pub(super) const TO_GENERATION: u64 = GENERATION - CODE_START;
pub(super) const TO_BITMAP: u64 = BITMAP - CODE_START;

/// Defines [`CODE`] from a source that has a label for each function.
macro_rules! assemble {
    ($source:literal) => {
        std::arch::global_asm!(
            r"
            .pushsection .rodata
            .balign 16
            .globl firedrill_voidstar
            .hidden firedrill_voidstar
            firedrill_voidstar:
            .Lvoidstar:
            .irp name, message, flush, random, module, notify, lease, generation, newest, version, guards, guard
            .short .Lvoidstar_\name - .Lvoidstar
            .endr
            .balign 4
            ",
            $source,
            ".org .Lvoidstar + {code_size}",
            ".popsection",
            code_size = const voidstar::CODE_SIZE,
            to_generation = const voidstar::TO_GENERATION,
            to_bitmap = const voidstar::TO_BITMAP,
            edges_max = const voidstar::EDGES_MAX,
            call_message = const voidstar::CALL_MESSAGE,
            call_random = const voidstar::CALL_RANDOM,
            call_module = const voidstar::CALL_MODULE,
            call_guards = const voidstar::CALL_GUARDS,
            call_edge = const voidstar::CALL_EDGE,
            // Version 2 of the interface has leases, with which an SDK counts further hits of an edge by itself.
            version = const 2,
            // This lease belongs to generation 0, which never ends, and both its counts have their largest value.
            lease = const (1_u64 << 40) - 1,
        );
    };
}

pub(super) use assemble;

// SAFETY: `assemble` defines this symbol as exactly `CODE_SIZE` bytes of read-only data.
unsafe extern "C" {
    #[link_name = "firedrill_voidstar"]
    safe static CODE: [u8; CODE_SIZE];
}

/// Returns the file of the library.
pub fn image() -> Vec<u8> {
    let mut strings = format!("\0{NAME}\0").into_bytes();
    let mut symbols = vec![0; 24];
    for (name, place) in FUNCTIONS {
        let offset = u64::from(u16::from_le_bytes([CODE[2 * place], CODE[2 * place + 1]]));
        // The symbol is a global function in some section.
        let fields = [(strings.len() as u64, 4), (0x12, 1), (0, 1), (1, 2), (CODE_START + offset, 8), (1, 8)];
        put(&mut symbols, 0, &fields);
        strings.extend(name.bytes().chain([0]));
    }

    // The file is a shared object with four program headers.
    let mut image = b"\x7fELF\x02\x01\x01".to_vec();
    put(&mut image, 16, &[(3, 2), (ELF_MACHINE.into(), 2), (1, 4), (0, 8), (64, 8), (0, 8), (0, 4)]);
    put(&mut image, 0, &[(64, 2), (56, 2), (4, 2), (64, 2)]);
    // These are PT_LOAD twice, PT_DYNAMIC and PT_GNU_STACK. Without the last one, glibc would make all stacks executable.
    for (kind, flags, start, in_file, in_memory) in [
        (1, 5, 0, PAGE_SIZE, PAGE_SIZE),
        (1, 6, DYNAMIC, PAGE_SIZE, PAGE_SIZE + EDGES_MAX / 8),
        (2, 6, DYNAMIC, DYNAMIC_SIZE, DYNAMIC_SIZE),
        (0x6474_e551, 6, 0, 0, 0),
    ] {
        put(&mut image, 64, &[(kind, 4), (flags, 4), (start, 8), (start, 8), (start, 8)]);
        put(&mut image, 0, &[(in_file, 8), (in_memory, 8), (PAGE_SIZE, 8)]);
    }
    // The hash table has one bucket, whose chain runs from the last symbol to the first.
    let count = FUNCTIONS.len() as u64;
    put(&mut image, HASH, &[(1, 4), (count + 1, 4), (count, 4), (0, 4)]);
    (0..count).for_each(|previous| put(&mut image, 0, &[(previous, 4)]));
    for (offset, bytes) in [(SYMBOLS, &symbols[..]), (STRINGS, &strings), (CODE_START, &CODE)] {
        put(&mut image, offset, &[]);
        image.extend(bytes);
    }
    for (tag, value) in [
        (DT_HASH, HASH),
        (DT_STRTAB, STRINGS),
        (DT_SYMTAB, SYMBOLS),
        (DT_STRSZ, strings.len() as u64),
        (DT_SYMENT, 24),
        (DT_SONAME, 1),
        (DT_NULL, 0),
    ] {
        put(&mut image, DYNAMIC, &[(tag.0 as u64, 8), (value, 8)]);
    }
    put(&mut image, BITMAP, &[]);
    image
}
