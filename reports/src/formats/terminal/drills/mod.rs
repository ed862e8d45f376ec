//! Lays out the results of a deployment's drills. Several drills get the `summary`. A single drill, and `-v`, get a line
//! for each drill, each finding in full, the four figures of the verdict rule, the limits of the result, and the next step.

mod figures;
mod findings;
mod list;
mod notes;
pub mod summary;

use super::{DIFFERENCES_MAX, Terminal, failures, properties};
use crate::analysis::cover::classes::Classes;
use crate::analysis::scenario::figures::Detail;
use crate::formats::screen::{Options, WIDTH_MAX};
use crate::result::{FailureLine, Verdict};
use crate::text::{Mood, Style, labelled, printable};
use findings::Findings;
use std::io;

/// The form of the text.
#[derive(Clone, Copy)]
struct Layout {
    style: Style,
    width: usize,
    is_verbose: bool,
}

impl Layout {
    fn paragraph(self, label: &str, text: &str) -> String {
        labelled(label, text, self.width)
    }

    fn paragraphs(self, label: &str, texts: &[String]) -> String {
        texts.iter().map(|text| self.paragraph(label, text)).collect()
    }

    /// Returns a paragraph whose label has a colour.
    fn marked(self, label: &str, mood: Mood, text: &str) -> String {
        self.paragraph(label, text).replacen(label, &self.style.of(mood, label), 1)
    }

    /// Returns a command on one line, because a wrapped one could not be pasted.
    fn command(self, label: &str, command: &str) -> String {
        format!("{label:<9}{}\n", self.style.bold(&printable(command)))
    }
}

impl Terminal<'_> {
    /// Whether the scenarios are the drills of a deployment.
    pub fn has_drills(&self) -> bool {
        self.campaign.cover.are_drills && !self.begun.is_empty()
    }

    /// Writes the results of drills, up to the verdict.
    pub fn drills(&self, options: &Options<'_>, out: &mut dyn io::Write) -> io::Result<()> {
        let mut layout =
            Layout { style: self.style, width: self.width.min(WIDTH_MAX), is_verbose: options.is_verbose };
        if self.campaign.scenarios.len() > 1 && !options.is_verbose {
            return write!(out, "{}", self.summary_of_drills(options, layout));
        }
        self.heading(out)?;
        if options.is_verbose {
            self.describe_each(Detail::Brief, out)?;
        }
        if options.is_log {
            layout.width = usize::MAX;
        }
        let findings = Findings::of(self.campaign, &self.account);
        let mut parts = vec![list::text(self, layout)];
        for (heading, entries) in crate::analysis::cover::incidents::incidents(self.campaign) {
            let lines = String::from_iter(entries.iter().map(|entry| layout.paragraph("", entry)));
            parts.push(layout.paragraph("incident", &heading) + &lines);
        }
        parts.extend(findings.texts(layout));
        // The table of a single drill shows its figures already.
        if self.begun.len() > 1 {
            parts.extend(Classes::of(self.campaign, &self.account).map(|all| figures::classes(&all, layout)));
        }
        parts.push(figures::text(self, layout));
        parts.push(properties::text(self.campaign, layout.is_verbose, layout.width, self.style));
        parts.push(notes::text(self, layout) + &self.details(layout)?);
        parts.push(options.files.to_owned() + &self.next_steps(&findings, layout));
        let gap = if options.is_log && !options.is_verbose { "" } else { "\n" };
        parts.iter().filter(|part| !part.is_empty()).try_for_each(|part| write!(out, "{gap}{part}"))
    }

    /// Returns the comparisons that the user has asked for. With `-v`, the summary and the search for fixes follow.
    fn details(&self, layout: Layout) -> io::Result<String> {
        let mut out = Vec::new();
        self.comparisons(Detail::Brief, &mut out)?;
        self.baseline(DIFFERENCES_MAX, &mut out)?;
        let mut text = String::from_utf8_lossy(&out).into_owned();
        if layout.is_verbose {
            let seeds = crate::analysis::seed_choice::in_words(self.campaign);
            text.extend(seeds.map(|seeds| layout.paragraph("seeds", &seeds)));
            text.extend(self.account.results_in_words().iter().map(|it| layout.paragraph("summary", it)));
            for sum in crate::analysis::transactions::of_campaign(self.campaign) {
                text += &layout.paragraph("bursts", "The transactions ran under these conditions.");
                text += &super::transactions::facts(&sum, layout.width);
            }
            text.extend(self.campaign.cover.advice.as_ref().map(|advice| advice.text(self.width)));
        }
        Ok(text)
    }

    /// Suggests a replay of the worst failure, and then the way to a pass.
    fn next_steps(&self, findings: &Findings<'_>, layout: Layout) -> String {
        let failed = failures::worst_first(self.begun.iter().map(|result| &result.summary));
        let failure = findings.first_failure().or_else(|| failed.iter().find_map(|s| s.failures.first()));
        let mut text = String::from_iter(failure.map(|it| layout.command("next", &it.replay)));
        if layout.is_verbose && failed.iter().all(|s| s.backend != "own") {
            text.extend(failure.and_then(FailureLine::shrink).map(|shrink| layout.command("", &shrink)));
        }
        for step in self.way_to_pass(findings) {
            text += &layout.paragraph(if text.is_empty() { "next" } else { "" }, &step);
        }
        text
    }

    fn way_to_pass(&self, findings: &Findings<'_>) -> Vec<String> {
        let failed = failures::worst_first(self.begun.iter().map(|result| &result.summary));
        // These steps need the command line, which a test in Rust does not have.
        if self.campaign.partial || failed.iter().any(|s| s.backend == "own") {
            return Vec::new();
        }
        let inconclusive = failed.iter().find(|s| s.verdict == Verdict::Inconclusive).map(|s| {
            format!(
                "An inconclusive drill cannot be accepted. If it does not apply, leave it out in firedrill.yaml: \
                 `drills: {{without: {{{}: REASON}}}}`.",
                s.name
            )
        });
        let step = if findings.has_fix_in_files() {
            None
        } else if self.campaign.cover.advice.is_none() && findings.has_measurable_idea() {
            Some("To measure these changes, run the drills again with --advise.")
        } else {
            let can_accept = failed.iter().any(|s| s.can_be_accepted_by_cause());
            can_accept
                .then_some("To accept what remains, run the drills again with --accept-remaining \"REASON\".")
        };
        inconclusive.into_iter().chain(step.map(str::to_owned)).collect()
    }
}
