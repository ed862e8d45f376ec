//! Tests the clients that are built into Firedrill. The server is this project's own `firedrill node`, so nothing needs to be
//! installed. The tests in `servers` use real ones.
#![cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]

mod observation;
mod servers;

use crate::user::Folder;
use serde_json::{Value, json};

/// A folder with `a.json`, whose one server is killed and restarted. The patches are merged into the description of its
/// programs, and into that of its process.
fn folder(name: &str, programs: &Value, process: &Value) -> Folder {
    let folder = Folder::new(&format!("built-in-{name}"));
    let server = env!("CARGO_BIN_EXE_firedrill");
    let node = r#"{"listen": "{{ ip }}:{{ port }}", "data": "/data", "role": {"data": {"persistence": "{{ keep }}", "requirepass": "{{ secret }}"} } }"#;
    let mut own = json!({
        "port": 6379, "command": "firedrill node --config node.json", "files": {"node.json": node},
        "ready": {"protocol": "redis", "password": "{{ secret }}"},
        "status": {"protocol": "redis", "password": "{{ secret }}", "every": "1s"},
    });
    firedrill_engine::scenario::merge(&mut own, process);
    let mut system = json!({
        "needs": {server: "firedrill"}, "settings": {"keep": "log_always", "secret": "hunter2"},
        "machines": {"db": {"processes": {"db": own}}}, "client": {"protocol": "redis", "password": "{{ secret }}"},
    });
    firedrill_engine::scenario::merge(&mut system, programs);
    let scenario = json!({
        "name": "a", "system": {"programs": system}, "workload": {"append": {"clients": 1, "rate": "5/s"}},
        "probe": {"every": "500ms", "deadline": "1s"}, "duration": "15s", "seeds": "1",
        "faults": [{"crash": {"target": "primary", "at": "3s", "restart_after": "2s"}}],
        "expect": ["rto.max <= 4s", "rpo.writes_max == 0", "linearizable"],
    });
    folder.write("a.json", &scenario.to_string());
    folder
}

