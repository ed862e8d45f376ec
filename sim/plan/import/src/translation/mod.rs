//! Translates configuration files, the output of `redis-cli` and the values of Memgraph's charts into the settings of our models.
//! Correct it, and let it refuse what it does not know, but do not extend it.
//!
//! - `redis` parses the servers' own configuration.
//! - `sources` reads each kind of file.
//! - `deployment` is the result, and `draft` hands it over to the catalogue of drills.
//!
//! The members and their machines come from these inputs:
//!
//! | Input | Number of members | Shared machines |
//! |---|---|---|
//! | `redis.conf`, `sentinel.conf` | One for each file, or the peers that a sentinel has recorded or printed | `bind`, the announced addresses, the recorded peers, and HAProxy's `server` and `bind` lines |
//! | Redis Cluster | The output of `cluster nodes`, or one for each of at least three files | The addresses of the nodes |
//!
//! If all addresses are loopback addresses, as in a test setup on one computer, `new` does not put everything on one machine.

mod deployment;
mod draft;
pub(crate) mod redis;
pub(crate) mod sources;
#[cfg(test)]
mod tests;

/// The next step for a server that neither the model nor `--run` can test.
pub(crate) const AS_PROGRAMS: &str = "describe its programs as in `firedrill manual any-server`";
