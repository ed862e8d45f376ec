//! Decides from a node's system calls when its memory is counted, and remembers the files for which the node is charged.

use super::host_limits::{self, LogAllowance};
use crate::guest::layout::STACK_TOP;
use crate::guest::{Memory, Sysno};
use crate::linux::calls::Call;
use crate::linux::fs::InodeId;
use crate::linux::{Linux, ProcessId};
use linux_raw_sys::general::{
    MADV_DONTNEED, MADV_DONTNEED_LOCKED, MADV_FREE, MADV_REMOVE, MAP_FIXED, PROT_WRITE,
};
use std::collections::BTreeSet;
use std::io;
use std::ops::Range;

/// A node is counted this often while it maps, releases or writes as many bytes as its limit.
const COUNTS_PER_LIMIT: u64 = 8;
/// A count reads files of the host, so a tiny limit must not cause one for each call.
const STEP_MIN: u64 = 4 << 20;

#[derive(Clone, Default)]
pub(super) struct Account {
    /// The bytes that the node has mapped, released or written since its last count.
    turnover: u64,
    /// The files that it has written or mapped for writing. Some may be gone.
    files: BTreeSet<InodeId>,
    pub(super) log: LogAllowance,
    /// Its memory limit has cost it a process since its last start.
    pub(super) is_oom_killed: bool,
}

impl Linux {
    pub(super) fn account(&mut self, node: usize) -> &mut Account {
        self.census.accounts.entry(node).or_default()
    }

    /// A container starts in a new cgroup, which is not charged for the files in memory that an earlier one has left.
    pub(in crate::linux) fn renew_account(&mut self, node: usize) {
        let on_disk = self.files_of(node, false);
        let account = self.account(node);
        account.files = on_disk.into_iter().collect();
        account.is_oom_killed = false;
    }

    /// Returns the files that a node is charged for, either those in memory or those on its disk.
    pub(super) fn files_of(&mut self, node: usize, is_in_memory: bool) -> Vec<InodeId> {
        let Some(account) = self.census.accounts.get_mut(&node) else { return Vec::new() };
        let tree = &self.stores[node].tree;
        account.files.retain(|id| tree.get(*id).is_some());
        account.files.iter().copied().filter(|id| tree.inode(*id).is_volatile == is_in_memory).collect()
    }

    pub(super) fn is_charged_to_another(&self, node: usize, file: InodeId) -> bool {
        let shares_files = |other: usize| other != node && self.stores.key(other) == self.stores.key(node);
        self.census
            .accounts
            .iter()
            .any(|(other, account)| shares_files(*other) && account.files.contains(&file))
    }

    /// Returns the processes of a node that have memory of their own.
    pub(super) fn memories_of(&self, node: usize) -> Vec<(ProcessId, Memory)> {
        // The memory of a linking process depends on whether it has a loaded copy.
        let counts = |id: &&ProcessId| !self.is_linking(**id) && !self.processes[**id].borrows_memory;
        let own = self.nodes[node].processes.values().filter(counts);
        own.filter_map(|id| Some((*id, self.memory_of(*id)?))).collect()
    }

    /// Returns the writable memory of a process that shows no file.
    pub(super) fn private_ranges(&self, id: ProcessId) -> impl Iterator<Item = Range<u64>> {
        let areas = self.memories.get(self.processes[id].memory).into_iter().flat_map(|it| it.space.areas());
        areas
            .filter(|(_, it)| it.view.is_none() && !it.is_shared && it.protection & PROT_WRITE != 0)
            .map(|(range, _)| range)
    }

    /// Returns whether a call must wait for a kill. The count comes before the call, which may release the memory.
    pub(in crate::linux) fn awaits_memory_kill(&mut self, call: &Call) -> io::Result<bool> {
        if self.census.excess.is_none()
            && let bytes @ 1.. = self.turnover_of(call)
        {
            self.add_turnover(call.node, bytes)?;
        }
        Ok(self.census.excess.is_some())
    }

    /// Charges a node for a file that it can now change through a mapping, or to which it has written some bytes.
    pub(in crate::linux) fn charge_file(&mut self, node: usize, file: InodeId, bytes: u64) -> io::Result<()> {
        self.account(node).files.insert(file);
        self.add_turnover(node, bytes)
    }

    /// Returns the bytes that a call makes writable or may release. A mere reservation has none.
    fn turnover_of(&self, call: &Call) -> u64 {
        let [first, second, third, flags, ..] = call.arguments;
        let is_release =
            || [MADV_DONTNEED, MADV_DONTNEED_LOCKED, MADV_FREE, MADV_REMOVE].contains(&(third as u32));
        match Sysno::new(call.number as usize) {
            Some(Sysno::mmap) if third as u32 & PROT_WRITE != 0 || flags as u32 & MAP_FIXED != 0 => second,
            Some(Sysno::munmap | Sysno::mprotect) => second,
            Some(Sysno::madvise) if is_release() => second,
            Some(Sysno::mremap) => second.abs_diff(third),
            Some(Sysno::brk) if first != 0 => first.abs_diff(self.processes[call.process].heap.1),
            Some(Sysno::exit_group | Sysno::execve) if !self.processes[call.process].borrows_memory => {
                // Every process has a large stack, and hardly any uses it.
                let ranges = self.private_ranges(call.process).filter(|range| range.end != STACK_TOP);
                ranges.map(|range| range.end - range.start).sum()
            }
            _ => 0,
        }
    }

    fn add_turnover(&mut self, node: usize, bytes: u64) -> io::Result<()> {
        let limit = self.memory_limit(node).unwrap_or(u64::MAX);
        // The moments of the counts that can kill must not depend on the variable that changes the host's limit.
        let step = (limit.min(host_limits::DEFAULT_BYTES) / COUNTS_PER_LIMIT).max(STEP_MIN);
        let account = self.account(node);
        account.turnover = account.turnover.saturating_add(bytes);
        if account.turnover < step {
            return Ok(());
        }
        account.turnover = 0;
        self.enforce_host_limits(node)?;
        if let Some(excess) = self.excess_of(node) {
            self.census.excess = Some(excess);
            self.preempt();
        }
        Ok(())
    }
}
