//! Defines an outage.

use super::Ending;
use crate::measure::{LeftOut, Phases};
use serde::{Deserialize, Serialize};

/// A time in which writes were not acknowledged.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Outage {
    /// What was unavailable.
    #[serde(flatten)]
    pub service: Service,
    /// When it began.
    pub start_ms: f64,
    /// When it ended, or when it was last observed.
    pub end_ms: f64,
    /// Its length without the time that the verdict rule excludes. This is the figure that an RTO limits.
    pub counted_ms: f64,
    /// The reason why some of its time does not count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<LeftOut>,
    /// The position of the fault before it among the faults of the run.
    pub fault: Option<u32>,
    /// Where its time went.
    pub phases: Phases,
    /// How it ended.
    pub ending: Ending,
    /// Whether only new connections were refused, while existing sessions were served.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_new_connections: bool,
}

impl Outage {
    /// A shorter wait for an answer is only the latency of a write.
    pub const LISTED_FROM_MS: f64 = 100.0;

    /// Returns its full length.
    pub fn elapsed_ms(&self) -> f64 {
        ((self.end_ms - self.start_ms) * 1_000.0).round() / 1_000.0
    }

    /// Returns a key by which a worse outage is greater. One without a bound is worse than any other.
    pub fn badness(&self) -> (Ending, f64) {
        (self.ending, self.counted_ms)
    }
}

/// Something that can have an outage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Service {
    /// A shard of the database.
    Shard(u16),
    /// The part of the application that a check asks.
    Check(String),
}
