//! Estimates what the size of the data in production means for a server. `folder` reads what a server's folder says about them,
//! and `estimate` applies that to the settings of the data nodes. `advance` and `growth` calculate what the writes do over time.

mod advance;
mod estimate;
mod folder;
mod growth;
mod words;

pub(crate) use estimate::{Estimate, NodeSettings};
pub(crate) use folder::Folder;
pub(crate) use words::Findings;
