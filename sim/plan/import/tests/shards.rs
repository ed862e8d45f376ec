//! The shards of a cluster keep their own numbers of replicas.

use crate::project::{Project, assert_says};
use serde_json::{Value, json};

/// Returns the output of `cluster nodes` for primaries with these slots and numbers of replicas.
fn nodes(shards: &[(&str, usize)]) -> String {
    let mut text = String::new();
    for (shard, (slots, replicas)) in shards.iter().enumerate() {
        let id = |node: usize| format!("{shard}{node}").repeat(20);
        text += &format!("{} 10.0.{shard}.0:6379@16379 master - 0 0 1 connected {slots}\n", id(0));
        for node in 1..=*replicas {
            text += &format!("{} 10.0.{shard}.{node}:6379@16379 slave {} 0 0 1 connected\n", id(node), id(0));
        }
    }
    text
}

fn imported(text: &str) -> (Project, Value) {
    let project = Project::new(&[("input", text)]);
    let report = project.import(&["input"]).expect("it is valid");
    (project, report)
}

fn replicas(project: &Project) -> Value {
    let cluster = &project.output("deployment.json")["cluster"];
    json!([cluster["shards"], cluster["replicas"], cluster["extra_replicas_by_shard"]])
}

#[test]
fn the_drills_strike_the_weakest_shard_that_can_fail_over_and_one_that_cannot() {
    let (project, report) = imported(&nodes(&[("0-5000", 0), ("5001-10000", 2), ("10001-16383", 1)]));
    assert_eq!(replicas(&project), json!([3, 0, [1, 2, 0]]));
    assert_says(&report, "summary", "3 primaries and 3 replicas");
    assert_says(
        &report,
        "used",
        "10.0.2.0:6379, 10.0.1.0:6379, 10.0.0.0:6379, 10.0.2.1:6379, 10.0.1.1:6379, 10.0.1.2:6379",
    );
    assert_says(&report, "warnings", "no replica of node-3");
    assert_eq!(project.output("lone-primary-lost.json")["faults"][0]["host_crash"]["target"], "node-3");
    let upgrade = project.output("rolling-upgrade.json");
    let faults = upgrade["faults"].as_array().expect("it is a list");
    let ordered: Vec<&str> = faults.iter().filter_map(|fault| fault["command"]["target"].as_str()).collect();
    assert_eq!(ordered, ["node-4", "node-5"]);
}

#[test]
fn nodes_that_do_not_divide_evenly_are_further_replicas() {
    assert_eq!(replicas(&imported("cluster_size:3\ncluster_known_nodes:7\n").0), json!([3, 1, [0, 0, 1]]));
    assert_eq!(replicas(&imported("cluster_size:3\ncluster_known_nodes:5\n").0), json!([3, 0, [1, 1, 0]]));
    assert_eq!(replicas(&imported("cluster_size:3\ncluster_known_nodes:6\n").0), json!([3, 1, null]));
}

#[test]
fn primaries_without_slots_are_said_to_have_no_vote() {
    let (_, report) = imported(&nodes(&[("0-16383", 1), ("", 0), ("", 0)]));
    assert_says(&report, "warnings", "only primaries that own slots may vote");
}
