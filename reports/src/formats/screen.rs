//! Summarises a campaign on one terminal screen. Failures come first, followed by the figures, the verdict
//! and the next command to try.

use super::human::{begun, complaints, paint, verdict};
use crate::Report;
use crate::analysis::account::{Account, SCENARIOS_MAX};
use crate::analysis::clients::{
    WORTH_SAYING_MS, answers_did_not_last, given_up, largest, lost_by_failover, not_promoted, nothing_left,
    remarks, reported, up_to_largest,
};
use crate::analysis::cover::advice::{paragraph, steps};
use crate::analysis::cover::objectives::{Row, longest_outage, shown_gap, unnoticed_ms, write_gaps};
use crate::analysis::cover::sentences::no_advice;
use crate::analysis::headline::{longest_phase, over_target};
use crate::analysis::side_by_side;
use crate::analysis::targets;
use crate::analysis::{damage, data_size};
use crate::result::cover::AdvisedChange;
use crate::result::{Campaign, FailureLine, Figure, ScenarioResult, ScenarioSummary, Verdict};
use crate::table::{Cell, Table, wrap};
use crate::text::{
    Mood, Style, applied_twice, count, ms, ms_or, percent, percentile, plural, printable, write_harmless,
};
use firedrill_checkers::CompactSort;
use firedrill_checkers::expect::Verdict as Judgement;
use firedrill_checkers::measure::Span;
use firedrill_checkers::record::{Sentence, SummaryNote};
use firedrill_checkers::stats::{Distribution, Sample};
use std::io;

/// Up to so many scenarios are described one by one, with everything that clients noticed.
const HANDFUL: usize = 4;
/// Scenarios that are named with what went wrong; the rest is counted.
const FAILURES: usize = 6;
/// Lines on each of them.
const COMPLAINTS: usize = 3;
/// Differences from a baseline that are named.
const DIFFERENCES: usize = 8;

/// One screen for people. [`super::human::Human`] is the whole table.
pub struct Screen {
    /// Colours or none.
    pub style: Style,
    /// Columns of the terminal.
    pub width: usize,
    /// A command to try next, and what it shows. Without one, the first failure's replay.
    pub next: Option<(String, String)>,
}

impl Report for Screen {
    fn write(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        write_harmless(out, self.style, |out| self.screen(campaign, out))
    }
}

impl Screen {
    fn screen(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        for line in campaign.heading.iter().flat_map(|line| wrap(&printable(line), self.width)) {
            writeln!(out, "{}", self.style.dim(&line))?;
        }
        let begun = begun(campaign);
        let account = Account::of(campaign);
        let lists_each = begun.len() <= SCENARIOS_MAX || account.lists_each();
        if begun.len() <= HANDFUL {
            for row in account.rows().filter(|row| row.summary.runs > 0 || !campaign.partial) {
                self.describe(&campaign.scenarios[row.index], &row, out)?;
            }
        } else {
            self.failures(campaign, &begun, out)?;
            let table = if lists_each { by_scenario(&begun) } else { by_system(&begun) };
            write!(out, "{}", table.text(self.width, self.style))?;
            self.shortened(&begun, out)?;
            for risk in account.risks() {
                write!(out, "{}", paragraph("risk", &risk, self.width))?;
            }
        }
        self.tables_of_all(campaign, begun.len(), out)?;
        self.baseline(campaign, out)?;
        self.conclusion(campaign, &account, begun.len() > HANDFUL && lists_each, out)?;
        let waiting = campaign.scenarios.len() - begun.len();
        if waiting > 0 {
            writeln!(out, "without a finished run: {}", plural(waiting as u64, "scenario"))?;
        }
        writeln!(out, "{}", verdict(campaign, self.style))?;
        self.next(campaign, out)
    }
}

/// How long clients got no answer to writes. Where that is hardly any time but answers did not last, this is what they noticed.
fn no_answer(longest: &Figure, lost: bool) -> String {
    if lost && longest.censored == 0 && longest.max < WORTH_SAYING_MS {
        return "never for long: writes were acknowledged, and lost later".to_owned();
    }
    if longest.max == 0.0 && longest.censored == 0 {
        return "never".to_owned();
    }
    format!("clients could not write for {}", up_to_largest(longest))
}

