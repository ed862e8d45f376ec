//! Reads the input files and tracks which parts of them were used.
//!
//! The parsers give every key, option, variable and document an [`Entry`] in the [`Ledger`]. A reader marks an entry when it takes the
//! value, and the reviewed lists in [`rules`] mark what cannot affect a failover. Whatever has no mark at the end is reported as not
//! understood. A reader that forgets something therefore causes a warning, never a silent omission.
//!
//! This crate is a part of `firedrill-engine` and `firedrill-import`, and has no stable interface of its own.

pub mod dotenv;
pub mod encoding;
mod error;
pub mod interpolation;
mod ledger;
pub mod limits;
pub mod nearest;
pub mod rules;
pub mod secrets;
pub mod text;
pub mod unknown;
pub mod withheld;
pub mod yaml;

pub use error::Error;
pub use ledger::{Account, Entry, Ledger, NotUnderstood, Place};
