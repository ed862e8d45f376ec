//! Provides the backends other than the kernel. [`binary`] runs real programs in virtual time, [`turmoil`] runs the
//! production driver on a simulated byte-stream network, [`tcp`] runs real processes in real time, and [`docker`] real containers.
//!
//! The same harness drives every world. All worlds produce the same kind of records, and the same checkers evaluate
//! them.

pub mod abilities;
pub mod binary;
mod choose;
pub mod docker;
pub(crate) mod fingerprints;
pub mod images;
pub mod installation;
mod masking;
mod snapshot_threads;
mod starts;
pub(crate) mod stoppable;
mod support;
pub mod tcp;
pub mod turmoil;

pub use choose::Backend;
pub use firedrill_binary::{activity, examination, file_fingerprint, host, profile};
pub use support::Unsupported;

use crate::run::Outcome;
use firedrill_checkers::record::Records;
use firedrill_checkers::record::programs::Programs;
use firedrill_simulator::trace::TraceHash;

/// Returns the outcome of a run whose real programs could not be started.
fn not_started(problem: String) -> Outcome {
    let mut programs = Programs::default();
    programs.problems.push(problem);
    let records = Records { programs: Some(programs), ..Records::default() };
    Outcome { records, trace: TraceHash::default(), events: Vec::new(), starved: None }
}