/// Of a scenario that only measured.
const UNCLAIMED: &str =
    "nothing had to hold; say what must: \"expect\": [\"rto.max <= 10s\", \"rpo.writes_max == 0\"]";

/// Of one that passed although writes were lost.
const UNJUDGED: &str = "no expectation is about lost writes; to forbid them: \"rpo.writes_max == 0\"";

fn looks_at_losses(s: &ScenarioSummary) -> bool {
    let about = ["rpo", "restore.loss", "lineariz", "divergent"];
    s.expectations.iter().any(|e| about.iter().any(|word| e.expect.contains(word)))
}

impl Screen {
    /// Everything that clients noticed in one scenario.
    fn describe(&self, result: &ScenarioResult, row: &Row<'_>, out: &mut dyn io::Write) -> io::Result<()> {
        let s = &result.summary;
        let mut table = figures(result, row);
        let (outcome, mood) = s.outcome();
        let result = match s.verdict {
            Verdict::Ok if s.only_measured() => format!("measured, {}", plural(s.runs, "run")),
            Verdict::Ok => format!("{outcome}, {}", plural(s.runs, "run")),
            _ if s.failures_total == 0 => format!("{}, {}", s.phrase(), plural(s.runs, "run")),
            _ => {
                format!("{}, {} of {} failed", s.phrase(), count(s.failures_total), plural(s.runs, "run"))
            }
        };
        writeln!(out, "{}  {}", self.style.bold(&printable(&s.name)), self.style.of(mood, &result))?;
        for remark in remarks(s) {
            table.row(["note", &remark]);
        }
        // A scenario that passes has no complaints, but the line on lost writes still needs its reason.
        for note in s
            .notes
            .iter()
            .filter(|note| s.verdict == Verdict::Ok && SummaryNote::parse(note) == SummaryNote::NoFinalState)
        {
            table.row(["note", note]);
        }
        if s.only_measured() {
            table.row(["note", UNCLAIMED]);
        } else if s.verdict == Verdict::Ok && s.rpo.runs_with_loss > 0 && !looks_at_losses(s) {
            table.row(["note", UNJUDGED]);
        }
        for complaint in complaints(s) {
            table.row(["", &complaint]);
        }
        s.further_trouble()
            .filter(|_| !s.is_control())
            .for_each(|clue| table.row(["note", &clue.sentence()]));
        if s.cause.is_some() {
            table.row(["cause", &s.why().join(" ")]);
        }
        write!(out, "{}", table.text(self.width, self.style))
    }

    /// The scenarios that did not pass, the worst first.
    fn failures(
        &self,
        campaign: &Campaign,
        begun: &[&ScenarioResult],
        out: &mut dyn io::Write,
    ) -> io::Result<()> {
        let mut bad: Vec<(&ScenarioSummary, Vec<&str>)> = Vec::new();
        let kinds_of_faults = |s: &ScenarioSummary| Some(campaign.cover.faults.as_ref()?.get(&s.name)?.len());
        for s in worst_first(begun.iter().copied()) {
            let cause = s.identity_of_cause(campaign);
            match bad
                .iter_mut()
                .find(|(first, _)| cause.is_some() && first.identity_of_cause(campaign) == cause)
            {
                // As in a report, the simplest failure explains a cause: a cut, and not a cut while clocks drift.
                Some((first, others))
                    if first.verdict == s.verdict && kinds_of_faults(s) < kinds_of_faults(first) =>
                {
                    others.push(&std::mem::replace(first, s).name)
                }
                Some((_, others)) => others.push(&s.name),
                None => bad.push((s, Vec::new())),
            }
        }
        for (s, others) in bad.iter().take(FAILURES) {
            let result = self.style.of(paint(s.verdict), s.phrase());
            writeln!(out, "{result}  {}", self.style.bold(&printable(&s.name)))?;
            let mut table = reasons(s);
            if !others.is_empty() {
                table.note(format!("with the same cause: {}", others.join(", ")));
            }
            write!(out, "{}", table.text(self.width, self.style))?;
            if let Some(first) = s.failures.first() {
                // Not wrapped: it could not be pasted.
                writeln!(out, "      replay: {}", printable(&first.replay))?;
            }
        }
        if bad.len() > FAILURES {
            let more = plural(
                bad[FAILURES..].iter().map(|(_, others)| 1 + others.len() as u64).sum(),
                "more scenario",
            );
            writeln!(out, "{more} did not pass; --full shows all")?;
        }
        if bad.is_empty() { Ok(()) } else { writeln!(out) }
    }

