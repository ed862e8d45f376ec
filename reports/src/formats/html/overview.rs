//! Renders the overview at the start of the details: the failures, the main figures, and one row per
//! scenario.

use super::parts::{Cell, cell, note, number_cell, styled_cell, table};
use super::{Details, SECTIONS_MAX, systems};
use crate::analysis::clients::largest;
use crate::analysis::damage;
use crate::analysis::headline::{Mood, longest_phase, mood};
use crate::formats::svg::ranges::{axis_end, range};
use crate::result::{Campaign, ScenarioResult, ScenarioSummary, Verdict};
use crate::text::{capitalised, count, ms, percent, percentile, plural};
use firedrill_checkers::expect::Verdict as Judgement;
use firedrill_checkers::page::raw;
use firedrill_contract::terms::CompactSort;
use maud::{Html, html};

/// Everything above the first scenario: the failures, then the figures. Figures of unlike systems are not added up.
pub fn overview(campaign: &Campaign, details: Details) -> Html {
    let alike = systems::names(campaign).len() < 2;
    html! {
        @if campaign.scenarios.len() > 1 { (failures(campaign, details)) }
        @if !alike { (systems::systems(campaign)) }
        @for line in &campaign.heading { (note(line)) }
        (super::targets::targets(&crate::analysis::targets::rows(campaign)))
        @if !campaign.scenarios.is_empty() {
            h2 { (capitalised(campaign.noun())) "s" } "\n"
            (scenarios(campaign, details))
        }
        @if alike { (super::injections::faults_by_stage(campaign.scenarios.iter())) }
        @if campaign.scenarios.len() > SECTIONS_MAX { (super::worst::worst(campaign)) }
    }
}

/// Failures with a card of their own.
const FAILURES_MAX: usize = 50;

/// The scenarios that did not pass, the worst first: what was promised, what was measured, how to see it again.
fn failures(campaign: &Campaign, details: Details) -> Html {
    let mut failed: Vec<(usize, &ScenarioSummary)> =
        campaign.scenarios.iter().map(|result| &result.summary).enumerate().collect();
    failed.retain(|(_, s)| s.verdict != Verdict::Ok);
    let weight = |s: &ScenarioSummary| Verdict::BY_WEIGHT.iter().position(|verdict| *verdict == s.verdict);
    failed.compact_sort_by_key(|(index, s)| (std::cmp::Reverse(weight(s)), *index));
    let more = failed.len().saturating_sub(FAILURES_MAX);
    html! {
        @if !failed.is_empty() { h2 { "Failures" } "\n" }
        @for (index, s) in failed.iter().take(FAILURES_MAX) { (failure(*index, s, details)) }
        @if more > 0 { p { (more) " more are in the table below." } "\n" }
    }
}

fn failure(index: usize, s: &ScenarioSummary, details: Details) -> Html {
    let unmet = s.expectations.iter().filter(|e| e.verdict != Judgement::Ok);
    html! {
        div class={ "failure " (class(mood(s.verdict))) } {
            (badge(s)) " " (linked(index, s, details))
            @for expectation in unmet { p { (expectation.text) } }
            @if let Some(first) = s.failures.first() { pre { (first.replay) } }
        }
        "\n"
    }
}

/// A scenario's name, with a link to its details.
fn linked(index: usize, s: &ScenarioSummary, details: Details) -> Html {
    html! { a href=(details.link(index, s)) { (s.name) } }
}

/// The class of a mood.
pub fn class(mood: Mood) -> &'static str {
    match mood {
        Mood::Good => "good",
        Mood::Bad => "bad",
        Mood::Unsure => "unsure",
        Mood::Plain => "plain",
    }
}

/// The sign of a mood, so that colour is never alone.
pub fn sign(mood: Mood) -> &'static str {
    match mood {
        Mood::Good => "✔",
        Mood::Bad => "✖",
        Mood::Unsure => "?",
        Mood::Plain => "•",
    }
}

/// A scenario's verdict as a badge.
pub fn badge(s: &ScenarioSummary) -> Html {
    let (outcome, mood) = s.outcome();
    html! { span class={ "badge " (class(mood)) } { (sign(mood)) " " (outcome) } }
}

/// Renders the table with a row for each scenario, and its legend. All recovery times are drawn on one axis.
fn scenarios(campaign: &Campaign, details: Details) -> Html {
    let end = axis_end(campaign.scenarios.iter().map(|s| s.summary.recovery()));
    let headings = [
        campaign.noun(),
        "verdict",
        "runs (without effect)",
        "#p50",
        "#p99",
        "#target",
        "#no answer",
        "recovery, shared axis",
        "longest phase",
        "lost writes",
        "split-brain",
    ];
    let rows = campaign.scenarios.iter().enumerate().map(|(index, result)| row(index, result, end, details));
    let legend = format!(
        "Recovery, from the fault to a write that survives: dot = median, bar to p99, line to the maximum, \
         dashed = target; the axis ends at {}. No answer: the longest time without an acknowledged write.",
        ms(end)
    );
    html! { (table(&headings, rows)) (note(legend)) }
}

/// Returns the cells of one scenario in the overview. `end` is the end of the shared axis in milliseconds. With too few
/// samples for a p99, that cell shows the maximum and says so.
fn row(index: usize, result: &ScenarioResult, end: f64, details: Details) -> [Cell; 11] {
    let s = &result.summary;
    let rto = s.recovery();
    let backend = if s.backend == "kernel" { String::new() } else { format!(" ({})", s.backend) };
    let few = if rto.samples > 0 && rto.samples < 299 { "max " } else { "" };
    let phase = longest_phase(s)
        .map_or("–".to_owned(), |(name, p)| format!("{name} {}", p.share.map_or(String::new(), percent)));
    [
        cell(html! { (linked(index, s, details)) (backend) }),
        cell(badge(s)),
        number_cell(format!("{} ({})", count(s.runs), count(s.inert))),
        number_cell(percentile(rto, "p50")),
        number_cell(format!("{few}{}", percentile(rto, "p99"))),
        number_cell(rto.target.map_or("–".to_owned(), ms)),
        number_cell(s.clients.no_answer_ms.as_ref().map_or("–".to_owned(), largest)),
        styled_cell("range", raw(range(&format!("r{index}"), rto, end))),
        styled_cell("w", phase),
        cell(lost(s)),
        cell(split_brain(s)),
    ]
}

fn lost(s: &ScenarioSummary) -> String {
    match s.rpo.runs_with_loss {
        0 => damage::in_a_cell(&s.rpo),
        runs => format!("{} ({})", damage::in_a_cell(&s.rpo), plural(runs, "run")),
    }
}

fn split_brain(s: &ScenarioSummary) -> String {
    if let Some(lost) = s.lost_to_alternating_primaries() {
        return format!("{} lost", count(lost));
    }
    match s.split_brain.runs {
        0 if s.split_brain.grade_max == 0 => "none".to_owned(),
        0 => "roles only".to_owned(),
        runs if damage::is_unused(&s.split_brain) => format!("{}, one unused", plural(runs, "run")),
        runs if s.split_brain.shared_address.is_some() => {
            format!("{}, {} (address)", plural(runs, "run"), ms(s.split_brain.ms_max))
        }
        runs => format!("{}, {}", plural(runs, "run"), ms(s.split_brain.ms_max)),
    }
}
