//! Path resolution, as in `path_resolution(7)`. It never leaves the node's tree, whatever links a path contains.

use super::proc::ProcEntry;
use super::{Body, InodeId, Tree};
use crate::linux::files::Kind;
use crate::linux::{FileId, Linux, ProcessId};
use linux_raw_sys::general::*;
use rustix::io::{Errno, Result};

pub(super) const LINKS_MAX: usize = 40;
const NAME_MAX: usize = 255;

/// What a path stands for.
#[derive(Clone, PartialEq)]
pub enum Target {
    Inode(InodeId),
    /// The path of an entry below `/proc`, without that prefix.
    Proc(String),
    /// An open file without a name, reached through `/proc/self/fd`, and its `st_mode`. A handle of `O_PATH` may outlive the file.
    Open(FileId, u32),
}

/// Whether a symbolic link at the end of a path is followed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Follow {
    Yes,
    /// Only a slash at the end of the path makes the call follow it.
    No,
    /// The call creates, removes or renames the last name itself, and judges a slash behind it by its own rules.
    Never,
    /// As `Yes` for a call that may create a regular file, whose name must not end with a slash.
    ToCreate,
}

pub struct Resolved {
    /// The directory and the name of the last component, unless it is `.` or `..` or lies in `/proc`.
    pub place: Option<(InodeId, Vec<u8>)>,
    /// `None` if only the last component does not exist.
    pub target: Option<Target>,
}

/// The flags of `openat2` that restrict where a path may lead.
#[derive(Clone, Copy, Default)]
pub struct Restrictions(pub u32);

impl Restrictions {
    const SCOPED: u32 = RESOLVE_BENEATH | RESOLVE_IN_ROOT;

    fn forbid(self, flags: u32, errno: Errno) -> Result<()> {
        if self.0 & flags == 0 { Ok(()) } else { Err(errno) }
    }

    /// Decides whether a link may be followed. Those in the folder of a process in `/proc` are magic links.
    fn check_link(self, link: &Target) -> Result<()> {
        self.forbid(RESOLVE_NO_SYMLINKS, Errno::LOOP)?;
        if matches!(link, Target::Proc(path) if path.matches('/').count() > 1) {
            self.forbid(RESOLVE_NO_MAGICLINKS, Errno::LOOP)?;
            self.forbid(Restrictions::SCOPED, Errno::XDEV)?;
        }
        Ok(())
    }
}

/// The components of a path, last one first.
pub(super) fn components(path: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    path.rsplit(|byte| *byte == b'/').filter(|name| !name.is_empty()).map(<[u8]>::to_vec)
}

impl Linux {
    /// Resolves a path for a process. A relative path starts at `start`.
    pub fn resolve(
        &mut self,
        process: ProcessId,
        start: Target,
        path: &[u8],
        follow: Follow,
    ) -> Result<Resolved> {
        self.resolve_within(process, start, path, follow, Restrictions::default())
    }

    pub fn resolve_within(
        &mut self,
        process: ProcessId,
        start: Target,
        path: &[u8],
        follow: Follow,
        limits: Restrictions,
    ) -> Result<Resolved> {
        if path.is_empty() {
            return Err(Errno::NOENT);
        }
        // `openat2` can confine the walk to the directory in which it starts.
        let is_scoped = limits.0 & Restrictions::SCOPED != 0;
        let root = if is_scoped { start.clone() } else { Target::Inode(self.processes[process].root) };
        let to_root = || limits.forbid(RESOLVE_BENEATH, Errno::XDEV).map(|()| root.clone());
        let mut wants_directory = path.ends_with(b"/") && follow != Follow::Never;
        let start = if path.starts_with(b"/") { to_root()? } else { start };
        let mut found = Resolved { place: None, target: Some(start) };
        // This is a stack of the names that remain, onto which a symbolic link pushes those of its target.
        let mut rest: Vec<Vec<u8>> = components(path).collect();
        let mut links = 0;
        while let Some(name) = rest.pop() {
            let directory = found.target.ok_or(Errno::NOENT)?;
            let leaves_scope = is_scoped && name == b".." && directory == root;
            found = self.step(process, &directory, name)?;
            if leaves_scope {
                found.target = Some(to_root()?);
            }
            let is_last = rest.is_empty();
            if is_last && wants_directory && follow == Follow::ToCreate && found.place.is_some() {
                return Err(Errno::ISDIR);
            }
            // Only the last name of a path can mean a link itself.
            let follows = !is_last || wants_directory || matches!(follow, Follow::Yes | Follow::ToCreate);
            if !follows {
                continue;
            }
            let Some(target) = &found.target else { continue };
            self.check_inspection(process, target)?;
            if let Some(foreign) = self.follow_foreign_link(process, target)? {
                limits.check_link(target)?;
                found.target = Some(foreign);
            } else if let Target::Proc(path) = target
                && let Some(ProcEntry::Descriptor(file)) = self.proc_entry(process, path)
            {
                // A link in `/proc/PID/fd` leads to the open file, even if that has no path any more.
                limits.check_link(target)?;
                found.target = Some(self.target_of(file));
            } else if let Some(link) = self.link_of(process, target) {
                limits.check_link(target)?;
                links += 1;
                if links > LINKS_MAX {
                    return Err(Errno::LOOP);
                }
                wants_directory |= is_last && link.ends_with(b"/");
                rest.extend(components(&link));
                let start = if link.starts_with(b"/") { to_root()? } else { directory };
                found = Resolved { place: None, target: Some(start) };
            }
        }
        match &found.target {
            Some(target) if wants_directory && !self.is_directory(process, target) => Err(Errno::NOTDIR),
            _ => Ok(found),
        }
    }