    /// Repeats the claims of the report's summary below a table, and names the untested changes.
    fn conclusion(
        &self,
        campaign: &Campaign,
        account: &Account<'_>,
        has_table: bool,
        out: &mut dyn io::Write,
    ) -> io::Result<()> {
        for trouble in account.trouble().iter().filter(|_| has_table).take(COMPLAINTS) {
            write!(
                out,
                "{}",
                paragraph("note", &format!("{}: {}", trouble.summary.name, trouble.text()), self.width)
            )?;
        }
        let results = match account.summaries().filter(|s| s.is_inconsistent()).count() as u64 {
            _ if has_table => account.results_in_words(),
            some @ 1.. if !account.lists_each() => {
                vec![format!("The data was inconsistent in {}; --full shows how.", plural(some, "scenario"))]
            }
            _ => Vec::from_iter(account.passes_beyond_rto()),
        };
        let sentences: Vec<String> = results
            .into_iter()
            .chain(account.without_objectives())
            .chain(account.other_databases())
            .chain(data_size::sentences(account.summaries()))
            .chain(account.limits_of_evidence())
            .chain(account.limits_of_models().filter(|_| campaign.cover.are_drills))
            .collect();
        if !sentences.is_empty() {
            write!(out, "{}", paragraph("summary", &sentences.join(" "), self.width))?;
        }
        let cover = &campaign.cover;
        let is_about_application = account.summaries().any(|s| s.application.is_some());
        let is_open = |s: &ScenarioSummary| s.verdict != Verdict::Ok && !s.is_accepted();
        let fixes_drill = |step: &AdvisedChange| {
            cover.are_drills && account.summaries().any(|s| is_open(s) && step.fits.contains(&s.name))
        };
        let is_useful =
            |step: &AdvisedChange| !step.lines.is_empty() || is_about_application || fixes_drill(step);
        if cover.advice.is_none() && cover.candidates.iter().any(is_useful) {
            write!(
                out,
                "{}{}",
                paragraph("advice", no_advice(campaign), self.width),
                steps(&cover.candidates, self.width)
            )?;
        }
        Ok(())
    }

    /// Names the scenarios with a fault that was cut short, for which a table has no room.
    fn shortened(&self, begun: &[&ScenarioResult], out: &mut dyn io::Write) -> io::Result<()> {
        let all = begun.iter().map(|scenario| &scenario.summary).filter(|s| !s.shortened.is_empty());
        let mut table = Table::default();
        all.clone().take(FAILURES).for_each(|s| table.note(format!("{}: {}", s.name, s.shortened)));
        if let more @ 1.. = all.skip(FAILURES).count() {
            table.note(format!(
                "faults are cut short in {}; --full shows all",
                plural(more as u64, "more scenario")
            ));
        }
        write!(out, "{}", table.text(self.width, self.style))
    }

    /// Tables that compare scenarios, where they have all of these scenarios: then they are what was asked for.
    fn tables_of_all(&self, campaign: &Campaign, all: usize, out: &mut dyn io::Write) -> io::Result<()> {
        let targets = targets::rows(campaign);
        if all > 1 && targets.len() == all {
            write!(out, "{}", targets::text_within(self.width, &targets, self.style))?;
        }
        for table in side_by_side::tables(campaign).iter().filter(|table| table.rows.len() == all) {
            write!(out, "{}", table.table().text(self.width, self.style))?;
        }
        Ok(())
    }

    fn baseline(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        let Some(comparison) = &campaign.comparison else { return Ok(()) };
        writeln!(out, "against the baseline: {}", comparison.phrase())?;
        let mut lines = comparison.lines();
        // The next step is shown even if there is no room for all differences.
        lines.retain(|line| Some(line) != comparison.next_step.as_ref());
        let mut table = Table::default();
        lines.iter().take(DIFFERENCES).for_each(|line| table.note(line.as_str()));
        if lines.len() > DIFFERENCES {
            table.note(format!("{} more; --full shows all", count((lines.len() - DIFFERENCES) as u64)));
        }
        if let Some(step) = &comparison.next_step {
            table.note(step.as_str());
        }
        write!(out, "{}", table.text(self.width, self.style))
    }

