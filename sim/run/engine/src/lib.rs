//! This crate sets up the worlds of [`firedrill_worlds`] from scenarios, runs them, and evaluates the runs. The package
//! `firedrill` re-exports it.
//!
//! [`mod@run`] drives a world through one scenario with one seed, [`backends`] chooses that world, [`campaign`] makes all runs of a
//! command and gives the verdict, and [`explore`] varies scenarios. [`scenario`], [`faults`], [`systems`], [`world`] and the other
//! modules come from the crates below.

#[macro_use]
pub mod stderr;

pub mod backends;
pub mod campaign;
pub mod explore;
pub mod files;
pub mod own;
pub mod passwords;
pub mod run;
pub mod testing;

pub use firedrill_checkers::CompactSort;
pub use firedrill_deployments::images;
pub use firedrill_gallery as gallery;
pub use firedrill_input::nearest;
pub use firedrill_scenario::reservations;
pub use firedrill_scenario::{self as scenario, faults, units};
pub use firedrill_systems as systems;
pub use firedrill_worlds::{certificates, kernel, trace, view, world};
