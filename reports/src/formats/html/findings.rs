//! Renders the findings of the summary, each with its title, its cause and its fixes, and the picture of the worst one.

use super::cover::with_code;
use super::legend::legend;
use super::links::{Links, viewer};
use super::overview::class;
use super::paper::Printed;
use super::parts::{cell, figure, note, number_cell, table};
use crate::analysis::account::{Account, Place};
use crate::analysis::cover::advice::{Effects, some};
use crate::analysis::cover::findings::{Finding, Findings, NO_FIX, Numbered};
use crate::analysis::cover::sentences::{self, no_advice};
use crate::formats::svg::swimlanes;
use crate::result::Campaign;
use crate::text::plural;
use maud::{Html, html};

/// Further findings are only counted, because each needs a page of the viewer.
pub(super) const FINDINGS_MAX: usize = 64;

/// A finding names this many further drills, and counts the others.
const NAMED_MAX: usize = 12;

/// Renders the findings with the most harmful first. The changes that belong to no finding follow, and then how the
/// changes were measured, or why none was.
pub(super) fn findings(
    campaign: &Campaign,
    found: &Findings<'_>,
    printed: &Printed,
    links: Links<'_>,
) -> Html {
    let Findings { all, rest, other_changes } = found;
    let noun = campaign.noun();
    let further = |count: usize| plural(count as u64, "further finding");
    let unprinted = Vec::from_iter(all[printed.at_all..].iter().map(|it| &it.row.summary.name));
    html! {
        @if !all.is_empty() {
            h2 { (plural((all.len() + rest.len()) as u64, "finding")) @if all.len() > 1 { span.soft { ", the most harmful first" } } } "\n"
        }
        @for (at, one) in all.iter().enumerate() { (finding(campaign, at, one, printed, links)) }
        @if !unprinted.is_empty() {
            p.paper { "report.html has " (further(unprinted.len())) ", in " (some(&unprinted, noun)) "." } "\n"
        }
        @if !rest.is_empty() { p { "The details explain " (further(rest.len())) "." } "\n" }
        @if !other_changes.is_empty() {
            h2 { "Further changes that would help" } "\n"
            div.finding.plain { dl { @for one in other_changes { (change(one, false)) } } } "\n"
        }
        @if let Some(advice) = &campaign.cover.advice {
            (note(with_code(&advice.method())))
            @if let Some(found) = advice.effects() { (effects(&found)) }
            @for sentence in advice.unplaced_rejections() { (note(with_code(sentence))) }
        } @else if !all.is_empty() || !other_changes.is_empty() {
            (note(with_code(no_advice(campaign))))
        }
    }
}

fn finding(campaign: &Campaign, at: usize, one: &Finding<'_>, printed: &Printed, links: Links<'_>) -> Html {
    let row = &one.row;
    let is_short = at >= printed.in_full;
    let has_example = one.cause.example(campaign).is_some();
    html! {
        article id={ "finding-" (at + 1) } class={ "finding " (class(row.mood)) @if at >= printed.at_all { " screen" } } {
            header {
                h3 { span.number { (at + 1) } " " (with_code(&one.title)) }
                @if row.summary.is_accepted() { " " span.badge.unsure { "! accepted risk" } }
                " " (viewer(address_in_viewer(one, links)))
            }
            "\n"
            dl {
                dt { "Impact" } dd { b.harm { (one.harm()) } " " (drills(campaign, one, links)) } "\n"
                dt { "Cause" }
                dd {
                    (with_code(&one.cause.sentences.join(" ")))
                    @if has_example { " " a.screen href="#transactions" { "See the smallest example." } }
                }
                "\n"
                @if !one.has_measured_fix() { dt { "Fix" } dd { (NO_FIX) } "\n" }
                @if is_short && one.has_measured_fix() {
                    dt.paper { "Fix" } dd.paper { "report.html has a measured change, with its effect and its rollout." } "\n"
                }
                @for numbered in &one.changes { (change(numbered, is_short)) }
                @if let Some(limit) = &one.limit { dt.screen[is_short] { "Note" } dd.screen[is_short] { (with_code(limit)) } "\n" }
            }
            @if at == 0 && !has_example { (picture(campaign, row.index, printed)) }
        }
        "\n"
    }
}

/// A drill has one page in the viewer, so a cause that only another seed shows gets no link.
fn address_in_viewer(one: &Finding<'_>, links: Links<'_>) -> Option<String> {
    let page = links.timeline(one.row.index, one.row.summary)?;
    match one.cause.place {
        Place::Decisive => Some(page),
        Place::Moment { ms } => Some(format!("{page}#t={ms:.3}")),
        Place::OtherRun => None,
    }
}

