//! Defines the result of comparing the containers beside a database with their steady state.

pub use crate::record::behaviour::{Peer, Signal};
use serde::{Deserialize, Serialize};

/// How the other containers behave after the recovery, compared with the time before the fault.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct SteadyState {
    /// The length of each of the two periods.
    pub watched_ms: f64,
    /// The reason why nothing was compared. In a summary, it concerns at least one of the runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_compared: Option<NotCompared>,
    /// The watched containers.
    pub containers: Vec<ComparedContainer>,
}

/// A reason why a run could not compare its containers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NotCompared {
    /// The backend cannot see into containers, or the deployment has none to watch.
    NotRecorded,
    /// The first fault began before the first period had ended.
    EarlyFault,
    /// The deployment did not stay healthy for the second period.
    NotHealthy,
    /// Something seemed to have changed, but the run without faults, which must confirm that, has failed.
    NotConfirmed,
}

/// One watched container.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ComparedContainer {
    /// The name of the container.
    pub name: String,
    /// The signals that recurred before the fault. Without any, the container was idle, and could not show that it has stopped working.
    pub signals: Vec<Signal>,
    /// Its lasting changes, with the most telling one first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Change>,
}

/// A recurring event that has stopped, is new, or has another rate since the recovery.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Change {
    /// The kind of the event.
    pub signal: Signal,
    /// A sample of the event. It is empty if the change concerns all events of the signal.
    pub example: String,
    /// Whether the figures count bytes, and not events.
    pub counts_bytes: bool,
    /// The figure of the period before the fault.
    pub before: u64,
    /// The figure of the period after the recovery, or 0 if the event has stopped during it.
    pub after: u64,
    /// Whether the container has stopped some of its work. Any other change is harmless.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ends_work: bool,
    /// The reason for which the user accepts the change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted: Option<String>,
}

impl ComparedContainer {
    /// Returns the changes that the user has not accepted.
    pub fn open_changes(&self) -> impl Iterator<Item = &Change> {
        self.changes.iter().filter(|change| change.accepted.is_none())
    }

    /// Whether it has stopped some of its work, and the user has not accepted that.
    pub fn has_stopped_work(&self) -> bool {
        self.open_changes().any(|change| change.ends_work)
    }

    /// Whether it has a change that the user has not accepted.
    pub fn has_changed(&self) -> bool {
        self.open_changes().next().is_some()
    }
}

impl SteadyState {
    /// Returns the number of containers with a change that is not accepted. It is `None` if nothing was compared, or if
    /// all containers were idle and stayed so.
    pub fn changed(&self) -> Option<usize> {
        let has_evidence = self.containers.iter().any(|it| !it.signals.is_empty() || !it.changes.is_empty());
        has_evidence.then(|| self.containers.iter().filter(|it| it.has_changed()).count())
    }

    /// Adds another run of the same scenario. Each container keeps the changes of the first run in which it has stopped
    /// some work, or else has changed.
    pub fn add(&mut self, run: &SteadyState) {
        self.not_compared = self.not_compared.or(run.not_compared);
        if self.containers.is_empty() {
            self.containers.clone_from(&run.containers);
        }
        for (own, other) in self.containers.iter_mut().zip(&run.containers) {
            if !own.has_changed() && !other.changes.is_empty()
                || !own.has_stopped_work() && other.has_stopped_work()
                || own.signals.is_empty() && own.changes.is_empty()
            {
                own.clone_from(other);
            }
        }
    }
}
