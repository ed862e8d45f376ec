//! Adds what operators do to pods, and the time that Kubernetes needs to bring pods back.

use firedrill_engine::systems::kubernetes::PodFacts;
use serde_json::{Value, json};

/// The kubelet waits up to this many seconds before it restarts a container that keeps failing.
const BACK_OFF_MAX: f64 = 300.0;
/// Most pods end long before their grace period does, which some operators set to half an hour.
const GRACE_MAX: f64 = 120.0;

pub(crate) fn extend(description: &mut Value, pods: &PodFacts) {
    // A pod without claims loses its data when it is replaced, and no system survives that on all nodes.
    let may_replace = pods.has_claims || description["durable"] != true;
    let commands = [
        (may_replace, "kubectl delete --namespace $NAMESPACE --wait=false pod $POD"),
        (may_replace, "kubectl delete --namespace $NAMESPACE --wait=false pod $POD --grace-period=1"),
        (
            may_replace,
            // The shell ends at the first error, and a node that stays cordoned would keep its pod from returning.
            "kubectl drain $NODE --ignore-daemonsets --delete-emptydir-data --force --timeout=20s || failed=1; kubectl uncordon $NODE; exit ${failed:-0}",
        ),
        (
            may_replace && !pods.rolling_workloads.is_empty(),
            "kubectl rollout restart --namespace $NAMESPACE $WORKLOAD",
        ),
    ];
    let added = commands
        .into_iter()
        .filter(|(applies, _)| *applies)
        .map(|(_, words)| json!({ "target": "data", "words": words }));
    description["commands"] =
        description["commands"].as_array().into_iter().flatten().cloned().chain(added).collect();
    let ready = pods.ready_time.0.as_secs_f64();
    let rollout = pods.count as f64 * (pods.grace_period.0.as_secs_f64().min(GRACE_MAX) + ready);
    for (name, more) in [("rejoins", ready), ("recovery", BACK_OFF_MAX + rollout)] {
        description[name] =
            (crate::formula::seconds_in(&description[name]).unwrap_or_default() + more).into();
    }
}
