//! Reads the rules by which a pod asks for nodes, and for the presence or absence of other pods.

use super::nodes::Node;
use firedrill_kubelet::object::{Object, containers_of};
use firedrill_kubelet::selector::{meets, selects};
use serde_json::{Value, json};

const REQUIRED: &str = "requiredDuringSchedulingIgnoredDuringExecution";
const PREFERRED: &str = "preferredDuringSchedulingIgnoredDuringExecution";
pub(super) const TOGETHER: &str = "podAffinity";
pub(super) const APART: &str = "podAntiAffinity";

/// Returns the required terms of [`TOGETHER`] or [`APART`].
pub(super) fn required<'a>(pod: &'a Value, kind: &str) -> &'a [Value] {
    pod["spec"]["affinity"][kind][REQUIRED].items()
}

/// Returns the preferred terms of [`TOGETHER`] or [`APART`], with their weights.
pub(super) fn preferred<'a>(pod: &'a Value, kind: &str) -> impl Iterator<Item = (&'a Value, i64)> + use<'a> {
    pod["spec"]["affinity"][kind][PREFERRED].items().iter().map(|it| (&it["podAffinityTerm"], weight(it)))
}

pub(super) fn constraints(pod: &Value) -> &[Value] {
    pod["spec"]["topologySpreadConstraints"].items()
}

fn weight(preference: &Value) -> i64 {
    preference["weight"].as_i64().unwrap_or(1)
}

/// Whether a term or a constraint of `owner` is about `other`. A missing selector selects nothing, and an empty one everything.
pub(super) fn is_about(term: &Value, owner: &Value, other: &Value) -> bool {
    let of_namespaces = &term["namespaceSelector"];
    let is_in_namespace = if term["namespaces"].items().is_empty() && of_namespaces.is_null() {
        owner.namespace() == other.namespace()
    } else {
        let labels = json!({ "kubernetes.io/metadata.name": other.namespace() });
        term["namespaces"].items().iter().any(|it| it == other.namespace())
            || of_namespaces.is_object() && selects(of_namespaces, &labels)
    };
    let labels = &other["metadata"]["labels"];
    // A key that the owner lacks is ignored.
    let has_same = |key: &Value| Some(*owner["metadata"]["labels"].get(key.text())? == labels[key.text()]);
    is_in_namespace
        && term["labelSelector"].is_object()
        && selects(&term["labelSelector"], labels)
        && term["matchLabelKeys"].items().iter().all(|key| has_same(key) != Some(false))
        && term["mismatchLabelKeys"].items().iter().all(|key| has_same(key) != Some(true))
}

/// Whether two nodes have the same value of a term's `topologyKey`. A node without that label is beside no node, not even itself.
pub(super) fn are_beside(term: &Value, one: &Node, other: &Node) -> bool {
    let key = term["topologyKey"].text();
    one.labels[key].is_string() && one.labels[key] == other.labels[key]
}

fn meets_term(term: &Value, node: &Node) -> bool {
    term["matchExpressions"].items().iter().all(|it| meets(it, node.labels[it["key"].text()].as_str()))
        && term["matchFields"].items().iter().all(|it| meets(it, Some(&node.name)))
}

/// Whether a node meets a pod's `nodeSelector` and its required node affinity.
pub(super) fn suits(pod: &Value, node: &Node) -> bool {
    let terms = pod["spec"]["affinity"]["nodeAffinity"][REQUIRED]["nodeSelectorTerms"].items();
    pod["spec"]["nodeSelector"].fields().all(|(key, value)| node.labels[key] == *value)
        && (terms.is_empty() || terms.iter().any(|term| meets_term(term, node)))
}

/// Returns the sum of the weights with which a pod prefers a node.
pub(super) fn liking(pod: &Value, node: &Node) -> i64 {
    let preferences = pod["spec"]["affinity"]["nodeAffinity"][PREFERRED].items().iter();
    preferences.filter(|it| meets_term(&it["preference"], node)).map(weight).sum()
}

pub(super) fn share_host_port(one: &Value, other: &Value) -> bool {
    let ports =
        |pod| containers_of(pod).flat_map(|it| it["ports"].items()).filter_map(|it| it["hostPort"].as_u64());
    ports(one).any(|port| port > 0 && ports(other).any(|it| it == port))
}
