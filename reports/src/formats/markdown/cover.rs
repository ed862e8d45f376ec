//! Renders the summary as Markdown.

use super::text;
use crate::analysis::account::Account;
use crate::analysis::cover::advice::Effects;
use crate::analysis::cover::objectives::{EXPLANATION, HEADINGS, Measured, Row, rows};
use crate::analysis::cover::sentences::{
    changed_files, changes, exceptions, explanations, facts, files, no_advice, reservations, title,
};
use crate::analysis::headline::{Mood, answers};
use crate::result::Campaign;
use crate::result::cover::Step;

pub(super) fn cover(campaign: &Campaign) -> String {
    let [verdict, ..] = answers(campaign);
    let facts: String =
        facts(campaign).iter().map(|(label, fact)| format!("- **{label}:** {}\n", text(fact))).collect();
    let account = Account::of(campaign);
    let mut out = format!(
        "## Firedrill: {}\n\n**{} {}.** {}\n\n",
        text(&title(campaign)),
        verdict.question,
        text(&verdict.short),
        text(&account.findings().join(" ")),
    );
    if !campaign.scenarios.is_empty() {
        out += &results(&account);
        out.extend(exceptions(campaign).map(|(heading, items)| list(heading, &items)));
        for (heading, all, more) in explanations(&account) {
            let items = all.iter().map(|one| format!("{}: {}", one.summary.name, one.text())).chain(more);
            out += &list(heading, &items.collect::<Vec<_>>());
        }
        out += &advice(campaign);
    }
    out += &format!("### What was tested\n\n{facts}\n");
    if let Some(comparison) = &campaign.comparison {
        out += &list(&format!("Against the baseline: {}", comparison.phrase()), &changes(comparison));
    }
    out.extend(reservations(campaign).map(|(heading, items)| list(heading, &items)));
    out
}

/// Every change to the configuration of real programs, and every file that they loaded, for the details.
pub(super) fn programs(campaign: &Campaign) -> [String; 2] {
    let files: Vec<String> =
        files(campaign).iter().map(|(path, digest)| format!("`{path}`: {digest}")).collect();
    [list("Changes to your configuration files", &changed_files(campaign)), list("Fingerprints", &files)]
}

fn results(account: &Account<'_>) -> String {
    let (rows, others) = rows(account);
    format!(
        "### Results against the objectives\n\n| {} |\n|---|--:|--:|--:|--:|---|---|\n{}\n{}{EXPLANATION}\n\n",
        HEADINGS.join(" | "),
        rows.iter().map(row).collect::<String>(),
        others.map_or(String::new(), |others| others + " "),
    )
}

fn row(row: &Row<'_>) -> String {
    let bold = |words: &str, is_bad: bool| if is_bad { format!("**{}**", text(words)) } else { text(words) };
    let measured = |figure: &Measured| {
        format!("{} | {}", bold(&figure.value, figure.is_missed), text(&figure.objective))
    };
    let reasons = if row.reasons.is_empty() { String::new() } else { format!(": {}", text(&row.reasons)) };
    format!(
        "| {} ({}) | {} | {} | {}{reasons} | {} |\n",
        with_code(&row.failure.replace('|', "/")),
        text(&row.summary.name),
        measured(&row.recovery),
        measured(&row.loss),
        bold(&row.verdict, row.mood == Mood::Bad),
        text(&row.consistency().concat()),
    )
}

fn advice(campaign: &Campaign) -> String {
    let heading = "### Changes that would help most\n\n";
    let Some(advice) = &campaign.cover.advice else {
        return format!("{heading}{}\n\n{}", no_advice(campaign), steps(&campaign.cover.candidates));
    };
    let notes = advice.rejected.iter().map(String::as_str).chain(advice.about_untested());
    format!(
        "{heading}{}\n\n{}{}{}{}",
        with_code(&advice.method()),
        steps(&advice.steps),
        advice.effects().map_or(String::new(), |found| effects(&found)),
        notes.map(|note| with_code(note) + "\n\n").collect::<String>(),
        steps(&advice.untested),
    )
}

fn steps(all: &[Step]) -> String {
    let item = |(step, number): (&Step, u32)| {
        let lines: String =
            step.lines_in_words().iter().map(|line| format!("   - {}\n", with_code(line))).collect();
        format!("{number}. **{}** {}\n{lines}", with_code(&step.change), with_code(&step.cost))
    };
    all.iter().zip(1..).map(item).chain(all.first().map(|_| "\n".to_owned())).collect()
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
    let items: String = items.iter().map(|item| format!("- {}\n", with_code(item))).collect();
    if items.is_empty() { items } else { format!("### {heading}\n\n{items}\n") }
}

/// Escapes a sentence, but keeps what stands between backticks as code.
fn with_code(sentence: &str) -> String {
    if sentence.matches('`').count() % 2 == 1 {
        return text(sentence);
    }
    let part = |(at, part): (usize, &str)| match at % 2 == 1 && !part.is_empty() {
        true => format!("`{}`", super::code(part)),
        false => text(part),
    };
    sentence.split('`').enumerate().map(part).collect()
}
