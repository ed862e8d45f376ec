//! Reads the input files and tracks which parts of them were used.
//!
//! The parsers give every key, option, variable and document an [`Entry`] in the [`Ledger`]. A reader marks an entry when it takes the
//! value, and the reviewed lists in [`rules`] mark what cannot affect a failover. Whatever has no mark at the end is reported as not
//! understood. A reader that forgets something therefore causes a warning, never a silent omission.

mod ledger;
pub(crate) mod limits;
pub(crate) mod rules;
pub(crate) mod secrets;
pub(crate) mod text;
pub(crate) mod unknown;

pub(crate) use ledger::{Account, Entry, Ledger, NotUnderstood, Place};

/// The next step for a server that neither the model nor `--run` can test.
pub(crate) const AS_PROGRAMS: &str = "describe its programs as in `firedrill manual any-server`";
