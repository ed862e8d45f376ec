//! Lays out the four figures of the verdict rule, each beside its objective.

use super::super::Terminal;
use super::Layout;
use crate::analysis::cover::figures::{State, key_figures};
use crate::table::{Cell, Table};

/// Returns the four lines, and those of the transactions.
pub(super) fn text(terminal: &Terminal<'_>, layout: Layout) -> String {
    let mut table = Table::new(&["", "", "", ""]);
    for figure in key_figures(terminal.campaign, &terminal.account) {
        let worst = figure.worst.text();
        table.row([figure.label.into(), cell(figure.state), figure.objective.into(), worst.into()]);
    }
    table.text(layout.width, layout.style)
}

/// Capitals set a miss apart in a log without colours.
fn cell(state: State) -> Cell {
    let word = if state == State::Missed { state.word().to_uppercase() } else { state.word().to_owned() };
    Cell::new(&word, state.mood())
}
