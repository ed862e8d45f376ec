//! Renders the HTML page of a sweep, with the recommendation, a chart and a table of all figures. It works
//! offline and without scripts.

use super::picture::{WIDTHS, anchor};
use super::{Figures, Point, Sweep, layout};
use crate::analysis::headline::Mood;
use crate::formats::html::{document, drawing_file};
use crate::text::capitalised;
use firedrill_checkers::page::raw;
use maud::{Html, html};

const STYLE: &str = include_str!("page.css");

/// The page; `about` says what was run, line by line.
pub fn page(sweep: &Sweep, about: &[String]) -> String {
    let (title, lines) = headline(sweep);
    let body = html! {
        p.product { "Firedrill sweep" } "\n"
        h1 { (title) } "\n"
        @for line in lines { p { (line) } "\n" }
        // No full stop follows the command, because readers copy it.
        @for next in &sweep.untested { p { "Next, " (next.what) ":" br; code { (next.command) } } "\n" }
        @if !sweep.tested.is_empty() { ul.small { @for one in &sweep.tested { li { (one.line()) } } } "\n" }
        figure {
            @for (class, width) in WIDTHS {
                div class={ "chart " (class) } { (raw(picture(class, sweep, width))) } "\n"
            }
            figcaption {
                @if sweep.growth.is_some() { "Each dot is the worst run at a tested size. A time that never ended has no dot." }
                @else { (caption(sweep)) }
            }
        }
        "\n"
        p.soft.small { (capitalised(sweep.legend())) "." } "\n"
        (table(sweep))
        footer { @for line in about { p { (line) } } } "\n"
    };
    document(&format!("Firedrill: {title}"), STYLE, body)
}

/// The picture of the page alone, as an SVG file.
pub fn picture_file(sweep: &Sweep) -> String {
    let (class, width) = WIDTHS[0];
    drawing_file(&picture(class, sweep, width), STYLE)
}

fn picture(id: &str, sweep: &Sweep, width: f64) -> String {
    sweep
        .growth
        .as_ref()
        .map_or_else(|| super::picture::picture(id, sweep, width), |it| it.picture(id, width))
}

fn headline(sweep: &Sweep) -> (String, Vec<String>) {
    if let Some(growth) = &sweep.growth {
        let lines =
            growth.redundancy().into_iter().chain(sweep.doubts()).map(|line| capitalised(&line) + ".");
        return (capitalised(&growth.finding), lines.collect());
    }
    let mut lines = Vec::new();
    let missed = sweep.target.as_ref().and_then(super::Target::miss);
    let title = match (&sweep.best, &sweep.worst) {
        (Some(best), _) => {
            lines.extend([capitalised(&best.why), best.sure.sentence()]);
            match missed {
                Some(_) => format!("None of these values meets the target; the best is {}", best.set),
                None => format!("Best: {}", best.set),
            }
        }
        (None, None) if missed.is_some() => "None of these values meets the target".to_owned(),
        (_, Some(worst)) => {
            lines.push(capitalised(&worst.why));
            format!("Worst: {}", worst.set)
        }
        _ if sweep.partial => "No result yet".to_owned(),
        _ if !sweep.doubts().is_empty() => "Inconclusive".to_owned(),
        _ => "No run shows an outage or a lost write".to_owned(),
    };
    lines.extend(missed.as_deref().map(capitalised));
    lines.extend(sweep.doubts().iter().map(|why| format!("Inconclusive: {why}")));
    lines.extend(sweep.shortened.iter().cloned());
    if sweep.no_difference {
        lines.push(capitalised(super::NO_DIFFERENCE));
    }
    if sweep.only_failures {
        lines.push(capitalised(super::ONLY_FAILURES));
    }
    if sweep.partial {
        lines.push("The sweep was interrupted: some runs are missing".to_owned());
    }
    (title, lines.into_iter().map(|line| line + ".").collect())
}

