//! Memgraph's charts and flags.

use crate::project::{Project, assert_says, not_understood, read};
use serde_json::{Value, json};

fn with(tag: &str, flag: &str) -> Value {
    read(&format!("image: {{tag: {tag}}}\ndata: [{{args: ['{flag}']}}, {{}}]\n"))
}

#[test]
fn a_flag_that_the_model_cannot_follow_keeps_the_scenarios_from_passing() {
    let report = with("3.12.0", "--storage-mode=IN_MEMORY_ANALYTICAL");
    assert_eq!(report["not_simulated"], json!(["--storage-mode=IN_MEMORY_ANALYTICAL"]));
}

#[test]
fn the_flags_that_decide_what_survives_a_restart_are_simulated() {
    for (flag, setting) in [
        ("--data-recovery-on-startup=false", "data-recovery-on-startup"),
        ("--nodata_recovery_on_startup", "data-recovery-on-startup"),
        ("--replication-restore-state-on-startup=0", "replication-restore-state-on-startup"),
    ] {
        let project =
            Project::new(&[("values.yaml", &format!("replicaCount: 2\nmemgraphConfig: ['{flag}']\n"))]);
        let report = project.import(&["values.yaml"]).expect("it is valid");
        assert_says(&report, "warnings", setting);
        assert_eq!(project.output("deployment.json")["memgraph"][setting], false, "{flag}");
    }
}

#[test]
fn the_timeouts_of_the_driver_are_an_assumption() {
    assert_says(&with("3.12.0", "--log-level=INFO"), "assumed", "driver");
}

#[test]
fn a_release_that_the_model_does_not_describe_never_passes() {
    for tag in ["2.22.1", "3.4.0", "3.14.0"] {
        assert_eq!(with(tag, "--log-level=INFO")["not_simulated"], json!([format!("Memgraph {tag}")]));
    }
}

#[test]
fn the_flag_for_the_timeout_counts_only_in_the_releases_that_read_it() {
    let read = |tag: &str| {
        read(&format!(
            "image: {{tag: {tag}}}\ncoordinators: [{{args: [--instance-down-timeout-sec=9]}}, {{}}, {{}}]\n"
        ))
    };
    assert_says(&read("3.4.0"), "summary", "down after 9 s");
    assert_says(&read("3.11.0"), "warnings", "ignore it");
    assert_says(&read("3.12.0"), "warnings", "do not start with this flag");
}

#[test]
fn the_plain_chart_is_read_and_has_no_coordinators() {
    let report =
        read("replicaCount: 3\nmemgraphConfig:\n  - --also-log-to-stderr=true\n  - --flag-of-tomorrow\n");
    assert_says(&report, "summary", "3 data instances and no coordinators");
    assert_says(&report, "assumed", "an operator promotes a replica");
    assert_eq!(not_understood(&report), ["4: --flag-of-tomorrow"]);
}
