//! The values of Helm charts.

use crate::project::{Project, assert_says, not_understood, read};
use crate::samples::Sample;
use serde_json::json;

#[test]
fn later_values_merge_into_mappings_replace_lists_and_remove_with_null() {
    let sample = Sample::named("values-bitnami");
    let report = sample.project().import(sample.from).expect("it is valid");
    let used = report["used"].to_string();
    assert!(
        used.contains("repl-backlog-size 64mb") && used.contains("down-after-milliseconds 9000"),
        "{used}"
    );
    assert!(!used.contains("repl-timeout") && !used.contains("min-replicas-to-write"), "{used}");
    assert_says(&report, "assumed", "appendonly no");
}

#[test]
fn the_output_of_helm_get_values_is_read_with_its_header() {
    let report = read("USER-SUPPLIED VALUES:\nreplica:\n  replicaCount: 5\nsentinel:\n  enabled: true\n");
    assert_says(&report, "summary", "4 replicas, 5 sentinels");
    let project = Project::new(&[("values.yaml", "USER-SUPPLIED VALUES:\nnull\n")]);
    let mut options = project.options(&["values.yaml"]);
    options.chart = "redis-ha-4.39.0".parse().ok();
    assert_says(&project.import_with(&options).expect("it is valid"), "summary", "2 replicas, 3 sentinels");
}

#[test]
fn a_misspelt_value_and_a_replaced_command_are_not_understood() {
    let report =
        read("sentinel:\n  enabled: true\n  downAfterMiliseconds: 5\nreplica:\n  command: [/mine.sh]\n");
    assert_eq!(not_understood(&report), ["3: sentinel.downAfterMiliseconds", "5: replica.command"]);
    assert_says(&report, "warnings", "helm template");
}

#[test]
fn a_feature_that_is_turned_off_is_not_reported() {
    let report = read(
        "sentinel: {enabled: true}\ndiagnosticMode: {enabled: false, command: [sleep]}\nreplica: {sidecars: []}\n",
    );
    assert_eq!(report["not_understood"], json!([]));
}

#[test]
fn the_values_of_an_unknown_chart_are_answered_with_the_advice_to_render_it() {
    let message = crate::project::refusal("cache:\n  shards: 5\n");
    assert!(message.contains("helm template"), "{message}");
}

#[test]
fn an_image_that_several_charts_run_leaves_the_choice_to_the_keys() {
    for image in ["redis", "valkey/valkey"] {
        let values = format!("image: {{repository: {image}}}\nsentinel: {{quorum: 2}}\n");
        assert_says(
            &read(&format!("{values}replicas: 3\nhaproxy: {{enabled: true}}\n")),
            "assumed",
            "redis-ha",
        );
        assert_says(&read(&format!("{values}architecture: replication\n")), "assumed", "CloudPirates");
    }
}
