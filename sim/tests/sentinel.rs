//! Tests the system `sentinel` with complete runs.

use firedrill_checkers::record::{Fact, Life, Mark, NodeIndex, Observation, Records, Role};
use firedrill_engine::run::{Detail, measure, run};
use firedrill_engine::scenario::{Scenario, load, load_text};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

fn scenario(name: &str) -> Scenario {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../scenarios/{name}.json"));
    match load(&path) {
        Ok(loaded) => loaded.scenario,
        Err(error) => panic!("{error}"),
    }
}

fn records(scenario: &Scenario, seed: u64) -> Records {
    run(scenario, seed, &Detail::default()).records
}

fn first_mark(records: &Records, wanted: Mark) -> Option<f64> {
    let mut marks = records
        .observations
        .iter()
        .filter(|seen| matches!(seen.fact, Fact::Mark { mark, .. } if mark == wanted));
    marks.next().map(|seen| seen.instant.at.as_ms())
}

/// Whom each epoch's leaders were, as the sentinels announced it.
fn leaders(records: &Records) -> BTreeMap<u64, BTreeSet<NodeIndex>> {
    let mut epochs: BTreeMap<NodeIndex, u64> = BTreeMap::new();
    let mut leaders: BTreeMap<u64, BTreeSet<NodeIndex>> = BTreeMap::new();
    for seen in &records.observations {
        match seen.fact {
            Fact::Epoch(epoch) => drop(epochs.insert(seen.node, epoch)),
            Fact::Role(Role::Leader) => {
                let epoch = epochs.get(&seen.node).copied().unwrap_or(0);
                leaders.entry(epoch).or_default().insert(seen.node);
            }
            _ => {}
        }
    }
    leaders
}

/// Seven sentinels so far apart that several stand in the same epoch.
fn crowded(quirks: &str) -> Scenario {
    let text = format!(
        r#"{{ "version": 1, "name": "test/crowded", "story": "Several sentinels stand at once.",
            "system": {{ "sentinel": {{ "sentinels": 7, "quorum": 2, "down_after": "2s", "failover_timeout": "4s",
                "quirks": [{quirks}] }} }},
            "network": {{ "latency": {{ "p50": "60ms", "p99": "90ms" }} }},
            "workload": {{ "append": {{ "clients": 1, "rate": "5/s", "op_timeout": "1s" }} }},
            "probe": {{ "every": "1s" }}, "duration": "60s", "heal_at": "50s",
            "faults": [ {{ "crash": {{ "target": "primary", "at": "20s..21s", "forever": true }} }} ],
            "expect": [], "seeds": "1..4" }}"#
    );
    match load_text(&text, "crowded.json") {
        Ok(loaded) => loaded.scenario,
        Err(error) => panic!("{error}"),
    }
}

fn has_two_leaders_in_an_epoch(scenario: &Scenario, seed: u64) -> bool {
    leaders(&records(scenario, seed)).values().any(|leaders| leaders.len() > 1)
}

#[test]
fn a_failover_takes_its_steps_in_order() {
    let scenario = scenario("sentinel/primary-crash");
    for seed in 1..=3 {
        let records = records(&scenario, seed);
        let steps = [
            Mark::Suspected,
            Mark::Declared,
            Mark::Elected,
            Mark::Promoting,
            Mark::Promoted,
            Mark::Routed,
            Mark::Settled,
        ];
        let times: Vec<f64> = steps.iter().filter_map(|mark| first_mark(&records, *mark)).collect();
        assert_eq!(times.len(), steps.len(), "seed {seed}");
        assert!(times.is_sorted(), "seed {seed}: {times:?}");
    }
}

#[test]
fn an_election_has_one_winner_however_many_stand() {
    let scenario = crowded("");
    for seed in 1..=4 {
        assert!(!has_two_leaders_in_an_epoch(&scenario, seed), "seed {seed}");
    }
}

