//! Tests Sentinel on turmoil, which exercises the production driver and RESP under faults.

use firedrill_engine::backends::Backend;
use firedrill_engine::run::{Detail, Outcome, measure};
use firedrill_engine::scenario::{Loaded, Scenario, load_text};
use std::collections::BTreeMap;
use std::process::Command;

fn scenario(json: &str) -> Loaded {
    load_text(json, "test.json").unwrap_or_else(|error| panic!("{error}"))
}

const PRIMARY_CRASH: &str = r#"{
  "version": 1, "name": "sentinel/primary-crash", "story": "The primary's process is killed under load.",
  "system": { "sentinel": { "replicas": 2, "sentinels": 3, "quorum": 2, "down_after": "1s", "failover_timeout": "6s",
              "data": { "sync_delay": "0s" } } },
  "workload": { "append": { "clients": 2, "rate": "50/s", "op_timeout": "500ms" } },
  "probe": { "every": "50ms" },
  "duration": "20s",
  "faults": [ { "crash": { "target": "primary", "at": "8s..9s" } } ],
  "expect": [ "failovers >= 1" ],
  "seeds": "1..2"
}"#;

/// Digest of a run, and the time until the first acknowledged write after the crash.
fn run(seed: u64) -> (u64, f64) {
    let loaded = scenario(PRIMARY_CRASH);
    let outcome = Backend::Turmoil.run(&loaded.scenario, seed, &Detail::default());
    let measurement = measure(&loaded.scenario, &outcome.records);
    let rto = measurement.rto.first.expect("the fault had an effect");
    assert!(!rto.censored, "a replica took over");
    (outcome.trace.digest, rto.ms)
}

#[test]
fn a_killed_primary_is_replaced_in_the_time_that_the_timers_allow() {
    let (_, rto_ms) = run(1);
    // Silence of 1 s, ticks of up to 100 ms, and the second between two INFO: Redis needs 2.2 s to 3.4 s.
    assert!((1_900.0..3_900.0).contains(&rto_ms), "{rto_ms} ms");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_seed_is_one_run_on_every_thread_and_another_seed_is_another() {
    let lone = run(5).0;
    let threads: Vec<_> = (0..2).map(|_| std::thread::spawn(|| (run(5).0, run(6).0))).collect();
    for thread in threads {
        let (same, other) = thread.join().expect("the run ends");
        assert_eq!(same, lone);
        assert_ne!(other, lone);
    }
}

/// What the nodes of this scenario said to each other, and what of it was replication: in bytes, on a backend.
fn bytes(run: impl FnOnce(&Scenario) -> Outcome) -> [f64; 2] {
    let journal = run(&scenario(PRIMARY_CRASH).scenario).records.journal;
    [journal.bytes_sent, journal.bytes_replicated].map(|bytes| bytes.expect("they are counted") as f64)
}

#[test]
fn replication_costs_as_many_bytes_as_in_the_kernel() {
    let kernel = bytes(|scenario| firedrill_engine::run::run(scenario, 1, &Detail::default()));
    let turmoil = bytes(|scenario| Backend::Turmoil.run(scenario, 1, &Detail::default()));
    for (kernel, turmoil) in kernel.into_iter().zip(turmoil) {
        assert!((turmoil / kernel - 1.0).abs() < 0.05, "{turmoil} bytes, {kernel} in the kernel");
    }
}

const EXPIRED: &str = r#"{
  "version": 1, "name": "agent/expired", "story": "The primary's certificate expires while it serves.",
  "system": { "agent": {} }, "network": { "tls": {} },
  "workload": { "append": { "clients": 1, "rate": "20/s", "op_timeout": "500ms" } },
  "probe": { "every": "100ms" },
  "duration": "17s", "heal_at": "12s",
  "faults": [ { "certificates": { "target": "primary", "at": "5s", "for": "5s", "become": "expired" } } ],
  "expect": [ "failovers == 0" ],
  "seeds": "1"
}"#;

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn streams_are_encrypted_who_shows_an_expired_certificate_is_refused_and_a_seed_is_one_run() {
    let loaded = scenario(EXPIRED);
    let run = || Backend::Turmoil.run(&loaded.scenario, 1, &Detail::default());
    let first = run();
    let again = run();
    assert_eq!(first.trace.digest, again.trace.digest);
    let measured = measure(&loaded.scenario, &first.records);
    assert_eq!(measured.faults_effective, measured.faults);
    assert!(measured.extra.get("tls_refused").is_some_and(|refused| *refused > 0.0), "{:?}", measured.extra);
}

/// Trace digests of one seed of some Sentinel scenarios, made by another process on so many threads.
fn digests(threads: &str) -> BTreeMap<String, String> {
    let output = Command::new(env!("CARGO_BIN_EXE_firedrill"))
        .args(["run", "sentinel/primary-c*", "--backend", "turmoil", "--seeds", "1", "--jobs", threads])
        .args(["--format", "jsonl", "--scenarios", concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios")])
        .output()
        .expect("the program is built");
    let text = String::from_utf8(output.stdout).expect("text");
    let lines = text.lines().filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
    lines
        .filter_map(|line| {
            Some((line["scenario"].as_str()?.to_owned(), line["trace_hash"].as_str()?.to_owned()))
        })
        .collect()
}

/// This takes some scenarios, and the case `sweeps/turmoil` takes all.
#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_scenario_is_one_run_in_every_process_and_on_every_thread() {
    let alone = std::thread::spawn(|| digests("1"));
    let crowded = digests("3");
    assert!(crowded.len() >= 3, "{crowded:?}");
    assert_eq!(alone.join().expect("it ends"), crowded);
}

#[test]
fn a_final_state_that_exceeds_the_output_buffer_of_a_server_is_read() {
    let folder = crate::user::Folder::new("large-state");
    let load = serde_json::json!({"append": {"rate": "80/s", "value": "64KiB", "reads": "0%"}});
    let expect = ["converged", "rpo.writes == 0"];
    folder.scenario(
        "large",
        &serde_json::json!({"workload": load, "duration": "12s", "faults": [], "expect": expect}),
    );
    folder.run("run large.json --backend turmoil --seeds 1", 0);
}
