//! Renders the findings of the summary, each with its harm, its cause, its fixes and their rollout, and its picture.

use super::cover::with_code;
use super::links::{Links, viewer};
use super::overview::class;
use super::paper::Paper;
use super::parts::{cell, note, number_cell, table};
use crate::analysis::account::{Account, Place};
use crate::analysis::cover::advice::Effects;
use crate::analysis::cover::findings::{Finding, Findings, NO_FIX, Numbered, has_table_of_effects, rollouts};
use crate::analysis::cover::sentences::{self, no_advice};
use crate::result::Campaign;
use crate::result::rehearsal::Rehearsal;
use crate::text::{capitalised, plural};
use maud::{Html, html};

/// The findings keep this many lines of paper free for the limits and the accepted risks.
const RESERVE: usize = 8;

/// Further findings are only counted, because each needs a page of the viewer.
pub(super) const FINDINGS_MAX: usize = 64;

/// A finding names this many further drills, and counts the others.
const NAMED_MAX: usize = 12;

/// Renders the findings with the most harmful first. The changes that belong to no finding follow, and then how the
/// changes were measured, or why none was.
pub(super) fn findings(campaign: &Campaign, found: &Findings<'_>, paper: &Paper, links: Links<'_>) -> Html {
    let Findings { all, rest, other_changes } = found;
    let in_full = all.iter().take_while(|one| paper.takes(&printed_texts(one), 3, RESERVE)).count();
    let unprinted = &all[in_full..];
    let in_brief =
        unprinted.iter().take_while(|one| paper.takes(&[in_one_line(one)], 0, RESERVE / 2)).count();
    let further = |count: usize| plural(count as u64, "further finding");
    html! {
        @if !all.is_empty() {
            h2 { (plural((all.len() + rest.len()) as u64, "finding")) @if all.len() > 1 { span.soft { ", the most harmful first" } } } "\n"
        }
        @for (at, one) in all.iter().enumerate() { (finding(campaign, at, one, at < in_full, links)) }
        @for (at, one) in unprinted[..in_brief].iter().enumerate() {
            p.paper { b { (in_full + at + 1) } " " (with_code(&in_one_line(one))) } "\n"
        }
        @if unprinted.len() > in_brief { p.paper { "report.html has " (further(unprinted.len() - in_brief)) "." } "\n" }
        @if !rest.is_empty() { p { "The details explain " (further(rest.len())) "." } "\n" }
        div.more {
            @if !other_changes.is_empty() {
                h2 { "Further changes that would help" } "\n"
                div.finding.plain { dl { (changes(other_changes)) (all_rollouts(other_changes, true)) } } "\n"
            }
            @if let Some(advice) = &campaign.cover.advice {
                (note(with_code(&advice.method())))
                @if let Some(found) = advice.effects() && has_table_of_effects(campaign) { (effects(&found)) }
                @for sentence in advice.unplaced_rejections() { (note(with_code(sentence))) }
            } @else if !all.is_empty() || !other_changes.is_empty() {
                (note(with_code(no_advice(campaign))))
            }
        }
    }
}

fn in_one_line(one: &Finding<'_>) -> String {
    format!("{} ({}).", one.title, one.harm_in_brief())
}

/// Returns the paragraphs of a finding on paper.
fn printed_texts(one: &Finding<'_>) -> Vec<String> {
    let mut all = vec![one.harm(), one.cause.sentences.join(" ")];
    all.push(format!(
        "Seen in {} ({}), {}",
        one.row.summary.name,
        one.row.heading(),
        one.cause.others.join(", ")
    ));
    all.extend(one.worst_case().into_iter().chain(one.limit.clone()));
    let fixes = one.changes.iter().filter(|it| it.is_measured);
    all.extend(fixes.map(|it| {
        format!("{} {} {}", it.status(), it.step.change, it.effect.as_deref().unwrap_or_default())
    }));
    all.extend(rollouts(&one.changes).into_iter().map(summary_of_rollout));
    all
}

