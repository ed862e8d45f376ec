//! Tests the expectation `whole`, the faults that wait for it, and the drills that depend on it.

use crate::user::Folder;
use serde_json::{Value, json};

/// Runs a model with Sentinel, and returns the measurement of its run and all that the command prints.
fn model(name: &str, changes: &Value, exit: i32) -> (Value, String) {
    let mut scenario = json!({
        "name": "a", "system": {"sentinel": {"down-after-milliseconds": "2s"}}, "seeds": "1", "duration": "70s", "heal_at": "50s",
        "workload": {"append": {"clients": 1, "rate": "5/s"}}, "probe": {"every": "250ms"}, "expect": ["whole"],
        "faults": [{"crash": {"target": "primary", "at": "15s", "restart_after": "8s"}}],
    });
    firedrill_engine::scenario::merge(&mut scenario, changes);
    let folder = Folder::new(name);
    folder.write("a.json", &scenario.to_string());
    let printed = folder.says("run a.json --out results", exit, &[]);
    (serde_json::from_str(folder.read("results/runs.jsonl").lines().next().unwrap()).unwrap(), printed)
}

#[test]
fn a_deployment_is_whole_only_after_its_old_primary_follows_the_new_one() {
    let (run, printed) = model("whole-after", &json!({}), 0);
    let after = run["measurement"]["whole"]["after"]["ms"].as_f64().unwrap();
    // Sentinels demote a returning primary only after it has claimed that role for 8 s.
    assert!((16_000.0..30_000.0).contains(&after) && printed.contains("full recovery"), "{after}: {printed}");
}

#[test]
fn a_member_that_stays_away_or_cannot_replicate_is_named() {
    let away = json!({"faults": [{"crash": {"target": "sentinel-2", "at": "15s", "forever": true}}]});
    let (run, printed) = model("whole-away", &away, 4);
    assert!(
        printed.contains("not fully recovered") && printed.contains("sentinel-2 is not running"),
        "{printed}"
    );
    assert_eq!(run["measurement"]["whole"]["after"]["censored"], true);

    let data = json!({"requirepass": "word", "masterauth": "word", "without_masterauth": ["data-1"]});
    let system = json!({"sentinel": {"data": data, "auth-pass": "word", "client": {"password": "word"}}});
    let (run, printed) = model("whole-login", &json!({ "system": system }), 4);
    assert_eq!(run["measurement"]["whole"]["flaws"][0]["member"], "data-1", "{printed}");
}

#[test]
fn a_fault_waits_until_the_deployment_is_whole_and_the_load_then_ends_early() {
    let second = json!({"crash": {"target": "primary", "at": {"on": "whole"}, "restart_after": "8s"}});
    let paced = |first: Value| {
        json!({
            "faults": [{ "crash": first }, second], "duration": "10m", "heal_at": "9m",
            "workload": {"append": {"until_whole": {"within": "30s", "stays": "5s"}}},
        })
    };
    let (run, _) =
        model("whole-twice", &paced(json!({"target": "primary", "at": "15s", "restart_after": "8s"})), 0);
    assert_eq!(run["measurement"]["failover"]["count"], 2);
    assert!(run["sim_seconds"].as_f64().unwrap() < 100.0);

    // The second fault never begins. That is a result, and not a run without an effect.
    let (run, _) =
        model("whole-never", &paced(json!({"target": "primary", "at": "15s", "forever": true})), 4);
    assert_eq!((&run["measurement"]["faults"], &run["inert"]), (&json!(1), &json!(false)));
    assert!(run["sim_seconds"].as_f64().unwrap() < 60.0);
}

#[test]
fn a_run_watches_for_a_late_reaction_to_a_short_fault_and_says_how_long() {
    let watched = |name: &str, until_whole: Value| {
        let changes = json!({
            "faults": [{"pause": {"target": "replica", "at": "15s", "for": "1s"}}],
            "workload": {"append": {"until_whole": until_whole}},
        });
        let (run, printed) = model(name, &changes, 0);
        assert!(printed.contains("; then watched for "), "{printed}");
        run["measurement"]["whole"]["watched"]["ms"].as_f64().unwrap()
    };
    let short = watched("whole-short", json!({"stays": "3s"}));
    let long = watched("whole-long", json!({"stays": "3s", "at_least": "12s"}));
    assert!((2_500.0..4_000.0).contains(&short) && (10_000.0..15_000.0).contains(&long), "{short}, {long}");
}

#[test]
fn a_deployment_that_is_not_whole_before_the_first_fault_does_not_pass() {
    let data = json!({"requirepass": "word", "masterauth": "word", "without_masterauth": ["data-2"]});
    let system = json!({"sentinel": {"data": data, "auth-pass": "word", "client": {"password": "word"}}});
    let (_, printed) = model("whole-start", &json!({ "system": system }), 4);
    assert!(printed.contains("not healthy before the first fault"), "{printed}");
}

