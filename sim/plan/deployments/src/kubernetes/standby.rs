//! Gives a single database a standby, for the drills that fail it over as a managed one. The other drills test the manifests as they are.

use super::kind::ObjectKind;
use super::manifests::Manifests;
use super::{Config, Container, programs};
use crate::discovery::HOW_TO_UPDATE;
use firedrill_engine::topology::ManagedDatabase;
use firedrill_gallery::profiles::Standby;
use firedrill_kubelet::Cluster;
use firedrill_kubelet::object::Object;
use serde_json::{Value, json};

const LABEL: &str = "firedrill/standby";

fn is_called(workload: &Value, name: &str) -> bool {
    name == format!("{}/{}", workload["kind"].text().to_lowercase(), workload.name())
}

/// Returns the system with a standby. A database that an operator has made gets none, because the operator would not know it.
pub(super) fn planned(
    config: &Config,
    single: ManagedDatabase,
    (cluster, manifests): (&Cluster, &Manifests),
) -> Option<Config> {
    let slot = cluster.slots().iter().find(|it| it.names.contains(&single.primary))?;
    let old = &slot.names[0];
    let name = slot.workload()?;
    let workload = manifests.workloads().find(|it| is_called(it, &name))?;
    let pod = format!("{}-standby-0", workload.name());
    let has_endpoint = config.service.is_some() || config.application.is_some();
    if !has_endpoint || config.outside_clients || config.containers.iter().any(|it| it.pod == pod) {
        return None;
    }
    let copies = config.containers.iter().filter(|it| it.pod == *old).map(|it| Container {
        name: it.name.replacen(old, &pod, 1),
        pod: pod.clone(),
        group: format!("{}/{pod}", slot.pod.namespace()),
        ..it.clone()
    });
    let standby = Some(single.standby.as_ref().map(|_| single.primary.replacen(old, &pod, 1))?);
    Some(Config {
        containers: config.containers.iter().cloned().chain(copies).collect(),
        managed: Some(ManagedDatabase { standby, workload: Some(name), ..single }),
        has_primary: false,
        continues_survey: false,
        ..config.clone()
    })
}

/// Returns the words with which a container starts, in the form that a manifest gives them.
fn words_of(container: &Value, config: &Config) -> Result<Vec<String>, String> {
    let image = programs::images(config)(container["image"].text())?;
    let [command, arguments] = ["command", "args"]
        .map(|field| Vec::from_iter(container[field].items().iter().map(|it| it.text().to_owned())));
    Ok(match (command.is_empty(), arguments.is_empty()) {
        (true, true) => [literal(&image.config.entrypoint), literal(&image.config.command)].concat(),
        (true, false) => [literal(&image.config.entrypoint), arguments].concat(),
        (false, _) => [command, arguments].concat(),
    })
}

/// Keeps the kubelet from taking `$(...)` for a variable.
fn literal(words: &[String]) -> Vec<String> {
    words.iter().map(|word| word.replace('$', "$$")).collect()
}

fn change_variables(container: &mut Value, commands: &Standby) {
    let mut all = container["env"].items().to_vec();
    for (name, value) in
        commands.changed_variables(&|name| all.iter().any(|it| it["name"] == name && it["value"] != ""))
    {
        all.retain(|it| it["name"] != **name);
        all.push(json!({ "name": name, "value": value }));
    }
    container["env"] = json!(all);
}

/// Copies a workload without its labels, its probes and its data. A probe could end the standby while it waits for the primary.
fn copy_of(workload: &Value, namespace: &str) -> Value {
    let mut template = workload["spec"]["template"].clone();
    let name = format!("{}-standby", workload.name());
    template["metadata"]["labels"] = json!({ LABEL: "true" });
    let spec = &mut template["spec"];
    for container in spec["containers"].as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut)
    {
        container.retain(|field, _| !field.ends_with("Probe"));
    }
    for volume in spec["volumes"].as_array_mut().into_iter().flatten() {
        if volume["persistentVolumeClaim"].is_object() || volume["hostPath"].is_object() {
            *volume = json!({ "name": volume["name"], "emptyDir": {} });
        }
    }
    let spec = json!({
        "serviceName": name,
        "selector": { "matchLabels": { LABEL: "true" } },
        "template": template,
        "volumeClaimTemplates": workload["spec"]["volumeClaimTemplates"].items(),
    });
    json!({ "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": { "name": name, "namespace": namespace }, "spec": spec })
}

