//! Lays out the table of the whole service, and the four figures of the verdict rule, each beside its objective.

use super::super::Terminal;
use super::Layout;
use crate::analysis::cover::classes::{Classes, PATCHED};
use crate::analysis::cover::figures::{State, key_figures};
use crate::table::{Cell, Table};
use crate::text::{Style, clipped};

/// The summary cuts a longer name of a store or a check.
const LABEL_MAX: usize = 24;

/// Returns the four lines, and those of the transactions.
pub(super) fn text(terminal: &Terminal<'_>, layout: Layout) -> String {
    let figures = key_figures(terminal.campaign, &terminal.account);
    let headings = if figures.is_empty() { [""; 4] } else { ["", "result", "objective", "worst case"] };
    let mut table = Table::new(&headings);
    for figure in figures {
        let worst = figure.worst.text();
        table.row([figure.label.into(), cell(figure.state), figure.objective.into(), worst.into()]);
    }
    table.text(layout.width, layout.style)
}

/// A narrow terminal does without the figures of the patch.
pub(super) fn classes(Classes { headings, rows, short_heading }: &Classes, layout: Layout) -> String {
    let table = |columns: usize| {
        let heading = |(at, it): (usize, &&'static str)| match at {
            PATCHED => *short_heading,
            _ => it.trim_start_matches("data "),
        };
        let mut table = Table::new(&Vec::from_iter(headings.iter().enumerate().take(columns).map(heading)));
        for row in rows {
            table.row(row.iter().take(columns).map(|it| Cell::new(&clipped(&it.short, LABEL_MAX), it.mood)));
        }
        table
    };
    let all = table(headings.len());
    let fits = all.text(usize::MAX, Style::Plain).lines().all(|line| line.chars().count() <= layout.width);
    if fits {
        all.text(usize::MAX, layout.style)
    } else {
        table(PATCHED + 1).text(layout.width, layout.style)
    }
}

/// Capitals set a miss apart in a log without colours.
fn cell(state: State) -> Cell {
    let word = if state == State::Missed { state.word().to_uppercase() } else { state.word().to_owned() };
    Cell::new(&word, state.mood())
}
