//! Renders the comparison with a baseline: the verdicts that changed, the metrics that shifted, and the rule
//! that separates a shift from noise.

use super::overview::{class, sign};
use super::parts::{Cell, cell, figure, note, number_cell, styled_cell, table};
use crate::analysis::headline::Mood;
use crate::formats::svg::pairs::pairs;
use crate::result::comparison::{Change, Comparison, ScenarioComparison};
use crate::text::{count, plural};
use maud::{Html, html};

/// Strips drawn; the table holds every metric.
const STRIPS_MAX: usize = 12;

/// The section; its sentences name flipped seeds first.
pub fn compared(comparison: &Comparison) -> Html {
    let headings = [
        "name",
        "metric",
        "verdict",
        "#pairs",
        "#worse",
        "#better",
        "#baseline p50",
        "#now p50",
        "#median difference (95 %)",
    ];
    let rows: Vec<_> = comparison.scenarios.iter().flat_map(rows).collect();
    let metrics: usize = comparison.scenarios.iter().map(|s| s.shown().count()).sum();
    let same = plural((metrics - rows.len()) as u64, "other figure");
    html! {
        section {
            h2 { "Against the baseline: " (comparison.phrase()) } "\n"
            (note(Comparison::RULE))
            @for line in comparison.lines() { p { (line) } "\n" }
            @if !rows.is_empty() { (table(&headings, rows)) }
            (note(format!("{same} compared, without a changed pair.")))
            (strips(comparison))
        }
        "\n"
    }
}

/// Returns a row for each shown metric of the scenario in which at least one seed is better or worse than in the
/// baseline.
fn rows(scenario: &ScenarioComparison) -> Vec<[Cell; 9]> {
    let row = |m: &crate::result::comparison::MetricComparison| {
        let interval =
            m.interval.map_or(String::new(), |(low, high)| format!(" ({} to {})", m.show(low), m.show(high)));
        let (mood, phrase) = match m.verdict {
            Change::Improved => (Mood::Good, m.verdict.phrase()),
            Change::Undecided => (Mood::Unsure, "undecided"),
            _ if m.leans_to_worse() => (Mood::Unsure, "probably worse"),
            Change::WithinNoise | Change::Unpaired => (Mood::Plain, m.verdict.phrase()),
            Change::TradeOff => (Mood::Unsure, "a cost"),
            Change::Regressed => (Mood::Bad, m.verdict.phrase()),
        };
        let word = format!("{} {phrase}", sign(mood));
        [
            cell(&scenario.name),
            cell(&m.metric),
            styled_cell(class(mood), word),
            number_cell(count(m.pairs)),
            number_cell(count(m.worse)),
            number_cell(count(m.better)),
            number_cell(m.show(m.baseline_p50)),
            number_cell(m.show(m.now_p50)),
            number_cell(format!("{}{interval}", m.show(m.difference_p50))),
        ]
    };
    scenario.shown().filter(|m| m.worse + m.better > 0).map(row).collect()
}

fn strips(comparison: &Comparison) -> Html {
    let metrics = comparison.scenarios.iter().flat_map(|s| s.shown().map(move |m| (s, m)));
    let changed = metrics.filter(|(_, m)| m.verdict != Change::WithinNoise).take(STRIPS_MAX).enumerate();
    html! {
        @for (i, (s, m)) in changed {
            (figure("medium", &pairs(&format!("x{i}"), m), &format!("{}: {}", s.name, m.sentence())))
        }
    }
}
