//! After a change of `example.json`, let a real API server check it: `kubectl create --dry-run=server --validate=strict -f example.json`.

use super::pod::Condition;
use super::*;
use serde_json::json;
use std::collections::BTreeMap;

/// Whether each field has been found with its type.
#[derive(Default)]
pub(super) struct Examples(BTreeMap<&'static str, bool>);

impl Examples {
    pub(super) fn note<'a, T: Field<'a>>(&mut self, field: &'static str, value: &Value) {
        *self.0.entry(field).or_default() |= T::fits(value);
        T::collect_examples(value, self);
    }
}

fn example() -> Value {
    serde_json::from_str(include_str!("example.json")).unwrap()
}

fn fields_without_example(pod: &Value) -> Vec<String> {
    let mut examples = Examples::default();
    Pod::collect_examples(pod, &mut examples);
    Pod(pod).containers().for_each(|container| Container::collect_examples(container.0, &mut examples));
    Condition::collect_examples(Pod(pod).condition("Ready").0, &mut examples);
    examples.0.iter().filter(|(_, is_found)| !**is_found).map(|(field, _)| field.replace(' ', "")).collect()
}

#[test]
fn every_field_exists_with_its_type_in_a_valid_pod() {
    assert_eq!(fields_without_example(&example()), [""; 0]);
}

#[test]
fn a_field_with_another_spelling_or_type_is_noticed() {
    let text = include_str!("example.json").replace("periodSeconds", "period").replace("[996]", "[\"996\"]");
    assert_eq!(
        fields_without_example(&serde_json::from_str(&text).unwrap()),
        ["Probe::period", "Security::supplemental_groups"]
    );
}

#[test]
fn a_missing_field_is_empty_unless_it_is_an_option() {
    let given = json!({ "spec": { "enableServiceLinks": false, "terminationGracePeriodSeconds": 7 } });
    let read = |pod: Pod<'_>| (pod.enables_service_links(), pod.grace_period().as_secs());
    assert_eq!([read(Pod(&given)), read(Pod(&json!({})))], [(Some(false), 7), (None, 0)]);
    assert_eq!((Pod(&given).owner().kind_name(), Pod(&given).volumes().count()), ("", 0));
}

#[test]
fn a_probe_names_its_port_by_name_or_by_number() {
    let pod = example();
    let container = Pod(&pod).containers().next().unwrap();
    let port = |port: Value| container.port_of(Target(&json!({ "port": port })));
    assert_eq!([json!("web"), json!(9000), json!("admin")].map(port), [8080, 9000, 0]);
}

#[test]
fn projections_and_read_only_claims_are_read_only() {
    let pod = example();
    let names: Vec<&str> = Pod(&pod).volumes().filter(|it| it.is_read_only()).map(Volume::name).collect();
    assert_eq!(names, ["data", "settings", "login", "labels", "token"]);
}
