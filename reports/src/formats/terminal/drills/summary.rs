//! Lays out the results of several drills on one screen: the classes against their objectives, each finding in three
//! lines, and the next command. Whatever does not fit is counted.

use super::super::Terminal;
use super::{Layout, figures};
use crate::analysis::cover::classes::{Classes, UNBOUNDED, outlook};
use crate::analysis::cover::figures::{SPLIT_BRAIN, State, TIMES, notable_figures};
use crate::analysis::cover::findings::{Finding, Findings};
use crate::analysis::properties;
use crate::analysis::steady_state::Comparisons;
use crate::formats::screen::{LINES_MAX, Options};
use crate::result::FailureLine;
use crate::table::wrap;
use crate::text::{Mood, clipped, labelled, plural, printable, shell_word};
use firedrill_checkers::expect::AS_LONG_AS_THE_FAULT;
use std::path::Path;

/// The width of the labels.
const MARGIN: usize = 9;

/// Some items, of which the first ones are shown.
struct Part<'a> {
    items: usize,
    /// The steps in which the items can get shorter, before any is left out.
    shortenings: usize,
    /// A part with twice the weight keeps about twice as many lines.
    weight: usize,
    noun: &'static str,
    /// Lays out this many of them. A greater number gives all, with that many more in their long form.
    text: Box<dyn Fn(usize) -> String + 'a>,
}

