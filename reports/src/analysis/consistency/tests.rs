//! Plants each kind of anomaly in a run without expectations, and looks for it in the summaries.

use crate::Report;
use crate::analysis::summarise::gather::Gatherer;
use crate::formats::{html::Html, markdown::Markdown, screen::Screen};
use crate::result::{Campaign, RunLine, ScenarioResult};
use crate::text::Style;
use firedrill_checkers::expect::registry::{METRICS, Severity};
use firedrill_checkers::measure::{Linearizability, Measurement};
use serde_json::{Value, json};

/// Each anomaly is a change of a clean measurement, with words that every summary must then have.
fn planted() -> Vec<(Value, &'static str)> {
    let causes = json!({ "unreplicated": 4, "stale_primary": 1, "storage": 1, "other": 1 });
    let loss = json!({ "writes": 7, "visible_writes": 7, "probe_writes": 1, "bytes": 9, "time_ms": 5.0, "causes": causes });
    let address = json!({ "address": "10.0.0.9", "ms": 12_300.0 });
    let sessions = json!({ "reads": 9, "read_your_writes": 1, "monotonic_reads": 1, "causal": 2 });
    let violated = Linearizability::Violated { key: "k".to_owned(), why: String::new(), levels: None };
    let with = |kind: &str, breaks_promise: bool| {
        let anomaly = json!({
            "kind": kind, "count": 2, "on_replica": false, "breaks_promise": breaks_promise, "summary": "", "transactions": []
        });
        json!({ "transactions": { "lost": if kind == "lost_commit" { 2 } else { 0 }, "anomalies": [anomaly] } })
    };
    let replicas = json!({ "reads": 9, "stale": 3, "after_own_write": 2, "without_own_write": 1 });
    vec![
        (with("aborted_read", true), "forbidden: 2 aborted reads"),
        (with("lost_commit", false), "2 lost commits"),
        (with("lost_update", false), "2 lost updates"),
        (with("read_skew", false), "2 read skews"),
        (with("write_skew", false), "2 write skews"),
        (with("long_fork", false), "2 long forks"),
        (with("two_holders", false), "2 cases of two holders of a lock"),
        (with("stale_read", false), "2 stale reads"),
        (
            json!({ "transactions": { "replicas": replicas } }),
            "3 of 9 stale; clients missed their own write in 1 of 2",
        ),
        (
            json!({ "rpo": loss, "extra": { "rpo.before_faults": 5.0, "rpo.holes": 2.0, "rpo.before_host_crash": 7.0 } }),
            "8 writes",
        ),
        (json!({ "rpo": { "probe_writes": 1 } }), "1 write"),
        (json!({ "split_brain": { "grade": 2, "ms": 12_300.0 } }), "12.3 s"),
        (
            json!({ "split_brain": { "grade": 4, "ms": 12_300.0, "divergent_writes": 1, "lost_writes": 1, "ack_window_ms": 1.0 } }),
            "12.3 s",
        ),
        (json!({ "split_brain": { "grade": 2, "ms": 12_300.0, "shared_address": address } }), "address"),
        (json!({ "linearizable": violated }), "not linearizable"),
        (json!({ "reads": { "stale": 5, "staleness_max_ms": 30_400.0 } }), "5 stale reads, up to 30.4 s old"),
        (json!({ "reads": { "unwritten": 2 } }), "2 reads of values that were never written"),
        (json!({ "reads": { "probe_stale": 1 } }), "1 stale read"),
        (json!({ "reads": { "dirty": 1, "probe_dirty": 1 } }), "2 reads of data that was later lost"),
        (json!({ "sessions": sessions }), "2 reads that broke a session guarantee"),
        (json!({ "rpo": { "duplicates": 1, "probe_duplicates": 1 } }), "2 duplicated writes"),
        (
            json!({ "rpo": { "phantom_writes": 1, "probe_phantom_writes": 1 } }),
            "2 refused writes that took effect",
        ),
        (json!({ "rpo": { "unexpected": 1 } }), "1 value that no client sent"),
        (json!({ "converged": false, "disagreement": "b lacks a write" }), "nodes disagree at the end"),
        (json!({ "extra": { "digests": 2.0 } }), "nodes disagree at the end"),
        (json!({ "restore": { "holes": 3 } }), "3 holes in the restored data"),
        (json!({ "application": { "violations": 2 } }), "2 answers that broke an invariant"),
        (json!({ "backup": { "broken_total": 1 } }), "1 broken backup rule"),
    ]
}

fn measurement(changes: &Value) -> Measurement {
    let mut clean =
        Measurement { linearizable: Linearizability::Holds, probes_apart: true, ..Measurement::default() };
    clean.rpo.writes = Some(0);
    clean.rpo.probe_writes = Some(0);
    let mut whole = json!(clean);
    for (name, change) in changes.as_object().unwrap() {
        match (whole[name].as_object_mut(), change.as_object()) {
            (Some(fields), Some(more)) => fields.extend(more.clone()),
            _ => whole[name] = change.clone(),
        }
    }
    serde_json::from_value(whole).unwrap()
}

/// Returns the screen and both first pages of a campaign in which only the last scenario has the changes.
fn summaries(changes: &Value, scenarios: usize) -> [String; 3] {
    let mut campaign = Campaign::default();
    for number in 1..=scenarios {
        let measurement = if number == scenarios { measurement(changes) } else { measurement(&json!({})) };
        let mut gatherer = Gatherer::default();
        gatherer.add(&RunLine { scenario: format!("drill-{number}"), measurement, ..RunLine::default() });
        campaign.scenarios.push(ScenarioResult { summary: gatherer.summary(), ..ScenarioResult::default() });
    }
    let screen = Screen { style: Style::Plain, width: 1_000, next: None };
    [&screen as &dyn Report, &Markdown, &Html].map(|report| {
        let mut bytes = Vec::new();
        report.write(&campaign, &mut bytes).unwrap();
        String::from_utf8(bytes).unwrap().split("What was tested").next().unwrap().to_owned()
    })
}

#[test]
fn no_anomaly_occurs_without_a_word_in_the_summary() {
    for scenarios in [1, 8] {
        let clean = summaries(&json!({}), scenarios);
        for (changes, words) in planted() {
            for (text, clean) in summaries(&changes, scenarios).iter().zip(&clean) {
                assert!(text.contains(words) && !clean.contains(words), "{changes}: {words}\n{text}");
            }
        }
    }
}

#[test]
fn each_metric_of_safety_has_a_planted_anomaly() {
    // These count processes and not data. A crash makes a run inconclusive, and only an expectation has `nodes_down` measured.
    // Properties have a table of their own.
    let others = ["crashes", "nodes_down", "properties.failed"];
    let of_data = METRICS.iter().filter(|metric| !others.contains(&metric.name));
    for metric in of_data.filter(|it| matches!(it.gravity, Severity::Safety | Severity::SafetyIfForbidden)) {
        let value = |changes: &Value| (metric.read)(&measurement(changes)).map_or(0.0, |sample| sample.value);
        assert!(planted().iter().any(|(changes, _)| value(changes) != value(&json!({}))), "{}", metric.name);
    }
}
