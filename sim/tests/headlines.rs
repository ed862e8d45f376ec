//! Tests that the output of `why`, `shrink`, `hunt` and `sweep` is readable and true for the user's scenario.

use crate::user::Folder;
use serde_json::json;

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn why_names_a_split_vote_and_no_symptom() {
    let folder = Folder::new("why");
    let faults = json!([
        {"disk": {"target": "everybody", "at": "5s", "harm": {"slow": "200ms"}}},
        {"crash": {"target": "primary", "at": "9s..10s"}},
    ]);
    let system = json!({"sentinel": {"failover-timeout": 10000}});
    let slow = json!({"system": system, "faults": faults, "duration": "70s", "expect": ["rto.max <= 10s"]});
    folder.scenario("slow", &slow);
    let printed = folder.run("why slow.json --seed 4 --runs 4", 3);
    assert!(
        printed.contains(
            "\nThe elected leader, sentinel-1, gave the failover up (-failover-abort-no-good-slave)"
        ),
        "{printed}"
    );
    let printed = folder.run("why slow.json --seed 107 --runs 4", 3);
    let headline = printed.lines().nth(1).expect("it follows the name");
    assert!(headline.starts_with("Split vote: sentinel-"), "{printed}");
    assert!(!printed.lines().any(|line| line.contains("probe") && line.contains("ecided")), "{printed}");
}

#[test]
fn shrink_names_what_it_changed_in_the_scenario() {
    let folder = Folder::new("shrink");
    folder.scenario("cut", &json!({"expect": ["rpo.writes_max <= 5"]}));
    let printed = folder.run("shrink cut.json", 3);
    let headline = printed.lines().nth(1).expect("it follows the name");
    assert!(
        headline.contains("replicas 1 instead of 2") && headline.contains("clients 1 instead of 2"),
        "{printed}"
    );
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn hunt_names_what_it_changed_in_the_scenario() {
    let folder = Folder::new("hunt");
    folder.scenario("cut", &json!({}));
    let printed = folder.run("hunt cut.json --worst rpo --runs 60", 0);
    let worst: serde_json::Value = serde_json::from_str(&folder.read("worst.capsule")).expect("it is JSON");
    let load = &worst["scenario"]["workload"]["append"];
    let cut = &worst["scenario"]["faults"][0]["cut"];
    let values = [
        ("clients", &load["clients"], 2),
        ("keys", &load["keys"], 8),
        ("with_clients", &cut["with_clients"], 1),
    ];
    let changed: Vec<_> = values.into_iter().filter(|(_, now, before)| **now != *before).collect();
    let headline = printed.lines().next().expect("it comes first");
    assert!(!changed.is_empty(), "this hunt changes one of them: {printed}");
    for (name, now, before) in changed {
        assert!(headline.contains(&format!("{name} {now} instead of {before}")), "{printed}");
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_sweep_over_ten_scenarios_has_a_row_for_each() {
    let folder = Folder::new("sweep");
    let names: Vec<String> = (0..10).map(|number| format!("a-longer-name-{number}")).collect();
    names.iter().for_each(|name| folder.scenario(name, &json!({})));
    let printed = folder.run("sweep . --vary down_after=1s,2s,3s --runs 1 --out out", 0);
    for name in &names {
        let row = printed.lines().find(|line| line.trim_start().starts_with(name)).expect("it has a row");
        assert!(row.matches(" lost").count() == 3 && row.chars().count() <= 100, "{printed}");
    }
    assert_eq!(folder.read("out/sweep.html").matches("<th scope=\"col\"").count(), 4);
}

#[test]
fn a_value_that_is_set_twice_is_refused() {
    let folder = Folder::new("twice");
    folder.scenario("cut", &json!({}));
    folder.says("sweep cut.json --vary down_after=1s --vary down-after-milliseconds=3000", 2, &["both set"]);
    folder.says(
        "compare cut.json --b down_after=1s --b down-after-milliseconds=3000",
        2,
        &["the same value"],
    );
    folder.says("sweep cut.json --vary appendonly=yes,no", 2, &["did you mean `persistence`"]);
}

#[test]
fn the_advice_for_a_passing_file_names_the_file() {
    let folder = Folder::new("advice");
    folder.scenario("cut", &json!({"name": "another-name"}));
    for command in ["why", "shrink"] {
        folder.says(&format!("{command} cut.json"), 2, &["`firedrill run cut.json --seeds 1..1000`"]);
    }
}
