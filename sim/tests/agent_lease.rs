//! Tests leases. The committed picture of their safety inequality must match the one that the code draws, and runs must
//! show how real coordination services treat leases.

use firedrill_checkers::measure::Measurement;
use firedrill_checkers::record::{Fact, Role};
use firedrill_engine::campaign::warnings;
use firedrill_engine::run::{Detail, measure, run};
use firedrill_engine::scenario::{LoadError, Loaded, load_text};

#[path = "../../failover/protocols/examples/lease_safety.rs"]
mod drawing;

#[test]
fn the_committed_picture_is_what_the_command_draws() {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../failover/protocols/src/agent/lease-safety.svg");
    let committed = std::fs::read_to_string(path).expect("it is committed");
    assert!(
        committed == drawing::picture(),
        "draw it anew: cargo run -p firedrill-protocols --example lease_safety > failover/protocols/src/agent/lease-safety.svg"
    );
}

/// Left of the dashed line the clocks differ by more than the rate bound.
#[test]
fn the_sound_form_overlaps_only_beyond_the_rate_bound() {
    let [sound, ..] = drawing::panels();
    let overlaps = |column| (0..drawing::DELAYS).any(|row| drawing::overlap(&sound, column, row) > 0);
    let beyond = drawing::DRIFTS / 4;
    assert!((0..beyond).any(overlaps));
    assert!(!(beyond..drawing::DRIFTS).any(overlaps));
}

/// A primary under this lease, with this done to it.
fn drill(semantics: &str, ttl: &str, fault: &str) -> Result<Loaded, LoadError> {
    let text = format!(
        r#"{{"version": 1, "name": "lease", "story": "A lease and a fault.", "duration": "80s", "heal_at": "70s", "seeds": "1",
        "system": {{"agent": {{"replication": "async", "lease_semantics": {semantics}, "lease": {{"ttl": "{ttl}", "renew_every": "1s"}}}}}},
        "workload": {{"append": {{"clients": 2, "rate": "50/s", "op_timeout": "500ms"}}}}, "faults": [{fault}]}}"#
    );
    load_text(&text, "lease.json")
}

/// What each of these seeds measured.
fn measured(drill: Result<Loaded, LoadError>, seeds: std::ops::RangeInclusive<u64>) -> Vec<Measurement> {
    let scenario = drill.expect("it is valid").scenario;
    let run = |seed| measure(&scenario, &run(&scenario, seed, &Detail::default()).records);
    seeds.map(run).collect()
}

fn recovery_seconds(measured: &Measurement) -> f64 {
    measured.rto.first.as_ref().map_or(f64::INFINITY, |span| span.ms / 1_000.0)
}

