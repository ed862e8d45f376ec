//! Describes the custom resource from which an operator has made the database. Its fields are the settings of that operator's profile.

use firedrill_gallery::profiles::{Catalog, Product};
use firedrill_kubelet::object::Object;
use serde_json::{Map, Value};
use std::sync::Arc;

/// The commands of a profile write this for the resource.
const PLACEHOLDER: &str = "$RESOURCE";

#[derive(Clone)]
pub(crate) struct CustomResource {
    /// Its kind and its group, as in `Cluster.postgresql.cnpg.io`.
    kind: String,
    namespace: String,
    name: String,
    /// The fields of its `spec`. Underscores join the parts of a path, so that formulas can name them.
    pub(super) settings: Value,
}

fn flatten(prefix: &str, value: &Value, into: &mut Map<String, Value>) {
    for (key, inner) in value.as_object().into_iter().flatten() {
        match inner {
            Value::Object(_) => flatten(&format!("{prefix}{key}_"), inner, into),
            _ => _ = into.insert(format!("{prefix}{key}"), inner.clone()),
        }
    }
}

impl CustomResource {
    pub(crate) fn new(kind: String, namespace: &str, name: &str, spec: &Value) -> CustomResource {
        let mut settings = Map::new();
        flatten("", spec, &mut settings);
        CustomResource {
            kind,
            namespace: namespace.to_owned(),
            name: name.to_owned(),
            settings: settings.into(),
        }
    }

    pub(crate) fn group(&self) -> &str {
        self.kind.split_once('.').map_or("", |(_, group)| group)
    }

    /// Chooses the resource of a pod. Operators name their pods after it, but not all of them record it as the owner.
    pub(crate) fn of_pod<'a>(
        all: &'a [CustomResource],
        pod: &Value,
        catalog: &Catalog,
    ) -> Option<&'a CustomResource> {
        let has_name = |it: &CustomResource| format!("-{}-", pod.name()).contains(&format!("-{}-", it.name));
        let fitting = all.iter().rev().filter(|it| it.namespace == pod.namespace() && has_name(it));
        fitting.max_by_key(|it| (it.profile(catalog).is_some(), it.name.len()))
    }

    pub(super) fn profile<'a>(&self, catalog: &'a Catalog) -> Option<&'a Arc<Product>> {
        catalog.products().iter().find(|it| it.resources.contains(&self.kind))
    }

    /// Puts the arguments by which `kubectl` finds this resource into all commands of a profile.
    pub(super) fn fill_in(&self, profile: &mut Value) {
        match profile {
            Value::String(text) => {
                let arguments =
                    format!("--namespace {} {}/{}", self.namespace, self.kind.to_lowercase(), self.name);
                *text = text.replace(PLACEHOLDER, &arguments);
            }
            Value::Array(items) => items.iter_mut().for_each(|item| self.fill_in(item)),
            Value::Object(fields) => fields.values_mut().for_each(|field| self.fill_in(field)),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_pod_belongs_to_the_resource_with_a_profile_and_the_longest_fitting_name() {
        let resource = |kind: &str, name: &str| {
            let spec = json!({ "postgresql": { "synchronous": { "number": 1 } } });
            CustomResource::new(format!("{kind}.postgresql.cnpg.io"), "shop", name, &spec)
        };
        let all = [resource("Cluster", "db"), resource("Cluster", "db-b"), resource("Backup", "db-b-1")];
        let of_pod = |namespace: &str, name: &str| {
            let pod = json!({ "metadata": { "namespace": namespace, "name": name } });
            CustomResource::of_pod(&all, &pod, Catalog::built_in())
        };
        let chosen = of_pod("shop", "db-b-1").unwrap();
        let mut profile = json!({ "operator": { "restart": "kubectl get $RESOURCE" } });
        chosen.fill_in(&mut profile);
        assert_eq!(
            profile["operator"]["restart"],
            "kubectl get --namespace shop cluster.postgresql.cnpg.io/db-b"
        );
        assert_eq!(chosen.settings, json!({ "postgresql_synchronous_number": 1 }));
        assert!(of_pod("shop", "mariadb-0").is_none() && of_pod("other", "db-1").is_none());
    }
}
