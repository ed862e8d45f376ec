//! Plans how a program is loaded into a blank process, as the kernel's `execve` would but at fixed addresses.

use super::Sysno;
use super::arch::{ELF_MACHINE, HAS_LOADED_COPIES, MACHINE, Roles};
use super::layout::{self, PAGE_SIZE, STACK_SIZE, STACK_TOP, STUB, page_down, page_up};
use super::{AddressSpace, Area, Backing, Change, Cpu, NativeCall, Page, Tracee};
use crate::host::in_file;
use linux_raw_sys::auxvec::*;
use linux_raw_sys::general::{
    MAP_ANONYMOUS, MAP_FIXED, MAP_NORESERVE, MAP_PRIVATE, O_RDONLY, PROT_EXEC, PROT_NONE, PROT_READ,
    PROT_WRITE,
};
use linux_raw_sys::prctl::PR_SET_NAME;
use object::LittleEndian as Le;
use object::elf::{self, FileHeader64};
use object::read::elf::{FileHeader, ProgramHeader};
use rustix::io::Errno;
use std::fs::File;
use std::io::{self, Read};
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// Arguments and environment may fill a quarter of the stack, as on Linux.
pub const ARGUMENTS_MAX: usize = STACK_SIZE as usize / 4;
/// The bytes of `AT_RANDOM` while the dynamic linker works. glibc takes the guards of its stacks and pointers from them.
const RANDOM_FOR_LINKER: [u8; 16] = 0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c834_u128.to_le_bytes();

/// An ELF file of the host that can be loaded.
pub struct Executable {
    path: PathBuf,
    is_relocatable: bool,
    entry: u64,
    headers: (u64, u64),
    pub segments: Vec<Segment>,
    /// The path of its dynamic linker, if it is not linked statically.
    pub interpreter: Option<Vec<u8>>,
    /// The address of its dynamic section.
    pub(super) dynamic: Option<u64>,
    /// The first page that becomes read-only after relocation.
    protected: Option<u64>,
}

#[derive(Clone, Copy)]
pub struct Segment {
    pub address: u64,
    pub offset: u64,
    pub file_size: u64,
    memory_size: u64,
    pub protection: u32,
}

/// What a program finds on its stack.
pub struct Start<'a> {
    pub arguments: &'a [Vec<u8>],
    pub environment: &'a [Vec<u8>],
    /// The path by which the program was started.
    pub path: &'a [u8],
    pub random: [u8; 16],
    /// The real and the effective ids.
    pub users: [u32; 2],
    pub groups: [u32; 2],
    pub cpu: &'a Cpu,
}

/// How a program is loaded, and where its parts then lie.
pub struct Plan {
    pub changes: Vec<Change>,
    entry: u64,
    stack_pointer: u64,
    pub first_argument: u64,
    /// It is `None` unless the end of the dynamic linker's work can be recognised.
    pub linker: Option<Linker>,
    /// What was added to the addresses in the program's file, and in its interpreter's.
    pub base: u64,
    pub interpreter_base: u64,
    /// An area for trampolines that the program's code can reach with one jump.
    pub trampolines: u64,
    /// The start of the heap of `brk`.
    pub heap: u64,
    pub space: AddressSpace,
}

/// The dynamic linker of a new process.
#[derive(Clone)]
pub struct Linker {
    pub addresses: Range<u64>,
    /// The linker relocates the program after its libraries, and then protects the pages that begin here.
    pub last_protected: u64,
    /// The true bytes of `AT_RANDOM`, which the caller must write to their address when the linker has finished.
    pub random: [u8; 16],
    pub random_at: u64,
}

impl Executable {
    /// # Errors
    /// `ENOEXEC` unless the file is a program for this architecture.
    pub fn read(path: &Path) -> Result<Executable, Errno> {
        let file = File::open(path).map_err(in_file(path)).map_err(|_| Errno::ACCESS)?;
        let mut start = Vec::new();
        (&file).take(2 * PAGE_SIZE).read_to_end(&mut start).map_err(|_| Errno::IO)?;
        Executable::parse(path, &file, &start).ok_or(Errno::NOEXEC)
    }

