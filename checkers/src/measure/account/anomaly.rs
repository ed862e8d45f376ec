//! Defines an anomaly.

use crate::measure::{Linearizability, Measurement, transactions};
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
    /// A read missed a surviving write that was acknowledged before it began.
    StaleValue,
    /// A read returned a write that was later lost.
    LostValue,
    /// A write was applied twice.
    Duplicate,
    /// The transactions show this anomaly.
    #[serde(untagged)]
    Transactions(transactions::Kind),
}

/// Lists the anomalies that the checkers of a run have found.
pub(crate) fn of(run: &Measurement) -> Vec<Anomaly> {
    let mut all = Vec::new();
    if let Linearizability::Violated { key, why, .. } = &run.linearizable {
        all.push(Anomaly { kind: AnomalyKind::NotLinearizable, cases: 1, example: format!("{key}: {why}") });
    }
    let counted = [
        (AnomalyKind::UnwrittenValue, run.reads.unwritten),
        (AnomalyKind::StaleValue, run.reads.stale + run.reads.probe_stale),
        (AnomalyKind::LostValue, run.reads.dirty + run.reads.probe_dirty),
        (AnomalyKind::Duplicate, run.rpo.duplicates + run.rpo.probe_duplicates),
    ];
    for (kind, cases) in counted.into_iter().filter(|(_, cases)| *cases > 0) {
        all.push(Anomaly { kind, cases, example: String::new() });
    }
    for anomaly in run.transactions.iter().flat_map(|transactions| &transactions.anomalies) {
        let kind = AnomalyKind::Transactions(anomaly.kind);
        all.push(Anomaly { kind, cases: anomaly.count, example: anomaly.summary.clone() });
    }
    all
}
