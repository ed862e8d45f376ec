//! Lays a campaign out for a terminal, on one screen or in full. The words come from `analysis`.

pub(super) mod drills;
mod failures;
mod properties;
mod tables;
mod transactions;

use crate::analysis::account::{Account, SCENARIOS_MAX};
use crate::analysis::cover::advice::{paragraph, steps};
use crate::analysis::cover::objectives::Row;
use crate::analysis::cover::sentences::no_advice;
use crate::analysis::scenario::figures::{Detail, figures};
use crate::analysis::scenario::outcome::{complaints, notes, outcome_of_runs};
use crate::analysis::steady_state::Comparisons;
use crate::analysis::verdict::Conclusion;
use crate::analysis::{data_size, seed_choice, side_by_side, targets};
use crate::result::cover::AdvisedChange;
use crate::result::{Campaign, FailureLine, ScenarioResult, ScenarioSummary, Verdict};
use crate::table::{Table, wrap};
use crate::text::{Style, count, plural, printable};
use std::io;

/// One screen describes up to this many scenarios one by one.
const DESCRIBED_MAX: usize = 4;
/// One screen explains this many failures, and counts the others.
const FAILURES_MAX: usize = 6;
/// One screen has this many complaints about each failure.
const COMPLAINTS_MAX: usize = 3;
/// One screen names this many differences from a baseline.
const DIFFERENCES_MAX: usize = 8;
/// One screen names this many scenarios whose faults were cut short, and counts the others.
const SHORTENED_MAX: usize = 6;
/// One screen has this many notes on trouble that no cause states.
const TROUBLE_NOTES_MAX: usize = 3;

pub(super) struct Terminal<'a> {
    campaign: &'a Campaign,
    account: Account<'a>,
    /// The scenarios that have runs, or all if the campaign was not stopped.
    begun: Vec<&'a ScenarioResult>,
    style: Style,
    width: usize,
    /// Whether the verdict's line is left out, because the caller prints it after lines of its own.
    defers_verdict: bool,
}

impl<'a> Terminal<'a> {
    pub fn new(campaign: &'a Campaign, style: Style, width: usize) -> Terminal<'a> {
        let begun = campaign.scenarios.iter().filter(|result| has_begun(campaign, &result.summary)).collect();
        Terminal { campaign, account: Account::of(campaign), begun, style, width, defers_verdict: false }
    }

    /// Leaves the verdict's line out of the text.
    pub fn defer_verdict(self) -> Terminal<'a> {
        Terminal { defers_verdict: true, ..self }
    }

    /// Writes one screen. Up to [`DESCRIBED_MAX`] scenarios are described one by one. More get a list of the failures
    /// and a table, with a line for each scenario or, if they are too many, for each system. `next` is the command to
    /// suggest if no run has failed, with what it shows.
    pub fn screen(&self, next: Option<&(String, String)>, out: &mut dyn io::Write) -> io::Result<()> {
        self.heading(out)?;
        let describes_each = self.begun.len() <= DESCRIBED_MAX;
        let lists_each = self.begun.len() <= SCENARIOS_MAX || self.account.lists_each();
        if describes_each {
            self.describe_each(Detail::Brief, out)?;
        } else {
            self.failures(out)?;
            let table =
                if lists_each { tables::by_scenario(&self.begun) } else { tables::by_system(&self.begun) };
            self.table(&table, out)?;
            self.shortened(out)?;
            for risk in self.account.risks() {
                self.paragraph("risk", &risk, out)?;
            }
        }
        write!(out, "{}", transactions::text(self.campaign, false, self.width))?;
        self.comparisons(Detail::Brief, out)?;
        self.baseline(DIFFERENCES_MAX, out)?;
        write!(out, "{}", properties::text(self.campaign, false, self.width, self.style))?;
        self.seeds(out)?;
        self.summary(!describes_each && lists_each, out)?;
        self.advice(out)?;
        self.verdict(out)?;
        self.next_command(next, out)
    }

    /// Writes every figure of every scenario, and the command that replays each failure.
    pub fn in_full(&self, out: &mut dyn io::Write) -> io::Result<()> {
        self.heading(out)?;
        self.describe_each(Detail::Full, out)?;
        if !self.begun.is_empty() {
            writeln!(out)?;
            self.table(&tables::of_databases(&self.begun), out)?;
        }
        write!(out, "{}", transactions::text(self.campaign, true, self.width))?;
        self.comparisons(Detail::Full, out)?;
        self.baseline(usize::MAX, out)?;
        write!(out, "{}", properties::text(self.campaign, true, self.width, self.style))?;
        self.seeds(out)?;
        if let Some(speed) = speed(self.campaign) {
            writeln!(out, "{}", self.style.dim(&speed))?;
        }
        self.verdict(out)?;
        for failure in self.campaign.scenarios.iter().filter_map(|result| result.summary.failures.first()) {
            writeln!(out, "replay  {}", self.style.bold(&printable(&failure.replay)))?;
        }
        Ok(())
    }

