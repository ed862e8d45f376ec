//! Tests every command with `--run redis-server`. These tests need Debian's Redis, so they are ignored by default;
//! `.ci/cases programs/` runs them.

use crate::user::Folder;
use serde_json::{Value, json};

fn folder(name: &str, patch: &Value) -> Folder {
    let folder = Folder::new(name);
    // With a down-after of one second, real sentinels sometimes suspect the new primary too, and fail over twice.
    let mut scenario = json!({
        "system": {"sentinel": {"down-after-milliseconds": 2000, "data": {"repl-diskless-sync-delay": "0s"}}},
        "duration": "27s", "faults": [{"crash": {"target": "primary", "at": "12s..13s", "restart_after": "5s"}}],
        "expect": ["rto.max <= 5s", "failovers == 1"], "seeds": "1",
    });
    firedrill_engine::scenario::merge(&mut scenario, patch);
    folder.scenario("a", &scenario);
    folder
}

#[test]
#[ignore = "needs redis-server"]
fn a_run_names_the_release_and_its_replay_shows_the_servers_log() {
    let folder = folder("redis-run", &json!({}));
    let run = || folder.json("run a.json --run redis-server --format jsonl");
    let first = run();
    assert_eq!((&first["backend"], &first["trace_hash"]), (&json!("binary"), &run()["trace_hash"]));
    folder.says("replay a.json --run redis-server --seed 1 --page run.html", 0, &["+odown master"]);
    assert!(folder.read("run.html").contains("sentinel-1"));
    folder.says(
        "replay a.json --run redis-server --seed 1 --at 3s --exec redis-cli__-h__data-2__role",
        0,
        &["slave"],
    );
    folder.says("replay a.json --run redis-server --seed 1 -vvv", 0, &["epoll_wait("]);
    folder.says("doctor a.json --run redis-server --seeds 1", 0, &[]);
}

#[test]
#[ignore = "needs redis-server"]
fn searches_run_on_the_real_program() {
    let faults = json!([
        {"crash": {"target": "primary", "at": "12s", "restart_after": "5s"}},
        {"pause": {"target": "sentinel-1", "at": "7s", "for": "100ms"}},
    ]);
    let folder = folder("redis-searches", &json!({"faults": faults, "expect": ["rto.max <= 500ms"]}));
    folder.says("shrink a.json --run redis-server --seed 1", 3, &["data-1 killed", "not needed"]);
    folder.says("why a.json --run redis-server --seed 1 --runs 1", 3, &["rto"]);
}

#[test]
#[ignore = "needs redis-server"]
fn the_real_program_confirms_a_sweep_and_is_compared_with_its_model() {
    let folder = folder("redis-confirm", &json!({}));
    folder.says(
        "sweep a.json --vary down-after=2s,3s --seeds 1..10 --confirm redis-server",
        0,
        &["Redis 7", "the result is confirmed"],
    );
    folder.says(
        "compare a.json --a backend=kernel --b run=redis-server --seeds 1..4",
        0,
        &["none -> redis-server"],
    );
}

#[test]
#[ignore = "needs redis-server"]
fn servers_get_the_users_file_and_a_refused_option_is_shown() {
    let folder = folder(
        "redis-files",
        &json!({"system": {"sentinel": {"real": {"files": {"data-1": {"from": "redis.conf"}}}}}}),
    );
    folder.write("redis.conf", "daemonize yes\r\nhash-max-listpack-entries 77\r\n");
    folder.says("run a.json --run redis-server", 0, &["daemonize"]);
    let asks = "--exec redis-cli__-h__data-2__config__get__hash-max-listpack-entries";
    folder.says(&format!("replay a.json --run redis-server --seed 1 --at 2s {asks}"), 0, &["77"]);
    folder.write("redis.conf", "no-such-option 1\n");
    folder.says("run a.json --run redis-server", 6, &["no-such-option"]);
}

#[test]
#[ignore = "needs redis-server"]
fn a_server_with_io_threads_gives_the_same_run_each_time() {
    let files = json!({"data-1": ["io-threads 2", "io-threads-do-reads yes"]});
    let patch = json!({"system": {"sentinel": {"real": {"files": files}}}, "workload": {"append": {"clients": 16, "rate": "200/s"}}});
    let folder = folder("redis-io-threads", &patch);
    let run = || folder.json("run a.json --run redis-server --format jsonl");
    let first = run();
    assert_eq!((&first["failures"], &first["trace_hash"]), (&json!([]), &run()["trace_hash"]));
}

#[test]
#[ignore = "needs redis-server and python3"]
fn a_library_that_fails_to_load_is_not_called_missing() {
    let folder = Folder::new("real-broken-library");
    folder.write("libraries/redis.py", "raise ImportError('built for another Python')");
    let mut run = folder.command("run sentinel/primary-crash --run redis-server --with redis-py --seeds 1");
    let output = run.env("PYTHONPATH", "libraries").output().expect("the program is built");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(said.contains("built for another Python") && !said.contains("pip install"), "{said}");
}
