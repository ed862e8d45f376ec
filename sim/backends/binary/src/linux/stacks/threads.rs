//! Unwinds the threads of a process, and finds the files from which it has loaded its code.

use crate::guest::arch::{self, Roles};
use crate::guest::layout::{CALL_YIELD, SHARED, STUB, TRAMPOLINES};
use crate::guest::{AddressSpace, Memory, Region};
use crate::linux::sdk::LIBRARY;
use crate::linux::strace::name_of;
use crate::linux::{Linux, ProcessId, ThreadId};
use crate::stacks::{Architecture, FrameKind, Module};
use linux_raw_sys::general::{PROT_EXEC, PROT_NONE};
use std::cell::{OnceCell, RefCell};
use std::fs::File;
use std::io::{Seek, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A copy of a stack has at most this many bytes. The frames beyond them are read later, and seldom change until then.
const COPIED_BYTES: u64 = 32 << 10;

/// The state of a thread at one moment.
#[derive(Clone)]
pub(super) struct Stopped {
    pub(super) tid: i32,
    pub(super) registers: Vec<u64>,
    call: Option<u64>,
    stack_pointer: u64,
    /// The address and the bytes of the top of its stack, if the thread runs on before it is unwound.
    copy: (u64, Vec<u8>),
}

#[derive(Clone)]
pub(super) struct Unwound {
    pub(super) tid: i32,
    pub(super) call: Option<String>,
    pub(super) frames: Vec<RawFrame>,
}

#[derive(Clone)]
pub(super) struct RawFrame {
    pub(super) code: Option<Code>,
    /// The address in the tables of the module, or else in the process.
    pub(super) address: u64,
    pub(super) kind: FrameKind,
}

#[derive(Clone)]
pub(super) struct Code {
    pub(super) module: Arc<Module>,
    /// Its path on the node.
    pub(super) path: String,
    /// The folder of the host that stands for the root of that path, such as the layer of an image.
    pub(super) root: Option<PathBuf>,
}

/// Code of a file, which is opened only if a frame lies in it.
struct Mapped {
    addresses: Range<u64>,
    offset: u64,
    path: String,
    real: Option<String>,
    code: OnceCell<Option<Code>>,
}

struct View<'a> {
    linux: RefCell<&'a mut Linux>,
    node: usize,
    memory: Memory,
    space: AddressSpace,
    mapped: Vec<Mapped>,
    copy: &'a (u64, Vec<u8>),
}

/// The mapping of the host that holds an address.
pub(super) fn region_at(regions: &[Region], address: u64) -> Option<&Region> {
    regions.iter().find(|it| (it.start..it.start + it.length).contains(&address))
}

impl Linux {
    pub(super) fn stopped(&self, id: ThreadId) -> Stopped {
        let thread = &self.threads[id];
        let memory = thread.tracee.memory();
        let mut registers = thread.tracee.peek_registers();
        let mut call = thread.call.as_ref().map(|call| call.number).filter(|number| *number != CALL_YIELD);
        if (STUB..TRAMPOLINES).contains(registers.pc()) {
            arch::leave_vdso(&mut registers, memory);
            call = None;
        }
        if let Some(origin) = arch::origin_of(memory, *registers.pc()) {
            *registers.pc() = origin;
        }
        let stack_pointer = *registers.stack_pointer();
        Stopped {
            tid: thread.tid,
            registers: arch::words_of(&registers),
            call,
            stack_pointer,
            copy: Default::default(),
        }
    }

    /// As [`Linux::stopped`] for a thread that will run on.
    pub(super) fn stopped_with_copy(&self, id: ThreadId) -> Stopped {
        let thread = &self.threads[id];
        let mut stopped = self.stopped(id);
        let start = stopped.stack_pointer.saturating_sub(arch::RED_ZONE);
        let space = &self.memories[self.processes[thread.process].memory].space;
        // After an overflow, the stack pointer lies in the guard below the stack.
        let areas = space.areas_in(start..start.saturating_add(COPIED_BYTES));
        if let Some((range, _)) =
            areas.iter().find(|(_, area)| area.protection != PROT_NONE && !area.is_shared)
        {
            let bytes = thread.tracee.memory().read(range.start, (range.end - range.start) as usize);
            stopped.copy = (range.start, bytes.unwrap_or_default());
        }
        stopped
    }

