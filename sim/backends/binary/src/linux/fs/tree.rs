//! Stores the inodes and directory entries of file systems. `durability` has the calls that change them in
//! ways that a power loss can take back.

use super::durability::Journal;
use super::space::{Space, SpaceId};
use super::{Content, Stretches};
use crate::linux::credentials::Owner;
use firedrill_simulator::shared::disk::{DiskMode, PageSet};
use linux_raw_sys::general::{F_SEAL_SEAL, S_IFCHR, S_IFDIR, S_IFIFO, S_IFLNK, S_IFREG, S_IFSOCK};
use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::io;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// An inode's number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct InodeId(pub u64);

#[derive(Clone)]
pub struct Inode {
    pub body: Body,
    pub permissions: u32,
    pub owner: Owner,
    /// The root of its file system. A plain node has only one.
    pub file_system: InodeId,
    /// The index of the journal that records its changes, unless it is in memory.
    pub journal: usize,
    /// Nanoseconds since 1970.
    pub modified: i64,
    /// It comes from an image, or from the host's installations.
    pub is_host: bool,
    /// It is in memory and not on the disk, as the files of `/dev/shm` and `/run` are.
    pub is_volatile: bool,
    pub links: u32,
    /// The `F_SEAL_...` bits, which only a file of `memfd_create` can change.
    pub seals: u32,
    /// Open files, working directories and journal entries that need it.
    pub(super) users: u32,
    /// The journal entries among its users.
    pub(super) in_journal: u32,
    /// Its blocks, and whether its file system counts them as used. `space` keeps both up to date.
    pub(super) blocks: u64,
    pub(super) takes_space: bool,
}

#[derive(Clone)]
pub enum Body {
    File(Content),
    Directory(Directory),
    Symlink(Vec<u8>),
    Device(Device),
    Socket,
    Fifo,
    /// The mount point of `/proc`.
    Proc,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Device {
    Null,
    Zero,
    Full,
    Random,
    /// There is no terminal, so this one cannot be opened.
    Terminal,
    Watchdog,
}

/// The entries that show through a directory until they are hidden.
#[derive(Clone)]
pub(super) enum Lower {
    Host(PathBuf),
    /// A folder of the host in a bind mount, and the user who owns the project.
    Bound(PathBuf, Option<u32>),
    Image(Arc<BTreeMap<Vec<u8>, firedrill_containers::images::Entry>>),
}

#[derive(Clone)]
pub struct Directory {
    /// `None` hides the lower entry of that name, or remembers that there is none.
    pub(super) entries: BTreeMap<Vec<u8>, Option<InodeId>>,
    pub(super) lower: Option<Lower>,
    /// The root of a file system is its own parent.
    pub parent: InodeId,
    /// Where `..` leads instead, if this is an installation that is shown at a second path.
    pub(super) real_parent: Option<InodeId>,
    name: Vec<u8>,
}

/// A name in a directory, and what it stands for.
pub type Entry = (InodeId, Vec<u8>, Option<InodeId>);

#[derive(Clone)]
pub struct Tree {
    pub(super) inodes: BTreeMap<InodeId, Inode>,
    last_inode: u64,
    /// The inodes up to this one came with the image.
    pub(super) last_of_image: InodeId,
    /// The path, body and permissions of all that the image has in folders in memory.
    pub(super) at_boot: Vec<(PathBuf, Body, u32)>,
    folder: PathBuf,
    /// A plain node uses the first. Each container and each shared volume adds one.
    pub(super) journals: Vec<Journal>,
    /// The inodes that each real file of an image has become.
    pub(super) image_files: BTreeMap<OsString, Vec<InodeId>>,
    /// The real entries of bind mounts that have been looked up or listed.
    pub bound: std::collections::BTreeSet<PathBuf>,
    pub(super) spaces: BTreeMap<SpaceId, Space>,
    /// The pages of the files in memory that have changed.
    pub(super) in_memory: BTreeMap<InodeId, PageSet>,
    /// The library for Antithesis, once a program has asked for it.
    pub library: Option<InodeId>,
}

impl Inode {
    /// Whether it is a regular file that its owner may not write. A node may change its copy of any file of the host.
    pub fn is_read_only(&self) -> bool {
        matches!(self.body, Body::File(_)) && !self.is_host && self.permissions & 0o200 == 0
    }
}

impl Body {
    pub fn empty_directory() -> Body {
        Body::directory_over(None)
    }

