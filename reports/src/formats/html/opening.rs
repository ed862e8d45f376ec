//! Renders the first screen of the report: the verdict and the figures against their objectives. The grid of drills is here too.

use super::cover::with_code;
use super::links::Links;
use super::overview::{class, sign};
use super::paper::Paper;
use crate::analysis::account::Account;
use crate::analysis::cover::classes::{Classes, Entry, PATCHED, outlook};
use crate::analysis::cover::figures::{KeyFigure, MAIN_FIGURES, TIMES, key_figures, notable_figures};
use crate::analysis::cover::grid::{Cell, Grid};
use crate::analysis::headline;
use crate::result::Campaign;
use crate::text::{Mood, NOT_MEASURED, capitalised, count, plural};
use maud::{Html, html};

/// With more drills, a cell has only its symbol.
pub(super) const TITLED_MAX: usize = 64;

/// A longer value gets smaller type, so that it stays on one line.
const LARGE_MAX: usize = 16;

/// A table keeps this many lines of paper free for the findings.
const RESERVE: usize = 50;

pub(super) fn verdict(campaign: &Campaign, account: &Account<'_>) -> Html {
    let (answer, mood) = headline::verdict(campaign, account);
    html! {
        p class={ "result " (class(mood)) } {
            span.symbol aria-hidden="true" { (sign(mood)) } " "
            span { span.question { (headline::QUESTION) } " " b { (answer) } }
        }
        "\n"
    }
}

/// Renders the figures. Drills get a line for each and the table of their classes, and other scenarios get four cards.
pub(super) fn figures(campaign: &Campaign, account: &Account<'_>, paper: &Paper, links: Links<'_>) -> Html {
    let classes = Classes::of(campaign, account);
    let steps = campaign.cover.advice.iter().flat_map(|advice| &advice.steps);
    let needs_script = steps.flat_map(|step| &step.rehearsal).any(|it| !it.needs_steps.is_empty());
    let mut cards =
        if classes.is_some() { notable_figures(campaign, account) } else { key_figures(campaign, account) };
    let lines = cards.split_off(if classes.is_some() { 0 } else { cards.len().min(MAIN_FIGURES) });
    html! {
        @if !cards.is_empty() {
            div.figures.more[!paper.takes(&[""], 8, 0)] { @for figure in &cards { (card(campaign, figure, links)) } } "\n"
        }
        div.lines {
            @for figure in &lines {
                @let worst = capitalised(&figure.worst.text());
                // The worst case has about half of a line.
                @let is_printed = paper.takes(&[worst.repeat(2)], 0, if TIMES.contains(&figure.label) { 0 } else { RESERVE });
                p class={ "further " (class(figure.state.mood())) @if !is_printed { " more" } } {
                    span.label { (capitalised(figure.label)) } " " (state(figure)) " "
                    span.objective { (objective(figure)) } " " span { (with_code(&worst)) }
                }
                "\n"
            }
        }
        @if let Some(classes) = &classes { (table_of(classes, paper)) }
        @if let Some(outlook) = outlook(campaign) { p.outlook.more[!paper.takes(&[&outlook], 1, 0)] { (outlook) @if needs_script { " Roll it out only with its script." } } "\n" }
    }
}

/// On a phone, each row has its label and its objectives in one line, and a further line for today and for the patch.
fn table_of(Classes { headings, rows, .. }: &Classes, paper: &Paper) -> Html {
    let entry = |at: usize, it: &Entry| {
        let is_result = at >= 3 && at.is_multiple_of(3);
        html! {
            td class={ (class(it.mood)) @if is_result { " outcome" } } data-label=[(at > 0 && !it.words.is_empty()).then_some(headings[at])] {
                @if it.mood == Mood::Bad || is_result && it.mood != Mood::Plain { (sign(it.mood)) "\u{a0}" }
                (if at == 0 { capitalised(&it.words) } else { it.words.clone() })
            }
        }
    };
    html! {
        table.classes.patched[headings.len() > PATCHED] {
            thead { tr { @for heading in *headings { th scope="col" { (capitalised(heading)) } } } }
            tbody {
                @for row in rows {
                    @let lines = row.iter().map(|it| it.words.len().div_ceil(16)).max().unwrap_or(0);
                    tr class=[(!paper.takes(&[""], lines.max(1), RESERVE)).then_some("more")] { @for (at, it) in row.iter().enumerate() { (entry(at, it)) } } "\n"
                }
            }
        }
        "\n"
    }
}

/// Renders the sentences that limit the verdict and its figures.
pub(super) fn limits(account: &Account<'_>, paper: &Paper) -> Html {
    let limits = account.limits();
    html! {
        @if !limits.is_empty() {
            ul.limits { @for limit in &limits { li class=[(!paper.takes(&[limit], 0, 0)).then_some("more")] { (with_code(limit)) } " " } } "\n"
        }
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
        div.drills.mosaic[total > TITLED_MAX] {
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
            @if has_title { " " span { strong { (s.name) } " " small { @if cell.title != s.name { (cell.title) (separator) } (figures) } } }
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
