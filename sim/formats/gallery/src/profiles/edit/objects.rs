//! Changes Kubernetes objects: a field of the objects of one kind, the spreading of pods, and their disruption budget.

use super::Step;
use super::draft::Splice;
use super::fields;
use super::outline::Node;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// This kind stands for the workloads of the containers concerned.
const WORKLOAD: &str = "{workload}";
const HOST_NAME: &str = "kubernetes.io/hostname";
const REQUIRED: &str = "requiredDuringSchedulingIgnoredDuringExecution";
const PREFERRED: &str = "preferredDuringSchedulingIgnoredDuringExecution";

#[derive(Clone, Debug)]
pub(crate) enum ObjectEdit {
    /// `kind` may end in its group, as in `Deployment.apps`. The keys of `path` are separated by dots.
    Field {
        kind: String,
        labels: BTreeMap<String, String>,
        path: String,
    },
    SpreadPods,
    LimitDisruptions,
}

/// Whether a label selector matches. An empty one matches all pods, and a missing one none.
fn selects(selector: &Value, labels: &Value) -> bool {
    let holds = |rule: &Value| {
        let own = &labels[rule["key"].as_str().unwrap_or_default()];
        let is_listed = items(&rule["values"]).contains(own);
        match rule["operator"].as_str() {
            Some("In") => is_listed,
            Some("NotIn") => !is_listed,
            Some("Exists") => !own.is_null(),
            _ => own.is_null(),
        }
    };
    selector.is_object()
        && selector["matchLabels"].as_object().into_iter().flatten().all(|(key, value)| labels[key] == *value)
        && items(&selector["matchExpressions"]).iter().all(holds)
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn json_at(object: &Node, path: &str) -> Value {
    object.at(path).map(Node::json).unwrap_or_default()
}

fn is_of_kind(object: &Node, wanted: &str) -> bool {
    let (kind, group) = wanted.split_once('.').unwrap_or((wanted, ""));
    let own_group = object.text_at("apiVersion").and_then(|it| it.split_once('/')).map(|(group, _)| group);
    object.text_at("kind") == Some(kind) && (group.is_empty() || own_group == Some(group))
}

impl Step<'_> {
    pub(super) fn change_objects(&self, edit: &ObjectEdit) -> Option<Vec<Splice>> {
        match edit {
            ObjectEdit::Field { kind, labels, path } => {
                let has_labels = |object: &&Node| {
                    let own = |key| object.at("metadata.labels")?.get(key)?.scalar();
                    labels.iter().all(|(key, value)| own(key) == Some(value))
                };
                let chosen = match kind.as_str() {
                    WORKLOAD => Vec::from_iter(&self.scope.workload),
                    _ => self.objects.iter().filter(|it| is_of_kind(it, kind)).collect(),
                };
                let each = chosen.into_iter().filter(has_labels).map(|object| self.set_field(object, path));
                let each = each.collect::<Option<Vec<_>>>()?;
                (!each.is_empty()).then(|| each.concat())
            }
            ObjectEdit::SpreadPods => self.spread_pods(self.scope.workload.as_ref()?),
            ObjectEdit::LimitDisruptions => self.limit_disruptions(self.scope.workload.as_ref()?),
        }
    }

    fn set_field(&self, object: &Node, path: &str) -> Option<Vec<Splice>> {
        let to = &self.edit.to;
        let new = serde_json::from_str(to).unwrap_or_else(|_| json!(to));
        let is_needed = match json_at(object, path) {
            Value::Null => self.edit.default.as_ref().is_none_or(|it| self.edit.is_needed(it)),
            old if old == new => false,
            Value::String(old) => self.edit.is_needed(&old),
            old => self.edit.is_needed(&old.to_string()),
        };
        if is_needed {
            fields::set(self.texts, object, &Vec::from_iter(path.split('.')), &new)
        } else {
            Some(Vec::new())
        }
    }

    /// Requires that no two pods of a workload share a node. A term that merely prefers that becomes the required one.
    fn spread_pods(&self, workload: &Node) -> Option<Vec<Splice>> {
        let labels = json_at(workload, "spec.template.metadata.labels");
        let is_own = |term: &Value| selects(&term["labelSelector"], &labels);
        let pod = workload.at("spec.template.spec")?;
        let apart = json_at(pod, "affinity.podAntiAffinity");
        if items(&apart[REQUIRED]).iter().any(is_own) {
            return Some(Vec::new());
        }
        let together = json_at(pod, "affinity.podAffinity");
        if items(&together[REQUIRED]).iter().any(|it| is_own(it) && it["topologyKey"] == HOST_NAME) {
            // Pods that must share a node cannot also be apart, so that term has to become its opposite. Renaming the key
            // would reverse the other terms too.
            if items(&together[REQUIRED]).len() + items(&together[PREFERRED]).len() > 1 {
                return None;
            }
            let affinity = pod.get("affinity")?;
            let (key, _) = affinity.own_entries().find(|(key, _)| key.scalar() == Some("podAffinity"))?;
            let renamed = self.texts.text(&key.written).replace("podAffinity", "podAntiAffinity");
            return affinity.get("podAntiAffinity").is_none().then(|| vec![key.written.becomes(renamed)]);
        }
        let is_for_nodes =
            |it: &&Value| is_own(&it["podAffinityTerm"]) && it["podAffinityTerm"]["topologyKey"] == HOST_NAME;
        let (promoted, preferred): (Vec<&Value>, Vec<&Value>) =
            items(&apart[PREFERRED]).iter().partition(is_for_nodes);
        let term = match promoted.first() {
            Some(preference) => preference["podAffinityTerm"].clone(),
            None => json!({"labelSelector": workload.at("spec.selector")?.json(), "topologyKey": HOST_NAME}),
        };
        let mut new = json!({ REQUIRED: ([items(&apart[REQUIRED]), &[term]].concat()) });
        if !preferred.is_empty() {
            new[PREFERRED] = json!(preferred);
        }
        fields::set(self.texts, pod, &["affinity", "podAntiAffinity"], &new)
    }

    /// Lets the budgets of a workload's pods allow one eviction at a time, or adds such a budget.
    fn limit_disruptions(&self, workload: &Node) -> Option<Vec<Splice>> {
        let labels = json_at(workload, "spec.template.metadata.labels");
        let namespaces = |budget: &Node| {
            budget
                .text_at("metadata.namespace")
                .map(str::to_owned)
                .zip(workload.text_at("metadata.namespace"))
        };
        let covers = |it: &&Node| {
            is_of_kind(it, "PodDisruptionBudget")
                && namespaces(it).is_none_or(|(one, other)| one == other)
                && selects(&json_at(it, "spec.selector"), &labels)
        };
        let all_but_one = json_at(workload, "spec.replicas").as_u64().map(|count| count.saturating_sub(1));
        let limited = |budget: &Node| {
            let spec = budget.get("spec")?;
            match spec.own("minAvailable") {
                Some(least) if all_but_one.is_some_and(|count| least.json() == count) => Some(Vec::new()),
                Some(_) => fields::replace(self.texts, spec, "minAvailable", "maxUnavailable", &json!(1)),
                None if json_at(spec, "maxUnavailable") == 1 => Some(Vec::new()),
                None => fields::set(self.texts, spec, &["maxUnavailable"], &json!(1)),
            }
        };
        let each = self.objects.iter().filter(covers).map(limited).collect::<Option<Vec<_>>>()?;
        if each.is_empty() { self.add_budget(workload) } else { Some(each.concat()) }
    }

    /// A new document can follow only a workload that is a document itself, and no item of a list.
    fn add_budget(&self, workload: &Node) -> Option<Vec<Splice>> {
        let mut metadata = json!({"name": workload.text_at("metadata.name")?});
        if let Some(namespace) = workload.text_at("metadata.namespace") {
            metadata["namespace"] = namespace.into();
        }
        let spec = json!({"maxUnavailable": 1, "selector": workload.at("spec.selector")?.json()});
        let budget = json!({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata, "spec": spec});
        let text = format!("---\n{}", fields::block(&budget, 0));
        (self.texts.column(&workload.region) == 0)
            .then(|| vec![self.texts.line_below(&workload.region, &text)])
    }
}
