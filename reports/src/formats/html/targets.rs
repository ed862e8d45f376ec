//! Renders the table that compares the targets with the measured results.

use super::overview::{class, sign};
use super::parts::{Cell, cell, styled_cell, table};
use crate::analysis::headline::Mood;
use crate::analysis::targets::{Row, TargetResult, verdict};
use maud::{Html, html};

/// The section; nothing if nothing was asked for.
pub fn targets(rows: &[Row]) -> Html {
    if rows.is_empty() {
        return Html::default();
    }
    let line = |row: &Row| [cell(&row.scenario), judged(&row.recovery), judged(&row.loss), cell(&row.why)];
    let headings = ["name", "recovery", "largest loss", "why"];
    html! {
        h2 { "Objectives" } "\n"
        p { b { (verdict(rows)) } } "\n"
        (table(&headings, rows.iter().map(line)))
    }
}

fn judged(kept: &TargetResult) -> Cell {
    let mood = match kept.met {
        Some(true) => Mood::Good,
        Some(false) => Mood::Bad,
        None => Mood::Plain,
    };
    styled_cell(class(mood), format!("{} {}", sign(mood), kept.text()))
}
