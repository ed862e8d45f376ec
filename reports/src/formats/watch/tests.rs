//! Tests the page as text. The system test `interop/browser` operates it.

use super::table::{Focus, Row, Table, Tone};
use super::*;
use crate::result::ExpectationResult;
use crate::sample;
use firedrill_checkers::measure::{Application, Span};
use firedrill_checkers::record::{
    Action, Fact, MessageRecord, NodeIndex, Operation, Outcome, Purpose, Returned, SimTime,
};
use serde_json::Value;

fn unmet(expectation: &str) -> Objection {
    Objection::Unmet(expectation.parse().unwrap(), None)
}

fn objecting(objections: &[Objection]) -> Judged<'_> {
    Judged { objections, ..Judged::default() }
}

fn run() -> StoredRun {
    sample::campaign().scenarios.remove(0).stored.remove(0)
}

fn between<'a>(page: &'a str, start: &str, end: &str) -> &'a str {
    page.split_once(start).and_then(|(_, rest)| rest.split_once(end)).expect("the page has this part").0
}

fn data_of(page: &str) -> Value {
    serde_json::from_str(between(page, "id=\"run\">", "</script>")).unwrap()
}

fn decisive(data: &Value) -> &Value {
    &data["findings"][data["decisive"].as_u64().expect("a finding is decisive") as usize]
}

fn note(run: &mut StoredRun, at: u64, text: String) {
    let mut seen = run.records.observations[0].clone();
    seen.instant.at = SimTime(at);
    seen.fact = Fact::Note(text);
    run.records.observations.push(seen);
}

#[test]
fn names_and_texts_cannot_end_the_script_or_add_markup() {
    let mut run = run();
    run.records.topology.nodes[0].name = "</script><img src=x>".to_owned();
    run.records.history.keys[0].name = "<!--<script>".to_owned();
    note(&mut run, 30_000_000, "</SCRIPT>\u{1b}[2J\n##[error]".to_owned());
    let page =
        page("<b>title", "a < b", &run, objecting(&[Objection::Inconclusive("x < \"y\" <img>".to_owned())]));
    for part in ["<img", "<b>title", "<!--", "</SCRIPT", "\u{1b}", "##["] {
        assert!(!page.contains(part), "{part:?} is in the page");
    }
    assert_eq!(page.matches("</script>").count(), 2);
    assert_eq!(data_of(&page)["names"][0], "</script><img src=x>");
}

#[test]
fn the_page_loads_nothing_and_parses_no_markup() {
    let page = page("title", "about", &run(), Judged::default()).to_lowercase();
    for part in ["http://", "https://", " src=", "@import", "<link", "fetch(", "innerhtml"] {
        assert!(!page.contains(part), "{part} is in the page");
    }
}

#[test]
fn the_headline_leads_with_an_application_that_did_not_recover() {
    let mut run = run();
    let application = Application {
        service: "web".to_owned(),
        recovery: Some(Span { ms: 200_000.0, censored: true }),
        ..Application::default()
    };
    run.measurement.application = Some(application);
    let broken = ["rto.max < 1s", "application.recovers"].map(unmet);
    let page = page("title", "about", &run, objecting(&broken));
    let headline = between(&page, "class=\"verdict bad\">", "</p>");
    assert!(headline.starts_with("The application web did not recover"), "{headline}");
}

#[test]
fn a_run_has_not_passed_if_an_expectation_could_not_be_judged() {
    let mut summary = ScenarioSummary::default();
    assert!(Objection::others(&summary, &run()).is_empty());
    let expect: Expectation = "rpo.writes_max == 0".parse().unwrap();
    summary.expectations.push(ExpectationResult::of(&expect, &expect.judge(&[])));
    let page = page_in_report(&summary, &run());
    assert!(
        page.contains("rpo.writes_max == 0 could not be judged") && !page.contains("met all expectations")
    );
}

#[test]
fn a_run_that_never_recovers_has_failed_without_an_expectation() {
    let mut run = run();
    run.measurement.stuck = true;
    let summary = ScenarioSummary { verdict: crate::result::Verdict::Stuck, ..Default::default() };
    assert!(page_in_report(&summary, &run).contains("class=\"verdict bad\""));
}

#[test]
fn the_page_opens_at_the_first_lost_write_or_else_at_the_fault() {
    let mut run = run();
    assert_eq!(decisive(&data_of(&page("title", "about", &run, Judged::default())))["look"], "fault");
    let nothing_left = Operation {
        purpose: Purpose::FinalRead { node: NodeIndex(1) },
        action: Action::Read,
        outcome: Outcome::Ok(Returned::List { shared: 0, tail: Vec::new() }),
        answered_by: Some(NodeIndex(1)),
        ..run.records.history.operations.last().expect("clients were at work").clone()
    };
    run.records.history.operations.push(nothing_left);
    let data = data_of(&page("title", "about", &run, objecting(&[unmet("rpo.writes_max == 0")])));
    assert_eq!(decisive(&data)["title"], "First lost write");
    assert!(data["operations"]["result"]["templates"].to_string().contains("lost later"));
}

