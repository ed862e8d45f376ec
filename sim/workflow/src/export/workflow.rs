//! Builds the Workflow object. All experiments run in parallel, and each first waits until its start time.

use firedrill_contract::terms::CompactSort;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;
use yaml_rust2::{Yaml, YamlEmitter};

/// Chaos Mesh puts the workflow's name into labels, which have at most this many characters.
const NAME_MAX: usize = 63;

/// The kinds of experiments that Chaos Mesh has, and its task that runs a command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TemplateType {
    Pod,
    Network,
    Time,
    Io,
    Dns,
    Task,
}

impl TemplateType {
    /// Returns the name of the type, and the key under which a template has its specification.
    fn name_and_key(self) -> (&'static str, &'static str) {
        match self {
            TemplateType::Pod => ("PodChaos", "podChaos"),
            TemplateType::Network => ("NetworkChaos", "networkChaos"),
            TemplateType::Time => ("TimeChaos", "timeChaos"),
            TemplateType::Io => ("IOChaos", "ioChaos"),
            TemplateType::Dns => ("DNSChaos", "dnsChaos"),
            TemplateType::Task => ("Task", "task"),
        }
    }
}

/// One experiment or task of a workflow.
pub(super) struct Template {
    /// The kind of the fault that it stands for.
    pub fault: &'static str,
    pub at: Duration,
    /// `None` for what acts once.
    pub lasts: Option<Duration>,
    pub kind: TemplateType,
    pub spec: Value,
}

/// Writes a time as Go reads it.
pub(super) fn duration(span: Duration) -> String {
    match span.as_micros() {
        micros if micros % 1_000_000 == 0 => format!("{}s", span.as_secs()),
        micros if micros % 1_000 == 0 => format!("{}ms", span.as_millis()),
        micros => format!("{micros}us"),
    }
}

/// Builds the workflow, which begins with its first step.
pub(super) fn of(
    scenario: &str,
    namespace: &str,
    annotations: BTreeMap<&str, String>,
    mut steps: Vec<Template>,
) -> Value {
    let whole_ms = |span: Duration| Duration::from_millis(span.as_millis() as u64);
    steps.compact_sort_by_key(|step| step.at);
    let first = steps.first().map(|step| step.at).unwrap_or_default();
    let mut branches = Vec::new();
    let mut templates = Vec::new();
    for (step, number) in steps.into_iter().zip(1..) {
        let name = format!("{}-{number}", step.fault.replace('_', "-"));
        let (type_name, key) = step.kind.name_and_key();
        let mut template = json!({ "name": name, "templateType": type_name });
        template[key] = step.spec;
        // An experiment that acts once still needs a deadline, or its node of the workflow may never end.
        if step.kind != TemplateType::Task {
            template["deadline"] = json!(duration(
                whole_ms(step.lasts.unwrap_or(Duration::from_secs(10))).max(Duration::from_millis(1))
            ));
        }
        let pause = whole_ms(step.at - first);
        if pause.is_zero() {
            branches.push(name);
        } else {
            let later = format!("later-{number}");
            let wait = format!("wait-{number}");
            templates.push(json!({ "name": later, "templateType": "Serial", "children": [wait, name] }));
            templates.push(json!({ "name": wait, "templateType": "Suspend", "deadline": duration(pause) }));
            branches.push(later);
        }
        templates.push(template);
    }
    templates.insert(0, json!({ "name": "drill", "templateType": "Parallel", "children": branches }));
    let annotations = annotations.into_iter().filter(|(_, text)| !text.is_empty());
    let annotations: Value = annotations.map(|(key, text)| (format!("firedrill/{key}"), text)).collect();
    json!({
        "apiVersion": "chaos-mesh.org/v1alpha1",
        "kind": "Workflow",
        "metadata": { "name": object_name(scenario), "namespace": namespace, "annotations": annotations },
        "spec": { "entry": "drill", "templates": templates },
    })
}

fn object_name(scenario: &str) -> String {
    let words = scenario.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let mut name = ["firedrill"].into_iter().chain(words).collect::<Vec<_>>().join("-").to_lowercase();
    name.truncate(NAME_MAX);
    name.trim_end_matches('-').to_owned()
}

pub(super) fn to_yaml(document: &Value) -> String {
    let mut text = String::new();
    YamlEmitter::new(&mut text).dump(&yaml(document)).expect("a string takes every text");
    text
}

/// Converts a value. The keys that say what a mapping is come first.
fn yaml(value: &Value) -> Yaml {
    match value {
        Value::Null => Yaml::Null,
        Value::Bool(flag) => Yaml::Boolean(*flag),
        Value::Number(number) => {
            number.as_i64().map_or_else(|| Yaml::Real(number.to_string()), Yaml::Integer)
        }
        Value::String(text) => Yaml::String(text.clone()),
        Value::Array(items) => Yaml::Array(items.iter().map(yaml).collect()),
        Value::Object(fields) => {
            let mut fields = Vec::from_iter(fields);
            fields.compact_sort_by_key(|(key, _)| {
                !["name", "namespace", "templateType"].contains(&key.as_str())
            });
            Yaml::Hash(
                fields.into_iter().map(|(key, value)| (Yaml::String(key.clone()), yaml(value))).collect(),
            )
        }
    }
}
