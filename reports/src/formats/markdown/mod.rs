//! Renders the report as Markdown, for a pull request or a CI job summary. The summary comes first. The
//! figures and the failing scenarios with their replay commands are collapsed below it.

mod cover;
mod escape;
mod properties;
mod tables;
mod transactions;

use crate::Report;
use crate::analysis::clients;
use crate::analysis::damage;
use crate::analysis::headline::longest_phase;
use crate::result::comparison::Comparison;
use crate::result::{Campaign, ScenarioSummary, Verdict, judgement_word};
use crate::text::{Style, count, harmless, measured, ms, percent, percentile, percentile_label, plural};
use escape::{block, code, in_html, text};
use firedrill_checkers::expect::Verdict as Judgement;
use std::fmt::Write as _;
use std::io;

/// Characters of a comment: GitHub refuses bodies above 65,536, so nothing is begun that would not fit.
pub const LENGTH_MAX: usize = 65_000;

/// Failing seeds listed per scenario.
const SEEDS_SHOWN: usize = 10;

/// The Markdown report.
pub struct Markdown;

impl Report for Markdown {
    fn write(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        out.write_all(harmless(&render(campaign), Style::Plain).as_bytes())
    }
}

fn render(campaign: &Campaign) -> String {
    let noun = campaign.noun();
    let mut page = cover::cover(campaign);
    page.push_str("<details><summary>Details for engineers</summary>\n\n");
    let rows = campaign.scenarios.iter().map(|s| row(&s.summary));
    add_all(&mut page, &table_head(noun), rows, &format!("{noun}s are not in this table"));
    page.push('\n');
    let asked = tables::objectives(&crate::analysis::targets::rows(campaign));
    add_all(&mut page, "", std::iter::once(asked), "table of targets left out");
    let comparisons = crate::analysis::side_by_side::tables(campaign);
    add_all(&mut page, "", comparisons.iter().map(tables::side_by_side), "tables are not shown here");
    if let Some(comparison) = &campaign.comparison {
        add_all(&mut page, "", std::iter::once(compared(comparison)), "comparison left out");
    }
    let allowed = campaign.scenarios.iter().map(|s| &s.summary).filter(|s| s.verdict == Verdict::Ok);
    let shortened = allowed.filter(|s| !s.shortened.is_empty());
    let shortened = shortened.map(|s| format!("{}: {}\n\n", text(&s.name), text(&s.shortened)));
    add_all(&mut page, "", shortened, &format!("{noun}s with a fault that was cut short are not shown here"));
    let bad = campaign.scenarios.iter().filter(|s| s.summary.verdict != Verdict::Ok);
    add_all(&mut page, "", bad.map(|s| card(&s.summary)), &format!("failing {noun}s are not shown here"));
    let parts = transactions::parts(campaign).into_iter();
    add_all(&mut page, "", parts, "parts about the transactions are not shown here");
    add_all(
        &mut page,
        "",
        properties::parts(campaign).into_iter(),
        "rows about properties are not shown here",
    );
    let programs = cover::programs(campaign).into_iter().filter(|list| !list.is_empty());
    add_all(&mut page, "", programs, "lists about the real programs are not shown here");
    page + "\n</details>\n"
}

/// Adds parts while they fit, and says how many did not.
fn add_all(page: &mut String, head: &str, parts: impl Iterator<Item = String>, left_out: &str) {
    page.push_str(head);
    let mut missing = 0_u64;
    for part in parts {
        // 200 characters are kept back for the line that says what is missing.
        if missing == 0 && page.len() + part.len() + 200 < LENGTH_MAX {
            page.push_str(&part);
        } else {
            missing += 1;
        }
    }
    if missing > 0 {
        let _ = writeln!(page, "\n_{} {left_out}: see the HTML report._", count(missing));
    }
}

fn table_head(noun: &str) -> String {
    format!(
        "| {noun} | verdict | runs (without effect) | p50 | p99 | target | no answer | longest phase | writes lost | split-brain |\n\
     |---|---|--:|--:|--:|--:|--:|---|--:|---|\n"
    )
}

fn row(s: &ScenarioSummary) -> String {
    let rto = s.recovery();
    let few = if rto.samples > 0 && rto.samples < 299 { " (max)" } else { "" };
    let phase = longest_phase(s).map_or("–".to_owned(), |(name, p)| {
        format!("{} {}", text(name), p.share.map_or(String::new(), percent))
    });
    let split = match s.split_brain.runs {
        0 => format!("grade {}{}", s.split_brain.grade_max, s.lost_to_split_brain()),
        n => {
            let unused = if damage::is_unused(&s.split_brain) { ", one unused" } else { "" };
            let grade = s.split_brain.grade_max;
            let longest = ms(s.split_brain.ms_max);
            format!("grade {grade}, {}, {longest}{unused}", plural(n, "run"))
        }
    };
    format!(
        "| {} | {} | {} ({}) | {} | {}{few} | {} | {} | {phase} | {} | {split} |\n",
        text(&s.name),
        s.expected_damage().map_or_else(
            || if s.is_accepted() { s.phrase().to_owned() } else { verdict(s.verdict) },
            damage::as_expected
        ),
        count(s.runs),
        count(s.inert),
        percentile(rto, "p50"),
        percentile(rto, "p99"),
        rto.target.map_or("–".to_owned(), ms),
        s.clients.no_answer_ms.as_ref().map_or("–".to_owned(), clients::largest),
        damage::in_a_cell(&s.rpo),
    )
}

