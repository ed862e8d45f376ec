//! Tests that reported figures are accurate: they describe what the application saw, each appears once, and damage is
//! never presented as good news.

use crate::user::Folder;
use firedrill_reports::text::ms;
use serde_json::json;

#[test]
fn lost_writes_are_the_workloads_however_often_the_probes_write() {
    let folder = Folder::new("probes");
    let lost = |every: &str| {
        folder.scenario("cut", &json!({"probe": {"every": every}, "workload": {"append": {"rate": "2/s"}}}));
        let m = &folder.json("run cut.json --seeds 1 --format jsonl")["measurement"];
        assert!(m["rpo"]["writes"].as_u64() < m["load"]["operations"].as_u64(), "{m}");
        (m["rpo"]["writes"].as_u64(), m["rpo"]["probe_writes"].as_u64())
    };
    let (often, many) = lost("10ms");
    let (seldom, few) = lost("500ms");
    assert!(often > Some(0) && often == seldom && many > few, "{often:?} {seldom:?} {many:?} {few:?}");
}

#[test]
fn lost_probe_writes_alone_break_an_expectation_of_no_loss() {
    let folder = Folder::new("probes-only");
    folder.scenario(
        "reads",
        &json!({"workload": {"append": {"reads": "100%"}}, "expect": ["rpo.writes == 0"]}),
    );
    folder.says("run reads.json", 1, &["were lost", "only the probes had lost writes"]);
}

#[test]
fn every_format_states_the_same_window_of_lost_writes() {
    let folder = Folder::new("window");
    folder.scenario("cut", &json!({"seeds": "1"}));
    let m = &folder.json("run cut.json --out out --format jsonl")["measurement"];
    assert_eq!(m["rpo"]["span_ms"], m["clients"]["lost_later_ms"]);
    let window = ms(m["rpo"]["span_ms"].as_f64().expect("writes were lost"));
    let writes = &m["account"]["losses"][0]["writes"];
    let sentence = format!("rites acknowledged during {window} were lost ({writes} writes)");
    folder.says("run cut.json", 0, &[&sentence, "longest call"]);
    folder.says("run cut.json --full", 0, &[&sentence]);
    folder.run("replay cut.json --seed 1 --page out/run.html", 0);
    for file in ["summary.json", "report.html", "report.txt", "run.html"] {
        assert!(folder.read(&format!("out/{file}")).contains(&sentence), "{file}");
    }
    let seconds = m["rpo"]["span_ms"].as_f64().expect("writes were lost") / 1e3;
    assert!(folder.read("out/report.md").contains(&format!("{seconds:.1} s ({writes} writes)")));
}

#[test]
fn a_scenario_that_requires_a_loss_is_as_expected_and_not_green() {
    let folder = Folder::new("expected");
    folder.scenario("cut", &json!({"expect": ["rpo.writes_min >= 1"]}));
    let words = "s expected: this scenario shows a loss";
    let printed = folder.says("run cut.json --out out", 0, &[words, "AS EXPECTED"]);
    assert!(!printed.contains("PASS") && !printed.contains("passed"), "{printed}");
    folder.run("replay cut.json --seed 1 --page out/run.html", 0);
    for file in ["report.html", "report.md", "report.txt", "run.html"] {
        let text = folder.read(&format!("out/{file}"));
        assert!(
            text.contains(words) && !text.contains("verdict good") && !text.contains("badge good"),
            "{file}"
        );
    }
}

#[test]
fn a_result_says_whether_a_client_wrote_to_the_second_primary() {
    let folder = Folder::new("unused");
    folder.scenario(
        "crash",
        &json!({"faults": [{"crash": {"target": "primary", "at": "9s", "restart_after": "8s"}}]}),
    );
    folder.says("run crash.json", 0, &["no client wrote to the second primary"]);
    folder.scenario("cut", &json!({}));
    assert!(!folder.run("run cut.json", 0).contains("no client wrote"));
}

#[test]
fn a_slow_failover_that_took_place_is_not_missed() {
    let folder = Folder::new("missed");
    let frozen = json!({
        "system": {"sentinel": {"down-after-milliseconds": 30000}}, "duration": "110s", "seeds": "1..4",
        "faults": [{"pause": {"target": "primary", "at": "20s..30s", "for": "40s"}}],
        "expect": ["failovers == 1", "missed_failovers == 0"],
    });
    folder.scenario("frozen", &frozen);
    folder.run("run frozen.json", 0);
}
