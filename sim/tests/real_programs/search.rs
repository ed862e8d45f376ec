//! Tests faults at the system calls of real programs, and the search for bugs in such programs.

use super::any_server::{folder, process};
use crate::user::Folder;
use serde_json::{Value, json};

/// The server runs this script for `bash` before each of its starts.
fn with_script(name: &str, script: &str) -> Folder {
    let command =
        "bash script; exec firedrill node --role data --listen {{ ip }}:6379 --data /data --keep log-always";
    folder(name, &process(&json!({"command": command, "files": {"script": script}})))
}

#[test]
#[ignore = "slow, so the nightly runs it"]
fn a_fault_strikes_exactly_at_a_log_line_or_a_system_call() {
    // Twenty sends from one place would take the fast path.
    let script = r#"[ -e began ] && echo "found $(ls step* | paste -sd,) $(cat step* | paste -sd,)." && exit
        touch began step1
        (sleep 2; echo first; echo 0 > step1; sync step1; mv step1 step2; echo 7 > step3; truncate -s 0 step3; rm step3; exec 3<> /dev/tcp/db-1/6379
        for n in $(seq 30); do printf 'PING\r\n' >&3; echo $n > step2; done) &"#;
    let folder = with_script("triggers", script);
    let mut scenario: Value = serde_json::from_str(&folder.read("a.json")).expect("it is JSON");
    for (at, found) in [
        (json!({"on": "log", "matches": "^first"}), "step1 "),
        (json!({"on": "after_sync", "matches": "step1$"}), "step1 0"),
        (json!({"on": "before_rename", "matches": "step2"}), "step1 0"),
        (json!({"on": "after_rename", "matches": "step2"}), "step2 0"),
        (json!({"on": "after_create", "matches": "step3"}), "step2,step3 0"),
        (json!({"on": "before_write", "matches": "step3"}), "step2,step3 0"),
        (json!({"on": "after_write", "matches": "step3"}), "step2,step3 0,7"),
        (json!({"on": "before_remove", "matches": "step3"}), "step2,step3 0"),
        (json!({"on": "after_remove", "matches": "step3"}), "step2 0"),
        (json!({"on": "before_truncate", "matches": "step3"}), "step2,step3 0,7"),
        (json!({"on": "after_truncate", "matches": "step3"}), "step2,step3 0"),
        (json!({"on": "before_connect", "matches": ":6379$"}), "step2 0"),
        (json!({"on": "after_send", "matches": ":6379$", "nth": 20}), "step2 19"),
    ] {
        scenario["faults"] = json!([{"crash": {"target": "cause", "at": at, "restart_after": "500ms"}}]);
        scenario["duration"] = json!("6s");
        scenario["expect"] = json!([format!("log /^found {found}[.]/ == 1")]);
        folder.write("a.json", &scenario.to_string());
        folder.run("run a.json --real", 0);
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_reset_breaks_a_waiting_read_and_spares_the_next_connection() {
    let script = r#"(sleep 1; exec 3<> /dev/tcp/db-2/6379; read <&3; exec 3<> /dev/tcp/db-2/6379; printf 'PING\r\n' >&3; head -n 1 <&3) &"#;
    let folder = with_script("reset", script);
    let mut scenario: Value = serde_json::from_str(&folder.read("a.json")).expect("it is JSON");
    let two = json!({"from": "system.json", "programs": {"machines": {"db": {"count": 2}}}});
    scenario["faults"] = json!([{"reset": {"target": "db-1", "from": "db-2", "at": "3s"}}]);
    scenario["system"] = two;
    scenario["duration"] = json!("6s");
    scenario["expect"] = json!(["log /Connection reset by peer/ == 1", "log /PONG/ == 1"]);
    folder.write("a.json", &scenario.to_string());
    folder.run("run a.json --real", 0);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_suspension_has_an_effect_only_on_a_running_server() {
    let folder = with_script("suspension", "");
    let mut scenario: Value = serde_json::from_str(&folder.read("a.json")).expect("it is JSON");
    let suspension = json!({"suspend": {"target": "db-1", "at": "3500ms", "for": "1s"}});
    let crash = scenario["faults"][0].take();
    scenario["duration"] = json!("9s");
    for (faults, code) in [(json!([suspension]), 0), (json!([crash, suspension]), 6)] {
        scenario["faults"] = faults;
        folder.write("a.json", &scenario.to_string());
        folder.run("run a.json --real", code);
    }
}

#[test]
#[ignore = "slow, so the nightly runs it"]
fn a_failed_assertion_of_the_antithesis_sdk_is_a_finding() {
    let script = r#"say() { echo '{"antithesis_assert": {"assert_type": "'$1'", "hit": '$2', "condition": false, "message": "'$3'"} }'; }
        exec >> $ANTITHESIS_SDK_LOCAL_OUTPUT; say always false declared; say sometimes true rare
        [ -e lock ] && say always true unlocked; touch lock"#;
    let folder = with_script("search-assertion", script);
    let others = "host_crash terminate pause suspend cut partial_cut slow_link slow_disk disk_error clock dns name_vanishes reset ";
    folder.write(
        "search.yaml",
        &format!(
            "detection: 200ms\nrejoins: 2s\nrecovery: 3s\nfaults: {{{}}}",
            others.replace(' ', ": false, ")
        ),
    );
    let finding = folder.json("hunt system.json --real --bugs --runs 6 --format json")["findings"][0].take();
    assert_eq!(finding["replayed"], true, "{finding}");
    assert_eq!(finding["symptom"], "an assertion fails: unlocked");
    assert_eq!(finding["faults"].as_array().map(Vec::len), Some(1));
}

#[test]
#[ignore = "slow, so the nightly runs it"]
fn an_assertion_that_the_disk_never_fails_is_no_finding() {
    let failed = r#"{"antithesis_assert": {"assert_type": "always", "hit": true, "condition": false, "message": "synced"} }"#;
    let script = format!(
        "(while echo a >> file && sync file; do sleep 0.1; done; echo '{failed}' >> $ANTITHESIS_SDK_LOCAL_OUTPUT) &"
    );
    let folder = with_script("search-provoked", &script);
    let others = "crash host_crash terminate pause suspend cut partial_cut slow_link slow_disk clock dns name_vanishes reset ";
    let excuses = "detection: 200ms\nrejoins: 2s\nrecovery: 3s\ndurable: false";
    folder.write("search.yaml", &format!("{excuses}\nfaults: {{{}}}", others.replace(' ', ": false, ")));
    let findings = folder.json("hunt system.json --real --bugs --runs 6 --format json")["findings"].take();
    assert!(folder.read("findings/search.state").contains("Antithesis assertion failed: synced"));
    assert!(!findings.to_string().contains("an assertion fails"), "{findings}");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_server_that_refuses_to_start_after_the_last_event_is_a_finding() {
    let server = "firedrill node --role data --listen {{ ip }}:6379 --data /data --keep log-always";
    // Only a power loss empties /dev/shm, so the kill with which the search restarts the server cannot cause this.
    let check =
        "[ -e lock -a ! -e /dev/shm/lock ] && echo stale lock && exit 1; touch lock /dev/shm/lock; sync";
    let folder =
        folder("search-last-event", &process(&json!({"command": format!("{check}; exec {server}")})));
    let others = "crash pause terminate suspend cut partial_cut slow_link slow_disk disk_error clock dns name_vanishes reset ";
    let times = "detection: 200ms\nrejoins: 2s\nrecovery: 3s\nfailover: 1s";
    folder.write("search.yaml", &format!("{times}\nfaults: {{{}}}", others.replace(' ', ": false, ")));
    // The second run has no storm.
    let finding = folder.json("hunt system.json --real --bugs --runs 2 --format json")["findings"][0].take();
    assert_eq!(finding["symptom"], "a server cannot start again: stale lock", "{finding}");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn damage_changes_only_a_file_that_matches() {
    let script = r#"[ -e began ] || { yes | head -c 8192 | tee /data/table > /data/other; touch began; exit; }
        echo "table has $(wc -c < /data/table) bytes, $(cmp -l /data/table /data/other 2> /dev/null | wc -l) changed"
        echo "other has $(grep -c y /data/other) lines""#;
    let folder = with_script("damage", script);
    let mut scenario: Value = serde_json::from_str(&folder.read("a.json")).expect("it is JSON");
    let mut run = |(path, harm): (&str, &str), found: &str, code| {
        scenario["faults"] = json!([{"damage": {"target": "db-1", "at": "2s", "path": path, "harm": harm}}]);
        let expect =
            [format!("log /^table has {found} changed/ == 1"), "log /^other has 4096/ == 1".to_owned()];
        scenario["duration"] = json!("6s");
        scenario["expect"] = json!(expect);
        folder.write("a.json", &scenario.to_string());
        folder.run("run a.json --real", code);
    };
    run(("table", "flipped_bit"), "8192 bytes, 1", 0);
    run(("table", "zeroed_sector"), "8192 bytes, 512", 0);
    run(("table", "truncated"), r"(\d{1,3}|[1-7]\d{3}|80\d\d|81[0-8]\d|819[01]) bytes, 0", 0);
    run(("missing", "truncated"), "8192 bytes, 0", 6);
}

/// The second server has no connection to the first, so only its digest is worth a look.
fn pair(name: &str) -> Folder {
    let folder = with_script(name, "");
    let two = json!({"from": "system.json", "programs": {"machines": {"db": {"count": 2}}}});
    folder.write("pair.json", &json!({"name": "pair", "system": two, "duration": "5s"}).to_string());
    folder
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn digests_see_a_key_that_a_command_wrote_to_one_copy() {
    let folder = pair("digests");
    let mut scenario: Value = serde_json::from_str(&folder.read("pair.json")).expect("it is JSON");
    let load = json!({"append": {"clients": 1, "rate": "5/s"}});
    let probe = json!({"every": "500ms", "digest": "redis: lrange other 0 -1"});
    let fields = json!({"workload": load, "probe": probe, "expect": ["digests == 1"], "seeds": "1"});
    firedrill_engine::scenario::merge(&mut scenario, &fields);
    for (target, is_equal) in [("data", true), ("db-2", false)] {
        let words = "redis: rpush other 1; rpush other 2";
        let command = json!({"target": target, "each": true, "at": "2s", "words": words, "unplanned": true});
        scenario["faults"] = json!([{"command": command}]);
        folder.write("a.json", &scenario.to_string());
        let run = folder.json("run a.json --real --format jsonl");
        assert_eq!(run["measurement"]["extra"]["digests"], if is_equal { 1.0 } else { 2.0 }, "{run}");
    }
}

#[test]
#[ignore = "slow, so the nightly runs it"]
fn a_server_that_crashes_because_of_a_setting_keeps_the_search_from_passing() {
    let server = "firedrill node --role data --listen {{ ip }}:6379 --data /data --keep log-always";
    let command = format!("[ {{{{ keep }}}} != all ] || kill -SEGV $$; exec {server}");
    let folder = folder("search-early-crash", &process(&json!({"command": command})));
    let quick = "detection: 200ms\nrejoins: 2s\nfaults: {disk_error: false, crash: false, host_crash: false}";
    folder.write("search.yaml", &format!("{quick}\nsettings: {{keep: [all]}}"));
    folder.says("hunt system.json --real --bugs --runs 21", 6, &["a server crashed before any fault"]);
}

#[test]
#[ignore = "slow, so the nightly runs it"]
fn the_scenario_or_the_description_can_keep_the_search_from_the_strict_disk() {
    let folder = with_script("search-disk-mode", "");
    let quick = "detection: 200ms\nrejoins: 2s\nmajority_may_fail: false";
    for (out, disk, field) in [
        ("drawn", json!({}), ""),
        ("named", json!({"mode": "ext4"}), ""),
        ("off", json!({}), "strict_disk: false"),
    ] {
        folder.write("search.yaml", &format!("{quick}\n{field}"));
        folder.write("b.json", &json!({"name": "b", "system": "system.json", "disk": disk}).to_string());
        // The plans of a whole generation are stored, so this draws them without running them.
        folder.json(&format!("hunt b.json --real --bugs --runs 2 --seed 2 --out {out} --format json"));
        let state = folder.read(&format!("{out}/search.state"));
        assert_eq!(state.contains(r#""mode":"strict""#), out == "drawn", "{out}");
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn only_the_same_programs_can_continue_a_search() {
    let tools = Folder::new("search-tools");
    let tool = tools.0.join("tool").display().to_string();
    let mut patch = process(&json!({"set_up": [tool]}));
    patch["needs"] = json!({&tool: "tool"});
    let folder = folder("search-programs", &patch);
    folder.write("search.yaml", "detection: 200ms\nrejoins: 2s\nstrict_disk: false");
    let install = |from| std::fs::copy(from, &tool).expect("it can be copied");
    let search = "hunt system.json --real --bugs --format json --runs";
    install("/bin/true");
    for runs in [1, 2] {
        assert_eq!(folder.json(&format!("{search} {runs}"))["runs"], runs);
    }
    install("/bin/echo");
    folder.says(&format!("{search} 3"), 2, &["another system, program"]);
}
