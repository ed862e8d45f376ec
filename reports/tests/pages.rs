//! Compares the pages of `compare`, `hunt`, `shrink`, `sweep` and `why` with the files in `snapshots/`. Every
//! text that comes from a user is [`TEXT`], so the snapshots also show how it is escaped.

use firedrill_checkers::measure::Span;
use firedrill_reports::result::{RunLine, Seed};
use firedrill_reports::summarise::summarise;
use firedrill_reports::{compare, hunt, shrink, sweep, why};
use insta::assert_snapshot;

/// Contains markup, quotes, a control character, and two commands of CI services.
const TEXT: &str = "<b>&\"'\u{1}\n::error ##[x]";

fn text() -> String {
    TEXT.to_owned()
}

/// Returns the page without its style sheet, which the snapshot of the report covers.
fn without_style(page: &str) -> String {
    let (head, rest) = page.split_once("<style>").expect("a page has a style sheet");
    let (_, body) = rest.split_once("</style>").expect("the style sheet ends");
    format!("{head}{body}")
}

/// Returns eight runs of a scenario that recover after `ms` milliseconds.
fn runs(scenario: &str, ms: f64) -> Vec<RunLine> {
    let run = |seed| {
        let mut line = RunLine { scenario: scenario.into(), seed: Seed(seed), ..RunLine::default() };
        line.measurement.rto.first = Some(Span { ms, censored: false });
        line.measurement.rpo.writes = Some(0);
        line
    };
    (1..=8).map(run).collect()
}

#[test]
fn compare_page_matches_its_snapshot() {
    let a = runs(TEXT, 5_000.0);
    let b = runs(TEXT, 9_000.0);
    let mut sides = compare::Sides::of((text(), text()), &compare::compare(&a, &b), &a, &b);
    sides.settings = vec![text()];
    sides.notes = vec![text()];
    assert_snapshot!("compare", without_style(&compare::page(&sides, &[text()])));
}

#[test]
fn hunt_page_matches_its_snapshot() {
    let hunt = hunt::Hunt {
        partial: true,
        bands: vec![hunt::Band { field: text(), changes: vec![text()], ..Default::default() }],
        worst: hunt::Worst { capsule: text(), faults: vec![text()], ..Default::default() },
        ..Default::default()
    };
    assert_snapshot!("hunt", without_style(&hunt.to_html()));
}

#[test]
fn shrink_page_matches_its_snapshot() {
    let fault = |needed_ms| shrink::FaultSpan { label: text(), from_ms: 5.0, lasted_ms: 100.0, needed_ms };
    let shrink = shrink::Shrink {
        scenario: text(),
        file: text(),
        partial: true,
        faults: vec![fault(None), fault(Some(30.0))],
        timeline: vec![shrink::Moment { ms: 1.0, text: text() }],
        ..Default::default()
    };
    assert_snapshot!("shrink", without_style(&shrink.to_html()));
}

#[test]
fn sweep_page_matches_its_snapshot_in_both_layouts() {
    for (name, scenarios) in [("sweep_by_setting", 1), ("sweep_by_scenario", 6)] {
        let setting = |(value, ms): (&str, f64)| sweep::CombinationRuns {
            set: sweep::Set(vec![("down_after".to_owned(), value.into())]),
            today: value == "5s",
            scenarios: (0..scenarios)
                .map(|number| runs(&format!("<a>/{number}"), ms))
                .map(|lines| (summarise(&lines), lines))
                .collect(),
        };
        let mut sweep = sweep::Sweep::of([("<3s>", 4_800.0), ("5s", 6_800.0)].map(setting).into(), true);
        sweep.untested = vec![sweep::Untested { what: text(), command: text() }];
        assert_snapshot!(name, without_style(&sweep::page(&sweep, &[text()])));
    }
}

#[test]
fn why_page_matches_its_snapshot() {
    let event = |ms| why::TurningPoint { ms, event: text() };
    let why = why::Why {
        scenario: text(),
        promise: text(),
        partial: true,
        cause: Some(text()),
        replay: text(),
        around: vec![event(1.0), event(2.0)],
        turning_point: Some(event(1.0)),
        ..Default::default()
    };
    assert_snapshot!("why", without_style(&why.to_html()));
}
