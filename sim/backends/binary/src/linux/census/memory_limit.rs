//! Enforces the memory limit that the user has given to a container.
//!
//! The resident size depends on the host, so it only tells whether a count is necessary. The count has the pages that are the same
//! in each repetition of a run, and is never more than Linux would count.

use crate::guest::Memory;
use crate::guest::layout::PAGE_SIZE;
use crate::linux::fs::Content;
use crate::linux::{Event, Linux, ProcessId};
use linux_raw_sys::general::SIGKILL;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// A container holds more bytes than its limit.
#[derive(Clone)]
pub(super) struct Excess {
    node: usize,
    largest: ProcessId,
    used: u64,
    limit: u64,
}

impl Linux {
    /// Returns the memory that a container may use, with its swap.
    pub fn memory_limit(&self, node: usize) -> Option<u64> {
        let sandbox = self.sandbox(node)?;
        sandbox.memory_limit.filter(|limit| *limit > 0).map(|limit| limit.saturating_add(sandbox.swap_limit))
    }

    /// Whether a container has lost a process to its memory limit since it started.
    pub fn is_oom_killed(&self, node: usize) -> bool {
        self.census.accounts.get(&node).is_some_and(|account| account.is_oom_killed)
    }

    pub(super) fn excess_of(&mut self, node: usize) -> Option<Excess> {
        let limit = self.memory_limit(node)?;
        let own = self.memories_of(node);
        let resident: u64 = own.iter().map(|(_, memory)| memory.anonymous_bytes()).sum();
        if resident + self.bytes_of_memory_files(node, Content::bytes_at_most) <= limit {
            return None;
        }
        // Processes that stem from one `exec` may share each page that they have in common, so it counts once.
        let mut families = BTreeMap::<_, BTreeSet<u64>>::new();
        for &(id, memory) in &own {
            // Memory that was only read looks like written zeros, but is not resident. So zeros count only in a process that is too large alone.
            let pages = memory.pages_in_use(self.private_ranges(id), memory.anonymous_bytes() > limit);
            families.entry(Rc::as_ptr(&self.processes[id].started_with)).or_default().extend(pages);
        }
        let private: u64 = families.values().map(|pages| pages.len() as u64 * PAGE_SIZE).sum();
        let used = private + self.bytes_of_memory_files(node, Content::filled_bytes);
        if used <= limit {
            return None;
        }
        // A buffer of zeros makes a process the largest one too.
        let size = |&(id, memory): &(ProcessId, Memory)| {
            (memory.pages_in_use(self.private_ranges(id), true).len(), id)
        };
        let (_, largest) = own.iter().map(size).max()?;
        Some(Excess { node, largest, used, limit })
    }

    /// Adds up the shared memory and the files in tmpfs. A store through a mapping takes no block, so `measure` must find those.
    fn bytes_of_memory_files(&mut self, node: usize, measure: fn(&mut Content) -> u64) -> u64 {
        let mut files = self.files_of(node, true);
        // Linux charges each page of a shared file only to its first user, who is not known here.
        files.retain(|id| !self.is_charged_to_another(node, *id));
        let tree = &mut self.stores[node].tree;
        files.into_iter().map(|id| tree.content(id).map_or(0, measure).max(tree.allocated_bytes(id))).sum()
    }

    /// Docker loses the largest process. The kubelet sets `memory.oom.group` of cgroup v2, so a pod's container loses all.
    pub(super) fn kill_for_memory(&mut self, Excess { node, largest, used, limit }: Excess) {
        let Some(process) = self.processes.get(largest) else { return };
        let name = String::from_utf8_lossy(&process.name).into_owned();
        let (victim, program) = match self.first_process(node) {
            Some(first) if self.pod_machines.contains_key(&self.nodes[node].host) => {
                (first, format!("the whole container, whose largest process was {name}"))
            }
            _ => (largest, name),
        };
        self.account(node).is_oom_killed = true;
        self.events.push(Event::OutOfMemory { node, program, used, limit });
        self.end_process(victim, SIGKILL as i32);
    }
}