/// Names the drill that explains a finding, and the others with the same cause.
fn drills(campaign: &Campaign, one: &Finding<'_>, links: Links<'_>) -> Html {
    let others = &one.cause.others;
    let (named, unnamed) = others.split_at(others.len().min(NAMED_MAX));
    html! {
        span.seen {
            "Seen in " a href=(links.details(one.row.index, one.row.summary)) { (one.row.summary.name) }
            @if let Some(title) = one.row.title { " (" (title) ")" }
            @for (at, link) in named.iter().filter_map(|name| links.by_name(campaign, name)).enumerate() {
                (if at == 0 { ", and also in " } else { ", " }) (link)
            }
            @if !unnamed.is_empty() { " and " (unnamed.len()) " more" }
            "."
            @if let Some(worst) = one.worst_case() { " " (worst) }
        }
    }
}

fn picture(campaign: &Campaign, index: usize, printed: &Printed) -> Html {
    let Some(run) = super::worst_run(campaign, index) else { return Html::default() };
    let svg = swimlanes::brief("finding", &campaign.scenarios[index].summary.name, &run);
    html! { div class={ "timeline" @if !printed.has_picture { " screen" } } { (figure("wide", &svg, "")) (legend(&svg)) } }
}

/// Draws a run of the drill with the longest recovery, for a report without findings.
pub(super) fn slowest(
    campaign: &Campaign,
    account: &Account<'_>,
    printed: &Printed,
    links: Links<'_>,
) -> Html {
    let is_slowest = |it: &_| account.slowest().is_some_and(|(result, _)| std::ptr::eq(result, it));
    let Some(index) = campaign.scenarios.iter().position(is_slowest) else { return Html::default() };
    let picture = picture(campaign, index, printed);
    let row = account.row(index);
    let picture = picture.into_string();
    html! {
        @if !picture.is_empty() {
            article.finding.plain.slowest {
                header {
                    h3 { @if campaign.scenarios.len() > 1 { "The longest recovery: " } (row.heading()) } " "
                    (viewer(links.timeline(index, row.summary)))
                }
                p { (with_code(&row.summary.story)) }
                (firedrill_checkers::page::raw(picture))
            }
            "\n"
        }
    }
}

/// Renders a change with its effect, diff, cost and rollout. Paper has it only together with its rollout.
fn change(one: &Numbered<'_>, is_unprinted: bool) -> Html {
    let step = one.step;
    let class = |line: &str| match line.chars().next() {
        Some('-') => "bad",
        Some('+') => "good",
        _ => "soft",
    };
    html! {
        dt.screen[is_unprinted] { (one.label()) }
        dd.fix.screen[is_unprinted] {
            p { span.badge.good[one.is_measured].soft[!one.is_measured] { (one.status()) } " " b { (with_code(&step.change)) } }
            @if let Some(effect) = &one.effect { p.effect { (with_code(effect)) } }
            @if let Some(reference) = one.reference() { p.aside { (reference) } } @else {
                @if !step.lines.is_empty() { pre.diff { @for line in step.diff() { span class=(class(&line)) { (line) } "\n" } } }
                @if !step.cost.is_empty() { p.aside { b { "Cost: " } (with_code(&step.cost)) } }
                @if let Some(rollout) = &one.rollout { p.aside { (with_code(rollout)) } }
            }
        }
        "\n"
    }
}

fn effects(effects: &Effects) -> Html {
    let heading = |(at, heading): (usize, &String)| format!("{}{heading}", if at > 0 { "#" } else { "" });
    let headings: Vec<String> = effects.headings.iter().enumerate().map(heading).collect();
    let figure = |(at, text): (usize, &String)| if at > 0 { number_cell(text) } else { cell(text) };
    let rows = effects.rows.iter().map(|row| row.iter().enumerate().map(figure).collect::<Vec<_>>());
    html! {
        div.effects { (table(&headings.iter().map(String::as_str).collect::<Vec<_>>(), rows)) }
        @if !effects.note.is_empty() { (note(&effects.note)) }
    }
}

pub(super) fn also_seen(account: &Account<'_>, links: Links<'_>) -> Html {
    let (all, more) = sentences::also_seen(account);
    html! {
        @if !all.is_empty() {
            h2 { "Also seen" } "\n"
            ul {
                @for one in all {
                    li { a href=(links.details(one.index, one.summary)) { (one.summary.name) } ": " (with_code(&one.text())) } "\n"
                }
                @if let Some(more) = more { li { (more) } "\n" }
            }
        }
    }
}
