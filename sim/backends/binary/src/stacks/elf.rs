//! Reads single sections of an ELF file. Debug information can fill gigabytes, so no file is read as a whole.

use object::LittleEndian as Le;
use object::elf::{self, FileHeader64};
use object::read::ReadCache;
use object::read::elf::{FileHeader, ProgramHeader, SectionHeader};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};

pub(crate) type Reader = gimli::EndianArcSlice<gimli::LittleEndian>;

/// A larger section is treated as missing, so that a damaged file cannot exhaust the memory.
const SECTION_MAX: u64 = 2 << 30;

#[derive(Clone, Copy)]
struct Section {
    address: u64,
    offset: u64,
    size: u64,
    is_compressed: bool,
}

pub(crate) struct Elf {
    file: File,
    sections: BTreeMap<String, Section>,
    segments: Vec<Section>,
}

pub(crate) fn reader(bytes: Vec<u8>) -> Reader {
    Reader::new(bytes.into(), gimli::LittleEndian)
}

/// Returns the string that begins at an offset and ends with a zero.
pub(crate) fn string_at(bytes: &[u8], offset: usize) -> Option<String> {
    let text = std::ffi::CStr::from_bytes_until_nul(bytes.get(offset..)?).ok()?;
    Some(text.to_string_lossy().into_owned())
}

fn read_all(source: &mut dyn Read) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    source.take(SECTION_MAX).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

impl Elf {
    pub(crate) fn read(file: File) -> Option<Elf> {
        let cache = ReadCache::new(file);
        let header = FileHeader64::<Le>::parse(&cache).ok()?;
        let loaded =
            header.program_headers(Le, &cache).ok()?.iter().filter(|it| it.p_type(Le) == elf::PT_LOAD);
        let segments = Vec::from_iter(loaded.map(|it| Section {
            address: it.p_vaddr(Le),
            offset: it.p_offset(Le),
            size: it.p_filesz(Le),
            is_compressed: false,
        }));
        let table = header.sections(Le, &cache).unwrap_or_default();
        let mut sections = BTreeMap::new();
        for it in table.iter().filter(|it| it.sh_type(Le) != elf::SHT_NOBITS) {
            let name = String::from_utf8_lossy(table.section_name(Le, it).unwrap_or_default()).into_owned();
            let is_compressed = it.sh_flags(Le) & elf::SHF_COMPRESSED == elf::SHF_COMPRESSED;
            let section = Section {
                address: it.sh_addr(Le),
                offset: it.sh_offset(Le),
                size: it.sh_size(Le),
                is_compressed,
            };
            sections.insert(name, section);
        }
        Some(Elf { file: cache.into_inner(), sections, segments })
    }

    /// Converts an offset in the file into the address that its tables use.
    pub(crate) fn address_at(&self, offset: u64) -> Option<u64> {
        self.segments.iter().find_map(|it| {
            it.address.checked_add(offset.checked_sub(it.offset).filter(|inside| *inside < it.size)?)
        })
    }

    pub(crate) fn size_of_dwarf(&self) -> u64 {
        let sections = self.sections.iter().filter(|(name, _)| name.contains("debug_"));
        sections.fold(0, |sum, (_, section)| sum.saturating_add(section.size))
    }

    pub(crate) fn address_of(&self, section: &str) -> Option<u64> {
        self.sections.get(section).map(|it| it.address)
    }

    pub(crate) fn has_dwarf(&self) -> bool {
        [".debug_info", ".zdebug_info"].iter().any(|name| self.sections.contains_key(*name))
    }

    /// Returns the bytes of a section, after decompressing them.
    pub(crate) fn section(&self, name: &str) -> Option<Vec<u8>> {
        let Some(section) = self.sections.get(name) else {
            // Older linkers mark a compressed section by its name.
            let bytes = self.stored(self.sections.get(&name.replacen(".debug", ".zdebug", 1))?)?;
            return read_all(&mut flate2::bufread::ZlibDecoder::new(bytes.get(12..)?));
        };
        let bytes = self.stored(section)?;
        if !section.is_compressed {
            return Some(bytes);
        }
        match bytes.split_at_checked(size_of::<elf::CompressionHeader64<Le>>())? {
            ([1, ..], packed) => read_all(&mut flate2::bufread::ZlibDecoder::new(packed)),
            ([2, ..], mut packed) => {
                // A linker that compresses in parallel writes several frames.
                let mut all = Vec::new();
                while !packed.is_empty() && (all.len() as u64) < SECTION_MAX {
                    all.extend(read_all(&mut ruzstd::decoding::StreamingDecoder::new(&mut packed).ok()?)?);
                }
                Some(all)
            }
            _ => None,
        }
    }

    fn stored(&self, section: &Section) -> Option<Vec<u8>> {
        let mut file = &self.file;
        file.seek(SeekFrom::Start(section.offset)).ok()?;
        read_all(&mut file.take(section.size)).filter(|bytes| bytes.len() as u64 == section.size)
    }

    /// The build id in hexadecimal digits.
    pub(crate) fn build_id(&self) -> Option<String> {
        Some(hex::encode(self.section(".note.gnu.build-id")?.get(16..)?))
    }
}
