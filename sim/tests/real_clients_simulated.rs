//! Compares real client libraries and real HAProxy with their models, beside real Redis in virtual time. Run these
//! tests with `--ignored`.
//!
//! The tests need `redis-server`, `haproxy`, and the libraries that the profiles describe: redis-py 8 in `PYTHONPATH`,
//! and ioredis 6 in `NODE_PATH`.

use crate::user::Folder;
use serde_json::{Value, json};

/// A real recovery time may lie this far outside those of the model's seeds. Probes are 200 ms apart.
const TOLERANCE_MS: f64 = 1_000.0;

fn killed() -> Value {
    json!({ "crash": { "target": "primary", "at": "12s..13s", "restart_after": "20s" } })
}

fn frozen() -> Value {
    json!({ "pause": { "target": "primary", "at": "12s..13s", "for": "20s" } })
}

fn sentinel(client: &Value) -> Value {
    json!({ "sentinel": { "down-after-milliseconds": 5000, "client": client } })
}

/// With full coverage, other shards answer CLUSTERDOWN for a moment. A client that sends one command at a time usually misses that.
fn cluster(library: &str) -> Value {
    json!({ "sentinel": null, "cluster": { "cluster-node-timeout": "2s", "cluster-require-full-coverage": false, "client": { "library": library } } })
}

/// Returns the recovery time of each run in ms, or infinity for a run without a recovery.
fn recoveries(folder: &Folder, flags: &str) -> Vec<f64> {
    let output = folder
        .command(&format!("run drill.json --format jsonl {flags}"))
        .output()
        .expect("the program is built");
    let recovery = |line: &str| {
        let first = &serde_json::from_str::<Value>(line).ok()?["measurement"]["rto"]["first"];
        first["ms"].as_f64().map(|ms| if first["censored"] == true { f64::INFINITY } else { ms })
    };
    let all: Vec<f64> = String::from_utf8_lossy(&output.stdout).lines().filter_map(recovery).collect();
    // Exit code 4 says that clients never recovered. Any other failure is one of the programs.
    assert!(!all.is_empty() && matches!(output.status.code(), Some(0 | 4)), "{flags}: {output:?}");
    all
}

/// Fails unless the real programs recover in a time that the model has too.
#[track_caller]
fn assert_agree(name: &str, system: &Value, fault: &Value, flags: &str) {
    let folder = Folder::new(&format!("real-clients-{name}"));
    // A call of redis-py cannot be interrupted, so the application must wait for longer than the library's own timeout of 5 s.
    let patience = if name == "redis-py-sentinel-frozen" { "15s" } else { "1s" };
    let workload = json!({ "append": { "clients": 1, "rate": "5/s", "op_timeout": patience } });
    let probe = json!({ "every": "200ms", "deadline": patience });
    let run = json!({ "system": system, "workload": workload, "probe": probe, "faults": [fault], "duration": "48s", "heal_at": "34s", "expect": ["failovers == 1"] });
    folder.scenario("drill", &run);
    let model = recoveries(&folder, "--seeds 1..40");
    for real in recoveries(&folder, &format!("--seeds 1..2 --run redis-server{flags}")) {
        let is_near = |ms: &f64| (ms - TOLERANCE_MS..=ms + TOLERANCE_MS).contains(&real);
        assert!(model.iter().any(is_near), "{name}: real {real} ms, model {model:?}");
    }
}

fn assert_library_agrees(library: &str) {
    let flags = format!(" --with {library}");
    for (name, system) in
        [("sentinel", sentinel(&json!({ "library": library }))), ("cluster", cluster(library))]
    {
        assert_agree(&format!("{library}-{name}-killed"), &system, &killed(), &flags);
        assert_agree(&format!("{library}-{name}-frozen"), &system, &frozen(), &flags);
    }
}

#[test]
#[ignore = "needs redis-server and redis-py 8"]
fn redis_py_recovers_as_its_profile_does() {
    assert_library_agrees("redis-py");
}

#[test]
#[ignore = "needs redis-server and ioredis 6"]
fn ioredis_recovers_as_its_profile_does() {
    assert_library_agrees("ioredis");
}

#[test]
#[ignore = "needs redis-server, redis-py 8 and ioredis 6"]
fn a_socket_timeout_frees_clients_from_a_frozen_primary_as_in_the_model() {
    for (library, options) in
        [("redis-py", r#"{"socket_timeout": 0.5}"#), ("ioredis", r#"{"socketTimeout": 500}"#)]
    {
        let mut system = sentinel(&json!({ "library": library, "answer_timeout": "500ms" }));
        // The failover then ends between two attempts of ioredis. The model makes these half a second later.
        system["sentinel"]["down-after-milliseconds"] = json!(4000);
        system["sentinel"]["real"]["client"] =
            json!({ "library": library, "environment": { "OPTIONS": options } });
        assert_agree(&format!("{library}-timeout"), &system, &frozen(), "");
    }
}

#[test]
#[ignore = "needs redis-server and haproxy"]
fn haproxy_finds_the_new_primary_as_its_model_does() {
    let system = json!({ "sentinel": { "down-after-milliseconds": 5000, "proxy": { "haproxy": {} } } });
    assert_agree("haproxy-killed", &system, &killed(), " --with haproxy");
    assert_agree("haproxy-frozen", &system, &frozen(), " --with haproxy");
}

#[test]
#[ignore = "needs redis-server"]
fn real_servers_get_an_imported_option_that_the_model_lacks() {
    let folder = Folder::new("real-clients-own-files");
    folder.write(
        "redis.conf",
        "daemonize yes\nrequirepass Secret-123\nmasterauth Secret-123\nreplica-serve-stale-data no\n",
    );
    folder.write(
        "sentinel.conf",
        "sentinel monitor cache 10.0.0.1 6379 2\nsentinel auth-pass cache Secret-123\n",
    );
    folder.says(
        "new -v --from redis.conf sentinel.conf --out drills",
        0,
        &["cannot replica-serve-stale-data no"],
    );
    let ask = "replay drills/short-stall.json --run redis-server --seed 1 --at 9s --exec redis-cli__-h__data-2__config__get__replica-serve-stale-data";
    folder.says(ask, 0, &["replica-serve-stale-data no"]);
}
