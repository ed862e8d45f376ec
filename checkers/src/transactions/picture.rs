//! Renders a report on transactions as an HTML page, and draws a dependency cycle.

use super::report::Report;
use crate::linear::picture::verdict_page;
use crate::page::raw;
use maud::html;
use std::fmt::Write as _;

/// Radius of the circle in a drawing.
const RADIUS: f64 = 150.0;

/// Renders the report as a page. If the first anomaly is a cycle, the page draws it.
pub(super) fn html(report: &Report, title: &str, word: &str) -> String {
    let s = &report.statistics;
    let details = html! {
        p {
            (s.transactions) " transactions on " (s.keys) " keys: "
            (s.committed) " committed, " (s.aborted) " failed, " (s.unknown) " unknown."
        }
        "\n"
        @if let Some(level) = report.level { p { "Strongest level that holds: " (level.name()) "." } "\n" }
        @for note in &report.notes { p { (note) } "\n" }
        @for (n, anomaly) in report.anomalies.iter().enumerate() {
            h2 { (anomaly.name) } "\n"
            p { (anomaly.summary) "." } "\n"
            @if n == 0 && anomaly.circle { (raw(draw(anomaly.steps.len()))) }
            ol {
                "\n"
                @for step in &anomaly.steps { li { code { (step.transaction.line()) } br; (step.part) } "\n" }
            }
            "\n"
        }
    };
    verdict_page(title, report.verdict, word, details)
}

/// Transactions in a circle, an arrow from each to the next. Coordinates have one decimal, so that a page is the same
/// everywhere.
fn draw(transactions: usize) -> String {
    let mut out = String::new();
    let size = 2.0 * RADIUS + 80.0;
    let place = |n: usize| {
        let (sin, cos) = turn(n, transactions);
        (size / 2.0 + RADIUS * sin, size / 2.0 - RADIUS * cos)
    };
    let _ = writeln!(
        out,
        "<svg viewBox=\"0 0 {size} {size}\" width=\"{size}\" role=\"img\" aria-label=\"{transactions} transactions in a circle\">\
         <defs><marker id=\"tip\" viewBox=\"0 0 10 10\" refX=\"10\" refY=\"5\" markerWidth=\"8\" markerHeight=\"8\" orient=\"auto\">\
         <path d=\"M0 0L10 5L0 10z\" fill=\"currentColor\"/></marker></defs>"
    );
    for n in 0..transactions {
        let (x, y) = place(n);
        let (to_x, to_y) = place((n + 1) % transactions);
        let length = ((to_x - x).powi(2) + (to_y - y).powi(2)).sqrt().max(1.0);
        let dx = (to_x - x) / length * 22.0;
        let dy = (to_y - y) / length * 22.0;
        // Two transactions: the way back beside the way there.
        let (aside_x, aside_y) = if transactions == 2 { (-dy * 0.4, dx * 0.4) } else { (0.0, 0.0) };
        let _ = writeln!(
            out,
            "<line x1=\"{:.1}\" y1=\"{:.1}\" x2=\"{:.1}\" y2=\"{:.1}\" stroke=\"currentColor\" marker-end=\"url(#tip)\"/>",
            x + dx + aside_x,
            y + dy + aside_y,
            to_x - dx + aside_x,
            to_y - dy + aside_y
        );
        let _ = writeln!(
            out,
            "<circle cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"20\" fill=\"none\" stroke=\"currentColor\"/>\
             <text x=\"{x:.1}\" y=\"{:.1}\" text-anchor=\"middle\" fill=\"currentColor\">T{}</text>",
            y + 5.0,
            n + 1
        );
    }
    out + "</svg>\n"
}

fn turn(n: usize, of: usize) -> (f64, f64) {
    (std::f64::consts::TAU * n as f64 / of.max(1) as f64).sin_cos()
}