    fn next(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        let failure = worst_first(&campaign.scenarios).into_iter().find_map(|s| s.failures.first());
        let replay = failure.map(|failure| (failure.replay.clone(), "what happened in this run".to_owned()));
        let Some((command, shows)) = replay.or_else(|| self.next.clone()) else { return Ok(()) };
        let command = printable(&command);
        let shows = format!("   # {shows}");
        let fits = 6 + command.chars().count() + shows.chars().count() <= self.width;
        writeln!(out, "next  {}{}", self.style.bold(&command), if fits { &shows } else { "" })?;
        match failure.and_then(FailureLine::shrink) {
            Some(shrink) => writeln!(out, "      {}", self.style.bold(&printable(&shrink))),
            None => Ok(()),
        }
    }
}

/// Says in a few lines why a scenario did not pass. A known cause gets the labels that a single scenario has.
fn reasons(s: &ScenarioSummary) -> Table {
    let complaints = complaints(s).into_iter().take(COMPLAINTS);
    if let Some(cause) = s.cause.as_ref().filter(|cause| !cause.clues.is_empty() && s.programs.is_some()) {
        let mut table = Table::new(&["", ""]);
        // The cause quotes the line of the log that matters.
        complaints.for_each(|complaint| table.row(["", Sentence::without_last_lines(&complaint)]));
        if damage::runs_with_two_primaries(&s.split_brain) > 0 || s.lost_to_alternating_primaries().is_some()
        {
            table.row(["two primaries", &two_primaries(s)]);
        }
        table.row(["cause", &cause.sentences().join(" ")]);
        return table;
    }
    // If only data were lost, the reason is not a missing promotion.
    let broken = s.expectations.iter().filter(|e| e.verdict != Judgement::Ok);
    let are_losses: Vec<bool> = broken.map(|e| e.expect.trim().starts_with("rpo.")).collect();
    let only_lost = are_losses.contains(&true) && !are_losses.contains(&false);
    let not_promoted = not_promoted(s).filter(|_| !only_lost || nothing_left(s).is_none());
    let lost = nothing_left(s).or_else(|| lost_by_failover(s).filter(|_| are_losses.contains(&true)));
    let mut table = Table::default();
    complaints
        .chain(lost)
        .chain(not_promoted)
        .chain(reported(s))
        .chain(given_up(s))
        .for_each(|line| table.note(line));
    table
}

