//! Renders the summary as HTML. While the details are collapsed, only the summary is printed. This module also
//! lists the files of real programs for the details.

use super::Details;
use super::overview::{class, sign};
use super::parts::{Cell, cell, note, number_cell, styled_cell, table};
use crate::analysis::cover::advice::Effects;
use crate::analysis::cover::objectives::{EXPLANATION, HEADINGS, Measured, Row, rows};
use crate::analysis::cover::sentences::{
    changed_files, changes, facts, files, findings, no_advice, reservations, title,
};
use crate::analysis::headline::{Mood, answers};
use crate::result::Campaign;
use maud::{Markup, PreEscaped, html};

pub(super) fn cover(campaign: &Campaign, details: Details) -> Markup {
    let [verdict, ..] = answers(campaign);
    html! {
        main.cover {
            "\n"
            header { div.product { "Firedrill report" } h1 { (title(campaign)) } } "\n"
            div class={ "verdict " (class(verdict.mood)) } {
                div.result { (sign(verdict.mood)) " " (verdict.question) " " (verdict.short) }
                p { (findings(campaign).join(" ")) }
            }
            "\n"
            h2 { "What was tested" } "\n"
            dl { "\n" @for (label, text) in facts(campaign) { dt { (label) } dd { (text) } "\n" } } "\n"
            @if !campaign.scenarios.is_empty() {
                (results(campaign, details))
                (advice(campaign))
            }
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

fn results(campaign: &Campaign, details: Details) -> Markup {
    let (rows, others) = rows(campaign);
    html! {
        h2 { "Results against the objectives" } "\n"
        (table(&HEADINGS, rows.iter().map(|one| row(one, details))))
        (note(html! { @if let Some(others) = others { (others) " " } (EXPLANATION) }))
    }
}

fn row(row: &Row<'_>, details: Details) -> [Cell; 6] {
    let signed = |mood: Mood, text: &str| html! { b { (sign(mood)) (PreEscaped("&nbsp;")) (text) } };
    let value = |figure: &Measured| match figure.is_missed {
        true => styled_cell("bad", signed(Mood::Bad, &figure.value)),
        false => cell(&figure.value),
    };
    let failure = html! {
        (with_code(&row.failure)) " " a.small href=(details.link(row.index, row.summary)) { (row.summary.name) }
    };
    let verdict = html! {
        span { (signed(row.mood, &row.verdict)) @if !row.reasons.is_empty() { br; small { (row.reasons) } } }
    };
    [
        cell(failure),
        value(&row.recovery),
        cell(&row.recovery.objective),
        value(&row.loss),
        cell(&row.loss.objective),
        styled_cell(class(row.mood), verdict),
    ]
}

fn advice(campaign: &Campaign) -> Markup {
    html! {
        h2 { "Changes that would help most" } "\n"
        @if let Some(advice) = &campaign.cover.advice {
            (note(with_code(&advice.method())))
            ol {
                "\n"
                @for step in advice.changes() {
                    li { b { (with_code(&step.change)) } " " (with_code(&step.cost)) } "\n"
                }
            }
            @if let Some(found) = advice.effects() { (effects(&found)) }
        } @else {
            p { (with_code(no_advice(campaign))) }
        }
        "\n"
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

/// Renders a sentence in which the text between backticks is code.
fn with_code(sentence: &str) -> Markup {
    html! {
        @for (at, part) in sentence.split('`').enumerate() {
            @if at % 2 == 1 { code { (part) } } @else { (part) }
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