    fn parse(path: &Path, file: &File, start: &[u8]) -> Option<Executable> {
        let header = FileHeader64::<Le>::parse(start).ok()?;
        let kind = header.e_type(Le);
        if header.e_machine(Le).0 != ELF_MACHINE || kind != elf::ET_EXEC && kind != elf::ET_DYN {
            return None;
        }
        let all = header.program_headers(Le, start).ok()?;
        let of_type = |kind| all.iter().filter(move |segment| segment.p_type(Le) == kind);
        let segments: Vec<Segment> = of_type(elf::PT_LOAD).map(Segment::new).collect::<Option<_>>()?;
        if kind == elf::ET_EXEC && segments.iter().any(|it| it.address < layout::USER_START) {
            return None;
        }
        let table = header.e_phoff(Le);
        let holder = segments.iter().find(|it| (it.offset..it.offset + it.file_size).contains(&table))?;
        let mut interpreter = None;
        if let Some(segment) = of_type(elf::PT_INTERP).next() {
            let mut name = vec![0; segment.p_filesz(Le).min(PAGE_SIZE) as usize];
            file.read_exact_at(&mut name, segment.p_offset(Le)).ok()?;
            interpreter = name.split(|byte| *byte == 0).next().map(<[u8]>::to_vec);
        }
        Some(Executable {
            path: path.to_owned(),
            is_relocatable: kind == elf::ET_DYN,
            entry: header.e_entry(Le),
            headers: (holder.address + table - holder.offset, all.len() as u64),
            segments,
            interpreter,
            dynamic: of_type(elf::PT_DYNAMIC).next().map(|segment| segment.p_vaddr(Le)),
            protected: of_type(elf::PT_GNU_RELRO).next().and_then(first_protected_page),
        })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    fn end(&self) -> u64 {
        page_up(self.segments.iter().map(|segment| segment.address + segment.memory_size).max().unwrap_or(0))
    }

    /// Returns the changes that map the file's segments with `base` added to their addresses.
    fn map(&self, base: u64, space: &mut AddressSpace) -> Vec<Change> {
        let mut calls = vec![NativeCall::open(O_RDONLY)];
        for segment in &self.segments {
            let start = page_down(base + segment.address);
            let protection = Area::anonymous(segment.protection).real_protection();
            let file_end = if segment.file_size == 0 {
                start
            } else {
                page_up(base + segment.address + segment.file_size)
            };
            let end = page_up(base + segment.address + segment.memory_size);
            let view = space.new_view(segment.protection);
            space.add(start..file_end, view);
            space.add(file_end..end, Area::anonymous(segment.protection));
            if file_end > start {
                let flags = (MAP_PRIVATE | MAP_FIXED | MAP_NORESERVE).into();
                let offset = page_down(segment.offset);
                let arguments = [start, file_end - start, protection, flags, NativeCall::DESCRIPTOR, offset];
                calls.push(NativeCall::new(Sysno::mmap, &arguments));
            }
            calls.extend((end > file_end).then(|| anonymous(file_end, end - file_end, segment.protection)));
        }
        calls.push(NativeCall::new(Sysno::close, &[NativeCall::DESCRIPTOR]));
        let mut changes = vec![Change::calls_with(self.path.as_os_str().as_bytes(), calls)];
        // The zeroed data of a segment begin in the last page that comes from the file.
        for segment in
            self.segments.iter().filter(|it| it.memory_size > it.file_size && it.protection & PROT_WRITE != 0)
        {
            let from = base + segment.address + segment.file_size;
            changes.push(Change::Write { address: from, bytes: vec![0; (page_up(from) - from) as usize] });
        }
        changes
    }
}

impl Segment {
    fn new(header: &elf::ProgramHeader64<Le>) -> Option<Segment> {
        let flags = header.p_flags(Le);
        let bits = [(elf::PF_R, PROT_READ), (elf::PF_W, PROT_WRITE), (elf::PF_X, PROT_EXEC)];
        let segment = Segment {
            address: header.p_vaddr(Le),
            offset: header.p_offset(Le),
            file_size: header.p_filesz(Le),
            memory_size: header.p_memsz(Le),
            protection: bits.iter().filter(|(flag, _)| flags & *flag == *flag).map(|(_, bit)| bit).sum(),
        };
        let sizes = [segment.address, segment.offset, segment.file_size, segment.memory_size];
        sizes.iter().all(|size| *size < 1 << 40).then_some(segment)
    }
}

/// Linkers round both ends of the range down, and protect nothing if it is then empty.
fn first_protected_page(header: &elf::ProgramHeader64<Le>) -> Option<u64> {
    let start = header.p_vaddr(Le);
    let end = start.checked_add(header.p_memsz(Le))?;
    (page_down(start) < page_down(end) && end < 1 << 40).then(|| page_down(start))
}

fn anonymous(address: u64, length: u64, protection: u32) -> NativeCall {
    let flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED;
    NativeCall::new(Sysno::mmap, &[address, length, protection.into(), flags.into()])
}

impl Plan {
    /// Places a program, its interpreter and its stack in the space of a blank process.
    pub fn new(program: &Executable, interpreter: Option<&Executable>, start: &Start<'_>) -> Plan {
        let base = if program.is_relocatable { layout::PROGRAM } else { 0 };
        let mut space = AddressSpace::default();
        let mut changes = program.map(base, &mut space);
        let trampolines = base + program.end();
        let heap = trampolines + layout::TRAMPOLINES_SIZE;
        space.add(trampolines..heap, Area::anonymous(PROT_READ | PROT_EXEC));
        let name = start.path.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
        let mut calls = vec![
            anonymous(trampolines, layout::TRAMPOLINES_SIZE, PROT_READ | PROT_EXEC),
            NativeCall::new(Sysno::prctl, &[PR_SET_NAME.into(), NativeCall::DATA]),
        ];
        let mut addresses = 0..0;
        if let Some(size) = interpreter.map(Executable::end) {
            let first = space.place(0, size, Backing::Private).expect("the space is almost empty");
            addresses = first..first + size;
            space.add(addresses.clone(), Area::anonymous(PROT_NONE));
            calls.push(anonymous(first, size, PROT_NONE));
        }
        let interpreter_base = addresses.start;
        changes.push(Change::calls_with(name, calls));
        changes.extend(interpreter.into_iter().flat_map(|it| it.map(interpreter_base, &mut space)));

        let protected = if HAS_LOADED_COPIES { interpreter.and(program.protected) } else { None };
        let random = if protected.is_some() { RANDOM_FOR_LINKER } else { start.random };
        let auxiliary = auxiliary_vector(program, base, interpreter_base, start);
        let Stack { bytes, first_argument, random_at } = initial_stack(start, &random, &auxiliary);
        let stack_pointer = STACK_TOP - bytes.len() as u64;
        changes.push(Change::Write { address: stack_pointer, bytes });
        Plan {
            changes,
            entry: interpreter
                .map_or(base + program.entry, |interpreter| interpreter_base + interpreter.entry),
            stack_pointer,
            first_argument,
            linker: protected.map(|page| Linker {
                addresses,
                last_protected: base + page,
                random: start.random,
                random_at,
            }),
            base,
            interpreter_base,
            trampolines,
            heap,
            space,
        }
    }

