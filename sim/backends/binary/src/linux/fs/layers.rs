//! Creates and discards the file systems of containers. The entries of an image or of a bind mount become inodes at their first use.

use super::image::CREATED;
use super::tree::Lower;
use super::{Body, Content, InodeId, Space, Tree};
use crate::linux::credentials::Owner;
use firedrill_containers::images::{Entry, Kind};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

impl Tree {
    /// Makes an inode without a name the root of a new file system, which is in memory unless it has a journal.
    pub fn make_root(&mut self, id: InodeId, journal: Option<usize>) -> InodeId {
        let inode = self.inode_mut(id);
        inode.file_system = id;
        inode.links = 1;
        inode.journal = journal.unwrap_or(0);
        inode.is_volatile = journal.is_none();
        if let Some(directory) = self.directory_mut(id) {
            directory.parent = id;
        }
        self.spaces.insert((id, journal.is_none()), Space::default());
        id
    }

    pub fn new_root(
        &mut self,
        body: Body,
        permissions: u32,
        owner: Owner,
        journal: Option<usize>,
    ) -> InodeId {
        let id = self.create(body, permissions, CREATED);
        self.inode_mut(id).owner = owner;
        self.make_root(id, journal)
    }

    /// A new file system that begins as a copy of a path of the host. Docker creates a missing path as a folder of root.
    pub fn copy_of_host(&mut self, path: &Path, project_owner: Option<u32>, journal: usize) -> InodeId {
        match self.import_bound(path, project_owner) {
            Some(id) => self.make_root(id, Some(journal)),
            // The host's sockets, pipes and devices stay out of reach, like a socket without a listener.
            None if path.exists() => self.new_root(Body::Socket, 0o666, Owner::ROOT, Some(journal)),
            None => self.new_root(Body::empty_directory(), 0o755, Owner::ROOT, Some(journal)),
        }
    }

    /// A run must not depend on who has checked out the user's files, or when. But some images ask for a `chown` of their folders.
    pub(super) fn import_bound(&mut self, path: &Path, project_owner: Option<u32>) -> Option<InodeId> {
        let real = path.symlink_metadata().ok()?;
        let id = self.import(path)?;
        self.bound.insert(path.to_owned());
        let is_chosen = project_owner.is_some_and(|usual| ![0, usual].contains(&real.uid()));
        let owner = if is_chosen { Owner { user: real.uid(), group: real.gid() } } else { Owner::USER };
        let inode = self.inode_mut(id);
        inode.owner = owner;
        inode.modified = CREATED;
        inode.is_host = false;
        self.directory_mut(id)
            .into_iter()
            .for_each(|it| it.lower = Some(Lower::Bound(path.to_owned(), project_owner)));
        Some(id)
    }

    /// A new inode for an entry of an image.
    pub fn import_entry(&mut self, entry: &Entry) -> InodeId {
        let body = match &entry.kind {
            Kind::File { content, size } => {
                Body::File(Content::of_host_file(content.clone(), *size, self.next_path()))
            }
            Kind::Directory(entries) => Body::directory_over(Some(Lower::Image(entries.clone()))),
            Kind::Symlink(target) => Body::Symlink(target.clone()),
            Kind::Fifo => Body::Fifo,
            Kind::Text(text) => self.file_with(text.as_bytes()),
            Kind::Installed(path) => match self.import(path) {
                Some(id) => return id,
                None => Body::empty_directory(),
            },
        };
        let id = self.create(body, entry.mode & 0o7777, entry.modified.saturating_mul(1_000_000_000));
        let inode = self.inode_mut(id);
        inode.owner = Owner { user: entry.user, group: entry.group };
        inode.is_host = true;
        id
    }

    /// As [`Tree::import_entry`], but the hard links of a file get one inode in the file system of `directory`.
    pub(super) fn import_link(&mut self, directory: InodeId, entry: &Entry) -> InodeId {
        let Kind::File { content, .. } = &entry.kind else { return self.import_entry(entry) };
        let file_system = self.inode(directory).file_system;
        let is_here = |id: &InodeId| self.inodes.get(id).is_some_and(|it| it.file_system == file_system);
        let known =
            self.image_files.get(content.as_os_str()).and_then(|all| all.iter().copied().find(is_here));
        known.unwrap_or_else(|| {
            let id = self.import_entry(entry);
            self.image_files.entry(content.into()).or_default().push(id);
            id
        })
    }

    /// Whether a real file belongs to an image, whose digest stands for it.
    pub fn is_of_image(&self, real: &Path) -> bool {
        self.image_files.contains_key(real.as_os_str())
    }

    /// Gives an empty volume the entries, the owner and the permissions that a folder has in its image.
    pub fn fill_volume(&mut self, volume: InodeId, folder: InodeId) {
        let Some(lower) = self.directory(folder).map(|it| it.lower.clone()) else { return };
        if self.list(volume).is_empty() {
            let owner = self.inode(folder).owner;
            let permissions = self.inode(folder).permissions;
            let root = self.inode_mut(volume);
            root.body = Body::directory_over(lower);
            root.owner = owner;
            root.permissions = permissions;
            if let Some(directory) = self.directory_mut(volume) {
                directory.parent = volume;
            }
        }
    }

    /// Removes all entries of a volume, durably. Other containers may keep their mounts and open files.
    pub fn empty_volume(&mut self, volume: InodeId) {
        self.write_back(self.inode(volume).journal);
        self.inode_mut(volume).body = Body::empty_directory();
        if let Some(directory) = self.directory_mut(volume) {
            directory.parent = volume;
        }
    }

    /// Takes back all changes below a folder, durably.
    pub fn reset_folder(&mut self, folder: InodeId) {
        self.write_back(self.inode(folder).journal);
        self.directory_mut(folder).into_iter().for_each(|it| it.entries.clear());
    }

    /// Frees a file system that is no longer mounted, unless one of its files was passed to a process that still runs.
    pub fn discard(&mut self, root: InodeId) {
        let inodes = || self.inodes.iter().filter(|(_, inode)| inode.file_system == root);
        if inodes().all(|(_, inode)| inode.users == 0) {
            for id in inodes().map(|(id, _)| *id).collect::<Vec<_>>() {
                self.remove(id);
            }
            self.spaces.retain(|(of, _), _| *of != root);
        }
    }
}
