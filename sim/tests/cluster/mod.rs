//! Tests the system `cluster` with complete runs.

mod invariants;

use firedrill_checkers::measure::{Linearizability, Measurement};
use firedrill_engine::run::{Detail, measure, run};
use firedrill_engine::scenario::{Scenario, load, load_text};
use std::collections::BTreeSet;
use std::path::Path;

fn scenario(name: &str) -> Scenario {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../scenarios/{name}.json"));
    load(&path).expect("it is valid").scenario
}

fn measured(scenario: &Scenario, seed: u64) -> Measurement {
    measure(scenario, &run(scenario, seed, &Detail::default()).records)
}

fn write_gap_ms(name: &str, seed: u64) -> f64 {
    measured(&scenario(name), seed).rto.write_gap.expect("writes came back").ms
}

#[test]
fn a_killed_primary_is_replaced_without_loss_and_the_same_way_each_time() {
    let scenario = scenario("cluster/primary-killed");
    let first = run(&scenario, 3, &Detail::default());
    let measurement = measure(&scenario, &first.records);
    assert_eq!(measurement.rpo.writes, Some(0));
    assert_eq!(measurement.failover.count, 1);
    assert_eq!(measurement.truth_agrees, Some(true));
    assert!(measurement.rto.phases.elect.is_some(), "the winner announced its election");
    assert_eq!(first.trace, run(&scenario, 3, &Detail::default()).trace, "one seed, one trace");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_hand_over_is_shorter_than_a_crash_and_notify_is_the_shortest() {
    let crash = write_gap_ms("cluster/hand-over-crash", 1);
    let plain = write_gap_ms("cluster/hand-over-plain-sigterm", 1);
    let force = write_gap_ms("cluster/hand-over-force", 1);
    let notify = write_gap_ms("cluster/hand-over-notify", 1);
    assert!(notify < force && force < crash && force < plain, "{notify} {force} {crash} {plain}");
}

#[test]
fn without_a_majority_nobody_is_elected() {
    let measurement = measured(&scenario("cluster/majority-lost"), 1);
    assert_eq!(measurement.failover.count, 0);
    assert_eq!(measurement.rpo.writes, Some(0));
    assert_eq!(measurement.converged, Some(true));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_manual_failover_loses_nothing_and_force_does() {
    assert_eq!(measured(&scenario("cluster/manual-failover"), 1).rpo.writes, Some(0));
    assert!(measured(&scenario("cluster/manual-failover-force"), 1).rpo.writes > Some(0));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_replayed_order_fails_over_twice_until_it_names_its_replica() {
    let bug = scenario("museum/cluster/c24-the-order-is-replayed");
    assert_eq!(measured(&bug, 1).failover.count, 2);
    let cured = bug.remedied().expect("valid").expect("it has a remedy");
    assert_eq!(measured(&cured, 1).failover.count, 1);
}

/// The reader of final states has written nothing: it learns from refusals what kind of value a key holds, and asks several
/// nodes at once.
#[test]
fn registers_are_read_on_every_node_as_lists_are() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios/cluster/primary-killed.json");
    let text = std::fs::read_to_string(path).expect("it is there").replace("\"append\"", "\"register\"");
    let scenario = load_text(&text, "changed").expect("it is valid").scenario;
    let measurement = measured(&scenario, 1);
    assert_eq!((measurement.converged, measurement.rpo.writes), (Some(true), Some(0)));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn slots_move_with_their_keys_and_nobody_notices() {
    for name in ["cluster/slots-move-under-load", "cluster/slots-move-atomically"] {
        let measurement = measured(&scenario(name), 1);
        assert_eq!(measurement.rpo.writes, Some(0));
        assert_eq!((measurement.failover.count, measurement.split_brain.grade), (0, 0));
        assert_eq!(measurement.truth_agrees, Some(true), "the keys are where their slots are");
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_shard_that_gives_all_its_slots_away_is_asked_for_nothing() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios/cluster/slots-move-under-load.json");
    let text = std::fs::read_to_string(path).expect("it is there");
    // The first shard gives away all that it has, and the load is as long as it takes to see who is asked.
    let text = text
        .replace("\"last\": 999", "\"last\": 5460")
        .replace("\"duration\": \"60s\"", "\"duration\": \"20s\"");
    let scenario = load_text(&text, "changed").expect("it is valid").scenario;
    let records = run(&scenario, 1, &Detail::default()).records;
    assert!(!records.history.operations.is_empty());
    assert!(records.history.keys.iter().all(|key| key.shard.0 != 0), "the keys count to the target's shard");
}

#[test]
fn probes_ask_the_shard_that_is_named_and_no_other() {
    let mut scenario = scenario("calibration/cluster-manual-failover");
    let shards = |scenario: &Scenario| -> BTreeSet<u16> {
        let history = run(scenario, 1, &Detail::default()).records.history;
        let asked = history.operations.iter().map(|operation| operation.key.0 as usize);
        asked.map(|key| history.keys[key].shard.0).collect()
    };
    assert_eq!((scenario.workload.load().shard, scenario.probe.shard), (Some(0), Some(1)));
    assert_eq!(shards(&scenario), BTreeSet::from([0, 1]));
    scenario.probe.shard = None;
    assert_eq!(shards(&scenario), BTreeSet::from([0, 1, 2]));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_readiness_gate_keeps_what_a_hasty_restart_loses() {
    let gated = measured(&scenario("cluster/rolling-restart-readiness-gate"), 1);
    assert_eq!((gated.rpo.writes, gated.failover.count), (Some(0), 3), "one hand-over a primary");
    assert!(measured(&scenario("cluster/rolling-restart-without-gate"), 1).rpo.writes > Some(0));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_readiness_gate_opens_in_a_cluster_with_a_password() {
    let path = "../scenarios/cluster/rolling-restart-readiness-gate.json";
    let text =
        std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).expect("it is there");
    let passwords = r#""cluster": {"requirepass": "x", "masterauth": "x", "client": {"password": "x"}, "#;
    let text = text.replace("\"cluster\": {", passwords);
    let locked = load_text(&text, "locked.json").expect("it is valid").scenario;
    assert_eq!(measured(&locked, 1).failover.count, 3);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn an_orphan_gets_a_replica_that_can_take_it_over() {
    assert_eq!(measured(&scenario("cluster/orphan-gets-a-replica"), 1).failover.count, 1);
    assert_eq!(measured(&scenario("cluster/orphan-stays-alone"), 1).failover.count, 0);
}

/// Late commands make lettuce and ioredis neither leave a frozen primary nor ask who follows it. Other nodes that say CLUSTERDOWN make
/// ioredis ask.
#[test]
fn only_some_libraries_leave_a_frozen_primary_of_a_shard() {
    let outage = |library: &str, full_coverage: bool| {
        let text = format!(
            r#"{{"version": 1, "name": "frozen", "story": "A primary freezes.", "duration": "60s", "seeds": "1",
            "system": {{"cluster": {{"cluster-node-timeout": "2s",
                "cluster-require-full-coverage": {full_coverage}, "client": {{"library": "{library}"}}}}}},
            "workload": {{"append": {{"clients": 2, "rate": "20/s", "op_timeout": "500ms"}}}},
            "faults": [{{"pause": {{"target": "primary", "at": "15s", "for": "25s"}}}}]}}"#
        );
        let scenario = load_text(&text, "frozen.json").expect("it is valid").scenario;
        let rto = measure(&scenario, &run(&scenario, 1, &Detail::default()).records).rto.first;
        rto.filter(|rto| !rto.censored).expect("there was an outage that ended").ms
    };
    assert!(outage("lettuce", true) > 24_000.0 && outage("lettuce", false) > 24_000.0);
    assert!(outage("ioredis", true) < 15_000.0 && outage("ioredis", false) > 24_000.0);
    assert!(outage("jedis", false) < 15_000.0 && outage("redis-py", false) < 15_000.0);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_run_that_ends_while_slots_move_says_how_many_are_left() {
    let under_load = scenario("cluster/slots-move-under-load");
    assert!(measured(&under_load, 1).under_way.is_empty(), "all have moved");
    let short =
        firedrill_search::explore::set_text(&under_load, "duration", "13s").expect("it is a time").scenario;
    let under_way = measured(&short, 1).under_way;
    let left = under_way
        .iter()
        .find_map(|text| text.strip_prefix("resharder: ")?.strip_suffix(" slots left to move"));
    assert!(left.is_some_and(|left| (1..1000).contains(&left.parse().unwrap_or(0))), "{under_way:?}");
}

#[test]
fn a_write_that_the_client_library_sent_twice_is_found_and_explained() {
    let measured = measured(&scenario("cluster/jedis-sends-writes-twice"), 1);
    assert!(measured.rpo.duplicates > 0 && measured.rpo.sent_again == measured.rpo.duplicates);
    let Linearizability::Violated { why, .. } = &measured.linearizable else {
        panic!("a write is there twice")
    };
    assert!(why.contains("duplicate append") && why.ends_with("the client library sent it again"), "{why}");
}

#[test]
fn a_client_that_keeps_its_old_map_is_named_as_the_cause() {
    let reported = |client: &str| {
        let json = format!(
            r#"{{ "name": "old-map", "system": {{ "cluster": {{ "cluster-node-timeout": "2s", "client": {client} }} }},
            "workload": {{ "append": {{ "clients": 2, "rate": "20/s", "op_timeout": "500ms" }} }}, "duration": "60s", "heal_at": "50s",
            "faults": [ {{ "host_crash": {{ "target": "primary", "at": "10s" }} }} ] }}"#
        );
        let scenario =
            firedrill_engine::scenario::load_text(&json, "old-map.json").expect("it is valid").scenario;
        let records = firedrill_engine::run::run(&scenario, 1, &Default::default()).records;
        firedrill_engine::run::measure(&scenario, &records).clients_reported
    };
    assert!(reported(r#"{ "library": "lettuce-6" }"#).is_some_and(|text| text.contains("map of slots")));
    assert_eq!(reported(r#"{ "library": "lettuce-6", "periodic_refresh": "5s" }"#), None);
}
