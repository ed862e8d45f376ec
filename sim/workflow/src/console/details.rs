//! Decides how much a command says about a deployment. By default that is what was read, the warnings, and whatever
//! keeps the drills from passing. `-v` and `--full` add the other findings of the discovery, and the reports have them all.

use crate::console::{log, progress, terminal};
use firedrill_import::Report;
use firedrill_reports::screen::{LINES_MAX, WIDTH_MAX, statements};
use firedrill_reports::text::{Style, harmless, labelled};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The summary of several drills leaves this many lines to what was read and to the warnings.
const OPENING_MAX: usize = 5;
/// It also leaves room for a note, or in a log for some lines of progress.
const NOTE_LINES: usize = 1;
const PROGRESS_LINES: usize = 3;

static LINES_PRINTED: AtomicUsize = AtomicUsize::new(0);

/// The labelled details of the deployment that was read last.
static DETAILS: Mutex<Vec<(&str, String)>> = Mutex::new(Vec::new());

fn details() -> MutexGuard<'static, Vec<(&'static str, String)>> {
    DETAILS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Prints what an import has found, and keeps its details for the reports. Before a summary, that gets only a few lines.
pub fn tell(report: &Report, precedes_summary: bool) {
    let mut lines = report.essentials();
    let others = report.details();
    if log::is_verbose() {
        lines.splice(1..1, others.iter().cloned());
    } else if let Some((_, read)) = lines.first_mut() {
        read.push_str(if precedes_summary { " (see -v)" } else { " (-v shows what was assumed)" });
    }
    *details() = others;
    if !precedes_summary || log::is_verbose() {
        return print(&lines);
    }
    let text = statements(&lines, terminal::width().min(WIDTH_MAX), OPENING_MAX);
    LINES_PRINTED.store(text.lines().count(), Ordering::Relaxed);
    eprint!("{}", harmless(&text, Style::Plain));
}

/// Returns the lines of the screen that the results cannot use.
pub(crate) fn lines_before() -> usize {
    LINES_PRINTED.load(Ordering::Relaxed) + if terminal::is_log() { PROGRESS_LINES } else { NOTE_LINES }
}

/// Keeps the log of the discovery out of the text of `new -v`.
pub fn expect_new() {
    log::leave_runs_to_higher_levels();
}

/// Returns the text of `new` on one screen, or all of it with `-v`.
pub fn of_new(report: &Report) -> String {
    if log::is_verbose() {
        return report.to_text();
    }
    let mut lines = report.essentials();
    let (choices, others): (Vec<_>, Vec<_>) =
        report.details().into_iter().partition(|(label, _)| *label == "chose");
    lines.splice(1..1, choices);
    let mut ending = report.outcome();
    if !others.is_empty() {
        ending.insert_str(0, "note     -v shows what was assumed, and the drills that do not apply\n");
    }
    let room = LINES_MAX - ending.lines().count();
    let width = terminal::width().min(WIDTH_MAX);
    if !terminal::is_log() {
        return statements(&lines, width, room) + &terminal::fitted(&ending);
    }
    // In a log, a warning stays on one line, for `grep`.
    let line = |(label, text): &(&str, String)| {
        labelled(label, text, if ["read", "chose"].contains(label) { width } else { usize::MAX })
    };
    String::from_iter(lines.iter().map(line)) + &ending
}

/// Prints the details that [`tell`] has held back.
pub(crate) fn tell_the_rest() {
    if !log::is_verbose() {
        print(&details());
    }
}

/// Returns the details for a report, without the assumptions, which have a list of their own there.
pub(crate) fn for_reports() -> Vec<String> {
    let sentence = |(label, text): &(&str, String)| match *label {
        "assumed" => None,
        "note" => Some(format!("{}.", text.trim_end_matches('.'))),
        _ => Some(format!("{label}: {}.", text.trim_end_matches('.'))),
    };
    details().iter().filter_map(sentence).collect()
}

/// Keeps the log and the progress of drills out of the way of their results.
pub(crate) fn expect_drills() {
    log::leave_runs_to_higher_levels();
    if !log::is_verbose() {
        progress::keep_brief();
    }
}

fn print(lines: &[(&str, String)]) {
    let width = terminal::width_of_messages();
    let style = terminal::style_of_messages();
    for (label, text) in lines {
        let mut line = harmless(&labelled(label, text, width), Style::Plain);
        if *label == "warning" {
            line = line.replacen(label, &style.unsure(label), 1);
        }
        eprint!("{line}");
    }
}