fn caption(sweep: &Sweep) -> &'static str {
    if sweep.best.is_some() {
        "Nearer to the lower left corner is better. Large and ticked: the recommended setting. Filled: no other setting is better in \
         one figure and worse in none. Hollow: another one is, so it got no further runs. Select a dot for its figures."
    } else {
        "Dots are medians, bars reach from the shortest to the longest run. Select a dot for its figures."
    }
}

/// Combinations in one table that has the scenarios in its rows. More continue in another table, so that the page does not scroll
/// sideways.
const COLUMNS_MAX: usize = 5;

/// A cell of the table: its class and its text.
type Cell = (&'static str, String);

fn table(sweep: &Sweep) -> Html {
    let target = sweep.shows_target().then_some("target");
    let labels: Vec<&str> =
        layout::names(sweep).into_iter().chain(target).chain(["runs", "result"]).collect();
    let settings: Vec<String> =
        sweep.points.iter().map(|point| format!("{}{}", point.set, layout::today(point))).collect();
    let cells: Vec<Vec<Cell>> =
        sweep.points.iter().zip(&sweep.cells).map(|(point, figures)| cells(sweep, point, figures)).collect();
    // The row or column of a combination is the target of its dot in the picture.
    let class = |number: usize| sweep.sign(&sweep.points[number]).0;
    if !layout::has_scenarios_in_rows(sweep) {
        let headings = html! { @for label in &labels { th scope="col" { (label) } } };
        let rows = html! {
            @for (number, (setting, cells)) in settings.iter().zip(&cells).enumerate() {
                tr id=(anchor(number)) class=(class(number)) { (row(setting, labels.iter().copied().zip(cells))) } "\n"
            }
        };
        return framed("setting", headings, rows);
    }
    let part = |numbers: &[usize]| {
        let headings = html! {
            @for &number in numbers { th scope="col" id=(anchor(number)) class=(class(number)) { (settings[number]) } }
        };
        let rows = html! {
            @for (at, label) in labels.iter().enumerate() {
                tr { (row(label, numbers.iter().map(|&n| (settings[n].as_str(), &cells[n][at])))) } "\n"
            }
        };
        framed("scenario", headings, rows)
    };
    let numbers: Vec<usize> = (0..settings.len()).collect();
    html! { @for some in numbers.chunks(COLUMNS_MAX) { (part(some)) } }
}

/// Renders a table. `corner` is the heading of its first column.
fn framed(corner: &str, headings: Html, rows: Html) -> Html {
    html! {
        table.cards { thead { tr { th scope="col" { (corner) } (headings) } } tbody { "\n" (rows) } } "\n"
    }
}

/// Renders the cells of a row. Each cell after the first comes with the heading of its column.
fn row<'a>(first: &str, cells: impl Iterator<Item = (&'a str, &'a Cell)>) -> Html {
    html! {
        td data-label="" class="w" { (first) }
        @for (label, (class, text)) in cells { td data-label=(label) class=(class) { (text) } }
    }
}

/// The figures of a combination in each scenario, whether it meets the target, its runs and its result.
fn cells(sweep: &Sweep, point: &Point, figures: &[Figures]) -> Vec<Cell> {
    let class = |is_bad| if is_bad { "bad" } else { "" };
    let mut cells: Vec<Cell> = figures
        .iter()
        .map(|cell| (class(cell.mood() == Mood::Bad), cell.words(sweep.shows_target())))
        .collect();
    if sweep.shows_target() {
        let word = point.meets_target.map_or("unsure", |met| if met { "met" } else { "missed" });
        cells.push((class(point.meets_target == Some(false)), word.to_owned()));
    }
    cells.push(("", layout::runs(point)));
    cells.push((
        "",
        point
            .beaten_by
            .as_ref()
            .map_or(sweep.sign(point).0.to_owned(), |by| format!("beaten by {}", by.short())),
    ));
    cells
}
