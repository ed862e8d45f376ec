//! Compares the output of every format for the sample campaign with the files in `snapshots/`. To accept an
//! intended change, run `INSTA_UPDATE=always cargo test -p firedrill-reports` and review the diff.

mod sample;

use firedrill_reports::hgrm::Hgrm;
use firedrill_reports::html::Html;
use firedrill_reports::human::Human;
use firedrill_reports::json::Json;
use firedrill_reports::junit::Junit;
use firedrill_reports::markdown::Markdown;
use firedrill_reports::result::Campaign;
use firedrill_reports::text::Style;
use firedrill_reports::{Report, timeline};
use insta::assert_snapshot;

fn campaign() -> Campaign {
    sample::campaign().reproducible()
}

fn rendered(report: &dyn Report) -> String {
    let mut out = Vec::new();
    report.write(&campaign(), &mut out).unwrap();
    String::from_utf8(out).unwrap()
}

#[test]
fn terminal_table_matches_its_snapshot() {
    assert_snapshot!("table_txt", rendered(&Human { style: Style::Plain }));
}

#[test]
fn json_summary_matches_its_snapshot() {
    assert_snapshot!("summary_json", rendered(&Json));
}

#[test]
fn junit_file_matches_its_snapshot() {
    assert_snapshot!("junit_xml", rendered(&Junit));
}

#[test]
fn markdown_report_matches_its_snapshot() {
    assert_snapshot!("report_md", rendered(&Markdown));
}

#[test]
fn histogram_file_matches_its_snapshot() {
    assert_snapshot!("recovery_hgrm", rendered(&Hgrm));
}

#[test]
fn html_report_matches_its_snapshot() {
    assert_snapshot!("report_html", rendered(&Html));
}

#[test]
fn timeline_matches_its_snapshot() {
    let campaign = campaign();
    let run = &campaign.scenarios[1].stored[0];
    let told = timeline::timeline(&run.records, Some(&run.measurement), &run.violations, false);
    assert_snapshot!("story_txt", told.to_text());
}

#[test]
fn no_report_for_people_contains_a_direction_control() {
    let controls =
        "\u{61c}\u{200e}\u{200f}\u{202a}\u{202b}\u{202c}\u{202d}\u{202e}\u{2066}\u{2067}\u{2068}\u{2069}";
    let mut campaign = campaign();
    for scenario in &mut campaign.scenarios {
        scenario.summary.name += controls;
        scenario.summary.notes.push(format!("it logged {controls}"));
    }
    for report in [&Human { style: Style::Plain } as &dyn Report, &Markdown, &Junit, &Html] {
        let mut out = Vec::new();
        report.write(&campaign, &mut out).unwrap();
        let text = String::from_utf8(out).unwrap();
        assert!(text.contains('\u{fffd}') && !text.contains(|c| controls.contains(c)), "{text}");
    }
}
