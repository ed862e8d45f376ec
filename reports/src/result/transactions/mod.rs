//! Defines the results of the transactions of many runs.

mod sum;

pub use sum::of_campaign;

use super::Seed;
use super::cover::AdvisedChange;
use firedrill_checkers::measure::transactions::{Anomaly, Promise, ReplicaReads};
use firedrill_checkers::transactions::Level;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The transactions of a scenario, or of all scenarios with the same servers and settings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct TransactionSummary {
    pub scenarios: Vec<String>,
    pub committed: u64,
    pub aborted: u64,
    pub unknown: u64,
    pub concurrent: u64,
    /// The settings of the first run that has any.
    pub settings: BTreeMap<String, String>,
    /// The strongest model that held in every run that has tested one.
    pub held: Option<Level>,
    /// The reason why `held` is `None`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why_untested: Option<String>,
    /// If the runs have different promises, this is a broken one, or else the weakest.
    pub promise: Option<Promise>,
    pub lost: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replicas: Option<ReplicaReads>,
    /// The forbidden anomalies come first, and then the gravest.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub anomalies: Vec<Example>,
}

/// The smallest example of one kind of anomaly. Its `count` is the sum of all runs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Example {
    pub scenario: String,
    pub seed: Seed,
    /// The command that replays its run. Only the command line knows it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub replay: String,
    pub anomaly: Anomaly,
}

/// A change that its profile names against anomalies which fail no drill. It was not measured.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Prevention {
    /// The kind of the clue that these anomalies would give if they were forbidden.
    pub clue: String,
    /// Its `fits` names the scenarios.
    pub change: AdvisedChange,
    /// The line of `firedrill.yaml` that forbids the anomalies, so that the change is measured.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub demand: Option<String>,
}

impl Prevention {
    pub fn new(clue: &str, change: AdvisedChange, demand: Option<String>) -> Prevention {
        Prevention { clue: clue.to_owned(), change, demand }
    }
}
