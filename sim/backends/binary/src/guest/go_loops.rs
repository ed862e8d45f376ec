//! Finds a busy loop that most programs of Kubernetes have, in the function table that even a stripped Go program keeps.
//!
//! When client-go shuts an event broadcaster down, its watchers spin on their closed channels until another goroutine cancels
//! them. Each turn draws a random number, so the watchdog cannot tell this loop from a computation.

use super::host_instructions::sections;
use object::LittleEndian as Le;
use object::elf::SectionHeader64;
use object::read::elf::SectionHeader;
use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// Each turn of the loop calls this function.
const FUNCTION: &[u8] = b"k8s.io/apimachinery/pkg/watch.(*broadcasterWatcher).ResultChan\0";
/// The beginning of the table since Go 1.20 (`pcHeader` in `runtime/symtab.go`).
const MAGIC: [u8; 8] = [0xf1, 0xff, 0xff, 0xff, 0, 0, super::arch::INSTRUCTION_MIN, 8];
/// client-go alone has more code than this, so smaller programs are not searched.
const CODE_MIN: u64 = 4 << 20;

/// Returns the offset of a place in that loop, in a file of which this much code is mapped.
pub fn loop_of_client_go(path: &Path, code_bytes: u64) -> Option<u64> {
    static KNOWN: Mutex<BTreeMap<(PathBuf, u64), Option<u64>>> = Mutex::new(BTreeMap::new());
    let key = (code_bytes >= CODE_MIN).then(|| (path.to_owned(), code_bytes))?;
    *KNOWN
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .entry(key)
        .or_insert_with(|| search(&File::open(path).ok()?))
}

fn search(file: &File) -> Option<u64> {
    let sections = sections(file)?;
    let size = file.metadata().ok()?.len();
    let read = |section: &SectionHeader64<Le>, length: u64| {
        let mut bytes = vec![0; length.min(size) as usize];
        file.read_exact_at(&mut bytes, section.sh_offset(Le)).ok().map(|()| bytes)
    };
    let section =
        sections.iter().find(|it| it.sh_size(Le) > 0 && read(it, 8).is_some_and(|start| start == MAGIC))?;
    let table = read(section, section.sh_size(Le))?;
    // The fields of the header have eight bytes, but their values fit into the first four.
    let number = |at: usize| Some(u32::from_le_bytes(*table.get(at..)?.first_chunk()?) as usize);
    let count = number(8)?;
    let text = number(24)?;
    let names = number(32)?;
    let functions = number(64)?;
    let name_of = |entry: usize| table.get(names + number(functions + number(entry + 4)? + 4)?..);
    let entry = (functions..table.len())
        .step_by(8)
        .take(count)
        .find(|entry| name_of(*entry).is_some_and(|name| name.starts_with(FUNCTION)))?;
    let address = (Some(text).filter(|text| *text > 0)? + number(entry)?) as u64;
    sections.iter().find_map(|it| {
        address
            .checked_sub(it.sh_addr(Le))
            .filter(|inside| *inside < it.sh_size(Le))?
            .checked_add(it.sh_offset(Le))
    })
}
