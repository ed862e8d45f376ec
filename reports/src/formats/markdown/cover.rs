//! Renders the summary as Markdown.

use super::escape::{block, code, in_cell, text, with_code};
use crate::analysis::account::Account;
use crate::analysis::cover::advice::{Effects, some};
use crate::analysis::cover::classes::{Classes, Entry, outlook};
use crate::analysis::cover::figures::{KeyFigure, key_figures, notable_figures};
use crate::analysis::cover::findings::{Finding, Findings, NO_FIX, Numbered, has_table_of_effects, rollouts};
use crate::analysis::cover::grid::{Cell, Grid};
use crate::analysis::cover::incidents::incidents;
use crate::analysis::cover::objectives::{EXPLANATION, HEADINGS, Measured, Row, rows};
use crate::analysis::cover::sentences::{
    also_seen, caveats, changed_files, changes, exceptions, facts, files, no_advice,
};
use crate::analysis::cover::subject::{introduction, title};
use crate::analysis::headline::{Mood, QUESTION, verdict};
use crate::formats::html::{timeline_of, worst_run};
use crate::result::Campaign;
use crate::text::{capitalised, count, plural};

/// More findings might not fit into a comment.
const FINDINGS_MAX: usize = 10;

const GRID_COLUMNS: usize = 3;

pub(super) fn cover(campaign: &Campaign) -> String {
    let facts: String =
        facts(campaign).iter().map(|(label, fact)| format!("- **{label}:** {}\n", text(fact))).collect();
    let account = Account::of(campaign);
    let (answer, _) = verdict(campaign, &account);
    let mut out =
        format!("## Firedrill: {}\n\n**{QUESTION} {}.**\n\n", text(&title(campaign)), text(&answer));
    if !campaign.scenarios.is_empty() {
        out += &match Classes::of(campaign, &account) {
            Some(all) => figures(&notable_figures(campaign, &account)) + &classes(all),
            None => figures(&key_figures(campaign, &account)),
        };
        out.extend(outlook(campaign).as_deref().map(paragraph));
        out += &bullets(&account.limits());
        out += &findings(campaign, account.noun());
        out += &grid(&account);
        out.extend(
            incidents(campaign)
                .iter()
                .map(|(heading, items)| list(&format!("The incident {heading}"), items)),
        );
        out.extend(exceptions(campaign).map(|(heading, items)| list(heading, &items)));
        let (all, more) = also_seen(&account);
        let items = all.iter().map(|one| format!("{}: {}", one.summary.name, one.text())).chain(more);
        out += &list("Also seen", &items.collect::<Vec<_>>());
        out += &results(&account);
    }
    out += &format!("### What was tested\n\n{}{facts}\n", paragraph(&introduction(campaign)));
    if let Some(comparison) = &campaign.comparison {
        out += &list(&format!("Against the baseline: {}", comparison.phrase()), &changes(comparison));
    }
    out.extend(caveats(campaign).map(|(heading, items)| list(heading, &items)));
    out
}

fn bold_if(is_bold: bool, markdown: String) -> String {
    if is_bold { format!("**{markdown}**") } else { markdown }
}

fn figures(all: &[KeyFigure]) -> String {
    let line = |KeyFigure { label, state, objective, worst, .. }: &KeyFigure| {
        let result = bold_if(state.mood() == Mood::Bad, format!("{} {}", state.symbol(), state.word()));
        format!("| {} | {result} | {} | {} |\n", capitalised(label), text(objective), in_cell(&worst.text()))
    };
    let lines = String::from_iter(all.iter().map(line));
    if all.is_empty() {
        lines
    } else {
        format!("| Figure | Result | Objective | Worst case |\n|---|---|---|---|\n{lines}\n")
    }
}

fn classes(Classes { headings, rows, .. }: Classes) -> String {
    let line = |row: Vec<Entry>| {
        let cells = Vec::from_iter(row.iter().map(|it| bold_if(it.mood == Mood::Bad, in_cell(&it.words))));
        format!("| {} |\n", cells.join(" | "))
    };
    format!(
        "| {} |\n|{}\n{}\n",
        headings.join(" | "),
        "---|".repeat(headings.len()),
        String::from_iter(rows.into_iter().map(line))
    )
}

