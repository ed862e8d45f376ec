//! Waits until the pods of the manifests are ready, and says what keeps them from that.

use super::manifests::Manifests;
use super::start::cluster_of;
use super::{Config, node_labels};
use firedrill_binary::Startup;
use firedrill_kubelet::control_plane::{API_SERVER, GATEWAY, KUBECTL};
use firedrill_kubelet::object::Object;
use firedrill_kubelet::{Cluster, UnreadyKind};
use firedrill_simulator::activity::{self, Phase};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;

pub(super) const ROUND: Duration = Duration::from_secs(1);
/// The wait ends if an obstacle remains and no new one has appeared for this long.
const STALLED_AFTER: Duration = Duration::from_secs(180);
/// The wait ends at any obstacle after this time, even if the start still makes progress.
const START_WITHIN: Duration = Duration::from_secs(1_800);
/// The commands of the setting `set_up` begin when all pods have run for this long, even if some are not ready.
const SET_UP_AFTER: Duration = Duration::from_secs(30);
/// No further pod is expected when all have been ready for this long.
const SETTLED_AFTER: Duration = Duration::from_secs(2);
/// An operator creates its pods only after it has become ready itself.
const SETTLED_WITH_OPERATOR_AFTER: Duration = Duration::from_secs(30);

/// Returns null if the API server gives no answer.
pub(super) fn get(world: &mut dyn Startup, path: &str) -> Value {
    let node = cluster_of(world).settings().process(KUBECTL);
    world.get_json(node, GATEWAY.port(), path)
}

/// A part of the cluster for which the start waits.
#[derive(Default)]
struct Obstacle {
    what: String,
    why: String,
    /// The node whose output may explain it.
    node: Option<usize>,
    is_only_unready: bool,
}

/// Returns what the start still waits for: the control plane, else a pod that is not ready, else a workload that lacks
/// pods.
fn obstacle(cluster: &Cluster, manifests: &Manifests) -> Option<Obstacle> {
    if !cluster.has_applied_manifests() && manifests.has_hooks() && cluster.pods().next().is_some() {
        let why = "have not ended".to_owned();
        return Some(Obstacle { what: "Helm's hooks".to_owned(), why, ..Obstacle::default() });
    }
    if !cluster.has_applied_manifests() {
        return Some(Obstacle {
            what: "the control plane".to_owned(),
            why: "has not taken the manifests".to_owned(),
            node: Some(cluster.settings().process(API_SERVER)),
            is_only_unready: false,
        });
    }
    let late = cluster.pods().filter_map(|pod| Some((pod.name(), cluster.unready(pod)?)));
    late.min_by_key(|(name, unready)| (unready.kind, *name))
        .map(|(name, unready)| Obstacle {
            what: format!("the pod {name}"),
            why: format!("is not ready, because {}", unready.why),
            node: unready.node,
            is_only_unready: unready.kind == UnreadyKind::FailsReadiness,
        })
        .or_else(|| lacking_workload(cluster, manifests))
}

fn lacking_workload(cluster: &Cluster, manifests: &Manifests) -> Option<Obstacle> {
    let name = |workload: &Value| format!("{}/{}", workload["kind"].text().to_lowercase(), workload.name());
    let pods_of = |workload: &Value| {
        cluster.slots().iter().filter(|slot| slot.workload() == Some(name(workload))).count() as u64
    };
    let idle = manifests.workloads().find(|it| pods_of(it) < it["spec"]["replicas"].as_u64().unwrap_or(1));
    idle.map(|it| Obstacle {
        what: name(it),
        why: format!("has only {} of its pods", pods_of(it)),
        ..Obstacle::default()
    })
}

/// Waits until all pods have been ready for a while, and then returns `None`. If the wait ends at a pod that only fails
/// its readiness probe, it returns the reason as a warning, because some charts keep their standbys unready. That is an
/// error, like any other obstacle, in a run whose discovery found a healthy cluster.
pub(super) fn await_pods(
    world: &mut dyn Startup,
    manifests: &Manifests,
    config: &Config,
) -> Result<Option<String>, String> {
    let has_hooks = manifests.has_hooks();
    let settled_after = if manifests.has_operator() { SETTLED_WITH_OPERATOR_AFTER } else { SETTLED_AFTER };
    let mut seen = BTreeSet::new();
    let mut progress_at = Duration::ZERO;
    let mut waited_at = Duration::ZERO;
    activity::enter(Phase::Starting(vec!["the control plane".to_owned()]));
    while world.wait(ROUND) {
        let now = world.now();
        let Some(Obstacle { what, why, node, is_only_unready }) = obstacle(cluster_of(world), manifests)
        else {
            // A run knows from its discovery which pods will come.
            let has_all_pods =
                config.has_stored_roles() && cluster_of(world).slots().iter().all(|it| !it.pod.is_null());
            if now >= waited_at + if has_all_pods { SETTLED_AFTER } else { settled_after } {
                return Ok(None);
            }
            continue;
        };
        activity::enter(Phase::Starting(vec![what.clone()]));
        // The output of a probe may differ each time.
        let is_new = seen.insert(format!("{what} {}", why.split('(').next().unwrap_or_default()));
        // Each hook has a timeout of its own, which ends the start with a better explanation.
        let runs_hooks = has_hooks && !cluster_of(world).has_applied_manifests();
        progress_at = if is_new || runs_hooks { now } else { progress_at };
        waited_at = now;
        // The commands of `set_up` may be what the pods wait for, as when they unseal a server.
        if is_only_unready
            && !manifests.hints.project.set_up.is_empty()
            && now > progress_at + SET_UP_AFTER
            && lacking_workload(cluster_of(world), manifests).is_none()
        {
            return Ok(None);
        }
        if now > START_WITHIN.min(progress_at + STALLED_AFTER) {
            let details =
                if let Some(node) = node { world.explanation(node) } else { failed_creation(world) };
            let advice = if why.contains("node affinity/selector") { node_labels::ADVICE } else { "" };
            let message =
                format!("{} s after the start of the cluster, {what} {why}{details}{advice}", now.as_secs());
            let may_go_on = is_only_unready && (config.starts_degraded || !config.has_stored_roles());
            return if may_go_on { Ok(Some(message)) } else { Err(message) };
        }
    }
    Err("the cluster has not started".to_owned())
}

/// Quotes a controller that could not create a pod, as a further sentence.
fn failed_creation(world: &mut dyn Startup) -> String {
    let events = get(world, "/api/v1/events?fieldSelector=reason%3DFailedCreate");
    events["items"]
        .items()
        .last()
        .map(|event| format!(". A controller says: {}", event["message"].text()))
        .unwrap_or_default()
}
