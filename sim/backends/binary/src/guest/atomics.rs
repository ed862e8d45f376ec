//! Searches files for the atomic instructions from which all locks are built. `arch` recognises them.

use super::arch::atomics_in;
use super::host_instructions::sections_of_code;
use super::loader::Executable;
use super::symbols::offsets_of_function;
use linux_raw_sys::general::PROT_EXEC;
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// An instruction is recognised in memory by up to this many of its first bytes.
const KEPT_BYTES: usize = 7;

/// The atomic instruction of this function is no lock. In glibc, the function reads the other thread's descriptor after that
/// instruction, so a hold there would crash any correct program whose threads are short-lived.
const WITHOUT_LOCKS: &str = "pthread_detach";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Atomic {
    /// The offset in the file.
    pub offset: u64,
    start: [u8; KEPT_BYTES],
    length: u8,
}

impl Atomic {
    pub fn bytes(&self) -> &[u8] {
        &self.start[..self.length.into()]
    }
}

/// The atomic instructions of a file. The result is kept if the file belongs to the host, whose files do not change.
pub fn atomic_instructions(path: &Path, is_of_host: bool) -> io::Result<Arc<[Atomic]>> {
    static KNOWN: Mutex<BTreeMap<PathBuf, Arc<[Atomic]>>> = Mutex::new(BTreeMap::new());
    let search = || search_file(path).map(Arc::from).map_err(crate::host::in_file(path));
    if !is_of_host {
        return search();
    }
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if !known.contains_key(path) {
        known.insert(path.to_owned(), search()?);
    }
    Ok(known[path].clone())
}

fn search_file(path: &Path) -> io::Result<Vec<Atomic>> {
    let file = File::open(path)?;
    let size = file.metadata()?.len();
    let mut atomics = Vec::new();
    for range in sections_of_code(&file).unwrap_or_else(|| segments_of_code(path)) {
        let mut code = vec![0; range.end.min(size).saturating_sub(range.start) as usize];
        file.read_exact_at(&mut code, range.start)?;
        for found in atomics_in(&code) {
            let length = found.len().min(KEPT_BYTES);
            let mut start = [0; KEPT_BYTES];
            start[..length].copy_from_slice(&code[found.start..][..length]);
            atomics.push(Atomic { offset: range.start + found.start as u64, start, length: length as u8 });
        }
    }
    if let Some(function) = offsets_of_function(&file, WITHOUT_LOCKS) {
        atomics.retain(|it| !function.contains(&it.offset));
    }
    Ok(atomics)
}

/// A file that is no program or library has none.
fn segments_of_code(path: &Path) -> Vec<Range<u64>> {
    let Ok(executable) = Executable::read(path) else { return Vec::new() };
    let code = executable.segments.iter().filter(|it| it.protection & PROT_EXEC != 0);
    code.map(|it| it.offset..it.offset.saturating_add(it.file_size)).collect()
}

#[cfg(all(test, target_arch = "x86_64", target_env = "gnu"))]
mod tests {
    use super::*;

    #[test]
    fn the_c_library_has_sites_in_its_locks_and_none_in_pthread_detach() {
        let maps = std::fs::read_to_string("/proc/self/maps").unwrap();
        let path = Path::new(maps.split_whitespace().find(|it| it.ends_with("/libc.so.6")).unwrap());
        let file = File::open(path).unwrap();
        let sites = atomic_instructions(path, false).unwrap();
        let has_sites = |name: &str| {
            let function = offsets_of_function(&file, name).unwrap();
            sites.iter().any(|it| function.contains(&it.offset))
        };
        assert!(has_sites("pthread_mutex_lock"));
        assert!(!has_sites("pthread_detach"));
    }
}
