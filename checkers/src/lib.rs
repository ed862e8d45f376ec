//! Defines the records of a run and all checkers for them. This crate knows no protocol, so it can check a
//! history that was recorded anywhere.
//!
//! Start with [`record`], which defines the records. The checkers are pure functions of them.
//!
//! To use this crate on its own, read a history with [`import`] and check it with [`linear`] or
//! [`transactions`].
//!
//! ```
//! use firedrill_checkers::import;
//! use firedrill_checkers::linear::{self, Options, Overall};
//!
//! let text = r#"{"process": 0, "type": "invoke", "f": "write", "value": 1}
//! {"process": 0, "type": "ok", "f": "write", "value": 1}
//! {"process": 1, "type": "invoke", "f": "read"}
//! {"process": 1, "type": "ok", "f": "read", "value": null}
//! "#;
//! let history = import::parse("a history", text.into(), &import::Options::default()).expect("four events");
//! let report = linear::check_imported(&history, &Options::default());
//! assert_eq!(report.verdict, Overall::Violated);
//! let (_, evidence) = report.strongest().expect("a violation has evidence");
//! assert_eq!(evidence.name, "lost acknowledged write");
//! ```

#![forbid(unsafe_code)]
#![cfg_attr(not(feature = "import"), allow(dead_code))]

/// The README, whose example is compiled.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Page;

// The generators name this crate as the tests beside it do.
#[cfg(test)]
extern crate self as firedrill_checkers;
#[cfg(test)]
#[path = "../tests/generated/mod.rs"]
mod generated;

pub mod backup;
pub mod expect;
#[cfg(feature = "import")]
pub mod import;
pub mod injections;
// Public only so that the engine can use it. It is not part of the API.
pub mod judge;
pub mod linear;
pub mod measure;
pub mod meter;
// Public only so that `firedrill-reports` can use it. It is not part of the API.
pub mod page;
pub mod record;
pub mod samples;
pub mod sessions;
pub mod slo;
pub mod stats;
// The crates above share these two. Users find their items in `firedrill-reports`.
pub mod symptoms;
pub mod text;
pub mod transactions;

/// The crate's first page; its example is compiled.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;
