//! A small program that `doctor` runs. It tries what hosts have been seen to answer differently, and prints all results.
//!
//! `arch` has it as assembly, so that every build has the same bytes, and it needs no file of the host.

use super::arch::ELF_MACHINE;
use super::vdso::put;

pub(super) const CODE_SIZE: usize = 2_048;
const BASE: u64 = 0x40_0000;
const HEADERS: u64 = 128;

// SAFETY: the assembly defines this symbol as exactly `CODE_SIZE` bytes of read-only data.
unsafe extern "C" {
    #[link_name = "firedrill_probe"]
    safe static CODE: [u8; CODE_SIZE];
}

/// Returns it as an ELF file with one segment.
pub fn program() -> Vec<u8> {
    let mut image = b"\x7fELF\x02\x01\x01".to_vec();
    let size = HEADERS + CODE_SIZE as u64;
    put(
        &mut image,
        16,
        &[
            (2, 2),
            (ELF_MACHINE.into(), 2),
            (1, 4),
            (BASE + HEADERS, 8),
            (64, 8),
            (0, 8),
            (0, 4),
            (64, 2),
            (56, 2),
            (1, 2),
        ],
    );
    put(&mut image, 64, &[(1, 4), (5, 4), (0, 8), (BASE, 8), (BASE, 8), (size, 8), (size, 8)]);
    image.resize(HEADERS as usize, 0);
    [&image[..], &CODE].concat()
}
