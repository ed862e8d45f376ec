//! Searches a system for failures that no scenario describes. This crate implements `firedrill hunt --bugs`, and the library's
//! promise of compatibility does not cover it.
//!
//! A [`Subject`] is a system with its `description`, which has the promises and the vocabulary. `draw` makes a `plan` from that
//! vocabulary, or `coverage` extends an earlier one. The [`Lab`] runs a plan as an ordinary scenario, whose expectations are the
//! `rules`. A [`Search`] repeats this and lets `shrink` reduce each finding, and its [`Folder`] keeps the results.

#![forbid(unsafe_code)]

mod coverage;
mod description;
mod dice;
mod draw;
mod faults;
mod folder;

mod kinds;
mod kubernetes;
mod lab;
mod page;
mod patterns;
mod plan;
mod repairs;
mod rules;
mod search;
mod shrink;
mod step;
mod subject;
mod summary;
mod template;
mod variant;

pub use firedrill_input::Error;
pub use folder::{Folder, TAG};
pub use lab::{Lab, Shown, Stopped};
pub use search::{Finding, Search, Strategy};
pub use subject::{Subject, load};
