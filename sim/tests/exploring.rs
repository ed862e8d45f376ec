//! Tests `sweep` and `compare` as scripts use them.

use crate::program::{ends, program, text};
use std::path::{Path, PathBuf};

/// A primary that stalls for 2.5 s, in a run as short as it can be.
fn stall(folder: &str) -> PathBuf {
    let shipped = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/sentinel/primary-frozen.json");
    let mut scenario: serde_json::Value =
        serde_json::from_slice(&std::fs::read(shipped).expect("it is shipped")).expect("it is JSON");
    scenario["faults"][0]["pause"]["at"] = "5s".into();
    scenario["faults"][0]["pause"]["for"] = "2500ms".into();
    scenario["duration"] = "14s".into();
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(folder);
    std::fs::create_dir_all(&folder).expect("the folder for temporary files takes one");
    let path = folder.join("stall.json");
    std::fs::write(&path, scenario.to_string()).expect("there is room");
    path
}

/// What a command prints, which must be one JSON document, with its exit code.
fn json(arguments: &[&str]) -> (serde_json::Value, Option<i32>) {
    let output = program(arguments).args(["--format", "json"]).output().expect("the program is built");
    let told = String::from_utf8_lossy(&output.stderr);
    (serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{told}")), output.status.code())
}

#[test]
fn a_worse_setting_is_named_with_the_moment_at_which_runs_part() {
    let scenario = stall("worse-setting");
    let a = "down_after=1s pause.for=4s";
    let b = "down_after=3s pause.for=4s";
    let (result, code) = json(&["compare", text(&scenario), "--a", a, "--b", b, "--runs", "12"]);
    assert_eq!((result["verdict"].as_str(), code), (Some("worse"), Some(7)), "{result}");
    let metrics = result["metrics"].as_array().expect("a list");
    let recovery = metrics.iter().find(|metric| metric["name"] == "rto").expect("it is measured");
    assert!(recovery["worse"].as_u64() >= Some(8) && recovery["better"] == 0, "{recovery}");
    assert!(recovery["a"].as_f64().is_some_and(|ms| (2_000.0..3_000.0).contains(&ms)), "{recovery}");
    let parts = &result["parts_at"];
    assert!(parts["ms"].as_f64().is_some_and(|ms| (5_900.0..6_900.0).contains(&ms)), "{parts}");
    assert!(parts["a"].is_string() && parts["b"].is_null(), "A suspects the primary first: {parts}");
}

#[test]
fn stored_campaigns_and_builds_are_compared_like_scenarios() {
    let scenario = stall("stored");
    let stored = scenario.with_file_name("campaign");
    let _ = std::fs::remove_dir_all(&stored);
    ends(&["run", text(&scenario), "--runs", "2", "--out", text(&stored)], 3, &[]);
    let (same, _) = json(&["compare", text(&stored), text(&stored)]);
    assert!(same["parts_at"].is_null(), "{same}");
    let build = env!("CARGO_BIN_EXE_firedrill");
    let (builds, code) = json(&["compare", text(&stored), build, text(&scenario), "--runs", "2"]);
    assert_eq!(code, Some(0));
    let metrics = builds["metrics"].as_array().expect("a list");
    assert!(metrics.iter().any(|one| one["name"] == "rto"), "{builds}");
    assert!(metrics.iter().all(|one| one["equal"] == 2), "{builds}");
}

#[test]
fn what_cannot_be_compared_or_varied_is_refused_with_help() {
    let crash = "sentinel/primary-crash";
    ends(&["compare", crash], 2, &["--a NAME=VALUE"]);
    ends(&["compare", crash, "--b", "down_after"], 2, &["`down_after` is not NAME=VALUE"]);
    ends(&["sweep", crash, "--vary", "down_afer=1s"], 2, &["did you mean `down"]);
    ends(&["sweep", crash, "--vary", "p99=1s"], 2, &["`sync.p99`"]);
    let cut = "sentinel/primary-cut-off-with-a-client";
    ends(&["sweep", cut, "--vary", "cut.for=30s"], 2, &["all faults heal at 53.3 s", "`duration` of 90s"]);
    ends(&["compare", cut, "--b", "cut.for=30s"], 2, &["all faults heal at 53.3 s"]);
    for command in [&["compare", crash, "--b", "down_after=1s"][..], &["hunt", crash]] {
        ends(&[command, &["--seeds", "random:0"]].concat(), 2, &["--seeds names no seed"]);
    }
}

#[test]
fn a_folder_that_cannot_be_written_is_refused_before_the_search() {
    let scenario = stall("unwritable");
    let file = text(&scenario);
    let folder = format!("{file}/inside-a-file");
    for command in [
        &["hunt", file][..],
        &["shrink", file],
        &["why", file],
        &["sweep", file, "--vary", "down_after=1s"],
        &["compare", file, "--b", "down_after=1s"],
    ] {
        // It would take hours.
        ends(&[command, &["--seeds", "1..1000000", "--out", &folder]].concat(), 74, &["cannot write"]);
    }
}

#[test]
fn settings_are_measured_against_the_target_and_what_was_not_tried_is_named() {
    let scenario = stall("target");
    let sweep = |target: &str| {
        let vary = ["--vary", "down_after=3s,5s", "--runs", "2", "--target", target];
        json(&[&["sweep", text(&scenario)], &vary[..]].concat()).0
    };
    let met = sweep("failovers == 0");
    assert_eq!((&met["target"]["met"], &met["points"][0]["meets_target"]), (&true.into(), &true.into()));
    let longer = met["untested"][0]["command"].as_str().expect("a command");
    assert!(longer.contains("--vary pause.for=2500ms,3750ms,5s"), "{longer}");
    let missed = sweep("rto.max <= 1s");
    assert_eq!((&missed["target"]["met"], &missed["best"]), (&false.into(), &serde_json::Value::Null));
    let misses = missed["target"]["closest"]["misses"][0].as_str().expect("a text");
    assert!(misses.starts_with("`rto.max <= 1s` is 2."), "{misses}");
}

#[test]
fn random_seeds_are_the_same_on_both_sides() {
    let scenario = stall("random");
    let (same, code) = json(&["compare", text(&scenario), text(&scenario), "--seeds", "random:3"]);
    assert_eq!(code, Some(0), "{same}");
    let metrics = same["metrics"].as_array().expect("a list");
    assert!(!metrics.is_empty() && metrics.iter().all(|one| one["equal"] == 3), "{same}");
}
