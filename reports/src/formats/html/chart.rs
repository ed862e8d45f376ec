//! Draws the summary's picture: the outage and the data loss of each failure as bars, with the objectives as lines.
//!
//! The picture is a table, so that it can be read aloud and fits a phone. The bars take their lengths from attributes, because
//! Jenkins forbids styles inside a page.

use super::cover::with_code;
use super::overview::{class, sign};
use super::parts::{Cell, cell, styled_cell, table};
use crate::analysis::cover::objectives::{CONSISTENCY, Measured, Row};
use crate::analysis::headline::Mood;
use firedrill_checkers::page::raw;
use maud::{Html, html};

/// The longest bar takes this share of its column, which leaves room for the arrow of a bar without an end.
const FULL_PERCENT: f64 = 92.0;

pub(super) const LEGEND: &str = "The upright lines are your objectives. An arrow means that the outage had not ended when the run did, or that all data was lost.";

/// The scale of a column, and the objective if most of its rows have the same one.
struct Column<'a> {
    longest: f64,
    objective: Option<&'a str>,
}

impl<'a> Column<'a> {
    fn of(rows: &'a [Row<'_>], figure: for<'b> fn(&'b Row<'_>) -> &'b Measured) -> Column<'a> {
        let times = rows.iter().flat_map(|row| [figure(row).ms, figure(row).bound_ms]).flatten();
        let judged: Vec<&Measured> =
            rows.iter().filter(|row| !row.summary.is_control()).map(figure).collect();
        let is_usual =
            |one: &&str| 2 * judged.iter().filter(|it| it.objective == *one).count() > judged.len();
        // A row without an objective of its own could not show that the heading is not for it.
        let covers =
            |one: &&str| judged.iter().all(|it| it.has_objective() || it.is_default && it.objective == *one);
        let objective = judged.iter().map(|it| it.objective.as_str()).find(is_usual).filter(covers);
        Column { longest: times.filter(|ms| ms.is_finite()).fold(1.0, f64::max), objective }
    }

    fn heading(&self, figure: &str, objective: &str) -> String {
        self.objective.map_or(figure.to_owned(), |limit| format!("{figure} ({objective}: {limit})"))
    }
}

/// `link` returns the address to which a row leads.
pub(super) fn chart(rows: &[Row<'_>], link: impl Fn(&Row<'_>) -> String) -> Html {
    let recovery = Column::of(rows, |row| &row.recovery);
    let loss = Column::of(rows, |row| &row.loss);
    let headings = [
        "Failure",
        &recovery.heading("Recovery time", "RTO"),
        &loss.heading("Data loss", "RPO"),
        CONSISTENCY,
        "Verdict",
    ];
    let cells = |row: &Row<'_>| {
        let story = html! { span.story.small.screen[row.title.is_some()] { (with_code(&row.failure)) } };
        let [consistency, anomalies] = row.consistency();
        let verdict = html! {
            span {
                b { (sign(row.mood)) (raw("&nbsp;")) (row.verdict) }
                @if !row.reasons.is_empty() { br; small { (row.reasons) } }
            }
        };
        [
            cell(html! {
                a href=(link(row)) { (row.heading()) } " "
                @if row.title.is_some() { small.soft { (row.summary.name) } " " }
                @if row.failure != row.summary.name { (story) }
            }),
            bar(&row.recovery, &recovery),
            bar(&row.loss, &loss),
            cell(html! { small { (consistency) (anomalies) } }),
            styled_cell(class(row.mood), verdict),
        ]
    };
    let mut all = Vec::new();
    for group in rows.chunk_by(|a, b| a.topic == b.topic) {
        all.extend(rows[0].topic.map(|_| vec![styled_cell("group", group[0].group())]));
        all.extend(group.iter().map(|row| Vec::from(cells(row))));
    }
    html! { div.picture { (table(&headings, all)) } }
}

/// Draws a figure as a bar on its column's scale, with a line at its objective and an arrow if it is only a lower
/// bound. A figure without any time or harm gets no bar. The objective is written out only if it differs from the
/// column's.
fn bar(figure: &Measured, &Column { longest, objective }: &Column<'_>) -> Cell {
    let percent = |ms: f64| format!("{:.1}%", FULL_PERCENT * ms / longest);
    let look = if figure.fails() {
        "missed"
    } else if figure.bound_ms.is_some() {
        "kept"
    } else {
        "measured"
    };
    let length = figure.ms.filter(|ms| ms.is_finite() && (*ms > 0.0 || figure.has_harm));
    // A short outage or a single lost write must still be visible.
    let length = length.map(|ms| percent(if figure.is_open { longest } else { ms.max(longest / 60.0) }));
    cell(html! {
        span.figure {
            svg.bars height="14" aria-hidden="true" {
                @if let Some(length) = &length {
                    rect class=(look) y="2" height="10" width=(length) {}
                    @if figure.is_open { svg x=(length) overflow="visible" { path class=(look) d="M1 0l8 7-8 7z" {} } }
                }
                @if let Some(at) = figure.bound_ms.map(percent) { line x1=(at) x2=(at) y1="0" y2="14" {} }
            }
            span {
                @if figure.is_missed { b.bad { (sign(Mood::Bad)) (raw("&nbsp;")) (figure.value) } } @else { (figure.value) }
                @if figure.has_objective() && objective != Some(&figure.objective) { " " small.soft { "(objective: " (figure.objective) ")" } }
            }
        }
    })
}
