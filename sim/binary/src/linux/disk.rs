//! The device below a node's file system, and what happens to that file system as time passes.
//!
//! No timer runs for a disk. Its volume learns the time when a file is used, and when a thread of the node begins or ends a
//! wait. The fast path serves neither, so a run is the same without it.

use super::fs::{InodeId, Tree};
use super::{Linux, Node, SECOND, ThreadId};
use firedrill_protocols::contract::ChaCha8Rng;
use firedrill_worlds::shared::power_loss::DiskFaults;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

/// A node whose threads run is searched this often for stores through mappings, which begin to age when they are found.
const SEARCH_EVERY: u64 = 10 * SECOND;

pub(super) struct Disk {
    pub(super) faults: DiskFaults,
    /// The device does one sync at a time, and is free again at this time.
    pub(super) free_at: u64,
    /// The threads whose sync is under way, with its file and its start.
    pub(super) syncing: BTreeMap<ThreadId, (Option<InodeId>, u64)>,
    /// A write to a file waits once a sync of that file has taken this long, as it does for the journal of ext4.
    pub(super) blocks_writes_after: Option<u64>,
    pub(super) random: ChaCha8Rng,
    searches_at: u64,
}

impl Disk {
    pub(super) fn new(blocks_writes_after: Option<Duration>, random: ChaCha8Rng) -> Disk {
        Disk {
            faults: DiskFaults::default(),
            free_at: 0,
            syncing: BTreeMap::new(),
            blocks_writes_after: blocks_writes_after.map(|span| span.as_nanos() as u64),
            random,
            searches_at: 0,
        }
    }
}

impl Linux {
    /// A node's file system, which now knows the time. Every change of a file or a name must go through this.
    pub(super) fn storage(&mut self, node: usize) -> &mut Tree {
        let now = self.machine_of(node).age(self.now);
        let Node { tree, disk, .. } = &mut self.nodes[node];
        tree.volume.advance(now, &disk.faults);
        tree.release_stored_names();
        tree
    }

    /// A thread of a node goes on after a wait, or a process ends.
    pub(super) fn note_activity(&mut self, node: usize) -> io::Result<()> {
        let now = self.machine_of(node).age(self.now);
        if now < self.nodes[node].disk.searches_at || !self.nodes[node].tree.watches_files() {
            self.storage(node);
            return Ok(());
        }
        self.nodes[node].disk.searches_at = now + SEARCH_EVERY;
        let mut mapped = BTreeSet::new();
        for process in self.nodes[node].processes.values().copied().collect::<Vec<_>>() {
            let tree = &self.nodes[node].tree;
            if self.processes[process].shared_mappings.iter().any(|mapping| tree.is_watched(mapping.inode)) {
                self.forget_unmapped(process)?;
                mapped.extend(self.processes[process].shared_mappings.iter().map(|mapping| mapping.inode));
            }
        }
        // The stores get the time at which the node was last active, so a long sleep counts toward their age.
        self.nodes[node].tree.note_all_stores(&|inode| mapped.contains(&inode))?;
        self.storage(node);
        Ok(())
    }

    /// Does what Linux would have done in the background until now. Call it before the faults of the disk change.
    pub(super) fn catch_up_disk(&mut self, node: usize) {
        let now = self.now;
        self.machine_mut(node).tune(now);
        let now = self.machine_of(node).age(self.now);
        let Node { tree, disk, .. } = &mut self.nodes[node];
        tree.volume.catch_up(now, &disk.faults);
    }

    /// Takes back a random part of what a node without processes has not made durable.
    pub(super) fn cut_disk_power(&mut self, node: usize) -> io::Result<()> {
        self.nodes[node].tree.note_all_stores(&|_| false)?;
        self.catch_up_disk(node);
        let Node { tree, disk, .. } = &mut self.nodes[node];
        (disk.free_at, disk.searches_at) = (0, 0);
        tree.lose_power(&mut disk.random)
    }
}