#[test]
fn consul_delays_the_lock_although_the_holder_destroyed_its_session() {
    let drill = drill(r#"{"consul": {}}"#, "12s", r#"{"terminate": {"target": "primary", "at": "20s"}}"#);
    for run in measured(drill, 1..=2) {
        assert!(recovery_seconds(&run) > 15.0, "{:?}", run.rto);
    }
}

#[test]
fn consul_refuses_a_session_of_eight_seconds_and_etcd_makes_two_of_one() {
    let crash = r#"{"host_crash": {"target": "primary", "at": "20s"}}"#;
    let refused = drill(r#"{"consul": {}}"#, "8s", crash).expect_err("Consul refuses it").to_string();
    assert!(refused.contains("refuses sessions shorter than 10s"), "{refused}");
    let raised = warnings(&drill(r#""etcd""#, "1s", crash).expect("etcd takes it").scenario);
    assert!(raised.iter().any(|doubt| doubt.contains("etcd makes it 2s")), "{raised:?}");
}

#[test]
fn a_zookeeper_without_ticks_is_refused() {
    let crash = r#"{"host_crash": {"target": "primary", "at": "20s"}}"#;
    for (setting, value) in [("tick", "\"0s\""), ("tick", "\"1us\""), ("sync_limit", "0")] {
        let semantics = format!(r#"{{"zoo_keeper": {{"{setting}": {value}}}}}"#);
        let refused = drill(&semantics, "4s", crash).expect_err(&semantics).to_string();
        assert!(refused.contains(&format!("`lease_semantics.zoo_keeper.{setting}`")), "{refused}");
    }
}

/// A ZooKeeper server answers pings by itself until it has missed its leader for ten seconds: a holder that is cut off with
/// it serves on after its session has ended.
#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_holder_at_a_zookeeper_server_that_is_cut_off_serves_beside_its_successor() {
    let cut = r#"{"cut": {"target": "agent-1+coord-1", "at": "20s", "for": "30s", "with_clients": 1}}"#;
    let longest = |semantics| {
        let spans = measured(drill(semantics, "4s", cut), 1..=6).into_iter().map(|run| run.split_brain.ms);
        spans.fold(0.0, f64::max)
    };
    assert!(longest(r#"{"zoo_keeper": {}}"#) > 4_000.0);
    assert_eq!(longest(r#""etcd""#), 0.0, "its renewals need the leader");
}

/// With the leader of the service, what it knew of the lease is gone: etcd adds an election timeout, ZooKeeper nothing.
#[test]
fn a_lease_begins_anew_when_the_leader_of_the_service_dies_with_its_holder() {
    let crash =
        |target| format!(r#"{{"crash": {{"target": "{target}", "at": "20s", "restart_after": "40s"}}}}"#);
    let crashes = [crash("primary"), crash("leader")].join(", ");
    for run in measured(drill(r#""etcd""#, "10s", &crashes), 1..=3) {
        // 1 to 2 s without a leader, 10 + 1 s, up to 0.5 s until it is noticed, and the election of a primary.
        assert!((12.0..15.5).contains(&recovery_seconds(&run)), "{:?}", run.rto);
    }
}

/// For how many seconds the primary got no answer to its renewals after the leader of the service had died, in order.
fn without_renewals(semantics: &str) -> Vec<f64> {
    let text = format!(
        r#"{{"version": 1, "name": "lease", "story": "The leader dies.", "duration": "40s", "heal_at": "35s", "seeds": "1",
        "system": {{"agent": {{"lease_semantics": {semantics}, "lease": {{"ttl": "30s", "renew_every": "200ms"}}}}}},
        "workload": {{"append": {{"clients": 1, "rate": "2/s", "op_timeout": "500ms"}}}}, "faults": [{{"crash": {{"target": "leader", "at": "20s"}}}}]}}"#
    );
    let scenario = load_text(&text, "lease.json").expect("it is valid").scenario;
    let longest = |seed| {
        let records = run(&scenario, seed, &Detail::default()).records;
        let renewed = |fact: &Fact| matches!(fact, Fact::Gauge { name, .. } if *name == "lease_renewals");
        let answers: Vec<u64> = records
            .observations
            .iter()
            .filter(|said| renewed(&said.fact))
            .map(|said| said.instant.at.0)
            .collect();
        answers.windows(2).map(|two| two[1] - two[0]).max().map_or(f64::INFINITY, |gap| gap as f64 / 1e6)
    };
    let mut spans: Vec<f64> = (1..=7).map(longest).collect();
    spans.sort_by(f64::total_cmp);
    spans
}

/// Measured: etcd 3.4.23 answered again after 1.9 to 3.5 s, ZooKeeper 3.8.0 after 0.4 to 1.8 s. An etcd member that has lost
/// its leader looks for the next one once a second, and a request that was on its way to the leader is never answered.
#[test]
fn renewals_fail_for_two_seconds_when_the_leader_of_etcd_dies_and_for_one_with_zookeeper() {
    let etcd = without_renewals(r#""etcd""#);
    let zookeeper = without_renewals(r#"{"zoo_keeper": {}}"#);
    assert!((1.8..2.8).contains(&etcd[3]) && etcd[0] > 1.0, "{etcd:?}");
    assert!((0.4..1.6).contains(&zookeeper[3]) && zookeeper[6] < 3.0, "{zookeeper:?}");
}

/// Measured: 3.8.0 answered for the last time 9.05 to 9.9 s after the cut. The server counts its ten seconds from the leader's
/// last ping, one of two in a tick, and what other clients read meanwhile does not reach it.
#[test]
fn a_zookeeper_server_that_is_cut_off_counts_from_the_last_ping_of_its_leader() {
    let text = r#"{"version": 1, "name": "lease", "story": "A follower and its client are cut off.", "duration": "45s", "heal_at": "40s", "seeds": "1",
        "system": {"agent": {"lease_semantics": {"zoo_keeper": {}}, "lease": {"ttl": "4s", "renew_every": "200ms"}}},
        "workload": {"append": {"clients": 1, "rate": "0.1/s", "op_timeout": "500ms"}}, "probe": {"every": "20s"},
        "faults": [{"cut": {"target": "agent-1+coord-1", "at": "20s..22s", "for": "18s"}}]}"#;
    let scenario = load_text(text, "lease.json").expect("it is valid").scenario;
    let last_answer = |seed| {
        let records = run(&scenario, seed, &Detail::default()).records;
        let cut = records.journal.faults[0].began.at.0;
        let first = records.observations.iter().find(|said| said.fact == Fact::Role(Role::Primary))?;
        let mut before = records.observations.iter().filter(|said| said.instant.at.0 <= cut);
        let leader = before.rfind(|said| said.fact == Fact::Role(Role::Leader))?;
        if records.journal.faults[0].targets.contains(&leader.node) {
            return None;
        }
        let answered = |fact: &Fact| matches!(fact, Fact::Gauge { name, .. } if *name == "lease_renewals");
        let answers =
            records.observations.iter().filter(|said| said.node == first.node && answered(&said.fact));
        let during_the_cut =
            answers.map(|said| said.instant.at.0).filter(|at| (cut..cut + 18_000_000).contains(at));
        during_the_cut.max().map(|at| (at - cut) as f64 / 1e6)
    };
    // Where the holder was connected to another member it got no answer for long.
    let mut spans: Vec<f64> = (1..=40).filter_map(last_answer).filter(|span| *span > 3.0).collect();
    spans.sort_by(f64::total_cmp);
    assert!(spans.len() > 5 && spans[0] >= 8.7 && spans[0] < 9.5, "{spans:?}");
    assert!(spans[spans.len() - 1] < 10.1, "{spans:?}");
}

#[test]
fn a_monitor_without_a_lease_promotes_a_replica_after_power_fencing() {
    let text = r#"{"name": "fenced", "duration": "80s", "heal_at": "70s",
        "system": {"agent": {"replication": "async", "election": "monitor_order", "fence": "power", "lease": {"check": "off"}}},
        "workload": {"append": {"clients": 2, "rate": "50/s", "op_timeout": "500ms"}},
        "faults": [{"crash": {"target": "primary", "at": "10s", "forever": true}}]}"#;
    for run in measured(load_text(text, "fenced.json"), 1..=2) {
        assert!(recovery_seconds(&run) < 55.0, "{:?}", run.rto);
    }
}
