//! Adds what operators do to pods, and the time that Kubernetes needs to bring pods back.

use crate::description::Command;
use firedrill_engine::system::DataPods;
use serde_json::{Value, json};

/// The kubelet waits up to this many seconds before it restarts a container that keeps failing.
const BACK_OFF_MAX: f64 = 300.0;
/// Most pods end long before their grace period does, which some operators set to half an hour.
const GRACE_MAX: f64 = 120.0;
/// The shell ends at the first error, and a node that stays cordoned would keep its pod from returning.
const DRAIN: &str = "kubectl drain $NODE --ignore-daemonsets --delete-emptydir-data --force --timeout=20s || failed=1; \
                     kubectl uncordon $NODE; exit ${failed:-0}";

/// Deletes a pod at once, with its volumes.
pub(crate) const DESTROY: &str = "kubectl delete --namespace $NAMESPACE --wait=false pvc $CLAIMS || [ -z \"$CLAIMS\" ]; \
                                  kubectl delete --namespace $NAMESPACE --wait=false pod $POD --force";

pub(crate) fn moves_pods(command: &Command) -> bool {
    command.words.starts_with("kubectl ")
}

pub(crate) fn extend(description: &mut Value, pods: &DataPods) {
    // A pod without claims loses its data when it is replaced, and no system survives that on all nodes.
    let may_replace = pods.has_claims || description["durable"] != true;
    let commands = [
        (may_replace, "kubectl delete --namespace $NAMESPACE --wait=false pod $POD"),
        (may_replace, "kubectl delete --namespace $NAMESPACE --wait=false pod $POD --grace-period=1"),
        (may_replace, DRAIN),
        (may_replace && pods.can_roll, "kubectl rollout restart --namespace $NAMESPACE $WORKLOAD"),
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
            (firedrill_gallery::profiles::formula::seconds_in(&description[name]).unwrap_or_default() + more)
                .into();
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::DRAIN;
    use std::process::Command;

    #[test]
    fn a_drain_reports_its_result_and_always_uncordons_its_node() {
        for status in [0, 1] {
            let script = format!("kubectl() {{ echo $1 $2; [ $1 != drain ] || return {status}; }}; {DRAIN}");
            let output = Command::new("sh").args(["-ec", &script]).env("NODE", "node-1").output().unwrap();
            assert_eq!(String::from_utf8_lossy(&output.stdout), "drain node-1\nuncordon node-1\n");
            assert_eq!(output.status.code(), Some(status));
        }
    }
}
