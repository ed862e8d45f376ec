//! Compares the models with measured failovers of real servers. This crate serves `firedrill calibrate`, and is no part
//! of the library's promise of compatibility.
//!
//! [`measured`] reads the measurements, [`runs`] repeats each set in the simulation, [`figures`] takes the same figures
//! from a simulated run, and [`fit`] decides whether the two agree.

#![forbid(unsafe_code)]

pub mod agreement;
pub mod described;
mod error;
pub mod figures;
pub mod fit;
pub mod leases;
pub mod measured;
pub mod runs;

pub use error::UnusableSet;

/// The page with the results for the project's own measurements.
pub const RESULTS: &str = include_str!("../results.md");