/// The figures of one scenario, each beside its label.
fn figures(result: &ScenarioResult, row: &Row<'_>) -> Table {
    let s = &result.summary;
    let mut table = Table::new(&["", ""]);
    if let Some(programs) = s.programs.as_ref().filter(|programs| !programs.software.is_empty()) {
        let place = match programs.engine.as_str() {
            "" => "in virtual time".to_owned(),
            engine => format!("under {}", printable(engine)),
        };
        table.row(["real programs", &format!("{}, {place}", programs.software)]);
        if !programs.disk_mode.is_empty() {
            table.row(["disk mode", &programs.disk_mode]);
        }
        for (name, how) in &programs.caveats {
            table.row(["unlike Linux", &printable(&format!("{name}: {how}"))]);
        }
    }
    if let Some(application) = &s.application {
        table.row(["application", &printable(&crate::analysis::application::returns(application))]);
        if application.is_managed && !looks_at_losses(s) {
            return table;
        }
    }
    match &s.restore {
        Some(restore) => table.row(["restore", &crate::analysis::restore::outcome(restore)]),
        None => table.row(["recovery", &(recovery(result, row) + data_size::mark_of_recovery(s))]),
    }
    data_size::work(s).into_iter().for_each(|work| table.row(["at your size", &work]));
    if let Some(gap) = judged_gap(result) {
        table.row([
            "write gap",
            &format!("{} between two writes that were kept", crate::analysis::clients::waited(&gap)),
        ]);
    }
    if let Some(words) = s.shortened_outage().and_then(crate::analysis::outage::left_out) {
        table.row(["outage", &words]);
    }
    if let Some(client) = s.outage_of_one_client() {
        table
            .row(["one client", &format!("kept no write for {}", crate::analysis::clients::waited(&client))]);
    }
    let has_waited = s.clients.longest_wait_ms.is_some_and(|wait| wait.max >= WORTH_SAYING_MS);
    // Time before the first answer is part of the recovery only.
    let is_known = |longest: &&Figure| {
        longest.max > 0.0 || s.rto_ms.max.is_none_or(|slowest| slowest == 0.0) && !has_waited
    };
    if let Some(longest) = s.clients.no_answer_ms.as_ref().filter(is_known) {
        table.row(["no answer", &no_answer(longest, answers_did_not_last(s))]);
    }
    if let Some(call) = &s.clients.longest_call_ms {
        table.row(["longest call", &format!("{} until it succeeded or failed", largest(call))]);
    }
    table.row(["lost writes", &loss(s)]);
    if let Some(twice) = applied_twice(&s.rpo) {
        table.row(["applied twice", &twice]);
    }
    table.row(["two primaries", &two_primaries(s)]);
    if let Some(shared) = damage::longest_shared_address(s) {
        table.row(["split-brain", &printable(&shared)]);
    }
    table.row(["consistency", &s.consistency()]);
    if let Some(when) = crate::analysis::full_recovery::when(s) {
        table.row(["whole again", &when]);
    }
    if let Some(backup) = &s.backup {
        table.row(["backups", &backup.words()]);
    }
    table
}

/// The scenarios that did not pass.
fn worst_first<'a>(scenarios: impl IntoIterator<Item = &'a ScenarioResult>) -> Vec<&'a ScenarioSummary> {
    let summaries = scenarios.into_iter().map(|s| &s.summary);
    let mut bad: Vec<&ScenarioSummary> =
        summaries.filter(|s| s.verdict != Verdict::Ok && !s.is_accepted()).collect();
    bad.compact_sort_by_key(|s| std::cmp::Reverse(Verdict::BY_WEIGHT.iter().position(|v| *v == s.verdict)));
    bad
}

/// `median 6.26 s, slowest 6.34 s, target 9.00 s; detect takes 79 % of it`
fn recovery(result: &ScenarioResult, row: &Row<'_>) -> String {
    let s = &result.summary;
    let rto = result.summary.recovery();
    if rto.samples == 0 {
        return if s.faults.injected == 0 { "no fault" } else { "not measured" }.to_owned();
    }
    let mut text = match unnoticed(result) {
        Some(gap) => format!("no probe failed, and writes were at most {} apart", ms(gap)),
        None => format!("median {}, slowest {}", percentile(rto, "p50"), percentile(rto, "max")),
    };
    if let Some(target) = rto.target {
        let missed = if over_target(rto) { " MISSED" } else { "" };
        let word = if row.recovery.is_default { "default limit" } else { "target" };
        text += &format!(", {word} {}{missed}", ms(target));
    }
    if let Some((name, share)) = longest_phase(s).and_then(|(name, phase)| Some((name, phase.share?))) {
        text += &format!("; {name} takes {} of it", percent(share));
    }
    text
}

/// Returns the limit of an outage that was too short for any probe to fail.
fn unnoticed(result: &ScenarioResult) -> Option<f64> {
    let s = &result.summary;
    let is_unnoticed = match s.judged_outage() {
        Some(_) => longest_outage(result) == Some(Span::default()),
        None => s.rto_ms.max == Some(0.0) && s.rto_ms.censored == 0,
    };
    if is_unnoticed { unnoticed_ms(result) } else { None }
}

fn loss(s: &ScenarioSummary) -> String {
    let lossy = format!("in {} of {}", count(s.rpo.runs_with_loss), plural(s.runs, "run"));
    match damage::largest_loss(&s.rpo) {
        Some(loss) if s.runs == 1 => loss,
        Some(loss) => format!("{loss} at worst; {lossy}"),
        None if s.rpo.writes_max.is_some() => "none".to_owned(),
        None => format!("not measured: no final state in {}", plural(s.rpo.runs_unknown, "run")),
    }
}

