//! Experiments, schedules and workflows of Chaos Mesh.

use crate::project::{Project, assert_says, read, refusal};
use crate::samples::Sample;
use serde_json::{Value, json};

fn experiment(kind: &str, spec: &str) -> String {
    let selector = "mode: one, selector: {labelSelectors: {app: redis}}";
    format!(
        "apiVersion: chaos-mesh.org/v1alpha1\nkind: {kind}\nmetadata: {{name: it}}\nspec: {{{selector}, {spec}}}\n"
    )
}

fn faults_of(text: &str) -> Value {
    let project = Project::new(&[("it.yaml", text)]);
    project.import(&["it.yaml"]).unwrap_or_else(|error| panic!("{error}"));
    project.output("chaos-it.json")["faults"].clone()
}

#[test]
fn each_kind_of_experiment_becomes_its_fault() {
    for (kind, spec, fault, fields) in [
        ("PodChaos", "action: pod-failure, duration: 1m", "crash", json!({ "restart_after": "60s" })),
        ("PodChaos", "action: pod-kill, gracePeriod: 30", "terminate", json!({ "grace": "30s" })),
        (
            "NetworkChaos",
            "action: partition, duration: 9s",
            "cut",
            json!({ "direction": "outbound", "for": "9s" }),
        ),
        (
            "NetworkChaos",
            "action: delay, delay: {latency: 100ms, jitter: 20ms}",
            "slow",
            json!({ "delay": "80ms", "jitter": "40ms" }),
        ),
        ("NetworkChaos", "action: loss, loss: {loss: '2.5'}", "slow", json!({ "loss": "25000ppm" })),
        ("TimeChaos", "timeOffset: -1m30s", "clock", json!({ "jump_back": "90s" })),
        ("IOChaos", "action: fault, errno: 28, methods: [WRITE]", "disk", json!({ "harm": "full" })),
    ] {
        let found = &faults_of(&experiment(kind, spec))[0][fault];
        assert_eq!(found["target"], "primary", "{spec}");
        for (name, value) in fields.as_object().expect("it is an object") {
            assert_eq!(&found[name], value, "{spec}: {name}");
        }
    }
}

#[test]
fn an_experiment_without_a_counterpart_is_refused_by_name() {
    for (kind, spec, name) in [
        ("StressChaos", "stressors: {cpu: {workers: 1}}", "`StressChaos`"),
        ("NetworkChaos", "action: corrupt, corrupt: {corrupt: '5'}", "`corrupt`"),
        ("NetworkChaos", "action: partition, externalTargets: [example.org]", "`externalTargets`"),
        ("IOChaos", "action: mistake", "`mistake`"),
        ("DNSChaos", "action: random", "`random`"),
    ] {
        let message = refusal(&experiment(kind, spec));
        assert!(message.contains(name) && message.contains("no counterpart"), "{message}");
    }
}

#[test]
fn steps_of_a_workflow_and_starts_of_a_schedule_keep_their_times() {
    let sample = Sample::named("chaos-mesh");
    let project = sample.project();
    project.import(sample.from).expect("it is valid");
    let workflow = json!([
        { "cut": { "target": "data-1", "at": "20s", "for": "15s" } },
        { "command": { "target": "sentinel-1", "at": "95s", "words": "sentinel failover mymaster" } },
    ]);
    assert_eq!(project.output("chaos-cut-then-fail-over.json")["faults"], workflow);
    let starts = project.output("chaos-restarts.json")["faults"].clone();
    assert_eq!([0, 1, 2].map(|at| starts[at]["crash"]["at"].clone()), ["20s", "80s", "140s"]);
}

#[test]
fn the_servers_and_the_meaning_of_a_selector_are_reported_as_guesses() {
    let report = read(&experiment("PodChaos", "action: pod-kill"));
    assert_says(&report, "warnings", "no file describes the servers");
    assert_says(&report, "assumed", "the selector app=redis means `primary`");
}

#[test]
fn a_workflow_that_contains_itself_is_refused() {
    let spec = "{entry: a, templates: [{name: a, templateType: Serial, children: [a, a]}]}";
    let message = refusal(&format!("apiVersion: chaos-mesh.org/v1alpha1\nkind: Workflow\nspec: {spec}\n"));
    assert!(message.contains("contains itself"), "{message}");
}
