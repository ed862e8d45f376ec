//! Tests the system `memgraph` with complete runs.

use firedrill_checkers::record::Fact;
use firedrill_engine::backends::Backend;
use firedrill_engine::run::{Detail, measure, run};
use firedrill_engine::scenario::{Scenario, load, load_text};
use std::path::Path;

fn main_killed() -> Scenario {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/memgraph/main-killed-since-3-13.json");
    load(Path::new(path)).expect("it is shipped").scenario
}

#[test]
fn a_killed_main_costs_seconds_and_no_write() {
    let scenario = main_killed();
    let outcome = run(&scenario, 1, &Detail::default());
    let measured = measure(&scenario, &outcome.records);
    assert_eq!(measured.rpo.writes, Some(0));
    assert!(measured.rto.outage);
    assert_eq!(measured.truth_agrees, Some(true));
    assert_eq!(outcome.trace, run(&scenario, 1, &Detail::default()).trace, "one seed, one trace");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn bolt_over_bytes_recovers_as_fast_as_typed_messages() {
    let scenario = main_killed();
    Backend::Turmoil.check_support(&scenario).expect("turmoil can do it");
    let outcome = Backend::Turmoil.run(&scenario, 1, &Detail::default());
    let measured = measure(&scenario, &outcome.records);
    let rto = measured.rto.first.expect("there was an outage");
    assert!(!rto.censored && (4_000.0..=7_200.0).contains(&rto.ms), "{rto:?}");
    assert_eq!(measured.rpo.writes, Some(0));
}

#[test]
fn version_3_1_fails_over_as_long_as_the_name_of_the_dead_main_resolves() {
    let scenario = main_killed();
    let text =
        scenario.to_json().replacen(r#""quirks": []"#, r#""quirks": ["registration_fails_promotion"]"#, 1);
    let scenario = load_text(&text, "s.json").expect("it is valid").scenario;
    assert_ne!(scenario.to_json(), main_killed().to_json());
    let measured = measure(&scenario, &run(&scenario, 1, &Detail::default()).records);
    assert!(measured.rto.first.is_some_and(|rto| !rto.censored && rto.ms < 7_200.0), "{:?}", measured.rto);
}

/// The scenario with these settings instead of the defaults.
fn with(settings: &str) -> Result<Scenario, String> {
    let text = format!(
        r#"{{"version": 1, "name": "m", "story": "Settings of Memgraph.", "duration": "30s", "seeds": "1",
        "system": {{"memgraph": {settings}}},
        "workload": {{"append": {{"clients": 4, "rate": "40/s", "op_timeout": "500ms"}}}}}}"#
    );
    load_text(&text, "m.json").map(|loaded| loaded.scenario).map_err(|error| error.to_string())
}

#[test]
fn ports_and_speeds_that_cannot_be_are_refused() {
    for (settings, said) in [
        (r#"{"names": {"node_port": 65535}}"#, "`names.node_port` is 65535, and 6 servers need ports"),
        (r#"{"load": {"data": "1GiB", "per_second": "0B"}}"#, "`load.per_second` is 0"),
    ] {
        let told = with(settings).expect_err(settings);
        assert!(told.contains(said), "{told}");
    }
}

/// Clients reach coordinators by the port of a NodePort Service, and are sent to the same kind of port, or to none that is open.
#[test]
fn only_the_port_of_a_node_port_service_leads_to_a_data_instance() {
    let served = |registered: &str| {
        let names =
            format!(r#"{{"clients_outside": true, "node_port": 31000, "instances": "{registered}"}}"#);
        let scenario = with(&format!(r#"{{"version": "3.13", "names": {names}}}"#)).expect("it is valid");
        measure(&scenario, &run(&scenario, 1, &Detail::default()).records).load.ok
    };
    assert!(served("external") > 100);
    assert_eq!(served("external_bolt_port"), 0);
}

/// Under load some client has always begun a transaction; with several databases it runs in none before its first query.
#[test]
fn a_snapshot_is_restored_under_load_with_several_databases_too() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/memgraph/restore-a-snapshot.json");
    let text = std::fs::read_to_string(path).expect("it is shipped");
    let several = text.replace(r#""version": "3.13""#, r#""version": "3.13", "databases": 2"#);
    assert_ne!(several, text);
    let scenario = load_text(&several, "several.json").expect("it is valid").scenario;
    let outcome = run(&scenario, 1, &Detail::default());
    assert_eq!(outcome.records.journal.without_effect, [].into());
    let lost = measure(&scenario, &outcome.records).rpo.writes;
    assert!(lost.is_some_and(|lost| lost > 300), "{lost:?}");
}

/// Writes fail in a healthy cluster while drivers keep a table.
#[test]
fn each_client_reports_once_that_its_table_names_a_demoted_main() {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../scenarios/museum/memgraph/hazard-demoted-main-keeps-its-clients.json"
    );
    let scenario = load(Path::new(path)).expect("it is shipped").scenario;
    let records = run(&scenario, 1, &Detail::default()).records;
    let is_report =
        |fact: &Fact| matches!(fact, Fact::Note(note) if note.contains("refuses writes, but they go there"));
    let mut clients: Vec<_> =
        records.observations.iter().filter(|seen| is_report(&seen.fact)).map(|seen| seen.node).collect();
    let reports = clients.len();
    clients.sort_unstable();
    clients.dedup();
    assert!(reports > 0 && clients.len() == reports, "{reports} reports by {clients:?}");
}

/// The two ways in which names keep clients out: at once, and when the first table expires.
#[test]
fn clients_report_the_name_that_keeps_them_from_service() {
    let reported = |names: &str| {
        let text = format!(
            r#"{{"version": 1, "name": "names", "system": {{"memgraph": {{"names": {names}, "client": {{"ttl": "10s"}}}}}},
                 "workload": {{"append": {{"clients": 1, "rate": "20/s"}}}}, "duration": "40s", "expect": ["converged"], "seeds": "1..1"}}"#
        );
        let scenario = load_text(&text, "names.json").expect("it is valid").scenario;
        let measured = measure(&scenario, &run(&scenario, 1, &Detail::default()).records);
        measured.clients_reported.unwrap_or_default()
    };
    let never = reported(r#"{"clients_outside": true, "instances": "internal"}"#);
    assert!(never.contains("data-1.internal, which cannot be resolved"), "{never}");
    let later = reported(r#"{"clients_outside": true, "coordinators": "internal"}"#);
    assert!(later.starts_with("the routing table expired, and coordinator-"), "{later}");
    assert_eq!(reported(r#"{"clients_outside": true}"#), "");
}
