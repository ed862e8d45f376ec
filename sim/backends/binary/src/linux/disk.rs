//! The device below a node's file system, and what happens to that file system as time passes.
//!
//! No timer runs for a disk. Its volume learns the time when a file is used, and when a thread of the node begins or ends a
//! wait. The fast path serves neither, so a run is the same without it.

use super::fs::{InodeId, Tree};
use super::full_disk::Fill;
use super::table::cases;
use super::{Linux, SECOND, ThreadId};
use firedrill_contract::ChaCha8Rng;
use firedrill_simulator::shared::power_loss::DiskFaults;
use firedrill_simulator::world::FileHarm;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

/// A node whose threads run is searched this often for stores through mappings, which begin to age when they are found.
const SEARCH_EVERY: u64 = 10 * SECOND;

#[derive(Clone)]
pub(super) struct Disk {
    /// The journal of the node's own files, and those of the volumes that it shares with other containers.
    pub(super) journal: usize,
    pub(super) shared: Vec<usize>,
    pub(super) faults: DiskFaults,
    pub(super) fills: Vec<Fill>,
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
            journal: 0,
            shared: Vec::new(),
            faults: DiskFaults::default(),
            fills: Vec::new(),
            free_at: 0,
            syncing: BTreeMap::new(),
            blocks_writes_after: blocks_writes_after.map(|span| span.as_nanos() as u64),
            random,
            searches_at: 0,
        }
    }

    pub(super) fn journals(&self) -> impl Iterator<Item = usize> {
        [self.journal].into_iter().chain(self.shared.iter().copied())
    }

    /// The journals with their times. A shared volume belongs to no machine, so it ages in true time.
    fn clocks(&self, age: u64, now: u64) -> impl Iterator<Item = (usize, u64)> {
        self.journals().map(move |journal| (journal, if journal == self.journal { age } else { now }))
    }
}

impl Linux {
    /// A node's file system, which now knows the time. Every change of a file or a name must go through this.
    pub(super) fn storage(&mut self, node: usize) -> &mut Tree {
        let age = self.machine_of(node).age(self.now);
        let disk = &self.nodes[node].disk;
        let tree = &mut self.stores[node].tree;
        for (journal, now) in disk.clocks(age, self.now) {
            tree.journal(journal).advance(now, &disk.faults);
            tree.release_stored_names(journal);
        }
        tree
    }

    /// A thread of a node goes on after a wait, or a process ends.
    pub(super) fn note_activity(&mut self, node: usize) -> io::Result<()> {
        let now = self.machine_of(node).age(self.now);
        if now < self.nodes[node].disk.searches_at || !self.watches_files(node) {
            self.storage(node);
            return Ok(());
        }
        self.nodes[node].disk.searches_at = now + SEARCH_EVERY;
        let mut mapped = BTreeSet::new();
        for process in self.nodes[node].processes.values().copied().collect::<Vec<_>>() {
            let tree = &self.stores[node].tree;
            if self.processes[process].shared_mappings.iter().any(|mapping| tree.is_watched(mapping.inode)) {
                self.forget_unmapped(process);
                mapped.extend(self.processes[process].shared_mappings.iter().map(|mapping| mapping.inode));
            }
        }
        // The stores get the time at which the node was last active, so a long sleep counts toward their age.
        let tree = &mut self.stores[node].tree;
        let disk = &self.nodes[node].disk;
        tree.note_all_stores(disk.journal, &|inode| mapped.contains(&inode))?;
        // Another container may have mapped the files of a shared volume.
        disk.shared.iter().try_for_each(|journal| tree.note_all_stores(*journal, &|_| true))?;
        self.storage(node);
        Ok(())
    }

    /// Does what Linux would have done in the background until now. Call it before the faults of the disk change.
    pub(super) fn catch_up_disk(&mut self, node: usize) {
        let now = self.now;
        self.machine_mut(node).tune(now);
        let age = self.machine_of(node).age(self.now);
        let disk = &self.nodes[node].disk;
        for (journal, now) in disk.clocks(age, self.now) {
            self.stores[node].tree.journal(journal).catch_up(now, &disk.faults);
        }
    }

    /// Takes back a random part of what a node without processes has not made durable.
    pub(super) fn cut_disk_power(&mut self, node: usize) -> io::Result<()> {
        let mut journals: Vec<usize> = self.nodes[node].disk.journals().collect();
        journals.retain(|journal| !self.keeps_power(node, *journal));
        journals
            .iter()
            .try_for_each(|journal| self.stores[node].tree.note_all_stores(*journal, &|_| false))?;
        self.catch_up_disk(node);
        let tree = &mut self.stores[node].tree;
        let node = &mut self.nodes[node];
        node.disk.free_at = 0;
        node.disk.searches_at = 0;
        journals
            .into_iter()
            .try_for_each(|journal| tree.lose_power(journal, self.survivors, &mut node.disk.random))?;
        if node.container.is_none() {
            tree.renew_memory();
        }
        Ok(())
    }

    /// A shared volume loses nothing while another container runs on it, because that container has seen its unsynced data.
    fn keeps_power(&mut self, node: usize, journal: usize) -> bool {
        let users =
            self.nodes.iter().filter(|it| it.disk.shared.contains(&journal) && !it.processes.is_empty());
        let hosts: Vec<_> = users.map(|it| it.host).collect();
        if self.stores[node].tree.is_used(journal) && hosts.iter().any(|host| self.has_power(*host)) {
            self.meet(cases::SHARED_VOLUME);
        }
        !hosts.is_empty()
    }

    pub(super) fn watches_files(&self, node: usize) -> bool {
        self.nodes[node].disk.journals().any(|journal| self.stores[node].tree.watches_files(journal))
    }

    /// Damages one of a node's files, so that no power loss can undo that. Returns the place in words, if there is such a file.
    pub fn damage_file(
        &mut self,
        node: usize,
        part: &str,
        how: (FileHarm, u64),
    ) -> io::Result<Option<String>> {
        let journals = Vec::from_iter(self.nodes[node].disk.journals());
        let place = self.storage(node).damage(&journals, part, how)?;
        self.write_back(node);
        Ok(place)
    }

    /// The size of the files that a node has written.
    pub fn written_bytes(&self, node: usize) -> u64 {
        self.stores[node].tree.written_bytes(&Vec::from_iter(self.nodes[node].disk.journals()))
    }

    /// Makes all files of a node durable.
    pub fn write_back(&mut self, node: usize) {
        self.nodes[node].disk.journals().for_each(|journal| self.stores[node].tree.write_back(journal));
    }
}
