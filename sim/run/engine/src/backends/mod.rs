//! Names the worlds in which a scenario can run. The same harness drives them all, and the same checkers evaluate their records.
//!
//! The engine builds none of them. It asks the scenario's [system](crate::system).

mod choose;
pub mod starts;

pub use choose::{Backend, Cost, FinishedRun, RunOptions, Unsupported};
