//! Lists the scenarios that did not pass, with the worst first and with each cause only once.

use super::{COMPLAINTS_MAX, FAILURES_MAX, Terminal};
use crate::analysis::clients::{given_up, lost_by_failover, not_promoted, nothing_left, reported};
use crate::analysis::damage;
use crate::analysis::scenario::figures::two_primaries;
use crate::analysis::scenario::outcome::{complaints, mood};
use crate::result::{Campaign, Judgement, ScenarioSummary, Verdict};
use crate::table::Table;
use crate::text::{plural, printable};
use firedrill_checkers::record::Sentence;
use firedrill_checkers::symptoms::MetricFamily;
use firedrill_contract::terms::CompactSort;
use std::io;

impl Terminal<'_> {
    /// Writes the scenarios that did not pass and are not accepted, with the worst first, each with its reasons and a
    /// replay command. Scenarios with the same cause share an entry. Those beyond [`FAILURES_MAX`] entries are only
    /// counted.
    pub(super) fn failures(&self, out: &mut dyn io::Write) -> io::Result<()> {
        let groups = by_cause(self.campaign, worst_first(self.begun.iter().map(|result| &result.summary)));
        for (s, others) in groups.iter().take(FAILURES_MAX) {
            let result = self.style.of(mood(s.verdict), s.phrase());
            writeln!(out, "{result}  {}", self.style.bold(&printable(&s.name)))?;
            let mut table = reasons(s);
            if !others.is_empty() {
                table.note(format!("with the same cause: {}", others.join(", ")));
            }
            self.table(&table, out)?;
            if let Some(first) = s.failures.first() {
                // A wrapped command could not be pasted.
                writeln!(out, "      replay: {}", printable(&first.replay))?;
            }
        }
        let more: u64 = groups.iter().skip(FAILURES_MAX).map(|(_, others)| 1 + others.len() as u64).sum();
        if more > 0 {
            let noun = format!("more {}", self.campaign.noun());
            writeln!(out, "{} did not pass; --full shows all", plural(more, &noun))?;
        }
        if groups.is_empty() { Ok(()) } else { writeln!(out) }
    }
}

/// Returns the scenarios that did not pass and are not accepted, with the worst verdict first.
pub(super) fn worst_first<'a>(
    scenarios: impl Iterator<Item = &'a ScenarioSummary>,
) -> Vec<&'a ScenarioSummary> {
    let mut failed = Vec::from_iter(scenarios.filter(|s| s.verdict != Verdict::Ok && !s.is_accepted()));
    failed
        .compact_sort_by_key(|s| std::cmp::Reverse(Verdict::BY_WEIGHT.iter().position(|v| *v == s.verdict)));
    failed
}

/// Returns the scenario that stands for each cause, with the names of the others that have it.
fn by_cause<'a>(
    campaign: &Campaign,
    failed: Vec<&'a ScenarioSummary>,
) -> Vec<(&'a ScenarioSummary, Vec<&'a str>)> {
    let kinds_of_faults = |s: &ScenarioSummary| Some(campaign.cover.faults.as_ref()?.get(&s.name)?.len());
    let mut groups: Vec<(&ScenarioSummary, Vec<&str>)> = Vec::new();
    for s in failed {
        let cause = s.identity_of_cause(campaign);
        let group = groups
            .iter_mut()
            .find(|(first, _)| cause.is_some() && first.identity_of_cause(campaign) == cause);
        match group {
            // As in a report, the simplest failure explains a cause: a cut, and not a cut while clocks drift.
            Some((first, others))
                if first.verdict == s.verdict && kinds_of_faults(s) < kinds_of_faults(first) =>
            {
                others.push(&std::mem::replace(first, s).name)
            }
            Some((_, others)) => others.push(&s.name),
            None => groups.push((s, Vec::new())),
        }
    }
    groups
}

/// Says in a few lines why a scenario did not pass. A known cause gets the labels that a single scenario has.
fn reasons(s: &ScenarioSummary) -> Table {
    let complaints = complaints(s).into_iter().take(COMPLAINTS_MAX);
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
    let are_losses: Vec<bool> = broken.map(|e| e.expect.family() == MetricFamily::Rpo).collect();
    let only_lost = are_losses.contains(&true) && !are_losses.contains(&false);
    let lost_everything = nothing_left(s);
    let not_promoted = if only_lost && lost_everything.is_some() { None } else { not_promoted(s) };
    let lost = if are_losses.contains(&true) {
        lost_everything.or_else(|| lost_by_failover(s))
    } else {
        lost_everything
    };
    let mut table = Table::default();
    for line in complaints.chain(lost).chain(not_promoted).chain(reported(s)).chain(given_up(s)) {
        table.note(line);
    }
    table
}
