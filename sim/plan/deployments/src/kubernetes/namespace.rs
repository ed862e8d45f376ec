//! Checks the namespace in which the objects land that name none.

use super::kind::ObjectKind;
use super::manifests::Manifests;
use crate::error::InvalidNamespace;
use firedrill_kubelet::object::Object;
use regex_lite::Regex;

/// Checks the name of a namespace.
///
/// # Errors
/// Kubernetes would refuse the name.
pub fn check_namespace(name: &str) -> Result<(), InvalidNamespace> {
    if Regex::new("^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$").expect("it is valid").is_match(name) {
        return Ok(());
    }
    Err(InvalidNamespace(name.to_owned()))
}

/// Returns a warning if a host name seeks a Service of the manifests in a namespace that does not get it.
pub(super) fn misplaced_service(manifests: &Manifests) -> Option<String> {
    let host = Regex::new(r"([a-z0-9-]+)\.([a-z0-9-]+)\.svc\b").expect("it is valid");
    let services = Vec::from_iter(manifests.objects().filter(|it| ObjectKind::of(it) == ObjectKind::Service));
    manifests.public_texts().flat_map(|text| host.captures_iter(text)).find_map(|found| {
        let name = &found[1];
        let wanted = &found[2];
        let mut named = services.iter().filter(|it| it.name() == name);
        let is_there = named.clone().any(|it| manifests.namespace_of(it) == wanted);
        let unplaced = named.find(|it| !is_there && it["metadata"]["namespace"].text().is_empty())?;
        Some(format!(
            "the manifests use the host name {}, but the Service {name} names no namespace and lands in `{}`. If you install them in \
             `{wanted}`, add `--namespace {wanted}`",
            &found[0],
            manifests.namespace_of(unplaced)
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kubernetes::Config;

    fn manifests(namespace: Option<&str>, host: &str) -> Manifests {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = format!(
            "kind: Service\nmetadata: {{name: db}}\n---\nkind: ConfigMap\ndata: {{peer: '{host}'}}\n"
        );
        std::fs::write(&file, text).unwrap();
        let files = vec![file.path().display().to_string()];
        let namespace = namespace.map(str::to_owned);
        Manifests::read(&Config { files, namespace, ..Config::default() }).unwrap()
    }

    #[test]
    fn a_host_name_in_another_namespace_suggests_the_option() {
        let warning = |namespace, host| misplaced_service(&manifests(namespace, host));
        let host = "db-0.db.prod.svc.cluster.local";
        assert!(warning(None, host).unwrap().ends_with("add `--namespace prod`"));
        assert_eq!([warning(Some("prod"), host), warning(None, "other.prod.svc")], [None, None]);
    }

    #[test]
    fn the_namespace_is_created_if_its_name_is_valid() {
        assert!(
            manifests(Some("prod"), "").plans().files[0]
                .1
                .contains(r#""Namespace","metadata":{"name":"prod"}"#)
        );
        assert_eq!(
            ["a-1", "", "Prod", "a.b"].map(|name| check_namespace(name).is_ok()),
            [true, false, false, false]
        );
    }
}
