//! Removes from the output of `kubectl get` what the cluster has added, so that another cluster accepts it.

use super::objects::{Digest, Object, items, joined, kind, name, namespace, parse, text_at};
use super::references;
use crate::drills::kubernetes::Derived;
use firedrill_checkers::text::listed;
use firedrill_files::input::yaml::Cursor;
use firedrill_files::input::{Error, Ledger, text};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

const ADDED_METADATA: [&str; 10] = [
    "creationTimestamp",
    "deletionGracePeriodSeconds",
    "deletionTimestamp",
    "finalizers",
    "generation",
    "managedFields",
    "ownerReferences",
    "resourceVersion",
    "selfLink",
    "uid",
];
/// The beginnings of the annotations that `kubectl` and the controllers write. The first one repeats the data of a Secret.
const ADDED_ANNOTATIONS: [&str; 6] = [
    "kubectl.kubernetes.io/last-applied-configuration",
    "deployment.kubernetes.io/",
    "pv.kubernetes.io/",
    "volume.kubernetes.io/",
    "volume.beta.kubernetes.io/storage-provisioner",
    "batch.kubernetes.io/",
];
const JOB_LABELS: [&str; 4] =
    ["controller-uid", "job-name", "batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name"];
/// The objects of these kinds describe the state of the old cluster.
const KINDS_OF_STATE: [&str; 6] =
    ["ControllerRevision", "Event", "Lease", "Node", "NodeMetrics", "PodMetrics"];
/// Programs that elect a leader through a ConfigMap or Endpoints keep their state in these annotations.
const ANNOTATIONS_OF_ELECTIONS: [&str; 4] =
    ["control-plane.alpha.kubernetes.io/leader", "initialize", "optime", "renewTime"];

/// Only an object that a cluster has stored has one of these fields.
const MARKS: [&str; 2] = ["uid", "resourceVersion"];

fn is_live(object: &Value) -> bool {
    MARKS.iter().any(|key| object["metadata"][key].as_str().is_some_and(|it| !it.is_empty()))
}

/// Returns the digest of a file if it is an export.
pub(super) fn digest(path: &Path) -> Result<Option<Digest>, Error> {
    let objects = parse(&text::read(&Ledger::default(), path)?, path)?;
    Ok(objects.iter().any(|it| is_live(&it.value)).then(|| Digest::of(&objects)))
}

fn has_live_object(document: Cursor<'_>) -> bool {
    let is_marked = |key: &&str| document.get("metadata").get(key).peek().is_some_and(|it| !it.is_empty());
    MARKS.iter().any(is_marked) || document.get("items").items().any(has_live_object)
}

/// Replaces the text of each file that is an export. `documents` are the parsed ones of all files.
///
/// # Errors
/// The exported pods need an object that no file has, and that nothing could create.
pub(crate) fn clean_exports<'a>(
    mut documents: impl Iterator<Item = Cursor<'a>>,
    files: &mut [(PathBuf, String)],
    derived: &mut Derived,
) -> Result<(), Error> {
    if !documents.any(has_live_object) {
        return Ok(());
    }
    let parsed: Vec<Vec<Object>> =
        files.iter().map(|(path, text)| parse(text, path)).collect::<Result<_, _>>()?;
    let all = Vec::from_iter(parsed.iter().flatten().map(|it| &it.value));
    let (left_out, kept): (Vec<&Value>, Vec<&Value>) =
        all.iter().filter(|it| is_live(it)).partition(|it| is_made_again(it, &all));
    derived.warnings.extend(references::check(&kept, &all)?);
    for ((path, text), objects) in files.iter_mut().zip(&parsed) {
        if objects.iter().any(|it| is_live(&it.value)) && !derived.inputs.contains(path) {
            let own = objects.iter().filter(|it| !is_live(&it.value) || !is_made_again(&it.value, &all));
            *text = joined(&Vec::from_iter(own.map(as_applied)));
            derived.inputs.push(path.clone());
            // A pipe cannot be read again, so no digest could show its change.
            if path.is_file() {
                Digest::of(objects).add_to(derived);
            }
        }
    }
    let namespaces = BTreeSet::from_iter(kept.iter().map(|it| namespace(it)).filter(|it| !it.is_empty()));
    if namespaces.len() == 1 {
        derived.namespace = namespaces.first().map(|it| (*it).to_owned());
    }
    derived.notes.push(summary(&left_out));
    derived.warnings.extend(lost_owners(&kept, &all));
    Ok(())
}

