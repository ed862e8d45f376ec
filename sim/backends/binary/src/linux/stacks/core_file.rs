//! Collects the threads, the memory and the files of a process for its core file.

use super::link_map;
use super::threads::region_at;
use crate::examination::CoreFile;
use crate::guest::layout::{PAGE_SIZE, SHARED, STUB};
use crate::guest::{Memory, Region, arch};
use crate::linux::signals::SignalInfo;
use crate::linux::{Linux, ProcessId, ThreadId};
use crate::stacks::core_file::{Core, Mapping, Thread};
use linux_raw_sys::general::{PROT_EXEC, PROT_READ};
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A larger mapping is left out. Sanitizers reserve terabytes, which would take hours to read.
const MAPPING_MAX: u64 = 64 << 30;

/// The path on the node of each file with code, by its path on the host.
type Names = BTreeMap<String, Vec<u8>>;

impl Linux {
    /// Writes the core file, if the replay wants one. A debugger selects the thread `first`.
    pub(super) fn dump_core(&mut self, id: ProcessId, first: Option<ThreadId>, signal: Option<SignalInfo>) {
        if let Some(path) = self.examiner.wanted.core.take() {
            let written = self.write_core(id, first, signal, &path);
            self.examiner.found.core = Some(written.map_err(|error| error.to_string()));
        }
    }

    fn write_core(
        &mut self,
        id: ProcessId,
        first: Option<ThreadId>,
        signal: Option<SignalInfo>,
        path: &Path,
    ) -> io::Result<CoreFile> {
        let memory = self.memory_of(id).ok_or(io::ErrorKind::NotFound)?;
        let process = &self.processes[id];
        let mut regions = memory.regions()?;
        // The page of the supervisor holds the calls of other processes, and the host's vDSO lies above it.
        regions.retain(|region| region.start < SHARED);
        let named = process
            .code
            .iter()
            .filter_map(|(start, .., name)| Some((region_at(&regions, *start)?.path.clone(), name.clone())));
        let names: Names = named.filter(|(real, _)| !real.is_empty()).collect();
        let mut threads = Vec::new();
        for thread in first.iter().chain(process.threads.iter().filter(|it| Some(**it) != first)) {
            let stopped = self.stopped(*thread);
            let (vectors, thread_pointer) = arch::state_for_core(self.threads[*thread].tracee.memory())?;
            threads.push(Thread { id: stopped.tid, registers: stopped.registers, vectors, thread_pointer });
        }
        let auxiliary = link_map::auxiliary_vector(memory, process.arguments.0);
        let core = Core {
            architecture: arch::ARCHITECTURE,
            pid: process.pid,
            name: process.name.clone(),
            // A debugger prints this text, and arguments can hold passwords.
            command: process.executable.clone(),
            signal: signal.map(SignalInfo::to_bytes),
            auxiliary_vector: auxiliary.iter().flatten().flat_map(|word| word.to_le_bytes()).collect(),
            threads,
            mappings: regions.iter().map(|region| self.mapping_for_core(id, region, &names)).collect(),
        };
        let program = path_of(&process.executable);
        core.write(&File::options().write(true).open(path)?, &mut |address, into| {
            self.read_for_core(id, memory, address, into)
        })?;

        let libraries = link_map::libraries(memory, &auxiliary).unwrap_or_default();
        let loaded =
            libraries.iter().filter_map(|(name, address)| Some((name, &region_at(&regions, *address)?.path)));
        let mut files: BTreeMap<PathBuf, &String> = BTreeMap::new();
        for (name, real) in loaded.chain(names.iter().map(|(real, name)| (name, real))) {
            if name.starts_with(b"/") && names.contains_key(real) {
                files.insert(path_of(name), real);
            }
        }
        if files.iter().all(|(name, real)| name.canonicalize().is_ok_and(|it| it == Path::new(real))) {
            files.clear();
        }
        let node = self.processes[id].node;
        let open = |(name, real): (PathBuf, &String)| {
            let file = File::open(real)
                .ok()
                .or_else(|| self.copy_of(node, &String::from_utf8_lossy(&names[real])))?;
            Some((name, Arc::new(file)))
        };
        Ok(CoreFile { pid: core.pid, program, files: files.into_iter().filter_map(open).collect() })
    }

    fn mapping_for_core(&self, id: ProcessId, region: &Region, names: &Names) -> Mapping {
        let name = names.get(&region.path);
        // The host withholds the right to execute from some generated code.
        let areas = self.memories[self.processes[id].memory].space.areas_in(region.start..region.start + 1);
        let protection = areas.first().map_or(region.protection, |(_, area)| area.protection);
        let is_unchanged = region.anonymous == 0 && !region.is_shared && region.start < STUB;
        let stored = match name {
            _ if region.protection & PROT_READ == 0 || region.length > MAPPING_MAX => 0,
            // A debugger takes code from its file, which lacks our patches. It finds the file's build id in the first page.
            Some(_) if is_unchanged || protection & PROT_EXEC != 0 => {
                PAGE_SIZE * u64::from(region.offset == 0)
            }
            None if is_unchanged && !region.path.starts_with('/') => 0,
            _ => region.length,
        };
        Mapping {
            start: region.start,
            length: region.length,
            protection,
            stored,
            file: name.map(|name| (name.clone(), region.offset)),
        }
    }

    /// Bytes that cannot be read stay zero.
    fn read_for_core(&mut self, id: ProcessId, memory: Memory, address: u64, into: &mut [u8]) {
        let process = &self.processes[id];
        // Reading shared memory through its mapping would allocate its missing pages, which count for a container's limit.
        if let Some(shared) = process.shared_mappings.iter().find(|it| (it.start..it.end).contains(&address))
            && let Some(content) = self.stores[process.node].tree.content(shared.inode)
        {
            let bytes = content.read(shared.offset + address - shared.start, into.len()).unwrap_or_default();
            return into[..bytes.len()].copy_from_slice(&bytes);
        }
        let buffer = crate::guest::Buffer { base: address as usize, len: into.len() };
        // A mapping can reach beyond the end of its file. The bytes before that end are read nevertheless.
        let _ = memory.gather(&[buffer], into);
    }
}

fn path_of(bytes: &[u8]) -> PathBuf {
    OsStr::from_bytes(bytes).into()
}
