//! Computes the variables of a container and the values of the downward API, as `pkg/kubelet/kubelet_pods.go` does.

use super::{Context, Pod};
use crate::node::capacity;
use crate::object::{Object, thousandths};
use crate::services::address_of;
use crate::view;
use serde_json::Value;
use std::collections::BTreeMap;

type Variables = BTreeMap<String, String>;

/// Replaces each `$(NAME)` that names a variable. `$$` stands for one dollar sign.
pub(super) fn expand(mut text: &str, variables: &Variables) -> String {
    let mut expanded = String::new();
    while let Some((before, after)) = text.split_once('$') {
        expanded += before;
        text = match after.strip_prefix('(').and_then(|inner| inner.split_once(')')) {
            Some((name, rest)) => {
                expanded += &variables.get(name).cloned().unwrap_or_else(|| format!("$({name})"));
                rest
            }
            None => {
                expanded.push('$');
                after.strip_prefix('$').unwrap_or(after)
            }
        };
    }
    expanded + text
}

/// The variables that describe a Service, in the style of Docker's links (`pkg/kubelet/envvars`).
fn links_of(service: &Value) -> Vec<(String, String)> {
    let Some(ip) = address_of(service) else { return Vec::new() };
    let mut links = vec![("SERVICE_HOST".to_owned(), ip.to_string())];
    for (at, port) in service["spec"]["ports"].items().iter().enumerate() {
        let number = port["port"].to_string();
        let protocol = port["protocol"].text().to_lowercase();
        let url = format!("{protocol}://{ip}:{number}");
        let prefix = format!("PORT_{number}_{protocol}");
        if at == 0 {
            links.extend([("SERVICE_PORT".to_owned(), number.clone()), ("PORT".to_owned(), url.clone())]);
        }
        links.extend(port["name"].as_str().map(|name| (format!("SERVICE_PORT_{name}"), number.clone())));
        links.extend(
            [("", url), ("_PROTO", protocol), ("_PORT", number), ("_ADDR", ip.to_string())]
                .map(|(end, value)| (format!("{prefix}{end}"), value)),
        );
    }
    links
        .into_iter()
        .map(|(name, value)| (format!("{}_{name}", service.name()).to_uppercase().replace('-', "_"), value))
        .collect()
}

fn resource(container: view::Container<'_>, reference: view::ResourceField<'_>) -> String {
    let (kind, name) = reference.resource().split_once('.').unwrap_or_default();
    let of_node = if kind == "limits" { thousandths(&capacity()[name]) } else { None };
    let divisor = thousandths(reference.divisor()).filter(|divisor| *divisor > 0).unwrap_or(1_000);
    thousandths(&container.resources()[kind][name]).or(of_node).unwrap_or(0).div_ceil(divisor).to_string()
}

impl Pod {
    /// Returns the value of a `fieldRef` or a `resourceFieldRef`.
    pub(super) fn downward(
        &self,
        source: view::ValueSource<'_>,
        container: view::Container<'_>,
        context: &Context<'_>,
    ) -> String {
        if let Some(reference) = source.resource() {
            let named = view::Pod(&self.object).containers().find(|it| it.name() == reference.container());
            return resource(named.unwrap_or(container), reference);
        }
        let path = source.field_path();
        let (path, key) = path
            .strip_suffix("']")
            .and_then(|rest| rest.split_once("['"))
            .map_or((path, None), |(path, key)| (path, Some(key)));
        match (path, path.split('.').chain(key).fold(&*self.object, |value, key| &value[key])) {
            ("status.podIP" | "status.podIPs", _) => {
                self.address.map(|ip| ip.to_string()).unwrap_or_default()
            }
            ("status.hostIP" | "status.hostIPs", _) => context.machine.address.to_string(),
            (_, Value::Object(map)) => {
                Vec::from_iter(map.iter().map(|(key, value)| format!("{key}={value}"))).join("\n")
            }
            (_, value) => value.text().to_owned(),
        }
    }

    /// Returns the variables that the kubelet gives a container. Those of its image are not among them.
    pub(super) fn variables(
        &mut self,
        container: view::Container<'_>,
        context: &Context<'_>,
    ) -> Result<Variables, String> {
        let is_linked = |service: &&Value| {
            (service.namespace(), service.name()) == ("default", "kubernetes")
                || service.namespace() == self.object.namespace()
                    && view::Pod(&self.object).enables_service_links() != Some(false)
        };
        let mut variables: Variables =
            context.common.services.services.all().filter(is_linked).flat_map(links_of).collect();
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        for source in container.variable_sources() {
            let (kind, reference) =
                source.secret().map_or(("ConfigMap", source.config_map()), |it| ("Secret", it));
            let data = self.sources.data(kind, reference)?.into_iter();
            variables.extend(data.map(|(key, value)| (format!("{}{key}", source.prefix()), text(value))));
        }
        for variable in container.variables() {
            let value = match variable.source().map(|it| (it, it.config_map(), it.secret())) {
                None => Some(expand(variable.value(), &variables)),
                Some((_, Some(map), _)) => self.sources.value("ConfigMap", map, map.key())?.map(text),
                Some((_, _, Some(secret))) => self.sources.value("Secret", secret, secret.key())?.map(text),
                Some((source, ..)) => Some(self.downward(source, container, context)),
            };
            variables.extend(value.map(|value| (variable.name().to_owned(), value)));
        }
        Ok(variables)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_known_variables_in_parentheses_are_expanded() {
        let variables = Variables::from([("A".to_owned(), "1".to_owned())]);
        assert_eq!(
            expand("$(A) $$(A) $$$(A) $(date) $A ${A} $$ $(A $", &variables),
            "1 $(A) $1 $(date) $A ${A} $ $(A $"
        );
    }

    #[test]
    fn a_resource_is_rounded_up_and_a_missing_limit_is_that_of_the_node() {
        let container = json!({ "resources": { "requests": { "cpu": "250m" } } });
        let read = |name: &str, divisor: &str| {
            resource(
                view::Container(&container),
                view::ResourceField(&json!({ "resource": name, "divisor": divisor })),
            )
        };
        assert_eq!(
            [read("requests.cpu", "0"), read("requests.cpu", "1m"), read("limits.memory", "1Gi")],
            ["1", "250", "512"]
        );
    }
}