    /// Loads the program into a blank process, and leaves that at its first instruction.
    pub(super) fn apply(&self, tracee: &mut Tracee, page: &mut Page) -> io::Result<()> {
        self.changes.iter().try_for_each(|change| change.apply(tracee, page))?;
        // All other registers are zero in the blank process, which has never run.
        *tracee.registers().stack_pointer() = self.stack_pointer;
        tracee.jump(self.entry);
        Ok(())
    }
}

/// The entries of the auxiliary vector that do not point into the stack.
fn auxiliary_vector(
    program: &Executable,
    base: u64,
    interpreter_base: u64,
    start: &Start<'_>,
) -> Vec<(u32, u64)> {
    let [[user, effective_user], [group, effective_group]] =
        [start.users, start.groups].map(|ids| ids.map(u64::from));
    let auxiliary = [
        (AT_SYSINFO_EHDR, STUB),
        (AT_PAGESZ, PAGE_SIZE),
        (AT_CLKTCK, 100),
        (AT_PHDR, base + program.headers.0),
        (AT_PHENT, size_of::<elf::ProgramHeader64<Le>>() as u64),
        (AT_PHNUM, program.headers.1),
        (AT_BASE, interpreter_base),
        (AT_ENTRY, base + program.entry),
        (AT_UID, user),
        (AT_EUID, effective_user),
        (AT_GID, group),
        (AT_EGID, effective_group),
        (AT_SECURE, (user != effective_user || group != effective_group).into()),
    ];
    [&auxiliary[..], &start.cpu.auxiliary()].concat()
}

struct Stack {
    bytes: Vec<u8>,
    first_argument: u64,
    random_at: u64,
}

/// The top of the stack, as the System V ABI describes it: counts and pointers, and above them the strings.
fn initial_stack(start: &Start<'_>, random: &[u8], auxiliary: &[(u32, u64)]) -> Stack {
    // Programs that set their title rely on the environment following the arguments directly.
    let texts = start.arguments.iter().chain(start.environment).map(Vec::as_slice);
    let texts: Vec<&[u8]> = texts.chain([start.path, MACHINE.as_bytes(), random]).collect();
    let size = (texts.iter().map(|text| text.len() + 1).sum::<usize>() + 8).next_multiple_of(16);
    let mut strings = Vec::with_capacity(size);
    let mut addresses = Vec::new();
    for text in texts {
        addresses.push(STACK_TOP - (size - strings.len()) as u64);
        strings.extend(text.iter().chain(&[0]));
    }
    strings.resize(size, 0);
    let (arguments, rest) = addresses.split_at(start.arguments.len());
    let (environment, rest) = rest.split_at(start.environment.len());
    let mut words = [&[arguments.len() as u64], arguments, &[0], environment, &[0]].concat();
    let pointers = [(AT_EXECFN, rest[0]), (AT_PLATFORM, rest[1]), (AT_RANDOM, rest[2]), (AT_NULL, 0)];
    words.extend(auxiliary.iter().chain(&pointers).flat_map(|(key, value)| [u64::from(*key), *value]));
    words.resize(words.len().next_multiple_of(2), 0);
    let bytes = words.iter().flat_map(|word| word.to_le_bytes()).chain(strings).collect();
    Stack { bytes, first_argument: words[1], random_at: rest[2] }
}
