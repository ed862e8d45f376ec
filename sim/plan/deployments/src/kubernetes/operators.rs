//! Finds the operators among the pods. An operator is a workload of the manifests that may watch a custom resource with pods.

use super::kind::is_custom_resource;
use super::manifests::Manifests;
use crate::discovery::resources::CustomResource;
use firedrill_kubelet::Slot;
use firedrill_kubelet::object::Object;
use serde_json::Value;

fn group_of(object: &Value) -> &str {
    object["apiVersion"].text().split_once('/').map_or("", |(group, _)| group)
}

fn has_any(list: &Value, wanted: &[&str]) -> bool {
    list.items().iter().any(|item| wanted.contains(&item.text()))
}

/// The objects of the manifests, with the namespace of each.
struct Objects<'a>(Vec<(&'a str, &'a Value)>);

impl<'a> Objects<'a> {
    fn of(manifests: &'a Manifests) -> Objects<'a> {
        Objects(manifests.objects().map(|it| (manifests.namespace_of(it), it)).collect())
    }

    fn custom(&self) -> impl Iterator<Item = (&'a str, &'a Value)> {
        self.0.iter().copied().filter(|(_, object)| is_custom_resource(object))
    }

    /// Whether the role of a binding allows to watch this group of resources.
    fn grants(&self, role: &Value, group: &str) -> bool {
        let allows = |rule: &Value| {
            has_any(&rule["apiGroups"], &[group, "*"]) && has_any(&rule["verbs"], &["list", "watch", "*"])
        };
        let has_rule = |object: &Value| object["rules"].items().iter().any(allows);
        let is_meant = |it: &Value| it["kind"] == role["kind"] && it.name() == role["name"].text();
        // The control plane fills an aggregated role with the rules of others.
        let collects_rule =
            |it: &Value| it["aggregationRule"].is_object() && self.0.iter().any(|(_, other)| has_rule(other));
        role["name"] == "cluster-admin"
            || self.0.iter().any(|(_, it)| is_meant(it) && (has_rule(it) || collects_rule(it)))
    }

    /// Whether the service account of a pod may watch one of these groups of resources.
    fn may_watch(&self, pod: &Value, groups: &[&str]) -> bool {
        let account = pod["spec"]["serviceAccountName"].as_str().unwrap_or("default");
        let binds_pod = |(namespace, binding): &&(&str, &Value)| {
            binding["subjects"].items().iter().any(|subject| {
                subject["kind"] == "ServiceAccount"
                    && subject["name"] == account
                    && subject["namespace"].as_str().unwrap_or(namespace) == pod.namespace()
            })
        };
        let mut roles = self.0.iter().filter(binds_pod).map(|(_, binding)| &binding["roleRef"]);
        roles.any(|role| groups.iter().any(|group| self.grants(role, group)))
    }
}

fn is_of_manifests(manifests: &Manifests, slot: &Slot) -> bool {
    let name = |workload: &Value| format!("{}/{}", workload["kind"].text().to_lowercase(), workload.name());
    manifests.workloads().any(|it| Some(name(it)) == slot.workload())
}

/// Returns the custom resource from which an operator has made this pod.
pub(super) fn resource_of(manifests: &Manifests, slot: &Slot) -> Option<CustomResource> {
    if is_of_manifests(manifests, slot) {
        return None;
    }
    let resource = |(namespace, object): (&str, &Value)| {
        let kind = format!("{}.{}", object["kind"].text(), group_of(object));
        CustomResource::new(kind, namespace, object.name(), &object["spec"])
    };
    let all = Vec::from_iter(Objects::of(manifests).custom().map(resource));
    CustomResource::of_pod(&all, &slot.pod, &manifests.catalog).cloned()
}

/// Whether a pod of the manifests may watch a resource from which pods were made. Other controllers, such as those of Secrets, have no
/// part in a failover.
pub(super) fn is_operator(manifests: &Manifests, slot: &Slot, all: &[Slot]) -> bool {
    if !is_of_manifests(manifests, slot) || !slot.claims().is_empty() {
        return false;
    }
    let resources = Vec::from_iter(all.iter().filter_map(|it| resource_of(manifests, it)));
    let groups = Vec::from_iter(resources.iter().map(CustomResource::group));
    Objects::of(manifests).may_watch(&slot.pod, &groups)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_an_account_that_may_watch_a_resource_of_the_manifests_is_an_operator() {
        let role = |name: &str, group: &str| json!({ "kind": "Role", "metadata": { "name": name }, "rules": [{ "apiGroups": [group], "verbs": ["watch"] }] });
        let binding = |name: &str| json!({ "roleRef": { "kind": "Role", "name": name }, "subjects": [{ "kind": "ServiceAccount", "name": name }] });
        let all =
            [role("operator", "db.test"), binding("operator"), role("labeller", ""), binding("labeller")];
        let may_watch = |groups: &[&str], namespace: &str, account: &str| {
            let pod =
                json!({ "metadata": { "namespace": namespace }, "spec": { "serviceAccountName": account } });
            Objects(all.iter().map(|it| ("shop", it)).collect()).may_watch(&pod, groups)
        };
        assert!(may_watch(&["db.test"], "shop", "operator"));
        assert!(
            !may_watch(&["db.test"], "shop", "labeller") && !may_watch(&["db.test"], "other", "operator")
        );
        assert!(!may_watch(&[], "shop", "operator"), "without a resource, it operates nothing");
    }
}
