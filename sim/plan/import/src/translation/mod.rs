//! Translates configuration files, the output of `redis-cli` and the values of Memgraph's charts into the settings of our models, or into
//! a description of Patroni. Correct it, and let it refuse what it does not know, but do not extend it.
//!
//! - `redis` parses the servers' own configuration.
//! - `sources` reads each kind of file.
//! - `deployment` is the result, and `draft` hands it over to the catalogue of drills.

mod deployment;
mod draft;
pub(crate) mod redis;
pub(crate) mod sources;
#[cfg(test)]
mod tests;

/// The next step for a server that neither the model nor `--run` can test.
pub(crate) const AS_PROGRAMS: &str = "describe its programs as in `firedrill manual any-server`";
