//! Lets faults take the free space of a node's file systems, and counts the refusals that they cause.

use super::Linux;
use super::fs::{InodeId, Tree};
use super::table::cases;
use firedrill_simulator::world::FaultId;
use std::io;

/// A fault that has taken all but `free` bytes of the file system that holds `path`, or of each one on the node's disk.
#[derive(Clone)]
pub(super) struct Fill {
    pub(super) fault: FaultId,
    path: Option<String>,
    free: u64,
}

impl Linux {
    pub fn fill_disk(&mut self, fault: FaultId, node: usize, path: Option<&str>, free: u64) {
        let fill = Fill { fault, path: path.map(str::to_owned), free };
        if let Some(path) = path
            && self.filled_by(node, &fill).is_empty()
        {
            let path = path.escape_debug();
            let name = &self.nodes[node].name;
            return self.report_problem(format!(
                "the fault `disk` cannot fill {path}, which does not exist on {name}. Set `path` to a file or folder that it has"
            ));
        }
        // The free space must be up to date before it is taken. The next access to a file or a process reports a failure.
        self.release_unmapped_files(node);
        for journal in self.nodes[node].disk.journals() {
            let _ = self.stores[node].tree.note_all_stores(journal, &|_| true);
        }
        self.nodes[node].disk.fills.push(fill);
        self.apply_fills(node);
        if self.watches_files(node) {
            self.meet(cases::MAPPING_ON_FULL_DISK);
        }
    }

    /// Fills the file systems of a node. Call it when the node gets new ones, because a fault outlasts a container.
    pub(super) fn apply_fills(&mut self, node: usize) {
        for fill in self.nodes[node].disk.fills.clone() {
            for inode in self.filled_by(node, &fill) {
                if let Some(it) = self.stores[node].tree.space(inode) {
                    it.fill(fill.fault, fill.free);
                }
            }
        }
    }

    /// An inode of each file system that a fault fills.
    fn filled_by(&mut self, node: usize, fill: &Fill) -> Vec<InodeId> {
        let tree = &mut self.stores[node].tree;
        let mounts = &self.nodes[node].mounts;
        if let Some(path) = &fill.path {
            return Vec::from_iter(mounts.walk(tree, path, false).ok().and_then(|(_, inode)| inode));
        }
        // A volume that another machine uses is not on this node's disk.
        let host = self.nodes[node].host;
        let elsewhere = self.nodes.iter().filter(|it| it.host != host && !it.processes.is_empty());
        let shared: Vec<usize> = elsewhere.flat_map(|it| &it.disk.shared).copied().collect();
        let is_on_disk = |root: &InodeId| {
            tree.get(*root).is_some_and(|it| !it.is_volatile && !shared.contains(&it.journal))
        };
        mounts.others.iter().map(|(_, it)| it.root).chain([mounts.top.root]).filter(is_on_disk).collect()
    }

    pub(super) fn end_fill(&mut self, fault: FaultId, node: usize) {
        if self.nodes[node].disk.fills.extract_if(.., |fill| fill.fault == fault).count() > 0 {
            self.stores[node].tree.end_fill(fault);
        }
    }

    /// Whether the file system of an inode has the space that `fits` asks for. If not, the caller must refuse a block.
    pub(super) fn finds_space(
        &mut self,
        node: usize,
        inode: InodeId,
        fits: &dyn Fn(&mut Tree) -> bool,
    ) -> io::Result<bool> {
        if fits(&mut self.stores[node].tree) {
            return Ok(true);
        }
        self.release_unmapped_files(node);
        let tree = &mut self.stores[node].tree;
        if fits(tree) {
            return Ok(true);
        }
        let faults = tree.space(inode).map(|space| space.filled_by()).unwrap_or_default();
        faults.into_iter().for_each(|fault| self.count_effect(fault));
        if self.watches_files(node) {
            self.meet(cases::MAPPING_ON_FULL_DISK);
        }
        Ok(false)
    }

    /// `munmap` releases no file, so a removed file keeps its blocks until the supervisor has looked for its mappings.
    pub(super) fn release_unmapped_files(&mut self, node: usize) {
        for process in self.nodes[node].processes.values().copied().collect::<Vec<_>>() {
            let tree = &self.stores[node].tree;
            let mut mapped = self.processes[process].shared_mappings.iter().map(|it| it.inode);
            // Shared memory has no name either, but it is its own file system.
            if mapped.any(|id| tree.inode(id).links == 0 && tree.inode(id).file_system != id) {
                self.forget_unmapped(process);
            }
        }
    }
}
