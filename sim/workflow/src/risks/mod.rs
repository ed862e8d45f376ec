//! Compares failures with the risks that the user has accepted.

pub mod accept;
pub mod terms;
