//! Gives all readers the ledger, the limits and the handling of passwords.

pub(crate) use firedrill_input::{Entry, Ledger, Place, limits, rules, secrets, text, unknown};

/// The next step for a server that neither the model nor `--run` can test.
pub(crate) const AS_PROGRAMS: &str = "describe its programs as in `firedrill manual any-server`";
