//! Tests that no command passes without evidence or fails without cause.

use crate::user::Folder;
use serde_json::{Value, json};

fn cut(at: &Value, length: &str) -> Value {
    json!({"cut": {"target": "primary", "at": at, "for": length}})
}

#[test]
fn every_command_names_a_fault_that_heal_at_cuts_short_and_none_passes() {
    let folder = Folder::new("short");
    folder.scenario("cut", &json!({"faults": [cut(&json!("24s"), "10s")], "heal_at": "25s"}));
    let words = ["`faults[0].cut` is cut short: it lasts 1.00 s of 10.0 s"];
    for (line, code) in [
        ("validate cut.json", 0),
        ("run cut.json --out out", 6),
        ("report out", 6),
        ("replay cut.json --seed 1", 6),
        ("sweep cut.json --vary down_after=1s,2s --runs 2", 6),
        ("compare cut.json --b cut.for=1s --runs 2", 6),
        ("availability cut.json", 6),
        ("hunt cut.json --runs 1", 6),
        ("shrink cut.json", 2),
        ("why cut.json", 2),
    ] {
        folder.says(line, code, &words);
    }
}

#[test]
fn a_fault_can_be_cut_short_in_several_ways() {
    let folder = Folder::new("short-ways");
    let crash = json!({"crash": {"target": "primary", "at": "9s", "restart_after": "60s"}});
    let flaps = json!({"pause": {"target": "replica", "at": "9s", "for": "1s", "every": "10s", "times": 5}});
    for (faults, words) in [
        (json!([crash]), "it lasts 31.0 s of 60.0 s, because the run ends at 40.0 s"),
        (json!([flaps]), "it begins 2 of 5 times"),
        (
            json!([cut(&json!("9s"), "5s"), cut(&json!({"on": "healed"}), "30s")]),
            "`faults[1].cut` is cut short",
        ),
    ] {
        folder.scenario("short", &json!({"faults": faults, "expect": ["failovers <= 2"], "seeds": "1"}));
        folder.says("run short.json", 6, &[words]);
    }
    // A process that is to start again stays down beyond `heal_at`.
    let late = json!({"crash": {"target": "primary", "at": "9s", "restart_after": "20s"}});
    folder.scenario("whole", &json!({"faults": [late], "seeds": "1"}));
    assert!(!folder.run("run whole.json", 0).contains("cut short"));
}

