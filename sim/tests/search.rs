//! Tests `hunt --bugs`, and faults at log lines, on the models.

use crate::user::Folder;
use serde_json::{Value, json};

fn folder(name: &str, quirks: &[&str]) -> Folder {
    let folder = Folder::new(name);
    let system =
        json!({"sentinel": {"down-after-milliseconds": "1s", "failover-timeout": "5s", "quirks": quirks}});
    folder.write("deployment.json", &system.to_string());
    let rule = r"{symptom: a sentinel forgets another one, expect: 'log.repeats /^[+]sentinel sentinel (\S+)/ == 0'}";
    // A replica whose primary loses power during their handshake waits for 60 s.
    folder.write("search.yaml", &format!("settings: {{replicas: [3]}}\nrecovery: 90s\nrules: [{rule}]\n"));
    folder
}

fn search(folder: &Folder, options: &str) -> Value {
    folder.json(&format!("hunt deployment.json --bugs --format json {options}"))
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_finding_is_shrunk_and_fails_as_a_regression_test_until_the_bug_is_gone() {
    let folder = folder("search-finding", &["forgets_peers_on_switch"]);
    folder.says("hunt deployment.json --bugs --runs 20", 1, &["a sentinel forgets another one"]);
    let finding = &search(&folder, "--runs 20")["findings"][0];
    assert_eq!((&finding["capsule"], &finding["replayed"]), (&json!("findings/1.capsule"), &json!(true)));
    assert_eq!((finding["faults"].as_array().map(Vec::len), &finding["settings"]), (Some(1), &json!([])));
    assert!(folder.read("findings/1.html").contains("+switch-master"));
    folder.says("replay findings/1.capsule", 3, &["same run"]);
    folder.scenario("other", &json!({}));
    folder.says("run other.json --known findings/1.capsule", 3, &["deployment/expectation-"]);
    folder.write("fixed.json", &folder.read("findings/1.json").replace("\"forgets_peers_on_switch\"", ""));
    folder.run("run fixed.json", 0);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_finding_keeps_the_setting_that_allows_its_command() {
    let folder = folder("search-condition", &[]);
    let command = "{target: arbiter, words: sentinel reset mymaster, when: replicas == 3}";
    let rule = "{symptom: it is reset, expect: log /reset-master/ == 0}";
    folder.write(
        "search.yaml",
        &format!("settings: {{replicas: [3]}}\ncommands: [{command}]\nrules: [{rule}]"),
    );
    let finding = &search(&folder, "--runs 30")["findings"][0];
    assert_eq!((&finding["symptom"], &finding["settings"]), (&json!("it is reset"), &json!(["replicas 3"])));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn neither_threads_nor_a_continuation_change_a_search() {
    let folder = folder("search-same", &["forgets_peers_on_switch"]);
    search(&folder, "--runs 24 --jobs 1 --out a");
    search(&folder, "--runs 11 --jobs 3 --out b");
    assert_eq!(search(&folder, "--runs 24 --jobs 2 --out b")["runs"], 24);
    for file in ["search.state", "1.capsule"] {
        assert!(folder.read(&format!("a/{file}")) == folder.read(&format!("b/{file}")), "{file} differs");
    }
    folder.says("hunt deployment.json --bugs --seed 2 --out a", 2, &["another folder"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn merged_parts_report_each_symptom_once() {
    let folder = folder("search-parts", &["forgets_peers_on_switch"]);
    for part in 1..=2 {
        folder.run(
            &format!(
                "hunt deployment.json --bugs --runs 41 --partition slice:{part}/2 --out p{part} --resume"
            ),
            1,
        );
    }
    folder.says("merge p2 --out all", 66, &["slice:1/2"]);
    folder.says("merge p1 p1 --out all", 65, &["each part once"]);
    let whole = folder.json("merge p2 p1 --out all --format json");
    assert_eq!(
        (&whole["runs"], whole["findings"].to_string().matches("forgets another").count()),
        (&json!(41), 1)
    );
    assert!(folder.read("all/1.html").contains("firedrill replay all/1.capsule"));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn lost_writes_are_a_finding_only_where_they_break_a_promise() {
    let folder = folder("search-promises", &[]);
    folder.says(
        "hunt deployment.json --bugs --runs 12 --out a",
        0,
        &["no bugs found in 12 runs", "log templates"],
    );
    folder.write("search.yaml", &(folder.read("search.yaml") + "durable: true\n"));
    folder.says("hunt deployment.json --bugs --runs 12 --out b", 1, &["acknowledge"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_state_that_needs_an_operator_is_counted_and_is_no_finding() {
    let folder = folder("search-operator", &["forgets_peers_on_switch"]);
    let rules = folder.read("search.yaml").lines().last().map(|line| format!("{line}\n")).unwrap_or_default();
    let write = |more: &str| {
        let repair = format!("needs_operator: [{{log: +switch-master, reason: call us{more}}}]");
        folder
            .write("search.yaml", &format!("{rules}settings: {{}}\nfaults: {{host_crash: false}}\n{repair}"));
    };
    write("");
    let excused = search(&folder, "--runs 20 --out a");
    assert!(excused["findings"] == json!([]) && excused["inconclusive"]["call us"].is_u64(), "{excused}");
    write(", after_power_loss: true");
    folder.says("hunt deployment.json --bugs --runs 20 --out b", 1, &["a sentinel forgets another one"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn background_commands_are_sent_and_a_refused_command_has_its_reason() {
    let folder = folder("search-background", &[]);
    folder.write(
        "search.yaml",
        "background: [bgsave]\ncommands: [{target: arbiter, words: sentinel reset other}]",
    );
    folder.says(
        "hunt deployment.json --bugs --runs 20",
        0,
        &["never succeeded: sentinel reset other (it matched"],
    );
    assert!(search(&folder, "--runs 20")["coverage"]["commands"]["bgsave"].as_u64() > Some(0));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_promise_counts_as_checked_only_in_runs_that_could_break_it() {
    let folder = folder("search-judged", &[]);
    let rules = "rules: [{symptom: a, expect: digests <= 0}, {symptom: b, expect: nodes_down <= 9}]";
    let risky =
        "commands: [{target: data, words: bgsave, then: [{target: data, words: bgrewriteaof, risky: true}]}]";
    folder.write("search.yaml", &format!("settings: {{}}\n{rules}\n{risky}"));
    let judged = &search(&folder, "--runs 20")["coverage"]["judged"];
    assert!(judged["a"].is_null() && (1..20).contains(&judged["b"].as_u64().unwrap_or(0)), "{judged}");
    folder.says("hunt deployment.json --bugs --runs 20", 0, &["checked by no run:", "`digests <= 0`."]);
}

#[test]
fn mistakes_in_a_description_are_named() {
    let folder = folder("search-mistakes", &[]);
    for (text, code, words) in [
        ("durable: true\nrecovry: 5s", 65, "search.yaml:2"),
        ("recovery: 2 * ttl", 65, "cannot evaluate `2 * ttl`"),
        ("rules: [{symptom: s, expect: log /(/ == 0, after: failure}]", 65, "not a regular expression"),
        (
            "commands: [{target: data, words: a, failover: true, then: [{target: data, words: b}]}]",
            65,
            "cannot have `then`",
        ),
        ("settings: {hz: [1]}", 6, "leaves out the setting `hz 1`"),
        ("commands: [{target: nobody, words: ping}]", 6, "leaves out the command `ping`"),
        ("digest: cksum", 6, "Left out: the field `digest`"),
        ("commands: [{target: data, words: 'redis: ping'}]", 6, "leaves out the command `redis: ping`"),
        ("background: [subscribe news]", 6, "leaves out the command `subscribe news`"),
    ] {
        folder.write("search.yaml", text);
        folder.says(&format!("hunt deployment.json --bugs --runs 1 --out o{}", text.len()), code, &[words]);
    }
}

#[test]
fn a_fault_strikes_the_node_that_logs_a_line() {
    let folder = Folder::new("search-log");
    let write = |at: Value| {
        let faults =
            json!([{"crash": {"target": "primary", "at": "12s"}}, {"crash": {"target": "cause", "at": at}}]);
        let expect = ["log /[+]elected-leader/ == 1", "log /[+]promoted-slave/ == 0"];
        folder.scenario("a", &json!({"faults": faults, "expect": expect, "seeds": "1"}));
    };
    write(json!({"on": "log", "matches": "elected-leader"}));
    folder.run("run a.json", 0);
    write(json!({"on": "log", "matches": "elected-leader", "by": "data"}));
    folder.says("run a.json", 6, &["never"]);
    write(json!({"on": "after_sync"}));
    folder.says("run a.json", 9, &["add --real"]);
    write(json!("13s"));
    folder.says("run a.json", 65, &["`cause` is known only"]);
}

#[test]
fn the_aftermath_of_several_faults_is_measured() {
    let folder = Folder::new("search-aftermath");
    let crash = |target, at, back| json!({"crash": {"target": target, "at": at, "restart_after": back}});
    let gone = json!({"crash": {"target": "sentinel-3", "at": "13s", "forever": true}});
    let faults = [crash("data", "12s", "100ms"), gone, crash("primary", "30s", "8s")];
    let expect = [
        "rpo.before_faults >= 4s",
        "nodes_down == 1",
        "last_fault.failovers == 1",
        "last_fault.write_gap >= 1s",
        "last_fault.write_gap <= 4s",
    ];
    folder.scenario("a", &json!({"faults": faults, "expect": expect, "duration": "60s", "seeds": "1"}));
    folder.run("run a.json", 0);
}
