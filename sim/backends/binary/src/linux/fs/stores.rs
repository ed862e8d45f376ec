//! Holds the files of all nodes. A plain node has a store of its own. All containers share one, so that an inode of a volume, with
//! its locks, watches and listeners, is the same for each container that mounts the volume.

use super::{InodeId, Locks, Tree};
use crate::linux::calls::Watches;
use crate::linux::files::UnixName;
use crate::linux::{FileId, PipeId};
use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};

#[derive(Clone)]
pub struct Store {
    pub tree: Tree,
    pub locks: Locks,
    pub unix_listeners: BTreeMap<UnixName, FileId>,
    pub fifos: BTreeMap<InodeId, PipeId>,
    pub watches: Watches,
}

/// Its index is that of a node.
#[derive(Clone, Default)]
pub struct Stores {
    stores: Vec<Store>,
    of_nodes: Vec<usize>,
}

impl Stores {
    /// Gives the next node a new store.
    pub fn push(&mut self, tree: Tree) {
        let (locks, unix_listeners, fifos, watches) = Default::default();
        self.of_nodes.push(self.stores.len());
        self.stores.push(Store { tree, locks, unix_listeners, fifos, watches });
    }

    /// Gives the next node the store of an earlier one.
    pub fn share(&mut self, node: usize) {
        self.of_nodes.push(self.of_nodes[node]);
    }

    pub fn trees(&self) -> impl Iterator<Item = &Tree> {
        self.stores.iter().map(|store| &store.tree)
    }

    pub fn trees_mut(&mut self) -> impl Iterator<Item = &mut Tree> {
        self.stores.iter_mut().map(|store| &mut store.tree)
    }

    /// A number that is the same for the nodes of one store.
    pub fn key(&self, node: usize) -> usize {
        self.of_nodes[node]
    }
}

impl Index<usize> for Stores {
    type Output = Store;

    fn index(&self, node: usize) -> &Store {
        &self.stores[self.of_nodes[node]]
    }
}

impl IndexMut<usize> for Stores {
    fn index_mut(&mut self, node: usize) -> &mut Store {
        &mut self.stores[self.of_nodes[node]]
    }
}
