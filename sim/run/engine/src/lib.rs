//! This crate sets up the worlds of [`firedrill_worlds`] from scenarios, runs them, and evaluates the runs. The package
//! `firedrill` re-exports it.
//!
//! [`mod@run`] drives a world through one scenario with one seed, [`backends`] chooses that world, [`campaign`] makes all runs of a
//! command and gives the verdict, and [`explore`] varies scenarios. [`scenario`], [`faults`], [`systems`], [`world`] and the other
//! modules come from the crates below.

#[macro_use]
pub mod scenario;
pub mod stderr;

pub mod backends;
pub mod campaign;
pub mod explore;
pub mod files;
pub mod own;
pub mod passwords;
pub mod run;
pub mod testing;
