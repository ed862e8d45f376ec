//! Decides what a process of a container may do with a file. A plain node has one user, so these checks let it pass.

use super::credentials::{Credentials, permit};
use super::fs::{Body, InodeId, Target};
use super::{Linux, ProcessId};
use linux_raw_sys::general::{CAP_FSETID, S_ISGID, S_ISUID, S_ISVTX, S_IXGRP, W_OK, X_OK};
use rustix::io::{Errno, Result};

/// The permissions that a file keeps when it gets another owner or other content.
pub fn without_set_id(permissions: u32) -> u32 {
    permissions & !(S_ISUID | if permissions & S_IXGRP == 0 { 0 } else { S_ISGID })
}

impl Linux {
    /// The credentials of a process, if it is in a container.
    pub(super) fn confined(&self, id: ProcessId) -> Option<&Credentials> {
        let process = &self.processes[id];
        self.is_container(process.node).then_some(&process.credentials)
    }

    pub(super) fn check_mount(&self, node: usize, inode: InodeId) -> Result<()> {
        let mounted = self.nodes[node].mounts.of(&self.stores[node].tree, inode);
        if mounted.is_some_and(|it| it.is_read_only) { Err(Errno::ROFS) } else { Ok(()) }
    }

    /// Fails unless a process has the `wanted` permissions, among `R_OK`, `W_OK` and `X_OK`.
    pub(super) fn check_access(&self, process: ProcessId, id: InodeId, wanted: u32) -> Result<()> {
        let node = self.processes[process].node;
        let tree = &self.stores[node].tree;
        let Some(credentials) = self.confined(process) else {
            return if wanted & W_OK != 0 && tree.inode(id).is_read_only() {
                Err(Errno::ACCESS)
            } else {
                Ok(())
            };
        };
        let inode = tree.inode(id);
        if wanted & W_OK != 0 && !matches!(inode.body, Body::Device(_) | Body::Socket | Body::Fifo) {
            self.check_mount(node, id)?;
        }
        credentials.check(inode.owner, inode.body.file_type() | inode.permissions, wanted)
    }

    /// As [`Linux::check_access`], also for a file without an inode.
    pub(super) fn check_target(&self, process: ProcessId, target: &Target, wanted: u32) -> Result<()> {
        match (target, self.confined(process)) {
            (Target::Inode(id), _) => self.check_access(process, *id, wanted),
            (Target::Open(file, mode), Some(own)) => {
                self.files.get(*file).map_or(Ok(()), |it| own.check(it.owner, *mode, wanted))
            }
            (Target::Proc(path), Some(_)) if wanted & W_OK != 0 && path.starts_with("/sys/") => {
                self.check_setting(process, path)
            }
            _ => Ok(()),
        }
    }

    /// Fails unless a process may change an entry of a folder, which now stands for `present`.
    pub(super) fn check_entry(
        &self,
        process: ProcessId,
        directory: InodeId,
        present: Option<InodeId>,
    ) -> Result<()> {
        if self.processes[process].restrictions.is_some() {
            self.check_restrictions(process, &self.path_for(process, directory, None), W_OK)?;
        }
        self.check_access(process, directory, W_OK | X_OK)?;
        let Some(credentials) = self.confined(process) else { return Ok(()) };
        let Some(present) = present else { return Ok(()) };
        let tree = &self.stores[self.processes[process].node].tree;
        let folder = tree.inode(directory);
        let file = tree.inode(present);
        permit(
            folder.permissions & S_ISVTX == 0
                || credentials.owns(folder.owner)
                || credentials.owns(file.owner),
        )?;
        // Only a mount shows the root of a file system under a name.
        if file.file_system == present { Err(Errno::BUSY) } else { Ok(()) }
    }

    /// Gives a new inode its owner. A folder with the set-group-ID bit passes its group on, and to folders also that bit.
    pub(super) fn assign_owner(&mut self, process: ProcessId, directory: InodeId, id: InodeId) {
        let Some(owner) = self.confined(process).map(Credentials::owner) else { return };
        let tree = self.tree_of(process);
        let group = tree.inode(directory).owner.group;
        let inherited = tree.inode(directory).permissions & S_ISGID;
        let inode = tree.inode_mut(id);
        inode.owner = owner;
        if inherited != 0 {
            inode.owner.group = group;
        }
        if matches!(inode.body, Body::Directory(_)) {
            inode.permissions = inode.permissions & !(S_ISUID | S_ISGID) | inherited;
        }
    }

    /// A process has changed the content of a file.
    pub(super) fn clear_set_id(&mut self, process: ProcessId, id: InodeId) {
        if self.confined(process).is_some_and(|credentials| !credentials.has(CAP_FSETID)) {
            let inode = self.tree_of(process).inode_mut(id);
            inode.permissions = without_set_id(inode.permissions);
        }
    }

    /// The credentials with which a process would run a program.
    pub(super) fn credentials_for(&self, id: ProcessId, program: InodeId) -> Credentials {
        let process = &self.processes[id];
        let file = self.stores[process.node].tree.inode(program);
        // Docker mounts the file systems in memory with `nosuid`.
        let honours_bits = self.is_container(process.node) && !file.is_volatile;
        process.credentials.after_exec(file.owner, if honours_bits { file.permissions } else { 0 })
    }
}
