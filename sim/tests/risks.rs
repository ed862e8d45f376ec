//! Tests that an accepted risk lets a command pass only within its terms, and that no report hides it.

use crate::user::Folder;
use serde_json::json;

/// Returns a folder with a scenario that loses the writes of several seconds, and with a risk that has these further fields.
fn accepting(name: &str, expect: &[&str], fields: &str) -> Folder {
    let folder = Folder::new(name);
    folder.scenario("cut", &json!({"name": "cut", "seeds": "1..2", "expect": expect}));
    folder.write("risks.yaml", &format!("cut: {{reason: RISK-12, {fields}}}"));
    folder
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn an_accepted_failure_passes_the_command_and_stands_in_every_report() {
    let folder = accepting("accepted", &["rpo.writes_max == 0"], "rpo: fault + 10m, until: 2999-01-01");
    folder.run("run cut.json", 1);
    folder.says(
        "run cut.json --accept risks.yaml --fail-fast --out out",
        0,
        &["RISK-12", "1 accepted", "2 runs"],
    );
    for report in ["report.md", "report.html", "report.txt", "junit.xml", "summary.json"] {
        assert!(folder.read(&format!("out/{report}")).contains("RISK-12"), "{report}");
    }
    let page = folder.read("out/report.md");
    assert!(page.contains("| Accepted") && !page.contains("| Met"), "{page}");
    assert!(!folder.read("out/junit.xml").contains("<failure"));
    folder.says("report out --format markdown", 0, &["RISK-12"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_worse_figure_another_kind_and_a_passed_date_fail_again() {
    for (also, fields, why) in [
        ("stuck == 0", "rpo: 1s", "does not apply, because the loss"),
        ("rto.max <= 1us", "kinds: [loss], rto: 2us", "exceeds the accepted 2us"),
        ("split_brain.lost_writes == 0", "rpo: fault + 10m", "another kind of failure (`split_brain`)"),
        ("stuck == 0", "rto: 10m", "`rpo.writes_max == 0` is another kind"),
        ("failovers == 0", "kinds: [loss]", "`failovers == 0` is another kind"),
        ("stuck == 0", "kinds: [loss], until: 2001-01-01", "only until 2001-01-01"),
    ] {
        accepting("refused", &["rpo.writes_max == 0", also], fields).says(
            "run cut.json --accept risks.yaml",
            1,
            &[why],
        );
    }
}

#[test]
fn a_file_of_risks_may_have_the_form_of_a_hint() {
    let folder = accepting("as-hint", &["rpo.writes_max == 0"], "");
    folder.write("risks.yaml", "x-firedrill: {accept: {cut: {reason: RISK-12, rpo: fault + 10m}}}");
    folder.says("run cut.json --accept risks.yaml", 0, &["1 accepted"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn an_outage_beyond_the_rto_fails_although_its_drill_has_two_faults() {
    let folder = Folder::new("beyond-rto");
    folder.write(
        "sentinel.conf",
        "sentinel monitor a 10.0.0.1 6379 2\nsentinel down-after-milliseconds a 5000\nsentinel failover-timeout a 6000\n",
    );
    folder.write(
        "redis.conf",
        "protected-mode no\nappendonly yes\nmin-replicas-to-write 1\nmin-replicas-max-lag 2\n",
    );
    let command =
        "run sentinel.conf redis.conf --rto 10s --drill old-primary-returns --runs 3 --rpo 1s --out out";
    folder.says(command, 3, &["the longest outage lasted", "and the limit is 10.0 s"]);
}

#[test]
fn a_result_without_evidence_is_not_accepted() {
    let folder = accepting("unproven", &[], "kinds: [loss]");
    folder.scenario(
        "cut",
        &json!({"name": "cut", "seeds": "1", "expect": ["rpo.writes_max == 0"], "not_simulated": ["a hook"]}),
    );
    folder.says("run cut.json --accept risks.yaml", 1, &["leave an objective untested"]);
}

#[test]
fn a_mistake_in_a_risk_is_refused_with_its_place() {
    for (fields, why) in [
        ("until: 2027-02-30", "write a date"),
        ("untill: 2027-02-01", "untill"),
        ("kinds: [lost]", "lost"),
        ("", "needs a bound: add `rto: 30s`"),
        ("rto: 1m, rpo: ", "`rpo` is empty: give it a value, as in `rpo: 5s`"),
        ("rto: ''", "`rto` is empty"),
        ("rto: fault", "write `fault + 10s`"),
        ("rto: 1m, kinds: []", "`kinds` is empty"),
        ("rto: 1m, cause: lag, drills: []", "`drills` is empty"),
    ] {
        accepting("mistaken", &[], fields).says(
            "run cut.json --accept risks.yaml",
            65,
            &["risks.yaml:1", why],
        );
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_risk_that_several_scenarios_share_is_stated_once() {
    let folder = accepting("shared-risk", &["rpo.writes_max == 0"], "");
    folder.scenario("other", &json!({"name": "other", "seeds": "1", "expect": ["rpo.writes_max == 0"]}));
    folder.write(
        "risks.yaml",
        "{cut: {reason: RISK-12, rpo: fault + 10m}, other: {reason: RISK-12, rpo: fault + 10m}}",
    );
    folder.run("run cut.json other.json --accept risks.yaml --out out", 0);
    let page = folder.read("out/report.md");
    assert!(page.contains("cut and other: they fail, which is accepted"), "{page}");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn the_replay_of_a_failure_mentions_its_accepted_risk() {
    let folder = Folder::new("replayed-risk");
    folder.write(
        "sentinel.conf",
        "sentinel monitor a 10.0.0.1 6379 2\nsentinel down-after-milliseconds a 1000\n",
    );
    let command = "run sentinel.conf --rpo 0s --drill process-killed --seeds 1 --out out";
    let replay = "replay out/capsules/process-killed-1.json";
    let words = "has an accepted risk";
    folder.run(command, 1);
    assert!(!folder.run(replay, 1).contains(words));
    folder.write("risks.yaml", "process-killed: {reason: RISK-12, kinds: [loss, split_brain, redundancy]}");
    folder.run(&format!("{command} --accept risks.yaml"), 0);
    folder.says(replay, 1, &[words]);
}

/// Returns a folder with two scenarios that lose writes by the same cause.
fn with_two_losses(name: &str) -> Folder {
    let folder = Folder::new(name);
    for name in ["one", "two"] {
        folder.scenario(name, &json!({"name": name, "seeds": "1", "expect": ["rpo.writes_max == 0"]}));
    }
    folder
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn each_failed_drill_gets_an_entry_that_holds_for_other_seeds_and_in_the_stored_results() {
    let folder = with_two_losses("remaining");
    folder.write("firedrill.yaml", "# Ours.\nrto: 30s\n");
    let said = folder.says("run one.json two.json --accept-remaining RISK-7 --out out", 0, &["2 accepted"]);
    assert!(said.contains("firedrill.yaml: added `two` (cause `not-replicated`, a loss"), "{said}");
    let written = folder.read("firedrill.yaml");
    assert!(
        written.starts_with("# Ours.\nrto: 30s\naccept:\n  one:\n    cause: not-replicated\n"),
        "{written}"
    );
    assert_eq!(written.matches("cause:").count(), 2, "{written}");
    assert!(!folder.read("out/junit.xml").contains("<failure"));
    folder.says("report out --format markdown", 0, &["RISK-7"]);

    folder.says("run one.json --seeds 2..4 --accept firedrill.yaml --fail-fast", 0, &["3 runs"]);
    folder.run("run one.json --accept-remaining again", 0);
    assert_eq!(folder.read("firedrill.yaml"), written);

    folder.scenario("three", &json!({"seeds": "1", "expect": ["rpo.writes_max == 0"]}));
    folder.says("run three.json --accept firedrill.yaml", 1, &["does not name this drill"]);
    let expired = written.replacen("    cause:", "    until: 2001-01-01\n    cause:", 1);
    folder.write("firedrill.yaml", &expired);
    folder.says("run one.json --accept-remaining again", 1, &["`one` was accepted only until 2001-01-01"]);
    assert_eq!(folder.read("firedrill.yaml"), expired);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn an_accepted_cause_covers_no_other_cause_figure_kind_or_drill() {
    let folder = with_two_losses("other-cause");
    folder.scenario(
        "both",
        &json!({"name": "both", "seeds": "1", "expect": ["rpo.writes_max == 0", "failovers == 0"]}),
    );
    for (scenario, fields, why) in [
        ("both", "cause: not-replicated, kinds: [loss, failover]", "`failover` is another cause"),
        ("both", "cause: failover, kinds: [loss, failover]", "is another cause"),
        ("one", "cause: not-replicated, rpo: 1s", "does not apply, because the loss"),
        ("one", "cause: not-replicated, rto: 10m", "another kind"),
        ("one", "cause: not-replicated, kinds: [loss], drills: [two]", "does not name this drill"),
        ("one", "cause: not-stored, kinds: [loss]", "FAIL"),
        // Users may have stored these names, which no run gives.
        ("one", "cause: no-good-replica, rto: 1m", "FAIL"),
        ("one", "cause: forced-new-cluster, kinds: [loss]", "FAIL"),
    ] {
        folder.write("risks.yaml", &format!("{scenario}: {{reason: R, {fields}}}"));
        let said = folder.run(&format!("run {scenario}.json --accept risks.yaml"), 1);
        assert!(said.split_whitespace().collect::<Vec<_>>().join(" ").contains(why), "{fields}: {said}");
    }
}

#[test]
fn a_result_without_evidence_gets_no_entry() {
    let folder = Folder::new("remaining-unproven");
    folder.scenario(
        "cut",
        &json!({"seeds": "1", "expect": ["rpo.writes_max == 0"], "not_simulated": ["a hook"]}),
    );
    folder.write("firedrill.yaml", "# Ours.");
    folder.says("run cut.json --accept-remaining RISK-7", 1, &["is never accepted"]);
    assert_eq!(folder.read("firedrill.yaml"), "# Ours.");
}

#[test]
fn the_wide_risks_of_an_earlier_release_hold_for_its_results_but_not_for_new_runs() {
    let folder = Folder::new("earlier-risks");
    let wide =
        json!({"accepted_causes": {"not-replicated": {"cause": "not-replicated", "reason": "RISK-7"}}});
    folder.scenario("cut", &json!({"seeds": "1", "expect": ["rpo.writes_max == 0"], "reservations": wide}));
    folder.says("run cut.json --out out", 1, &["an accepted risk needs a bound"]);
    folder.run("report out", 1);
    let plan = folder.read("out/campaign.json");
    folder.write("out/campaign.json", &plan.replace("\"campaign\": 2", "\"campaign\": 1"));
    folder.says("report out", 0, &["RISK-7"]);
}
