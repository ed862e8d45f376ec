//! Creates the volumes of pods, which outlive their containers, and fills them as the kubelet's atomic writer does.

use super::VolumeName;
use crate::linux::Linux;
use crate::linux::credentials::Owner;
use crate::linux::fs::{Body, InodeId, Mounts, Tree};
use crate::orchestration::VolumeFile;
use std::collections::BTreeSet;

const DATA_LINK: &[u8] = b"..data";

/// Returns a path below the root of a volume. Missing folders get the owner and the permissions of that root.
pub(super) fn sub_path(tree: &mut Tree, root: InodeId, path: &str) -> InodeId {
    let owner = tree.inode(root).owner;
    let permissions = tree.inode(root).permissions;
    let mut found = root;
    for end in path.match_indices('/').map(|(at, _)| at).chain([path.len()]) {
        let Ok(((folder, name), inode)) = Mounts::alone(root).walk(tree, &path[..end], false) else { break };
        found = inode.unwrap_or_else(|| {
            let new = tree.add(folder, &name, Body::empty_directory(), permissions);
            tree.inode_mut(new).owner = owner;
            new
        });
    }
    // A mount keeps its inode even if another container removes the name.
    tree.hold(found);
    found
}

impl Linux {
    pub fn create_pod_volume(
        &mut self,
        node: usize,
        name: &str,
        (mode, group): (u32, u32),
        is_in_memory: bool,
    ) {
        let tree = &mut self.stores[node].tree;
        self.volumes.entry(VolumeName::Named(name.to_owned())).or_insert_with(|| {
            let journal = (!is_in_memory).then(|| tree.new_journal());
            tree.new_root(Body::empty_directory(), mode, Owner { user: 0, group }, journal)
        });
    }

    /// Writes the files into a new folder, points `..data` to it, and links their names through `..data`.
    pub fn fill_pod_volume(&mut self, node: usize, name: &str, files: &[VolumeFile]) {
        self.learn_passwords_in(files);
        let root = self.volumes[&VolumeName::Named(name.to_owned())];
        let now = self.wall(node);
        let tree = &mut self.stores[node].tree;
        let folder_name = format!("..{}", self.now).into_bytes();
        let earlier = tree.list(root);
        let owner = tree.inode(root).owner;
        let folder = tree.add(root, &folder_name, Body::empty_directory(), 0o755);
        for (path, bytes, mode) in files {
            if let Ok(((parent, name), _)) = Mounts::alone(folder).walk(tree, path, true) {
                let file = tree.add(parent, &name, tree.file_with(bytes), *mode);
                let inode = tree.inode_mut(file);
                inode.owner = owner;
                inode.modified = now;
            }
        }
        let names: BTreeSet<&[u8]> =
            files.iter().filter_map(|(path, ..)| path.split('/').next()).map(str::as_bytes).collect();
        for name in names.iter().filter(|name| earlier.iter().all(|(old, _)| old != *name)) {
            tree.add(root, name, Body::Symlink([DATA_LINK, b"/", name].concat()), 0o777);
        }
        let link = tree.add(root, b"..data_tmp", Body::Symlink(folder_name.clone()), 0o777);
        let rename = vec![(root, b"..data_tmp".to_vec(), None), (root, DATA_LINK.to_vec(), Some(link))];
        let stale = earlier
            .into_iter()
            .filter(|(name, _)| name != DATA_LINK && *name != folder_name && !names.contains(&name[..]));
        for entries in [rename].into_iter().chain(stale.map(|(name, _)| vec![(root, name, None)])) {
            self.report_names(node, &entries);
            self.stores[node].tree.change(entries, now);
        }
    }
}