fn two_primaries(s: &ScenarioSummary) -> String {
    if let Some(lost) = s.lost_to_alternating_primaries() {
        return format!("both acknowledged writes, and {} of those were lost (with probes)", count(lost));
    }
    match damage::runs_with_two_primaries(&s.split_brain) {
        0 => "never".to_owned(),
        _ => damage::two_primaries(&s.split_brain),
    }
}

/// Puts the recovery of the application beside that of its database.
fn of_application(scenarios: &[&ScenarioResult]) -> Table {
    let is_by_rule = scenarios.iter().any(|it| it.summary.limits("application.outage"));
    let judged = if is_by_rule { "counted" } else { "delay" };
    let headings = ["scenario", "result", "runs", "database", "application", judged, "lost", "anomaly"];
    // The standby of a managed database is ours, so its state says nothing about the user's.
    let is_managed =
        scenarios.iter().any(|it| it.summary.application.as_ref().is_some_and(|it| it.is_managed));
    let columns = headings.len() - usize::from(is_managed);
    let mut table = Table::new(&headings[..columns]).right(&Vec::from_iter(2..columns));
    let time = |span: Option<Span>| {
        span.map_or("-".to_owned(), |it| format!("{}{}", if it.censored { "> " } else { "" }, ms(it.ms)))
    };
    for s in scenarios.iter().map(|scenario| &scenario.summary) {
        let (outcome, mood) = s.short_outcome();
        let it = s.application.clone().unwrap_or_default();
        let lost = if it.is_managed && !looks_at_losses(s) {
            Some("-".to_owned())
        } else {
            damage::most_lost(&s.rpo)
        };
        let outage = if s.limits("application.outage") { it.outage } else { None };
        let database = if s.limits("rto.longest") { s.judged_outage() } else { None };
        let figures = [
            count(s.runs),
            time(database.map(|it| it.worst.counted).or(it.database)),
            time(outage.map(|it| it.elapsed).or(it.recovery)),
            time(outage.map(|it| it.counted).or(it.delay)),
            lost.unwrap_or_else(|| "?".to_owned()),
            if s.split_brain.runs > 0 || s.lost_to_alternating_primaries().is_some() {
                "split-brain"
            } else {
                s.anomaly_in_a_cell()
            }
            .to_owned(),
        ];
        table.row(
            [Cell::from(s.name.as_str()), Cell::new(&outcome, mood)]
                .into_iter()
                .chain(figures.map(Cell::from))
                .take(columns),
        );
    }
    table
}

fn by_scenario(scenarios: &[&ScenarioResult]) -> Table {
    if scenarios.iter().any(|scenario| scenario.summary.application.is_some()) {
        return of_application(scenarios);
    }
    // With a column for the runs, the names of drills would not fit into 100 characters.
    let runs = scenarios
        .first()
        .map(|it| it.summary.runs)
        .filter(|runs| scenarios.iter().all(|it| it.summary.runs == *runs));
    let title =
        runs.map_or("scenario (runs)".to_owned(), |runs| format!("scenario ({} each)", plural(runs, "run")));
    let mut table = Table::new(&[&title, "result", "recovery", "slowest", "lost", "split-brain", "anomaly"])
        .right(&[2, 3, 4, 5, 6]);
    for scenario in scenarios {
        let s = &scenario.summary;
        // The table shows the figure that the objective applies to, as the report does.
        let [median, slowest] = match judged_gap(scenario) {
            Some(gap) => [
                format!("{GAP_MARK}{}", ms_or(write_gaps(scenario).map(|all| all.p50))),
                format!("{GAP_MARK}{}{}", if gap.censored { "> " } else { "" }, ms(gap.ms)),
            ],
            None => ["p50", "max"].map(|name| match unnoticed(scenario) {
                Some(gap) => format!("< {}", ms(gap)),
                None => known(s.recovery().samples, percentile(s.recovery(), name)),
            }),
        };
        let all_lost = if s.rpo.runs_with_nothing_left > 0 { "> " } else { "" };
        let (outcome, mood) = s.short_outcome();
        let during = s
            .rpo
            .judged_ms_max()
            .filter(|span| *span > 0.0)
            .map(|span| format!(" in {all_lost}{}", ms(span)));
        table.row([
            Cell::from(if runs.is_some() {
                s.name.clone()
            } else {
                format!("{} ({})", s.name, count(s.runs))
            }),
            Cell::new(&outcome, mood),
            median.into(),
            (slowest + if s.shortened_outage().is_some() { LEFT_OUT_MARK } else { "" }).into(),
            (damage::most_lost(&s.rpo).unwrap_or_else(|| "?".to_owned()) + &during.unwrap_or_default())
                .into(),
            split_brain_in_a_cell(s).into(),
            s.anomaly_in_a_cell().into(),
        ]);
    }
    if scenarios.iter().any(|it| judged_gap(it).is_some()) {
        table.note(format!("{GAP_MARK} write gap: the longest time between two writes that were kept"));
    }
    for s in scenarios.iter().map(|scenario| &scenario.summary) {
        if let Some(words) = s.shortened_outage().and_then(crate::analysis::outage::left_out) {
            table.note(format!("{LEFT_OUT_MARK} {}: {words}", s.name));
        }
    }
    table
}

