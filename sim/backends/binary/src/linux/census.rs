//! Looks at the real processes once in each virtual second, to enforce memory limits and to notice long computations.

use super::{Event, Linux, ProcessId, SECOND};
use firedrill_checkers::record::NodeIndex;
use linux_raw_sys::general::{PROT_WRITE, SIGKILL};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

/// A process that computes for this long between two looks gets a note.
const LONG: Duration = Duration::from_millis(1_500);

#[derive(Clone, Default)]
pub(super) struct Census {
    next: u64,
    /// The host's CPU time in the code of each process, at the last look.
    cpu: BTreeMap<ProcessId, Duration>,
    pub(super) computed: BTreeSet<NodeIndex>,
}

impl Census {
    /// Returns the state for a copy, whose processes begin without CPU time.
    pub(super) fn for_copy(&self) -> Census {
        Census { cpu: BTreeMap::new(), ..self.clone() }
    }
}

impl Linux {
    pub(super) fn take_census_if_due(&mut self) {
        if self.now >= self.census.next {
            self.take_census();
        }
    }

    pub fn take_census(&mut self) {
        self.census.next = self.now + SECOND;
        let before = std::mem::take(&mut self.census.cpu);
        for (id, process) in &self.processes {
            let Some(used) = process.threads.first().and_then(|it| self.threads[*it].tracee.user_time())
            else {
                continue;
            };
            if self.origin > 0 && used >= before.get(&id).copied().unwrap_or_default() + LONG {
                self.census.computed.insert(NodeIndex(process.node as u16));
            }
            self.census.cpu.insert(id, used);
        }
        (0..self.nodes.len()).for_each(|node| self.enforce_memory_limit(node));
    }

    /// Returns the memory that a container may use, with its swap.
    pub fn memory_limit(&self, node: usize) -> Option<u64> {
        let sandbox = &self.nodes[node].container.as_ref()?.sandbox;
        sandbox.memory_limit.filter(|limit| *limit > 0).map(|limit| limit.saturating_add(sandbox.swap_limit))
    }

    /// Kills the largest process of a container that holds more than its limit. The resident size depends on the host, so only the
    /// private pages with a content count. Those are the same in each repetition, and are never more than Linux would count.
    fn enforce_memory_limit(&mut self, node: usize) {
        let Some(limit) = self.memory_limit(node) else { return };
        // The memory of a linking process depends on whether it has a loaded copy.
        let linked = self.nodes[node].processes.values().filter(|id| !self.is_linking(**id));
        let own = Vec::from_iter(linked.filter_map(|id| Some((*id, self.memory_of(*id)?))));
        if own.iter().map(|(_, memory)| memory.anonymous_bytes()).sum::<u64>() <= limit {
            return;
        }
        // Processes that stem from one `exec` may share each page that they have in common, so it counts once.
        let mut families = BTreeMap::<_, BTreeSet<u64>>::new();
        let mut largest = None;
        for (id, memory) in own {
            let process = &self.processes[id];
            let areas = self.memories.get(process.memory).into_iter().flat_map(|it| it.space.areas());
            let private =
                areas.filter(|(_, it)| it.view.is_none() && !it.is_shared && it.protection & PROT_WRITE != 0);
            let pages = Vec::from_iter(private.flat_map(|(range, _)| memory.pages_in_use(range)));
            largest = largest.max(Some((pages.len(), id)));
            families.entry(Rc::as_ptr(&process.started_with)).or_default().extend(pages);
        }
        let used = families.values().map(|pages| pages.len() as u64 * crate::guest::layout::PAGE_SIZE).sum();
        if let Some((_, largest)) = largest
            && used > limit
        {
            let program = String::from_utf8_lossy(&self.processes[largest].name).into_owned();
            self.events.push(Event::OutOfMemory { node, program, used, limit });
            self.end_process(largest, SIGKILL as i32);
        }
    }
}