    fn table(&self, table: &Table, out: &mut dyn io::Write) -> io::Result<()> {
        write!(out, "{}", table.text(self.width, self.style))
    }

    fn paragraph(&self, label: &str, text: &str, out: &mut dyn io::Write) -> io::Result<()> {
        write!(out, "{}", paragraph(label, text, self.width))
    }

    fn heading(&self, out: &mut dyn io::Write) -> io::Result<()> {
        for line in self.campaign.heading.iter().flat_map(|line| wrap(&printable(line), self.width)) {
            writeln!(out, "{}", self.style.dim(&line))?;
        }
        Ok(())
    }

    fn describe_each(&self, detail: Detail, out: &mut dyn io::Write) -> io::Result<()> {
        for row in self.account.rows().filter(|row| has_begun(self.campaign, row.summary)) {
            self.describe(&row, detail, out)?;
        }
        Ok(())
    }

    /// Writes everything that clients noticed in one scenario.
    fn describe(&self, row: &Row<'_>, detail: Detail, out: &mut dyn io::Write) -> io::Result<()> {
        let s = row.summary;
        let (_, mood) = s.outcome();
        writeln!(
            out,
            "{}  {}",
            self.style.bold(&printable(&s.name)),
            self.style.of(mood, &outcome_of_runs(s))
        )?;
        let mut table = Table::new(&["", ""]);
        for (label, figure) in figures(&self.campaign.scenarios[row.index], row, detail) {
            table.row([label, &figure]);
        }
        // An expectation may allow a share of the runs to fail.
        if detail == Detail::Full && s.verdict == Verdict::Ok && s.failures_total > 0 {
            table.row(["failed runs", &count(s.failures_total)]);
        }
        for note in notes(s) {
            table.row(["note", &note]);
        }
        for complaint in complaints(s) {
            table.row(["", &complaint]);
        }
        // Trouble is the purpose of a control.
        if detail == Detail::Full || !s.is_control() {
            for clue in s.further_trouble() {
                table.row(["note", &clue.sentence()]);
            }
        }
        if s.cause.is_some() {
            table.row(["cause", &s.why().join(" ")]);
        }
        self.table(&table, out)
    }

    /// Names the scenarios with a fault that was cut short, for which a table has no room.
    fn shortened(&self, out: &mut dyn io::Write) -> io::Result<()> {
        let all = self.begun.iter().map(|scenario| &scenario.summary).filter(|s| !s.shortened.is_empty());
        let mut table = Table::default();
        for s in all.clone().take(SHORTENED_MAX) {
            table.note(format!("{}: {}", s.name, s.shortened));
        }
        let more = all.skip(SHORTENED_MAX).count() as u64;
        if more > 0 {
            table
                .note(format!("faults are cut short in {}; --full shows all", plural(more, "more scenario")));
        }
        self.table(&table, out)
    }

    /// Writes the tables that compare scenarios. One screen has only those with all its scenarios, because the user has asked for these.
    fn comparisons(&self, detail: Detail, out: &mut dyn io::Write) -> io::Result<()> {
        let is_full = detail == Detail::Full;
        let all = self.begun.len();
        let targets = targets::rows(self.campaign);
        if is_full || all > 1 && targets.len() == all {
            write!(out, "{}", targets::text_within(self.width, &targets, self.style))?;
        }
        for table in side_by_side::tables(self.campaign) {
            if is_full || table.rows.len() == all {
                self.table(&table.table(), out)?;
            }
        }
        Ok(())
    }

    /// Writes the comparison with the baseline, if there is one: its result, up to `differences_max` differences, and
    /// the next step.
    fn baseline(&self, differences_max: usize, out: &mut dyn io::Write) -> io::Result<()> {
        let Some(comparison) = &self.campaign.comparison else { return Ok(()) };
        writeln!(out, "against the baseline: {}", comparison.phrase())?;
        let mut lines = comparison.lines();
        // The next step is shown even if there is no room for all differences.
        lines.retain(|line| Some(line) != comparison.next_step.as_ref());
        let more = lines.split_off(lines.len().min(differences_max)).len() as u64;
        if more > 0 {
            lines.push(format!("{} more; --full shows all", count(more)));
        }
        lines.extend(comparison.next_step.clone());
        let mut table = Table::default();
        for line in lines {
            table.note(line);
        }
        self.table(&table, out)
    }