fn summary(left_out: &[&Value]) -> String {
    let mut counts = BTreeMap::<&str, usize>::new();
    left_out.iter().for_each(|object| *counts.entry(kind(object)).or_default() += 1);
    let kinds = Vec::from_iter(counts.iter().map(|(kind, count)| format!("{kind} ({count})")));
    let fields = "the export is applied without the status, identifiers, addresses and bindings that its cluster had added";
    match kinds.is_empty() {
        true => fields.to_owned(),
        false => {
            format!("{fields}, and without the objects that had been generated there: {}", listed(&kinds))
        }
    }
}

fn find<'a>(all: &[&'a Value], wanted: &str, called: &str, beside: &Value) -> Option<&'a Value> {
    let is_near = |it: &Value| namespace(it).is_empty() || namespace(it) == namespace(beside);
    all.iter().copied().find(|it| kind(it) == wanted && name(it) == called && is_near(it))
}

fn owners(object: &Value) -> impl Iterator<Item = (&str, &str)> {
    items(&object["metadata"]["ownerReferences"]).iter().map(|it| (kind(it), text_at(it, "/name")))
}

/// Returns a warning for each owner that is not exported, because its objects now lack their controller.
fn lost_owners(kept: &[&Value], all: &[&Value]) -> Vec<String> {
    let mut owned = BTreeMap::<(&str, &str), Vec<String>>::new();
    for object in kept {
        for owner in owners(object).filter(|(kind, name)| find(all, kind, name, object).is_none()) {
            owned.entry(owner).or_default().push(format!("{} {}", kind(object), name(object)));
        }
    }
    let warning = |((kind, name), objects): ((&str, &str), Vec<String>)| {
        format!(
            "the export lacks the {kind} {name}, so nothing manages or replaces the {}. Export that owner too, and add the manifests of its operator if it has one",
            listed(&objects)
        )
    };
    owned.into_iter().map(warning).collect()
}

fn mentions(value: &Value, text: &str) -> bool {
    let mut inner = items(value).iter().chain(value.as_object().into_iter().flat_map(|it| it.values()));
    value == text || inner.any(|it| mentions(it, text))
}

/// Whether the new cluster makes its own version of an object, or needs none.
fn is_made_again(object: &Value, all: &[&Value]) -> bool {
    let annotations = &object["metadata"]["annotations"];
    let has_data = ["Secret", "ConfigMap"].contains(&kind(object));
    // An operator may adopt a Secret that its resource names, but it would not make that one again.
    let makes_it =
        |owner: &Value| !has_data || kind(owner) == "Certificate" || !mentions(&owner["spec"], name(object));
    let is_owned = owners(object).filter_map(|(kind, name)| find(all, kind, name, object)).any(makes_it);
    let is_of_election = ANNOTATIONS_OF_ELECTIONS.iter().any(|key| annotations[key].is_string());
    let is_generated = match kind(object) {
        "ConfigMap" => name(object) == "kube-root-ca.crt" || is_of_election,
        "Secret" => {
            let certificate = annotations["cert-manager.io/certificate-name"].as_str().unwrap_or_default();
            ["kubernetes.io/service-account-token", "helm.sh/release.v1"].contains(&text_at(object, "/type"))
                || find(all, "Certificate", certificate, object).is_some()
        }
        "Service" | "EndpointSlice" => is_api_server(object),
        "Endpoints" => is_api_server(object) || is_of_election || has_pods(object, all),
        "PersistentVolume" => annotations["pv.kubernetes.io/provisioned-by"].is_string(),
        "PersistentVolumeClaim" => all.iter().any(|set| has_template_for(set, object)),
        other => KINDS_OF_STATE.contains(&other),
    };
    is_owned || is_generated
}

