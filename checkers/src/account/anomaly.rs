//! Defines an anomaly.

use crate::measure::transactions;
use serde::{Deserialize, Serialize};

/// A kind of answer that no consistent store gives.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Anomaly {
    /// Its kind.
    pub kind: AnomalyKind,
    /// The number of its cases, as far as they were counted.
    pub cases: u64,
    /// The operations of its smallest case, as the checker of the history prints them.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub example: String,
}

/// The kinds of anomalies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AnomalyKind {
    /// A key's operations have no linearization.
    NotLinearizable,
    /// A read returned a value that no client wrote.
    UnwrittenValue,
    /// A write was applied twice.
    Duplicate,
    /// The transactions show this anomaly.
    #[serde(untagged)]
    Transactions(transactions::Kind),
}