    pub(super) fn unwind(&mut self, id: ProcessId, threads: &[Stopped]) -> Vec<Unwound> {
        let Some((memory, first)) = self.memory_of(id).zip(threads.first()) else { return Vec::new() };
        let regions = memory.regions().unwrap_or_default();
        let process = &self.processes[id];
        let mapped = Vec::from_iter(process.code.iter().map(|(start, end, offset, path)| Mapped {
            addresses: *start..*end,
            offset: *offset,
            path: String::from_utf8_lossy(path).into_owned(),
            real: region_at(&regions, *start).map(|region| region.path.clone()),
            code: OnceCell::new(),
        }));
        let node = process.node;
        let space = self.memories[process.memory].space.clone();
        let mut view = View { linux: RefCell::new(self), node, memory, space, mapped, copy: &first.copy };
        let mut all = Vec::new();
        for thread in threads {
            view.copy = &thread.copy;
            let frames = crate::stacks::unwind(&view, &thread.registers, thread.call.is_some());
            let frames = frames.into_iter().map(|frame| match view.code_at(frame.address) {
                Some((code, address)) => RawFrame { code: Some(code.clone()), address, kind: frame.kind },
                None => RawFrame { code: None, address: frame.address, kind: frame.kind },
            });
            all.push(Unwound { tid: thread.tid, call: thread.call.map(name_of), frames: frames.collect() });
        }
        all
    }

    /// Copies a file of a node into one without a name. A snapshot deletes the real files of a node while they are still mapped.
    pub(super) fn copy_of(&mut self, node: usize, path: &str) -> Option<File> {
        let mut file = tempfile::tempfile().ok()?;
        file.write_all(&self.read_file(node, path)?).and_then(|()| file.rewind()).ok()?;
        Some(file)
    }
}

impl View<'_> {
    fn code_at(&self, address: u64) -> Option<(&Code, u64)> {
        let mapped = self.mapped.iter().find(|it| it.addresses.contains(&address))?;
        let code = mapped.code.get_or_init(|| self.open(mapped)).as_ref()?;
        Some((code, code.module.address_at(address - mapped.addresses.start + mapped.offset)?))
    }

    fn open(&self, Mapped { path, real, .. }: &Mapped) -> Option<Code> {
        let real = real.as_deref().filter(|real| !real.is_empty())?;
        let module = match Path::new(real).is_file() {
            true => Module::open(real.as_ref())?,
            false => Module::of_file(self.linux.borrow_mut().copy_of(self.node, path)?)?.into(),
        };
        let root = real.strip_suffix(path).filter(|root| !root.is_empty()).map(PathBuf::from);
        Some(Code { module, path: path.clone(), root })
    }
}

impl crate::stacks::Process for View<'_> {
    fn architecture(&self) -> Architecture {
        arch::ARCHITECTURE
    }

    fn read(&self, address: u64) -> Option<[u8; 8]> {
        let (start, bytes) = self.copy;
        let copied = address.checked_sub(*start).and_then(|at| bytes.get(at as usize..)?.first_chunk());
        copied.copied().or_else(|| self.memory.read_array(address).ok())
    }

    fn is_code(&self, address: u64) -> bool {
        let areas = self.space.areas_in(address..address.saturating_add(1));
        (STUB..SHARED).contains(&address) || areas.iter().any(|(_, area)| area.protection & PROT_EXEC != 0)
    }

    fn module_at(&self, address: u64) -> Option<(Arc<Module>, u64)> {
        self.code_at(address).map(|(code, address)| (code.module.clone(), address))
    }

    fn origin_of(&self, address: u64) -> Option<u64> {
        arch::origin_of(self.memory, address)
    }

    fn is_in_vdso(&self, address: u64) -> bool {
        // The functions of our library for Antithesis use no stack either.
        let is_in_library = |it: &Mapped| it.addresses.contains(&address) && it.path == LIBRARY;
        (STUB..TRAMPOLINES).contains(&address) || self.mapped.iter().any(is_in_library)
    }
}
