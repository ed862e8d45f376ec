//! Benchmarks the checkers and verifies their verdicts. This module generates histories, compares the
//! checkers with a brute-force search, and builds the table that `bench` prints.

mod baseline;
pub mod generate;
pub mod memory;
pub mod proof;
pub mod rng;
pub mod stores;
pub mod strings;
mod table;

pub use table::{Extent, PORCUPINE, run, summary};
