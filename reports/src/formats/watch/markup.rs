//! Builds the page around the data: its headline, which needs no script, and the empty parts that the script fills.

use super::verdict::{Standing, Verdict};
use super::{cost, data};
use crate::formats::html::with_code;
use crate::result::StoredRun;
use crate::text::{capitalised, without_repetitions};
use firedrill_checkers::page::Document;
use firedrill_checkers::page::raw;
use maud::{Html, html};

const WORKSPACE: &str = include_str!("workspace.html");
const KEYS: &str = include_str!("keys.html");
const STYLES: [&str; 5] = [
    include_str!("style/theme.css"),
    include_str!("style/chart.css"),
    include_str!("style/tables.css"),
    include_str!("style/inspector.css"),
    include_str!("style/media.css"),
];
/// The files share one scope. Only the last one calls the others when the page opens.
const SCRIPT: &str = concat!(
    "\"use strict\";\n",
    include_str!("script/helpers.js"),
    include_str!("script/data.js"),
    include_str!("script/state.js"),
    include_str!("script/lanes.js"),
    include_str!("script/paint.js"),
    include_str!("script/latency.js"),
    include_str!("script/chart.js"),
    include_str!("script/pointer.js"),
    include_str!("script/list.js"),
    include_str!("script/inspector.js"),
    include_str!("script/commands.js"),
    include_str!("script/address.js"),
    include_str!("script/keys.js"),
    include_str!("script/main.js"),
);

/// `report` is the address of the report to which the page belongs.
pub(super) fn page(
    title: &str,
    about: &str,
    run: &StoredRun,
    verdict: &Verdict,
    report: Option<&str>,
) -> String {
    let title = format!("{title}, seed {}", run.seed);
    let body = html! {
        (header(&title, verdict, report)) "\n"
        noscript { p { "The lanes and the tables need JavaScript." } }
        main { (raw(WORKSPACE)) (inspector(about, run)) } "\n"
        (raw(KEYS))
    };
    let scripts = html! {
        script type="application/json" id="run" { (raw(data::json(run, verdict))) } "\n"
        script { "\n" (raw(SCRIPT)) } "\n"
    };
    Document { title: &title, styles: &STYLES, style_sheet: None, body, scripts: Some(scripts) }.into_string()
}

fn header(title: &str, verdict: &Verdict, report: Option<&str>) -> Html {
    let (class, word) = match verdict.standing {
        Standing::Failed => ("bad", "Failed"),
        Standing::Inconclusive => ("unsure", "Inconclusive"),
        Standing::Damaged => ("plain", "Passed"),
        Standing::Passed => ("good", "Passed"),
    };
    let remarks = Vec::from_iter(verdict.remarks.iter().map(|line| capitalised(line)));
    html! {
        header class=(class) {
            div.top {
                @if let Some(report) = report { a.back href=(report) { "\u{2190} Report" } }
                span.badge { (word) }
                h1 { (title) }
                span.remarks { (remarks.join(" \u{b7} ")) }
            }
            p class={ "verdict " (class) } { (with_code(&verdict.headline)) }
            @if !verdict.cause_in_words.is_empty() {
                p.cause { b { "Cause: " } (with_code(&without_repetitions(&verdict.cause_in_words).join(" "))) }
            }
        }
    }
}

fn inspector(about: &str, run: &StoredRun) -> Html {
    html! {
        aside {
            section #selected aria-live="polite" {}
            section #story { h2 { "Key moments" } ol #findings {} }
            section #state {}
            section #commands {}
            section #about {
                h2 { "About this run" }
                p { (with_code(about)) }
                @if let Some(programs) = &run.measurement.programs { p { b { "Software: " } (programs.software) } }
                p { b { "The database\u{2019}s clients: " } (cost::sentences(&run.measurement).join(" ")) }
                @for problem in run.measurement.problems() { pre { (problem) } }
                p { "Replay: " code { (run.replay) } }
            }
        }
    }
}