#[test]
fn the_copies_have_not_converged_while_a_data_node_is_missing() {
    use firedrill_checkers::record::{Instant, Life, LifeEvent, NodeIndex};
    let scenario = json!({"name": "a", "system": {"sentinel": {}}, "duration": "20s", "workload": {"append": {"rate": "5/s"}}});
    let scenario = firedrill_engine::scenario::reread(&scenario.to_string()).unwrap();
    let mut records = firedrill_engine::run::run(&scenario, 1, &Default::default()).records;
    assert_eq!(firedrill_engine::run::measure(&scenario, &records).converged, Some(true));
    let node =
        NodeIndex(records.topology.nodes.iter().position(|node| node.name == "data-2").unwrap() as u16);
    records.journal.life.push(LifeEvent {
        instant: Instant { at: records.end, seq: u64::MAX },
        node,
        life: Life::Exited,
    });
    let measured = firedrill_engine::run::measure(&scenario, &records);
    assert_eq!(
        (measured.converged, measured.disagreement.as_deref()),
        (Some(false), Some("data-2 is not running"))
    );
}

/// These take the images of `.ci/images` from `FIREDRILL_IMAGES`.
mod containers {
    use super::Folder;

    const SERVER: &str = "redis-server --protected-mode no --appendonly yes --repl-diskless-sync-delay 0";

    /// Returns a folder with a primary `b` and its replica `a`. The shell of `a` begins with `prelude`.
    fn project(name: &str, prelude: &str, hints: &str) -> Folder {
        project_with_drills(name, prelude, &format!("whole_within: 15s{hints}"))
    }

    fn project_with_drills(name: &str, prelude: &str, hints: &str) -> Folder {
        assert!(std::env::var_os("FIREDRILL_IMAGES").is_some(), "FIREDRILL_IMAGES is not set");
        let folder = Folder::new(name);
        let text = format!(
            "x-firedrill: {{drills: {{{hints}}}}}
services:
  a: {{image: 'redis:7', restart: always, command: [sh, -c, '{prelude} exec {SERVER} --replicaof $$PRIMARY 6379'], environment: {{PRIMARY: b}}}}
  b: {{image: 'redis:7', restart: always, command: {SERVER}}}
"
        );
        folder.write("compose.yaml", &text);
        folder
    }

    const RUN: &str = "run compose.yaml --real -v --rto 5s --seeds 1 --drill";

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn a_replica_that_cannot_start_twice_or_lacks_a_restart_policy_fails_its_drill() {
        let folder = project("whole-sound", "", "");
        folder.says(&format!("{RUN} rolling-kill"), 0, &["full recovery"]);
        folder.write("compose.yaml", &folder.read("compose.yaml").replacen("restart: always, ", "", 1));
        folder.says(&format!("{RUN} rolling-kill"), 4, &["a is not running"]);

        let folder = project("whole-loop", "mkdir lock || exit 3;", "");
        folder.says(&format!("{RUN} planned-restart"), 0, &[]);
        folder.says(&format!("{RUN} rolling-restart"), 4, &["a keeps restarting", "File exists"]);
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn an_outage_after_the_full_recovery_fails_a_drill() {
        // From its second start on, the replica pauses the primary's clients for 7 s, after the given number of seconds.
        let late = |seconds: u64| {
            format!("mkdir known || (sleep {seconds}; redis-cli -h b client pause 7000) & sleep 0.1; sync;")
        };
        let outage = ["rto.longest.max <= 5"];
        project("whole-soon", &late(2), "").says(&format!("{RUN} replica-lost"), 3, &outage);

        // The outage must end before the limit for a full recovery, or the drill would count as never recovered.
        let folder = project_with_drills("whole-late", &late(15), "whole_within: 60s");
        folder.says(&format!("{RUN} replica-lost"), 0, &["then watched for 3"]);
        folder.says(&format!("{RUN} rolling-restart"), 3, &outage);
        // Otherwise the second power loss tears the append-only file, and Redis does not start.
        let synced = format!("{SERVER} --appendfsync always");
        folder.write("compose.yaml", &folder.read("compose.yaml").replace(SERVER, &synced));
        folder.says(&format!("{RUN} all-restart"), 3, &outage);
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn a_node_that_rejoins_only_by_a_command_needs_the_hint_for_it() {
        let forgets = "mkdir known || PRIMARY=nowhere; sync;";
        let drill = format!("{RUN} replica-lost");
        project("whole-manual", forgets, "").says(&drill, 4, &["a has no link to its primary"]);
        project("whole-rejoin", forgets, ", rejoin: redis-cli replicaof b 6379").says(
            &drill,
            0,
            &["rejoining is manual"],
        );
    }

    #[test]
    #[ignore = "needs the images of .ci/images"]
    fn a_client_that_never_works_makes_the_run_inconclusive_and_is_quoted() {
        let client = "}, client: {command: 'while read -r line; do echo fail no such table; done'";
        project("whole-client", "", client).says(&format!("{RUN} machine-lost"), 6, &["no such table"]);
    }
}
