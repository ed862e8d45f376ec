//! Writes core files in the format of Linux.

use crate::stacks::Architecture;
use std::fs::File;
use std::io::{self, Seek, SeekFrom, Write};

const PAGE: u64 = 4_096;
/// Memory is copied in pieces of this size.
const PIECE: u64 = 256 * PAGE;
const HEADER_SIZE: u64 = 64;
const SEGMENT_SIZE: u64 = 56;

const NT_PRSTATUS: u64 = 1;
const NT_PRFPREG: u64 = 2;
const NT_PRPSINFO: u64 = 3;
const NT_AUXV: u64 = 6;
const NT_SIGINFO: u64 = 0x5349_4749;
const NT_FILE: u64 = 0x4649_4c45;
const NT_ARM_TLS: u64 = 0x401;

pub struct Thread {
    pub id: i32,
    /// The words of its `user_regs_struct`.
    pub registers: Vec<u64>,
    /// The registers of the floating-point unit, as `NT_PRFPREG` has them.
    pub vectors: Vec<u8>,
    /// On x86-64 it is among the general registers instead.
    pub thread_pointer: Option<u64>,
}

pub struct Mapping {
    pub start: u64,
    pub length: u64,
    /// The bits `PROT_READ`, `PROT_WRITE` and `PROT_EXEC`.
    pub protection: u32,
    /// The core file holds this many of its first bytes. A debugger takes the rest from the mapped file.
    pub stored: u64,
    /// The path of the mapped file, and the offset in it.
    pub file: Option<(Vec<u8>, u64)>,
}

/// A process, apart from the content of its memory.
pub struct Core {
    pub architecture: Architecture,
    pub pid: i32,
    pub name: Vec<u8>,
    pub command: Vec<u8>,
    /// The `siginfo_t` of the signal that the first thread has got.
    pub signal: Option<Vec<u8>>,
    pub auxiliary_vector: Vec<u8>,
    /// A debugger selects the first one.
    pub threads: Vec<Thread>,
    pub mappings: Vec<Mapping>,
}

/// Appends numbers, each with its width in bytes.
fn put(bytes: &mut Vec<u8>, fields: &[(u64, usize)]) {
    fields.iter().for_each(|(value, width)| bytes.extend_from_slice(&value.to_le_bytes()[..*width]));
}

fn put_text(bytes: &mut Vec<u8>, text: &[u8], width: usize) {
    let end = bytes.len() + width;
    bytes.extend(text.iter().take(width - 1));
    bytes.resize(end, 0);
}

fn put_note(bytes: &mut Vec<u8>, kind: u64, content: &[u8]) {
    let owner: &[u8] = if kind == NT_ARM_TLS { b"LINUX" } else { b"CORE" };
    put(bytes, &[(owner.len() as u64 + 1, 4), (content.len() as u64, 4), (kind, 4)]);
    put_text(bytes, owner, 8);
    bytes.extend(content);
    bytes.resize(bytes.len().next_multiple_of(4), 0);
}

