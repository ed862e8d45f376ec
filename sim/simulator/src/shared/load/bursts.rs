//! Defines the settings of the bursts, in which clients contend for a few keys.

use firedrill_checkers::transactions::Level;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Short periods of contention: one when the load has begun, one at the first fault, and one at the first promotion after that.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Bursts {
    /// The number of operations that the clients of the workload send to one key, each as soon as its last one is answered.
    pub operations: u32,
    /// The number of transactions, compare-and-sets, locks and reads on lists of their own. They need a built-in client.
    pub transactions: u32,
    /// The number of further clients that send the transactions, from the machines of the workload's clients.
    pub transaction_clients: u16,
    /// Whether one client first stalls while it holds a lock, until that lock has expired.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub stalls: bool,
    /// The server's promises. The first one whose settings the sessions have must hold.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub promises: Vec<Promise>,
    /// A model that the transactions must keep, whatever the server promises.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub demand: Option<ConsistencyModel>,
    /// A model that they must keep together with the reads from replicas.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub demand_of_replicas: Option<ConsistencyModel>,
}

impl Default for Bursts {
    fn default() -> Self {
        Bursts {
            operations: 40,
            transactions: 30,
            transaction_clients: 4,
            stalls: false,
            promises: Vec::new(),
            demand: None,
            demand_of_replicas: None,
        }
    }
}

/// A consistency model that a server promises with certain settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Promise {
    /// Each of these settings of a session must have one of its values, as in `{"isolation": ["serializable"]}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub when: BTreeMap<String, Vec<String>>,
    /// The model that must then hold.
    pub model: ConsistencyModel,
    /// The documentation that makes the promise.
    pub source: String,
}

/// The consistency models. Each includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConsistencyModel {
    /// The writes of two transactions have one order.
    ReadUncommitted,
    /// A transaction reads only committed data.
    ReadCommitted,
    /// A transaction reads from one snapshot, and no update is lost.
    SnapshotIsolation,
    /// One order of all transactions explains every read.
    Serializable,
    /// That order keeps each client's own, so a client reads its own writes.
    SessionSerializable,
    /// That order keeps real time, so no read is stale. For single keys, this is linearizability.
    StrictSerializable,
}

impl From<ConsistencyModel> for Level {
    fn from(model: ConsistencyModel) -> Level {
        match model {
            ConsistencyModel::ReadUncommitted => Level::ReadUncommitted,
            ConsistencyModel::ReadCommitted => Level::ReadCommitted,
            ConsistencyModel::SnapshotIsolation => Level::SnapshotIsolation,
            ConsistencyModel::Serializable => Level::Serializable,
            ConsistencyModel::SessionSerializable => Level::SessionSerializable,
            ConsistencyModel::StrictSerializable => Level::StrictSerializable,
        }
    }
}
