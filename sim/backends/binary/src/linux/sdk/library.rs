//! Offers `/usr/lib/libvoidstar.so` to the programs that ask for it, and answers the calls of that library.
//!
//! The library is in no folder. A program that reads its path gets it, even if the node has a file of its own there, which is usually
//! a stub that discards everything. Calls that change that path still reach the node's own file.

use super::LINE_MAX;
use crate::guest::layout::field;
use crate::guest::voidstar::{self, CALL_EDGE, CALL_GUARDS, CALL_MESSAGE, CALL_MODULE, CALL_RANDOM, NAME};
use crate::linux::calls::{Call, Reply};
use crate::linux::credentials::Owner;
use crate::linux::fs::{Follow, InodeId, Target};
use crate::linux::{Linux, ProcessId, ThreadId};
use linux_raw_sys::general::PATH_MAX;

pub const LIBRARY: &str = "/usr/lib/libvoidstar.so";

fn has_name_of_library(path: &[u8]) -> bool {
    path.strip_suffix(NAME.as_bytes()).is_some_and(|folder| folder.is_empty() || folder.ends_with(b"/"))
}

impl Linux {
    /// Whether a path leads to the place of the library, as `/lib/libvoidstar.so` does on most systems.
    pub(in crate::linux) fn is_path_of_library(
        &mut self,
        id: ProcessId,
        start: &Target,
        path: &[u8],
    ) -> bool {
        if !has_name_of_library(path) {
            return false;
        }
        // An image may lack the folder.
        if path == LIBRARY.as_bytes() {
            return true;
        }
        let place = self.resolve(id, start.clone(), path, Follow::Never).ok().and_then(|it| it.place);
        place.is_some_and(|(folder, name)| self.path_for(id, folder, Some(&name)) == LIBRARY.as_bytes())
    }

    /// Whether a process has a dynamic linker.
    pub(in crate::linux) fn can_load_libraries(&self, id: ProcessId) -> bool {
        let process = &self.processes[id];
        process.code.iter().any(|(.., path)| *path != process.executable)
    }

    /// Returns the file of the library. It comes into being at its first use, so that other runs keep the numbers of their inodes.
    pub(in crate::linux) fn library_file(&mut self, node: usize) -> InodeId {
        let tree = &mut self.stores[node].tree;
        if let Some(known) = tree.library {
            return known;
        }
        let new = tree.new_root(tree.file_with(&voidstar::image()), 0o755, Owner::ROOT, None);
        // A mount of the host may forbid running the files of the temporary folder.
        tree.content(new).expect("it is a regular file").keep_in_memory();
        *tree.library.insert(new)
    }

    /// Warns if a process has loaded another file with the name of the library.
    pub(in crate::linux) fn look_for_stub(&mut self, thread: ThreadId, path: &[u8]) {
        if has_name_of_library(path) && path != LIBRARY.as_bytes() {
            self.sdk.properties.warn(format!(
                "{} has loaded {}, so the assertions and the coverage that it reports there are lost. Move that file to {LIBRARY}",
                self.nodes[self.node_of_thread(thread)].name,
                String::from_utf8_lossy(path)
            ));
        }
    }

    pub(in crate::linux) fn is_call_of_library(&self, node: usize, number: u64) -> bool {
        voidstar::CALLS.contains(&number) && self.stores[node].tree.library.is_some()
    }

    pub(in crate::linux) fn serve_library(&mut self, call: &mut Call) -> Reply {
        let [first, second, bitmap, ..] = call.arguments;
        match call.number {
            CALL_MESSAGE => {
                self.receive_from_library(call, first, second);
                Ok(0)
            }
            CALL_RANDOM => Ok(rand_core::Rng::next_u64(&mut self.nodes[call.node].random)),
            CALL_MODULE => {
                let name = call.memory.read_string(second, PATH_MAX as usize).unwrap_or_default();
                Ok(self.register_module(call, &name, first, bitmap))
            }
            CALL_GUARDS => self.register_guards(call, first..second, bitmap),
            number => {
                debug_assert_eq!(number, CALL_EDGE);
                self.reach_edge(first);
                Ok(0)
            }
        }
    }

    /// Takes one whole message, which may have several lines.
    fn receive_from_library(&mut self, call: &mut Call, address: u64, length: u64) {
        if length > LINE_MAX as u64 {
            return self.reject_sdk_line(call.node, b"", "it is too long");
        }
        let Ok(text) = call.memory.read(address, length as usize) else {
            return self.reject_sdk_line(call.node, b"", "its address is not valid");
        };
        call.written = xxhash_rust::xxh3::xxh3_64(&text);
        if !text.trim_ascii().is_empty() {
            self.receive_sdk_json(call.thread, &text, serde_json::from_slice(&text));
        }
    }

    /// Records an edge of the running thread. That takes no virtual time, so instrumentation does not slow a program down.
    pub(in crate::linux) fn reach_edge(&mut self, number: u64) {
        self.sdk.edges.reach(number, self.supervisor.page.get(field::NOW));
    }

    /// Returns the number of a module's edge 0. The process learns which edges the run has reached, and does not report those again.
    fn register_module(&mut self, call: &Call, name: &[u8], edges: u64, bitmap: u64) -> u64 {
        let name = String::from_utf8_lossy(name);
        let Some((first, reached)) = self.sdk.edges.register(&name, edges) else {
            let most = voidstar::EDGES_MAX;
            self.sdk.properties.warn(format!(
                "the coverage of {name} is not recorded, because the programs have more than {most} edges"
            ));
            return most;
        };
        // If this write fails, the process only reports some edges again.
        let _ = call.memory.write(bitmap.wrapping_add(first / 8), reached);
        first
    }

    /// Gives each guard of LLVM's instrumentation the number of its edge. The guards follow the code of their file.
    fn register_guards(&mut self, call: &Call, guards: std::ops::Range<u64>, bitmap: u64) -> Reply {
        let count = guards.end.saturating_sub(guards.start) / 4;
        let before = self.processes[call.process].code.iter().filter(|(start, ..)| *start <= guards.start);
        let file = before.max_by_key(|(start, ..)| *start).map(|(.., path)| path.clone());
        let first = self.register_module(call, &file.unwrap_or_default(), count, bitmap);
        if first < voidstar::EDGES_MAX {
            let numbers = (first..first + count).flat_map(|number| (number as u32).to_le_bytes());
            call.memory.write(guards.start, &Vec::from_iter(numbers))?;
        }
        Ok(0)
    }
}
