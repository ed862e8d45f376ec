//! Renders the full results table for a terminal, with one line per scenario, the verdict, and the command
//! that replays each failure.

use crate::Report;
use crate::analysis::clients;
use crate::analysis::damage;
use crate::analysis::headline::{Mood, expected_damage, mood, over_target, tally};
use crate::analysis::side_by_side;
use crate::analysis::targets;
use crate::result::comparison::Change;
use crate::result::{BackupSummary, Campaign, ScenarioResult, ScenarioSummary, Verdict};
use crate::table::{Cell, Table, wrap};
use crate::text::{Style, count, ms, percentile, plural, printable, write_harmless};
use firedrill_checkers::expect::Verdict as Judgement;
use std::io;

/// Failing seeds named per scenario; the rest is counted.
const SEEDS_SHOWN: usize = 6;

/// The table for people.
pub struct Human {
    /// Colours or none.
    pub style: Style,
}

impl Report for Human {
    fn write(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        self.write_within(usize::MAX, campaign, out)
    }
}

impl Human {
    /// The same in lines of at most `width` characters.
    ///
    /// # Errors
    /// Only those of `out`.
    pub fn write_within(&self, width: usize, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        write_harmless(out, self.style, |out| self.table(width, campaign, out))
    }

    fn table(&self, width: usize, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        for line in &campaign.heading {
            writeln!(out, "{}", self.style.dim(&printable(line)))?;
        }
        let begun = begun(campaign);
        let mut table = Table::new(&HEADINGS).right(&[1]);
        for scenario in &begun {
            let s = &scenario.summary;
            table.row(row(s));
            let backup = s.backup.iter().map(BackupSummary::words);
            let lost = damage::largest_loss(&s.rpo).map(|loss| format!("{loss} at worst"));
            let call = s
                .clients
                .longest_call_ms
                .as_ref()
                .map(|call| format!("longest call {}", clients::largest(call)));
            let whole = crate::analysis::full_recovery::when(s).map(|when| format!("whole again: {when}"));
            let application = s.application.as_ref().map(crate::analysis::application::returns);
            let figures = s
                .expected_damage()
                .map(damage::as_expected)
                .into_iter()
                .chain(application)
                .chain(lost)
                .chain(s.is_inconsistent().then(|| s.consistency()))
                .chain(call)
                .chain(whole);
            let cause = s.cause.iter().map(|cause| format!("cause: {}", cause.sentences().join(" ")));
            let clues = s.further_trouble().map(crate::result::cause::Clue::sentence).chain(cause);
            for note in figures.chain(backup).chain(clients::remarks(s)).chain(complaints(s)).chain(clues) {
                table.note(note);
            }
        }
        if !begun.is_empty() {
            write!(out, "{}", table.text(width, self.style))?;
        }
        write!(out, "{}", targets::text_within(width, &targets::rows(campaign), self.style))?;
        for table in side_by_side::tables(campaign) {
            write!(out, "{}", table.table().text(width, self.style))?;
        }
        if let Some(comparison) = &campaign.comparison {
            writeln!(out, "against the baseline: {}", comparison.phrase())?;
            for line in comparison.lines().iter().flat_map(|line| wrap(&printable(line), width - 6)) {
                writeln!(out, "      {line}")?;
            }
        }
        if let Some(speed) = speed(campaign) {
            writeln!(out, "{}", self.style.dim(&speed))?;
        }
        let waiting = campaign.scenarios.len() - begun.len();
        if waiting > 0 {
            writeln!(out, "without a finished run: {}", crate::text::plural(waiting as u64, "scenario"))?;
        }
        writeln!(out, "{}", verdict(campaign, self.style))?;
        for failure in campaign.scenarios.iter().filter_map(|s| s.summary.failures.first()) {
            writeln!(out, "replay  {}", self.style.bold(&printable(&failure.replay)))?;
        }
        Ok(())
    }
}

/// The scenarios that have runs, or all if the campaign was not stopped.
pub(crate) fn begun(campaign: &Campaign) -> Vec<&ScenarioResult> {
    campaign.scenarios.iter().filter(|s| s.summary.runs > 0 || !campaign.partial).collect()
}

const HEADINGS: [&str; 7] =
    ["scenario", "passed", "verdict", "recovery time", "clients", "lost writes", "two primaries"];

fn row(s: &ScenarioSummary) -> [Cell; HEADINGS.len()] {
    [
        s.name.as_str().into(),
        runs(s).into(),
        match s.expected_damage() {
            Some(_) => Cell::from("expected"),
            None if s.is_accepted() => Cell::new("accepted", Mood::Unsure),
            None => Cell::new(word(s.verdict), paint(s.verdict)),
        },
        recovery(s).into(),
        no_answer(s).into(),
        loss(s).into(),
        split_brain(s).into(),
    ]
}

