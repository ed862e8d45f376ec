//! Translates between the names of functions and their places in a program's file.

use object::LittleEndian as Le;
use object::elf::{FileHeader64, SHT_DYNSYM, SHT_SYMTAB, STT_FUNC};
use object::read::elf::{FileHeader, ProgramHeader, Sym};
use object::read::{ReadCache, ReadCacheOps};
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::ops::Range;
use std::path::Path;

/// The function that contains an offset of a file, unless the file was stripped of its name.
pub fn function_at(path: &Path, offset: u64) -> Option<String> {
    function_in(&std::fs::read(path).ok()?, offset)
}

/// As [`function_at`], for a file that has been read.
pub fn function_in(bytes: &[u8], offset: u64) -> Option<String> {
    let header = FileHeader64::<Le>::parse(bytes).ok()?;
    let address = header.program_headers(Le, bytes).ok()?.iter().find_map(|segment| {
        let inside =
            offset.checked_sub(segment.p_offset(Le)).filter(|inside| *inside < segment.p_filesz(Le))?;
        segment.p_vaddr(Le).checked_add(inside)
    })?;
    let sections = header.sections(Le, bytes).ok()?;
    [SHT_SYMTAB, SHT_DYNSYM].into_iter().find_map(|kind| {
        let table = sections.symbols(Le, bytes, kind).ok()?;
        let symbol = table.iter().find(|it| {
            it.st_type() == STT_FUNC
                && address.checked_sub(it.st_value(Le)).is_some_and(|at| at < it.st_size(Le))
        })?;
        let name = String::from_utf8_lossy(symbol.name(Le, table.strings()).ok()?);
        Some(readable(&name).unwrap_or_else(|| name.into_owned()))
    })
}

/// The offsets of a function in a file, unless the file lacks that function or was stripped of its name.
pub fn offsets_of_function(file: &File, name: &str) -> Option<Range<u64>> {
    // Debug information can be gigabytes, so only the tables are read.
    let bytes = &ReadCache::new(Reader(file));
    let header = FileHeader64::<Le>::parse(bytes).ok()?;
    let sections = header.sections(Le, bytes).ok()?;
    let (address, size) = [SHT_DYNSYM, SHT_SYMTAB].into_iter().find_map(|kind| {
        let table = sections.symbols(Le, bytes, kind).ok()?;
        let symbol = table.iter().find(|it| {
            it.st_type() == STT_FUNC
                && !it.is_undefined(Le)
                && it.name(Le, table.strings()).is_ok_and(|it| it == name.as_bytes())
        })?;
        Some((symbol.st_value(Le), symbol.st_size(Le)))
    })?;
    let start = header.program_headers(Le, bytes).ok()?.iter().find_map(|segment| {
        let inside = address.checked_sub(segment.p_vaddr(Le)).filter(|it| *it < segment.p_filesz(Le))?;
        segment.p_offset(Le).checked_add(inside)
    })?;
    Some(start..start.saturating_add(size))
}

/// Lets `object` read a file, which it cannot do by itself without its feature `std`.
struct Reader<'a>(&'a File);

impl ReadCacheOps for Reader<'_> {
    fn len(&mut self) -> Result<u64, ()> {
        self.0.metadata().map(|it| it.len()).map_err(drop)
    }

    fn seek(&mut self, position: u64) -> Result<u64, ()> {
        Seek::seek(&mut self.0, SeekFrom::Start(position)).map_err(drop)
    }

    fn read(&mut self, buffer: &mut [u8]) -> Result<usize, ()> {
        Read::read(&mut self.0, buffer).map_err(drop)
    }

    fn read_exact(&mut self, buffer: &mut [u8]) -> Result<(), ()> {
        Read::read_exact(&mut self.0, buffer).map_err(drop)
    }
}

/// The names that lead to a function of C++ or Rust, without its arguments. Templates are not understood.
fn readable(mangled: &str) -> Option<String> {
    let rest = mangled.strip_prefix("_Z")?;
    let is_nested = rest.starts_with('N');
    let mut rest = rest.trim_start_matches(['N', 'K', 'L']);
    let mut names = Vec::new();
    while let digits @ 1.. = rest.find(|letter: char| !letter.is_ascii_digit())? {
        let (name, after) = rest[digits..].split_at_checked(rest[..digits].parse().ok()?)?;
        names.push(name);
        rest = after;
        if !is_nested {
            return Some(name.to_owned());
        }
    }
    (rest.starts_with('E') && !names.is_empty()).then(|| names.join("::"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_names_of_cpp_are_shown_as_they_are_written() {
        assert_eq!(readable("_ZN6Thread5startEv").as_deref(), Some("Thread::start"));
        assert_eq!(readable("_ZL4wait4Lock").as_deref(), Some("wait"));
        assert_eq!(["main", "_ZN3BoxIiE3getEv", "_ZN99tooE"].map(readable), [None, None, None]);
    }
}
