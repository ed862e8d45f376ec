//! Takes a test run from the user's files to its verdict, its fixes and its reports.
//!
//! Start with [`test_run`], which has one call for each stage. [`inputs`] finds the drills, [`seed_choice`] their seeds, [`risks`] and
//! [`advice`] deal with their failures, and [`results`] stores them. The other commands use the same parts.

#[macro_use(eprintln)]
extern crate firedrill_engine;

#[macro_use]
pub mod console;

pub mod advice;
pub mod budget;
pub mod confirm;
pub mod cover;
pub mod exit;
pub mod export;
pub mod failing_run;
pub mod inputs;
pub mod results;
pub mod risks;
pub mod seed_choice;
pub mod stopped;
pub mod test_run;