/// Renders the counts of the results, and a cell for each drill unless they are too many for a comment.
fn grid(account: &Account<'_>) -> String {
    let grid = Grid::of(account);
    let counts = Vec::from_iter(grid.tally().into_iter().map(|(outcome, drills)| {
        let [symbol, words] = outcome.in_words();
        format!("{symbol} {} {words}", count(drills))
    }));
    let mut out =
        format!("### {}: {}\n\n", plural(grid.cells().count() as u64, account.noun()), counts.join(", "));
    if !account.lists_each() {
        return out;
    }
    let cell = |it: &Cell<'_>| {
        bold_if(
            it.outcome.mood() == Mood::Bad,
            format!("{} {}", it.outcome.in_words()[0], text(&it.row.summary.name)),
        )
    };
    out += &format!("|{}\n|{}\n", " |".repeat(GRID_COLUMNS + 1), "---|".repeat(GRID_COLUMNS + 1));
    for (heading, cells) in &grid.groups {
        for (at, line) in cells.chunks(GRID_COLUMNS).enumerate() {
            let mut cells = Vec::from_iter(line.iter().map(cell));
            cells.resize(GRID_COLUMNS, String::new());
            out += &format!("| {} | {} |\n", text(if at == 0 { heading } else { "" }), cells.join(" | "));
        }
    }
    out + "\n"
}

/// Every change to the configuration of real programs, and every file that they loaded, for the details.
pub(super) fn programs(campaign: &Campaign) -> [String; 3] {
    let files: Vec<String> =
        files(campaign).iter().map(|(path, digest)| format!("`{path}`: {digest}")).collect();
    [
        list("Changes to your configuration files", &changed_files(campaign)),
        list("Notes of the discovery", &campaign.cover.discovery),
        list("Fingerprints", &files),
    ]
}

fn results(account: &Account<'_>) -> String {
    let (rows, others) = rows(account);
    let group = |own: &[Row<'_>]| {
        let heading = rows[0]
            .topic
            .map(|_| format!("| **{}** |{}\n", text(own[0].group()), " |".repeat(HEADINGS.len() - 1)));
        String::from_iter(heading.into_iter().chain(own.iter().map(row)))
    };
    format!(
        "### Results against the objectives\n\n| {} |\n|---|--:|--:|--:|--:|---|---|\n{}\n{}{EXPLANATION}\n\n{}",
        HEADINGS.join(" | "),
        rows.chunk_by(|a, b| a.topic == b.topic).map(group).collect::<String>(),
        others.map_or(String::new(), |others| text(&others) + " "),
        bullets(&account.figures_in_words()),
    )
}

fn row(row: &Row<'_>) -> String {
    let bold = |words: &str, is_bad: bool| bold_if(is_bad, text(words));
    let measured = |figure: &Measured| {
        format!("{} | {}", bold(&figure.value, figure.is_missed), text(&figure.objective))
    };
    let reasons = if row.reasons.is_empty() { String::new() } else { format!(": {}", text(&row.reasons)) };
    let failure = row.title.unwrap_or(&row.failure);
    let name =
        if failure == row.summary.name { String::new() } else { format!(" ({})", text(&row.summary.name)) };
    format!(
        "| {}{name} | {} | {} | {}{reasons} | {} |\n",
        in_cell(failure),
        measured(&row.recovery),
        measured(&row.loss),
        bold(&row.verdict, row.mood == Mood::Bad),
        text(&row.consistency().concat()),
    )
}

fn findings(campaign: &Campaign, noun: &str) -> String {
    let Findings { all, rest, other_changes } = Findings::of(campaign, FINDINGS_MAX);
    let mut out = String::from_iter(all.iter().zip(1..).map(|(one, number)| finding(campaign, one, number)));
    if !rest.is_empty() {
        let names = Vec::from_iter(rest.iter().map(|it| &it.summary.name));
        let further = plural(rest.len() as u64, "further finding");
        out += &paragraph(&format!("report.html has {further}, in {}.", some(&names, noun)));
    }
    out.extend(other_changes.first().map(|_| "### Further changes that would help\n\n"));
    out.extend(other_changes.iter().map(change));
    out += &all_rollouts(&other_changes);
    let Some(advice) = &campaign.cover.advice else {
        return if out.is_empty() { out } else { out + no_advice(campaign) + "\n\n" };
    };
    out += &paragraph(&advice.method());
    if has_table_of_effects(campaign) {
        out.extend(advice.effects().as_ref().map(effects));
    }
    out.extend(advice.unplaced_rejections().iter().map(String::as_str).map(paragraph));
    out
}