    fn step(&mut self, process: ProcessId, directory: &Target, name: Vec<u8>) -> Result<Resolved> {
        if name.len() > NAME_MAX {
            return Err(Errno::NAMETOOLONG);
        }
        if !self.is_directory(process, directory) {
            return Err(Errno::NOTDIR);
        }
        let unnamed = |target| Ok(Resolved { place: None, target: Some(target) });
        let node = self.processes[process].node;
        let root = self.processes[process].root;
        if let Target::Inode(id) = directory {
            self.check_access(process, *id, X_OK)?;
        }
        let mounts = &self.nodes[node].mounts;
        let tree = &mut self.stores[node].tree;
        match (directory, &name[..]) {
            (_, b".") => unnamed(directory.clone()),
            (Target::Inode(id), b"..") if *id == root => unnamed(directory.clone()),
            (Target::Inode(id), b"..") => {
                unnamed(Target::Inode(mounts.parent_of(tree, *id).ok_or(Errno::NOENT)?))
            }
            (Target::Proc(path), b"..") if path.is_empty() => unnamed(Target::Inode(root)),
            (Target::Proc(path), b"..") => {
                unnamed(Target::Proc(path.rsplit_once('/').unwrap_or_default().0.to_owned()))
            }
            (Target::Inode(id), _) => {
                let is_proc = |inode: InodeId, tree: &Tree| matches!(tree.inode(inode).body, Body::Proc);
                let found = mounts.look_up(tree, *id, &name);
                let target = found.map(|inode| {
                    if is_proc(inode, tree) { Target::Proc(String::new()) } else { Target::Inode(inode) }
                });
                Ok(Resolved { place: Some((*id, name)), target })
            }
            (Target::Proc(path), _) => {
                let path = format!("{path}/{}", String::from_utf8_lossy(&name));
                self.proc_entry(process, &path).ok_or(Errno::NOENT)?;
                unnamed(Target::Proc(path))
            }
            (Target::Open(..), _) => Err(Errno::NOTDIR),
        }
    }

    /// The path by which a process reaches a folder, or a name in it.
    pub fn path_for(&self, process: ProcessId, directory: InodeId, name: Option<&[u8]>) -> Vec<u8> {
        let process = &self.processes[process];
        self.nodes[process.node].mounts.path(&self.stores[process.node].tree, process.root, directory, name)
    }

    pub fn is_directory(&mut self, process: ProcessId, target: &Target) -> bool {
        match target {
            Target::Inode(id) => self.tree_of(process).directory(*id).is_some(),
            Target::Proc(path) => matches!(self.proc_entry(process, path), Some(ProcEntry::Directory)),
            Target::Open(..) => false,
        }
    }

    /// Where a symbolic link points.
    pub fn link_of(&mut self, process: ProcessId, target: &Target) -> Option<Vec<u8>> {
        match target {
            Target::Inode(id) => match &self.tree_of(process).inode(*id).body {
                Body::Symlink(link) => Some(link.clone()),
                _ => None,
            },
            Target::Proc(path) => match self.proc_entry(process, path)? {
                ProcEntry::Link(link) => Some(link),
                ProcEntry::Descriptor(file) => Some(self.files[file].name(file)),
                ProcEntry::Directory | ProcEntry::File => None,
            },
            Target::Open(..) => None,
        }
    }

    /// The inode of a named pipe that a container has opened. `cp` checks that `stat` and `fstat` agree on it.
    fn named_pipe(&self, id: FileId) -> Option<InodeId> {
        let file = &self.files[id];
        let store = &self.stores[self.files[id].node];
        let pipe = self.sandbox(file.node).and(file.ends()).and_then(|ends| ends.input.or(ends.output))?;
        let (inode, _) = store.fifos.iter().find(|(_, it)| **it == pipe)?;
        store.tree.inodes.contains_key(inode).then_some(*inode)
    }

    /// What an open file was opened from.
    pub fn target_of(&self, file: FileId) -> Target {
        match &self.files[file].kind {
            Kind::Regular { inode, .. } => Target::Inode(*inode),
            Kind::Directory { target, .. }
            | Kind::Path(target)
            | Kind::Text { target, .. }
            | Kind::Device(_, target) => target.clone(),
            Kind::Pipe(_) | Kind::Output { .. } => self
                .named_pipe(file)
                .map_or(Target::Open(file, S_IFIFO | self.files[file].permissions), Target::Inode),
            _ if self.files[file].is_socket() => Target::Open(file, S_IFSOCK | 0o777),
            _ => Target::Open(file, 0o600),
        }
    }
}
