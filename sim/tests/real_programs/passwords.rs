//! Tests that no output shows what a real program prints of its passwords, while the run still reads them.

use super::any_server::{folder, process};
use crate::user::Folder;
use serde_json::{Value, json};

/// The server prints a password from a setting, one from a file, and one that only its start script makes up.
fn talkative(name: &str, secret: &str) -> Folder {
    let command = "export API_TOKEN=Tulip-$((6 * 7))-made; cat login.cnf; echo \"got $JWT_SECRET and $API_TOKEN, granted\"; \
        exec firedrill node --role data --listen {{ ip }}:{{ port }} --data /data --keep {{ keep }}";
    let fields = json!({
        "command": command, "environment": {"JWT_SECRET": secret}, "files": {"login.cnf": ["[client]", "password=Tulip-file"]},
    });
    let folder = folder(name, &process(&fields));
    change(
        &folder,
        &json!({"duration": "12s", "probe": {"every": "1s"}, "workload": {"append": {"rate": "1/s"}}}),
    );
    folder
}

fn change(folder: &Folder, patch: &Value) {
    let mut scenario: Value = serde_json::from_str(&folder.read("a.json")).unwrap();
    firedrill_engine::scenario::merge(&mut scenario, patch);
    folder.write("a.json", &scenario.to_string());
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn logs_timelines_and_inspections_show_no_password() {
    let folder = talkative("passwords-outputs", "Tulip-setting");
    // Seed 5 continues a snapshot of the start of seed 1, so it does not see the start script make up its password.
    for (line, shown) in [
        ("run a.json --real --seeds 1,5 --jobs 1 -vv", "got *** and ***, granted"),
        ("replay a.json --real --seed 1 --logs", "password=***"),
        ("replay a.json --real --seed 1 --at 1s --on db-1 --exec cat__login.cnf;env", "JWT_SECRET=***"),
    ] {
        let said = folder.says(line, 0, &[shown]);
        assert!(!said.contains("Tulip"), "{line}: {said}");
    }
    let trace = folder.run("replay a.json --real --seed 1 --at 1ms --on db-1 --exec true -vvv", 0);
    assert!(trace.contains("write(1, \"got *** and"), "{trace}");
    assert_eq!(trace.lines().find(|line| line.contains("Tulip-s") || line.contains("Tulip-f")), None);
}

#[test]
fn patterns_read_a_line_in_which_a_password_is_masked() {
    let folder = talkative("passwords-patterns", "granted");
    let crash = json!({"crash": {"target": "db-1", "at": "3s", "restart_after": "1s"}});
    change(&folder, &json!({"faults": [crash], "expect": ["log /got granted/ == 2"]}));
    folder.says("run a.json --real --out results -vv", 0, &["got *** and ***, ***"]);
    folder.says("report results", 0, &["PASS"]);
}
