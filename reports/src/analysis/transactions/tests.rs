//! Builds measurements with anomalies, and reads what the reports say about them.

use super::*;
use crate::Report;
use crate::analysis::summarise::summarise;
use crate::formats::{html::Html, json::Json, markdown::Markdown, screen::Screen};
use crate::result::cause::{Cause, CauseTally, Clue, Symptom};
use crate::result::cover::AdvisedChange;
use crate::result::transactions::Prevention;
use crate::result::{Campaign, RunLine, ScenarioResult, Seed};
use crate::text::Style;
use firedrill_checkers::expect::parse;
use firedrill_checkers::measure::{Linearizability, Measurement};
use insta::assert_snapshot;
use serde_json::{Value, json};

fn participant(process: u32, next: Option<&str>) -> Value {
    let append = format!(
        "INSERT INTO firedrill_lists (name, list) VALUES ('t3', '{process}') ON CONFLICT (name) DO UPDATE SET list = firedrill_lists.list || ' {process}'"
    );
    json!({
        "process": process, "server": "db-1:5432", "invoked_ms": 2_000.5, "completed_ms": 2_004.25, "next": next,
        "part": format!("read t3 as [.. 12] and appended {process}"),
        "statements": [
            {"text": "BEGIN"},
            {"text": "SELECT list FROM firedrill_lists WHERE name = 't3'", "result": "[.. 12]", "matters": true},
            {"text": append, "matters": true},
            {"text": "COMMIT"},
        ],
    })
}

fn anomaly(kind: &str, is_forbidden: bool, arrows: &[Option<&str>]) -> Value {
    let transactions =
        Vec::from_iter(arrows.iter().zip(17..).map(|(next, process)| participant(process, *next)));
    json!({
        "kind": kind, "count": 3, "on_replica": false, "breaks_promise": is_forbidden,
        "summary": format!("{} transactions used t3", arrows.len()), "transactions": transactions,
    })
}

const PAIR: [Option<&str>; 2] = [Some("write_write"), Some("read_write")];
const TRIPLE: [Option<&str>; 3] = [Some("write_read"), Some("session"), Some("read_write")];

fn run(promise: &Value, anomalies: &[Value]) -> Measurement {
    let transactions = json!({
        "committed": 400, "aborted": 7, "concurrent": 90, "held": "read_committed", "promise": promise,
        "settings": {"isolation": "read committed", "synchronous_commit": "on"}, "anomalies": anomalies,
        "replicas": {"reads": 80, "stale": 9, "staleness_ms_max": 31.0, "after_own_write": 20, "without_own_write": 2},
    });
    let mut run =
        Measurement { linearizable: Linearizability::Holds, concurrent: Some(40), ..Default::default() };
    run.rpo.writes = Some(0);
    run.transactions = serde_json::from_value(transactions).unwrap();
    run
}

/// Judges a drill as the engine does. Each run also has a clue about the workload.
fn drill(name: &str, runs: Vec<Measurement>) -> ScenarioResult {
    let expectations = ["transactions.broken == 0", "linearizable"].map(|text| parse(text).unwrap());
    let judged = expectations.clone().map(|it| (it.clone(), it.judge(&runs)));
    let of_workload =
        Clue { kind: "not-replicated".to_owned(), explains: vec![Symptom::Inconsistency], ..Clue::default() };
    let line = |(measurement, seed): (Measurement, u64)| RunLine {
        scenario: name.to_owned(),
        seed: Seed(seed),
        failures: expectations
            .iter()
            .filter(|it| it.broken_by(&measurement).is_some())
            .map(|it| it.text.clone())
            .collect(),
        clues: [of_run(&measurement), vec![of_workload.clone()]].concat(),
        measurement,
        ..RunLine::default()
    };
    let lines = Vec::from_iter(runs.into_iter().zip(1..).map(line));
    let mut summary = summarise(&lines);
    summary.take_expectations(&judged);
    let mut tally = CauseTally::default();
    lines.iter().for_each(|line| tally.add(line, expectations.iter()));
    if let Some(failed) = lines.iter().find(|line| line.failed()) {
        let cause = Cause::of(failed.seed, &failed.clues, &[Symptom::Inconsistency]);
        summary.cause = Some(Cause { named: tally.finish(&summary), ..cause });
    }
    for example in summary.transactions.iter_mut().flat_map(|it| &mut it.anomalies) {
        example.replay = format!("firedrill replay {name}.json --seed {}", example.seed);
    }
    ScenarioResult { summary, lines, stored: Vec::new() }
}

