//! Reconstructs the failovers of a run and evaluates them, including split-brain and failovers that did not happen.

pub(crate) mod addresses;
pub(crate) mod blocker;
mod logged_reasons;
pub(crate) mod quality;
pub(crate) mod split_brain;
pub(crate) mod timeline;