impl Core {
    /// Writes the file. `read` fills a zeroed buffer from an address. Pages of zeros become holes.
    ///
    /// # Errors
    /// The file cannot be written, or the process has more mappings than the format can count.
    pub fn write(&self, mut file: &File, read: &mut dyn FnMut(u64, &mut [u8])) -> io::Result<()> {
        let segments = self.mappings.len() as u64 + 1;
        if segments >= 0xffff {
            return Err(io::Error::other("the process has more than 65,533 mappings"));
        }
        let machine = if self.architecture == Architecture::X86_64 { 62 } else { 183 };
        let notes = self.notes();
        let notes_at = HEADER_SIZE + SEGMENT_SIZE * segments;
        let mut head = Vec::new();
        put_text(&mut head, b"\x7fELF\x02\x01\x01", 16);
        // The type is `ET_CORE`, and there are no sections.
        put(&mut head, &[(4, 2), (machine, 2), (1, 4), (0, 8), (HEADER_SIZE, 8), (0, 8), (0, 4)]);
        put(&mut head, &[(HEADER_SIZE, 2), (SEGMENT_SIZE, 2), (segments, 2), (0, 6)]);
        // `PT_NOTE` comes first, and then a `PT_LOAD` for each mapping.
        put(
            &mut head,
            &[(4, 4), (0, 4), (notes_at, 8), (0, 8), (0, 8), (notes.len() as u64, 8), (0, 8), (4, 8)],
        );
        let mut offset = (notes_at + notes.len() as u64).next_multiple_of(PAGE);
        file.set_len(0)?;
        for Mapping { start, length, protection, stored, .. } in &self.mappings {
            let flags = u64::from(protection.reverse_bits() >> 29);
            put(
                &mut head,
                &[
                    (1, 4),
                    (flags, 4),
                    (offset, 8),
                    (*start, 8),
                    (0, 8),
                    (*stored, 8),
                    (*length, 8),
                    (PAGE, 8),
                ],
            );
            for done in (0..*stored).step_by(PIECE as usize) {
                let mut piece = vec![0; (stored - done).min(PIECE) as usize];
                read(start + done, &mut piece);
                for (page, at) in piece.chunks(PAGE as usize).zip((offset + done..).step_by(PAGE as usize)) {
                    if page != [0; PAGE as usize] {
                        file.seek(SeekFrom::Start(at))?;
                        file.write_all(page)?;
                    }
                }
            }
            offset += stored;
        }
        file.rewind()?;
        file.write_all(&[head, notes].concat())?;
        file.set_len(offset)
    }

    fn notes(&self) -> Vec<u8> {
        let mut notes = Vec::new();
        for (index, thread) in self.threads.iter().enumerate() {
            put_note(&mut notes, NT_PRSTATUS, &self.status(thread));
            if index == 0 {
                put_note(&mut notes, NT_PRPSINFO, &self.description());
                self.signal.iter().for_each(|info| put_note(&mut notes, NT_SIGINFO, info));
                put_note(&mut notes, NT_AUXV, &self.auxiliary_vector);
                put_note(&mut notes, NT_FILE, &self.files());
            }
            put_note(&mut notes, NT_PRFPREG, &thread.vectors);
            thread.thread_pointer.iter().for_each(|it| put_note(&mut notes, NT_ARM_TLS, &it.to_le_bytes()));
        }
        notes
    }

    /// Builds a `struct elf_prstatus`.
    fn status(&self, thread: &Thread) -> Vec<u8> {
        let signal = self.signal.as_ref().and_then(|info| info.first()).map_or(0, |it| u64::from(*it));
        let mut bytes = Vec::new();
        put(&mut bytes, &[(signal, 4), (0, 8), (signal, 4), (0, 8), (0, 8), (thread.id as u64, 4)]);
        bytes.resize(112, 0);
        bytes.extend(thread.registers.iter().flat_map(|word| word.to_le_bytes()));
        put(&mut bytes, &[(1, 8)]);
        bytes
    }

    /// Builds a `struct elf_prpsinfo`.
    fn description(&self) -> Vec<u8> {
        let mut bytes = vec![0; 24];
        put(&mut bytes, &[(self.pid as u64, 4), (0, 4), (0, 8)]);
        put_text(&mut bytes, &self.name, 16);
        put_text(&mut bytes, &self.command, 80);
        bytes
    }

    fn files(&self) -> Vec<u8> {
        let mapped = Vec::from_iter(self.mappings.iter().filter_map(|it| Some((it, it.file.as_ref()?))));
        let mut bytes = Vec::new();
        put(&mut bytes, &[(mapped.len() as u64, 8), (PAGE, 8)]);
        for (mapping, (_, offset)) in &mapped {
            put(&mut bytes, &[(mapping.start, 8), (mapping.start + mapping.length, 8), (offset / PAGE, 8)]);
        }
        mapped.iter().for_each(|(_, (path, _))| put_text(&mut bytes, path, path.len() + 1));
        bytes
    }
}
