//! The ELF headers that present our clock functions to a guest as its vDSO. C libraries and Go look the functions up there.

use super::arch::{ELF_MACHINE, VDSO_FUNCTIONS, VDSO_VERSION};
use super::layout::{CODE, PAGE_SIZE, STUB};
use super::stub;

// Offsets of the tables in the image.
const DYNAMIC: u64 = 0x100;
const HASH: u64 = 0x200;
const SYMBOLS: u64 = 0x300;
const VERSION_OF_SYMBOLS: u64 = 0x380;
const VERSIONS: u64 = 0x3a0;
const STRINGS: u64 = 0x400;

/// The ELF hash of the version, and the offset of its name among the strings.
const VERSION: (u64, u64) = (VDSO_VERSION.1, 17);

/// Appends numbers, each with its width in bytes, from an offset on.
pub(super) fn put(image: &mut Vec<u8>, offset: u64, fields: &[(u64, usize)]) {
    image.resize(image.len().max(offset as usize), 0);
    fields.iter().for_each(|(value, width)| image.extend_from_slice(&value.to_le_bytes()[..*width]));
}

/// The page before the code. The symbols have the version of the real ones, without which Go crashes.
pub(super) fn headers() -> Vec<u8> {
    let mut strings = format!("\0linux-vdso.so.1\0{}\0", VDSO_VERSION.0).into_bytes();
    let names = VDSO_FUNCTIONS.map(|name| {
        let at = strings.len() as u64;
        strings.extend(name.bytes().chain([0]));
        at
    });
    let mut image = b"\x7fELF\x02\x01\x01".to_vec();
    // A shared object with two program headers.
    put(
        &mut image,
        16,
        &[(3, 2), (ELF_MACHINE.into(), 2), (1, 4), (0, 8), (64, 8), (0, 8), (0, 4), (64, 2), (56, 2), (2, 2)],
    );
    let size = CODE + PAGE_SIZE - STUB;
    // PT_LOAD, readable and executable, and PT_DYNAMIC, readable.
    put(&mut image, 64, &[(1, 4), (5, 4), (0, 8), (0, 8), (0, 8), (size, 8), (size, 8), (PAGE_SIZE, 8)]);
    put(
        &mut image,
        0,
        &[(2, 4), (4, 4), (DYNAMIC, 8), (DYNAMIC, 8), (DYNAMIC, 8), (160, 8), (160, 8), (8, 8)],
    );
    // DT_HASH, DT_STRTAB, DT_SYMTAB, DT_STRSZ, DT_SYMENT and DT_SONAME; then DT_VERSYM, DT_VERDEF, DT_VERDEFNUM and DT_NULL.
    let tables = [(4, HASH), (5, STRINGS), (6, SYMBOLS), (10, strings.len() as u64), (11, 24), (14, 1)];
    let versions = [(0x6fff_fff0, VERSION_OF_SYMBOLS), (0x6fff_fffc, VERSIONS), (0x6fff_fffd, 2), (0, 0)];
    for (tag, value) in tables.into_iter().chain(versions) {
        put(&mut image, DYNAMIC, &[(tag, 8), (value, 8)]);
    }
    // One bucket, whose chain runs from the last symbol to the first.
    let count = VDSO_FUNCTIONS.len() as u64;
    put(&mut image, HASH, &[(1, 4), (count + 1, 4), (count, 4), (0, 4)]);
    (0..count).for_each(|previous| put(&mut image, 0, &[(previous, 4)]));
    for (index, name) in names.into_iter().enumerate() {
        // A global function in some section, behind the empty first symbol.
        put(
            &mut image,
            SYMBOLS + 24,
            &[(name, 4), (0x12, 1), (0, 1), (1, 2), (stub::function(index) - STUB, 8), (1, 8)],
        );
    }
    (0..count).for_each(|_| put(&mut image, VERSION_OF_SYMBOLS + 2, &[(2, 2)]));
    // The definition that names the file, and that of the version, each followed by its name.
    for (is_base, number, (hash, name), next) in [(1, 1, (0, 1), 28), (0, 2, VERSION, 0)] {
        put(
            &mut image,
            VERSIONS,
            &[(1, 2), (is_base, 2), (number, 2), (1, 2), (hash, 4), (20, 4), (next, 4), (name, 4), (0, 4)],
        );
    }
    put(&mut image, STRINGS, &[]);
    image.extend(strings);
    image
}
