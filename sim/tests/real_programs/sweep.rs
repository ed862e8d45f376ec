//! Tests the sweep of crash states on a server about which Firedrill knows nothing.

use super::any_server::{folder, process};
use crate::user::Folder;
use serde_json::{Value, json};

const SWEEP: &str = "hunt system.json --real --crashes";

/// The server runs this script before each of its starts, and does not start if it fails.
fn server(name: &str, script: &str, keep: &str) -> Folder {
    let command = format!(
        "sh -e script && exec firedrill node --role data --listen {{{{ ip }}}}:6379 --data /data --keep {keep}"
    );
    let mut patch = process(&json!({"command": command, "files": {"script": script}}));
    patch["client"] = json!({"protocol": "redis", "command": null, "files": null});
    let folder = folder(name, &patch);
    folder.write("search.yaml", "detection: 200ms\nrejoins: 2s\nrecovery: 3s");
    folder
}

fn with_id(name: &str, store: &str) -> Folder {
    server(
        name,
        &format!("[ -e id ] || {{ {store}; }}\n[ -s id ] || {{ echo the file id is empty; exit 1; }}"),
        "log-always",
    )
}

#[test]
#[ignore = "slow, so the nightly runs it"]
fn an_unsafe_write_of_the_first_start_is_found_with_its_last_call_and_replays() {
    for (name, store, call) in [
        ("sweep-in-place", "echo 7 > id; sync", "create"),
        ("sweep-unsynced", "echo 7 > new; mv new id; sync", "rename"),
    ] {
        let folder = with_id(name, store);
        let finding = folder.json(&format!("{SWEEP} --runs 24 --format json"))["findings"][0].take();
        let last = finding["crash"]["last_calls"].as_array().and_then(|calls| calls.last());
        assert_eq!(last.map(|it| &it["call"]), Some(&json!(call)), "{finding}");
        assert_eq!(
            (&finding["crash"]["error"], &finding["replayed"]),
            (&json!("the file id is empty"), &json!(true))
        );
        folder.run("run findings/1.json --real", 1);
        folder.write("search.yaml", &(folder.read("search.yaml") + "\nfirst_start: false"));
        folder.says(&format!("{SWEEP} --runs 8 --out accepted"), 0, &["`first_start: false`"]);
    }
}

#[test]
#[ignore = "slow, so the nightly runs it"]
fn a_safe_server_passes_all_classes_with_any_threads_and_interruptions() {
    let folder = with_id("sweep-safe", "echo 7 > new; sync new; mv new id; sync .");
    let whole = folder.json(&format!("{SWEEP} --jobs 1 --format json"));
    let counts = &whole["coverage"]["crash_states"];
    assert!(counts["classes"].as_u64() > Some(8) && counts["judged"] == counts["classes"], "{whole}");
    folder.says(SWEEP, 0, &["The crash-state search is complete"]);
    folder.says(&format!("{SWEEP} --runs 2 --out parts"), 6, &["without a verdict on any crash state"]);
    assert_eq!(folder.json(&format!("{SWEEP} --jobs 2 --out parts --format json")), whole);
}

#[test]
#[ignore = "slow, so the nightly runs it"]
fn a_crash_during_the_recovery_from_another_crash_is_found() {
    let script = "if [ -e busy ]; then touch mending; rm busy; rm mending; fi
        [ ! -e mending ] || { echo the repair is unfinished; exit 1; }
        touch busy; rm busy; sync";
    let finding =
        server("sweep-recovery", script, "log-always").json(&format!("{SWEEP} --format json"))["findings"][0]
            .take();
    assert_eq!(finding["symptom"], "a server cannot start again: the repair is unfinished", "{finding}");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_write_that_is_acknowledged_before_its_sync_is_found() {
    let findings =
        server("sweep-loss", "", "log-every-second").json(&format!("{SWEEP} --format json"))["findings"]
            .take();
    assert_eq!(findings[0]["rule"], "lost_writes", "{findings}");
    assert!(findings[0]["faults"].to_string().contains("power lost"), "{findings}");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_scenario_chooses_what_a_power_loss_keeps() {
    let script = r#"echo "found $(cat new 2> /dev/null || echo nothing)."; (sleep 2; echo data > new) &"#;
    let folder = server("survivors", script, "log-always");
    let mut scenario: Value = serde_json::from_str(&folder.read("a.json")).expect("it is JSON");
    for (kind, data, found, code) in [
        ("host_crash", "only_synced", "nothing[.]/ == 2", 0),
        ("host_crash", "synced_and_names", "[.]/ == 1", 0),
        ("crash", "kept", "data[.]/ == 1", 0),
        ("crash", "only_synced", "/ == 2", 65),
    ] {
        let at = json!({"on": "after_write", "matches": "new$"});
        scenario["faults"] =
            json!([{kind: {"target": "cause", "at": at, "data": data, "restart_after": "500ms"}}]);
        scenario["duration"] = json!("6s");
        scenario["expect"] = json!([format!("log /^found {found}")]);
        folder.write("a.json", &scenario.to_string());
        folder.run("run a.json --real --seeds 1..4", code);
    }
    folder.says("hunt sentinel --crashes", 2, &["add --real"]);
}
