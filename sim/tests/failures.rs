//! Tests the search commands on known bugs.

use crate::program::{program, text};
use firedrill_checkers::record::SimTime;
use firedrill_engine::campaign::cores;
use firedrill_engine::run::{Branch, Detail};
use firedrill_engine::scenario::faults::Fault;
use firedrill_engine::scenario::{Scenario, load};
use firedrill_search::explore::hunt::{Hunt, Worst};
use firedrill_search::explore::{Promise, ScenarioLab, set_text};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

fn folder(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join("explore").join(name)
}

/// What a command prints as JSON, and its exit code.
fn json(arguments: &[&str], name: &str) -> (Value, Option<i32>) {
    let out = folder(name);
    let arguments = [arguments, &["--format", "json", "--out", text(&out)]].concat();
    let output = program(&arguments).output().expect("the program is built");
    let printed = String::from_utf8_lossy(&output.stdout);
    let told = String::from_utf8_lossy(&output.stderr);
    let value = serde_json::from_str(&printed).unwrap_or_else(|error| panic!("{error}: {printed}{told}"));
    (value, output.status.code())
}

/// A cut of the primary that loses writes, between two faults that have nothing to do with it.
const THREE_FAULTS: &str = r#"{"version": 1, "name": "explore/three-faults", "story": "Writes are lost.",
    "system": {"sentinel": {"down_after": "2s", "failover_timeout": "10s"}},
    "workload": {"append": {"clients": 2, "rate": "20/s", "op_timeout": "500ms"}}, "probe": {"every": "100ms"},
    "duration": "36s", "heal_at": "27s", "expect": ["rpo.writes == 0", "failovers <= 3"], "seeds": "1",
    "faults": [{"pause": {"target": "replica", "at": "8s..9s", "for": "1s"}},
        {"cut": {"target": "data-1", "at": "12s", "for": "9s", "with_clients": 1}},
        {"slow": {"target": "sentinel-3", "at": "23s", "for": "2s", "delay": "20ms"}}]}"#;

fn three_faults(name: &str) -> PathBuf {
    let path = folder(name).join("three-faults.json");
    std::fs::create_dir_all(folder(name)).expect("there is room");
    std::fs::write(&path, THREE_FAULTS).expect("there is room");
    path
}

#[test]
fn a_failure_shrinks_to_the_fault_that_causes_it_and_its_file_fails_in_the_same_way() {
    let path = three_faults("shrink");
    let (shrunk, code) = json(&["shrink", text(&path), "--seed", "1"], "shrink");
    assert_eq!(code, Some(1), "data is lost");
    assert_eq!((&shrunk["before"]["faults"], &shrunk["after"]["faults"]), (&3.into(), &1.into()), "{shrunk}");
    assert!(shrunk["kept"][0].as_str().is_some_and(|fault| fault.starts_with("data-1")), "{shrunk}");
    assert_eq!(shrunk["not_needed"].as_array().map(Vec::len), Some(2));
    let number = |when: &str, what: &str| shrunk[when][what].as_f64().expect("a number");
    for what in ["fault_ms", "nodes", "clients"] {
        assert!(number("after", what) < number("before", what), "{what}: {shrunk}");
    }
    assert!(shrunk["timeline"].as_array().is_some_and(|lines| (1..=15).contains(&lines.len())));
    for (command, file) in [("run", "file"), ("replay", "capsule")] {
        let again =
            program(&[command, shrunk[file].as_str().expect("a path")]).output().expect("it is built");
        assert_eq!(again.status.code(), Some(1), "{command}: {}", String::from_utf8_lossy(&again.stdout));
    }
}

