//! Writes Firedrill's files, and destroys none of the user's.
//!
//! An [`OutputFolder`] knows which of its files Firedrill has written, and changes only those. [`replace`] writes a single file
//! that the user has named. Both take a [`Content`], which masks the secrets in text. A [`TemporaryFolder`] is private, and
//! does not outlast the next command even if its own is killed.

#![forbid(unsafe_code)]

mod content;
mod draft;
mod folder;
pub mod input;
mod named;
pub mod seal;
pub mod secrets;
mod temporary;

pub use content::Content;
pub use folder::{FolderError, LIST, OutputFolder, Snapshot, State, VISIBLE_LIST};
pub use named::{is_device, must_be_replaceable, replace, replace_with};
pub use temporary::{TemporaryFolder, remove_abandoned};
