//! Defines what a run records about the commands that an operator has worked through.

use super::SimTime;
use serde::{Deserialize, Serialize};

/// One runbook, or one restore.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Runbook {
    /// The time of its first step.
    pub began: SimTime,
    /// The end of its last step, unless the run ended before.
    pub ended: Option<SimTime>,
    /// The error of the command that has failed.
    pub error: Option<String>,
    /// The node of that command.
    pub member: String,
    /// For a restore, the time from one backup to the next.
    pub cycle: Option<SimTime>,
    /// The time that a restore of the real data takes in addition, if the user has given its size and rates.
    pub calculated: Option<SimTime>,
    /// The moment whose state a restore should bring back, if that is not the latest one.
    pub point: Option<SimTime>,
}