#[test]
fn a_promise_that_is_broken_without_faults_too_is_not_blamed_on_them() {
    let path = folder("calm").join("calm.json");
    std::fs::create_dir_all(folder("calm")).expect("there is room");
    let never_kept =
        THREE_FAULTS.replace(r#""rpo.writes == 0", "failovers <= 3""#, r#""load.operations == 0""#);
    std::fs::write(&path, never_kept).expect("there is room");
    let output = program(&["shrink", text(&path), "--seed", "1"]).output().expect("the program is built");
    let told = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{told}");
    assert!(told.contains("`load.operations == 0` is also broken without any fault"), "{told}");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn the_turning_point_lies_between_the_fault_and_the_new_primary() {
    let path = three_faults("why");
    let (why, _) = json(&["why", text(&path), "--seed", "1", "--runs", "2"], "why");
    let at = why["turning_point"]["ms"].as_f64().expect("there is one");
    assert!((12_000.0..16_000.0).contains(&at), "{why}");
    let curve = why["curve"].as_array().expect("a list");
    let share = |point: &Value| {
        point["fails"].as_f64().expect("a number") / point["runs"].as_f64().expect("a number")
    };
    assert!(share(&curve[0]) < 0.5 && share(&curve[curve.len() - 1]) > 0.5, "{why}");
}

#[test]
fn a_run_that_branches_is_the_same_until_then() {
    let scenario = load(&three_faults("branch")).expect("it is valid").scenario;
    let trace =
        |branch| firedrill_engine::run::run(&scenario, 1, &Detail { branch, ..Detail::default() }).trace;
    let at = SimTime(18_000_000);
    let whole = trace(None);
    let branched = trace(Some(Branch { at, seed: 2, heals: false }));
    let parts = whole.first_difference(&branched).expect("the rest differs").start;
    assert!(parts > 0 && parts < whole.events, "{parts} of {}", whole.events);
    assert_eq!(
        whole,
        trace(Some(Branch { at: SimTime(u64::MAX / 2), seed: 2, heals: true })),
        "too late to matter"
    );
}

#[test]
fn a_hunt_names_the_dangerous_lengths_of_a_fault() {
    let path = folder("hunt").join("cut.json");
    std::fs::create_dir_all(folder("hunt")).expect("there is room");
    let mut scenario: Value = serde_json::from_str(THREE_FAULTS).expect("it is JSON");
    scenario["faults"] = serde_json::json!([{"cut": {"target": "primary", "at": "10s", "for": "500ms"}}]);
    std::fs::write(&path, scenario.to_string()).expect("there is room");
    let (hunt, _) = json(&["hunt", text(&path), "--runs", "40", "--seeds", "1..20"], "hunt");
    let value = |name: &str| hunt["worst"][name].as_f64().expect("a number");
    assert!(value("before") < 1_000.0 && value("value") > 10_000.0, "the search lengthens the cut: {hunt:#}");
    // A cut that ends during the failover sends clients back to the old primary. Detection takes 2 s.
    let band = &hunt["bands"][0];
    let seconds = |name: &str| band[name].as_str()?.strip_suffix('s')?.parse::<f64>().ok();
    assert!(seconds("from") > Some(2.0) && seconds("to") < Some(5.0), "{hunt:#}");
    let tried = band["tried"].as_array().expect("a list");
    let of = |at: usize, name: &str| tried[at][name].as_f64().expect("a number");
    let last = tried.len() - 1;
    assert!([0, last].iter().all(|at| of(*at, "median") < 6_000.0), "shorter and longer ones are harmless");
    assert!(of(last, "ms") <= 17_000.0, "all faults heal at 27 s: {hunt:#}");
}

/// Known bugs, and what a hunt looks for.
const BUGS: [(&str, Worst); 10] = [
    ("sentinel/s1-isolated-primary-acknowledges", Worst::Rpo),
    ("sentinel/s5-restart-that-nobody-confirmed", Worst::Rpo),
    ("sentinel/s27-client-stuck-on-the-old-address", Worst::Rto),
    ("sentinel/s4-loading-counts-as-alive", Worst::Rto),
    ("cluster/c01-isolated-primary-goes-on", Worst::Rpo),
    ("cluster/c17-primary-reborn-empty", Worst::Rpo),
    ("memgraph/hazard-no-lease", Worst::SplitBrain),
    ("memgraph/replica-ahead-has-endless-lag", Worst::Rto),
    ("agent/isolated-primary-never-set-read-only", Worst::SplitBrain),
    ("agent/full-disk-keeps-the-lock", Worst::Rto),
];

/// Runs of each hunt, most of which go to the search.
const RUNS: u64 = 10;

fn bug(name: &str) -> Scenario {
    let path = format!("{}/../scenarios/museum/{name}.json", env!("CARGO_MANIFEST_DIR"));
    load(Path::new(&path)).expect("it is shipped").scenario
}

/// Whether a hunt that begins with other faults finds a run that shows the bug, and that the remedy cures.
fn is_found(lab: &ScenarioLab<'_>, bug: &Scenario, faults: Vec<Fault>, worst: Worst, runs_max: u64) -> bool {
    let any_fault = faults.is_empty();
    let scenarios = [(Scenario { faults, ..bug.clone() }, (1..=100).collect())];
    let hunt = Hunt { worst, any_fault, scenarios: &scenarios, runs_max, time_over: &|| 0.0 };
    let against = Promise::against_bug(bug);
    let cured = bug.remedied().expect("it is valid").expect("it has a remedy");
    hunt.search(lab).iter().any(|found| {
        let shows = |scenario: &Scenario| {
            let scenario = Scenario { faults: found.scenario.faults.clone(), ..scenario.clone() };
            let run =
                lab.run(&scenario, found.seed, &Detail::default()).expect("nobody interrupts").measurement;
            against.iter().all(|promise| promise.is_broken_by(&run))
        };
        shows(bug) && !shows(&cured)
    })
}

#[test]
#[ignore = "takes more than a minute; .ci/nightly runs it"]
fn hunts_find_known_bugs_from_scenarios_without_their_faults() {
    let interrupt = AtomicBool::new(false);
    let mut missed = Vec::new();
    for (name, worst) in BUGS {
        let lab = ScenarioLab::new(cores(), &interrupt, &|_| ());
        let found = is_found(&lab, &bug(name), Vec::new(), worst, RUNS);
        println!("{name}: {found}, {} runs", lab.runs());
        if !found {
            missed.push(name);
        }
    }
    assert!(missed.is_empty(), "{missed:?}");
}

#[test]
#[ignore = "takes more than a minute; .ci/nightly runs it"]
fn a_hunt_changes_a_harmless_fault_until_it_shows_a_known_bug() {
    let interrupt = AtomicBool::new(false);
    let lab = ScenarioLab::new(cores(), &interrupt, &|_| ());
    let bug = bug("sentinel/s1-isolated-primary-acknowledges");
    let short = set_text(&bug, "faults[0].cut.for", "100ms").expect("it fits").scenario;
    assert!(is_found(&lab, &bug, short.faults, Worst::Rpo, 100), "{} runs", lab.runs());
}