impl<'a> Part<'a> {
    fn of(texts: Vec<String>, weight: usize, noun: &'static str) -> Part<'a> {
        Part {
            items: texts.len(),
            shortenings: 0,
            weight,
            noun,
            text: Box::new(move |shown| texts[..shown].concat()),
        }
    }

    fn first(&self, shown: usize) -> String {
        let text = if shown > 0 { (self.text)(shown) } else { String::new() };
        match self.items.saturating_sub(shown) {
            0 => text,
            more => format!(
                "{text}{:MARGIN$}-v shows {}\n",
                "",
                plural(more as u64, &format!("more {}", self.noun))
            ),
        }
    }
}

/// Takes items from the longest part until all parts have at most `room` lines, or only a count each.
fn fitted(parts: &[Part<'_>], room: usize) -> Vec<String> {
    let mut shown = Vec::from_iter(
        parts.iter().map(|part| if part.items > room { room } else { part.items + part.shortenings }),
    );
    loop {
        let texts = Vec::from_iter(parts.iter().zip(&shown).map(|(part, shown)| part.first(*shown)));
        let longest = (0..parts.len())
            .filter(|at| shown[*at] > 0)
            .max_by_key(|at| 12 * texts[*at].lines().count() / parts[*at].weight);
        match longest {
            Some(at) if texts.concat().lines().count() > room => shown[at] -= 1,
            _ => return texts,
        }
    }
}

/// Returns a text beside its label in at most `lines` lines.
fn statement(label: &str, text: &str, width: usize, lines: usize) -> String {
    let room = width.saturating_sub(MARGIN);
    let wrapped = labelled("", text, width);
    let mut all = Vec::from_iter(wrapped.lines().flat_map(|line| wrap(line.trim_start(), room)));
    if all.len() > lines {
        let rest = all.split_off(lines - 1).join(" ");
        all.push(clipped(&rest, room));
    }
    let line =
        |(at, line): (usize, &String)| format!("{:<MARGIN$}{line}\n", if at == 0 { label } else { "" });
    all.iter().enumerate().map(line).collect()
}

/// Returns labelled statements in at most `room` lines. They are shortened before any is left out.
pub fn statements(all: &[(&str, String)], width: usize, room: usize) -> String {
    let at_most =
        |lines| Vec::from_iter(all.iter().map(|(label, text)| statement(label, text, width, lines)));
    let fitting = (2..=room).rev().map(at_most).find(|texts| texts.concat().lines().count() <= room);
    fitted(&[Part::of(fitting.unwrap_or_else(|| at_most(1)), 1, "line")], room).concat()
}

/// Breaks a labelled command so that it can still be pasted. Its comment moves below it.
fn command(line: &str, width: usize) -> String {
    if line.chars().count() <= width {
        return format!("{line}\n");
    }
    let (line, comment) =
        line.split_once("   # ").map_or((line, None), |(line, comment)| (line, Some(comment)));
    let mut text = String::new();
    let mut column = 0;
    let mut is_quoted = false;
    for word in line.split_inclusive(' ') {
        if column > MARGIN && !is_quoted && column + word.trim_end().chars().count() + 2 > width {
            text += &format!("\\\n{:MARGIN$}", "");
            column = MARGIN;
        }
        is_quoted ^= word.replace("\\'", "").matches('\'').count() % 2 == 1;
        column += word.chars().count();
        text += word;
    }
    text + "\n" + &String::from_iter(comment.map(|comment| statement("", &format!("# {comment}"), width, 1)))
}

/// A reproducer has the digests in it, so its command fits a line.
fn shortest_replay(failure: &FailureLine, folder: Option<&Path>) -> String {
    let Some((folder, capsule)) = folder.zip(failure.capsule.as_ref()) else { return failure.replay.clone() };
    let real = if failure.replay.split(' ').any(|word| word == "--real") { " --real" } else { "" };
    format!("firedrill replay {}{real}", shell_word(&folder.join(capsule).to_string_lossy()))
}

/// The rows without a failure are left out first.
fn classes(table: Option<Classes>, layout: Layout) -> Part<'static> {
    let Some(all) = table else {
        return Part::of(Vec::new(), 1, "row");
    };
    let items = all.rows.len();
    let text = move |shown: usize| {
        let mut rows = all.rows.clone();
        while rows.len() > shown {
            let sound = rows.iter().rposition(|row| row.iter().all(|it| it.mood != Mood::Bad));
            rows.remove(sound.unwrap_or(rows.len() - 1));
        }
        figures::classes(&Classes { rows, ..all }, layout)
    };
    Part { items, shortenings: 0, weight: 5, noun: "row", text: Box::new(text) }
}

impl Terminal<'_> {
    /// Returns the text above the verdict's line.
    pub(super) fn summary_of_drills(&self, options: &Options<'_>, layout: Layout) -> String {
        let Layout { width, style, .. } = layout;
        let marked = |label: &str, mood, text: &str, lines| {
            statement(label, text, width, lines).replacen(label, &style.of(mood, label), 1)
        };
        let mut findings = Findings::of(self.campaign, usize::MAX).all;
        findings.retain(|it| !it.row.summary.is_accepted());

        let outlook = outlook(self.campaign).map(|text| statement("outlook", &text, width, 2));
        let mut figures = notable_figures(self.campaign, &self.account);
        // The table has the times, and a missed split-brain has a finding.
        figures.retain(|it| {
            !(TIMES.contains(&it.label) || it.label == SPLIT_BRAIN && it.state == State::Missed)
        });
        let figures = figures.iter().map(|it| {
            marked(
                "also",
                it.state.mood(),
                &format!("{} {}: {}", it.label, it.state.word(), it.worst.text()),
                1,
            )
        });
        let remarks =
            self.remarks().into_iter().map(|(label, text, lines)| marked(label, Mood::Unsure, &text, lines));
        let table = Classes::of(self.campaign, &self.account);
        let needs_legend = table.as_ref().is_some_and(Classes::has_unbounded);
        let parts = [
            classes(table, layout),
            Part::of(outlook.into_iter().chain(figures).collect(), 4, "result"),
            self.findings(&findings, layout),
            Part::of(remarks.collect(), 2, "remark"),
        ];

        let mut ending = String::from_iter(options.files.lines().map(|line| command(line, width)));
        let failure = findings.iter().find_map(Finding::failure);
        let replay = failure.map(|it| shortest_replay(it, options.folder));
        ending
            .extend(replay.iter().map(|it| command(&format!("{:MARGIN$}{}", "next", printable(it)), width)));
        let details = super::findings::Findings::of(self.campaign, &self.account);
        let label = if replay.is_some() { "" } else { "next" };
        ending.extend(self.way_to_pass(&details).last().map(|step| statement(label, step, width, 3)));

        // The verdict has a line, and so has the count of the drills that a stopped command did not reach.
        let others = options.lines_before + ending.lines().count() + 1 + usize::from(self.campaign.partial);
        let room = LINES_MAX.saturating_sub(others);
        let [mut classes, results, findings, remarks] =
            <[String; 4]>::try_from(fitted(&parts, room)).expect("four parts");
        let lines: usize =
            [&classes, &results, &findings, &remarks].iter().map(|it| it.lines().count()).sum();
        if lines < room && needs_legend {
            classes += &format!("  ({UNBOUNDED}: {AS_LONG_AS_THE_FAULT})\n");
        }
        let mut blocks = vec![classes + &results, findings, remarks];
        let used = blocks.concat().lines().count();
        blocks.push(ending);
        blocks.retain(|block| !block.is_empty());
        let has_room = used + blocks.len() <= room;
        blocks.iter().flat_map(|block| [if has_room { "\n" } else { "" }, block]).collect()
    }