    pub(super) fn directory_over(lower: Option<Lower>) -> Body {
        Body::Directory(Directory {
            entries: BTreeMap::new(),
            lower,
            parent: Tree::ROOT,
            real_parent: None,
            name: Vec::new(),
        })
    }

    /// A copy of a body of a new tree or of a snapshot. A regular file is stored at `own_path` once it changes.
    pub(super) fn share(&self, own_path: PathBuf) -> Body {
        match self {
            Body::File(content) => Body::File(content.share(own_path)),
            Body::Directory(directory) => Body::Directory(directory.clone()),
            Body::Symlink(target) => Body::Symlink(target.clone()),
            Body::Device(device) => Body::Device(*device),
            Body::Socket => Body::Socket,
            Body::Fifo => Body::Fifo,
            Body::Proc => Body::Proc,
        }
    }

    /// The `S_IF...` bits of `st_mode`.
    pub fn file_type(&self) -> u32 {
        match self {
            Body::File(_) => S_IFREG,
            Body::Directory(_) | Body::Proc => S_IFDIR,
            Body::Symlink(_) => S_IFLNK,
            Body::Device(_) => S_IFCHR,
            Body::Socket => S_IFSOCK,
            Body::Fifo => S_IFIFO,
        }
    }
}

impl Tree {
    pub const ROOT: InodeId = InodeId(1);

    /// A tree without inodes, which stores its own files in `folder`.
    pub fn empty(folder: PathBuf) -> Tree {
        Tree {
            inodes: BTreeMap::new(),
            last_inode: 0,
            last_of_image: InodeId(0),
            at_boot: Vec::new(),
            folder,
            journals: vec![Journal::default()],
            image_files: BTreeMap::new(),
            bound: Default::default(),
            spaces: [false, true].map(|is_in_memory| ((Tree::ROOT, is_in_memory), Space::default())).into(),
            in_memory: BTreeMap::new(),
            library: None,
        }
    }

    /// A tree that shows all of the host.
    pub(super) fn of_host(folder: PathBuf) -> Tree {
        let mut tree = Tree::empty(folder);
        let root = tree.import(Path::new("/")).expect("the host has a root folder");
        tree.inode_mut(root).links = 1;
        tree
    }

    /// The tree as it is now, with everything synced and in memory.
    pub fn snapshot(&mut self) -> io::Result<Tree> {
        self.write_back(0);
        self.load(&mut Stretches::new())?;
        Ok(self.share(PathBuf::new(), self.journals[0].volume.mode()))
    }

    /// A copy of a new tree or of a snapshot, which stores its own files in `folder`.
    pub fn share(&self, folder: PathBuf, mode: DiskMode) -> Tree {
        let copy = |(id, inode): (&InodeId, &Inode)| {
            let body = inode.body.share(folder.join(id.0.to_string()));
            (*id, Inode { blocks: body.blocks(inode.is_volatile), body, users: 0, in_journal: 0, ..*inode })
        };
        let inodes = self.inodes.iter().map(copy).collect();
        let last_inode = self.last_inode;
        let last_of_image = InodeId(self.last_inode);
        let mut tree =
            Tree { inodes, last_inode, last_of_image, at_boot: self.files_at_boot(), ..Tree::empty(folder) };
        tree.set_mode(0, mode);
        tree
    }

    pub fn inode(&self, id: InodeId) -> &Inode {
        &self.inodes[&id]
    }

    pub fn get(&self, id: InodeId) -> Option<&Inode> {
        self.inodes.get(&id)
    }

    pub fn inode_mut(&mut self, id: InodeId) -> &mut Inode {
        self.inodes.get_mut(&id).expect("an inode stays while it has a name or a user")
    }

    pub fn content(&mut self, id: InodeId) -> Option<&mut Content> {
        if let Body::File(content) = &mut self.inodes.get_mut(&id)?.body { Some(content) } else { None }
    }

    pub fn directory(&self, id: InodeId) -> Option<&Directory> {
        if let Body::Directory(directory) = &self.inodes.get(&id)?.body { Some(directory) } else { None }
    }

