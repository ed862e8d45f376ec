//! Finds `lock cmpxchg`, `lock xadd`, and `xchg` with memory. Locks are built from these. Counters of references mostly use
//! other atomic instructions, which are left out.

use super::sites::is_ordinary;
use iced_x86::{Decoder, DecoderOptions, Instruction, Mnemonic, OpKind};
use std::collections::VecDeque;
use std::ops::Range;

/// Assembly code has tables between its functions, which a breakpoint would damage. About one in four of the instructions to which
/// data decodes is not ordinary, so a site counts only within a row of this many ordinary ones.
const ROW: u32 = 64;
/// Data can decode to a few ordinary instructions before or behind such a row, so a site must be this far from both its ends.
const MARGIN: u32 = 4;

/// Returns the bytes of each such instruction in a section of code.
pub fn atomics_in(code: &[u8]) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut candidates = VecDeque::new();
    let mut row = 0;
    let mut decoder = Decoder::new(64, code, DecoderOptions::NONE);
    let mut it = Instruction::default();
    while decoder.can_decode() {
        decoder.decode_out(&mut it);
        if !is_ordinary(&it) && !it.has_rep_prefix() {
            candidates.clear();
            row = 0;
            continue;
        }
        row += 1;
        if row > MARGIN && is_atomic(&it) {
            candidates.push_back((row, it.ip() as usize..it.next_ip() as usize));
        }
        while row >= ROW && candidates.front().is_some_and(|(at, _)| at + MARGIN <= row) {
            found.extend(candidates.pop_front().map(|(_, bytes)| bytes));
        }
    }
    found
}

fn is_atomic(it: &Instruction) -> bool {
    match it.mnemonic() {
        Mnemonic::Cmpxchg | Mnemonic::Xadd => it.has_lock_prefix(),
        Mnemonic::Xchg => it.op0_kind() == OpKind::Memory,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn in_code(instruction: &[u8]) -> usize {
        atomics_in(&[&[0x90; 40], instruction, &[0x90; 40]].concat()).len()
    }

    #[test]
    fn the_instructions_of_locks_are_found_and_their_bytes_in_an_operand_are_not() {
        // These are `lock cmpxchg [rdi], edx`, `lock xadd [rdi], eax` and `xchg [rdi], eax`.
        assert_eq!(
            [&[0xf0, 0x0f, 0xb1, 0x17][..], &[0xf0, 0x0f, 0xc1, 0x07], &[0x87, 0x07]].map(in_code),
            [1; 3]
        );
        // These are `cmpxchg [rdi], edx`, `xchg edi, eax` and `mov eax, 0x17b10ff0`.
        assert_eq!(
            [&[0x0f, 0xb1, 0x17][..], &[0x87, 0xc7], &[0xb8, 0xf0, 0x0f, 0xb1, 0x17]].map(in_code),
            [0; 3]
        );
    }

    #[test]
    fn a_table_of_random_numbers_has_no_sites() {
        let words =
            (0..1_u64 << 16).flat_map(|it| xxhash_rust::xxh3::xxh3_64(&it.to_le_bytes()).to_le_bytes());
        assert_eq!(atomics_in(&Vec::from_iter(words)), []);
    }

    /// A disassembler that follows symbols is the judge. A site that it lacks would be damaged code or data.
    #[test]
    #[ignore = "it needs objdump, and takes a minute"]
    fn the_sites_in_installed_libraries_are_among_those_that_objdump_finds() {
        let usual = ["libc.so.6", "libstdc++.so.6", "libcrypto.so.3"]
            .map(|it| format!("/usr/lib/x86_64-linux-gnu/{it}"));
        for path in std::env::var("FIREDRILL_FILES").unwrap_or_else(|_| usual.join(":")).split(':') {
            let ours = crate::guest::atomic_instructions(path.as_ref(), false).unwrap();
            let segments = crate::guest::loader::Executable::read(path.as_ref()).unwrap().segments;
            let address = |offset: u64| {
                let segment = segments.iter().rfind(|it| it.offset <= offset).unwrap();
                format!("{:x}", segment.address + offset - segment.offset)
            };
            // It also decodes tables, where invalid instructions are frequent.
            let script = r#"objdump -d --no-show-raw-insn "$0" | awk -F '[:\t]' '/[(]bad[)]/ { bad = NR }
                /\t(lock (cmpxchg|xadd)|xchg) .*([(]|%fs:)/ && (!bad || NR > bad + 4) { print $1 }'"#;
            let listing =
                std::process::Command::new("sh").args(["-c", script, path]).output().unwrap().stdout;
            let listing = String::from_utf8(listing).unwrap();
            let theirs = std::collections::BTreeSet::from_iter(listing.split_whitespace());
            let invented =
                Vec::from_iter(ours.iter().map(|it| address(it.offset)).filter(|it| !theirs.contains(&**it)));
            println!("{path}: {} of {} sites", ours.len(), theirs.len());
            assert!(!ours.is_empty() && invented.is_empty(), "{path}: {invented:?}");
        }
    }
}
