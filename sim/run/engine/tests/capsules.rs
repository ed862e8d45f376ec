//! Reads the capsules of earlier releases.

use firedrill_engine::campaign::with_former_defaults;

#[test]
fn runs_of_the_first_release_keep_the_settings_that_it_did_not_have() {
    let scenario = |system: &str| {
        format!(
            r#"{{"capsule": 1, "scenario": {{"version": 1, "name": "a", "story": "s", "system": {system}, "network": {{}},
            "workload": {{"append": {{"clients": 1, "rate": "10/s", "op_timeout": "1s"}}}}, "duration": "30s", "faults": [],
            "expect": ["converged"], "seeds": "1"}}}}"#
        )
    };
    let settings = |system: &str| {
        let scenario = with_former_defaults(&scenario(system)).expect("it lacks some");
        serde_json::to_value(scenario).expect("a scenario is JSON")
    };
    let memgraph = settings(r#"{"memgraph": {}}"#);
    assert_eq!(memgraph["system"]["memgraph"]["version"], "3.13");
    assert_eq!(memgraph["network"]["syn_linear_timeouts"], 0);
    let sentinel = settings(r#"{"sentinel": {"data": {"persistence": "snapshots"}}}"#);
    assert_eq!(sentinel["system"]["sentinel"]["data"]["save"], "60 1");
    let own = settings(r#"{"memgraph": {"version": "3.12"}}"#);
    assert_eq!(own["system"]["memgraph"]["version"], "3.12");
}