    pub(super) fn directory_mut(&mut self, id: InodeId) -> Option<&mut Directory> {
        if let Body::Directory(directory) = &mut self.inodes.get_mut(&id)?.body {
            Some(directory)
        } else {
            None
        }
    }

    /// Lets the next inode have a round number, whatever few inodes there are so far.
    pub fn round_inode_numbers(&mut self) {
        self.last_inode = self.last_inode.next_multiple_of(1_000);
    }

    pub(super) fn next_path(&self) -> PathBuf {
        self.folder.join((self.last_inode + 1).to_string())
    }

    /// A new inode without a name. It takes no free space, as if it had been there from the beginning.
    pub fn create(&mut self, body: Body, permissions: u32, modified: i64) -> InodeId {
        self.last_inode += 1;
        let inode = Inode {
            blocks: if matches!(body, Body::File(_)) { body.blocks(false) } else { 0 },
            takes_space: true,
            body,
            permissions,
            owner: Owner::USER,
            file_system: Tree::ROOT,
            journal: 0,
            modified,
            is_host: false,
            is_volatile: false,
            links: 0,
            seals: F_SEAL_SEAL,
            users: 0,
            in_journal: 0,
        };
        self.inodes.insert(InodeId(self.last_inode), inode);
        InodeId(self.last_inode)
    }

    /// The body of a regular file for the next call of [`Tree::create`].
    pub fn file_with(&self, bytes: &[u8]) -> Body {
        Body::File(Content::of_bytes(bytes, self.next_path()))
    }

    /// A new inode for a file of the host. The host's sockets, pipes and devices do not exist for guests.
    pub(super) fn import(&mut self, path: &Path) -> Option<InodeId> {
        let metadata = std::fs::symlink_metadata(path).map_err(crate::host::in_file(path)).ok()?;
        let body = if metadata.is_dir() {
            Body::directory_over(Some(Lower::Host(path.to_owned())))
        } else if metadata.is_symlink() {
            Body::Symlink(std::fs::read_link(path).ok()?.into_os_string().into_vec())
        } else if metadata.is_file() {
            Body::File(Content::of_host_file(path.to_owned(), metadata.len(), self.next_path()))
        } else {
            return None;
        };
        // Python compares the times of sources with its caches. The times of folders change whenever the host is used.
        let modified = if metadata.is_file() { metadata.mtime().saturating_mul(1_000_000_000) } else { 0 };
        let id = self.create(body, metadata.mode() & 0o777, modified);
        let inode = self.inode_mut(id);
        inode.is_host = true;
        inode.owner = Owner::ROOT;
        Some(id)
    }

    /// Puts a new inode on the file system of a directory.
    pub fn adopt(&mut self, directory: InodeId, id: InodeId) {
        let Inode { file_system, journal, is_volatile, .. } = *self.inode(directory);
        let inode = self.inode_mut(id);
        inode.file_system = file_system;
        inode.journal = journal;
        inode.is_volatile = is_volatile;
    }

    pub fn look_up(&mut self, directory: InodeId, name: &[u8]) -> Option<InodeId> {
        let Directory { entries, lower, .. } = self.directory(directory)?;
        if let Some(known) = entries.get(name) {
            return *known;
        }
        let found = match lower.clone()? {
            Lower::Host(folder) => self.import(&folder.join(OsStr::from_bytes(name))),
            Lower::Bound(folder, project_owner) => {
                self.import_bound(&folder.join(OsStr::from_bytes(name)), project_owner)
            }
            Lower::Image(entries) => entries.get(name).map(|entry| self.import_link(directory, entry)),
        };
        found.into_iter().for_each(|id| self.adopt(directory, id));
        self.set_entry(directory, name, found);
        found
    }

    /// The entries of a directory, sorted by name.
    pub fn list(&mut self, directory: InodeId) -> Vec<(Vec<u8>, InodeId)> {
        let Some(Directory { entries, lower, .. }) = self.directory(directory) else { return Vec::new() };
        let mut names: Vec<Vec<u8>> = match lower {
            Some(Lower::Host(folder) | Lower::Bound(folder, _)) => {
                let of_host = std::fs::read_dir(folder)
                    .map_err(crate::host::in_file(folder))
                    .into_iter()
                    .flatten()
                    .flatten();
                of_host.map(|entry| entry.file_name().into_vec()).collect()
            }
            Some(Lower::Image(entries)) => entries.keys().cloned().collect(),
            None => Vec::new(),
        };
        names.extend(entries.keys().cloned());
        names.sort_unstable();
        names.dedup();
        names
            .into_iter()
            .filter_map(|name| self.look_up(directory, &name).map(|inode| (name, inode)))
            .collect()
    }

