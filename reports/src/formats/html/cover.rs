//! Renders the summary as HTML. While the details are collapsed, only the summary is printed. This module also
//! lists the files of real programs for the details.

use super::findings::{also_seen, findings, slowest};
use super::links::Links;
use super::paper::Paper;
use super::parts::{cell, collapsed, note, table};
use super::{chart, deployment, opening};
use crate::analysis::account::Account;
use crate::analysis::cover::findings::Findings;
use crate::analysis::cover::grid::Grid;
use crate::analysis::cover::incidents::incidents;
use crate::analysis::cover::objectives::{EXPLANATION, rows};
use crate::analysis::cover::sentences::{caveats, changed_files, changes, exceptions, facts, files};
use crate::analysis::cover::subject::{introduction, title};
use crate::result::Campaign;
use crate::text::{Piece, pieces, plural};
use maud::{Html, html};

/// The facts without which a printed report could not be told from another.
const PRINTED_FACTS: [&str; 4] = ["Deployment", "Software", "Firedrill", "Command"];

pub(super) fn cover(campaign: &Campaign, found: &Findings<'_>, links: Links<'_>) -> Html {
    let account = Account::of(campaign);
    let grid = Grid::of(&account);
    let date = &campaign.cover.date;
    // The parts take their room on paper in the order of their importance.
    let paper = &Paper::beside(&grid);
    let figures = opening::figures(campaign, &account, paper, links);
    let tested = tested(campaign, paper);
    let findings = findings(campaign, found, paper, links);
    let limits = opening::limits(&account, paper);
    // The limits qualify a pass. After a failure, the findings matter more.
    let has_limits_first =
        found.all.is_empty() || !campaign.cover.are_drills || !campaign.cover.gaps.is_empty();
    let list = |heading: &str, items: &[String]| list_on(Some(paper), heading, items);
    html! {
        main.cover {
            "\n"
            header.top {
                h1 { (title(campaign)) } " "
                div.product { "Firedrill report" @if !date.is_empty() { " · " (date) } }
            }
            "\n"
            (opening::verdict(campaign, &account))
            @if !campaign.scenarios.is_empty() {
                (figures)
                @if has_limits_first { (limits.clone()) }
                (findings)
                (opening::grid(&grid, account.noun(), links))
                @if !has_limits_first { (limits) }
                @if found.all.is_empty() { (slowest(campaign, &account, links)) }
                @for (heading, items) in exceptions(campaign) { (list(heading, &items)) }
                @for (heading, items) in incidents(campaign) { (list(&format!("The incident {heading}"), &items)) }
                div.more { (also_seen(&account, links)) (results(&account, links)) }
            }
            (tested)
            div.caveats {
                @if let Some(comparison) = &campaign.comparison {
                    (list(&format!("Against the baseline: {}", comparison.phrase()), &changes(comparison)))
                }
                @for (heading, items) in caveats(campaign) { (list(heading, &items)) }
            }
            p.paper {
                "This summary leaves out the details"
                @if paper.left_out() > 0 { " and " (plural(paper.left_out(), "further item")) }
                ". report.html has them."
            }
            // On paper, the person who accepts the results signs here.
            div.signature { span { "Reviewed by" } span { "Date" } span { "Signature" } } "\n"
        }
        "\n"
    }
}

fn tested(campaign: &Campaign, paper: &Paper) -> Html {
    let introduction = introduction(campaign);
    html! {
        h2 { "What was tested" } "\n"
        p class=[(!paper.takes(&[&introduction], 0, 0)).then_some("more")] { (with_code(&introduction)) } "\n"
        div.more { (deployment::picture(campaign)) }
        dl.provenance {
            "\n"
            @for (label, text) in facts(campaign) {
                @let is_more = !(PRINTED_FACTS.contains(&label) && paper.takes(&[&text], 0, 0));
                dt class=[is_more.then_some("more")] { (label) } dd class=[is_more.then_some("more")] { (text) } "\n"
            }
        }
        "\n"
    }
}

/// Renders the figures of each drill.
fn results(account: &Account<'_>, links: Links<'_>) -> Html {
    let (rows, others) = rows(account);
    let sentences = account.figures_in_words();
    html! {
        div.results {
            h2 { "Results against the objectives" } "
    "
            (chart::chart(&rows, |row| links.timeline(row.index, row.summary).unwrap_or_else(|| links.details(row.index, row.summary))))
            (note(html! {
                @if let Some(others) = &others { (others) " " }
                (chart::LEGEND) " " (EXPLANATION)
                @if !links.timelines.is_empty() { span.screen { " A title opens its worst run in the viewer." } }
            }))
            @if !sentences.is_empty() {
                (collapsed("The worst figures in words", html! { ul { @for it in &sentences { li { (it) } "
    " } } }))
            }
        }
        "
    "
    }
}

/// Renders a list under its heading, or nothing if it is empty.
pub(super) fn list(heading: &str, items: &[String]) -> Html {
    list_on(None, heading, items)
}

fn list_on(paper: Option<&Paper>, heading: &str, items: &[String]) -> Html {
    let mut are_printed = Vec::new();
    for item in items {
        let of_heading = if are_printed.contains(&true) { 0 } else { 2 };
        are_printed.push(paper.is_none_or(|paper| paper.takes(&[item], of_heading, 0)));
    }
    html! {
        @if !items.is_empty() {
            h2 class=[(!are_printed.contains(&true)).then_some("more")] { (heading) } "\n"
            ul { "\n" @for (item, is_printed) in items.iter().zip(are_printed) { li class=[(!is_printed).then_some("more")] { (with_code(item)) } "\n" } } "\n"
        }
    }
}

/// Renders a sentence with its pieces of code.
pub(crate) fn with_code(sentence: &str) -> Html {
    html! {
        @for piece in pieces(sentence) {
            @match piece {
                Piece::Text(text) => (text),
                Piece::Code(text) => code { (text) },
            }
        }
    }
}

/// Every file that real programs loaded, and every change to their configuration, for the details.
pub(super) fn programs(campaign: &Campaign) -> Html {
    use std::collections::BTreeSet;
    let all = || campaign.scenarios.iter().filter_map(|result| result.summary.programs.as_ref());
    let files = files(campaign);
    if files.is_empty() {
        return Html::default();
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
