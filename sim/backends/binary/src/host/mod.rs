//! Examines the machine on which Firedrill runs, and keeps its troubles apart from those of the simulated programs.

mod checks;
mod facts;
mod trouble;

pub use checks::{Check, Finding, examine};
pub use facts::{architecture_in, kernel, surroundings};
pub use trouble::{Trouble, in_file, listen, tolerating};
