//! Holds the part of a draft that only a deployment on one of our models has.

mod facts;

pub use facts::DiskTest;
pub use facts::{ModelFacts, ModelKind};

use serde::{Deserialize, Serialize};

/// The part of a draft that only a model has.
pub struct Model {
    pub facts: ModelFacts,
    /// The time in ms that a healthy failover needs.
    pub usual_recovery_ms: u64,
    /// The chart that made the deployment, with its release.
    pub chart: Option<String>,
    pub nodes: Vec<NodeConfig>,
    /// The notes that the report shows last.
    pub closing_notes: Vec<String>,
    /// Whether the report may count an ignored option, and need not name it.
    pub is_minor: fn(&str) -> bool,
}

/// The configuration lines of nodes that have the same ones.
///
/// The lines are in the order in which the server reads them, with included files applied.
/// Each password becomes `password-N` and each new name of a command `renamed-N`, so values that were equal stay equal. Addresses are
/// those of the input. If the input has fewer files than nodes, the last file also stands for the remaining nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeConfig {
    /// The names of the nodes in scenarios, such as `data-1` or `sentinel-2`.
    pub nodes: Vec<String>,
    /// The lines of their `redis.conf` or `sentinel.conf`.
    pub lines: Vec<String>,
}

impl NodeConfig {
    pub fn new(nodes: Vec<String>, lines: Vec<String>) -> NodeConfig {
        NodeConfig { nodes, lines }
    }
}
