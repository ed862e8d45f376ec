//! Decides whether Firedrill stands in for cert-manager, and says so.

use super::kind::{ObjectKind, group_of, pod_template};
use firedrill_kubelet::certificates::{GROUP, OWN_NAMESPACE, StandIn, definitions};
use firedrill_kubelet::object::{Object, containers_of, data_of};
use serde_json::Value;
use std::collections::BTreeSet;

fn wants_injection(object: &Value) -> bool {
    object["metadata"]["annotations"].fields().any(|(name, _)| name.starts_with("cert-manager.io/inject-"))
}

/// Whether a role lets an operator create Certificates.
fn permits_certificates(object: &Value) -> bool {
    object["rules"].items().iter().any(|rule| rule["apiGroups"].items().iter().any(|group| group == GROUP))
}

fn runs_cert_manager(object: &Value) -> bool {
    containers_of(pod_template(object)).any(|it| it["image"].text().contains("cert-manager-controller"))
}

/// Many operators use cert-manager only if they find it or are told to, so their permission alone asks for no stand-in.
pub(super) fn stand_in(objects: &[&Value]) -> Option<StandIn> {
    let is_defined = |resource: &Value| objects.iter().any(|it| it["spec"]["group"] == group_of(resource));
    let names_issuer = |resource: &&Value| {
        let text = resource["spec"].to_string().to_lowercase();
        ["issuer", "certmanager", "cert-manager"].iter().any(|word| text.contains(word))
    };
    let is_needed = objects.iter().any(|it| group_of(it) == GROUP || wants_injection(it))
        || objects.iter().any(|it| permits_certificates(it))
            && objects.iter().copied().filter(|it| is_defined(it)).any(|it| names_issuer(&it));
    let injects_definitions = objects.iter().any(|it| wants_injection(it) && it["webhooks"].is_null());
    (is_needed && !objects.iter().any(|it| runs_cert_manager(it))).then_some(StandIn { injects_definitions })
}

/// Returns the definitions that the stand-in needs and the manifests lack.
pub(super) fn missing_definitions(objects: &[&Value]) -> Vec<Value> {
    let is_given = |name: &str| {
        objects
            .iter()
            .any(|it| ObjectKind::of(it) == ObjectKind::CustomResourceDefinition && it.name() == name)
    };
    stand_in(objects).into_iter().flat_map(|_| definitions()).filter(|it| !is_given(it.name())).collect()
}

pub(super) fn assumed(objects: &[&Value]) -> Option<String> {
    if stand_in(objects).is_none() {
        let is_possible = objects.iter().any(|it| permits_certificates(it))
            && !objects.iter().any(|it| runs_cert_manager(it));
        return is_possible.then(|| {
            "the cluster has no cert-manager, although a role permits its use. Add an Issuer to get a stand-in for it".to_owned()
        });
    }
    let own = || objects.iter().filter(|it| group_of(it) == GROUP);
    let signs = |name: &str| {
        own().any(|it| {
            it.name() == name && (it["spec"]["selfSigned"].is_object() || it["spec"]["ca"].is_object())
        })
    };
    let named = own().filter_map(|it| it["spec"]["issuerRef"]["name"].as_str());
    let replaced = Vec::from_iter(BTreeSet::from_iter(named.filter(|name| !signs(name))));
    let names = if replaced.is_empty() { String::new() } else { format!(" (here {})", replaced.join(", ")) };
    Some(format!(
        "Firedrill stands in for cert-manager, which therefore never fails. One authority of its own replaces each issuer that is \
         absent or outside the cluster{names}"
    ))
}

/// Returns a sentence for each CA issuer whose Secret no object makes. An object without a namespace is in `default_namespace`.
pub(super) fn missing_authorities(objects: &[&Value], default_namespace: &str) -> BTreeSet<String> {
    if stand_in(objects).is_none() {
        return BTreeSet::new();
    }
    let namespace_of = |object: &Value| match object["metadata"]["namespace"].text() {
        "" => default_namespace.to_owned(),
        own => own.to_owned(),
    };
    let sentence = |issuer: &&Value| {
        let secret = issuer["spec"]["ca"]["secretName"].as_str()?;
        let kind = issuer["kind"].text();
        let namespace = if kind == "ClusterIssuer" { OWN_NAMESPACE.to_owned() } else { namespace_of(issuer) };
        let makes_secret = |it: &Value| match ObjectKind::of(it) {
            ObjectKind::Secret => {
                it.name() == secret && data_of(it).get("tls.key").is_some_and(|key| !key.is_empty())
            }
            _ => group_of(it) == GROUP && it["spec"]["secretName"] == secret,
        };
        let is_made = objects.iter().any(|it| namespace_of(it) == namespace && makes_secret(it));
        (!is_made).then(|| {
            format!(
                "the {kind} {} needs a key in the Secret {secret} of the namespace {namespace}, which no manifest or Certificate \
                 makes. Without that key, an authority of Firedrill signs, whereas cert-manager would issue nothing",
                issuer.name()
            )
        })
    };
    objects.iter().filter(|it| group_of(it) == GROUP).filter_map(sentence).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_stand_in_serves_only_manifests_that_need_cert_manager_and_lack_it() {
        let certificate =
            json!({ "apiVersion": "cert-manager.io/v1", "spec": { "issuerRef": { "name": "acme" } } });
        let real = json!({ "kind": "Pod", "spec": { "containers": [{ "image": "jetstack/cert-manager-controller:v1" }] } });
        let role = json!({ "rules": [{ "apiGroups": [GROUP] }] });
        let definition = json!({ "spec": { "group": "shop.test" } });
        let store = |spec| json!({ "apiVersion": "shop.test/v1", "spec": spec });
        assert!(assumed(&[&certificate]).unwrap().ends_with("(here acme)"));
        assert_eq!(assumed(&[&certificate, &real, &role]), None);
        assert!(stand_in(&[&role, &definition, &store(json!({ "issuerRef": {} }))]).is_some());
        assert!(stand_in(&[&role, &definition, &store(json!({ "size": 3 }))]).is_none());
    }

    #[test]
    fn a_ca_issuer_is_named_if_its_namespace_lacks_the_secret() {
        let object = |kind, spec| json!({ "apiVersion": "cert-manager.io/v1", "kind": kind, "metadata": { "name": "own" }, "spec": spec });
        let issuer = |kind| object(kind, json!({ "ca": { "secretName": "root" } }));
        let certificate = object("Certificate", json!({ "secretName": "root" }));
        let secret =
            json!({ "kind": "Secret", "metadata": { "name": "root" }, "stringData": { "tls.key": "key" } });
        let named = |objects: &[&Value]| String::from_iter(missing_authorities(objects, "shop"));
        assert!(named(&[&issuer("Issuer")]).contains("the Secret root of the namespace shop"));
        assert_eq!(named(&[&issuer("Issuer"), &certificate]), "");
        assert_eq!(named(&[&issuer("Issuer"), &secret]), "");
        assert!(named(&[&issuer("ClusterIssuer"), &certificate]).contains("of the namespace cert-manager"));
    }
}
