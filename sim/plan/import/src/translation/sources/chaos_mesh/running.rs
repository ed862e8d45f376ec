//! Matches selectors against the pods that the first start of manifests has shown.

use super::selector::Selection;
use crate::Error;
use firedrill_engine::topology::SeenPod;
use firedrill_files::input::yaml::Cursor;
use serde_json::Value;

fn has_all(wanted: Cursor<'_>, own: &Value) -> bool {
    // Each entry is read, so that none is reported as unknown.
    wanted.fields().filter(|(key, value)| own[key].as_str() != value.text()).count() == 0
}

fn meets(expression: Cursor<'_>, labels: &Value) -> Result<bool, Error> {
    let own = &labels[expression.get("key").text().unwrap_or_default()];
    let is_among = expression.get("values").texts().iter().any(|value| own == value);
    match expression.get("operator").text() {
        Some("In") => Ok(is_among),
        Some("NotIn") => Ok(!is_among),
        Some("Exists") => Ok(!own.is_null()),
        Some("DoesNotExist") => Ok(own.is_null()),
        _ => Err(expression.error("this has no valid `operator`", "write In, NotIn, Exists or DoesNotExist")),
    }
}

fn matches(selector: Cursor<'_>, namespace: Option<&str>, pod: &SeenPod) -> Result<bool, Error> {
    let is_in = |namespace: &str| pod.metadata["namespace"] == namespace;
    if !selector.get("pods").is_empty() {
        let lists = Vec::from_iter(
            selector.get("pods").fields().map(|(namespace, names)| (namespace, names.texts())),
        );
        return Ok(lists.iter().any(|(namespace, names)| is_in(namespace) && names.contains(&pod.name)));
    }
    let mut fits = match &selector.get("namespaces").texts()[..] {
        [] => namespace.is_none_or(is_in),
        given => given.iter().any(|namespace| is_in(namespace)),
    };
    fits &= has_all(selector.get("labelSelectors"), &pod.metadata["labels"]);
    fits &= has_all(selector.get("annotationSelectors"), &pod.metadata["annotations"]);
    for expression in selector.get("expressionSelectors").items() {
        fits &= meets(expression, &pod.metadata["labels"])?;
    }
    Ok(fits)
}

/// Another start may elect another primary, so pods that share a role are selected by that role.
fn role_of(selected: &[&SeenPod], all: &[SeenPod]) -> Option<&'static str> {
    let are_exactly = |has_role: fn(&SeenPod) -> bool| {
        selected.iter().all(|pod| has_role(pod))
            && all.iter().filter(|pod| has_role(pod)).count() == selected.len()
    };
    let roles = [
        ("data", are_exactly(|pod| pod.data_container.is_some())),
        ("primary", are_exactly(|pod| pod.is_primary)),
        ("replicas", are_exactly(|pod| pod.data_container.is_some() && !pod.is_primary)),
    ];
    roles.into_iter().find_map(|(role, fits)| fits.then_some(role))
}

/// `namespace` is that of the experiment, which applies if the selector names none.
pub(super) fn select(
    selector: Cursor<'_>,
    namespace: Option<&str>,
    all: &[SeenPod],
) -> Result<Selection, Error> {
    let mut selected = Vec::new();
    for pod in all {
        if matches(selector, namespace, pod)? {
            selected.insert(if pod.is_primary { 0 } else { selected.len() }, pod);
        }
    }
    if selected.is_empty() {
        let name = |pod: &SeenPod| {
            format!("{}/{}", pod.metadata["namespace"].as_str().unwrap_or_default(), pod.name)
        };
        let help = format!(
            "correct its namespace or its labels. The pods are {}",
            Vec::from_iter(all.iter().map(name)).join(", ")
        );
        return Err(selector.error("this selects no pod of the manifests", &help));
    }
    let text = selector.peek_json().to_string();
    let is_by_name =
        selector.get("pods").exists() || ["/pod-name", "/pod-index"].iter().any(|label| text.contains(label));
    Ok(Selection {
        servers: selected.iter().map(|pod| pod.name.clone()).collect(),
        role: role_of(&selected, all).filter(|_| !is_by_name),
        clients: 0,
        has_primary: selected[0].is_primary && !is_by_name,
        prefix: "pod:",
    })
}

/// Returns the target for the named containers of the selected pods, or for their first ones.
pub(super) fn containers(selection: &Selection, names: Cursor<'_>, all: &[SeenPod]) -> Result<String, Error> {
    let (wanted, mut nodes, mut are_data) = (names.texts(), Vec::new(), true);
    for pod in all.iter().filter(|pod| selection.servers.contains(&pod.name)) {
        for (at, (name, node)) in pod.containers.iter().enumerate() {
            if wanted.contains(name) || wanted.is_empty() && at == 0 {
                nodes.push(node.as_str());
                are_data &= pod.data_container == Some(at);
            }
        }
    }
    if nodes.is_empty() {
        return Err(
            names.error("the selected pods have no such container", "write the name that their manifest has")
        );
    }
    Ok(selection.role.filter(|_| are_data).map_or_else(|| nodes.join("+"), str::to_owned))
}

/// Whether an object among manifests is not applied, because of its hint or its hook.
pub(super) fn is_left_out(object: Cursor<'_>) -> bool {
    firedrill_deployments::kubernetes::reason_to_skip(&object.peek_json())
        .is_ok_and(|reason| reason.is_some())
}
