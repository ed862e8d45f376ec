//! Defines the code that the instrumented programs of a run have reached.

use super::SimTime;
use serde::{Deserialize, Serialize};

/// A program or a library that was instrumented as one unit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Module {
    /// The name of its symbol table, or the path of its file.
    pub name: String,
    /// The number of edges in its control flow.
    pub edges: u64,
    /// Each edge that any process has reached, with the first time, in order of time. That time is 0 before the run.
    pub reached: Vec<(u32, SimTime)>,
}
