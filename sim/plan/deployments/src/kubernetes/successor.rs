//! Compares manifests with a changed copy of them.

use super::Config;
use super::helm;
use super::kind::pod_template;
use super::manifests::Manifests;
use firedrill_kubelet::object::Object;
use serde_json::Value;

/// An object that is new or different in the changed manifests. It may hold passwords, so it has no `Debug`.
#[derive(Clone)]
pub struct ChangedObject {
    pub namespace: String,
    /// The object as JSON, for `kubectl apply`.
    pub manifest: String,
    /// Its name for `kubectl rollout status`, if it is a workload whose pods change.
    pub workload: Option<String>,
    /// Whether pods read it only when they start, as they do a ConfigMap.
    pub is_configuration: bool,
    /// Its commands, variables and files before and after the change, with one setting in each line.
    pub old_text: String,
    pub new_text: String,
}

impl Config {
    /// Returns the objects that `kubectl apply` would create or change for `successor`.
    ///
    /// # Errors
    /// The manifests cannot be read.
    pub fn changed_objects(&self, successor: &Config) -> Result<Vec<ChangedObject>, String> {
        let old = Manifests::read(self).map_err(|error| error.to_string())?;
        let new = Manifests::read(successor).map_err(|error| error.to_string())?;
        let mut changed = Vec::new();
        // Helm creates a hook anew for each release, and never changes one.
        for object in new.objects().filter(|object| !helm::is_hook(object)) {
            let namespace = new.namespace_of(object);
            let is_same_object = |other: &&Value| {
                other["kind"] == object["kind"]
                    && other.name() == object.name()
                    && old.namespace_of(other) == namespace
            };
            let before = old.objects().find(is_same_object);
            if before == Some(object) {
                continue;
            }
            let kind = object["kind"].text();
            let has_new_pods = ["StatefulSet", "Deployment", "DaemonSet"].contains(&kind)
                && before.map(pod_template) != Some(pod_template(object));
            changed.push(ChangedObject {
                namespace: namespace.to_owned(),
                manifest: object.to_string(),
                workload: has_new_pods.then(|| format!("{}/{}", kind.to_lowercase(), object.name())),
                is_configuration: ["ConfigMap", "Secret"].contains(&kind),
                old_text: before.map(settings_in).unwrap_or_default(),
                new_text: settings_in(object),
            });
        }
        Ok(changed)
    }
}

/// Writes a command as one line, and a variable or a field as its name and its value.
fn settings_in(value: &Value) -> String {
    match value {
        Value::String(text) => format!("{text}\n"),
        Value::Array(items) if items.iter().all(Value::is_string) => {
            let words: Vec<&str> = items.iter().map(|word| word.text()).collect();
            words.join(" ") + "\n"
        }
        Value::Array(items) => items.iter().map(settings_in).collect(),
        Value::Object(_) if value["value"].is_string() => {
            format!("{}={}\n", value["name"].text(), value["value"].text())
        }
        Value::Object(fields) => {
            let field = |(name, inner): (&String, &Value)| {
                let text = settings_in(inner);
                let separator = if text.trim_end().contains('\n') { "\n" } else { " " };
                format!("{name}:{separator}{text}")
            };
            fields.iter().map(field).collect()
        }
        other => format!("{other}\n"),
    }
}