#[test]
fn a_scenario_can_allow_a_shortened_fault_which_is_still_named() {
    let folder = Folder::new("short-allowed");
    folder.scenario(
        "cut",
        &json!({"faults": [cut(&json!("24s"), "10s")], "expect": ["faults.shortened <= 1"]}),
    );
    folder.says("run cut.json", 0, &["is cut short", "the scenario allows that"]);
    folder.says(
        "sweep cut.json --vary down_after=1s,2s --target rto__<=__30s --runs 2",
        0,
        &["is cut short"],
    );
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn year_sweep_and_compare_end_as_run_does() {
    let folder = Folder::new("codes");
    folder.scenario(
        "inert",
        &json!({"faults": [{"disk": {"target": "sentinel-1", "at": "9s", "harm": "stuck"}}]}),
    );
    folder.scenario("calm", &json!({"faults": []}));
    for (name, why) in [("inert", "a fault had no effect"), ("calm", "has no fault")] {
        for command in ["run", "availability", "sweep --vary down_after=1s,2s", "compare --b down_after=2s"] {
            folder.says(&format!("{command} {name}.json --runs 2"), 6, &[why]);
        }
    }
    folder.scenario("cut", &json!({}));
    for vary in ["down_after=1s,2s", "cut.for=7s,8s"] {
        let sweep = |target: &str| format!("sweep cut.json --vary {vary} --runs 2 --target {target}");
        folder.says(&sweep("rto.max__<=__1ms"), 3, &["none of these values meets the target"]);
        folder.run(&sweep("rpo.writes__==__0"), 1);
        folder.run(&sweep("rto.max__<=__1min"), 0);
    }
    folder.scenario("strict", &json!({"expect": ["rto.max <= 1ms"]}));
    folder.says("compare strict.json --b down_after=1100ms --runs 2", 3, &["Neither A nor B meets"]);
}

#[test]
fn a_command_that_matches_nothing_has_no_effect() {
    let folder = Folder::new("commands");
    for (target, words, code) in [
        ("sentinel-1", "sentinel reset nogroup", 6),
        ("sentinel-1", "sentinel reset my*", 0),
        ("data-2", "client kill type replica", 6),
        ("data-1", "client kill type replica", 0),
        ("data-2", "client kill type master", 0),
    ] {
        let command = json!({"command": {"target": target, "at": "9s", "words": words}});
        folder.scenario("order", &json!({"faults": [command], "expect": ["rpo.writes == 0"], "seeds": "1"}));
        folder.says("run order.json", code, if code == 6 { &["it matched nothing"] } else { &[] });
    }
}

#[test]
fn known_runs_each_capsule_or_names_it() {
    let folder = Folder::new("known");
    folder.scenario("cut", &json!({"seeds": "1"}));
    folder.run("replay cut.json --seed 77 --capsule kept", 0);
    let capsule = folder.read("kept");
    for (file, known) in [("a/x.capsule", "a"), ("b/below/x.json", "b"), ("c/X.JSON", "c"), ("d/x", "d/x")] {
        folder.write(file, &capsule);
        assert_eq!(
            folder.json(&format!("run cut.json --known {known} --format json"))["scenarios"][0]["runs"],
            2
        );
    }
    folder.scenario("renamed", &json!({"seeds": "1"}));
    folder.write("a/x.min.json", &folder.read("cut.json"));
    folder.says("run renamed.json --known a", 0, &["a/x.capsule is skipped", "a/x.min.json is skipped"]);
    folder.scenario("cut", &json!({"seeds": "1", "faults": [cut(&json!("9s"), "5s")]}));
    folder.says("run cut.json --known a", 0, &["a/x.capsule is not run as recorded"]);
    folder.write("a/torn.capsule", &capsule[..100]);
    folder.says("run cut.json --known a", 65, &["torn.capsule"]);
    folder.run("run cut.json --known missing.capsule", 66);
}

/// Writes `frozen.json`, whose primary recovers by a failover or when its pause ends, whichever is first.
fn frozen(folder: &Folder, down_after_ms: u64, length: &str) {
    let pause = json!({"pause": {"target": "primary", "at": "9s", "for": length}});
    let system = json!({"sentinel": {"down-after-milliseconds": down_after_ms}});
    folder.scenario("frozen", &json!({"system": system, "faults": [pause], "seeds": "1..3"}));
}

#[test]
fn an_undecided_comparison_is_inconclusive_in_every_command_and_format() {
    let folder = Folder::new("undecided");
    frozen(&folder, 1_000, "12s");
    folder.run("run frozen.json --seeds 1 --save-baseline base", 0);
    frozen(&folder, 8_000, "12s");
    // No number of runs can rule out chance against a single one.
    let run = "run frozen.json --seeds 1 --baseline base";
    let step = "To decide, store the baseline with --runs 20";
    let last = "INCONCLUSIVE 1 scenario passed, but maybe worse than the baseline exit 6";
    folder.says(&format!("{run} --out out"), 6, &["gets more seeds", "UNSURE recovery", step, last]);
    folder.says("report out", 6, &[step, last]);
    for file in ["report.md", "report.html", "junit.xml", "annotations.txt", "summary.json"] {
        assert!(folder.read(&format!("out/{file}")).contains(step), "{file}");
    }
    let summary = folder.json("report out --format json");
    assert_eq!((&summary["exit"], &summary["comparison"]["verdict"]), (&json!(6), &json!("undecided")));
    folder.says("compare base out", 6, &["run more seeds"]);
    folder.run("run frozen.json --seeds 1 --partition slice:1/1 --out part", 0);
    folder.says("merge part --baseline base --out merged", 6, &[step, last]);
    folder.run(&format!("{run} --gate failovers.unwanted"), 0);
    folder.run("compare base out --gate failovers.unwanted", 0);
}

#[test]
fn the_report_of_a_regression_is_a_regression() {
    let folder = Folder::new("regressed");
    frozen(&folder, 1_000, "12s");
    folder.run("run frozen.json --save-baseline base", 0);
    frozen(&folder, 8_000, "12s");
    folder.run("run frozen.json --seeds 4..6 --baseline base --out out", 7);
    folder.says("report out", 7, &["REGRESSED recovery", "but worse than the baseline"]);
}

#[test]
fn an_unchanged_scenario_passes_with_other_seeds_than_its_baseline() {
    let folder = Folder::new("other-seeds");
    frozen(&folder, 3_000, "100ms..12s");
    folder.run("run frozen.json --save-baseline base", 0);
    assert!(!folder.run("run frozen.json --baseline base", 0).contains("so it gets"));
    folder.says("run frozen.json --seeds 4..6 --baseline base", 0, &["so it gets those too", "within noise"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn the_recommended_fix_is_a_trade_off_and_the_old_gate_can_be_restored() {
    let folder = Folder::new("gate");
    folder.scenario("cut", &json!({"seeds": "1..10"}));
    folder.run("run cut.json --save-baseline before.jsonl", 0);
    let data = json!({"min-replicas-to-write": 1, "min-replicas-max-lag": "2s"});
    folder.scenario("cut", &json!({"seeds": "1..10", "system": {"sentinel": {"data": data}}}));
    let run = "run cut.json --baseline before.jsonl";
    folder.says(
        &format!("{run} --out after"),
        0,
        &["a trade-off", "IMPROVED lost writes", "COST failed requests"],
    );
    folder.run(&format!("{run} --gate all"), 7);
    folder.says("compare before.jsonl after", 0, &["B is a trade-off", "at the cost of"]);
    folder.run("compare before.jsonl after --gate load.failed", 7);
    folder.run("compare after before.jsonl", 7);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_faster_recovery_that_breaks_a_lower_bound_is_not_worse() {
    let folder = Folder::new("lower-bound");
    let compare = "compare memgraph/main-killed --b version=3.13 --runs 8";
    folder.says(compare, 0, &["IMPROVED recovery", "is not an upper limit"]);
    folder.run(&format!("{compare} --gate all"), 7);
}
