//! Arranges the records of a single run, as lanes for drawings, as a timeline of events, and as clues to its failure.

pub mod clues;
pub(crate) mod entries;
pub mod lanes;
pub(crate) mod pod_steps;
pub mod timeline;