fn runs(s: &ScenarioSummary) -> String {
    let good = s.runs.saturating_sub(s.failures_total);
    format!("{}/{}", count(good), count(s.runs))
}

fn recovery(s: &ScenarioSummary) -> String {
    let rto = s.recovery();
    if rto.samples == 0 {
        return if s.faults.injected == 0 { "no fault" } else { "recovery not measured" }.to_owned();
    }
    let tail = if rto.samples < 299 { "max" } else { "p99" };
    let target = rto.target.map_or(String::new(), |target| {
        let sign = if over_target(rto) { ">" } else { "<=" };
        format!(" ({sign} target {})", ms(target))
    });
    format!("recovery p50 {} {tail} {}{target}", percentile(rto, "p50"), percentile(rto, "p99"))
}

/// How long clients were without an acknowledgement: what their own monitoring shows.
fn no_answer(s: &ScenarioSummary) -> String {
    let longest = s.clients.no_answer_ms.as_ref().map(clients::largest);
    longest.map_or_else(String::new, |longest| format!("no answer max {longest}"))
}

fn loss(s: &ScenarioSummary) -> String {
    let lost = match damage::most_lost(&s.rpo) {
        None => "loss not measured".to_owned(),
        Some(_) if s.rpo.runs_with_loss == 0 => "lost 0".to_owned(),
        Some(most) => format!("most lost: {most} ({})", plural(s.rpo.runs_with_loss, "run")),
    };
    match s.rpo.duplicates {
        0 => lost,
        twice => format!("{lost}, {} applied twice", count(twice)),
    }
}

fn split_brain(s: &ScenarioSummary) -> String {
    if let Some(lost) = s.lost_to_alternating_primaries() {
        return format!("split-brain, {} lost", count(lost));
    }
    match s.split_brain.runs {
        0 => "split-brain 0".to_owned(),
        runs => {
            let unused = if damage::is_unused(&s.split_brain) { ", one unused" } else { "" };
            format!("split-brain {}, up to {}{unused}", plural(runs, "run"), ms(s.split_brain.ms_max))
        }
    }
}

/// How fast all runs were, if their CPU time is known.
fn speed(campaign: &Campaign) -> Option<String> {
    let summaries = || campaign.scenarios.iter().map(|result| &result.summary);
    let cpu = summaries().map(|s| s.cpu_seconds).sum::<Option<f64>>().filter(|cpu| *cpu > 0.0)?;
    let simulated: f64 = summaries().map(|s| s.sim_seconds).sum();
    Some(format!("speed: {} simulated seconds per CPU-second", count((simulated / cpu).round() as u64)))
}

/// The word of the table: short, and in capitals where it is bad news.
fn word(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Ok => "ok",
        Verdict::Inconclusive => "UNSURE",
        Verdict::Regressed => "SLOWER",
        Verdict::TargetMissed => "MISSED",
        Verdict::Stuck => "STUCK",
        Verdict::Safety => "FAIL",
        Verdict::CanaryMissed => "BLIND",
        Verdict::Nondeterministic => "NONDET",
    }
}

/// The colour of a verdict.
pub(crate) fn paint(verdict: Verdict) -> Mood {
    match mood(verdict) {
        Mood::Plain => Mood::Unsure,
        mood => mood,
    }
}

/// Below a scenario that did not pass: which expectation, which seeds, why the evidence is thin.
pub(crate) fn complaints(s: &ScenarioSummary) -> Vec<String> {
    if s.verdict == Verdict::Ok {
        return Vec::new();
    }
    let mut out = Vec::from_iter(s.acceptance_in_words());
    for e in s.expectations.iter().filter(|e| e.verdict != Judgement::Ok) {
        let words = if e.text.is_empty() { &e.expect } else { &e.text };
        // Users' tests match the line with the formula, so the sentence has a line of its own.
        out.extend(e.in_words());
        out.push(format!("{}: {words}", crate::result::judgement_word(e.verdict)));
        if let Some((seed, what)) = s.clients.first_disagreement.as_ref()
            && e.expect.trim() == "converged"
        {
            out.push(format!("at the end of seed {seed}, {what}"));
        }
        if e.verdict == Judgement::Broken && e.expect.trim() == "whole" {
            out.extend(crate::analysis::full_recovery::problems(s));
        }
    }
    if let Some(first) = s.backup.as_ref().and_then(|backup| backup.first_broken.as_ref()) {
        out.push(format!("first broken rule of backups: {first}"));
    }
    out.extend(s.notes.iter().cloned());
    if s.failures_total > 0 {
        let seeds: Vec<String> = s.failures.iter().take(SEEDS_SHOWN).map(|f| f.seed.to_string()).collect();
        let rest = s.failures_total.saturating_sub(seeds.len() as u64);
        let rest = if rest > 0 { format!(" and {} more", count(rest)) } else { String::new() };
        out.push(format!("failing seeds: {}{rest}", seeds.join(", ")));
    }
    out
}

