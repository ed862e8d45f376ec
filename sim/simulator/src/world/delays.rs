//! Describes how the threads of a real program are delayed.

use firedrill_checkers::record::{NodeIndex, SimTime};
use serde::{Deserialize, Serialize};

/// A kind of place at which a thread can be held.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DelayPoint {
    /// Any system call, except those that only change the caller's own memory.
    Syscall,
    /// A system call that writes, truncates, syncs, renames or removes a file.
    Write,
    /// A system call that sends on a TCP connection.
    Send,
    /// An atomic instruction with which a lock is taken or released, also if no other thread wants that lock.
    Lock,
}

/// The delays of the threads of one node. Shares are in parts per million.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThreadDelays {
    /// The records name the fault and the node by these two.
    pub fault: u32,
    pub node: NodeIndex,
    pub seed: u64,
    pub points: Vec<DelayPoint>,
    pub chance_ppm: u32,
    pub sites_ppm: u32,
    pub threads_ppm: u32,
    pub longest_micros: u64,
    /// These holds replace the random ones. They are in the order of their times.
    pub only: Option<Vec<PlannedHold>>,
}

impl ThreadDelays {
    pub const SHORTEST_MICROS: u64 = 100;
}

/// A hold that a scenario names. Its fields are those of a recorded one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedHold {
    pub point: String,
    pub from: SimTime,
    pub skip: u32,
    pub is_after: bool,
    pub micros: u64,
}
