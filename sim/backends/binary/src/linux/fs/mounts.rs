//! Joins the file systems of a tree into the one hierarchy that a node sees. A plain node has only its root.

use super::resolve::{LINKS_MAX, components};
use super::{Body, InodeId, Tree};
use linux_raw_sys::general::{
    CGROUP2_SUPER_MAGIC, EXT4_SUPER_MAGIC, OVERLAYFS_SUPER_MAGIC, PROC_SUPER_MAGIC, SYSFS_MAGIC, TMPFS_MAGIC,
};
use rustix::io::{Errno, Result};

/// The type of a file system, as `/proc/mounts` and `statfs` show it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Format {
    pub name: &'static str,
    pub source: &'static str,
    pub magic: u32,
}

impl Format {
    pub const EXT4: Format = Format { name: "ext4", source: "/dev/vdb", magic: EXT4_SUPER_MAGIC };
    pub const OVERLAY: Format = Format { name: "overlay", source: "overlay", magic: OVERLAYFS_SUPER_MAGIC };
    pub const TMPFS: Format = Format { name: "tmpfs", source: "tmpfs", magic: TMPFS_MAGIC };
    pub const PROC: Format = Format { name: "proc", source: "proc", magic: PROC_SUPER_MAGIC };
    pub const SYSFS: Format = Format { name: "sysfs", source: "sysfs", magic: SYSFS_MAGIC };
    pub const CGROUP: Format = Format { name: "cgroup2", source: "cgroup", magic: CGROUP2_SUPER_MAGIC };
}

#[derive(Clone, Copy)]
pub struct Mounted {
    pub root: InodeId,
    pub format: Format,
    pub is_read_only: bool,
}

/// A folder, and a name in it.
type Place = (InodeId, Vec<u8>);

#[derive(Clone)]
pub struct Mounts {
    pub top: Mounted,
    /// A later mount hides an earlier one at the same place.
    pub others: Vec<(Place, Mounted)>,
}

impl Mounted {
    /// Its `st_dev`.
    pub fn device(self) -> u64 {
        let minor = self.minor();
        if self.format == Format::EXT4 { super::sys::DISK_DEVICE } else { minor >> 8 << 20 | minor & 0xff }
    }

    fn minor(self) -> u64 {
        super::sys::PROC_DEVICE + if self.format == Format::PROC { 0 } else { 10 + self.root.0 }
    }
}

impl Mounts {
    pub fn alone(root: InodeId) -> Mounts {
        Mounts { top: Mounted { root, format: Format::EXT4, is_read_only: false }, others: Vec::new() }
    }

    /// The root of the file system that is mounted on a name.
    fn at(&self, directory: InodeId, name: &[u8]) -> Option<InodeId> {
        self.others.iter().rfind(|(place, _)| place.0 == directory && place.1 == name).map(|(_, it)| it.root)
    }

    /// The mount that shows an inode. An inode does not know the path that has led to it, so a writable mount is preferred.
    pub fn of(&self, tree: &Tree, inode: InodeId) -> Option<Mounted> {
        let root = tree.inode(inode).file_system;
        let all = self.others.iter().map(|(_, it)| *it).chain([self.top]);
        let least_strict = |shows: &dyn Fn(InodeId) -> bool| {
            all.clone().filter(|it| shows(it.root)).min_by_key(|it| it.is_read_only)
        };
        // A pod may mount only a part of a volume.
        least_strict(&|top| top == root).or_else(|| least_strict(&|top| tree.inode(top).file_system == root))
    }

    pub fn look_up(&self, tree: &mut Tree, directory: InodeId, name: &[u8]) -> Option<InodeId> {
        self.at(directory, name).or_else(|| tree.look_up(directory, name))
    }

