//! Holds the facts about the pods of a deployment in Kubernetes.

use firedrill_contract::units::Span;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The settings of the data pods on which the drills depend. Each time is the longest among those pods.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PodFacts {
    pub count: usize,
    pub grace_period: Span,
    /// The time from a pod's arrival on its node until all its containers ran, and until it was ready.
    pub start_time: Span,
    pub ready_time: Span,
    pub has_claims: bool,
    /// The workloads that `kubectl rollout restart` would roll.
    pub rolling_workloads: BTreeSet<String>,
    /// The StatefulSets of the manifests that replace a pod only when it is deleted.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub on_delete_workloads: BTreeSet<String>,
    /// Whether any pod has used the DNS.
    pub uses_dns: bool,
    /// The names of the cluster's nodes.
    pub nodes: Vec<String>,
    /// Each zone with the containers that ran in it.
    pub zones: BTreeMap<String, Vec<String>>,
    /// All running pods, including those without data.
    pub seen: Vec<SeenPod>,
    /// The placements that make the loss of a node worse, and those for a zone.
    #[serde(default)]
    pub crowding: [Crowding; 2],
}

/// A pod as the first start has shown it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SeenPod {
    /// The name by which faults know it.
    pub name: String,
    pub metadata: Value,
    /// The name of each container in the pod, and in faults.
    pub containers: Vec<(String, String)>,
    /// The index of the container that is a data node.
    pub data_container: Option<usize>,
    pub is_primary: bool,
}

/// The ways in which the manifests let the loss of a node, or of a zone, take more than it must.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Crowding {
    /// Whether [`Placement::Close`] is worse than an even spread.
    pub is_close_worse: bool,
    /// Whether [`Placement::Packed`] is worse still.
    pub is_packed_worse: bool,
    /// A node that takes a quorum, all copies or all proxies along in the worst of these placements, and may not hold the primary.
    pub fullest_node: Option<String>,
}

/// Chooses a configuration of the scheduler.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "KubernetesPlacement")]
pub enum Placement {
    /// The scheduler has its default configuration, which spreads the pods.
    #[default]
    Spread,
    /// The scheduler packs the pods, unless a required or a preferred rule keeps them apart.
    Close,
    /// The scheduler packs the pods, unless a required rule keeps them apart.
    Packed,
}

impl Placement {
    pub fn is_default(&self) -> bool {
        *self == Placement::default()
    }
}
