//! What an import says about its own limits is also written beside the system.

use crate::project::{Project, report};
use crate::samples::SAMPLES;
use serde_json::json;

#[test]
fn the_deployment_keeps_all_that_the_report_assumes_or_cannot_simulate() {
    for sample in &SAMPLES {
        let project = sample.project();
        let said = project.import(sample.from).expect("a sample is valid");
        let kept = project.output("deployment.json")["reservations"].to_string();
        for list in ["assumed", "cannot", "warnings", "not_simulated"] {
            for entry in said[list].as_array().expect("it is a list").iter().map(|entry| entry.to_string()) {
                assert!(kept.contains(&entry) || entry.starts_with("\"not understood"), "{entry}: {kept}");
            }
        }
        assert!(!kept.contains(&*project.folder.to_string_lossy()), "{kept}");
    }
}

#[test]
fn an_update_renews_the_reservations_and_keeps_the_edits_of_the_user() {
    let project = Project::new(&[("redis.conf", "port 6379\nrepl-backlog-ttl 5\n")]);
    let mut options = project.options(&["redis.conf"]);
    report(&options);
    let mut deployment = project.output("deployment.json");
    assert!(deployment["reservations"]["left_out"].to_string().contains("repl-backlog-ttl"), "{deployment}");
    deployment["reservations"]["assumed"] = json!(["one data centre"]);
    project.write("out/deployment.json", deployment.to_string());
    project.write("redis.conf", "port 6379\nstop-writes-on-bgsave-error no\n");
    options.update = true;
    report(&options);
    let kept = &project.output("deployment.json")["reservations"];
    assert_eq!(kept["assumed"], json!(["one data centre"]));
    let left_out = kept["left_out"].to_string();
    assert!(left_out.contains("stop-writes") && !left_out.contains("repl-backlog-ttl"), "{kept}");
}
