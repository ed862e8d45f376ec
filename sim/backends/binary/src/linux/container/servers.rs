//! Finds the programs of a container's servers, and the volumes that hold their data. A server is a process that listens on TCP.

use super::VolumeName;
use crate::linux::Linux;
use crate::linux::files::Kind;
use crate::linux::fs::InodeId;
use crate::linux::processes::Process;
use std::path::PathBuf;

/// The files that a server keeps open although they hold no data.
const NO_DATA: [&[u8]; 6] = [b".log", b".err", b".out", b".pid", b".lock", b".txt"];
const TEMPORARY: [&[u8]; 4] = [b"/dev/", b"/run/", b"/tmp/", b"/var/run/"];
/// These programs run a server's code, so they may stay the same when its release changes.
const INTERPRETERS: [&str; 7] = ["beam", "dotnet", "java", "node", "perl", "python", "ruby"];

/// A volume or a bind mount of a container.
#[derive(Clone, PartialEq, Eq)]
pub struct Volume {
    root: InodeId,
    pub path: String,
    pub is_named: bool,
}

/// The file of a running program, or of a module that it has loaded.
#[derive(Clone)]
pub struct ProgramFile {
    length: u64,
    /// A file that the run has written has no such path.
    on_host: Option<PathBuf>,
    pub is_interpreter: bool,
    pub is_in_image: bool,
}

/// A new base image changes the libraries of the system, although the server stays the same.
fn is_module(path: &str) -> bool {
    path.ends_with(".so")
        && !path.rsplit('/').next().is_some_and(|name| name.starts_with("lib") || name.starts_with("ld-"))
}

impl ProgramFile {
    pub fn is_same_as(&self, other: &ProgramFile) -> bool {
        let paths = self.on_host.as_ref().zip(other.on_host.as_ref());
        self.length == other.length
            && paths.is_none_or(|(a, b)| a == b || crate::file_fingerprint(a) == crate::file_fingerprint(b))
    }
}

impl Volume {
    pub fn is_same_as(&self, other: &Volume) -> bool {
        self.root == other.root
    }
}

impl Linux {
    fn servers(&self, node: usize) -> impl Iterator<Item = &Process> {
        let all = self.nodes[node].processes.values().map(|id| &self.processes[*id]);
        all.filter(|process| self.listens(process))
    }

    pub fn image_of(&self, node: usize) -> Option<&str> {
        Some(&self.nodes[node].container.as_ref()?.sandbox.image.digest)
    }

    pub fn programs_of_servers(&mut self, node: usize) -> Vec<ProgramFile> {
        let text = |path: &[u8]| String::from_utf8_lossy(path).into_owned();
        let modules = self
            .servers(node)
            .flat_map(|it| &it.code)
            .map(|(.., path)| text(path))
            .filter(|path| is_module(path));
        let paths = Vec::from_iter(self.servers(node).map(|it| text(&it.executable)).chain(modules));
        let file = |path: &String| {
            let tree = &mut self.stores[node].tree;
            let (_, inode) = self.nodes[node].mounts.walk(tree, path, false).ok()?;
            let is_in_image = tree.inode(inode?).file_system == self.nodes[node].mounts.top.root;
            let content = tree.content(inode?)?;
            let name = path.rsplit('/').next()?;
            let is_interpreter = INTERPRETERS.iter().any(|it| {
                name.split(|letter: char| letter == '.' || letter.is_ascii_digit()).next() == Some(it)
            });
            Some(ProgramFile {
                length: content.len(),
                on_host: content.host_path().map(PathBuf::from),
                is_interpreter,
                is_in_image,
            })
        };
        paths.iter().filter_map(file).collect()
    }

    /// Returns the named volumes of a container, and the mounts of the host that it may write.
    pub fn volumes_of(&self, node: usize) -> Vec<Volume> {
        let mounts = self.nodes[node].container.iter().flat_map(|it| &it.sandbox.mounts);
        let volume = |mount: &crate::Mount| {
            let name = super::file_systems::volume_name(mount)?;
            let is_named = matches!(name, VolumeName::Named(_));
            if !is_named && mount.is_read_only {
                return None;
            }
            let root = *self.volumes.get(&name)?;
            let is_folder =
                matches!(self.stores[node].tree.inode(root).body, crate::linux::fs::Body::Directory(_));
            is_folder.then(|| Volume { root, path: mount.target.clone(), is_named })
        };
        mounts.filter_map(volume).collect()
    }