#[test]
fn sentinels_that_vote_twice_are_seen_to_elect_two() {
    let scenario = crowded(r#""votes_twice""#);
    assert!((1..=4).any(|seed| has_two_leaders_in_an_epoch(&scenario, seed)));
}

#[test]
fn what_a_cut_off_primary_acknowledged_is_lost_and_seen_to_be() {
    let scenario = scenario("sentinel/primary-cut-off-with-a-client");
    let measured = measure(&scenario, &records(&scenario, 1));
    assert!(measured.rpo.writes.is_some_and(|writes| writes > 100), "{:?}", measured.rpo);
    assert_eq!(measured.split_brain.grade, 4);
    assert_eq!(measured.truth_agrees, Some(true));
}

#[test]
fn one_groups_failover_does_not_disturb_another_of_the_same_sentinels() {
    let scenario = scenario("sentinel/one-of-two-groups-fails-over");
    for seed in 1..=2 {
        let records = records(&scenario, seed);
        let keys = &records.history.keys;
        let of = |group: u16| {
            let mine = move |key: u32| keys[key as usize].shard.0 == group;
            records.history.operations.iter().filter(move |operation| mine(operation.key.0))
        };
        assert!(of(0).any(|operation| !operation.outcome.is_ok()), "seed {seed}: the first group was out");
        assert!(of(1).count() > 1_000 && of(1).all(|operation| operation.outcome.is_ok()), "seed {seed}");
        let marked = records.observations.iter().filter(|seen| matches!(seen.fact, Fact::Mark { .. }));
        assert!(marked.clone().count() > 0 && marked.clone().all(|seen| seen.shard.0 == 0), "seed {seed}");
        assert_eq!(measure(&scenario, &records).truth_agrees, Some(true));
    }
}

#[test]
fn bytes_on_the_wire_are_counted_and_replication_is_a_part_of_them() {
    let scenario = scenario("sentinel/primary-crash");
    let records = records(&scenario, 1);
    let journal = &records.journal;
    let sent = journal.bytes_sent.unwrap_or(0);
    let replicated = journal.bytes_replicated.unwrap_or(0);
    assert!(replicated > 0 && replicated < sent, "{replicated} of {sent}");
    let cost = measure(&scenario, &records).cost;
    // Two replicas get each write as a command of some forty bytes around its payload, and a full copy after the failover.
    assert!(cost.write_amplification.is_some_and(|times| times > 2.0), "{cost:?}");
}

#[test]
fn a_run_is_the_same_run_again() {
    let scenario = scenario("sentinel/manual-failover-under-load");
    let trace = |seed| run(&scenario, seed, &Detail::default()).trace;
    assert_eq!(trace(7), trace(7));
    assert_ne!(trace(7), trace(8));
}

/// How long the primary goes on after SIGTERM under load, in milliseconds.
fn ending_of_primary(shutdown_timeout: &str, seed: u64) -> f64 {
    let text = format!(
        r#"{{ "version": 1, "name": "test/ending", "story": "The primary is told to end under load.",
            "system": {{ "sentinel": {{ "down_after": "2s", "data": {{ "shutdown_timeout": "{shutdown_timeout}" }} }} }},
            "workload": {{ "append": {{ "clients": 2, "rate": "200/s", "op_timeout": "250ms" }} }},
            "duration": "30s", "heal_at": "28s",
            "faults": [ {{ "terminate": {{ "target": "primary", "at": "20s..21s" }} }} ], "seeds": "1..4" }}"#
    );
    let scenario = load_text(&text, "ending.json").expect("a scenario").scenario;
    let records = records(&scenario, seed);
    let struck = records.journal.faults[0].began.at;
    let ended = records.journal.life.iter().find(|event| event.life == Life::Exited).expect("it ends");
    ended.instant.at.as_ms() - struck.as_ms()
}

#[test]
fn a_primary_that_is_told_to_end_waits_for_its_replicas_next_acknowledgement() {
    for seed in 1..=4 {
        let waits = ending_of_primary("10s", seed);
        let does_not = ending_of_primary("0s", seed);
        assert!(does_not <= 101.0, "seed {seed}: the next cron ends it, and not {does_not} ms later");
        // Acknowledgements come each second, and each cron looks whether they are complete.
        assert!((100.0..=1_250.0).contains(&waits), "seed {seed}: {waits} ms");
    }
}

