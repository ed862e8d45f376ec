//! Defines what a run of real programs records about the size of their data, and about the work that grows with it.

use super::{NodeIndex, SimTime};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// All sizes are in bytes, and are those of one data node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DataUse {
    /// The data that the server really held before the run, by its own account.
    pub held: Option<u64>,
    /// The size of the files that it had written by then.
    pub files: Option<u64>,
    /// The declared size for which the sample stood.
    pub data_size: Option<u64>,
    /// The declared writes in each second.
    pub write_rate: Option<u64>,
    /// The work on the declared data, in the order of its beginnings.
    pub work: Vec<Work>,
    /// The limits that are too small for the declared figures.
    pub limits: Vec<Limit>,
    /// The first kill of each container that really held more than its limit.
    pub out_of_memory: Vec<Limit>,
    /// A replica that misses more writes than these needs a full copy.
    pub log_keeps: Option<u64>,
    /// Whether the replica gets that copy by itself.
    pub recopies: bool,
    /// The time that such a copy takes.
    pub full_copy: SimTime,
    /// The nodes that computed for long in no virtual time. This depends on the host, so no verdict may.
    pub computed: BTreeSet<NodeIndex>,
    /// The names of the busy containers that their CPU limits have slowed down.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub throttled: BTreeSet<String>,
}

/// The kinds of work that grow with the data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WorkKind {
    /// A server reads its data into memory.
    #[default]
    Load,
    /// A server repeats its log after a crash.
    Replay,
    /// A program sends, reads or stores a copy.
    Copy,
    /// A server executes a dump.
    Import,
    /// A server writes its memory to its disk.
    Save,
    /// A former primary takes back the writes that its successor lacks.
    Rewind,
    /// A server stands still while Linux copies its page tables.
    Fork,
}

/// One stretch of such work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Work {
    /// The index of its node.
    pub node: u16,
    /// Its kind.
    pub kind: WorkKind,
    /// Its beginning.
    pub from: SimTime,
    /// Its end, which can lie after that of the run.
    pub until: SimTime,
    /// The declared bytes that it covers.
    pub bytes: u64,
    /// Whether these bytes follow from the settings, and were not seen in the sample.
    pub is_calculated: bool,
    /// Whether its process ended before it was done.
    pub is_interrupted: bool,
    /// Whether it only reads a copy from a disk, which does not show where that goes.
    pub is_only_read: bool,
    /// Whether it is a copy between two data nodes, and so no backup.
    pub is_replication: bool,
}

impl Work {
    /// Its length.
    pub fn ms(&self) -> f64 {
        self.until.as_ms() - self.from.as_ms()
    }
}

/// A limit that is too small.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Limit {
    /// The kind of its clue.
    pub kind: String,
    /// The data node that has it.
    pub member: String,
    /// A sentence without its full stop.
    pub text: String,
    /// Whether only a full copy exceeds it.
    pub in_full_copy: bool,
}
