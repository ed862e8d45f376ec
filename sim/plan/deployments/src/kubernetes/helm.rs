//! Reads what an object means to Helm 3: its hooks, its place in the order of kinds, and its origin in a chart.

use firedrill_kubelet::object::Object;
use serde_json::Value;

/// `InstallOrder` in `pkg/releaseutil/kind_sorter.go`, without its kinds of lists.
const KINDS: &str = "PriorityClass Namespace NetworkPolicy ResourceQuota LimitRange PodSecurityPolicy PodDisruptionBudget \
    ServiceAccount Secret ConfigMap StorageClass PersistentVolume PersistentVolumeClaim CustomResourceDefinition ClusterRole \
    ClusterRoleBinding Role RoleBinding Service DaemonSet Pod ReplicationController ReplicaSet Deployment \
    HorizontalPodAutoscaler StatefulSet Job CronJob IngressClass Ingress APIService";

pub(super) const INSTALL: [&str; 2] = ["pre-install", "post-install"];
pub(super) const UPGRADE: [&str; 2] = ["pre-upgrade", "post-upgrade"];
pub(super) const ROLLBACK: [&str; 2] = ["pre-rollback", "post-rollback"];
const OTHER_EVENTS: [&str; 4] = ["pre-delete", "post-delete", "test", "test-success"];

/// The moments at which Helm can delete the object of a hook.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Deletion {
    BeforeCreation,
    AfterSuccess,
    AfterFailure,
}

fn words_of(object: &Value, annotation: &str) -> Option<Vec<String>> {
    let text = object["metadata"]["annotations"][annotation].as_str()?;
    Some(text.split(',').map(|word| word.trim().to_lowercase()).collect())
}

pub(super) fn is_hook(object: &Value) -> bool {
    words_of(object, "helm.sh/hook").is_some()
}

/// Whether an object is a hook of one of these events. Helm skips a hook that also names an unknown event.
pub(super) fn runs_at(object: &Value, events: &[&str]) -> bool {
    let own = words_of(object, "helm.sh/hook").unwrap_or_default();
    let known = [&INSTALL[..], &UPGRADE, &ROLLBACK, &OTHER_EVENTS].concat();
    own.iter().all(|it| known.contains(&it.as_str())) && own.iter().any(|it| events.contains(&it.as_str()))
}

pub(super) fn is_deleted(hook: &Value, moment: Deletion) -> bool {
    let policy = match moment {
        Deletion::BeforeCreation => "before-hook-creation",
        Deletion::AfterSuccess => "hook-succeeded",
        Deletion::AfterFailure => "hook-failed",
    };
    // The deletion of a definition would take its resources with it.
    hook["kind"] != "CustomResourceDefinition"
        && words_of(hook, "helm.sh/hook-delete-policy")
            .map_or(moment == Deletion::BeforeCreation, |all| all.iter().any(|it| it == policy))
}

/// Whether an object stays when a release no longer has it.
pub(super) fn is_kept(object: &Value) -> bool {
    object["metadata"]["annotations"]["helm.sh/resource-policy"] == "keep"
}

/// Other kinds come last, in the order of the alphabet.
pub(super) fn rank_of_kind(object: &Value) -> (usize, String) {
    let kind = object["kind"].text();
    (KINDS.split(' ').position(|it| it == kind).unwrap_or(usize::MAX), kind.to_owned())
}

pub(super) fn rank_of_hook(hook: &Value) -> (i64, String, (usize, String)) {
    let weight = hook["metadata"]["annotations"]["helm.sh/hook-weight"].text().parse().unwrap_or(0);
    (weight, hook.name().to_owned(), rank_of_kind(hook))
}

/// Returns the chart of a document that has the comment with which `helm template` names its template. A subchart counts as its parent.
pub(super) fn chart_of(text: &str) -> Option<&str> {
    let comments = text.lines().take_while(|it| it.is_empty() || it.starts_with('#') || *it == "---");
    let path =
        comments.filter_map(|line| line.strip_prefix("# Source: ")).find(|it| it.contains("/templates/"))?;
    path.split('/').next()
}