/// Merges a patch into the scenario `a.json`.
fn change(folder: &Folder, patch: &Value) {
    let mut scenario: Value = serde_json::from_str(&folder.read("a.json")).expect("it is JSON");
    firedrill_engine::scenario::merge(&mut scenario, patch);
    folder.write("a.json", &scenario.to_string());
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_server_with_a_log_passes_repeatably_and_one_without_loses_writes() {
    let durable = folder("log", &json!({}), &json!({}));
    let first = durable.run("run a.json --real --format jsonl", 0);
    let digest = |printed: &str| {
        let run: Value = serde_json::from_str(printed.lines().next().expect("a line")).expect("it is JSON");
        run["trace_hash"].as_str().expect("a digest").to_owned()
    };
    assert_eq!(digest(&first), digest(&durable.run("run a.json --real --format jsonl", 0)));
    let forgetful = folder("no-log", &json!({"settings": {"keep": "nothing"}}), &json!({}));
    forgetful.says("run a.json --real", 1, &["rpo.writes_max"]);
}

/// A folder with two servers and one sentinel, through which the clients find the primary.
fn with_sentinel(name: &str) -> Folder {
    let node = "firedrill node --listen {{ ip }}:{{ port }} --data /data --role";
    let sentinel = json!({
        "role": "arbiter", "port": 26379, "ready": {"protocol": "redis-sentinel"},
        "command": format!("{node} sentinel --group shop --quorum 1 --down-after 1s --primary {}:6379", "{{ db[0].ip }}"),
    });
    let programs = json!({
        "machines": {"db": {"count": 2}, "watch": {"processes": {"watch": sentinel}}}, "warmup": "11s",
        "client": {"protocol": "redis-sentinel", "group": "shop", "password": null},
    });
    let command = format!("{node} data {}", "{% if number > 1 %}--follow {{ db[0].ip }}:6379{% endif %}");
    let process = json!({"command": command, "ready": {"password": null}, "status": {"password": null}});
    folder(name, &programs, &process)
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_probe_that_had_to_wait_keeps_its_session_while_the_arbiters_are_down() {
    let folder = with_sentinel("kept-session");
    change(&folder, &json!({"duration": "22s", "heal_at": "20s"}));
    let faults = json!([
        {"crash": {"target": "arbiters", "at": "13s", "restart_after": "6s"}},
        {"pause": {"target": "primary", "at": "14s", "for": "400ms"}},
    ]);
    let recovery = exact_recovery(&folder, &faults);
    assert!((400.0..=500.0).contains(&recovery), "{recovery} ms");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_client_follows_a_failover_through_the_arbiters_and_status_sees_it() {
    let folder = with_sentinel("sentinel");
    change(
        &folder,
        &json!({
            "faults": [{"crash": {"target": "primary", "at": "13s", "forever": true}}], "duration": "20s",
            "expect": ["rto.max <= 4s", "failovers == 1", "rpo.writes_max == 0"],
        }),
    );
    folder.run("run a.json --real", 0);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_wrong_password_or_host_is_named_wherever_it_is() {
    let wrong = json!({"password": "swordfish", "every": "5s"});
    for (name, programs, process, words) in [
        (
            "client",
            json!({"client": {"password": "swordfish"}}),
            json!({}),
            ["of the built-in client", "db-1:6379: WRONGPASS"],
        ),
        (
            "host",
            json!({"client": {"servers": ["proxy:1"]}}),
            json!({}),
            ["of the built-in client", "proxy:1: the host name is unknown"],
        ),
        ("ready", json!({}), json!({"ready": wrong, "status": null}), ["did not become ready", "WRONGPASS"]),
        (
            "status",
            json!({}),
            json!({"status": wrong}),
            ["the `status` of db-1 never succeeded", "WRONGPASS"],
        ),
    ] {
        let folder = folder(&format!("wrong-{name}"), &programs, &process);
        change(
            &folder,
            &json!({"faults": [{"crash": {"target": "db-1", "at": "9s", "restart_after": "1s"}}]}),
        );
        let said = folder.says("run a.json --real", 6, &words);
        assert!(!said.contains("swordfish") && !said.contains("hunter2"), "{said}");
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_client_that_keeps_its_session_is_reported_if_it_waits_to_the_end() {
    let lost = json!({"faults": [{"host_crash": {"target": "primary", "at": "2s", "forever": true}}]});
    let hangs = |keeps_sessions: bool| {
        let folder = folder("sessions", &json!({"client": {"keeps_sessions": keeps_sessions}}), &json!({}));
        change(&folder, &lost);
        folder.says("run a.json --real", 4, &[]).contains("a client hung")
    };
    assert_eq!((hangs(true), hangs(false)), (true, false));
}

/// Runs `a.json` with a resolution of 100 ms and a deadline of 2 s, and returns the recovery time in ms.
fn exact_recovery(folder: &Folder, faults: &Value) -> f64 {
    let probe = json!({"every": "100ms", "deadline": "2s", "resolution": "100ms"});
    change(folder, &json!({"probe": probe, "faults": faults, "expect": ["rpo.writes_max == 0"]}));
    let printed = folder.run("run a.json --real --format jsonl", 0);
    let run: Value = serde_json::from_str(printed.lines().next().expect("a line")).expect("it is JSON");
    run["measurement"]["rto"]["first"]["ms"].as_f64().expect("a recovery time")
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_resolution_makes_the_recovery_time_independent_of_the_deadline() {
    let folder = folder("resolution", &json!({}), &json!({}));
    for (kind, lasts) in [("cut", 2_300), ("cut", 2_900), ("pause", 1_000)] {
        let fault = json!({kind: {"target": "primary", "at": "3020ms", "for": format!("{lasts}ms")}});
        let late = exact_recovery(&folder, &json!([fault])) - f64::from(lasts);
        assert!((0.0..=100.0).contains(&late), "{kind} of {lasts} ms: {late} ms late");
    }
}

#[test]
fn a_resolution_that_cannot_be_reached_is_named() {
    let program = json!({"client": {"protocol": null, "password": null, "command": "cat"}});
    for (programs, resolution, code, words) in [
        (json!({}), "0s", 65, "probe.resolution"),
        (json!({}), "1s", 0, "more than a hundredth of the target"),
        (program, "100ms", 0, "the timeouts of the client program"),
    ] {
        let folder = folder("coarse", &programs, &json!({}));
        change(&folder, &json!({"probe": {"resolution": resolution}}));
        folder.says("validate a.json", code, &[words]);
    }
}

#[test]
fn a_mistake_in_the_description_of_a_client_is_explained() {
    let http = |requests: Value| json!({"protocol": "http", "requests": requests});
    for (client, words) in [
        (json!({"protocol": "postgres"}), "postgresql"),
        (json!({"library": "etcd"}), "a client with a `protocol` has no `library`"),
        (json!({"protocol": null, "library": "etcd"}), "a client without a `protocol` has no `password`"),
        (json!({"pasword": "a"}), "unknown field `pasword`"),
        (json!({"servers": ["proxy"]}), "`proxy` is not an address of the form `host:port`"),
        (json!({"group": "shop"}), "the protocol `redis` has no `group`"),
        (json!({"database": "shop"}), "is a number"),
        (json!({"user": "{{ usr }}"}), "unknown variable `usr`"),
        (json!({"protocol": "redis-sentinel"}), "knows no sentinel"),
        (json!({"protocol": "http"}), "needs `requests`"),
        (http(json!({"read": {}})), "needs a `path`"),
        (http(json!({"read": {"path": "/{{ value }}"}})), "unknown variable `value`"),
        (http(json!({"read": {"path": "/", "value_at": "data.v"}})), "a JSON pointer begins with `/`"),
        (http(json!({"write": {"path": "/", "absent": [404]}})), "`write` has no `absent`"),
        (http(json!({"write": {"path": "/", "failed": [{"matches": "("}]}})), "not a regular expression"),
        (http(json!({"cas": {"path": "/"}})), "needs `mismatch`"),
    ] {
        folder("bad-client", &json!({ "client": client }), &json!({})).says("validate a.json", 65, &[words]);
    }
    for (status, words) in [
        (json!({"events": {"primary": "master"}}), "leave `events` out"),
        (json!({"protocol": "redis-cluster"}), "one for each shard"),
        (json!({"protocol": "http"}), "HTTP has no standard query"),
        (json!({"command": "true"}), "has no `command`"),
        (json!({"protocol": null, "command": "true"}), "need a `protocol`"),
    ] {
        folder("bad-status", &json!({}), &json!({ "status": status })).says("validate a.json", 65, &[words]);
    }
}
