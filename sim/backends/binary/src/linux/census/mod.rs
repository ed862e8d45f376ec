//! Keeps track of the memory, the files and the log of each node, and notices long computations.
//!
//! Filling memory takes no virtual time, so a count once in each virtual second would miss much. `accounts` therefore asks for a
//! further count whenever a node has mapped, released or written enough. Two kinds of limits follow from the counts:
//!
//! - `memory_limit` enforces the user's limit as Linux would. Its kill is an event of the run, and must not depend on the host.
//! - `host_limits` protects the host from a runaway program. It ends the run, which then says nothing about the deployment.

mod accounts;
mod host_limits;
mod memory_limit;

use super::{Linux, ProcessId, SECOND};
use firedrill_checkers::record::NodeIndex;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A process that computes for this long between two looks gets a note.
const LONG: Duration = Duration::from_millis(1_500);

#[derive(Clone, Default)]
pub(super) struct Census {
    next: u64,
    /// The host's CPU time in the code of each process, at the last look.
    cpu: BTreeMap<ProcessId, Duration>,
    pub(super) computed: BTreeSet<NodeIndex>,
    accounts: BTreeMap<usize, accounts::Account>,
    /// A call of the running slice has found this excess. The kill follows at the end of the slice.
    excess: Option<memory_limit::Excess>,
}

impl Census {
    /// Returns the state for a copy, whose processes begin without CPU time.
    pub(super) fn for_copy(&self) -> Census {
        Census { cpu: BTreeMap::new(), ..self.clone() }
    }
}

impl Linux {
    pub(super) fn take_census_if_due(&mut self) {
        if let Some(excess) = self.census.excess.take() {
            self.kill_for_memory(excess);
        }
        if self.now >= self.census.next {
            self.take_census();
        }
    }

    pub fn take_census(&mut self) {
        self.census.next = self.now + SECOND;
        self.show_busy_containers();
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
        for node in 0..self.nodes.len() {
            if let Some(excess) = self.excess_of(node) {
                self.kill_for_memory(excess);
            }
        }
    }
}