    fn seeds(&self, out: &mut dyn io::Write) -> io::Result<()> {
        match seed_choice::in_words(self.campaign) {
            Some(choice) => self.paragraph("seeds", &choice, out),
            None => Ok(()),
        }
    }

    /// Repeats the claims of the report's summary. Scenarios that were described one by one need only its caveats.
    fn summary(&self, has_table: bool, out: &mut dyn io::Write) -> io::Result<()> {
        let account = &self.account;
        if has_table {
            for trouble in account.trouble().iter().take(TROUBLE_NOTES_MAX) {
                self.paragraph("note", &format!("{}: {}", trouble.summary.name, trouble.text()), out)?;
            }
        }
        let comparisons = Comparisons::of(account.summaries());
        for gap in &self.campaign.cover.gaps {
            self.paragraph("gap", gap, out)?;
        }
        for warning in [comparisons.warnings(), account.growth()].concat() {
            self.paragraph("warning", &warning, out)?;
        }
        let inconsistent = account.summaries().filter(|s| s.is_inconsistent()).count() as u64;
        let mut sentences = if has_table {
            account.results_in_words()
        } else if inconsistent > 0 && !account.lists_each() {
            vec![format!(
                "The data was inconsistent in {}; --full shows how.",
                plural(inconsistent, "scenario")
            )]
        } else {
            Vec::from_iter(account.passes_beyond_rto())
        };
        sentences.extend(account.without_objectives());
        sentences.extend(account.other_databases());
        sentences.extend(data_size::sentences(account.summaries()));
        sentences.extend(account.size_of_rto());
        sentences.extend(account.limits_of_evidence());
        sentences.extend(comparisons.limits());
        if sentences.is_empty() { Ok(()) } else { self.paragraph("summary", &sentences.join(" "), out) }
    }

    /// Names the untested changes, unless none is worth the room.
    fn advice(&self, out: &mut dyn io::Write) -> io::Result<()> {
        let cover = &self.campaign.cover;
        let is_about_application = self.account.summaries().any(|s| s.application.is_some());
        let is_useful = |change: &AdvisedChange| !change.lines.is_empty() || is_about_application;
        if cover.advice.is_none() && cover.candidates.iter().any(is_useful) {
            self.paragraph("advice", no_advice(self.campaign), out)?;
            write!(out, "{}", steps(&cover.candidates, self.width))?;
        }
        Ok(())
    }

    pub fn verdict(&self, out: &mut dyn io::Write) -> io::Result<()> {
        let conclusion = Conclusion::of(self.campaign);
        if conclusion.unreached() > 0 {
            writeln!(out, "without a finished run: {}", plural(conclusion.unreached(), conclusion.noun()))?;
        }
        if self.defers_verdict {
            return Ok(());
        }
        writeln!(out, "{}", conclusion.last_line().text(self.style))
    }

    /// Suggests replaying the first failing run of the worst scenario that has one, and shrinking it where that is
    /// possible. Without such a run it suggests `otherwise`, which is a command and what it shows, or nothing. The
    /// explanation is dropped if the line would be too long.
    fn next_command(&self, otherwise: Option<&(String, String)>, out: &mut dyn io::Write) -> io::Result<()> {
        let failed = failures::worst_first(self.campaign.scenarios.iter().map(|result| &result.summary));
        let failure = failed.into_iter().find_map(|s| s.failures.first());
        let (command, shows) = match (failure, otherwise) {
            (Some(failure), _) => (&failure.replay, "what happened in this run"),
            (None, Some((command, shows))) => (command, shows.as_str()),
            (None, None) => return Ok(()),
        };
        let command = printable(command);
        let shows = format!("   # {shows}");
        let fits = "next  ".len() + command.chars().count() + shows.chars().count() <= self.width;
        writeln!(out, "next  {}{}", self.style.bold(&command), if fits { &shows } else { "" })?;
        match failure.and_then(FailureLine::shrink) {
            Some(shrink) => writeln!(out, "      {}", self.style.bold(&printable(&shrink))),
            None => Ok(()),
        }
    }
}

fn has_begun(campaign: &Campaign, s: &ScenarioSummary) -> bool {
    s.runs > 0 || !campaign.partial
}

/// How fast all runs were, if their CPU time is known.
fn speed(campaign: &Campaign) -> Option<String> {
    let summaries = || campaign.scenarios.iter().map(|result| &result.summary);
    let cpu = summaries().map(|s| s.cpu_seconds).sum::<Option<f64>>().filter(|cpu| *cpu > 0.0)?;
    let simulated: f64 = summaries().map(|s| s.sim_seconds).sum();
    Some(format!("speed: {} simulated seconds per CPU-second", count((simulated / cpu).round() as u64)))
}