/// Marks an outage of which some time does not count.
const LEFT_OUT_MARK: &str = "+";

/// Marks a write gap in the columns for recovery times.
const GAP_MARK: &str = "*";

/// Returns the longest write gap if the scenario's objective applies to it, and not to its recovery time.
fn judged_gap(result: &ScenarioResult) -> Option<Span> {
    shown_gap(result).filter(|_| result.summary.recovery().samples > 0)
}

fn split_brain_in_a_cell(s: &ScenarioSummary) -> String {
    if let Some(lost) = s.lost_to_alternating_primaries() {
        return format!("{} lost", count(lost));
    }
    match s.split_brain.runs {
        0 => "-".to_owned(),
        _ if s.split_brain.shared_address.is_some() => format!("{} (address)", ms(s.split_brain.ms_max)),
        _ => ms(s.split_brain.ms_max),
    }
}

fn known(samples: u64, text: String) -> String {
    if samples == 0 { "-".to_owned() } else { text }
}

/// A line for each system, with the median and the slowest recovery of all of its runs.
fn by_system(scenarios: &[&ScenarioResult]) -> Table {
    let mut table = Table::new(&[
        "system",
        "scenarios passed",
        "runs",
        "recovery",
        "slowest",
        "most lost",
        "two primaries",
    ])
    .right(&[1, 2, 3, 4, 5, 6]);
    let mut systems: Vec<&str> = scenarios.iter().map(|s| s.summary.system.as_str()).collect();
    systems.compact_sort();
    systems.dedup();
    for system in systems {
        let own: Vec<&ScenarioResult> =
            scenarios.iter().copied().filter(|s| s.summary.system == system).collect();
        let passed = own.iter().filter(|s| s.summary.verdict == Verdict::Ok).count();
        let sum = |read: fn(&ScenarioSummary) -> u64| own.iter().map(|s| read(&s.summary)).sum::<u64>();
        let recoveries = recoveries(&own);
        let show = |sample: Option<Sample>| {
            let above = if sample.is_some_and(|sample| sample.censored) { "> " } else { "" };
            format!("{above}{}", ms_or(sample.map(|sample| sample.value)))
        };
        let median = recoveries.quantile(500).map(|q| Sample { value: q.value, censored: q.censored });
        let lost = own.iter().filter_map(|s| s.summary.rpo.writes_max).max();
        let mood = match own.iter().any(|s| s.summary.expected_damage().is_some()) {
            _ if passed < own.len() => Mood::Bad,
            true => Mood::Plain,
            false => Mood::Good,
        };
        table.row([
            Cell::from(system),
            Cell::new(&format!("{passed} of {}", own.len()), mood),
            count(sum(|s| s.runs)).into(),
            show(median).into(),
            show(recoveries.max()).into(),
            lost.map_or_else(|| "?".to_owned(), |lost| plural(lost, "write")).into(),
            format!("in {}", plural(sum(|s| s.split_brain.runs), "run")).into(),
        ]);
    }
    table
}