/// The last line that everybody reads: `PASS  12 scenarios passed   exit 0`.
pub(crate) fn verdict(campaign: &Campaign, style: Style) -> String {
    let scenarios = crate::analysis::headline::those_that_ran(campaign);
    let compared = campaign.comparison.as_ref().map(|it| it.verdict);
    let accepted = scenarios.iter().filter(|s| s.is_accepted()).count() as u64;
    let parts: Vec<String> = tally(&scenarios)
        .into_iter()
        .map(|(verdict, n)| format!("{} {}", count(n), verdict.phrase()))
        .chain((accepted > 0).then(|| format!("{} accepted", count(accepted))))
        .collect();
    let only_measured = scenarios.iter().all(|s| s.only_measured());
    let damage = expected_damage(&scenarios);
    let all_damage = scenarios.iter().all(|s| s.expected_damage().is_some());
    let word = match campaign.exit() {
        0 if scenarios.is_empty() => style.unsure("NOTHING"),
        0 if only_measured => style.unsure("MEASURED"),
        0 if all_damage => "AS EXPECTED".to_owned(),
        0 if damage.is_some() || accepted > 0 => "PASS".to_owned(),
        0 => style.good("PASS"),
        6 => style.unsure("INCONCLUSIVE"),
        129 | 130 | 143 => style.unsure("STOPPED"),
        _ => style.bad("FAIL"),
    };
    let partial = if campaign.partial { "  (stopped before its end)" } else { "" };
    let total = crate::text::plural(scenarios.len() as u64, "scenario");
    let result = match parts.as_slice() {
        [] => format!("{total}: nothing was run"),
        _ if only_measured => format!("{total}, and nothing had to hold"),
        [_] if campaign.verdict() == Verdict::Ok && accepted == 0 => match damage {
            Some(damage) if all_damage => damage,
            Some(damage) => format!("{total} passed; as expected, {damage}"),
            None => format!("{total} passed"),
        },
        parts => format!("{total}: {}", parts.join(", ")),
    };
    let more = match campaign.scenarios.len() - scenarios.len() {
        unreached @ 1.. => format!("; {unreached} did not run"),
        _ if campaign.exit() == Verdict::Regressed.exit() => ", but worse than the baseline".to_owned(),
        _ if campaign.has_further_failure() => ", but a further seed failed".to_owned(),
        _ if campaign.exit() != Verdict::Inconclusive.exit() => String::new(),
        _ if compared == Some(Change::Undecided) => ", but maybe worse than the baseline".to_owned(),
        _ if compared == Some(Change::Unpaired) => {
            ", but too little was compared with the baseline".to_owned()
        }
        _ => String::new(),
    };
    let model = crate::analysis::headline::about_model(campaign);
    format!("{word}  {result}{more}{model}   exit {}{partial}", campaign.exit())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    fn table(campaign: &Campaign, style: Style) -> String {
        let mut out = Vec::new();
        Human { style }.write(campaign, &mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn a_failure_ends_with_the_command_that_replays_it() {
        let text = table(&sample::campaign(sample::Size::Small), Style::Plain);
        assert!(text.contains("FAIL  3 scenarios"), "{text}");
        let last = text.lines().last().unwrap_or_default();
        assert!(last.starts_with("replay  firedrill replay "), "{text}");
    }

    #[test]
    fn the_heading_comes_first_line_by_line() {
        let mut campaign = sample::campaign(sample::Size::Small);
        campaign.heading = vec!["Engine 1: 3 runs".into(), "second\u{1b}[31m line".into()];
        let text = table(&campaign, Style::Plain);
        let mut lines = text.lines();
        assert_eq!(lines.next(), Some("Engine 1: 3 runs"));
        assert!(
            lines.next().is_some_and(|line| line.starts_with("second") && !line.contains('\u{1b}')),
            "{text}"
        );
    }

    #[test]
    fn plain_style_has_no_escape_codes_even_if_a_name_has_some() {
        let mut campaign = sample::campaign(sample::Size::Small);
        campaign.scenarios[0].summary.name = "evil\u{1b}[31m".into();
        assert!(!table(&campaign, Style::Plain).contains('\u{1b}'));
        assert!(table(&campaign, Style::Colour).contains('\u{1b}'));
    }

    #[test]
    fn an_empty_campaign_says_so() {
        assert_eq!(
            table(&Campaign::default(), Style::Plain),
            "NOTHING  0 scenarios: nothing was run   exit 0\n"
        );
    }
}
