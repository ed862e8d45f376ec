//! Finds the objects that exported pods need, and that the export lacks. `kubectl get all` leaves out all their kinds.

use super::objects::{items, kind, name, namespace, text_at};
use firedrill_files::input::Error;
use serde_json::Value;
use std::collections::BTreeSet;

/// The key of each reference in a pod, with the kind that it names.
const REFERENCES: [(&str, &str); 7] = [
    ("configMap", "ConfigMap"),
    ("configMapKeyRef", "ConfigMap"),
    ("configMapRef", "ConfigMap"),
    ("persistentVolumeClaim", "PersistentVolumeClaim"),
    ("secret", "Secret"),
    ("secretKeyRef", "Secret"),
    ("secretRef", "Secret"),
];
/// Every namespace has these objects.
const BUILT_IN: [(&str, &str); 2] = [("ConfigMap", "kube-root-ca.crt"), ("ServiceAccount", "default")];

/// Returns the kind and the name of each object without which a pod cannot start.
fn needed_by(part: &Value) -> Vec<(&str, &str)> {
    let named =
        REFERENCES.iter().filter(|(key, _)| part[key]["optional"] != true).filter_map(|(key, kind)| {
            Some((*kind, ["name", "secretName", "claimName"].iter().find_map(|it| part[key][it].as_str())?))
        });
    let account = part["serviceAccountName"].as_str().map(|name| ("ServiceAccount", name));
    let inner = items(part).iter().chain(part.as_object().into_iter().flat_map(|it| it.values()));
    named.chain(account).chain(inner.flat_map(needed_by)).collect()
}

/// Whether an object is a Job or a custom resource. The Secrets that cert-manager makes are known from its Certificates.
fn may_create_objects(object: &Value) -> bool {
    let group = text_at(object, "/apiVersion").split_once('/').map_or("", |(group, _)| group);
    kind(object) == "Job" || group.contains('.') && !group.ends_with(".k8s.io") && group != "cert-manager.io"
}

/// Fails if one of the `exported` workloads needs an object that is not among `all`. It returns a warning instead if that
/// object may be created at run time.
pub(super) fn check(exported: &[&Value], all: &[&Value]) -> Result<Option<String>, Error> {
    let mut missing = BTreeSet::new();
    for object in exported {
        let pod = match kind(object) {
            "Pod" => &object["spec"],
            "DaemonSet" | "Deployment" | "Job" | "ReplicaSet" | "StatefulSet"
                if object["spec"]["replicas"] != 0 =>
            {
                &object["spec"]["template"]["spec"]
            }
            _ => continue,
        };
        let gives = |it: &Value, need: (&str, &str)| {
            let own = match kind(it) {
                "Certificate" => ("Secret", text_at(it, "/spec/secretName")),
                other => (other, name(it)),
            };
            own == need && (namespace(it).is_empty() || namespace(it) == namespace(object))
        };
        let is_missing =
            |need: &(&str, &str)| !BUILT_IN.contains(need) && !all.iter().any(|it| gives(it, *need));
        missing.extend(needed_by(pod).into_iter().filter(is_missing).map(|need| (namespace(object), need)));
    }
    let Some((first, _)) = missing.first() else { return Ok(None) };
    let names =
        Vec::from_iter(missing.iter().map(|(_, (kind, name))| format!("{}/{name}", kind.to_lowercase())));
    if all.iter().any(|it| may_create_objects(it)) {
        return Ok(Some(format!(
            "the export lacks {}, so its pods start only if a Job or an operator creates what is missing",
            names.join(", ")
        )));
    }
    Err(Error::BadInput(format!(
        "the exported pods cannot start, because the export lacks {}\n  help: add the output of `kubectl get --namespace {first} {} -o yaml` \
         as a further file, or write those objects with values for a test",
        names.join(", "),
        names.join(" ")
    )))
}