fn deployment(scenarios: Vec<ScenarioResult>) -> Campaign {
    let mut campaign = Campaign { scenarios, ..Campaign::default() };
    campaign.cover.are_drills = true;
    campaign
}

/// Returns two drills that show anomalies of read committed. The smallest lost update is in the last run.
fn with_anomalies(are_forbidden: bool) -> Campaign {
    let promise = match are_forbidden {
        true => json!({"model": "serializable", "source": null}),
        false => json!({"model": "read_committed", "source": "the server's manual"}),
    };
    let skews = [anomaly("read_skew", are_forbidden, &TRIPLE), anomaly("write_skew", are_forbidden, &PAIR)];
    let mut stale = anomaly("stale_read", false, &[Some("real_time"), None]);
    stale["on_replica"] = true.into();
    let lost_update = |arrows| run(&promise, &[anomaly("lost_update", are_forbidden, arrows), stale.clone()]);
    let mut campaign = deployment(vec![
        drill("short-cut", vec![run(&promise, &skews)]),
        drill("contention", vec![lost_update(&TRIPLE[..]), lost_update(&PAIR[..])]),
    ]);
    let sum = of_campaign(&campaign).remove(0);
    let first = allowed(&sum).remove(0);
    let mut change = AdvisedChange::new("Set `level=2`, so that all is well.", "It is slower.", Vec::new());
    change.fits = sum.scenarios;
    campaign.cover.preventions = vec![Prevention::new(&first.clue.kind, change, first.demand)];
    campaign
}

fn text(report: &dyn Report, campaign: &Campaign) -> String {
    let mut out = Vec::new();
    report.write(campaign, &mut out).unwrap();
    String::from_utf8(out).unwrap()
}

fn screen(campaign: &Campaign) -> String {
    let options = crate::screen::Options { is_verbose: true, ..Default::default() };
    let mut out = Vec::new();
    Screen { style: Style::Plain, width: 100, next: None }
        .write_up_to_verdict(campaign, &options, &mut out)
        .unwrap();
    String::from_utf8(out).unwrap()
}

#[test]
fn allowed_anomalies_are_stated_once_and_fail_nothing() {
    let mut campaign = with_anomalies(false);
    assert!(campaign.scenarios.iter().all(|it| it.summary.anomaly_in_a_cell() == "-"));
    assert_snapshot!("allowed", screen(&campaign));
    let markdown = text(&Markdown, &campaign);
    assert_snapshot!("allowed_in_markdown", markdown[markdown.find("### Transactions").unwrap()..]);
    let summary: Value = serde_json::from_str(&text(&Json, &campaign)).unwrap();
    let example = &summary["transactions"][0]["anomalies"][0];
    assert_eq!((&example["seed"], &example["anomaly"]["count"]), (&json!("2"), &json!(6)));
    campaign.cover.are_drills = false;
    assert_eq!(screen(&campaign).matches("6 lost updates").count(), 1);
}

#[test]
fn a_broken_demand_is_one_finding_with_the_smallest_example() {
    let campaign = with_anomalies(true);
    assert!(campaign.scenarios.iter().all(|it| it.summary.anomaly_in_a_cell() == "yes"));
    assert_snapshot!("forbidden", screen(&campaign));
    assert_snapshot!("replayed", examples_of_run(&campaign.scenarios[1].lines[1].measurement));
}