fn finding(campaign: &Campaign, at: usize, one: &Finding<'_>, is_printed: bool, links: Links<'_>) -> Html {
    let row = &one.row;
    let has_example = one.cause.example(campaign).is_some();
    html! {
        article id={ "finding-" (at + 1) } class={ "finding " (class(row.mood)) @if !is_printed { " more" } } {
            header {
                h3 { span.number { (at + 1) } " " (with_code(&one.title)) }
                @if row.summary.is_accepted() { " " span.badge.unsure { "! accepted risk" } }
                " " (viewer(address_in_viewer(one, links)))
            }
            "\n"
            dl {
                dt { "Impact" }
                dd {
                    b.harm { (one.harm()) @if let Some(worst) = one.worst_case() { " " (worst) } } " "
                    (drills(campaign, one, links))
                }
                "\n"
                dt { "Cause" }
                dd {
                    (with_code(&one.cause.sentences.join(" ")))
                    @if has_example { " " a.screen href="#transactions" { "See the smallest example." } }
                }
                "\n"
                @if !one.has_measured_fix() { dt { "Fix" } dd { (NO_FIX) } "\n" }
                (changes(&one.changes))
                @if let Some(limit) = &one.limit { dt { "Remains" } dd { (with_code(limit)) } "\n" }
                @if one.cause.place != Place::OtherRun && let Some(run) = super::worst_run(campaign, row.index) {
                    dt.more { "Run" }
                    dd.more {
                        (super::harms::picture(&row.summary.name, &run))
                        @if row.summary.runs > 1 { p.aside { "The impact is the worst of " (row.summary.runs) " runs." } }
                    }
                    "\n"
                }
                (all_rollouts(&one.changes, at == 0))
                @if let Some(failure) = one.failure() { dt.more { "Replay" } dd.more { code { (failure.replay) } } "\n" }
            }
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
        }
    }
}

/// Draws a run of the drill with the longest recovery, for a report without findings.
pub(super) fn slowest(campaign: &Campaign, account: &Account<'_>, links: Links<'_>) -> Html {
    let is_slowest = |it: &_| account.slowest().is_some_and(|(result, _)| std::ptr::eq(result, it));
    let Some(index) = campaign.scenarios.iter().position(is_slowest) else { return Html::default() };
    let Some(run) = super::worst_run(campaign, index) else { return Html::default() };
    let row = account.row(index);
    html! {
        article.finding.plain.slowest.more {
            header {
                h3 { @if campaign.scenarios.len() > 1 { "The longest recovery: " } (row.heading()) } " "
                (viewer(links.timeline(index, row.summary)))
            }
            p { (with_code(&row.summary.story)) }
            (super::harms::picture(&row.summary.name, &run))
        }
        "\n"
    }
}

/// Renders each change with its effect, its diff, its cost and its preconditions.
fn changes(all: &[Numbered<'_>]) -> Html {
    let class = |line: &str| match line.chars().next() {
        Some('-') => "bad",
        Some('+') => "good",
        _ => "soft",
    };
    html! {
        @for one in all {
            @let step = one.step;
            @let needs = step.preconditions_in_words().join(" ");
            dt class=[(!one.is_measured).then_some("more")] { (one.label()) }
            dd.fix.more[!one.is_measured] {
                p {
                    span.badge.good[one.is_measured].soft[!one.is_measured] { (one.status()) } " " b { (with_code(&step.change)) }
                    @if let Some(effect) = &one.effect { " " span.effect { (with_code(effect)) } }
                }
                @if !step.lines.is_empty() { pre.diff.more { @for line in step.diff() { span class=(class(&line)) { (line) } "\n" } } }
                @if let Some(reference) = one.reference() { p.aside.more { (reference) } } @else {
                    @if !step.cost.is_empty() { p.aside.more { b { "Cost: " } (with_code(&step.cost)) } }
                    @if !needs.is_empty() { p.aside.more { b { "Note: " } (with_code(&needs)) } }
                }
            }
            "\n"
        }
    }
}

/// Paper has no room for the steps, but must not suggest that a plain restart will do.
fn summary_of_rollout(rehearsal: &Rehearsal) -> String {
    match rehearsal.instructions() {
        Some((instruction, _)) if rehearsal.script.is_some() => instruction,
        _ if rehearsal.verdict == crate::result::rehearsal::Verdict::Passed => {
            "Follow the steps in report.html.".to_owned()
        }
        _ => rehearsal.outcome_in_words(),
    }
}

/// The findings share their steps, so only the first one needs them `in_sight`.
fn all_rollouts(changes: &[Numbered<'_>], in_sight: bool) -> Html {
    html! {
        @for rehearsal in rollouts(changes) {
            dt { "Rollout" }
            dd {
                p.paper { (with_code(&summary_of_rollout(rehearsal))) }
                div.more {
                    @let outcome = html! { p.aside { (with_code(&rehearsal.outcome_in_words())) } };
                    @if let Some((instruction, steps)) = rehearsal.instructions() {
                        details open[in_sight] {
                            summary { (with_code(&instruction)) " " span.soft { "(" (plural(steps.len() as u64, "step")) " for all changes to this database)" } }
                            ol { @for step in steps { li { (with_code(&capitalised(step))) "." } } }
                            (outcome)
                        }
                    } @else {
                        (outcome)
                    }
                }
            }
            "\n"
        }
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
