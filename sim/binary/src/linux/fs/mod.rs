//! The file system of a node.
//!
//! A node sees the host's files read-only, as a container sees its image, apart from the folders in which programs keep state.
//! Whatever it creates or changes, at any path, is stored in real files below the node's own folder. Names and metadata exist
//! only in the supervisor, so inode numbers, times and the order of listings are the same in every run.

mod content;
mod durability;
mod folder;
mod image;
mod locks;
pub mod proc;
pub mod proc_net;
mod resolve;
pub mod sys;
mod tree;

pub use content::Content;
pub use folder::RunFolder;
pub use locks::{Lock, LockOwner, Locks};
pub use resolve::{Follow, Resolved, Target};
pub use tree::{Body, Device, Inode, InodeId, Tree};
