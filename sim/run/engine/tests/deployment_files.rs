//! Tests scenarios that take their system from a file.

use firedrill_engine::scenario::inserted;
use firedrill_engine::scenario::load;
use firedrill_gallery as gallery;
use firedrill_gallery::DEPLOYMENT;
use std::path::Path;

const SCENARIO: &str = "{\n  \"version\": 1, \"name\": \"a\", \"story\": \"s\",\n  \"system\": \"deployment.json\",\n  \
    \"workload\": {\"append\": {\"clients\": 1, \"rate\": \"10/s\", \"op_timeout\": \"1s\"}},\n  \"duration\": \"30s\", \"faults\": [],\n  \
    \"expect\": [\"converged\"], \"seeds\": \"1\"\n}";

#[test]
fn the_name_of_a_system_means_its_defaults() {
    let scenario = |system: &str| SCENARIO.replace("\"deployment.json\"", system);
    let inserted = |system: &str| inserted(scenario(system), Path::new("a.json")).expect("no file is read");
    assert_eq!(inserted("\"Sentinel\""), scenario("{\"sentinel\":{}}"));
    assert_eq!(inserted("\"keydb\""), scenario("\"keydb\""));
}

#[test]
fn reservations_stay_with_a_scenario_and_change_nothing_in_it() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let with = |more: &str| {
        std::fs::write(folder.path().join("a.json"), SCENARIO).expect("a file for the test");
        std::fs::write(folder.path().join(DEPLOYMENT), format!("{{\"sentinel\": {{}},\n{more}}}"))
            .expect("a file for the test");
        load(&folder.path().join("a.json"))
    };
    let plain = with(r#""not_simulated": ["x"]"#).expect("it is valid");
    let mut loaded =
        with(r#""not_simulated": ["x"], "reservations": {"assumed": ["größer"]}"#).expect("it is valid");
    assert_eq!((&loaded.scenario, plain.reservations()), (&plain.scenario, None));
    loaded.renew_text();
    let stored = firedrill_engine::scenario::load_recorded(&loaded.text, "a.json").expect("it is valid");
    assert_eq!(stored.reservations().expect("they are kept").assumed, ["größer"]);
    let error = with(r#""reservations": {"asumed": []}"#).expect_err("it is misspelt").to_string();
    assert!(error.contains("deployment.json:2:") && error.contains("`assumed`"), "{error}");
}

#[test]
fn a_deployment_may_change_another_but_not_itself() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let write =
        |name: &str, text: &str| std::fs::write(folder.path().join(name), text).expect("a file for the test");
    write("a.json", SCENARIO);
    write(DEPLOYMENT, r#"{"from": "base.json", "sentinel": {"replicas": 1}}"#);
    write("base.json", r#"{"sentinel": {"replicas": 2, "sentinels": 5}}"#);
    let text = load(&folder.path().join("a.json")).expect("it is valid").text;
    assert!(text.contains(r#"{"sentinel":{"replicas":1,"sentinels":5}}"#), "{text}");
    write("base.json", r#"{"from": "deployment.json"}"#);
    assert!(load(&folder.path().join("a.json")).expect_err("it is a cycle").to_string().contains("cycle"));
}

#[test]
fn a_scenario_takes_its_system_from_the_file_beside_it() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let folder = temporary.path().to_owned();
    let scenario = folder.join("a.json");
    std::fs::write(&scenario, SCENARIO).expect("a file for the test");
    let missing = load(&scenario).expect_err("there is no deployment yet").to_string();
    std::fs::write(folder.join(DEPLOYMENT), "{\"sentinel\": {\"replicas\": 1}}")
        .expect("a file for the test");
    let loaded = load(&scenario);
    // A scenario may have that name: it has a load.
    let other = folder.join("b").join(DEPLOYMENT);
    std::fs::create_dir_all(folder.join("b")).expect("a folder for the test");
    std::fs::write(&other, SCENARIO).expect("a file for the test");
    let scenarios = gallery::scenarios(&folder);
    assert!(missing.contains("deployment.json"), "{missing}");
    assert!(loaded.expect("it is valid").text.contains("  \"system\": {\"sentinel\":{\"replicas\":1}},\n"));
    assert_eq!(scenarios, [scenario, other]);
}
