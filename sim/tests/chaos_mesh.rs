//! Tests `export --to chaos-mesh` and the round trip through `new --from`.

use crate::user::Folder;
use serde_json::{Value, json};

/// A folder with the scenario `drill.json`, which has these faults.
fn folder(name: &str, faults: &Value) -> Folder {
    let folder = Folder::new(&format!("chaos-mesh-{name}"));
    let system = json!({ "sentinel": { "data": { "persistence": "log_every_second" } } });
    folder.scenario("drill", &json!({ "system": system, "duration": "90s", "faults": faults }));
    folder
}

#[test]
fn faults_come_back_from_a_round_trip_as_they_left() {
    let faults = json!([
        { "cut": { "target": "data-1", "at": "20s", "for": "8s" } },
        { "cut": { "target": "data-2", "from": "sentinel-1", "direction": "outbound", "at": "22s", "for": "3s" } },
        { "slow": { "target": "data-3", "from": "data-2", "at": "30s", "for": "5s", "delay": "80ms", "jitter": "40ms" } },
        { "clock": { "target": "sentinel-2", "at": "33s", "for": "4s", "jump_back": "30s" } },
        { "disk": { "target": "data-2", "at": "36s", "for": "6s", "harm": "stuck" } },
        { "crash": { "target": "data-3", "at": "45s", "restart_after": "12s" } },
        { "host_crash": { "target": "sentinel-3", "at": "50s", "restart_after": "15s" } },
    ]);
    let folder = folder("round-trip", &faults);
    let exported =
        folder.command("export drill.json --to chaos-mesh --pod data=cache --pod sentinel=watch").output();
    folder.write("workflow.yaml", &String::from_utf8_lossy(&exported.expect("the program is built").stdout));
    assert!(folder.read("workflow.yaml").contains("cache-0"));
    folder.run("new --from workflow.yaml --out back", 0);
    let back: Value = serde_json::from_str(&folder.read("back/chaos-drill.json")).expect("it is JSON");
    assert_eq!(back["faults"], faults);
}

#[test]
fn the_annotations_are_the_figures_of_the_exported_run() {
    let cut = json!([{ "cut": { "target": "primary", "at": "9s..10s", "for": "8s", "with_clients": 1 } }]);
    let folder = folder("annotations", &cut);
    let workflow = folder.json("export drill.json --to chaos-mesh --seed 2 --format json");
    let run = &folder.json("run drill.json --seeds 2 --format jsonl")["measurement"];
    let predicted =
        |name: &str| workflow["metadata"]["annotations"][format!("firedrill/predicted-{name}")].clone();
    assert!(run["rpo"]["writes"].as_u64() > Some(0), "{run}");
    let lost: u64 = ["writes", "probe_writes"].iter().filter_map(|count| run["rpo"][count].as_u64()).sum();
    assert_eq!(predicted("lost-writes"), lost.to_string());
    assert_eq!(
        predicted("recovery-ms"),
        format!("{:.0}", run["rto"]["first"]["ms"].as_f64().expect("it recovers"))
    );
}

#[test]
fn every_fault_without_a_counterpart_is_named() {
    let faults = json!([
        { "pause": { "target": "primary", "at": "20s", "for": "8s" } },
        { "crash": { "target": "primary", "at": "30s" } },
        { "clock": { "target": "primary", "at": "40s", "drift_ppm": 500 } },
        { "command": { "target": "sentinel-1", "at": "50s", "words": "sentinel failover mymaster" } },
    ]);
    let words = ["faults[0]: `pause`", "faults[2]: `clock` with `drift_ppm`", "faults[3]", "--cli-image"];
    let said = folder("refused", &faults).says("export drill.json --to chaos-mesh", 65, &words);
    assert!(!said.contains("faults[1]"), "{said}");
}
