//! Configures the real scheduler to pack the pods.
//!
//! The strategy `MostAllocated` cannot do that here: its score is a whole percentage, which small pods do not move on our large nodes.
//! So every pod gets a preference for the nodes in a fixed order instead.

use super::nodes;
use crate::kubernetes::Config;
use firedrill_engine::topology::Placement;
use serde_json::{Value, json};

pub(in crate::kubernetes) const FILE: &str = "/data/scheduler.json";

/// The first minor release of Kubernetes that reads this version of the configuration.
const FIRST_RELEASE: u32 = 25;

/// One point of a preferred rule outweighs the 100 points that the order of the nodes can give.
const WEIGHT_OF_PREFERENCES: u32 = 101;

/// Whether a control plane with this answer to `/version` can pack pods.
pub(in crate::kubernetes) fn can_pack(version: &Value) -> bool {
    let minor = version["gitVersion"].as_str().and_then(|it| it.split('.').nth(1)?.parse::<u32>().ok());
    minor.is_none_or(|minor| minor >= FIRST_RELEASE)
}

/// Returns the text of [`FILE`], unless the scheduler keeps its defaults.
pub(in crate::kubernetes) fn configuration(config: &Config) -> Option<String> {
    let preferences: &[&str] = match config.placement {
        Placement::Spread => return None,
        Placement::Close => &["InterPodAffinity", "PodTopologySpread"],
        Placement::Packed => &[],
    };
    let mut scores = vec![json!({ "name": "NodeAffinity", "weight": 1 })];
    scores.extend(preferences.iter().map(|name| json!({ "name": name, "weight": WEIGHT_OF_PREFERENCES })));
    let order = nodes::of(config).into_iter().rev().zip(1..).map(|(node, weight)| {
        let is_node = json!({ "key": "metadata.name", "operator": "In", "values": [node.name] });
        json!({ "weight": weight, "preference": { "matchFields": [is_node] } })
    });
    let affinity = json!({ "preferredDuringSchedulingIgnoredDuringExecution": Vec::from_iter(order) });
    let configuration = json!({
        "apiVersion": "kubescheduler.config.k8s.io/v1",
        "kind": "KubeSchedulerConfiguration",
        // With a configuration, the scheduler ignores its option `--kubeconfig`.
        "clientConnection": { "kubeconfig": "/data/.kube/config" },
        "leaderElection": { "leaderElect": false },
        "profiles": [{
            "schedulerName": "default-scheduler",
            "plugins": { "score": { "disabled": [{ "name": "*" }], "enabled": scores } },
            "pluginConfig": [
                { "name": "NodeAffinity", "args": { "addedAffinity": affinity } },
                // By default, the scheduler spreads the pods of a workload that has no constraints.
                { "name": "PodTopologySpread", "args": { "defaultingType": "List", "defaultConstraints": [] } },
            ],
        }],
    });
    Some(configuration.to_string())
}
