//! Defines what a run records about the user's application: each attempt of its checks, and its state while these failed.

use super::SimTime;
use serde::{Deserialize, Serialize};

/// The checks of the application in one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Application {
    /// The checks, in the order of the options.
    pub checks: Vec<Check>,
    /// The states of the containers while a check failed.
    pub findings: Vec<Finding>,
    /// Whether the database stands for a managed one, and so is not under test itself.
    pub is_managed: bool,
    /// Whether the probes go through the application too, and so do not show when the database was back.
    pub hides_database: bool,
    /// The periods in which a container had exited, or did nothing with the database but wait on a dead connection.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub stalls: Vec<Finding>,
    /// The stalls that had not ended with the run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub open_stalls: Vec<Finding>,
    /// The containers that were busy with the database until an outage, and did not connect again although the checks passed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub given_up: Vec<Finding>,
    /// The other containers that depended on a dead connection at the end.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hanging: Vec<Finding>,
    /// The times at which it confirmed a write of the load, although nothing had reached the database since the request.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unsent: Vec<SimTime>,
}

/// One URL or one command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Check {
    /// The name of the service that it tests.
    pub service: String,
    /// The longest time that it took before the run.
    pub usual: SimTime,
    /// The attempts, in the order in which they ended.
    pub attempts: Vec<Attempt>,
    /// The times at which a rate limit refused it. Those are no attempts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub limited: Vec<SimTime>,
    /// Whether a wrong answer breaks safety.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_invariant: bool,
    /// Whether it uses only another store than the one that this run tests.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub uses_other_store: bool,
}

/// One request, or one run of a command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Attempt {
    /// The time at which it began.
    pub began: SimTime,
    /// The time at which it ended, or was given up.
    pub ended: SimTime,
    /// The reason why it failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Whether it failed because the answer was wrong, and not for the lack of one.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_wrong: bool,
    /// Whether it took much longer than before the run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_late: bool,
    /// Whether a server that is no old primary has sent the application anything since shortly before it began.
    pub has_reached_database: bool,
    /// Whether the read-only primary that a failover has left behind has done so.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_reached_old_primary: bool,
}

/// A state of the application while its checks failed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Finding {
    /// The kind of the clue that it gives.
    pub kind: String,
    /// The container that was in this state.
    pub member: String,
    /// Sentences that follow the name of that container, without the last full stop.
    pub text: String,
    /// The first time at which the state was seen.
    pub from: SimTime,
    /// The last such time.
    pub until: SimTime,
}
