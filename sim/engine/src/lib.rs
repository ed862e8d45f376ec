//! What fills the worlds of [`firedrill_worlds`], and what evaluates their runs. The package `firedrill` offers it all under its own name.
//!
//! Read in this order: [`scenario`] is what a user writes; [`systems`] what can be drilled; [`faults`] what can go
//! wrong; [`world`] is what a run needs of a world, [`kernel`] the fast one; [`mod@run`] drives a world through a scenario
//! and judges what it left; [`trace`] proves that a run was the same run.

#[doc(hidden)]
#[macro_use]
pub mod stderr;

pub mod backends;
pub mod campaign;
pub mod faults;
pub mod files;
pub mod gallery;
pub mod nearest;
pub mod own;
pub mod run;
pub mod scenario;
pub mod systems;
pub mod testing;
pub mod units;

pub use firedrill_worlds::{certificates, kernel, papers, trace, view, world};
use firedrill_worlds::{children, secrets};
