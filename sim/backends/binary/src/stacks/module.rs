//! Holds the tables of one program or library. Each table is read when it is first needed, and is kept for later runs.

use crate::stacks::architecture::Architecture;
use crate::stacks::call_frames::CallFrames;
use crate::stacks::elf::{Elf, string_at};
use crate::stacks::go;
use crate::stacks::names::{Dwarf, Name, Symbols};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::SystemTime;

/// The size of the sections in the file, which may be compressed. Reading them takes several times as much memory.
const LARGE_DWARF: u64 = 128 << 20;

/// The tables of this many files stay in memory.
const KEPT_MAX: usize = 24;

/// The path, the length and the time of the last change of a file.
type Version = (PathBuf, u64, Option<SystemTime>);

/// An ELF file with code.
pub struct Module {
    /// The lock keeps two threads from moving the file's offset at once.
    elf: Mutex<Elf>,
    path: Option<PathBuf>,
    call_frames: OnceLock<CallFrames>,
    go: OnceLock<Option<go::Table>>,
    symbols: OnceLock<Symbols>,
    debug: OnceLock<Option<(Mutex<Dwarf>, Symbols)>>,
}

impl Module {
    /// Returns `None` unless the path leads to an ELF file.
    pub fn open(path: &Path) -> Option<Arc<Module>> {
        static KEPT: Mutex<Vec<(Version, Arc<Module>)>> = Mutex::new(Vec::new());
        let metadata = path.metadata().ok().filter(std::fs::Metadata::is_file)?;
        let version = (path.to_owned(), metadata.len(), metadata.modified().ok());
        let mut kept = KEPT.lock().unwrap_or_else(PoisonError::into_inner);
        let module = match kept.iter().position(|(known, _)| *known == version) {
            Some(at) => kept.remove(at).1,
            None => {
                Arc::new(Module { path: Some(path.to_owned()), ..Module::of_file(File::open(path).ok()?)? })
            }
        };
        kept.insert(0, (version, module.clone()));
        kept.truncate(KEPT_MAX);
        Some(module)
    }

    /// As [`Module::open`] for a file that no later run has.
    pub fn of_file(file: File) -> Option<Module> {
        Some(Module {
            elf: Mutex::new(Elf::read(file)?),
            path: None,
            call_frames: OnceLock::new(),
            go: OnceLock::new(),
            symbols: OnceLock::new(),
            debug: OnceLock::new(),
        })
    }

    fn elf(&self) -> std::sync::MutexGuard<'_, Elf> {
        self.elf.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Converts an offset in the file into the address that its tables and `addr2line` use.
    pub fn address_at(&self, offset: u64) -> Option<u64> {
        self.elf().address_at(offset)
    }

    pub(crate) fn call_frames(&self, architecture: Architecture) -> &CallFrames {
        self.call_frames.get_or_init(|| CallFrames::read(&self.elf(), architecture))
    }

    pub fn is_go_at(&self, address: u64) -> bool {
        self.go_function(address).is_some()
    }

    /// Whether its own debug information is so large that only a request should read it.
    pub fn has_large_dwarf(&self) -> bool {
        self.elf().size_of_dwarf() > LARGE_DWARF
    }

    pub(crate) fn go_function(&self, address: u64) -> Option<go::Place<'_>> {
        self.go.get_or_init(|| go::Table::read(&self.elf())).as_ref()?.find(address)
    }

    /// Names an address without DWARF, which is much faster.
    pub fn symbol(&self, address: u64) -> Name {
        if let Some(place) = self.go_function(address) {
            return Name { function: place.function(), file: place.file(), line: place.line() };
        }
        let symbols = self.symbols.get_or_init(|| Symbols::read(&self.elf()).unwrap_or_default());
        Name { function: symbols.function(address), ..Name::default() }
    }

    /// Lists the inlined functions at an address from the innermost on, and then the function that contains them. A separate file
    /// with debug information may lie beside this one, or in `usr/lib/debug` below one of `roots`.
    pub fn names(&self, address: u64, roots: &[&Path]) -> Vec<Name> {
        let debug = self.debug.get_or_init(|| {
            let own = self.elf();
            if own.has_dwarf() {
                return Some((Mutex::new(Dwarf::read(&own)?), Symbols::default()));
            }
            let separate = self.debug_file(&own, roots)?;
            Some((Mutex::new(Dwarf::read(&separate)?), Symbols::read(&separate).unwrap_or_default()))
        });
        let Some((dwarf, symbols)) = debug else { return vec![self.symbol(address)] };
        let mut names = dwarf.lock().unwrap_or_else(PoisonError::into_inner).names(address);
        // The DWARF of old releases of Go has no readable names of files.
        let is_useful = |name: &Name| name.file.is_some() || self.go_function(address).is_none();
        let mut outer = names.pop().filter(is_useful).unwrap_or_else(|| self.symbol(address));
        outer.function =
            outer.function.or_else(|| symbols.function(address)).or_else(|| self.symbol(address).function);
        names.push(outer);
        names
    }

    fn debug_file(&self, own: &Elf, roots: &[&Path]) -> Option<Elf> {
        let id = own.build_id()?;
        let (first, rest) = id.split_at_checked(2)?;
        let by_id = format!("usr/lib/debug/.build-id/{first}/{rest}.debug");
        let mut paths = Vec::from_iter(roots.iter().map(|root| root.join(&by_id)));
        let link = own.section(".gnu_debuglink").and_then(|bytes| string_at(&bytes, 0));
        if let Some((path, link)) = self.path.as_ref().zip(link.filter(|link| !link.contains('/'))) {
            paths.extend([path.with_file_name(&link), path.with_file_name(".debug").join(&link)]);
        }
        let mut files =
            paths.iter().filter(|path| path.is_file()).filter_map(|path| Elf::read(File::open(path).ok()?));
        // The file of another build would give wrong lines.
        files.find(|file| file.has_dwarf() && file.build_id().as_ref() == Some(&id))
    }
}
