//! Arranges the records of a single run, as lanes for drawings and as a timeline of events.

pub mod lanes;
pub(crate) mod pod_steps;
pub mod timeline;
