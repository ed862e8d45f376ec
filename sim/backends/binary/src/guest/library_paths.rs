//! Reads the search paths for libraries from a program's dynamic section.

use super::loader::Executable;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;

const DT_STRTAB: u64 = 5;
const DT_RPATH: u64 = 15;
const DT_RUNPATH: u64 = 29;
/// Neither the section nor a list of paths is longer in practice.
const READ_MAX: u64 = 64 << 10;

pub fn library_paths_of(program: &Path) -> Option<Vec<String>> {
    let executable = Executable::read(program).ok()?;
    let file = File::open(program).ok()?;
    let read = |address: u64| {
        let segment = executable
            .segments
            .iter()
            .find(|it| (it.address..it.address + it.file_size).contains(&address))?;
        let skipped = address - segment.address;
        let mut bytes = vec![0; (segment.file_size - skipped).min(READ_MAX) as usize];
        file.read_exact_at(&mut bytes, segment.offset + skipped).ok().map(|()| bytes)
    };
    let word = |bytes: &[u8]| u64::from_le_bytes(bytes.try_into().expect("eight bytes"));
    let section = read(executable.dynamic?)?;
    let entries = || {
        section
            .as_chunks::<16>()
            .0
            .iter()
            .map(|it| (word(&it[..8]), word(&it[8..])))
            .take_while(|(tag, _)| *tag != 0)
    };
    let (_, strings) = entries().find(|(tag, _)| *tag == DT_STRTAB)?;
    let mut paths = Vec::new();
    for (_, offset) in entries().filter(|(tag, _)| [DT_RPATH, DT_RUNPATH].contains(tag)) {
        let text = read(strings.checked_add(offset)?)?;
        paths.extend(
            String::from_utf8_lossy(text.split(|byte| *byte == 0).next()?).split(':').map(str::to_owned),
        );
    }
    Some(paths)
}