    /// A name that an inode has in a directory, among those that have been looked up.
    pub fn name_of(&self, directory: InodeId, inode: InodeId) -> Option<&[u8]> {
        self.directory(directory)?
            .entries
            .iter()
            .find(|(_, it)| **it == Some(inode))
            .map(|(name, _)| &name[..])
    }

    /// The parent of a directory and its name there, unless it is the root of a file system.
    pub(super) fn place_of(&self, id: InodeId) -> Option<(InodeId, &[u8])> {
        let directory = self.directory(id)?;
        if self.inode(id).file_system == id {
            return None;
        }
        Some((directory.parent, &directory.name))
    }

    /// Whether `inner` is the directory `outer` or lies below it.
    pub fn contains(&self, outer: InodeId, inner: InodeId) -> bool {
        let parent = |id: &InodeId| self.place_of(*id).map(|(parent, _)| parent);
        std::iter::successors(Some(inner), parent).any(|ancestor| ancestor == outer)
    }

    /// Sets an entry at once, without the journal, and returns what it was.
    pub(super) fn set_entry(
        &mut self,
        directory: InodeId,
        name: &[u8],
        inode: Option<InodeId>,
    ) -> Option<InodeId> {
        let parent = self.directory_mut(directory)?;
        let before = match inode {
            None if parent.lower.is_none() => parent.entries.remove(name),
            _ => parent.entries.insert(name.to_owned(), inode),
        };
        if let Some(inode) = inode {
            self.inode_mut(inode).links += 1;
            if let Some(child) = self.directory_mut(inode) {
                child.parent = directory;
                child.name = name.to_owned();
            }
        }
        before.flatten().inspect(|before| self.inode_mut(*before).links -= 1)
    }

    pub fn hold(&mut self, id: InodeId) {
        self.inode_mut(id).users += 1;
    }

    pub fn release(&mut self, id: InodeId) {
        self.volume(id).close(id.0);
        let inode = self.inode_mut(id);
        inode.users -= 1;
        if inode.users > 0 {
            if inode.links == 0 {
                self.count_blocks(id);
            }
            return;
        }
        if let Body::File(content) = &mut inode.body {
            content.close();
        }
        if inode.links == 0 {
            self.remove(id);
        }
    }

    pub(super) fn remove(&mut self, id: InodeId) {
        self.set_use(id, 0, false);
        self.in_memory.remove(&id);
        if let Some(Inode { body: Body::File(content), journal, .. }) = self.inodes.remove(&id) {
            content.delete();
            self.journals[journal].volume.delete(id.0);
            self.journals[journal].watched.remove(&id);
        }
    }

    /// The regular files that have real files of their own.
    pub fn own_paths(&self) -> impl Iterator<Item = (&Path, InodeId)> {
        self.inodes.iter().filter_map(|(id, inode)| match &inode.body {
            Body::File(content) if content.is_own() => Some((content.own_path.as_path(), *id)),
            _ => None,
        })
    }

    fn contents(&mut self) -> impl Iterator<Item = (InodeId, &mut Content)> {
        self.inodes.iter_mut().filter_map(|(id, inode)| match &mut inode.body {
            Body::File(content) => Some((*id, content)),
            _ => None,
        })
    }

    /// Moves all real files into memory, so that the tree can be cloned, and returns the bytes that they take.
    pub fn load(&mut self, known: &mut Stretches) -> io::Result<u64> {
        self.contents().map(|(_, content)| content.load(known)).sum()
    }

    /// Lets a clone store its own files in the folder of another run.
    pub fn move_into(&mut self, run_folder: &Path) {
        let folder = run_folder.join(self.folder.file_name().unwrap_or_default());
        self.contents().for_each(|(id, content)| content.own_path = folder.join(id.0.to_string()));
        self.folder = folder;
    }

    /// Deletes the real files of this tree.
    pub fn delete(self) {
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}
