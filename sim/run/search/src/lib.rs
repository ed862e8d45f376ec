//! Searches a system for failures that no scenario describes. This crate implements `firedrill hunt --bugs`, and the library's
//! promise of compatibility does not cover it.
//!
//! A [`Subject`] is a system with its `description`, which has its promises, commands and settings. `mix` decides what kind of `plan`
//! comes next. A new one is drawn by `load`, `patterns`, `routines`, `draw` and `last_event`. Others extend an earlier plan at a log line
//! (`coverage`) or in a crash state (`sweep`). The [`Lab`] runs a plan as an ordinary scenario, whose expectations are the `rules`. A bad
//! `verdict` needs a `proof`. A [`Search`] repeats this and lets `shrink` reduce each `finding`, and its [`Folder`] keeps the results.

#![forbid(unsafe_code)]

mod baseline;
mod coverage;
mod description;
mod draw;
mod event;
mod faults;
mod finding;
mod folder;
#[cfg(test)]
mod golden;
mod includes;
mod kinds;
mod kubernetes;
mod lab;
mod last_event;
mod load;
mod mix;
mod page;
mod patterns;
mod plan;
mod promises;
mod proof;
mod rapid_faults;
mod repairs;
mod rng;
mod routines;
mod rule_name;
mod rules;
mod scenario;
mod search;
mod setting;
mod shrink;
mod step;
mod stored;
mod subject;
mod summary;
mod sweep;
mod template;
mod untimed;
mod variant;
mod verdict;

pub use finding::Finding;
pub use firedrill_input::Error;
pub use folder::{Folder, TAG};
pub use lab::{Lab, Shown, Stopped};
pub use search::{Search, Strategy};
pub use subject::{Subject, load};
