//! Tests clients behind HAProxy and behind a Kubernetes Service.

use firedrill_engine::run::{Detail, measure, run};
use firedrill_engine::scenario::{Scenario, load_text};

/// Reads and writes of a system with these settings; its primary dies.
fn scenario(system: &str) -> Result<Scenario, String> {
    let text = format!(
        r#"{{"version": 1, "name": "p", "story": "The primary dies.", "duration": "45s", "seeds": "1",
        "system": {system},
        "workload": {{"append": {{"clients": 2, "rate": "20/s", "op_timeout": "500ms"}}}},
        "faults": [{{"crash": {{"target": "primary", "at": "12s", "forever": true}}}}]}}"#
    );
    load_text(&text, "p.json").map(|loaded| loaded.scenario).map_err(|error| error.to_string())
}

#[test]
fn settings_that_do_not_fit_a_proxy_are_refused() {
    let haproxy = r#""proxy": {"haproxy": {}}"#;
    for (system, said) in [
        (format!(r#"{{"sentinel": {{"groups": 2, {haproxy}}}}}"#), "several `groups`"),
        (
            format!(r#"{{"sentinel": {{"client": {{"finds_primary_by": "name"}}, {haproxy}}}}}"#),
            "leave out `finds_primary_by`",
        ),
        (
            r#"{"sentinel": {"client": {"read_from_replicas": true}, "proxy": {"service": {}}}}"#.to_owned(),
            "one readiness probe",
        ),
        (r#"{"memgraph": {"service": {}}}"#.to_owned(), "set `names.coordinators` to `load_balancer`"),
    ] {
        let told = scenario(&system).expect_err(&system);
        assert!(told.contains(said), "{told}");
    }
}

/// HAProxy waits for as long as `inter` says until a replica has not called itself a primary.
#[test]
fn a_faster_check_finds_the_new_primary_earlier() {
    let recovery = |inter: &str| {
        let proxy = format!(r#""proxy": {{"haproxy": {{"inter": "{inter}"}}}}"#);
        let system = format!(r#"{{"sentinel": {{"down-after-milliseconds": "2s", {proxy}}}}}"#);
        let scenario = scenario(&system).expect("it is valid");
        let rto = measure(&scenario, &run(&scenario, 1, &Detail::default()).records).rto.first;
        rto.filter(|rto| !rto.censored).expect("clients recover").ms
    };
    let fast = recovery("100ms");
    let slow = recovery("5s");
    assert!(fast < 4_500.0 && slow > fast + 5_000.0, "{fast} ms, {slow} ms");
}
