//! Renders records and verdicts for people and for machines.
//!
//! Reports are pure functions of a [`result::Campaign`]. They do not read the clock or the environment, or
//! detect the terminal, so equal campaigns give identical bytes. Each format of a campaign is a type that
//! implements [`Report`]:
//!
//! ```
//! use firedrill_reports::{Report, html::Html, json::Json, result::Campaign};
//!
//! let campaign = Campaign::default();
//! let mut page = Vec::new();
//! Html.write(&campaign, &mut page)?;
//! assert!(page.starts_with(b"<!doctype html>"));
//!
//! let mut summary = Vec::new();
//! Json.write(&campaign, &mut summary)?;
//! # Ok::<(), std::io::Error>(())
//! ```
//!
//! Start with [`result`], which defines what a campaign holds. [`mod@summarise`] computes a scenario's
//! figures from its runs, and [`lanes`] arranges one run for drawings and timelines.
//!
//! In the source, the modules are grouped into `analysis` (figures and their wording), `run` (a single run),
//! `formats` (output formats) and `experiments` (results of the commands that vary a scenario).

#![forbid(unsafe_code)]
#![cfg_attr(not(feature = "cli"), allow(dead_code))]

// The sample names this crate as the tests beside it do.
#[cfg(test)]
extern crate self as firedrill_reports;

mod analysis;
mod experiments;
mod formats;
pub mod result;
mod run;
#[cfg(test)]
#[path = "../tests/sample/mod.rs"]
mod sample;
pub mod table;
pub mod text;

pub use analysis::broken::explained_expectation;
pub use analysis::transactions;
pub use analysis::{clients, cover, damage, side_by_side, summarise, targets};
pub use experiments::compare;
#[cfg(feature = "cli")]
pub use experiments::{confirmation, hunt, shrink, sweep, why};
#[cfg(feature = "cli")]
pub use formats::{annotations, trace};
pub use formats::{hgrm, html, human, json, junit, markdown, screen, svg, watch};
use result::Campaign;
pub use run::{clues, lanes, timeline};
use std::io;

/// A format that a campaign can be written in.
pub trait Report {
    /// Writes the whole report.
    ///
    /// # Errors
    /// Only those of `out`.
    fn write(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()>;
}
