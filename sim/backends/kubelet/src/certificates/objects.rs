//! Reads and writes the Kubernetes objects of cert-manager: its definitions, its Secrets, its status and its injections.

use super::Files;
use crate::object::{Object, timestamp};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use serde_json::{Value, json};
use std::time::Duration;

pub const GROUP: &str = "cert-manager.io";
/// This annotation of a Secret has what its certificate was issued for.
pub(super) const ISSUED_FOR: &str = "firedrill/issued-for";
pub(super) const CERTIFICATE_NAME: &str = "cert-manager.io/certificate-name";
const USUAL_LIFETIME: Duration = Duration::from_secs(90 * 86_400);

/// Returns the definitions of the kinds that the stand-in serves. They accept any field.
pub fn definitions() -> [Value; 3] {
    [("Certificate", "Namespaced"), ("Issuer", "Namespaced"), ("ClusterIssuer", "Cluster")].map(|(kind, scope)| {
        let plural = format!("{}s", kind.to_lowercase());
        let schema = json!({ "openAPIV3Schema": { "type": "object", "x-kubernetes-preserve-unknown-fields": true } });
        let version = json!({ "name": "v1", "served": true, "storage": true, "schema": schema, "subresources": { "status": {} } });
        json!({
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": { "name": format!("{plural}.{GROUP}") },
            "spec": { "group": GROUP, "scope": scope, "names": { "kind": kind, "plural": plural }, "versions": [version] },
        })
    })
}

/// Reads a duration of Go, such as `2160h0m0s`.
fn go_duration(text: &str) -> Option<Duration> {
    let mut seconds = 0.0;
    for part in text.split_inclusive(['h', 'm', 's']) {
        let (number, unit) = part.split_at_checked(part.len() - 1)?;
        let (_, factor) = [("h", 3_600.0), ("m", 60.0), ("s", 1.0)].into_iter().find(|it| it.0 == unit)?;
        seconds += number.parse::<f64>().ok()? * factor;
    }
    // Go's durations end at 292 years.
    (1.0..9.3e9).contains(&seconds).then(|| Duration::from_secs(seconds as u64))
}

/// Returns the time for which a certificate is valid, and the time after which cert-manager would renew it.
pub(super) fn lifetime(spec: &Value) -> Result<(Duration, Duration), String> {
    let whole = match spec["duration"].as_str() {
        Some(text) => {
            go_duration(text).ok_or_else(|| format!("`{text}` is no duration: write it as in 2160h"))?
        }
        None => USUAL_LIFETIME,
    };
    let share = spec["renewBeforePercentage"].as_u64().map(|percent| whole * percent.min(100) as u32 / 100);
    let before = go_duration(spec["renewBefore"].text()).or(share).filter(|it| *it < whole);
    Ok((whole, whole - before.unwrap_or(whole / 3)))
}

pub(super) fn files_of(secret: &Value) -> Files {
    let decode = |value: &Value| BASE64.decode(value.text()).unwrap_or_default();
    secret["data"].fields().map(|(name, value)| (name.clone(), decode(value))).collect()
}

/// Returns the Secret of a Certificate. An `earlier` one keeps its type and its other entries.
pub(super) fn secret(certificate: &Value, earlier: Option<&Value>, files: &Files, issued_for: &str) -> Value {
    let spec = &certificate["spec"];
    let new = || json!({ "metadata": { "name": spec["secretName"] }, "type": "kubernetes.io/tls" });
    let mut secret = earlier.cloned().unwrap_or_else(new);
    for (name, bytes) in files {
        secret["data"][name] = BASE64.encode(bytes).into();
    }
    let metadata = &mut secret["metadata"];
    for field in ["labels", "annotations"] {
        spec["secretTemplate"][field].fields().for_each(|(key, value)| metadata[field][key] = value.clone());
    }
    metadata["labels"]["controller.cert-manager.io/fao"] = "true".into();
    let annotations = &mut metadata["annotations"];
    annotations[ISSUED_FOR] = issued_for.into();
    annotations[CERTIFICATE_NAME] = certificate.name().into();
    for field in ["name", "kind", "group"] {
        annotations[format!("{GROUP}/issuer-{field}")] = spec["issuerRef"][field].text().into();
    }
    secret
}

/// Returns a Certificate or an issuer with the condition `Ready`, unless it has that for its present generation.
pub(super) fn made_ready(object: &Value, date: Duration) -> Option<Value> {
    let generation = &object["metadata"]["generation"];
    if object.is_ready() && object.condition("Ready")["observedGeneration"] == *generation {
        return None;
    }
    let mut ready = object.clone();
    let condition = json!({
        "type": "Ready",
        "status": "True",
        "reason": "Ready",
        "observedGeneration": generation,
        "lastTransitionTime": timestamp(date),
    });
    ready["status"] = json!({ "conditions": [condition] });
    Some(ready)
}

/// Returns a configuration of webhooks, a definition or an APIService with an authority, unless it has that already.
pub(super) fn injected(object: &Value, authority: &Value) -> Option<Value> {
    let mut changed = object.clone();
    if let Some(webhooks) = changed.get_mut("webhooks").and_then(Value::as_array_mut) {
        webhooks.iter_mut().for_each(|it| it["clientConfig"]["caBundle"] = authority.clone());
    } else if let Some(client) = changed.pointer_mut("/spec/conversion/webhook/clientConfig") {
        client["caBundle"] = authority.clone();
    } else if object["spec"]["service"].is_object() {
        changed["spec"]["caBundle"] = authority.clone();
    }
    (changed != *object).then_some(changed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renewal_is_due_after_two_thirds_unless_the_certificate_says_otherwise() {
        let minutes =
            |spec| lifetime(&spec).map(|(whole, due)| [whole, due].map(|it| it.as_secs() / 60)).ok();
        assert_eq!(minutes(json!({ "duration": "1h30m0s" })), Some([90, 60]));
        assert_eq!(minutes(json!({ "duration": "2h", "renewBefore": "115m" })), Some([120, 5]));
        assert_eq!(minutes(json!({ "duration": "90d" })), None);
    }

    #[test]
    fn an_authority_is_injected_once_into_each_kind_that_calls_a_service() {
        let targets = [
            (json!({ "webhooks": [{}, {}] }), "/webhooks/1/clientConfig/caBundle"),
            (
                json!({ "spec": { "conversion": { "webhook": { "clientConfig": {} } } } }),
                "/spec/conversion/webhook/clientConfig/caBundle",
            ),
            (json!({ "spec": { "service": {} } }), "/spec/caBundle"),
        ];
        for (object, place) in targets {
            let changed = injected(&object, &json!("abc")).unwrap();
            assert_eq!(changed.pointer(place).unwrap(), "abc");
            assert_eq!(injected(&changed, &json!("abc")), None);
        }
        assert_eq!(
            injected(&json!({ "spec": { "conversion": { "strategy": "None" } } }), &json!("abc")),
            None
        );
    }
}
