//! Renders the HTML page of `compare`, with the verdict, a chart for each figure that changed, and a table.

use super::picture::slopes;
use super::standing::Standing;
use super::{SideMetric, Sides};
use crate::formats::html::document;
use crate::text::count;
use firedrill_checkers::page::raw;
use firedrill_contract::terms::CompactSort;
use maud::{Html, html};

const STYLE: &str = include_str!("page.css");

/// The largest number of figures that get a chart.
const PICTURES_MAX: usize = 8;

/// Renders the page. Each line of `about` describes what was run.
pub fn page(sides: &Sides, about: &[String]) -> String {
    let title = sides.sentence();
    let mut changed: Vec<&SideMetric> = sides.changed().collect();
    changed.compact_sort_by_key(|metric| metric.standing() != Standing::Worse);
    let body = html! {
        p.product { "Firedrill compare" } "\n"
        h1 { (title) } "\n"
        p { "A: " (sides.a) br; "B: " (sides.b) } "\n"
        @if !sides.settings.is_empty() { p { "They differ in " (sides.settings.join(", ")) } "\n" }
        @for caveat in sides.caveats() { p { (caveat) } "\n" }
        @for unpaired in sides.left_out() { p { (unpaired.sentence()) } "\n" }
        @for newly in &sides.newly_failing { p { (newly.sentence()) } "\n" }
        @for losses in &sides.losses { p { (losses.sentence()) } "\n" }
        @if let Some(parts) = &sides.parts_at { p { "They diverge at: " (parts.sentence()) } "\n" }
        div.slopes {
            @for (number, metric) in changed.iter().take(PICTURES_MAX).enumerate() {
                figure {
                    figcaption {
                        strong class=(metric.verdict) { (metric.verdict) } " " (metric.label) ", " (metric.scenario)
                    }
                    (raw(slopes(&format!("s{number}"), metric)))
                }
                "\n"
            }
        }
        "\n"
        (table(&changed))
        footer {
            p {
                "One line is one seed: the same faults at the same times on both sides. "
                "Times that differ by less than 5 % or 50 ms count as equal."
            }
            @for line in about { p { (line) } }
        }
        "\n"
    };
    document(&format!("Firedrill: {title}"), STYLE, body)
}

fn table(changed: &[&SideMetric]) -> Html {
    let headings = ["figure", "A", "B", "B less A (95 %)", "worse", "better", "equal", "verdict"];
    let cells = |metric: &SideMetric| {
        let (label, a, b) = metric.in_tables();
        [
            format!("{label} ({})", metric.scenario),
            metric.metric.show(a),
            metric.metric.show(b),
            metric.interval_text().unwrap_or_else(|| "not known".to_owned()),
            count(metric.worse),
            count(metric.better),
            count(metric.equal),
            metric.verdict.to_owned(),
        ]
    };
    html! {
        table.cards {
            thead { tr { @for heading in headings { th scope="col" { (heading) } } } }
            tbody {
                "\n"
                @for metric in changed {
                    tr { @for (heading, cell) in headings.iter().zip(cells(metric)) { td data-label=(heading) { (cell) } } }
                    "\n"
                }
            }
        }
        "\n"
    }
}
