//! Builds the writable layer and the volumes of each container, and mounts them together with Docker's own file systems.

use crate::linux::Linux;
use crate::linux::credentials::Owner;
use crate::linux::fs::{Body, Format, InodeId, Mounted, Mounts, Tree, sys};
use crate::linux::table::cases;
use crate::{Mount, Sandbox, Source};
use firedrill_contract::terms::CompactSort;
use rustix::io::Errno;
use std::io;
use std::path::{Path, PathBuf};

/// Containers that name the same volume or the same path of the host share its files.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum VolumeName {
    Named(String),
    Bound(PathBuf),
}

pub(super) fn volume_name(mount: &Mount) -> Option<VolumeName> {
    match &mount.source {
        Source::Volume { name, .. } => Some(VolumeName::Named(name.clone())),
        Source::Bind(path) => Some(VolumeName::Bound(path.canonicalize().unwrap_or_else(|_| path.clone()))),
        Source::Tmpfs { .. } | Source::File { .. } => None,
    }
}

/// The file systems that Docker gives to every container at each start.
fn usual_mounts(tree: &mut Tree, sandbox: &Sandbox) -> [(&'static str, Mounted); 5] {
    let mut new = |format, permissions, is_read_only| {
        let body = if format == Format::PROC { Body::Proc } else { Body::empty_directory() };
        Mounted { root: tree.new_root(body, permissions, Owner::ROOT, None), format, is_read_only }
    };
    let all @ [_, (_, devices), _, (_, system), (_, cgroup)] = [
        ("/proc", new(Format::PROC, 0o555, false)),
        ("/dev", new(Format::TMPFS, 0o755, false)),
        ("/dev/shm", new(Format::TMPFS, 0o1777, false)),
        ("/sys", new(Format::SYSFS, 0o555, true)),
        ("/sys/fs/cgroup", new(Format::CGROUP, 0o555, true)),
    ];
    tree.fill_devices(devices.root);
    for path in sandbox.watchdogs.iter().filter_map(|path| path.strip_prefix("/dev")) {
        tree.add_watchdog(devices.root, path, sandbox.is_watchdog_writable);
    }
    tree.fill_system(system.root);
    for (name, text) in sys::cgroup_files(sandbox) {
        tree.add(cgroup.root, name.as_bytes(), tree.file_with((text + "\n").as_bytes()), 0o644);
    }
    all
}

fn mount_error(target: &str, errno: Errno) -> io::Error {
    let reason = match errno {
        Errno::NOTDIR => {
            "a folder cannot take the place of a file, nor a file that of a folder. Check the target, and that \
                          the source exists, because a missing source becomes a folder"
        }
        Errno::LOOP => "its symbolic links form a loop. Choose another target",
        _ => "it is the root folder. Choose another target",
    };
    io::Error::other(format!("nothing can be mounted at {}: {reason}", target.escape_debug()))
}

impl Linux {
    /// Creates the file systems of the containers among the nodes from `first` on.
    pub(in crate::linux) fn create_containers(&mut self, first: usize) {
        let mut containers = Vec::new();
        for node in first..self.nodes.len() {
            if self.is_container(node) && !self.join_host(node) {
                self.nodes[node].disk.journal = self.stores[node].tree.new_journal();
                self.create_layer(node);
                containers.push(node);
            }
        }
        // The start of a container reports a mount that fails.
        containers.into_iter().for_each(|node| _ = self.mount_all(node));
    }

    /// Gives a stopped container a new writable layer. The volumes and bind mounts that only it uses begin again too.
    pub fn renew_container(&mut self, node: usize) {
        let tree = &self.stores[node].tree;
        let journal = self.nodes[node].disk.journal;
        self.volumes.retain(|_, root| tree.inode(*root).journal != journal);
        self.renew_layer(node);
    }

    /// Empties the named volumes that a stopped container writes, and that other containers only read. It returns their roots.
    pub(super) fn empty_own_volumes(&mut self, node: usize) -> Vec<InodeId> {
        let written_by = |node: usize| {
            let mounts = self.sandbox(node).into_iter().flat_map(|it| &it.mounts);
            mounts.filter(|it| !it.is_read_only).filter_map(volume_name)
        };
        let of_others = Vec::from_iter((0..self.nodes.len()).filter(|it| *it != node).flat_map(written_by));
        let own =
            written_by(node).filter(|name| matches!(name, VolumeName::Named(_)) && !of_others.contains(name));
        let roots = Vec::from_iter(own.filter_map(|name| self.volumes.get(&name).copied()));
        for root in &roots {
            self.stores[node].tree.empty_volume(*root);
        }
        roots
    }

    /// Replaces a stopped container with one that has the same volumes, as `docker compose up` does after a change of the image.
    pub fn recreate_container(&mut self, node: usize, sandbox: Sandbox) {
        self.container(node).sandbox = sandbox.into();
        self.renew_layer(node);
    }

    fn renew_layer(&mut self, node: usize) {
        self.kill(node, None);
        let journal = self.nodes[node].disk.journal;
        self.stores[node].tree.write_back(journal);
        let lasting = std::mem::take(&mut self.container(node).lasting);
        let tree = &mut self.stores[node].tree;
        let mut private = vec![self.nodes[node].mounts.top.root];
        let is_gone = |root: &InodeId| {
            tree.inode(*root).journal == journal && self.volumes.values().all(|it| it != root)
        };
        private.extend(lasting.into_iter().flatten().filter(is_gone));
        private.into_iter().for_each(|root| tree.discard(root));
        self.create_layer(node);
        // The next start reports a mount that fails.
        let _ = self.mount_all(node);
    }

    /// Replaces a stopped container with another one.
    pub fn replace_container(&mut self, node: usize, sandbox: Sandbox) {
        self.container(node).sandbox = sandbox.into();
        self.nodes[node].disk.shared.clear();
        self.renew_container(node);
    }

    fn create_layer(&mut self, node: usize) {
        self.look_for_project(node);
        let sandbox = self.container(node).sandbox.clone();
        let tree = &mut self.stores[node].tree;
        let root = tree.import_entry(&sandbox.image.root);
        tree.make_root(root, Some(self.nodes[node].disk.journal));
        if sandbox.host.is_none() {
            tree.add_docker_files(root);
        }
        let format = if sandbox.host.is_some() { Format::EXT4 } else { Format::OVERLAY };
        let top = Mounted { root, format, is_read_only: sandbox.has_read_only_root };
        self.nodes[node].mounts = Mounts { top, others: Vec::new() };
        self.container(node).lasting =
            sandbox.mounts.iter().map(|mount| self.lasting_root(node, mount)).collect();
    }

    /// The file system of a mount, unless each start makes a new one.
    fn lasting_root(&mut self, node: usize, mount: &Mount) -> Option<InodeId> {
        if let Source::File { ref content, mode, user, group } = mount.source {
            let tree = &mut self.stores[node].tree;
            let journal = Some(self.nodes[node].disk.journal);
            return Some(tree.new_root(
                tree.file_with(content),
                mode & 0o7777,
                Owner { user, group },
                journal,
            ));
        }
        let name = volume_name(mount)?;
        let root = self.volumes.get(&name).copied().unwrap_or_else(|| self.create_volume(node, name));
        let tree = &mut self.stores[node].tree;
        let node = &mut self.nodes[node];
        if !tree.inode(root).is_volatile
            && node.disk.journals().all(|journal| journal != tree.inode(root).journal)
        {
            node.disk.shared.push(tree.inode(root).journal);
        }
        if matches!(mount.source, Source::Volume { copies_image: true, .. })
            && let Ok((_, Some(folder))) = node.mounts.walk(tree, &mount.target, false)
        {
            tree.fill_volume(root, folder);
        }
        Some(if mount.sub_path.is_empty() {
            root
        } else {
            super::pod_volumes::sub_path(tree, root, &mount.sub_path)
        })
    }

    /// A shared volume has a journal of its own, and any other is on the disk of its container.
    fn create_volume(&mut self, node: usize, name: VolumeName) -> InodeId {
        let sandboxes =
            (0..self.nodes.len()).filter(|other| *other != node).filter_map(|it| self.sandbox(it));
        let is_shared =
            sandboxes.flat_map(|it| &it.mounts).filter_map(volume_name).any(|other| other == name);
        let project_owner = self.sandbox(node).and_then(|it| it.project_owner);
        let tree = &mut self.stores[node].tree;
        let journal = if is_shared { tree.new_journal() } else { self.nodes[node].disk.journal };
        let root = match &name {
            VolumeName::Named(_) => tree.new_root(Body::empty_directory(), 0o755, Owner::ROOT, Some(journal)),
            VolumeName::Bound(path) => tree.copy_of_host(path, project_owner, journal),
        };
        self.volumes.insert(name, root);
        root
    }

    /// Replaces the mounts of a stopped container, which empties its folders in memory.
    pub(super) fn mount_all(&mut self, at: usize) -> io::Result<()> {
        let lasting: Vec<InodeId> = self.container(at).lasting.iter().flatten().copied().collect();
        if (0..lasting.len()).any(|next| lasting[..next].contains(&lasting[next])) {
            self.meet(cases::MOUNTED_TWICE);
        }
        let tree = &mut self.stores[at].tree;
        let node = &mut self.nodes[at];
        let container = node.container.as_mut().expect("the node is a container");
        node.mounts.others.clear();
        container.in_memory.drain(..).for_each(|root| tree.discard(root));
        let mut all: Vec<(&str, Mounted)> = usual_mounts(tree, &container.sandbox).into();
        all.extend(container.given.iter().map(|(path, mounted)| (path.as_str(), *mounted)));
        for (mount, lasting) in container.sandbox.mounts.iter().zip(&container.lasting) {
            let (root, format) = match mount.source {
                Source::Tmpfs { mode, user, group } => (
                    tree.new_root(Body::empty_directory(), mode & 0o7777, Owner { user, group }, None),
                    Format::TMPFS,
                ),
                _ => (lasting.expect("it was made with the layer"), Format::EXT4),
            };
            if let Some((bytes, space)) = mount.size.zip(tree.space(root)) {
                space.set_size(bytes);
            }
            all.push((&mount.target, Mounted { root, format, is_read_only: mount.is_read_only }));
        }
        container.in_memory =
            all.iter().filter(|(_, it)| it.format != Format::EXT4).map(|(_, it)| it.root).collect();
        // A mount must come after the one that contains it.
        all.compact_sort_by_key(|(target, _)| Path::new(target).components().count());
        all.into_iter().try_for_each(|(target, mounted)| {
            node.mounts.mount(tree, target, mounted).map_err(|errno| mount_error(target, errno))
        })?;
        self.apply_fills(at);
        Ok(())
    }

    /// Adds or replaces a file, durably. In a container it is a mount, as Docker's `/etc/hosts` is, and outlasts the writable layer.
    pub fn put_file(&mut self, node: usize, path: &str, bytes: &[u8]) {
        let tree = &mut self.stores[node].tree;
        let node = &mut self.nodes[node];
        let Some(container) = &mut node.container else { return tree.put_file(path, bytes) };
        if container.sandbox.mounts.iter().any(|mount| Path::new(&mount.target) == Path::new(path)) {
            return;
        }
        let root = tree.new_root(tree.file_with(bytes), 0o644, Owner::ROOT, None);
        let mounted =
            Mounted { root, format: Format::EXT4, is_read_only: container.sandbox.has_read_only_root };
        if let Some(old) = container.given.insert(path.to_owned(), mounted) {
            node.mounts.others.retain(|(_, it)| it.root != old.root);
            tree.discard(old.root);
        }
        // The next start reports a mount that fails.
        let _ = node.mounts.mount(tree, path, mounted);
    }
}