    /// The least harmful findings shrink to one line first.
    fn findings(&self, all: &[Finding<'_>], layout: Layout) -> Part<'_> {
        let first = &all[..all.len().min(LINES_MAX)];
        let long = Vec::from_iter(first.iter().map(|it| self.finding(it, layout)));
        let in_one_line = |it: &Finding<'_>| {
            let name = &it.row.summary.name;
            let text = format!("{name}: {}", it.title.replace(&format!(" ({name})"), ""));
            statement("finding", &text, layout.width, 1).replacen(
                "finding",
                &layout.style.of(it.row.mood, "finding"),
                1,
            )
        };
        let short = Vec::from_iter(first.iter().map(in_one_line));
        let items = all.len();
        // The most harmful one always keeps its three lines.
        let text = move |shown: usize| {
            let in_full = 1 + shown.saturating_sub(items);
            long[..in_full].concat() + &short[in_full..shown.min(items)].concat()
        };
        Part { items, shortenings: items.saturating_sub(1), weight: 6, noun: "finding", text: Box::new(text) }
    }

    fn finding(&self, finding: &Finding<'_>, layout: Layout) -> String {
        let room = layout.width.saturating_sub(MARGIN);
        let fits = |text: &str| text.chars().count() <= room;
        let line = |label: &str, mood, text: &str| {
            statement(label, text, layout.width, 1).replacen(label, &layout.style.of(mood, label), 1)
        };
        let causes = finding.causes_in_brief(self.campaign);
        let cause = causes.iter().find(|it| fits(it)).or(causes.last());
        let fix = match finding.fix_in_brief(self.campaign) {
            Some((change, effect)) if fits(&format!("{change}: {effect}")) => format!("{change}: {effect}"),
            Some((change, effect)) => {
                let left = room.saturating_sub(effect.chars().count() + 2);
                format!("{}: {effect}", clipped(&change.replace('`', ""), left))
            }
            None => "none is known".to_owned(),
        };
        line("finding", finding.row.mood, &finding.harm_in_brief())
            + &line("  cause", Mood::Plain, cause.map_or("", String::as_str))
            + &line("  fix", if finding.has_measured_fix() { Mood::Good } else { Mood::Plain }, &fix)
    }

    /// Returns what limits the verdict, each with its label and the lines that it may take. The gaps decide it, and come first.
    fn remarks(&self) -> Vec<(&'static str, String, usize)> {
        let account = &self.account;
        let mut all = Vec::from_iter(self.campaign.cover.gaps.iter().map(|gap| ("gap", gap.clone(), 3)));
        if let Some(comparison) = &self.campaign.comparison {
            all.push(("baseline", format!("{}. {}", comparison.phrase(), comparison.lines().join("; ")), 3));
        }
        all.extend(
            self.campaign
                .cover
                .advice
                .iter()
                .flat_map(|it| &it.no_patch)
                .map(|reason| ("warning", format!("There is no patch, because {reason}."), 2)),
        );
        let mut warnings = [Comparisons::of(account.summaries()).warnings(), account.growth()].concat();
        if let Some(properties) = self.campaign.properties() {
            warnings.extend(properties::warnings(self.campaign, &properties));
        }
        warnings.extend([account.without_objectives(), account.other_databases()].into_iter().flatten());
        all.extend(warnings.into_iter().map(|text| ("warning", text, 3)));
        all.extend(account.risks().into_iter().map(|text| ("risk", text, 1)));
        all
    }
}