    /// The parent of a folder and its name there, unless the folder is the top.
    fn place_of<'a>(&'a self, tree: &'a Tree, id: InodeId) -> Option<(InodeId, &'a [u8])> {
        match self.others.iter().find(|(_, it)| it.root == id) {
            Some(((parent, name), _)) => Some((*parent, name)),
            None => tree.place_of(id),
        }
    }

    /// Where `..` leads. The parent of a removed directory may have been removed too.
    pub fn parent_of(&self, tree: &Tree, id: InodeId) -> Option<InodeId> {
        let parent = tree.directory(id)?.real_parent.or(self.place_of(tree, id).map(|it| it.0)).unwrap_or(id);
        tree.directory(parent).map(|_| parent)
    }

    /// The path of a folder, or of a name in it, for a process with this root.
    pub fn path(&self, tree: &Tree, root: InodeId, mut id: InodeId, name: Option<&[u8]>) -> Vec<u8> {
        let mut names = Vec::from_iter(name);
        while let Some((parent, name)) = self.place_of(tree, id)
            && id != root
        {
            names.push(name);
            id = parent;
        }
        names.reverse();
        [&b"/"[..], &names.join(&b'/')].concat()
    }

    /// Follows a path and its symbolic links for the supervisor, which needs no permission. A missing name becomes a folder if
    /// `creates`, except the last one.
    pub fn walk(&self, tree: &mut Tree, path: &str, creates: bool) -> Result<(Place, Option<InodeId>)> {
        let mut rest: Vec<Vec<u8>> = components(path.as_bytes()).collect();
        let mut directory = self.top.root;
        let mut links = 0;
        while let Some(name) = rest.pop() {
            tree.directory(directory).ok_or(Errno::NOTDIR)?;
            let found = match &name[..] {
                b"." => Some(directory),
                b".." => Some(self.parent_of(tree, directory).ok_or(Errno::NOENT)?),
                _ => self.look_up(tree, directory, &name),
            };
            directory = match found.map(|id| (id, &tree.inode(id).body)) {
                Some((_, Body::Symlink(_))) if links == LINKS_MAX => return Err(Errno::LOOP),
                Some((_, Body::Symlink(link))) => {
                    links += 1;
                    rest.extend(components(link));
                    if link.starts_with(b"/") { self.top.root } else { directory }
                }
                _ if rest.is_empty() && name != b"." && name != b".." => {
                    return Ok(((directory, name), found));
                }
                Some((id, _)) => id,
                None if creates => tree.add(directory, &name, Body::empty_directory(), 0o755),
                None => return Err(Errno::NOENT),
            };
        }
        let (parent, name) = self.place_of(tree, directory).unwrap_or((directory, b""));
        Ok(((parent, name.to_vec()), Some(directory)))
    }

    /// Mounts a file system, and creates its mount point if that is missing.
    pub fn mount(&mut self, tree: &mut Tree, path: &str, mounted: Mounted) -> Result<()> {
        let ((directory, name), covered) = self.walk(tree, path, true)?;
        let is_folder = |id| matches!(tree.inode(id).body, Body::Directory(_) | Body::Proc);
        match (covered.map(is_folder), is_folder(mounted.root)) {
            _ if name.is_empty() => return Err(Errno::INVAL),
            (None, true) => _ = tree.add(directory, &name, Body::empty_directory(), 0o755),
            (None, false) => _ = tree.add(directory, &name, tree.file_with(&[]), 0o755),
            (Some(covered), new) if covered != new => return Err(Errno::NOTDIR),
            _ => {}
        }
        self.others.push(((directory, name), mounted));
        Ok(())
    }

    /// The text of `/proc/self/mountinfo` if `is_detailed`, or else of `/proc/mounts`.
    pub fn table(&self, tree: &Tree, is_detailed: bool) -> String {
        let others = self.others.iter().map(|((folder, name), it)| (*folder, Some(&name[..]), *it));
        let all: Vec<_> = [(self.top.root, None, self.top)].into_iter().chain(others).collect();
        let line = |(at, (folder, name, it)): (usize, &(InodeId, Option<&[u8]>, Mounted))| {
            let path = self.path(tree, self.top.root, *folder, *name);
            let path = String::from_utf8_lossy(&path).replace('\\', "\\134").replace(' ', "\\040");
            let Format { name, source, .. } = it.format;
            let access = if it.is_read_only { "ro" } else { "rw" };
            if !is_detailed {
                return format!("{source} {path} {name} {access},relatime 0 0\n");
            }
            let parent =
                all[..at].iter().position(|it| tree.contains(it.2.root, *folder)).map_or(1, |it| it + 2);
            let device =
                if it.format == Format::EXT4 { "254:16".to_owned() } else { format!("0:{}", it.minor()) };
            format!("{} {parent} {device} / {path} {access},relatime - {name} {source} rw\n", at + 2)
        };
        all.iter().enumerate().map(line).collect()
    }
}
