//! Reads the `kind` of an object into a type.

use firedrill_kubelet::object::Object;
use serde_json::Value;

/// The kinds of objects that get a treatment of their own before the API server has them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ObjectKind {
    ConfigMap,
    CustomResourceDefinition,
    DaemonSet,
    Deployment,
    HorizontalPodAutoscaler,
    Ingress,
    Job,
    NetworkPolicy,
    Pod,
    PriorityClass,
    Secret,
    Service,
    StatefulSet,
    StorageClass,
    Other,
}

impl ObjectKind {
    /// Also takes a reference to an object, such as an entry of `ownerReferences`.
    pub(super) fn of(object: &Value) -> ObjectKind {
        match object["kind"].text() {
            "ConfigMap" => ObjectKind::ConfigMap,
            "CustomResourceDefinition" => ObjectKind::CustomResourceDefinition,
            "DaemonSet" => ObjectKind::DaemonSet,
            "Deployment" => ObjectKind::Deployment,
            "HorizontalPodAutoscaler" => ObjectKind::HorizontalPodAutoscaler,
            "Ingress" => ObjectKind::Ingress,
            "Job" => ObjectKind::Job,
            "NetworkPolicy" => ObjectKind::NetworkPolicy,
            "Pod" => ObjectKind::Pod,
            "PriorityClass" => ObjectKind::PriorityClass,
            "Secret" => ObjectKind::Secret,
            "Service" => ObjectKind::Service,
            "StatefulSet" => ObjectKind::StatefulSet,
            "StorageClass" => ObjectKind::StorageClass,
            _ => ObjectKind::Other,
        }
    }
}

/// Returns the API group of an object, which is empty for the core kinds.
pub(super) fn group_of(object: &Value) -> &str {
    object["apiVersion"].text().split_once('/').map_or("", |(group, _)| group)
}

/// Whether an object is for an operator. Its definition may be missing, because some operators create that themselves.
pub(super) fn is_custom_resource(object: &Value) -> bool {
    let group = object["apiVersion"].text().split_once('/').map_or("", |(group, _)| group);
    group.contains('.') && !group.ends_with(".k8s.io") && group != "cert-manager.io"
}

/// Returns the template of a workload's pods, or a pod itself.
pub(super) fn pod_template(object: &Value) -> &Value {
    if ObjectKind::of(object) == ObjectKind::Pod { object } else { &object["spec"]["template"] }
}