fn paragraph(sentences: &str) -> String {
    with_code(sentences) + "\n\n"
}

fn labelled(label: &str, sentences: &str) -> String {
    format!("**{}:** {}", text(label), paragraph(sentences))
}

fn finding(campaign: &Campaign, one: &Finding<'_>, number: usize) -> String {
    let s = one.row.summary;
    let accepted = if s.is_accepted() { " (accepted risk)" } else { "" };
    let title = one.row.title.map(|title| format!(" ({title})")).unwrap_or_default();
    let worst = one.worst_case().map(|worst| format!(" {worst}")).unwrap_or_default();
    let mut out = format!("### Finding {number}: {}{accepted}\n\n", with_code(&one.title));
    out += &labelled("Impact", &format!("{} Seen in {}{title}.{worst}", one.harm(), s.name));
    out += &labelled("Cause", &one.cause.text());
    if !one.has_measured_fix() {
        out += &labelled("Fix", NO_FIX);
    }
    out.extend(one.changes.iter().map(change));
    out.extend(one.limit.as_ref().map(|limit| labelled("Remains", limit)));
    if one.changes.iter().any(|change| change.stands_in.is_none()) {
        out += &all_rollouts(&one.changes);
    }
    out.extend(one.failure().map(|it| format!("**Replay:** {}\n\n", code(&it.replay))));
    // This text is pasted into comments and job summaries, where a relative link would lead nowhere.
    if worst_run(campaign, one.row.index).is_some() {
        out += &format!("**Viewer:** {}, in the folder of the results\n\n", code(&timeline_of(s)));
    }
    out
}

fn change(one: &Numbered<'_>) -> String {
    let step = one.step;
    let label = format!("{} ({})", one.label(), one.status().to_lowercase());
    let sentences = [Some(step.change.clone()), one.effect.clone(), one.reference()];
    let mut out = labelled(&label, &Vec::from_iter(sentences.into_iter().flatten()).join(" "));
    if one.stands_in.is_some() {
        return out;
    }
    if !step.lines.is_empty() {
        out += &(block("diff", &step.diff()) + "\n");
    }
    if !step.cost.is_empty() {
        out += &paragraph(&format!("Cost: {}", step.cost));
    }
    let needs = step.preconditions_in_words().join(" ");
    if needs.is_empty() { out } else { out + &paragraph(&needs) }
}

fn all_rollouts(changes: &[Numbered<'_>]) -> String {
    let mut out = String::new();
    for rehearsal in rollouts(changes) {
        if let Some((instruction, steps)) = rehearsal.instructions() {
            out += &labelled("Rollout", &instruction);
            out.extend(
                steps.iter().zip(1..).map(|(step, number)| format!("{number}. {}\n", with_code(step))),
            );
            out.push('\n');
        }
        out += &paragraph(&rehearsal.outcome_in_words());
    }
    out
}

fn effects(Effects { headings, rows, note }: &Effects) -> String {
    let line = |cells: &Vec<String>| {
        format!("| {} |\n", cells.iter().map(|cell| text(cell)).collect::<Vec<_>>().join(" | "))
    };
    let note = if note.is_empty() { String::new() } else { format!("{}\n\n", text(note)) };
    let rule = "--:|".repeat(headings.len() - 1);
    format!("{}|---|{rule}\n{}\n{note}", line(headings), rows.iter().map(line).collect::<String>())
}

/// A list under its heading, or nothing if it is empty.
fn list(heading: &str, items: &[String]) -> String {
    if items.is_empty() { String::new() } else { format!("### {}\n\n{}", text(heading), bullets(items)) }
}

fn bullets(items: &[String]) -> String {
    let items: String = items.iter().map(|item| format!("- {}\n", with_code(item))).collect();
    if items.is_empty() { items } else { items + "\n" }
}
