//! Waits until the workloads and the operators have replaced their pods, and the new pods are ready.

use super::pods;
use crate::api::Mirror;
use crate::object::{Object, has_ended};
use crate::view::{self, OwnerKind};
use crate::{Slot, is_due};
use firedrill_binary::orchestration::Runtime;
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;

/// The state that a rollout must reach, and the time that it has for that.
#[derive(Clone, Copy, Default)]
pub(super) struct Terms {
    pub(super) timeout: Duration,
    /// No pod must have changed for this long.
    pub(super) quiet: Duration,
    /// Some charts keep their standbys unready, so this many pods may stay so.
    pub(super) unready: usize,
}

#[derive(Clone)]
pub(super) struct Rollout {
    terms: Terms,
    pods: Mirror,
    workloads: [Mirror; 3],
    /// The UID of each pod, and whether the pod is ready.
    seen: BTreeSet<(String, bool)>,
    changed_at: Duration,
    deadline: Duration,
}

/// Returns the pods that are meant to keep running.
pub(super) fn lasting(pods: &Mirror) -> impl Iterator<Item = &Value> {
    pods.all().filter(|pod| view::Pod(pod).owner().kind() != OwnerKind::Job && !has_ended(pod))
}

pub(super) fn is_serving(pod: &Value) -> bool {
    pod.is_ready() && !pod.is_deleted()
}

/// Whether the controller of a Deployment, a StatefulSet or a DaemonSet has replaced all pods that it will replace.
fn has_rolled(workload: &Value) -> bool {
    let number = |value: &Value| value.as_u64().unwrap_or(0);
    let spec = &workload["spec"];
    let status = &workload["status"];
    if number(&status["observedGeneration"]) < number(&workload["metadata"]["generation"]) {
        return false;
    }
    if spec["updateStrategy"]["type"] == "OnDelete" || spec["paused"] == true {
        return true;
    }
    let Some(wanted) = spec["replicas"].as_u64() else {
        return number(&status["updatedNumberScheduled"]) >= number(&status["desiredNumberScheduled"]);
    };
    let spared = number(&spec["updateStrategy"]["rollingUpdate"]["partition"]);
    number(&status["replicas"]) == wanted && number(&status["updatedReplicas"]) + spared >= wanted
}

impl Rollout {
    pub(super) fn new(terms: Terms, from: usize, now: Duration) -> Rollout {
        Rollout {
            terms,
            pods: Mirror::new(from, "/api/v1/pods", ""),
            workloads: ["statefulsets", "deployments", "daemonsets"]
                .map(|resource| Mirror::new(from, &format!("/apis/apps/v1/{resource}"), "")),
            seen: BTreeSet::new(),
            changed_at: now,
            deadline: now + terms.timeout + terms.quiet,
        }
    }

    pub(super) fn step(&mut self, runtime: &mut dyn Runtime, slots: &[Slot]) -> Option<Result<(), String>> {
        self.workloads.iter_mut().for_each(|it| _ = it.step(runtime));
        if self.pods.step(runtime) {
            let now = lasting(&self.pods).map(|pod| (pod.uid().to_owned(), is_serving(pod))).collect();
            if self.seen != now {
                self.seen = now;
                self.changed_at = runtime.now();
            }
        }
        let unready = Vec::from_iter(lasting(&self.pods).filter(|pod| !is_serving(pod)));
        let late_pod = unready.get(self.terms.unready);
        let late_workload = self.workloads.iter().flat_map(Mirror::all).find(|it| !has_rolled(it));
        if late_pod.is_none()
            && late_workload.is_none()
            && is_due(runtime, self.changed_at + self.terms.quiet)
        {
            return Some(Ok(()));
        }
        if !is_due(runtime, self.deadline) {
            return None;
        }
        let why = match (late_pod, late_workload) {
            (Some(pod), _) => {
                format!("the pod {} is not ready{}", pod.name(), pods::details(runtime, slots, pod))
            }
            (None, Some(workload)) => format!("{} lacks some of its new pods", workload.name()),
            (None, None) => "the pods keep changing".to_owned(),
        };
        Some(Err(format!("the rollout has not ended within {} s: {why}", self.terms.timeout.as_secs())))
    }

    pub(super) fn close(&mut self, runtime: &mut dyn Runtime) {
        self.workloads.iter_mut().chain([&mut self.pods]).for_each(|it| it.close(runtime));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_workload_has_rolled_when_its_strategy_leaves_no_pod_to_replace() {
        let has_rolled_with = |strategy: Value, observed: u8, updated: u8| {
            has_rolled(&json!({
                "metadata": { "generation": 2 },
                "spec": { "replicas": 3, "updateStrategy": strategy },
                "status": { "observedGeneration": observed, "replicas": 3, "updatedReplicas": updated },
            }))
        };
        assert!(has_rolled_with(json!({}), 2, 3));
        assert!(!has_rolled_with(json!({}), 1, 3) && !has_rolled_with(json!({}), 2, 2));
        assert!(has_rolled_with(json!({ "rollingUpdate": { "partition": 1 } }), 2, 2));
        assert!(has_rolled_with(json!({ "type": "OnDelete" }), 2, 0));
    }
}
