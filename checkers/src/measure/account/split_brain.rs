//! Defines a split-brain.

use serde::{Deserialize, Serialize};

/// A time in which two nodes were the primary of one shard, and both acknowledged writes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SplitBrain {
    /// The shard that had it.
    pub shard: u16,
    /// The older primary and the newer one.
    pub nodes: [String; 2],
    /// When the newer primary took its role.
    pub start_ms: f64,
    /// When one of the two lost its role.
    pub end_ms: f64,
    /// The writes that each of the two is known to have acknowledged.
    pub acknowledged: [u64; 2],
    /// The writes of that time that are lost.
    pub lost_writes: u64,
}
