//! Turns the records into the rows of the tabs.

mod connections;
mod operations;
mod texts;
mod transactions;

pub(super) use connections::connections;
pub(super) use operations::operations;
pub(super) use texts::{events, logs, messages};
