//! Compares the models with measured failovers of real servers.
//!
//! [`measured`] reads the measurements, [`runs`] repeats each set in the simulation, [`figures`] takes the same figures
//! from a simulated run, and [`fit`] decides whether the two agree.

pub(crate) mod command;
pub mod described;
mod error;
pub mod figures;
pub mod fit;
pub mod leases;
pub mod measured;
pub mod runs;
mod table;

pub use error::UnusableSet;
