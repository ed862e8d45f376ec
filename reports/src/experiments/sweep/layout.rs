//! Lays out the table of a sweep for a terminal. It has a row for each combination of values and a column for
//! each scenario, and is transposed if there are too many scenarios.

use super::{Point, Sweep};
use crate::table::{Cell, Table};
use crate::text::{Style, count};

/// More scenarios than this do not fit side by side.
const SCENARIOS_IN_COLUMNS: usize = 3;

/// Whether each scenario has a row.
pub(super) fn has_scenarios_in_rows(sweep: &Sweep) -> bool {
    names(sweep).len() > SCENARIOS_IN_COLUMNS
}

/// The table in lines of at most `width` characters.
pub(super) fn text(sweep: &Sweep, width: usize, style: Style) -> String {
    if !has_scenarios_in_rows(sweep) {
        return by_setting(sweep).text(width, style);
    }
    // Combinations that do not fit beside the others continue in another table.
    let fits =
        |table: Table| table.text(usize::MAX, Style::Plain).lines().all(|line| line.chars().count() <= width);
    let mut tables = Vec::new();
    let mut from = 0;
    while from < sweep.points.len() {
        let more = (from + 2..=sweep.points.len()).take_while(|until| fits(by_scenario(sweep, from..*until)));
        let until = more.last().unwrap_or(from + 1);
        tables.push(by_scenario(sweep, from..until).text(width, style));
        from = until;
    }
    tables.join("\n")
}

/// The end of the legend, if some cell has a star.
pub(super) fn star(sweep: &Sweep) -> &'static str {
    let has_star =
        has_scenarios_in_rows(sweep) && sweep.cells.iter().flatten().any(|cell| cell.unwanted > 0.0);
    if has_star { "; *: unwanted failovers" } else { "" }
}

pub(super) fn names(sweep: &Sweep) -> Vec<&str> {
    let scenarios = sweep.points.first().map_or(&[][..], |point| &point.scenarios);
    scenarios.iter().map(|scenario| scenario.name.as_str()).collect()
}

pub(super) fn runs(point: &Point) -> String {
    count(point.scenarios.iter().map(|scenario| scenario.runs).sum())
}

/// The mark of the values that the scenarios have now.
pub(super) fn today(point: &Point) -> &'static str {
    if point.today { " (today)" } else { "" }
}

fn by_setting(sweep: &Sweep) -> Table {
    let slowest = sweep.shows_target();
    let target = slowest.then_some("target");
    let headings: Vec<&str> =
        ["", "setting"].into_iter().chain(names(sweep)).chain(target).chain(["runs"]).collect();
    let mut table = Table::new(&headings).right(&[headings.len() - 1]);
    for (point, cells) in sweep.points.iter().zip(&sweep.cells) {
        let (sign, mood) = sweep.sign(point);
        let mut row = vec![Cell::new(sign, mood), Cell::new(&format!("{}{}", point.set, today(point)), mood)];
        row.extend(cells.iter().map(|cell| Cell::new(&cell.words(slowest), cell.mood())));
        row.extend(target.map(|_| point.standing()));
        row.push(runs(point).into());
        table.row(row);
    }
    table
}

/// The table of some combinations. The names of the varied values stand once, in the corner.
fn by_scenario(sweep: &Sweep, range: std::ops::Range<usize>) -> Table {
    let points = &sweep.points[range.clone()];
    let cells = &sweep.cells[range];
    let slowest = sweep.shows_target();
    let mut table = Table::default();
    let mut add = |label: &str, cells: Vec<Cell>| table.row([Cell::from(label)].into_iter().chain(cells));
    let of_points = |cell: &dyn Fn(&Point) -> Cell| points.iter().map(cell).collect::<Vec<_>>();
    add(&points[0].set.names(), of_points(&|point| (point.set.short() + today(point)).into()));
    for (at, name) in names(sweep).into_iter().enumerate() {
        add(
            name,
            cells.iter().map(|cells| Cell::new(&cells[at].short_words(slowest), cells[at].mood())).collect(),
        );
    }
    if slowest {
        add("target", of_points(&Point::standing));
    }
    add("runs", of_points(&|point| runs(point).into()));
    add(
        "result",
        of_points(&|point| {
            let (sign, mood) = sweep.sign(point);
            Cell::new(sign, mood)
        }),
    );
    table
}
