//! Finds the instructions `rdrand` and `rdseed` in a file of code. Their results do not come from the seed, and the kernel cannot
//! trap them, so the supervisor replaces them.

use iced_x86::{Decoder, DecoderOptions, Instruction, Mnemonic};
use std::collections::btree_map::{BTreeMap, Entry};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// Decoding that begins this far before a site has found the true bounds of the instructions long before it.
const CONTEXT: usize = 256;
const PIECE: usize = 1 << 20;

/// One such instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RandomSite {
    /// From the start of the range that was searched.
    pub offset: u64,
    pub length: u8,
    /// The number of the register that it fills, in the CPU's order, and how many bytes of it.
    pub register: u8,
    pub bytes: u8,
}

/// The sites in a range of a file. The result is kept if the file belongs to the host, whose files do not change.
pub fn random_sites(
    path: &Path,
    (offset, length): (u64, u64),
    is_of_host: bool,
) -> io::Result<Arc<[RandomSite]>> {
    type Known = BTreeMap<(PathBuf, u64, u64), Arc<[RandomSite]>>;
    static KNOWN: Mutex<Known> = Mutex::new(BTreeMap::new());
    let search = || {
        search_file(path, offset, length as usize).map(Arc::from).map_err(|error| {
            io::Error::new(
                error.kind(),
                format!("{} cannot be searched for `rdrand`: {error}", path.display()),
            )
        })
    };
    if !is_of_host {
        return search();
    }
    match KNOWN.lock().unwrap_or_else(PoisonError::into_inner).entry((path.to_owned(), offset, length)) {
        Entry::Occupied(known) => Ok(known.get().clone()),
        Entry::Vacant(unknown) => Ok(unknown.insert(search()?).clone()),
    }
}

fn search_file(path: &Path, offset: u64, length: usize) -> io::Result<Vec<RandomSite>> {
    let (file, mut sites) = (std::fs::File::open(path)?, Vec::new());
    for start in (0..length).step_by(PIECE) {
        let (from, to) = (start.saturating_sub(CONTEXT), (start + PIECE + CONTEXT).min(length));
        let mut code = vec![0; to - from];
        file.read_exact_at(&mut code, offset + from as u64)?;
        let candidates = memchr::memmem::find_iter(&code, &[0x0f, 0xc7])
            .filter(|at| (start..start + PIECE).contains(&(from + at)));
        let found = candidates.filter_map(|at| site_at(&code, at));
        sites.extend(found.map(|site| RandomSite { offset: site.offset + from as u64, ..site }));
    }
    Ok(sites)
}

/// The instruction whose opcode is at this place. The same bytes also occur inside other instructions, and in tables.
fn site_at(code: &[u8], opcode: usize) -> Option<RandomSite> {
    let operand = *code.get(opcode + 2).filter(|operand| **operand >= 0xf0)?;
    let from = opcode.saturating_sub(CONTEXT);
    let decoder = Decoder::with_ip(64, &code[from..], from as u64, DecoderOptions::NONE);
    let mut instructions = decoder.into_iter().peekable();
    let mut is_all_code = true;
    while let Some(before) = instructions.next_if(|it| it.next_ip() <= opcode as u64) {
        // The first few may begin in the middle of an instruction.
        is_all_code &= !before.is_invalid() || before.ip() < (from + CONTEXT / 4) as u64;
    }
    let found =
        instructions.next().filter(|it| matches!(it.mnemonic(), Mnemonic::Rdrand | Mnemonic::Rdseed))?;
    // Real code asks the carry flag whether there was a number, or at least stands among valid instructions.
    let after: Vec<Instruction> = instructions.take(6).collect();
    let is_code = after.iter().any(reads_carry) || is_all_code && !after.iter().any(Instruction::is_invalid);
    if !is_code || found.next_ip() != opcode as u64 + 3 {
        return None;
    }
    let prefixes = &code[found.ip() as usize..opcode];
    let rex = prefixes.last().copied().filter(|byte| byte & 0xf0 == 0x40).unwrap_or(0);
    let bytes = if rex & 8 != 0 {
        8
    } else if prefixes.contains(&0x66) {
        2
    } else {
        4
    };
    Some(RandomSite {
        offset: found.ip(),
        length: found.len() as u8,
        register: (rex & 1) << 3 | operand & 7,
        bytes,
    })
}

fn reads_carry(instruction: &Instruction) -> bool {
    use Mnemonic::*;
    matches!(instruction.mnemonic(), Jb | Jae | Setb | Setae | Cmovb | Cmovae | Adc | Sbb)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_cannot_be_read_is_an_error_and_is_searched_again_later() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("library");
        assert!(
            random_sites(&path, (0, 6), true).unwrap_err().to_string().contains("library cannot be searched")
        );
        std::fs::write(&path, [0x0f, 0xc7, 0xf0, 0x0f, 0x92, 0xc0]).unwrap();
        assert_eq!(random_sites(&path, (0, 6), true).unwrap().len(), 1);
    }

    #[test]
    fn an_instruction_is_found_and_the_same_bytes_in_another_one_are_not() {
        // nop; rdrand r9; setb al
        let site = site_at(&[0x90, 0x49, 0x0f, 0xc7, 0xf1, 0x0f, 0x92, 0xc0], 2);
        assert_eq!(site, Some(RandomSite { offset: 1, length: 4, register: 9, bytes: 8 }));
        // A call backwards, and then a jump.
        assert_eq!(site_at(&[0xe8, 0x10, 0x0f, 0xc7, 0xff, 0x72, 0x00], 2), None);
    }
}
