//! Kubernetes objects, as `helm template` and `kubectl get -o yaml` print them.

use crate::project::{assert_says, not_understood, read, refusal};
use crate::samples::Sample;
use serde_json::json;

fn sample() -> &'static Sample {
    Sample::named("manifests")
}

#[test]
fn hooks_probes_and_volumes_reach_the_drills() {
    let project = sample().project();
    project.import(sample().from).expect("it is valid");
    let upgrade = project.output("rolling-upgrade.json").to_string().to_lowercase();
    assert!(upgrade.contains("client pause 9000") && upgrade.contains("sentinel failover"), "{upgrade}");
    assert!(!project.output("machine-lost.json").to_string().contains("volume_lost"));

    let project = sample().edited("dir /data", "dir /tmp");
    project.import(sample().from).expect("it is valid");
    assert!(project.output("machine-lost.json").to_string().contains("volume_lost"));
}

#[test]
fn the_drill_in_which_all_pods_start_together_cannot_pass_if_a_script_chooses_the_primary() {
    let project = sample().project();
    let report = project.import(sample().from).expect("it is valid");
    assert_says(&report, "notes", "firedrill export");
    assert_says(&report, "cannot", "start.sh");
    // Real servers do not get the script either.
    assert!(!project.output("pods-start-together.json").to_string().contains("--r"));
    assert_says(&project.output("pods-start-together.json"), "not_simulated", "start.sh");
    assert!(project.output("deployment.json")["not_simulated"].is_null());
}

#[test]
fn parallel_starts_are_warned_of_only_if_each_pod_may_become_primary() {
    let text = sample().files()[0].1.replace("OrderedReady", "Parallel");
    assert_eq!(read(&text)["warnings"], json!([]));
    assert_says(
        &read(&text.replace("PRIMARY=cache-0.cache", ":")),
        "warnings",
        "podManagementPolicy: Parallel",
    );
}

#[test]
fn a_config_map_that_is_not_among_the_manifests_is_named() {
    let project = sample().edited("configMap: {name: cache}", "configMap: {name: other}");
    let answer =
        project.import(sample().from).map_or_else(|message| message, |report| report["warnings"].to_string());
    assert!(answer.contains("the ConfigMap `other` is not among the manifests"), "{answer}");
}

#[test]
fn a_sidecar_is_not_understood_unless_it_only_observes() {
    let with = |image: &str| {
        let sidecar = format!("      containers:\n        - {{name: helper, image: {image}}}\n");
        not_understood(&sample().read_with("      containers:\n", &sidecar))
    };
    assert_eq!(with("example/helper"), ["50: container helper"]);
    assert_eq!(with("oliver006/redis_exporter"), [""; 0]);
}

#[test]
fn a_list_from_kubectl_is_read_with_the_pods_that_its_stateful_set_owns() {
    let spec = json!({"containers": [{"name": "redis", "image": "redis:7.2", "args": ["--cluster-enabled", "yes"]}]});
    let set = json!({
        "kind": "StatefulSet", "metadata": {"name": "cache", "uid": "1"},
        "spec": {"replicas": 6, "template": {"spec": spec}}, "status": {"readyReplicas": 6},
    });
    let owner = json!({"kind": "StatefulSet", "name": "cache"});
    let pod =
        json!({"kind": "Pod", "metadata": {"name": "cache-0", "ownerReferences": [owner]}, "spec": spec});
    let report = read(&json!({"apiVersion": "v1", "kind": "List", "items": [pod, set]}).to_string());
    assert_says(&report, "summary", "3 primaries and 3 replicas");
    assert_eq!(report["not_understood"], json!([]));
}

#[test]
fn kinds_of_files_that_are_not_read_are_refused_by_name() {
    for (text, expected) in [
        ("apiVersion: example.org/v1\nkind: RedisReplication\nspec: {clusterSize: 3}\n", "kubectl get"),
        ("apiVersion: v2\nname: cache\nversion: 1.0.0\n", "helm template"),
    ] {
        let message = refusal(text);
        assert!(message.contains(expected), "{message}");
    }
}
