//! Prints a campaign in the format that `--format` chooses.

use super::terminal;
use clap::ValueEnum;
use firedrill_reports::Report;
use firedrill_reports::result::Campaign;
use firedrill_reports::screen::Screen;
use std::io::Write;

/// Forms of output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// One screen for people; the whole table with --full.
    Human,
    /// One JSON document.
    Json,
    /// One JSON line for each run.
    Jsonl,
    /// JUnit XML.
    Junit,
    /// Markdown for a comment.
    Markdown,
    /// One self-contained page.
    Html,
}

impl Format {
    /// Writes a campaign in this format.
    pub(crate) fn write(self, campaign: &Campaign, out: &mut dyn Write) -> std::io::Result<()> {
        use firedrill_reports::{html, human, json, junit, markdown};
        match self {
            Format::Human => {
                human::Human { style: terminal::style() }.write_within(terminal::width(), campaign, out)
            }
            Format::Json => json::Json.write(campaign, out),
            Format::Jsonl => json::JsonLines.write(campaign, out),
            Format::Junit => junit::Junit.write(campaign, out),
            Format::Markdown => markdown::Markdown.write(campaign, out),
            Format::Html => html::Html.write(campaign, out),
        }
    }
}

/// Prints a campaign. The human format is one screen with a suggested next command, unless `full` is set.
pub(crate) fn show(
    format: Format,
    full: bool,
    campaign: &Campaign,
    next: impl FnOnce() -> Option<(String, String)>,
) -> std::io::Result<()> {
    show_with(format, full, campaign, next(), "")
}

/// Works as [`show`]. The human format also gets the advice and the lines `more`. Its last line is the verdict, which readers
/// of a log look for at the end.
pub(crate) fn show_with(
    format: Format,
    full: bool,
    campaign: &Campaign,
    next: Option<(String, String)>,
    more: &str,
) -> std::io::Result<()> {
    let out = &mut std::io::stdout().lock();
    if format != Format::Human {
        return format.write(campaign, out);
    }
    let advice = campaign.cover.advice.as_ref().map(|advice| advice.text(terminal::width()));
    let screen = Screen { style: terminal::style(), width: terminal::width(), next };
    screen.write_with_verdict_last(campaign, full, &(advice.unwrap_or_default() + more), out)
}