fn service(name: &str, namespace: &str, spec: &Value) -> Value {
    json!({ "apiVersion": "v1", "kind": "Service", "metadata": { "name": name, "namespace": namespace }, "spec": spec })
}

/// Returns the name of each Service that selects these labels, with a copy that selects the standby.
fn copies_of_services(manifests: &Manifests, namespace: &str, labels: &Value) -> Vec<(String, Value)> {
    let selects = |selector: &Value| {
        selector.is_object() && selector.fields().all(|(name, value)| labels[name] == *value)
    };
    let copy = |old: &Value| {
        let port =
            |it: &Value| json!({ "name": it["name"], "port": it["port"], "targetPort": it["targetPort"] });
        let ports = Vec::from_iter(old["spec"]["ports"].items().iter().map(port));
        let address = old["spec"]["clusterIP"].as_str().filter(|it| *it == "None");
        let spec = json!({ "selector": { LABEL: "true" }, "ports": ports, "clusterIP": address });
        (old.name().to_owned(), service(&format!("{}-standby", old.name()), namespace, &spec))
    };
    let all = manifests
        .objects()
        .filter(|it| ObjectKind::of(it) == ObjectKind::Service && manifests.namespace_of(it) == namespace);
    all.filter(|it| selects(&it["spec"]["selector"])).map(copy).collect()
}

/// Adds the objects of the standby, and returns the names that move in a failover.
pub(super) fn add(config: &Config, manifests: &mut Manifests) -> Result<Vec<(String, String)>, String> {
    let Some(managed) = &config.managed else { return Ok(Vec::new()) };
    let find = || {
        let primary = config.containers.iter().find(|it| it.name == managed.primary)?;
        let namespace = primary.group.split('/').next()?;
        let name = managed.workload.as_ref()?;
        let workload = manifests
            .workloads()
            .find(|it| is_called(it, name) && manifests.namespace_of(it) == namespace)?;
        let containers = workload["spec"]["template"]["spec"]["containers"].items();
        let at = containers.iter().position(|it| it["name"] == primary.container)?;
        Some((workload.clone(), at, namespace, manifests.catalog.by_name(&managed.product)?.standby.clone()?))
    };
    let missing = || {
        format!(
            "the database {} of the drills is no longer in the manifests: {HOW_TO_UPDATE}",
            managed.primary
        )
    };
    let (original, at, namespace, commands) = find().ok_or_else(missing)?;
    let host = |name: &str| format!("{name}.{namespace}.svc.cluster.local");
    let labels = &original["spec"]["template"]["metadata"]["labels"];
    let source = "firedrill-first-primary";
    let mut objects = vec![original.clone(), copy_of(&original, namespace)];
    let words = words_of(&original["spec"]["template"]["spec"]["containers"][at], config)?;
    let wrapper = literal(&commands.wrapper(&host(source), managed.port));
    for (object, words) in
        objects.iter_mut().zip([commands.words_of_primary(&words), [wrapper, words].concat()])
    {
        let container = &mut object["spec"]["template"]["spec"]["containers"][at];
        container["command"] = json!(words);
        container["args"] = json!([]);
        change_variables(container, &commands);
    }
    objects.push(service(source, namespace, &json!({ "selector": labels, "clusterIP": "None" })));
    let copies = copies_of_services(manifests, namespace, labels);
    let names = copies.iter().map(|(name, copy)| (host(name), host(copy.name()))).collect();
    objects.extend(copies.into_iter().map(|(_, copy)| copy));
    manifests.apply_instead(&|it| *it == original, &objects);
    // The policies of the manifests do not know the standby.
    manifests.apply_instead(&|it| ObjectKind::of(it) == ObjectKind::NetworkPolicy, &[]);
    Ok(names)
}