/// Some libraries end a late command, others its connection too. A frozen primary's machine keeps connections alive.
#[test]
fn only_some_libraries_leave_a_frozen_primary() {
    let frozen = scenario("sentinel/lettuce-stays-with-a-frozen-primary").to_json();
    let outage = |client: &str| {
        let text = frozen.replacen(r#""library": "lettuce""#, client, 1);
        let scenario = load_text(&text, "frozen.json").expect("it is valid").scenario;
        let rto = measure(&scenario, &records(&scenario, 1)).rto.first.expect("there was an outage");
        assert!(!rto.censored, "{client}");
        rto.ms
    };
    for stays in [r#""library": "lettuce""#, r#""library": "ioredis""#] {
        assert!(outage(stays) > 29_000.0, "{stays}");
        assert!(outage(&format!(r#"{stays}, "closes_on_timeout": true"#)) < 20_000.0, "{stays}");
        assert!(outage(&format!(r#"{stays}, "subscribes": true"#)) < 20_000.0, "{stays}");
    }
    for leaves in ["jedis", "redis-py", "go-redis"] {
        assert!(outage(&format!(r#""library": "{leaves}""#)) < 20_000.0, "{leaves}");
    }
}

/// A server's only thread writes the snapshot with which it ends: it acknowledges nothing meanwhile.
#[test]
fn an_orderly_end_with_a_snapshot_loses_no_acknowledged_write() {
    let text = r#"{ "version": 1, "name": "test/saves", "story": "A lone server under heavy load is restarted.",
        "system": { "sentinel": { "replicas": 0, "down_after": "30s",
            "data": { "shutdown_timeout": "0s", "persistence": "snapshots" } } },
        "workload": { "append": { "clients": 16, "rate": "2000/s", "op_timeout": "250ms" } },
        "duration": "16s", "heal_at": "13s",
        "faults": [ { "terminate": { "target": "primary", "at": "9s..10s", "grace": "1s", "restart_after": "1s" } } ],
        "seeds": "1..4" }"#;
    let scenario = load_text(text, "saves.json").expect("a scenario").scenario;
    for seed in 1..=4 {
        let measured = measure(&scenario, &records(&scenario, seed));
        assert_eq!(measured.rpo.writes, Some(0), "seed {seed}");
        assert!(measured.rto.outage, "seed {seed}: it was gone for a second");
    }
}

#[test]
fn a_sentinel_that_can_promote_nobody_says_why() {
    let text = r#"{ "version": 1, "name": "test/unfit", "story": "The only replica must not be promoted.",
        "system": { "sentinel": { "replicas": 1, "down_after": "1s", "data": { "priorities": [100, 0] } } },
        "workload": { "append": { "clients": 1, "rate": "20/s", "op_timeout": "250ms" } },
        "duration": "25s", "faults": [ { "crash": { "target": "primary", "at": "10s", "forever": true } } ],
        "seeds": "1..1" }"#;
    let scenario = load_text(text, "unfit.json").expect("a scenario").scenario;
    let records = run(&scenario, 1, &Detail { notes: true, ..Detail::default() }).records;
    let said = |seen: &&Observation| matches!(&seen.fact, Fact::Note(note) if note.contains("`replica-priority` is 0"));
    assert!(records.observations.iter().any(|seen| said(&seen)));
}

/// Whether all nodes have the same data in the end, after these faults.
fn converges(settings: &str, faults: &str) -> bool {
    let text = format!(
        r#"{{ "name": "test/addresses", "system": {{ "sentinel": {{ "down_after": "5s", {settings} }} }},
            "workload": {{ "append": {{ "clients": 2, "rate": "20/s" }} }}, "duration": "60s", "faults": [{faults}] }}"#
    );
    let scenario = load_text(&text, "s.json").unwrap_or_else(|error| panic!("{error}")).scenario;
    measure(&scenario, &records(&scenario, 1)).converged == Some(true)
}

#[test]
fn an_old_primary_that_moved_is_demoted_only_if_something_leads_to_it() {
    let moves =
        r#"{"crash": {"target": "primary", "at": "12s", "restart_after": "12s", "new_address": true}}"#;
    for (settings, is_found) in [
        (r#""resolve-hostnames": true"#, true),
        (r#""data": {"replica-announce-ip": "stable"}"#, true),
        (r#""placement": "with_data", "announce-ip": "stable""#, false),
    ] {
        assert_eq!(converges(settings, moves), is_found, "{settings}");
    }
}

/// The primary is killed at 10 s and back at 70 s; settings and further faults are the test's.
fn after_a_crash(settings: &str, faults: &str) -> firedrill_checkers::measure::Measurement {
    let text = format!(
        r#"{{ "name": "test/cause", "system": {{ "sentinel": {{ "down_after": "2s", {settings} }} }},
            "workload": {{ "append": {{ "rate": "10/s" }} }}, "probe": {{ "every": "500ms" }}, "duration": "120s",
            "faults": [ {{ "crash": {{ "target": "primary", "at": "10s", "restart_after": "60s" }} }} {faults} ] }}"#
    );
    let scenario = load_text(&text, "cause.json").unwrap_or_else(|error| panic!("{error}")).scenario;
    measure(&scenario, &records(&scenario, 1))
}

#[test]
fn slow_look_ups_are_reported_as_tilt() {
    let slow = r#", { "dns": { "target": "arbiters", "at": "9s", "harm": { "slow": "3s" }, "for": "60s" } }"#;
    let measured = after_a_crash(
        r#""resolve-hostnames": true, "announce-hostnames": true, "data": { "persistence": "log_always" }"#,
        slow,
    );
    let cause = firedrill_reports::clients::cause(&measured).unwrap_or_default();
    assert!(cause.contains("TILT"), "{cause}");
}

#[test]
fn a_primary_that_returns_without_masterauth_says_so() {
    let left = |without: &str| {
        let data =
            format!(r#"{{ "requirepass": "a", "masterauth": "a", "without_masterauth": [{without}] }}"#);
        after_a_crash(&format!(r#""auth-pass": "a", "client": {{ "password": "a" }}, "data": {data}"#), "")
            .given_up
    };
    assert_eq!(
        left(r#""data-1""#),
        [
            "data-1: it cannot follow its primary: `masterauth` is missing or not accepted, or its user may not run PSYNC"
        ]
    );
    assert!(left("").is_empty());
}

#[test]
fn full_copies_without_end_name_the_limit_that_ends_them() {
    let scenario = scenario("sentinel/full-copies-without-end");
    let measured = measure(&scenario, &records(&scenario, 1));
    assert!(measured.given_up.concat().contains("`client-output-buffer-limit`"), "{:?}", measured.given_up);
}
