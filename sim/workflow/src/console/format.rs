//! Prints a campaign in the format that `--format` chooses.

use crate::console::details;
use crate::console::{log, stdout, terminal};
use clap::ValueEnum;
use firedrill_reports::Report;
use firedrill_reports::result::Campaign;
use firedrill_reports::screen::{LastLine, Options, Screen};
use std::io::Write;
use std::path::Path;

/// Forms of output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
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
    pub fn write(self, campaign: &Campaign, out: &mut dyn Write) -> std::io::Result<()> {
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
pub fn show(
    format: Format,
    full: bool,
    campaign: &Campaign,
    next: impl FnOnce() -> Option<(String, String)>,
) -> std::io::Result<()> {
    match show_up_to_verdict(format, full, campaign, next(), "", None)? {
        Some(line) => writeln!(stdout::masked(), "{}", line.text(terminal::style())),
        None => Ok(()),
    }
}

/// Works as [`show`], but returns the last line of the human format instead of printing it. That format also gets the
/// lines `files`, and refers to the reproducers in `folder`.
pub(crate) fn show_up_to_verdict(
    format: Format,
    full: bool,
    campaign: &Campaign,
    next: Option<(String, String)>,
    files: &str,
    folder: Option<&Path>,
) -> std::io::Result<Option<LastLine>> {
    let out = &mut stdout::masked();
    if format != Format::Human {
        return format.write(campaign, out).map(|()| None);
    }
    if full {
        details::tell_the_rest();
    }
    let options = Options {
        in_full: full,
        is_verbose: log::is_verbose(),
        is_log: terminal::is_log(),
        files,
        folder,
        lines_before: details::lines_before(),
    };
    let screen = Screen { style: terminal::style(), width: terminal::width(), next };
    screen.write_up_to_verdict(campaign, &options, out).map(Some)
}