fn is_api_server(object: &Value) -> bool {
    namespace(object) == "default" && name(object) == "kubernetes"
}

/// Whether Endpoints list pods, and not addresses that the user has written.
fn has_pods(endpoints: &Value, all: &[&Value]) -> bool {
    mentions(&endpoints["subsets"], "Pod")
        || find(all, "Service", name(endpoints), endpoints)
            .is_some_and(|it| it["spec"]["selector"].is_object())
}

fn has_template_for(set: &Value, claim: &Value) -> bool {
    let is_for_claim = |template: &Value| {
        let ordinal = name(claim).strip_prefix(&format!("{}-{}-", name(template), name(set)));
        ordinal.is_some_and(|it| it.parse::<u32>().is_ok())
    };
    namespace(set) == namespace(claim) && items(&set["spec"]["volumeClaimTemplates"]).iter().any(is_for_claim)
}

fn remove(value: &mut Value, pointer: &str, is_added: impl Fn(&str) -> bool) {
    if let Some(fields) = value.pointer_mut(pointer).and_then(Value::as_object_mut) {
        fields.retain(|key, _| !is_added(key));
    }
}

fn remove_keys(value: &mut Value, pointer: &str, keys: &[&str]) {
    remove(value, pointer, |key| keys.contains(&key));
}

fn items_mut<'a>(value: &'a mut Value, pointer: &str) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    value.pointer_mut(pointer).and_then(Value::as_array_mut).into_iter().flatten()
}

fn as_applied(exported: &Object) -> Object {
    if !is_live(&exported.value) {
        return exported.clone();
    }
    let mut object = exported.value.clone();
    remove_common_fields(&mut object);
    items_mut(&mut object, "/spec/volumeClaimTemplates").for_each(remove_common_fields);
    match kind(&exported.value) {
        "Service" => remove_addresses(&mut object),
        "ServiceAccount" => remove_keys(&mut object, "", &["secrets"]),
        "PersistentVolumeClaim" => remove_keys(&mut object, "/spec", &["volumeName"]),
        "PersistentVolume" => remove_keys(&mut object, "/spec/claimRef", &MARKS),
        "Job" if object["spec"]["manualSelector"] != true => {
            remove_keys(&mut object, "/spec", &["selector"]);
            remove_keys(&mut object, "/metadata/labels", &JOB_LABELS);
            remove_keys(&mut object, "/spec/template/metadata/labels", &JOB_LABELS);
        }
        "Pod" => remove_admitted_fields(&mut object),
        _ => {}
    }
    Object::of(object)
}

fn remove_common_fields(object: &mut Value) {
    remove_keys(object, "", &["status"]);
    remove_keys(object, "/metadata", &ADDED_METADATA);
    remove(object, "/metadata/annotations", |key| ADDED_ANNOTATIONS.iter().any(|it| key.starts_with(it)));
}

fn remove_addresses(service: &mut Value) {
    if service["spec"]["clusterIP"] != "None" {
        remove_keys(service, "/spec", &["clusterIP"]);
    }
    remove_keys(service, "/spec", &["clusterIPs", "healthCheckNodePort", "ipFamilies", "ipFamilyPolicy"]);
    items_mut(service, "/spec/ports").for_each(|port| remove_keys(port, "", &["nodePort"]));
}

/// Removes what the scheduler and the admission of the API server have given a pod.
fn remove_admitted_fields(pod: &mut Value) {
    remove_keys(pod, "/spec", &["ephemeralContainers", "nodeName", "preemptionPolicy", "priority"]);
    let remove_token = |owner: &mut Value, pointer: &str| {
        if let Some(all) = owner.pointer_mut(pointer).and_then(Value::as_array_mut) {
            all.retain(|it| !text_at(it, "/name").starts_with("kube-api-access-"));
        }
    };
    remove_token(pod, "/spec/volumes");
    for list in ["/spec/containers", "/spec/initContainers"] {
        items_mut(pod, list).for_each(|container| remove_token(container, "/volumeMounts"));
    }
}
