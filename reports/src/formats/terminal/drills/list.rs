//! Builds the table with one line for each drill.

use super::super::{Terminal, has_begun};
use super::Layout;
use crate::analysis::cover::objectives::{Measured, Row, outage_of};
use crate::analysis::cover::seconds;
use crate::result::{ScenarioResult, ScenarioSummary, Verdict};
use crate::table::{Cell, Table};
use crate::text::{Mood, NOT_MEASURED, Style, count, plural};

/// Marks an outage of which some time does not count.
pub(super) const LEFT_OUT_MARK: &str = "*";

/// Returns the table. Its last column, with the other reasons of a failure, is dropped if the terminal has no room for
/// it, because the findings state them too.
pub(super) fn text(terminal: &Terminal<'_>, layout: Layout) -> String {
    let rows = terminal.account.rows().filter(|row| has_begun(terminal.campaign, row.summary));
    let rows = Vec::from_iter(rows.map(|row| cells(&terminal.campaign.scenarios[row.index], &row)));
    let lines = |columns: usize, style: Style| {
        let mut table = Table::new(&["drill", "verdict", "runs", "recovery", "data loss"]).right(&[2, 3, 4]);
        rows.iter().for_each(|row| table.row(row[..columns].iter().cloned()));
        // A script can find a drill by the beginning of its line.
        Vec::from_iter(table.text(usize::MAX, style).lines().map(|line| line.trim_start().to_owned()))
    };
    let fits = lines(6, Style::Plain).iter().all(|line| line.chars().count() <= layout.width);
    let mut lines = lines(if fits { 6 } else { 5 }, layout.style);
    lines[0] = layout.style.dim(&lines[0]);
    lines.join("\n") + "\n"
}

fn cells(result: &ScenarioResult, row: &Row<'_>) -> [Cell; 6] {
    let s = row.summary;
    let mood_of = |figure: &Measured| match figure.fails() {
        true if s.is_accepted() => Mood::Unsure,
        true => Mood::Bad,
        false => Mood::Plain,
    };
    [
        s.name.as_str().into(),
        verdict(s),
        count(s.runs).into(),
        Cell::new(&recovery(result, row), mood_of(&row.recovery)),
        Cell::new(&loss(row), mood_of(&row.loss)),
        if s.verdict == Verdict::Ok { "" } else { &row.reasons }.into(),
    ]
}

/// Capitals set the open failures apart in a log without colours.
fn verdict(s: &ScenarioSummary) -> Cell {
    match s.verdict {
        _ if s.is_accepted() => Cell::new("accepted", Mood::Unsure),
        Verdict::Ok if s.expected_damage().is_some() => "as expected".into(),
        Verdict::Ok if s.only_measured() => "measured".into(),
        Verdict::Ok => Cell::new("passed", Mood::Good),
        Verdict::Inconclusive => Cell::new("INCONCLUSIVE", Mood::Unsure),
        _ => Cell::new("FAILED", Mood::Bad),
    }
}

/// Returns the time that the drill's objective applies to.
fn recovery(result: &ScenarioResult, row: &Row<'_>) -> String {
    let s = row.summary;
    let mark = if s.shortened_outage().is_some() { format!("{LEFT_OUT_MARK} ") } else { String::new() };
    match row.recovery.ms {
        None => NOT_MEASURED.to_owned(),
        Some(ms) if row.recovery.is_open || row.recovery.lasts_with_fault => {
            format!("{mark}> {}", seconds(ms))
        }
        Some(0.0) if s.application.is_none() && s.restore.is_none() => format!("{mark}{}", outage_of(result)),
        Some(ms) => format!("{mark}{}", seconds(ms)),
    }
}

fn loss(row: &Row<'_>) -> String {
    let loss = &row.loss;
    let amount = match (loss.ms, row.summary.rpo.most_lost_writes()) {
        _ if loss.value == NOT_MEASURED => return loss.value.clone(),
        _ if loss.is_open => "all data".to_owned(),
        (Some(ms), _) if loss.lasts_with_fault => format!("> {}", seconds(ms)),
        (Some(ms), _) if ms > 0.0 => seconds(ms),
        _ if !loss.has_harm => return "none".to_owned(),
        (_, writes) => plural(writes.unwrap_or(0), "write"),
    };
    let is_judged = loss.has_objective() || row.summary.verdict != Verdict::Ok || row.summary.is_control();
    if is_judged { amount } else { format!("{amount}, not judged") }
}