    /// Returns the files that a server keeps open for writing. Redis without a log and PostgreSQL keep none open, but their working
    /// directory is that of their data.
    fn data_of(&self, server: &Process) -> Vec<InodeId> {
        let may_be_data = |path: &[u8]| {
            !NO_DATA.iter().any(|end| path.ends_with(end))
                && !TEMPORARY.iter().any(|start| path.starts_with(start))
        };
        let files =
            server.descriptors.open().filter(|(number, _)| *number > 2).map(|(_, it)| &self.files[it.file]);
        let open = Vec::from_iter(files.filter_map(|file| match &file.kind {
            Kind::Regular { inode, path, .. } if file.can_write() && may_be_data(path) => Some(*inode),
            _ => None,
        }));
        if open.is_empty() { vec![server.directory] } else { open }
    }

    /// A host has no volumes. Its server's data is in its working directory, and in the folders of the files that it keeps open.
    fn data_folders_of(&mut self, node: usize) -> Vec<Volume> {
        let mut paths = std::collections::BTreeSet::new();
        let mounts = &self.nodes[node].mounts;
        for server in self.servers(node) {
            let data = self.data_of(server);
            paths.insert(mounts.path(&self.stores[node].tree, mounts.top.root, server.directory, None));
            for (_, descriptor) in server.descriptors.open() {
                if let Kind::Regular { inode, path, .. } = &self.files[descriptor.file].kind
                    && data.contains(inode)
                {
                    paths.insert(path[..path.iter().rposition(|it| *it == b'/').unwrap_or(0)].to_vec());
                }
            }
        }
        let folder = |path: Vec<u8>| {
            let path = String::from_utf8(path)
                .ok()
                .filter(|it| it.len() > 1 && !it.starts_with("/etc") && !it.starts_with("/var/log"))?;
            let root = mounts.walk(&mut self.stores[node].tree, &path, false).ok()?.1?;
            Some(Volume { root, path, is_named: true })
        };
        paths.into_iter().filter_map(folder).collect()
    }

    /// Leaves a folder of a host as its files describe it. A restore may have replaced the folder since it was found.
    pub fn reset_folder(&mut self, node: usize, folder: &Volume) {
        let tree = &mut self.stores[node].tree;
        if let Ok((_, Some(found))) = self.nodes[node].mounts.walk(tree, &folder.path, false) {
            tree.reset_folder(found);
        }
    }

    pub fn data_volumes_of(&mut self, node: usize) -> Vec<Volume> {
        if self.system_of(node).is_some() {
            return self.data_folders_of(node);
        }
        let mut inodes = Vec::from_iter(self.servers(node).flat_map(|it| self.data_of(it)));
        let tree = &self.stores[node].tree;
        inodes.retain(|it| self.nodes[node].mounts.of(tree, *it).is_some_and(|mount| !mount.is_read_only));
        let mut volumes = self.volumes_of(node);
        volumes.retain(|volume| inodes.iter().any(|it| tree.inode(*it).file_system == volume.root));
        volumes
    }

    /// Empties the named volumes that only this container writes, and returns its other volumes.
    pub fn empty_volumes_of(&mut self, node: usize) -> Vec<Volume> {
        let emptied = self.empty_own_volumes(node);
        self.volumes_of(node).into_iter().filter(|it| !emptied.contains(&it.root)).collect()
    }

    /// Empties a volume that the renewal of this container would keep, because other containers use it too.
    pub fn empty_if_shared(&mut self, node: usize, volume: &Volume) {
        let tree = &mut self.stores[node].tree;
        if tree.inode(volume.root).journal != self.nodes[node].disk.journal {
            tree.empty_volume(volume.root);
        }
    }
}
