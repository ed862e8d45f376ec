//! Renders the table of the objectives, and the tables that compare scenarios side by side.

use super::escape::text;
use crate::analysis::side_by_side::SideBySide;
use crate::analysis::targets::{self, Row};
use crate::text::count;

pub(super) fn row(cells: &[impl AsRef<str>]) -> String {
    cells.iter().map(|cell| format!("| {} ", text(cell.as_ref()))).collect::<String>() + "|\n"
}

pub(super) fn objectives(rows: &[Row]) -> String {
    if rows.is_empty() {
        return String::new();
    }
    let verdict = text(&targets::verdict(rows));
    let mut out =
        format!("\n{verdict}\n\n| objectives | recovery | largest loss | why |\n|---|---|---|---|\n");
    out.extend(rows.iter().map(|it| row(&[&it.scenario, &it.recovery.text(), &it.loss.text(), &it.why])));
    out
}

pub(super) fn side_by_side(table: &SideBySide) -> String {
    let head = row(&[table.metric.name, "runs", "min", "median", "max", "lost"]);
    let mut out = format!("\n{head}|---|--:|--:|--:|--:|--:|\n");
    for it in &table.rows {
        out += &row(&[&it.scenario, &count(it.runs), &it.min, &it.median, &it.max, &it.lost]);
    }
    out
}
