//! Compares failures with the risks that the user has accepted.

pub mod accept;
mod file;
pub mod terms;