fn verdict(verdict: Verdict) -> String {
    match verdict {
        Verdict::Ok => "ok".to_owned(),
        other => format!("**{}**", other.phrase()),
    }
}

fn card(s: &ScenarioSummary) -> String {
    let mut out = String::new();
    let _ = writeln!(out, "<details><summary>{}: {}</summary>\n", in_html(&s.name), s.phrase());
    for e in s.expectations.iter().filter(|e| e.verdict != Judgement::Ok) {
        let word = judgement_word(e.verdict);
        let above = if e.censored { "> " } else { "" };
        let value = measured(&e.expect, e.measured) + crate::text::scope_of(&e.expect);
        let _ = writeln!(out, "- {word} {}: measured {above}{value}", code(&e.expect.text));
    }
    let _ = writeln!(
        out,
        "- recovery {}: {}",
        percentile_label(99, s.recovery().samples),
        percentile(s.recovery(), "p99")
    );
    clients::remarks(s).iter().chain(&s.notes).for_each(|note| {
        let _ = writeln!(out, "- {}", text(note));
    });
    if !s.failures.is_empty() {
        let mut commands = Vec::new();
        for failure in s.failures.iter().take(SEEDS_SHOWN) {
            let seen =
                failure.first_seen.as_ref().map_or(String::new(), |seen| format!("; first seen: {seen}"));
            commands.push(format!("{}   # {}{seen}", failure.replay, failure.what));
        }
        commands.extend(
            s.failures[0].shrink().map(|shrink| format!("{shrink}   # the same in the fewest steps")),
        );
        let _ = write!(out, "\n{}", block("", &commands));
    }
    if s.failures_total > SEEDS_SHOWN as u64 {
        let _ = writeln!(out, "{} seeds failed in all.", count(s.failures_total));
    }
    out.push_str("\n</details>\n\n");
    out
}

fn compared(comparison: &Comparison) -> String {
    let mut out = format!("### Against the baseline: {}\n\n", text(comparison.phrase()));
    for line in comparison.lines() {
        let _ = writeln!(out, "- {}", text(&line));
    }
    out.push('\n');
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn it_begins_with_the_verdict_and_the_four_figures() {
        let page = render(&sample::campaign());
        assert!(page.starts_with("## Firedrill: Failover test"), "{page}");
        let verdict = page.lines().nth(2).expect("it follows the title");
        assert!(verdict.starts_with("**Did it pass? No: only 1 of 3 scenarios passed.**"), "{page}");
        let labels = page.lines().skip(6).take(4).filter_map(|line| line.split(" | ").next());
        assert_eq!(Vec::from_iter(labels), ["| Recovery", "| Lost writes", "| Split-brain", "| Consistency"]);
        assert!(page.contains("firedrill replay sentinel/primary-cut-off --seed"));
    }

    #[test]
    fn names_cannot_leave_their_cell() {
        let mut campaign = sample::campaign();
        campaign.scenarios[0].summary.name = "a|b\n<script>@all`*".into();
        let page = render(&campaign);
        assert!(page.contains("| a\\|b\u{fffd}&lt;script&gt;@\u{2060}all\\`\\* |"), "{page}");
    }

    #[test]
    fn a_name_is_text_wherever_the_report_shows_it() {
        const NAME: &str = "MARK _db_1_ `a` *b* [c](d) <i> ~e~ $f$ | \\ &lt;";
        let mut campaign = sample::campaign();
        for scenario in &mut campaign.scenarios {
            scenario.summary.name = NAME.to_owned();
            scenario.summary.notes.push(NAME.to_owned());
        }
        // A sentence may show the name's backticks as code, and the name of a file has no signs.
        let seen = escape::tests::seen(&render(&campaign)).replace('`', "").replace("timelines/MARK", "");
        assert!(seen.matches("MARK").count() > 10, "{seen}");
        assert_eq!(seen.matches("MARK").count(), seen.matches(&NAME.replace('`', "")).count(), "{seen}");
    }

    #[test]
    #[ignore = "slow, so the nightly runs it"]
    fn a_thousand_failing_scenarios_still_fit_into_a_comment() {
        let mut campaign = sample::campaign();
        let mut bad = campaign.scenarios[1].clone();
        // A comment draws no runs, so their records need not be copied a thousand times.
        bad.stored.clear();
        campaign.scenarios.extend(std::iter::repeat_n(bad, 1_000));
        let page = render(&campaign);
        assert!(page.len() < 65_536, "{}", page.len());
        assert!(page.contains("scenarios are not in this table"));
    }
}
