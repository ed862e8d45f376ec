//! Renders the summary as HTML. While the details are collapsed, only the summary is printed. This module also
//! lists the files of real programs for the details.

use super::overview::{class, sign};
use super::parts::{cell, note, number_cell, table};
use super::{Details, chart, timeline_of};
use crate::analysis::account::{Account, Explanation};
use crate::analysis::cover::advice::Effects;
use crate::analysis::cover::objectives::{EXPLANATION, STORY_MAX, rows, shortened};
use crate::analysis::cover::sentences::{
    changed_files, changes, exceptions, explanations, facts, files, no_advice, reservations, title,
};
use crate::analysis::headline::answers;
use crate::result::cover::Step;
use crate::result::{Campaign, ScenarioSummary};
use maud::{Markup, html};

/// The scenarios at the positions in `timelines` have an interactive timeline in the folder of the report.
pub(super) fn cover(campaign: &Campaign, details: Details, timelines: &[usize]) -> Markup {
    let ([verdict, ..], account) = (answers(campaign), Account::of(campaign));
    let link = |index: usize, s: &ScenarioSummary| {
        if timelines.contains(&index) { timeline_of(s) } else { details.link(index, s) }
    };
    let (rows, others) = rows(&account);
    html! {
        main.cover {
            "\n"
            header { div.product { "Firedrill report" } h1 { (title(campaign)) } } "\n"
            div class={ "verdict " (class(verdict.mood)) } {
                div.result { (sign(verdict.mood)) " " (verdict.question) " " (verdict.short) }
                p { (account.findings().join(" ")) }
            }
            "\n"
            @if !campaign.scenarios.is_empty() {
                h2 { "Results against the objectives" } "\n"
                (chart::chart(&rows, |row| link(row.index, row.summary)))
                (note(html! {
                    @if let Some(others) = others { (others) " " }
                    (chart::LEGEND) " " (EXPLANATION)
                    @if !timelines.is_empty() { span.screen { " A failure's name leads to the timeline of its worst run." } }
                }))
                @for (heading, items) in exceptions(campaign) { (list(heading, &items)) }
                @for (heading, all, more) in explanations(&account) { (explained(heading, &all, more, &link)) }
                (advice(campaign))
            }
            h2 { "What was tested" } "\n"
            dl { "\n" @for (label, text) in facts(campaign) { dt { (label) } dd { (text) } "\n" } } "\n"
            @if let Some(comparison) = &campaign.comparison {
                (list(&format!("Against the baseline: {}", comparison.phrase()), &changes(comparison)))
            }
            @for (heading, items) in reservations(campaign) { (list(heading, &items)) }
            // On paper, the person who accepts the results signs here.
            div.signature { span { "Reviewed by" } span { "Date" } span { "Signature" } } "\n"
        }
        "\n"
    }
}

fn explained(
    heading: &str,
    all: &[Explanation<'_>],
    more: Option<String>,
    link: &dyn Fn(usize, &ScenarioSummary) -> String,
) -> Markup {
    html! {
        @if !all.is_empty() {
            h2 { (heading) } "\n"
            ul.causes {
                "\n"
                @for one in all { li { a href=(link(one.index, one.summary)) { (one.summary.name) } (story(one.summary)) ": " (with_code(&one.text())) } "\n" }
                @if let Some(more) = more { li { (more) } "\n" }
            }
            "\n"
        }
    }
}

/// On paper, the picture has no room for the stories, so the causes have them.
fn story(s: &ScenarioSummary) -> Markup {
    html! { @if !s.story.is_empty() { span.paper { " (" (with_code(shortened(&s.story, STORY_MAX).trim_end_matches('.'))) ")" } } }
}

fn advice(campaign: &Campaign) -> Markup {
    html! {
        h2 { "Changes that would help most" } "\n"
        @if let Some(advice) = &campaign.cover.advice {
            (note(with_code(&advice.method())))
            (steps(&advice.steps))
            @if let Some(found) = advice.effects() { (effects(&found)) }
            @for sentence in &advice.rejected { (note(with_code(sentence))) }
            @if let Some(sentence) = advice.about_untested() { (note(sentence)) }
            (steps(&advice.untested))
        } @else {
            p { (with_code(no_advice(campaign))) }
            (steps(&campaign.cover.candidates))
        }
        "\n"
    }
}

fn steps(all: &[Step]) -> Markup {
    html! {
        @if !all.is_empty() {
            ol {
                "\n"
                @for step in all {
                    li {
                        b { (with_code(&step.change)) } " " (with_code(&step.cost))
                        @for line in step.lines_in_words() { br; small { (with_code(&line)) } }
                    }
                    "\n"
                }
            }
        }
    }
}

fn effects(effects: &Effects) -> Markup {
    let heading = |(at, heading): (usize, &String)| format!("{}{heading}", if at > 0 { "#" } else { "" });
    let headings: Vec<String> = effects.headings.iter().enumerate().map(heading).collect();
    let figure = |(at, text): (usize, &String)| if at > 0 { number_cell(text) } else { cell(text) };
    let rows = effects.rows.iter().map(|row| row.iter().enumerate().map(figure).collect::<Vec<_>>());
    html! {
        div.effects { (table(&headings.iter().map(String::as_str).collect::<Vec<_>>(), rows)) }
        @if !effects.note.is_empty() { (note(&effects.note)) }
    }
}

/// Renders a list under its heading, or nothing if it is empty.
fn list(heading: &str, items: &[String]) -> Markup {
    html! {
        @if !items.is_empty() {
            h2 { (heading) } "\n"
            ul { "\n" @for item in items { li { (with_code(item)) } "\n" } } "\n"
        }
    }
}

/// Renders a sentence in which the text between backticks is code. A quoted log line may have a single backtick, which stays.
pub(crate) fn with_code(sentence: &str) -> Markup {
    html! {
        @if sentence.matches('`').count() % 2 == 1 { (sentence) } @else {
            @for (at, part) in sentence.split('`').enumerate() {
                @if at % 2 == 1 { code { (part) } } @else { (part) }
            }
        }
    }
}

/// Every file that real programs loaded, and every change to their configuration, for the details.
pub(super) fn programs(campaign: &Campaign) -> Markup {
    use std::collections::BTreeSet;
    let all = || campaign.scenarios.iter().filter_map(|result| result.summary.programs.as_ref());
    let files = files(campaign);
    if files.is_empty() {
        return Markup::default();
    }
    let cpus: BTreeSet<&String> = all().map(|programs| &programs.fingerprints.cpu).collect();
    let rows = files.into_iter().map(|(path, digest)| [cell(path), cell(digest)]);
    let rows = rows.chain(cpus.into_iter().map(|cpu| [cell("CPU"), cell(cpu)]));
    html! {
        h2 { "Real programs" } "\n"
        (table(&["file", "fingerprint"], rows))
        (list("Changes to your configuration files", &changed_files(campaign)))
    }
}