#[test]
fn independent_anomalies_and_a_violation_of_the_workload_are_causes_of_their_own() {
    let kinds = ["two_holders", "lost_update", "write_skew", "stale_read"];
    let mut run =
        run(&json!({"model": "strict_serializable"}), &kinds.map(|kind| anomaly(kind, true, &PAIR)));
    run.linearizable = Linearizability::Violated { key: "k".to_owned(), why: String::new(), levels: None };
    let summary = drill("a", vec![run]).summary;
    assert!(summary.can_be_accepted_by_cause());
    let causes = summary.cause.unwrap().named;
    assert_eq!(
        Vec::from_iter(causes.iter().map(|it| &it.name)),
        ["two-holders", "snapshot-anomaly", "stale-read", "not-replicated"]
    );
    assert!(causes.iter().all(|it| !it.is_vague && it.harms[0].kind == Some(Symptom::Inconsistency)));
}

#[test]
fn too_few_concurrent_operations_are_never_called_linearizable() {
    let with = |counts: &[Option<u64>]| {
        let run = |concurrent| Measurement {
            linearizable: Linearizability::Holds,
            concurrent,
            ..Default::default()
        };
        deployment(vec![drill("a", counts.iter().copied().map(run).collect())])
    };
    let words = |counts: &[Option<u64>]| with(counts).scenarios[0].summary.consistency();
    assert_eq!(words(&[Some(4), Some(5)]), "not tested (9 concurrent operations)");
    assert_eq!(words(&[Some(5), Some(5)]), "linearizable (10 concurrent operations)");
    assert_eq!(words(&[None]), "linearizable");
    let few = with(&[Some(0)]);
    assert!(screen(&few).contains("consistency  unproven    linearizable  not tested"), "{}", screen(&few));
    for page in [text(&Html, &few), text(&Markdown, &few)] {
        assert!(page.contains("Consistency was not tested") && !page.contains("was linearizable"));
    }
}

#[test]
fn transactions_that_could_not_run_give_their_reason() {
    let transactions =
        serde_json::from_value(json!({"why_untested": "the login may create no table"})).unwrap();
    let campaign = deployment(vec![drill("a", vec![Measurement { transactions, ..Default::default() }])]);
    for page in [screen(&campaign), text(&Html, &campaign), text(&Markdown, &campaign)] {
        assert!(page.contains("not tested: the login may create no table"), "{page}");
    }
}

#[test]
fn a_picture_has_a_box_for_each_transaction_and_closes_only_a_cycle() {
    let draw = |arrows: &[Option<&str>]| {
        let mut example = anomaly("read_skew", false, arrows);
        example["transactions"][0]["server"] = "</text><script>".into();
        crate::formats::svg::anomaly::draw("a", &serde_json::from_value(example).unwrap(), 92)
    };
    let cycle = draw(&TRIPLE);
    assert_eq!([cycle.matches("<rect").count(), cycle.matches("class=\"curve\"").count()], [3, 3]);
    assert!(cycle.contains("rw: T3 did not see the append of T1") && !cycle.contains("<script"));
    assert_eq!(draw(&[Some("real_time"), None, Some("session")]).matches("class=\"curve\"").count(), 1);
}

#[test]
fn an_anomaly_in_one_store_leaves_the_promise_of_another_met() {
    use crate::analysis::account::Account;
    use crate::analysis::cover::figures::{State, key_figures};
    let of_store = |name: &str, is_forbidden| {
        let mut result = with_anomalies(is_forbidden).scenarios.remove(0);
        result.summary.name = name.to_owned();
        result.summary.tags.push(format!("{}{name}", firedrill_checkers::symptoms::tags::STORE));
        result.summary.transactions.as_mut().unwrap().scenarios = vec![name.to_owned()];
        result
    };
    let campaign = deployment(vec![of_store("orders", true), of_store("carts", false)]);
    let mut figures = key_figures(&campaign, &Account::of(&campaign));
    figures.retain(|it| it.label == "transactions");
    assert_eq!(Vec::from_iter(figures.iter().map(|it| it.state == State::Missed)), [true, false]);
    assert!(figures[1].worst.text().contains("the store carts"), "{}", figures[1].worst.text());
}