fn recoveries(scenarios: &[&ScenarioResult]) -> Distribution {
    scenarios.iter().flat_map(|s| s.gathered().recovery.sorted().to_vec()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    fn screen(campaign: &Campaign, width: usize) -> String {
        let next = Some(("firedrill list".to_owned(), "all scenarios".to_owned()));
        let mut out = Vec::new();
        Screen { style: Style::Plain, width, next }.write(campaign, &mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    /// A gallery of so many scenarios, every third of which fails.
    fn gallery(of_each: usize) -> Campaign {
        let campaign = sample::campaign(sample::Size::Small);
        let scenarios = campaign.scenarios.iter().cycle().take(of_each * 3).cloned().collect();
        Campaign { scenarios, heading: Vec::new(), ..campaign }
    }

    #[test]
    #[cfg_attr(not(debug_assertions), ignore = "long")]
    fn a_gallery_fits_one_screen_with_its_failures_first() {
        for width in [80, 100] {
            let text = screen(&gallery(100), width);
            assert!(text.starts_with("safety broken  sentinel/primary-cut-off\n"), "{text}");
            assert!(text.lines().count() <= 50, "{text}");
            assert!(text.contains("194 more scenarios did not pass"), "{text}");
            let table = text.split("\n\n").nth(1).expect("a table follows");
            assert!(table.lines().all(|line| line.starts_with("next") || line.chars().count() <= width));
        }
    }

    #[test]
    fn each_of_a_few_scenarios_has_a_line_and_a_handful_is_described() {
        let few = screen(&gallery(3), 100);
        assert_eq!(
            few.lines().filter(|line| line.starts_with("  sentinel/primary-crash ")).count(),
            3,
            "{few}"
        );
        let handful = screen(&gallery(1), 100);
        assert!(handful.contains("clients could not write for up to"), "{handful}");
    }

    #[test]
    fn writes_that_are_answered_and_lost_are_no_short_outage() {
        let longest = |max, censored| Figure { max, censored, ..Figure::default() };
        assert_eq!(no_answer(&longest(57.0, 0), false), "clients could not write for up to 57 ms");
        let lost = no_answer(&longest(0.0, 0), true);
        assert_eq!(lost, "never for long: writes were acknowledged, and lost later");
        assert_eq!(no_answer(&longest(0.0, 0), false), "never");
        assert_eq!(no_answer(&longest(57.0, 1), true), "clients could not write for at least 57 ms");
    }

    #[test]
    fn a_change_for_a_failed_drill_is_shown_even_without_its_lines() {
        let mut campaign = gallery(1);
        let mut step = AdvisedChange::new("Wait for a replica.", "", Vec::new());
        step.fits.push("sentinel/primary-crash".to_owned());
        campaign.cover.are_drills = true;
        campaign.cover.candidates = vec![step];
        assert!(!screen(&campaign, 100).contains("Wait for a replica."));
        campaign.cover.candidates[0].fits.push("sentinel/primary-cut-off".to_owned());
        assert!(screen(&campaign, 100).contains("Wait for a replica."));
    }

    #[test]
    fn a_scenario_of_which_nothing_was_expected_says_so() {
        let mut campaign = gallery(1);
        assert!(!screen(&campaign, 100).contains("nothing had to hold"));
        campaign.scenarios[0].summary.expectations.clear();
        let text = screen(&campaign, 100);
        assert!(text.contains("nothing had to hold") && text.contains("measured, "), "{text}");
        campaign.scenarios.truncate(1);
        let text = screen(&campaign, 100);
        assert!(text.contains("\nMEASURED  1 scenario, and nothing had to hold   exit 0"), "{text}");
    }

    #[test]
    fn the_next_command_replays_the_first_failure_or_is_the_given_one() {
        let last = |campaign: &Campaign| {
            let text = screen(campaign, 100);
            text.lines().find(|line| line.starts_with("next  ")).map(str::to_owned)
        };
        let mut campaign = gallery(1);
        let replay = "next  firedrill replay sentinel/primary-cut-off --seed 3   # what happened in this run";
        assert_eq!(last(&campaign).as_deref(), Some(replay));
        campaign.scenarios.truncate(1);
        assert_eq!(last(&campaign).as_deref(), Some("next  firedrill list   # all scenarios"));
    }
}
