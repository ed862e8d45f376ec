//! The file system of a node.
//!
//! A container sees its image. A plain node sees the host's files, apart from the folders in which programs keep state.
//! Whatever a node creates or changes, at any path, is stored in real files below the run's own folder. Names and metadata exist
//! only in the supervisor, so inode numbers, times and the order of listings are the same in every run.

mod content;
mod damage;
mod durability;
mod extents;
mod folder;
mod image;
mod layers;
mod locks;
mod mounts;
pub mod proc;
pub mod proc_net;
mod proc_status;
mod proc_sys;
mod proc_writes;
mod resolve;
mod space;
mod stores;
pub mod sys;
mod tree;

pub use content::Content;
pub use extents::Stretches;
pub use folder::RunFolder;
pub use locks::{Lock, LockOwner, Locks};
pub use mounts::{Format, Mounted, Mounts};
pub use proc::ProcEntry;
pub use resolve::{Follow, Resolved, Restrictions, Target};
pub use space::Space;
pub use stores::Stores;
pub use tree::{Body, Device, Inode, InodeId, Tree};
