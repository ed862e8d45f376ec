//! Defines a loss.

use super::Ending;
use serde::{Deserialize, Serialize};

/// The acknowledged writes of one shard that one event erased.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Loss {
    /// The shard that had it.
    pub shard: u16,
    /// The acknowledgement of the last surviving write before it.
    pub start_ms: f64,
    /// The acknowledgement of its last write, or the fault if that is later.
    pub end_ms: f64,
    /// The acknowledgement of its first write.
    pub first_write_ms: f64,
    /// The acknowledgement of its last write.
    pub last_write_ms: f64,
    /// The number of the writes, of the workload and the probes together.
    pub writes: u64,
    /// The node that acknowledged most of them, if the records show it.
    pub acknowledged_by: Option<String>,
    /// The event that erased them, if the records show one.
    pub erased_by: Option<Erasure>,
    /// The position of the fault before that event among the faults of the run.
    pub fault: Option<u32>,
    /// How it ended.
    pub ending: Ending,
    /// Whether no earlier write has survived. A deployment that had run for longer would then have lost more.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_everything: bool,
}

impl Loss {
    /// Returns its length, which an RPO limits. A single write spans no time, but must exceed an RPO of 0.
    pub fn ms(&self) -> f64 {
        ((self.end_ms - self.start_ms) * 1_000.0).round().max(1.0) / 1_000.0
    }
}

/// An event after which writes were gone.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Erasure {
    /// What happened.
    pub kind: ErasureKind,
    /// The node that then served the shard without the writes.
    pub node: String,
    /// When it happened.
    pub at_ms: f64,
}

/// The events that can erase writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ErasureKind {
    /// Another node became the primary, and the writes had not reached it or were acknowledged afterwards.
    Promotion,
    /// An earlier primary led again, without having followed the node that acknowledged them.
    OldPrimary,
    /// A node started again without them.
    Restart,
}
