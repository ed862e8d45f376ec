//! Renders the first screen of the report: the verdict, the four figures against their objectives, and the grid of drills.

use super::cover::with_code;
use super::links::Links;
use super::overview::{class, sign};
use crate::analysis::account::Account;
use crate::analysis::cover::figures::{KeyFigure, MAIN_FIGURES, key_figures};
use crate::analysis::cover::grid::{Cell, Grid};
use crate::analysis::headline;
use crate::result::Campaign;
use crate::text::{NOT_MEASURED, capitalised, count, plural};
use maud::{Html, html};

/// With more drills, a screen shows only their titles, so that the first finding stays in sight.
const ROOMY_MAX: usize = 10;
/// With more, a cell has only its symbol.
pub(super) const TITLED_MAX: usize = 64;

/// A longer value gets smaller type, so that it stays on one line.
const LARGE_MAX: usize = 16;

pub(super) fn verdict(campaign: &Campaign, account: &Account<'_>) -> Html {
    let answer = headline::verdict(campaign, account);
    html! {
        p class={ "result " (class(answer.mood)) } {
            span.symbol aria-hidden="true" { (sign(answer.mood)) } " "
            span { span.question { (answer.question) } " " b { (answer.short) } }
        }
        "\n"
    }
}

/// Renders a card for each of the four figures, a line for each figure of the transactions, and the limits of them all.
pub(super) fn figures(campaign: &Campaign, account: &Account<'_>, links: Links<'_>) -> Html {
    let all = key_figures(campaign, account);
    let (main, further) = all.split_at(all.len().min(MAIN_FIGURES));
    let limits = account.limits();
    html! {
        div.figures { @for figure in main { (card(campaign, figure, links)) } } "\n"
        @for figure in further {
            p class={ "further " (class(figure.state.mood())) } {
                a.label href="#transactions" { (capitalised(figure.label)) } " " (state(figure)) " "
                span.objective { (objective(figure)) } " " span { (with_code(&capitalised(&figure.worst.text()))) }
            }
            "\n"
        }
        @if !limits.is_empty() { ul.limits { @for limit in &limits { li { (with_code(limit)) } " " } } "\n" }
    }
}

fn state(figure: &KeyFigure) -> Html {
    html! { span.state { (figure.state.symbol()) " " (figure.state.word()) } }
}

fn objective(figure: &KeyFigure) -> Html {
    html! { (if figure.is_default { "No objective; " } else { "Objective: " }) b { (figure.objective) } }
}

fn card(campaign: &Campaign, figure: &KeyFigure, links: Links<'_>) -> Html {
    let worst = &figure.worst;
    let (value, rest) = split(&worst.value);
    let drill = worst.drill.as_ref().and_then(|name| links.by_name(campaign, name));
    html! {
        div class={ "key " (class(figure.state.mood())) } {
            div.head { span.label { (capitalised(figure.label)) } " " (state(figure)) } " "
            div.value.long[value.chars().count() > LARGE_MAX].soft[value == NOT_MEASURED] { (capitalised(value)) } " "
            div.rest { (rest) @if let Some(drill) = drill { (if rest.is_empty() { "in " } else { ", in " }) (drill) (worst.more()) } } " "
            div.objective { (objective(figure)) }
        }
        "\n"
    }
}

/// Splits a value where its explanation begins, so that only the beginning is set in large type.
fn split(value: &str) -> (&str, &str) {
    let breaks = [" (", ", ", "; ", " for ", " in "].into_iter().filter_map(|it| value.find(it));
    let (start, rest) = value.split_at(breaks.min().unwrap_or(value.len()));
    let rest = rest.trim_start_matches([',', ';', ' ']);
    let bracketed = rest.strip_prefix('(').and_then(|it| it.strip_suffix(')')).filter(|it| !it.contains('('));
    (start, bracketed.unwrap_or(rest))
}

/// Renders a cell for each drill. The counts beside the heading are also the legend of the symbols.
pub(super) fn grid(grid: &Grid<'_>, noun: &str, links: Links<'_>) -> Html {
    let total = grid.cells().count();
    html! {
        div.tally {
            h2 { (plural(total as u64, noun)) }
            @for (outcome, drills) in grid.tally() {
                @let [symbol, words] = outcome.in_words();
                " " span class=(class(outcome.mood())) { b { (symbol) } " " (count(drills)) " " (words) }
            }
        }
        "\n"
        div.drills.dense[total > ROOMY_MAX].mosaic[total > TITLED_MAX] {
            @for (heading, cells) in &grid.groups {
                @if !heading.is_empty() { h3 { (heading) } }
                ul { @for one in cells { li { (cell(one, total <= TITLED_MAX, links)) } "\n" } }
            }
        }
        "\n"
    }
}

fn cell(cell: &Cell<'_>, has_title: bool, links: Links<'_>) -> Html {
    let s = cell.row.summary;
    let [symbol, words] = cell.outcome.in_words();
    let figures = cell.figures();
    let separator = if figures.is_empty() { "" } else { ": " };
    let hint = format!("{} {words}{separator}{figures}", s.name);
    html! {
        a class=(class(cell.outcome.mood())) href=(links.details(cell.row.index, s)) title=(hint) {
            b role="img" aria-label=(words) { (symbol) }
            @if has_title { " " span { (cell.title) " " small { @if cell.title != s.name { (s.name) (separator) } (figures) } } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_split_before_its_explanation_and_not_inside_a_number() {
        assert_eq!(split("1,020 s (write gap)"), ("1,020 s", "write gap"));
        assert_eq!(split("5 s (write gap) (of 9 s)"), ("5 s", "(write gap) (of 9 s)"));
        assert_eq!(split("two primaries, losing 3 writes"), ("two primaries", "losing 3 writes"));
        assert_eq!(split("none"), ("none", ""));
    }
}