#[test]
fn the_page_of_a_report_links_back_to_it() {
    assert!(page_in_report(&ScenarioSummary::default(), &run()).contains("href=\"../report.html\""));
    assert!(!page("title", "about", &run(), Judged::default()).contains("report.html"));
}

#[test]
fn the_lane_of_the_recovery_check_shows_a_problem_that_only_the_end_reveals() {
    let mut run = run();
    run.records.roll_calls = Some(Default::default());
    let last_look = |run: &StoredRun| {
        let data = data_of(&page("title", "about", run, Judged::default()));
        let lanes = data["lanes"].as_array().unwrap();
        let lane = lanes.iter().find(|it| it["label"] == "recovery check").unwrap();
        lane["bands"].as_array().unwrap().last().unwrap()[2].clone()
    };
    assert_eq!(last_look(&run), "healthy");
    run.measurement.whole.get_or_insert_default().flaws.push(Default::default());
    assert_eq!(last_look(&run), "problem");
}

#[test]
fn the_events_do_not_repeat_the_logs() {
    let mut run = run();
    note(&mut run, 30_000_000, "a line of the log".to_owned());
    let data = data_of(&page("title", "about", &run, Judged::default()));
    assert!(data["logs"].to_string().contains("a line of the log"));
    assert!(!data["events"].to_string().contains("a line of the log"));
}

#[test]
fn the_bytes_that_real_programs_send_are_not_shown() {
    let mut run = run();
    run.records.programs = Some(Default::default());
    run.records.journal.messages = vec![MessageRecord {
        sent: Default::default(),
        delivered: None,
        from: NodeIndex(0),
        to: NodeIndex(1),
        label: "29 bytes: Authorization: Basic YTpzZWNyZXQ=".to_owned(),
    }];
    let data = data_of(&page("title", "about", &run, Judged::default()));
    assert_eq!(data["messages"]["what"]["templates"], serde_json::json!(["0 bytes"]));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_hundred_thousand_operations_and_long_logs_fit_into_five_megabytes() {
    let mut run = run();
    let usual = run.records.history.operations.clone();
    let more = usual.iter().cycle().take(100_000).cloned();
    run.records.history.operations = more.collect();
    for line in 0..20_000_u64 {
        let word = String::from_iter(line.to_string().bytes().map(|digit| char::from(digit + 49)));
        note(&mut run, 30_000_000 + line, format!("<{word}> ").repeat(20));
    }
    let page = page("title", "about", &run, Judged::default());
    let data = data_of(&page);
    assert!(page.len() < 5_000_000, "{}", page.len());
    assert_eq!(data["operations"]["count"], 100_000);
    assert!(data["logs"]["left_out"].as_u64() > Some(0));
}

#[test]
fn a_table_that_is_too_large_keeps_its_rare_and_its_pinned_rows() {
    let row = |at: u64| {
        let what = match at {
            70_001 => "a rare line".to_owned(),
            _ => format!("line {at}"),
        };
        Row { at: SimTime(at), what, ..Row::default() }
    };
    let packed = |pinned: &[SimTime]| {
        let focus = Focus { decisive: SimTime(0), pinned: pinned.iter().copied().collect() };
        packing::embedded(&Table::of((0..80_000).map(row).collect(), &focus, 100_000))
    };
    let count =
        |json: &str, field: &str| serde_json::from_str::<Value>(json).unwrap()[field].as_u64().unwrap();
    let json = packed(&[]);
    assert!(json.len() <= 100_000 && json.contains("a rare line"));
    assert_eq!(count(&json, "count") + count(&json, "left_out"), 80_000);
    assert!(count(&packed(&[SimTime(50_000), SimTime(50_001)]), "count") > count(&json, "count"));
}

#[test]
fn a_table_of_unique_rows_keeps_late_rows_and_late_problems() {
    let row = |at: u64| {
        let word = String::from_iter(at.to_string().bytes().map(|digit| char::from(digit + 49)));
        let (tone, what) = match at {
            29_001 => (Tone::Failed, "a fatal line".to_owned()),
            25_000.. => (Tone::Plain, format!("late request {word}")),
            _ => (Tone::Plain, format!("early request {word}")),
        };
        Row { at: SimTime(at), tone, what, ..Row::default() }
    };
    let focus = Focus { decisive: SimTime(0), pinned: Default::default() };
    let json = packing::embedded(&Table::of((0..30_000).map(row).collect(), &focus, 100_000));
    assert!(json.len() <= 100_000 && json.contains("late request") && json.contains("a fatal line"));
}
